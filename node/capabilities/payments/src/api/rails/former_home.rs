//! Routing of UPP requests whose payer has moved to another home province. A UPP order stays in the province that was
//! the payer's home when it arrived, so the request is forwarded to the former homes first:
//!
//! ```text
//!  current home ─▶ has the order ─▶ responds
//!       └─▶ former home ─▶ has the order, or still considers itself home ─▶ its response is returned
//!                 └─▶ has no order, and by its plan never will ─▶ the current home responds
//! ```
//!
//! Plan epochs only increase, so a province that denies being the home will never pay for that number. If a former home
//! only records a reversal for an unseen order, that is ignored, and the current home records it too.

use axum::response::Response;
use mpss_api::api_request::ApiRequest;
use mpss_api::api_state::ApiParts;
use mpss_api::forward::{self, FORMER_HOME};
use mpss_core::request_error::RequestError;
use mpss_domain::{Msisdn, Refusal, UppNumber};
use mpss_http::Problem;
use mpss_routing::PeerReply;
use serde::Deserialize;

/// The fields of a response that are read here.
#[derive(Deserialize)]
struct ReplyFields<'a> {
    /// The error code.
    #[serde(default)]
    code: Option<&'a str>,
    /// Present if a payment was ever requested.
    #[serde(default)]
    order_id: Option<&'a str>,
}

/// Returns `true` if the responding province may have the order.
fn may_have_order(reply: &PeerReply) -> bool {
    // An unparsable response does not prove that the order is absent.
    let Ok(body) = serde_json::from_slice::<ReplyFields<'_>>(&reply.body) else { return true };
    match reply.status {
        200..300 => body.order_id.is_some(),
        _ => {
            let not_found_codes = [Refusal::NotHome.code(), Refusal::UppOrderNotFound.code()];
            body.code.is_none_or(|code| !not_found_codes.contains(&code))
        }
    }
}

/// Forwards a UPP request if another province must handle it. Returns `None` if this province does.
///
/// # Errors
/// The errors of [`ApiParts::forward`].
pub(crate) async fn forward_upp(
    api: &ApiParts,
    call: &ApiRequest,
    number: UppNumber,
    msisdn: Msisdn,
) -> Result<Option<Response>, Problem> {
    if call.headers().contains_key(&FORMER_HOME) {
        return Ok(None);
    }
    // A number ported to another operator keeps its home province, and so do its earlier payments.
    if let Some(owner) = api.remote_province(api.number_info(msisdn)?.map(|number_info| number_info.home)) {
        return api.forward(call, owner).await.map(Some);
    }
    let former = api.context.replica.read(|state| state.former_homes(msisdn));
    if former.is_empty() {
        return Ok(None);
    }
    let is_here = |state: &mpss_domain::State| state.upp_order(number).is_some_and(|row| row.request.is_some());
    if api.context.replica.read_linearizable(is_here).await.map_err(RequestError::from)? {
        return Ok(None);
    }
    for home in former {
        let reply = api.send_to_province(call, home, Some((FORMER_HOME.as_str(), "1"))).await?;
        if may_have_order(&reply) {
            return forward::into_response(reply).map(Some);
        }
    }
    Ok(None)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn former_home_responds_only_if_it_may_have_the_order() {
        let has_order = |status, body: &str| {
            may_have_order(&PeerReply { status, headers: Vec::new(), body: body.as_bytes().to_vec().into() })
        };
        assert!(has_order(201, r#"{"order_number":"U1","order_id":"O1","amount_fen":5}"#));
        assert!(has_order(422, r#"{"code":"wrong_password","number":10101}"#));
        assert!(has_order(503, "upstream") && has_order(200, "upstream"));
        assert!(!has_order(200, r#"{"order_number":"U1","amount_fen":0}"#), "reversed before it arrived");
        assert!(!has_order(422, r#"{"code":"not_home"}"#));
        assert!(!has_order(404, r#"{"code":"upp_order_not_found"}"#));
    }
}
