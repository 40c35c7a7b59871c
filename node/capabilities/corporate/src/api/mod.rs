//! The endpoints of corporate pay.

use mpss_api::access::Route;

mod collections;
mod coverage;
mod customers;
mod lines;
pub(crate) mod member_files;
mod members;
mod payers;
pub(crate) mod phone_bills;
mod products;
mod statements;

pub(crate) fn routes() -> Vec<Route> {
    let modules = [
        customers::routes,
        payers::routes,
        members::routes,
        member_files::routes,
        products::routes,
        lines::routes,
        phone_bills::routes,
        collections::routes,
        statements::routes,
    ];
    modules.into_iter().flat_map(|routes| routes()).collect()
}
