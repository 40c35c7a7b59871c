//! Adds business events to the open batch.

use crate::accounting::cdrs::{Cdr, CdrKind};
use crate::accounting::clearing::ClearingKind;
use crate::accounting::counterparty::Counterparty;
use crate::accounts::{AccountKind, AccountSelector};
use crate::base::ids::{AwardId, Msisdn, OrderId, ProvinceId};
use crate::base::money::Money;
use crate::base::table::Table;
use crate::orders::Order;
use crate::state::State;
use crate::state::journal::JournalBody;
use crate::statistics::Measure::{self, Amount, Fees, Orders, Prizes, Refunded, Rejected, Reversed, Units};
use crate::statistics::{
    BATCH_EVENTS, BatchCell, CellKey, CountedEvent, EventKind, NetSales, PurchaseResult, StatisticsBatch,
};
use crate::support::rejections::Rejection;

impl State {
    /// Returns the number of the last statistics batch in the journal, or 0.
    #[must_use]
    pub fn last_statistics_batch(&self) -> u64 {
        self.statistics.last_batch
    }

    /// Returns the events that are not in the journal yet.
    #[must_use]
    pub fn open_statistics_batch(&self) -> StatisticsBatch {
        let cells = self.statistics.cells.iter().map(|(key, cell)| (*key, cell.clone())).collect();
        StatisticsBatch { number: self.statistics.last_batch + 1, day: self.open_day(), cells, ledger: None }
    }

    /// Returns the orders before `end` that are neither delivered nor have failed, newest first.
    pub fn orders_in_progress(&self, end: OrderId) -> impl Iterator<Item = &Order> {
        self.statistics.in_progress.iter_before(end).filter_map(|(id, ())| self.order(*id))
    }

    /// Returns the cell in which a delivery of `order` would count now.
    #[must_use]
    pub fn statistics_cell_of(&self, order: &Order) -> CellKey {
        key_of(self, order)
    }
}

/// Lists a new order as in progress until it is counted.
pub(crate) fn placed(state: &mut State, order: &Order) {
    state.statistics.in_progress.insert(order.id, ());
}

/// Counts a delivered order and its fee.
pub(crate) fn sold(state: &mut State, order: &Order, fee: Money) {
    let amounts = [(Orders, 1), (Units, order.quantity.into()), (Amount, order.amount.as_fen()), (Fees, fee.as_fen())];
    state.statistics.in_progress.remove(&order.id);
    add(state, key_of(state, order), &amounts, event_of(state, order, EventKind::Sale, order.amount));
}

/// Counts a reversal or refund of a delivered order, and the fee that is returned with it.
pub(crate) fn returned(state: &mut State, order: &Order, kind: ClearingKind, amount: Money, fee: Money) {
    let (measure, kind) = match kind {
        ClearingKind::Reversal => (Reversed, EventKind::Reversal(order.reversal().map(|(_, reason)| reason))),
        _ => (Refunded, EventKind::Refund),
    };
    let amounts = [(measure, amount.as_fen()), (Fees, -fee.as_fen())];
    add(state, key_of(state, order), &amounts, event_of(state, order, kind, amount));
}

/// Counts an order that has ended without a delivery.
pub(crate) fn failed(state: &mut State, order: &Order, result: PurchaseResult) {
    state.statistics.in_progress.remove(&order.id);
    let event = event_of(state, order, EventKind::Failure, order.amount);
    add(state, CellKey { result, ..key_of(state, order) }, &[(Rejected, 1)], event);
}

/// Counts the rejection of a purchase that has left no order.
pub(crate) fn refused(state: &mut State, row: &Rejection, home: ProvinceId, account: AccountSelector) {
    // A rejection names no unknown product, so a caller cannot create cells at will.
    let terms = row.product.and_then(|id| state.product(id)).map(|product| product.terms());
    let key = CellKey {
        product: row.product,
        sp: terms.map(|terms| terms.sp),
        serving: row.serving,
        home,
        scope: terms.map(|terms| terms.scope),
        channel: row.channel,
        account: account_kind(state, row.msisdn, account),
        application: terms.map(|terms| terms.application),
        result: PurchaseResult::Refused(row.refusal.number()),
        hour: hour(state),
    };
    let amount = row.amount.unwrap_or_default().clamp(Money::ZERO, Money::REQUEST_MAX);
    let event = new_event(state, EventKind::Failure, None, row.msisdn.without_masked_digits(), amount);
    add(state, key, &[(Rejected, 1)], event);
}

