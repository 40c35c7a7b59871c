//! Parses steps line by line, and collects every mistake that shows without running them.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use mpss_domain::{LedgerAccount, ProvinceId, RailName, Refusal};
use mpss_http::ErrorCode;

use super::blocks::{self, Block};
use super::keywords::{Class, ISAG_FAULTS, KEYWORDS, Kind, Type};
use super::step::{self, Outcome, Step};
use super::{Case, Mistake, Topology};
use crate::interception::{MessageKind, MessageName};
use crate::result::{CaseKind, Title};
use crate::test_bed::NodeTarget;

/// The placeholder for the payment password, which is therefore not a valid name.
pub(crate) const PASSWORD_PLACEHOLDER: &str = "password";
/// The maximum length of a name, which becomes part of host names and titles.
const NAME_CHARS_MAX: usize = 20;
/// The maximum duration. A run waits for it, also on virtual time, so a longer one is a typing error.
const DURATION_MAX: Duration = Duration::from_secs(100 * 3_600);
/// The maximum number of error codes that are suggested for an unknown one.
const SUGGESTIONS_MAX: usize = 8;

/// What earlier steps say about a name.
struct Symbol {
    kind: Kind,
    /// The line that defines it.
    line: usize,
    /// `false` if that step expects a refusal.
    exists: bool,
    /// `true` for an SP behind the ISAG, its products and their orders.
    is_behind_isag: bool,
    /// The kinds of a subscriber's accounts, and `card` once the bank has asked to bind one.
    accounts: BTreeSet<String>,
}

pub(super) struct Parser<'a> {
    topology: &'a Topology,
    symbols: BTreeMap<String, Symbol>,
    /// The provinces that have an SP behind the ISAG.
    isag_provinces: BTreeSet<String>,
    /// The comment lines since the last step or blank line.
    comments: Vec<String>,
    line: usize,
    /// The number of the last `case` line, until a line with another keyword follows it.
    empty_case: Option<usize>,
    block: Option<Block>,
    /// The messages that a step holds, until a step releases them.
    held: BTreeSet<String>,
    has_closed_day: bool,
    pub(super) cases: Vec<Case>,
    pub(super) mistakes: Vec<Mistake>,
}

impl<'a> Parser<'a> {
    pub(super) fn new(topology: &'a Topology) -> Self {
        let title = Title { en: "Set-up".to_owned(), zh: "准备".to_owned() };
        Self {
            topology,
            symbols: BTreeMap::new(),
            isag_provinces: BTreeSet::new(),
            comments: Vec::new(),
            line: 0,
            empty_case: None,
            block: None,
            held: BTreeSet::new(),
            has_closed_day: false,
            cases: vec![Case { kind: CaseKind::SetUp, title, steps: Vec::new() }],
            mistakes: Vec::new(),
        }
    }

    fn report(&mut self, reason: String) {
        self.mistakes.push(Mistake { line: self.line, reason });
    }

    /// Parses the line with this number.
    pub(super) fn parse_line(&mut self, line: usize, text: &str) {
        self.line = line;
        let code = split_unquoted(text, |letter| letter == '#')[0];
        let comment = text[code.len()..].trim_start_matches('#').trim();
        let code = code.trim();
        if !comment.is_empty() {
            self.comments.push(comment.to_owned());
        } else if code.is_empty() {
            self.comments.clear();
        }
        let mut words = split_unquoted(code, char::is_whitespace);
        words.retain(|word| !word.is_empty());
        let Some((&keyword, words)) = words.split_first() else { return };
        let comment = std::mem::take(&mut self.comments).join(" ");
        if code.matches('"').count() % 2 == 1 {
            self.report("a closing \" is missing".to_owned());
        }
        if keyword == "case" {
            self.parse_case(words);
            return;
        }
        self.empty_case = None;
        let Some(usage) = KEYWORDS.iter().find(|usage| usage.keyword == keyword) else {
            let known: Vec<_> = KEYWORDS.iter().map(|usage| usage.keyword).collect();
            self.report(format!("unknown keyword {keyword}; use one of: case, {}", known.join(", ")));
            return;
        };
        let arrow = words.iter().position(|word| *word == "->");
        let expected = match arrow {
            Some(arrow) => self.parse_expected(usage.class, &words[arrow + 1..].join(" ")),
            None => vec![Outcome::Accepted],
        };
        let text = code.to_owned();
        let arguments = Vec::new();
        let values = BTreeMap::new();
        let alternatives = Vec::new();
        let treatment = super::Treatment::Perform;
        let mut step = Step { line, text, comment, usage, arguments, values, expected, alternatives, treatment };
        for word in &words[..arrow.unwrap_or(words.len())] {
            match word.split_once('=').filter(|_| !word.starts_with('"')) {
                Some((key, value)) => {
                    if step.values.insert(key.to_owned(), value.trim_matches('"').to_owned()).is_some() {
                        self.report(format!("{key}= is given twice"));
                    }
                }
                None => step.arguments.push(word.trim_matches('"').to_owned()),
            }
        }
        self.check_syntax(&step);
        self.check_rules(&step);
        self.check_race(&step);
        let defined = self.define(&step);
        match blocks::place(&mut self.block, step, defined) {
            Ok(step) => self.cases.last_mut().expect("the set-up is always there").steps.extend(step),
            Err(reason) => self.report(reason),
        }
    }

