//! Rail engine: retries, queries and reverses calls whose result is unknown, by the same rules for every provider
//! (product §4).
//!
//! ```text
//!  authorization (hold, debit)   no response ─▶ query, as often as the rail's profile allows ─▶ reverse
//!  all other steps               no response ─▶ resend with the same keys ─▶ … ─▶ abandoned
//! ```
//!
//! The effect worker makes no decisions: it sends the calls that [`begin_calls`] has marked as sent and reports the
//! results. If the leader crashes in between, the row shows that the call may have taken effect, and the next leader
//! continues from there.

use crate::accounting::events as accounting;
use crate::base::ids::CallId;
use crate::rails;
use crate::rails::Asking;
use crate::rails::call::{Answer, Call, CallAnswer, CallStep, Phase, Subject};
use crate::rails::subjects::End;
use crate::rails::{give_up, subjects};
use crate::state::State;
use crate::state::journal::JournalBody;
use crate::state::outcome::Outcome;
use serde::{Deserialize, Serialize};

/// Command to mark calls as sent or queried, just before transmission. Runs in the home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct BeginCalls {
    /// Ids of the calls.
    pub calls: Vec<CallId>,
}

/// Applies [`crate::Verb::BeginCalls`]: marks due calls as sent or queried before transmission. A due call that is
/// already in flight is treated as timed out. Calls that are not due are skipped.
pub(crate) fn begin_calls(state: &mut State, BeginCalls { calls: ids }: &BeginCalls) -> Outcome {
    for &id in ids {
        if !state.entry.has_room() {
            break;
        }
        let Some(call) = state.call(id) else { continue };
        if call.rail.profile().asking == Asking::ByStatement
            || call.phase.is_final()
            || call.phase == Phase::Queued
            || call.next_at > state.now
        {
            continue;
        }
        match call.phase {
            Phase::Ready => rails::calls::change_call(state, id, send),
            Phase::Unknown if call.step.is_asked() => rails::calls::change_call(state, id, query),
            // Do not resend after the deadline: reconciliation searches only the files up to that day.
            Phase::Unknown if state.now > call.bound => unanswered(state, id),
            Phase::Unknown => rails::calls::change_call(state, id, send),
            _ => unanswered(state, id),
        }
    }
    Outcome::Done
}

fn send(state: &mut State, call: &mut Call) {
    if call.sent == 0 {
        call.first_sent_at = state.now;
    }
    call.sent = call.sent.saturating_add(1);
    call.phase = Phase::Sent;
    rails::calls::wait_until(state, call, state.now.plus_ms(call.rail.profile().answer_ms));
}

fn query(state: &mut State, call: &mut Call) {
    call.asked = call.asked.saturating_add(1);
    call.phase = Phase::Asking;
    rails::calls::wait_until(state, call, state.now.plus_ms(call.rail.profile().answer_ms));
}

/// Command to record the results of calls to providers. Runs in the home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RecordCalls {
    /// The result of each call.
    pub answers: Vec<CallAnswer>,
}

/// Applies [`crate::Verb::RecordCalls`]. Idempotent: a call's first final result stands.
pub(crate) fn record_calls(state: &mut State, RecordCalls { answers }: &RecordCalls) -> Outcome {
    for answer in answers {
        if !state.entry.has_room() {
            break;
        }
        if state.call(answer.call).is_some() {
            record_answer(state, answer.call, &answer.answer);
        }
    }
    Outcome::Done
}

