//! Simulation scenarios: topology, workload and faults. A scenario is a TOML file (see `docs/reference/simulator.md`); omitted
//! keys have default values.

use std::collections::BTreeSet;

use mpss_domain::ProvinceId;
use mpss_steps::{Mistakes, Script};
use serde::{Deserialize, Serialize};

mod compliance;
mod corporate;
mod customer_service;
mod fault_kind;
mod injections;
mod month;
mod named;
mod source;
pub mod swarm;
mod target;

pub use compliance::Compliance;
pub use corporate::Corporate;
pub use customer_service::CustomerService;
pub use fault_kind::{FaultKind, TargetKind};
pub use injections::{Injection, injections};
pub use month::{Month, Transaction};
pub use named::{NAMED, built_in, named};
pub use source::ScenarioError;
pub use target::Target;

use self::source::{Source, invalid};
use crate::workload::FlowWeights;

/// Maximum number of provinces: all that exist.
const PROVINCES_MAX: usize = 31;
/// Maximum workload duration in virtual seconds: one week.
const SECONDS_MAX: u64 = 7 * 86_400;
/// Maximum number of subscribers per province.
pub(crate) const SUBSCRIBERS_MAX: usize = 10_000;

/// Maximum number of turns of a subscriber on one of several business days.
const TURNS_A_DAY_MAX: u32 = 1_000;

/// Maximum number of random faults during the steps.
const STEP_FAULTS_MAX: u32 = 1_000;

/// Allowed length of a business day, in virtual ms.
const DAY_MS: std::ops::RangeInclusive<u64> = 10_000..=3_600_000;
/// Maximum offset between the clocks of two provinces, in ms.
const SKEW_MAX_MS: u64 = 5_000;

/// The topology, workload and faults of a run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Scenario {
    /// Name of the scenario: ASCII letters, digits, `-`, `_` and `.`.
    pub name: String,
    /// One-sentence description.
    pub description: String,
    /// Default seed; the command line overrides it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub seed: Option<u64>,
    /// A policy file, which every province applies before it opens accounts.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub policy: String,
    /// The provinces and their replicas.
    pub topology: Topology,
    /// Day cuts during the run.
    #[serde(skip_serializing_if = "Days::are_none")]
    pub calendar: Days,
    /// A month of business and accounting, in place of the random workload.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub month: Option<Month>,
    /// Days of work orders and disputes, in place of the random workload.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub customer_service: Option<CustomerService>,
    /// Months of corporate pay, in place of the random workload.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub corporate: Option<Corporate>,
    /// Days under the rules for payment institutions, in place of the random workload.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub compliance: Option<Compliance>,
    /// Subscribers and their requests.
    pub workload: Workload,
    /// Faults to inject.
    pub faults: Faults,
    /// Scripted actions and expectations of named users, one per line; see `docs/reference/steps.md`.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub steps: String,
    /// Whether an unexpected result only ends the steps, without being a violation.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub steps_may_differ: bool,
    /// The line of the file on which the steps start.
    #[serde(skip)]
    pub steps_line: usize,
}

/// The provinces and their replicas.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Topology {
    /// Province codes. The national platform is always included and must not be listed.
    pub provinces: Vec<String>,
    /// Replicas per province: 1, 3 or 5.
    pub replicas: u64,
    /// Codes of the provinces whose virtual accounts the UPP keeps.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub upp_accounts: Vec<String>,
    /// Codes of the provinces whose phone bills the OCS charges. Its link has the faults of the ISMP's.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub ocs: Vec<String>,
    /// Time after which completed rows are evicted from memory, in virtual ms. 0 disables eviction, and a
    /// crash then loses the index of the replica's journal.
    pub hot_ms: u64,
}

impl Default for Topology {
    fn default() -> Self {
        Self {
            provinces: ["11", "44", "51"].map(str::to_owned).to_vec(),
            replicas: 3,
            upp_accounts: Vec::new(),
            ocs: Vec::new(),
            hot_ms: 3_000,
        }
    }
}

