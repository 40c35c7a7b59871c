//! Shared-key HMAC signatures on requests from and to the bank, the UPP and the billing system.
//!
//! `mpss-signature: t=1795399200000,v1=…` carries the time in ms since the Unix epoch and the hex HMAC-SHA256 of
//! `{t}\n{METHOD}\n{path and query}\n{request id}\n{body}`; a request without an `Idempotency-Key` omits that line. A
//! signature is valid for five minutes; within that window, the request id makes a replay harmless.
//!
//! Each province has its own key. A request that will be forwarded has one `v1` for each province that handles it.

use hmac::{Hmac, KeyInit, Mac};
use sha2::Sha256;

/// Maximum difference between a signature's timestamp and our clock, in ms.
const SIGNATURE_MS: u64 = 5 * 60_000;
/// Maximum number of signatures in a header that are checked; enough for all provinces.
const SIGNATURES_MAX: usize = 40;

/// Verifies the `mpss-signature` value `header` at time `now` (ms since the Unix epoch).
///
/// # Errors
/// Returns a description if the header is malformed, its timestamp is out of range or the HMAC is wrong.
pub fn verify(key: &[u8], header: &str, now: u64, method: &str, target: &str, body: &[u8]) -> Result<(), &'static str> {
    let mut parts = header.split(',').filter_map(|part| part.trim().split_once('='));
    let (Some(("t", at)), Some(("v1", signature))) = (parts.next(), parts.next()) else {
        return Err("t=milliseconds,v1=HMAC-SHA256 in hex");
    };
    let Ok(at) = at.parse::<u64>() else { return Err("t is not a timestamp") };
    if at.abs_diff(now) > SIGNATURE_MS {
        return Err("the timestamp differs from the server's clock by more than five minutes");
    }
    let expected = signature_of(key, at, method, target, body);
    let others = parts.filter(|(name, _)| *name == "v1").map(|(_, value)| value);
    let mut all = std::iter::once(signature).chain(others).take(SIGNATURES_MAX);
    // `verify_slice` compares in constant time.
    if all.any(|given| hex::decode(given).is_ok_and(|given| expected.clone().verify_slice(&given).is_ok())) {
        Ok(())
    } else {
        Err(
            "no signature matches; sign the request and its Idempotency-Key with the key of each province that handles it",
        )
    }
}

/// Returns the `target` to sign or verify for a request with the `Idempotency-Key` `request_id`.
#[must_use]
pub fn with_request_id(target: &str, request_id: Option<&str>) -> String {
    request_id.map_or_else(|| target.to_owned(), |id| format!("{target}\n{id}"))
}

/// Returns the `mpss-signature` value for a request. `at` is in ms since the Unix epoch.
#[must_use]
pub fn signed(key: &[u8], at: u64, method: &str, target: &str, body: &[u8]) -> String {
    signed_by_all(&[key], at, method, target, body)
}

/// Like [`signed`], with one signature for each of `keys`.
#[must_use]
pub fn signed_by_all(keys: &[impl AsRef<[u8]>], at: u64, method: &str, target: &str, body: &[u8]) -> String {
    let mut header = format!("t={at}");
    for key in keys {
        header.push_str(",v1=");
        header.push_str(&hex::encode(signature_of(key.as_ref(), at, method, target, body).finalize().into_bytes()));
    }
    header
}

fn signature_of(key: &[u8], at: u64, method: &str, target: &str, body: &[u8]) -> Hmac<Sha256> {
    let mut mac = Hmac::<Sha256>::new_from_slice(key).expect("HMAC takes keys of any length");
    mac.update(format!("{at}\n{method}\n{target}\n").as_bytes());
    mac.update(body);
    mac
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn signature_with_extra_or_missing_characters_is_rejected() {
        let header = signed(b"key", 7, "POST", "/path", b"body");
        let check = |header: &str| verify(b"key", header, 7, "POST", "/path", b"body");
        assert_eq!(check(&header), Ok(()));
        for wrong in
            [format!("{header}0"), format!("{header}x"), format!("{header}00"), header[..header.len() - 1].into()]
        {
            assert!(check(&wrong).is_err_and(|detail| detail.starts_with("no signature matches")), "{wrong}");
        }
    }

    #[test]
    fn request_is_valid_only_in_the_provinces_that_it_is_signed_for() {
        let header = signed_by_all(&[b"00", b"51"], 7, "POST", "/path", b"body");
        let valid = [b"00", b"51", b"44"].map(|key| verify(key, &header, 7, "POST", "/path", b"body").is_ok());
        assert_eq!(valid, [true, true, false]);
    }
}
