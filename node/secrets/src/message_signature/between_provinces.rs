//! Signatures on messages between provinces: one fixed form of RFC 9421, so that the base can be written again from the few
//! bytes that the journal keeps. There is no nonce: every message may be repeated without harm.

use aws_lc_rs::signature::{ED25519, UnparsedPublicKey};
use data_encoding::BASE64;
use mpss_domain::ProvinceId;
use mpss_domain::audit::{PeerSignature, SignedDebit};
use mpss_routing::wire::{PaymentMessage, decode};
use sha2::{Digest, Sha256};

use super::{CONTENT_DIGEST, SIGNATURE, SIGNATURE_INPUT};

/// The header with the certificates of the key and of its CA, as base64 of DER, with a comma between.
pub const CERTIFICATES: &str = "mpss-certificates";
const PAYMENTS: &str = "/peer/v1/payments";

/// The covered parts of a `POST`.
#[derive(Debug)]
pub struct Covered<'a> {
    path: &'a str,
    to: ProvinceId,
    content: [u8; 32],
    /// Of a debit: payment, order, payer and fen. They outlast the body.
    order: Option<String>,
}

impl<'a> Covered<'a> {
    /// Those of a message to province `to`; `None` unless it moves money.
    #[must_use]
    pub fn of(method: &str, path: &'a str, to: ProvinceId, body: &[u8]) -> Option<Self> {
        let moves_money = method == "POST"
            && (path.starts_with(PAYMENTS) || matches!(path, "/peer/v1/transfers" | "/peer/v1/awards"));
        let debit = (path == PAYMENTS).then(|| decode::<PaymentMessage>(body).ok()).flatten();
        let order = debit.map(|ask| format!("{} {} {} {}", ask.payment_id, ask.order_id, ask.msisdn, ask.amount_fen));
        moves_money.then(|| Self { path, to, content: Sha256::digest(body).into(), order })
    }

    /// Those of a debit that province `to` has kept.
    #[must_use]
    pub fn of_kept(debit: &SignedDebit, to: ProvinceId) -> Self {
        let order = Some(format!("{} {} {} {}", debit.payment, debit.order, debit.msisdn, debit.amount.as_fen()));
        Self { path: PAYMENTS, to, content: debit.signature.content, order }
    }

    fn components(&self) -> impl Iterator<Item = (&'static str, String)> {
        let digest = format!("sha-256=:{}:", BASE64.encode(&self.content));
        [
            ("@method", "POST".to_owned()),
            ("@path", self.path.to_owned()),
            (CONTENT_DIGEST, digest),
            ("mpss-to", self.to.to_string()),
        ]
        .into_iter()
        .chain(self.order.clone().map(|order| ("mpss-order", order)))
    }

    fn parameters(&self, created_s: u64, key: [u8; 32]) -> String {
        let names: Vec<_> = self.components().map(|(name, _)| format!("\"{name}\"")).collect();
        format!("({});created={created_s};keyid=\"{}\";alg=\"ed25519\"", names.join(" "), hex::encode(key))
    }

    /// The text that is signed.
    #[must_use]
    pub fn base(&self, created_s: u64, key: [u8; 32]) -> String {
        let lines = self.components().chain([("@signature-params", self.parameters(created_s, key))]);
        lines.map(|(name, value)| format!("\"{name}\": {value}")).collect::<Vec<_>>().join("\n")
    }

    /// The headers of the message whose base has this `signature`.
    pub fn headers(
        &self,
        created_s: u64,
        key: [u8; 32],
        signature: &[u8],
    ) -> impl Iterator<Item = (&'static str, String)> {
        let own = [
            (SIGNATURE_INPUT, format!("sig1={}", self.parameters(created_s, key))),
            (SIGNATURE, format!("sig1=:{}:", BASE64.encode(signature))),
        ];
        self.components().filter(|(name, _)| !name.starts_with('@')).chain(own)
    }

    /// The signature in these two headers, if `key` has made it over these parts.
    #[must_use]
    pub fn verified(&self, input: &str, signature: &str, key: [u8; 32]) -> Option<PeerSignature> {
        let created_s = input.split(';').find_map(|part| part.strip_prefix("created="))?.parse().ok()?;
        let bytes = BASE64.decode(signature.split(':').nth(1)?.as_bytes()).ok()?;
        // Not `CheckKey`: this is done for each roaming purchase, and aws-lc is the faster one.
        let is_good =
            UnparsedPublicKey::new(&ED25519, key).verify(self.base(created_s, key).as_bytes(), &bytes).is_ok();
        is_good.then_some(PeerSignature { created_s, content: self.content, key, bytes })
    }
}
