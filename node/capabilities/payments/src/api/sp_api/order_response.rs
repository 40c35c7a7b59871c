//! An order as its SP sees it. It contains no more of the buyer's personal data than the delivery webhook.

use mpss_core::context::Context;
use mpss_core::recipients;
use mpss_core::request_error::RequestError;
use mpss_domain::base::encrypted::EncryptedRecipient;
use mpss_domain::fulfilment::shipping::Recipient;
use mpss_domain::products::Terms;
use mpss_domain::{LogTime, Money, Order, OrderId, State};
use mpss_values as values;
use mpss_values::{BillNumber, DrawId, MaskedNumber, OrderStatus, Timestamp, Yuan};
use serde::Serialize;
use utoipa::ToSchema;

/// A snapshot of an order, for its SP.
#[derive(Debug, Clone)]
pub(crate) struct SpOrderSnapshot {
    order: Order,
    terms: Option<Terms>,
    reference: Option<values::OrderReference>,
    bill_number: Option<BillNumber>,
    draw_id: Option<DrawId>,
    recipient: Option<EncryptedRecipient>,
}

impl SpOrderSnapshot {
    pub(super) fn find(state: &State, id: OrderId) -> Option<Self> {
        let order = state.order(id)?;
        Some(Self {
            order: order.clone(),
            terms: state.terms_of(order).cloned(),
            reference: state.reference_of(id).map(Into::into),
            bill_number: state.bill_of(id).map(|bill| bill.number.into()),
            draw_id: state.draw_of(id).map(|draw| draw.id.into()),
            recipient: state.shipment_of(id).and_then(|row| row.to.clone()),
        })
    }

    /// Returns `true` if the order's status is final, or the order waits for its SP to charge it.
    pub(super) fn ends_wait(&self) -> bool {
        self.order.status.is_final() || self.is_reserved()
    }

    fn is_reserved(&self) -> bool {
        self.order.status == mpss_domain::OrderStatus::Reserved
    }

    /// Returns the order as it was after log entry `index`. The result never changes.
    pub(super) fn as_of(&self, index: u64) -> SpOrderResponse {
        self.body(index, index)
    }

    /// Returns the order as requested at log entry `index`, with the original `quantity` and open `amount` even if
    /// less was captured later.
    pub(super) fn as_requested(&self, index: u64, quantity: u32, amount: Option<Money>) -> SpOrderResponse {
        let request = amount.or_else(|| self.terms.as_ref()?.price.checked_mul(quantity));
        SpOrderResponse { quantity, amount: Yuan(request.unwrap_or(self.order.amount)), ..self.as_of(index) }
    }

    /// Returns the current order, read at log entry `index`.
    pub(super) fn now(&self, context: &Context, index: u64) -> Result<SpOrderResponse, RequestError> {
        let to = self.recipient.as_ref().map(|to| recipients::decrypt(context, self.order.msisdn, to)).transpose()?;
        let reserved_until = self.is_reserved().then(|| self.order.wait_deadline.into());
        Ok(SpOrderResponse {
            reserved_until,
            recipient: to.as_ref().map(RecipientInfo::of),
            ..self.body(u64::MAX, index)
        })
    }

    fn body(&self, as_of: u64, log_index: u64) -> SpOrderResponse {
        let (order, then) = (&self.order, self.order.as_of(as_of));
        SpOrderResponse {
            order_id: order.id.into(),
            reference: self.reference.clone(),
            status: then.status.into(),
            product_id: order.product.id.into(),
            title: self.terms.as_ref().map_or_else(String::new, |terms| terms.title.clone()),
            quantity: order.quantity,
            amount: Yuan(order.amount),
            refunded: Yuan(then.refunded),
            refund_pending: Yuan(then.refund_pending),
            bill_number: self.bill_number.clone(),
            draw_id: self.draw_id.clone(),
            reserved_until: None,
            recipient: None,
            msisdn_masked: MaskedNumber::from(order.msisdn),
            placed_at: then.timeline.first().map_or(LogTime(0), |entry| entry.at).into(),
            log_index,
        }
    }
}

/// An order, as its SP sees it.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = SpOrder)]
pub(crate) struct SpOrderResponse {
    /// The order's id.
    order_id: values::OrderId,
    /// The SP's own number for the order (商户订单号), if it gave one.
    #[serde(skip_serializing_if = "Option::is_none")]
    reference: Option<values::OrderReference>,
    /// Status of an order.
    status: OrderStatus,
    /// The product bought.
    product_id: values::ProductId,
    /// The product's title at the time of purchase.
    title: String,
    /// Quantity.
    #[schema(example = 1)]
    quantity: u32,
    /// The amount in yuan. After a partial charge of a reservation, the part that was charged.
    amount: Yuan,
    /// Total refunded so far, in yuan.
    refunded: Yuan,
    /// Total of refunds still pending, in yuan.
    refund_pending: Yuan,
    /// The bill that the order pays.
    #[serde(skip_serializing_if = "Option::is_none")]
    bill_number: Option<BillNumber>,
    /// The draw that the bet is for.
    #[serde(skip_serializing_if = "Option::is_none")]
    draw_id: Option<DrawId>,
    /// The time at which the reservation is released unless it has been charged. Present only when a single order is
    /// queried and it is `reserved`.
    #[serde(skip_serializing_if = "Option::is_none")]
    reserved_until: Option<Timestamp>,
    /// The recipient of the shipment. Present only when a single order is queried.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = RecipientInfo, required = false)]
    recipient: Option<RecipientInfo>,
    /// The buyer's masked phone number.
    msisdn_masked: MaskedNumber,
    /// When the order was placed.
    placed_at: Timestamp,
    /// The log index at which this was read.
    log_index: u64,
}

/// The recipient of a shipment.
#[derive(Serialize, ToSchema)]
#[schema(as = SpOrderRecipient)]
pub(crate) struct RecipientInfo {
    /// Name.
    name: String,
    /// Telephone number.
    phone: String,
    /// Postal address.
    address: String,
}

impl RecipientInfo {
    fn of(to: &Recipient) -> Self {
        Self { name: to.name.clone(), phone: to.phone.clone(), address: to.address.clone() }
    }
}

impl std::fmt::Debug for RecipientInfo {
    /// Omits all fields, because debug output is written to logs.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("RecipientInfo(******)")
    }
}
