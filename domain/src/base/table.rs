//! A copy-on-write ordered map, used for all large tables of the state.
//!
//! ```text
//!  branches ──▶ [first key, Arc] ──▶ leaves [first key, Arc] ──▶ keys […] rows […]
//! ```
//!
//! The tree always has three levels. A clone copies one pointer per branch, so a snapshot does not stall `apply`. The
//! first write after a snapshot copies one leaf, not the map, and there is no rehashing. Most tables are keyed by
//! time-ordered ids, so new rows go into the last leaf and a snapshot causes copies of only the few leaves that are
//! still being written.
//!
//! This module is compiled once for each of some 130 tables. It therefore uses plain loops instead of `VecDeque`,
//! `Arc::make_mut`, `flat_map` and `partition_point`, whose copies made up half of this crate's code.

use std::fmt;
use std::hint::select_unpredictable;
use std::sync::Arc;
use std::sync::atomic::AtomicU16;
use std::sync::atomic::Ordering::Relaxed;

use serde::de::{SeqAccess, Visitor};
use serde::ser::SerializeSeq;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// Maximum number of leaves in a branch.
const BRANCH_LEAVES_MAX: usize = 128;

/// Number of rows by which a leaf's capacity grows.
const GROWTH_ROWS: usize = 8;

/// Number of searches that [`Table::get_many`] interleaves: roughly the number of cache misses a CPU can overlap.
pub(crate) const LANES: usize = 16;

/// An ordered map of copy-on-write leaves with at most `LEAF` rows each.
pub struct Table<K, V, const LEAF: usize> {
    branches: Vec<Branch<K, V>>,
    rows: usize,
    /// The branch, leaf and row at which the last search ended. A command looks the same row up several times, and a
    /// batch looks up consecutive ids. It is checked before each use, so it may hold any value and affects only speed.
    hint: [AtomicU16; 3],
}

struct Branch<K, V> {
    /// A lower bound on the keys of this branch.
    first: K,
    leaves: Arc<Vec<Leaf<K, V>>>,
}

struct Leaf<K, V> {
    /// A lower bound on the keys of this leaf.
    first: K,
    rows: Arc<Rows<K, V>>,
}

/// The contents of a leaf. Keys are stored apart from rows, so that a search touches few cache lines.
struct Rows<K, V> {
    keys: Vec<K>,
    /// One `Some` per key, preceded by a `None` for each row removed from the front. Most rows are removed in insertion
    /// order, and then no row has to be shifted.
    rows: Vec<Option<V>>,
}

/// The position of a row; valid until the next insertion or removal.
#[derive(Clone, Copy)]
pub struct Slot {
    branch: u32,
    leaf: u32,
    row: u32,
}

impl<K: Ord + Copy, V: Clone, const LEAF: usize> Table<K, V, LEAF> {
    /// Returns the number of rows.
    #[must_use]
    pub fn len(&self) -> usize {
        self.rows
    }

