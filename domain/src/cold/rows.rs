//! The rows that are evicted and recalled together: an order with its payment, or the payment of another province's
//! order. Their key is the bits of that order's or payment's id.

use serde::{Deserialize, Serialize};

use super::keys::time_of;
use super::{Sales, pins};
use crate::accounting::cdrs::ProductDetails;
use crate::accounting::fees::AppliedFee;
use crate::base::encoding;
use crate::base::ids::{ApprovalId, EffectId, IssuedId, OrderId, PaymentId};
use crate::base::money::Money;
use crate::base::table::Table;
use crate::base::time::{BusinessDay, LogTime};
use crate::fulfilment::bills::{Bill, BillPayment};
use crate::fulfilment::lottery::Draw;
use crate::fulfilment::lottery::awards::PrizeStatus;
use crate::fulfilment::shipping::Shipment;
use crate::fulfilment::tickets::{self, Ticket};
use crate::orders::payment::{Payment, PaymentStatus};
use crate::orders::{Order, OrderStatus};
use crate::rails::call::{Call, Phase};
use crate::rails::funding::RailPayment;
use crate::staff::Approval;
use crate::state::State;
use crate::state::requests::StoredReply;

/// Number of days for which the totals of evicted orders are kept.
pub(super) const SALES_DAYS: u32 = 31;

/// The order id and the payment id that a key stands for.
#[derive(Clone, Copy)]
struct Ids {
    order: OrderId,
    payment: PaymentId,
}

impl Ids {
    fn of(state: &State, key: u64) -> Self {
        let order = OrderId::from_bits(key);
        // A payment's id is issued right after its order's.
        let is_local = order.province() == Some(state.province);
        Self { order, payment: PaymentId::from_bits(key.wrapping_add(is_local.into())) }
    }
}

/// Whether a row is removed from memory when it is written to the journal.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Row {
    Leaves,
    Stays,
}

impl Row {
    fn of<K: Ord + Copy, V: Clone, const LEAF: usize>(self, table: &mut Table<K, V, LEAF>, key: &K) -> Option<V> {
        if self == Self::Leaves { table.remove(key) } else { table.get(key).cloned() }
    }
}

macro_rules! evicted_rows {
    ($($name:ident($row:ty) by $id:ident in $($table:ident).+ $(, $stays:ident)?;)*) => {
        /// One evicted table row. Variants are encoded by position: add new ones at the end.
        #[derive(Debug, Serialize, Deserialize)]
        pub(crate) enum EvictedRow {
            /// A pointer stored under a call's id: the key of its payment, and the call's serial.
            CallPointer(u64, u64),
            Call(Call),
            ResponseDay(u64, BusinessDay),
            Reply(u128, StoredReply),
            Approval(ApprovalId, Approval),
            $($name($row),)*
        }

        fn gather_by_id(state: &mut State, ids: Ids, mode: Row, to: &mut impl FnMut(EvictedRow)) {
            $(if let Some(row) = evicted_rows!(@mode mode $($stays)?).of(&mut state.$($table).+, &ids.$id) {
                to(EvictedRow::$name(row));
            })*
        }

        fn put(state: &mut State, ids: Ids, evicted: EvictedRow) {
            match evicted {
                EvictedRow::CallPointer(key, serial) => drop(state.cold.call_pointers.insert(ids.order.bits(), (key, serial))),
                EvictedRow::Call(call) => drop(state.rails.calls.insert(call.id, call)),
                EvictedRow::ResponseDay(bits, day) => drop(state.accounting.clearing.response_days.insert(bits, day)),
                EvictedRow::Reply(key, reply) => drop(state.requests.by_order.insert((ids.order, key), reply)),
                EvictedRow::Approval(id, row) => drop(state.staff.approvals.insert((ids.order, id), row)),
                $(EvictedRow::$name(row) => drop(state.$($table).+.insert(ids.$id, row)),)*
            }
        }
    };
    (@mode $mode:ident stays) => { Row::Stays };
    (@mode $mode:ident) => { $mode };
}

