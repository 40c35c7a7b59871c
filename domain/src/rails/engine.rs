//! Rail engine: retries, queries and reverses calls whose result is unknown, by the same rules for every provider
//! (source §5.3).
//!
//! ```text
//!  authorization (hold, debit)   no response ─▶ query, as often as the rail's profile allows ─▶ reverse
//!  all other steps               no response ─▶ resend with the same keys ─▶ … ─▶ abandoned
//!  a credit to the OCS           no response ─▶ abandoned;  certainly not sent ─▶ ready again
//! ```
//!
//! The effect worker makes no decisions: it sends the calls that [`begin_calls`] has marked as sent and reports the
//! results. If the leader crashes in between, the row shows that the call may have taken effect, and the next leader
//! continues from there.

use mpss_mutants::{Mutant, is_planted};
use serde::{Deserialize, Serialize};

use crate::accounting::balancing::queries::{failed_capture, wallet_debt};
use crate::accounting::balancing::{chargebacks, refunds};
use crate::accounting::events as accounting;
use crate::base::ids::{CallId, DifferenceId, RailName};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::controls::step::{MovementRequest, Party};
use crate::controls::{MovementKind, Permit};
use crate::partners::admission;
use crate::rails::call::{Call, CallReport, CallResult, CallStep, Phase, Subject};
use crate::rails::subjects::{self, CallOutcome};
use crate::rails::{self, QueryMode, abandon, ocs};
use crate::restore::lost_refunds::{self, LostRefund, LostRefundLines};
use crate::restore::{credits, discarded};
use crate::state::State;
use crate::state::journal::JournalBody;
use crate::state::outcome::Outcome;

/// Time for which a credit without a response may still be on its way to the provider, in ms.
const IN_TRANSIT_MS: u64 = 3_600_000;

/// Command to mark calls as sent or queried, just before transmission. Runs in the home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct BeginCalls {
    /// Ids of the calls.
    pub calls: Vec<CallId>,
}

/// Applies [`crate::Command::BeginCalls`]: marks due calls as sent or queried before transmission. A due call that is
/// already in flight is treated as timed out. Calls that are not due are skipped.
pub(crate) fn begin_calls(state: &mut State, BeginCalls { calls: ids }: &BeginCalls) -> Outcome {
    let lost_lines = LostRefundLines::default();
    for &id in ids {
        if !state.entry.has_capacity() {
            break;
        }
        let Some(call) = state.call(id) else { continue };
        if call.rail.profile().query_mode == QueryMode::ByStatement
            || call.phase.is_final()
            || call.phase == Phase::Queued
            || call.next_at > state.now
        {
            continue;
        }
        match call.phase {
            Phase::Ready if may_have_been_sent_by_lost_group(state, call) => assume_sent(state, id),
            Phase::Ready if state.awaits_capture_outcome(call) => postpone(state, id),
            Phase::Ready if state.is_refund_held(call) && !credits::is_to_withhold(state, call) => postpone(state, id),
            Phase::Ready if let Some(evidence) = lost_lines.evidence_of(state, call) => match evidence {
                LostRefund::Certain(lines) => offset_lost_refunds(state, id, &lines),
                LostRefund::Discarded => adopt_discarded_refund(state, id),
                // Staff could not pay the part that a chargeback leaves, so the call waits until they resolve the line.
                LostRefund::Possible if chargebacks::is_charged_back(state, call) => postpone(state, id),
                LostRefund::Possible => abandon_now(state, id),
            },
            Phase::Ready if chargebacks::is_charged_back(state, call) => withhold(state, id),
            Phase::Ready if admission::is_too_late(state, call) => fail_unsent(state, id),
            Phase::Ready => send_first(state, id),
            Phase::Unknown if call.step.is_authorization() => rails::calls::change_call(state, id, query),
            // Do not resend after the deadline: reconciliation searches only the files up to that day.
            Phase::Unknown if state.now > call.deadline => handle_no_response(state, id),
            // If no earlier attempt has arrived, another one would reach the number's next owner.
            Phase::Unknown if has_lost_number(state, call) => {
                rails::calls::change_call(state, id, |state, call| call.deadline = state.now);
                handle_no_response(state, id);
            }
            Phase::Unknown => rails::calls::change_call(state, id, send),
            _ => handle_no_response(state, id),
        }
    }
    Outcome::Done
}

