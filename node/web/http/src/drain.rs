//! How a drained node moves its clients to other nodes, and how a closed province refuses them.

use std::sync::Arc;

use axum::extract::{Request, State};
use axum::http::HeaderValue;
use axum::http::header::CONNECTION;
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use mpss_core::context::Context;
use mpss_core::drain::{Drain, REASON};

use crate::{ErrorCode, Problem};

/// Checks that the province is not closed after a restore.
///
/// # Errors
/// `unavailable`, which is safe to retry.
pub fn check_open(context: &Context) -> Result<(), Problem> {
    const CLOSED: &str = "the province is closed after a restore: try again later";
    if context.is_closed() { Err(Problem::detailed(ErrorCode::Unavailable, CLOSED)) } else { Ok(()) }
}

/// Middleware that applies [`check_open`].
pub async fn refuse_while_closed(State(context): State<Arc<Context>>, request: Request, next: Next) -> Response {
    match check_open(&context) {
        Ok(()) => next.run(request).await,
        Err(problem) => problem.into_response(),
    }
}

/// Checks that the node takes new requests of clients.
///
/// # Errors
/// `unavailable`, which is safe to retry at another node, once the grace period of a drain is over.
pub fn check(drain: &Drain) -> Result<(), Problem> {
    if drain.refuses_clients() { Err(Problem::detailed(ErrorCode::Unavailable, REASON)) } else { Ok(()) }
}

/// Makes `response` the last on its connection if the node is draining. A load balancer that forwards TCP moves only new
/// connections, so a client with keep-alive would otherwise stay until it is refused.
pub fn close_connection(drain: &Drain, response: &mut Response) {
    if drain.is_confirmed() {
        response.headers_mut().insert(CONNECTION, HeaderValue::from_static("close"));
    }
}

/// Middleware that applies [`check`], [`check_open`] and [`close_connection`], for a router that serves only clients.
pub async fn refuse_clients(State(context): State<Arc<Context>>, request: Request, next: Next) -> Response {
    let mut response = match check(&context.drain).and_then(|()| check_open(&context)) {
        Ok(()) => next.run(request).await,
        Err(problem) => problem.into_response(),
    };
    close_connection(&context.drain, &mut response);
    response
}
