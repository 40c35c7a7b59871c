//! The `Content-Digest` header (RFC 9530).

use data_encoding::BASE64;
use http::HeaderMap;
use sfv::{BareItem, Dictionary, Item, ListEntry, Parser};
use sha2::{Digest, Sha256, Sha512};
use subtle::ConstantTimeEq;

use super::fault::Fault;

/// Returns the `Content-Digest` value for `body`, using SHA-256.
#[must_use]
pub fn content_digest(body: &[u8]) -> String {
    format!("sha-256=:{}:", BASE64.encode(&Sha256::digest(body)))
}

/// Verifies `body` against the header. At least one digest must use a supported algorithm, and all such must match.
/// Without a body, only the format of the header is checked.
///
/// # Errors
/// [`Fault::DigestMissing`], [`Fault::Malformed`] or [`Fault::DigestMismatch`].
pub fn check_digest(headers: &HeaderMap, body: Option<&[u8]>) -> Result<(), Fault> {
    let mut values = headers.get_all(super::CONTENT_DIGEST).iter();
    let value = values.next().ok_or(Fault::DigestMissing)?;
    let text = value.to_str().ok().filter(|_| values.next().is_none());
    let digests = text.and_then(|text| Parser::new(text).parse::<Dictionary>().ok());
    let digests = digests.ok_or(Fault::Malformed("Content-Digest must be a single RFC 9530 dictionary"))?;
    let mut known = 0;
    for (algorithm, entry) in &digests {
        let expected: Option<Vec<u8>> = match algorithm.as_str() {
            "sha-256" => body.map(|body| Sha256::digest(body).to_vec()),
            "sha-512" => body.map(|body| Sha512::digest(body).to_vec()),
            _ => continue,
        };
        known += 1;
        let ListEntry::Item(Item { bare_item: BareItem::ByteSequence(given), .. }) = entry else {
            return Err(Fault::DigestMismatch);
        };
        if expected.is_some_and(|expected| !bool::from(expected.ct_eq(given.as_slice()))) {
            return Err(Fault::DigestMismatch);
        }
    }
    if known == 0 { Err(Fault::Malformed("Content-Digest has neither sha-256 nor sha-512")) } else { Ok(()) }
}
