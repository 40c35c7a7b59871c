//! Lookup and storage of replies by request id. Replies go into generations until a cold policy is set, and into the
//! eviction queue afterwards.

use crate::base::ids::OrderId;
use crate::state::State;
use crate::state::outcome::Outcome;
use crate::state::requests::{FirstAnswer, Known, Place, Request};

impl State {
    /// Returns the reply stored under `key` if it is in memory. Does not search the longer-lived copies kept with
    /// orders.
    pub(crate) fn remembered(&self, key: u128) -> Option<&FirstAnswer> {
        let queued = self.cold.answers.get(key, self.now, self.policy.duplicate_window_ms);
        queued.or_else(|| self.requests.answer_to(key))
    }

    /// Looks up a request. `order` is the order that its command refers to, if any.
    pub(crate) fn look_up(&mut self, request: Request, order: Option<OrderId>) -> Known {
        if self.cold.policy.is_none() {
            return self.requests.look_up(self.now, request, order);
        }
        match self.remembered(request.key).or_else(|| self.requests.by_order.get(&(order?, request.key))) {
            Some(first) => request.compare(first),
            #[cfg(feature = "mutants")]
            None if self.is_mutant(crate::base::mutant::Mutant::ColdRequestTakenForNew) => Known::Nothing(Place::Queue),
            None if self.cold.answers.rows_with(request.key).next().is_some() => Known::Cold,
            None => Known::Nothing(Place::Queue),
        }
    }

    /// Stores the reply to a new request.
    pub(crate) fn remember(&mut self, target: &Place, request: Request, order: Option<OrderId>, outcome: Outcome) {
        let answer = FirstAnswer { content: request.content, index: self.index, outcome };
        if let Some(order) = order {
            self.requests.by_order.insert((order, request.key), answer.clone());
        }
        match *target {
            Place::Generation(number, slot) => self.requests.insert_at((number, slot), request.key, answer),
            Place::Queue => self.cold.answers.remember(request.key, self.now, answer),
        }
    }
}
