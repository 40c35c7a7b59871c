//! The endpoints for staff and for the operation of a node.

use mpss_api::access::Route;

mod node;
mod staff;

pub(crate) fn routes() -> Vec<Route> {
    let modules = [
        node::cluster::routes,
        node::resources::routes,
        node::storage::routes,
        node::traces::routes,
        node::service_levels::routes,
        node::alarms::routes,
        node::provinces::routes,
        node::recovery::routes,
        staff::routes,
        node::health::routes,
        node::status_page::routes,
    ];
    modules.into_iter().flat_map(|routes| routes()).collect()
}
