//! Signing of HTTP requests.

use data_encoding::BASE64URL_NOPAD;
use http::{HeaderMap, HeaderValue};
use mpss_runtime::Random;
use sfv::{BareItem, Dictionary, FieldType as _, InnerList, Integer, Item, Key, ListEntry, Parameters};

use super::base::{Message, component};
use super::key::SignKey;

/// Label of our own signatures.
const LABEL: &str = "sig1";
/// Number of random bytes in a nonce.
const NONCE_BYTES: usize = 18;

/// A signing key and its key id.
#[derive(Debug)]
pub struct Signer {
    /// The `keyid` of its signatures.
    pub key_id: String,
    /// The signing key.
    pub key: SignKey,
}

/// Parameters of a new signature: creation time and nonce.
#[derive(Debug, Clone)]
pub struct Signature {
    /// Creation time, in seconds since the Unix epoch.
    pub created_s: u64,
    /// Nonce, unique per signature and key.
    pub nonce: String,
}

impl Signature {
    /// Creates parameters with a random nonce.
    #[must_use]
    pub fn draw(created_s: u64, random: &dyn Random) -> Self {
        let mut bytes = [0; NONCE_BYTES];
        random.fill(&mut bytes);
        Self { created_s, nonce: BASE64URL_NOPAD.encode(&bytes) }
    }
}

impl Signer {
    /// Signs `components` of `message` and returns the `Signature-Input` and `Signature` headers.
    ///
    /// # Panics
    /// If a component is unknown or absent from the message. The list comes from code, never from input.
    #[must_use]
    pub fn sign(&self, message: &Message<'_>, components: &[&str], signature: &Signature) -> HeaderMap {
        let text = |text: &str| {
            let text = sfv::String::from_string(text.to_owned()).expect("key ids and nonces are printable ASCII");
            BareItem::String(text)
        };
        let key = |name: &str| Key::from_string(name.to_owned()).expect("a parameter's name");
        let created = Integer::try_from(signature.created_s).expect("the timestamp fits a structured field integer");
        let mut parameters = Parameters::new();
        parameters.insert(key("created"), BareItem::Integer(created));
        parameters.insert(key("keyid"), text(&self.key_id));
        parameters.insert(key("alg"), text(self.key.algorithm().name()));
        parameters.insert(key("nonce"), text(&signature.nonce));
        let items = components.iter().map(|name| component(name)).collect();
        let input = InnerList::with_params(items, parameters);
        let base = message.base(&input).expect("the caller lists only components that the message has");
        let bytes = self.key.sign(base.as_bytes());
        let mut headers = HeaderMap::new();
        for (name, entry) in [
            (super::SIGNATURE_INPUT, ListEntry::InnerList(input)),
            (super::SIGNATURE, ListEntry::Item(Item::new(BareItem::ByteSequence(bytes)))),
        ] {
            let mut dictionary = Dictionary::new();
            dictionary.insert(key(LABEL), entry);
            let value = dictionary.serialize().expect("it has one member");
            headers.insert(name, HeaderValue::from_str(&value).expect("structured fields are ASCII"));
        }
        headers
    }
}
