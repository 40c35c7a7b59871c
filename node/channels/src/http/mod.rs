//! The public API: HTTP with JSON under `/v1`, described by its own OpenAPI document.
//!
//! ```text
//!  guard ─▶ route ─▶ Call (whole, bounded) ─▶ intake (typed) ─▶ here? ─yes─▶ home │ serving ─▶ reply ─▶ answer
//!                                                                 └─no─▶ pass on, as it came, once
//! ```
//!
//! A handler reads its request, understands it, finds out whose it is, has it done and shows what it
//! came to, in this order; it decides nothing. An answer to a change is made only of what stays the
//! same for ever (the request, the reply, rows as of the reply's log position), so that the first
//! answer can be given again byte by byte.

use std::sync::{Arc, LazyLock};

use axum::Router;
use axum::http::Method;
use axum::middleware::from_fn_with_state;
use bytes::Bytes;
use mpss_core::context::Context;
use mpss_core::home::Home;
use mpss_core::serving::Serving;
use utoipa::openapi::OpenApi;
use utoipa_axum::router::OpenApiRouter;

use crate::guard::{Guard, GuardParts};
use crate::in_flight::InFlight;
use crate::intake::{EdgeCode, Problem};
use crate::pacer::Pacer;
use crate::route_metrics::RouteMetrics;

mod access;
mod account_body;
mod accounting;
mod accounts;
mod answer;
mod api_request;
mod api_state;
mod awards;
mod bank;
mod bank_balance;
mod bank_top_up;
mod batch;
mod bill_policy;
mod bills;
mod binding_requests;
mod card_change;
mod catalogue;
mod clearing;
mod cluster;
mod confirmations;
mod credential;
mod docs;
mod draws;
mod former_home;
mod forward;
mod goods;
mod health;
mod in_process_client;
mod ivr;
mod leader;
mod national_goods;
mod number_plan;
mod openapi;
mod openapi_forms;
mod order_batches;
mod order_body;
mod orders;
mod page;
mod payment_codes;
mod percent;
mod pin_cards;
mod platform_keys;
mod policy;
mod product_files;
mod products;
mod query;
mod rate_limit;
mod recharge;
mod shipping;
mod sms_words;
mod sp;
mod sp_admission;
mod sp_keys;
mod sps;
pub(crate) mod staff;
mod statement;
mod subscribers;
mod texts;
mod tickets;
mod top_ups;
mod transfers;
mod trial_balance;
mod upp;
mod webhooks;

#[cfg(test)]
mod tests;

pub use access::{Door, development, with_browser_headers};
pub(crate) use accounting::uploads::deadline as file_deadline;
pub use api_state::{HttpOptions, MetricsText};
pub use in_process_client::{ApiProblem, InProcessClient};
pub use leader::TO_LEADER;
pub(crate) use orders::{QUANTITY_MAX, wait_preferred};
pub use percent::{decoded, encoded};
pub use rate_limit::Rates;
pub use staff::acts::{ActBody, ActChange, ActPosting};

use access::Route;
use access::operations::Operations;
use api_state::ApiState;

/// Builds the API of a node. The client that is returned calls it in process and makes the router of each listener.
#[must_use]
pub fn api(context: Context, home: Home, serving: Serving, options: HttpOptions) -> InProcessClient {
    let api = ApiState::new(context, home, serving, options, served().clone());
    let router = handlers().layer(from_fn_with_state((api.clone(), None), access::admit));
    InProcessClient::new(api.clone(), router.with_state(api))
}

impl InProcessClient {
    /// The API at one door. Staff and monitoring have places of their own, so that a crowd of buyers does
    /// not lock them out.
    pub fn door(&self, door: Door) -> Router {
        let api = &self.state;
        let in_flight = match door {
            Door::Operator | Door::Metrics => InFlight::new(api.options.requests_in_flight_max),
            Door::Public | Door::Sp | Door::Forwarded | Door::Development => api.in_flight.clone(),
        };
        guarded(api, handlers().layer(from_fn_with_state((api.clone(), Some(door)), access::admit)), in_flight)
    }

