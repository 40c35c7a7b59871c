//! Checks each webhook variant with the platform's own signature verification.

use axum::http::HeaderMap;
use mpss_domain::sps::keys::SpKeyAlgorithm;
use mpss_secrets::message_signature::{Fault, Kind, ParsedSignature, VerifyKey};

use super::*;

const URL: &str = "http://127.0.0.1:9000/webhooks?of=sp";

fn signer(name: &str, byte: u8) -> Signer {
    let key = SignKey::new(SpKeyAlgorithm::Ed25519, &[byte; 32]).expect("a key");
    Signer { key_id: name.to_owned(), key }
}

fn checked(headers: &HeaderMap, body: &[u8]) -> Result<String, Fault> {
    let message = Message {
        method: "POST",
        scheme: "http",
        authority: "127.0.0.1:9000",
        path: "/webhooks",
        query: Some("of=sp"),
        headers,
    };
    let now_s = TokioClock::new().wall_ms() / 1_000;
    let presented = ParsedSignature::read(&message, body, Kind::Webhook, now_s)?;
    let known: [(&str, VerifyKey); 2] =
        [("signs", 1), ("next", 2)].map(|(name, byte)| (name, signer(name, byte).key.verify_key()));
    let key = known.iter().find(|(name, _)| *name == presented.key_id).ok_or(Fault::UnknownKey)?;
    presented.check(&key.1)?;
    Ok(presented.key_id)
}

#[tokio::test]
async fn each_variant_verifies_or_fails_as_specified() {
    let relay = WebhookRelay::new(URL, [signer("signs", 1), signer("next", 2)], TrafficLog::new()).expect("a relay");
    let url = Url::parse(URL).expect("an address");
    let body = Bytes::from_static(br#"{"webhooks":[{"kind":"deliver","order_id":"O1"}]}"#);
    for (variant, result) in [
        (WebhookVariant::Again, Ok("signs")),
        (WebhookVariant::MoreMembers, Ok("signs")),
        (WebhookVariant::Replayed, Ok("signs")),
        (WebhookVariant::NextKey, Ok("next")),
        (WebhookVariant::Unsigned, Err(Fault::Missing)),
        (WebhookVariant::OtherBody, Err(Fault::DigestMismatch)),
        (WebhookVariant::OtherKey, Err(Fault::Wrong)),
        (WebhookVariant::UnknownKey, Err(Fault::UnknownKey)),
        (WebhookVariant::Old, Err(Fault::Expired)),
        (WebhookVariant::OtherTarget, Err(Fault::Wrong)),
        (WebhookVariant::DigestNotCovered, Err(Fault::Incomplete("content-digest"))),
        (WebhookVariant::NoDigest, Err(Fault::DigestMissing)),
    ] {
        let (headers, sent) = relay.encode(&url, &body, variant);
        assert_eq!(checked(&headers, &sent), result.map(str::to_owned), "{variant:?}");
        assert_eq!(webhooks_in(&sent), [("deliver".to_owned(), "O1".to_owned())], "{variant:?} has the same content");
    }
}

#[tokio::test]
async fn resent_webhook_has_new_signature() {
    let relay = WebhookRelay::new(URL, [signer("signs", 1), signer("next", 2)], TrafficLog::new()).expect("a relay");
    let url = Url::parse(URL).expect("an address");
    let signed = || relay.encode(&url, &Bytes::from_static(b"{}"), WebhookVariant::Again).0["signature"].clone();
    assert_ne!(signed(), signed());
}

#[test]
fn invalid_url_error_names_the_flag() {
    for violations in ["nowhere", "ftp://127.0.0.1/x", "http://"] {
        let made = WebhookRelay::new(violations, [signer("signs", 1), signer("next", 2)], TrafficLog::new());
        let failure = made.err().expect("refused");
        assert!(failure.message.contains("--webhook-url"), "{}", failure.message);
    }
}
