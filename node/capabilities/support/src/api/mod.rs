//! The endpoints of customer service.

use mpss_api::access::Route;

mod disputes;
mod order_actions;
pub mod order_list;
mod policy;
mod recovery;
mod subscriber_view;
pub(crate) mod why;
mod work_orders;

pub(crate) fn routes() -> Vec<Route> {
    let modules = [
        subscriber_view::routes,
        why::routes,
        order_actions::routes,
        order_list::routes,
        work_orders::routes,
        recovery::routes,
        disputes::routes,
        policy::routes,
    ];
    modules.into_iter().flat_map(|routes| routes()).collect()
}