/// Day cuts during a run. If there are any, each province also runs a finance workload.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Days {
    /// Times of midnight, in virtual ms since the start of the workload. Business time is advanced to match.
    pub midnights_ms: Vec<u64>,
    /// Maximum offset between the clocks of two provinces, in ms.
    pub skew_ms: u64,
}

impl Days {
    fn are_none(&self) -> bool {
        *self == Self::default()
    }

    fn check(&self) -> Result<(), ScenarioError> {
        if self.skew_ms > SKEW_MAX_MS {
            return Err(invalid("calendar.skew_ms", format!("at most {SKEW_MAX_MS}")));
        }
        let day_starts = [0].into_iter().chain(self.midnights_ms.iter().copied());
        match day_starts.zip(&self.midnights_ms).position(|(before, at)| !DAY_MS.contains(&at.saturating_sub(before))) {
            Some(index) => {
                let reason = format!("a day lasts {} to {} ms", DAY_MS.start(), DAY_MS.end());
                Err(invalid(format!("calendar.midnights_ms[{index}]"), reason))
            }
            None => Ok(()),
        }
    }
}

/// Subscribers and their requests.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Workload {
    /// Length of the workload, in virtual seconds.
    pub seconds: u64,
    /// Number of subscribers per province.
    pub subscribers: usize,
    /// Beside a section of whole business days: the turns that as many further subscribers take on each of its first three
    /// days. With 0, that section replaces the random workload.
    pub turns_a_day: u32,
    /// Minimum and maximum think time between two actions of a subscriber, in ms.
    pub pause_ms: [u64; 2],
    /// Share of requests that are sent twice, in parts per million.
    pub twice_ppm: u32,
    /// Share of purchases that go to the busiest SP, in parts per million.
    pub hot_sp_ppm: u32,
    /// The attacks that run beside the subscribers.
    pub attacks: Attacks,
    /// Whether to count log commands, journal records and calls between provinces.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub count_work: bool,
    /// Relative weights of the subscribers' actions.
    pub weights: FlowWeights,
    /// Workload turns to run, as `number:turn` (such as `13300046201:7`) or `attack:name`. `None` runs all.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub only: Option<BTreeSet<String>>,
}

/// A set of attacks.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Attacks {
    /// No attacks.
    None,
    /// One attack each by a guesser, a replayer, an agent and an insider.
    Basic,
    /// The basic attacks, and all others on money and on the limits of guessing.
    All,
    /// Attempts to reset a subscriber's payment password, beside honest resets.
    Takeover,
}

impl Attacks {
    /// Returns `true` if this set has the attacks of `other`.
    pub(crate) fn includes(self, other: Self) -> bool {
        self == other || (self, other) == (Self::All, Self::Basic)
    }

    const fn is_at_most_basic(self) -> bool {
        matches!(self, Self::None | Self::Basic)
    }
}

impl Default for Workload {
    fn default() -> Self {
        Self {
            seconds: 60,
            subscribers: 6,
            turns_a_day: 0,
            pause_ms: [50, 1_500],
            twice_ppm: 60_000,
            hot_sp_ppm: 300_000,
            attacks: Attacks::Basic,
            count_work: false,
            weights: FlowWeights::default(),
            only: None,
        }
    }
}

/// Faults to inject.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Faults {
    /// Whether every kind of fault is injected at its default rate. A rule replaces the default for its kind.
    pub defaults: bool,
    /// Kinds to exclude from [`Self::defaults`].
    pub without: Vec<FaultKind>,
    /// Whether the duration of a fault of a partner's link counts from the first request that meets it.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub awaits_requests: bool,
    /// Number of random faults that each start during a step.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub during_steps: Option<u32>,
    /// Fault rules: kind, rate and targets.
    #[serde(rename = "rule")]
    pub rules: Vec<Rule>,
    /// Exact list of faults, which overrides all other fields. Written when a failing run is shrunk.
    #[serde(rename = "injection", skip_serializing_if = "Option::is_none")]
    pub injections: Option<Vec<Injection>>,
}

