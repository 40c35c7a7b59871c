//! Subscribers' numbers.

use std::borrow::Borrow;
use std::fmt;
use std::ops::Deref;
use std::str::FromStr;

use mpss_domain::Msisdn;
use mpss_domain::base::time::IdError;
use serde::Serialize;

use crate::text::Text;
use crate::value::{Format, InvalidValue, Syntax, Value, ValueKind, string_value};

/// A subscriber's number. In a response it may be masked, as in `189****5678`; a request needs all digits.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(transparent)]
pub struct PhoneNumber(Text);

impl PhoneNumber {
    /// Returns `msisdn` without its middle digits.
    #[must_use]
    pub fn masked(msisdn: Msisdn) -> Self {
        Self(msisdn.masked().as_str().into())
    }

    /// Returns the number, or `None` if it is masked.
    #[must_use]
    pub fn msisdn(&self) -> Option<Msisdn> {
        self.0.parse().ok()
    }

    /// Returns the text.
    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl Value for PhoneNumber {
    type Parsed = Msisdn;
    const FORMAT: Format = Format {
        name: "PhoneNumber",
        example: "18912345678",
        syntax: Syntax::Pattern(|| "(tel:)?([+]86)?(86)?1[0-9]{10}".to_owned()),
    };

    fn parse_input(text: &str) -> Result<Msisdn, InvalidValue> {
        text.parse().map_err(|IdError(detail)| ValueKind::PhoneNumber.invalid(detail))
    }
}

string_value!(PhoneNumber);

impl FromStr for PhoneNumber {
    type Err = InvalidValue;
    fn from_str(text: &str) -> Result<Self, InvalidValue> {
        Self::parse_input(&text.replacen("****", "0000", 1))?;
        Ok(Self(text.into()))
    }
}

impl From<Msisdn> for PhoneNumber {
    fn from(msisdn: Msisdn) -> Self {
        Self(Text::new(&msisdn))
    }
}

impl Deref for PhoneNumber {
    type Target = str;
    fn deref(&self) -> &str {
        &self.0
    }
}

impl Borrow<str> for PhoneNumber {
    fn borrow(&self) -> &str {
        self
    }
}

impl fmt::Display for PhoneNumber {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self)
    }
}

/// A subscriber's number that is masked for every caller, as in `189****5678`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(transparent)]
pub struct MaskedNumber(PhoneNumber);

impl Value for MaskedNumber {
    type Parsed = Self;
    const FORMAT: Format = Format {
        name: "MaskedNumber",
        example: "189****5678",
        syntax: Syntax::Pattern(|| "1[0-9]{2}[*]{4}[0-9]{4}".to_owned()),
    };

    fn parse_input(text: &str) -> Result<Self, InvalidValue> {
        text.parse()
    }
}

string_value!(MaskedNumber);

impl FromStr for MaskedNumber {
    type Err = InvalidValue;
    fn from_str(text: &str) -> Result<Self, InvalidValue> {
        if text.get(3..7) != Some("****") {
            return Err(ValueKind::PhoneNumber.invalid("a masked number has four asterisks after three digits"));
        }
        text.parse().map(Self)
    }
}

impl From<Msisdn> for MaskedNumber {
    fn from(msisdn: Msisdn) -> Self {
        Self(PhoneNumber::masked(msisdn))
    }
}

impl fmt::Display for MaskedNumber {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}
