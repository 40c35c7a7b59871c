//! Data retention: final rows are kept for the retention period, and rows that other provinces may refer
//! to for thirty days more.
//!
//! The specification does not say at which tick a row is pruned. The model prunes a row that *may* be pruned when the
//! real state machine shows that it is missing, and a row that *must* be pruned at the end of a sweep. A pruned id is
//! never treated as new: any id of that age is refused as too old.

use mpss_domain::command;
use std::collections::BTreeSet;

use mpss_domain::base::ids::IssuedId;
use mpss_domain::orders::OrderEvent;
use mpss_domain::state::journal::JournalBody;
use mpss_domain::{
    Command, JournalRecord, LogTime, OrderId, OrderStatus, Outcome, PaymentId, Refusal, Reply, TransferId,
};

use super::Reference;

/// Additional retention of payments, for refunds and reversals that are stored and forwarded, in ms.
const FORWARDING_MS: u64 = 30 * 86_400_000;

/// Interval between the real state machine's scans for old rows, in ms.
const SCAN_INTERVAL_MS: u64 = 60_000;

/// Rows of each kind per scan.
const SCAN_ROWS: usize = 512;

/// The limits of what may have been pruned and what must have been.
#[derive(Debug, Clone, Default)]
pub(super) struct Pruning {
    /// Orders that became final before this time may be pruned.
    orders_before: LogTime,
    /// Payments and transfers before this time may be pruned.
    others_before: LogTime,
    /// Issue time of the newest payment or transfer that is known to be pruned.
    newest_gone: Option<LogTime>,
    /// `true` if the real state machine refused the current command as too old.
    refused_as_too_old: bool,
    sweep: Option<Sweep>,
}

/// A period in which the real state machine must scan every row that was old at its start.
#[derive(Debug, Clone)]
struct Sweep {
    began_at: LogTime,
    orders_before: LogTime,
    others_before: LogTime,
    scans: usize,
    scanned_at: LogTime,
    /// Orders pruned during this sweep. The scan may already have passed their payments.
    orders_gone: BTreeSet<OrderId>,
}

impl Pruning {
    /// Restarts the sweep, because a new policy may retain rows longer.
    pub(super) fn rules_changed(&mut self) {
        self.sweep = None;
    }
}

impl Reference {
    /// Prunes the rows that the real reply shows to be pruned, if that is permitted.
    pub(super) fn follow_pruning(&mut self, command: &Command, found: &Reply, journal: &[JournalRecord]) {
        let refused = |refusal| !found.replayed && found.outcome == Outcome::Refused(refusal);
        self.pruning.refused_as_too_old = refused(Refusal::RequestTooOld);
        match *command {
            Command::RecordPayment(command::RecordPayment { order, .. })
            | Command::AbandonPayment(command::AbandonPayment { order })
            | Command::ReverseOrder(command::ReverseOrder { order, .. })
            | Command::RefundOrder(command::RefundOrder { order, .. })
            | Command::RecordReversal(command::RecordReversal { order })
            | Command::RecordRefund(command::RecordRefund { order, .. })
            | Command::RevealCards(command::RevealCards { order, .. })
            | Command::RecordShipment(command::RecordShipment { order, .. })
            | Command::RecordReceipt(command::RecordReceipt { order, .. })
                if refused(Refusal::OrderNotFound) && self.order_may_be_gone(order) =>
            {
                self.prune_order(order);
            }
            Command::CheckTicket(command::CheckTicket { ticket, .. })
                if refused(Refusal::TicketNotFound)
                    && self.has_ticket(ticket)
                    && self.order_may_be_gone(ticket.order) =>
            {
                self.prune_order(ticket.order);
            }
            Command::LoadCards(command::LoadCards { product, batch, content, ref lines }) if !found.replayed => {
                self.follow_pruned_cards((product, batch), content, lines, &found.outcome);
            }
            Command::PlaceOrder(
                ref purchase @ command::Purchase { kind: command::PurchaseKind::Bill { ref bill, .. }, .. },
            ) if !found.replayed => {
                self.follow_pruned_bill(purchase, **bill, &found.outcome);
            }
            // A longer retention period does not bring back the reference of an order that is already pruned.
            Command::PlaceOrder(ref purchase) if purchase.reference.is_some() && !found.replayed => {
                if let Err(used @ Refusal::ReferenceUsed(Some(order))) = self.check_deal(purchase, (None, None))
                    && !refused(used)
                    && self.order_may_be_gone(order)
                {
                    self.prune_order(order);
                }
            }
            Command::RecordDeliveries(command::RecordDeliveries { ref responses }) => {
                self.settle_late_acceptances(responses, journal)
            }
            Command::Pay(ref request) if refused(Refusal::RequestTooOld) => self.payment_seems_gone(request.payment),
            Command::ReversePayment(command::ReversePayment { payment, .. }) if refused(Refusal::RequestTooOld) => {
                self.payment_seems_gone(payment)
            }
            Command::RefundPayment(command::RefundPayment { payment, .. }) if refused(Refusal::PaymentNotFound) => {
                self.payment_seems_gone(payment);
            }
            Command::CreditTransfer(command::CreditTransfer { transfer, .. })
                if refused(Refusal::RequestTooOld) && self.incoming_may_be_gone(transfer) =>
            {
                self.incoming.remove(&transfer);
                self.gone(transfer.issued_at());
            }
            Command::RecordTransferCredit(command::RecordTransferCredit { transfer, .. })
                if refused(Refusal::TransferNotFound) && self.transfer_may_be_gone(transfer) =>
            {
                self.transfers.remove(&transfer);
            }
            _ => {}
        }
    }

