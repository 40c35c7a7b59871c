//! Balancing (平账, accounting 4): differences, suspense items, and the adjustments that resolve them.

use mpss_api::access::Route;

mod adjustments;
mod difference_files;
mod differences;
mod suspense;

pub(super) fn routes() -> Vec<Route> {
    [differences::routes(), difference_files::routes(), adjustments::routes(), suspense::routes()]
        .into_iter()
        .flatten()
        .collect()
}
