//! Custody account statements: ISO 20022 `camt.053`, SWIFT MT940 and canonical CSV (accounting 5.7).
//!
//! Statements are read through [`crate::read`]. The writers here are for bank simulators.

mod account;
mod camt;
mod swift;
mod writer;
mod xml_events;

pub(crate) use account::{closes, fallback_id, movement_fen};
pub(crate) use camt::read as read_camt053;
pub(crate) use swift::read as read_mt940;
pub use writer::{CamtVersion, Entry, Movement, Statement, camt053, canonical, mt940};