/// Returns `true` for a call from before a restore that a discarded entry has sent, or whose provider would not recognize
/// it as a repeat.
fn may_have_been_sent_by_lost_group(state: &State, call: &Call) -> bool {
    state.restore.discarded.has_sent(call.id)
        || !call.rail.profile().detects_repeats && !call.step.is_authorization() && state.precedes_restore(call.keys.at)
}

/// Treats a call as sent without a response at some time since it was created.
fn assume_sent(state: &mut State, id: CallId) {
    rails::calls::change_call(state, id, |state, call| {
        call.deadline = state.now.plus_ms(call.rail.profile().give_up_ms);
        send(state, call);
        call.first_sent_at = call.keys.at;
    });
    handle_no_response(state, id);
}

/// Examines a ready call again later. The wait does not count towards its deadline.
fn postpone(state: &mut State, id: CallId) {
    rails::calls::change_call(state, id, |state, call| {
        let profile = call.rail.profile();
        call.deadline = state.now.plus_ms(profile.give_up_ms);
        rails::calls::wait_until(state, call, state.now.plus_ms(profile.backoff_ms.1));
    });
}

/// Declines a void or refund without transmission, and uses its money to cover the chargeback that preceded it.
/// A second call refunds the remainder.
fn withhold(state: &mut State, id: CallId) {
    let call = state.call(id).expect("the caller has found it").clone();
    let remainder = chargebacks::remainder(state, &call);
    add_remainder(state, call, remainder);
    rails::calls::change_call(state, id, |state, call| {
        call.amount -= remainder;
        send(state, call);
    });
    record_result(state, id, &CallResult::Declined(Refusal::ChargedBack));
    if let Some(item) = state.doubt_of(id).map(|row| row.id) {
        chargebacks::link(state, item);
        chargebacks::offset(state, item);
    }
}

/// Ends a void or refund without transmission, with the result and up to the amount of a discarded one. A second call
/// refunds the remainder.
fn adopt_discarded_refund(state: &mut State, id: CallId) {
    let call = state.call(id).expect("the caller has found it").clone();
    let paid = discarded::adopt_refund(state, &call).expect("the caller has found it");
    let remainder = call.amount - paid.amount;
    add_remainder(state, call, remainder);
    rails::calls::change_call(state, id, |_, call| {
        call.amount = paid.amount;
        call.phase = Phase::Sent;
        call.first_sent_at = paid.sent_at;
    });
    match paid.approval {
        Some(reference) => record_result(state, id, &CallResult::Approved { reference }),
        None => abandon_now(state, id),
    }
}

/// Adds a refund for the part of a void or refund that `call` will not return, if there is one.
fn add_remainder(state: &mut State, call: Call, remainder: Money) {
    if remainder.is_positive() {
        let Call { rail, subject, original, .. } = call;
        rails::calls::add_call(state, Permit::COMPENSATION, rail, CallStep::Refund, subject, remainder, original);
    }
}

/// Ends a void or refund without transmission, because the lost group has made the refunds of `lines`, which is not empty.
pub(crate) fn offset_lost_refunds(state: &mut State, id: CallId, lines: &[DifferenceId]) {
    lost_refunds::adopt_line(state, id, lines[0]);
    // An abandoned call counts as possibly executed, so that a chargeback of the same debit takes it into account.
    abandon_now(state, id);
    lost_refunds::offset(state, id, lines);
}