    /// The first late acceptance of a reversed order leaves a record, unless the order is pruned.
    fn settle_late_acceptances(&mut self, responses: &[(OrderId, bool)], journal: &[JournalRecord]) {
        for &(id, accepted) in responses {
            if !accepted || !self.order_may_be_gone(id) || !self.orders[&id].may_be_accepted_late() {
                continue;
            }
            let line = JournalBody::OrderMoved { order: id, event: OrderEvent::LateAcceptance };
            if journal.iter().all(|record| record.body != line) {
                self.prune_order(id);
            }
        }
    }

    fn payment_seems_gone(&mut self, id: PaymentId) {
        if self.payment_may_be_gone(id) {
            self.payments.remove(&id);
            self.gone(id.issued_at());
        }
    }

    pub(super) fn prune_order(&mut self, id: OrderId) {
        self.orders.remove(&id);
        self.in_transit.remove(&id);
        self.replies.prune_order(id);
        self.prune_cards_of(id);
        if let Some(sweep) = &mut self.pruning.sweep {
            sweep.orders_gone.insert(id);
        }
    }

    fn gone(&mut self, issued_at: LogTime) {
        self.pruning.newest_gone = self.pruning.newest_gone.max(Some(issued_at));
    }

    /// Refuses an id that is too old to tell a repetition from a first request: older than the retention period, or
    /// than a pruned row. For an id that may have been pruned, the real state machine decides.
    pub(super) fn check_age(&self, issued_at: LogTime) -> Result<(), Refusal> {
        let Pruning { newest_gone, others_before, refused_as_too_old, .. } = self.pruning;
        let too_old = issued_at.0.saturating_add(self.policy.retention_ms) < self.now.0
            || newest_gone.is_some_and(|gone| issued_at <= gone)
            || (issued_at < others_before && refused_as_too_old);
        if too_old { Err(Refusal::RequestTooOld) } else { Ok(()) }
    }

    /// Refuses an unknown id if its row may have been pruned.
    pub(super) fn check_not_pruned(&self, issued_at: LogTime) -> Result<(), Refusal> {
        let Pruning { newest_gone, others_before, refused_as_too_old, .. } = self.pruning;
        let may_be_gone =
            newest_gone.is_some_and(|gone| issued_at <= gone) || (issued_at < others_before && refused_as_too_old);
        if may_be_gone { Err(Refusal::RequestTooOld) } else { Ok(()) }
    }

    /// Returns `true` if an id is older than the retention period.
    pub(super) fn is_past_retention(&self, issued_at: LogTime) -> bool {
        self.check_age(issued_at).is_err()
    }

    /// Returns `true` if the order became final before `before`, has nothing pending, and has no cards to reveal or
    /// tickets to use at `now`.
    fn order_ended_before(&self, id: OrderId, before: LogTime, now: LogTime) -> bool {
        let Some(order) = self.orders.get(&id) else { return false };
        let last = order.timeline.iter().map(|entry| entry.at).max().unwrap_or_default();
        let ended = !matches!(order.status(), OrderStatus::Paying | OrderStatus::Delivering | OrderStatus::Reversing);
        let old = ended && order.pending_refunds().next().is_none() && last < before && id.issued_at() < before;
        old && !self.has_cards_to_reveal(id, now) && !order.has_tickets_to_check(now) && !order.is_in_transit()
    }

