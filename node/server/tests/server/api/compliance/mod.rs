//! Tests of the endpoints of compliance.

mod policy;

mod step_up;

mod persons;

mod risk;

pub(super) mod tills;

mod merchants;

mod automatic_limits;
mod blocklist;

mod disclosures;

mod guides;
