//! Incremental eviction at the end of each log entry. The work is proportional to the rows that the entry can have
//! added, so a backlog never delays an entry.

use super::keys::{self, first_key_at, is_pruned, time_of};
use super::rows::{self, EvictedRow, EvictionStatus, Row, SALES_DAYS};
use super::store::{BLOCK_ROWS, Block, Digest};
use super::{ColdPolicy, ColdRecord, ColdStoreKind, pins};
use crate::base::ids::{CallId, IssuedId, OrderId};
use crate::base::table::Table;
use crate::base::time::{BusinessDay, LogTime};
use crate::state::State;
use crate::state::journal::JournalBody;
use crate::state::outcome::Outcome;

/// Additional blocks per store that an entry with a tick may evict.
const TICK_BLOCKS: usize = 16;

/// Maximum interval between two reviews of rows that are in use, in ms.
const REVIEW_MAX_MS: u64 = 7 * 86_400_000;

/// Returns the age at which a partial block is evicted: it waits a quarter longer for more rows.
const fn overdue_ms(age_ms: u64) -> u64 {
    age_ms.saturating_add(age_ms / 4)
}

pub(crate) fn set_policy(state: &mut State, policy: &ColdPolicy) -> Outcome {
    state.entry.digest.feed(policy);
    if state.cold.policy.replace(*policy).is_none() {
        state.cold.since = state.index;
        pins::begin(state);
    }
    Outcome::Done
}

fn record(state: &mut State, records: impl IntoIterator<Item = ColdRecord>) {
    for record in records {
        state.entry.record(None, JournalBody::Cold(Box::new(record)));
    }
}

fn order_age_ms(state: &State, policy: ColdPolicy) -> u64 {
    policy.age_ms(state.orders.by_id.len().max(state.orders.payments.len()))
}

/// Returns, for each table, up to `limit` keys that follow the last evicted key.
fn next_keys(state: &State, limit: usize) -> [Vec<u64>; 5] {
    fn of<K: Ord + Copy, V: Clone, const LEAF: usize>(
        table: &Table<K, V, LEAF>,
        (from, limit): (K, usize),
        bits: fn(K) -> u64,
    ) -> Vec<u64> {
        table.iter_from(from).take(limit).map(|(key, _)| bits(*key)).collect()
    }
    let from = state.cold.orders.last_key + 1;
    [
        of(&state.orders.by_id, (IssuedId::from_bits(from), limit), IssuedId::bits),
        of(&state.orders.payments, (IssuedId::from_bits(from), limit), IssuedId::bits),
        of(&state.orders.confirmations.rows, (IssuedId::from_bits(from), limit), IssuedId::bits),
        of(&state.rails.calls, (IssuedId::from_bits(from), limit), IssuedId::bits),
        of(&state.cold.call_pointers, (from, limit), |key| key),
    ]
}

fn oldest(state: &State) -> Option<LogTime> {
    next_keys(state, 1).into_iter().flatten().min().map(time_of)
}

/// Returns the log time at which an idle province needs a log entry to evict rows.
pub(crate) fn next_due(state: &State) -> Option<LogTime> {
    let (policy, cold) = (state.cold.policy?, &state.cold);
    let orders = oldest(state).map(|at| at.plus_ms(overdue_ms(order_age_ms(state, policy))));
    let replies = cold.replies.oldest().map(|at| at.plus_ms(overdue_ms(policy.age_ms(cold.replies.len()))));
    let review = cold.reviews.first().map(|((due, _), ())| *due);
    [orders, replies, review].into_iter().flatten().min()
}

