//! The life of an order in its serving province, from the payment to the delivery (source §5.3).

use mpss_domain::orders::{OrderEvent, ReversalReason, TimelineEntry};
use mpss_domain::products::Terms;
use mpss_domain::state::journal::{JournalBody, PostingReason};
use mpss_domain::{
    AccountSelector, Effect, LedgerAccount, LogTime, Money, Order, OrderId, OrderStatus, Outcome, PaymentStatus,
    Refusal,
};

use super::controls::is_transient;
use super::payer::Payer;
use super::step::Step;

/// Time between the end of an order's wait and the last moment for the capture of its hold, in ms.
const RESULT_MARGIN_MS: u64 = 3_000;

/// Delay of a delivery request that must never be sent, in ms.
const NEVER_MS: u64 = 86_400_000;

pub(super) fn happened(order: &Order, event: OrderEvent) -> bool {
    order.timeline.iter().any(|entry| entry.event == event)
}

pub(super) const fn is_final(order: &Order) -> bool {
    use OrderStatus::{Declined, Delivered, Expired, PartlyRefunded, Refunded, Reversed};
    matches!(order.status, Delivered | Declined | Expired | Reversed | PartlyRefunded | Refunded)
}

pub(super) fn paid_at(order: &Order) -> LogTime {
    order.timeline.iter().find(|entry| entry.event == OrderEvent::Paid).map_or(LogTime(0), |entry| entry.at)
}

/// Derives an order's status and the totals of its refunds from its timeline.
fn recompute(order: &mut Order) {
    let mut pending = Vec::new();
    let mut status = OrderStatus::Created;
    order.refunded = Money::ZERO;
    for entry in &order.timeline {
        match entry.event {
            OrderEvent::ConfirmationRequested => status = OrderStatus::AwaitingConfirmation,
            OrderEvent::PaymentRequested => status = OrderStatus::Paying,
            OrderEvent::Reserved => status = OrderStatus::Reserved,
            OrderEvent::Paid => status = OrderStatus::Paid,
            OrderEvent::Declined(Refusal::ConfirmationExpired) if status == OrderStatus::AwaitingConfirmation => {
                status = OrderStatus::Expired;
            }
            OrderEvent::Declined(_) => status = OrderStatus::Declined,
            OrderEvent::DeliveryRequested => status = OrderStatus::Delivering,
            OrderEvent::Delivered => status = OrderStatus::Delivered,
            OrderEvent::ReversalRequested(..) => status = OrderStatus::Reversing,
            OrderEvent::Reversed => status = OrderStatus::Reversed,
            OrderEvent::RefundRequested(refund, amount) => pending.push((refund, amount)),
            OrderEvent::RefundDeclined(refund, _) => pending.retain(|(other, _)| *other != refund),
            OrderEvent::Refunded(refund, amount) => {
                pending.retain(|(other, _)| *other != refund);
                order.refunded += amount;
                status =
                    if order.refunded < order.amount { OrderStatus::PartlyRefunded } else { OrderStatus::Refunded };
            }
            _ => {}
        }
    }
    order.status = status;
    order.refund_pending = pending.into_iter().map(|(_, amount)| amount).sum();
}

impl<'a> Step<'a> {
    /// Adds an event to an order's timeline, and applies it to the order's products.
    pub(super) fn event(&mut self, id: OrderId, event: OrderEvent) {
        let entry = TimelineEntry { at: self.now, index: self.index, event };
        let order = self.order_mut(id);
        let before = order.status;
        order.timeline.push(entry);
        recompute(order);
        let order = order.clone();
        self.record(JournalBody::OrderMoved { order: id, event });
        self.update_cards(&order, event);
        self.update_tickets(&order, event);
        self.update_shipment(&order, event);
        self.notify_sp_of(&order, event, before);
    }

    pub(super) fn known_order(&self, id: OrderId) -> Result<Order, Refusal> {
        self.order(id).ok_or(Refusal::OrderNotFound)
    }