/// Advances a call according to the provider's response.
pub(crate) fn record_answer(state: &mut State, id: CallId, answer: &Answer) {
    let phase = state.call(id).expect("the caller has found it").phase;
    let is_news = !phase.is_final() || phase == Phase::Superseded;
    if let Some((reference, on)) = answer.settlement().filter(|_| is_news) {
        state.entry.record(None, JournalBody::CallSettles { call: id, reference: reference.to_owned(), on });
    }
    let call = state.call(id).expect("the caller has found it");
    let (is_authorization, sent) = (call.step.is_asked(), call.sent);
    match (phase, answer) {
        (
            Phase::Sent | Phase::Unknown | Phase::Asking,
            Answer::Approved { reference } | Answer::Worth { reference, .. } | Answer::Settled { reference, .. },
        ) => {
            if let (Answer::Worth { amount, .. }, Subject::Recharge(_), CallStep::Hold) =
                (answer, call.subject, call.step)
            {
                state.rails.calls.get_mut(&id).expect("just found").amount = *amount;
            }
            rails::calls::end_call(state, id, Phase::Approved, reference);
            accounting::call_approved(state, id, answer.settlement().map(|(_, day)| day));
            subjects::call_ended(state, id, End::Approved);
            rails::calls::next_call(state, id);
        }
        (Phase::Sent | Phase::Unknown | Phase::Asking, Answer::Declined(refusal)) => {
            rails::calls::end_call(state, id, Phase::Declined(*refusal), "");
            subjects::call_ended(state, id, End::Failed);
            rails::calls::next_call(state, id);
        }
        // Conclusive only for the first attempt; on a retry, an earlier attempt may have arrived.
        (Phase::Sent, Answer::NotSent) if is_authorization && sent == 1 => {
            rails::calls::end_call(state, id, Phase::NotDone, "");
            subjects::call_ended(state, id, End::Failed);
            rails::calls::next_call(state, id);
        }
        #[cfg(feature = "mutants")]
        (Phase::Sent, Answer::NoAnswer)
            if is_authorization && state.is_mutant(crate::base::mutant::Mutant::TimeoutTakenForRefusal) =>
        {
            rails::calls::end_call(state, id, Phase::NotDone, "");
            subjects::call_ended(state, id, End::Failed);
        }
        (Phase::Sent | Phase::Asking, Answer::NotSent | Answer::NoAnswer) => unanswered(state, id),
        // The call may still be in transit, so reverse it.
        (Phase::Asking | Phase::Sent | Phase::Unknown, Answer::NeverSeen) if is_authorization => {
            give_up::supersede(state, id)
        }
        (Phase::Asking | Phase::Sent, Answer::NeverSeen) => unanswered(state, id),
        (
            Phase::Superseded,
            Answer::Approved { reference } | Answer::Worth { reference, .. } | Answer::Settled { reference, .. },
        ) => rails::calls::change_call(state, id, |state, call| {
            call.late_approval.get_or_insert(state.now);
            reference.clone_into(&mut call.reference);
        }),
        // A declined call needs no reversal; drop the reversal if it is still unsent.
        (Phase::Superseded, Answer::Declined(_)) => drop_undo_of(state, id),
        _ => {}
    }
}

/// Handles a missing response: schedules a query or a retry, reverses the call, or leaves it to reconciliation.
fn unanswered(state: &mut State, id: CallId) {
    let call = state.call(id).expect("the caller has found it");
    let profile = call.rail.profile();
    if call.step.is_asked() {
        match profile.ask_after_ms(call.asked) {
            Some(after) => {
                // The previous query may have run past the time scheduled for the next.
                let at = call.first_sent_at.plus_ms(after).max(state.now);
                rails::calls::change_call(state, id, |state, call| {
                    call.phase = Phase::Unknown;
                    rails::calls::wait_until(state, call, at);
                });
            }
            None => give_up::supersede(state, id),
        }
        return;
    }
    let at = state.now.plus_ms(profile.again_after_ms(call.sent));
    if at > call.bound {
        rails::calls::end_call(state, id, Phase::Abandoned, "");
        subjects::call_ended(state, id, End::Failed);
        rails::calls::next_call(state, id);
        return;
    }
    rails::calls::change_call(state, id, |state, call| {
        call.phase = Phase::Unknown;
        rails::calls::wait_until(state, call, at);
    });
}

fn drop_undo_of(state: &mut State, id: CallId) {
    let subject = state.call(id).expect("the caller has found it").subject;
    let undo = state.calls_about(subject).find(|call| {
        call.step == CallStep::Undo
            && matches!(call.phase, Phase::Ready | Phase::Queued)
            && call.original.as_ref().is_some_and(|original| original.call == id)
    });
    if let Some(undo) = undo.map(|call| call.id) {
        rails::calls::end_call(state, undo, Phase::NotDone, "");
        subjects::call_ended(state, undo, End::Failed);
        rails::calls::next_call(state, undo);
    }
}