    /// Returns `true` if the table has no rows.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.rows == 0
    }

    /// Returns the slot of the row with `key`, if any.
    #[must_use]
    pub fn find(&self, key: &K) -> Option<Slot> {
        // Most tables that a purchase consults belong to other kinds of product or account, and are empty.
        if self.is_empty() { None } else { self.find_slot(key).ok() }
    }

    /// Returns the row at a slot obtained from [`Table::find`].
    #[must_use]
    pub fn at(&self, slot: Slot) -> &V {
        self.branches[slot.branch as usize].leaves[slot.leaf as usize].rows.row(slot.row as usize)
    }

    /// Returns a mutable reference to the row at a slot obtained from [`Table::find`]. Copies the leaf if it is shared
    /// with a clone.
    pub fn at_mut(&mut self, slot: Slot) -> &mut V {
        let leaves = self.branches[slot.branch as usize].leaves_mut();
        leaves[slot.leaf as usize].rows_mut().cell(slot.row as usize).as_mut().expect("each key has its row")
    }

    /// Returns the row with `key`.
    #[must_use]
    pub fn get(&self, key: &K) -> Option<&V> {
        Some(self.at(self.find(key)?))
    }

    /// Returns the row of each of `keys`. Faster than separate lookups if the table is larger than the CPU cache.
    pub(crate) fn get_many(&self, keys: &[K]) -> Vec<Option<&V>> {
        self.near_each(keys, |key, rows, at| (rows.keys[at] == *key).then(|| rows.row(at)))
    }

    /// Like [`Table::get_many`], but returns the next row for a key that has none, unless that row begins a leaf.
    pub(super) fn get_many_or_next(&self, keys: &[K]) -> Vec<Option<&V>> {
        self.near_each(keys, |key, rows, at| {
            let at = at + usize::from(rows.keys[at] < *key);
            (at < rows.keys.len()).then(|| rows.row(at))
        })
    }

    /// Searches for all `keys`, and returns the row that `choose` takes from the place at which each search ends.
    fn near_each<'a>(
        &'a self,
        keys: &[K],
        choose: impl Fn(&K, &'a Rows<K, V>, usize) -> Option<&'a V>,
    ) -> Vec<Option<&'a V>> {
        if self.is_empty() {
            return vec![None; keys.len()];
        }
        let mut found = Vec::with_capacity(keys.len());
        for keys in keys.chunks(LANES) {
            let branches = search_each([&self.branches[..]; LANES], keys, |branch| &branch.first);
            let leaves = branches.map(|at| &self.branches[at].leaves[..]);
            let indexes = search_each(leaves, keys, |leaf| &leaf.first);
            let rows: [&Rows<K, V>; LANES] = std::array::from_fn(|lane| &*leaves[lane][indexes[lane]].rows);
            let indexes = search_each(rows.map(|rows| &rows.keys[..]), keys, |key| key);
            let lanes = keys.iter().zip(rows).zip(indexes);
            found.extend(lanes.map(|((key, rows), at)| choose(key, rows, at)));
        }
        found
    }

    /// Returns a mutable reference to the row with `key`. A miss copies nothing.
    pub fn get_mut(&mut self, key: &K) -> Option<&mut V> {
        Some(self.at_mut(self.find(key)?))
    }

    /// Returns a mutable reference to the row with `key`, inserting `new()` first if there is none.
    pub(crate) fn get_or_insert_with(&mut self, key: K, new: impl FnOnce() -> V) -> &mut V {
        let slot = self.find_slot(&key).unwrap_or_else(|position| {
            self.insert_at(position, key, new());
            self.find(&key).expect("just inserted")
        });
        self.at_mut(slot)
    }

    /// Inserts a row and returns the row it replaces, if any.
    pub fn insert(&mut self, key: K, row: V) -> Option<V> {
        match self.find_slot(&key) {
            Ok(slot) => Some(std::mem::replace(self.at_mut(slot), row)),
            Err(slot) => {
                self.insert_at(slot, key, row);
                None
            }
        }
    }

    /// Returns the slot of the row with `key`.
    ///
    /// # Errors
    /// If there is no such row, the slot to pass to [`Table::insert_at`].
    pub(crate) fn find_slot(&self, key: &K) -> Result<Slot, Slot> {
        if let Some(result) = self.find_at_hint(key) {
            return result;
        }
        if self.branches.is_empty() {
            return Err(Slot { branch: 0, leaf: 0, row: 0 });
        }
        let branch = search(&self.branches, key, |branch| &branch.first);
        let leaves = &self.branches[branch].leaves;
        let leaf = search(leaves, key, |leaf| &leaf.first);
        let keys = &leaves[leaf].rows.keys;
        let row = search_keys(keys, key);
        self.hint[0].store(branch as u16, Relaxed);
        self.hint[1].store(leaf as u16, Relaxed);
        self.hint[2].store(row as u16, Relaxed);
        let slot = Slot { branch: branch as u32, leaf: leaf as u32, row: row as u32 + u32::from(keys[row] < *key) };
        if keys[row] == *key { Ok(slot) } else { Err(slot) }
    }

    /// Returns the result of [`Table::find_slot`] if `key` is that of the hinted row, that of the next row in its leaf,
    /// or between the two.
    #[inline]
    fn find_at_hint(&self, key: &K) -> Option<Result<Slot, Slot>> {
        let branch = self.hint[0].load(Relaxed);
        let leaf = self.hint[1].load(Relaxed);
        let row = self.hint[2].load(Relaxed);
        let keys = &self.branches.get(usize::from(branch))?.leaves.get(usize::from(leaf))?.rows.keys;
        let slot = |row: u32| Slot { branch: branch.into(), leaf: leaf.into(), row };
        let hinted = keys.get(usize::from(row))?;
        if hinted == key {
            return Some(Ok(slot(row.into())));
        }
        let (next, slot) = (keys.get(usize::from(row) + 1)?, slot(u32::from(row) + 1));
        if next == key {
            self.hint[2].store(slot.row as u16, Relaxed);
            return Some(Ok(slot));
        }
        (hinted < key && key < next).then_some(Err(slot))
    }

    /// Inserts a new row at the vacant slot that [`Table::find_slot`] returned for its key.
    pub(crate) fn insert_at(&mut self, slot: Slot, key: K, row: V) {
        self.rows += 1;
        let at_branch = slot.branch as usize;
        let at_leaf = slot.leaf as usize;
        let at = slot.row as usize;
        let Some(branch) = self.branches.get_mut(at_branch) else {
            let mut leaves = Vec::with_capacity(1);
            leaves.insert(0, Leaf::of_one(key, row, 1));
            self.branches.insert(0, Branch { first: key, leaves: Arc::new(leaves) });
            return;
        };
        branch.first = branch.first.min(key);
        let leaves = branch.leaves_mut();
        let leaf = &mut leaves[at_leaf];
        leaf.first = leaf.first.min(key);
        let full = leaf.rows_mut();
        if full.keys.len() < LEAF {
            full.insert(at, key, row);
            return;
        }
        // An insertion at the end leaves the full leaf as it is, so that ascending keys fill leaves completely. Any
        // other insertion splits the leaf in half.
        let right = if at == LEAF {
            // More rows are likely to follow, so allocate the full capacity now.
            Leaf::of_one(key, row, LEAF)
        } else {
            let mut right = full.split_off(LEAF / 2);
            match at.checked_sub(LEAF / 2) {
                Some(at) if at > 0 => right.insert(at, key, row),
                _ => full.insert(at, key, row),
            }
            Leaf { first: right.keys[0], rows: Arc::new(right) }
        };
        leaves.insert(at_leaf + 1, right);
        if leaves.len() > BRANCH_LEAVES_MAX {
            let split = if at_leaf + 2 == leaves.len() { leaves.len() - 1 } else { leaves.len() / 2 };
            let right = leaves.split_off(split);
            let branch = Branch { first: right[0].first, leaves: Arc::new(right) };
            self.branches.insert(at_branch + 1, branch);
        }
    }

    /// Removes and returns the row with `key`.
    pub fn remove(&mut self, key: &K) -> Option<V> {
        let slot = self.find(key)?;
        let (at_branch, at_leaf) = (slot.branch as usize, slot.leaf as usize);
        let leaves = self.branches[at_branch].leaves_mut();
        let rows = leaves[at_leaf].rows_mut();
        let row = rows.remove(slot.row as usize);
        self.rows -= 1;
        if rows.keys.is_empty() {
            leaves.remove(at_leaf);
            if leaves.is_empty() {
                self.branches.remove(at_branch);
            }
        } else if rows.keys.len() * 4 <= rows.keys.capacity() {
            // Shrink, so that a long-lived row does not keep the memory of its removed neighbours.
            *rows = rows.take_from(0, rows.keys.len() * 2);
        }
        row
    }

    /// Iterates over all rows in key order.
    pub fn iter(&self) -> impl Iterator<Item = (&K, &V)> {
        Iter { branches: &self.branches, branch: 0, leaf: 0, row: 0 }
    }

    /// Iterates over the rows from `key` on, in key order.
    pub fn iter_from(&self, key: K) -> impl Iterator<Item = (&K, &V)> {
        let (Ok(slot) | Err(slot)) = self.find_slot(&key);
        Iter {
            branches: &self.branches,
            branch: slot.branch as usize,
            leaf: slot.leaf as usize,
            row: slot.row as usize,
        }
    }

    /// Iterates over the rows below `key`, in descending key order.
    pub fn iter_before(&self, key: K) -> impl Iterator<Item = (&K, &V)> {
        let (Ok(slot) | Err(slot)) = self.find_slot(&key);
        let [mut branch, mut leaf, mut row] = [slot.branch, slot.leaf, slot.row].map(|index| index as usize);
        std::iter::from_fn(move || {
            while row == 0 {
                if leaf == 0 {
                    branch = branch.checked_sub(1)?;
                    leaf = self.branches[branch].leaves.len();
                }
                leaf -= 1;
                row = self.branches[branch].leaves[leaf].rows.keys.len();
            }
            row -= 1;
            let rows = &*self.branches[branch].leaves[leaf].rows;
            Some((&rows.keys[row], rows.row(row)))
        })
    }

    /// Returns the row with the lowest key.
    #[must_use]
    pub fn first(&self) -> Option<(&K, &V)> {
        self.iter().next()
    }

    /// Drops the last branch (a few thousand rows) and returns `true` if rows remain. Used to free a large table
    /// incrementally, without a pause.
    pub(crate) fn drop_some(&mut self) -> bool {
        if let Some(branch) = self.branches.pop() {
            for leaf in branch.leaves.iter() {
                self.rows -= leaf.rows.keys.len();
            }
        }
        !self.branches.is_empty()
    }
}

