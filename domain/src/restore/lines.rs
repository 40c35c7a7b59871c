//! Classifies the lines of the providers' files that may be payments of the lost group.

use crate::accounting::balancing::Difference;
use crate::accounting::clearing::ClearingKind;
use crate::accounting::counterparty::Counterparty;
use crate::accounting::reconciliation::Class;
use crate::accounts::AccountKind;
use crate::base::ids::RailName;
use crate::base::money::Money;
use crate::rails::call::Phase;
use crate::restore::files::listing_days_of;
use crate::state::State;

/// Returns the rail and the kind of account that a provider credits, or `None` for any other counterparty.
pub(super) const fn credited_by(party: &Counterparty) -> Option<(RailName, AccountKind)> {
    match party {
        Counterparty::Bank => Some((RailName::BankRealTime, AccountKind::Bank)),
        Counterparty::NamedBank(bank) => Some((RailName::NamedBankRealTime(*bank), AccountKind::Bank)),
        Counterparty::Ismp => Some((RailName::Communication, AccountKind::Communication)),
        Counterparty::Ocs => Some((RailName::Ocs, AccountKind::Communication)),
        Counterparty::UppAccounts => Some((RailName::Upp, AccountKind::StoredValue)),
        _ => None,
    }
}

/// Returns `true` if a line may be a prize or a sweep. The OCS gets one request for refunds and credits alike.
pub(super) fn is_credit(row: &Difference) -> bool {
    is_of_kind(row, ClearingKind::Credit)
        || is_of_kind(row, ClearingKind::Refund) && row.counterparty == Counterparty::Ocs
}

pub(super) fn is_refund(row: &Difference) -> bool {
    is_of_kind(row, ClearingKind::Void) || is_of_kind(row, ClearingKind::Refund)
}

fn is_of_kind(row: &Difference, kind: ClearingKind) -> bool {
    row.theirs.as_ref().is_some_and(|line| line.kind == kind.name())
}

fn may_be_refund(row: &Difference) -> bool {
    is_refund(row) || row.counterparty == Counterparty::Ocs && is_credit(row)
}

pub(super) fn may_be_unbooked_refund(row: &Difference) -> bool {
    // A call that was open at the restore point may be booked days after the line that names it.
    let named = row.case.as_ref().filter(|_| row.ours.is_none());
    let is_booked = named.is_some_and(|case| case.call.step.is_credit() && case.call.phase == Phase::Approved);
    !is_booked && may_be_refund(row)
}

fn is_surplus_line(row: &Difference) -> bool {
    matches!(row.class, Class::TheirsOnly | Class::RepeatedLine)
}

pub(super) fn is_of_released_period(state: &State, row: &Difference) -> bool {
    state.restore.released.iter().any(|hold| listing_days_of(state, *hold, &row.counterparty).contains(&row.day))
}

/// Returns `true` for a line of a released lost period that may be a refund of the lost group.
pub(crate) fn is_lost_refund(state: &State, row: &Difference) -> bool {
    is_surplus_line(row) && row.fen.is_negative() && may_be_unbooked_refund(row) && is_of_released_period(state, row)
}

/// Returns `true` for a line that is offset, in full or in part, against a refund that was not sent.
pub(crate) fn is_offset_refund(state: &State, row: &Difference) -> bool {
    (state.restore.hold.is_some() || is_of_released_period(state, row))
        && is_surplus_line(row)
        && row.item + row.assigned > row.parked
        && row.msisdn.is_some()
        && may_be_refund(row)
}

/// Returns `true` for a refund line of a released lost period that a corrected file has withdrawn.
pub(crate) fn is_withdrawn_refund(state: &State, row: &Difference) -> bool {
    is_surplus_line(row) && row.fen == Money::ZERO && may_be_refund(row) && is_of_released_period(state, row)
}

/// Returns `true` for a line of a current or released lost period that may be the credit of a withdrawal, whose money the
/// restored wallet still has. The line of a discarded sweep counts too.
pub(crate) fn may_be_lost_withdrawal(state: &State, row: &Difference) -> bool {
    let discarded = &state.restore.discarded;
    let may_be_in_wallet = || match credited_by(&row.counterparty) {
        // Until the release, a line of the UPP that names no sweep is a lost credit.
        Some((_, AccountKind::StoredValue)) => {
            is_of_released_period(state, row)
                && row.theirs.as_ref().is_some_and(|line| discarded.has_sweep(line.amount))
        }
        Some(_) => is_of_lost_period(state, row),
        None => false,
    };
    is_unmatched_credit(row) && (discarded.has_line(row.id) || may_be_in_wallet())
}

/// Returns `true` for a credit that only a provider's file has, and that names no known call.
pub(super) fn is_unmatched_credit(row: &Difference) -> bool {
    row.class == Class::TheirsOnly && row.case.is_none() && is_credit(row)
}

/// Returns `true` for a line that a release has booked as a sweep or a prize, and that a corrected file has withdrawn or
/// reduced since. Its item is owed to the subscriber.
pub(crate) fn is_unpaid_credit(state: &State, row: &Difference) -> bool {
    row.case.is_none()
        && row.msisdn.is_some()
        && row.item.is_positive()
        && (row.recovered, row.assigned) == (Money::ZERO, Money::ZERO)
        && is_credit(row)
        && is_of_lost_period(state, row)
}

fn is_of_lost_period(state: &State, row: &Difference) -> bool {
    state.restore.holds().any(|hold| listing_days_of(state, hold, &row.counterparty).contains(&row.day))
}
