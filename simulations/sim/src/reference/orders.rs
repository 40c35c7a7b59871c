//! Orders in their serving province. All of an order's status is derived from its timeline (source §5.3).

use std::collections::BTreeMap;

use mpss_domain::base::encrypted::EncryptedRecipient;
use mpss_domain::base::ids::TrackingNumber;
use mpss_domain::fulfilment::bills::Bill;
use mpss_domain::fulfilment::lottery::Draw;
use mpss_domain::orders::{OrderEvent, ReversalReason, TimelineEntry};
use mpss_domain::products::{Application, ProductRef};
use mpss_domain::state::journal::{JournalBody, PostingReason};
use mpss_domain::{
    AccountSelector, Channel, Effect, LedgerAccount, LogTime, Money, Msisdn, Order, OrderId, OrderStatus, Outcome,
    PaymentId, ProvinceId, RefundId, Refusal, Scope, SpId,
};

use super::{Reference, is_transient};

/// An order in the reference model.
#[derive(Debug, Clone)]
pub(super) struct Sale {
    pub(super) payment: PaymentId,
    pub(super) msisdn: Msisdn,
    pub(super) home: ProvinceId,
    pub(super) location: ProvinceId,
    pub(super) product: ProductRef,
    pub(super) sp: SpId,
    pub(super) scope: Scope,
    pub(super) quantity: u32,
    pub(super) amount: Money,
    /// The SP's own number for it.
    pub(super) reference: Option<Box<mpss_domain::OrderReference>>,
    pub(super) account: AccountSelector,
    pub(super) channel: Channel,
    pub(super) epoch: u64,
    /// Deadline of the payment.
    pub(super) pay_by: LogTime,
    /// Deadline of the SP's response, once delivery is requested.
    pub(super) deliver_by: LogTime,
    pub(super) timeline: Vec<TimelineEntry>,
    /// `true` if its cards come from the vault.
    pub(super) from_vault: bool,
    /// The bill that it pays, if any.
    pub(super) bill: Option<Bill>,
    /// The draw it is a bet on.
    pub(super) draw: Option<Draw>,
    /// Recipient of the shipment.
    pub(super) to: Option<EncryptedRecipient>,
    /// Carrier and tracking number.
    pub(super) sent: Option<(String, TrackingNumber)>,
    /// `true` if tickets were issued at delivery.
    pub(super) has_tickets: bool,
    /// The request of the gate that checked each ticket.
    pub(super) gates: BTreeMap<u32, u128>,
}

impl Sale {
    pub(super) fn has(&self, event: impl Fn(&OrderEvent) -> bool) -> bool {
        self.timeline.iter().any(|entry| event(&entry.event))
    }

    pub(super) fn happened(&self, event: OrderEvent) -> bool {
        self.has(|happened| *happened == event)
    }

    pub(super) fn status(&self) -> OrderStatus {
        if self.happened(OrderEvent::Reversed) {
            OrderStatus::Reversed
        } else if self.has(|event| matches!(event, OrderEvent::ReversalRequested(..))) {
            OrderStatus::Reversing
        } else if self.has(|event| matches!(event, OrderEvent::Declined(_))) {
            OrderStatus::Declined
        } else if self.amount.is_positive() && self.refunded() == self.amount {
            OrderStatus::Refunded
        } else if self.refunded().is_positive() {
            OrderStatus::PartlyRefunded
        } else if self.happened(OrderEvent::Delivered) {
            OrderStatus::Delivered
        } else if self.happened(OrderEvent::DeliveryRequested) {
            OrderStatus::Delivering
        } else {
            OrderStatus::Paying
        }
    }

    /// Total refunded.
    pub(super) fn refunded(&self) -> Money {
        let given = self.timeline.iter().filter_map(|entry| match entry.event {
            OrderEvent::Refunded(_, amount) => Some(amount),
            _ => None,
        });
        given.sum()
    }

    /// Returns the refunds that have no response yet.
    pub(super) fn pending_refunds(&self) -> impl Iterator<Item = (RefundId, Money)> {
        self.timeline.iter().filter_map(|entry| match entry.event {
            OrderEvent::RefundRequested(refund, amount) if !self.is_refund_decided(refund) => Some((refund, amount)),
            _ => None,
        })
    }