// Every table with a row per order or payment. Rows marked `stays` also remain in memory, because a rule scans them.
evicted_rows! {
    Order(Order) by order in orders.by_id;
    Payment(Payment) by payment in orders.payments;
    RailPayment(RailPayment) by payment in rails.payments;
    Hold(EffectId) by order in orders.holds;
    Reservation(()) by order in orders.reservations;
    AppliedFee(AppliedFee) by order in accounting.fees.applied;
    ProductDetails(ProductDetails) by payment in accounting.cdrs.product_details;
    Tickets(Vec<Ticket>) by order in tickets.issued;
    Shipment(Shipment) by order in shipping.rows;
    BillPayment(BillPayment) by payment in bills.allowances.payments;
    Bill(Bill) by order in bills.of_order;
    Draw(Draw) by order in lottery.draws.of_order, stays;
    Terminal(crate::base::ids::TerminalId) by order in compliance.tills.of_order;
}

pub(super) fn append(evicted: &EvictedRow, to: &mut Vec<u8>) {
    encoding::encode_onto(evicted, to);
}

/// Appends the encoded rows of `key` to `to`. The store covers all calls up to the key `passed`, or will by the time
/// this row is in it.
pub(super) fn write(state: &mut State, key: u64, mode: Row, passed: u64, to: &mut Vec<u8>) {
    let ids = Ids::of(state, key);
    let mut calls = Vec::new();
    let mut events = Vec::new();
    let mut sales = None;
    let mut bill = None;
    gather_by_id(state, ids, mode, &mut |evicted| {
        append(&evicted, to);
        match evicted {
            EvictedRow::Order(order) => {
                sales = Some((order.sp, sales_of(&order)));
                events.push(order.payment.bits());
            }
            EvictedRow::RailPayment(row) => calls = row.calls,
            EvictedRow::Bill(row) => bill = Some(row.number),
            EvictedRow::Payment(row) if row.id.bits() == key => {
                let refunds = row.refunds.iter().map(|(id, _)| id.bits());
                events.extend(refunds.chain(row.reversal.map(IssuedId::bits)).chain([key]));
            }
            _ => {}
        }
    });
    for id in calls {
        let Some(call) = mode.of(&mut state.rails.calls, &id) else { continue };
        if mode == Row::Leaves && id.bits() > passed {
            state.cold.call_pointers.insert(id.bits(), (key, call.keys.serial));
        }
        append(&EvictedRow::Call(call), to);
    }
    for bits in events {
        if let Some(day) = mode.of(&mut state.accounting.clearing.response_days, &bits) {
            append(&EvictedRow::ResponseDay(bits, day), to);
        }
    }
    for (request, response) in of_order(&mut state.requests.by_order, (ids.order, 0), mode) {
        append(&EvictedRow::Reply(request, response), to);
    }
    for (approval, row) in of_order(&mut state.staff.approvals, (ids.order, ApprovalId::from_bits(0)), mode) {
        append(&EvictedRow::Approval(approval, row), to);
    }
    if mode == Row::Leaves {
        state.cold.pins.remove(&key);
        if let Some((sp, one)) = sales {
            let sum = state.cold.sales.get_or_insert_with((time_of(key).business_day(), sp), Sales::default);
            (sum.orders, sum.sold) = (sum.orders + one.orders, sum.sold + one.sold);
            if let Some(number) = bill.filter(|number| state.bill_payer(sp, *number) == Some(ids.order)) {
                state.cold.paid_bills.insert(ids.order, (sp, number));
            }
        }
    }
}

/// Returns all rows of one order from a table keyed by order and sub-key, starting at the lowest key `first`.
fn of_order<K: Ord + Copy, V: Clone, const LEAF: usize>(
    table: &mut Table<(OrderId, K), V, LEAF>,
    first: (OrderId, K),
    mode: Row,
) -> Vec<(K, V)> {
    if table.is_empty() {
        return Vec::new();
    }
    let keys: Vec<_> = table.iter_from(first).map(|(key, _)| *key).take_while(|key| key.0 == first.0).collect();
    keys.into_iter().filter_map(|key| Some((key.1, mode.of(table, &key)?))).collect()
}

