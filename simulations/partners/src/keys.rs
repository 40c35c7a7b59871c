//! Idempotency keys of a simulated peer: each is executed once, and duplicates get the same response.

use std::collections::BTreeMap;

use parking_lot::Mutex;

/// Responses by idempotency key, with request counts.
#[derive(Debug)]
pub struct IdempotencyStore<A> {
    responses: BTreeMap<String, A>,
    /// Number of status queries per key.
    queries: BTreeMap<String, u32>,
    /// Number of requests, including duplicates and status queries.
    requests: u64,
}

impl<A> Default for IdempotencyStore<A> {
    fn default() -> Self {
        Self { responses: BTreeMap::new(), queries: BTreeMap::new(), requests: 0 }
    }
}

impl<A: Clone> IdempotencyStore<A> {
    /// Counts a request.
    pub(super) fn count(&mut self) {
        self.requests += 1;
    }

    /// Counts a status query and returns the recorded response, if any.
    pub(super) fn query(&mut self, key: &str) -> Option<A> {
        *self.queries.entry(key.to_owned()).or_default() += 1;
        self.known(key)
    }

    /// Returns the recorded response to a key.
    pub(super) fn known(&self, key: &str) -> Option<A> {
        self.responses.get(key).cloned()
    }

    /// Returns the next reference: `sign` followed by eleven digits.
    pub(super) fn next_reference(&self, sign: char) -> String {
        format!("{sign}{:011}", self.responses.len() + 1)
    }

    /// Records the response to a key and returns it.
    pub(super) fn store(&mut self, key: &str, response: A) -> A {
        self.responses.insert(key.to_owned(), response.clone());
        response
    }

    /// Returns the number of requests received.
    #[must_use]
    pub const fn requests(&self) -> u64 {
        self.requests
    }

    /// Returns the highest number of status queries for any one key.
    #[must_use]
    pub fn max_queries(&self) -> u32 {
        self.queries.values().copied().max().unwrap_or_default()
    }
}

/// The card or phone number of each key, including keys of lost requests. A status query carries only the key.
#[derive(Debug, Default)]
pub(super) struct KeySubjects(Mutex<BTreeMap<String, String>>);

impl KeySubjects {
    /// Records the card or phone number that `key` refers to.
    pub(super) fn note(&self, key: &str, subject: &str) {
        self.0.lock().insert(key.to_owned(), subject.to_owned());
    }

    /// Returns the card or phone number that `key` refers to, or an empty string if it is unknown.
    pub(super) fn of(&self, key: &str) -> String {
        self.0.lock().get(key).cloned().unwrap_or_default()
    }
}
