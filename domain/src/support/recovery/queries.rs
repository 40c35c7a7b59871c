//! Queries for account recovery.

use crate::accounts::password::Credential;
use crate::accounts::{AccountKind, Attempt, attempts};
use crate::base::ids::{Msisdn, StaffName};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::base::time::LogTime;
use crate::state::State;
use crate::support::recovery::{IdentityProof, LossReport, RecoveryStatus, rows};

impl State {
    /// Returns a number's loss report, unless it was lifted.
    #[must_use]
    pub fn loss_report(&self, msisdn: Msisdn) -> Option<&LossReport> {
        rows::get(self, msisdn)?.loss.as_deref()
    }

    /// Returns the identity check of a subscriber that `agent` has made, if it is valid at `now`.
    #[must_use]
    pub fn identity_proof(&self, msisdn: Msisdn, agent: StaffName, now: LogTime) -> Option<&IdentityProof> {
        rows::get(self, msisdn)?.proof.as_deref().filter(|proof| proof.by == agent && now < proof.until)
    }

    /// Returns the amount that a subscriber can still spend while payments are restricted, in fen.
    #[must_use]
    pub fn allowance_after_reset(&self, credential: &Credential) -> Money {
        (self.support.policy.reset_payment_max - credential.spent_while_restricted).max(Money::ZERO)
    }

    /// Returns the refusal that a payment of `amount` (fen) gets at `now` because of a recent reset or unlock.
    #[must_use]
    pub fn recovery_restriction(
        &self,
        msisdn: Msisdn,
        kind: AccountKind,
        amount: Money,
        now: LogTime,
    ) -> Option<Refusal> {
        self.restriction_of(&self.subscriber(msisdn)?.credential, kind, amount, now)
    }

    /// Like [`Self::recovery_restriction`], without a lookup.
    #[must_use]
    pub fn restriction_of(
        &self,
        credential: &Credential,
        kind: AccountKind,
        amount: Money,
        now: LogTime,
    ) -> Option<Refusal> {
        if now >= credential.restricted_until {
            None
        } else if kind == AccountKind::Bank {
            Some(Refusal::RestrictedAfterReset)
        } else {
            (amount > self.allowance_after_reset(credential)).then_some(Refusal::LimitAfterResetExceeded)
        }
    }

    /// Returns the end of the period in which a password is reset only in person, if `now` is within one.
    #[must_use]
    pub fn in_person_until(&self, msisdn: Msisdn, now: LogTime) -> Option<LogTime> {
        let period_ms = self.support.policy.reset_after_line_change_ms;
        let after_change = self.line_changed_at(msisdn).map(|at| at.plus_ms(period_ms));
        after_change.filter(|until| now < *until)
    }

    /// Returns the state of a subscriber's recovery at `now`, or `None` if the number has no subscriber.
    #[must_use]
    pub fn recovery_status(&self, msisdn: Msisdn, now: LogTime) -> Option<RecoveryStatus> {
        let (credential, row) = (&self.subscriber(msisdn)?.credential, rows::get(self, msisdn));
        let if_later = |until: LogTime| (now < until).then_some(until);
        let code = row.and_then(|row| row.approved_code).filter(|code| code.version == credential.version);
        let identity_failures = attempts::used(self, now.business_day(), msisdn, Attempt::IdentityByPhone);
        Some(RecoveryStatus {
            loss: self.loss_report(msisdn).cloned(),
            restricted_until: if_later(credential.restricted_until),
            password_locked_until: if_later(credential.locked_until),
            in_person_until: self.in_person_until(msisdn, now),
            has_id_document: self.person_of(msisdn).is_some(),
            id_document_valid_from: row.and_then(|row| if_later(row.id_document_valid_from)),
            identity_failures,
            identity_checks_locked: identity_failures >= self.support.policy.identity_failures_max,
            proof: row.and_then(|row| row.proof.as_deref()).filter(|proof| now < proof.until).cloned(),
            code_valid_until: code.and_then(|code| if_later(code.until)),
        })
    }
}
