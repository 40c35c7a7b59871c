//! Interface to the serving side, for purchases that an SP starts and the subscriber confirms.

use std::time::Duration;

use mpss_core::caller::CallerRequest;
use mpss_core::context::Context;
use mpss_core::request_error::RequestError;
use mpss_core::serving::{ChargeRequest, Serving};
use mpss_domain::command::ReservedPart;
use mpss_domain::orders::OrderEvent;
use mpss_domain::{Order, OrderId, OrderReference, Refusal, Reply, State};
use mpss_runtime::BoxFuture;

/// Status of a purchase.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum PurchaseStatus {
    /// The subscriber has confirmed, and the money is debited or held.
    Agreed,
    /// The purchase failed.
    Refused(Refusal),
    /// The purchase is not decided yet.
    Open,
}

/// Starts, confirms and ends purchases for the ISAG.
pub(crate) trait Purchases: Send + Sync + 'static {
    /// Starts a purchase and requests the subscriber's confirmation. The outcome names the order.
    fn begin(&self, request: CallerRequest, charge: ChargeRequest) -> BoxFuture<'_, Result<Reply, RequestError>>;

    /// Waits until the purchase is decided or `timeout` elapses, and returns its status.
    fn decided(&self, order: OrderId, timeout: Duration) -> BoxFuture<'_, PurchaseStatus>;

    /// Captures a part of the hold of an order and releases the rest. An order without a reference gets `reference`.
    fn capture(
        &self,
        request: CallerRequest,
        order: OrderId,
        part: ReservedPart,
        reference: Box<OrderReference>,
    ) -> BoxFuture<'_, Result<Reply, RequestError>>;

    /// Releases the hold of an order.
    fn release(&self, request: CallerRequest, order: OrderId) -> BoxFuture<'_, Result<Reply, RequestError>>;
}

/// [`Purchases`] implemented by this node's serving side.
pub(crate) struct ServingPurchases {
    pub(crate) context: Context,
    pub(crate) serving: Serving,
}

impl Purchases for ServingPurchases {
    fn begin(&self, request: CallerRequest, charge: ChargeRequest) -> BoxFuture<'_, Result<Reply, RequestError>> {
        Box::pin(self.serving.request_charge(request, charge))
    }

    fn decided(&self, order: OrderId, timeout: Duration) -> BoxFuture<'_, PurchaseStatus> {
        let find = move |state: &State| state.order(order).and_then(status_of);
        Box::pin(async move { self.context.replica.wait_for(timeout, find).await.unwrap_or(PurchaseStatus::Open) })
    }

    fn capture(
        &self,
        request: CallerRequest,
        order: OrderId,
        part: ReservedPart,
        reference: Box<OrderReference>,
    ) -> BoxFuture<'_, Result<Reply, RequestError>> {
        Box::pin(self.serving.charge_reservation(request, order, part, Some(reference)))
    }

    fn release(&self, request: CallerRequest, order: OrderId) -> BoxFuture<'_, Result<Reply, RequestError>> {
        Box::pin(self.serving.release_reservation(request, order))
    }
}

/// Returns the first decision in an order's timeline. Later events are ignored, so that a repeated request gets the
/// same response.
fn status_of(order: &Order) -> Option<PurchaseStatus> {
    order.timeline.iter().find_map(|entry| match entry.event {
        OrderEvent::Paid | OrderEvent::Reserved => Some(PurchaseStatus::Agreed),
        OrderEvent::Declined(refusal) => Some(PurchaseStatus::Refused(refusal)),
        OrderEvent::ReversalRequested(..) => Some(PurchaseStatus::Refused(Refusal::AlreadyReversed)),
        _ => None,
    })
}