impl Default for Faults {
    fn default() -> Self {
        Self {
            defaults: true,
            without: Vec::new(),
            awaits_requests: false,
            during_steps: None,
            rules: Vec::new(),
            injections: None,
        }
    }
}

/// The rate, targets, duration and strength of one kind of fault.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Rule {
    /// Kind of fault.
    pub kind: FaultKind,
    /// Mean interval between faults, in virtual ms. If `None`, only `at_ms` applies.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub every_ms: Option<u64>,
    /// Fixed injection times, in virtual ms since the start of the workload.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub at_ms: Vec<u64>,
    /// Start of the period in which `every_ms` applies, in virtual ms since the start of the workload.
    #[serde(default)]
    pub from_ms: u64,
    /// End of the period in which `every_ms` applies; defaults to the end of the workload.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until_ms: Option<u64>,
    /// Minimum and maximum duration, in ms. The default depends on the kind.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lasts_ms: Option<[u64; 2]>,
    /// Minimum and maximum strength. The unit and the default depend on the kind.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub strength: Option<[u64; 2]>,
    /// Possible targets; any when empty.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub targets: Vec<Target>,
}

impl Rule {
    /// Returns the default rule for `kind`, with its rate scaled to the number of machines.
    #[must_use]
    pub fn default_for(kind: FaultKind, machines: u64) -> Self {
        Self {
            kind,
            every_ms: Some(
                (kind.default_every_ms() * DEFAULT_MACHINES / machines.max(1)).max(kind.default_every_ms() / 8),
            ),
            at_ms: Vec::new(),
            from_ms: 0,
            until_ms: None,
            lasts_ms: None,
            strength: None,
            targets: Vec::new(),
        }
    }
}

/// Number of machines for which the default rates are specified.
const DEFAULT_MACHINES: u64 = 12;

impl Default for Scenario {
    fn default() -> Self {
        Self {
            name: "everything".to_owned(),
            description: "three provinces and the national platform, every kind of fault at its default rate"
                .to_owned(),
            seed: None,
            policy: String::new(),
            topology: Topology::default(),
            calendar: Days::default(),
            month: None,
            customer_service: None,
            corporate: None,
            compliance: None,
            workload: Workload::default(),
            faults: Faults::default(),
            steps: String::new(),
            steps_may_differ: false,
            steps_line: 1,
        }
    }
}

impl Scenario {
    /// Parses and validates a scenario in TOML. With steps, there are neither random subscribers nor default faults unless
    /// the text has their keys.
    ///
    /// # Errors
    /// [`ScenarioError`] for the first invalid key, or for all invalid steps.
    pub fn parse(text: &str) -> Result<Self, ScenarioError> {
        let source = Source::parse(text)?;
        let mut scenario: Self = source.deserialize()?;
        if !scenario.steps.is_empty() {
            scenario.steps_line = mpss_steps::steps_line(text);
            if !source.has("workload.subscribers") {
                scenario.workload.subscribers = 0;
            }
            scenario.faults.defaults &= source.has("faults.defaults");
            if !source.has("description") {
                scenario.description.clear();
            }
            if !source.has("name") {
                "steps".clone_into(&mut scenario.name);
            }
        }
        scenario.check().map_err(|error| source.locate(error))?;
        Ok(scenario)
    }

    /// Parses the steps, and numbers their lines from 1. Idempotency keys contain those numbers, and a run must not change
    /// when `shrink` moves the steps within the file.
    ///
    /// # Errors
    /// Returns the mistakes in the steps.
    pub fn script(&self) -> Result<Script, Mistakes> {
        self.script_from(1)
    }

    fn script_from(&self, first_line: usize) -> Result<Script, Mistakes> {
        let (provinces, replicas) = (self.provinces(), self.topology.replicas);
        Script::parse(&self.steps, first_line, &mpss_steps::Topology { provinces, replicas, seconds: None })
    }

