//! SOAP 1.1 for the ISAG and its service providers. Envelopes are parsed within fixed limits and written in one
//! canonical form.
//!
//! ```text
//!  bytes ─▶ document (size-limited XML without DTD, entities or instructions) ─▶ envelope (headers, body) ─▶ caller
//!  caller ─▶ written (escaped, always well-formed) ─▶ bytes
//! ```
//!
//! This module has no payment logic. XML features beyond elements, attributes and text are rejected, which rules out
//! entity expansion and external entities (XXE); nesting depth is limited.

mod document;
mod envelope;
mod writer;

pub use document::{Element, XmlError, read};
pub use envelope::{ENVELOPE, Envelope, SoapError, fault_of, in_envelope};
pub use writer::XmlWriter;
