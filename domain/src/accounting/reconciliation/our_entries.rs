//! Our side of a run: a compact store for a million clearing entries, indexed by every key that a file may use.

use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

use crate::accounting::balancing::Side;
use crate::accounting::clearing::{ClearingEntry, ClearingKind, Detail, Sums};
use crate::accounting::counterparty::Counterparty;
use crate::accounting::reconciliation::their_line::{TheirLine, bare};
use crate::accounting::terms::Agreement;
use crate::base::ids::AnyId;
use crate::base::money::Money;
use crate::base::time::{BusinessDay, LogTime};

/// Average number of keys per bucket; they fill one cache line.
const KEYS_IN_BUCKET: usize = 4;
/// Time by which a counterparty may end its day earlier than agreed, in ms.
const CUT_OFF_MARGIN_MS: u64 = 3_600_000;

/// One of our clearing entries, in compact form.
#[derive(Debug, Clone, Copy)]
pub(super) struct OurEntry {
    pub(super) number: u64,
    pub(super) amount: Money,
    id_bits: u64,
    fee_fen: u32,
    at_s: u32,
    day: u16,
    their_day: u16,
    /// The id's type letter; 0 if there is no id.
    id_letter: u8,
    pub(super) kind: ClearingKind,
    /// `true` once a file line has matched this entry.
    pub(super) matched: bool,
}

impl OurEntry {
    pub(super) fn id(&self) -> Option<AnyId> {
        (self.id_letter != 0).then(|| AnyId::from_parts(self.id_letter, self.id_bits))
    }

    pub(super) fn fee(&self) -> Money {
        Money::fen(self.fee_fen.into())
    }

    /// Returns the amount that we owe `party` for the entry after its fee, in fen; negative if it owes us.
    pub(super) fn owed_to(&self, party: &Counterparty) -> Money {
        Sums { sales: self.kind.signed(self.amount), fees: self.kind.signed_fee(self.fee()), ..Sums::default() }
            .owed_to(party)
    }

    pub(super) fn day(&self) -> BusinessDay {
        BusinessDay(self.day.into())
    }

    /// Returns `true` if the entry belongs in their file of the days `first` to `last`, according to our day, their
    /// cut-off time or their response.
    pub(super) fn belongs_to(&self, first: BusinessDay, last: BusinessDay) -> bool {
        [self.day, self.their_day].into_iter().any(|day| (first.0..=last.0).contains(&u32::from(day)))
    }

    /// Returns the last day whose daily file would normally list the entry.
    pub(super) fn latest_file_day(&self, terms: &Agreement) -> BusinessDay {
        let latest = LogTime(u64::from(self.at_s) * 1_000 + CUT_OFF_MARGIN_MS);
        terms.their_day(latest).max(BusinessDay(self.their_day.into()))
    }

    /// Returns `false` for entries that exist only in our books: revenue shares, and entries without an id.
    pub(super) fn is_expected(&self) -> bool {
        self.id_letter != 0 && !matches!(self.kind, ClearingKind::ShareIn | ClearingKind::ShareOut)
    }

    pub(super) fn side(&self) -> Side {
        Side {
            line: self.number,
            kind: self.kind.name().to_owned(),
            our_id: self.id().map(|id| id.to_string()).unwrap_or_default(),
            time: Some(LogTime(u64::from(self.at_s) * 1_000)),
            amount: self.amount,
            fee: self.fee(),
            status: "done".to_owned(),
            day: Some(self.day()),
            ..Side::default()
        }
    }
}

/// A key by which a file may refer to an entry.
#[derive(Clone, Copy)]
enum LookupKey<'a> {
    Id(Option<AnyId>),
    Serial(u64),
    /// Some peers identify a capture or void by its original call.
    OriginalId(AnyId),
    OriginalSerial(u64),
    Theirs(&'a str),
}

impl LookupKey<'_> {
    fn key(self, kind: ClearingKind) -> u64 {
        // XXH3 only XORs the seed into a short input. With similar seeds, similar ids of two kinds would get one key.
        let of = |tag: u64, bytes: &[u8]| xxh3_64_with_seed(bytes, xxh3_64(&(tag << 8 | kind as u64).to_le_bytes()));
        match self {
            Self::Id(id) => of(id.map_or(0, |id| id.letter().into()), &id.map_or(0, AnyId::bits).to_le_bytes()),
            Self::Serial(serial) => of(1, &serial.to_le_bytes()),
            Self::OriginalId(id) => of(2, &id.bits().to_le_bytes()),
            Self::OriginalSerial(serial) => of(3, &serial.to_le_bytes()),
            Self::Theirs(id) => of(4, bare(id).as_bytes()),
        }
    }
}

