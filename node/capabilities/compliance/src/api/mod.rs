//! The endpoints of compliance.

use mpss_api::access::Route;

pub mod automatic_limits;
pub mod blocklist;
pub mod disclosures;
pub mod merchants;
pub mod persons;
pub mod policy;
pub mod reports;
pub mod risk;
pub mod tills;

/// The largest value of a `u32` in a request, because the OpenAPI document declares an `int32`.
const INT32_MAX: u32 = i32::MAX.unsigned_abs();

pub(crate) fn routes() -> Vec<Route> {
    let modules = [
        policy::routes,
        automatic_limits::routes,
        persons::routes,
        blocklist::routes,
        risk::routes,
        merchants::routes,
        tills::routes,
        disclosures::routes,
        reports::routes,
    ];
    modules.into_iter().flat_map(|routes| routes()).collect()
}
