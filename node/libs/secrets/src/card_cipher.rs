//! Encryption at rest for card PINs, bank card and account numbers, payment codes, SP secrets, recipients and identities.
//!
//! ```text
//!  SP ─▶ load: plaintext ─▶ encrypted ─▶ log, state, snapshots ─▶ decrypted ─▶ shown to the buyer
//! ```
//!
//! A value is encrypted on arrival and decrypted only for use, with a key that is never part of the replicated state.
//! Its owner (for a PIN, the product and card number) is the associated data, so a ciphertext moved to another card
//! fails to decrypt.

use std::fmt;

use chacha20poly1305::aead::{Aead, Payload};
use chacha20poly1305::{KeyInit, XChaCha20Poly1305, XNonce};
use hmac::{Hmac, Mac};
use mpss_config::{Settings, VersionedKey};
use mpss_domain::base::encrypted::{
    EncryptedBankAccount, EncryptedCardNumber, EncryptedCode, EncryptedPin, EncryptedRecipient, EncryptedSpSecret,
};
use mpss_domain::base::ids::{IssuedId, SpKeyId};
use mpss_domain::compliance::persons::PersonKey;
use mpss_domain::fulfilment::payment_codes::PaymentCode;
use mpss_domain::fulfilment::pin_cards::card::CardNumber;
use mpss_domain::fulfilment::shipping::Recipient;
use mpss_domain::machine::reencrypt::SecretLocation;
use mpss_domain::rails::recharge::RechargeCard;
use mpss_domain::sps::admission::SettlementAccount;
use mpss_domain::{AccountId, Msisdn, ProductId, SpId};
use mpss_runtime::Random;
use sha2::Sha256;
use zeroize::Zeroizing;

use crate::code_digits::CodeDigits;
use crate::pan::Pan;

pub mod identity;

/// Domain separation labels for the keys derived from the vault key.
const ENCRYPTION: &[u8] = b"mpss-card-pin-v1";
const DIGEST: &[u8] = b"mpss-card-batch-v1";
const RECHARGE: &[u8] = b"mpss-recharge-card-v1";
const PAYMENT_CODE: &[u8] = b"mpss-payment-code-v1";

/// Version of the ciphertext format, stored in its first byte.
const VERSION: u8 = 1;
/// XChaCha20's nonce is long enough that random nonces do not collide.
const NONCE_BYTES: usize = 24;

/// The plaintext PIN of a card: 4 to 32 digits and letters. It is masked in `Debug` output, not serialisable, and
/// zeroized on drop.
#[derive(Clone, PartialEq, Eq)]
pub struct CardPin(Zeroizing<String>);

impl CardPin {
    /// Parses a PIN. Returns `None` unless it is 4 to 32 ASCII digits and letters.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let valid = (4..=32).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_alphanumeric());
        valid.then(|| Self(Zeroizing::new(text.to_owned())))
    }

    /// Parses the PIN of a recharge card. Returns `None` unless it is 8 to 32 digits.
    #[must_use]
    pub fn parse_recharge(text: &str) -> Option<Self> {
        let valid = (8..=32).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_digit());
        valid.then(|| Self(Zeroizing::new(text.to_owned())))
    }

    /// Returns the plaintext, which may go only to the buyer or to the platform that verifies it.
    #[must_use]
    pub fn reveal(&self) -> &str {
        &self.0
    }
}

impl fmt::Debug for CardPin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("CardPin(******)")
    }
}

/// Decryption failed: the value is corrupt, or was encrypted with another key or for another owner.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("cannot decrypt with this node's key")]
pub struct DecryptError;

/// Encrypts, decrypts and digests values with the vault key (XChaCha20-Poly1305, HMAC-SHA256).
#[derive(Clone)]
pub struct CardCipher {
    /// One cipher per key version; the first is active and encrypts.
    ciphers: Vec<XChaCha20Poly1305>,
    digest_key: Zeroizing<[u8; 32]>,
    recharge_key: Zeroizing<[u8; 32]>,
    code_key: Zeroizing<[u8; 32]>,
}

