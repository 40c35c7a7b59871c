//! The store of evicted rows: a hash tree in key order, of which the state keeps only the top level.
//!
//! ```text
//!  state     page digest, by the page's last key          │ the blocks of the page that is not full yet
//!  journal   page:  (last key, digest) of 64 blocks       │
//!  journal   block: about 32 rows; its digest covers each row's (key, digest)
//! ```
//!
//! A key determines its page and block, so a block without the key proves that the row does not exist.

use std::num::NonZeroU16;

use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::{Xxh3, xxh3_128};

use crate::base::table::Table;
use crate::base::time::LogTime;

/// Target number of rows in a block.
pub(super) const BLOCK_ROWS: usize = 32;

pub(super) const PAGE_BLOCKS: usize = 64;

/// A 128-bit XXH3 hash, like the digests that replicas compare. It detects corruption, not forgery: an attacker who can
/// propose a forged row can also propose a top-up.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Digest([u64; 2]);

impl Digest {
    const fn new(bits: u128) -> Self {
        Self([(bits >> 64) as u64, bits as u64])
    }

    pub(super) fn of(bytes: &[u8]) -> Self {
        Self::new(xxh3_128(bytes))
    }

    pub(super) fn of_list(list: &[(u64, Self)]) -> Self {
        let mut hasher = Xxh3::new();
        for (key, Self([high, low])) in list {
            hasher.update([*key, *high, *low].map(u64::to_le_bytes).as_flattened());
        }
        Self::new(hasher.digest128())
    }
}

/// 47 bits of a [`Digest`]. Every refund of an evicted order leaves one in memory, and it must only distinguish the
/// newest record of its key from the few older ones. No value is zero, so a table needs no tag beside it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct LateDigest(NonZeroU16, u16, u16);

impl LateDigest {
    pub(super) fn of(bytes: &[u8]) -> Self {
        let bits = xxh3_128(bytes);
        Self(NonZeroU16::MIN | bits as u16, (bits >> 16) as u16, (bits >> 32) as u16)
    }
}

/// The rows of all keys after the previous block, up to `last`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Block {
    pub(super) last: u64,
    /// Each row's key and its end offset in `bytes`.
    pub(super) ends: Vec<(u64, u32)>,
    #[serde(with = "serde_bytes")]
    pub(super) bytes: Vec<u8>,
}

impl Block {
    /// Marks the bytes appended since the previous row as the row of `key`.
    pub(super) fn end_row(&mut self, key: u64) {
        self.ends.push((key, self.bytes.len() as u32));
    }

    pub(super) fn rows(&self) -> impl Iterator<Item = (u64, &[u8])> {
        self.ends.iter().scan(0, |begin, &(key, end)| {
            Some((key, self.bytes.get(std::mem::replace(begin, end as usize)..end as usize)?))
        })
    }

    pub(super) fn digests(&self) -> Vec<(u64, Digest)> {
        self.rows().map(|(key, bytes)| (key, Digest::of(bytes))).collect()
    }
}

/// One of the two stores of evicted rows.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum ColdStoreKind {
    /// Transactions with their dependent rows, keyed by the bits of their ids.
    Transactions,
    /// Stored replies, many per row, keyed by a sequence number.
    Replies,
}

impl ColdStoreKind {
    pub(super) const fn blocks(self) -> u64 {
        u64::MAX - 5 - 2 * self as u64
    }

    pub(super) const fn pages(self) -> u64 {
        self.blocks() - 1
    }
}

/// The journal's stream of [`ColdRecord::Serials`].
pub(super) const SERIALS: u64 = u64::MAX - 9;

/// A journal record of evicted rows.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum ColdRecord {
    /// A block of rows evicted in key order.
    Block(ColdStoreKind, Block),
    /// The last key and the digest of each block of a page.
    Page(ColdStoreKind, Vec<(u64, Digest)>),
    /// The rows of one key that were evicted after their block, or evicted again after a recall.
    Late {
        /// The key in the store.
        key: u64,
        /// Index of the log entry; the record with the highest index has the newest rows.
        index: u64,
        /// The rows, encoded.
        #[serde(with = "serde_bytes")]
        bytes: Vec<u8>,
    },
    /// Call serials, ascending, each with the key of its transaction. Banks identify a call only by its serial.
    Serials(Vec<(u64, u64)>),
}

impl ColdRecord {
    /// Returns the stream id and the sequence number under which the record is indexed. Numbers ascend, with gaps.
    #[must_use]
    pub fn stream(&self) -> Option<(u64, u64)> {
        match self {
            Self::Block(store, block) => Some((store.blocks(), block.last)),
            Self::Page(store, blocks) => blocks.last().map(|(last, _)| (store.pages(), *last)),
            Self::Late { key, index, .. } => Some((*key, *index)),
            Self::Serials(serials) => serials.last().map(|(last, _)| (SERIALS, *last)),
        }
    }
}

/// The digests that stay in memory for one kind of cold rows; proofs are checked against them.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(super) struct ColdStore {
    /// The last key of the last block.
    pub(super) last_key: u64,
    /// The digest and completion time of each full page, by its last key.
    pages: Table<u64, (Digest, LogTime), 128>,
    /// The last key and digest of each block after the last full page.
    open: Vec<(u64, Digest)>,
}

impl ColdStore {
    /// Returns `true` if a block covers `key`.
    pub(super) const fn covers(&self, key: u64) -> bool {
        !self.is_empty() && key <= self.last_key
    }

    /// Returns `true` if no block was written yet.
    pub(super) const fn is_empty(&self) -> bool {
        self.last_key == 0
    }

    pub(super) fn pages(&self) -> usize {
        self.pages.len()
    }

    pub(super) fn first_page(&self) -> Option<(u64, LogTime)> {
        self.pages.first().map(|(last, (_, at))| (*last, *at))
    }

    pub(super) fn prune_page(&mut self, last: u64) {
        self.pages.remove(&last);
    }

    /// Returns the last key of the full page that covers `key`, if there is one.
    pub(super) fn page_end(&self, key: u64) -> Option<u64> {
        self.pages.iter_from(key).next().map(|(last, _)| *last)
    }

    /// Appends a block at log time `at` and returns the records to write to the journal.
    pub(super) fn put(&mut self, name: ColdStoreKind, block: Block, at: LogTime) -> Vec<ColdRecord> {
        self.last_key = block.last;
        self.open.push((block.last, Digest::of_list(&block.digests())));
        let mut records = vec![ColdRecord::Block(name, block)];
        if self.open.len() == PAGE_BLOCKS {
            self.pages.insert(self.last_key, (Digest::of_list(&self.open), at));
            records.push(ColdRecord::Page(name, std::mem::take(&mut self.open)));
        }
        records
    }

    /// Returns `true` if `block` lists the rows of the block that covers `key`; `page` lists the blocks of its page.
    pub(super) fn proves(&self, key: u64, page: &[(u64, Digest)], block: &[(u64, Digest)]) -> bool {
        let blocks = match self.pages.iter_from(key).next() {
            Some((_, (digest, _))) if *digest == Digest::of_list(page) => page,
            Some(_) => return false,
            None => &self.open,
        };
        blocks.iter().find(|(last, _)| key <= *last).is_some_and(|(_, digest)| *digest == Digest::of_list(block))
    }
}
