//! Netting at the national platform (accounting 6.3): both sides of each pair are compared before anything is netted.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::accounting::clearing::PairDay;
use crate::accounting::days::close::PostPositions;
use crate::accounting::days::{DayStatus, Netting, Position};
use crate::base::ids::ProvinceId;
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
}

impl State {
    /// Returns this province's report for the netting of `day`.
    #[must_use]
    pub fn position_report(&self, day: BusinessDay) -> PositionReport {
        let is_ready =
            day < self.open_day() && self.first_day_before(DayStatus::Checked).is_none_or(|first| first.cut.day > day);
        let pairs =
            self.pair_days().filter(|(_, of, _)| *of <= day).map(|(peer, day, sums)| (peer, day, *sums)).collect();
        PositionReport { province: self.province, is_ready, pairs }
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
                let by_lines = ours.by_sums
                    || theirs.by_sums
                    || (ours.inbound, ours.outbound) == (theirs.outbound, theirs.inbound);
                if !by_lines || ours.due_to - ours.due_from != theirs.due_from - theirs.due_to {
                    differing.push((one, other));
                } else {
                    // The sides may date an entry without an agreed day differently. The lower code's day is used.
                    pairs.extend(days.into_iter().map(|(from_day, [sums, _])| Position {
                        one,
                        other,
                        one_owes: sums.due_to,
                        other_owes: sums.due_from,
                        from_day,
                    }));
                }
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
    use crate::base::money::Money;

    #[test]
    fn padded_report_gets_a_limited_number_of_positions() {
        let [liar, victim] = [11, 44].map(|code| ProvinceId::new(code).expect("a province"));
        let padding = (1..=1_000).map(|day| (victim, BusinessDay(day), PairDay::default())).collect();
        let reports = [(liar, padding), (victim, vec![])].map(|(province, pairs)| PositionReport {
            province,
            is_ready: true,
            pairs,
        });
        assert_eq!(State::new(ProvinceId::NATIONAL).net(BusinessDay(1_000), &[liar, victim], &reports).pairs.len(), 64);
    }

    #[test]
    fn false_report_defers_only_its_pair() {
        let [honest, victim, liar] = [11, 44, 51].map(|code| ProvinceId::new(code).expect("a province"));
        let day = BusinessDay(1);
        let claim = (victim, day, PairDay { due_from: Money::fen(1), ..PairDay::default() });
        let reports = [(honest, vec![]), (victim, vec![]), (liar, vec![claim])]
            .map(|(province, pairs)| PositionReport { province, is_ready: true, pairs });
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
        let reports = [(home, owed), (serving, claimed)].map(|(province, pairs)| PositionReport {
            province,
            is_ready: true,
            pairs: pairs.to_vec(),
        });
        let netting = State::new(ProvinceId::NATIONAL).net(BusinessDay(2), &[home, serving], &reports);
        assert_eq!(netting.pairs.iter().map(|pair| (pair.from_day, pair.one_owes)).collect::<Vec<_>>(), days);
        assert_eq!(netting.nets(), [(home, Money::yuan(-29)), (serving, Money::yuan(29))]);
    }
}