impl fmt::Debug for CardCipher {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("CardCipher")
    }
}

impl CardCipher {
    /// Creates a cipher with a single key.
    #[must_use]
    pub fn new(key: &[u8]) -> Self {
        let digest_key = derive_key(key, DIGEST);
        let recharge_key = derive_key(key, RECHARGE);
        let code_key = derive_key(key, PAYMENT_CODE);
        Self { ciphers: vec![cipher_of(key)], digest_key, recharge_key, code_key }
    }

    /// Creates a cipher with all configured versions of the vault key. Returns `None` if there is no vault.
    #[must_use]
    pub fn of(settings: &Settings) -> Option<Self> {
        let (key, others) = (settings.vault.key_bytes()?, settings.other_keys(VersionedKey::Vault));
        let ciphers = [&key].into_iter().chain(&others).map(|key| cipher_of(key)).collect();
        Some(Self { ciphers, ..Self::new(&settings.digest_key(VersionedKey::Vault).unwrap_or(key)) })
    }

    /// Re-encrypts a value with the active key. Returns `None` if it already uses that key.
    ///
    /// # Errors
    /// [`DecryptError`] if no key version decrypts it.
    pub fn reencrypt(
        &self,
        location: &SecretLocation,
        encrypted: &[u8],
        random: &dyn Random,
    ) -> Result<Option<Vec<u8>>, DecryptError> {
        let aad = match location {
            SecretLocation::Card(_, product, number) => card_aad(*product, *number),
            SecretLocation::Recharge(_, account) => recharge_aad(*account),
            SecretLocation::Binding(_, msisdn) => card_number_aad(*msisdn),
            SecretLocation::BankAccount(_, name)
            | SecretLocation::PayoutAccount(.., name)
            | SecretLocation::Mandate(.., name) => settlement_account_aad(name),
            SecretLocation::SpSecret(sp, key) => sp_key_aad(*sp, *key),
            SecretLocation::Recipient(_, buyer) => recipient_aad(*buyer),
            SecretLocation::Person(key) => person_aad(*key),
        };
        if Self::decrypt_with(&self.ciphers[0], &aad, encrypted).is_ok() {
            return Ok(None);
        }
        Ok(Some(self.encrypt(&aad, &self.decrypt(&aad, encrypted)?, random)))
    }

    /// Encrypts the PIN of a card.
    ///
    /// # Panics
    /// Never: a PIN is far below the cipher's size limit.
    #[must_use]
    pub fn encrypt_card_pin(
        &self,
        product: ProductId,
        number: CardNumber,
        pin: &CardPin,
        random: &dyn Random,
    ) -> EncryptedPin {
        self.encrypt_pin(&card_aad(product, number), pin, random)
    }

    /// Encrypts the PIN of a recharge card, bound to the account that it tops up.
    ///
    /// # Panics
    /// Never: a PIN is far below the cipher's size limit.
    #[must_use]
    pub fn encrypt_recharge_pin(&self, account: AccountId, pin: &CardPin, random: &dyn Random) -> EncryptedPin {
        self.encrypt_pin(&recharge_aad(account), pin, random)
    }

    fn encrypt_pin(&self, aad: &[u8], pin: &CardPin, random: &dyn Random) -> EncryptedPin {
        EncryptedPin::new(self.encrypt(aad, pin.0.as_bytes(), random))
    }

    /// Encrypts a bank card number, bound to the subscriber who requests the binding.
    ///
    /// # Panics
    /// Never: a card number is far below the cipher's size limit.
    #[must_use]
    pub fn encrypt_card_number(&self, msisdn: Msisdn, number: &Pan, random: &dyn Random) -> EncryptedCardNumber {
        EncryptedCardNumber::new(self.encrypt(&card_number_aad(msisdn), number.digits().as_bytes(), random))
    }

