//! Endpoints for the overview of a subscriber and for recent and rejected purchases.

use mpss_api::access::Route;
use mpss_api::api_request::ApiRequest;
use mpss_client::support::why::Explanation;
use mpss_domain::{LogTime, Msisdn, State};
use mpss_values::Timestamp;

mod overview;
mod purchases;
mod rejections;

pub(crate) fn routes() -> Vec<Route> {
    [overview::routes(), purchases::routes(), rejections::routes()].into_iter().flatten().collect()
}

/// Returns `explanation` as the caller may see it.
fn for_caller(call: &ApiRequest, mut explanation: Explanation) -> Explanation {
    explanation.staff_action.take_if(|_| call.caller.principal().is_none());
    explanation
}

/// Returns the time since which a number has had its current owner, if it has had another. Timestamps have one format and
/// zone, so they compare as strings.
fn owned_since(state: &State, msisdn: Msisdn) -> Option<Timestamp> {
    Some(state.owned_since(msisdn)).filter(|since| *since > LogTime(0)).map(Into::into)
}
