//! Sets of clearing entry numbers, stored as ranges: a million entries with 50 gaps need 51 ranges.
//!
//! A set is serialized as the alternating lengths of its gaps and ranges in Elias gamma code. However scattered it is,
//! that takes at most 1.5 bits for each number that it spans.

use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// A set of clearing entry numbers of one counterparty.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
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

impl Serialize for EntrySet {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut bytes = Vec::<u8>::new();
        let mut bits = 0_usize;
        let mut lowest = 0_u64;
        for &(first, last) in &self.0 {
            for length in [first - lowest + 1, last - first + 1] {
                // One zero for each binary digit after the first, then the digits.
                for place in (0..=2 * length.ilog2()).rev() {
                    bytes.resize(bits / 8 + 1, 0);
                    bytes[bits / 8] |= u8::from((u128::from(length) >> place) & 1 == 1) << (bits % 8);
                    bits += 1;
                }
            }
            lowest = last + 2;
        }
        bytes.serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for EntrySet {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let bytes = Vec::<u8>::deserialize(deserializer)?;
        let mut bits = bytes.into_iter().flat_map(|byte| (0..8_u8).map(move |place| (byte >> place) & 1 == 1));
        let mut lowest = 0_u64;
        let ranges = std::iter::from_fn(|| {
            let first = lowest.checked_add(next_length(&mut bits)? - 1)?;
            let last = first.checked_add(next_length(&mut bits)? - 1)?;
            lowest = last.checked_add(2)?;
            Some((first, last))
        });
        Ok(Self(ranges.collect()))
    }
}

/// Decodes one length, which is at least 1. Returns `None` in the padding of the last byte.
fn next_length(bits: &mut impl Iterator<Item = bool>) -> Option<u64> {
    let zeros = bits.position(|bit| bit)?;
    (0..zeros).try_fold(1_u64, |length, _| Some(length.checked_mul(2)? + u64::from(bits.next()?)))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::*;

    use super::EntrySet;
    use crate::base::encoding::{decode_prefix, encode_onto};

    proptest! {
        #[test]
        fn encoded_set_is_small_and_decodes_equal(shift in 0..63_u32, numbers in prop::collection::btree_set(0..800_u64, 0..400)) {
            let (set, mut bytes) = (EntrySet::of_ascending(numbers.iter().map(|number| (1_u64 << shift) - 1 + number)), Vec::new());
            encode_onto(&set, &mut bytes);
            prop_assert!(bytes.len() <= 170);
            prop_assert_eq!(decode_prefix::<EntrySet>(&bytes).expect("just encoded").0, set);
        }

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
