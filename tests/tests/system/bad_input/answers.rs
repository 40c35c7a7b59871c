//! Sends invalid requests and checks the responses.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Mutex;

use super::raw_http::{Connection, RawAnswer};

use super::wrong::{Must, Wrong};

/// Describes how a response violates `must`, if it does.
fn differs(answer: &RawAnswer, must: &Must) -> Option<String> {
    let body = answer.json();
    let is = format!("{} {}", answer.status, String::from_utf8_lossy(&answer.body));
    let complaint = |what: &str| Some(format!("{what}: {is}"));
    if answer.status == 503 && body["code"] == "busy" && answer.header("retry-after").is_some() {
        return None;
    }
    if !(400..500).contains(&answer.status) {
        return complaint("no 4xx");
    }
    if answer.header("content-type") != Some("application/problem+json") {
        return complaint("no problem+json");
    }
    for (name, right) in [
        ("type", body["type"].is_string()),
        ("title", body["title"].is_string()),
        ("status", body["status"] == answer.status),
        ("detail", body["detail"].is_string()),
        ("number", body["number"].as_u64().is_some_and(|number| number > 0)),
        ("retryable", body["retryable"].is_boolean()),
    ] {
        if !right {
            return complaint(&format!("wrong {name}"));
        }
    }
    if !must.codes.contains(&body["code"].as_str().unwrap_or_default()) {
        return complaint(&format!("code is none of {:?}", must.codes));
    }
    match (&must.field, body["field"].as_str()) {
        (None, _) => None,
        (Some(_), None) => complaint("no field"),
        // Any field name is accepted, because the request invented it.
        (Some(field), Some(_)) if field.is_empty() => None,
        (Some(field), Some(told))
            if told == field || told.starts_with(&format!("{field}[")) || told.starts_with(&format!("{field}.")) =>
        {
            None
        }
        (Some(field), Some(_)) => complaint(&format!("field is not {field}")),
    }
}

/// Sends the requests in sequence, reusing the connection while the node keeps it open, and returns the violations.
pub(crate) async fn lane(address: SocketAddr, asks: Vec<Wrong>, tally: &Mutex<BTreeMap<String, usize>>) -> Vec<String> {
    let mut complaints = Vec::new();
    let mut connection = Connection::open(address).await.expect("the node accepts connections");
    for ask in asks {
        connection.send(&ask.bytes).await;
        let mut answer = connection.answer().await;
        if answer.is_none() {
            // The node may close a connection after a response.
            connection = Connection::open(address).await.expect("the node accepts connections");
            connection.send(&ask.bytes).await;
            answer = connection.answer().await;
        }
        let Some(answer) = answer else {
            complaints.push(format!("{}: no response", ask.what));
            continue;
        };
        *tally
            .lock()
            .expect("a count")
            .entry(answer.json()["code"].as_str().unwrap_or("none").to_owned())
            .or_default() += 1;
        complaints.extend(differs(&answer, &ask.must).map(|complaint| format!("{}: {complaint}", ask.what)));
        if answer.header("connection") == Some("close") {
            connection = Connection::open(address).await.expect("the node accepts connections");
        }
    }
    complaints
}
