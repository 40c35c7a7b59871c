//! The result of a run. All times are in ms on the monotonic clock of the [test bed](crate::TestBed::clock).

use mpss_domain::ProvinceId;
use serde::{Deserialize, Serialize};

use crate::interception::MessageName;

/// The result of a script.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RunResult {
    /// The number of the flow, such as `6.3.3`, or the name of the scenario.
    pub name: String,
    /// The title.
    pub title: Title,
    /// The cases, in order. Steps before the first `case` line form a case of the kind [`CaseKind::SetUp`].
    pub cases: Vec<CaseResult>,
    /// The faults during the run.
    pub faults: Vec<FaultPeriod>,
    /// The messages that a step can name, in the order in which they were sent.
    #[serde(default)]
    pub named_messages: Vec<NamedMessage>,
    /// An error outside any step, such as a test bed that did not start.
    pub error: Option<String>,
    /// What the check of the ledgers after the steps has found wrong.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ledger_violation: Option<String>,
}

impl RunResult {
    /// Returns all steps, in order.
    pub fn steps(&self) -> impl Iterator<Item = &StepResult> {
        self.cases.iter().flat_map(|case| &case.steps)
    }

    /// Returns the step that failed. The steps after it are skipped.
    #[must_use]
    pub fn failed_step(&self) -> Option<&StepResult> {
        self.steps().find(|step| step.status == StepStatus::Failed)
    }

    /// Returns `true` if nothing failed and no step was skipped.
    #[must_use]
    pub fn has_passed(&self) -> bool {
        !self.has_failed() && self.count(StepStatus::Skipped) == 0
    }

    /// Returns `true` if a step or the check of the ledgers failed, or there is an error.
    #[must_use]
    pub fn has_failed(&self) -> bool {
        self.error.is_some() || self.ledger_violation.is_some() || self.failed_step().is_some()
    }

    /// Returns the number of steps with this status.
    #[must_use]
    pub fn count(&self, status: StepStatus) -> usize {
        self.steps().filter(|step| step.status == status).count()
    }
}

/// A title in both languages.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Title {
    /// In English.
    pub en: String,
    /// In Chinese.
    pub zh: String,
}

/// The purpose of a case.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum CaseKind {
    /// The steps before the first `case` line; all steps of a script without cases.
    #[default]
    SetUp,
    /// The flow succeeds.
    Normal,
    /// The flow meets a failure and must handle it.
    Failure,
}

/// The result of a case.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CaseResult {
    /// The purpose.
    pub kind: CaseKind,
    /// The title.
    pub title: Title,
    /// The steps.
    pub steps: Vec<StepResult>,
    /// The messages that were sent between the start of this case and the start of the next.
    pub messages: Vec<Message>,
    /// The ledger postings for the subscribers, orders, awards and prize pools of the script.
    pub postings: Vec<Posting>,
    /// The CDRs of the script's subscribers.
    pub cdrs: Vec<CdrSummary>,
}

/// The outcome of a step.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum StepStatus {
    /// The result was as expected.
    Passed,
    /// The result was not as expected.
    Failed,
    /// The step was not performed, because the state that it prepares existed.
    Given,
    /// The step was not performed, because the test bed cannot perform it or an earlier step failed.
    #[default]
    Skipped,
}

/// The result of a step.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StepResult {
    /// The number of its line in the file, from 1.
    pub line: usize,
    /// The line, without its comment.
    pub text: String,
    /// The comment above or after it; may be empty.
    pub comment: String,
    /// The start time; 0 if it was skipped.
    pub start_ms: u64,
    /// The duration.
    pub duration_ms: u64,
    /// The outcome.
    pub status: StepStatus,
    /// The expected result, such as `refused insufficient_funds` or `balance=15.00`; empty if the step has none.
    pub expected: String,
    /// The actual result, such as `accepted, status paying`, or the reason why the step was not performed; may be empty.
    pub actual: String,
}

/// The start of the reason for skipping a step that depends on a skipped one. The line and its reason follow.
pub(crate) const DEPENDS_ON: &str = "depends on line ";

