//! The routes of all endpoints, and the router that a listener makes of them.

use std::sync::Arc;

use axum::Router;
use axum::http::Method;
use axum::middleware::from_fn_with_state;
use bytes::Bytes;
use mpss_http::guard::{Guard, GuardConfig};
use mpss_http::in_flight::InFlight;
use mpss_http::route_metrics::RouteMetrics;
use mpss_http::trace::RequestSampler;
use mpss_http::{ErrorCode, Problem};
use utoipa::openapi::OpenApi;
use utoipa_axum::router::OpenApiRouter;

use crate::access::operations::Operations;
use crate::access::{self, Listener, Route};
use crate::api_state::ApiState;

/// The handlers of all endpoints with their description, shared by all nodes of a process.
pub struct RouteTable {
    router: Router<ApiState>,
    /// The OpenAPI document.
    pub document: OpenApi,
    /// The access rules and limits.
    pub operations: Operations,
    /// The serialized OpenAPI document.
    pub served: Bytes,
}

impl RouteTable {
    /// Describes `routes` in the document `frame`, and lets `complete` add what all of them have in common.
    #[must_use]
    pub fn new(routes: Vec<Route>, frame: OpenApi, complete: fn(&mut OpenApi)) -> Self {
        let mut operations = Operations::new();
        let frame = OpenApiRouter::with_openapi(frame);
        let (router, mut document) =
            routes.into_iter().fold(frame, |router, route| route.register(router, &mut operations)).split_for_parts();
        complete(&mut document);
        let served = document.to_json().expect("a document can be written as JSON").into();
        let router = router.fallback(unknown_route).method_not_allowed_fallback(method_not_allowed);
        Self { router, document, operations, served }
    }

    /// Returns the handlers behind the access checks of `listener`, which is `None` for requests in process.
    pub(crate) fn checked(&self, api: &ApiState, listener: Option<Listener>) -> Router<ApiState> {
        self.router.clone().layer(from_fn_with_state((api.clone(), listener), access::admit))
    }

    /// Returns the router of one listener. Staff and monitoring have separate concurrency limits, so that a flood of
    /// purchases does not lock them out. Only clients and partners wait for admission.
    pub(crate) fn guarded(&'static self, api: &ApiState, listener: Listener) -> Router {
        let in_flight = match listener {
            Listener::Operator | Listener::Metrics => InFlight::new(api.options.requests_in_flight_max),
            Listener::Public | Listener::Sp | Listener::Forwarded | Listener::Development => api.in_flight.clone(),
        };
        let waits = matches!(listener, Listener::Public | Listener::Sp | Listener::Development);
        let operations =
            self.operations.iter().flat_map(|(path, all)| all.iter().map(move |operation| (path.as_str(), operation)));
        let method = |name: &str| name.parse::<Method>().expect("a route has a standard method");
        let guard = Guard(Arc::new(GuardConfig {
            clock: Arc::clone(&api.context.env.clock),
            in_flight,
            admission: waits.then(|| Arc::clone(&api.admission)),
            timeout: api.options.request_timeout,
            body_timeout: api.options.body_timeout,
            metrics: RouteMetrics::new(operations.clone().map(|(path, operation)| (path, method(operation.method)))),
            sampler: RequestSampler::of(&api.context),
            timeout_header: None,
            upload_timeouts: operations.filter_map(|(path, operation)| Some((path, operation.timeout?))).collect(),
        }));
        self.checked(api, Some(listener)).layer(guard).with_state(api.clone())
    }
}

async fn unknown_route() -> Problem {
    ErrorCode::UnknownRoute.into()
}

async fn method_not_allowed() -> Problem {
    ErrorCode::MethodNotAllowed.into()
}
