//! SMPP 3.4 client of the SMSC (short message service centre). `rusmpp` encodes and decodes
//! PDUs; this module adds the framing and receipt parsing. [`crate::sms_link`] maintains the session.
//!
//! ```text
//!  text ─cut─▶ segments ─wire─▶ submit_sm ─link─▶ SMSC
//!  Receipt, inbound SMS ◀─receipt, alphabet─ deliver_sm ◀─┘
//! ```

pub mod fuzz;
pub mod link;
pub mod receipt;
pub mod wire;

#[cfg(test)]
pub(crate) mod golden;
