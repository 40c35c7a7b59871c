//! Problem documents (RFC 9457): the format of every error response, with a stable code.

use std::borrow::Cow;
use std::time::Duration;

use axum::body::Body;
use axum::http::header::{CONTENT_TYPE, RETRY_AFTER};
use axum::http::{HeaderName, HeaderValue, StatusCode};
use axum::response::{IntoResponse, Response};
use mpss_core::accounting::import::ImportError;
use mpss_core::request_error::RequestError;
use mpss_domain::{ApprovalId, OrderId, Outcome, Refusal, Reply};
use mpss_values as values;
use mpss_values::Timestamp;
use serde::Serialize;
use utoipa::ToSchema;

use crate::ErrorCode;

/// Media type of a problem document.
pub const PROBLEM_JSON: HeaderValue = HeaderValue::from_static("application/problem+json");
/// Response header, `1` on 429 and 503: the request was definitely not applied.
pub const NOT_DONE: HeaderName = HeaderName::from_static(mpss_routing::wire::NOT_DONE_HEADER);
/// Response header, `true` if the response repeats the first response to this idempotency key.
pub const REPLAYED: HeaderName = HeaderName::from_static("idempotent-replayed");

/// Default of the `Retry-After` header, in seconds.
const RETRY_AFTER_S: u32 = 1;
/// Maximum number of characters of caller input that a response echoes.
const ECHO_CHARS_MAX: usize = 64;

/// An error response, rendered as a problem document (RFC 9457).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Problem {
    cause: Cause,
    status: u16,
    detail: Option<Box<Detail>>,
    field: Option<Cow<'static, str>>,
    order: Option<OrderId>,
    /// The pending approval request and its log index. Not an error: it only makes the handler return early.
    pending_approval: Option<Box<(ApprovalId, u64)>>,
    /// Position of the error in an uploaded file.
    position: Option<Box<mpss_formats::Fault>>,
    retry_after_s: Option<u32>,
    replayed: bool,
    /// Whether this request can never succeed, although its code is retryable in general.
    is_permanent: bool,
}

/// The description of one occurrence of a problem.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Detail {
    english: Cow<'static, str>,
    chinese: Option<Cow<'static, str>>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Cause {
    Http(ErrorCode),
    Refused(Refusal),
}

/// A problem document (RFC 9457) with a stable code and number.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = Problem)]
pub struct ProblemDocument<'a> {
    /// The problem type: `urn:mpss:problem:` and the code.
    #[serde(rename = "type")]
    #[schema(value_type = String, example = "urn:mpss:problem:insufficient_funds")]
    kind: ProblemType<'a>,
    /// English summary of the problem type, the same for every occurrence.
    #[schema(example = "The available balance is too low.")]
    title: &'a str,
    /// The HTTP status.
    #[schema(example = 422, minimum = 400, maximum = 599)]
    status: u16,
    /// English description of this occurrence.
    detail: &'a str,
    /// Chinese description of this occurrence, or else of the problem type.
    #[schema(example = "余额不足")]
    detail_zh: &'a str,
    /// Stable error code. A newer server may return codes that this document does not list.
    #[schema(example = "insufficient_funds")]
    code: &'a str,
    /// Stable number: 100 to 999 for errors of the HTTP layer, 1000 and above for business refusals.
    #[schema(example = 3011)]
    number: u16,
    /// Whether the same request may succeed later without being changed.
    retryable: bool,
    /// The invalid field, query parameter or header, if any.
    #[serde(skip_serializing_if = "Option::is_none")]
    field: Option<&'a str>,
    /// The order that was recorded and declined, if any. With `reference_used`: the order that has the reference.
    #[serde(skip_serializing_if = "Option::is_none")]
    order_id: Option<values::OrderId>,
    /// End of the lock or ban, if known.
    #[serde(skip_serializing_if = "Option::is_none")]
    until: Option<Timestamp>,
    /// With `ticket_used`: the time of the ticket's first validation.
    #[serde(skip_serializing_if = "Option::is_none")]
    checked_at: Option<Timestamp>,
    /// With `not_visible`: which rule hides the product.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "visitors_only")]
    cause: Option<&'a str>,
    /// For a rejected file: the first invalid line. The header is line 1; 0 means the whole file.
    #[serde(skip_serializing_if = "Option::is_none")]
    line: Option<u64>,
    /// For a rejected file: the name of the invalid column; may be empty.
    #[serde(skip_serializing_if = "Option::is_none")]
    column: Option<&'a str>,
    /// For a rejected file: the reason.
    #[serde(skip_serializing_if = "Option::is_none")]
    reason: Option<&'a str>,
}

