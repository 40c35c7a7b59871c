//! Evidence of who asked for a debit: the serving province's signature goes to the journal, in the entry of the payment.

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
    /// The certificates of its key, unless the state has them.
    pub certificates: Option<String>,
}

/// Runs the command, and keeps the signature of the request that made the payment.
pub(crate) fn keep(state: &mut State, ask: &DebitEvidence, run: impl FnOnce(&mut State) -> Outcome) -> Outcome {
    let is_new = state.payment(ask.debit.payment).is_none() && state.confirmation(ask.debit.payment).is_none();
    let outcome = run(state);
    if is_new && !matches!(outcome, Outcome::Refused(_)) {
        state.entry.record(None, JournalBody::DebitSigned(Box::new(ask.debit.clone())));
        if let Some((province, certificates)) = ask.debit.payment.province().zip(ask.certificates.clone()) {
            state.entry.digest.feed(&certificates);
            state.audit.signers.insert((province, ask.debit.signature.key), certificates);
        }
    }
    outcome
}

impl State {
    /// The certificates of a key with which `province` has signed a debit.
    #[must_use]
    pub fn signer(&self, province: ProvinceId, key: [u8; 32]) -> Option<&str> {
        self.audit.signers.get(&(province, key)).map(String::as_str)
    }
}