    /// The counter of requests in flight, except those of staff and monitoring at their own listeners.
    #[must_use]
    pub fn in_flight(&self) -> InFlight {
        self.state.in_flight.clone()
    }
}

fn handlers() -> Router<ApiState> {
    ROUTES.router.clone().fallback(unknown_route).method_not_allowed_fallback(method_not_allowed)
}

fn guarded(api: &ApiState, router: Router<ApiState>, in_flight: InFlight) -> Router {
    let metrics = RouteMetrics::new(ROUTES.document.paths.paths.iter().flat_map(|(path, item)| {
        let methods = [
            (&item.get, Method::GET),
            (&item.post, Method::POST),
            (&item.put, Method::PUT),
            (&item.patch, Method::PATCH),
        ];
        methods.into_iter().filter(|(operation, _)| operation.is_some()).map(|(_, method)| (path.as_str(), method))
    }));
    let guard = Guard(Arc::new(GuardParts {
        clock: Arc::clone(&api.context.seams.clock),
        in_flight,
        pacer: Pacer::new(&api.context.seams.spawner),
        deadline: api.options.request_deadline,
        body_deadline: api.options.body_deadline,
        metrics,
        deadline_header: None,
    }));
    router.layer(guard).with_state(api.clone())
}

/// The document that describes the public API.
#[must_use]
pub fn document() -> OpenApi {
    ROUTES.document.clone()
}

/// The same as it is served.
fn served() -> &'static Bytes {
    &ROUTES.served
}

/// What every node of a program has in common.
struct Routes {
    router: Router<ApiState>,
    document: OpenApi,
    operations: Operations,
    /// The document as it is served.
    served: Bytes,
}

/// Made once: describing every route takes longer than the rest of a start, and a process may hold many nodes.
static ROUTES: LazyLock<Routes> = LazyLock::new(|| {
    let mut operations = Operations::new();
    let routes = MODULES.iter().flat_map(|module| module());
    let frame = OpenApiRouter::with_openapi(openapi::frame());
    let (router, mut document) =
        routes.fold(frame, |router, route| route.register(router, &mut operations)).split_for_parts();
    openapi::complete(&mut document);
    let served = document.to_json().expect("a document can be written as JSON").into();
    Routes { router, document, operations, served }
});

/// Routes of every module, in the order of the OpenAPI document.
const MODULES: &[fn() -> Vec<Route>] = &[
    accounts::routes,
    top_ups::routes,
    bank::routes,
    card_change::routes,
    binding_requests::routes,
    upp::routes,
    bank_balance::routes,
    statement::routes,
    subscribers::routes,
    sps::routes,
    sp_keys::routes,
    sp_admission::routes,
    sp_admission::review::routes,
    sp_admission::documents::routes,
    sp_admission::policy::routes,
    products::routes,
    product_files::routes,
    national_goods::routes,
    bills::routes,
    draws::routes,
    pin_cards::routes,
    tickets::routes,
    catalogue::routes,
    orders::routes,
    order_batches::routes,
    confirmations::routes,
    payment_codes::routes,
    shipping::routes,
    awards::pool::routes,
    awards::routes,
    awards::file::routes,
    awards::prizes::routes,
    awards::policy::routes,
    sp::goods::routes,
    sp::charges::routes,
    sp::orders::routes,
    sp::awards::routes,
    sp::batches::routes,
    sp::requests::routes,
    sp::events::routes,
    platform_keys::routes,
    transfers::routes,
    sms_words::routes,
    ivr::routes,
    texts::routes,
    number_plan::routes,
    policy::routes,
    bill_policy::routes,
    trial_balance::routes,
    clearing::routes,
    accounting::routes,
    cluster::routes,
    staff::routes,
    health::routes,
    openapi::routes,
    docs::routes,
    page::routes,
];

async fn unknown_route() -> Problem {
    EdgeCode::UnknownRoute.into()
}

async fn method_not_allowed() -> Problem {
    EdgeCode::MethodNotAllowed.into()
}
