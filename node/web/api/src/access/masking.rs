//! Masking of phone numbers in responses. It applies to every response to staff unless the route opts out.

use axum::http::header::CONTENT_LENGTH;
use axum::response::Response;
use http_body_util::BodyExt;
use mpss_core::caller::Caller;
use mpss_domain::Msisdn;
use mpss_domain::staff::CallerType;
use mpss_http::{ErrorCode, Problem};
use serde_json::Value;

use super::operations::Operation;
use crate::api_request::HandlerResult;

/// Fields that hold a paging cursor, which can have the format of a phone number.
const CURSORS: [&str; 2] = ["next_cursor", "next_after"];
/// The length from which a number in free text is masked, in digits.
const PERSONAL_DIGITS_MIN: usize = 11;
/// The length from which a hexadecimal string is a digest and not free text.
const DIGEST_CHARS_MIN: usize = 32;

/// The callers for which a route masks phone numbers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Masking {
    /// Staff users, including those of SPs, and their tokens. This is the default. The administrators of a corporate
    /// customer are exempt, because they reach only numbers that their company has supplied.
    ForStaff,
    /// Nothing is masked.
    Off,
}

impl Operation {
    /// Returns `true` if the response to `caller` is masked.
    pub(super) fn is_masked_for(&self, caller: &Caller) -> bool {
        match self.masking {
            // Staff could read an endpoint that is open to anonymous callers without their credential.
            Masking::ForStaff => {
                caller.principal().is_some_and(|principal| principal.channel.is_none() && principal.corporate.is_none())
                    && !self.is_open_to(CallerType::Anonymous)
            }
            Masking::Off => false,
        }
    }
}

/// Masks every phone number in a JSON response, and with `has_free_text` also the numbers within strings. A response without one is returned byte for byte.
///
/// # Errors
/// [`ErrorCode::Internal`] if a successful response is not JSON, because it could not be checked.
pub(super) async fn masked(response: Response, has_free_text: bool) -> HandlerResult {
    let (mut parts, body) = response.into_parts();
    let mut bytes = body.collect().await.map_err(|_| ErrorCode::Internal)?.to_bytes();
    if let Ok(mut json) = serde_json::from_slice::<Value>(&bytes) {
        if mask_strings(&mut json, has_free_text) > 0 {
            bytes = json.to_string().into();
            parts.headers.remove(CONTENT_LENGTH);
        }
    } else if parts.status.is_success() && !bytes.is_empty() {
        return Err(Problem::detailed(ErrorCode::Internal, "the response is not JSON and cannot be masked"));
    }
    Ok(Response::from_parts(parts, bytes.into()))
}

/// Masks by format rather than by field name, so that new fields are covered. Returns the number of masked values.
pub fn mask(value: &mut Value) -> usize {
    mask_strings(value, false)
}

fn mask_strings(value: &mut Value, has_free_text: bool) -> usize {
    let mask = |value: &mut Value| mask_strings(value, has_free_text);
    match value {
        Value::String(text) => {
            let is_digest = text.len() >= DIGEST_CHARS_MIN && text.bytes().all(|byte| byte.is_ascii_hexdigit());
            let masked = match text.parse::<Msisdn>() {
                Ok(msisdn) => msisdn.masked(),
                Err(_) if has_free_text && !is_digest => mask_text(text),
                Err(_) => return 0,
            };
            let is_changed = masked != *text;
            *text = masked;
            usize::from(is_changed)
        }
        Value::Array(values) => values.iter_mut().map(mask).sum(),
        Value::Object(fields) => {
            fields.iter_mut().filter(|(name, _)| !CURSORS.contains(&name.as_str())).map(|(_, value)| mask(value)).sum()
        }
        _ => 0,
    }
}

/// Masks every number in `text` that is long enough to be a phone, card or ID number, even if it is written in groups.
/// The ids of this system are kept.
pub fn mask_text(text: &str) -> String {
    let mut chars: Vec<char> = text.chars().collect();
    let mut start = 0;
    while start < chars.len() {
        let digits = number_at(&chars, start);
        let end = digits.last().map_or(start, |last| *last) + 1;
        let is_id = digits.len() == 17
            && chars[..start].last().is_some_and(char::is_ascii_uppercase)
            && chars.get(end) == Some(&'-');
        if digits.len() >= PERSONAL_DIGITS_MIN && !is_id {
            // The end of an ID number is an answer in identity checks.
            let kept = if matches!(digits.len(), 15 | 17 | 18) { 0 } else { 4 };
            for at in &digits[3..digits.len() - kept] {
                chars[*at] = '*';
            }
        }
        start = end;
    }
    chars.into_iter().collect()
}

