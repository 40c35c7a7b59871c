//! Postings by value date (accounting 6.5). A statement or a channel's file arrives after the cut of its day, so the
//! ledger at that cut lacks its postings. Each day keeps their totals.

use crate::accounting::counterparty::{Counterparty, PartyKey};
use crate::accounting::days::{Debtor, LatePayments, LatePostings, Liability, ends_statement};
use crate::base::ids::DifferenceId;
use crate::base::money::Money;
use crate::base::time::BusinessDay;
use crate::ledger::LedgerAccount;
use crate::state::State;

/// The owner of a ledger account's balance.
pub(super) enum Holder {
    /// Clients, regardless of their other debts.
    Clients(Liability),
    /// One counterparty. The net of its accounts is client money or a receivable.
    Party(Counterparty),
    /// All agents. One agent's debt does not offset another's credit.
    Agents,
    /// The company.
    Company,
    /// The custody check reads suspense items and statements instead of the balance.
    Itemized,
}

impl Holder {
    pub(super) fn of(account: LedgerAccount) -> Self {
        use LedgerAccount::*;
        match account {
            Wallet(_) => Self::Clients(Liability::Wallets),
            SpReserve(_) => Self::Clients(Liability::Reserves),
            PrizePool(_) | AwardsPending | AwardsWaiting => Self::Clients(Liability::Prizes),
            TaxPayable => Self::Clients(Liability::Tax),
            RailReturning(_) => Self::Clients(Liability::Refunds),
            PayoutsInFlight | CashInTransit | ReceiptsReturning | ClaimsPayable => Self::Clients(Liability::Payouts),
            SpPayable(sp) => Self::Party(Counterparty::Sp(sp)),
            DueToUpp => Self::Party(Counterparty::Upp),
            DueTo(peer) | DueFrom(peer) | ProvinceClearing(peer) => Self::Party(Counterparty::Province(peer)),
            RailHeld(rail) | RailClearing(rail) => Self::Party(Counterparty::of_rail(rail)),
            BankClearing(bank) => Self::Party(Counterparty::NamedBank(bank)),
            CorporateReceivable(payer) => Self::Party(Counterparty::Corporate(payer)),
            CorporatePrepaid(_) => Self::Clients(Liability::Prepaid),
            // A bonus becomes client money only when it is spent, as an amount owed to the ISMP.
            CorporateBonus(_) | BonusExpense => Self::Company,
            // The company answers for the old system's debt, so that is no cover for client money.
            Migration => Self::Company,
            AgentCash => Self::Agents,
            FeeIncome | ChannelFees | WrittenOff | BankCharges | InterestIncome | OwnFunds | OutputVat | InputVat
            | RetainedEarnings => Self::Company,
            Suspense | SettlementAccount | CustodyAccount(_) => Self::Itemized,
        }
    }
}

/// Notes that `account` has just been credited for a line of `bank_day`; a debit is negative. `party`
/// identifies the agent if the account is `agent_cash`, and the payee if it is `payouts_in_flight`.
pub(crate) fn record(
    state: &mut State,
    bank_day: BusinessDay,
    party: &Counterparty,
    account: LedgerAccount,
    credit: Money,
) {
    let key = match Holder::of(account) {
        Holder::Party(holder) => holder.key(),
        Holder::Agents => party.key(),
        Holder::Clients(_) | Holder::Company => PartyKey::default(),
        Holder::Itemized => return,
    };
    if account == LedgerAccount::PayoutsInFlight {
        change_late_payments(state, bank_day, party.key(), |late| late.paid -= credit);
    } else if matches!(Holder::of(account), Holder::Party(_) | Holder::Agents) {
        change_late_payments(state, bank_day, key, |late| late.received += credit);
    }
    let fen = i128::from(credit.as_fen());
    change_days(state, bank_day, |_, late| {
        *late.credits.get_or_insert_with((account, key), || 0) += fen;
        if account == LedgerAccount::OwnFunds {
            late.withdrawals -= fen.min(0);
        }
    });
}

/// Notes that the file of `file_day` has raised a channel's debt by `debit`, and the credit items in suspense by
/// `credit_items`. Both may be negative. Has no effect for other counterparties.
pub(crate) fn record_file(
    state: &mut State,
    file_day: BusinessDay,
    party: &Counterparty,
    debit: Money,
    credit_items: Money,
) {
    if !party.is_channel() {
        return;
    }
    let pay_day = state.accounting_policy().pay_day(&state.terms_on(party, file_day).settle, file_day);
    change_days(state, file_day, |day, late| {
        late.trade_credits += i128::from(credit_items.as_fen());
        let debtor = late.debtors.get_or_insert_with(party.key(), || Debtor::new(party, day));
        add_debt(debtor, debit, file_day, file_day < day && pay_day <= day);
    });
}

/// Notes that `amount` of the first statement entry has been offset against the second, or that this is undone. Until
/// the later one is booked, a transfer between custody accounts is a receivable, and a credit is owed.
pub(crate) fn record_offset(state: &mut State, entries: [DifferenceId; 2], amount: Money, is_undo: bool) {
    let Some((one, other)) = state.statement_entry(entries[0]).zip(state.statement_entry(entries[1])) else { return };
    let (first, last, debit) = if one.day < other.day { (one, other, -amount) } else { (other, one, amount) };
    // A debit that is made good later was missing meanwhile.
    if debit.is_positive() && first.custody == last.custody {
        return;
    }
    let from = first.day;
    let until = last.day;
    let party = last.custody.clone();
    change_days(state, from, |day, late| {
        if day < until {
            let debtor = late.debtors.get_or_insert_with(party.key(), || Debtor::new(&party, day));
            add_debt(debtor, if is_undo { -debit } else { debit }, from, false);
        }
    });
}

fn add_debt(debtor: &mut Debtor, debit: Money, since: BusinessDay, is_overdue: bool) {
    debtor.debt += i128::from(debit.as_fen());
    if !is_overdue {
        debtor.unbilled += i128::from(debit.as_fen());
    }
    if debit.is_positive() {
        let oldest = if is_overdue { &mut debtor.overdue_since } else { &mut debtor.due_since };
        *oldest = since.min(*oldest);
    }
}

fn change_days(state: &mut State, from: BusinessDay, change: impl Fn(BusinessDay, &mut LatePostings)) {
    let days = &mut state.accounting.days.days;
    for day in days.iter_from(from).map(|(day, _)| *day).collect::<Vec<_>>() {
        change(day, &mut days.get_mut(&day).expect("just listed").late);
    }
}

/// Changes a counterparty's reconciling items in each monthly statement that ends on or after `from`.
pub(super) fn change_late_payments(
    state: &mut State,
    from: BusinessDay,
    party: PartyKey,
    change: impl Fn(&mut LatePayments),
) {
    let today = state.open_day();
    let days = &mut state.accounting.days.days;
    let ends: Vec<_> = days.iter_from(from).map(|(day, _)| *day).filter(|day| ends_statement(*day, today)).collect();
    for day in ends {
        let row = days.get_mut(&day).expect("just listed");
        change(row.late_payments.get_or_insert_with(party, LatePayments::default));
    }
}
