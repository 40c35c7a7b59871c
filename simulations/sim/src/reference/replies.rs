//! Idempotency (source §5.3): a repeated request gets the same reply within the duplicate window, or for as long
//! as its order is retained.
//!
//! The specification lets a reply outlive the window by up to [`GRAIN_MS`]. In that period the model follows the real
//! state machine.

use std::collections::{BTreeMap, VecDeque};

use mpss_domain::{LogTime, OrderId, Outcome, Refusal, Reply, Request};

/// Time after the window within which a reply is pruned, in ms.
const GRAIN_MS: u64 = 24 * 3_600_000;

#[derive(Debug, Clone)]
struct FirstReply {
    content: u64,
    at: LogTime,
    index: u64,
    outcome: Outcome,
    /// Repetitions with another password. After five, the reply is withheld.
    guesses: u32,
}

impl FirstReply {
    /// Returns `true` if `found` is what this stored reply would produce.
    fn explains(&self, request: Request, found: &Reply) -> bool {
        if self.content == request.content && self.guesses < 5 {
            found.replayed && found.index == self.index
        } else {
            found.outcome == Outcome::Refused(Refusal::DuplicateRequest)
        }
    }
}

/// First replies, by request id.
#[derive(Debug, Clone, Default)]
pub(super) struct Replies {
    by_key: BTreeMap<u128, FirstReply>,
    /// The keys in insertion order.
    keys: VecDeque<(LogTime, u128)>,
    by_order: BTreeMap<(OrderId, u128), FirstReply>,
    /// The window has ended for replies before this time. It never decreases, even if the window is lengthened.
    ended_before: LogTime,
}

/// Result of looking up a request id.
pub(super) enum Lookup {
    Unknown,
    Same(Outcome, u64),
    OtherContent,
}

impl Replies {
    /// Advances the time at the start of a log entry.
    pub(super) fn set_time(&mut self, now: LogTime, window_ms: u64) {
        self.ended_before = self.ended_before.max(LogTime(now.0.saturating_sub(window_ms)));
        while let Some(&(at, key)) = self.keys.front()
            && at.0 + GRAIN_MS <= self.ended_before.0
        {
            self.keys.pop_front();
            if self.by_key.get(&key).is_some_and(|first| first.at == at) {
                self.by_key.remove(&key);
            }
        }
    }

    pub(super) fn look_up(&mut self, request: Request, order: Option<OrderId>, found: &Reply) -> Lookup {
        // After the window, the real reply decides whether the request is still known.
        let over = |first: &FirstReply| first.at < self.ended_before;
        if self.by_key.get(&request.key).is_some_and(|first| over(first) && !first.explains(request, found)) {
            self.by_key.remove(&request.key);
        }
        if let Some(first) = self.by_key.get_mut(&request.key) {
            first.guesses += u32::from(request.differs_only_in_password(first.content));
        }
        let first = self.by_key.get(&request.key).or_else(|| self.by_order.get(&(order?, request.key)));
        match first {
            None => Lookup::Unknown,
            Some(first) if first.content == request.content && first.guesses < 5 => {
                Lookup::Same(first.outcome.clone(), first.index)
            }
            Some(_) => Lookup::OtherContent,
        }
    }

    /// Stores a reply. `order` is the existing order that the request refers to, if any.
    pub(super) fn remember(
        &mut self,
        request: Request,
        order: Option<OrderId>,
        at: LogTime,
        index: u64,
        outcome: &Outcome,
    ) {
        let first = FirstReply { content: request.content, at, index, outcome: outcome.clone(), guesses: 0 };
        if let Some(order) = order {
            self.by_order.insert((order, request.key), first.clone());
        }
        self.keys.push_back((at, request.key));
        self.by_key.insert(request.key, first);
    }

    pub(super) fn prune_order(&mut self, order: OrderId) {
        let keys: Vec<_> = self.by_order.range((order, 0)..=(order, u128::MAX)).map(|(key, _)| *key).collect();
        for key in keys {
            self.by_order.remove(&key);
        }
    }
}

/// Returns `true` if the reply shows that its request id was known.
pub(super) fn still_known(found: &Reply) -> bool {
    found.replayed || found.outcome == Outcome::Refused(Refusal::DuplicateRequest)
}