/// Marks a call as sent for the first time, or declines it without transmission.
fn send_first(state: &mut State, id: CallId) {
    let checked = rails::calls::change_call(state, id, |state, call| {
        // A refund or credit follows its account to a new number.
        if is_addressed_by_number(call)
            && !call.step.is_authorization()
            && let Some(account) = state.account(call.account)
        {
            call.msisdn = account.msisdn;
        }
        let checked = check_unsent(state, call);
        send(state, call);
        checked
    });
    if let Err(refusal) = checked {
        record_result(state, id, &CallResult::Declined(refusal));
        if let Some(capture) = state.call(id).and_then(|call| failed_capture(state, call)) {
            refunds::offset_failed_capture(state, id, capture);
        }
    }
}

/// Checks that nothing has happened to a waiting call that forbids its transmission.
fn check_unsent(state: &State, call: &Call) -> Result<(), Refusal> {
    match call.subject {
        Subject::BillCredit(key) if call.step == CallStep::Credit && state.is_bill_credit_withheld(key) => {
            Err(Refusal::LineNotInService)
        }
        _ if has_lost_number(state, call) => Err(Refusal::LineNotInService),
        _ if failed_capture(state, call).is_some() => Err(Refusal::RefundExceedsPaid),
        // A discarded sweep has replaced this one.
        Subject::Sweep(_)
            if call.step == CallStep::Credit
                && state.known_account(call.account).available < state.discarded_withdrawals(call.account) =>
        {
            Err(Refusal::InsufficientFunds)
        }
        Subject::Withdrawal(id) => {
            let wallet = state.withdrawal(id).expect("a withdrawal is retained while its call is open").wallet;
            if state.account(wallet).is_some_and(|row| row.available < wallet_debt(state, wallet)) {
                return Err(Refusal::InsufficientFunds);
            }
            MovementRequest {
                kind: MovementKind::QueuedWithdrawal,
                payer: Party::Account(&state.known_account(wallet)),
                payee: Party::Account(&state.known_account(call.account)),
                amount: call.amount,
            }
            .check(state)
            .map(|_| ())
        }
        _ => Ok(()),
    }
}

/// Returns `true` if a call would debit or credit a number that its subscriber no longer has.
fn has_lost_number(state: &State, call: &Call) -> bool {
    is_addressed_by_number(call)
        && state
            .account(call.account)
            .is_some_and(|row| row.msisdn != call.msisdn || state.former_owner_of(row.id).is_some())
}

/// Returns `true` if the provider finds the account by the call's number, and not by a card or an earlier call.
const fn is_addressed_by_number(call: &Call) -> bool {
    (call.rail.is_phone_bill() || matches!(call.rail, RailName::Upp))
        && !matches!(call.step, CallStep::Capture | CallStep::Release | CallStep::Undo)
}

fn send(state: &mut State, call: &mut Call) {
    // The earlier attempts of a call that is sent once were deferred.
    if call.sent == 0 || call.is_sent_once() {
        call.first_sent_at = state.now;
    }
    call.sent = call.sent.saturating_add(1);
    call.phase = Phase::Sent;
    rails::calls::wait_until(state, call, state.now.plus_ms(call.rail.profile().response_timeout_ms));
}

fn query(state: &mut State, call: &mut Call) {
    call.queries = call.queries.saturating_add(1);
    call.phase = Phase::Querying;
    rails::calls::wait_until(state, call, state.now.plus_ms(call.rail.profile().response_timeout_ms));
}

/// Command to record the results of calls to providers. Runs in the home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RecordCalls {
    /// The result of each call.
    pub results: Vec<CallReport>,
}

/// Applies [`crate::Command::RecordCalls`]. Idempotent: a call's first final result stands.
pub(crate) fn record_calls(state: &mut State, RecordCalls { results }: &RecordCalls) -> Outcome {
    for response in results {
        if !state.entry.has_capacity() {
            break;
        }
        if state.call(response.call).is_some() {
            record_result(state, response.call, &response.result);
        }
    }
    Outcome::Done
}

