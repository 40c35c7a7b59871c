//! The meaning of a Credit-Control-Answer. A call is declined only if the answer proves that it was not executed.

use mpss_domain::rails::call::CallResult;
use mpss_domain::{Money, Refusal};

use super::codes::{avp, result};
use super::message::Message;
use super::money::{amount_of, levels};

/// Maximum length of a DiameterIdentity, in bytes. The OCS's is stored in the replicated state.
const IDENTITY_BYTES_MAX: usize = 255;

/// What a request asks of the OCS.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Purpose {
    /// Opens a session that reserves this amount.
    Hold(Money),
    /// Ends a session with a charge.
    Capture,
    /// Ends a session without a charge.
    Release,
    /// Credits the account.
    Credit,
}

/// Returns the result of a call that was sent once.
pub(super) fn of_first_attempt(answer: &Message, purpose: Purpose) -> CallResult {
    let Some(code) = result_code(answer) else { return CallResult::NoResponse };
    let has_session = answer.avps.u32(avp::RESULT_CODE) == Some(result::SUCCESS);
    match (purpose, code) {
        (Purpose::Hold(amount), result::SUCCESS) => grant(answer, amount),
        (Purpose::Hold(_), _) if has_session || code == result::CREDIT_CONTROL_NOT_APPLICABLE => {
            rejected_grant(answer, refusal_of(code).unwrap_or(Refusal::DeclinedByProvider))
        }
        (_, result::SUCCESS) | (Purpose::Release, result::UNKNOWN_SESSION_ID) => {
            CallResult::Approved { reference: String::new() }
        }
        _ => refusal_of(code).map_or(CallResult::NoResponse, CallResult::Declined),
    }
}

/// Returns the result of a call that was sent again. An error says nothing about the earlier attempts.
pub(super) fn of_repeat(answer: &Message, purpose: Purpose) -> CallResult {
    let is_permanent = result_code(answer).is_some_and(|code| result::PERMANENT_FAILURES.contains(&code));
    match of_first_attempt(answer, purpose) {
        CallResult::Declined(_) | CallResult::NoResponse if is_permanent => CallResult::Inconclusive,
        CallResult::Declined(_) => CallResult::NoResponse,
        other => other,
    }
}

/// Returns whether the answer to a balance check is about a line that can pay, or `None` if it does not say.
pub(super) fn is_in_service(answer: &Message) -> Option<bool> {
    match result_code(answer)? {
        result::SUCCESS | result::CREDIT_LIMIT_REACHED => Some(true),
        result::END_USER_SERVICE_DENIED | result::CREDIT_CONTROL_NOT_APPLICABLE | result::USER_UNKNOWN => Some(false),
        _ => None,
    }
}

/// Returns the Result-Code, or that of a failed MSCC if the message reports success. Returns `None` if one is malformed.
pub(super) fn result_code(answer: &Message) -> Option<u32> {
    let outer = answer.avps.u32(avp::RESULT_CODE)?;
    if outer != result::SUCCESS {
        return Some(outer);
    }
    let with_code = levels(&answer.avps).filter(|level| level.has(avp::RESULT_CODE));
    let failure = with_code.map(|level| level.u32(avp::RESULT_CODE)).find(|code| *code != Some(result::SUCCESS));
    failure.unwrap_or(Some(outer)).filter(|_| !answer.is_error)
}

/// Returns the refusal for a code that proves that a request was not executed.
fn refusal_of(code: u32) -> Option<Refusal> {
    match code {
        result::CREDIT_LIMIT_REACHED => Some(Refusal::InsufficientFunds),
        result::END_USER_SERVICE_DENIED | result::USER_UNKNOWN => Some(Refusal::LineNotInService),
        result::CREDIT_CONTROL_NOT_APPLICABLE => Some(Refusal::DeclinedByProvider),
        // An OCS also reports its own failures in this way, and a duplicate that an agent's failover has caused.
        result::UNABLE_TO_COMPLY => None,
        _ => result::PERMANENT_FAILURES.contains(&code).then_some(Refusal::DeclinedByProvider),
    }
}

fn grant(answer: &Message, requested: Money) -> CallResult {
    match amount_of(&answer.avps, avp::GRANTED_SERVICE_UNIT) {
        None => rejected_grant(answer, Refusal::DeclinedByProvider),
        Some(granted) if granted < requested => rejected_grant(answer, Refusal::InsufficientFunds),
        Some(_) => {
            let valid_s = levels(&answer.avps).filter_map(|level| level.u32(avp::VALIDITY_TIME)).min();
            CallResult::Granted {
                reference: host_of(answer),
                valid_ms: valid_s.map(|seconds| u64::from(seconds) * 1_000),
            }
        }
    }
}

fn rejected_grant(answer: &Message, refusal: Refusal) -> CallResult {
    CallResult::GrantRejected { reference: host_of(answer), refusal }
}

/// Returns the answer's Origin-Host, or an empty string if it is not an identity.
fn host_of(answer: &Message) -> String {
    let is_identity =
        |host: &&str| host.len() <= IDENTITY_BYTES_MAX && host.bytes().all(|byte| byte.is_ascii_graphic());
    answer.avps.text(avp::ORIGIN_HOST).filter(is_identity).unwrap_or_default().to_owned()
}
