//! Sets of clearing entry numbers, stored as ranges: a million entries with 50 gaps need 51 ranges.

use serde::{Deserialize, Serialize};

/// A set of clearing entry numbers of one counterparty.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct EntrySet(Vec<(u64, u64)>);

impl EntrySet {
    /// Creates a set from inclusive ranges, which may overlap and be in any order.
    #[must_use]
    pub fn of_ranges(ranges: impl IntoIterator<Item = (u64, u64)>) -> Self {
        let mut ranges: Vec<_> = ranges.into_iter().collect();
        ranges.sort_unstable();
        let mut set = Self::default();
        ranges.into_iter().for_each(|range| set.push(range));
        set
    }

    /// Creates a set from ascending numbers.
    pub(crate) fn of_ascending(numbers: impl IntoIterator<Item = u64>) -> Self {
        let mut set = Self::default();
        numbers.into_iter().for_each(|number| set.push((number, number)));
        set
    }

    fn push(&mut self, (first, last): (u64, u64)) {
        match self.0.last_mut() {
            Some((_, end)) if first <= *end + 1 => *end = last.max(*end),
            _ => self.0.push((first, last)),
        }
    }

    /// Returns the inclusive ranges in ascending order. No two are adjacent.
    #[must_use]
    pub fn ranges(&self) -> &[(u64, u64)] {
        &self.0
    }

    /// Returns `true` if the set contains `number`.
    #[must_use]
    pub fn contains(&self, number: u64) -> bool {
        self.0.get(self.0.partition_point(|(_, last)| *last < number)).is_some_and(|(first, _)| *first <= number)
    }

    /// Returns the numbers that are not in `other`.
    #[must_use]
    pub fn without(&self, other: &Self) -> Self {
        let mut rest = Self::default();
        for &(mut from, last) in &self.0 {
            let holes = &other.0[other.0.partition_point(|(_, end)| *end < from)..];
            for &(first, end) in holes.iter().take_while(|(first, _)| *first <= last) {
                if from < first {
                    rest.push((from, first - 1));
                }
                from = end + 1;
            }
            if from <= last {
                rest.push((from, last));
            }
        }
        rest
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::*;

    use super::EntrySet;

    proptest! {
        #[test]
        fn range_set_agrees_with_btree_set(one in prop::collection::vec((1..60_u64, 0..5_u64), 0..12), other in prop::collection::btree_set(1..70_u64, 0..50)) {
            let numbers: BTreeSet<u64> = one.iter().flat_map(|(first, more)| *first..=first + more).collect();
            let set = EntrySet::of_ranges(one.iter().map(|(first, more)| (*first, first + more)));
            prop_assert!((0..80).all(|number| set.contains(number) == numbers.contains(&number)));
            let rest = set.without(&EntrySet::of_ascending(other.iter().copied()));
            prop_assert_eq!(rest, EntrySet::of_ascending(numbers.difference(&other).copied()));
        }
    }
}
