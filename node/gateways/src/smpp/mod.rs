//! SMPP 3.4 client of the SMSC (short message service centre). `rusmpp` encodes and decodes
//! PDUs; this module adds the session, segmentation and receipt parsing.
//!
//! ```text
//!  text ─cut─▶ segments ─wire─▶ submit_sm ─link─▶ SMSC
//!  Receipt, inbound SMS ◀─receipt, alphabet─ deliver_sm ◀─┘
//! ```

pub mod fuzz;
pub mod link;
pub mod receipt;
mod session;
pub mod wire;

#[cfg(test)]
mod golden;
#[cfg(test)]
mod link_tests;
