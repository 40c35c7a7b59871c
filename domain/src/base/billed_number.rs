//! The numbers that the operator's billing system keeps bills for.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use crate::base::ids::Msisdn;
use crate::base::notation::without_grouping;
use crate::base::time::IdError;

/// The number of a corporate product (集团产品), such as a leased line: 8 to 18 digits that are not a mobile number.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct ProductNumber(u64);

impl ProductNumber {
    /// The lowest value, for the start of a range.
    pub const MIN: Self = Self(0);
}

impl FromStr for ProductNumber {
    type Err = IdError;

    fn from_str(text: &str) -> Result<Self, IdError> {
        let is_valid = (8..=18).contains(&text.len())
            && text.bytes().all(|byte| byte.is_ascii_digit())
            && Msisdn::parse_lenient(text).is_none();
        // A leading 1 preserves leading zeros.
        let number = format!("1{text}").parse().ok().filter(|_| is_valid);
        number.map(Self).ok_or(IdError("a product number has 8 to 18 digits and is not a mobile number"))
    }
}

impl fmt::Display for ProductNumber {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0.to_string()[1..])
    }
}

/// A number that has a monthly phone bill.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum BilledNumber {
    /// A mobile number.
    Mobile(Msisdn),
    /// A corporate product.
    Product(ProductNumber),
}

impl FromStr for BilledNumber {
    type Err = IdError;

    /// Parses a number in any notation. A product number may be grouped, but not be a floating-point number, which has
    /// lost its leading zeros.
    fn from_str(text: &str) -> Result<Self, IdError> {
        let product = || without_grouping(text).parse().ok().map(Self::Product);
        let number = Msisdn::parse_lenient(text).map(Self::Mobile).or_else(product);
        number.ok_or(IdError("a billed number is a mobile number, or a product number of 8 to 18 digits"))
    }
}

impl fmt::Display for BilledNumber {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Mobile(msisdn) => msisdn.fmt(f),
            Self::Product(number) => number.fmt(f),
        }
    }
}
