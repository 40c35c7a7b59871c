//! Amounts: decimal strings in yuan in the API, integer fen inside.

use std::fmt;
use std::str::FromStr;

use mpss_domain::Money;
use mpss_formats::amount::{parse_yuan, yuan};
use serde::{Serialize, Serializer};

use crate::value::{Format, InvalidValue, Syntax, Value, ValueKind, string_value};

/// An amount. A response writes it with exactly two decimal places, and it may be negative.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Yuan(pub Money);

/// A total in fen, written like [`Yuan`]. It may exceed 64 bits.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct YuanSum(pub i128);

impl Yuan {
    /// No money.
    pub const ZERO: Self = Self(Money::ZERO);

    /// Returns the amount in fen.
    #[must_use]
    pub const fn fen(self) -> i64 {
        self.0.as_fen()
    }
}

impl Value for Yuan {
    type Parsed = Money;
    const FORMAT: Format = Format {
        name: "Yuan",
        example: "100.00",
        syntax: Syntax::Pattern(|| "((0|[1-9][0-9]{0,6})([.][0-9]{1,2})?|10000000([.]0{1,2})?)".to_owned()),
    };

    /// Accepts `12.30`, `12.3` and `12`. Rejects signs, exponents, separators, a third decimal place and values above
    /// [`Money::REQUEST_MAX`]. Zero is accepted; the domain decides whether it is valid.
    fn parse_input(text: &str) -> Result<Money, InvalidValue> {
        let (yuan, decimals) = text.split_once('.').map_or((text, None), |(yuan, decimals)| (yuan, Some(decimals)));
        let digits = |part: &str| !part.is_empty() && part.bytes().all(|byte| byte.is_ascii_digit());
        if !digits(yuan)
            || decimals.is_some_and(|decimals| !digits(decimals))
            || (yuan.len() > 1 && yuan.starts_with('0'))
        {
            return Err(ValueKind::Amount.invalid(
                "an amount must be a decimal string in yuan such as \"12.30\", without sign, exponent or separators",
            ));
        }
        if decimals.is_some_and(|decimals| decimals.len() > 2) {
            return Err(ValueKind::Amount.invalid("an amount must have at most two decimal places"));
        }
        let money = parse_yuan(text).and_then(|fen| i64::try_from(fen).ok()).map(Money::fen);
        money
            .filter(|money| *money <= Money::REQUEST_MAX)
            .ok_or_else(|| ValueKind::Amount.invalid("the amount exceeds the maximum for one request"))
    }
}

impl Value for YuanSum {
    type Parsed = Money;
    const FORMAT: Format = Format { name: "YuanSum", ..Yuan::FORMAT };

    fn parse_input(text: &str) -> Result<Money, InvalidValue> {
        Yuan::parse_input(text)
    }
}

string_value!(Yuan);
string_value!(YuanSum);

impl FromStr for YuanSum {
    type Err = InvalidValue;
    fn from_str(text: &str) -> Result<Self, InvalidValue> {
        let fen = parse_yuan(text).filter(|fen| yuan(*fen) == text);
        fen.map(Self).ok_or_else(|| ValueKind::Amount.invalid("an amount in a response has two decimal places"))
    }
}

impl FromStr for Yuan {
    type Err = InvalidValue;
    fn from_str(text: &str) -> Result<Self, InvalidValue> {
        let fen = i64::try_from(text.parse::<YuanSum>()?.0);
        fen.map(|fen| Self(Money::fen(fen))).map_err(|_| ValueKind::Amount.invalid("the amount exceeds 64 bits"))
    }
}

impl From<Money> for Yuan {
    fn from(amount: Money) -> Self {
        Self(amount)
    }
}

impl From<Money> for YuanSum {
    fn from(amount: Money) -> Self {
        Self(amount.as_fen().into())
    }
}

impl From<Yuan> for YuanSum {
    fn from(amount: Yuan) -> Self {
        amount.0.into()
    }
}

/// Templates pass their arguments by reference.
impl<T: Copy + Into<Self>> From<&T> for YuanSum {
    fn from(amount: &T) -> Self {
        (*amount).into()
    }
}

impl fmt::Display for Yuan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl fmt::Display for YuanSum {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&yuan(self.0))
    }
}

impl Serialize for Yuan {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl Serialize for YuanSum {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}
