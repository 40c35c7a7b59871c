//! Phone numbers are masked in answers to staff.

use axum::http::header::CONTENT_LENGTH;
use axum::response::Response;
use http_body_util::BodyExt;
use mpss_domain::Msisdn;
use mpss_domain::staff::Act::{self, *};
use mpss_http::EdgeCode;
use serde_json::Value;

use crate::api_request::Answer;

/// True for acts whose answers have numbers that the caller has not given.
pub(super) const fn shows_subscribers(act: Act) -> bool {
    matches!(act, SubscriberLook | OrderLook | OrderReverse | OrderRefund | OrderSettleDelivery | AwardLook | BooksRead)
}

pub(super) async fn masked(response: Response) -> Answer {
    let (mut parts, body) = response.into_parts();
    let bytes = body.collect().await.map_err(|_| EdgeCode::Internal)?.to_bytes();
    let mut body: Value = serde_json::from_slice(&bytes).unwrap_or_default();
    mask(&mut body);
    parts.headers.remove(CONTENT_LENGTH);
    Ok(Response::from_parts(parts, body.to_string().into()))
}

/// By form and not by name, so that a new field is masked without anybody thinking of it.
fn mask(value: &mut Value) {
    match value {
        Value::String(text) => {
            if let Ok(msisdn) = text.parse::<Msisdn>() {
                *text = msisdn.masked();
            }
        }
        Value::Array(values) => values.iter_mut().for_each(mask),
        // Paging cursors are digits, too.
        Value::Object(fields) => {
            fields.iter_mut().filter(|(name, _)| !name.starts_with("next")).for_each(|(_, value)| mask(value))
        }
        _ => {}
    }
}
