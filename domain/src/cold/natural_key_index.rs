//! The index from natural keys to evicted transactions. A number that a partner has issued does not show when it was
//! used, so no block proves that it is new. The state therefore keeps 12 bytes for each: a 39-bit fingerprint, and the
//! transaction's key. A false positive only costs a disk read.

use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use crate::base::encoding;
use crate::base::ids::{BillNumber, DrawId, ProductId, ProvinceId, SpId, UppNumber};
use crate::base::order_reference::OrderReference;
use crate::base::table::Table;
use crate::rails::recharge::RechargeCard;

/// Bits of a key without its province, which is always this one.
const KEY_BITS: u32 = 57;

/// Bits of a key that follow its province.
const SERIAL_BITS: u32 = 16;

/// Bits of a key's province.
const PROVINCE_BITS: u32 = u64::BITS - KEY_BITS;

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
    /// An SP's reference, which finds its order.
    Reference(SpId, OrderReference),
}

impl NaturalKey {
    /// The hash is cryptographic, because a partner who could choose collisions could make each command recall them all.
    pub(super) fn fingerprint(self) -> u128 {
        let mut bytes = Vec::new();
        encoding::encode_onto(&self, &mut bytes);
        let hash = Sha256::digest(&bytes);
        u128::from(u64::from_be_bytes([0, 0, 0, hash[0] >> 1, hash[1], hash[2], hash[3], hash[4]]))
    }
}

/// A fingerprint followed by a key. Words of 32 bits need no padding.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct Entry([u32; 3]);

impl Entry {
    pub(super) fn new(fingerprint: u128, key: u64) -> Self {
        let ms = key >> (SERIAL_BITS + PROVINCE_BITS);
        let bits = fingerprint << KEY_BITS | u128::from(ms << SERIAL_BITS | u64::from(key as u16));
        Self([(bits >> 64) as u32, (bits >> 32) as u32, bits as u32])
    }

    fn bits(self) -> u128 {
        self.0.into_iter().fold(0, |bits, word| bits << 32 | u128::from(word))
    }

    pub(super) fn fingerprint(self) -> u128 {
        self.bits() >> KEY_BITS
    }

    pub(super) fn key(self, province: ProvinceId) -> u64 {
        let bits = self.bits() as u64 & ((1 << KEY_BITS) - 1);
        let ms = bits >> SERIAL_BITS;
        (ms << PROVINCE_BITS | u64::from(province.code())) << SERIAL_BITS | u64::from(bits as u16)
    }
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct NaturalKeyIndex {
    pub(super) entries: Table<Entry, (), 256>,
    /// The cursor of the sweep.
    pub(super) swept: Entry,
}

impl NaturalKeyIndex {
    pub(super) fn len(&self) -> usize {
        self.entries.len()
    }
}