    /// Returns `true` if the steps are the only workload, so that the run ends after the last one.
    #[must_use]
    pub fn has_only_steps(&self) -> bool {
        !self.steps.is_empty() && self.workload.subscribers == 0 && self.midnights_ms().is_empty()
    }

    /// Serializes the scenario as TOML.
    ///
    /// # Panics
    /// Never: every field can be represented in TOML.
    #[must_use]
    pub fn to_toml(&self) -> String {
        toml::to_string(self).expect("a scenario is plain data")
    }

    /// Serializes a scenario with steps without the keys that have their default values, except the provinces.
    ///
    /// # Panics
    /// Never: every field can be represented in TOML.
    #[must_use]
    pub fn to_short_toml(&self) -> String {
        fn remove_defaults(table: &mut toml::Table, defaults: &toml::Table) {
            table.retain(|key, value| match (value, defaults.get(key)) {
                (toml::Value::Table(inner), Some(toml::Value::Table(defaults))) => {
                    remove_defaults(inner, defaults);
                    !inner.is_empty()
                }
                (value, default) => Some(&*value) != default,
            });
        }
        let mut defaults = Self::parse("steps = \"heal\"").expect("a valid scenario");
        defaults.steps.clear();
        defaults.topology.provinces.clear();
        let [mut table, defaults] = [self, &defaults].map(|one| toml::Table::try_from(one).expect("plain data"));
        remove_defaults(&mut table, &defaults);
        table.to_string()
    }

    /// Returns the provinces, the national platform first.
    #[must_use]
    pub fn provinces(&self) -> Vec<ProvinceId> {
        let named = self.topology.provinces.iter().filter_map(|code| code.parse().ok());
        std::iter::once(ProvinceId::NATIONAL).chain(named).collect()
    }

    /// Returns the provinces whose virtual accounts the UPP keeps.
    pub fn upp_accounts(&self) -> impl Iterator<Item = ProvinceId> {
        self.topology.upp_accounts.iter().filter_map(|code| code.parse().ok())
    }

    /// Returns the midnights that fall within the workload, in ms since its start.
    #[must_use]
    pub fn midnights_ms(&self) -> Vec<u64> {
        self.calendar.midnights_ms.iter().copied().filter(|ms| *ms < self.workload.seconds * 1_000).collect()
    }

    /// Returns `true` if a section replaces the random workload with whole business days.
    pub(crate) const fn has_own_days(&self) -> bool {
        self.month.is_some() || self.customer_service.is_some() || self.corporate.is_some() || self.compliance.is_some()
    }

    /// Returns the total number of machines, including the national platform's.
    #[must_use]
    pub fn machines(&self) -> u64 {
        (self.topology.provinces.len() as u64 + 1) * self.topology.replicas
    }

