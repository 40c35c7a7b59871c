//! A province's copy of the national products (source §5.5): a list of changes, which is replayed for every
//! query.

use std::collections::BTreeMap;

use mpss_domain::products::national_products::{ImportNationalProducts, NationalProduct, ProductChange};
use mpss_domain::{Outcome, ProvinceId, Refusal, State};

use super::{NationalProducts, Reference};

/// Maximum number of changes in one command.
const AT_ONCE: usize = 500;

impl Reference {
    pub(super) fn import_national_products(&mut self, take: &ImportNationalProducts) -> Result<Outcome, Refusal> {
        if self.province == ProvinceId::NATIONAL {
            return Err(Refusal::WrongPlatformForScope);
        }
        let begins_where_it_may = if take.reset { take.after == 0 } else { take.after <= self.national.upto };
        if !begins_where_it_may || take.upto < take.after || take.changes.len() > AT_ONCE {
            return Err(Refusal::ProductChangesOutOfOrder);
        }
        if take.reset {
            self.national = NationalProducts::default();
        } else if take.upto <= self.national.upto {
            return Ok(Outcome::Done);
        }
        self.national.changes.extend(take.changes.iter().cloned());
        self.national.upto = take.upto;
        Ok(Outcome::Done)
    }

    /// Returns the products whose SP is known and not suspended.
    fn national_products(&self) -> Vec<&NationalProduct> {
        let (mut sps, mut item) = (BTreeMap::new(), BTreeMap::new());
        for change in &self.national.changes {
            match change {
                ProductChange::Sp(sp) => {
                    sps.insert(sp.id, !sp.suspended);
                }
                ProductChange::OnSale(product) => {
                    item.insert(product.id, Some(product));
                }
                ProductChange::Gone(id) => {
                    item.insert(*id, None);
                }
            }
        }
        let sells = |product: &&NationalProduct| sps.get(&product.terms.sp).copied().unwrap_or_default();
        item.into_values().flatten().filter(sells).collect()
    }

    pub(super) fn compare_national(&self, state: &State, out: &mut Vec<String>) {
        let found: Vec<_> = state.national_products().map(|(product, _)| product).collect();
        if self.national.upto != state.national_products_upto() || self.national_products() != found {
            let (expected, upto) = (self.national_products().len(), self.national.upto);
            out.push(format!(
                "national products: expected {expected} as of {upto}, found {} as of {}",
                found.len(),
                state.national_products_upto()
            ));
        }
    }
}
