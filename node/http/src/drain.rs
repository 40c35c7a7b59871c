//! The refusal of clients by a drained node.

use axum::extract::{Request, State};
use axum::middleware::Next;
use axum::response::Response;
use mpss_core::drain::{Drain, REASON};

use crate::{ErrorCode, Problem};

/// Checks that the node takes new requests of clients.
///
/// # Errors
/// `unavailable`, which is safe to retry at another node, once the grace period of a drain is over.
pub fn check(drain: &Drain) -> Result<(), Problem> {
    if drain.refuses_clients() { Err(Problem::detailed(ErrorCode::Unavailable, REASON)) } else { Ok(()) }
}

/// Middleware that applies [`check`] to every request, for a router that serves only clients.
pub async fn refuse_clients(State(drain): State<Drain>, request: Request, next: Next) -> Result<Response, Problem> {
    check(&drain)?;
    Ok(next.run(request).await)
}
