//! Parsing and validation of a request's signature headers (RFC 9421), before cryptographic verification.

use http::HeaderMap;
use mpss_domain::sps::keys::SpKeyAlgorithm;
use sfv::{BareItem, Dictionary, InnerList, Item, ListEntry, Parser};

use super::base::Message;
use super::content_digest;
use super::fault::Fault;
use super::key::VerifyKey;

/// Validity window of a signature, before and after its creation, in seconds.
pub const WINDOW_S: u64 = 300;

/// Maximum combined size of the signature headers, in bytes.
const HEADERS_BYTES_MAX: usize = 4 << 10;
/// Maximum number of covered components.
const COMPONENTS_MAX: usize = 32;
/// Allowed length of a nonce, in characters.
const NONCE_CHARS: std::ops::RangeInclusive<usize> = 8..=128;

/// Components that every signature must cover: the method, and the target either whole or in parts.
const METHOD: &str = "@method";
const TARGET: &str = "@target-uri";
const TARGET_PARTS: [&str; 2] = ["@authority", "@path"];

/// Kind of request, which determines the components that must be signed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// A read-only request without a body.
    Read,
    /// A mutating request with a body and an idempotency key.
    Write,
    /// A webhook, whose body carries its own ids.
    Webhook,
}

impl Kind {
    /// Returns the components that must be covered besides method and target.
    const fn covered(self) -> &'static [&'static str] {
        match self {
            Self::Read => &[],
            Self::Write => &["content-digest", "content-type", "idempotency-key"],
            Self::Webhook => &["content-digest", "content-type"],
        }
    }
}

/// A parsed signature whose coverage and age are valid, but which is not verified yet.
#[derive(Debug)]
pub struct ParsedSignature {
    /// Id of the claimed signing key.
    pub key_id: String,
    /// Nonce, unique per signature and key.
    pub nonce: String,
    /// Creation time, in seconds since the Unix epoch.
    pub created_s: u64,
    algorithm: String,
    base: String,
    signature: Vec<u8>,
}

impl ParsedSignature {
    /// Parses and validates the signature of a request received at `now_s` (seconds since the Unix epoch).
    ///
    /// # Errors
    /// Returns the first [`Fault`] found.
    pub fn read(message: &Message<'_>, body: &[u8], kind: Kind, now_s: u64) -> Result<Self, Fault> {
        Self::parse(message, Some(body), kind, now_s)
    }

    /// Like [`Self::read`], before the body has arrived. The caller must then pass the body to [`super::check_digest`].
    pub fn read_headers(message: &Message<'_>, kind: Kind, now_s: u64) -> Result<Self, Fault> {
        Self::parse(message, None, kind, now_s)
    }

    fn parse(message: &Message<'_>, body: Option<&[u8]>, kind: Kind, now_s: u64) -> Result<Self, Fault> {
        let (input, signature) = parse_single_signature(message.headers)?;
        if input.items.len() > COMPONENTS_MAX {
            return Err(Fault::TooLarge);
        }
        check_coverage(&input, message, kind)?;
        let (key_id, nonce) = (text(&input, "keyid")?, text(&input, "nonce")?);
        let algorithm = text(&input, "alg")?;
        if !NONCE_CHARS.contains(&nonce.len()) {
            return Err(Fault::Malformed("the nonce must have 8 to 128 characters"));
        }
        let created_s = seconds(&input, "created")?.ok_or(Fault::Incomplete("created"))?;
        let expired = seconds(&input, "expires")?.is_some_and(|expires| expires < now_s);
        if created_s > now_s.saturating_add(WINDOW_S) {
            return Err(Fault::FromFuture);
        }
        if expired || created_s.saturating_add(WINDOW_S) < now_s {
            return Err(Fault::Expired);
        }
        if kind != Kind::Read {
            content_digest::check_digest(message.headers, body)?;
        }
        let base = message.base(&input)?;
        Ok(Self { key_id, nonce, created_s, algorithm, base, signature })
    }