    /// Encrypts the number of an SP's settlement account, bound to the SP's name.
    ///
    /// # Panics
    /// Never: an account number is far below the cipher's size limit.
    #[must_use]
    pub fn encrypt_bank_account(&self, sp_name: &str, number: &str, random: &dyn Random) -> EncryptedBankAccount {
        EncryptedBankAccount::new(self.encrypt(&settlement_account_aad(sp_name), number.as_bytes(), random))
    }

    /// Returns a bank account with its number encrypted for `holder`.
    #[must_use]
    pub fn settlement_account(
        &self,
        holder: &str,
        bank: String,
        number: &str,
        random: &dyn Random,
    ) -> SettlementAccount {
        let last_four = number.chars().skip(number.chars().count().saturating_sub(4)).collect();
        SettlementAccount { bank, last_four, number: self.encrypt_bank_account(holder, number, random) }
    }

    /// Decrypts the number of an SP's settlement account.
    ///
    /// # Errors
    /// [`DecryptError`] if the key or the SP's name does not match.
    pub fn decrypt_bank_account(
        &self,
        sp_name: &str,
        encrypted: &EncryptedBankAccount,
    ) -> Result<Zeroizing<String>, DecryptError> {
        let plaintext = self.decrypt(&settlement_account_aad(sp_name), encrypted.as_bytes())?;
        std::str::from_utf8(&plaintext).map(|number| Zeroizing::new(number.to_owned())).map_err(|_| DecryptError)
    }

    /// Encrypts the recipient of a shipment, bound to the buyer.
    ///
    /// # Panics
    /// Never: a recipient is far below the cipher's size limit.
    #[must_use]
    pub fn encrypt_recipient(&self, buyer: Msisdn, to: &Recipient, random: &dyn Random) -> EncryptedRecipient {
        let plaintext = serde_json::to_vec(to).expect("a recipient is JSON");
        EncryptedRecipient::new(self.encrypt(&recipient_aad(buyer), &plaintext, random))
    }

    /// Decrypts the recipient of a shipment.
    ///
    /// # Errors
    /// [`DecryptError`] if the key or buyer does not match.
    pub fn decrypt_recipient(&self, buyer: Msisdn, encrypted: &EncryptedRecipient) -> Result<Recipient, DecryptError> {
        serde_json::from_slice(&self.decrypt(&recipient_aad(buyer), encrypted.as_bytes())?).map_err(|_| DecryptError)
    }

    fn encrypt(&self, aad: &[u8], plaintext: &[u8], random: &dyn Random) -> Vec<u8> {
        let mut encrypted = vec![VERSION];
        encrypted.resize(1 + NONCE_BYTES, 0);
        random.fill(&mut encrypted[1..]);
        let nonce: [u8; NONCE_BYTES] = encrypted[1..].try_into().expect("just made");
        let payload = Payload { msg: plaintext, aad };
        let ciphertext = self.ciphers[0].encrypt(&XNonce::from(nonce), payload);
        encrypted.extend(ciphertext.expect("the plaintext is small"));
        encrypted
    }

    /// Decrypts the PIN of a card.
    ///
    /// # Errors
    /// [`DecryptError`] if the key, product or card number does not match.
    pub fn decrypt_card_pin(
        &self,
        product: ProductId,
        number: CardNumber,
        encrypted: &EncryptedPin,
    ) -> Result<CardPin, DecryptError> {
        self.decrypt_pin(&card_aad(product, number), encrypted)
    }

    /// Decrypts the PIN of a recharge card.
    ///
    /// # Errors
    /// [`DecryptError`] if the key or account does not match.
    pub fn decrypt_recharge_pin(&self, account: AccountId, encrypted: &EncryptedPin) -> Result<CardPin, DecryptError> {
        self.decrypt_pin(&recharge_aad(account), encrypted)
    }

