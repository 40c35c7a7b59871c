//! Custody account statements: ISO 20022 `camt.053`, SWIFT MT940 and canonical CSV (accounting 5.7).
//!
//! Statements are read through [`crate::read`]. The writers here are for bank simulators.

mod account;
mod camt;
mod camt_details;
mod pages;
mod swift;
mod writer;
mod xml_events;

pub use account::Page;
pub(crate) use account::{closes, fallback_id, movement_fen};
pub(crate) use pages::{Syntax, days, read, scan};
pub use writer::{CamtVersion, Entry, Header, Movement, Statement, camt053, canonical, mt940};
