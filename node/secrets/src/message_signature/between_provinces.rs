//! Signatures on messages between provinces. They use one fixed profile of RFC 9421, so that the signature base can be
//! rebuilt from the few bytes kept in the journal. There is no nonce, because every message is idempotent.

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

/// The components of a `POST` that the signature covers.
#[derive(Debug)]
pub struct CoveredComponents<'a> {
    path: &'a str,
    to: ProvinceId,
    content: [u8; 32],
    /// For a debit: payment id, order id, payer and amount in fen. They remain verifiable after the body is discarded.
    order: Option<String>,
}

impl<'a> CoveredComponents<'a> {
    /// Returns the components of a request to province `to`, or `None` if it moves no money and needs no signature.
    #[must_use]
    pub fn of(method: &str, path: &'a str, to: ProvinceId, body: &[u8]) -> Option<Self> {
        let moves_money = method == "POST"
            && (path.starts_with(PAYMENTS) || matches!(path, "/peer/v1/transfers" | "/peer/v1/awards"));
        let debit = (path == PAYMENTS).then(|| decode::<PaymentMessage>(body).ok()).flatten();
        let order = debit.map(|payment| {
            format!("{} {} {} {}", payment.payment_id, payment.order_id, payment.msisdn, payment.amount_fen)
        });
        moves_money.then(|| Self { path, to, content: Sha256::digest(body).into(), order })
    }

    /// Rebuilds the components from a debit that province `to` has stored.
    #[must_use]
    pub fn of_stored(debit: &SignedDebit, to: ProvinceId) -> Self {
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

    /// Returns the signature base.
    #[must_use]
    pub fn base(&self, created_s: u64, key: [u8; 32]) -> String {
        let lines = self.components().chain([("@signature-params", self.parameters(created_s, key))]);
        lines.map(|(name, value)| format!("\"{name}\": {value}")).collect::<Vec<_>>().join("\n")
    }

    /// Returns the headers for a request with this `signature`.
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

    /// Verifies the `Signature-Input` and `Signature` values against `key`. Returns the signature if it is valid.
    #[must_use]
    pub fn verified(&self, input: &str, signature: &str, key: [u8; 32]) -> Option<PeerSignature> {
        let created_s = input.split(';').find_map(|part| part.strip_prefix("created="))?.parse().ok()?;
        let bytes = BASE64.decode(signature.split(':').nth(1)?.as_bytes()).ok()?;
        // Uses aws-lc instead of `VerifyKey` because it is faster, and this runs for every roaming purchase.
        let is_valid =
            UnparsedPublicKey::new(&ED25519, key).verify(self.base(created_s, key).as_bytes(), &bytes).is_ok();
        is_valid.then_some(PeerSignature { created_s, content: self.content, key, bytes })
    }
}