    /// Ends the current case. A case without steps is a mistake, because the run would pass without it.
    pub(super) fn end_case(&mut self) {
        if let Some(block) = self.block.take() {
            self.mistakes.push(Mistake { line: block.line(), reason: "this block has no end; add one".to_owned() });
        }
        if let Some(line) = self.empty_case.take() {
            self.mistakes.push(Mistake { line, reason: "this case has no steps; add some or remove it".to_owned() });
        }
    }

    fn parse_case(&mut self, words: &[&str]) {
        self.end_case();
        let (kind, en, zh) = match *words {
            ["normal", en, zh] => (CaseKind::Normal, en, zh),
            ["failure", en, zh] => (CaseKind::Failure, en, zh),
            _ => {
                self.report("write case normal or case failure, then an English and a Chinese title in quotes".into());
                return;
            }
        };
        let title = Title { en: en.trim_matches('"').to_owned(), zh: zh.trim_matches('"').to_owned() };
        self.cases.push(Case { kind, title, steps: Vec::new() });
        self.empty_case = Some(self.line);
    }

    /// Parses the text after `->`.
    fn parse_expected(&mut self, class: Class, text: &str) -> Vec<Outcome> {
        if !matches!(class, Class::Request | Class::Isag) {
            self.report("only a request has a result after ->; remove it".to_owned());
            return vec![Outcome::Accepted];
        }
        let mut outcomes = Vec::new();
        for alternative in text.split('|').map(str::trim) {
            match (alternative, alternative.strip_prefix("refused ")) {
                ("ok", _) => outcomes.push(Outcome::Accepted),
                ("unknown", _) => outcomes.push(Outcome::Unknown),
                (_, Some(code)) => {
                    if let Err(reason) = check_code(class, code) {
                        self.report(reason);
                    }
                    outcomes.push(Outcome::Refused(code.to_owned()));
                }
                _ => {
                    self.report(format!("-> {alternative}: use ok, unknown, or refused and a code"));
                    outcomes.push(Outcome::Accepted);
                }
            }
        }
        outcomes
    }

    fn check_syntax(&mut self, step: &Step) {
        let (usage, keyword) = (step.usage, step.keyword());
        if step.arguments.len() != usage.arguments.len() {
            let (wanted, given) = (usage.arguments.len(), step.arguments.len());
            let noun = if wanted == 1 { "argument" } else { "arguments" };
            self.report(format!("{keyword} takes {wanted} {noun} without a key, not {given}"));
        }
        for (value, of) in step.arguments.iter().zip(usage.arguments) {
            if let Err(reason) = self.check_value(*of, value) {
                self.report(format!("{keyword} {value}: {reason}"));
            }
        }
        for (key, value) in &step.values {
            let Some((_, of)) = usage.keys().find(|(known, _)| *known == key.as_str()) else {
                let known: Vec<_> = usage.keys().map(|(known, _)| format!("{known}=")).collect();
                let remedy = if known.is_empty() { "no keys".to_owned() } else { known.join(", ") };
                self.report(format!("{keyword} has no {key}=; it takes {remedy}"));
                continue;
            };
            if let Err(reason) = self.check_value(of, value) {
                self.report(format!("{key}={value}: {reason}"));
            }
        }
        for (key, _) in usage.required.iter().filter(|(key, _)| step.get(key).is_none()) {
            self.report(format!("{keyword} needs {key}="));
        }
    }

