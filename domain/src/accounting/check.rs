//! Invariants between the accounting tables and the ledger. The day-end checks K4 to K7 use the same comparisons.

use std::collections::BTreeMap;
use std::fmt;

use crate::accounting::cash::queries::in_transit;
use crate::accounting::clearing::ClearingRows;
use crate::accounting::counterparty::Counterparty;
use crate::accounting::settlement::SettlementStatus;
use crate::base::ids::{RailName, SpId};
use crate::base::money::Money;
use crate::base::time::BusinessDay;
use crate::fulfilment::lottery::awards::PrizeStatus;
use crate::ledger::LedgerAccount;
use crate::ledger::books::Books;
use crate::orders::payment::PaymentStatus;
use crate::state::State;

/// A ledger figure and the figure that it must equal.
#[derive(Debug)]
pub(crate) struct Comparison {
    pub(crate) subject: String,
    pub(crate) books: i128,
    pub(crate) other: i128,
    pub(crate) holds: bool,
}

impl Comparison {
    pub(crate) fn of(subject: impl ToString, books: i128, other: i128) -> Self {
        let holds = books == other;
        Self { subject: if holds { String::new() } else { subject.to_string() }, books, other, holds }
    }

    /// Like [`Comparison::of`], but contributes zero to the check's total if the figures are equal.
    pub(crate) fn unless_equal(subject: impl ToString, books: i128, other: i128) -> Self {
        if books == other { Self::of("", 0, 0) } else { Self::of(subject, books, other) }
    }
}

impl fmt::Display for Comparison {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {} in the ledger, {} in the records", self.subject, self.books, self.other)
    }
}

/// Credit balances computed from table rows, in fen.
#[derive(Default)]
struct Credits(BTreeMap<LedgerAccount, i128>);

impl Credits {
    fn add(&mut self, account: LedgerAccount, amount: Money) {
        *self.0.entry(account).or_default() += i128::from(amount.as_fen());
    }

    /// Compares with the ledger, for every account that has a row or that `include` selects.
    fn against(mut self, books: &Books, include: impl Fn(LedgerAccount) -> bool) -> Vec<Comparison> {
        books
            .balances()
            .filter(|(account, _)| include(*account))
            .for_each(|(account, _)| self.add(account, Money::ZERO));
        self.0.into_iter().map(|(account, rows)| Comparison::of(account, -books.balance(account), rows)).collect()
    }
}

/// K4: the balance of each settled counterparty equals its pending, unsettled, carried and returned amounts, less the
/// awaited amount.
pub(crate) fn parties(books: &Books, lines: &ClearingRows) -> Vec<Comparison> {
    let mut credits = Credits::default();
    for (key, party) in lines.parties.iter().filter(|(_, party)| party.counterparty.is_settled()) {
        let (mut owed, mut pre_freeze) =
            (party.pending + party.carried + party.returned - party.expected, party.carried_pre_freeze);
        for (_, sums) in lines.unsettled.iter_from((*key, BusinessDay(0))).take_while(|((of, _), _)| of == key) {
            owed += sums.owed_to(&party.counterparty);
            pre_freeze += sums.pre_freeze;
        }
        credits.add(party.counterparty.account().expect("a settled counterparty has an account"), owed + pre_freeze);
        credits.add(LedgerAccount::RailClearing(RailName::BankPreFreeze), -pre_freeze);
    }
    for (_, party) in lines.parties.iter() {
        if let Counterparty::Province(peer) = party.counterparty {
            credits.add(LedgerAccount::ProvinceClearing(peer), party.carried + party.returned - party.expected);
        } else if party.counterparty.is_sender() {
            credits.add(LedgerAccount::ReceiptsReturning, party.carried + party.returned);
        } else if let Counterparty::Owner(_) = party.counterparty {
            credits.add(LedgerAccount::ClaimsPayable, party.carried + party.returned);
        }
    }
    use LedgerAccount::*;
    let mut all = credits.against(books, |account| {
        matches!(
            account,
            SpPayable(_) | RailClearing(_) | BankClearing(_) | DueToUpp | AgentCash | CorporateReceivable(_)
        )
    });
    // K4 reports only the total of the SP accounts; the other accounts appear only on a mismatch.
    let sps: i128 =
        books.balances().filter(|(account, _)| matches!(account, SpPayable(_))).map(|(_, balance)| -balance).sum();
    all.retain(|one| !one.holds);
    all.push(Comparison::of("", sps, sps));
    all
}

