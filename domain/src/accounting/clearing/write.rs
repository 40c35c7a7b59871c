//! Writing of clearing entries. They are numbered and totalled only here.

use crate::accounting::clearing::memos::Memo;
use crate::accounting::clearing::{ClearingEntry, ClearingKind, Detail, Party, Sums};
use crate::accounting::counterparty::Counterparty;
use crate::accounts::movement;
use crate::base::ids::AnyId;
use crate::base::money::Money;
use crate::controls::Permit;
use crate::ledger::LedgerAccount;
use crate::state::State;
use crate::state::journal::{JournalBody, PostingReason};

/// Returns an entry for the current day with all optional fields empty.
pub(crate) fn plain(
    state: &State,
    counterparty: Counterparty,
    kind: ClearingKind,
    ours: Option<AnyId>,
    amount: Money,
) -> ClearingEntry {
    let day = state.accounting.days.open.day;
    ClearingEntry {
        counterparty,
        number: 0,
        kind,
        ours,
        theirs: String::new(),
        amount,
        fee: Money::ZERO,
        day,
        detail: Detail::Plain,
    }
}

/// Returns the mutable balances of a counterparty, creating them if necessary.
pub(crate) fn party_mut<'a>(state: &'a mut State, counterparty: &Counterparty) -> &'a mut Party {
    state.accounting.clearing.parties.get_or_insert_with(counterparty.key(), || Party::new(counterparty.clone()))
}

/// Adds `credit` to what is carried to a counterparty's next settlement, and dates a resulting debt.
pub(crate) fn add_carried(state: &mut State, counterparty: &Counterparty, credit: Money) {
    let today = state.accounting.days.open.day;
    let party = party_mut(state, counterparty);
    party.carried += credit;
    party.debt_since = party.carried.is_negative().then(|| party.debt_since.unwrap_or(today));
}

/// Numbers and journals a memo, unless it changes nothing or its counterparty has no monthly statement.
pub(crate) fn memo(state: &mut State, memo: Memo) {
    if memo.counterparty.is_settled() && (memo.owed, memo.fee) != (Money::ZERO, Money::ZERO) {
        let party = party_mut(state, &memo.counterparty);
        party.last_memo += 1;
        let number = party.last_memo;
        state.entry.record(None, JournalBody::MemoIssued(number, Box::new(memo)));
    }
}

/// Prices a channel's entry, and posts the fee of any entry, so that income and costs fall on the transaction's day.
fn accrue_fee(state: &mut State, entry: &mut ClearingEntry) {
    let is_channel = entry.counterparty.is_channel();
    if is_channel
        && let Some(terms) = state.agreement_on(&entry.counterparty, entry.day)
        && let Some(plan) = &terms.channel_fees
    {
        entry.fee = plan.fee(entry.kind, entry.amount);
    }
    if entry.fee == Money::ZERO {
        return;
    }
    let (account, id) = entry.counterparty.account().zip(entry.ours).expect("a priced entry has an account and an id");
    let (debit, credit) =
        if is_channel { (LedgerAccount::ChannelFees, account) } else { (account, LedgerAccount::FeeIncome) };
    let fee = entry.kind.signed_fee(entry.fee);
    movement::post(state, Permit::BOOKKEEPING, PostingReason::Fee(id), debit, credit, fee);
    state.accounting.moved.post(Permit::BOOKKEEPING, &[(debit, fee), (credit, -fee)]);
}

/// Numbers and journals an entry, posts its fee, adds it to its day's totals, and returns its number.
pub(crate) fn write(state: &mut State, mut entry: ClearingEntry) -> u64 {
    accrue_fee(state, &mut entry);
    let today = state.accounting.days.open.day;
    let party = party_mut(state, &entry.counterparty);
    party.last_entry += 1;
    entry.number = party.last_entry;
    if party.newest_day.0 != today {
        party.newest_day = (today, entry.number);
    }
    if entry.counterparty.is_settled() {
        if entry.kind.is_of_pool() {
            party.pool += entry.kind.signed(entry.amount);
        }
        state
            .accounting
            .clearing
            .unsettled
            .get_or_insert_with((entry.counterparty.key(), today), Sums::default)
            .count(&entry);
    }
    let number = entry.number;
    state.entry.record(None, JournalBody::Cleared(Box::new(entry)));
    number
}
