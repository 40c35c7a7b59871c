//! The list of capabilities, and the API and the pages that they make up.

use std::sync::LazyLock;

use mpss_api::InProcessClient;
use mpss_api::api_state::HttpOptions;
use mpss_api::route_table::RouteTable;
use mpss_core::context::Context;
use mpss_core::home::Home;
use mpss_core::serving::Serving;
use mpss_pages::capability::Capability;
use mpss_pages::site_map::SiteMap;
use mpss_pages::task::Tasks;
use serde_json::Value;

use crate::{docs, openapi};

/// Everything that a node serves. The tabs of an entry of the console's sidebar appear in this order.
pub const CAPABILITIES: &[Capability] = &[
    mpss_payments::PAYMENTS,
    mpss_accounting::ACCOUNTING,
    mpss_support::SUPPORT,
    mpss_corporate::CORPORATE,
    mpss_compliance::COMPLIANCE,
    mpss_admin::ADMIN,
    mpss_portal::PORTAL,
];

/// All endpoints. Built once, because describing them takes longer than the rest of startup, and a process may run
/// many nodes.
pub static ROUTES: LazyLock<RouteTable> = LazyLock::new(|| {
    let routes = CAPABILITIES.iter().flat_map(|capability| (capability.routes)());
    RouteTable::new(
        routes.chain(openapi::routes()).chain(docs::routes()).collect(),
        openapi::frame(),
        openapi::complete,
    )
});

static DOCUMENT: LazyLock<Value> =
    LazyLock::new(|| serde_json::to_value(&ROUTES.document).expect("the document is JSON"));

/// All pages and tasks.
pub static SITE_MAP: SiteMap =
    SiteMap { capabilities: CAPABILITIES, tasks: LazyLock::new(|| Tasks::new(&DOCUMENT, CAPABILITIES)) };

/// Builds the API of a node. The returned client calls it in process and creates the router of each listener.
#[must_use]
pub fn api(context: Context, home: Home, serving: Serving, options: HttpOptions) -> InProcessClient {
    InProcessClient::new(&ROUTES, context, home, serving, options)
}
