//! HTTP Message Signatures (RFC 9421) with Content-Digest (RFC 9530), for requests from and to SPs.
//!
//! ```text
//!  request ─▶ parse (`ParsedSignature`) ─▶ key lookup, by the caller ─▶ verify ───────▶ replay check
//!             age, coverage, body digest   known, currently valid       constant time   nonces
//! ```
//!
//! A signature must cover the method and target and, for a mutating request, the body digest, content type and
//! idempotency key. Nodes do not share nonces: a request replayed at another node has the same idempotency key, so it
//! only gets the original response. This module neither reads a clock nor looks up keys, and reports every rejection as
//! a [`Fault`].

mod base;
pub mod between_provinces;
mod content_digest;
mod fault;
pub mod fuzz;
mod key;
mod nonces;
mod parsed;
mod sign;

#[cfg(test)]
mod tests;

pub use base::Message;
pub use content_digest::{check_digest, content_digest};
pub use fault::Fault;
pub use key::{InvalidKey, SignKey, VerifyKey};
pub use nonces::{NonceFault, Nonces};
pub use parsed::{Kind, ParsedSignature, WINDOW_S};
pub use sign::{Signature, Signer};

/// Name of the header that lists the covered components and the signature parameters.
pub const SIGNATURE_INPUT: &str = "signature-input";
/// Name of the header that carries the signature.
pub const SIGNATURE: &str = "signature";
/// Name of the header that carries the body digest.
pub const CONTENT_DIGEST: &str = "content-digest";
