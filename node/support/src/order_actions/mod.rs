//! Endpoints for the actions that staff can take on an order, and for refunds of an incident.

use mpss_api_base::access::Route;

pub(crate) fn routes() -> Vec<Route> {
    Vec::new()
}
