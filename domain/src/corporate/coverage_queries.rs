//! Queries about members and corporate products.

use crate::base::billed_number::{BilledNumber, ProductNumber};
use crate::base::ids::{CorporateId, IssuedId, Msisdn, PayerId};
use crate::base::month::Month;
use crate::base::refusal::Refusal;
use crate::corporate::coverages::{CorporateProduct, Coverage, EndedCoverage, Invitation};
use crate::number_plan::home_check;
use crate::state::State;

impl State {
    /// Returns the current coverage of a number.
    #[must_use]
    pub fn coverage(&self, number: BilledNumber) -> Option<&Coverage> {
        self.corporate.coverages.current.get(&number).map(|row| &row.coverage)
    }

    /// Returns the current coverage of a number, if it is by one of this customer's payer accounts.
    #[must_use]
    pub fn coverage_by(&self, customer: CorporateId, number: BilledNumber) -> Option<&Coverage> {
        self.corporate.coverages.current.get(&number).filter(|row| row.customer == customer).map(|row| &row.coverage)
    }

    /// Returns the coverage that applies to a number's bill for `period`.
    #[must_use]
    pub fn coverage_in(&self, number: BilledNumber, period: Month) -> Option<&Coverage> {
        // The coverages that a new number plan ends are removed page by page, so some may remain for a moment.
        if matches!(number, BilledNumber::Mobile(msisdn) if home_check::check_home_is_here(self, msisdn).is_err()) {
            return None;
        }
        let current = self.coverage(number).filter(|coverage| coverage.since <= period);
        current.or_else(|| self.corporate.coverages.earlier.get(&(period, number)))
    }

    /// Returns a customer's invitation of a number, unless it has expired.
    #[must_use]
    pub fn coverage_invitation(&self, customer: CorporateId, msisdn: Msisdn) -> Option<&Invitation> {
        self.corporate.coverages.invitations.get(&(msisdn, customer)).filter(|row| self.now < row.expires_at)
    }

    /// Returns the invitations of a number that have not expired, each with its customer.
    pub fn coverage_invitations(&self, msisdn: Msisdn) -> impl Iterator<Item = (CorporateId, &Invitation)> {
        let rows = self.corporate.coverages.invitations.iter_from((msisdn, CorporateId::from_bits(0)));
        let own = rows.take_while(move |(key, _)| key.0 == msisdn);
        own.filter(move |(_, row)| self.now < row.expires_at).map(|(key, row)| (key.1, row))
    }

    /// Checks that no company pays for a number.
    ///
    /// # Errors
    /// [`Refusal::CoveredByCorporate`].
    pub fn check_not_covered(&self, number: BilledNumber) -> Result<(), Refusal> {
        if self.coverage(number).is_some() { Err(Refusal::CoveredByCorporate) } else { Ok(()) }
    }

    /// Returns the number of members and corporate products that a payer account covers.
    #[must_use]
    pub fn covered_count(&self, payer: PayerId) -> u32 {
        self.corporate.coverages.counts.get(&payer).copied().unwrap_or(0)
    }

    /// Returns the members of a payer account whose number is above `after`, ascending.
    pub fn members_of(&self, payer: PayerId, after: Option<Msisdn>) -> impl Iterator<Item = Msisdn> {
        let first = BilledNumber::Mobile(after.unwrap_or(Msisdn::PLACEHOLDER));
        let members =
            self.corporate.coverages.by_payer.iter_from((payer, first)).map_while(move |(key, ())| match *key {
                (of, BilledNumber::Mobile(msisdn)) if of == payer => Some(msisdn),
                _ => None,
            });
        members.filter(move |msisdn| Some(*msisdn) != after)
    }

    /// Returns a customer's members and invited numbers from position `from` on, in the order in which they were added:
    /// the position, the number and the payer account.
    pub fn corporate_members(&self, customer: CorporateId, from: u64) -> impl Iterator<Item = (u64, Msisdn, PayerId)> {
        let rows = self.corporate.coverages.members.iter_from((customer, from));
        rows.take_while(move |(key, _)| key.0 == customer).map(|(key, member)| (key.1, member.0, member.1))
    }

    /// Returns a customer's ended coverages from position `from` back, newest first, each with its position.
    pub fn ended_coverages(&self, customer: CorporateId, from: u64) -> impl Iterator<Item = (u64, &EndedCoverage)> {
        let rows = self.corporate.coverages.ended.iter_from((customer, !from));
        rows.take_while(move |(key, _)| key.0 == customer).map(|(key, ended)| (!key.1, ended))
    }

    /// Returns a product of this customer.
    ///
    /// # Errors
    /// [`Refusal::CorporateProductNotFound`], also for another customer's product.
    pub fn corporate_product(
        &self,
        customer: CorporateId,
        number: ProductNumber,
    ) -> Result<&CorporateProduct, Refusal> {
        let product = self.corporate.coverages.products.get(&number);
        product.filter(|product| product.customer == customer).ok_or(Refusal::CorporateProductNotFound)
    }

    /// Returns a customer's products from the number `from` on, ascending.
    pub fn corporate_products(
        &self,
        customer: CorporateId,
        from: ProductNumber,
    ) -> impl Iterator<Item = &CorporateProduct> {
        let rows = &self.corporate.coverages;
        let keys = rows.products_by_customer.iter_from((customer, from)).take_while(move |(key, ())| key.0 == customer);
        keys.filter_map(move |(key, ())| rows.products.get(&key.1))
    }

    /// Returns `true` if the phone bill of this number pays for a corporate product.
    #[must_use]
    pub fn pays_for_product(&self, msisdn: Msisdn) -> bool {
        let mut products = self.corporate.coverages.products_by_handset.iter_from((msisdn, ProductNumber::MIN));
        products.next().is_some_and(|(key, ())| key.0 == msisdn)
    }
}
