//! Masking of phone numbers in responses. It applies to every response to staff unless the route opts out.

use axum::http::header::CONTENT_LENGTH;
use axum::response::Response;
use http_body_util::BodyExt;
use mpss_core::caller::Caller;
use mpss_domain::Msisdn;
use mpss_domain::staff::CallerType;
use mpss_http::{ErrorCode, Problem};
use serde_json::Value;

use super::Listener;
use super::operations::Operation;
use crate::api_request::HandlerResult;

/// Fields that hold a paging cursor, which can have the format of a phone number.
const CURSORS: [&str; 2] = ["next_cursor", "next_after"];

/// The callers for which a route masks phone numbers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Masking {
    /// Staff users, including those of SPs, and their tokens. This is the default.
    ForStaff,
    /// Every caller at a listener. In process, only the subscriber portal is exempt, not the console.
    ForAll,
    /// Nothing is masked.
    Off,
}

impl Operation {
    /// Returns `true` if the response to `caller` is masked. `listener` is `None` for an in-process request.
    pub(super) fn is_masked_for(&self, caller: &Caller, listener: Option<Listener>) -> bool {
        match self.masking {
            // Staff could read an endpoint that is open to anonymous callers without their credential.
            Masking::ForStaff => {
                caller.principal().is_some_and(|principal| principal.channel.is_none())
                    && !self.is_open_to(CallerType::Anonymous)
            }
            Masking::ForAll => listener.is_some() || caller.principal().is_some(),
            Masking::Off => false,
        }
    }
}

/// Masks every phone number in a JSON response. A response without one is returned byte for byte.
///
/// # Errors
/// [`ErrorCode::Internal`] if a successful response is not JSON, because it could not be checked.
pub(super) async fn masked(response: Response) -> HandlerResult {
    let (mut parts, body) = response.into_parts();
    let mut bytes = body.collect().await.map_err(|_| ErrorCode::Internal)?.to_bytes();
    if let Ok(mut json) = serde_json::from_slice::<Value>(&bytes) {
        if mask(&mut json) > 0 {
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
    match value {
        Value::String(text) => {
            let Ok(msisdn) = text.parse::<Msisdn>() else { return 0 };
            *text = msisdn.masked();
            1
        }
        Value::Array(values) => values.iter_mut().map(mask).sum(),
        Value::Object(fields) => {
            fields.iter_mut().filter(|(name, _)| !CURSORS.contains(&name.as_str())).map(|(_, value)| mask(value)).sum()
        }
        _ => 0,
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "tests")]

    use mpss_core::caller::{AuthMethod, CallerIdentity};
    use mpss_domain::staff::{Actor, Permission, Principal, Role};

    use super::*;

    #[test]
    fn route_that_masks_for_all_masks_for_the_console_but_not_for_the_subscriber_portal() {
        let operation = Operation {
            method: "GET",
            id: String::new(),
            permissions: &[Permission::OrderRead],
            credential: None,
            masking: Masking::ForAll,
            owner: None,
        };
        let (name, roles) = ("mei".parse().unwrap(), vec![Role::Service1]);
        let user = Principal { actor: Actor::User(name), name, roles, sp: None, msisdn: None, channel: None };
        let staff = Caller::new(CallerIdentity::Staff(Box::new(user), String::new()), AuthMethod::Session);
        let subscriber = Caller::new(CallerIdentity::Subscriber("18912345678".parse().unwrap()), AuthMethod::Session);
        assert!(operation.is_masked_for(&staff, None));
        assert!(!operation.is_masked_for(&subscriber, None));
        assert!(operation.is_masked_for(&subscriber, Some(Listener::Public)));
    }

    async fn masked_body(body: &str) -> Result<bytes::Bytes, Problem> {
        let response = masked(Response::new(body.to_owned().into())).await?;
        Ok(response.into_body().collect().await.unwrap().to_bytes())
    }

    #[tokio::test]
    async fn phone_numbers_are_masked_in_any_field_except_cursors() {
        let body = r#"{"a":[{"next_of_kin":"+8618912345678"}],"next_cursor":"18912345678"}"#;
        let expected = r#"{"a":[{"next_of_kin":"189****5678"}],"next_cursor":"18912345678"}"#;
        assert_eq!(masked_body(body).await.unwrap(), expected);
        assert_eq!(masked_body(r#"{"b": 1, "a": "2"}"#).await.unwrap(), r#"{"b": 1, "a": "2"}"#);
    }

    #[tokio::test]
    async fn response_that_is_not_json_is_withheld() {
        assert_eq!(masked_body("msisdn\n18912345678\n").await.unwrap_err().status(), 500);
    }
}
