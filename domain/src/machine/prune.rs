//! Retention: prunes final orders, payments and transfers after the policy's retention period. Their journal records
//! remain.

use crate::base::ids::{BindingId, EffectId, IssuedId};
use crate::base::table::Table;
use crate::base::time::LogTime;
use crate::cold::evict;
use crate::compliance::tills::terminals;
use crate::corporate::bill_refunds;
use crate::fulfilment::{bills, payment_codes, pin_cards, shipping, tickets};
use crate::machine::hooks::MODULE_HOOKS;
use crate::orders::Order;
use crate::orders::payment::PaymentStatus;
use crate::rails::funding::BindingStatus;
use crate::rails::upp;
use crate::state::State;
use crate::state::retention::Retention;

/// Extra retention, in ms, of rows that other provinces can still refer to, so that a refund that was stored and
/// forwarded finds its payment.
const FORWARDING_MS: u64 = 30 * 86_400_000;

/// Maximum number of rows that one tick examines per table.
const ROWS_PER_TICK_MAX: usize = 512;

/// Interval between two scans of the tables, in ms.
const SCAN_INTERVAL_MS: u64 = 60_000;

/// Examines a limited number of rows issued before `before`, starting at `cursor`, and returns the ids of those to
/// prune. Advances `cursor`, or resets it to 0 when the scan is complete.
fn scan_from<I: IssuedId, V: Clone, const LEAF: usize>(
    table: &Table<I, V, LEAF>,
    cursor: &mut u64,
    before: LogTime,
    is_expired: impl Fn(&V) -> bool,
) -> Vec<I> {
    let mut expired = Vec::new();
    let mut rows = table.iter_from(I::from_bits(*cursor)).take_while(|(id, _)| id.issued_at() < before);
    for _ in 0..ROWS_PER_TICK_MAX {
        let Some((&id, row)) = rows.next() else {
            *cursor = 0;
            return expired;
        };
        if is_expired(row) {
            expired.push(id);
        }
        *cursor = id.bits() + 1;
    }
    expired
}

/// Returns the log time at which [`prune`] next has work, if ever.
pub(crate) fn prune_due(state: &State) -> Option<LogTime> {
    let (keep, longer) = (state.policy.retention_ms, state.policy.retention_ms.saturating_add(FORWARDING_MS));
    let oldest = [
        state.orders.by_id.first().map(|(id, _)| id.issued_at().plus_ms(keep)),
        state.orders.payments.first().map(|(id, _)| id.issued_at().plus_ms(longer)),
        state.accounts.transfers.first().map(|(id, _)| id.issued_at().plus_ms(longer)),
        state.accounts.incoming.first().map(|(id, _)| id.issued_at().plus_ms(longer)),
        state.pin_cards.batches.first().map(|(_, batch)| batch.at.plus_ms(keep)),
    ];
    let rows = MODULE_HOOKS.iter().map(|capability| (capability.prune_due)(state, longer));
    let first = oldest.into_iter().chain(rows).flatten().min()?;
    Some(first.plus_ms(1).max(state.retention.due))
}

