//! Netting between provinces (省际清算, accounting 6.3). The national platform fetches every province's report and nets
//! the positions. Each province, including the platform, then fetches and posts its own positions.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use mpss_domain::accounting::days::close::{PostPositions, may_lack_entries_with};
use mpss_domain::accounting::days::netting::PositionReport;
use mpss_domain::accounting::days::{self, DayStatus};
use mpss_domain::{BusinessDay, Command, Money, ProvinceId, State};
use serde::{Deserialize, Serialize};

use super::{Closer, Stage, StageError, StepOutcome};

/// Minimum time that the platform retries before it excludes a province, regardless of the wall clock. After its own
/// outage it must not treat the first failed request as a province being down.
const GRACE_PERIOD: Duration = Duration::from_secs(30);
/// Time for which a restored platform waits for a province that may have posted a lost netting. After it, only the
/// pairs of that province are deferred, and may need a correction.
const LOST_NETTING_TIMEOUT: Duration = Duration::from_secs(3_600);
/// Limits on a peer's report that prevent overflow: the number of rows, and the total of its fen and entry counts.
const ROWS_MAX: usize = 16_384;
const FIGURE_MAX: u64 = 100_000_000_000_000;

/// The response to `GET /peer/v1/position-reports/{day}`.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct ProvinceReport {
    /// The province's unposted sums.
    pub report: PositionReport,
    /// `true` once the province has cut the day, even if a check fails.
    pub is_cut: bool,
}

impl ProvinceReport {
    /// Returns this province's report for `day`.
    #[must_use]
    pub fn of(state: &State, day: BusinessDay) -> Self {
        Self { report: state.position_report(day), is_cut: day < state.open_day() }
    }

    fn is_valid(&self, province: ProvinceId) -> bool {
        let pairs = &self.report.pairs;
        // The netting adds rows up, and the other province would refuse a position beyond the limit.
        let figures = pairs.iter().flat_map(|(.., sums)| {
            let amounts =
                [sums.due_to, sums.due_from, sums.late_debts, sums.late_claims, sums.inbound.sum, sums.outbound.sum];
            amounts
                .map(|amount| amount.as_fen().unsigned_abs())
                .into_iter()
                .chain([sums.inbound.count, sums.outbound.count])
        });
        let posted = self.report.posted.as_deref().unwrap_or_default();
        let figures = figures.chain(
            posted.iter().flat_map(|row| [row.one_owes, row.other_owes]).map(|amount| amount.as_fen().unsigned_abs()),
        );
        self.report.province == province
            && pairs.len() + posted.len() <= ROWS_MAX
            && figures.fold(0, u64::saturating_add) <= FIGURE_MAX
    }
}

fn is_within_limit(amount: Money) -> bool {
    amount.as_fen().unsigned_abs() <= FIGURE_MAX
}

/// The netting stage, which runs only on the national platform.
#[derive(Default)]
pub(super) struct NetStage {
    /// For each day, the monotonic time since which it has been waiting for a province.
    waiting_since: BTreeMap<BusinessDay, Duration>,
}

impl Stage for NetStage {
    const NAME: &'static str = "net";
    const BACKOFF_MAX: Duration = Duration::from_secs(3);

    async fn step(&mut self, closer: &Closer) -> Result<StepOutcome, StageError> {
        let (context, clock) = (&closer.context, &closer.context.env.clock);
        let next = context.province.is_national().then(|| closer.read(State::next_to_net)).flatten();
        let Some(day) = next else { return Ok(StepOutcome::Idle) };
        self.waiting_since = self.waiting_since.split_off(&day);
        for cut_day in day.0..closer.read(State::open_day).0 {
            self.waiting_since.entry(BusinessDay(cut_day)).or_insert_with(|| clock.monotonic());
        }
        let waited = self.waiting_since.get(&day).map(|since| clock.monotonic().saturating_sub(*since));
        let waited = waited.unwrap_or_default();

        let mut provinces: Vec<_> = context.peer_urls().into_keys().collect();
        let requests = provinces.iter().map(|&province| async move {
            let response = closer
                .send::<ProvinceReport>(province, closer.peer_request(format!("/peer/v1/position-reports/{day}")));
            response.await.ok().filter(|response| response.is_valid(province))
        });
        let mut reports: Vec<_> = futures::future::join_all(requests).await.into_iter().flatten().collect();
        let state = closer.read(State::clone);
        let is_complete = reports.len() == provinces.len();
        provinces.insert(0, context.province);
        reports.push(ProvinceReport::of(&state, day));

        let posted: Vec<_> =
            reports.iter().flat_map(|response| response.report.posted.iter().flatten().copied()).collect();

        let due = day.next().start().plus_ms(u64::from(state.accounting_policy().positions_due) * 60_000);
        let is_due = waited >= GRACE_PERIOD && clock.wall_ms() >= due.0;
        // Until then the comparison may repair a restored province's entries one by one, which says more than a gap.
        if !is_due {
            reports.iter_mut().for_each(|response| response.report.recovered_with = None);
        }
        let netting = net(&state, day, &provinces, reports);
        let lacks_party =
            posted.iter().any(|pair| netting.absent.contains(&pair.one) || netting.absent.contains(&pair.other));
        if state.has_ended_before_restore(day) && (!is_complete || lacks_party) && waited < LOST_NETTING_TIMEOUT {
            return Err(StageError::Waiting("a province that may be part of the lost netting has not reported"));
        }
        if netting.absent.is_empty() && netting.differing.is_empty() {
            // All provinces are keeping up, so the grace period restarts for later days.
            self.waiting_since.clear();
        } else if is_due {
            tracing::warn!(%day, absent = ?netting.absent, differing = ?netting.differing, "the day is netted without some provinces");
        } else {
            return Err(StageError::Waiting("a province has not reported a checked day, or a pair differs"));
        }
        closer.record(Command::RecordNetting(Box::new(netting))).await
    }
}

