//! Alarms as the API presents them.

use mpss_domain::alarms::Severity;
use mpss_values::{ProvinceId, Timestamp};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The alarms of a province.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = Alarms)]
pub struct AlarmsResponse {
    /// The province.
    pub province: ProvinceId,
    /// The responding replica.
    pub reported_by: u64,
    /// Replicas that did not respond. Their alarms are as they last reported them.
    pub silent_nodes: Vec<u64>,
    /// The configured destinations of notifications: `snmp`, `webhook`.
    pub targets: Vec<String>,
    /// Raised alarms, most severe first; then those cleared in the last 24 hours, newest first.
    pub alarms: Vec<AlarmInfo>,
}

/// The state of an alarm.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum AlarmState {
    /// Raised, and not acknowledged.
    Open,
    /// Raised, and someone is dealing with it.
    Acknowledged,
    /// Its condition has ended.
    Cleared,
}

/// An alarm, identified by its name and object.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = Alarm)]
pub struct AlarmInfo {
    /// The cause.
    #[schema(example = "replica_down")]
    pub name: String,
    /// The affected object.
    #[schema(example = "replica:3")]
    pub object: String,
    /// The severity.
    #[schema(value_type = mpss_values::Severity)]
    pub severity: Severity,
    /// The state.
    pub state: AlarmState,
    /// Title in English.
    pub title: String,
    /// Title in Chinese.
    pub title_zh: String,
    /// Details in English, which may change while the alarm is raised.
    pub description: String,
    /// Time at which the condition last began.
    pub since: Timestamp,
    /// Time at which the alarm was cleared; null while it is raised.
    pub cleared_at: Option<Timestamp>,
    /// Number of times that it was raised, without a pause of 24 hours.
    pub count: u32,
    /// Whether it was raised three times in ten minutes. It is then cleared only after ten quiet minutes.
    pub flapping: bool,
    /// The replicas that report it.
    pub nodes: Vec<u64>,
    /// Link to the runbook.
    pub runbook_url: String,
    /// The destinations that have been notified of its state.
    pub sent_to: Vec<String>,
    /// The acknowledgement; null if there is none.
    pub acknowledgement: Option<AlarmAcknowledgement>,
}

/// A statement that someone is dealing with an alarm.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct AlarmAcknowledgement {
    /// The user or token that made it.
    pub by: String,
    /// Time at which it was made.
    pub at: Timestamp,
    /// What is being done.
    pub note: String,
}

/// A request to acknowledge an alarm.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = AcknowledgeAlarm)]
pub struct AcknowledgeAlarmRequest {
    /// The alarm's name.
    #[schema(example = "replica_down")]
    pub name: String,
    /// The alarm's object.
    #[schema(example = "replica:3")]
    pub object: String,
    /// What is being done.
    #[schema(max_length = 200, example = "replacing the disk")]
    pub note: String,
}

/// A test alarm that is about to be raised.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = TestAlarm)]
pub struct TestAlarmResponse {
    /// The object of the alarm `test`.
    pub object: String,
}