/// Evicts the rows that are due after an entry with `commands` commands; `ticks` is set if one of them is a tick.
pub(crate) fn end_entry(state: &mut State, commands: usize, ticks: bool) {
    let Some(policy) = state.cold.policy.filter(|_| !state.entry.is_full()) else { return };
    let blocks = 1 + 2 * commands / BLOCK_ROWS + if ticks { TICK_BLOCKS } else { 0 };
    let (now, records) = (state.now, state.entry.journal.len());
    let ago = |ms: u64| LogTime(now.0.saturating_sub(ms));

    let age_ms = order_age_ms(state, policy);
    for _ in 0..blocks {
        let Some(oldest) = oldest(state).filter(|oldest| *oldest <= ago(age_ms)) else { break };
        if !evict_block(state, policy, ago(age_ms), oldest <= ago(overdue_ms(age_ms))) {
            break;
        }
    }
    review(state, policy, (blocks * BLOCK_ROWS).min(TICK_BLOCKS * BLOCK_ROWS));
    let age_ms = policy.age_ms(state.cold.replies.len());
    for _ in 0..blocks {
        let overdue = state.cold.replies.oldest().is_some_and(|oldest| oldest <= ago(overdue_ms(age_ms)));
        let evicted = state.cold.replies.evict(ago(age_ms), overdue, (now, state.policy.duplicate_window_ms));
        if evicted.is_empty() {
            break;
        }
        record(state, evicted);
    }
    if state.entry.journal.len() > records {
        state.entry.digest.feed(&state.entry.journal[records..]);
    }
}

/// Evicts the next block of keys issued no later than `since`; a partial block only if `overdue`. Returns `true` if a
/// block was written.
fn evict_block(state: &mut State, policy: ColdPolicy, since: LogTime, overdue: bool) -> bool {
    // A block must not cover ids that are yet to be issued.
    let next_id: OrderId = state.ids.clone().issue(state.now, state.province);
    let due = first_key_at(since.plus_ms(1)).min(next_id.bits()).saturating_sub(1);
    let mut next = next_keys(state, BLOCK_ROWS);
    let full = next.iter().filter_map(|keys| keys.get(BLOCK_ROWS - 1).copied()).filter(|last| *last <= due).min();
    let Some(last) = full.or_else(|| next.iter().flatten().copied().filter(|key| *key <= due && overdue).max()) else {
        return false;
    };
    // Payments of this province's orders are evicted under their order's key.
    next[1].retain(|key| keys::key_of_payment(state, IssuedId::from_bits(*key)) == *key);
    let mut keys: Vec<u64> = next.into_iter().flatten().filter(|key| *key <= last).collect();
    keys.sort_unstable();
    keys.dedup();

    let mut block = Block { last, ends: Vec::with_capacity(keys.len()), bytes: Vec::with_capacity(256 * BLOCK_ROWS) };
    let mut serials = Vec::new();
    for key in keys {
        if let Some((payment, serial)) = keys::call_pointer(state, CallId::from_bits(key)) {
            state.cold.call_pointers.remove(&key);
            rows::append(&EvictedRow::CallPointer(payment, serial), &mut block.bytes);
            block.end_row(key);
            serials.push((serial, payment));
        } else if state.cold.resident.get(&key).is_none_or(|until| *until <= state.now)
            && can_evict(state, policy, key, since)
        {
            rows::write(state, key, Row::Leaves, key, &mut block.bytes);
            block.end_row(key);
        }
    }
    let evicted = state.cold.orders.put(ColdStoreKind::Orders, block, state.now);
    record(state, evicted.into_iter().chain((!serials.is_empty()).then_some(ColdRecord::Serials(serials))));
    true
}

/// Returns `true` if the rows of `key` are final and can be evicted. Schedules the next review if they are in use.
fn can_evict(state: &mut State, policy: ColdPolicy, key: u64, since: LogTime) -> bool {
    if let Some(until) = state.cold.resident.remove(&key) {
        state.cold.reviews.remove(&(until, key));
    }
    // Rows that could never be recalled stay in memory until they are pruned.
    let status = if is_pruned(state, key) { EvictionStatus::Absent } else { rows::eviction_status(state, key, since) };
    if status == EvictionStatus::InUse {
        let delay_ms = (state.now.ms_since(time_of(key)) / 4).min(REVIEW_MAX_MS).max(order_age_ms(state, policy));
        state.cold.keep_resident(key, state.now.plus_ms(delay_ms.max(1)));
    }
    status == EvictionStatus::Final
}

