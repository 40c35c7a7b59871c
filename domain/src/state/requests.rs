//! Idempotency: a repeated request id gets the stored reply of its first execution (product §4).
//!
//! Replies are grouped into generations of log time that are pruned as a whole, so expiry needs no search. Once a cold
//! policy is set, new replies go to `cold/answers.rs` instead.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::base::ids::OrderId;
use crate::base::table::{Slot, Table};
use crate::base::time::LogTime;
use crate::state::outcome::Outcome;

/// Log time that one generation covers, in ms.
const GENERATION_MS: u64 = 24 * 3_600_000;

/// The stored reply to the first execution of a request.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct FirstAnswer {
    pub(super) content: u64,
    pub(crate) index: u64,
    pub(crate) outcome: Outcome,
}

/// The replies of one generation. Request keys are random, so insertions touch the whole key table. Replies are stored
/// separately in arrival order, which minimises the data that an insertion shifts or copies after a snapshot.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
struct Generation {
    /// Maps a request key to its reply's key in `answers`.
    numbers: Table<u128, u64, 64>,
    answers: Table<u64, FirstAnswer, 64>,
}

impl Generation {
    fn get(&self, key: u128) -> Option<&FirstAnswer> {
        self.answers.get(self.numbers.get(&key)?)
    }

    fn insert_at(&mut self, slot: Slot, key: u128, answer: FirstAnswer) {
        let number = self.answers.len() as u64;
        self.numbers.insert_at(slot, key, number);
        self.answers.insert(number, answer);
    }

    /// Frees part of the generation and returns `true` if rows remain.
    fn drop_some(&mut self) -> bool {
        self.numbers.drop_some() | self.answers.drop_some()
    }
}

/// The result of looking up a request id.
pub(crate) enum Known {
    /// A new request, with the location for its reply.
    Nothing(Place),
    /// A duplicate with the same content, with the stored reply.
    Same(FirstAnswer),
    /// The id was used before with different content.
    OtherContent,
    /// The reply may have been evicted.
    Cold,
}

/// The location for the reply to a new request; valid until the next reply is stored.
pub(crate) enum Place {
    Generation(u64, Slot),
    /// The eviction queue.
    Queue,
}

/// The stored replies.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct Requests {
    /// By generation number, oldest first.
    generations: BTreeMap<u64, Generation>,
    /// Replies to commands that refer to an order; kept as long as the order.
    pub(crate) by_order: Table<(OrderId, u128), FirstAnswer, 32>,
    #[serde(skip)]
    expired: ExpiredGenerations,
}

/// Expired generations, which are no longer part of the state and are freed incrementally.
#[derive(Debug, Default)]
struct ExpiredGenerations(Vec<Generation>);

impl Clone for ExpiredGenerations {
    fn clone(&self) -> Self {
        Self::default()
    }
}

impl Requests {
    /// Prunes the generations that lie entirely before the window. Called once per log entry.
    pub(crate) fn rotate(&mut self, now: LogTime, window_ms: u64) {
        while let Some(oldest) = self.generations.first_entry() {
            if !is_past_window(LogTime(oldest.key() * GENERATION_MS), now, window_ms) {
                break;
            }
            self.expired.0.push(oldest.remove());
        }
        if let Some(generation) = self.expired.0.last_mut()
            && !generation.drop_some()
        {
            self.expired.0.pop();
        }
    }

    /// Looks up a request. `order` is the order that its command refers to, if any.
    pub(super) fn look_up(&mut self, now: LogTime, request: Request, order: Option<OrderId>) -> Known {
        let newest = now.0 / GENERATION_MS;
        let generation = self.generations.entry(newest).or_default();
        let slot = match generation.numbers.place(&request.key) {
            Ok(slot) => {
                let answer = generation.answers.get(generation.numbers.at(slot));
                return request.compare(answer.expect("every request key has a stored reply"));
            }
            Err(slot) => slot,
        };
        let earlier = self
            .generations
            .values()
            .rev()
            .skip(1)
            .find_map(|generation| generation.get(request.key))
            .or_else(|| self.by_order.get(&(order?, request.key)));
        earlier.map_or(Known::Nothing(Place::Generation(newest, slot)), |answer| request.compare(answer))
    }

    pub(super) fn answer_to(&self, key: u128) -> Option<&FirstAnswer> {
        self.generations.values().rev().find_map(|generation| generation.get(key))
    }

    pub(super) fn insert_at(&mut self, (generation, slot): (u64, Slot), key: u128, answer: FirstAnswer) {
        self.generations.get_mut(&generation).expect("made when it was looked up").insert_at(slot, key, answer);
    }

    /// Removes the replies stored with `order`.
    pub(crate) fn forget_order(&mut self, order: OrderId) {
        let keys: Vec<_> =
            self.by_order.iter_from((order, 0)).map(|(key, _)| *key).take_while(|key| key.0 == order).collect();
        for key in keys {
            self.by_order.remove(&key);
        }
    }

    /// Returns the number of replies in all generations.
    pub(crate) fn len(&self) -> usize {
        self.generations.values().map(|generation| generation.answers.len()).sum()
    }
}

/// Returns `true` if a reply stored at `at` has expired by `now`, that is, its generation lies entirely before the
/// window.
pub(crate) fn is_past_window(at: LogTime, now: LogTime, window_ms: u64) -> bool {
    (at.0 / GENERATION_MS + 1).saturating_mul(GENERATION_MS).saturating_add(window_ms) <= now.0
}

impl Request {
    pub(super) fn compare(self, answer: &FirstAnswer) -> Known {
        if answer.content == self.content { Known::Same(answer.clone()) } else { Known::OtherContent }
    }
}

/// The caller's request id (idempotency key) and a digest of the request's content.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Request {
    /// First 16 bytes of the SHA-256 of the caller's key.
    pub key: u128,
    /// First 8 bytes of the SHA-256 of the request's content in canonical form, **without** any password: the digest of
    /// a 6-digit secret could be brute-forced.
    pub content: u64,
}
