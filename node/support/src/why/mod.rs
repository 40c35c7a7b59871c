//! The explanation of an order: one sentence, the next step, and the timeline.

use mpss_api_base::access::Route;

pub(crate) fn routes() -> Vec<Route> {
    Vec::new()
}