/// Prunes a limited number of rows whose retention period has passed.
pub(crate) fn prune(state: &mut State) {
    if prune_due(state).is_none_or(|due| due > state.now) {
        return;
    }
    let keep = state.policy.retention_ms;
    let orders_before = LogTime(state.now.0.saturating_sub(keep));
    let before = LogTime(orders_before.0.saturating_sub(FORWARDING_MS));
    // Raise the watermark before pruning, so that a pruned id is never treated as new.
    state.retention.pruned_before = state.retention.pruned_before.max(before);

    let mut progress = Retention { due: state.now.plus_ms(SCAN_INTERVAL_MS), ..state.retention.clone() };
    let ended_before = |at: LogTime, before: LogTime| at < before;
    let awaits_finance = |payment| state.calls_of(payment).any(|call| bill_refunds::is_unresolved(state, call));
    let orders = scan_from(&state.orders.by_id, &mut progress.orders, orders_before, |order: &Order| {
        let last = order.timeline.last().expect("a timeline is never empty").at;
        let captured = state.orders.holds.get(&order.id).is_none_or(|effect| *effect == EffectId(0));
        order.status.is_final()
            && !order.refund_pending.is_positive()
            && captured
            && !pin_cards::reservation::has_cards_to_reveal(state, order.id)
            && !tickets::issue::has_tickets_to_check(state, order)
            && !shipping::order_hooks::is_in_transit(state, order)
            && !state.has_open_dispute(order.id)
            && !awaits_finance(order.payment)
            && ended_before(last, orders_before)
    });
    let payments = scan_from(&state.orders.payments, &mut progress.payments, before, |payment| {
        let order_kept = payment.serving == state.province && payment.order.is_some_and(|id| state.order(id).is_some());
        let open = state.calls_of(payment.id).any(|call| !call.phase.is_final()) || awaits_finance(payment.id);
        // An old payment may have been put on hold only recently; it is not final.
        let held = payment.status == PaymentStatus::Reserved;
        ended_before(payment.at, before) && !order_kept && !open && !held && !state.is_disputed_elsewhere(payment)
    });
    let transfers = scan_from(&state.accounts.transfers, &mut progress.transfers, before, |transfer| {
        transfer.final_at.is_some_and(|(at, _)| ended_before(at, before))
    });
    let incoming = scan_from(&state.accounts.incoming, &mut progress.incoming, before, |transfer| {
        ended_before(transfer.at, before)
    });
    if [progress.orders, progress.payments, progress.transfers, progress.incoming] != [0; 4] {
        progress.due = state.now;
    }
    state.retention = progress;

    for id in orders {
        evict::before_pruning(state, id);
        if let Some(order) = state.orders.by_id.remove(&id) {
            bills::queries::prune_bill(state, &order);
        }
        state.orders.holds.remove(&id);
        state.orders.reservations.remove(&id);
        pin_cards::reservation::prune_cards_of(state, id);
        state.tickets.issued.remove(&id);
        state.shipping.rows.remove(&id);
        state.compliance.tills.of_order.remove(&id);
        state.lottery.draws.of_order.remove(&id);
        state.accounting.fees.applied.remove(&id);
        state.requests.prune_order(id);
    }
    for id in payments {
        if let Some(payment) = state.orders.payments.remove(&id) {
            upp::queries::prune_upp(state, &payment);
            bills::count::prune_bill_payment(state, id);
        }
        if let Some(rail_payment) = state.rails.payments.remove(&id) {
            for call in rail_payment.calls {
                state.rails.calls.remove(&call);
            }
        }
    }
    // Bindings are few, so they need no cursor.
    let ended_bindings: Vec<BindingId> = state
        .rails
        .bindings
        .iter()
        .take_while(|(id, _)| id.issued_at() < before)
        .filter(|(_, binding)| !matches!(binding.status, BindingStatus::Waiting | BindingStatus::Active(_)))
        .map(|(id, _)| *id)
        .take(ROWS_PER_TICK_MAX)
        .collect();
    for id in ended_bindings {
        state.rails.bindings.remove(&id);
    }
    for capability in MODULE_HOOKS {
        (capability.prune)(state, before, ROWS_PER_TICK_MAX);
    }
    // Sales at tills and payment codes expire faster than one page per interval.
    let next = [terminals::prune_due(state), payment_codes::issue::prune_codes_due(state)];
    if next.into_iter().flatten().any(|due| due < state.now) {
        state.retention.due = state.now;
    }
    for id in transfers {
        state.accounts.transfers.remove(&id);
    }
    for id in incoming {
        state.accounts.incoming.remove(&id);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::ids::{ProvinceId, TerminalId};
    use crate::compliance::tills::{SALE_RETENTION_MS, SaleRecord, sales};

    #[test]
    fn more_expired_sales_than_one_page_are_pruned_without_a_pause() {
        let mut state = State::new(ProvinceId::NATIONAL);
        state.now = LogTime(1_795_399_200_000);
        for number in 0..=ROWS_PER_TICK_MAX {
            let reference = number.to_string().parse().expect("a reference");
            sales::record_reference(&mut state, TerminalId::from_bits(1), reference, SaleRecord::Cancelled);
        }
        state.now = state.now.plus_ms(SALE_RETENTION_MS + 1);
        prune(&mut state);
        assert_eq!((state.compliance.tills.references.len(), prune_due(&state)), (1, Some(state.now)));
        prune(&mut state);
        assert_eq!((state.compliance.tills.references.len(), prune_due(&state)), (0, None));
    }
}
