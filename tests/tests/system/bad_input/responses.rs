//! Sends invalid requests and checks the responses.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Mutex;

use super::raw_http::{Connection, RawResponse};

use super::defects::{Expectation, InvalidRequest};

/// Describes how a response violates `expected`, if it does.
fn differs(response: &RawResponse, expected: &Expectation) -> Option<String> {
    let body = response.json();
    let is = format!("{} {}", response.status, String::from_utf8_lossy(&response.body));
    let violation = |what: &str| Some(format!("{what}: {is}"));
    if response.status == 503 && body["code"] == "busy" && response.header("retry-after").is_some() {
        return None;
    }
    if !(400..500).contains(&response.status) {
        return violation("no 4xx");
    }
    if response.header("content-type") != Some("application/problem+json") {
        return violation("no problem+json");
    }
    for (name, right) in [
        ("type", body["type"].is_string()),
        ("title", body["title"].is_string()),
        ("status", body["status"] == response.status),
        ("detail", body["detail"].is_string()),
        ("number", body["number"].as_u64().is_some_and(|number| number > 0)),
        ("retryable", body["retryable"].is_boolean()),
    ] {
        if !right {
            return violation(&format!("wrong {name}"));
        }
    }
    if !expected.codes.contains(&body["code"].as_str().unwrap_or_default()) {
        return violation(&format!("code is none of {:?}", expected.codes));
    }
    match (&expected.field, body["field"].as_str()) {
        (None, _) => None,
        (Some(_), None) => violation("no field"),
        // Any field name is accepted, because the request invented it.
        (Some(field), Some(_)) if field.is_empty() => None,
        (Some(field), Some(text))
            if text == field || text.starts_with(&format!("{field}[")) || text.starts_with(&format!("{field}.")) =>
        {
            None
        }
        (Some(field), Some(_)) => violation(&format!("field is not {field}")),
    }
}

/// Sends the requests in sequence, reusing the connection while the node keeps it open, and returns the violations.
pub(crate) async fn lane(
    address: SocketAddr,
    requests: Vec<InvalidRequest>,
    tally: &Mutex<BTreeMap<String, usize>>,
) -> Vec<String> {
    let mut violations = Vec::new();
    let mut connection = Connection::open(address).await.expect("the node accepts connections");
    for request in requests {
        connection.send(&request.bytes).await;
        let mut response = connection.response().await;
        if response.is_none() {
            // The node may close a connection after a response.
            connection = Connection::open(address).await.expect("the node accepts connections");
            connection.send(&request.bytes).await;
            response = connection.response().await;
        }
        let Some(response) = response else {
            violations.push(format!("{}: no response", request.what));
            continue;
        };
        *tally
            .lock()
            .expect("a count")
            .entry(response.json()["code"].as_str().unwrap_or("none").to_owned())
            .or_default() += 1;
        violations
            .extend(differs(&response, &request.expected).map(|violation| format!("{}: {violation}", request.what)));
        if response.header("connection") == Some("close") {
            connection = Connection::open(address).await.expect("the node accepts connections");
        }
    }
    violations
}