/// An iterator over the rows of a table from a given position on.
struct Iter<'a, K, V> {
    branches: &'a [Branch<K, V>],
    branch: usize,
    leaf: usize,
    row: usize,
}

impl<'a, K, V> Iterator for Iter<'a, K, V> {
    type Item = (&'a K, &'a V);

    fn next(&mut self) -> Option<Self::Item> {
        while self.branch < self.branches.len() {
            let leaves = &self.branches[self.branch].leaves;
            let rows = &*leaves[self.leaf].rows;
            if self.row < rows.keys.len() {
                self.row += 1;
                return Some((&rows.keys[self.row - 1], rows.row(self.row - 1)));
            }
            (self.leaf, self.row) = (self.leaf + 1, 0);
            if self.leaf == leaves.len() {
                (self.branch, self.leaf) = (self.branch + 1, 0);
            }
        }
        None
    }
}

/// Returns the index of the last item that is not above `key`, or 0 if all are. `list` must not be empty.
fn search<K: Ord, T>(list: &[T], key: &K, key_of: impl Fn(&T) -> &K) -> usize {
    // Most lookups are for the newest rows.
    let last = list.len() - 1;
    if key_of(&list[last]) <= key {
        return last;
    }
    let (mut index, mut size) = (0, last);
    while size > 1 {
        let middle = index + size / 2;
        index = select_unpredictable(key_of(&list[middle]) <= key, middle, index);
        size -= size / 2;
    }
    index
}

