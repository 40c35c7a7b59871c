//! Syntax of a step: a keyword, names and `key=value` pairs.

use std::collections::BTreeMap;

/// A keyword, its number of names, its required keys and its optional keys.
type Usage = (&'static str, usize, &'static [&'static str], &'static [&'static str]);

/// Steps that send a request.
const REQUESTS: &[Usage] = &[
    ("open", 1, &[], &["in", "kind", "daily", "per_payment"]),
    ("top-up", 1, &["amount"], &[]),
    ("change", 1, &[], &["daily", "per_payment", "password"]),
    ("freeze", 1, &[], &["password"]),
    ("unfreeze", 1, &[], &["password"]),
    ("close", 1, &[], &["password"]),
    ("admit", 1, &["in"], &["behaviour"]),
    ("suspend", 1, &[], &[]),
    ("resume", 1, &[], &[]),
    ("upload", 1, &["sp", "price", "by"], &["title", "application", "scope", "deadline"]),
    ("review", 1, &["by"], &["reject"]),
    ("publish", 1, &[], &[]),
    ("withdraw", 1, &[], &[]),
    ("order", 1, &["buyer", "product"], &["in", "quantity", "account", "password"]),
    ("reverse", 1, &[], &[]),
    ("refund", 1, &["amount"], &[]),
    ("transfer", 1, &["payer", "payee", "amount"], &["password"]),
];

/// Steps that poll until an assertion holds.
const ASSERTIONS: &[Usage] = &[
    ("account", 1, &[], &["within", "status", "balance", "held", "used", "daily", "per_payment"]),
    ("see-order", 1, &[], &["within", "status", "amount", "refunded"]),
    ("see-transfer", 1, &[], &["within", "status", "amount"]),
    ("see-sms", 2, &[], &["within"]),
];

/// Steps that wait.
const TIME: &[Usage] = &[("at", 1, &[], &[]), ("later", 1, &[], &[])];

/// Returns `true` if the keyword is an assertion.
pub(super) fn is_assertion(command: &str) -> bool {
    ASSERTIONS.iter().any(|(known, ..)| *known == command)
}

/// A parsed step.
#[derive(Debug, Clone)]
pub(super) struct ParsedStep<'a> {
    pub(super) keyword: &'a str,
    names: Vec<&'a str>,
    pub(super) values: BTreeMap<&'a str, &'a str>,
}

impl<'a> ParsedStep<'a> {
    /// Parses a step and validates it against the usage of its keyword.
    pub(super) fn parse(line: &'a str) -> Result<Self, String> {
        let mut words = split_quoted(line).into_iter();
        let command = words.next().unwrap_or_default();
        let all = REQUESTS.iter().chain(ASSERTIONS).chain(TIME);
        let usage = all.clone().find(|(known, ..)| *known == command);
        let Some((_, names_wanted, needed, optional)) = usage else {
            let known: Vec<_> = all.map(|(known, ..)| *known).collect();
            return Err(format!("{command} is none of: {}", known.join(", ")));
        };
        let (mut names, mut values) = (Vec::new(), BTreeMap::new());
        for word in words {
            match word.split_once('=').filter(|_| !word.starts_with('"')) {
                Some((key, _)) if !needed.contains(&key) && !optional.contains(&key) => {
                    let keys = [*needed, *optional].concat().join("=, ");
                    return Err(format!("{command} has no {key}=; it may have: {keys}="));
                }
                Some((key, value)) => {
                    values.insert(key, value.trim_matches('"'));
                }
                None => names.push(word.trim_matches('"')),
            }
        }
        if names.len() != *names_wanted {
            return Err(format!("{command} takes {names_wanted} names, not {}", names.len()));
        }
        if let Some(missing) = needed.iter().find(|key| !values.contains_key(*key)) {
            return Err(format!("{command} needs {missing}="));
        }
        let read = Self { keyword: command, names, values };
        if TIME.iter().any(|(known, ..)| *known == command) {
            read.duration_ms(0)?;
        }
        if read.get("within").is_some() {
            duration_ms(read.get("within").unwrap_or_default())?;
        }
        Ok(read)
    }

    pub(super) fn name(&self, at: usize) -> &'a str {
        self.names[at]
    }

    pub(super) fn get(&self, key: &str) -> Option<&'a str> {
        self.values.get(key).copied()
    }

    pub(super) fn duration_ms(&self, at: usize) -> Result<u64, String> {
        duration_ms(self.name(at))
    }
}

/// Expected result of a step, written after `->`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum ExpectedResult<'a> {
    /// The request succeeds.
    Done,
    /// The request is refused with this code.
    Refused(&'a str),
    /// The request gets no definite response.
    Unknown,
}

impl std::fmt::Display for ExpectedResult<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Done => f.write_str("ok"),
            Self::Refused(code) => write!(f, "refused {code}"),
            Self::Unknown => f.write_str("unknown"),
        }
    }
}

impl<'a> ExpectedResult<'a> {
    pub(super) fn parse(text: Option<&'a str>) -> Result<Self, String> {
        match text {
            None | Some("ok") => Ok(Self::Done),
            Some("unknown") => Ok(Self::Unknown),
            Some(text) => match text.strip_prefix("refused ") {
                Some(code) => Ok(Self::Refused(code.trim())),
                None => Err(format!("-> {text}: expected ok, unknown, or refused with a code")),
            },
        }
    }
}

/// Parses a duration such as `500ms`, `12s`, `5m` or `2h`.
pub(super) fn duration_ms(text: &str) -> Result<u64, String> {
    let units = [("ms", 1), ("s", 1_000), ("m", 60_000), ("h", 3_600_000)];
    let found = units.iter().find_map(|(unit, ms)| Some(text.strip_suffix(unit)?.parse::<u64>().ok()? * ms));
    found.ok_or_else(|| format!("{text} is not a duration such as 12s or 5m"))
}

/// Splits at spaces outside double quotes.
fn split_quoted(line: &str) -> Vec<&str> {
    let mut is_quoted = false;
    let words = line.split(move |letter: char| {
        is_quoted ^= letter == '"';
        letter == ' ' && !is_quoted
    });
    words.filter(|word| !word.is_empty()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn invalid_step_names_its_error() {
        for (line, reason) in [
            ("buy o1", "buy is none of: open,"),
            ("order o1 buyer=alice", "order needs product="),
            ("order o1 buyer=alice product=tea color=red", "order has no color="),
            ("top-up alice bob amount=1.00", "takes 1 names, not 2"),
            ("at noon", "noon is not a duration"),
            ("account alice balance=1.00 within=soon", "soon is not a duration"),
        ] {
            let reported = ParsedStep::parse(line).expect_err(line);
            assert!(reported.contains(reason), "{line}: {reported}");
        }
        assert!(ExpectedResult::parse(Some("maybe")).is_err());
    }

    #[test]
    fn quoted_string_is_one_token() {
        let words = ParsedStep::parse("see-sms alice \"充值 a=b 成功\" within=5s").expect("words");
        assert_eq!((words.name(0), words.name(1), words.get("within")), ("alice", "充值 a=b 成功", Some("5s")));
    }
}
