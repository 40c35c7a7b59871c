//! A limit on concurrent work for each key, so that one caller or partner cannot take what all of them share.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;

/// The number of slots that each key holds. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Slots<K>(Arc<Mutex<BTreeMap<K, usize>>>);

/// One of a key's [`Slots`]. Released on drop.
#[derive(Debug)]
pub struct Slot<K: Ord + Copy> {
    slots: Slots<K>,
    key: K,
}

impl<K> Default for Slots<K> {
    fn default() -> Self {
        Self(Arc::default())
    }
}

impl<K: Ord + Copy> Slots<K> {
    /// Takes a slot, or returns `None` if `key` already holds `max` of them.
    #[must_use]
    pub fn try_take(&self, key: K, max: usize) -> Option<Slot<K>> {
        let mut counts = self.0.lock();
        let count = counts.get(&key).copied().unwrap_or_default();
        (count < max).then(|| {
            counts.insert(key, count + 1);
            Slot { slots: self.clone(), key }
        })
    }
}

impl<K: Ord + Copy> Drop for Slot<K> {
    fn drop(&mut self) {
        let mut counts = self.slots.0.lock();
        if let Some(count @ 2..) = counts.remove(&self.key) {
            counts.insert(self.key, count - 1);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_key_has_its_own_slots_until_they_are_dropped() {
        let slots = Slots::default();
        for _ in 0..2 {
            let taken = [1, 1, 1, 2].map(|key| slots.try_take(key, 2));
            assert_eq!(taken.each_ref().map(Option::is_some), [true, true, false, true]);
        }
        assert!(slots.0.lock().is_empty());
    }
}
