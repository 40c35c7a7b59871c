//! The index from natural keys to evicted transactions. A number that a partner has issued does not show when it was
//! used, so no block proves that it is new. The state therefore keeps 12 bytes for each: a 39-bit fingerprint, and the
//! transaction's key. A false positive only costs a disk read.

use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use crate::base::encoding;
use crate::base::ids::{BillNumber, DrawId, IssuedId, OrderId, ProductId, ProvinceId, SpId, UppNumber};
use crate::base::table::Table;
use crate::rails::recharge::RechargeCard;
use crate::state::State;

/// Bits of a key without its province, which is always this one.
const KEY_BITS: u32 = 57;

/// Bits of a key that follow its province.
const SERIAL_BITS: u32 = 16;

/// Bits of a key's province.
const PROVINCE_BITS: u32 = u64::BITS - KEY_BITS;

/// Number of entries swept for each new one, which keeps about a thirtieth of the index stale.
const SWEPT_PER_ENTRY: usize = 32;

/// A value other than its id by which a rule finds a transaction of this province.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum NaturalKey {
    /// An SP's bill, which finds the order that has paid it.
    Bill(SpId, BillNumber),
    /// A recharge card, which finds the top-up that has redeemed it.
    RechargeCard(RechargeCard),
    /// The UPP's number of an order.
    UppOrder(UppNumber),
    /// The digest of an SP and its reference for an award.
    Award(u128),
    /// A draw, which finds all of its bets, including those in memory.
    Draw(ProductId, DrawId),
}

impl NaturalKey {
    /// The hash is cryptographic, because a partner who could choose collisions could make each command recall them all.
    fn fingerprint(self) -> u128 {
        let mut bytes = Vec::new();
        encoding::encode_onto(&self, &mut bytes);
        let hash = Sha256::digest(&bytes);
        u128::from(u64::from_be_bytes([0, 0, 0, hash[0] >> 1, hash[1], hash[2], hash[3], hash[4]]))
    }
}

/// A fingerprint followed by a key. Words of 32 bits need no padding.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct Entry([u32; 3]);

impl Entry {
    fn new(fingerprint: u128, key: u64) -> Self {
        let ms = key >> (SERIAL_BITS + PROVINCE_BITS);
        let bits = fingerprint << KEY_BITS | u128::from(ms << SERIAL_BITS | u64::from(key as u16));
        Self([(bits >> 64) as u32, (bits >> 32) as u32, bits as u32])
    }

    fn bits(self) -> u128 {
        self.0.into_iter().fold(0, |bits, word| bits << 32 | u128::from(word))
    }

    fn fingerprint(self) -> u128 {
        self.bits() >> KEY_BITS
    }

    fn key(self, province: ProvinceId) -> u64 {
        let bits = self.bits() as u64 & ((1 << KEY_BITS) - 1);
        let ms = bits >> SERIAL_BITS;
        (ms << PROVINCE_BITS | u64::from(province.code())) << SERIAL_BITS | u64::from(bits as u16)
    }
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct NaturalKeyIndex {
    entries: Table<Entry, (), 256>,
    /// The cursor of the sweep.
    swept: Entry,
}

impl NaturalKeyIndex {
    pub(super) fn len(&self) -> usize {
        self.entries.len()
    }
}

/// Records that `natural` finds the transaction with `key`, which this province has issued.
pub(crate) fn insert(state: &mut State, natural: NaturalKey, key: u64) {
    state.cold.natural_keys.entries.insert(Entry::new(natural.fingerprint(), key), ());
    sweep(state, SWEPT_PER_ENTRY);
}

/// Returns the keys from `from` on that `natural` may find, ascending.
pub(crate) fn keys(state: &State, natural: NaturalKey, from: u64) -> impl Iterator<Item = u64> {
    let fingerprint = natural.fingerprint();
    let entries = state.cold.natural_keys.entries.iter_from(Entry::new(fingerprint, from)).map(|(entry, ())| *entry);
    entries.take_while(move |entry| entry.fingerprint() == fingerprint).map(|entry| entry.key(state.province))
}

/// Examines the next `count` entries, and removes those of transactions that have been pruned.
pub(super) fn sweep(state: &mut State, count: usize) {
    let index = &state.cold.natural_keys;
    let entries: Vec<Entry> = index.entries.iter_from(index.swept).take(count).map(|(entry, ())| *entry).collect();
    state.cold.natural_keys.swept = entries.get(count - 1).copied().unwrap_or_default();
    for entry in entries {
        let order = OrderId::from_bits(entry.key(state.province));
        if state.may_be_pruned(order.issued_at()) && state.order(order).is_none() {
            state.cold.natural_keys.entries.remove(&entry);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::time::LogTime;

    const START: LogTime = LogTime(1_795_399_200_000);

    fn guangdong() -> State {
        State::new(ProvinceId::new(44).expect("Guangdong"))
    }

    #[test]
    fn natural_key_finds_its_own_keys_in_order() {
        let mut state = guangdong();
        let ids = [(0, 0), (0, u16::MAX), (1, 7), (1 << 40, 1)];
        let ids = ids.map(|(ms, serial)| OrderId::issue(START.plus_ms(ms), state.province, serial).bits());
        for key in ids.into_iter().rev() {
            insert(&mut state, NaturalKey::Award(1), key);
            insert(&mut state, NaturalKey::Award(2), key ^ 1);
        }
        assert_eq!(Vec::from_iter(keys(&state, NaturalKey::Award(1), 0)), ids);
        assert_eq!(Vec::from_iter(keys(&state, NaturalKey::Award(1), ids[2])), ids[2..]);
        assert_eq!(keys(&state, NaturalKey::Award(3), 0).count(), 0);
    }

    #[test]
    fn index_at_a_steady_rate_keeps_few_stale_entries() {
        let mut state = guangdong();
        for number in 0..10_000 {
            state.retention.pruned_before = LogTime(START.0 + number - 1_000);
            let key = OrderId::issue(START.plus_ms(number), state.province, 0).bits();
            insert(&mut state, NaturalKey::Award(number.into()), key);
        }
        assert!((1_001..1_050).contains(&state.cold.natural_keys.len()), "{}", state.cold.natural_keys.len());
    }
}
