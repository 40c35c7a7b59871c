//! Endpoints for the overview of a subscriber and for rejected purchases.

use mpss_api_base::access::Route;

pub(crate) fn routes() -> Vec<Route> {
    Vec::new()
}
