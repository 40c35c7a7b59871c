//! Ledger postings made by accounting itself. They are also totalled separately, so that trade invariants remain
//! checkable.

use crate::accounting::clearing::write;
use crate::accounting::counterparty::Counterparty;
use crate::accounts::movement;
use crate::base::ids::RailName;
use crate::base::money::Money;
use crate::controls::Permit;
use crate::ledger::LedgerAccount;
use crate::state::State;
use crate::state::journal::PostingReason;

impl State {
    /// Returns the balance of a non-wallet account, in fen; debit is positive.
    #[must_use]
    pub fn balance(&self, account: LedgerAccount) -> i128 {
        self.books.balance(account)
    }

    /// Returns the balance in fen, excluding fees, settlements, revenue shares, suspense postings and adjustments.
    #[must_use]
    pub fn traded(&self, account: LedgerAccount) -> i128 {
        self.books.balance(account) - self.accounting.moved.balance(account)
    }
}

/// Debits one account and credits another. A negative amount reverses the direction; zero posts nothing.
pub(crate) fn post(
    state: &mut State,
    reason: PostingReason,
    debit: LedgerAccount,
    credit: LedgerAccount,
    amount: Money,
) {
    if let PostingReason::FileFees(run) = reason
        && let Some(key) = state.run(run).map(|run| run.counterparty.key())
    {
        state.accounting.clearing.settled.get_or_insert_with(key, Default::default).their_fees += amount;
    }
    if amount != Money::ZERO {
        movement::post(state, Permit::BOOKKEEPING, reason, debit, credit, amount);
        state.accounting.moved.post(Permit::BOOKKEEPING, &[(debit, amount), (credit, -amount)]);
    }
}

/// Carries a debit of `account` that has no clearing entry forward to the counterparty's next settlement.
pub(crate) fn carry(state: &mut State, counterparty: &Counterparty, account: LedgerAccount, debit: Money) {
    if counterparty.is_settled() || counterparty.settlement_account() == Some(account) {
        write::add_carried(state, counterparty, -debit);
        if account == LedgerAccount::RailClearing(RailName::BankPreFreeze) {
            write::party_mut(state, counterparty).carried_pre_freeze += debit;
        }
    }
}