    /// Verifies the signature with `key`.
    ///
    /// # Errors
    /// [`Fault::AlgorithmMismatch`] if `alg` is not the key's algorithm, [`Fault::Wrong`] if verification fails.
    pub fn check(&self, key: &VerifyKey) -> Result<(), Fault> {
        if !self.is_signed_by(key.algorithm()) {
            return Err(Fault::AlgorithmMismatch);
        }
        if key.has_signed(self.base.as_bytes(), &self.signature) { Ok(()) } else { Err(Fault::Wrong) }
    }

    /// Returns `true` if the signature's `alg` parameter names `algorithm`.
    #[must_use]
    pub fn is_signed_by(&self, algorithm: SpKeyAlgorithm) -> bool {
        self.algorithm == algorithm.name()
    }
}

/// Returns the covered components and the signature bytes. The request must have exactly one signature.
fn parse_single_signature(headers: &HeaderMap) -> Result<(InnerList, Vec<u8>), Fault> {
    let read = |name: &str| {
        let mut values = Vec::new();
        for value in headers.get_all(name) {
            values.push(value.to_str().map_err(|_| Fault::Malformed("a header of the signature is not ASCII"))?);
        }
        Ok(values.join(", "))
    };
    let (inputs, signatures) = (read(super::SIGNATURE_INPUT)?, read(super::SIGNATURE)?);
    if inputs.is_empty() || signatures.is_empty() {
        return Err(Fault::Missing);
    }
    if inputs.len() + signatures.len() > HEADERS_BYTES_MAX {
        return Err(Fault::TooLarge);
    }
    let parsed = |text: &str| Parser::new(text).parse::<Dictionary>();
    let inputs = parsed(&inputs).map_err(|_| Fault::Malformed("Signature-Input is not an RFC 9651 dictionary"))?;
    let signatures = parsed(&signatures).map_err(|_| Fault::Malformed("Signature is not an RFC 9651 dictionary"))?;
    if inputs.len() != 1 || signatures.len() != 1 {
        return Err(Fault::Malformed("a request must have exactly one signature"));
    }
    let (Some((label, input)), Some((other, signature))) = (inputs.first(), signatures.first()) else {
        return Err(Fault::Missing);
    };
    match (label == other, input, signature) {
        (true, ListEntry::InnerList(input), ListEntry::Item(Item { bare_item: BareItem::ByteSequence(bytes), .. })) => {
            Ok((input.clone(), bytes.clone()))
        }
        _ => Err(Fault::Malformed("Signature-Input and Signature do not match")),
    }
}

fn check_coverage(input: &InnerList, message: &Message<'_>, kind: Kind) -> Result<(), Fault> {
    let covers = |name: &str| {
        let named = |item: &Item| matches!(&item.bare_item, BareItem::String(text) if text.as_str() == name);
        input.items.iter().any(named)
    };
    if !covers(METHOD) {
        return Err(Fault::Incomplete(METHOD));
    }
    let query = message.query.is_none() || covers("@query");
    if !(covers(TARGET) || TARGET_PARTS.into_iter().all(covers) && query) {
        return Err(Fault::Incomplete(TARGET));
    }
    let missing = kind.covered().iter().copied().find(|name| !covers(name));
    match missing {
        // Report the missing header rather than its missing coverage.
        Some(name) if name == super::CONTENT_DIGEST && !message.headers.contains_key(name) => Err(Fault::DigestMissing),
        Some(name) => Err(Fault::Incomplete(name)),
        None => Ok(()),
    }
}

fn text(input: &InnerList, name: &'static str) -> Result<String, Fault> {
    match input.params.get(name) {
        Some(BareItem::String(text)) if !text.as_str().is_empty() => Ok(text.as_str().to_owned()),
        Some(_) => Err(Fault::Malformed("keyid, nonce and alg must be strings")),
        None => Err(Fault::Incomplete(name)),
    }
}

fn seconds(input: &InnerList, name: &'static str) -> Result<Option<u64>, Fault> {
    let wrong = Fault::Malformed("created and expires must be whole seconds since 1970");
    match input.params.get(name) {
        Some(BareItem::Integer(seconds)) => u64::try_from(i64::from(*seconds)).map(Some).map_err(|_| wrong),
        Some(_) => Err(wrong),
        None => Ok(None),
    }
}