    fn check_value(&self, of: Type, value: &str) -> Result<(), String> {
        let require = |holds: bool, remedy: &str| if holds { Ok(()) } else { Err(remedy.to_owned()) };
        match of {
            Type::Amount => require(
                step::amount(value).is_some_and(|amount| !amount.is_negative()),
                "write yuan with two decimals, such as 12.50",
            ),
            Type::SignedAmount => {
                require(step::amount(value).is_some(), "write yuan with two decimals, such as 12.50 or -12.50")
            }
            Type::Duration => require(
                step::duration(value).is_some_and(|duration| duration <= DURATION_MAX),
                "write a duration such as 500ms, 12s, 5m or 2h, of at most 100h",
            ),
            Type::Count => {
                require(value.parse::<u32>().is_ok_and(|count| count > 0), "write a whole number from 1 to 4294967295")
            }
            Type::Counts => require(
                value.split('|').all(|count| count.parse::<u32>().is_ok_and(|number| number.to_string() == count)),
                "write a whole number, or several such as 1|2",
            ),
            Type::Message => value.parse::<MessageName>().map(drop),
            Type::Text => require(!value.is_empty(), "the text is empty"),
            Type::Template => {
                require(!value.is_empty(), "the text is empty")?;
                let mut names = step::placeholders(value).filter(|name| *name != PASSWORD_PLACEHOLDER);
                names.try_for_each(|name| self.symbol(name).map(drop))
            }
            Type::Province | Type::Home => {
                let is_allowed = |province: &&ProvinceId| matches!(of, Type::Province) || !province.is_national();
                let codes = self.topology.provinces.iter().filter(is_allowed).map(ToString::to_string);
                one_of(value, &codes.collect::<Vec<_>>()).map_err(|remedy| format!("{remedy} (topology.provinces)"))
            }
            Type::Node => {
                let (province, number) = match step::node(value) {
                    Some(NodeTarget::Leader(province)) => (province, 1),
                    Some(NodeTarget::Replica(province, number)) => (province, number),
                    None => return Err("write a node such as 44-2 or leader:44".to_owned()),
                };
                self.check_value(Type::Province, &province.to_string())?;
                let replicas = self.topology.replicas;
                require((1..=replicas).contains(&number), &format!("use replica 1 to {replicas} (topology.replicas)"))
            }
            Type::LedgerAccount => one_of(value, &self.ledger_accounts()),
            Type::OneOf(values) => one_of(value, &values()),
            Type::AnyOf(values) => value.split('|').try_for_each(|alternative| one_of(alternative, &values())),
            Type::Name(kinds) => self.check_name(value, kinds),
            Type::NewOrKnown(kind) if self.symbols.contains_key(value) => self.check_name(value, &[kind]),
            Type::New(_) | Type::NewOrKnown(_) => {
                if let Some(symbol) = self.symbols.get(value).filter(|symbol| symbol.exists) {
                    return Err(format!("line {} already uses this name; choose another", symbol.line));
                }
                let is_plain = value.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-');
                let is_valid = is_plain && (1..=NAME_CHARS_MAX).contains(&value.len()) && value != PASSWORD_PLACEHOLDER;
                require(
                    is_valid,
                    &format!("a name has 1 to {NAME_CHARS_MAX} letters, digits and -, and is not password"),
                )
            }
        }
    }

    fn symbol(&self, name: &str) -> Result<&Symbol, String> {
        match self.symbols.get(name) {
            None => Err(format!("no earlier step defines {name}")),
            Some(symbol) if !symbol.exists => {
                Err(format!("{name} does not exist, because line {} does not expect success", symbol.line))
            }
            Some(symbol) if self.block.as_ref().is_some_and(|block| block.is_pending(name)) => {
                Err(format!("the request of line {} may still run; use {name} after end", symbol.line))
            }
            Some(symbol) => Ok(symbol),
        }
    }

    fn check_name(&self, name: &str, kinds: &[Kind]) -> Result<(), String> {
        let reason = match self.symbol(name) {
            Ok(symbol) if kinds.contains(&symbol.kind) => return Ok(()),
            Ok(symbol) => format!("{name} is {}", symbol.kind.noun()),
            Err(reason) => reason,
        };
        let nouns: Vec<_> = kinds.iter().map(|kind| kind.noun()).collect();
        let known = self.names_of(kinds);
        let known = if known.is_empty() { String::new() } else { format!(": {}", known.join(", ")) };
        Err(format!("{reason}; name {}{known}", nouns.join(" or ")))
    }

