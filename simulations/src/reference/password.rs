//! The payment password. Failures are counted per subscriber and day; reaching the limit locks it until the next day
//! (product §2).

use mpss_domain::{AccountId, Msisdn, Outcome, PasswordVerdict, Refusal, SmsText};

use super::Reference;
use super::days::{day_of, next_day};

impl Reference {
    /// Checks, in order: the lock, even for a correct password; the password version, without counting a failure; the
    /// password. A lock is recorded on `account`.
    pub(super) fn check_password(
        &mut self,
        msisdn: Msisdn,
        account: AccountId,
        verdict: PasswordVerdict,
    ) -> Result<(), Refusal> {
        let now = self.now;
        let person = self.people.get_mut(&msisdn).expect("who has an account is a subscriber");
        if now < person.locked_until {
            return Err(Refusal::PasswordLocked(person.locked_until));
        }
        if verdict.verifier_version != person.version {
            return Err(Refusal::PasswordChanged);
        }
        if verdict.matches {
            return Ok(());
        }
        person.wrong.retain(|at| day_of(*at) == day_of(now));
        person.wrong.push(now);
        if person.wrong.len() >= usize::from(self.policy.password_failures_max) {
            person.wrong.clear();
            let until = next_day(now);
            person.locked_until = until;
            self.locked(account, until);
            self.text(msisdn, SmsText::PasswordLocked { until });
        }
        Err(Refusal::WrongPassword)
    }

    /// Checks the password for a session. A lock is recorded on the subscriber's newest account.
    pub(super) fn sign_in(&mut self, msisdn: Msisdn, verdict: PasswordVerdict) -> Result<Outcome, Refusal> {
        self.check_at_home(msisdn)?;
        let newest = self.people.get(&msisdn).and_then(|person| person.accounts.last());
        self.check_password(msisdn, *newest.ok_or(Refusal::AccountNotFound)?, verdict).map(|()| Outcome::Done)
    }

    /// Checks the password and returns the owner of the account.
    pub(super) fn owner(&mut self, account: AccountId, verdict: PasswordVerdict) -> Result<Msisdn, Refusal> {
        let msisdn = self.wallets.get(&account).ok_or(Refusal::AccountNotFound)?.msisdn;
        self.check_password(msisdn, account, verdict)?;
        Ok(msisdn)
    }
}