/// Serializes a code as the URN of its problem type.
#[derive(Debug)]
struct ProblemType<'a>(&'a str);

impl Serialize for ProblemType<'_> {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(&format_args!("urn:mpss:problem:{}", self.0))
    }
}

impl Problem {
    /// Creates a problem with an error code of the HTTP layer.
    #[must_use]
    pub fn new(code: ErrorCode) -> Self {
        let retry_after_s = matches!(code.status(), 429 | 503).then_some(RETRY_AFTER_S);
        Self {
            cause: Cause::Http(code),
            status: code.status(),
            detail: None,
            field: None,
            order: None,
            pending_approval: None,
            position: None,
            retry_after_s,
            replayed: false,
            is_permanent: false,
        }
    }

    /// Creates a problem with a description of this occurrence.
    #[must_use]
    pub fn detailed(code: ErrorCode, detail: impl Into<Cow<'static, str>>) -> Self {
        Self::new(code).with_detail(detail)
    }

    /// Creates a problem that names the invalid field, parameter or header. An owned name may come from the caller, so
    /// it is truncated and sanitized.
    #[must_use]
    pub fn field(code: ErrorCode, field: impl Into<Cow<'static, str>>, detail: impl Into<Cow<'static, str>>) -> Self {
        let field = match field.into() {
            Cow::Borrowed(field) => Cow::Borrowed(field),
            Cow::Owned(field) => Cow::Owned(echo(&field)),
        };
        Self { field: Some(field), ..Self::detailed(code, detail) }
    }

    /// Creates a problem for a business refusal: 403 for a missing permission, otherwise 422.
    #[must_use]
    pub fn refused(refusal: Refusal) -> Self {
        let problem = Self {
            cause: Cause::Refused(refusal),
            status: if refusal == Refusal::NotPermitted { 403 } else { 422 },
            detail: None,
            field: (refusal == Refusal::AmountNeeded).then_some(Cow::Borrowed("amount")),
            order: None,
            pending_approval: None,
            position: None,
            retry_after_s: matches!(refusal, Refusal::SpBusy | Refusal::ProvinceBusy).then_some(RETRY_AFTER_S),
            replayed: false,
            is_permanent: false,
        };
        if let Refusal::QuotaExceeded(quota) = refusal { problem.with_detail(quota.message_en()) } else { problem }
    }

    /// Creates a 404 problem; `refusal` names the missing resource.
    #[must_use]
    pub fn not_found(refusal: Refusal) -> Self {
        Self { status: 404, ..Self::refused(refusal) }
    }

    /// Converts the error of a read. A read has no effect, so its timeout is 503 instead of 504.
    #[must_use]
    pub fn from_read_error(request_error: RequestError) -> Self {
        match request_error {
            RequestError::Unknown => Self::new(ErrorCode::DeadlinePassed),
            request_error => request_error.into(),
        }
    }

    /// Changes the status to 404 if the refusal reports a missing resource. For resources named in the path.
    #[must_use]
    pub fn for_path_resource(mut self) -> Self {
        if let Cause::Refused(refusal) = self.cause
            && refusal.is_missing()
        {
            self.status = 404;
        }
        self
    }

    /// Sets the request field that the refusal is about.
    #[must_use]
    pub fn with_field(mut self, field: &'static str) -> Self {
        self.field = Some(Cow::Borrowed(field));
        self
    }

    /// Sets the position in an uploaded file that the refusal is about.
    #[must_use]
    pub fn with_position(self, position: mpss_formats::Fault) -> Self {
        let summary = match self.cause {
            Cause::Http(code) => code.message_zh(),
            Cause::Refused(refusal) => refusal.message_zh(),
        };
        let line = (position.line > 0).then(|| format!("第 {} 行", position.line));
        let column = (!position.column.is_empty()).then(|| format!("“{}”列", position.column));
        let place: String = line.into_iter().chain(column).collect();
        let zh = if place.is_empty() { summary.to_owned() } else { format!("{summary}，请检查{place}") };
        let problem = self.with_detail(position.to_string()).in_chinese(zh);
        Self { position: Some(Box::new(position)), ..problem }
    }

    /// Marks the problem as not retryable, regardless of its code.
    #[must_use]
    pub fn permanent(self) -> Self {
        Self { is_permanent: true, ..self }
    }