    fn is_refund_decided(&self, refund: RefundId) -> bool {
        self.has(|event| match event {
            OrderEvent::Refunded(responded, _) | OrderEvent::RefundDeclined(responded, _) => *responded == refund,
            _ => false,
        })
    }

    pub(super) fn paid_at(&self) -> Option<LogTime> {
        self.timeline.iter().find(|entry| entry.event == OrderEvent::Paid).map(|entry| entry.at)
    }

    /// Returns `true` if the sale is in this province's ledger.
    pub(super) fn is_booked(&self) -> bool {
        self.happened(OrderEvent::Paid) && !self.happened(OrderEvent::Reversed)
    }

    /// Returns the deadline of the pending payment or delivery.
    pub(super) fn deadline(&self) -> Option<LogTime> {
        match self.status() {
            OrderStatus::Paying => Some(self.pay_by),
            OrderStatus::Delivering => Some(self.deliver_by),
            _ => None,
        }
    }

    /// Returns the expected row, except for the id of its pending effect.
    pub(super) fn row(&self, id: OrderId) -> Order {
        Order {
            id,
            payment: self.payment,
            msisdn: self.msisdn,
            home: self.home,
            location: self.location,
            product: self.product,
            sp: self.sp,
            scope: self.scope,
            quantity: self.quantity,
            amount: self.amount,
            account: self.account,
            channel: self.channel,
            epoch: self.epoch,
            status: self.status(),
            refunded: self.refunded(),
            refund_pending: self.pending_refunds().map(|(_, amount)| amount).sum(),
            booked: self.is_booked(),
            deliver_by: self.deliver_by,
            pending_effect: mpss_domain::EffectId(0),
            wait_deadline: self.deadline().unwrap_or_default(),
            timeline: self.timeline.clone(),
        }
    }
}

impl Reference {
    pub(super) fn event(&mut self, id: OrderId, event: OrderEvent) {
        let entry = TimelineEntry { at: self.now, index: self.index, event };
        let order = self.orders.get_mut(&id).expect("events happen to orders that exist");
        let before = order.status();
        order.timeline.push(entry);
        if matches!(order.status(), OrderStatus::Paying | OrderStatus::Delivering | OrderStatus::Reversing) {
            self.waiting.insert(id);
        } else {
            self.waiting.remove(&id);
        }
        if order.is_in_transit() {
            self.in_transit.insert(id);
        } else {
            self.in_transit.remove(&id);
        }
        self.record(None, JournalBody::OrderMoved { order: id, event });
        self.update_cards(id, event);
        if event == OrderEvent::Delivered && self.is_ticketing(id) {
            self.orders.get_mut(&id).expect("just read").has_tickets = true;
        }
        self.notify_sp_of(id, event, before);
    }

    fn is_ticketing(&self, id: OrderId) -> bool {
        let ProductRef { id: product, version } = self.orders[&id].product;
        self.products[&product].versions[version as usize - 1].application == Application::Ticketing
    }

    /// Marks an order as paid and requests its delivery. Cards from the vault are delivered immediately.
    pub(super) fn paid(&mut self, id: OrderId) {
        if self.orders[&id].from_vault {
            for event in [OrderEvent::Paid, OrderEvent::DeliveryRequested, OrderEvent::Delivered] {
                self.event(id, event);
            }
            return;
        }
        // If the draw was postponed, the bet keeps the closing time at which it was sold.
        let moved = self.closes_at(&self.orders[&id]);
        let (now, order) = (self.now, self.orders.get_mut(&id).expect("what is paid is an order"));
        let closes_at = moved.zip(order.draw).map(|(moved, draw)| moved.min(draw.closes_at));
        let terms = &self.products[&order.product.id].versions[order.product.version as usize - 1];
        order.deliver_by = delivery_deadline(closes_at, now, terms.delivery_deadline_ms);
        // A bet that is paid after the close is reversed before the SP is notified.
        let too_late = closes_at.is_some_and(|closes_at| closes_at <= now);
        let sp = order.sp;
        self.event(id, OrderEvent::Paid);
        self.event(id, OrderEvent::DeliveryRequested);
        let not_before = if too_late { LogTime(now.0.saturating_add(86_400_000)) } else { now };
        self.effect_not_before(not_before, Effect::DeliveryWebhook { sp, order: id });
        if !too_late {
            self.notify_sp(id, OrderEvent::DeliveryRequested, OrderStatus::Paid);
        }
    }

