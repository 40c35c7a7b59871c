//! Systematic fault injection: reruns the steps of a scenario with each fault at each of their messages.
//!
//! A fault is one more step, such as `drop payment.response`, so each run is an ordinary scenario. A run is
//! deterministic, so it sends the same messages as the run without that step until the fault hits.

use std::collections::BTreeSet;

use mpss_steps::{CaseKind, MessageKind, MessageName, NamedMessage, Party, RunResult as StepResults, StepStatus};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::record::{Record, RunResult};
use crate::scenario::Scenario;
use crate::tally::OMITTED_PREFIX;

#[cfg(test)]
mod tests;

/// The time for which a delay holds a request and its retries. It exceeds the 30 s after which a province reverses a
/// payment, and the timeouts of all partners.
const DELAY: &str = "45s";
/// The time for which a crashed leader stays down.
const DOWNTIME: &str = "5s";
/// The number of equal requests of one step that are explored by default. Further ones poll for a result.
const REPEATS_MAX: usize = 2;
const REQUEST: MessageName = MessageName::request(MessageKind::Request);

/// A fault at a request or at its response.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum MessageFault {
    /// The request is lost.
    LostRequest,
    /// The request arrives twice.
    Duplicate,
    /// The request and its retries arrive after the sender has given up.
    Delay,
    /// The request is executed, and its response is lost.
    LostResponse,
    /// The sender's leader crashes before the response arrives.
    SenderCrash,
    /// The receiver's leader crashes after it has responded.
    ReceiverCrash,
}

impl MessageFault {
    /// All faults, those at the request first.
    pub const ALL: [Self; 6] =
        [Self::LostRequest, Self::Duplicate, Self::Delay, Self::LostResponse, Self::SenderCrash, Self::ReceiverCrash];

    /// Returns the Chinese and the English name.
    #[must_use]
    pub const fn names(self) -> (&'static str, &'static str) {
        match self {
            Self::LostRequest => ("请求丢失", "lost request"),
            Self::Duplicate => ("请求重复", "duplicate"),
            Self::Delay => ("超时后到达", "delay"),
            Self::LostResponse => ("响应丢失", "lost response"),
            Self::SenderCrash => ("发送方宕机", "sender crash"),
            Self::ReceiverCrash => ("接收方宕机", "receiver crash"),
        }
    }

    /// Returns `true` if it hits the response.
    #[must_use]
    pub const fn hits_response(self) -> bool {
        matches!(self, Self::LostResponse | Self::SenderCrash | Self::ReceiverCrash)
    }

    /// Returns the step that injects it at request number `request`, when it stands before the step of that request.
    /// Returns `None` if there is no such message or leader, or if a step already hits the message.
    fn step(self, messages: &[NamedMessage], request: usize) -> Option<String> {
        let NamedMessage { name, from, to, line, .. } = &messages[request];
        let name = MessageName { is_response: self.hits_response(), ..*name };
        let mut equal =
            messages.iter().filter(|other| other.name == name && messages[other.request].line >= *line).enumerate();
        let skip = match equal.find(|(_, other)| other.request == request).filter(|(_, other)| !other.is_hit)? {
            (0, _) => String::new(),
            (count, _) => format!(" skip={count}"),
        };
        let crash = |party: &Party| match party {
            Party::Node { province, .. } => Some(format!("crash leader:{province} at={name}{skip} for={DOWNTIME}")),
            _ => None,
        };
        match self {
            Self::LostRequest | Self::LostResponse => Some(format!("drop {name}{skip}")),
            Self::Duplicate => Some(format!("duplicate {name}{skip}")),
            Self::Delay => Some(format!("hold {name}{skip} for={DELAY}")),
            Self::SenderCrash => crash(from),
            Self::ReceiverCrash => crash(to),
        }
    }
}

/// The result of a run with faults.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Outcome {
    /// Every step had its expected result, and every property holds.
    Same,
    /// Every property holds, but a step had another result, which ended the steps.
    Different,
    /// A property is violated.
    Violated,
    /// The fault met no message, or its duplicate did not arrive.
    Missed,
    /// The simulator has failed.
    Inconclusive,
}

impl Outcome {
    /// All outcomes.
    pub const ALL: [Self; 5] = [Self::Same, Self::Different, Self::Violated, Self::Missed, Self::Inconclusive];