    /// Validates the constraints that the types do not express.
    ///
    /// # Errors
    /// [`ScenarioError`] for the first invalid key.
    pub fn check(&self) -> Result<(), ScenarioError> {
        if self.name.is_empty() || !self.name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte))
        {
            return Err(invalid("name", "letters, digits, '-', '_' and '.'"));
        }
        let mut seen = BTreeSet::new();
        for (index, code) in self.topology.provinces.iter().enumerate() {
            let key = format!("topology.provinces[{index}]");
            let province = parse_province(&key, code)?;
            if province.is_national() {
                return Err(invalid(key, "the national platform is always included; remove it"));
            }
            if !seen.insert(province) {
                return Err(invalid(key, format!("{province} is there twice")));
            }
        }
        if seen.is_empty() || seen.len() > PROVINCES_MAX {
            return Err(invalid("topology.provinces", format!("1 to {PROVINCES_MAX} provinces")));
        }
        for (name, codes) in [("upp_accounts", &self.topology.upp_accounts), ("ocs", &self.topology.ocs)] {
            for (index, code) in codes.iter().enumerate() {
                let key = format!("topology.{name}[{index}]");
                if parse_province(&key, code)?.is_national() {
                    return Err(invalid(key, "the national platform has no subscribers"));
                }
            }
        }
        if !self.topology.ocs.is_empty() && (self.has_own_days() || !self.steps.is_empty()) {
            return Err(invalid("topology.ocs", "needs the random workload; remove the steps or the business days"));
        }
        if !matches!(self.topology.hot_ms, 0 | 1_000..=86_400_000) {
            return Err(invalid("topology.hot_ms", "1000 to 86400000, or 0 for no eviction"));
        }
        if ![1, 3, 5].contains(&self.topology.replicas) {
            return Err(invalid("topology.replicas", format!("{} is not 1, 3 or 5", self.topology.replicas)));
        }
        if !self.steps.is_empty() {
            let script = self.script_from(self.steps_line).map_err(|mistakes| ScenarioError::of_steps(&mistakes))?;
            if let Some(line) = script.day_close().filter(|_| !self.has_only_steps()) {
                let reason = "close-day moves the clocks; remove [calendar] and workload.subscribers".to_owned();
                return Err(ScenarioError::of_steps(&Mistakes(vec![mpss_steps::Mistake { line, reason }])));
            }
        }
        self.calendar.check()?;
        if let Some(month) = &self.month {
            month
                .days()
                .ok_or_else(|| invalid("month.period", "a month from 2026-02 on, with at least `last_days` days"))?;
            range("month.amount_fen", month.amount_fen.map(u64::from), 1)?;
        }
        if let Some(section) = &self.customer_service {
            section.start().ok_or_else(|| invalid("customer_service.first_day", "a day from 2026-01-06 on"))?;
            if !(1..=3).contains(&section.opening_days) {
                return Err(invalid("customer_service.opening_days", "1 to 3"));
            }
            if self.month.is_some() {
                return Err(invalid("customer_service", "a scenario has this section or [month], not both"));
            }
        }
        if let Some(section) = self.corporate {
            if !(1..=6).contains(&section.months) {
                return Err(invalid("corporate.months", "1 to 6"));
            }
            if !(4..=60).contains(&section.members) {
                return Err(invalid("corporate.members", "4 to 60"));
            }
            if seen.len() > 1
                || self.workload.subscribers > 30
                || self.month.is_some()
                || self.customer_service.is_some()
            {
                let reason = "needs one province with at most 30 subscribers, and no [month] or [customer_service]";
                return Err(invalid("corporate", reason));
            }
        }
        self.compliance.map_or(Ok(()), |section| section.check(self))?;
        let is_alone = self.calendar.are_none() && self.steps.is_empty() && self.topology.upp_accounts.is_empty();
        if self.has_own_days() && (!is_alone || self.workload.attacks != Attacks::None) {
            let section = match (&self.month, &self.customer_service) {
                (Some(_), _) => "month",
                (_, Some(_)) => "customer_service",
                _ if self.corporate.is_some() => "corporate",
                _ => "compliance",
            };
            return Err(invalid(section, "needs attacks = \"none\", and no calendar, steps or upp_accounts"));
        }
        if self.workload.turns_a_day > if self.has_own_days() { TURNS_A_DAY_MAX } else { 0 } {
            let reason =
                format!("0 to {TURNS_A_DAY_MAX}, beside [month], [customer_service], [corporate] or [compliance]");
            return Err(invalid("workload.turns_a_day", reason));
        }
        if !self.policy.is_empty() && self.has_only_steps() {
            return Err(invalid("policy", "needs the random workload; set workload.subscribers"));
        }
        if !self.workload.attacks.is_at_most_basic() && !self.midnights_ms().is_empty() {
            return Err(invalid("workload.attacks", "attacks need a single day; remove calendar.midnights_ms"));
        }
        self.workload.check(!self.steps.is_empty())?;
        self.faults.check(self)
    }
}

