//! Net positions between provinces (省际清算, accounting 6.3). The national platform fetches every province's report and nets;
//! each province, and the platform itself, fetches its part and posts it.

use std::collections::BTreeMap;
use std::time::Duration;

use mpss_domain::accounting::days::close::PostPositions;
use mpss_domain::accounting::days::netting::PositionReport;
use mpss_domain::accounting::days::{self, DayStatus};
use mpss_domain::{BusinessDay, Money, ProvinceId, State, Verb};
use serde::{Deserialize, Serialize};

use super::{Closer, Stage, Stepped, Waits};

/// Nobody is left out before the platform has tried for so long, whatever its clock says: after an outage of its own it must
/// not take its first failed call for a province that is down.
const PATIENCE: Duration = Duration::from_secs(30);
/// Bounds of what another province may say, so that no sum of it overflows: rows, and fen or lines in each.
const ROWS_MAX: usize = 16_384;
const FIGURE_MAX: u64 = 100_000_000_000_000;

/// The answer to `GET /peer/v1/position-reports/{day}`.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Reported {
    /// The province's unposted sums.
    pub report: PositionReport,
    /// True once it has cut the day, also when a check fails.
    pub is_cut: bool,
}

impl Reported {
    /// What the province of `state` reports for `day`.
    #[must_use]
    pub fn of(state: &State, day: BusinessDay) -> Self {
        Self { report: state.position_report(day), is_cut: day < state.open_day() }
    }

    fn is_sound(&self, province: ProvinceId) -> bool {
        let pairs = &self.report.pairs;
        self.report.province == province
            && pairs.len() <= ROWS_MAX
            && pairs.iter().all(|(.., sums)| {
                [sums.due_to, sums.due_from, sums.asked.sum, sums.asking.sum].into_iter().all(is_bounded)
                    && sums.asked.count.max(sums.asking.count) <= FIGURE_MAX
            })
    }
}

fn is_bounded(amount: Money) -> bool {
    amount.as_fen().unsigned_abs() <= FIGURE_MAX
}

/// The national platform's stage.
#[derive(Default)]
pub(super) struct Netting {
    /// Monotonic time since which each day has waited for somebody.
    waiting_since: BTreeMap<BusinessDay, Duration>,
}

impl Stage for Netting {
    const NAME: &'static str = "net";
    const PAUSE_MAX: Duration = Duration::from_secs(3);

    async fn step(&mut self, closer: &Closer) -> Result<Stepped, Waits> {
        let (context, clock) = (&closer.context, &closer.context.seams.clock);
        let next = context.province.is_national().then(|| closer.read(State::next_to_net)).flatten();
        let Some(day) = next else { return Ok(Stepped::Idle) };
        self.waiting_since = self.waiting_since.split_off(&day);
        for cut in day.0..closer.read(State::open_day).0 {
            self.waiting_since.entry(BusinessDay(cut)).or_insert_with(|| clock.monotonic());
        }
        let has_waited = self.waiting_since.get(&day).is_some_and(|since| clock.monotonic() >= *since + PATIENCE);

        let mut provinces: Vec<_> = context.peer_urls().into_keys().collect();
        let asked = provinces.iter().map(|&province| async move {
            let told = closer.ask::<Reported>(province, closer.question(format!("/peer/v1/position-reports/{day}")));
            told.await.ok().filter(|told| told.is_sound(province))
        });
        let mut reports: Vec<_> = futures::future::join_all(asked).await.into_iter().flatten().collect();
        let state = closer.read(State::clone);
        provinces.insert(0, context.province);
        reports.push(Reported::of(&state, day));

        let netting = net(&state, day, &provinces, reports);
        let due = day.next().start().plus_ms(u64::from(state.accounting_policy().positions_due) * 60_000);
        if netting.absent.is_empty() && netting.differing.is_empty() {
            // Everybody keeps up, so nobody has been waited for yet.
            self.waiting_since.clear();
        } else if has_waited && clock.wall_ms() >= due.0 {
            tracing::warn!(%day, absent = ?netting.absent, differing = ?netting.differing, "the day is netted without some provinces");
        } else {
            return Err(Waits::For("a province has not reported a checked day, or a pair differs"));
        }
        closer.record(Verb::RecordNetting(Box::new(netting))).await
    }
}

/// A province whose check fails is not netted, but its lines are compared all the same: who disagrees with it signs nothing.
fn net(state: &State, day: BusinessDay, provinces: &[ProvinceId], reports: Vec<Reported>) -> days::Netting {
    let cut = reports.iter().map(|told| PositionReport { is_ready: told.is_cut, ..told.report.clone() });
    let differing = state.net(day, provinces, &cut.collect::<Vec<_>>()).differing;
    let is_held = |province: ProvinceId| differing.iter().any(|pair| [pair.0, pair.1].contains(&province));
    let agreeing: Vec<_> = reports
        .into_iter()
        .filter(|told| told.is_cut && !is_held(told.report.province))
        .map(|told| told.report)
        .collect();
    let mut netting = state.net(day, provinces, &agreeing);
    netting.absent.retain(|province| !is_held(*province));
    days::Netting { differing, ..netting }
}

/// The stage from `checked` to `netted`.
pub(super) struct Posting;

impl Stage for Posting {
    const NAME: &'static str = "post";
    const PAUSE_MAX: Duration = Duration::from_secs(3);

    async fn step(&mut self, closer: &Closer) -> Result<Stepped, Waits> {
        let next = closer.read(|state| state.first_day_before(DayStatus::Netted).map(|row| (row.cut.day, row.status)));
        let Some((day, DayStatus::Checked)) = next else { return Ok(Stepped::Idle) };
        let here = closer.context.province;
        let positions = if here.is_national() {
            closer.read(|state| state.positions_for(here, day))
        } else if closer.is_alone() {
            if closer.read(|state| state.pair_days().any(|(_, of, _)| of <= day)) {
                return Err(Waits::For(
                    "the day has lines with other provinces, and no national platform is connected",
                ));
            }
            Some(PostPositions { day, peers: Vec::new(), positions: Vec::new() })
        } else {
            closer.ask(ProvinceId::NATIONAL, closer.question(format!("/peer/v1/positions/{day}"))).await?
        };
        let told = positions.ok_or(Waits::For("the national platform has not netted this province yet"))?;
        let is_sound = told.day == day
            && told.peers.len().max(told.positions.len()) <= usize::from(u8::MAX)
            && told.peers.iter().all(|peer| ProvinceId::new(peer.code()).is_some())
            && told.positions.iter().all(|pair| is_bounded(pair.one_owes) && is_bounded(pair.other_owes));
        if !is_sound {
            return Err(Waits::NotUnderstood(ProvinceId::NATIONAL));
        }
        closer.record(Verb::PostPositions(Box::new(told))).await
    }
}
