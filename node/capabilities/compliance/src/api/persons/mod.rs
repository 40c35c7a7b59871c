//! Endpoints for real-name verification and persons.

use mpss_api::access::Route;

mod access;
pub(crate) mod search;
mod status;
mod verify;

pub(crate) fn routes() -> Vec<Route> {
    status::routes().into_iter().chain(verify::routes()).chain(access::routes()).chain(search::routes()).collect()
}
