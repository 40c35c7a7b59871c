//! A map with a capacity limit that evicts the oldest entry first.

use std::collections::{HashMap, VecDeque};

/// A map of limited size with first-in, first-out eviction.
#[derive(Debug)]
pub struct FifoMap<V> {
    rows: HashMap<String, V>,
    arrival: VecDeque<String>,
    rows_max: usize,
}

impl<V> FifoMap<V> {
    /// Creates an empty map for at most `rows_max` entries.
    #[must_use]
    pub fn new(rows_max: usize) -> Self {
        Self { rows: HashMap::new(), arrival: VecDeque::new(), rows_max }
    }

    /// Returns the value for `key`.
    #[must_use]
    pub fn get(&self, key: &str) -> Option<&V> {
        self.rows.get(key)
    }

    /// Returns the value for `key`, inserting `new()` if there is none.
    pub fn entry(&mut self, key: &str, new: impl FnOnce() -> V) -> &mut V {
        if !self.rows.contains_key(key) {
            if self.arrival.len() >= self.rows_max
                && let Some(oldest) = self.arrival.pop_front()
            {
                self.rows.remove(&oldest);
            }
            self.arrival.push_back(key.to_owned());
        }
        self.rows.entry(key.to_owned()).or_insert_with(new)
    }

    /// Returns the newest `limit` entries, newest first.
    pub fn newest(&self, limit: usize) -> impl Iterator<Item = (&str, &V)> {
        self.arrival.iter().rev().take(limit).filter_map(|key| Some((key.as_str(), self.rows.get(key)?)))
    }
}

impl FifoMap<()> {
    /// Inserts `key`. Returns `true` if it was not present.
    pub fn insert(&mut self, key: &str) -> bool {
        let known = self.rows.contains_key(key);
        self.entry(key, || ());
        !known
    }
}

#[cfg(test)]
mod tests {
    use super::FifoMap;

    #[test]
    fn oldest_entry_is_evicted_first() {
        let mut seen = FifoMap::new(2);
        assert!(seen.insert("a"));
        assert!(!seen.insert("a"), "known");
        assert!(seen.insert("b"));
        assert!(seen.insert("c"), "new, and evicts a");
        assert!(seen.get("a").is_none());
        assert!(seen.get("b").is_some() && seen.get("c").is_some());
        assert_eq!(seen.newest(10).map(|row| row.0).collect::<Vec<_>>(), ["c", "b"]);
        assert!(seen.insert("a"), "evicted, so new again");
    }
}
