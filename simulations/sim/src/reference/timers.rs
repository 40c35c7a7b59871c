//! Timers (source §5.2, §5.3). The model derives each deadline from the rows, and does not read the state's timers.

use std::collections::BTreeSet;

use mpss_domain::fulfilment::lottery::awards::PrizeStatus;
use mpss_domain::fulfilment::pin_cards::card::{CardNumber, CardState};
use mpss_domain::orders::{OrderEvent, ReversalReason};
use mpss_domain::{
    AccountId, AccountStatus, AwardId, LogTime, OrderId, OrderStatus, Outcome, PaymentId, PaymentStatus, ProductId,
    Refusal, State,
};

use super::days::first_moment;
use super::memory::Memory;
use super::shipping::receipt_due;
use super::step::{Extent, Step};

/// Kinds of timer. Simultaneous timers fire in this order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Timer {
    Delivery(OrderId),
    Payment(OrderId),
    Unfreeze(AccountId),
    Hold(PaymentId),
    Prize(AwardId),
    Card(ProductId, CardNumber),
    Receipt(OrderId),
    Confirmation(PaymentId),
    Reservation(OrderId),
}

/// Returns the deadlines up to `end`, in the order in which they fire.
fn deadlines(state: &State, memory: &Memory, end: LogTime) -> BTreeSet<(LogTime, Timer)> {
    let orders = state.orders().filter_map(|order| {
        let timer = match order.status {
            OrderStatus::Delivering => Timer::Delivery(order.id),
            // A local confirmation has a deadline of its own.
            OrderStatus::AwaitingConfirmation if order.home == state.province() => return None,
            OrderStatus::Paying | OrderStatus::AwaitingConfirmation => Timer::Payment(order.id),
            OrderStatus::Reserved => Timer::Reservation(order.id),
            _ => return Some((receipt_due(state, order)?, Timer::Receipt(order.id))),
        };
        Some((order.wait_deadline, timer))
    });
    let accounts = state.accounts().filter_map(|account| match account.status {
        AccountStatus::Frozen { until } => Some((until?, Timer::Unfreeze(account.id))),
        _ => None,
    });
    let is_held = |id| state.payment(id).is_some_and(|payment| payment.status == PaymentStatus::Reserved);
    let holds = memory.hold_deadlines.iter().filter(|(id, due)| **due <= end && is_held(**id));
    let prizes = state.prizes().filter(|prize| prize.status == PrizeStatus::Waiting);
    let cards = state.cards().filter(|card| card.state == CardState::InStock);
    orders
        .chain(accounts)
        .chain(holds.map(|(id, due)| (*due, Timer::Hold(*id))))
        .chain(prizes.map(|prize| (prize.next_at, Timer::Prize(prize.id))))
        .chain(cards.map(|card| (first_moment(card.expires.next()), Timer::Card(card.product, card.number))))
        .chain(state.confirmations().map(|row| (row.until, Timer::Confirmation(row.payment))))
        .filter(|(due, _)| *due <= end)
        .collect()
}

/// Describes the earliest deadline if the state has no timer by then.
pub(super) fn check_earliest(state: &State, memory: &Memory) -> Option<String> {
    let next = state.next_timer().unwrap_or(LogTime(u64::MAX));
    let (due, timer) = deadlines(state, memory, next).into_iter().next().filter(|_| !memory.may_park_timers)?;
    (due < next).then(|| format!("{timer:?} is due at {due}, but the first timer at {:?}", state.next_timer()))
}

impl Step<'_> {
    /// Fires the due timers, oldest first. Timers outside the model may start refunds between them.
    pub(super) fn tick(&mut self) -> Result<Outcome, Refusal> {
        self.limit_to(Extent::Trade);
        if self.has_captured_unknown_hold() {
            return self.skip("holds from before a restore");
        }
        let mut due = deadlines(self.before, self.memory, self.now);
        // One tick fires a limited number of timers.
        let is_cut_short = self.found.state.next_timer().is_some_and(|next| next <= self.now);
        if !due.is_empty() && (is_cut_short || self.memory.may_park_timers) {
            let first_unfired = self.found.state.next_timer().filter(|_| !self.memory.may_park_timers);
            let left = deadlines(self.found.state, self.memory, self.now);
            let count = due.len();
            due.retain(|timer| !left.contains(timer) || first_unfired.is_some_and(|first| timer.0 < first));
            if due.len() < count {
                self.omit("timers that a tick has left for later");
            }
        }
        while let Some((at, timer)) = due.pop_first() {
            self.follow_returns();
            self.fire(at, timer);
            let woken = self.rows.prizes.values().filter(|prize| prize.next_at == self.now);
            due.extend(woken.map(|prize| (prize.next_at, Timer::Prize(prize.id))));
        }
        self.follow_returns();
        while self.follow_prize() {
            self.omit("the time of a prize's next attempt");
            self.follow_returns();
        }
        self.check_pruned_rows();
        Ok(Outcome::Done)
    }

    fn follow_returns(&mut self) {
        while self.follow_return() {
            self.omit("the decision of a dispute, a held refund or a cancelled draw");
        }
    }

    fn has_captured_unknown_hold(&self) -> bool {
        let mut unknown = self
            .before
            .payments()
            .filter(|row| row.status == PaymentStatus::Reserved && !self.memory.hold_deadlines.contains_key(&row.id));
        self.memory.has_gaps && unknown.any(|row| self.found.state.payment(row.id) != Some(row))
    }

    /// Fires a timer, unless an earlier one of this tick has made it obsolete.
    fn fire(&mut self, at: LogTime, timer: Timer) {
        let reason = match timer {
            Timer::Delivery(_) => ReversalReason::DeliveryTimedOut,
            Timer::Reservation(_) => ReversalReason::ReservationExpired,
            _ => ReversalReason::PaymentUnknown,
        };
        match timer {
            Timer::Delivery(id) | Timer::Payment(id) | Timer::Reservation(id) => {
                if self.order_mut(id).wait_deadline == at {
                    self.reverse(id, reason);
                }
            }
            Timer::Unfreeze(id) => self.unfreeze(id),
            Timer::Hold(id) => {
                let amount = self.payment_mut(id).amount;
                self.capture(id, amount);
            }
            Timer::Prize(id) if self.prize_mut(id).next_at == at => self.retry_prize(id),
            Timer::Card(product, number) => self.card_mut((product, number)).state = CardState::Expired,
            Timer::Receipt(id) if self.order_mut(id).status != OrderStatus::Refunded => {
                self.event(id, OrderEvent::Received);
            }
            Timer::Confirmation(id) if self.payment(id).is_none() => {
                let open = self.before.confirmation(id);
                open.into_iter().for_each(|row| self.decline_confirmation(row, Refusal::ConfirmationExpired));
            }
            Timer::Prize(_) | Timer::Receipt(_) | Timer::Confirmation(_) => {}
        }
    }
}
