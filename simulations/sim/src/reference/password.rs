//! The payment password. Failures are counted per subscriber and day; reaching the limit locks it until the next day
//! (source §12.1).

use mpss_domain::command::CountReplay;
use mpss_domain::{AccountId, Msisdn, Outcome, PasswordCheck, Refusal, SmsContent};

use super::Reference;
use super::days::{day_of, next_day};

impl Reference {
    /// Checks, in order: the lock, even for a correct password; the password version, without counting a failure; the
    /// password. A lock is recorded on `account`.
    pub(super) fn check_password(
        &mut self,
        msisdn: Msisdn,
        account: AccountId,
        check_result: PasswordCheck,
    ) -> Result<(), Refusal> {
        let now = self.now;
        self.check_unlocked(msisdn, check_result.by_owner)?;
        let subscriber = self.subscribers.get_mut(&msisdn).expect("every account has a subscriber");
        if check_result.verifier_version != subscriber.version {
            return Err(Refusal::PasswordChanged);
        }
        if check_result.matches {
            return Ok(());
        }
        subscriber.failures.retain(|at| day_of(*at) == day_of(now));
        subscriber.failures.push(now);
        subscriber.owner_failures.retain(|at| day_of(*at) == day_of(now));
        subscriber.owner_failures.extend(check_result.by_owner.then_some(now));
        if subscriber.failures.len().max(subscriber.owner_failures.len())
            >= usize::from(self.policy.password_failures_max)
        {
            subscriber.failures.clear();
            let until = next_day(now);
            subscriber.locked_until = until;
            self.locked(account, until);
            self.send_sms(msisdn, SmsContent::PasswordLocked { until });
        }
        Err(Refusal::WrongPassword)
    }

    /// Checks the password for a session. A lock is recorded on the subscriber's newest account.
    pub(super) fn sign_in(&mut self, msisdn: Msisdn, check_result: PasswordCheck) -> Result<Outcome, Refusal> {
        self.check_at_home(msisdn)?;
        self.check_password_of(msisdn, check_result).map(|()| Outcome::Done)
    }

    /// A repeated request with another password is a wrong password. A lock refuses the same password too.
    pub(super) fn count_replay(
        &mut self,
        &CountReplay { msisdn, matches, by_owner }: &CountReplay,
    ) -> Result<Outcome, Refusal> {
        if matches {
            return self.check_unlocked(msisdn, by_owner).map(|()| Outcome::Done);
        }
        let verifier_version = self.subscribers.get(&msisdn).map_or(0, |subscriber| subscriber.version);
        self.check_password_of(msisdn, PasswordCheck { verifier_version, matches, by_owner }).map(|()| Outcome::Done)
    }

    /// Checks the password of any number. Without a subscriber every password is wrong, and the number locks too.
    pub(super) fn check_password_of(&mut self, msisdn: Msisdn, check_result: PasswordCheck) -> Result<(), Refusal> {
        if let Some(&newest) = self.subscribers.get(&msisdn).and_then(|subscriber| subscriber.accounts.last()) {
            return self.check_password(msisdn, newest, check_result);
        }
        self.check_unlocked(msisdn, false)?;
        self.guesses.entry(msisdn).or_default().push(self.now);
        if self.check_unlocked(msisdn, false).is_err() {
            self.send_sms_to_number(msisdn, SmsContent::PasswordLocked { until: next_day(self.now) });
        }
        Err(Refusal::WrongPassword)
    }

    /// Checks that wrong passwords have not locked a number today. Only the owner can lock out the owner.
    pub(super) fn check_unlocked(&self, msisdn: Msisdn, by_owner: bool) -> Result<(), Refusal> {
        let today = self.guesses.get(&msisdn).into_iter().flatten().filter(|at| day_of(**at) == day_of(self.now));
        let is_locked = match self.subscribers.get(&msisdn) {
            Some(subscriber)
                if by_owner && subscriber.owner_failures.len() < usize::from(self.policy.password_failures_max) =>
            {
                false
            }
            Some(subscriber) => self.now < subscriber.locked_until,
            None => !by_owner && today.count() >= usize::from(self.policy.password_failures_max),
        };
        if is_locked { Err(Refusal::PasswordLocked(next_day(self.now))) } else { Ok(()) }
    }

    /// Checks the password and returns the owner of the account.
    pub(super) fn owner(&mut self, account: AccountId, check_result: PasswordCheck) -> Result<Msisdn, Refusal> {
        let msisdn = self.wallets.get(&account).ok_or(Refusal::AccountNotFound)?.msisdn;
        self.check_password(msisdn, account, check_result)?;
        Ok(msisdn)
    }
}