impl Workload {
    /// Validates the workload. A scenario with steps needs no random subscribers.
    fn check(&self, has_steps: bool) -> Result<(), ScenarioError> {
        if self.seconds == 0 || self.seconds > SECONDS_MAX {
            return Err(invalid("workload.seconds", format!("1 to {SECONDS_MAX}")));
        }
        if self.subscribers == 0 && !has_steps || self.subscribers > SUBSCRIBERS_MAX {
            return Err(invalid("workload.subscribers", format!("1 to {SUBSCRIBERS_MAX}")));
        }
        range("workload.pause_ms", self.pause_ms, 1)?;
        for (key, ppm) in [("workload.twice_ppm", self.twice_ppm), ("workload.hot_sp_ppm", self.hot_sp_ppm)] {
            if ppm > 1_000_000 {
                return Err(invalid(key, "at most 1000000"));
            }
        }
        if self.weights.total() == 0 {
            return Err(invalid("workload.weights", "at least one weight must be positive"));
        }
        Ok(())
    }
}

fn parse_province(key: &str, code: &str) -> Result<ProvinceId, ScenarioError> {
    code.parse().map_err(|_| {
        let all = (1..100).map(|code| format!("{code:02}")).filter(|code| code.parse::<ProvinceId>().is_ok());
        invalid(key, format!("{code:?} is none of: {}", all.collect::<Vec<_>>().join(", ")))
    })
}

fn range(key: &str, [low, high]: [u64; 2], least: u64) -> Result<(), ScenarioError> {
    if low < least || low > high {
        return Err(invalid(key, format!("[{low}, {high}] is not a range from {least} on")));
    }
    Ok(())
}

impl Faults {
    fn check(&self, scenario: &Scenario) -> Result<(), ScenarioError> {
        if self.during_steps.is_some_and(|count| count > STEP_FAULTS_MAX || count > 0 && scenario.steps.is_empty()) {
            return Err(invalid("faults.during_steps", format!("0 to {STEP_FAULTS_MAX}, in a scenario with steps")));
        }
        for (index, rule) in self.rules.iter().enumerate() {
            let key = |name: &str| format!("faults.rule[{index}].{name}");
            if rule.every_ms.is_none() && rule.at_ms.is_empty() {
                return Err(invalid(key("every_ms"), "a rule needs every_ms, at_ms or both"));
            }
            if rule.every_ms == Some(0) {
                return Err(invalid(key("every_ms"), "at least 1"));
            }
            if rule.until_ms.is_some_and(|until| until < rule.from_ms) {
                return Err(invalid(key("until_ms"), "before from_ms"));
            }
            if let Some(lasts) = rule.lasts_ms {
                range(&key("lasts_ms"), lasts, 0)?;
            }
            if let Some(strength) = rule.strength {
                range(&key("strength"), strength, 0)?;
            }
            for (nth, target) in rule.targets.iter().enumerate() {
                let key = key(&format!("targets[{nth}]"));
                target.check(rule.kind.target_kind(), scenario).map_err(|reason| invalid(key, reason))?;
            }
        }
        for (index, injection) in self.injections.iter().flatten().enumerate() {
            let key = format!("faults.injection[{index}].target");
            injection.target.check(injection.kind.target_kind(), scenario).map_err(|reason| invalid(key, reason))?;
        }
        Ok(())
    }

    /// Returns the effective rules: the defaults that apply, followed by the explicit rules.
    #[must_use]
    pub fn effective_rules(&self, machines: u64) -> Vec<Rule> {
        let given: BTreeSet<FaultKind> = self.rules.iter().map(|rule| rule.kind).collect();
        let usual =
            FaultKind::ALL.iter().copied().filter(|kind| self.defaults && kind.is_default() && !given.contains(kind));
        let usual = usual.filter(|kind| !self.without.contains(kind)).map(|kind| Rule::default_for(kind, machines));
        usual.chain(self.rules.iter().cloned()).collect()
    }
}

#[cfg(test)]
mod tests;