/// K5: inter-province balances equal the clearing entries not yet netted plus the amounts in flight.
pub(crate) fn provinces(books: &Books, lines: &ClearingRows) -> Vec<Comparison> {
    let mut credits = Credits::default();
    for ((peer, _), sums) in lines.pairs.iter() {
        credits.add(LedgerAccount::DueTo(*peer), sums.due_to);
        credits.add(LedgerAccount::DueFrom(*peer), -sums.due_from);
    }
    for (_, row) in lines.in_flight.iter() {
        credits.add(row.account, if matches!(row.account, LedgerAccount::DueTo(_)) { row.amount } else { -row.amount });
    }
    credits.against(books, |account| matches!(account, LedgerAccount::DueTo(_) | LedgerAccount::DueFrom(_)))
}

/// K6: `suspense` equals its items, and `payouts_in_flight` equals the outstanding payouts.
pub(crate) fn items(books: &Books, items: Money, in_flight: Money) -> Vec<Comparison> {
    let mut credits = Credits::default();
    credits.add(LedgerAccount::Suspense, items);
    credits.add(LedgerAccount::PayoutsInFlight, in_flight);
    credits.against(books, |_| false)
}

/// K7: reserves, prize pools, awards, withheld tax and cash in transit equal their rows.
pub(crate) fn pools(state: &State) -> Vec<Comparison> {
    use LedgerAccount::*;
    let mut credits = Credits::default();
    for party in state.parties() {
        if let Counterparty::Sp(sp) = party.counterparty {
            credits.add(SpReserve(sp), party.reserve());
            credits.add(PrizePool(sp), party.pool);
        }
    }
    for award in state.awards().filter(|award| !award.status.is_final()) {
        credits.add(PrizePool(award.sp), -award.prize);
        credits.add(AwardsPending, award.prize);
    }
    state
        .prizes()
        .filter(|prize| prize.status == PrizeStatus::Waiting)
        .for_each(|prize| credits.add(AwardsWaiting, prize.amount));
    credits.add(CashInTransit, -in_transit(state));
    credits.add(TaxPayable, state.accounting.clearing.tax_withheld);
    credits
        .against(&state.books, |account| matches!(account, SpReserve(_) | PrizePool(_) | AwardsPending | AwardsWaiting))
}

/// Returns the amount credited to each SP for undelivered orders, in fen, recomputed from orders and payments.
fn pending_by_orders(state: &State) -> BTreeMap<SpId, Money> {
    let mut pending = BTreeMap::new();
    for order in state.orders().filter(|order| !order.status.is_final() && !order.was_delivered()) {
        let credited = match state.payment(order.payment).filter(|_| order.home == state.province) {
            Some(payment) if payment.status == PaymentStatus::Captured => payment.amount,
            Some(payment) if payment.status == PaymentStatus::Reserved && state.rail_payment(payment.id).is_some() => {
                payment.amount
            }
            None if order.booked => order.amount,
            _ => continue,
        };
        *pending.entry(order.sp).or_default() += credited;
    }
    pending
}

/// Checks all accounting invariants; part of [`State::check_all`].
pub(crate) fn check_accounting(state: &State) -> Result<(), String> {
    let (rows, books) = (&state.accounting, &state.books);
    let by_orders = pending_by_orders(state);
    let pending = state.sps().map(|sp| {
        let kept = state.party(&Counterparty::Sp(sp.id)).map_or(0, |party| party.pending.as_fen());
        Comparison::of(
            format_args!("pending of {}", sp.id),
            kept.into(),
            by_orders.get(&sp.id).map_or(0, |sum| sum.as_fen()).into(),
        )
    });
    let all_items: Money = state.differences_after(None).map(|row| row.item).sum();
    let open_items: Money = state.suspense_items().map(|row| row.item).sum();
    let trade_credits = state.suspense_items().map(|row| row.trade_credit()).sum();
    let paying = |row: &&_| {
        matches!(
            row,
            crate::accounting::settlement::Settlement {
                status: SettlementStatus::Approved | SettlementStatus::Instructed,
                ..
            }
        )
    };
    let open = state.settlements().filter(|row| !row.is_final()).map(|row| row.id);
    if !open.eq(rows.settlements.open.iter().map(|(id, ())| *id)) {
        return Err("the index of open settlements is wrong".to_owned());
    }
    let in_flight = state.settlements().filter(paying).map(|row| row.payout).sum();
    let wallets = Comparison::of("wallets against all records", books.wallets_total(), rows.cdrs.wallets);
    let compared = [
        parties(books, &rows.clearing),
        provinces(books, &rows.clearing),
        items(books, rows.balancing.items, rows.settlements.in_flight),
        items(books, all_items, in_flight),
        items(books, open_items, in_flight),
        pools(state),
        vec![Comparison::of("credit items", rows.balancing.trade_credits, trade_credits)],
    ];
    compared
        .into_iter()
        .flatten()
        .chain(pending)
        .chain([wallets])
        .find(|one| !one.holds)
        .map_or(Ok(()), |one| Err(one.to_string()))
}
