//! The writes that start, replace and end a coverage, and keep its indexes and its history.

use crate::base::billed_number::BilledNumber;
use crate::base::ids::{CorporateId, Msisdn, PayerId};
use crate::base::month::Month;
use crate::base::refusal::Refusal;
use crate::corporate::coverages::{Coverage, CoverageRow, EndReason, EndedCoverage, KEPT_MONTHS};
use crate::corporate::payers::PayerStatus;
use crate::state::State;

/// Returns the past months whose coverage is kept, newest first.
pub(super) fn kept_months(state: &State) -> impl Iterator<Item = Month> + use<> {
    let current = Month::at(state.now);
    (1..=KEPT_MONTHS).map(move |months| current.minus(months))
}

/// Checks that a customer's payer account can take on a coverage.
///
/// # Errors
/// [`Refusal::PayerNotFound`], [`Refusal::PayerClosed`], or [`Refusal::FeesUnsettled`] if it is overdue.
pub(super) fn check_payer(state: &State, customer: CorporateId, payer: PayerId) -> Result<(), Refusal> {
    match state.payer_of(customer, payer)?.status {
        PayerStatus::Open => Ok(()),
        PayerStatus::Overdue => Err(Refusal::FeesUnsettled),
        PayerStatus::Closed => Err(Refusal::PayerClosed),
    }
}

/// Sets the coverage of a number. The one that it replaces must be of the same customer, and still applies to the
/// months before the new one starts.
pub(super) fn set(state: &mut State, customer: CorporateId, number: BilledNumber, coverage: Coverage) {
    let replaced = take(state, number);
    state.entry.digest.feed(&(number, &coverage));
    let rows = &mut state.corporate.coverages;
    rows.earlier.remove(&(coverage.since, number));
    let position = replaced.map_or(rows.last_position + 1, |row| row.position);
    rows.last_position = rows.last_position.max(position);
    rows.by_payer.insert((coverage.payer, number), ());
    *rows.counts.get_or_insert_with(coverage.payer, || 0) += 1;
    if let BilledNumber::Mobile(msisdn) = number {
        rows.members.insert((customer, position), (msisdn, coverage.payer));
    }
    rows.current.insert(number, CoverageRow { coverage, customer, position, is_told_paused: false });
}

/// Ends the coverage of a number with the previous month, and returns its customer. Returns `None` if it has none.
pub(super) fn end(state: &mut State, number: BilledNumber, reason: EndReason) -> Option<CorporateId> {
    let row = take(state, number)?;
    list_as_ended(state, row.customer, number, row.coverage.payer, reason);
    Some(row.customer)
}

/// Adds a coverage to its customer's list of ended ones.
pub(super) fn list_as_ended(
    state: &mut State,
    customer: CorporateId,
    number: BilledNumber,
    payer: PayerId,
    reason: EndReason,
) {
    let ended = EndedCoverage { number, payer, reason, at: state.now };
    state.entry.digest.feed(&ended);
    let rows = &mut state.corporate.coverages;
    rows.last_position += 1;
    rows.ended.insert((customer, !rows.last_position), ended);
    rows.ended_by_position.insert(rows.last_position, customer);
}

/// Removes a customer's invitation of a number, and returns its payer account. Returns `None` if there is none.
pub(super) fn remove_invitation(state: &mut State, customer: CorporateId, msisdn: Msisdn) -> Option<PayerId> {
    let rows = &mut state.corporate.coverages;
    let invitation = rows.invitations.remove(&(msisdn, customer))?;
    rows.invitations_by_position.remove(&invitation.position);
    rows.members.remove(&(customer, invitation.position));
    Some(invitation.coverage.payer)
}

/// Returns the reason for a removal by the caller of the current command.
pub(super) fn removal_reason(state: &State) -> EndReason {
    if state.entry.is_by_administrator() { EndReason::RemovedByCompany } else { EndReason::RemovedByStaff }
}

/// Removes the current coverage of a number, and keeps it for the past months that it covers.
fn take(state: &mut State, number: BilledNumber) -> Option<CoverageRow> {
    let months = kept_months(state);
    let rows = &mut state.corporate.coverages;
    let row = rows.current.remove(&number)?;
    let payer = row.coverage.payer;
    rows.by_payer.remove(&(payer, number));
    rows.members.remove(&(row.customer, row.position));
    match rows.counts.get_mut(&payer) {
        Some(count) if *count > 1 => *count -= 1,
        _ => {
            rows.counts.remove(&payer);
        }
    }
    for month in months.filter(|month| *month >= row.coverage.since) {
        rows.earlier.insert((month, number), row.coverage.clone());
    }
    Some(row)
}
