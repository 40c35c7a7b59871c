//! A shelf: rows that have left memory in the order of their keys, as a hash tree of which the state keeps the top.
//!
//! ```text
//!  state     page digest, by the page's last key          │ the blocks of the page that is not full yet
//!  journal   page:  (last key, digest) of 64 blocks       │
//!  journal   block: about 32 rows; its digest is that of (key, digest) of each
//! ```
//!
//! The key alone says which page and which block must hold it, so a block that lacks it proves that there is no such row.

use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::{Xxh3, xxh3_128};

use crate::base::table::Table;
use crate::base::time::LogTime;

/// Rows that make a block worth its record.
pub(super) const BLOCK_ROWS: usize = 32;

const PAGE_BLOCKS: usize = 64;

/// 128 bits of XXH3, like the digests that replicas compare: it tells damage and mix-ups, and whoever can propose a forged row
/// can propose a top-up as well.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Digest([u64; 2]);

impl Digest {
    const fn new(bits: u128) -> Self {
        Self([(bits >> 64) as u64, bits as u64])
    }

    pub(super) fn of(bytes: &[u8]) -> Self {
        Self::new(xxh3_128(bytes))
    }

    fn of_list(list: &[(u64, Self)]) -> Self {
        let mut hasher = Xxh3::new();
        for (key, Self([high, low])) in list {
            hasher.update([*key, *high, *low].map(u64::to_le_bytes).as_flattened());
        }
        Self::new(hasher.digest128())
    }
}

/// The rows of all keys behind the block before it, up to `last`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Block {
    pub(super) last: u64,
    /// Each row's key, and where it ends in `bytes`.
    pub(super) ends: Vec<(u64, u32)>,
    #[serde(with = "serde_bytes")]
    pub(super) bytes: Vec<u8>,
}

impl Block {
    /// What was appended to `bytes` since the row before is the row of `key`.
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

/// One of the two sequences in which rows leave.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum ShelfName {
    /// Orders and payments with all that belongs to them, by the bits of their ids.
    Orders,
    /// First answers to requests, many to a row, by a running number.
    Answers,
}

impl ShelfName {
    pub(super) const fn blocks(self) -> u64 {
        u64::MAX - 5 - 2 * self as u64
    }

    pub(super) const fn pages(self) -> u64 {
        self.blocks() - 1
    }
}

/// The journal's stream of [`ColdRecord::Serials`].
pub(super) const SERIALS: u64 = u64::MAX - 9;

/// What the journal keeps of cold rows.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum ColdRecord {
    /// Rows that have left in the order of their keys.
    Block(ShelfName, Block),
    /// The last key and the digest of each block of a page.
    Page(ShelfName, Vec<(u64, Digest)>),
    /// The rows of one order that have left after their neighbours, or once more.
    Late {
        /// Its key on the shelf.
        key: u64,
        /// Index of the log entry; the highest has the newest rows.
        index: u64,
        /// The rows, encoded.
        #[serde(with = "serde_bytes")]
        bytes: Vec<u8>,
    },
    /// Serial numbers of calls, ascending, each with the key of its payment: banks name a call by nothing else.
    Serials(Vec<(u64, u64)>),
}

impl ColdRecord {
    /// The stream and the number by which it is found. Numbers ascend, with gaps.
    #[must_use]
    pub fn stream(&self) -> Option<(u64, u64)> {
        match self {
            Self::Block(shelf, block) => Some((shelf.blocks(), block.last)),
            Self::Page(shelf, blocks) => blocks.last().map(|(last, _)| (shelf.pages(), *last)),
            Self::Late { key, index, .. } => Some((*key, *index)),
            Self::Serials(serials) => serials.last().map(|(last, _)| (SERIALS, *last)),
        }
    }
}

/// The digests that stay in memory for one kind of cold rows; proofs are checked against them.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(super) struct Shelf {
    /// The last key of the last block.
    pub(super) passed: u64,
    /// By their last keys, with the log time at which each was ended.
    pages: Table<u64, (Digest, LogTime), 128>,
    /// The blocks since the last page.
    open: Vec<(u64, Digest)>,
}

impl Shelf {
    pub(super) fn pages(&self) -> usize {
        self.pages.len()
    }

    pub(super) fn first_page(&self) -> Option<(u64, LogTime)> {
        self.pages.first().map(|(last, (_, at))| (*last, *at))
    }

    pub(super) fn forget_page(&mut self, last: u64) {
        self.pages.remove(&last);
    }

    /// True when a proof for `key` needs its page's record.
    pub(super) fn is_paged(&self, key: u64) -> bool {
        self.pages.iter_from(key).next().is_some()
    }

    /// Takes a block at log time `at`, and gives the records that the journal has to keep.
    pub(super) fn put(&mut self, name: ShelfName, block: Block, at: LogTime) -> Vec<ColdRecord> {
        self.passed = block.last;
        self.open.push((block.last, Digest::of_list(&block.digests())));
        let mut records = vec![ColdRecord::Block(name, block)];
        if self.open.len() == PAGE_BLOCKS {
            self.pages.insert(self.passed, (Digest::of_list(&self.open), at));
            records.push(ColdRecord::Page(name, std::mem::take(&mut self.open)));
        }
        records
    }

    /// True when `block` lists the rows of the block that covers `key`; `page` lists the blocks of its page.
    pub(super) fn proves(&self, key: u64, page: &[(u64, Digest)], block: &[(u64, Digest)]) -> bool {
        let blocks = match self.pages.iter_from(key).next() {
            Some((_, (digest, _))) if *digest == Digest::of_list(page) => page,
            Some(_) => return false,
            None => &self.open,
        };
        blocks.iter().find(|(last, _)| key <= *last).is_some_and(|(_, digest)| *digest == Digest::of_list(block))
    }
}