    fn names_of(&self, kinds: &[Kind]) -> Vec<&str> {
        let symbols = self.symbols.iter().filter(|(_, symbol)| symbol.exists && kinds.contains(&symbol.kind));
        symbols.map(|(name, _)| name.as_str()).collect()
    }

    /// Returns the ledger accounts that purchases, transfers and awards post to.
    fn ledger_accounts(&self) -> Vec<String> {
        use LedgerAccount as A;
        let mut accounts = vec![A::DueToUpp, A::AwardsPending, A::AwardsWaiting, A::TaxPayable, A::Suspense];
        for province in &self.topology.provinces {
            accounts.extend([A::DueTo(*province), A::DueFrom(*province)]);
        }
        for rail in [RailName::Communication, RailName::BankRealTime, RailName::BankPreFreeze, RailName::Upp] {
            accounts.extend([A::RailHeld(rail), A::RailClearing(rail), A::RailReturning(rail)]);
        }
        let mut names = vec!["wallets".to_owned()];
        for sp in self.names_of(&[Kind::Sp]) {
            names.extend([format!("sp_payable:{sp}"), format!("prize_pool:{sp}")]);
        }
        names.extend(accounts.iter().map(ToString::to_string));
        names
    }

    /// Checks the rules that involve more than one value.
    fn check_rules(&mut self, step: &Step) {
        let (keyword, name) = (step.keyword(), step.name());
        let symbol = self.symbols.get(name);
        // A name that is unknown or of the wrong kind has been reported already.
        let lacks = |account: Option<&str>| {
            symbol.filter(|symbol| symbol.kind == Kind::Subscriber).is_some_and(|symbol| match account {
                Some(account) => !symbol.accounts.contains(account),
                None => symbol.accounts.iter().all(|account| account == "card"),
            })
        };
        let is_direct = |name: &str| self.symbols.get(name).is_some_and(|symbol| !symbol.is_behind_isag);
        let asserts_nothing = step.values.keys().all(|key| key == "within" || key == "kind");
        let is_late =
            |seconds: u64| step::duration(name).is_some_and(|at| at.as_millis() > u128::from(seconds) * 1_000);
        let reason = match keyword {
            "open" | "bind" if symbol.is_none() && step.get("in").is_none() => {
                format!("{name} is a new subscriber and needs a home province: add in=")
            }
            "upp-reverse" if symbol.is_none() && step.get("payer").is_none() => {
                format!("{name} is a new order of the UPP: add payer=")
            }
            "top-up" | "recharge" | "migrate" if lacks(Some("virtual")) => {
                format!("{name} has no virtual account; open it first")
            }
            "change" | "freeze" | "unfreeze" | "make-default" | "close" | "account" if lacks(step.get("kind")) => {
                format!("{name} has no such account; open it first")
            }
            "confirm-card" | "see-card" if lacks(Some("card")) => format!("{name} has no card; bind it first"),
            "see-line" if lacks(Some("communication")) => format!("{name} has no communication account; open it first"),
            "account" | "see-order" | "see-transfer" | "see-award" if asserts_nothing => {
                format!("{keyword} asserts nothing; add a key such as status=")
            }
            "admit" if step.get("via") == Some("isag") && self.isag_provinces.contains(step.value("in")) => {
                "a province has at most one SP with via=isag; give that SP several products".to_owned()
            }
            _ if step.usage.class == Class::Isag && is_direct(step.get("product").unwrap_or(name)) => {
                format!("{keyword} needs an SP behind the ISAG; admit it with via=isag")
            }
            "phone-order" if step.get("channel") == Some("voice") && step.get("in").is_some() => {
                "a call goes to the home province; remove in=".to_owned()
            }
            "at" if self.topology.seconds.is_some_and(is_late) => {
                format!("at {name} is after workload.seconds = {}", self.topology.seconds.unwrap_or_default())
            }
            _ => return,
        };
        self.report(reason);
    }

