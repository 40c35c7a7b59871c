//! Queries that distinguish the current owner of a number from its former owners.

use crate::accounts::lines::{FormerOwner, NumberHistory};
use crate::base::ids::{AccountId, CustomerCode, IssuedId, Msisdn};
use crate::base::time::LogTime;
use crate::state::State;

impl State {
    /// Returns the former owners of a number, oldest first.
    #[must_use]
    pub fn former_owners(&self, msisdn: Msisdn) -> &[FormerOwner] {
        self.accounts.lines.get(&msisdn).map(|line| line.former_owners.as_slice()).unwrap_or_default()
    }

    /// Returns the log time from which a number's records belong to its current owner; zero if it has had no other.
    #[must_use]
    pub fn owned_since(&self, msisdn: Msisdn) -> LogTime {
        self.former_owners(msisdn).last().map_or(LogTime(0), |owner| owner.until.plus_ms(1))
    }

    /// Returns the former owner to whom an account belongs, or `None` if it is a current subscriber's or unknown.
    #[must_use]
    pub fn former_owner_of(&self, account: AccountId) -> Option<&FormerOwner> {
        let line = self.accounts.lines.get(&self.account(account)?.msisdn)?;
        // An account that came from another number may be older than the accounts of the owners before its arrival.
        let arrival = line.moved_accounts.iter().rfind(|(moved, _)| *moved == account);
        let earlier = arrival.map_or(0, |(_, owners)| *owners as usize);
        line.former_owners.iter().skip(earlier).find(|owner| account <= owner.last_account)
    }

    /// Returns the customer code of an account's owner, who may have left the account's number.
    #[must_use]
    pub fn customer_of(&self, account: AccountId) -> Option<CustomerCode> {
        match self.former_owner_of(account) {
            // The wallet follows its owner to a new number, where the code may change.
            Some(owner) if owner.wallet != account => self.customer_of(owner.wallet),
            Some(owner) => Some(owner.customer),
            None => Some(self.subscriber(self.account(account)?.msisdn)?.customer_code),
        }
    }

    /// Returns the former owner who had the number when `id` was issued, or `None` if the current owner had it.
    #[must_use]
    pub fn former_owner_at(&self, msisdn: Msisdn, id: impl IssuedId) -> Option<&FormerOwner> {
        self.former_owners(msisdn).iter().find(|owner| id.issued_at() <= owner.until)
    }

    /// Returns the current and the earlier numbers of a number's current owner.
    #[must_use]
    pub fn number_history(&self, msisdn: Msisdn) -> NumberHistory {
        let earlier = self.accounts.lines.get(&msisdn).map(|line| line.earlier_numbers.clone()).unwrap_or_default();
        NumberHistory { msisdn, since: self.owned_since(msisdn), earlier }
    }

    /// Returns the current number of the subscriber who had `msisdn` when `id` was issued, or `None` if that
    /// subscriber's line has ended.
    #[must_use]
    pub fn current_number(&self, msisdn: Msisdn, id: impl IssuedId) -> Option<Msisdn> {
        let Some(owner) = self.former_owner_at(msisdn, id) else { return Some(msisdn) };
        let mut wallet = owner.wallet;
        // The owner may have replaced the wallet, and changed the number again.
        while let Some(owner) = self.former_owner_of(wallet) {
            if owner.wallet == wallet {
                return None;
            }
            wallet = owner.wallet;
        }
        Some(self.account(wallet)?.msisdn)
    }

    /// Returns the version of a number's payment password or, if it has none, of its next one. It never decreases.
    #[must_use]
    pub fn password_version(&self, msisdn: Msisdn) -> u32 {
        match self.subscriber(msisdn) {
            Some(subscriber) => subscriber.credential.version,
            None => self.accounts.lines.get(&msisdn).map_or(0, |line| line.password_version) + 1,
        }
    }

    /// Returns the number that a subscriber had when the current password was set, which its tag covers.
    #[must_use]
    pub fn password_number(&self, msisdn: Msisdn) -> Msisdn {
        match self.accounts.lines.get(&msisdn).and_then(|line| line.moved_password) {
            Some((salt, number)) if self.subscriber(msisdn).is_some_and(|row| row.credential.verifier.salt == salt) => {
                number
            }
            _ => msisdn,
        }
    }

    /// Returns the log time of a number's last change of SIM, owner or number.
    #[must_use]
    pub fn line_changed_at(&self, msisdn: Msisdn) -> Option<LogTime> {
        self.accounts.lines.get(&msisdn)?.changed_at
    }

    /// Returns the log time at which a number's line last ended, or changed its owner or number.
    #[must_use]
    pub fn owner_changed_at(&self, msisdn: Msisdn) -> Option<LogTime> {
        self.accounts.lines.get(&msisdn)?.owner_changed_at
    }

    /// Returns the end of the cooling-off period after a number's last change of owner, if it lasts and the policy has
    /// one. A new subscriber is restricted until then, as after a password reset.
    #[must_use]
    pub fn cooling_off_until(&self, msisdn: Msisdn) -> Option<LogTime> {
        let changed_at = self.owner_changed_at(msisdn)?;
        let until = changed_at.plus_ms(self.support.policy.reset_restriction_ms);
        (self.compliance.policy.step_up.cooling_off_after_owner_change && self.now < until).then_some(until)
    }

    /// Returns `true` if the SIM was replaced so recently that an SMS from it cannot authorize a payment.
    #[must_use]
    pub fn has_new_sim(&self, msisdn: Msisdn) -> bool {
        self.accounts.lines.get(&msisdn).is_some_and(|line| self.now < line.sim_is_new_until)
    }
}
