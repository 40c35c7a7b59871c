//! The connection to an SMSC and the encodings of short messages, shared by SMPP and SMGP.

pub mod alphabet;
pub(crate) mod inbound_text;
pub mod link;
pub mod protocol;
pub(crate) mod reassembly;
pub(crate) mod receipt_text;
pub mod segmentation;
mod session;

#[cfg(test)]
mod tests;
