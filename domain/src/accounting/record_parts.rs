//! Division of a day's figures into consecutive journal records.
//!
//! A cut journals a few rows for each counterparty, and the journal takes a record of more than 64 MiB for damage.

use serde::{Deserialize, Serialize};

use crate::base::ids::RecordPosition;

/// Maximum number of rows in one part. They take less than 4 MiB.
pub(crate) const PART_ROWS_MAX: usize = 65_536;

/// The place of a record among the consecutive ones that hold one list.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecordPart {
    before: u16,
    after: u16,
}

impl RecordPart {
    /// Returns `true` for the first part, by which a reader finds the list.
    #[must_use]
    pub const fn is_first(self) -> bool {
        self.before == 0
    }

    /// Returns the positions of the later parts, given that of this one.
    pub fn later_positions(self, own: RecordPosition) -> impl Iterator<Item = RecordPosition> {
        (1..=u64::from(self.after)).map(move |step| RecordPosition::from_number(own.number() + step))
    }
}

/// Divides `rows` into parts. There is at least one, even for no rows.
pub(crate) fn split<T: Clone>(rows: &[T]) -> impl Iterator<Item = (RecordPart, Vec<T>)> {
    let last = u16::try_from(rows.len().saturating_sub(1) / PART_ROWS_MAX).expect("more rows do not fit in memory");
    let mut chunks = rows.chunks(PART_ROWS_MAX);
    (0..=last)
        .map(move |before| (RecordPart { before, after: last - before }, chunks.next().unwrap_or_default().to_vec()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn split_of_any_length_keeps_every_row_and_leads_to_every_part() {
        for (length, count) in [(0, 1), (1, 1), (PART_ROWS_MAX, 1), (PART_ROWS_MAX + 1, 2), (3 * PART_ROWS_MAX, 3)] {
            let rows: Vec<usize> = (0..length).collect();
            let (parts, chunks): (Vec<_>, Vec<_>) = split(&rows).unzip();
            assert!(chunks.concat() == rows && chunks.iter().all(|chunk| chunk.len() <= PART_ROWS_MAX), "{length}");
            assert!(parts.iter().map(|part| part.is_first()).eq((0..count).map(|at| at == 0)), "{length}");
            let later = parts[0].later_positions(RecordPosition::new(7, 10));
            assert!(later.eq((1..count).map(|at| RecordPosition::new(7, 10 + at))), "{length}");
        }
    }
}
