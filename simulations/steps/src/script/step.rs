//! A validated step, and the parsers of its values.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use mpss_domain::{Money, ProvinceId};

use super::Treatment;
use super::keywords::{Class, Usage};
use crate::interception::MessageName;
use crate::test_bed::{Fault, NodeTarget};

/// The outcome of a request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Outcome {
    Accepted,
    /// Refused with this error code or SOAP fault code.
    Refused(String),
    /// No definite response arrived.
    Unknown,
}

impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Accepted => f.write_str("accepted"),
            Self::Refused(code) => write!(f, "refused {code}"),
            Self::Unknown => f.write_str("no definite response"),
        }
    }
}

/// A step. In a [`Script`](super::Script) it has all arguments and required keys, and all its values are valid.
#[derive(Debug, Clone)]
pub struct Step {
    /// The number of its line in the file.
    pub line: usize,
    /// The line, without its comment.
    pub text: String,
    pub(crate) comment: String,
    pub(crate) usage: &'static Usage,
    pub(crate) arguments: Vec<String>,
    pub(crate) values: BTreeMap<String, String>,
    /// The acceptable outcomes of its request.
    pub(crate) expected: Vec<Outcome>,
    /// The assertions of each outcome of `either`.
    pub(crate) alternatives: Vec<Vec<Step>>,
    /// What the interpreter does with it.
    pub treatment: Treatment,
}

impl Step {
    /// Returns the keyword.
    #[must_use]
    pub const fn keyword(&self) -> &'static str {
        self.usage.keyword
    }

    /// Returns the first argument.
    #[must_use]
    pub fn name(&self) -> &str {
        self.argument(0)
    }

    /// Returns an argument without a key; empty if there is none.
    #[must_use]
    pub fn argument(&self, position: usize) -> &str {
        self.arguments.get(position).map_or("", String::as_str)
    }

    /// Returns the value of a key.
    #[must_use]
    pub fn get(&self, key: &str) -> Option<&str> {
        self.values.get(key).map(String::as_str)
    }

    /// Returns the value of a required key.
    #[must_use]
    pub fn value(&self, key: &str) -> &str {
        self.get(key).unwrap_or_default()
    }

    pub(crate) fn duration(&self, key: &str) -> Option<Duration> {
        self.get(key).and_then(duration)
    }

    /// Returns the value of a key that is a whole number.
    #[must_use]
    pub fn count(&self, key: &str) -> Option<u32> {
        self.get(key)?.parse().ok()
    }

    /// Returns the value of a key that is a province.
    #[must_use]
    pub fn province(&self, key: &str) -> Option<ProvinceId> {
        self.get(key)?.parse().ok()
    }

    /// Returns `true` if it sends a request or uses a phone.
    pub(crate) const fn is_action(&self) -> bool {
        !matches!(self.usage.class, Class::Assertion | Class::Control)
    }

    /// Returns the message at which its fault begins, if it is a fault that waits for one.
    pub(crate) fn awaited_message(&self) -> Option<MessageName> {
        let is_rule = matches!(self.keyword(), "hold" | "drop" | "duplicate");
        if is_rule { Some(self.name()) } else { self.get("at") }?.parse().ok()
    }

    /// Returns the fault of nodes that it starts.
    pub(crate) fn fault(&self) -> Option<Fault> {
        match self.keyword() {
            "cut" => self.name().parse().ok().map(Fault::Cut),
            "crash" => node(self.name()).map(Fault::Crash),
            "pause" => node(self.name()).map(Fault::Pause),
            _ => None,
        }
    }

    /// Returns the value of a key that is an amount.
    #[must_use]
    pub fn amount(&self, key: &str) -> Option<Money> {
        self.get(key).and_then(amount)
    }

    /// Returns `true` if the step allows its request to succeed.
    #[must_use]
    pub fn may_succeed(&self) -> bool {
        self.expected.contains(&Outcome::Accepted)
    }

    /// Returns `true` if the step allows its request to be refused with this code.
    #[must_use]
    pub fn may_be_refused(&self, code: &str) -> bool {
        self.expected.contains(&Outcome::Refused(code.to_owned()))
    }

    /// Raises the amount of a key, if the step has it. Its text does not change.
    pub fn raise(&mut self, key: &str, by: Money) {
        if let Some(amount) = self.amount(key) {
            self.values.insert(key.to_owned(), (amount + by).to_string());
        }
    }

    /// Raises the balance in the SMS or prompt that the step expects, as in `余额15.00元`. Its text does not change.
    pub fn raise_quoted_balance(&mut self, by: Money) {
        for text in self.arguments.iter_mut().chain(self.values.values_mut()) {
            if let Some((before, rest)) = text.split_once("余额")
                && let Some((balance, after)) = rest.split_once('元')
                && let Some(balance) = amount(balance)
            {
                *text = format!("{before}余额{}元{after}", balance + by);
            }
        }
    }
}

/// Parses a duration such as `500ms`, `12s`, `5m` or `2h`.
pub(crate) fn duration(text: &str) -> Option<Duration> {
    let units = [("ms", 1), ("s", 1_000), ("m", 60_000), ("h", 3_600_000)];
    let ms = units.iter().find_map(|&(unit, ms)| Some(u64::from(text.strip_suffix(unit)?.parse::<u32>().ok()?) * ms));
    ms.map(Duration::from_millis)
}

/// Parses yuan with two decimals.
pub(crate) fn amount(text: &str) -> Option<Money> {
    mpss_client::fen(text).and_then(|fen| i64::try_from(fen).ok()).map(Money::fen)
}

/// Parses `44-2` or `leader:44`.
pub(crate) fn node(text: &str) -> Option<NodeTarget> {
    if let Some(province) = text.strip_prefix("leader:") {
        return province.parse().ok().map(NodeTarget::Leader);
    }
    let (province, number) = text.split_once('-')?;
    Some(NodeTarget::Replica(province.parse().ok()?, number.parse().ok()?))
}

/// Returns the names between braces in `text`.
pub(crate) fn placeholders(text: &str) -> impl Iterator<Item = &str> {
    text.split('{').skip(1).filter_map(|rest| Some(rest.split_once('}')?.0))
}
