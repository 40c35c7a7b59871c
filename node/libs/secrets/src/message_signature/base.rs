//! Construction of the signature base (RFC 9421, 2.5), the canonical text that is signed.

use std::fmt::Write as _;

use http::HeaderMap;
use sfv::{BareItem, FieldType as _, InnerList, Item, List, ListEntry};

use super::fault::Fault;

/// Maximum size of a signature base, in bytes.
const BASE_BYTES_MAX: usize = 16 << 10;

/// The parts of a request that a signature can cover.
#[derive(Debug, Clone, Copy)]
pub struct Message<'a> {
    /// HTTP method, such as `GET` or `POST`.
    pub method: &'a str,
    /// URL scheme: `http` or `https`.
    pub scheme: &'a str,
    /// Authority of the request: host, and port unless it is the scheme's default.
    pub authority: &'a str,
    /// Path, exactly as sent.
    pub path: &'a str,
    /// Query without `?`, exactly as sent, if any.
    pub query: Option<&'a str>,
    /// Request headers.
    pub headers: &'a HeaderMap,
}

impl Message<'_> {
    /// Builds the signature base for the components and parameters in `input`.
    pub(super) fn base(&self, input: &InnerList) -> Result<String, Fault> {
        let mut base = String::new();
        for (index, item) in input.items.iter().enumerate() {
            let BareItem::String(name) = &item.bare_item else {
                return Err(Fault::Malformed("a covered component is not a string"));
            };
            if !item.params.is_empty() {
                return Err(Fault::Malformed("parameters of covered components are not supported"));
            }
            if input.items[..index].iter().any(|earlier| earlier.bare_item == item.bare_item) {
                return Err(Fault::Malformed("a component is covered twice"));
            }
            let value = self.component(name.as_str())?;
            writeln!(base, "\"{}\": {value}", name.as_str()).expect("writing to a String cannot fail");
            if base.len() > BASE_BYTES_MAX {
                return Err(Fault::TooLarge);
            }
        }
        write!(base, "\"@signature-params\": {}", serialize_inner_list(input)?)
            .expect("writing to a String cannot fail");
        Ok(base)
    }

    fn component(&self, name: &str) -> Result<String, Fault> {
        let authority = || self.authority.to_ascii_lowercase();
        let path = if self.path.is_empty() { "/" } else { self.path };
        let query = || self.query.map_or_else(String::new, |query| format!("?{query}"));
        Ok(match name {
            "@method" => self.method.to_owned(),
            "@target-uri" => format!("{}://{}{path}{}", self.scheme, authority(), query()),
            "@authority" => authority(),
            "@scheme" => self.scheme.to_owned(),
            "@request-target" => format!("{path}{}", query()),
            "@path" => path.to_owned(),
            "@query" => format!("?{}", self.query.unwrap_or_default()),
            derived if derived.starts_with('@') => {
                return Err(Fault::Malformed("a derived component is not supported"));
            }
            header if header.bytes().any(|byte| byte.is_ascii_uppercase()) => {
                return Err(Fault::Malformed("a covered header is not in lower case"));
            }
            header => self.header(header)?,
        })
    }

    /// Combines all values of a header as specified in RFC 9421, 2.1.
    fn header(&self, name: &str) -> Result<String, Fault> {
        let mut combined: Option<String> = None;
        for value in self.headers.get_all(name) {
            let text = value.to_str().map_err(|_| Fault::Malformed("a covered header is not ASCII"))?.trim();
            match &mut combined {
                Some(combined) => {
                    combined.push_str(", ");
                    combined.push_str(text);
                }
                None => combined = Some(text.to_owned()),
            }
        }
        combined.ok_or(match name {
            super::CONTENT_DIGEST => Fault::DigestMissing,
            "content-type" => Fault::Incomplete("content-type"),
            "idempotency-key" => Fault::Incomplete("idempotency-key"),
            _ => Fault::Malformed("a covered header is missing"),
        })
    }
}

/// Serialises an inner list in canonical form, regardless of its original whitespace.
pub(super) fn serialize_inner_list(list: &InnerList) -> Result<String, Fault> {
    let list: List = vec![ListEntry::InnerList(list.clone())];
    list.serialize().ok_or(Fault::Malformed("Signature-Input cannot be serialized"))
}

/// Returns the identifier of the component `name`.
pub(super) fn component(name: &str) -> Item {
    let name = sfv::String::from_string(name.to_owned()).expect("components are named in ASCII");
    Item::new(BareItem::String(name))
}