    /// Decrypts a bank card number.
    ///
    /// # Errors
    /// [`DecryptError`] if the key or subscriber does not match.
    pub fn decrypt_card_number(&self, msisdn: Msisdn, encrypted: &EncryptedCardNumber) -> Result<Pan, DecryptError> {
        let plaintext = self.decrypt(&card_number_aad(msisdn), encrypted.as_bytes())?;
        std::str::from_utf8(&plaintext).ok().and_then(Pan::new).ok_or(DecryptError)
    }

    fn decrypt_pin(&self, aad: &[u8], encrypted: &EncryptedPin) -> Result<CardPin, DecryptError> {
        let plaintext = self.decrypt(aad, encrypted.as_bytes())?;
        std::str::from_utf8(&plaintext).ok().and_then(CardPin::parse).ok_or(DecryptError)
    }

    fn decrypt(&self, aad: &[u8], encrypted: &[u8]) -> Result<Zeroizing<Vec<u8>>, DecryptError> {
        self.ciphers.iter().find_map(|cipher| Self::decrypt_with(cipher, aad, encrypted).ok()).ok_or(DecryptError)
    }

    fn decrypt_with(
        cipher: &XChaCha20Poly1305,
        aad: &[u8],
        encrypted: &[u8],
    ) -> Result<Zeroizing<Vec<u8>>, DecryptError> {
        let (version, rest) = encrypted.split_first().ok_or(DecryptError)?;
        let (nonce, ciphertext) = rest.split_first_chunk::<NONCE_BYTES>().ok_or(DecryptError)?;
        if *version != VERSION {
            return Err(DecryptError);
        }
        let payload = Payload { msg: ciphertext, aad };
        cipher.decrypt(&XNonce::from(*nonce), payload).map(Zeroizing::new).map_err(|_| DecryptError)
    }

    /// Returns a keyed digest that identifies a recharge card without revealing its PIN.
    ///
    /// # Panics
    /// Never: HMAC accepts keys of any length.
    #[must_use]
    pub fn recharge_card(&self, pin: &CardPin) -> RechargeCard {
        RechargeCard::new(truncated_hmac(&*self.recharge_key, pin.0.as_bytes()))
    }

    /// Returns a keyed digest that identifies a payment code without revealing its digits.
    #[must_use]
    pub fn payment_code(&self, digits: &CodeDigits) -> PaymentCode {
        PaymentCode::new(truncated_hmac(&*self.code_key, digits.reveal().as_bytes()))
    }

    /// Encrypts the digits of a payment code, bound to the paying account.
    ///
    /// # Panics
    /// Never: a code is far below the cipher's size limit.
    #[must_use]
    pub fn encrypt_code(&self, account: AccountId, digits: &CodeDigits, random: &dyn Random) -> EncryptedCode {
        EncryptedCode::new(self.encrypt(&payment_code_aad(account), digits.reveal().as_bytes(), random))
    }

    /// Decrypts the digits of a payment code.
    ///
    /// # Errors
    /// [`DecryptError`] if the key or account does not match.
    pub fn decrypt_code(&self, account: AccountId, encrypted: &EncryptedCode) -> Result<CodeDigits, DecryptError> {
        let plaintext = self.decrypt(&payment_code_aad(account), encrypted.as_bytes())?;
        std::str::from_utf8(&plaintext).ok().and_then(CodeDigits::parse).ok_or(DecryptError)
    }

    /// Encrypts a signing secret shared with an SP, bound to the SP and the key id.
    ///
    /// # Panics
    /// Never: a secret is far below the cipher's size limit.
    #[must_use]
    pub fn encrypt_sp_secret(&self, sp: SpId, key: SpKeyId, secret: &[u8], random: &dyn Random) -> EncryptedSpSecret {
        EncryptedSpSecret::new(self.encrypt(&sp_key_aad(sp, key), secret, random))
    }

    /// Decrypts a signing secret shared with an SP.
    ///
    /// # Errors
    /// [`DecryptError`] if the vault key, SP or key id does not match.
    pub fn decrypt_sp_secret(
        &self,
        sp: SpId,
        key: SpKeyId,
        encrypted: &EncryptedSpSecret,
    ) -> Result<Zeroizing<Vec<u8>>, DecryptError> {
        self.decrypt(&sp_key_aad(sp, key), encrypted.as_bytes())
    }

