//! Former home provinces of numbers (source §4.2). A record that is identified only by an external number, such
//! as a UPP order, stays in the province that was the subscriber's home when it was created, and must be looked up
//! there.

use crate::base::ids::{Msisdn, ProvinceId};
use crate::number_plan::{FormerHome, NumberPlan, NumberRange};
use crate::state::State;

/// Returns the parts of the `older` ranges that `newer` moves to another province or drops. Both lists must be
/// ascending and without overlaps.
fn moved(older: &[NumberRange], newer: &[NumberRange]) -> impl Iterator<Item = (u32, u32, ProvinceId)> {
    let mut pieces: Vec<(u32, u32, ProvinceId)> = Vec::new();
    let mut add = |first: u32, last: u32, province: ProvinceId| match pieces.last_mut() {
        Some((_, end, before)) if *before == province && *end + 1 == first => *end = last,
        _ => pieces.push((first, last, province)),
    };
    for range in older {
        // All prefixes below `next` have been handled.
        let mut next = range.first;
        let from = newer.partition_point(|other| other.last < range.first);
        for other in newer[from..].iter().take_while(|other| other.first <= range.last) {
            if other.province != range.province {
                continue;
            }
            if other.first > next {
                add(next, other.first - 1, range.province);
            }
            next = other.last.saturating_add(1);
        }
        if next <= range.last {
            add(next, range.last, range.province);
        }
    }
    pieces.into_iter()
}

impl State {
    /// Returns the other provinces that were the number's home within the retention period, most recent first.
    #[must_use]
    pub fn former_homes(&self, msisdn: Msisdn) -> Vec<ProvinceId> {
        let prefix = msisdn.prefix();
        let mut homes = Vec::new();
        for row in self.number_plan.former_homes.iter().rev() {
            let is_kept = self.now.ms_since(row.until) <= self.policy.retention_ms;
            if (row.first..=row.last).contains(&prefix) && is_kept && row.province != self.province {
                homes.push(row.province);
            }
        }
        let mut seen = std::collections::BTreeSet::new();
        homes.retain(|home| seen.insert(*home));
        homes
    }
}

/// Records the ranges that `newer` moves, before it replaces the active plan.
pub(crate) fn remember_former_homes(state: &mut State, newer: &NumberPlan) {
    let (now, retention_ms) = (state.now, state.policy.retention_ms);
    let former = &mut state.number_plan.former_homes;
    former.retain(|row| now.ms_since(row.until) <= retention_ms);
    former.extend(moved(&state.number_plan.active.ranges, &newer.ranges).map(|(first, last, province)| FormerHome {
        first,
        last,
        province,
        until: now,
    }));
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::number_plan::Operator;

    fn province(code: u8) -> ProvinceId {
        ProvinceId::new(code).expect("a province")
    }

    fn plan(ranges: &[(u32, u32, u8)]) -> Vec<NumberRange> {
        let range = |&(first, last, code): &(u32, u32, u8)| NumberRange {
            first,
            last,
            province: province(code),
            operator: Operator::ChinaTelecom,
        };
        ranges.iter().map(range).collect()
    }

    #[test]
    fn moved_returns_only_reassigned_or_dropped_prefixes() {
        let older = plan(&[(10, 19, 44), (20, 29, 44), (30, 39, 51), (50, 50, 11)]);
        let pieces = |newer: &[(u32, u32, u8)]| moved(&older, &plan(newer)).collect::<Vec<_>>();
        assert_eq!(pieces(&[(10, 29, 44), (30, 39, 51), (50, 60, 11)]), []);
        assert_eq!(pieces(&[(0, 100, 44)]), [(30, 39, province(51)), (50, 50, province(11))]);
        assert_eq!(
            pieces(&[(12, 13, 44), (14, 14, 51), (15, 24, 44), (38, 38, 51)]),
            [
                (10, 11, province(44)),
                (14, 14, province(44)),
                (25, 29, province(44)),
                (30, 37, province(51)),
                (39, 39, province(51)),
                (50, 50, province(11)),
            ]
        );
        assert_eq!(pieces(&[]), [(10, 29, province(44)), (30, 39, province(51)), (50, 50, province(11))]);
    }
}
