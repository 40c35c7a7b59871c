//! The return of a stray receipt (误入款退回, accounting 5.7). The receipt is applied to the account of its sender, and a
//! settlement pays that balance out. Undoing the application reduces the payout or, if it is too late, leaves a debt.

use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::accounting::cash::{CashTarget, OPENING, StatementEntry, allocate, queries};
use crate::accounting::counterparty::Counterparty;
use crate::accounting::settlement::instruct::{SetPayoutAccount, set_payout_account};
use crate::accounting::settlement::{PayoutAccount, SettlementKind, settle};
use crate::base::ids::DifferenceId;
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::staff::Permission;
use crate::staff::case::{Case, StaffCommand};
use crate::state::State;
use crate::state::outcome::Outcome;

/// Command that returns the unapplied part of a credit to its sender. It requires maker-checker approval.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ReturnReceipt {
    /// The statement entry.
    pub entry: DifferenceId,
    /// The unapplied amount that the maker saw, in fen.
    pub amount: Money,
    /// The sender's account.
    pub account: PayoutAccount,
    /// The reason, for the checker and the audit trail.
    pub note: String,
}

impl StaffCommand for ReturnReceipt {
    fn case(&self, state: &State) -> Case {
        let PayoutAccount { holder, account } = &self.account;
        let payee = format!("{holder} {} {}", account.bank, account.last_four);
        let line = state.statement_entry(self.entry).map(StatementEntry::summary);
        Case { reason: Some(self.note.clone()), ..Case::new(Permission::CashApply, self.entry) }
            .after(json!({ "amount": self.amount.to_string(), "return_to": payee, "statement_entry": line }))
    }
}

impl State {
    /// Returns `true` if a statement entry is a receipt with an unapplied part.
    #[must_use]
    pub fn is_returnable(&self, entry: &StatementEntry) -> bool {
        let rest = self.unapplied(entry.id);
        rest.is_positive()
            && rest <= entry.amount
            && entry.line.kind != OPENING
            && allocate::is_applicable(self, entry.id)
    }
}

/// Creates and posts the settlement of a return, which is then instructed like any payout.
///
/// # Errors
/// In this order: [`Refusal::StatementEntryNotFound`], [`Refusal::ReceiptNotReturnable`], [`Refusal::PayoutsHeld`],
/// [`Refusal::ReturnWithoutReceipt`], [`Refusal::SettlementAccountMissing`] for a number that is not encrypted.
pub(crate) fn return_receipt(state: &mut State, command: &ReturnReceipt) -> Result<Outcome, Refusal> {
    let id = command.entry;
    let amount = command.amount;
    let sender = Counterparty::Sender(command.entry);
    let entry = state.statement_entry(id).ok_or(Refusal::StatementEntryNotFound)?;
    if !state.is_returnable(entry) || amount != state.unapplied(id) {
        return Err(Refusal::ReceiptNotReturnable);
    }
    state.check_payouts_released()?;
    queries::check_returns_backed(state)?;
    set_payout_account(state, &SetPayoutAccount { counterparty: sender.clone(), account: command.account.clone() })?;
    // No refusal is possible after this point.
    let maker = state.entry.actor_name();
    allocate::entry_mut(state, id).applied_by = Some(maker);
    allocate::apply(state, id, &CashTarget::OnAccount(sender.clone()), amount);
    Ok(Outcome::Settlement(settle::pay(state, &sender, SettlementKind::ReceiptReturn, amount, amount)))
}
