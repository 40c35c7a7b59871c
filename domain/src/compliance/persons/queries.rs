//! Read functions for persons.

use crate::accounts::{Attempt, Tier, attempts};
use crate::base::ids::{CustomerCode, Msisdn};
use crate::base::money::Money;
use crate::base::time::BusinessDay;
use crate::compliance::persons::PersonHead;
use crate::compliance::persons::{Person, PersonKey, Spending, SpendingLimit};
use crate::state::State;

impl State {
    /// Returns the person with this key, unless the person was erased.
    #[must_use]
    pub fn person(&self, key: PersonKey) -> Option<Person> {
        self.person_with_code(self.compliance.persons.codes.get(&key)?)
    }

    /// Returns the person with this customer code; `None` for the code of an unverified subscriber.
    #[must_use]
    pub fn person_with_code(&self, code: CustomerCode) -> Option<Person> {
        self.compliance.persons.by_code.get(&code)
    }

    /// Returns the key of the person with this customer code.
    #[must_use]
    pub fn person_by_code(&self, code: CustomerCode) -> Option<PersonKey> {
        Some(person_head(self, code)?.key)
    }

    /// Returns the key of the person for whom a number is verified.
    #[must_use]
    pub fn person_of(&self, msisdn: Msisdn) -> Option<PersonKey> {
        self.person_by_code(self.subscriber(msisdn)?.customer_code)
    }

    /// Returns a person's numbers in this province; at most 20.
    #[must_use]
    pub fn numbers_of(&self, key: PersonKey) -> Vec<Msisdn> {
        self.person(key).map(|person| person.numbers).unwrap_or_default()
    }

    /// Returns the number of unverified subscribers, including those whose accounts are all closed.
    #[must_use]
    pub const fn unverified_subscribers(&self) -> u64 {
        self.compliance.persons.unverified
    }

    /// Returns the number of verified persons who have a phone number, indexed by [`Tier`].
    #[must_use]
    pub const fn persons_by_tier(&self) -> [u64; 3] {
        self.compliance.persons.by_tier
    }

    /// Returns the spending limit of a customer with this tier, or `None` if the policy has no such limits.
    #[must_use]
    pub fn spending_limit(&self, code: CustomerCode, tier: Tier, today: BusinessDay) -> Option<SpendingLimit> {
        let policy = &self.compliance.policy.persons.spending;
        if !policy.enabled {
            return None;
        }
        let is_yearly = tier != Tier::Anonymous;
        let used = |row: Spending| if is_yearly { row.of_year(Spending::year_of(today)) } else { row.of_lowest_tier() };
        Some(SpendingLimit {
            limit: [policy.anonymous_total, policy.basic_yearly, policy.full_yearly][tier as usize],
            used: self.compliance.persons.spending.get(&code).map_or(Money::ZERO, used),
            is_yearly,
        })
    }

    /// Returns the number of online checks that may still fail for a number on `day`; zero if its checks are locked.
    #[must_use]
    pub fn verifications_left(&self, msisdn: Msisdn, day: BusinessDay) -> u8 {
        if attempts::used(self, day, msisdn, Attempt::VerificationPassed) >= attempts::VERIFICATIONS_MAX {
            return 0;
        }
        let failures = attempts::used(self, day, msisdn, Attempt::VerificationFailed);
        self.compliance.policy.persons.failures_max.saturating_sub(failures)
    }
}

/// Returns the fields of a person that every payment reads, without decoding the others.
pub(crate) fn person_head(state: &State, code: CustomerCode) -> Option<PersonHead> {
    state.compliance.persons.by_code.get_prefix(&code)
}