    /// Returns the business refusal, if that is the cause.
    #[must_use]
    pub const fn refusal(&self) -> Option<Refusal> {
        match self.cause {
            Cause::Http(_) => None,
            Cause::Refused(refusal) => Some(refusal),
        }
    }

    /// Sets the `Retry-After` header.
    #[must_use]
    pub fn retry_after(mut self, after: Duration) -> Self {
        // Round up, so that the caller does not retry too early.
        let seconds = after.as_secs() + u64::from(after.subsec_nanos() > 0);
        self.retry_after_s = Some(u32::try_from(seconds).unwrap_or(u32::MAX).max(1));
        self
    }

    /// Returns the HTTP status.
    #[must_use]
    pub const fn status(&self) -> u16 {
        self.status
    }

    /// Returns the stable error code.
    #[must_use]
    pub const fn code(&self) -> &'static str {
        match self.cause {
            Cause::Http(code) => code.code(),
            Cause::Refused(refusal) => refusal.code(),
        }
    }

    /// Sets the description of this occurrence.
    #[must_use]
    pub fn with_detail(mut self, detail: impl Into<Cow<'static, str>>) -> Self {
        self.detail = Some(Box::new(Detail { english: detail.into(), chinese: None }));
        self
    }

    /// Adds the Chinese translation of the description of this occurrence, if there is a description.
    #[must_use]
    pub fn in_chinese(mut self, translation: impl Into<Cow<'static, str>>) -> Self {
        if let Some(detail) = &mut self.detail {
            detail.chinese = Some(translation.into());
        }
        self
    }

    /// Returns the description of this occurrence.
    #[must_use]
    pub fn detail_text(&self) -> Option<&str> {
        self.detail.as_ref().map(|detail| &*detail.english)
    }

    /// Returns the name of the invalid field.
    #[must_use]
    pub fn field_name(&self) -> Option<&str> {
        self.field.as_deref()
    }

    /// Serializes the problem document.
    pub fn to_json(&self) -> Vec<u8> {
        let (number, title, zh, retryable) = match self.cause {
            Cause::Http(code) => (code.number(), code.title(), code.message_zh(), code.retryable()),
            Cause::Refused(refusal) => {
                (refusal.number(), refusal.message_en(), refusal.message_zh(), refusal.retryable())
            }
        };
        let (until, cause, explained) = match self.cause {
            Cause::Refused(
                Refusal::PasswordLocked(until) | Refusal::RechargeLocked(until) | Refusal::PaymentCodesLocked(until),
            ) => (Some(until.into()), None, None),
            Cause::Refused(Refusal::NotVisible(rule)) => (None, Some(rule.name()), Some(rule.explain())),
            _ => (None, None, None),
        };
        let checked_at = match self.cause {
            Cause::Refused(Refusal::TicketUsed(at)) => Some(at.into()),
            _ => None,
        };
        let order = match self.cause {
            Cause::Refused(Refusal::ReferenceUsed(order)) => order,
            _ => self.order,
        };
        let with_subject = match self.cause {
            Cause::Refused(Refusal::PayoutDebited(id) | Refusal::PayoutAccountFailed(id)) => {
                Some(format!("Settlement {id}: {title}"))
            }
            Cause::Refused(Refusal::SpBusy) => {
                Some(format!("{title} The limit is half of the product's delivery_deadline_ms."))
            }
            Cause::Refused(Refusal::RailBusy) => {
                Some(format!("{title} The limit is a quarter of accounts.payment_timeout_ms."))
            }
            Cause::Refused(Refusal::ProvinceBusy) => Some(format!(
                "{title} The limits are half of accounts.payment_timeout_ms, and http.province_failures_max there."
            )),
            _ => None,
        };
        let with_subject_zh = match self.cause {
            Cause::Refused(Refusal::QuotaExceeded(quota)) => Some(quota.message_zh()),
            _ => None,
        };
        let translation = self.detail.as_ref().and_then(|detail| detail.chinese.as_deref());
        let body = ProblemDocument {
            kind: ProblemType(self.code()),
            title,
            status: self.status,
            detail: self.detail_text().or(with_subject.as_deref()).or(explained).unwrap_or(title),
            detail_zh: translation.or(with_subject_zh.as_deref()).unwrap_or(zh),
            code: self.code(),
            number,
            retryable: retryable && !self.is_permanent,
            field: self.field.as_deref(),
            order_id: order.map(Into::into),
            until,
            checked_at,
            cause,
            line: self.position.as_ref().map(|position| position.line),
            column: self.position.as_ref().map(|position| position.column.as_str()),
            reason: self.position.as_ref().map(|position| position.reason.as_str()),
        };
        serde_json::to_vec(&body).expect("strings and numbers serialize")
    }
}