    /// Returns `true` if the result of a batch may be pruned.
    pub(super) fn batch_may_be_gone(&self, loaded_at: LogTime) -> bool {
        loaded_at < self.pruning.orders_before
    }

    pub(super) fn order_may_be_gone(&self, id: OrderId) -> bool {
        self.order_ended_before(id, self.pruning.orders_before, self.now)
    }

    /// The payment of a local order is kept as long as the order.
    pub(super) fn payment_may_be_gone(&self, id: PaymentId) -> bool {
        let before = self.pruning.others_before;
        let Some(payment) = self.payments.get(&id) else { return false };
        let order = payment.order.filter(|order| payment.serving == self.province && self.orders.contains_key(order));
        payment.at < before && id.issued_at() < before && order.is_none_or(|order| self.order_may_be_gone(order))
    }

    pub(super) fn transfer_may_be_gone(&self, id: TransferId) -> bool {
        let before = self.pruning.others_before;
        let final_at = self.transfers.get(&id).and_then(|row| row.final_at);
        final_at.is_some_and(|(at, _)| at < before) && id.issued_at() < before
    }

    pub(super) fn incoming_may_be_gone(&self, id: TransferId) -> bool {
        let before = self.pruning.others_before;
        self.incoming.get(&id).is_some_and(|row| row.at < before) && id.issued_at() < before
    }

    /// Allows a tick to prune all rows that are old enough.
    pub(super) fn advance_pruning(&mut self) {
        let orders_before = LogTime(self.now.0.saturating_sub(self.policy.retention_ms));
        let others_before = LogTime(orders_before.0.saturating_sub(FORWARDING_MS));
        let rows = self.orders.len().max(self.payments.len()).max(self.transfers.len()).max(self.incoming.len());
        let now = self.now;
        let known = &mut self.pruning;
        known.orders_before = known.orders_before.max(orders_before);
        known.others_before = known.others_before.max(others_before);
        let begins = || Sweep {
            began_at: now,
            orders_before,
            others_before,
            scans: 0,
            scanned_at: now,
            orders_gone: BTreeSet::new(),
        };
        let sweep = known.sweep.get_or_insert_with(begins);
        if now.0 > sweep.scanned_at.0 + SCAN_INTERVAL_MS {
            (sweep.scans, sweep.scanned_at) = (sweep.scans + 1, now);
        }
        // A row may become old just after a scan has passed it, so allow two scans.
        if sweep.scans > 2 * (rows / SCAN_ROWS + 1)
            && let Some(over) = known.sweep.take()
        {
            self.end_sweep(&over);
        }
    }

    fn end_sweep(&mut self, sweep: &Sweep) {
        let before = sweep.others_before;
        let payments = self.payments.iter().filter(|(id, payment)| {
            // The payment of a local order is pruned after its order.
            let of_ours = payment.order.filter(|_| payment.serving == self.province);
            let order_went = |order| !self.orders.contains_key(&order) && !sweep.orders_gone.contains(&order);
            payment.at < before && id.issued_at() < before && of_ours.is_none_or(order_went)
        });
        for id in payments.map(|(id, _)| *id).collect::<Vec<_>>() {
            self.payments.remove(&id);
            self.gone(id.issued_at());
        }
        let transfers = self
            .transfers
            .iter()
            .filter(|(id, row)| row.final_at.is_some_and(|(at, _)| at < before) && id.issued_at() < before);
        for id in transfers.map(|(id, _)| *id).collect::<Vec<_>>() {
            self.transfers.remove(&id);
        }
        let incoming = self.incoming.iter().filter(|(id, row)| row.at < before && id.issued_at() < before);
        for id in incoming.map(|(id, _)| *id).collect::<Vec<_>>() {
            self.incoming.remove(&id);
            self.gone(id.issued_at());
        }
        let orders = self.orders.keys().filter(|id| self.order_ended_before(**id, sweep.orders_before, sweep.began_at));
        for id in orders.copied().collect::<Vec<_>>() {
            self.prune_order(id);
        }
    }
}