/// Advances a call according to the provider's response.
pub(crate) fn record_result(state: &mut State, id: CallId, response: &CallResult) {
    let phase = state.call(id).expect("the caller has found it").phase;
    let is_new = !phase.is_final() || phase == Phase::Superseded;
    if let Some((reference, on)) = response.settlement().filter(|_| is_new) {
        state.entry.record(None, JournalBody::CallSettles { call: id, reference: reference.to_owned(), on });
    }
    let call = state.call(id).expect("the caller has found it");
    let (is_authorization, sent) = (call.step.is_authorization(), call.sent);
    match (phase, response) {
        (
            Phase::Sent | Phase::Unknown | Phase::Querying,
            CallResult::Approved { reference }
            | CallResult::CardValue { reference, .. }
            | CallResult::Granted { reference, .. }
            | CallResult::Settled { reference, .. },
        ) => {
            if let (CallResult::Granted { valid_ms: Some(valid_ms), .. }, Subject::Payment(payment), CallStep::Hold) =
                (response, call.subject, call.step)
            {
                let capture_by = Some(ocs::capture_by(call, *valid_ms));
                state.rails.payments.get_mut(&payment).expect("the subject is retained").capture_by = capture_by;
            }
            let call = state.call(id).expect("the caller has found it");
            if let (CallResult::CardValue { amount, .. }, Subject::Recharge(_), CallStep::Hold) =
                (response, call.subject, call.step)
            {
                state.rails.calls.get_mut(&id).expect("just found").amount = *amount;
            }
            rails::calls::finish_call(state, id, Phase::Approved, reference);
            accounting::call_approved(state, id, response.settlement().map(|(_, day)| day));
            subjects::on_call_final(state, id, CallOutcome::Approved);
            rails::calls::next_call(state, id);
        }
        // The session may be gone because an agent's duplicate, or a group that a restore has replaced, has charged it.
        (Phase::Sent, CallResult::Declined(_))
            if call.step == CallStep::Capture && !call.rail.profile().detects_repeats =>
        {
            abandon_now(state, id)
        }
        (Phase::Sent | Phase::Unknown | Phase::Querying, CallResult::Declined(refusal)) => {
            rails::calls::finish_call(state, id, Phase::Declined(*refusal), "");
            subjects::on_call_final(state, id, CallOutcome::Failed);
            rails::calls::next_call(state, id);
        }
        (Phase::Sent, CallResult::GrantRejected { reference, refusal }) if is_authorization => {
            rails::calls::finish_call(state, id, Phase::Declined(*refusal), reference);
            abandon::add_undo(state, id);
            subjects::on_call_final(state, id, CallOutcome::Failed);
        }
        (Phase::Sent, CallResult::Inconclusive) if !is_authorization => abandon_now(state, id),
        (Phase::Sent, CallResult::Deferred { attempt }) if call.is_sent_once() && *attempt == sent => defer(state, id),
        // Conclusive only for the first attempt; on a retry, an earlier attempt may have arrived.
        (Phase::Sent, CallResult::NotSent) if is_authorization && sent == 1 => fail_unsent(state, id),

        (Phase::Sent, CallResult::NoResponse) if is_authorization && mutant_declines(state, id) => {}
        (Phase::Sent | Phase::Querying, CallResult::NotSent | CallResult::NoResponse) => handle_no_response(state, id),
        // The call may still be in transit, so reverse it.
        (Phase::Querying | Phase::Sent | Phase::Unknown, CallResult::NotFound) if is_authorization => {
            abandon::supersede(state, id)
        }
        (Phase::Querying | Phase::Sent, CallResult::NotFound) => handle_no_response(state, id),
        (
            Phase::Superseded,
            CallResult::Approved { reference }
            | CallResult::CardValue { reference, .. }
            | CallResult::Granted { reference, .. }
            | CallResult::GrantRejected { reference, .. }
            | CallResult::Settled { reference, .. },
        ) => record_late_approval(state, id, reference),
        // A declined call needs no reversal; drop the reversal if it is still unsent.
        (Phase::Superseded, CallResult::Declined(_)) => drop_undo_of(state, id),
        _ => {}
    }
}

