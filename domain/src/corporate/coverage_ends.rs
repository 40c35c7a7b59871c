//! Ends of coverage that the company has not asked for: the member's `TC`, and changes of the line.
//!
//! These also end the coverage of past months whose bills are undecided. A member who has refused must not appear on
//! another statement, and a credit must not reach the next owner of a number.

use serde::{Deserialize, Serialize};

use crate::base::billed_number::BilledNumber;
use crate::base::ids::{CorporateId, IssuedId, Msisdn};
use crate::base::refusal::Refusal;
use crate::corporate::coverages::EndReason;
use crate::corporate::{bill_credit, coverage_writes, member_notices, products};
use crate::sms::members::MemberSms;
use crate::state::State;
use crate::state::outcome::Outcome;

/// Ends a coverage at the member's request (`TC`). Runs in the home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct LeaveCoverage {
    /// The sender's number, which needs no account.
    pub msisdn: Msisdn,
}

/// Ends the sender's coverage or else declines the newest invitation, and bars the customer's administrator from
/// inviting the number for 90 days.
///
/// # Errors
/// [`Refusal::LossReported`], because the phone alone authorizes this; [`Refusal::CoverageNotFound`].
pub(crate) fn leave_coverage(state: &mut State, &LeaveCoverage { msisdn }: &LeaveCoverage) -> Result<Outcome, Refusal> {
    if state.loss_report(msisdn).is_some() {
        return Err(Refusal::LossReported);
    }
    let number = BilledNumber::Mobile(msisdn);
    let customer = coverage_writes::end(state, number, EndReason::OptedOut)
        .or_else(|| decline_invitation(state, msisdn))
        .or_else(|| leave_after_removal(state, number))
        .ok_or(Refusal::CoverageNotFound)?;
    for month in coverage_writes::kept_months(state) {
        let earlier = state.corporate.coverages.earlier.get(&(month, number));
        if earlier.is_some_and(|earlier| state.payer_of(customer, earlier.payer).is_ok()) {
            state.corporate.coverages.earlier.remove(&(month, number));
        }
    }
    state.corporate.coverages.opt_outs.insert((msisdn, customer), state.now);
    let company = member_notices::company_name(state, customer);
    member_notices::tell(state, msisdn, MemberSms::OptedOut { company });
    member_notices::report_end(state, customer, number, EndReason::OptedOut);
    Ok(Outcome::Done)
}

/// Removes the newest invitation of a number, and returns its customer.
fn decline_invitation(state: &mut State, msisdn: Msisdn) -> Option<CorporateId> {
    let valid = state.coverage_invitations(msisdn).filter(|(_, row)| row.code.is_some());
    let (customer, _) = valid.max_by_key(|(_, row)| row.position)?;
    let payer = coverage_writes::remove_invitation(state, customer, msisdn)?;
    coverage_writes::list_as_ended(state, customer, BilledNumber::Mobile(msisdn), payer, EndReason::OptedOut);
    Some(customer)
}

/// Lists the opt-out of a removed member, and returns the customer that covers its latest undecided bill, if any. A
/// company could otherwise widen its rule at the end of a month, remove the number at once, and read that month's bill.
fn leave_after_removal(state: &mut State, number: BilledNumber) -> Option<CorporateId> {
    let payer = coverage_writes::kept_months(state)
        .filter(|month| state.bill_decision(*month, number).is_none())
        .find_map(|month| state.corporate.coverages.earlier.get(&(month, number)))?
        .payer;
    let customer = state.payer(payer)?.customer;
    coverage_writes::list_as_ended(state, customer, number, payer, EndReason::OptedOut);
    Some(customer)
}

/// Ends all coverage of a number whose line is no longer the member's or ours. The member's SMS goes to `reach_at`.
pub(crate) fn on_line_lost(state: &mut State, msisdn: Msisdn, reason: EndReason, reach_at: Msisdn) {
    let number = BilledNumber::Mobile(msisdn);
    bill_credit::on_line_lost(state, msisdn);
    if matches!(reason, EndReason::Terminated | EndReason::NewOwner | EndReason::NewNumber) {
        products::on_handset_lost(state, msisdn, (reason == EndReason::NewNumber).then_some(reach_at));
    }
    if let Some(customer) = coverage_writes::end(state, number, reason) {
        member_notices::tell(state, reach_at, MemberSms::LineChanged { reason });
        member_notices::report_end(state, customer, number, reason);
    }
    let months = coverage_writes::kept_months(state);
    let inviting: Vec<_> = state.coverage_invitations(msisdn).map(|(customer, _)| customer).collect();
    let rows = &mut state.corporate.coverages;
    for customer in inviting {
        rows.invitations.get_mut(&(msisdn, customer)).expect("just found").code = None;
    }
    for month in months {
        rows.earlier.remove(&(month, number));
    }
    // The next owner has refused no company.
    let opt_outs = rows.opt_outs.iter_from((msisdn, CorporateId::from_bits(0))).map(|(key, _)| *key);
    for key in opt_outs.take_while(|key| key.0 == msisdn).collect::<Vec<_>>() {
        rows.opt_outs.remove(&key);
    }
}
