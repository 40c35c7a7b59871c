//! A province's copies of national products, updated from the change feed.

use crate::base::refusal::Refusal;
use crate::products::national_products::{
    CHANGES_PER_IMPORT_MAX, Copies, ImportNationalProducts, NationalProduct, NationalSp, ProductChange,
};
use crate::state::State;
use crate::state::outcome::Outcome;

impl Copies {
    fn apply(&mut self, change: &ProductChange) {
        match change {
            ProductChange::Sp(sp) => {
                self.sps.insert(sp.id, sp.clone());
            }
            ProductChange::OnSale(product) => {
                self.products.insert(product.id, product.clone());
            }
            ProductChange::Gone(product) => {
                self.products.remove(product);
            }
        }
    }

    /// Returns the products on sale, excluding those of suspended SPs.
    fn on_sale(&self) -> impl Iterator<Item = (&NationalProduct, &NationalSp)> {
        self.products.iter().filter_map(|(_, product)| {
            let sp = self.sps.get(&product.terms.sp).filter(|sp| !sp.suspended)?;
            Some((product, sp))
        })
    }
}

impl State {
    /// Returns the number of the last change imported here, or 0 if there is none.
    #[must_use]
    pub fn national_products_upto(&self) -> u64 {
        self.national_products.copies.upto
    }

    /// Returns the copies of national products that are on sale, by id, each with its SP.
    pub fn national_products(&self) -> impl Iterator<Item = (&NationalProduct, &NationalSp)> {
        self.national_products.copies.on_sale()
    }

    /// Returns what [`State::national_products`] would return after importing `changes`, without importing them.
    #[must_use]
    pub fn national_products_with(&self, changes: &[ProductChange]) -> Vec<(NationalProduct, NationalSp)> {
        let mut copies = self.national_products.copies.clone();
        changes.iter().for_each(|change| copies.apply(change));
        copies.on_sale().map(|(product, sp)| (product.clone(), sp.clone())).collect()
    }
}

/// Imports changes of national products. Importing a change again has no effect, so a new leader need not know how far
/// its predecessor got.
///
/// # Errors
/// In this order: [`Refusal::WrongPlatformForScope`] at the national platform; [`Refusal::ProductChangesOutOfOrder`] if the
/// changes leave a gap or are too many.
pub(crate) fn import_national_products(
    state: &mut State,
    command: &ImportNationalProducts,
) -> Result<Outcome, Refusal> {
    if state.province.is_national() {
        return Err(Refusal::WrongPlatformForScope);
    }
    let known = state.national_products.copies.upto;
    let in_order = if command.reset { command.after == 0 } else { command.after <= known };
    if !in_order || command.upto < command.after || command.changes.len() > CHANGES_PER_IMPORT_MAX {
        return Err(Refusal::ProductChangesOutOfOrder);
    }
    if !command.reset && command.upto <= known {
        return Ok(Outcome::Done);
    }

    // All checks have passed; nothing below may fail.
    state.entry.digest.feed(command);
    let copies = &mut state.national_products.copies;
    if command.reset {
        *copies = Copies::default();
    }
    command.changes.iter().for_each(|change| copies.apply(change));
    copies.upto = command.upto;
    Ok(Outcome::Done)
}
