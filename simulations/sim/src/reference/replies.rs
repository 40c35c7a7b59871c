//! Idempotency (source §5.3): a repeated request gets the same reply within the duplicate window, or for as long
//! as its order is retained. This holds for every command, whether the model implements it or not.
//!
//! The specification lets a reply outlive the window by up to [`GRAIN_MS`]. In that period the model follows the real
//! state machine.

use std::collections::{BTreeMap, VecDeque};

use mpss_domain::command::{RefundOrder, RevealCards, ReverseOrder};
use mpss_domain::{Command, CommandEnvelope, LogTime, OrderId, Origin, Outcome, Refusal, Reply, Request, State};

use super::controls::is_transient;

/// Time after the window within which a reply is pruned, in ms.
const GRAIN_MS: u64 = 24 * 3_600_000;

/// Number of repetitions with another password after which a reply is withheld.
const GUESSES_MAX: u32 = 5;

#[derive(Debug, Clone)]
struct FirstReply {
    content: u64,
    at: LogTime,
    index: u64,
    outcome: Outcome,
    guesses: u32,
}

impl FirstReply {
    /// Returns the reply to a repetition in the entry `index`.
    fn repeat(&self, request: Request, index: u64) -> Reply {
        if self.content == request.content && self.guesses < GUESSES_MAX {
            Reply { outcome: self.outcome.clone(), index: self.index, replayed: true }
        } else {
            Reply { outcome: Outcome::Refused(Refusal::DuplicateRequest), index, replayed: false }
        }
    }
}

/// First replies, by request id.
#[derive(Debug, Default)]
pub(super) struct Replies {
    by_key: BTreeMap<u128, FirstReply>,
    /// The keys in insertion order.
    keys: VecDeque<(LogTime, u128)>,
    by_order: BTreeMap<(OrderId, u128), FirstReply>,
    /// The window has ended for replies before this time. It never decreases, even if the window is lengthened.
    ended_before: LogTime,
}

/// Result of looking up a command.
pub(super) enum Lookup {
    /// The command must be executed.
    New,
    /// The command must get this reply, and change nothing.
    Known(Reply),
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

    /// Looks up a command's request id. With `has_gaps`, the state may have stored replies that the model has not seen.
    pub(super) fn look_up(
        &mut self,
        command: &CommandEnvelope,
        found: &Reply,
        state: &State,
        has_gaps: bool,
    ) -> Lookup {
        // The model has no credentials, and does not know which rows are evicted.
        let is_not_executed = match found.outcome {
            Outcome::CredentialEnded => matches!(command.origin, Origin::Credential(_)),
            Outcome::NotInMemory => state.cold_policy().is_some(),
            _ => false,
        };
        if is_not_executed {
            return Lookup::Known(found.clone());
        }
        let Some(request) = command.request else { return Lookup::New };
        // After the window, the real reply decides whether the request is still known.
        let is_pruned =
            |first: &FirstReply| first.at < self.ended_before && first.repeat(request, found.index) != *found;
        if self.by_key.get(&request.key).is_some_and(is_pruned) {
            self.by_key.remove(&request.key);
        }
        if let Some(first) = self.by_key.get_mut(&request.key) {
            first.guesses += u32::from(request.differs_only_in_password(first.content));
        }
        let kept = || self.by_order.get(&(order_of(&command.command, state)?, request.key));
        let is_repeated = found.replayed || found.outcome == Outcome::Refused(Refusal::DuplicateRequest);
        match self.by_key.get(&request.key).or_else(kept) {
            Some(first) => Lookup::Known(first.repeat(request, found.index)),
            None if has_gaps && is_repeated => Lookup::Known(found.clone()),
            None => Lookup::New,
        }
    }

    /// Stores the reply of an executed command. `state` is the one after it.
    pub(super) fn remember(&mut self, command: &CommandEnvelope, reply: &Reply, state: &State) {
        let Some(request) = command.request else { return };
        // Beyond an SP's quota of requests, the reply to one that has changed nothing is not stored.
        let has_quota = matches!(command.origin, Origin::Credential(_) | Origin::Named(_));
        if matches!(reply.outcome, Outcome::Refused(refusal) if is_transient(refusal))
            || has_quota && !state.knows_request(request)
        {
            return;
        }
        let outcome = reply.outcome.clone();
        let first = FirstReply { content: request.content, at: state.now(), index: reply.index, outcome, guesses: 0 };
        if let Some(order) = order_of(&command.command, state) {
            self.by_order.insert((order, request.key), first.clone());
        }
        self.keys.push_back((first.at, request.key));
        self.by_key.insert(request.key, first);
    }
}

/// Returns the retained order with which the reply to `command` is kept.
fn order_of(command: &Command, state: &State) -> Option<OrderId> {
    match *command {
        Command::ReverseOrder(ReverseOrder { order, .. })
        | Command::RefundOrder(RefundOrder { order, .. })
        | Command::ReverseOrRefundOrder(RefundOrder { order, .. })
        | Command::RevealCards(RevealCards { order, .. }) => state.order(order).map(|_| order),
        _ => None,
    }
}
