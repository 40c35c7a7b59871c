//! The encodings of short messages.

pub mod alphabet;
pub(crate) mod inbound_text;
pub mod segmentation;
