//! Conversion of an order to its API response, as of any log index.

use std::fmt;

use mpss_client::{OrderApproval, OrderResponse, OrderedProduct, RailCallInfo, RefundSummary, TimelineItem};
use mpss_domain::base::ids::TerminalId;
use mpss_domain::fulfilment::bills::Bill;
use mpss_domain::fulfilment::lottery::Draw;
use mpss_domain::fulfilment::shipping::Shipment;
use mpss_domain::orders::{OrderAsOf, OrderEvent, TimelineEntry};
use mpss_domain::products::Terms;
use mpss_domain::rails::call::Call;
use mpss_domain::staff::Approval;
use mpss_domain::{AccountKind, AccountSelector, ApprovalId, LogTime, Order, OrderId, ProvinceId, Refusal, State};
use mpss_values::{RefundStatus, Text, Timestamp, Yuan};

use crate::api::fulfilment::shipping::order_shipment;

/// A snapshot of an order and its related rows.
#[derive(Debug, Clone)]
pub(crate) struct OrderSnapshot {
    order: Order,
    terms: Option<Terms>,
    sp_name: String,
    account_kind: Option<AccountKind>,
    serving: ProvinceId,
    calls: Vec<Call>,
    reference: Option<Box<mpss_domain::OrderReference>>,
    bill: Option<Bill>,
    draw: Option<Draw>,
    terminal: Option<TerminalId>,
    shipment: Option<Shipment>,
    approvals: Vec<OrderApproval>,
}

impl OrderSnapshot {
    /// Copies the order out of the state, so that serialization does not hold the state.
    pub(crate) fn find(state: &State, id: OrderId) -> Option<Self> {
        let order = state.order(id)?;
        let account_kind = match order.account {
            AccountSelector::Kind(kind) => Some(kind),
            // An order that is paid here has its account's kind instead.
            AccountSelector::Default => None,
            // The kind of another province's account is unknown here.
            AccountSelector::Id(_) if order.home != state.province() => None,
            // Any caller can name any account in an order that needs confirmation.
            AccountSelector::Id(_)
                if order.timeline.iter().any(|entry| entry.event == OrderEvent::ConfirmationRequested) =>
            {
                None
            }
            AccountSelector::Id(id) => state.account(id).map(|account| account.kind),
        };
        let terms = state.terms_of(order).cloned();
        let calls = state.calls_of(order.payment).cloned().collect();
        Some(Self {
            order: order.clone(),
            terms,
            sp_name: state.sp(order.sp).map_or_else(String::new, |sp| sp.name.clone()),
            account_kind,
            serving: state.province(),
            calls,
            reference: state.reference_of(id).map(Box::new),
            bill: state.bill_of(id),
            draw: state.draw_of(id),
            terminal: state.terminal_of(id),
            shipment: state.shipment_of(id).cloned(),
            approvals: state.approvals_of(id).map(order_approval).collect(),
        })
    }

    /// Returns `true` if the order's status is final.
    pub(crate) fn is_final(&self) -> bool {
        self.order.status.is_final()
    }

    /// Returns the order as it was after log entry `index`. The result never changes.
    pub(crate) fn as_of(&self, index: u64) -> OrderResponse {
        self.body(self.order.as_of(index), index, None)
    }

    /// Returns the current order, read at log entry `index`.
    pub(crate) fn now(&self, index: u64) -> OrderResponse {
        let order = &self.order;
        let clock = (order.wait_deadline > LogTime(0) && !self.is_final()).then(|| order.wait_deadline.into());
        OrderResponse {
            calls: self.calls.iter().map(call_info).collect(),
            shipment: self.shipment.as_ref().map(order_shipment),
            approvals: self.approvals.clone(),
            ..self.body(order.as_of(u64::MAX), index, clock)
        }
    }

    /// Returns the amount of one refund and its status after log entry `index`.
    pub(crate) fn refund(&self, refund: mpss_domain::RefundId, index: u64) -> Option<RefundSummary> {
        let mut amount = None;
        let mut status = RefundStatus::Pending;
        for entry in self.order.as_of(index).timeline {
            status = match entry.event {
                OrderEvent::RefundRequested(id, requested) if id == refund => {
                    amount = Some(requested);
                    RefundStatus::Pending
                }
                OrderEvent::RefundHeld(id) if id == refund => RefundStatus::Held,
                OrderEvent::Refunded(id, _) if id == refund => RefundStatus::Refunded,
                OrderEvent::RefundDeclined(id, _) if id == refund => RefundStatus::Declined,
                _ => continue,
            };
        }
        Some(RefundSummary { refund_id: refund.into(), amount: Yuan(amount?), status })
    }

