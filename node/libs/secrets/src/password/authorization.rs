//! The authorization that a home province sends to the seller's province in place of a payment password.
//!
//! It says whether the password was right, but only its issuer can tell: the result is an input of the tag, and not a
//! field. A seller that could read it would have a way to test passwords that the lockout does not count.

use hmac::Mac;
use mpss_domain::{Money, Msisdn, PasswordCheck, ProvinceId};
use mpss_runtime::Random;
use subtle::ConstantTimeEq;

use super::{PasswordChecker, PaymentPassword};

/// Domain separation label for the tags of authorizations.
const DOMAIN: &[u8] = b"mpss-payment-authorization-v1";

/// A buyer's proof for a purchase.
#[derive(Debug, Clone)]
pub enum PayerProof {
    /// The payment password.
    Password(PaymentPassword),
    /// The text of an [`Authorization`], from a home province that has kept the password.
    Authorization(String),
}

impl From<PaymentPassword> for PayerProof {
    fn from(password: PaymentPassword) -> Self {
        Self::Password(password)
    }
}

/// The terms on which one province may request one payment of a subscriber.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Authorization {
    /// The payer.
    pub msisdn: Msisdn,
    /// The seller's province.
    pub serving: ProvinceId,
    /// The highest amount, in fen.
    pub amount_max: Money,
    /// A digest of the account and the kind of payment that the buyer has chosen.
    pub purpose: u128,
    /// Identifies the purchase. The authorizations of all its retries together allow one payment.
    pub purchase: u128,
    /// The end of the validity, in Unix ms.
    pub expires_ms: u64,
    /// The result of verifying the password.
    pub check: PasswordCheck,
}

impl PasswordChecker {
    /// Returns the terms of an authorization, or `None` unless this province has issued it for `msisdn` and `serving`.
    #[must_use]
    pub fn redeem(&self, text: &str, msisdn: Msisdn, serving: ProvinceId) -> Option<Authorization> {
        let [fen, purpose, purchase, expires_ms, version, by_owner, salt, _tag] =
            text.splitn(8, '.').collect::<Vec<_>>().try_into().ok()?;
        let check = PasswordCheck { verifier_version: version.parse().ok()?, matches: true, by_owner: by_owner == "1" };
        let right = Authorization {
            msisdn,
            serving,
            amount_max: Money::fen(fen.parse().ok()?),
            purpose: purpose.parse().ok()?,
            purchase: purchase.parse().ok()?,
            expires_ms: expires_ms.parse().ok()?,
            check,
        };
        let wrong = Authorization { check: PasswordCheck { matches: false, ..check }, ..right };
        // Both are computed, so that the time does not tell the result.
        let found = [right, wrong]
            .map(|terms| bool::from(self.text_of(&terms, salt).as_bytes().ct_eq(text.as_bytes())).then_some(terms));
        found.into_iter().flatten().next()
    }

    /// Returns the text of an authorization. A random salt makes any two differ.
    #[must_use]
    pub fn issue(&self, terms: &Authorization, random: &dyn Random) -> String {
        let mut salt = [0; 16];
        random.fill(&mut salt);
        self.text_of(terms, &hex::encode(salt))
    }

    fn text_of(&self, terms: &Authorization, salt: &str) -> String {
        let Authorization { msisdn, serving, amount_max, purpose, purchase, expires_ms, check } = terms;
        let fields = format!(
            "{}.{purpose}.{purchase}.{expires_ms}.{}.{}.{salt}",
            amount_max.as_fen(),
            check.verifier_version,
            u8::from(check.by_owner)
        );
        // All nodes have the oldest pepper, also during a rotation.
        let mut mac = self.peppers[0].1.clone();
        mac.update(DOMAIN);
        mac.update(format!("{msisdn}.{serving}.{}.{fields}", u8::from(check.matches)).as_bytes());
        format!("{fields}.{}", hex::encode(&mac.finalize().into_bytes()[..16]))
    }
}
