//! Billing's monthly files of phone bills: their upload, the job that decides their bills, and their results.

use mpss_api::access::Route;

pub(crate) mod contents;
mod files;
mod results;

pub(crate) fn routes() -> Vec<Route> {
    files::routes().into_iter().chain(results::routes()).collect()
}