    /// Returns the terms under which an order was placed.
    pub(super) fn terms_of(&self, order: &Order) -> &'a Terms {
        let product = self.before.product(order.product.id).expect("a product that was sold is retained");
        &product.versions[order.product.version as usize - 1]
    }

    pub(super) fn await_payment(&mut self, id: OrderId) {
        self.event(id, OrderEvent::PaymentRequested);
        self.order_mut(id).wait_deadline = self.after_ms(self.before.policy().payment_timeout_ms);
    }

    /// Debits the local buyer of an order; with `reserve`, only holds the amount.
    pub(super) fn pay_here(&mut self, id: OrderId, payer: Payer, reserve: bool) {
        let order = self.order_mut(id);
        // A later change of the default account must not affect the order.
        if order.account == AccountSelector::Default {
            order.account = AccountSelector::Kind(payer.account.kind);
        }
        let against = LedgerAccount::SpPayable(order.sp);
        if payer.rail.is_some() {
            self.await_payment(id);
        }
        self.account_mut(payer.account.id).open_orders += 1;
        let debit = self.debit_of(id);
        self.debit(debit, payer, against, reserve);
        match payer.rail {
            Some(_) => {}
            None if reserve => self.reserved(id),
            None => self.paid(id),
        }
    }

    /// Posts the sale after another province has debited or held the amount.
    pub(super) fn book_payment(&mut self, id: OrderId) {
        self.end_wait(id);
        let Order { home, sp, amount, .. } = *self.order_mut(id);
        self.post(PostingReason::Clearing(id), LedgerAccount::DueFrom(home), LedgerAccount::SpPayable(sp), amount);
        self.paid(id);
    }

    /// Marks an order as paid and requests its delivery. Cards from the vault and sales at a terminal need no SP.
    pub(super) fn paid(&mut self, id: OrderId) {
        self.order_mut(id).booked = true;
        self.event(id, OrderEvent::Paid);
        self.event(id, OrderEvent::DeliveryRequested);
        let details = self.details_mut(id);
        if details.cards.is_some() || details.terminal.is_some() {
            return self.delivered(id);
        }
        let order = self.order_mut(id).clone();
        let limit = self.delivery_limit(&order);
        let deliver_by = self.after_ms(self.terms_of(&order).delivery_deadline_ms.into()).min(limit);
        let row = self.order_mut(id);
        row.deliver_by = deliver_by;
        row.wait_deadline = deliver_by;
        // If it is too late already, the order is reversed before the SP is notified.
        let not_before = if limit == self.now { self.after_ms(NEVER_MS) } else { self.now };
        self.effects.push((not_before, Effect::DeliveryWebhook { sp: order.sp, order: id }));
        if limit > self.now {
            self.notify_sp(&order, OrderEvent::DeliveryRequested, OrderStatus::Paid);
        }
    }

    /// Returns the time by which an order must be delivered, so that its hold is still valid for the capture.
    pub(super) fn hold_limit(&self, order: &Order) -> Option<LogTime> {
        let is_held = self.payment(order.payment).is_some_and(|payment| payment.status == PaymentStatus::Reserved);
        let local = self.rail_payment(order.payment).and_then(|row| row.capture_by).filter(|_| is_held);
        let capture_by = if order.home == self.province { local } else { self.caller.capture_by };
        let of_reservation = Some(order.deliver_by).filter(|at| *at != LogTime(0));
        capture_by.map(|at| LogTime(at.0.saturating_sub(RESULT_MARGIN_MS))).or(of_reservation)
    }

    /// Returns the time after which neither the order's draw nor its hold allows a delivery.
    pub(super) fn delivery_limit(&self, order: &Order) -> LogTime {
        // If the draw was postponed, the bet keeps the closing time at which it was sold.
        let as_sold = self.details(order.id).and_then(|details| details.draw).map(|draw| draw.closes_at);
        let limits = [as_sold, self.closing_time(order), self.hold_limit(order)];
        limits.into_iter().flatten().min().unwrap_or(LogTime(u64::MAX)).max(self.now)
    }

    /// Marks an order as delivered, and captures its hold if it has one.
    fn delivered(&mut self, id: OrderId) {
        self.end_wait(id);
        self.event(id, OrderEvent::Delivered);
        let Order { home, payment, amount, .. } = *self.order_mut(id);
        if home == self.province {
            self.end_order_of(payment);
            self.capture(payment, amount);
        } else {
            self.request_capture(id, Money::ZERO);
        }
    }

    /// Asks the home province, once, to capture the order's hold and to release `rest` of it.
    pub(super) fn request_capture(&mut self, id: OrderId, rest: Money) {
        let is_held = self.memory.uncaptured.remove(&id);
        let is_requested = self.found.state.awaits_capture(id) && !self.before.awaits_capture(id);
        let has_request =
            |(_, effect): &(LogTime, Effect)| matches!(effect, Effect::CapturePayment { order, .. } if *order == id);
        let is_due = if self.memory.has_gaps { is_requested && !self.effects.iter().any(has_request) } else { is_held };
        if is_due {
            let home = self.order_mut(id).home;
            self.effect(Effect::CapturePayment { order: id, home, rest });
        }
    }

    /// Records the home province's response. A transient refusal is not a decision, so it starts a reversal, which
    /// prevents a later debit. A response after the reversal has started only adds an event.
    pub(super) fn record_payment(&mut self, id: OrderId, result: Result<(), Refusal>) -> Result<Outcome, Refusal> {
        use OrderStatus::{AwaitingConfirmation, Paying, Reversed, Reversing};
        let order = self.known_order(id)?;
        let knows_payment = happened(&order, OrderEvent::Paid) || happened(&order, OrderEvent::LatePayment);
        match (order.status, result) {
            _ if order.home == self.province => {}
            (Paying | AwaitingConfirmation, Ok(())) => self.book_payment(id),
            (Paying, Err(Refusal::SmsCodeNeeded)) => {
                self.end_wait(id);
                self.await_remote_confirmation(id);
            }
            (_, Err(Refusal::SmsCodeNeeded)) => {}
            (Paying | AwaitingConfirmation, Err(refusal)) if is_transient(refusal) => {
                self.reverse(id, ReversalReason::PaymentUnknown);
            }
            (Paying | AwaitingConfirmation, Err(refusal)) => {
                self.end_wait(id);
                self.event(id, OrderEvent::Declined(refusal));
            }
            (Reversing | Reversed, Ok(())) if !knows_payment => self.event(id, OrderEvent::LatePayment),
            _ => {}
        }
        Ok(match self.order_mut(id).timeline.last().map(|entry| entry.event) {
            Some(OrderEvent::Declined(refusal)) => Outcome::OrderDeclined(id, refusal),
            _ => Outcome::Order(id),
        })
    }

    /// Records that the home province holds the amount. Except for a reservation, the order then counts as paid.
    pub(super) fn record_hold(&mut self, id: OrderId) -> Result<Outcome, Refusal> {
        let order = self.known_order(id)?;
        if order.status == OrderStatus::AwaitingConfirmation && self.details_mut(id).is_reservation {
            self.end_wait(id);
            self.reserved(id);
            return Ok(Outcome::Order(id));
        }
        if matches!(order.status, OrderStatus::Paying | OrderStatus::AwaitingConfirmation) {
            self.memory.uncaptured.insert(id);
        }
        self.record_payment(id, Ok(()))
    }

    pub(super) fn record_capture(&mut self, id: OrderId) -> Result<Outcome, Refusal> {
        self.known_order(id)?;
        self.complete_requests(|effect| matches!(effect, Effect::CapturePayment { order, .. } if *order == id));
        Ok(Outcome::Order(id))
    }

    /// Records SPs' responses: an accepted order is delivered, a refused one reversed. The first acceptance after the
    /// reversal has started only adds an event.
    pub(super) fn record_deliveries(&mut self, responses: &[(OrderId, bool)]) -> Outcome {
        for &(id, is_accepted) in responses {
            let Some(order) = self.order(id) else { continue };
            let was_accepted = happened(&order, OrderEvent::Delivered) || happened(&order, OrderEvent::LateAcceptance);
            match order.status {
                OrderStatus::Delivering if is_accepted => self.delivered(id),
                OrderStatus::Delivering => self.reverse(id, ReversalReason::SpRefused),
                OrderStatus::Reversing | OrderStatus::Reversed if is_accepted && !was_accepted => {
                    self.event(id, OrderEvent::LateAcceptance);
                }
                _ => {}
            }
        }
        Outcome::Done
    }
}
