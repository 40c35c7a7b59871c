//! Idempotency: a repeated request id gets the stored reply of its first execution (source §5.3).
//!
//! Replies are grouped into generations of log time that are pruned as a whole, so expiry needs no search. Once a cold
//! policy is set, new replies go to `cold/replies.rs` instead.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::base::ids::OrderId;
use crate::base::table::{Slot, Table};
use crate::base::time::LogTime;
use crate::state::outcome::Outcome;

/// Log time that one generation covers, in ms.
const GENERATION_MS: u64 = 24 * 3_600_000;

/// Number of repetitions with another password after which a stored reply is no longer returned. This bounds guesses
/// while the home province cannot count them, and guesses by response time.
const PASSWORD_MISMATCHES_MAX: u8 = 5;

/// Number of an order's replies from which further ones expire like those of other requests.
const ORDER_REPLIES_MAX: usize = 64;

/// The stored reply to the first execution of a request.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct StoredReply {
    pub(super) content: u64,
    pub(crate) index: u64,
    pub(crate) outcome: Outcome,
}

/// The replies of one generation. Request keys are random, so insertions touch the whole key table. Replies are stored
/// separately in arrival order, which minimises the data that an insertion shifts or copies after a snapshot.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
struct Generation {
    /// Maps a request key to its reply's key in `replies`.
    numbers: Table<u128, u64, 64>,
    replies: Table<u64, StoredReply, 64>,
    /// Repetitions with another password, by request key and the log index of its reply. The reply may be older or
    /// evicted, but never outlives this generation.
    mismatches: Table<(u128, u64), u8, 64>,
}

impl Generation {
    fn get(&self, key: u128) -> Option<&StoredReply> {
        self.replies.get(self.numbers.get(&key)?)
    }

    fn insert_at(&mut self, slot: Slot, key: u128, response: StoredReply) {
        let number = self.replies.len() as u64;
        self.numbers.insert_at(slot, key, number);
        self.replies.insert(number, response);
    }

    /// Frees part of the generation and returns `true` if rows remain.
    fn drop_some(&mut self) -> bool {
        self.numbers.drop_some() | self.replies.drop_some()
    }
}

/// The result of looking up a request id.
pub(crate) enum RequestLookup {
    /// A new request, with the location for its reply.
    New(ReplySlot),
    /// A duplicate with the same content, with the stored reply.
    Duplicate(StoredReply),
    /// The id was used before with different content.
    OtherContent,
    /// The reply may have been evicted.
    Cold,
}

/// Where the reply to a new request will be stored. Storing any other reply invalidates it.
pub(crate) enum ReplySlot {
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
    pub(crate) by_order: Table<(OrderId, u128), StoredReply, 32>,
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
    pub(super) fn look_up(&mut self, now: LogTime, request: Request, order: Option<OrderId>) -> RequestLookup {
        let newest = now.0 / GENERATION_MS;
        let generation = self.generations.entry(newest).or_default();
        let slot = match generation.numbers.find_slot(&request.key) {
            Ok(slot) => {
                let response = generation.replies.get(generation.numbers.at(slot));
                return request.compare(response.expect("every request key has a stored reply"));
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
        earlier.map_or(RequestLookup::New(ReplySlot::Generation(newest, slot)), |response| request.compare(response))
    }

    /// Counts a repetition of `first` with another password. Returns `true` if there have been too many.
    pub(super) fn limit_guesses(&mut self, now: LogTime, request: Request, first: &StoredReply) -> bool {
        let key = (request.key, first.index);
        let count: u8 = self.generations.values().filter_map(|generation| generation.mismatches.get(&key)).sum();
        if count >= PASSWORD_MISMATCHES_MAX {
            return true;
        }
        if request.differs_only_in_password(first.content) {
            let generation = self.generations.entry(now.0 / GENERATION_MS).or_default();
            *generation.mismatches.get_or_insert_with(key, || 0) += 1;
        }
        false
    }

    pub(super) fn reply_to(&self, key: u128) -> Option<&StoredReply> {
        self.generations.values().rev().find_map(|generation| generation.get(key))
    }

    pub(super) fn insert_at(&mut self, (generation, slot): (u64, Slot), key: u128, response: StoredReply) {
        self.generations.get_mut(&generation).expect("made when it was looked up").insert_at(slot, key, response);
    }

    /// Returns `true` if a new reply is stored with `order` too. That of a refund always is, or its repetition would pay again.
    pub(super) fn is_kept_with(&self, order: OrderId, outcome: &Outcome) -> bool {
        let mut stored = self.by_order.iter_from((order, 0)).take_while(|(key, _)| key.0 == order);
        matches!(outcome, Outcome::Refund(..) | Outcome::ApprovalPending(_))
            || stored.nth(ORDER_REPLIES_MAX - 1).is_none()
    }

    /// Returns the number of replies in all generations.
    pub(crate) fn len(&self) -> usize {
        self.generations.values().map(|generation| generation.replies.len()).sum()
    }
}

/// Returns `true` if a reply stored at `at` has expired by `now`, that is, its generation lies entirely before the
/// window.
pub(crate) fn is_past_window(at: LogTime, now: LogTime, window_ms: u64) -> bool {
    (at.0 / GENERATION_MS + 1).saturating_mul(GENERATION_MS).saturating_add(window_ms) <= now.0
}

impl Request {
    /// Adds a keyed digest of the request's payment password to the upper half of its content digest.
    #[must_use]
    pub fn with_password_tag(self, tag: u32) -> Self {
        Self { content: self.content ^ (u64::from(tag) << 32), ..self }
    }

    /// Returns `true` if `content` is that of the same request with another password tag.
    #[must_use]
    pub fn differs_only_in_password(self, content: u64) -> bool {
        (32..64).contains(&(self.content ^ content).trailing_zeros())
    }

    pub(super) fn compare(self, response: &StoredReply) -> RequestLookup {
        if response.content == self.content {
            RequestLookup::Duplicate(response.clone())
        } else {
            RequestLookup::OtherContent
        }
    }
}

/// The caller's request id (idempotency key) and a digest of the request's content.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Request {
    /// First 16 bytes of the SHA-256 of the caller's key.
    pub key: u128,
    /// First 8 bytes of the SHA-256 of the request's content in canonical form, **without** any password: the digest of
    /// a 6-digit secret could be brute-forced. See [`Self::with_password_tag`].
    pub content: u64,
}
