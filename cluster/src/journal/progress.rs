//! Progress of the journal store: a cursor and the gaps before it.

use serde::{Deserialize, Serialize};

/// The entries whose records are stored: all up to the cursor, except those in gaps.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Progress {
    pub(crate) cursor: u64,
    /// Disjoint ranges `(after, upto]`, in ascending order.
    pub(crate) gaps: Vec<(u64, u64)>,
}

impl Progress {
    /// Marks entry `index` as stored. Returns `false` if it already was.
    pub(crate) fn take(&mut self, index: u64) -> bool {
        if index > self.cursor {
            // Entries arrive in order, so this creates a gap only after an unreported jump.
            self.jump(index - 1);
            self.cursor = index;
            return true;
        }
        let Some(slot) = self.gaps.iter().position(|(after, upto)| *after < index && index <= *upto) else {
            return false;
        };
        let (after, upto) = self.gaps.remove(slot);
        if index < upto {
            self.gaps.insert(slot, (index, upto));
        }
        if after + 1 < index {
            self.gaps.insert(slot, (after, index - 1));
        }
        true
    }

    /// Marks every entry in `(after, upto]` as stored.
    pub(crate) fn take_all(&mut self, after: u64, upto: u64) {
        if after >= upto {
            return;
        }
        self.jump(after);
        let left = |(from, to): (u64, u64)| [(from, to.min(after)), (from.max(upto), to)];
        self.gaps = self.gaps.iter().copied().flat_map(left).filter(|(from, to)| from < to).collect();
        self.cursor = self.cursor.max(upto);
    }

    /// Advances the cursor to `index`. The skipped entries become a gap.
    pub(crate) fn jump(&mut self, index: u64) {
        if index > self.cursor {
            match self.gaps.last_mut() {
                Some((_, upto)) if *upto == self.cursor => *upto = index,
                _ => self.gaps.push((self.cursor, index)),
            }
            self.cursor = index;
        }
    }

    /// Returns `true` if the records of entry `index` are not stored.
    pub(crate) fn lacks(&self, index: u64) -> bool {
        index > self.cursor || self.first_gap_from(index).is_some_and(|(after, _)| after < index)
    }

    /// Returns the first gap that contains an entry at or after `index`.
    pub(crate) fn first_gap_from(&self, index: u64) -> Option<(u64, u64)> {
        self.gaps.iter().copied().find(|(_, upto)| *upto >= index)
    }

    /// Returns the first gapless stored part of `(after, upto]`.
    pub(crate) fn complete_part(&self, mut after: u64, upto: u64) -> Option<(u64, u64)> {
        let mut upto = upto.min(self.cursor);
        for (gap_after, gap_upto) in &self.gaps {
            if *gap_upto <= after {
                continue;
            }
            if *gap_after <= after {
                after = *gap_upto;
            } else {
                upto = upto.min(*gap_after);
                break;
            }
        }
        (after < upto).then_some((after, upto))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ordered_entries_advance_cursor_and_duplicates_are_ignored() {
        let mut progress = Progress::default();
        assert!(progress.take(1) && progress.take(2) && progress.take(3));
        assert!(!progress.take(2));
        assert_eq!(progress, Progress { cursor: 3, gaps: vec![] });
    }

    #[test]
    fn jump_creates_gap_that_fills_in_any_order() {
        let mut progress = Progress { cursor: 3, gaps: vec![] };
        progress.jump(10);
        progress.jump(12);
        assert_eq!(progress.gaps, [(3, 12)]);
        assert!(progress.take(13));
        assert!(progress.take(7));
        assert_eq!(progress.gaps, [(3, 6), (7, 12)]);
        assert!(progress.take(4) && progress.take(12) && !progress.take(7));
        assert_eq!(progress.gaps, [(4, 6), (7, 11)]);
        assert!(progress.take(5) && progress.take(6));
        assert_eq!(progress.gaps, [(7, 11)]);
        assert_eq!(progress.cursor, 13);
        progress.jump(2);
        assert_eq!(progress.cursor, 13);
    }

    #[test]
    fn take_all_equals_repeated_take() {
        let known = Progress { cursor: 20, gaps: vec![(0, 5), (8, 10), (12, 20)] };
        for after in 0..25 {
            for upto in after..27 {
                let (mut at_once, mut singly) = (known.clone(), known.clone());
                at_once.take_all(after, upto);
                (after + 1..=upto).for_each(|index| {
                    singly.take(index);
                });
                assert_eq!(at_once, singly, "({after}, {upto}]");
            }
        }
    }

    #[test]
    fn complete_part_excludes_gaps() {
        let progress = Progress { cursor: 20, gaps: vec![(0, 5), (8, 10)] };
        assert_eq!(progress.complete_part(0, 100), Some((5, 8)));
        assert_eq!(progress.complete_part(6, 7), Some((6, 7)));
        assert_eq!(progress.complete_part(8, 15), Some((10, 15)));
        assert_eq!(progress.complete_part(9, 10), None);
        assert_eq!(progress.complete_part(20, 30), None);
        assert_eq!(progress.first_gap_from(9), Some((8, 10)));
        assert_eq!(progress.first_gap_from(11), None);
    }
}