    /// Returns a digest of a batch's content, to detect a different batch under the same name. It is keyed, so PINs
    /// cannot be brute-forced from it.
    #[must_use]
    pub fn digest<'a>(&self, parts: impl IntoIterator<Item = &'a str>) -> u64 {
        let mut mac = Hmac::<Sha256>::new_from_slice(&*self.digest_key).expect("HMAC takes keys of any length");
        for part in parts {
            // Length prefixes keep the part boundaries unambiguous.
            mac.update(&(part.len() as u64).to_be_bytes());
            mac.update(part.as_bytes());
        }
        let digest = mac.finalize().into_bytes();
        u64::from_be_bytes(digest[..8].try_into().expect("SHA-256 has 32 bytes"))
    }
}

/// Associated data that binds a PIN to its card. The product id has a fixed length, so the encoding is unambiguous.
fn card_aad(product: ProductId, number: CardNumber) -> Vec<u8> {
    let mut bytes = product.bits().to_be_bytes().to_vec();
    bytes.extend(number.to_string().into_bytes());
    bytes
}

/// Associated data that binds the PIN of a recharge card to its account. Its prefix is not a valid product id.
fn recharge_aad(account: AccountId) -> Vec<u8> {
    let mut bytes = b"recharge".to_vec();
    bytes.extend(account.bits().to_be_bytes());
    bytes
}

/// Associated data that binds a payment code to its account.
fn payment_code_aad(account: AccountId) -> Vec<u8> {
    let mut bytes = b"payment code".to_vec();
    bytes.extend(account.bits().to_be_bytes());
    bytes
}

/// Associated data that binds a secret to the key of an SP.
fn sp_key_aad(sp: SpId, key: SpKeyId) -> Vec<u8> {
    let mut bytes = b"sp key".to_vec();
    bytes.extend(sp.bits().to_be_bytes());
    bytes.extend(key.to_string().into_bytes());
    bytes
}

fn settlement_account_aad(name: &str) -> Vec<u8> {
    let mut bytes = b"settlement account".to_vec();
    bytes.extend(name.as_bytes());
    bytes
}

/// Returns the first 16 bytes of an HMAC-SHA256.
fn truncated_hmac(key: &[u8], text: &[u8]) -> u128 {
    let mut mac = Hmac::<Sha256>::new_from_slice(key).expect("HMAC takes keys of any length");
    mac.update(text);
    let digest = mac.finalize().into_bytes();
    u128::from_be_bytes(digest[..16].try_into().expect("SHA-256 has 32 bytes"))
}

/// Associated data that binds the number of a bank card to its subscriber.
fn card_number_aad(msisdn: Msisdn) -> Vec<u8> {
    let mut bytes = b"card number".to_vec();
    bytes.extend(msisdn.number().to_be_bytes());
    bytes
}

/// Associated data that binds a recipient to the buyer. The order has no id yet when it is encrypted.
fn recipient_aad(buyer: Msisdn) -> Vec<u8> {
    let mut bytes = b"recipient".to_vec();
    bytes.extend(buyer.number().to_be_bytes());
    bytes
}

/// Associated data that binds a person's key and identity to the person.
fn person_aad(key: PersonKey) -> Vec<u8> {
    let mut bytes = b"person".to_vec();
    bytes.extend(key.0.to_be_bytes());
    bytes
}

fn cipher_of(key: &[u8]) -> XChaCha20Poly1305 {
    XChaCha20Poly1305::new((&*derive_key(key, ENCRYPTION)).into())
}

fn derive_key(key: &[u8], label: &[u8]) -> Zeroizing<[u8; 32]> {
    let mut mac = Hmac::<Sha256>::new_from_slice(key).expect("HMAC takes keys of any length");
    mac.update(label);
    Zeroizing::new(mac.finalize().into_bytes().into())
}

