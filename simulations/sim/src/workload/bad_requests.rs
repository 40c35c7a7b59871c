//! Malformed requests. Each must be refused with a specific error and change nothing.

use bytes::Bytes;
use mpss_domain::ProvinceId;
use mpss_runtime::Random;
use serde_json::json;

use super::api_session::{ApiSession, Body, ClientRequest};
use super::fixtures::{PASSWORD, SimSubscriber};
use super::flows::Flow;
use crate::world::SeededRandom;

/// Sends one malformed request and checks the refusal.
pub(super) async fn send(session: &ApiSession, me: &SimSubscriber, key: &str, random: &SeededRandom) {
    let valid = json!({
        "msisdn": me.msisdn, "product_id": "G20260105020000000-44-00000", "quantity": 1, "account_kind": "virtual",
        "payment_password": PASSWORD, "channel": "app",
    });
    let with = |name: &str, value: serde_json::Value| {
        let mut body = valid.clone();
        body[name] = value;
        Body::Json(body)
    };
    let orders = "/v1/orders".to_owned();
    let account = format!("/v1/accounts/{}/top-ups", me.account);
    let (path, key, body) = match random.below(9) {
        0 => (orders, key, with("quantity", json!(-1))),
        1 => (orders, key, with("msisdn", json!("12"))),
        2 => (orders, key, with("surprise", json!(true))),
        3 => (orders, key, with("channel", json!("pigeon"))),
        4 => (orders, key, Body::Other("application/json", Bytes::from_static(b"{\"msisdn\":"))),
        5 => (orders, key, Body::Other("text/plain", Bytes::from_static(b"buy me something"))),
        6 => (orders, "", Body::Json(valid.clone())),
        7 => (account, key, Body::Json(json!({ "method": "cash", "amount": "-5.00" }))),
        _ => (account, key, Body::Json(json!({ "method": "cash", "amount": "1.005" }))),
    };
    let province: ProvinceId = me.home;
    let (caller, flow) = (me.msisdn.clone(), Flow::BadInput.name());
    let request = ClientRequest { caller, flow, province, method: "POST", path, key: key.to_owned(), body };
    let Some(response) = session.send(&request).await else { return };
    let named = !response.text("code").is_empty();
    if !(400..=422).contains(&response.status) || !named {
        let what = format!("a malformed request returned {} {}: {request:?}", response.status, response.body);
        session.update_log(|reported| reported.contradictions.push(what));
    }
}