/// Records the approval of a call that is already being reversed.
fn record_late_approval(state: &mut State, id: CallId, reference: &str) {
    let call = state.call(id).expect("the caller has found it");
    // The OCS does not remember a release that has overtaken its hold.
    let needs_release =
        !call.rail.profile().detects_repeats && call.late_approval.is_none() && state.link(call.account).is_some();
    rails::calls::change_call(state, id, |state, call| {
        call.late_approval.get_or_insert(state.now);
        reference.clone_into(&mut call.reference);
    });
    if needs_release {
        // An unsent release would lack the host that has the session.
        drop_undo_of(state, id);
        abandon::add_undo(state, id);
    }
}

/// Schedules another first attempt of a credit that has not been sent, or fails it at its deadline.
fn defer(state: &mut State, id: CallId) {
    let call = state.call(id).expect("the caller has found it");
    let at = state.now.plus_ms(call.rail.profile().retry_after_ms(call.sent));
    if at > call.deadline {
        return fail_unsent(state, id);
    }
    rails::calls::change_call(state, id, |state, call| {
        call.phase = Phase::Ready;
        rails::calls::wait_until(state, call, at);
    });
}

/// Leaves a call to reconciliation before its deadline, which then becomes the last moment at which it can take effect.
pub(crate) fn abandon_now(state: &mut State, id: CallId) {
    rails::calls::change_call(state, id, |state, call| call.deadline = state.now.plus_ms(IN_TRANSIT_MS));
    abandon_call(state, id);
}

fn abandon_call(state: &mut State, id: CallId) {
    rails::calls::finish_call(state, id, Phase::Abandoned, "");
    subjects::on_call_final(state, id, CallOutcome::Failed);
    rails::calls::next_call(state, id);
}

/// Handles a missing response: schedules a query or a retry, reverses the call, or leaves it to reconciliation.
fn handle_no_response(state: &mut State, id: CallId) {
    let call = state.call(id).expect("the caller has found it");
    let profile = call.rail.profile();
    if call.step.is_authorization() {
        match profile.query_after_ms(call.queries) {
            Some(after) => {
                // The previous query may have run past the time scheduled for the next.
                let at = call.first_sent_at.plus_ms(after).max(state.now);
                rails::calls::change_call(state, id, |state, call| {
                    call.phase = Phase::Unknown;
                    rails::calls::wait_until(state, call, at);
                });
            }
            None => abandon::supersede(state, id),
        }
        return;
    }
    if call.is_sent_once() && !is_planted(Mutant::OcsCreditRepeated) {
        return abandon_now(state, id);
    }
    let at = state.now.plus_ms(profile.retry_after_ms(call.sent));
    if at > call.deadline {
        return abandon_call(state, id);
    }
    rails::calls::change_call(state, id, |state, call| {
        call.phase = Phase::Unknown;
        rails::calls::wait_until(state, call, at);
    });
}

/// Ends a call that has not reached its provider.
fn fail_unsent(state: &mut State, id: CallId) {
    rails::calls::finish_call(state, id, Phase::NotDone, "");
    subjects::on_call_final(state, id, CallOutcome::Failed);
    rails::calls::next_call(state, id);
}

fn drop_undo_of(state: &mut State, id: CallId) {
    let subject = state.call(id).expect("the caller has found it").subject;
    let undo = state.calls_about(subject).find(|call| {
        call.step == CallStep::Undo
            && matches!(call.phase, Phase::Ready | Phase::Queued)
            && call.original.as_ref().is_some_and(|original| original.call == id)
    });
    if let Some(undo) = undo.map(|call| call.id) {
        fail_unsent(state, undo);
    }
}

fn mutant_declines(state: &mut State, id: CallId) -> bool {
    let declines = is_planted(Mutant::TimeoutTreatedAsDecline);
    if declines {
        rails::calls::finish_call(state, id, Phase::NotDone, "");
        subjects::on_call_final(state, id, CallOutcome::Failed);
    }
    declines
}
