//! First answers to requests, once there is a policy. Request ids come in no order, so a new one can not be told from a cold one
//! by its place: the state keeps 38 bits of each, with the number of the row that has its answer. A new id that has the same
//! bits as an old one costs a read of the disk, and no more.

use serde::{Deserialize, Serialize};

use super::shelf::{BLOCK_ROWS, Block, ColdRecord, Shelf, ShelfName};
use crate::base::encoding;
use crate::base::table::Table;
use crate::base::time::LogTime;
use crate::state::requests::{self, FirstAnswer};

/// Bits of a row's number in the index. It wraps after 2 000 million answers, more than memory has fingerprints for.
const NUMBER_BITS: u32 = 26;
const NUMBER_MASK: u64 = (1 << NUMBER_BITS) - 1;

/// Entries of the index that are swept for each new row: a fifteenth of it is stale then.
const SWEPT_PER_ROW: usize = 8 * BLOCK_ROWS;

/// An answer with its request.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Answer {
    request: u128,
    /// Log time at which it was given.
    at: LogTime,
    first: FirstAnswer,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct Answers {
    /// Of those in memory: request id to their place in `queue`.
    places: Table<u128, u64, 64>,
    /// Those in memory in the order in which they came there, with that time.
    queue: Table<u64, (LogTime, Answer), 64>,
    last_place: u64,
    pub(super) shelf: Shelf,
    /// Of the cold ones: fingerprint above, number of the row below.
    index: Table<u64, (), 128>,
    /// Rows up to this number are forgotten.
    forgotten: u64,
    /// Where the sweep of the index goes on.
    swept: u64,
}

fn fingerprint(request: u128) -> u64 {
    // Keys are digests; the product spreads those of a test that counts from one.
    ((request >> 64) as u64 ^ request as u64).wrapping_mul(0x9e37_79b9_7f4a_7c15) & !NUMBER_MASK
}

impl Answers {
    pub(crate) fn len(&self) -> usize {
        self.queue.len()
    }

    pub(super) fn fingerprints(&self) -> usize {
        self.index.len()
    }

    /// The answer under a request id, when it is in memory and within the window.
    pub(crate) fn get(&self, request: u128, now: LogTime, window_ms: u64) -> Option<&FirstAnswer> {
        let (_, answer) = self.queue.get(self.places.get(&request)?)?;
        (!requests::is_past_window(answer.at, now, window_ms)).then_some(&answer.first)
    }

    /// Brings the places of these request ids into the processor's cache.
    pub(crate) fn prefetch(&self, requests: &[u128]) {
        let fingerprints: Vec<u64> = requests.iter().copied().map(fingerprint).collect();
        std::hint::black_box((self.places.get_many(requests), self.index.get_many(&fingerprints)));
    }

    pub(crate) fn remember(&mut self, request: u128, now: LogTime, first: FirstAnswer) {
        self.push(now, Answer { request, at: now, first });
    }

    fn push(&mut self, now: LogTime, answer: Answer) {
        self.last_place += 1;
        if let Some(past_window) = self.places.insert(answer.request, self.last_place) {
            self.queue.remove(&past_window);
        }
        self.queue.insert(self.last_place, (now, answer));
    }

    /// The number of the row that an entry of the index names.
    const fn number_in(&self, entry: u64) -> u64 {
        self.shelf.passed - (self.shelf.passed.wrapping_sub(entry) & NUMBER_MASK)
    }

    /// Numbers of the cold rows that may have the answer to a request.
    pub(crate) fn rows_with(&self, request: u128) -> impl Iterator<Item = u64> {
        let bits = fingerprint(request);
        let entries = self.index.iter_from(bits).take_while(move |(entry, ())| **entry & !NUMBER_MASK == bits);
        entries.map(|(entry, ())| self.number_in(*entry)).filter(|number| *number > self.forgotten)
    }

    /// Log time since which the oldest has been in memory.
    pub(super) fn oldest(&self) -> Option<LogTime> {
        self.queue.first().map(|(_, (since, _))| *since)
    }

    pub(super) fn is_consistent(&self) -> bool {
        self.places.len() == self.queue.len()
            && self.queue.iter().all(|(place, (_, answer))| self.places.get(&answer.request) == Some(place))
    }

    fn sweep(&mut self) {
        let looked_at: Vec<u64> =
            self.index.iter_from(self.swept).take(SWEPT_PER_ROW).map(|(entry, ())| *entry).collect();
        self.swept = looked_at.get(SWEPT_PER_ROW - 1).copied().unwrap_or_default();
        for entry in looked_at {
            if self.number_in(entry) <= self.forgotten {
                self.index.remove(&entry);
            }
        }
    }

    /// Lets one row of answers go that came up to `since`; fewer than a full one only when it is `overdue`. Gives the records for the
    /// journal.
    pub(super) fn leave(&mut self, since: LogTime, overdue: bool, (now, window_ms): (LogTime, u64)) -> Vec<ColdRecord> {
        let due = self.queue.iter().take(BLOCK_ROWS).take_while(|(_, (came, _))| *came <= since);
        let due: Vec<u64> = due.map(|(place, _)| *place).collect();
        if due.is_empty() || due.len() < BLOCK_ROWS && !overdue {
            return Vec::new();
        }
        let number = self.shelf.passed + 1;
        let mut block = Block { last: number, ends: Vec::new(), bytes: Vec::with_capacity(64 * BLOCK_ROWS) };
        for (_, answer) in due.iter().filter_map(|place| self.queue.remove(place)) {
            self.places.remove(&answer.request);
            if !requests::is_past_window(answer.at, now, window_ms) {
                self.index.insert(fingerprint(answer.request) | number & NUMBER_MASK, ());
                encoding::encode_onto(&answer, &mut block.bytes);
            }
        }
        block.end_row(number);
        let records = self.shelf.put(ShelfName::Answers, block, now);
        // Two for each that may have come, so that forgetting catches up.
        for _ in 0..2 {
            if let Some((last, _)) =
                self.shelf.first_page().filter(|(_, at)| requests::is_past_window(*at, now, window_ms))
            {
                self.shelf.forget_page(last);
                self.forgotten = last;
            }
        }
        if self.forgotten > 0 {
            self.sweep();
        }
        records
    }

    /// Takes the answers of a proved row back that have the fingerprint of `request`.
    ///
    /// # Panics
    /// For bytes that [`Self::leave`] has not written; a digest has vouched for them.
    pub(super) fn take_back(&mut self, number: u64, request: u128, mut bytes: &[u8], (now, window_ms): (LogTime, u64)) {
        self.index.remove(&(fingerprint(request) | number & NUMBER_MASK));
        while !bytes.is_empty() {
            let (answer, read): (Answer, _) = encoding::decode_prefix(bytes).expect("cold rows are frozen");
            bytes = &bytes[read..];
            if fingerprint(answer.request) == fingerprint(request)
                && !requests::is_past_window(answer.at, now, window_ms)
            {
                self.push(now, answer);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_number_is_found_again_after_its_bits_have_wrapped() {
        let mut answers = Answers::default();
        answers.shelf.passed = 3 * (NUMBER_MASK + 1) + 5;
        for number in [answers.shelf.passed, answers.shelf.passed - 6, answers.shelf.passed - NUMBER_MASK] {
            assert_eq!(answers.number_in(fingerprint(7) | number & NUMBER_MASK), number);
        }
    }
}