#[derive(Debug, Default)]
pub(super) struct OurEntries {
    /// The entries, in ascending order of number.
    pub(super) entries: Vec<OurEntry>,
    index: Vec<(u64, u32)>,
    /// The start offset in `index` of each bucket. Keys are hashes, so their high bits select the bucket.
    buckets: Vec<u32>,
}

impl OurEntries {
    /// Adds the next entry. An entry whose number does not ascend is a duplicate and is ignored.
    pub(super) fn add(&mut self, at: LogTime, line: &ClearingEntry, terms: &Agreement) {
        if self.entries.last().is_some_and(|last| last.number >= line.number) {
            return;
        }
        let position = self.entries.len() as u32;
        let mut name = |name: LookupKey<'_>| self.index.push((name.key(line.kind), position));
        name(LookupKey::Id(line.ours));
        let their_id = line.their_id();
        if !their_id.is_empty() {
            name(LookupKey::Theirs(&their_id));
        }
        let mut their_day = terms.their_day(at);
        if let Detail::Call { serial, original, their_day: named, .. } = line.detail {
            their_day = named.unwrap_or(their_day);
            name(LookupKey::Serial(serial));
            if let Some((id, serial)) = original {
                name(LookupKey::OriginalId(AnyId::of(id)));
                name(LookupKey::OriginalSerial(serial));
            }
        }
        // The casts are safe: log time ends in 2089, and a fee is at most the amount of one request.
        self.entries.push(OurEntry {
            number: line.number,
            amount: line.amount,
            id_bits: line.ours.map_or(0, AnyId::bits),
            fee_fen: line.fee.as_fen() as u32,
            at_s: (at.0 / 1_000) as u32,
            day: line.day.0 as u16,
            their_day: their_day.0 as u16,
            id_letter: line.ours.map_or(0, AnyId::letter),
            kind: line.kind,
            matched: false,
        });
    }

    /// Builds the index. No entries may be added afterwards.
    pub(super) fn build_index(&mut self) {
        self.index.sort_unstable();
        self.buckets = vec![0; self.index.len() / KEYS_IN_BUCKET + 2];
        for (key, _) in &self.index {
            let next = self.bucket_of(*key) + 1;
            self.buckets[next] += 1;
        }
        for bucket in 1..self.buckets.len() {
            self.buckets[bucket] += self.buckets[bucket - 1];
        }
    }

    fn bucket_of(&self, key: u64) -> usize {
        ((u128::from(key) * (self.buckets.len() as u128 - 1)) >> 64) as usize
    }

    fn keyed(&self, kind: ClearingKind, name: LookupKey<'_>) -> &[(u64, u32)] {
        let key = name.key(kind);
        let bucket = self.bucket_of(key);
        let bucket = &self.index[self.buckets[bucket] as usize..self.buckets[bucket + 1] as usize];
        let from = &bucket[bucket.partition_point(|(known, _)| *known < key)..];
        &from[..from.iter().take_while(|(known, _)| *known == key).count()]
    }

    /// Returns the position of the entry that `theirs` refers to: by kind and our id, else by kind and their id; never
    /// by amount alone.
    pub(super) fn find(&self, kind: ClearingKind, theirs: &TheirLine<'_>) -> Option<usize> {
        let by_their_id =
            || if theirs.their_id.is_empty() { &[] } else { self.keyed(kind, LookupKey::Theirs(theirs.their_id)) };
        let names = match (theirs.our_id.parse::<AnyId>(), theirs.our_id.parse::<u64>()) {
            (Ok(id), _) => [LookupKey::Id(Some(id)), LookupKey::OriginalId(id)],
            (_, Ok(serial)) if serial != 0 => [LookupKey::Serial(serial), LookupKey::OriginalSerial(serial)],
            _ if theirs.our_id.is_empty() => [LookupKey::Theirs(theirs.their_id), LookupKey::Id(None)],
            _ => return None,
        };
        let found = names.into_iter().map(|name| self.keyed(kind, name)).find(|found| !found.is_empty())?;
        let positions = found.iter().map(|(_, position)| *position as usize);
        if found.len() == 1 {
            return positions.min();
        }
        // The refunds of one UPP order share its payment id.
        let theirs_too = by_their_id();
        positions.min_by_key(|position| {
            let ours = &self.entries[*position];
            (
                !theirs_too.iter().any(|(_, known)| *known as usize == *position),
                ours.amount.as_fen().unsigned_abs() != theirs.amount_fen,
                ours.matched,
            )
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn similar_ids_of_different_kinds_have_different_keys() {
        let key = |id: &str, kind| LookupKey::Id(Some(id.parse().expect("an id"))).key(kind);
        assert_ne!(
            key("C20261123010100802-44-00002", ClearingKind::Capture),
            key("C20261123010057456-44-00002", ClearingKind::Refund)
        );
    }
}
