//! Protocol adapters for other telecom systems and for other provinces.
//!
//! Start at [`peer`], which every roaming purchase passes.
//!
//! - [`isag`]: Parlay X over SOAP, for SPs that connect through the ISAG.
//! - [`ivr`]: the voice menu. Its HTTP endpoints are in `mpss-payments`.
//! - [`peer`]: the inter-province API.

#![cfg_attr(test, allow(clippy::disallowed_methods, reason = "tests do not run in the simulator"))]

pub mod isag;
pub mod ivr;
pub mod peer;
