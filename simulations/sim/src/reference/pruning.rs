//! Data retention: final rows are kept for the retention period, and rows that other provinces may refer to for thirty
//! days more. The specification does not say at which tick a row is pruned, so the model checks that none goes
//! early or stays for days longer, and that a pruned id is never treated as new.

use mpss_domain::base::ids::IssuedId;
use mpss_domain::fulfilment::pin_cards::card::CardState;
use mpss_domain::fulfilment::tickets::Ticket;
use mpss_domain::rails::call::{Call, Phase};
use mpss_domain::{LogTime, Money, Order, PaymentStatus, Refusal};

use super::orders::is_final;
use super::step::{Step, require};

/// Additional retention of payments, for refunds and reversals that are stored and forwarded, in ms.
const FORWARDING_MS: u64 = 30 * 86_400_000;

/// Time within which a row must be pruned once it can be, in ms. A row that was in use is examined once a day.
const PRUNED_WITHIN_MS: u64 = 2 * 86_400_000;

/// Number of rows after which a tick may leave the rest to the next one, which is then due at once.
const ROWS_PER_TICK: usize = 512;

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
        self.may_prune = true;
        self.memory.prunable_before = self.prunable_before();
        self.check_overdue_rows();
        let before = self.before;
        let after = self.found.state;
        let rows = |counts: mpss_domain::RowCounts| (counts.orders, counts.payments);
        // An evicted row is missing too, and has a property of its own.
        if rows(before.row_counts()) == rows(after.row_counts()) || before.cold_policy().is_some() {
            return;
        }
        for order in before.orders().filter(|order| after.order(order.id).is_none()) {
            if !self.may_be_pruned(order, self.prunable_before()) {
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

    /// Checks that no order, payment or transfer outlasts its retention period by more than [`PRUNED_WITHIN_MS`].
    fn check_overdue_rows(&mut self) {
        let after = self.found.state;
        let retention_ms = after.policy().retention_ms;
        let mut known = std::mem::take(&mut self.memory.prunable_rows);
        if std::mem::replace(&mut self.memory.retention_ms, retention_ms) != retention_ms {
            known.clear();
        }
        // An old row that was recalled waits for its eviction instead.
        if self.memory.may_park_timers || after.cold_policy().is_some() {
            return;
        }
        let end = LogTime(self.now.0.saturating_sub(retention_ms));
        let counts = self.before.row_counts();
        let is_cut_short = counts.transactions + counts.payments >= ROWS_PER_TICK
            && after.next_timer().is_some_and(|next| next <= self.now);
        for (bits, name) in self.prunable_rows(end) {
            let since = known.get(&bits).copied().unwrap_or(self.memory.prunable_before);
            if end.ms_since(since) > PRUNED_WITHIN_MS && !is_cut_short {
                self.differences.push(format!("{name} is not pruned"));
            }
            self.memory.prunable_rows.insert(bits, since);
        }
    }

    /// Returns the bits and the id of each row that is left after the tick, although nothing needs it and its retention
    /// period began before `end`.
    fn prunable_rows(&self, end: LogTime) -> Vec<(u64, String)> {
        let state = self.found.state;
        let money_end = LogTime(end.0.saturating_sub(FORWARDING_MS));
        // Reconciliation may still need a call without a certain result.
        let is_settled = |call: &Call| call.phase == Phase::Approved && state.doubt_of(call.id).is_none();
        let orders = state.orders().take_while(|order| order.id.issued_at() < end).filter(|order| {
            // The award of a bet may still be open.
            let is_in_use = state.awaits_capture(order.id)
                || state.has_open_dispute(order.id)
                || self.is_awarded(order.id)
                || !state.calls_of(order.payment).all(is_settled);
            self.may_be_pruned(order, end) && !is_in_use
        });
        let payments = state.payments().take_while(|payment| payment.id.issued_at() < money_end).filter(|payment| {
            let is_in_use = matches!(payment.status, PaymentStatus::Pending | PaymentStatus::Reserved)
                || payment.order.is_some_and(|order| state.order(order).is_some())
                || state.is_disputed_elsewhere(payment)
                || !state.calls_of(payment.id).all(|call| is_settled(call) && call.keys.at < money_end);
            payment.at < money_end && !is_in_use
        });
        let transfers = state.transfers().take_while(|transfer| transfer.id.issued_at() < money_end);
        let transfers = transfers.filter(|transfer| transfer.final_at.is_some_and(|(at, _)| at < money_end));
        let orders = orders.map(|row| (row.id.bits(), row.id.to_string()));
        let payments = payments.map(|row| (row.id.bits(), row.id.to_string()));
        orders.chain(payments).chain(transfers.map(|row| (row.id.bits(), row.id.to_string()))).collect()
    }

    /// Returns `true` if the order has been final since before `end`, and has no card to reveal, ticket to use or
    /// shipment in transit.
    fn may_be_pruned(&self, order: &Order, end: LogTime) -> bool {
        let is_old = order.timeline.iter().all(|entry| entry.at < end);
        let cards = self.before.cards_of(order.id).unwrap_or_default();
        let has_cards = cards.iter().any(|card| matches!(card.state, CardState::Sold(_)) && card.expires >= self.today);
        let has_tickets = self.before.tickets_of(order.id).is_some_and(|tickets| tickets.contains(&Ticket::Valid))
            && self.now.ms_since(order.id.issued_at()) <= TICKET_LIFE_MS;
        let is_in_use = has_cards || has_tickets || super::shipping::receipt_due(self.before, order).is_some();
        is_final(order) && is_old && order.refund_pending == Money::ZERO && !is_in_use
    }
}
