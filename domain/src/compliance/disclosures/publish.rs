//! Publication of a new version of the service agreement (compliance 6.2).

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::base::refusal::Refusal;
use crate::base::time::BusinessDay;
use crate::compliance::disclosures::{AgreementText, ServiceAgreement, VERSIONS_MAX, notices};
use crate::staff::Permission;
use crate::staff::case::{Case, StaffCommand};
use crate::state::State;
use crate::state::outcome::Outcome;

/// Command that announces the next version. It withdraws a version that is announced and not active yet.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PublishServiceAgreement {
    /// The whole text.
    pub text: AgreementText,
    /// A summary of the changes.
    pub changes: AgreementText,
    /// The first day; `None` for the earliest day after the approval.
    pub first_day: Option<BusinessDay>,
}

impl StaffCommand for PublishServiceAgreement {
    fn case(&self, state: &State) -> Case {
        // A request that is older than an announcement must not withdraw it unnoticed.
        let current = state.announced_agreement().unwrap_or_else(|| state.active_agreement());
        let before = json!({ "sha256": hex::encode(current.sha256) });
        let latest = state.service_agreements().last().map(|row| row.version);
        Case::new(Permission::ServiceAgreementPublish, "service-agreement").before(before).undoes(latest).after(json!({
            "sha256": hex::encode(self.text.sha256()),
            "effective_on": self.first_day.map(|day| day.to_string()),
            "changes_zh": self.changes.zh,
            "changes_en": self.changes.en,
            "text_zh": self.text.zh,
            "text_en": self.text.en,
        }))
    }
}

/// Publishes the version, and starts to tell every subscriber.
///
/// # Errors
/// [`Refusal::AgreementNoticeTooShort`], then [`Refusal::TooManyAgreementVersions`].
pub(crate) fn publish(state: &mut State, command: &PublishServiceAgreement) -> Result<Outcome, Refusal> {
    let earliest = state.earliest_agreement_day();
    let first_day = command.first_day.unwrap_or(earliest);
    if first_day < earliest {
        return Err(Refusal::AgreementNoticeTooShort);
    }
    let version = state.service_agreements().last().map_or(1, |row| row.version) + 1;
    if version > VERSIONS_MAX {
        return Err(Refusal::TooManyAgreementVersions);
    }

    if let Some(announced) = state.announced_agreement().map(|row| row.version)
        && let Some(row) = state.compliance.disclosures.published.get_mut(&announced)
    {
        Arc::make_mut(row).is_withdrawn = true;
    }
    let row = ServiceAgreement {
        version,
        sha256: command.text.sha256(),
        text: command.text.clone(),
        changes: command.changes.clone(),
        announcement: Some((state.now, first_day)),
        is_withdrawn: false,
    };
    state.entry.digest.feed(&row);
    state.compliance.disclosures.published.insert(version, Arc::new(row));
    notices::start(state, first_day);
    Ok(Outcome::Done)
}
