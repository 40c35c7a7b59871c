//! The public API: HTTP with JSON under `/v1`, described by a generated OpenAPI document.
//!
//! ```text
//!  guard ─▶ access control ─▶ read body ─▶ validate ─▶ local? ─yes─▶ home │ serving ─▶ reply ─▶ response
//!                                                        └─no─▶ forward unchanged, at most once
//! ```
//!
//! A handler validates its request, proposes a command and renders the result; it contains no business rules. The
//! response to a write uses only immutable data (the request, the reply, and rows as of the reply's log index), so that
//! a replay returns the same bytes.

#![cfg_attr(test, allow(clippy::disallowed_methods, reason = "tests do not run in the simulator"))]

use std::sync::Arc;

use axum::Router;
use axum::http::Method;
use axum::middleware::from_fn_with_state;
use mpss_api_base::{access, api_state, path_limits};
use mpss_core::context::Context;
use mpss_core::home::Home;
use mpss_core::serving::Serving;
use mpss_http::admission::Admission;
use mpss_http::guard::{Guard, GuardConfig};
use mpss_http::in_flight::InFlight;
use mpss_http::route_metrics::RouteMetrics;
use mpss_http::trace::RequestSampler;
use mpss_http::{ErrorCode, Problem};
use utoipa::openapi::OpenApi;

mod accounting;
mod accounts;
mod batch;
pub mod development;
mod docs;
mod fulfilment;
mod in_process_client;
mod ivr;
mod ledger;
mod node;
mod number_plan;
mod openapi;
mod orders;
mod products;
mod rails;
mod routes;
mod sms;
mod sp_api;
mod sps;
mod staff;

#[cfg(test)]
mod tests;

pub use access::{Listener, with_browser_headers};
use api_state::ApiState;
pub use api_state::{HttpOptions, MetricsText};
pub use docs::sample::examples;
pub use in_process_client::{ApiProblem, InProcessClient};
pub use mpss_api_base::access::masking::mask_text;
pub use mpss_api_base::delegation::MISSING_PROVINCES;
pub use mpss_api_base::leader::TO_LEADER;
use routes::ROUTES;
pub use staff::approvals::{ApprovalChange, ApprovalPosting, ApprovalResponse};

/// The stylesheet of all pages.
pub const STYLE: &str = include_str!("../templates/style.css");

/// Builds the API of a node. The returned client calls it in process and creates the router of each listener.
#[must_use]
pub fn api(context: Context, home: Home, serving: Serving, options: HttpOptions) -> InProcessClient {
    let api = ApiState::new(context, home, serving, options, ROUTES.served.clone(), &ROUTES.operations);
    let router = handlers().layer(from_fn_with_state((api.clone(), None), access::admit));
    InProcessClient::new(api.clone(), router.with_state(api))
}

impl InProcessClient {
    /// Returns the router of one listener. Staff and monitoring have separate concurrency limits, so that a flood of
    /// purchases does not lock them out. Only clients and partners wait for admission.
    pub fn router_for(&self, listener: Listener) -> Router {
        let api = &self.state;
        let in_flight = match listener {
            Listener::Operator | Listener::Metrics => InFlight::new(api.options.requests_in_flight_max),
            Listener::Public | Listener::Sp | Listener::Forwarded | Listener::Development => api.in_flight.clone(),
        };
        let waits = matches!(listener, Listener::Public | Listener::Sp | Listener::Development);
        let router = handlers().layer(from_fn_with_state((api.clone(), Some(listener)), access::admit));
        guarded(api, router, in_flight, waits.then(|| Arc::clone(&api.admission)))
    }

    /// Returns the counter of requests in flight, excluding the operator and metrics listeners.
    #[must_use]
    pub fn in_flight(&self) -> InFlight {
        self.state.in_flight.clone()
    }
}

fn handlers() -> Router<ApiState> {
    ROUTES.router.clone().fallback(unknown_route).method_not_allowed_fallback(method_not_allowed)
}

fn guarded(api: &ApiState, router: Router<ApiState>, in_flight: InFlight, admission: Option<Arc<Admission>>) -> Router {
    let metrics = RouteMetrics::new(ROUTES.document.paths.paths.iter().flat_map(|(path, item)| {
        let methods = [
            (&item.get, Method::GET),
            (&item.post, Method::POST),
            (&item.put, Method::PUT),
            (&item.patch, Method::PATCH),
        ];
        methods.into_iter().filter(|(operation, _)| operation.is_some()).map(|(_, method)| (path.as_str(), method))
    }));
    let guard = Guard(Arc::new(GuardConfig {
        clock: Arc::clone(&api.context.env.clock),
        in_flight,
        admission,
        timeout: api.options.request_timeout,
        body_timeout: api.options.body_timeout,
        metrics,
        sampler: RequestSampler::of(&api.context),
        timeout_header: None,
        timeout_of_path: path_limits::timeout,
    }));
    router.layer(guard).with_state(api.clone())
}

/// Returns the OpenAPI document of the public API.
#[must_use]
pub fn document() -> OpenApi {
    ROUTES.document.clone()
}

async fn unknown_route() -> Problem {
    ErrorCode::UnknownRoute.into()
}

async fn method_not_allowed() -> Problem {
    ErrorCode::MethodNotAllowed.into()
}
