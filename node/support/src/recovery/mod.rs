//! Endpoints for loss reports, identity checks, password resets and unlocks.

use mpss_api_base::access::Route;

pub(crate) fn routes() -> Vec<Route> {
    Vec::new()
}
