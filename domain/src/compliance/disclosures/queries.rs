//! Queries about the service agreement and its acceptances.

use std::collections::BTreeMap;

use crate::base::ids::{AccountId, Msisdn};
use crate::base::time::BusinessDay;
use crate::compliance::disclosures::{Acceptance, AgreementStatus, BUILT_IN, ServiceAgreement};
use crate::state::State;

impl State {
    /// Returns all versions of the service agreement, oldest first.
    pub fn service_agreements(&self) -> impl Iterator<Item = &ServiceAgreement> {
        let built_in: &ServiceAgreement = &BUILT_IN;
        std::iter::once(built_in).chain(self.compliance.disclosures.published.iter().map(|(_, row)| &**row))
    }

    /// Returns a version of the service agreement.
    #[must_use]
    pub fn service_agreement(&self, version: u16) -> Option<&ServiceAgreement> {
        self.service_agreements().find(|row| row.version == version)
    }

    /// Returns the version that is active.
    #[must_use]
    pub fn active_agreement(&self) -> &ServiceAgreement {
        let today = self.now.business_day();
        self.service_agreements().filter(|row| row.has_begun(today)).last().unwrap_or(&*BUILT_IN)
    }

    /// Returns the version that is announced and not active yet. Only the newest version can be that.
    #[must_use]
    pub fn announced_agreement(&self) -> Option<&ServiceAgreement> {
        self.service_agreements().last().filter(|row| !row.has_begun(self.now.business_day()))
    }

    /// Returns the status of a version.
    #[must_use]
    pub fn agreement_status(&self, agreement: &ServiceAgreement) -> AgreementStatus {
        if agreement.is_withdrawn {
            AgreementStatus::Withdrawn
        } else if !agreement.has_begun(self.now.business_day()) {
            AgreementStatus::Announced
        } else if agreement.version == self.active_agreement().version {
            AgreementStatus::Active
        } else {
            AgreementStatus::Superseded
        }
    }

    /// Returns the earliest first day of a version that is published today.
    #[must_use]
    pub fn earliest_agreement_day(&self) -> BusinessDay {
        let notice_days = u32::from(self.compliance.policy.disclosures.agreement_notice_days);
        BusinessDay(self.now.business_day().next().0 + notice_days)
    }

    /// Returns `true` while some subscribers still have to get the SMS about the newest version.
    #[must_use]
    pub fn is_announcing_agreement(&self) -> bool {
        self.compliance.disclosures.notices.is_some()
    }

    /// Returns the versions that were accepted for an account, oldest first.
    pub fn acceptances_for(&self, account: AccountId) -> impl Iterator<Item = (u16, Acceptance)> {
        let rows = self.compliance.disclosures.acceptances.iter_from((account, 0));
        let at_opening = self
            .account(account)
            .and_then(|row| Some((row.accepted_agreement?, Acceptance { at: row.opened_at, at_opening: true })));
        let in_sessions =
            rows.take_while(move |((of, _), _)| *of == account).map(|((_, version), row)| (*version, *row));
        at_opening.into_iter().chain(in_sessions)
    }

    /// Returns the first acceptance of each version for the newest accounts of a number's current owner.
    #[must_use]
    pub fn acceptances_of(&self, msisdn: Msisdn) -> BTreeMap<u16, Acceptance> {
        let accounts = self.subscriber(msisdn).map_or([None; 3], |subscriber| subscriber.accounts);
        let mut first = BTreeMap::<u16, Acceptance>::new();
        for (version, row) in accounts.into_iter().flatten().flat_map(|account| self.acceptances_for(account)) {
            if first.get(&version).is_none_or(|known| row.at < known.at) {
                first.insert(version, row);
            }
        }
        first
    }

    /// Returns the version that a subscriber is asked to accept: the active one, and then the announced one.
    #[must_use]
    pub fn agreement_to_accept(&self, msisdn: Msisdn) -> Option<&ServiceAgreement> {
        self.subscriber(msisdn)?;
        let accepted = self.acceptances_of(msisdn);
        let mut offered = std::iter::once(self.active_agreement()).chain(self.announced_agreement());
        offered.find(|row| !accepted.contains_key(&row.version))
    }
}
