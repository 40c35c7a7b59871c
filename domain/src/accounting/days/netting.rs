//! Netting at the national platform (accounting 6.3): both sides of each pair are compared before anything is netted.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::accounting::clearing::PairDay;
use crate::accounting::days::close::{PostPositions, may_lack_entries_with};
use crate::accounting::days::{DayStatus, Netting, Position};
use crate::base::ids::ProvinceId;
use crate::base::money::Money;
use crate::base::time::BusinessDay;
use crate::state::State;

/// The number of earlier days that have their own position in a netting. Older ones share the first, so that a padded
/// report cannot make the other province's certificate too large to sign.
const EARLIER_DAYS_MAX: u32 = 63;

/// A province's report to the national platform for the netting of a day.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PositionReport {
    /// The province that reports.
    pub province: ProvinceId,
    /// `true` if that day and all earlier days are checked, or the province started later.
    pub is_ready: bool,
    /// Unposted totals for each peer province and day, up to that day.
    pub pairs: Vec<(ProvinceId, BusinessDay, PairDay)>,
    /// The positions that the province has posted for that day already. Only a restored platform can lack them.
    pub posted: Option<Vec<Position>>,
    /// After a restore of the province, the peers with which it has posted the lost period. With all others, `pairs`
    /// may be incomplete.
    pub recovered_with: Option<Vec<ProvinceId>>,
}

impl PositionReport {
    fn may_lack_entries_with(&self, peer: ProvinceId) -> bool {
        self.recovered_with.as_ref().is_some_and(|recovered| !recovered.contains(&peer))
    }

    /// Returns the posted positions with `peer`, or `None` if the day is not posted.
    fn posted_with(&self, peer: ProvinceId) -> Option<Vec<Position>> {
        let pair = (self.province.min(peer), self.province.max(peer));
        Some(self.posted.as_ref()?.iter().filter(|row| (row.one, row.other) == pair).copied().collect())
    }

    /// Returns `true` if this province, whose unposted totals with `peer` are `sums`, has or would post `positions`.
    fn accepts(&self, peer: ProvinceId, sums: &PairDay, positions: &[Position]) -> bool {
        let rows = positions.iter().filter_map(|row| row.seen_by(self.province));
        let excess = rows.map(|(_, owes, is_owed)| owes - is_owed).sum::<Money>() - (sums.due_to - sums.due_from);
        match self.posted_with(peer) {
            Some(own) => own == positions,
            None => self.may_lack_entries_with(peer) || (-sums.late_debts..=sums.late_claims).contains(&excess),
        }
    }
}

impl State {
    /// Returns this province's report for the netting of `day`.
    #[must_use]
    pub fn position_report(&self, day: BusinessDay) -> PositionReport {
        let is_ready =
            day < self.open_day() && self.first_day_before(DayStatus::Checked).is_none_or(|first| first.cut.day > day);
        let pairs =
            self.pair_days().filter(|(_, of, _)| *of <= day).map(|(peer, day, sums)| (peer, day, *sums)).collect();
        let peers = self.accounting.days.posted_upto.iter().map(|(peer, _)| *peer);
        let recovered = peers.filter(|peer| !may_lack_entries_with(self, *peer));
        let recovered_with = self.has_ended_before_restore(BusinessDay::default()).then(|| recovered.collect());
        let posted = self.day(day).filter(|row| row.status >= DayStatus::Netted).map(|row| row.positions.clone());
        PositionReport { province: self.province, is_ready, pairs, posted, recovered_with }
    }

    /// National platform: returns the oldest day that is cut but not netted.
    #[must_use]
    pub fn next_to_net(&self) -> Option<BusinessDay> {
        let last = self.nettings().last().map(|netting| netting.day);
        self.days().map(|day| day.cut.day).find(|day| Some(*day) > last)
    }

