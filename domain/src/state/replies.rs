//! Lookup and storage of replies by request id. Replies go into generations until a cold policy is set, and into the
//! eviction queue afterwards.

use mpss_mutants::{Mutant, is_planted};

use crate::base::ids::OrderId;
use crate::state::State;
use crate::state::outcome::Outcome;
use crate::state::requests::{ReplySlot, Request, RequestLookup, StoredReply};

impl State {
    /// Returns the reply stored under `key` if it is in memory. Does not search the longer-lived copies kept with
    /// orders.
    pub(crate) fn find_reply(&self, key: u128) -> Option<&StoredReply> {
        let queued = self.cold.replies.get(key, self.now, self.policy.duplicate_window_ms);
        queued.or_else(|| self.requests.reply_to(key))
    }

    /// Returns `true` if a reply to this request, with any password, is in memory.
    #[must_use]
    pub fn knows_content(&self, request: Request) -> bool {
        self.find_reply(request.key)
            .is_some_and(|first| first.content == request.content || request.differs_only_in_password(first.content))
    }

    /// Returns the request whose reply is stored in memory under `key`.
    #[must_use]
    pub fn stored_request(&self, key: u128) -> Option<Request> {
        self.find_reply(key).map(|first| Request { key, content: first.content })
    }

    /// Looks up a request. `order` is the order that its command refers to, if any.
    pub(crate) fn look_up(&mut self, request: Request, order: Option<OrderId>) -> RequestLookup {
        let found = self.find_request(request, order);
        if matches!(found, RequestLookup::Duplicate(_) | RequestLookup::OtherContent)
            && let Some(first) = self.find_reply(request.key).cloned()
            && self.requests.limit_guesses(self.now, request, &first)
        {
            return RequestLookup::OtherContent;
        }
        found
    }

    fn find_request(&mut self, request: Request, order: Option<OrderId>) -> RequestLookup {
        if self.cold.policy.is_none() {
            return self.requests.look_up(self.now, request, order);
        }
        match self.find_reply(request.key).or_else(|| self.requests.by_order.get(&(order?, request.key))) {
            Some(first) => request.compare(first),
            None if is_planted(Mutant::ColdRequestTreatedAsNew) => RequestLookup::New(ReplySlot::Queue),
            None if self.cold.replies.rows_with(request.key).next().is_some() => RequestLookup::Cold,
            None => RequestLookup::New(ReplySlot::Queue),
        }
    }

    /// Stores the reply to a new request.
    pub(crate) fn store_reply(
        &mut self,
        target: &ReplySlot,
        request: Request,
        order: Option<OrderId>,
        outcome: Outcome,
    ) {
        let response = StoredReply { content: request.content, index: self.index, outcome };
        if let Some(order) = order.filter(|order| self.requests.is_kept_with(*order, &response.outcome)) {
            self.requests.by_order.insert((order, request.key), response.clone());
        }
        match *target {
            ReplySlot::Generation(number, slot) => self.requests.insert_at((number, slot), request.key, response),
            ReplySlot::Queue => self.cold.replies.remember(request.key, self.now, response),
        }
    }
}
