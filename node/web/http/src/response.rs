//! Successful JSON responses and their headers.

use axum::body::Body;
use axum::http::header::{CONTENT_TYPE, LOCATION};
use axum::http::{HeaderName, HeaderValue, StatusCode};
use axum::response::Response;
use mpss_domain::Reply;
use serde::Serialize;

use crate::problem::REPLAYED;

/// Response header with the log index of a write.
pub const LOG_INDEX: HeaderName = HeaderName::from_static("mpss-log-index");

const JSON: HeaderValue = HeaderValue::from_static("application/json");
const TRUE: HeaderValue = HeaderValue::from_static("true");

/// Initial buffer size in bytes; enough for most responses.
const INITIAL_CAPACITY: usize = 1_536;
/// Initial number of headers; enough for those that the middleware adds.
const INITIAL_HEADERS: usize = 12;

/// Returns the 200 response to a read.
pub fn found(body: &impl Serialize) -> Response {
    json(StatusCode::OK, body)
}

/// Returns the response to a write, with its log index and, for a repeated request, [`REPLAYED`].
pub fn changed(status: StatusCode, body: &impl Serialize, reply: &Reply) -> Response {
    let mut response = json(status, body);
    let headers = response.headers_mut();
    headers.insert(LOG_INDEX, HeaderValue::from(reply.index));
    if reply.replayed {
        headers.insert(REPLAYED, TRUE);
    }
    response
}

/// Returns the 201 response to a write that created the resource at `location`.
pub fn created(body: &impl Serialize, reply: &Reply, location: &str) -> Response {
    let mut response = changed(StatusCode::CREATED, body, reply);
    let location = HeaderValue::from_str(location).expect("API paths are ASCII");
    response.headers_mut().insert(LOCATION, location);
    response
}

/// Returns the 202 response to a write that completes asynchronously and can be polled at `location`.
pub fn accepted(body: &impl Serialize, reply: &Reply, location: &str) -> Response {
    let mut response = created(body, reply, location);
    *response.status_mut() = StatusCode::ACCEPTED;
    response
}

fn json(status: StatusCode, body: &impl Serialize) -> Response {
    let mut bytes = Vec::with_capacity(INITIAL_CAPACITY);
    serde_json::to_writer(&mut bytes, body).expect("responses consist of strings and numbers");
    let mut response = Response::new(Body::from(bytes));
    *response.status_mut() = status;
    response.headers_mut().reserve(INITIAL_HEADERS);
    response.headers_mut().insert(CONTENT_TYPE, JSON);
    response
}