    /// Returns the symbol in tables and diagrams.
    #[must_use]
    pub const fn sign(self) -> &'static str {
        match self {
            Self::Same => "✓",
            Self::Different => "≈",
            Self::Violated => "✕",
            Self::Missed => "–",
            Self::Inconclusive => "?",
        }
    }

    /// Returns the Chinese and the English name.
    #[must_use]
    pub const fn names(self) -> (&'static str, &'static str) {
        match self {
            Self::Same => ("结果不变", "same"),
            Self::Different => ("结果不同", "different"),
            Self::Violated => ("违反", "violated"),
            Self::Missed => ("未命中", "missed"),
            Self::Inconclusive => ("未定", "inconclusive"),
        }
    }
}

/// A step that injects a fault.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AddedStep {
    /// The fault.
    pub fault: MessageFault,
    /// The position of its request among the messages of the run without this step.
    pub request: usize,
    /// The line of the scenario's file before which it stands.
    pub before_line: usize,
    /// The step.
    pub text: String,
}

/// The steps of a scenario with added faults.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Variant {
    /// The faults, in the order in which they hit.
    pub added: Vec<AddedStep>,
}

impl Variant {
    /// Returns the lines of the steps, each with its line in the scenario's file unless it is added.
    fn lines<'a>(&'a self, base: &'a Scenario) -> Vec<(Option<usize>, &'a str)> {
        let mut lines = Vec::new();
        for (number, text) in (base.steps_line..).zip(base.steps.lines()) {
            let added = self.added.iter().filter(|step| step.before_line == number);
            lines.extend(added.map(|step| (None, step.text.as_str())));
            lines.push((Some(number), text));
        }
        lines
    }

    /// Returns the scenario to run.
    #[must_use]
    pub fn scenario(&self, base: &Scenario) -> Scenario {
        let steps = self.lines(base).into_iter().flat_map(|(_, text)| [text, "\n"]).collect();
        Scenario { steps, steps_may_differ: base.steps_may_differ || !self.added.is_empty(), ..base.clone() }
    }

    /// Changes the lines in the results of [`Variant::scenario`] to those of the scenario's file. An added step gets 0.
    pub fn renumber(&self, base: &Scenario, results: &mut StepResults) {
        let first = mpss_steps::steps_line(&self.scenario(base).to_toml());
        let lines = self.lines(base);
        let rows = results.cases.iter_mut().flat_map(|case| &mut case.steps).map(|step| &mut step.line);
        for line in rows.chain(results.named_messages.iter_mut().map(|message| &mut message.line)) {
            *line = line.checked_sub(first).and_then(|index| lines.get(index)?.0).unwrap_or(0);
        }
    }

    /// Describes the faults, such as `drop payment before line 12`.
    #[must_use]
    pub fn describe(&self) -> String {
        let steps = self.added.iter().map(|step| format!("{} before line {}", step.text, step.before_line));
        steps.collect::<Vec<_>>().join(", and ")
    }

    /// Returns the variants with one more fault, at each of `requests`.
    fn extended(&self, messages: &[NamedMessage], requests: impl IntoIterator<Item = usize>) -> Vec<Self> {
        let mut variants = Vec::new();
        for request in requests {
            for fault in MessageFault::ALL {
                let Some(text) = fault.step(messages, request) else { continue };
                let step = AddedStep { fault, request, before_line: messages[request].line, text };
                variants.push(Self { added: self.added.iter().cloned().chain([step]).collect() });
            }
        }
        variants
    }
}

/// A run of a variant.
#[derive(Debug, Clone)]
pub struct Trial {
    /// What was run.
    pub variant: Variant,
    /// The result.
    pub outcome: Outcome,
    /// The first violated property; empty if there is none.
    pub property: String,
    /// The violation or the step with another result; empty if the outcome is [`Outcome::Same`].
    pub detail: String,
    messages: Vec<NamedMessage>,
}

impl Trial {
    /// Classifies the record of a run, whose lines are [renumbered](Variant::renumber), or the reason why it has none.
    #[must_use]
    pub fn of(variant: Variant, record: Result<&Record, &str>) -> Self {
        let steps = record.ok().and_then(|record| record.steps.as_ref());
        let violation = record.ok().and_then(|record| record.violations.first());
        let missed =
            steps.and_then(|steps| steps.steps().find(|step| step.line == 0 && step.status != StepStatus::Passed));
        let (outcome, mut detail) = match (record, violation, missed.or(steps.and_then(StepResults::failed_step))) {
            (Err(reason), ..) => (Outcome::Inconclusive, reason.to_owned()),
            (Ok(record), Some(first), _) => {
                let outcome =
                    if record.result == RunResult::Violated { Outcome::Violated } else { Outcome::Inconclusive };
                (outcome, format!("{}: {}", first.property, first.what))
            }
            (_, _, Some(step)) if step.line == 0 => (Outcome::Missed, step.actual.clone()),
            (_, _, Some(step)) => {
                (Outcome::Different, format!("line {}, {}; actual: {}", step.line, step.text, step.actual))
            }
            (_, _, None) => (Outcome::Same, String::new()),
        };
        if outcome == Outcome::Different {
            let omitted = record.iter().flat_map(|record| record.counts.keys());
            detail.extend(omitted.filter(|name| name.starts_with(OMITTED_PREFIX)).map(|name| format!("; {name}")));
        }
        let property = violation.map(|first| first.property.clone()).unwrap_or_default();
        let messages = steps.map(|steps| steps.named_messages.clone()).unwrap_or_default();
        Self { variant, outcome, property, detail, messages }
    }
}

