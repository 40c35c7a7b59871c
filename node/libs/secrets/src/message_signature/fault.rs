//! Signature verification errors.

/// Why a signature is rejected, in the order of the checks.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum Fault {
    /// The signature headers are missing.
    #[error("Signature-Input and Signature are missing")]
    Missing,
    /// The signature headers or the signature base exceed a size limit.
    #[error("the headers of the signature are too large")]
    TooLarge,
    /// The signature is malformed, for the given reason.
    #[error("{0}")]
    Malformed(&'static str),
    /// The named required component or parameter is missing.
    #[error("the signature lacks {0}")]
    Incomplete(&'static str),
    /// The signature is too old, or its `expires` time has passed.
    #[error("the signature was made more than five minutes ago, or has expired")]
    Expired,
    /// The creation time is too far in the future.
    #[error("the signature is dated more than five minutes in the future")]
    FromFuture,
    /// A request with a body has no `Content-Digest`.
    #[error("Content-Digest is missing")]
    DigestMissing,
    /// The body does not match `Content-Digest`.
    #[error("the body does not match Content-Digest")]
    DigestMismatch,
    /// The key id is unknown.
    #[error("no key has this keyid")]
    UnknownKey,
    /// The key is not valid yet, or no longer valid.
    #[error("the key is not valid at this time")]
    KeyNotValid,
    /// The signature's `alg` is not the key's algorithm.
    #[error("the key has a different algorithm")]
    AlgorithmMismatch,
    /// The signature does not verify.
    #[error("the signature is wrong")]
    Wrong,
    /// The nonce was already used.
    #[error("the nonce was used before")]
    Replayed,
}
