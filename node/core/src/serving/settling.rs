//! Waits briefly for the home province to acknowledge a reversal or refund. The leader's effect worker sends the
//! request; this module only watches the order.

use mpss_domain::orders::OrderEvent;
use mpss_domain::{OrderId, RefundId, Reply, State};

use super::{SETTLING_WAIT, Serving};
use crate::request_error::RequestError;

impl Serving {
    /// Returns `reply` with the log index that completed the reversal, or unchanged on timeout.
    pub(super) async fn settled_reversal(&self, order: OrderId, reply: Reply) -> Reply {
        let ended = move |state: &State| {
            let mut timeline = state.order(order)?.timeline.iter();
            timeline.find(|entry| entry.event == OrderEvent::Reversed).map(|entry| entry.index)
        };
        match self.context.replica.wait_for(SETTLING_WAIT, ended).await {
            Some(index) => Reply { index: index.max(reply.index), ..reply },
            None => reply,
        }
    }

    /// Returns `reply` with the log index that completed or held the refund, or unchanged on timeout.
    ///
    /// # Errors
    /// [`RequestError::Refused`] if the home province refused the refund.
    pub(super) async fn settled_refund(
        &self,
        order: OrderId,
        refund: RefundId,
        reply: Reply,
    ) -> Result<Reply, RequestError> {
        let ended = move |state: &State| {
            state.order(order)?.timeline.iter().find_map(|entry| match entry.event {
                OrderEvent::Refunded(id, _) | OrderEvent::RefundHeld(id) if id == refund => Some(Ok(entry.index)),
                OrderEvent::RefundDeclined(id, refusal) if id == refund => Some(Err(refusal)),
                _ => None,
            })
        };
        match self.context.replica.wait_for(SETTLING_WAIT, ended).await {
            Some(Ok(index)) => Ok(Reply { index: index.max(reply.index), ..reply }),
            Some(Err(refusal)) => Err(RequestError::Refused { refusal, order: Some(order), replayed: reply.replayed }),
            None => Ok(reply),
        }
    }
}