/// [`search`] in a list of keys; compiled once for all tables with this key type.
fn search_keys<K: Ord>(keys: &[K], key: &K) -> usize {
    search(keys, key, |key| key)
}

/// Runs [`search`] for each key in its own list. The binary searches advance in lockstep and are branchless, so that
/// their cache misses overlap. No list may be empty.
pub(super) fn search_each<K: Ord, T>(lists: [&[T]; LANES], keys: &[K], key_of: impl Fn(&T) -> &K) -> [usize; LANES] {
    let (mut indexes, mut sizes) = ([0; LANES], lists.map(<[T]>::len));
    let longest = sizes.into_iter().take(keys.len()).max().unwrap_or(1);
    for _ in 0..longest.next_power_of_two().ilog2() {
        for (((key, list), index), size) in keys.iter().zip(&lists).zip(&mut indexes).zip(&mut sizes) {
            let middle = *index + *size / 2;
            *index = select_unpredictable(key_of(&list[middle]) <= key, middle, *index);
            *size -= *size / 2;
        }
    }
    indexes
}

/// Returns the contents of `shared` for writing, after replacing them with a `copy` if a clone of the table holds them too.
#[inline]
fn unshare<T>(shared: &mut Arc<T>, copy: fn(&T) -> T) -> &mut T {
    if Arc::strong_count(shared) > 1 {
        replace_with_copy(shared, copy);
    }
    Arc::get_mut(shared).expect("no other owner is left, and there are no weak references")
}

/// The rare half of [`unshare`], kept apart so that the rest is small enough to be inlined.
#[cold]
#[inline(never)]
fn replace_with_copy<T>(shared: &mut Arc<T>, copy: fn(&T) -> T) {
    *shared = Arc::new(copy(shared));
}

fn copy_of<T: Clone>(items: &[T], capacity: usize) -> Vec<T> {
    let mut copy = Vec::with_capacity(capacity);
    while copy.len() < items.len() {
        copy.insert(copy.len(), items[copy.len()].clone());
    }
    copy
}

