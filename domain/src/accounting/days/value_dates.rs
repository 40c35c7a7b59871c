//! Postings by the bank's day (accounting 6.5). A statement arrives after the cut of its day, so the ledger at that cut
//! lacks its entries. Each day keeps their totals.

use crate::accounting::counterparty::{Counterparty, PartyKey};
use crate::accounting::days::{LatePayments, Liability, ends_statement};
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
            PayoutsInFlight | CashInTransit | ReceiptsReturning => Self::Clients(Liability::Payouts),
            SpPayable(sp) => Self::Party(Counterparty::Sp(sp)),
            DueToUpp => Self::Party(Counterparty::Upp),
            DueTo(peer) | DueFrom(peer) | ProvinceClearing(peer) => Self::Party(Counterparty::Province(peer)),
            RailHeld(rail) | RailClearing(rail) => Self::Party(Counterparty::of_rail(rail)),
            BankClearing(bank) => Self::Party(Counterparty::NamedBank(bank)),
            AgentCash => Self::Agents,
            FeeIncome | ChannelFees | WrittenOff | BankCharges | InterestIncome | OwnFunds | OutputVat | InputVat
            | RetainedEarnings => Self::Company,
            Suspense | SettlementAccount | CustodyAccount(_) => Self::Itemized,
        }
    }
}

/// Notes that `account` has just been credited for a statement entry of `bank_day`; a debit is negative. `party`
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
    let days = &mut state.accounting.days.days;
    for day in days.iter_from(bank_day).map(|(day, _)| *day).collect::<Vec<_>>() {
        let row = days.get_mut(&day).expect("just listed");
        *row.late_credits.get_or_insert_with((account, key), || 0) += i128::from(credit.as_fen());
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