/// Restores the rows that [`write`] encoded. Returns `false` if there was at most a pointer.
///
/// # Panics
/// If `bytes` was not written by `write`, which the digest check rules out.
pub(super) fn restore(state: &mut State, key: u64, mut bytes: &[u8]) -> bool {
    let (ids, mut has_rows) = (Ids::of(state, key), false);
    state.cold.paid_bills.remove(&ids.order);
    while !bytes.is_empty() {
        let (evicted, read) = encoding::decode_prefix(bytes).expect("the encoding of evicted rows is stable");
        bytes = &bytes[read..];
        has_rows |= !matches!(evicted, EvictedRow::CallPointer(..));
        if let EvictedRow::Order(order) = &evicted
            && let Some(sum) = state.cold.sales.get_mut(&(time_of(key).business_day(), order.sp))
        {
            (sum.orders, sum.sold) = (sum.orders.saturating_sub(1), sum.sold - sales_of(order).sold);
        }
        put(state, ids, evicted);
    }
    has_rows
}

pub(super) fn sales_of(order: &Order) -> Sales {
    let is_sold = matches!(order.status, OrderStatus::Delivered | OrderStatus::PartlyRefunded);
    Sales { orders: 1, sold: if is_sold { order.amount - order.refunded } else { Money::ZERO } }
}

/// The eviction status of the rows of a key.
#[derive(Debug, PartialEq)]
pub(super) enum EvictionStatus {
    /// No rows are in memory.
    Absent,
    /// The rows can still change without a command that refers to them.
    InUse,
    /// The rows are final and can be evicted.
    Final,
}

/// Returns the eviction status of `key`. Rows that changed after `since` count as in use.
pub(super) fn eviction_status(state: &State, key: u64, since: LogTime) -> EvictionStatus {
    let ids = Ids::of(state, key);
    let is_local = ids.payment.bits() != key;
    let (order, payment) = (is_local.then(|| state.order(ids.order)).flatten(), state.payment(ids.payment));
    let is_final = match (order, payment) {
        (Some(order), _) if order.payment != ids.payment || !order_is_final(state, order, since) => false,
        (Some(_), None) => true,
        // A UPP payment, which is looked up by the UPP's own numbers, or a payment whose order was pruned.
        (None, _) if is_local => return EvictionStatus::Absent,
        (_, Some(payment)) => payment_is_final(state, payment, since),
        (None, None) if state.confirmation(ids.payment).is_some() => false,
        (None, None) => return EvictionStatus::Absent,
    };
    if is_final && !pins::holds(state, key) { EvictionStatus::Final } else { EvictionStatus::InUse }
}

fn order_is_final(state: &State, order: &Order, since: LogTime) -> bool {
    let award_is_final = state.award_of(order.id).is_none_or(|award| {
        let is_final = |status| matches!(status, PrizeStatus::Paid(_) | PrizeStatus::Refused(_));
        award.status.is_final() && state.prize(award.id).is_none_or(|prize| is_final(prize.status))
    });
    order.status.is_final()
        && order.timeline.last().is_some_and(|last| last.at <= since)
        && !order.refund_pending.is_positive()
        && state.orders.holds.get(&order.id).is_none_or(|effect| *effect == EffectId(0))
        && state.pin_cards.assigned.get(&order.id).is_none()
        && !tickets::issue::has_tickets_to_check(state, order)
        // The journal is immutable, so wait until the recipient's address is erased on receipt.
        && state.shipment_of(order.id).is_none_or(|row| row.to.is_none())
        && award_is_final
        && !state.has_open_dispute(order.id)
}

fn payment_is_final(state: &State, payment: &Payment, since: LogTime) -> bool {
    // A call with an uncertain result may still get a response, or appear in a reconciliation file.
    let has_ended = |call: &Call| {
        matches!(call.phase, Phase::Approved | Phase::Declined(_) | Phase::NotDone) && call.id.issued_at() <= since
    };
    !matches!(payment.status, PaymentStatus::Reserved | PaymentStatus::Pending | PaymentStatus::Reversing)
        && payment.at <= since
        && state.calls_of(payment.id).all(has_ended)
        && !state.is_disputed_elsewhere(payment)
}
