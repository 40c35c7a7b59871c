//! The payment password. Failures are counted per subscriber and day; reaching the limit locks it until the next day
//! (`docs/SPEC.md` §2).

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
        let subscriber = self.subscribers.get_mut(&msisdn).expect("every account has a subscriber");
        if now < subscriber.locked_until {
            return Err(Refusal::PasswordLocked(subscriber.locked_until));
        }
        if check_result.verifier_version != subscriber.version {
            return Err(Refusal::PasswordChanged);
        }
        if check_result.matches {
            return Ok(());
        }
        subscriber.failures.retain(|at| day_of(*at) == day_of(now));
        subscriber.failures.push(now);
        if subscriber.failures.len() >= usize::from(self.policy.password_failures_max) {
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
        let newest = self.subscribers.get(&msisdn).and_then(|subscriber| subscriber.accounts.last());
        self.check_password(msisdn, *newest.ok_or(Refusal::AccountNotFound)?, check_result).map(|()| Outcome::Done)
    }

    /// Checks the password and returns the owner of the account.
    pub(super) fn owner(&mut self, account: AccountId, check_result: PasswordCheck) -> Result<Msisdn, Refusal> {
        let msisdn = self.wallets.get(&account).ok_or(Refusal::AccountNotFound)?.msisdn;
        self.check_password(msisdn, account, check_result)?;
        Ok(msisdn)
    }
}
