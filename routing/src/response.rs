//! Maps HTTP responses of another province to results.

use std::time::Duration;

use mpss_domain::{AccountId, Msisdn, ProvinceId, Refusal};

use crate::peer::{PeerError, PeerReply};
use crate::wire::{NOT_DONE_HEADER, PeerResponse, PeerResult, RemotePaymentStatus, decode, refusal_from_wire};

/// Upper limit on another province's `Retry-After`.
pub(crate) const RETRY_AFTER_MAX: Duration = Duration::from_secs(60);

/// Result of a payment in the home province.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct AcceptedPayment {
    /// `true` if the amount is on hold until the order is delivered; `false` if it was captured.
    pub held: bool,
    /// Position in the home province's log.
    pub log_index: u64,
}

/// Classification of one HTTP response.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum ReplyKind {
    /// A decoded response.
    Result(PeerResponse),
    /// The province is temporarily unavailable; the request had no effect.
    Busy { retry_after: Option<Duration> },
    /// The province rejected the message as invalid; the request had no effect.
    NotUnderstood { status: u16 },
    /// The request may or may not have taken effect.
    Unknown,
}

/// Classifies a response. Only an MPSS node is trusted to report that a request had no effect; the same status from an
/// intermediary, such as a load balancer that lost its backend, proves nothing.
pub(crate) fn read(reply: &PeerReply) -> ReplyKind {
    match reply.status {
        200..=299 => decode(&reply.body).map_or(ReplyKind::Unknown, ReplyKind::Result),
        429 | 503 if is_from_node(reply) => ReplyKind::Busy { retry_after: retry_after(reply) },
        429 | 503 => ReplyKind::Unknown,
        // With 408 the server gave up partway through.
        408 => ReplyKind::Unknown,
        400..=499 if is_from_node(reply) => ReplyKind::NotUnderstood { status: reply.status },
        _ => ReplyKind::Unknown,
    }
}

/// Returns `true` if a response counts as a success for the circuit breaker. A timeout inside the province (504) counts
/// as no response.
pub(crate) const fn was_reached(reply: &PeerReply) -> bool {
    reply.status != 504
}

/// Returns the log index of a completed request, or its refusal. A response of the wrong kind makes the outcome
/// unknown.
pub(crate) fn done_or_refused(response: PeerResponse, province: ProvinceId) -> Result<Result<u64, Refusal>, PeerError> {
    match response.result {
        PeerResult::Done => Ok(Ok(response.log_index)),
        PeerResult::Refused { number, detail } => match refusal_from_wire(number, detail.as_deref()) {
            Some(refusal) => Ok(Err(refusal)),
            // A refusal from a newer version cannot be decoded, so the outcome has to be queried.
            None => Err(PeerError::Unknown(province)),
        },
        PeerResult::Status { .. } | PeerResult::Held | PeerResult::CodeOf(_) | PeerResult::EncryptionKey(_) => {
            Err(PeerError::Unknown(province))
        }
    }
}

/// Like [`done_or_refused`], but also accepts `held`, which only a payment can return. A payment that
/// awaits a step-up code yields [`Refusal::SmsCodeNeeded`].
pub(crate) fn paid_or_refused(
    response: PeerResponse,
    province: ProvinceId,
) -> Result<Result<AcceptedPayment, Refusal>, PeerError> {
    if response.result == PeerResult::Held {
        return Ok(Ok(AcceptedPayment { held: true, log_index: response.log_index }));
    }
    if matches!(response.result, PeerResult::Status { status: RemotePaymentStatus::AwaitingCode, .. }) {
        return Ok(Err(Refusal::SmsCodeNeeded));
    }
    Ok(done_or_refused(response, province)?.map(|log_index| AcceptedPayment { held: false, log_index }))
}

/// The account behind a payment code.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CodeOwner {
    /// The payer's number.
    pub msisdn: Msisdn,
    /// The account that the code debits.
    pub account: AccountId,
}

/// Returns the account behind a payment code, or the refusal.
pub(crate) fn code_owner(
    response: PeerResponse,
    province: ProvinceId,
) -> Result<Result<CodeOwner, Refusal>, PeerError> {
    let PeerResult::CodeOf(owner) = response.result else {
        // Apart from a refusal, no other result is valid here.
        return match done_or_refused(response, province)? {
            Err(refusal) => Ok(Err(refusal)),
            Ok(_) => Err(PeerError::Unknown(province)),
        };
    };
    match (owner.msisdn.parse(), owner.account_id.parse()) {
        (Ok(msisdn), Ok(account)) => Ok(Ok(CodeOwner { msisdn, account })),
        _ => Err(PeerError::Unknown(province)),
    }
}

/// Returns `true` if the home province has not decided the payment yet.
pub(crate) fn is_pending(response: &PeerResponse) -> bool {
    matches!(response.result, PeerResult::Status { status: RemotePaymentStatus::Unknown, .. })
}

/// Returns the status of a payment and, if it was declined or may not be charged, the refusal.
pub(crate) fn status_of(
    response: PeerResponse,
    province: ProvinceId,
) -> Result<(RemotePaymentStatus, Option<Refusal>), PeerError> {
    let PeerResult::Status { status, refusal, detail } = response.result else {
        return Err(PeerError::Unknown(province));
    };
    // A refusal that only a newer release knows must not read as consent.
    let reason = refusal.map(|number| refusal_from_wire(number, detail.as_deref()).unwrap_or(Refusal::Unresolved));
    Ok((status, reason))
}

