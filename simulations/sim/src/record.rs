//! The record of a run: one JSON-serializable value with all the data for reports, explanations and comparisons. Times
//! are in ms of virtual time since the start of the run, unless stated otherwise.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// Version of the JSON format. Incremented when the meaning of a field changes.
pub const FORMAT: u32 = 1;

/// The result and history of one run.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Record {
    /// Version of the JSON format ([`FORMAT`]).
    pub format: u32,
    /// Version of the binary.
    pub version: String,
    /// Name of the scenario.
    pub scenario: String,
    /// Seed of the run.
    pub seed: u64,
    /// Command line that reproduces the run.
    pub command: String,
    /// Hash of all trace events, as 32 hexadecimal digits.
    pub trace: String,
    /// Number of events in the hash.
    pub events: u64,
    /// Simulated wall-clock time at the start of the run, in ms since the Unix epoch.
    pub began_at_ms: i64,
    /// Duration of the run in virtual time.
    pub virtual_ms: u64,
    /// Start time of the workload.
    pub workload_start_ms: u64,
    /// Time at which all faults were healed.
    pub healed_ms: u64,
    /// Duration of the run in real time, in ms.
    pub real_ms: u64,
    /// The provinces, the national platform first.
    pub provinces: Vec<Province>,
    /// Overall result of the run.
    pub result: RunResult,
    /// Property violations; empty if the run passed.
    pub violations: Vec<Violation>,
    /// Results of the scenario's steps; `None` if it has no steps.
    #[serde(default)]
    pub steps: Option<mpss_steps::RunResult>,
    /// All client operations, in order of completion.
    pub operations: Vec<Operation>,
    /// Workload turns that were run, as `number:turn` (such as `13300046201:7`), sorted.
    #[serde(default)]
    pub turns: Vec<String>,
    /// All injected faults, in order of start time.
    pub faults: Vec<FaultSpan>,
    /// Leadership history of each province.
    pub leaders: Vec<Leadership>,
    /// Message traces of selected orders; [`OrderStory::reason`] gives the reason for each selection.
    pub stories: Vec<OrderStory>,
    /// Event counters by name: crashes, lost messages, leader changes, reversals, …
    pub counts: BTreeMap<String, u64>,
    /// Number of times this run reached each coverage item that a sweep must reach.
    pub coverage: BTreeMap<String, u64>,
    /// Human-readable event log.
    pub lines: Vec<Line>,
}

/// A province and its machines.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Province {
    /// Province code, such as `44`.
    pub code: String,
    /// English name, such as `Guangdong`.
    pub name: String,
    /// Chinese name, such as `广东`.
    pub name_zh: String,
    /// Machine names, such as `44-1`.
    pub machines: Vec<String>,
}

/// Overall result of a run.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RunResult {
    /// All properties held.
    #[default]
    Passed,
    /// At least one property was violated.
    Violated,
    /// The run itself failed, or did not reach the required coverage.
    Inconclusive,
}

/// A violation of a property.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Violation {
    /// Name of the property, such as `clearing nets to zero`.
    pub property: String,
    /// Source of the property, such as `source §6.3.3`.
    pub clause: String,
    /// Description of the violation.
    pub what: String,
    /// Time of detection.
    pub at_ms: u64,
    /// Related event log lines, oldest first.
    pub context: Vec<Line>,
}

/// One client operation, including all its attempts.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Operation {
    /// Time of the first attempt.
    pub at_ms: u64,
    /// Duration until the response arrived or the client gave up.
    pub took_ms: u64,
    /// The client: a subscriber's number, or `operator`.
    pub client: String,
    /// Kind of operation: `local`, `roaming`, `national`, `transfer`, `top_up`, `limits`, `password`, `freeze`, `unfreeze`,
    /// `reversal`, `refund`, `balance`, `statement`, `bad_input`, …
    pub flow: String,
    /// Province to which the request was sent.
    pub province: String,
    /// Outcome: `done`, `refused` or `unknown`.
    pub result: RequestOutcome,
    /// Error code, if the request was refused.
    pub code: String,
    /// Number of attempts.
    pub attempts: u32,
    /// Id of the related order; empty if there is none.
    pub order: String,
}

/// Outcome of a request.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RequestOutcome {
    /// The client received a success response.
    Done,
    /// The client received a refusal.
    Refused,
    /// The client received no definite response.
    #[default]
    Unknown,
}

/// An injected fault and its period.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FaultSpan {
    /// Kind of fault, such as `crash` or `cut`.
    pub kind: String,
    /// Target of the fault: a machine, a province, a link (`44-1 → 44-2`) or an external system.
    pub target: String,
    /// Human-readable details.
    pub detail: String,
    /// Start time of the fault.
    pub from_ms: u64,
    /// End time of the fault; equal to `from_ms` for an instantaneous fault.
    pub to_ms: u64,
}

/// One period of leadership.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Leadership {
    /// Province code.
    pub province: String,
    /// Name of the leader's machine; empty if the province had no leader.
    pub machine: String,
    /// Raft term.
    pub term: u64,
    /// Start of the period.
    pub from_ms: u64,
}

/// The messages and state changes of one order across provinces.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct OrderStory {
    /// Order id.
    pub order: String,
    /// Scope of the order: `local`, `roaming` or `national`.
    pub flow: String,
    /// Final status of the order.
    pub status: String,
    /// Reason for selecting this order, such as `the slowest roaming purchase`.
    pub reason: String,
    /// Messages about the order.
    pub hops: Vec<Hop>,
    /// State changes of the order and its payment, from all provinces.
    pub steps: Vec<Step>,
}

/// A message between two parties.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hop {
    /// Send time.
    pub at_ms: u64,
    /// Arrival time; `None` if the message was lost.
    pub arrived_ms: Option<u64>,
    /// Sender: `clients`, a machine such as `44-1`, `SP accepts-44` or `SMSC`.
    pub from: String,
    /// Receiver, named like the sender.
    pub to: String,
    /// Summary of the message, such as `POST /v1/orders` or `201 delivering`.
    pub what: String,
}

/// An event that a province recorded for an order.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Step {
    /// Log time.
    pub at_ms: u64,
    /// Province code.
    pub province: String,
    /// Index of the log entry.
    pub index: u64,
    /// The event, such as `paid`.
    pub what: String,
}

/// One line of the event log.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Line {
    /// Time of the event.
    pub at_ms: u64,
    /// Description of the event.
    pub what: String,
}