    /// National platform: computes the netting of `day` among `provinces` from the received reports, including its own.
    #[must_use]
    pub fn net(&self, day: BusinessDay, provinces: &[ProvinceId], reports: &[PositionReport]) -> Netting {
        let ready: BTreeMap<_, _> =
            reports.iter().filter(|report| report.is_ready).map(|report| (report.province, report)).collect();
        let (mut pairs, mut differing) = (Vec::new(), Vec::new());
        let first_day = BusinessDay(day.0.saturating_sub(EARLIER_DAYS_MAX));
        for (&one, one_report) in &ready {
            for (&other, other_report) in ready.range(one..).skip(1) {
                // A province that has not posted the last netting yet still reports its days.
                let after = self.accounting.days.netted_upto.get(&(one, other)).copied();
                let mut days = BTreeMap::<BusinessDay, [PairDay; 2]>::new();
                let mut totals = [PairDay::default(); 2];
                for (side, (report, peer)) in [(one_report, other), (other_report, one)].into_iter().enumerate() {
                    let rows = report.pairs.iter();
                    for (_, since, sums) in
                        rows.filter(|(of, since, _)| *of == peer && Some(*since) > after && *since <= day)
                    {
                        days.entry(first_day.max(*since)).or_default()[side].add(sums);
                        totals[side].add(sums);
                    }
                }
                let [ours, theirs] = totals;
                // A netting that a province has posted stays, although this platform has lost it.
                let posted = one_report.posted_with(other).or_else(|| other_report.posted_with(one));
                if let Some(posted) = posted.filter(|_| self.has_ended_before_restore(day)) {
                    // Without positions, the lost netting has deferred all entries of the pair.
                    let is_deferred = posted.is_empty() && !days.is_empty();
                    if !is_deferred
                        && one_report.accepts(other, &ours, &posted)
                        && other_report.accepts(one, &theirs, &posted)
                    {
                        pairs.extend(posted);
                    } else {
                        differing.push((one, other));
                    }
                    continue;
                }
                let by_lines = ours.by_sums
                    || theirs.by_sums
                    || (ours.inbound, ours.outbound) == (theirs.outbound, theirs.inbound);
                let agrees = by_lines && ours.due_to - ours.due_from == theirs.due_from - theirs.due_to;
                // The sides may date an entry without an agreed day differently, so the lower code's figures are used,
                // unless they differ and only that side was restored.
                let uses_lower = agrees || other_report.may_lack_entries_with(one);
                if !uses_lower && !one_report.may_lack_entries_with(other) {
                    differing.push((one, other));
                    continue;
                }
                pairs.extend(days.into_iter().map(|(from_day, [lower, higher])| {
                    let [one_owes, other_owes] =
                        if uses_lower { [lower.due_to, lower.due_from] } else { [higher.due_from, higher.due_to] };
                    Position { one, other, one_owes, other_owes, from_day }
                }));
            }
        }
        let absent = provinces.iter().copied().filter(|province| !ready.contains_key(province)).collect();
        Netting { day, pairs, netted: ready.into_keys().collect(), absent, differing }
    }

