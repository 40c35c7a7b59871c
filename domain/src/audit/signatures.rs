//! Non-repudiation of debits: the serving province's signature is journaled in the log entry of the payment.

use serde::{Deserialize, Serialize};

use crate::audit::SignedDebit;
use crate::base::ids::{IssuedId, ProvinceId};
use crate::state::State;
use crate::state::journal::JournalBody;
use crate::state::outcome::Outcome;

/// The serving province's signature of a payment request, already verified by the listener.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DebitEvidence {
    /// The request.
    pub debit: SignedDebit,
    /// The certificate chain of the signing key, unless the state already has it.
    pub certificates: Option<String>,
}

/// Runs the command and, if it creates the payment, journals the request's signature.
pub(crate) fn with_evidence(
    state: &mut State,
    evidence: &DebitEvidence,
    run: impl FnOnce(&mut State) -> Outcome,
) -> Outcome {
    let is_new =
        state.payment(evidence.debit.payment).is_none() && state.confirmation(evidence.debit.payment).is_none();
    let outcome = run(state);
    if is_new && !matches!(outcome, Outcome::Refused(_)) {
        state.entry.record(None, JournalBody::DebitSigned(Box::new(evidence.debit.clone())));
        if let Some((province, certificates)) = evidence.debit.payment.province().zip(evidence.certificates.clone()) {
            state.entry.digest.feed(&certificates);
            state.audit.signers.insert((province, evidence.debit.signature.key), certificates);
        }
    }
    outcome
}

impl State {
    /// Returns the certificate chain of a key with which `province` signed a debit.
    #[must_use]
    pub fn signer(&self, province: ProvinceId, key: [u8; 32]) -> Option<&str> {
        self.audit.signers.get(&(province, key)).map(String::as_str)
    }
}