/// Counts a prize that the winner's home province has accepted.
pub(crate) fn awarded(state: &mut State, id: AwardId) {
    let award = state.award(id).expect("the caller has found it");
    // An order stays in memory until its award is final.
    if let Some(order) = state.order(award.order) {
        let event = event_of(state, order, EventKind::Prize, award.prize);
        add(state, key_of(state, order), &[(Prizes, event.amount.as_fen())], event);
    }
}

/// Counts the CDR of an order that another province took.
pub(crate) fn charged(state: &mut State, cdr: &Cdr) {
    if cdr.serving == state.province {
        return;
    }
    let (details, amount) = (cdr.product_details, cdr.amount.as_fen());
    let (kind, amounts): (_, &[_]) = match cdr.kind {
        CdrKind::Charge | CdrKind::Free => {
            (EventKind::Sale, &[(Orders, 1), (Units, details.map_or(0, |of| of.quantity.into())), (Amount, amount)])
        }
        CdrKind::Reversal => (EventKind::Reversal(None), &[(Reversed, amount)]),
        CdrKind::Refund => (EventKind::Refund, &[(Refunded, amount)]),
        CdrKind::Prize => (EventKind::Prize, &[(Prizes, amount + cdr.tax.as_fen())]),
        _ => return,
    };
    let key = CellKey {
        product: details.map(|of| of.product),
        sp: details.map(|of| of.sp),
        serving: cdr.serving,
        home: state.province,
        scope: details.map(|of| of.scope),
        channel: details.map(|of| of.channel),
        account: Some(cdr.account),
        application: details.map(|of| of.application),
        result: PurchaseResult::Delivered,
        hour: hour(state),
    };
    let amount = if kind == EventKind::Prize { cdr.amount + cdr.tax } else { cdr.amount };
    add(state, key, amounts, new_event(state, kind, cdr.order, cdr.msisdn, amount));
}

/// Journals the last batch of the open day, with the day's totals in the SPs' subledger.
pub(crate) fn end_day(state: &mut State) {
    let rows = &state.accounting.clearing;
    let day = state.open_day();
    let mut ledger = NetSales::default();
    for (key, party) in rows.parties.iter() {
        if let (Counterparty::Sp(_), Some(sums)) = (&party.counterparty, rows.unsettled.get(&(*key, day))) {
            // Revenue shares are a sale of one SP and a return of another, so they cancel out.
            ledger.net += sums.sales - sums.returns;
            ledger.fees += sums.fees;
        }
    }
    end_batch(state, Some(ledger));
}

fn key_of(state: &State, order: &Order) -> CellKey {
    CellKey {
        product: Some(order.product.id),
        sp: Some(order.sp),
        serving: state.province,
        home: order.home,
        scope: Some(order.scope),
        channel: Some(order.channel),
        account: account_kind(state, order.msisdn, order.account),
        application: state.terms_of(order).map(|terms| terms.application),
        result: PurchaseResult::Delivered,
        hour: hour(state),
    }
}

/// Returns `None` for an account that a visitor has named by its id, and for a default account that has not paid here:
/// its kind would tell a seller that the number has an account.
fn account_kind(state: &State, msisdn: Msisdn, selector: AccountSelector) -> Option<AccountKind> {
    match selector {
        AccountSelector::Kind(kind) => Some(kind),
        AccountSelector::Id(_) => state.select_account(msisdn, selector).map(|account| account.kind),
        AccountSelector::Default => None,
    }
}

fn hour(state: &State) -> u8 {
    (state.now.ms_since(state.open_day().start()) / 3_600_000).min(23) as u8
}

fn event_of(state: &State, order: &Order, kind: EventKind, amount: Money) -> CountedEvent {
    new_event(state, kind, Some(order.id), order.msisdn, amount)
}

const fn new_event(
    state: &State,
    kind: EventKind,
    order: Option<OrderId>,
    buyer: Msisdn,
    amount: Money,
) -> CountedEvent {
    CountedEvent { ordinal: state.statistics.events as u16, at: state.now, kind, order, buyer, amount }
}

fn add(state: &mut State, key: CellKey, amounts: &[(Measure, i64)], event: CountedEvent) {
    let rows = &mut state.statistics;
    let cell = rows.cells.get_or_insert_with(key, BatchCell::default);
    amounts.iter().for_each(|(measure, amount)| cell.measures[*measure] += amount);
    cell.events.push(event);
    rows.events += 1;
    if rows.events >= BATCH_EVENTS {
        end_batch(state, None);
    }
}

fn end_batch(state: &mut State, ledger: Option<NetSales>) {
    let batch = StatisticsBatch { ledger, ..state.open_statistics_batch() };
    state.statistics.last_batch = batch.number;
    state.statistics.events = 0;
    state.statistics.cells = Table::default();
    state.entry.record(None, JournalBody::Counted(Box::new(batch)));
}