    fn body(&self, then: OrderAsOf<'_>, log_index: u64, resolves_by: Option<Timestamp>) -> OrderResponse {
        let order = &self.order;
        let terms = self.terms.as_ref();
        let deadline = terms.map_or(0, |terms| u64::from(terms.delivery_deadline_ms));
        let request = then.timeline.iter().find(|entry| entry.event == OrderEvent::DeliveryRequested);
        let request = request.filter(|_| !is_from_stock(then.timeline));
        let account_id = match order.account {
            AccountSelector::Id(id) => Some(id.into()),
            AccountSelector::Kind(_) | AccountSelector::Default => None,
        };
        // The default account is known only after the confirmation, and a replayed response must not change.
        let account_kind = self.account_kind.filter(|_| then.status != mpss_domain::OrderStatus::AwaitingConfirmation);
        OrderResponse {
            order_id: order.id.into(),
            status: then.status.into(),
            msisdn: order.msisdn.into(),
            serving_province: self.serving.into(),
            home_province: order.home.into(),
            location: order.location.into(),
            scope: order.scope.into(),
            product: OrderedProduct {
                product_id: order.product.id.into(),
                version: order.product.version,
                sp_id: order.sp.into(),
                sp_name: self.sp_name.as_str().into(),
                title: terms.map_or("", |terms| terms.title.as_str()).into(),
                application: terms.expect("the terms of a product are never removed").application.into(),
                price: terms.map_or(mpss_domain::Money::ZERO, |terms| terms.price).into(),
            },
            quantity: order.quantity,
            amount: order.amount.into(),
            reference: self.reference.as_deref().map(|reference| (*reference).into()),
            bill_number: self.bill.map(|bill| bill.number.into()),
            draw_id: self.draw.map(|draw| draw.id.into()),
            terminal_id: self.terminal.map(Into::into),
            refunded: then.refunded.into(),
            refund_pending: then.refund_pending.into(),
            payment_id: order.payment.into(),
            account_kind: account_kind.map(Into::into),
            account_id,
            channel: order.channel.into(),
            deliver_by: request.map(|entry| {
                let closes_at = self.draw.map(|draw| draw.closes_at.max(entry.at));
                let usual = entry.at.plus_ms(deadline);
                closes_at.map_or(usual, |at| usual.min(at)).into()
            }),
            resolves_by,
            calls: Vec::new(),
            shipment: None,
            approvals: Vec::new(),
            timeline: timeline(then.timeline, self.terminal.is_some()),
            log_index,
        }
    }
}

pub(crate) fn call_info(call: &Call) -> RailCallInfo {
    RailCallInfo {
        call_id: call.id.into(),
        rail: call.rail.into(),
        step: call.step.into(),
        phase: call.phase.into(),
        amount: call.amount.into(),
        may_have_happened: call.phase.may_have_happened(),
        sent: call.sent,
        queries: call.queries,
        queries_left: call.queries_left(),
        next_at: (call.next_at > LogTime(0)).then(|| call.next_at.into()),
        deadline: call.deadline.into(),
    }
}

fn timeline(entries: &[TimelineEntry], at_terminal: bool) -> Vec<TimelineItem> {
    let from_stock = is_from_stock(entries);
    let item = |entry: &TimelineEntry| TimelineItem {
        at: entry.at.into(),
        event: entry.event.into(),
        detail: Text::new(&Detail { event: entry.event, from_stock, at_terminal }),
        log_index: entry.index,
    };
    entries.iter().map(item).collect()
}

/// Returns `true` if the order was delivered from stock, which happens in the same log entry that requests delivery.
fn is_from_stock(timeline: &[TimelineEntry]) -> bool {
    let index = |event| timeline.iter().find(|entry| entry.event == event).map(|entry| entry.index);
    index(OrderEvent::Delivered).is_some_and(|delivered| index(OrderEvent::DeliveryRequested) == Some(delivered))
}

/// The human-readable description of an order event.
#[derive(Debug)]
struct Detail {
    event: OrderEvent,
    from_stock: bool,
    at_terminal: bool,
}

impl fmt::Display for Detail {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let refused =
            |f: &mut fmt::Formatter<'_>, refusal: Refusal| write!(f, "{}: {}", refusal.code(), refusal.message_en());
        match self.event {
            OrderEvent::Created => f.write_str("order placed"),
            OrderEvent::ConfirmationRequested => f.write_str("confirmation requested by SMS"),
            OrderEvent::Reserved => f.write_str("the amount is reserved"),
            OrderEvent::Charged(amount) => write!(f, "the SP charges {amount} yuan of the reservation"),
            OrderEvent::PaymentRequested => f.write_str("payment requested from the home province"),
            OrderEvent::Paid => f.write_str("debited by the home province"),
            OrderEvent::Declined(refusal) => refused(f, refusal),
            OrderEvent::DeliveryRequested if self.at_terminal => f.write_str("to be handed over in the shop"),
            OrderEvent::Delivered if self.at_terminal => f.write_str("handed over in the shop"),
            OrderEvent::DeliveryRequested if self.from_stock => f.write_str("to be delivered from stock"),
            OrderEvent::DeliveryRequested => f.write_str("delivery requested from the SP"),
            OrderEvent::Delivered if self.from_stock => f.write_str("delivered from stock"),
            OrderEvent::Delivered => f.write_str("the SP has accepted"),
            OrderEvent::ReversalRequested(id, reason) => write!(f, "{} ({id})", reason.name()),
            OrderEvent::Reversed => f.write_str("the money was returned, or never debited"),
            OrderEvent::RefundRequested(id, amount) => write!(f, "{amount} yuan ({id})"),
            OrderEvent::RefundHeld(id) => write!(f, "the refund waits for the SP's funds or for approval ({id})"),
            OrderEvent::Refunded(id, amount) => write!(f, "{amount} yuan refunded ({id})"),
            OrderEvent::RefundDeclined(id, refusal) => {
                refused(f, refusal)?;
                write!(f, " ({id})")
            }
            OrderEvent::LateAcceptance => f.write_str("the SP accepted too late; nothing changes"),
            OrderEvent::TicketChecked(position) => write!(f, "ticket {position} was checked"),
            OrderEvent::CardsRevealed => f.write_str("the buyer has seen the cards"),
            OrderEvent::Shipped => f.write_str("the order was shipped"),
            OrderEvent::Received => f.write_str("the order was received"),
            OrderEvent::LatePayment => f.write_str("the payment was confirmed too late; nothing changes"),
        }
    }
}

fn order_approval((id, row): (ApprovalId, Approval)) -> OrderApproval {
    OrderApproval {
        approval_id: id.into(),
        maker: row.maker.to_string(),
        checker: row.checker.to_string(),
        log_index: row.index,
    }
}
