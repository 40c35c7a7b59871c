//! Postings that accounting makes itself. They are counted a second time, so that what holds for trade can still be checked.

use crate::accounting::counterparty::Counterparty;
use crate::accounting::lines::write;
use crate::accounts::movement;
use crate::base::ids::RailName;
use crate::base::money::Money;
use crate::ledger::LedgerAccount;
use crate::state::State;
use crate::state::journal::PostingReason;

impl State {
    /// Balance of an account other than a wallet, in fen: positive in debit.
    #[must_use]
    pub fn balance(&self, account: LedgerAccount) -> i128 {
        self.books.balance(account)
    }

    /// The same without what settlements, shares, parkings and adjustments have moved.
    #[must_use]
    pub fn traded(&self, account: LedgerAccount) -> i128 {
        self.books.balance(account) - self.accounting.moved.balance(account)
    }
}

/// Debits one account and credits another; a negative amount goes the other way, and zero posts nothing.
pub(crate) fn post(
    state: &mut State,
    reason: PostingReason,
    debit: LedgerAccount,
    credit: LedgerAccount,
    amount: Money,
) {
    if amount != Money::ZERO {
        movement::post(state, reason, debit, credit, amount);
        state.accounting.moved.post(&[(debit, amount), (credit, -amount)]);
    }
}

/// Notes for a counterparty's next settlement that its `account` was debited outside of its lines.
pub(crate) fn carry(state: &mut State, counterparty: &Counterparty, account: LedgerAccount, debit: Money) {
    if counterparty.is_settled() {
        let party = write::party_mut(state, counterparty);
        party.carried -= debit;
        if account == LedgerAccount::RailClearing(RailName::BankPreFreeze) {
            party.carried_pre_freeze += debit;
        }
    }
}