    pub(super) fn sale(&self, id: OrderId) -> Result<&Sale, Refusal> {
        self.orders.get(&id).ok_or(Refusal::OrderNotFound)
    }

    /// Records the home province's response. A transient refusal is not a decision, so it starts a reversal, which
    /// prevents a later debit. A response after the reversal has started only adds an event.
    pub(super) fn record_payment(&mut self, id: OrderId, result: Result<(), Refusal>) -> Result<Outcome, Refusal> {
        let order = self.sale(id)?;
        let home = order.home;
        let sp = order.sp;
        let amount = order.amount;
        match (order.status(), result) {
            (OrderStatus::Paying, Ok(())) => {
                self.complete_requests(|effect| is_request_for(effect, id));
                let (owes, owed) = (LedgerAccount::DueFrom(home), LedgerAccount::SpPayable(sp));
                self.post(PostingReason::Clearing(id), owes, owed, amount);
                self.paid(id);
            }
            (OrderStatus::Paying, Err(refusal)) if is_transient(refusal) => {
                self.reverse(id, ReversalReason::PaymentUnknown);
            }
            (OrderStatus::Paying, Err(refusal)) => {
                self.complete_requests(|effect| is_request_for(effect, id));
                self.event(id, OrderEvent::Declined(refusal));
            }
            (OrderStatus::Reversing | OrderStatus::Reversed, Ok(()))
                if !order.happened(OrderEvent::Paid) && !order.happened(OrderEvent::LatePayment) =>
            {
                self.event(id, OrderEvent::LatePayment);
            }
            _ => {}
        }
        let declined = self.orders[&id].timeline.iter().find_map(|entry| match entry.event {
            OrderEvent::Declined(refusal) => Some(refusal),
            _ => None,
        });
        Ok(declined.map_or(Outcome::Order(id), |refusal| Outcome::OrderDeclined(id, refusal)))
    }

    /// Records SPs' responses: an accepted order is delivered, a refused one reversed. An acceptance after the reversal
    /// has started only adds an event.
    pub(super) fn record_deliveries(&mut self, responses: &[(OrderId, bool)]) -> Outcome {
        for &(id, accepted) in responses {
            if !self.has_capacity() {
                break;
            }
            let Some(order) = self.orders.get(&id) else { continue };
            match (order.status(), accepted) {
                (OrderStatus::Delivering, true) => {
                    self.complete_requests(|effect| is_request_for(effect, id));
                    self.event(id, OrderEvent::Delivered);
                }
                (OrderStatus::Delivering, false) => self.reverse(id, ReversalReason::SpRefused),
                (OrderStatus::Reversing | OrderStatus::Reversed, true) if order.may_be_accepted_late() => {
                    self.event(id, OrderEvent::LateAcceptance);
                }
                _ => {}
            }
        }
        Outcome::Done
    }
}

impl Sale {
    /// Returns `true` if the order is reversed or reversing and its SP has never accepted it.
    pub(super) fn may_be_accepted_late(&self) -> bool {
        matches!(self.status(), OrderStatus::Reversing | OrderStatus::Reversed)
            && !self.happened(OrderEvent::Delivered)
            && !self.happened(OrderEvent::LateAcceptance)
    }
}

/// Returns the deadline of a delivery that is requested at `now`.
fn delivery_deadline(closes_at: Option<LogTime>, now: LogTime, deadline_ms: u32) -> LogTime {
    let usual = now.0.saturating_add(u64::from(deadline_ms));
    let close = closes_at.map_or(u64::MAX, |closes_at| closes_at.0.max(now.0));
    LogTime(usual.min(close))
}

/// Returns `true` if `effect` is the request that order `id` waits for. Refunds are independent of it.
pub(super) fn is_request_for(effect: &Effect, id: OrderId) -> bool {
    match effect {
        Effect::DeliveryWebhook { order, .. }
        | Effect::ResolvePayment { order, .. }
        | Effect::ReversePayment { order, .. } => *order == id,
        _ => false,
    }
}