    /// National platform: returns the positions that `province` must post for `day`. Returns `None` until the day is
    /// netted, or until a deferred province is included in a later netting; the province certifies nothing until then.
    #[must_use]
    pub fn positions_for(&self, province: ProvinceId, day: BusinessDay) -> Option<PostPositions> {
        let netting = self.nettings().find(|netting| netting.day >= day && netting.netted.contains(&province))?;
        let (peers, positions) = match netting.day == day {
            true => (
                netting.peers_of(province).collect(),
                netting.pairs.iter().filter(|pair| pair.seen_by(province).is_some()).copied().collect(),
            ),
            false => (Vec::new(), Vec::new()),
        };
        Some(PostPositions { day, peers, positions })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn report((province, pairs): (ProvinceId, Vec<(ProvinceId, BusinessDay, PairDay)>)) -> PositionReport {
        PositionReport { province, is_ready: true, pairs, posted: None, recovered_with: None }
    }

    #[test]
    fn pair_that_differs_after_a_restore_is_netted_by_the_side_that_lost_nothing() {
        let [one, other] = [11, 44].map(|code| ProvinceId::new(code).expect("a province"));
        let day = BusinessDay(1);
        let claim = report((other, vec![(one, day, PairDay { due_from: Money::yuan(7), ..PairDay::default() })]));
        let debts = |recovered_with| {
            let restored = PositionReport { recovered_with, ..report((one, Vec::new())) };
            let netting = State::new(ProvinceId::NATIONAL).net(day, &[one, other], &[restored, claim.clone()]);
            netting.pairs.iter().map(|pair| pair.one_owes).collect::<Vec<_>>()
        };
        assert_eq!(debts(Some(Vec::new())), [Money::yuan(7)]);
        assert_eq!([debts(None), debts(Some(vec![other]))], [[], []]);
    }

    #[test]
    fn restored_platform_adopts_the_positions_that_a_province_has_posted() {
        let [one, other] = [11, 44].map(|code| ProvinceId::new(code).expect("a province"));
        let day = BusinessDay(1);
        let position = Position { one, other, one_owes: Money::yuan(7), other_owes: Money::ZERO, from_day: day };
        let poster = PositionReport { posted: Some(vec![position]), ..report((one, Vec::new())) };
        let claiming =
            |yuan| report((other, vec![(one, day, PairDay { due_from: Money::yuan(yuan), ..PairDay::default() })]));
        let mut platform = State::new(ProvinceId::NATIONAL);
        let pairs = |platform: &State, report| platform.net(day, &[one, other], &[poster.clone(), report]).pairs;
        assert_eq!(pairs(&platform, claiming(7)), [], "a platform that has lost nothing believes no such report");

        platform.restore.started_at = BusinessDay(3).start();
        assert_eq!(pairs(&platform, claiming(7)), [position]);
        assert_eq!(
            pairs(&platform, PositionReport { posted: Some(vec![position]), ..report((other, Vec::new())) }),
            [position]
        );
        assert_eq!(pairs(&platform, claiming(5)), [], "the other province knows better");
        assert_eq!(pairs(&platform, PositionReport { recovered_with: Some(Vec::new()), ..claiming(5) }), [position]);
    }

    #[test]
    fn padded_report_gets_a_limited_number_of_positions() {
        let [liar, victim] = [11, 44].map(|code| ProvinceId::new(code).expect("a province"));
        let padding = (1..=1_000).map(|day| (victim, BusinessDay(day), PairDay::default())).collect();
        let reports = [(liar, padding), (victim, vec![])].map(report);
        assert_eq!(State::new(ProvinceId::NATIONAL).net(BusinessDay(1_000), &[liar, victim], &reports).pairs.len(), 64);
    }

    #[test]
    fn false_report_defers_only_its_pair() {
        let [honest, victim, liar] = [11, 44, 51].map(|code| ProvinceId::new(code).expect("a province"));
        let day = BusinessDay(1);
        let claim = (victim, day, PairDay { due_from: Money::fen(1), ..PairDay::default() });
        let reports = [(honest, vec![]), (victim, vec![]), (liar, vec![claim])].map(report);
        let mut state = State::new(ProvinceId::NATIONAL);
        let netting = state.net(day, &[honest, victim, liar], &reports);
        state.accounting.days.nettings.insert(day, netting);
        let peers = |province| state.positions_for(province, day).expect("it is netted").peers;
        assert_eq!(peers(honest), [honest, victim, liar]);
        assert_eq!(peers(victim), [honest, victim]);
        assert_eq!(peers(liar), [honest, liar]);
    }

    #[test]
    fn netting_after_a_deferred_day_has_one_position_for_each_day() {
        let [home, serving] = [11, 44].map(|code| ProvinceId::new(code).expect("a province"));
        let days = [(BusinessDay(1), Money::yuan(44)), (BusinessDay(2), Money::yuan(-15))];
        let owed = days.map(|(day, due_to)| (serving, day, PairDay { due_to, ..PairDay::default() }));
        let claimed = days.map(|(day, due_from)| (home, day, PairDay { due_from, ..PairDay::default() }));
        let reports = [(home, owed), (serving, claimed)].map(|(province, pairs)| report((province, pairs.to_vec())));
        let netting = State::new(ProvinceId::NATIONAL).net(BusinessDay(2), &[home, serving], &reports);
        assert_eq!(netting.pairs.iter().map(|pair| (pair.from_day, pair.one_owes)).collect::<Vec<_>>(), days);
        assert_eq!(netting.nets(), [(home, Money::yuan(-29)), (serving, Money::yuan(29))]);
    }
}
