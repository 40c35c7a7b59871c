//! Finds the debit that a chargeback disputes (accounting 4.6).

use crate::accounting::balancing::Side;
use crate::accounting::balancing::chargebacks::Trace;
use crate::accounting::clearing::ClearingKind;
use crate::accounting::counterparty::Counterparty;
use crate::accounting::reconciliation::file_fees::effect_of_excess;
use crate::accounting::reconciliation::their_line::{Finding, FoundDifference};
use crate::accounting::reconciliation::{Class, Run};
use crate::base::ids::{AnyId, IssuedId};
use crate::base::time::BusinessDay;
use crate::cold::ColdRef;
use crate::rails::call::{Call, Phase};
use crate::state::State;

/// Number of calls after which a trace number repeats.
const TRACE_PERIOD: u64 = 999_999;
/// Maximum number of calls that are read for one trace number.
const CANDIDATES_MAX: usize = 32;

/// Returns the serials of the calls that may have `trace`, newest first.
fn serials_of(state: &State, run: &Run, trace: Trace) -> Vec<u64> {
    let mut days = (run.day.0.saturating_sub(365)..=run.day.0).rev().map(BusinessDay);
    let Some(day) = days.find(|day| day.start().month_to_second_in_china()[..2] == trace.time[..2]) else {
        return Vec::new();
    };
    let next_day = state.rails.first_serials.iter_from(day.next()).next();
    let last = next_day.map_or(state.rails.last_serial, |(_, first)| *first);
    let periods = 0..=last.saturating_sub(trace.number) / TRACE_PERIOD;
    periods.rev().take(CANDIDATES_MAX).map(|period| trace.number + period * TRACE_PERIOD).collect()
}

/// Returns the rows that a chargeback may refer to. Its `their_id` is a case number, so it is never used.
pub(super) fn candidates(state: &State, run: &Run, theirs: &Side) -> Vec<ColdRef> {
    let id = &theirs.our_id;
    match Trace::parse(id) {
        Some(trace) => serials_of(state, run, trace).into_iter().map(ColdRef::Serial).collect(),
        None => id.parse().ok().map(ColdRef::Id).or(id.parse().ok().map(ColdRef::Serial)).into_iter().collect(),
    }
}

fn debit_of<'a>(state: &'a State, run: &Run, theirs: &Side) -> Option<&'a Call> {
    let trace = Trace::parse(&theirs.our_id);
    let mut calls = candidates(state, run, theirs).into_iter().filter_map(|name| match name {
        ColdRef::Id(id) => state.call(id.as_id()?),
        ColdRef::Serial(serial) => state.call_with_serial(serial),
        ColdRef::Natural(_) | ColdRef::Request(_) => None,
    });
    let named = calls.find(|call| {
        Counterparty::of_rail(call.rail) == run.counterparty
            && trace.is_none_or(|trace| trace.time == call.keys.at.month_to_second_in_china())
    })?;
    // Some banks identify a capture by its hold.
    [named].into_iter().chain(state.calls_about(named.subject)).find(|call| call.step.is_debit())
}

/// Returns the difference for a chargeback or its reversal. Our side is the disputed debit, if it is known.
pub(super) fn difference(state: &State, run: &Run, kind: ClearingKind, theirs: Side) -> FoundDifference {
    let debit = debit_of(state, run, &theirs);
    let ours = debit.map(|call| {
        let refunded = call.subject.payment().and_then(|id| state.payment(id)).map(|payment| payment.refunded);
        Side {
            kind: call.step.name().to_owned(),
            our_id: call.id.to_string(),
            time: Some(call.keys.at),
            amount: call.amount,
            status: if call.phase == Phase::Approved { "done" } else { call.phase.name() }.to_owned(),
            day: Some(call.keys.at.business_day()),
            note: refunded.filter(|sum| sum.is_positive()).map(|sum| format!("{sum} refunded")).unwrap_or_default(),
            ..Side::default()
        }
    });
    FoundDifference {
        ours,
        ..FoundDifference::theirs(Class::Chargeback, kind, theirs, debit.map(|call| AnyId::of(call.id)))
    }
}

/// Returns the difference for a fee that is a line of its own, which no plan covers. A handling fee names its debit.
pub(super) fn charge(state: &State, run: &Run, theirs: Side) -> FoundDifference {
    let about = debit_of(state, run, &theirs).map(|call| AnyId::of(call.id));
    let fen = effect_of_excess(&run.counterparty, theirs.done_amount());
    FoundDifference { fen, ..FoundDifference::theirs(Class::FeeDiffers, ClearingKind::Charge, theirs, about) }
}

/// Returns the order of a chargeback if it is past retention. Matching can read it from the journal; `apply` cannot.
pub(super) fn pruned_order(state: &State, finding: &Finding) -> Option<Finding> {
    let Finding::Differs(found) = finding else { return None };
    let call = state.call(found.about.filter(|_| found.class == Class::Chargeback)?.as_id()?)?;
    let order = state.order(state.payment(call.subject.payment()?)?.order?)?;
    let link = Finding::PrunedOrder(found.key, order.id, order.sp, order.msisdn);
    state.is_too_old(order.id.issued_at()).then_some(link)
}