/// Returns the positions of the digits of the number that begins at `start`. One space or hyphen joins groups of 3 to 8
/// digits, which excludes dates.
fn number_at(chars: &[char], start: usize) -> Vec<usize> {
    let group_at = |start: usize| {
        start..start + chars.iter().skip(start).take_while(|digit| matches!(**digit, '0'..='9' | '０'..='９')).count()
    };
    let (mut group, mut digits) = (group_at(start), Vec::new());
    loop {
        digits.extend(group.clone());
        let next = group_at(group.end + 1);
        let is_joined = matches!(chars.get(group.end), Some(' ' | '-'))
            && [group.len(), next.len()].iter().all(|length| (3..=8).contains(length));
        if !is_joined {
            return digits;
        }
        group = next;
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "tests")]

    use mpss_core::caller::{AuthMethod, CallerIdentity};
    use mpss_domain::staff::{Actor, Permission, Principal, Role};

    use super::*;

    #[test]
    fn default_route_masks_for_staff_but_not_for_the_subscriber() {
        let operation = Operation {
            body: Default::default(),
            has_free_text: false,
            record: crate::access::record::Record::None,
            timeout: None,
            is_confirmed_in_log: false,
            method: "GET",
            id: String::new(),
            permissions: &[Permission::OrderRead],
            credential: None,
            masking: Masking::ForStaff,
            owner: None,
            is_delegated: false,
            is_audited_read: true,
        };
        let (name, roles) = ("mei".parse().unwrap(), vec![Role::Service1]);
        let user = Principal {
            actor: Actor::User(name),
            name,
            roles,
            sp: None,
            corporate: None,
            msisdn: None,
            channel: None,
            work_order: None,
        };
        let staff = Caller::new(CallerIdentity::Staff(Box::new(user), String::new()), AuthMethod::Session);
        let subscriber = Caller::new(CallerIdentity::Subscriber("18912345678".parse().unwrap()), AuthMethod::Session);
        assert!(operation.is_masked_for(&staff));
        assert!(!operation.is_masked_for(&subscriber));
    }

    async fn masked_body(body: &str) -> Result<bytes::Bytes, Problem> {
        let response = masked(Response::new(body.to_owned().into()), false).await?;
        Ok(response.into_body().collect().await.unwrap().to_bytes())
    }

    #[tokio::test]
    async fn phone_numbers_are_masked_in_any_field_except_cursors() {
        let body = r#"{"a":[{"next_of_kin":"+8618912345678"}],"next_cursor":"18912345678"}"#;
        let expected = r#"{"a":[{"next_of_kin":"189****5678"}],"next_cursor":"18912345678"}"#;
        assert_eq!(masked_body(body).await.unwrap(), expected);
        assert_eq!(masked_body(r#"{"b": 1, "a": "2"}"#).await.unwrap(), r#"{"b": 1, "a": "2"}"#);
    }

    #[test]
    fn free_text_loses_phone_card_and_id_numbers_but_keeps_ids_dates_and_amounts() {
        for (text, expected) in [
            ("请打18912345678或tel189-1234-5678", "请打189****5678或tel189-****-5678"),
            ("１８９１２３４５６７８", "１８９****５６７８"),
            ("card 6222 0212 3456 7890", "card 622* **** **** 7890"),
            ("身份证44010119900101123X", "身份证440**************X"),
        ] {
            assert_eq!(mask_text(text), expected);
        }
        let kept = "O20260101120000000-44-00001 2026-01-01 2026-01-02T10:00:00.000Z 12345.00";
        assert_eq!(mask_text(kept), kept);
    }

    #[tokio::test]
    async fn response_that_is_not_json_is_withheld() {
        assert_eq!(masked_body("msisdn\n18912345678\n").await.unwrap_err().status(), 500);
    }
}