/// Why a request is left out by default.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Omission {
    /// It belongs to the steps before the first case.
    SetUp,
    /// It is a lookup or an SMS.
    Auxiliary,
    /// Its step has already sent several such requests.
    Poll,
}

impl Omission {
    /// All reasons.
    pub const ALL: [Self; 3] = [Self::SetUp, Self::Auxiliary, Self::Poll];

    /// Returns what is left out, in the plural.
    #[must_use]
    pub const fn noun(self) -> &'static str {
        match self {
            Self::SetUp => "requests of the set-up",
            Self::Auxiliary => "lookups and SMS",
            Self::Poll => "repeated polls",
        }
    }
}

/// The runs of one scenario.
#[derive(Debug, Clone)]
pub struct Exploration {
    /// The results of the steps without added faults.
    pub baseline: StepResults,
    /// Whether no request is left out.
    pub is_exhaustive: bool,
    /// The runs with one fault, in the order of their requests.
    pub singles: Vec<Trial>,
    /// The runs with two faults.
    pub pairs: Vec<Trial>,
    /// The number of pairs that could have been run.
    pub possible_pairs: usize,
    /// The real time of all runs, in ms.
    pub real_ms: u64,
}

impl Exploration {
    /// Creates an exploration without runs.
    #[must_use]
    pub const fn new(baseline: StepResults, is_exhaustive: bool) -> Self {
        Self { baseline, is_exhaustive, singles: Vec::new(), pairs: Vec::new(), possible_pairs: 0, real_ms: 0 }
    }

    /// Returns the position of each request among `messages`, with the reason if it is left out.
    fn classify(&self, messages: &[NamedMessage]) -> Vec<(usize, Option<Omission>)> {
        let cases = self.baseline.cases.iter().filter(|case| case.kind != CaseKind::SetUp);
        let first_line = cases.flat_map(|case| &case.steps).map(|step| step.line).next().unwrap_or(0);
        let omission = |index: usize, message: &NamedMessage| {
            let is_equal = |other: &&NamedMessage| (other.name, other.line) == (message.name, message.line);
            // A `together` block has several requests.
            let is_of_step = |other: &&NamedMessage| other.line == message.line && other.name == REQUEST;
            let repeats_max = REPEATS_MAX * messages.iter().filter(is_of_step).count().max(1);
            if self.is_exhaustive {
                None
            } else if message.line < first_line {
                Some(Omission::SetUp)
            } else if message.name.kind.is_auxiliary() {
                Some(Omission::Auxiliary)
            } else {
                (messages[..index].iter().filter(is_equal).count() >= repeats_max).then_some(Omission::Poll)
            }
        };
        let requests = messages.iter().enumerate().filter(|(_, message)| !message.name.is_response);
        requests.map(|(index, message)| (index, omission(index, message))).collect()
    }

    fn explored(&self, messages: &[NamedMessage]) -> impl Iterator<Item = usize> + use<> {
        self.classify(messages).into_iter().filter_map(|(index, omission)| omission.is_none().then_some(index))
    }

    /// Returns the positions of the requests that get faults, among the messages of the baseline.
    #[must_use]
    pub fn requests(&self) -> Vec<usize> {
        self.explored(&self.baseline.named_messages).collect()
    }

    /// Returns the number of requests that are left out for `reason`.
    #[must_use]
    pub fn omitted(&self, reason: Omission) -> usize {
        self.classify(&self.baseline.named_messages).iter().filter(|(_, omission)| *omission == Some(reason)).count()
    }

    /// Returns the number of explored requests and responses that get no fault, because a step already hits them.
    fn already_hit(&self) -> usize {
        let requests = self.requests();
        let messages = self.baseline.named_messages.iter();
        messages.filter(|message| message.is_hit && requests.contains(&message.request)).count()
    }

