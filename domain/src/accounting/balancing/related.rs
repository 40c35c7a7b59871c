//! Related items (accounting 4.2): the differences that files reveal about one payment, top-up or prize. Only their net
//! amount is owed to the subscriber.

use crate::accounting::balancing::{Difference, DoubtOutcome, suspense};
use crate::accounting::reconciliation::Class;
use crate::base::digest::ContentDigest;
use crate::base::ids::{DifferenceId, IssuedId};
use crate::base::money::Money;
use crate::rails::call::{Call, CallStep, Phase, Subject};
use crate::state::State;

/// Maximum number of related differences that are read. It bounds the work for a forged file.
const ROWS_MAX: usize = 64;

fn key(call: &Call, subject: Subject) -> u128 {
    let mut digest = ContentDigest::default();
    digest.feed(&(call.account, subject.payment().map_or(subject, Subject::Payment)));
    digest.finish()
}

/// Returns the index key of a difference that a file has revealed about a call, or that is the failed refund of one.
pub(crate) fn key_of(row: &Difference) -> Option<u128> {
    row.case.as_deref().filter(|case| case.is_correction).map(|case| key(&case.call, case.subject))
}

/// Returns `true` for a surplus line about a booked call whose entry was not compared. It may be that very entry.
pub(super) fn may_be_booked(row: &Difference) -> bool {
    matches!(row.class, Class::TheirsOnly | Class::RepeatedLine)
        && row.ours.is_none()
        && row.fen.is_positive()
        && row.case.as_ref().is_some_and(|case| case.call.phase == Phase::Approved)
}

/// Returns `true` if the item is money that the subscriber has overpaid or underpaid, other than by a chargeback.
fn is_member(row: &Difference) -> bool {
    match row.class {
        Class::FeeDiffers | Class::Chargeback => false,
        Class::TheirsOnly => !may_be_booked(row),
        Class::InDoubt => row.doubt_outcome == DoubtOutcome::Declined,
        _ => true,
    }
}

fn rows_under(state: &State, key: u128) -> impl Iterator<Item = &Difference> {
    let rows = state.accounting.balancing.related.iter_from((key, DifferenceId::from_bits(0)));
    rows.take_while(move |((of, _), ())| *of == key)
        .take(ROWS_MAX)
        .filter_map(move |((_, id), ())| state.difference(*id))
}

/// Returns the related items of the payment, top-up or prize behind `call`, oldest first.
pub(super) fn items<'a>(state: &'a State, call: &Call) -> Vec<&'a Difference> {
    rows_under(state, key(call, state.purpose_of(call).0)).filter(|row| is_member(row)).collect()
}

/// Returns `true` if a chargeback takes exactly the surplus of `other`, if `other` is a duplicate debit, or if it is a
/// return that would exceed the debit together with the chargeback. Any other chargeback may concern the purchase itself.
fn takes_back(state: &State, chargeback: &Difference, other: &Difference) -> bool {
    let is_return = |call: &Call| matches!(call.step, CallStep::Void | CallStep::Refund);
    let overlaps = |call: &Call| {
        let others = state.calls_about(call.subject).filter(|one| one.id != call.id && one.phase == Phase::Approved);
        let returned = call.amount + others.filter(|one| is_return(one)).map(|one| one.amount).sum::<Money>();
        is_return(call)
            && !matches!(call.subject, Subject::AdjustmentRefund(_))
            && call.original.as_ref().is_some_and(|debit| returned - chargeback.parked > debit.amount)
    };
    let is_concerned = |call: &Call| other.class == Class::RepeatedLine && call.step.is_debit() || overlaps(call);
    chargeback.class == Class::Chargeback
        && is_member(other)
        && other.parked.is_positive()
        && chargeback.parked.is_negative()
        && (chargeback.parked == -other.parked || other.case.as_ref().is_some_and(|case| is_concerned(&case.call)))
}

/// Indexes a difference, and offsets its item against the opposite related items.
pub(crate) fn offset(state: &mut State, id: DifferenceId) {
    let Some(key) = state.difference(id).and_then(key_of) else { return };
    state.accounting.balancing.related.insert((key, id), ());
    let row = state.difference(id).expect("just found");
    let others: Vec<DifferenceId> = rows_under(state, key)
        .filter(|other| {
            is_member(row) && is_member(other) || takes_back(state, row, other) || takes_back(state, other, row)
        })
        .map(|other| other.id)
        .collect();
    for other in others {
        suspense::offset(state, id, other);
    }
}

/// Returns the amount of chargebacks that the related items of `call` have offset, in fen.
pub(super) fn taken_back(state: &State, call: &Call) -> Money {
    let offset_part = |row: &Difference| {
        let refunded: Money = row.calls.iter().filter_map(|id| state.call(*id)).map(|refund| refund.amount).sum();
        row.parked - row.item - row.assigned - refunded
    };
    let parked = items(state, call).into_iter().filter(|row| row.class != Class::InDoubt);
    parked.map(offset_part).sum::<Money>().max(Money::ZERO)
}

/// Returns `true` if the related items of `call` include a loss, open or assigned, that a credit must cover first.
pub(super) fn has_loss(state: &State, call: &Call) -> bool {
    items(state, call).into_iter().map(|row| row.assigned + row.item.min(Money::ZERO)).sum::<Money>().is_negative()
}

/// Returns `true` if the files say that an approved void, refund or credit was not executed in full.
pub(super) fn is_unexecuted(state: &State, row: &Difference) -> bool {
    let Some(case) = row.case.as_deref() else { return false };
    let says = |other: &Difference, status: &str| {
        other.case.as_ref().is_some_and(|known| known.call.id == case.call.id)
            && other.theirs.as_ref().is_some_and(|theirs| theirs.status == status)
    };
    case.call.phase == Phase::Approved
        && is_member(row)
        && (!says(row, "open") || items(state, &case.call).into_iter().any(|other| says(other, "failed")))
        // A file that is not matched yet may list the call.
        && !state.runs_of(&row.counterparty).any(|run| state.is_to_match(run))
}