/// Re-examines up to `limit` keys that were kept in memory because they were in use or recently referenced.
fn review(state: &mut State, policy: ColdPolicy, limit: usize) {
    let since = LogTime(state.now.0.saturating_sub(policy.stay_ms()));
    for _ in 0..limit {
        let Some((&(due, key), ())) = state.cold.reviews.first().filter(|((due, _), ())| *due <= state.now) else {
            break;
        };
        if key > state.cold.orders.last_key {
            state.cold.reviews.remove(&(due, key));
            state.cold.resident.remove(&key);
            continue;
        }
        state.cold.call_pointers.remove(&key);
        if can_evict(state, policy, key, since) {
            let digest = write_late(state, key, Row::Leaves);
            state.cold.late.insert(key, Some(digest));
        }
    }
}

fn write_late(state: &mut State, key: u64, mode: Row) -> Digest {
    let mut bytes = Vec::new();
    rows::write(state, key, mode, state.cold.orders.last_key, &mut bytes);
    let digest = Digest::of(&bytes);
    record(state, [ColdRecord::Late { key, index: state.index, bytes }]);
    digest
}

/// Writes an order that is about to be pruned from memory to the journal, so that queries can still find it.
pub(crate) fn before_pruning(state: &mut State, id: OrderId) {
    if state.cold.policy.is_some() {
        write_late(state, id.bits(), Row::Stays);
        state.cold.pins.remove(&id.bits());
    }
}

/// Returns the log time at which [`prune`] next has work, given a retention of `keep_ms`.
pub(crate) fn prune_due(state: &State, keep_ms: u64) -> Option<LogTime> {
    let cold = &state.cold;
    cold.policy?;
    let is_cold = |id: &OrderId| state.order(*id).is_none();
    let keys = [
        cold.orders.first_page().map(|(last, _)| last),
        cold.late.first().map(|(key, _)| *key),
        cold.paid_bills.first().map(|(id, _)| id.bits()),
        state.lottery.draws.of_order.first().map(|(id, _)| *id).filter(is_cold).map(IssuedId::bits),
    ];
    let sales = cold.sales.first().map(|((day, _), _)| BusinessDay(day.0 + SALES_DAYS + 1).start());
    keys.into_iter().flatten().map(|key| time_of(key).plus_ms(keep_ms)).chain(sales).min()
}

/// Prunes the digests and indexes of evicted rows issued before `before`.
pub(crate) fn prune(state: &mut State, before: LogTime, rows_max: usize) {
    fn old<K: Ord + Copy, V: Clone, const LEAF: usize>(table: &Table<K, V, LEAF>, end: K) -> impl Iterator<Item = K> {
        table.iter().map(|(key, _)| *key).take_while(move |key| *key < end)
    }
    if state.cold.policy.is_none() {
        return;
    }
    let end = first_key_at(before);
    while let Some((last, _)) = state.cold.orders.first_page().filter(|(last, _)| *last < end) {
        state.cold.orders.prune_page(last);
    }
    let late: Vec<_> = old(&state.cold.late, end).take(rows_max).collect();
    let pins: Vec<_> = old(&state.cold.pins, end).take(rows_max).collect();
    let first_day = BusinessDay(state.now.business_day().0.saturating_sub(SALES_DAYS));
    let sales: Vec<_> = old(&state.cold.sales, (first_day, IssuedId::from_bits(0))).take(rows_max).collect();
    let (is_cold, end) = (|id: &OrderId| state.order(*id).is_none(), OrderId::from_bits(end));
    let bills: Vec<_> = old(&state.cold.paid_bills, end).take(rows_max).collect();
    let bets: Vec<_> = old(&state.lottery.draws.of_order, end).filter(is_cold).take(rows_max).collect();
    if [late.len(), pins.len(), sales.len(), bills.len(), bets.len()].contains(&rows_max) {
        state.retention.due = state.now;
    }

    late.iter().for_each(|key| _ = state.cold.late.remove(key));
    pins.iter().for_each(|key| _ = state.cold.pins.remove(key));
    sales.iter().for_each(|key| _ = state.cold.sales.remove(key));
    bets.iter().for_each(|id| _ = state.lottery.draws.of_order.remove(id));
    for bill in bills.iter().filter_map(|id| state.cold.paid_bills.remove(id)) {
        state.bills.held.remove(&bill);
    }
}