impl StepResult {
    /// Returns the reason why this step, or the one that it depends on, cannot be performed.
    #[must_use]
    pub fn skip_cause(&self) -> Option<&str> {
        let inherited = self.actual.strip_prefix(DEPENDS_ON).and_then(|rest| rest.split_once(": "));
        let cause = inherited.map_or(self.actual.as_str(), |(_, cause)| cause);
        (self.status == StepStatus::Skipped && !cause.is_empty()).then_some(cause)
    }
}

impl std::fmt::Display for StepResult {
    /// Formats the line with its expected and its actual result.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "line {}: {}", self.line, self.text)?;
        if !self.expected.is_empty() {
            write!(f, "\n    expected: {}", self.expected)?;
        }
        write!(f, "\n    actual:   {}", self.actual)
    }
}

/// A sender or receiver of messages.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Party {
    /// A subscriber's app or handset.
    #[default]
    Subscriber,
    /// A staff user or a cash agent.
    Staff,
    /// The voice gateway.
    VoiceGateway,
    /// An MPSS node.
    Node {
        /// The code of its province; `00` for the national platform.
        province: String,
        /// Its number within the province, from 1; 0 if it is not known.
        replica: u64,
    },
    /// The UPP.
    Upp,
    /// The ISMP.
    Ismp,
    /// A bank.
    Bank,
    /// The recharge platform.
    RechargePlatform,
    /// The SMSC.
    Smsc,
    /// The ISAG.
    Isag,
    /// An SP.
    Sp,
}

impl Party {
    /// Returns any node of `province`.
    #[must_use]
    pub fn province(province: ProvinceId) -> Self {
        Self::Node { province: province.to_string(), replica: 0 }
    }
}

/// A request or a response that a step can name.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NamedMessage {
    /// The name.
    pub name: MessageName,
    /// The sender of the request, also if this is the response.
    pub from: Party,
    /// The receiver of the request.
    pub to: Party,
    /// The send time.
    pub sent_ms: u64,
    /// The position of the request in [`RunResult::named_messages`].
    pub request: usize,
    /// The line of the last request, `together` or `close-day` that had started; 0 before the first.
    pub line: usize,
    /// `true` if a step has held, dropped or duplicated it.
    pub is_hit: bool,
}

/// A request or a response between two parties.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Message {
    /// The send time.
    pub sent_ms: u64,
    /// The arrival time; `None` if the message was lost.
    pub arrived_ms: Option<u64>,
    /// The sender.
    pub from: Party,
    /// The receiver.
    pub to: Party,
    /// A summary, such as `POST /v1/orders` or `201 delivering`.
    pub text: String,
    /// `true` for a response.
    pub is_response: bool,
}

/// The period of a fault.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FaultPeriod {
    /// The start time.
    pub from_ms: u64,
    /// The end time; `None` if the fault has not ended.
    pub to_ms: Option<u64>,
    /// The kind and the target, such as `crash 44-2`.
    pub text: String,
}

/// A balanced set of ledger postings in one province.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Posting {
    /// The code of the province.
    pub province: String,
    /// The business reason, such as `purchase`, `clearing` or `reversal`.
    pub reason: String,
    /// The script's name of the order, award, subscriber or SP.
    pub subject: String,
    /// The ledger accounts with amounts in fen: positive debits, negative credits. They have the names of the trial
    /// balance, with the script's name of an SP in place of its id.
    pub lines: Vec<(String, i64)>,
}

/// The main fields of a CDR.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CdrSummary {
    /// The code of the province that wrote it.
    pub province: String,
    /// The sequence number within that province.
    pub number: u64,
    /// The two-digit type code.
    pub code: String,
    /// The type, such as `charge` or `reversal`.
    pub kind: String,
    /// The subscriber's number.
    pub msisdn: String,
    /// The kind of the subscriber's account.
    pub account: String,
    /// The amount, in fen.
    pub amount_fen: i64,
    /// The code of the province that accepted the order or request.
    pub serving: String,
    /// The script's name of the order, award or subscriber.
    pub subject: String,
}
