//! Acceptance of the service agreement, at the opening of an account or in a session (compliance 6.2).

use serde::{Deserialize, Serialize};

use crate::base::ids::{AccountId, Msisdn};
use crate::base::refusal::Refusal;
use crate::compliance::disclosures::{Acceptance, AgreementStatus, ServiceAgreement};
use crate::state::State;
use crate::state::outcome::Outcome;

/// Command that records a subscriber's acceptance of a version. Runs in the home province.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AcceptServiceAgreement {
    /// The subscriber's number.
    pub msisdn: Msisdn,
    /// The version that the subscriber has read.
    pub version: u16,
    /// The digest of the text that the subscriber has read.
    pub sha256: [u8; 32],
}

/// Records the acceptance for each of the subscriber's newest accounts. A repetition keeps the first time.
///
/// # Errors
/// In this order: [`Refusal::AccountNotFound`]; [`Refusal::ServiceAgreementNotFound`];
/// [`Refusal::ServiceAgreementChanged`] if the digest differs, or the version is neither active nor announced.
pub(crate) fn accept(state: &mut State, command: &AcceptServiceAgreement) -> Result<Outcome, Refusal> {
    let accounts = state.subscriber(command.msisdn).ok_or(Refusal::AccountNotFound)?.accounts;
    let agreement = state.service_agreement(command.version).ok_or(Refusal::ServiceAgreementNotFound)?;
    let is_offered = matches!(state.agreement_status(agreement), AgreementStatus::Active | AgreementStatus::Announced);
    if !is_offered || agreement.sha256 != command.sha256 {
        return Err(Refusal::ServiceAgreementChanged);
    }
    let row = Acceptance { at: state.now, at_opening: false };
    for account in accounts.into_iter().flatten() {
        state.entry.digest.feed(&(account, command.version, command.sha256));
        if state.known_account(account).accepted_agreement != Some(command.version) {
            state.compliance.disclosures.acceptances.get_or_insert_with((account, command.version), || row);
        }
    }
    Ok(Outcome::Done)
}

/// Records that the owner of a new account has accepted the active version.
pub(crate) fn on_account_opened(state: &mut State, account: AccountId) {
    let &ServiceAgreement { version, sha256, .. } = state.active_agreement();
    state.entry.digest.feed(&(account, version, sha256));
    state.accounts.update(account, |row| row.accepted_agreement = Some(version));
}
