//! Alarms (告警, source §11): the registry of their causes, and acknowledgements. Each node raises and clears alarms by
//! itself, so only the acknowledgements are replicated.

pub(crate) mod acknowledge;
mod registry;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

pub use self::registry::{AlarmCode, AlarmRule, Severity};
use crate::base::time::LogTime;

/// The newest acknowledgement of each alarm, by cause and object.
pub(crate) type Acknowledgements = BTreeMap<(AlarmCode, String), Acknowledgement>;

/// A condition that needs attention, as observed at one time.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Alarm {
    /// The cause.
    pub code: AlarmCode,
    /// The affected object, such as `replica:3`. It identifies the alarm together with `code`, so it has no figures that
    /// change.
    pub object: String,
    /// The description, with current figures.
    pub about: String,
    /// The severity.
    pub severity: Severity,
    /// Time at which the condition began, if that is known; otherwise the time of the observation.
    pub since: LogTime,
}

impl Alarm {
    /// Creates an alarm with the severity of its rule.
    #[must_use]
    pub const fn new(code: AlarmCode, object: String, about: String, since: LogTime) -> Self {
        Self { code, object, about, severity: code.rule().severity, since }
    }
}

/// A statement that someone is dealing with an alarm.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Acknowledgement {
    /// Log time of the acknowledgement.
    pub at: LogTime,
    /// The user or token that made it.
    pub by: String,
    /// The alarm's severity at that time.
    pub severity: Severity,
    /// What is being done.
    pub note: String,
}