impl From<ErrorCode> for Problem {
    fn from(code: ErrorCode) -> Self {
        Self::new(code)
    }
}

impl From<Refusal> for Problem {
    fn from(refusal: Refusal) -> Self {
        Self::refused(refusal)
    }
}

impl From<RequestError> for Problem {
    fn from(request_error: RequestError) -> Self {
        match request_error {
            RequestError::Refused { refusal, order, replayed, .. } => {
                Self { order, replayed, ..Self::refused(refusal) }
            }
            RequestError::Malformed { code: "too_large", detail, .. } => {
                Self::detailed(ErrorCode::BodyTooLarge, detail)
            }
            RequestError::Malformed { code, field, detail } => {
                let known = ErrorCode::ALL.iter().copied().find(|known| known.code() == code);
                Self::field(known.unwrap_or(ErrorCode::InvalidValue), field, detail)
            }
            RequestError::ApprovalPending { approval, index, replayed } => Self {
                pending_approval: Some(Box::new((approval, index))),
                replayed,
                ..Self::new(ErrorCode::AwaitsApproval)
            },
            RequestError::CredentialEnded(mpss_core::caller::AuthMethod::Signature) => {
                mpss_secrets::message_signature::Fault::KeyNotValid.into()
            }
            RequestError::CredentialEnded(_) => Self::new(ErrorCode::CredentialInvalid),
            RequestError::Busy { retry_after } => Self::new(ErrorCode::Busy).retry_after(retry_after),
            RequestError::Unavailable(reason) => Self::detailed(ErrorCode::Unavailable, reason),
            RequestError::DiskSpaceLow => {
                Self::detailed(ErrorCode::DiskSpaceLow, RequestError::DiskSpaceLow.to_string())
            }
            RequestError::EncryptionKey(reason) => Self::detailed(ErrorCode::EncryptionKeyUnavailable, reason),
            RequestError::Unknown => Self::new(ErrorCode::OutcomeUnknown),
            lost @ RequestError::RecordLost => Self::detailed(ErrorCode::RecordLost, lost.to_string()),
        }
    }
}

impl From<ImportError> for Problem {
    fn from(error: ImportError) -> Self {
        match error {
            ImportError::At(refusal, fault) => Self::refused(refusal).with_position(fault),
            ImportError::Request(error) => error.into(),
        }
    }
}

impl IntoResponse for Problem {
    fn into_response(self) -> Response {
        if let Some(&(approval_id, index)) = self.pending_approval.as_deref() {
            return crate::approval::operation_result(
                &Reply { outcome: Outcome::ApprovalPending(approval_id), index, replayed: self.replayed },
                None,
            );
        }
        let mut response = Response::new(Body::from(self.to_json()));
        *response.status_mut() = StatusCode::from_u16(self.status).expect("the codes' statuses are HTTP's");
        let headers = response.headers_mut();
        headers.insert(CONTENT_TYPE, PROBLEM_JSON);
        if let Some(seconds) = self.retry_after_s {
            headers.insert(RETRY_AFTER, HeaderValue::from(seconds));
        }
        if matches!(self.status, 429 | 503) {
            headers.insert(NOT_DONE, HeaderValue::from_static("1"));
        }
        if self.replayed {
            headers.insert(REPLAYED, HeaderValue::from_static("true"));
        }
        response
    }
}

/// Truncates caller input and replaces all but printable ASCII, so that it is safe on a screen and in a log.
fn echo(text: &str) -> String {
    text.chars()
        .take(ECHO_CHARS_MAX)
        .map(|char| if char.is_ascii_graphic() || char == ' ' { char } else { '?' })
        .collect()
}

