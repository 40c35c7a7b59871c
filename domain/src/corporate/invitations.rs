//! Invitations, and the member's consent (`JR`) that turns one into a coverage.
//!
//! An invitation neither restricts the number nor tells the company anything about it. The checks that would reveal
//! facts about the line therefore run when the member accepts, and only the member gets their refusals.

use serde::{Deserialize, Serialize};

use crate::base::billed_number::BilledNumber;
use crate::base::ids::{CorporateId, Msisdn};
use crate::base::month::Month;
use crate::base::refusal::Refusal;
use crate::corporate::coverages::{Coverage, INVITATION_MS, Invitation};
use crate::corporate::{coverage_writes, member_notices};
use crate::number_plan::home_check;
use crate::sms::members::MemberSms;
use crate::state::State;
use crate::state::outcome::Outcome;

/// The lowest code of six digits.
const CODE_MIN: u32 = 100_000;

/// The number of such codes.
const CODES: u64 = 900_000;

/// Accepts an invitation at the member's request (`JR`). Runs in the home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct AcceptCoverage {
    /// The sender's number, which needs no account.
    pub msisdn: Msisdn,
    /// The code of the invitation. Without it, a later invitation could take the reply to an earlier one.
    pub code: u32,
    /// The ISMP's answer to whether the number is in a family plan.
    pub is_in_family_plan: bool,
}

/// Starts the coverage that an invitation offers.
///
/// # Errors
/// In this order: [`Refusal::LossReported`], because the phone alone authorizes this;
/// [`Refusal::CoverageInvitationInvalid`]; those of the home province; those of [`check_line`].
pub(crate) fn accept_coverage(state: &mut State, command: &AcceptCoverage) -> Result<Outcome, Refusal> {
    let msisdn = command.msisdn;
    if state.loss_report(msisdn).is_some() {
        return Err(Refusal::LossReported);
    }
    let (customer, invitation) = state
        .coverage_invitations(msisdn)
        .find(|(_, row)| row.code == Some(command.code) && state.is_covering(row.coverage.payer))
        .ok_or(Refusal::CoverageInvitationInvalid)?;
    home_check::check_home_is_here(state, msisdn)?;
    let month = Month::at(state.now);
    let offered = invitation.coverage.since.max(month.minus(1));
    // A past month stays with the company that covered it.
    let since = if is_covered_by_other(state, customer, msisdn, offered) { month } else { offered };
    check_line(state, customer, msisdn, since, command.is_in_family_plan)?;

    let coverage = Coverage { since, ..invitation.coverage.clone() };
    start(state, customer, msisdn, coverage);
    Ok(Outcome::Done)
}

/// Checks that `customer` may cover a line from `since` on.
///
/// # Errors
/// In this order: [`Refusal::CoveredByOtherCustomer`]; [`Refusal::FamilyPlanNumber`]; [`Refusal::PaysForOthers`].
pub(super) fn check_line(
    state: &State,
    customer: CorporateId,
    msisdn: Msisdn,
    since: Month,
    is_in_family_plan: bool,
) -> Result<(), Refusal> {
    if is_covered_by_other(state, customer, msisdn, since) {
        return Err(Refusal::CoveredByOtherCustomer);
    }
    if is_in_family_plan {
        return Err(Refusal::FamilyPlanNumber);
    }
    if state.pays_for_product(msisdn) {
        return Err(Refusal::PaysForOthers);
    }
    Ok(())
}

/// Invites a number, in place of the customer's earlier invitation.
pub(super) fn invite(state: &mut State, customer: CorporateId, msisdn: Msisdn, coverage: Coverage) {
    let position = state.corporate.coverages.last_position + 1;
    let code = (position..position + CODES)
        .map(|serial| CODE_MIN + (serial % CODES) as u32)
        .find(|code| state.coverage_invitations(msisdn).all(|(_, other)| other.code != Some(*code)))
        .expect("there are fewer customers than codes");
    coverage_writes::remove_invitation(state, customer, msisdn);
    let company = member_notices::company_name(state, customer);
    member_notices::tell(state, msisdn, MemberSms::Invited { company, rule: coverage.rule.clone(), code });
    let invitation = Invitation { coverage, code: Some(code), expires_at: state.now.plus_ms(INVITATION_MS), position };
    state.entry.digest.feed(&(msisdn, &invitation));
    let rows = &mut state.corporate.coverages;
    rows.last_position = position;
    rows.members.insert((customer, position), (msisdn, invitation.coverage.payer));
    rows.invitations_by_position.insert(position, (msisdn, customer));
    rows.invitations.insert((msisdn, customer), invitation);
}

/// Starts or changes the coverage of a member who has consented, and tells the member.
pub(super) fn start(state: &mut State, customer: CorporateId, msisdn: Msisdn, coverage: Coverage) {
    let number = BilledNumber::Mobile(msisdn);
    let sms = MemberSms::Covered {
        company: member_notices::company_name(state, customer),
        rule: coverage.rule.clone(),
        since: coverage.since,
        is_change: state.coverage(number).is_some(),
    };
    coverage_writes::remove_invitation(state, customer, msisdn);
    coverage_writes::set(state, customer, number, coverage);
    state.corporate.coverages.opt_outs.remove(&(msisdn, customer));
    member_notices::tell(state, msisdn, sms);
}

fn is_covered_by_other(state: &State, customer: CorporateId, msisdn: Msisdn, since: Month) -> bool {
    let number = BilledNumber::Mobile(msisdn);
    let mut coverages = state.coverage_in(number, since).into_iter().chain(state.coverage(number));
    coverages.any(|other| state.payer_of(customer, other.payer).is_err())
}