/// Nets `day`. A province whose check fails is not netted, but its sums are still compared, so that a disagreement
/// with it is noticed.
fn net(state: &State, day: BusinessDay, provinces: &[ProvinceId], reports: Vec<ProvinceReport>) -> days::Netting {
    let cut = reports.iter().map(|response| PositionReport { is_ready: response.is_cut, ..response.report.clone() });
    let differing = state.net(day, provinces, &cut.collect::<Vec<_>>()).differing;
    let checked: Vec<_> =
        reports.into_iter().filter(|response| response.is_cut).map(|response| response.report).collect();
    days::Netting { differing, ..state.net(day, provinces, &checked) }
}

/// The stage that advances a day from `checked` to `netted`.
pub(super) struct PostStage;

impl Stage for PostStage {
    const NAME: &'static str = "post";
    const BACKOFF_MAX: Duration = Duration::from_secs(3);

    async fn step(&mut self, closer: &Closer) -> Result<StepOutcome, StageError> {
        let next = closer.read(|state| state.first_day_before(DayStatus::Netted).map(|row| (row.cut.day, row.status)));
        let Some((day, DayStatus::Checked)) = next else { return Ok(StepOutcome::Idle) };
        let here = closer.context.province;
        let positions = if here.is_national() {
            closer.read(|state| state.positions_for(here, day))
        } else if closer.is_alone() {
            if closer.read(|state| state.pair_days().any(|(_, of, _)| of <= day)) {
                return Err(StageError::Waiting(
                    "the day has clearing entries with other provinces, but no national platform is connected",
                ));
            }
            Some(PostPositions { day, peers: Vec::new(), positions: Vec::new() })
        } else {
            closer.send(ProvinceId::NATIONAL, closer.peer_request(format!("/peer/v1/positions/{day}"))).await?
        };
        let command = positions.ok_or(StageError::Waiting("the national platform has not netted this province yet"))?;
        let is_valid = command.day == day
            && command.peers.len() <= usize::from(u8::MAX)
            && command.positions.len() <= ROWS_MAX
            && command.peers.iter().all(|peer| ProvinceId::new(peer.code()).is_some())
            && command.positions.iter().all(|pair| is_within_limit(pair.one_owes) && is_within_limit(pair.other_owes));
        if !is_valid {
            return Err(StageError::InvalidResponse(ProvinceId::NATIONAL));
        }
        // An event that is repaired or answered after its amount was parked as a gap would be booked twice.
        let compared = closer.compared.lock().clone();
        let peers = command.positions.iter().filter_map(|pair| pair.seen_by(here)).map(|(peer, ..)| peer);
        let peers: Vec<_> = peers.filter(|peer| closer.context.is_connected(*peer)).collect();
        if closer.read(|state| peers.iter().any(|peer| may_get_repairs(state, (*peer, day), &compared))) {
            return Err(StageError::Waiting("the comparison may still repair entries that the restore has lost"));
        }
        closer.record(Command::PostPositions(Box::new(command))).await
    }
}

/// Returns `true` if a gap with `peer` would go to suspense, although an unposted day up to `upto` is not `compared`.
fn may_get_repairs(
    state: &State,
    (peer, upto): (ProvinceId, BusinessDay),
    compared: &BTreeSet<(ProvinceId, BusinessDay)>,
) -> bool {
    let is_unposted = |day: &BusinessDay| *day == upto || (*day < upto && state.pair_day(peer, *day).is_some());
    let mut unposted = state.days().map(|row| row.cut.day).filter(is_unposted);
    may_lack_entries_with(state, peer) && unposted.any(|day| !compared.contains(&(peer, day)))
}

#[cfg(test)]
mod tests {
    use mpss_domain::accounting::clearing::PairDay;

    use super::*;

    #[test]
    fn day_of_the_restart_is_posted_only_after_its_comparison() {
        let [here, peer] = [44, 51].map(|code| ProvinceId::new(code).expect("a province"));
        let day = BusinessDay(20_000);
        let tick = |state: &mut State, time| {
            let batch = mpss_domain::Batch { at: time, commands: vec![Command::Tick.into()] };
            drop(state.apply(state.index() + 1, &batch));
        };
        let mut state = State::new(here);
        tick(&mut state, day.start().plus_ms(1_000));
        let mut restored = state.clone();
        mpss_domain::restore::fence::prepare_restore(&mut restored);
        tick(&mut restored, day.start().plus_ms(2_000));
        tick(&mut restored, day.next().start().plus_ms(1_000));
        tick(&mut state, day.next().start().plus_ms(1_000));
        assert!(may_get_repairs(&restored, (peer, day), &BTreeSet::new()));
        assert!(!may_get_repairs(&restored, (peer, day), &[(peer, day)].into()));
        assert!(!may_get_repairs(&state, (peer, day), &BTreeSet::new()));
    }

    #[test]
    fn report_whose_rows_add_up_beyond_the_limit_is_invalid() {
        let province = ProvinceId::new(51).expect("a province");
        let claim = PairDay { due_from: Money::fen(FIGURE_MAX.cast_signed()), ..PairDay::default() };
        for (rows, is_valid) in [(1, true), (2, false)] {
            let pairs = vec![(ProvinceId::NATIONAL, BusinessDay(1), claim); rows];
            let report = PositionReport { province, is_ready: true, pairs, posted: None, recovered_with: None };
            assert_eq!(ProvinceReport { report, is_cut: true }.is_valid(province), is_valid);
        }
    }
}