impl<K: Copy, V> Branch<K, V> {
    #[inline]
    fn leaves_mut(&mut self) -> &mut Vec<Leaf<K, V>> {
        unshare(&mut self.leaves, |leaves| copy_of(leaves, leaves.len()))
    }
}

impl<K: Copy, V: Clone> Leaf<K, V> {
    fn of_one(key: K, row: V, capacity: usize) -> Self {
        let mut rows = Rows { keys: Vec::with_capacity(capacity), rows: Vec::with_capacity(capacity) };
        rows.insert(0, key, row);
        Self { first: key, rows: Arc::new(rows) }
    }

    #[inline]
    fn rows_mut(&mut self) -> &mut Rows<K, V> {
        // The copy is about to be written to, so it keeps the capacity.
        unshare(&mut self.rows, |old| Rows {
            keys: copy_of(&old.keys, old.keys.capacity()),
            rows: copy_of(&old.rows[old.front()..], old.keys.capacity()),
        })
    }
}

impl<K, V> Rows<K, V> {
    /// Index in `rows` of the first key's row.
    fn front(&self) -> usize {
        self.rows.len() - self.keys.len()
    }

    fn row(&self, at: usize) -> &V {
        self.rows[self.front() + at].as_ref().expect("each key has its row")
    }

    fn cell(&mut self, at: usize) -> &mut Option<V> {
        let at = self.front() + at;
        &mut self.rows[at]
    }
}

impl<K: Copy, V> Rows<K, V> {
    fn insert(&mut self, at: usize, key: K, row: V) {
        // Grow linearly: with doubling, leaves filled in random order would stay a third empty.
        if self.rows.len() == self.rows.capacity() {
            *self = self.take_from(0, self.keys.len() + GROWTH_ROWS);
        }
        self.rows.insert(self.front() + at, Some(row));
        self.keys.insert(at, key);
    }

    fn remove(&mut self, at: usize) -> Option<V> {
        let row = if at == 0 { self.cell(0).take() } else { self.rows.remove(self.front() + at) };
        self.keys.remove(at);
        row
    }

    fn split_off(&mut self, at: usize) -> Self {
        let right = self.take_from(at, self.keys.len() - at + GROWTH_ROWS);
        *self = self.take_from(0, at + GROWTH_ROWS);
        right
    }

    /// Moves the rows from index `from` on into new memory for `capacity` rows.
    fn take_from(&mut self, from: usize, capacity: usize) -> Self {
        let mut upper = Self { keys: Vec::with_capacity(capacity), rows: Vec::with_capacity(capacity) };
        let first = self.front() + from;
        upper.keys.extend_from_slice(&self.keys[from..]);
        upper.rows.extend(self.rows.drain(first..));
        self.keys.truncate(from);
        upper
    }
}

impl<K, V, const LEAF: usize> Default for Table<K, V, LEAF> {
    fn default() -> Self {
        const { assert!(LEAF >= 4, "a split must leave rows in both leaves") };
        Self { branches: Vec::new(), rows: 0, hint: Default::default() }
    }
}

impl<K: Copy, V, const LEAF: usize> Clone for Table<K, V, LEAF> {
    fn clone(&self) -> Self {
        Self { branches: copy_of(&self.branches, self.branches.len()), rows: self.rows, hint: Default::default() }
    }
}

impl<K: Copy, V> Clone for Branch<K, V> {
    fn clone(&self) -> Self {
        Self { first: self.first, leaves: Arc::clone(&self.leaves) }
    }
}

impl<K: Copy, V> Clone for Leaf<K, V> {
    fn clone(&self) -> Self {
        Self { first: self.first, rows: Arc::clone(&self.rows) }
    }
}

impl<K: Ord + Copy + fmt::Debug, V: Clone + fmt::Debug, const LEAF: usize> fmt::Debug for Table<K, V, LEAF> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self.iter()).finish()
    }
}

impl<K: Ord + Copy, V: Clone + PartialEq, const LEAF: usize> PartialEq for Table<K, V, LEAF> {
    fn eq(&self, other: &Self) -> bool {
        self.rows == other.rows && self.iter().eq(other.iter())
    }
}