#[cfg(test)]
mod tests {
    use mpss_domain::command;
    use std::sync::Arc;
    use std::sync::atomic::{AtomicU8, Ordering};

    use mpss_domain::fulfilment::pin_cards::card::{CardLine, NewCard};
    use mpss_domain::{Command, LogTime, ProvinceId};

    use super::*;

    /// A random source that returns different bytes on each call.
    struct CountingRandom(AtomicU8);

    impl Random for CountingRandom {
        fn fill(&self, bytes: &mut [u8]) {
            bytes.fill(self.0.fetch_add(1, Ordering::Relaxed));
        }

        fn fork(&self, _: &str) -> Arc<dyn Random> {
            unreachable!("the test never forks")
        }
    }

    fn product(serial: u16) -> ProductId {
        ProductId::issue(LogTime(1_795_399_200_000), ProvinceId::new(44).expect("Guangdong"), serial)
    }

    fn number(text: &str) -> CardNumber {
        text.parse().expect("a number")
    }

    fn pin(text: &str) -> CardPin {
        CardPin::parse(text).expect("a PIN")
    }

    #[test]
    fn card_pin_is_validated_and_masked() {
        for text in ["1234", "730955118842907716", "AbCd1234", &"9".repeat(32)] {
            assert_eq!(CardPin::parse(text).expect(text).reveal(), text);
        }
        for text in ["", "123", &"9".repeat(33), "12 34", "1234\n", "１２３４", "12-34"] {
            assert!(CardPin::parse(text).is_none(), "{text}");
        }
        assert_eq!(format!("{:?}", pin("730955")), "CardPin(******)");
    }

    #[test]
    fn pin_decrypts_only_with_its_card_and_key() {
        let (cipher, other) = (CardCipher::new(&[1; 32]), CardCipher::new(&[2; 32]));
        let random = CountingRandom(AtomicU8::new(0));
        let encrypted = cipher.encrypt_card_pin(product(1), number("88880001"), &pin("730955118842907716"), &random);
        let open = |cipher: &CardCipher, of, text, encrypted: &EncryptedPin| {
            cipher.decrypt_card_pin(product(of), number(text), encrypted)
        };
        assert_eq!(open(&cipher, 1, "88880001", &encrypted), Ok(pin("730955118842907716")));
        assert_eq!(open(&cipher, 1, "88880002", &encrypted), Err(DecryptError), "another card's");
        assert_eq!(open(&cipher, 2, "88880001", &encrypted), Err(DecryptError), "another product's");
        assert_eq!(open(&other, 1, "88880001", &encrypted), Err(DecryptError), "another key's");
        for at in 0..encrypted.as_bytes().len() {
            let mut bytes = encrypted.as_bytes().to_vec();
            bytes[at] ^= 1;
            assert_eq!(
                open(&cipher, 1, "88880001", &EncryptedPin::new(bytes)),
                Err(DecryptError),
                "byte {at} is modified"
            );
            let truncated = encrypted.as_bytes()[..at].to_vec();
            assert_eq!(open(&cipher, 1, "88880001", &EncryptedPin::new(truncated)), Err(DecryptError), "cut at {at}");
        }
        let again = cipher.encrypt_card_pin(product(1), number("88880001"), &pin("730955118842907716"), &random);
        assert_ne!(again, encrypted, "equal PINs do not look equal");
    }

    #[test]
    fn load_cards_command_has_no_plaintext_pin() {
        let cipher = CardCipher::new(&[1; 32]);
        let secret = "730955118842907716";
        let number = number("8888123456789012");
        let pin = cipher.encrypt_card_pin(product(1), number, &pin(secret), &CountingRandom(AtomicU8::new(0)));
        let expires = "2027-12-31".parse().expect("a date");
        let lines = vec![CardLine::Card(NewCard { number, pin, expires }), CardLine::Malformed];
        let batch = "B1".parse().expect("a batch id");
        let content = cipher.digest(["B1", secret]);
        let command = Command::LoadCards(command::LoadCards { product: product(1), batch, content, lines });
        let written = serde_json::to_string(&command).expect("JSON");
        let as_bytes = format!("{:?}", secret.as_bytes()).replace(' ', "");
        for text in [format!("{command:?}"), written] {
            assert!(!text.contains(secret) && !text.contains(as_bytes.trim_matches(['[', ']'])), "{text}");
        }
        assert!(!format!("{command:?}").contains("8888123456789012"), "numbers are masked");
    }