/// Returns `true` if a node reports that the request had no effect.
pub(crate) fn is_not_done(reply: &PeerReply) -> bool {
    reply.header(NOT_DONE_HEADER) == Some("1")
}

/// Returns `true` if a node reports that the request needs a lost record.
pub(crate) fn is_record_lost(reply: &PeerReply) -> bool {
    reply.status == 500
        && serde_json::from_slice::<serde_json::Value>(&reply.body).is_ok_and(|body| body["code"] == "record_lost")
}

fn is_from_node(reply: &PeerReply) -> bool {
    is_not_done(reply)
        || reply.header("content-type").is_some_and(|kind| kind.trim_start().starts_with("application/problem+json"))
}

fn retry_after(reply: &PeerReply) -> Option<Duration> {
    let seconds: u64 = reply.header("retry-after")?.trim().parse().ok()?;
    Some(Duration::from_secs(seconds).min(RETRY_AFTER_MAX))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wire::encode;

    fn reply(status: u16, headers: &[(&str, &str)], body: &str) -> PeerReply {
        let headers = headers.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
        PeerReply { status, headers, body: body.to_owned().into() }
    }

    #[test]
    fn only_node_responses_prove_no_effect() {
        let problem = ("content-type", "application/problem+json");
        let done = r#"{"result":{"kind":"done"},"log_index":9}"#;
        let response = ReplyKind::Result(PeerResponse { result: PeerResult::Done, log_index: 9 });
        for (reply, expected) in [
            (reply(200, &[], done), response.clone()),
            (reply(201, &[], done), response),
            (reply(200, &[], ""), ReplyKind::Unknown),
            (reply(200, &[], "<html>"), ReplyKind::Unknown),
            (reply(204, &[], ""), ReplyKind::Unknown),
            (reply(302, &[problem], done), ReplyKind::Unknown),
            (reply(503, &[], ""), ReplyKind::Unknown),
            (reply(503, &[problem], ""), ReplyKind::Busy { retry_after: None }),
            (
                reply(503, &[("mpss-not-done", "1"), ("retry-after", "3")], ""),
                ReplyKind::Busy { retry_after: Some(Duration::from_secs(3)) },
            ),
            (
                reply(429, &[problem, ("retry-after", "99999999")], ""),
                ReplyKind::Busy { retry_after: Some(RETRY_AFTER_MAX) },
            ),
            (
                reply(429, &[problem, ("retry-after", "Fri, 31 Dec 2027 23:59:59 GMT")], ""),
                ReplyKind::Busy { retry_after: None },
            ),
            (reply(503, &[("mpss-not-done", "0")], ""), ReplyKind::Unknown),
            (reply(400, &[problem], "{}"), ReplyKind::NotUnderstood { status: 400 }),
            (reply(400, &[], "{}"), ReplyKind::Unknown),
            (reply(404, &[("content-type", "text/html")], ""), ReplyKind::Unknown),
            (reply(408, &[problem], ""), ReplyKind::Unknown),
            (reply(500, &[problem], ""), ReplyKind::Unknown),
            (reply(504, &[problem], ""), ReplyKind::Unknown),
        ] {
            assert_eq!(read(&reply), expected, "{reply:?}");
        }
    }

    #[test]
    fn response_of_wrong_kind_is_unknown_outcome() {
        let province = ProvinceId::new(51).expect("Sichuan");
        let unknown = PeerError::Unknown(province);
        let response = |result| PeerResponse { result, log_index: 4 };
        let status_response = response(PeerResult::status(RemotePaymentStatus::Captured, None));
        assert_eq!(done_or_refused(status_response, province), Err(unknown.clone()));
        assert_eq!(status_of(response(PeerResult::Done), province), Err(unknown.clone()));
        let future = response(PeerResult::Refused { number: 65_000, detail: None });
        assert_eq!(done_or_refused(future, province), Err(unknown.clone()));
        assert_eq!(code_owner(response(PeerResult::Done), province), Err(unknown.clone()));
        let refused = response(PeerResult::refused(Refusal::PaymentCodeUsed));
        assert_eq!(code_owner(refused, province), Ok(Err(Refusal::PaymentCodeUsed)));
        let owner = |account: &str| {
            let (msisdn, account_id) = ("18912345678".to_owned(), account.to_owned());
            response(PeerResult::CodeOf(crate::wire::CodeOwnerMessage { msisdn, account_id }))
        };
        assert!(code_owner(owner("A20260101120000000-51-00001"), province).is_ok_and(|owner| owner.is_ok()));
        assert_eq!(code_owner(owner("A1"), province), Err(unknown.clone()));
        assert_eq!(done_or_refused(owner("A20260101120000000-51-00001"), province), Err(unknown));
        let newer = PeerResult::Status { status: RemotePaymentStatus::Held, refusal: Some(u16::MAX), detail: None };
        assert_eq!(status_of(response(newer), province), Ok((RemotePaymentStatus::Held, Some(Refusal::Unresolved))));
        let declined = response(PeerResult::status(RemotePaymentStatus::Declined, Some(Refusal::InsufficientFunds)));
        assert_eq!(decode::<PeerResponse>(&encode(&declined)).as_ref(), Ok(&declined));
        assert_eq!(
            status_of(declined, province),
            Ok((RemotePaymentStatus::Declined, Some(Refusal::InsufficientFunds)))
        );
    }
}
