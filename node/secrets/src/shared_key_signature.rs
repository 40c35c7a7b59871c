//! Shared-key HMAC signatures on requests from and to the bank, the UPP and the billing system.
//!
//! `mpss-signature: t=1795399200000,v1=…` carries the time in ms since the Unix epoch and the hex HMAC-SHA256 of
//! `{t}\n{METHOD}\n{path and query}\n{body}`. A signature is valid for five minutes; within that window, the request id
//! makes a replay harmless.

use hmac::{Hmac, KeyInit, Mac};
use sha2::Sha256;

/// Maximum difference between a signature's timestamp and our clock, in ms.
const SIGNATURE_MS: u64 = 5 * 60_000;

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
    // `verify_slice` compares in constant time.
    match hex::decode(signature) {
        Ok(given) if expected.verify_slice(&given).is_ok() => Ok(()),
        _ => Err("the signature is wrong"),
    }
}

/// Returns the `mpss-signature` value for a request. `at` is in ms since the Unix epoch.
#[must_use]
pub fn signed(key: &[u8], at: u64, method: &str, target: &str, body: &[u8]) -> String {
    let signature = signature_of(key, at, method, target, body).finalize().into_bytes();
    format!("t={at},v1={}", hex::encode(signature))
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
            assert_eq!(check(&wrong), Err("the signature is wrong"), "{wrong}");
        }
    }
}
