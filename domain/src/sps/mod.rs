//! Service providers (SPs, 商户): admission, signing keys and event streams.

pub mod admission;
pub(crate) mod admit;
pub mod events;
pub mod keys;

use serde::{Deserialize, Serialize};

use crate::base::ids::SpId;
use crate::base::table::Table;
use crate::base::time::LogTime;

/// Service providers and their keys, events and applications.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct SpRows {
    pub(crate) by_id: Table<SpId, Sp, 32>,
    /// The SPs that a risk case has suspended, until they are resumed.
    pub(crate) suspended_for_risk: Table<SpId, (), 64>,
    pub(crate) keys: keys::SpKeys,
    pub(crate) events: events::SpEvents,
    pub(crate) admissions: admission::Admissions,
}

/// A service provider.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sp {
    /// SP id; issued by the province that admitted it.
    pub id: SpId,
    /// The SP's name, as subscribers see it.
    pub name: String,
    /// The SP's webhook URL (HTTP).
    pub webhook_url: String,
    /// Whether the operator has suspended the SP.
    pub suspended: bool,
    /// Log time of the admission.
    pub admitted_at: LogTime,
}
