//! SMGP 3.0.3 client of China Telecom's short message gateway (source §7.4). [`crate::sms_link`] maintains the session.
//! SMGP takes its time format and the text of its reports from SMPP.
//!
//! ```text
//!  segments ─wire─▶ Submit ─link─▶ gateway
//!  Receipt, inbound SMS ◀─deliver─ Deliver ◀─┘
//! ```

mod deliver;
pub mod fuzz;
pub mod link;
pub mod wire;

#[cfg(test)]
mod golden;
