//! Types and endpoints of compliance.

pub mod automatic_limits;
pub mod blocklist;
pub mod disclosures;
pub mod merchants;
pub mod persons;
pub mod policy;
pub mod reports;
pub mod risk;
pub mod step_up;
pub mod tills;
