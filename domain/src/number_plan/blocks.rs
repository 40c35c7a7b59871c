//! Sets of blocks, and the comparison and combination of plans. All lists are ascending and have no overlaps.

use std::collections::BTreeMap;

use crate::base::ids::ProvinceId;
use crate::number_plan::{Blocks, NumberPlan, NumberRange, Operator};

/// Returns `true` if `list` is ascending, has no overlaps and contains only valid prefixes.
pub fn is_well_formed(list: impl IntoIterator<Item = Blocks>) -> bool {
    let mut next = Blocks::ALL.first;
    list.into_iter().all(|blocks| {
        let is_valid = next <= blocks.first && blocks.first <= blocks.last && blocks.last <= Blocks::ALL.last;
        next = blocks.last.saturating_add(1);
        is_valid
    })
}

/// Returns `true` if the ranges are [well formed](is_well_formed), and each has a home province.
pub(crate) fn are_valid(ranges: &[NumberRange]) -> bool {
    is_well_formed(ranges.iter().map(NumberRange::blocks))
        && ranges.iter().all(|range| ProvinceId::ALL.contains(&range.province.code()))
}

/// Returns `true` if `list` has the block with this prefix.
#[must_use]
pub fn contains(list: &[Blocks], prefix: u32) -> bool {
    list.get(list.partition_point(|blocks| blocks.last < prefix)).is_some_and(|blocks| blocks.first <= prefix)
}

/// Appends blocks that follow all of `list`.
pub(crate) fn push(list: &mut Vec<Blocks>, blocks: Blocks) {
    match list.last_mut() {
        Some(previous) if previous.last + 1 == blocks.first => previous.last = blocks.last,
        _ => list.push(blocks),
    }
}

/// Returns the blocks of `list` that are not in `removed`.
pub(crate) fn without(list: &[Blocks], removed: &[Blocks]) -> Vec<Blocks> {
    let mut rest = Vec::new();
    for blocks in list {
        let mut first = blocks.first;
        let start = removed.partition_point(|gap| gap.last < first);
        for gap in removed[start..].iter().take_while(|gap| gap.first <= blocks.last) {
            if first < gap.first {
                push(&mut rest, Blocks { first, last: gap.first - 1 });
            }
            first = gap.last + 1;
        }
        if first <= blocks.last {
            push(&mut rest, Blocks { first, last: blocks.last });
        }
    }
    rest
}

/// Returns the parts of `ranges` that lie in `list`.
pub(crate) fn within(ranges: &[NumberRange], list: &[Blocks]) -> Vec<NumberRange> {
    let mut parts = Vec::new();
    for blocks in list {
        let start = ranges.partition_point(|range| range.last < blocks.first);
        for range in ranges[start..].iter().take_while(|range| range.first <= blocks.last) {
            parts.push(NumberRange {
                first: range.first.max(blocks.first),
                last: range.last.min(blocks.last),
                ..*range
            });
        }
    }
    parts
}

/// Returns the ranges of `inside` for the blocks of `list`, and those of `outside` for all others. Equal neighbours are
/// merged, so two results with the same meaning are equal.
pub(crate) fn overlay(outside: &[NumberRange], inside: &[NumberRange], list: &[Blocks]) -> Vec<NumberRange> {
    let mut ranges = within(outside, &without(&[Blocks::ALL], list));
    ranges.extend(within(inside, list));
    ranges.sort_by_key(|range| range.first);
    ranges.dedup_by(|next, previous| {
        let continues =
            previous.last + 1 == next.first && previous.province == next.province && previous.operator == next.operator;
        if continues {
            previous.last = next.last;
        }
        continues
    });
    ranges
}

impl NumberPlan {
    /// Returns the blocks that each province would lose under `newer`: those that move to another province, are dropped,
    /// or pass from China Telecom to another operator.
    #[must_use]
    pub fn losses(&self, newer: &[NumberRange]) -> BTreeMap<ProvinceId, Vec<Blocks>> {
        let mut losses = BTreeMap::new();
        for old in &self.ranges {
            let stays = |new: &&NumberRange| {
                new.province == old.province && (old.operator != Operator::ChinaTelecom || new.operator == old.operator)
            };
            let staying: Vec<_> =
                within(newer, &[old.blocks()]).iter().filter(stays).map(NumberRange::blocks).collect();
            for lost in without(&[old.blocks()], &staying) {
                push(losses.entry(old.province).or_default(), lost);
            }
        }
        losses
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::base::ids::Msisdn;

    const PREFIXES: std::ops::Range<u32> = 1_330_000..1_330_012;

    fn plans() -> impl Strategy<Value = NumberPlan> {
        let owners = (prop::sample::select(vec![44, 51]), prop::sample::select(Operator::ALL[..2].to_vec()));
        prop::collection::vec(prop::option::of(owners), PREFIXES.len()).prop_map(|owners| {
            let ranges = PREFIXES.zip(owners).filter_map(|(prefix, owner)| {
                let (code, operator) = owner?;
                Some(NumberRange { first: prefix, last: prefix, province: ProvinceId::new(code)?, operator })
            });
            NumberPlan { epoch: 1, ranges: overlay(&ranges.collect::<Vec<_>>(), &[], &[]) }
        })
    }

    proptest! {
        #[test]
        fn losses_and_overlay_agree_with_a_lookup_of_each_block(old in plans(), new in plans()) {
            let here = ProvinceId::new(44).expect("Guangdong");
            let lost = old.losses(&new.ranges).remove(&here).unwrap_or_default();
            let mixed = NumberPlan { epoch: 1, ranges: overlay(&new.ranges, &old.ranges, &lost) };
            prop_assert!(are_valid(&mixed.ranges));
            for prefix in PREFIXES {
                let number = Msisdn::new(u64::from(prefix) * 10_000).expect("11 digits");
                let served_here = |plan: &NumberPlan| {
                    plan.lookup(number).filter(|info| info.home == here).map(|info| info.operator == Operator::ChinaTelecom)
                };
                let is_lost = served_here(&new) < served_here(&old);
                prop_assert_eq!(contains(&lost, prefix), is_lost);
                prop_assert_eq!(mixed.lookup(number), if is_lost { &old } else { &new }.lookup(number));
            }
        }
    }
}
