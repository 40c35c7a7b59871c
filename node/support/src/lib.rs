//! Customer service (source §9.1.3): the handlers of its endpoints, which `mpss-api` serves. Like all handlers, they
//! contain no business rules; those are in `mpss_domain::support`.

use mpss_api_base::access::Route;

mod attachments;
mod disputes;
pub mod help;
mod order_actions;
mod policy;
mod recovery;
mod subscriber_view;
pub mod why;
mod work_orders;

/// Returns the routes of customer service, in the order of the OpenAPI document.
#[must_use]
pub fn routes() -> Vec<Route> {
    let modules = [
        subscriber_view::routes,
        why::routes,
        order_actions::routes,
        work_orders::routes,
        recovery::routes,
        disputes::routes,
        policy::routes,
    ];
    modules.into_iter().flat_map(|routes| routes()).collect()
}
