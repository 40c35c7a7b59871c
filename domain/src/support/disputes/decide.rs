//! The second line's decision on a dispute or on its appeal.

use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::base::ids::DisputeId;
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::staff::Permission;
use crate::staff::case::{Case, GrantedAmount, StaffCommand, check_not_maker};
use crate::state::State;
use crate::state::outcome::Outcome;
use crate::support::disputes::{DisputeEvent, DisputeOutcome, DisputeParty, DisputeStatus, amounts, parties, progress};

/// Command of the second line to decide a dispute.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct DecideDispute {
    /// The dispute.
    pub dispute: DisputeId,
    /// The version that the maker has seen, so that an answer that arrives before the approval is not skipped.
    pub version: u32,
    /// The part of the claim that the SP must bear, in fen; zero rejects the claim.
    pub amount: Money,
    /// The reason, which both parties see.
    pub reason: String,
}

impl StaffCommand for DecideDispute {
    fn case(&self, state: &State) -> Case {
        let row = state.dispute(self.dispute);
        // The company repays the SP if less is awarded than was refunded, which one user must not decide.
        let needs_checker = row
            .is_some_and(|row| row.amount >= state.service_policy().dispute_checker_from || self.amount < row.refunded);
        let case = parties::case_of(state, Permission::DisputeDecide, self.dispute);
        let amount = self.amount.clamp(Money::ZERO, Money::REQUEST_MAX);
        let threshold = state.service_policy().dispute_checker_from;
        let granted = amount.is_positive().then_some(GrantedAmount { amount, threshold });
        Case { needs_checker, granted, reason: Some(self.reason.clone()), ..case }
            .before(row.map(|row| json!({ "claimed": row.amount.to_string(), "refunded": row.refunded.to_string() })))
            .amount(self.amount)
    }
}

/// Decides a dispute, and closes it unless a party can appeal.
///
/// # Errors
/// In this order: [`Refusal::DisputeNotFound`]; [`Refusal::DisputeChanged`]; [`Refusal::DisputeInvalidStatus`], also
/// for an award while the SP still has time to answer; [`Refusal::DisputeDeciderInvolved`];
/// [`Refusal::AmountOutOfRange`]; [`Refusal::WholeUnitsOnly`]; [`Refusal::RefundExceedsPaid`].
pub(crate) fn decide_dispute(state: &mut State, command: &DecideDispute) -> Result<Outcome, Refusal> {
    let mut row = state.dispute(command.dispute).ok_or(Refusal::DisputeNotFound)?.clone();
    let amount = command.amount;
    if command.version != row.version() {
        return Err(Refusal::DisputeChanged);
    }
    if !row.may_be_decided() || row.status == DisputeStatus::AwaitingMerchant && amount != Money::ZERO {
        return Err(Refusal::DisputeInvalidStatus);
    }
    let first_decision = row.last(DisputeEvent::Decided).filter(|_| row.status == DisputeStatus::Appealed);
    let involved = [row.history.first(), first_decision, row.last(DisputeEvent::Appealed)];
    let involved = involved.into_iter().flatten().map(|entry| entry.by.as_str());
    check_not_maker(state.entry.actor, involved).map_err(|_| Refusal::DisputeDeciderInvolved)?;
    if amount.is_negative() || amount > row.amount {
        return Err(Refusal::AmountOutOfRange);
    }
    let order = amounts::order_of(state, &row);
    let missing = amount - amounts::returned(order, &row);
    if row.chargeback.is_none() && missing.is_positive() {
        if amounts::in_whole_units(state, order, missing) != missing {
            return Err(Refusal::WholeUnitsOnly);
        }
        if amounts::payable(state, &row, amount) != missing {
            return Err(Refusal::RefundExceedsPaid);
        }
    }

    row.status = DisputeStatus::Decided;
    row.appeal_by = Some(state.now.plus_ms(state.service_policy().dispute_appeal_ms));
    progress::award(state, &mut row, amount);
    progress::record(state, &mut row, DisputeEvent::Decided, None, &command.reason);
    if !DisputeParty::ALL.iter().any(|party| row.may_appeal(*party, state.now)) {
        progress::close(state, &mut row, DisputeOutcome::Decided, None);
    }
    Ok(progress::store(state, row))
}