impl<K: Ord + Copy + Serialize, V: Clone + Serialize, const LEAF: usize> Serialize for Table<K, V, LEAF> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut rows = serializer.serialize_seq(Some(self.rows))?;
        for row in self.iter() {
            rows.serialize_element(&row)?;
        }
        rows.end()
    }
}

impl<'de, K, V, const LEAF: usize> Deserialize<'de> for Table<K, V, LEAF>
where
    K: Ord + Copy + Deserialize<'de>,
    V: Clone + Deserialize<'de>,
{
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct TableVisitor<K, V, const LEAF: usize>(std::marker::PhantomData<(K, V)>);
        impl<'de, K, V, const LEAF: usize> Visitor<'de> for TableVisitor<K, V, LEAF>
        where
            K: Ord + Copy + Deserialize<'de>,
            V: Clone + Deserialize<'de>,
        {
            type Value = Table<K, V, LEAF>;
            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("the rows of a table")
            }
            fn visit_seq<A: SeqAccess<'de>>(self, mut rows: A) -> Result<Self::Value, A::Error> {
                let mut table = Table::default();
                while let Some((key, row)) = rows.next_element()? {
                    table.insert(key, row);
                }
                Ok(table)
            }
        }
        deserializer.deserialize_seq(TableVisitor(std::marker::PhantomData))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    /// Compares random insertions, replacements and removals with `BTreeMap`, and checks that clones do not change.
    #[test]
    fn table_matches_btree_map_and_clones_are_isolated() {
        compare_with_btree_map::<4>();
        compare_with_btree_map::<64>();
    }

    #[test]
    fn search_has_the_same_result_with_any_hint() {
        let mut table = Table::<u64, (), 4>::default();
        for key in (2..1_200).step_by(2) {
            table.insert(key, ());
        }
        // The first keys of a leaf and of a branch, so that their lower bounds are not keys.
        for key in [10, 1_026] {
            assert_eq!(table.remove(&key), Some(()));
        }
        let found = |key: u64, hint: [u16; 3]| {
            for (cell, value) in table.hint.iter().zip(hint) {
                cell.store(value, Relaxed);
            }
            let place = |slot: Slot| [slot.branch, slot.leaf, slot.row];
            table.find_slot(&key).map(place).map_err(place)
        };
        let hints = (0..45).map(|number| [number / 15, number / 5 % 3, number % 5]);
        for hint in hints.chain([[0, 127, 2], [0, 127, 3], [0, 128, 0]]) {
            for key in (0..30).chain(1_010..1_060) {
                assert_eq!(found(key, hint), found(key, [u16::MAX; 3]), "{key} with {hint:?}");
            }
        }
    }

    fn compare_with_btree_map<const LEAF: usize>() {
        let mut table = Table::<u64, u64, LEAF>::default();
        let mut map = BTreeMap::new();
        let mut clones = Vec::new();
        let mut bits = 1_u64;
        for step in 0..20_000_u64 {
            bits = bits.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
            let key = match step % 3 {
                0 => step, // ascending, like ids
                _ => (bits >> 40) % 4_000,
            };
            if bits >> 63 == 0 || step < 3_000 {
                assert_eq!(table.insert(key, step), map.insert(key, step));
            } else {
                assert_eq!(table.remove(&key), map.remove(&key));
            }
            assert_eq!(table.get(&key), map.get(&key));
            if let Some(row) = table.get_mut(&(key / 2)) {
                *row += 1;
                *map.get_mut(&(key / 2)).expect("both hold it") += 1;
            }
            if step % 1_000 == 0 {
                assert!(table.iter().eq(map.iter()));
                assert!(table.iter_from(key).eq(map.range(key..)));
                assert!(table.iter_before(key).eq(map.range(..key).rev()));
                assert_eq!(table.first(), map.first_key_value());
                let keys: Vec<u64> = (0..step + 10).step_by(7).chain([key]).collect();
                assert!(table.get_many(&keys).into_iter().eq(keys.iter().map(|key| map.get(key))));
                clones.push((table.clone(), map.clone()));
            }
        }
        assert_eq!(table.len(), map.len());
        for (table, map) in clones {
            assert!(table.iter().eq(map.iter()));
        }
        while table.drop_some() {}
        assert!(table.is_empty() && table.iter_from(0).next().is_none() && table.iter_before(9).next().is_none());
    }
}
