//! Protection of listeners that rely on being bound to loopback. A reverse proxy, or a web page whose DNS name is
//! rebound to 127.0.0.1, would otherwise open them to others.

use axum::Router;
use axum::extract::Request;
use axum::middleware::{Next, from_fn};
use axum::response::{IntoResponse, Response};
use mpss_config::is_loopback;

use crate::{ErrorCode, Problem};

/// Returns `true` unless the request names a host other than loopback, or has a header that proxies add.
pub(crate) fn is_local(request: &Request) -> bool {
    request.uri().host().is_none_or(is_loopback)
        && request.headers().iter().all(|(name, value)| match name.as_str() {
            "host" => value.to_str().is_ok_and(is_loopback),
            "forwarded" | "via" => false,
            // Such as `x-real-ip` and `true-client-ip`.
            name => !name.starts_with("x-forwarded") && !name.ends_with("-ip"),
        })
}

/// Applies [`crate::ServeOptions::local_only`] to a router that another server runs.
pub fn restrict(router: Router) -> Router {
    router.layer(from_fn(reject_remote))
}

async fn reject_remote(request: Request, next: Next) -> Response {
    if !is_local(&request) {
        return Problem::new(ErrorCode::LocalOnly).into_response();
    }
    next.run(request).await
}