    /// Checks a step that names a message or a day against the earlier steps.
    fn check_race(&mut self, step: &Step) {
        let name = step.name();
        let waits = matches!(step.keyword(), "await" | "release");
        let message = if waits { name.parse::<MessageName>().ok() } else { step.awaited_message() };
        let narrows = ["from", "to", "skip"].iter().any(|key| step.get(key).is_some());
        let reason = match (step.keyword(), message) {
            ("cut" | "crash" | "pause" | "outage", _) if narrows && step.get("at").is_none() => {
                "from=, to= and skip= select the message of at=; add at=".to_owned()
            }
            ("duplicate", Some(message)) if message.is_response => {
                format!("only a request can be duplicated; write duplicate {}", message.kind.name())
            }
            ("release", Some(_)) if !self.held.remove(name) => {
                format!("no earlier step holds {name}; add hold {name}, without for=")
            }
            ("see-day", _) if !self.has_closed_day => "see-day needs an earlier close-day".to_owned(),
            (_, Some(message)) => {
                if (step.keyword() == "hold" && step.get("for").is_none()) || step.get("copy").is_some() {
                    self.held.insert(name.to_owned());
                }
                if step.get("to").is_some() && !message.kind.is_to_province() {
                    format!("{} goes to a partner; remove to=", message.kind.name())
                } else if step.get("from").is_some() && message.kind == MessageKind::Request {
                    "a request of a step comes from no province; remove from=".to_owned()
                } else {
                    return;
                }
            }
            (keyword, _) => {
                self.has_closed_day |= keyword == "close-day";
                return;
            }
        };
        self.report(reason);
    }

    /// Records what a step defines. It does so even if the step has a mistake, which is then reported only once. Returns
    /// a new name whose value comes with the response.
    fn define(&mut self, step: &Step) -> Option<String> {
        let mut defined = None;
        let (name, may_succeed) = (step.name(), step.expected.contains(&Outcome::Accepted));
        if let Some(&(Type::New(kind) | Type::NewOrKnown(kind))) = step.usage.arguments.first()
            && self.symbols.get(name).is_none_or(|symbol| !symbol.exists)
        {
            let parent = step.get("sp").or(step.get("product")).and_then(|parent| self.symbols.get(parent));
            let is_behind_isag = step.get("via") == Some("isag") || parent.is_some_and(|parent| parent.is_behind_isag);
            // A refused payment may leave a declined order.
            let exists = may_succeed || matches!(kind, Kind::Subscriber | Kind::Order | Kind::UppOrder);
            let symbol = Symbol { kind, line: step.line, exists, is_behind_isag, accounts: BTreeSet::new() };
            self.symbols.insert(name.to_owned(), symbol);
            defined = (kind != Kind::UppOrder).then(|| name.to_owned());
        }
        if step.get("via") == Some("isag") {
            self.isag_provinces.insert(step.value("in").to_owned());
        }
        let account = match step.keyword() {
            "open" => step.get("kind").unwrap_or("virtual"),
            "bind" => "card",
            "confirm-card" => "bank",
            _ => return defined,
        };
        if let Some(symbol) = self.symbols.get_mut(name).filter(|_| may_succeed) {
            symbol.accounts.insert(account.to_owned());
        }
        defined
    }
}

fn one_of<T: AsRef<str>>(value: &str, allowed: &[T]) -> Result<(), String> {
    let allowed: Vec<&str> = allowed.iter().map(|text| text.as_ref()).collect();
    if allowed.contains(&value) { Ok(()) } else { Err(format!("use one of: {}", allowed.join(", "))) }
}

/// Checks the code after `refused`. There are too many error codes to list, so the error suggests similar ones.
fn check_code(class: Class, code: &str) -> Result<(), String> {
    if class == Class::Isag {
        return one_of(code, &ISAG_FAULTS)
            .map_err(|remedy| format!("refused {code}: the ISAG returns faults; {remedy}"));
    }
    let mut codes: Vec<&str> = Refusal::TABLE.iter().map(|(_, known)| *known).collect();
    codes.extend(ErrorCode::ALL.iter().map(|known| known.code()));
    if codes.contains(&code) {
        return Ok(());
    }
    let shared = |known: &str| -> usize { code.split('_').filter(|word| known.contains(*word)).map(str::len).sum() };
    codes.retain(|known| shared(known) > 2);
    codes.sort_by_key(|known| std::cmp::Reverse(shared(known)));
    codes.truncate(SUGGESTIONS_MAX);
    let similar = if codes.is_empty() { String::new() } else { format!("; similar codes: {}", codes.join(", ")) };
    Err(format!("refused {code}: unknown error code{similar}; a node lists all codes at /docs/errors"))
}

/// Splits at the separators outside double quotes. The result has at least one part.
fn split_unquoted(text: &str, is_separator: impl Fn(char) -> bool) -> Vec<&str> {
    let mut is_quoted = false;
    text.split(|letter: char| {
        is_quoted ^= letter == '"';
        !is_quoted && is_separator(letter)
    })
    .collect()
}
