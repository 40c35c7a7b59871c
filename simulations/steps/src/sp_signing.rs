//! Requests that SPs sign with their own keys (HTTP Message Signatures, RFC 9421).

use http::{HeaderMap, HeaderName};
use mpss_client::{Request, endpoints};
use mpss_domain::sps::keys::SpKeyAlgorithm;
use mpss_routing::PeerCall;
use mpss_secrets::message_signature::{CONTENT_DIGEST, Message, SignKey, Signature, Signer, content_digest};
use xxhash_rust::xxh3::xxh3_128;

/// Id of each SP's only key.
const KEY_ID: &str = "k1";
const ALGORITHM: SpKeyAlgorithm = SpKeyAlgorithm::HmacSha256;

fn secret_of(sp: &str) -> u128 {
    xxh3_128(sp.as_bytes())
}

/// Returns the request that registers the key of `sp`.
pub fn key_request(sp: &str) -> Request {
    endpoints::set_sp_secret(sp, KEY_ID, ALGORITHM.name(), &format!("{:032x}", secret_of(sp)))
}

/// Signs a request as `sp`. It must have a body, an idempotency key and no query. `host` is the authority of its URL.
///
/// # Panics
/// Panics if a header of `call` is invalid.
pub fn sign(call: &mut PeerCall, host: &str, sp: &str, signature: &Signature) {
    let key = SignKey::new(ALGORITHM, &secret_of(sp).to_be_bytes()).expect("16 bytes are a valid secret");
    sign_with(call, host, &Signer { key_id: format!("{sp}/{KEY_ID}"), key }, signature);
}

/// Like [`sign`], with the key of `signer`. The key of [`key_request`] follows from the SP's id, so it must never be
/// registered in a deployed nation.
///
/// # Panics
/// Panics if a header of `call` is invalid.
pub fn sign_with(call: &mut PeerCall, host: &str, signer: &Signer, signature: &Signature) {
    call.headers.push(("host".to_owned(), host.to_owned()));
    call.headers.push((CONTENT_DIGEST.to_owned(), content_digest(&call.body)));
    let mut headers = HeaderMap::new();
    for (name, value) in &call.headers {
        headers.insert(name.parse::<HeaderName>().expect("a header name"), value.parse().expect("a header value"));
    }
    let message = Message {
        method: &call.method,
        scheme: "https",
        authority: host,
        path: &call.path,
        query: None,
        headers: &headers,
    };
    let covered = ["@method", "@target-uri", "content-type", CONTENT_DIGEST, "idempotency-key"];
    let signed = signer.sign(&message, &covered, signature);
    for (name, value) in &signed {
        call.headers.push((name.to_string(), value.to_str().expect("signatures are ASCII").to_owned()));
    }
}
