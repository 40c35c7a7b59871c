//! Cancellation of payouts that the bank has rejected or never received (accounting 5.6).

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::accounting::cash::debits::UnappliedDebits;
use crate::accounting::settlement::{Payout, PayoutFile, Settlement, SettlementStatus, expected, instruct};
use crate::base::ids::{PayoutFileId, SettlementId};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::rails::call::Phase;
use crate::rails::calls;
use crate::restore::debt;
use crate::staff::Permission;
use crate::staff::case::{Case, StaffCommand};
use crate::state::State;
use crate::state::outcome::Outcome;

/// Maximum number of payouts that an approval request lists.
const LISTED_MAX: usize = 50;

/// Command that withdraws payouts, so that their settlements can be instructed again. It requires maker-checker
/// approval, because the bank may still have the file.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct CancelPayouts {
    /// The payout file.
    pub file: PayoutFileId,
    /// The settlements whose payouts are cancelled; empty for all that are not cancelled yet.
    pub settlements: Vec<SettlementId>,
    /// The reason, such as the bank's rejection message.
    pub reason: String,
}

impl CancelPayouts {
    /// Returns the payouts that the command would cancel.
    #[must_use]
    pub fn selected<'a>(&self, state: &'a State) -> Vec<&'a Payout> {
        let wanted: BTreeSet<_> = self.settlements.iter().copied().collect();
        let references = state.payout_file(self.file).into_iter().flat_map(|file| &file.payouts);
        references
            .filter_map(|reference| state.payout(*reference))
            .filter(|payout| if wanted.is_empty() { !payout.is_cancelled } else { wanted.contains(&payout.settlement) })
            .collect()
    }
}

impl StaffCommand for CancelPayouts {
    fn case(&self, state: &State) -> Case {
        let payouts = self.selected(state);
        let amount: Money = payouts.iter().map(|payout| payout.amount).sum();
        let listed: Vec<_> = payouts
            .iter()
            .take(LISTED_MAX)
            .map(|payout| format!("{:016} {}", payout.reference, payout.amount))
            .collect();
        Case { reason: Some(self.reason.clone()), ..Case::new(Permission::PayoutRepeat, self.file) }
            .after(json!({ "amount": amount.to_string(), "cancelled": listed, "settlements": payouts.len() }))
    }
}

impl State {
    /// Returns `true` if a payout is its settlement's latest and has not left the custody account, as far as is known.
    #[must_use]
    pub fn is_cancellable(&self, payout: &Payout) -> bool {
        !payout.is_paid
            && self.settlement(payout.settlement).is_some_and(|row| {
                row.payout_reference == Some(payout.reference)
                    && matches!(row.status, SettlementStatus::Instructed | SettlementStatus::Returned)
            })
    }

    /// Returns `true` if an execution date of a file has passed and none of its payouts has a result. A bank may reject
    /// such a file, and a copy with new dates could be paid in addition to the original.
    #[must_use]
    pub fn is_payout_file_expired(&self, file: &PayoutFile) -> bool {
        let payouts = || file.payouts.iter().filter_map(|reference| self.payout(*reference));
        payouts().any(|payout| payout.execute_on < self.open_day())
            && !payouts().any(|payout| payout.is_paid || payout.is_returned)
    }

    /// Returns `true` if a file has a cancelled payout, and therefore must not reach the bank again.
    #[must_use]
    pub fn has_cancelled_payout(&self, file: &PayoutFile) -> bool {
        file.payouts.iter().filter_map(|reference| self.payout(*reference)).any(|payout| payout.is_cancelled)
    }
}

/// Cancels all selected payouts or none. Their settlements become approved again.
///
/// # Errors
/// In this order: [`Refusal::SettlementNotFound`] for an unknown file or a settlement that is not in it;
/// [`Refusal::PayoutCancelled`]; [`Refusal::PayoutNotCancellable`]; [`Refusal::PayoutDebited`].
pub(crate) fn cancel_payouts(state: &mut State, command: &CancelPayouts) -> Result<Outcome, Refusal> {
    let payouts = command.selected(state);
    if state.payout_file(command.file).is_none()
        || payouts.len() < command.settlements.iter().collect::<BTreeSet<_>>().len()
    {
        return Err(Refusal::SettlementNotFound);
    }
    if payouts.is_empty() || payouts.iter().any(|payout| payout.is_cancelled) {
        return Err(Refusal::PayoutCancelled);
    }
    if payouts.iter().any(|payout| !state.is_cancellable(payout)) {
        return Err(Refusal::PayoutNotCancellable);
    }
    let debits = UnappliedDebits::of(state);
    payouts.iter().filter_map(|payout| state.settlement(payout.settlement)).try_for_each(|row| debits.check(row))?;
    // No refusal is possible after this point.
    let references: Vec<_> = payouts.iter().map(|payout| payout.reference).collect();
    for reference in references {
        cancel(state, reference);
    }
    state.entry.digest.feed(command);
    Ok(Outcome::Done)
}

fn cancel(state: &mut State, reference: u64) {
    let payout = state.accounting.settlements.payouts.get_mut(&reference).expect("just found");
    (payout.is_cancelled, payout.is_returned) = (true, true);
    let Payout { settlement, call, day, account, .. } = *payout;
    let row = state.settlement(settlement).expect("just found").clone();
    if row.status == SettlementStatus::Returned {
        // Staff recorded the rejection as a return, but the payee's account was never tried.
        instruct::reinstate(state, &row);
        let (failed, key) = (&mut state.accounting.settlements.failed_accounts, row.counterparty.key());
        if failed.get(&key) == Some(&account) {
            failed.remove(&key);
        }
    }
    if state.call(call).is_some_and(|call| !call.phase.is_final()) {
        calls::finish_call(state, call, Phase::Declined(Refusal::DeclinedByProvider), "");
    }
    let row = Settlement { status: SettlementStatus::Approved, payout_reference: None, ..row };
    expected::store(state, row.clone());
    debt::deduct_from_returned(state, row, day);
}
