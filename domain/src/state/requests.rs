//! Idempotency: a repeated request id gets the first answer again (product §4).
//!
//! Answers are kept in generations of log time that are forgotten whole, so remembering never
//! costs a search for what is old. From the first cold policy on, new answers go to `cold/answers.rs`.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::base::ids::OrderId;
use crate::base::table::{Slot, Table};
use crate::base::time::LogTime;
use crate::state::outcome::Outcome;

/// Log time that one generation covers, in ms.
const GENERATION_MS: u64 = 24 * 3_600_000;

/// The first answer to a request.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct FirstAnswer {
    pub(super) content: u64,
    pub(crate) index: u64,
    pub(crate) outcome: Outcome,
}

/// Keys are random, so they land all over their table; answers are kept apart in the order in which
/// they were given, so that what is moved about by an insertion, or copied after a snapshot, is small.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
struct Generation {
    /// Request key to the number of its answer.
    numbers: Table<u128, u64, 64>,
    answers: Table<u64, FirstAnswer, 64>,
}

impl Generation {
    fn get(&self, key: u128) -> Option<&FirstAnswer> {
        self.answers.get(self.numbers.get(&key)?)
    }

    fn insert_at(&mut self, place: Slot, key: u128, answer: FirstAnswer) {
        let number = self.answers.len() as u64;
        self.numbers.insert_at(place, key, number);
        self.answers.insert(number, answer);
    }

    /// Lets go of a part and says whether any is left.
    fn drop_some(&mut self) -> bool {
        self.numbers.drop_some() | self.answers.drop_some()
    }
}

/// Result of looking a request id up.
pub(crate) enum Known {
    /// Never seen; its answer goes to this place.
    Nothing(Place),
    /// Seen with the same content: the first answer.
    Same(FirstAnswer),
    /// Seen with other content.
    OtherContent,
    /// Its answer may be among those that have left memory.
    Cold,
}

/// Where the answer to a new request goes; good until the next request is remembered.
pub(crate) enum Place {
    Generation(u64, Slot),
    /// With those that will leave memory.
    Queue,
}

/// All remembered answers.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct Requests {
    /// By generation number, oldest first.
    generations: BTreeMap<u64, Generation>,
    /// Answers that name an order are kept as long as the order.
    pub(crate) by_order: Table<(OrderId, u128), FirstAnswer, 32>,
    #[serde(skip)]
    forgotten: Forgotten,
}

/// Generations that are no longer part of the state and are let go piece by piece.
#[derive(Debug, Default)]
struct Forgotten(Vec<Generation>);

impl Clone for Forgotten {
    fn clone(&self) -> Self {
        Self::default()
    }
}

impl Requests {
    /// Forgets generations that lie wholly before the window. Called once for each log entry.
    pub(crate) fn rotate(&mut self, now: LogTime, window_ms: u64) {
        while let Some(oldest) = self.generations.first_entry() {
            if !is_past_window(LogTime(oldest.key() * GENERATION_MS), now, window_ms) {
                break;
            }
            self.forgotten.0.push(oldest.remove());
        }
        if let Some(generation) = self.forgotten.0.last_mut()
            && !generation.drop_some()
        {
            self.forgotten.0.pop();
        }
    }

    /// What is known of a request, `order` being the order it names.
    pub(super) fn look_up(&mut self, now: LogTime, request: Request, order: Option<OrderId>) -> Known {
        let newest = now.0 / GENERATION_MS;
        let generation = self.generations.entry(newest).or_default();
        let slot = match generation.numbers.place(&request.key) {
            Ok(slot) => {
                let answer = generation.answers.get(generation.numbers.at(slot));
                return request.compare(answer.expect("every number has its answer"));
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

    /// Forgets what was remembered with an order.
    pub(crate) fn forget_order(&mut self, order: OrderId) {
        let keys: Vec<_> =
            self.by_order.iter_from((order, 0)).map(|(key, _)| *key).take_while(|key| key.0 == order).collect();
        for key in keys {
            self.by_order.remove(&key);
        }
    }

    /// Number of answers remembered.
    pub(crate) fn len(&self) -> usize {
        self.generations.values().map(|generation| generation.answers.len()).sum()
    }
}

/// True when an answer given `at` is forgotten by `now`: its generation lies wholly before the window.
pub(crate) fn is_past_window(at: LogTime, now: LogTime, window_ms: u64) -> bool {
    (at.0 / GENERATION_MS + 1).saturating_mul(GENERATION_MS).saturating_add(window_ms) <= now.0
}

impl Request {
    pub(super) fn compare(self, answer: &FirstAnswer) -> Known {
        if answer.content == self.content { Known::Same(answer.clone()) } else { Known::OtherContent }
    }
}

/// The caller's request id (idempotency key), and a digest of what it was sent with.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Request {
    /// First 16 bytes of the SHA-256 of the caller's key.
    pub key: u128,
    /// First 8 bytes of the SHA-256 of the request's content in canonical form, **without** any
    /// password: a digest of a 6-digit secret could be searched.
    pub content: u64,
}