    #[test]
    fn recharge_pin_is_bound_to_account_and_has_keyed_digest() {
        for text in ["12345678", "730955118842907716", &"9".repeat(32)] {
            assert_eq!(CardPin::parse_recharge(text).expect(text).reveal(), text);
        }
        for text in ["", "1234567", &"9".repeat(33), "1234567a", "1234 5678", "１２３４５６７８"] {
            assert!(CardPin::parse_recharge(text).is_none(), "{text}");
        }
        let cipher = CardCipher::new(&[1; 32]);
        let account = |serial| AccountId::issue(LogTime(1_795_399_200_000), ProvinceId::new(44).expect("44"), serial);
        let secret = pin("730955118842907716");
        let encrypted = cipher.encrypt_recharge_pin(account(1), &secret, &CountingRandom(AtomicU8::new(0)));
        assert_eq!(cipher.decrypt_recharge_pin(account(1), &encrypted), Ok(secret.clone()));
        assert_eq!(cipher.decrypt_recharge_pin(account(2), &encrypted), Err(DecryptError), "another account's");
        assert_eq!(
            CardCipher::new(&[2; 32]).decrypt_recharge_pin(account(1), &encrypted),
            Err(DecryptError),
            "another key's"
        );
        let card = cipher.recharge_card(&secret);
        assert_eq!(card, cipher.recharge_card(&pin("730955118842907716")));
        assert_ne!(card, cipher.recharge_card(&pin("730955118842907717")));
        assert_ne!(card, CardCipher::new(&[2; 32]).recharge_card(&secret), "the digest depends on the key");
        let command =
            Command::TopUpByCard(command::TopUpByCard { account: account(1), card, pin: encrypted, requester: None });
        assert!(!format!("{command:?}").contains("730955"), "{command:?}");
    }

    #[test]
    fn bank_card_number_decrypts_only_for_its_subscriber() {
        let cipher = CardCipher::new(&[1; 32]);
        let [one, other] = [18_900_000_001, 18_900_000_002].map(|number| Msisdn::new(number).expect("a number"));
        let number = Pan::new("6212345678901234").expect("a card");
        let encrypted = cipher.encrypt_card_number(one, &number, &CountingRandom(AtomicU8::new(0)));
        assert_eq!(cipher.decrypt_card_number(one, &encrypted), Ok(number.clone()));
        assert_eq!(cipher.decrypt_card_number(other, &encrypted), Err(DecryptError), "another subscriber's");
        assert_eq!(CardCipher::new(&[2; 32]).decrypt_card_number(one, &encrypted), Err(DecryptError), "another key's");
        assert_ne!(cipher.encrypt_card_number(one, &number, &CountingRandom(AtomicU8::new(7))), encrypted);
        let (bank, last_four) = ("01020000".to_owned(), "1234".to_owned());
        let command = Command::RequestBinding(Box::new(mpss_domain::rails::binding_request::RequestBinding {
            msisdn: one,
            bank,
            last_four,
            number: encrypted,
            bank_name: None,
        }));
        let written = serde_json::to_string(&command).expect("JSON");
        let as_bytes = format!("{:?}", number.digits().as_bytes()).replace(' ', "");
        for text in [format!("{command:?}"), written] {
            assert!(!text.contains(number.digits()) && !text.contains(as_bytes.trim_matches(['[', ']'])), "{text}");
        }
    }

