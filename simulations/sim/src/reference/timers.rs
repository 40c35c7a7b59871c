//! Timers: accounts unfreeze, orders without a response are reversed (source §5.2, §5.3), cards expire.

use mpss_domain::orders::{OrderEvent, ReversalReason};
use mpss_domain::{AccountId, AccountStatus, LogTime, OrderId, OrderStatus, Outcome};

use super::Reference;

/// Maximum number of timers per tick.
const DUE_PER_TICK_MAX: usize = 1_024;

/// Kinds of timer. Simultaneous timers fire in this order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum TimerKind {
    DeliveryDeadline(OrderId),
    PaymentTimeout(OrderId),
    Unfreeze(AccountId),
    CardExpiry(u64),
    Receipt(OrderId),
}

impl Reference {
    /// Fires the due timers, oldest first.
    pub(super) fn tick(&mut self) -> Outcome {
        let mut due: Vec<_> = self.deadlines().filter(|(at, _)| *at <= self.now).collect();
        due.sort_unstable();
        for (at, what) in due.into_iter().take(DUE_PER_TICK_MAX) {
            if !self.has_capacity() {
                break;
            }
            match what {
                TimerKind::DeliveryDeadline(order) => self.reverse(order, ReversalReason::DeliveryTimedOut),
                TimerKind::PaymentTimeout(order) => self.reverse(order, ReversalReason::PaymentUnknown),
                TimerKind::Unfreeze(account) => self.unfreeze(account),
                TimerKind::CardExpiry(card) => self.expire_card(card, at),
                TimerKind::Receipt(order) => self.event(order, OrderEvent::Received),
            }
        }
        self.advance_pruning();
        Outcome::Done
    }

    /// Returns all deadlines, unordered.
    pub(super) fn deadlines(&self) -> impl Iterator<Item = (LogTime, TimerKind)> {
        let orders = self.waiting.iter().filter_map(|id| {
            let order = &self.orders[id];
            let what = match order.status() {
                OrderStatus::Paying => TimerKind::PaymentTimeout(*id),
                OrderStatus::Delivering => TimerKind::DeliveryDeadline(*id),
                _ => return None,
            };
            Some((order.deadline()?, what))
        });
        let accounts = self.frozen.iter().filter_map(|id| match self.wallets[id].status {
            AccountStatus::Frozen { until } => Some((until?, TimerKind::Unfreeze(*id))),
            _ => None,
        });
        let cards = self.vault.ends().map(|(at, card)| (at, TimerKind::CardExpiry(card)));
        let product =
            self.in_transit.iter().filter_map(|id| Some((self.orders[id].receipt_due()?, TimerKind::Receipt(*id))));
        orders.chain(accounts).chain(cards).chain(product)
    }
}
