//! Data retention: final rows are kept for the retention period, and rows that other provinces may refer to for thirty
//! days more. The specification does not say at which tick a row is pruned, so the model checks only that none goes
//! early, and that a pruned id is never treated as new.

use mpss_domain::base::ids::IssuedId;
use mpss_domain::fulfilment::pin_cards::card::CardState;
use mpss_domain::fulfilment::tickets::Ticket;
use mpss_domain::{LogTime, Money, Order, Refusal};

use super::orders::is_final;
use super::step::{Step, require};

/// Additional retention of payments, for refunds and reversals that are stored and forwarded, in ms.
const FORWARDING_MS: u64 = 30 * 86_400_000;

/// Validity of an unused ticket from the creation of its order, in ms.
const TICKET_LIFE_MS: u64 = 400 * 86_400_000;

impl Step<'_> {
    pub(super) fn is_past_retention(&self, since: LogTime) -> bool {
        self.now.ms_since(since) > self.before.policy().retention_ms
    }

    /// Refuses an unknown id if its row may have been pruned.
    pub(super) fn check_not_pruned(&self, issued_at: LogTime) -> Result<(), Refusal> {
        let is_pruned = self.memory.newest_pruned.is_some_and(|newest| issued_at <= newest);
        let may_be_pruned = issued_at < self.payments_prunable_before();
        let is_refused = self.found.refusal() == Some(Refusal::RequestTooOld);
        require(!(is_pruned || may_be_pruned && is_refused), Refusal::RequestTooOld)
    }

    fn payments_prunable_before(&self) -> LogTime {
        LogTime(self.prunable_before().0.saturating_sub(FORWARDING_MS))
    }

    /// A longer retention period does not bring rows back, so this time never decreases.
    pub(super) fn prunable_before(&self) -> LogTime {
        self.memory.prunable_before.max(LogTime(self.now.0.saturating_sub(self.before.policy().retention_ms)))
    }

    /// Checks the orders and payments that a tick has removed.
    pub(super) fn check_pruned_rows(&mut self) {
        self.memory.prunable_before = self.prunable_before();
        let before = self.before;
        let after = self.found.state;
        let rows = |counts: mpss_domain::RowCounts| (counts.orders, counts.payments);
        // An evicted row is missing too, and has a property of its own.
        if rows(before.row_counts()) == rows(after.row_counts()) || before.cold_policy().is_some() {
            return;
        }
        for order in before.orders().filter(|order| after.order(order.id).is_none()) {
            if !self.may_be_pruned(order) {
                self.differences.push(format!("pruned too early: {order:?}"));
            }
        }
        for payment in before.payments().filter(|payment| after.payment(payment.id).is_none()) {
            let issued_at = payment.id.issued_at();
            let has_order = payment.order.is_some_and(|order| after.order(order).is_some());
            if has_order || payment.at.max(issued_at) >= self.payments_prunable_before() {
                self.differences.push(format!("pruned too early: {payment:?}"));
            }
            self.memory.newest_pruned = self.memory.newest_pruned.max(Some(issued_at));
        }
    }

    /// Returns `true` if the order is final and old, and has no card to reveal, ticket to use or shipment in transit.
    fn may_be_pruned(&self, order: &Order) -> bool {
        let is_old = order.timeline.iter().all(|entry| entry.at < self.prunable_before());
        let cards = self.before.cards_of(order.id).unwrap_or_default();
        let has_cards = cards.iter().any(|card| matches!(card.state, CardState::Sold(_)) && card.expires >= self.today);
        let has_tickets = self.before.tickets_of(order.id).is_some_and(|tickets| tickets.contains(&Ticket::Valid))
            && self.now.ms_since(order.id.issued_at()) <= TICKET_LIFE_MS;
        let is_in_use = has_cards || has_tickets || super::shipping::receipt_due(self.before, order).is_some();
        is_final(order) && is_old && order.refund_pending == Money::ZERO && !is_in_use
    }
}
