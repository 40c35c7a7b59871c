//! The payment password. Failures are counted per subscriber and day; reaching the limit locks it until the next day
//! (source §12.1).

use mpss_domain::command::{CheckPassword, CountReplay};
use mpss_domain::state::journal::AccountChange;
use mpss_domain::{AccountId, Msisdn, Outcome, PasswordCheck, Refusal, SmsContent};

use super::days::next_day;
use super::memory::Attempt;
use super::step::{Step, require};

impl Step<'_> {
    /// Checks, in order: the lock, even for a correct password; the password version, without counting a failure; the
    /// password; the phone of a new number. A lock is recorded on `account`.
    pub(super) fn check_password(
        &mut self,
        msisdn: Msisdn,
        account: AccountId,
        check: PasswordCheck,
    ) -> Result<(), Refusal> {
        self.check_unlocked(msisdn, check.by_owner)?;
        let today = self.today;
        let until = next_day(self.now);
        let failures_max = self.before.policy().password_failures_max;
        let credential = &mut self.subscriber_mut(msisdn).credential;
        require(check.verifier_version == credential.version, Refusal::PasswordChanged)?;
        if check.matches {
            require(check.by_owner || !credential.has_unproven_number, Refusal::PhoneNotProven)?;
            credential.has_unproven_number = false;
            return Ok(());
        }
        if credential.failures_day != today {
            credential.failures_day = today;
            credential.failures = 0;
            credential.owner_failures = 0;
        }
        credential.failures += 1;
        credential.owner_failures += u8::from(check.by_owner);
        if credential.failures.max(credential.owner_failures) >= failures_max {
            credential.failures = 0;
            credential.locked_until = until;
            self.account_changed(account, AccountChange::PasswordLocked { until });
            self.send_sms(msisdn, SmsContent::PasswordLocked { until });
        }
        Err(Refusal::WrongPassword)
    }

    pub(super) fn sign_in(&mut self, request: &CheckPassword) -> Result<Outcome, Refusal> {
        self.check_at_home(request.msisdn)?;
        self.check_password_of(request.msisdn, request.password_check).map(|()| Outcome::Done)
    }

    /// A repeated request with another password is a wrong password. A lock refuses the same password too.
    pub(super) fn count_replay(
        &mut self,
        &CountReplay { msisdn, matches, by_owner }: &CountReplay,
    ) -> Result<Outcome, Refusal> {
        if matches {
            return self.check_unlocked(msisdn, by_owner).map(|()| Outcome::Done);
        }
        let verifier_version = self.subscriber(msisdn).map_or(0, |subscriber| subscriber.credential.version);
        self.check_password_of(msisdn, PasswordCheck { verifier_version, matches, by_owner }).map(|()| Outcome::Done)
    }

    /// Checks the password of any number, and records a lock on its newest account. Without a subscriber every password
    /// is wrong, and the number locks too.
    pub(super) fn check_password_of(&mut self, msisdn: Msisdn, check: PasswordCheck) -> Result<(), Refusal> {
        if let Some(newest) = self.subscriber(msisdn).and_then(|row| row.accounts.into_iter().flatten().max()) {
            return self.check_password(msisdn, newest, check);
        }
        self.check_unlocked(msisdn, false)?;
        *self.attempts(msisdn, Attempt::Guess) += 1;
        if self.has_guessed_too_often(msisdn) && !self.memory.has_gaps {
            self.send_sms(msisdn, SmsContent::PasswordLocked { until: next_day(self.now) });
        }
        Err(Refusal::WrongPassword)
    }

    /// Checks that wrong passwords have not locked a number. Only the owner can lock out the owner.
    pub(super) fn check_unlocked(&mut self, msisdn: Msisdn, by_owner: bool) -> Result<(), Refusal> {
        let Some(subscriber) = self.subscriber(msisdn) else {
            if by_owner {
                return Ok(());
            }
            let locked = Refusal::PasswordLocked(next_day(self.now));
            let is_unlocked = !self.has_guessed_too_often(msisdn);
            self.require_remembered(is_unlocked, locked)?;
            // Commands outside the model count guesses too.
            return self.follow_refusal(|found| found == locked);
        };
        let credential = subscriber.credential;
        let is_exempt = by_owner && credential.owner_failures < self.before.policy().password_failures_max;
        require(is_exempt || credential.locked_until <= self.now, Refusal::PasswordLocked(credential.locked_until))
    }

    fn has_guessed_too_often(&mut self, msisdn: Msisdn) -> bool {
        *self.attempts(msisdn, Attempt::Guess) >= usize::from(self.before.policy().password_failures_max)
    }

    /// Returns today's count of a number's attempts.
    pub(super) fn attempts(&mut self, msisdn: Msisdn, kind: Attempt) -> &mut usize {
        self.memory.attempts.entry((self.today, msisdn, kind)).or_default()
    }

    /// Checks the password and returns the owner of the account.
    pub(super) fn owner(&mut self, account: AccountId, check: PasswordCheck) -> Result<Msisdn, Refusal> {
        let row = self.account(account).filter(|_| self.before.former_owner_of(account).is_none());
        let msisdn = row.ok_or(Refusal::AccountNotFound)?.msisdn;
        self.check_password(msisdn, account, check).map(|()| msisdn)
    }
}