    #[test]
    fn sp_secret_decrypts_only_for_its_key_id() {
        use mpss_domain::sps::keys::{SetSpKey, SpKeyAlgorithm, SpKeyMaterial};
        let cipher = CardCipher::new(&[1; 32]);
        let sp = |serial| SpId::issue(LogTime(1_795_399_200_000), ProvinceId::new(44).expect("44"), serial);
        let key = |text: &str| text.parse::<SpKeyId>().expect("a key id");
        let secret = b"a secret of thirty-two bytes, ok";
        let encrypted = cipher.encrypt_sp_secret(sp(1), key("a"), secret, &CountingRandom(AtomicU8::new(0)));
        let open = |cipher: &CardCipher, of, id| {
            cipher.decrypt_sp_secret(sp(of), key(id), &encrypted).map(|bytes| bytes.to_vec())
        };
        assert_eq!(open(&cipher, 1, "a"), Ok(secret.to_vec()));
        assert_eq!(open(&cipher, 1, "b"), Err(DecryptError), "another key's");
        assert_eq!(open(&cipher, 2, "a"), Err(DecryptError), "another SP's");
        assert_eq!(open(&CardCipher::new(&[2; 32]), 1, "a"), Err(DecryptError), "another vault's");
        let material = SpKeyMaterial::Secret(encrypted);
        let (algorithm, key) = (SpKeyAlgorithm::HmacSha256, key("a"));
        let request = SetSpKey { sp: sp(1), key, algorithm, material, valid_from: None, valid_until: None };
        let command = Command::SetSpKey(Box::new(request));
        let as_bytes = format!("{secret:?}").replace(' ', "");
        for text in [format!("{command:?}"), serde_json::to_string(&command).expect("JSON")] {
            assert!(!text.contains("thirty") && !text.contains(as_bytes.trim_matches(['[', ']'])), "{text}");
        }
    }

    #[test]
    fn payment_code_is_bound_to_account_and_has_keyed_digest() {
        let safe = CardCipher::new(&[1; 32]);
        let account = |serial| AccountId::issue(LogTime(1_795_399_200_000), ProvinceId::new(44).expect("44"), serial);
        let random = CountingRandom(AtomicU8::new(0));
        let digits = CodeDigits::draw(ProvinceId::new(44).expect("Guangdong"), &random);
        let encrypted = safe.encrypt_code(account(1), &digits, &random);
        assert_eq!(safe.decrypt_code(account(1), &encrypted), Ok(digits.clone()));
        assert_eq!(safe.decrypt_code(account(2), &encrypted), Err(DecryptError), "another account's");
        let code = safe.payment_code(&digits);
        assert_ne!(code, CardCipher::new(&[2; 32]).payment_code(&digits), "the digest depends on the key");
        let verification = mpss_domain::PasswordCheck { verifier_version: 1, matches: true, by_owner: false };
        let amount = mpss_domain::Money::yuan(1);
        let request = mpss_domain::fulfilment::payment_codes::IssueCode {
            account: account(1),
            password_check: verification,
            amount,
            code,
            encrypted,
        };
        let command = Command::IssueCode(Box::new(request));
        let written = serde_json::to_string(&command).expect("JSON");
        let as_bytes = format!("{:?}", digits.reveal().as_bytes()).replace(' ', "");
        for text in [format!("{command:?}"), written] {
            assert!(!text.contains(digits.reveal()) && !text.contains(as_bytes.trim_matches(['[', ']'])), "{text}");
        }
    }

    #[test]
    fn batch_digest_covers_all_content() {
        let cipher = CardCipher::new(&[1; 32]);
        let one = cipher.digest(["88880001", "1234"]);
        assert_eq!(one, cipher.digest(["88880001", "1234"]));
        assert_ne!(one, cipher.digest(["88880001", "1235"]));
        assert_ne!(one, cipher.digest(["888800011", "234"]));
        assert_ne!(one, CardCipher::new(&[2; 32]).digest(["88880001", "1234"]), "the digest depends on the key");
    }
}