impl From<mpss_secrets::message_signature::Fault> for Problem {
    fn from(fault: mpss_secrets::message_signature::Fault) -> Self {
        use mpss_secrets::message_signature::Fault;
        let (code, field) = match fault {
            Fault::Missing => (ErrorCode::SignatureMissing, "signature-input"),
            Fault::TooLarge => (ErrorCode::SignatureTooLarge, "signature-input"),
            Fault::Malformed(_) => (ErrorCode::SignatureMalformed, "signature-input"),
            Fault::Incomplete(detail) => (ErrorCode::SignatureIncomplete, detail),
            Fault::Expired => (ErrorCode::SignatureExpired, "created"),
            Fault::FromFuture => (ErrorCode::SignatureFromFuture, "created"),
            Fault::DigestMissing => (ErrorCode::DigestMissing, "content-digest"),
            Fault::DigestMismatch => (ErrorCode::DigestMismatch, "content-digest"),
            Fault::UnknownKey => (ErrorCode::UnknownKey, "keyid"),
            Fault::KeyNotValid => (ErrorCode::KeyNotValid, "keyid"),
            Fault::AlgorithmMismatch => (ErrorCode::AlgorithmMismatch, "alg"),
            Fault::Wrong => (ErrorCode::SignatureWrong, "signature"),
            Fault::Replayed => (ErrorCode::SignatureReplayed, "nonce"),
        };
        Self::field(code, field, fault.to_string())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use mpss_domain::{HiddenReason, LogTime};

    fn json(problem: &Problem) -> serde_json::Value {
        serde_json::from_slice(&problem.to_json()).expect("JSON")
    }

    #[test]
    fn problem_has_type_number_and_field() {
        let problem = Problem::field(ErrorCode::InvalidAmount, "price", "at most two places");
        assert_eq!(
            json(&problem),
            serde_json::json!({
                "type": "urn:mpss:problem:invalid_amount", "title": "An amount is not valid", "status": 400,
                "detail": "at most two places", "detail_zh": "金额格式错误", "code": "invalid_amount",
                "number": 105, "retryable": false, "field": "price",
            })
        );
    }

    #[test]
    fn refusal_details_appear_in_the_problem() {
        let locked = json(&Refusal::PasswordLocked(LogTime(1_795_437_296_789)).into());
        assert_eq!((&locked["code"], &locked["number"]), (&"password_locked".into(), &4002.into()));
        assert_eq!(locked["until"], "2026-11-23T12:34:56.789Z");
        let hidden = json(&Refusal::NotVisible(HiddenReason::VisitorsOnly).into());
        assert_eq!(hidden["cause"], "visitors_only");
        assert!(hidden["detail"].as_str().expect("text").contains("visitors"));
    }

    #[test]
    fn not_done_header_is_set_only_for_definite_transient_failures() {
        for (request_error, status, is_definite) in [
            (RequestError::Busy { retry_after: Duration::from_millis(1_200) }, 503, true),
            (RequestError::DiskSpaceLow, 503, true),
            (RequestError::Unavailable("no leader".into()), 503, true),
            (RequestError::EncryptionKey("province 51".into()), 503, true),
            (RequestError::Unknown, 504, false),
            (RequestError::weak_password("new_payment_password"), 400, false),
            (RequestError::Malformed { code: "too_large", field: "", detail: "large".into() }, 413, false),
            (RequestError::Refused { refusal: Refusal::AccountFrozen, order: None, replayed: false }, 422, false),
        ] {
            let response = Problem::from(request_error.clone()).into_response();
            assert_eq!(response.status(), status, "{request_error:?}");
            assert_eq!(response.headers().contains_key(NOT_DONE), is_definite, "{request_error:?}");
            assert_eq!(response.headers().contains_key(RETRY_AFTER), is_definite, "{request_error:?}");
        }
        let busy = Problem::from(RequestError::Busy { retry_after: Duration::from_millis(1_200) }).into_response();
        assert_eq!(busy.headers()[RETRY_AFTER], "2");
        assert_eq!(Problem::refused(Refusal::SpBusy).into_response().headers()[RETRY_AFTER], "1");
        assert_eq!(Problem::from_read_error(RequestError::Unknown).status(), 503);
    }

    #[test]
    fn missing_resource_returns_404_only_if_named_in_the_path() {
        assert_eq!(Problem::refused(Refusal::OrderNotFound).status(), 422);
        assert_eq!(Problem::refused(Refusal::OrderNotFound).for_path_resource().status(), 404);
        assert_eq!(Problem::refused(Refusal::AccountFrozen).for_path_resource().status(), 422);
    }

    #[test]
    fn echoed_field_name_is_sanitized() {
        let name = format!("<b>\u{202E}\n\u{0}{}", "x".repeat(500));
        let problem = Problem::field(ErrorCode::UnknownField, name, "not known");
        let shown = problem.field_name().expect("a field");
        assert!(shown.starts_with("<b>???x") && shown.len() == ECHO_CHARS_MAX, "{shown}");
    }
}