    /// Returns the variants with one fault.
    #[must_use]
    pub fn single_variants(&self) -> Vec<Variant> {
        Variant::default().extended(&self.baseline.named_messages, self.requests())
    }

    /// Returns the variants with a second fault at a later request of a run with one. Those at a kind of request that
    /// only the recovery from the first fault sends come first; `seed` shuffles the order otherwise.
    #[must_use]
    pub fn pair_variants(&self, seed: u64) -> Vec<Variant> {
        let usual: BTreeSet<MessageName> = self.baseline.named_messages.iter().map(|message| message.name).collect();
        let mut ranked = Vec::new();
        for first in self.singles.iter().filter(|trial| matches!(trial.outcome, Outcome::Same | Outcome::Different)) {
            let later = self.explored(&first.messages).filter(|request| *request > first.variant.added[0].request);
            for pair in first.variant.extended(&first.messages, later) {
                let is_usual = usual.contains(&first.messages[pair.added[1].request].name);
                ranked.push(((is_usual, xxh3_64_with_seed(pair.describe().as_bytes(), seed)), pair));
            }
        }
        ranked.sort_by_key(|(rank, _)| *rank);
        ranked.into_iter().map(|(_, pair)| pair).collect()
    }

    /// Returns all runs with faults.
    pub fn trials(&self) -> impl Iterator<Item = &Trial> {
        self.singles.iter().chain(&self.pairs)
    }

    /// Returns the number of runs with this outcome.
    #[must_use]
    pub fn count(&self, outcome: Outcome) -> usize {
        self.trials().filter(|trial| trial.outcome == outcome).count()
    }

    /// Returns the runs whose outcome is not [`Outcome::Same`], violations first.
    #[must_use]
    pub fn findings(&self) -> Vec<&Trial> {
        let mut findings: Vec<&Trial> = self.trials().filter(|trial| trial.outcome != Outcome::Same).collect();
        findings.sort_by_key(|trial| trial.outcome != Outcome::Violated);
        findings
    }

    /// Returns the run with `fault` alone at request number `request`.
    #[must_use]
    pub fn single(&self, request: usize, fault: MessageFault) -> Option<&Trial> {
        self.singles
            .iter()
            .find(|trial| (trial.variant.added[0].request, trial.variant.added[0].fault) == (request, fault))
    }
}

/// Returns what `explorations` have not covered, one sentence each.
#[must_use]
pub fn not_covered(explorations: &[Exploration]) -> Vec<String> {
    let sum = |count: &dyn Fn(&Exploration) -> usize| explorations.iter().map(count).sum::<usize>();
    let omitted = Omission::ALL.map(|reason| (sum(&|one| one.omitted(reason)), reason.noun()));
    let omitted: Vec<String> =
        omitted.iter().filter(|(count, _)| *count > 0).map(|(count, noun)| format!("{count} {noun}")).collect();
    let unrun = sum(&|one| one.single_variants().len() - one.singles.len());
    let possible = sum(&|one| one.possible_pairs);
    let pairs = possible - sum(&|one| one.pairs.len());
    let missed = sum(&|one| one.count(Outcome::Missed));
    let different = sum(&|one| one.count(Outcome::Different));
    let hit = sum(&Exploration::already_hit);
    let sentences = [
        (omitted.len(), format!("{}; --all includes them", omitted.join(", "))),
        (hit, format!("other faults at the messages that a step already hits ({hit})")),
        (unrun, format!("{unrun} single faults, and the pairs, after the first violation")),
        (pairs, format!("{pairs} of {possible} pairs of faults; --pairs sets the budget")),
        (missed, format!("{missed} faults that had no effect")),
        (different, format!("the steps after the different result, in {different} runs")),
        (1, "three or more faults, other seeds, disks, replication and background messages".to_owned()),
    ];
    sentences.into_iter().filter(|(count, _)| *count > 0).map(|(_, sentence)| sentence).collect()
}

/// Returns the overall result of `explorations`. It is inconclusive if no fault has hit.
#[must_use]
pub fn result_of(explorations: &[Exploration]) -> RunResult {
    let has = |outcome| explorations.iter().any(|one| one.count(outcome) > 0);
    if has(Outcome::Violated) {
        RunResult::Violated
    } else if has(Outcome::Inconclusive) || !(has(Outcome::Same) || has(Outcome::Different)) {
        RunResult::Inconclusive
    } else {
        RunResult::Passed
    }
}
