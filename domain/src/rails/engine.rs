//! Retry, query and reversal of calls whose result is unknown (product §4): one set of rules brings every call to its
//! end, whoever the peer is.
//!
//! ```text
//!  is asked (hold, take)          no answer ─▶ ask, as often as the peer's habits allow ─▶ undo it
//!  has to be done (the others)    no answer ─▶ send again with the same keys ─▶ … ─▶ abandoned
//! ```
//!
//! The driver does nothing on its own: it sends what [`State::begin_calls`] has marked as sent, and brings
//! back what came of it. A leader that dies between the two leaves a row that says "it may have
//! happened", and the next one goes on by the same rules.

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

/// Marks calls as sent, or as queried, just before they are. Home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct BeginCalls {
    /// Ids of the calls.
    pub calls: Vec<CallId>,
}

/// See [`crate::Verb::BeginCalls`]: marks what is due as sent, or as asked about, before it is. What
/// was sent before and has had no answer is taken for unanswered. Harmless for a call that is not
/// due.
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
            Phase::Unknown if call.step.is_asked() => rails::calls::change_call(state, id, ask),
            // Reconciliation looks for it in the files up to its bound, and in no later one.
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

fn ask(state: &mut State, call: &mut Call) {
    call.asked = call.asked.saturating_add(1);
    call.phase = Phase::Asking;
    rails::calls::wait_until(state, call, state.now.plus_ms(call.rail.profile().answer_ms));
}

/// Results of calls to external systems. Home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RecordCalls {
    /// Each call and its answer.
    pub answers: Vec<CallAnswer>,
}

/// See [`crate::Verb::RecordCalls`]. Harmless when repeated: the first end of a call stands.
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

/// Brings a call on by its answer.
pub(crate) fn record_answer(state: &mut State, id: CallId, answer: &Answer) {
    let phase = state.call(id).expect("the caller has found it").phase;
    let is_news = !phase.is_final() || phase == Phase::Superseded;
    if let Some((reference, on)) = answer.settlement().filter(|_| is_news) {
        state.entry.record(None, JournalBody::CallSettles { call: id, reference: reference.to_owned(), on });
    }
    let call = state.call(id).expect("the caller has found it");
    let (asked, sent) = (call.step.is_asked(), call.sent);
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
        // Only the first sending can be known to have been in vain; an earlier one may have arrived.
        (Phase::Sent, Answer::NotSent) if asked && sent == 1 => {
            rails::calls::end_call(state, id, Phase::RequestError, "");
            subjects::call_ended(state, id, End::Failed);
            rails::calls::next_call(state, id);
        }
        #[cfg(feature = "mutants")]
        (Phase::Sent, Answer::NoAnswer)
            if asked && state.is_mutant(crate::base::mutant::Mutant::TimeoutTakenForRefusal) =>
        {
            rails::calls::end_call(state, id, Phase::RequestError, "");
            subjects::call_ended(state, id, End::Failed);
        }
        (Phase::Sent | Phase::Asking, Answer::NotSent | Answer::NoAnswer) => unanswered(state, id),
        // It may still be on its way: forbid it.
        (Phase::Asking | Phase::Sent | Phase::Unknown, Answer::NeverSeen) if asked => give_up::supersede(state, id),
        (Phase::Asking | Phase::Sent, Answer::NeverSeen) => unanswered(state, id),
        (
            Phase::Superseded,
            Answer::Approved { reference } | Answer::Worth { reference, .. } | Answer::Settled { reference, .. },
        ) => rails::calls::change_call(state, id, |state, call| {
            call.late_approval.get_or_insert(state.now);
            reference.clone_into(&mut call.reference);
        }),
        // What surely did not happen needs no undoing, if that is still to be sent.
        (Phase::Superseded, Answer::Declined(_)) => drop_undo_of(state, id),
        _ => {}
    }
}

/// There is no answer: ask, send again, undo, or leave it to reconciliation.
fn unanswered(state: &mut State, id: CallId) {
    let call = state.call(id).expect("the caller has found it");
    let profile = call.rail.profile();
    if call.step.is_asked() {
        match profile.ask_after_ms(call.asked) {
            Some(after) => {
                // An answer to the question before may have taken longer than to the next one.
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
        rails::calls::end_call(state, undo, Phase::RequestError, "");
        subjects::call_ended(state, undo, End::Failed);
        rails::calls::next_call(state, undo);
    }
}
