//! Change feed of national products, numbered and served by the national platform.

use crate::base::ids::{ProductId, SpId};
use crate::products::ProductStatus;
use crate::products::national_products::{ChangeSubject, NationalProduct, NationalSp, ProductChange};
use crate::state::State;

impl State {
    /// Returns the number of the latest change; 0 before the first change, and always in a province.
    #[must_use]
    pub fn last_product_change(&self) -> u64 {
        self.national_products.changes.last
    }

    /// Returns `true` if a restore has skipped this change number. A province that has it must reload all products.
    #[must_use]
    pub fn is_product_change_skipped(&self, number: u64) -> bool {
        self.restore.product_changes.contains(number)
    }

    /// Returns up to `max` changes after number `after`, and the number of the last one (`after` if there are none).
    #[must_use]
    pub fn product_changes_after(&self, after: u64, max: usize) -> (Vec<ProductChange>, u64) {
        let changes = &self.national_products.changes;
        let mut upto = after;
        let rows = changes.by_number.iter_from(after.saturating_add(1)).take(max);
        let changes = rows.map(|(number, changed)| {
            upto = *number;
            to_feed_entry(self, *changed)
        });
        (changes.collect(), upto)
    }
}

/// Records in the feed that an SP was admitted, suspended or resumed.
pub(crate) fn sp_changed(state: &mut State, id: SpId) {
    number_change(state, ChangeSubject::Sp(id));
}

/// Records in the feed that a product went on or off sale, or is sold on new terms.
pub(crate) fn product_changed(state: &mut State, id: ProductId) {
    number_change(state, ChangeSubject::Product(id));
}

fn number_change(state: &mut State, changed: ChangeSubject) {
    if !state.province.is_national() {
        return;
    }
    let changes = &mut state.national_products.changes;
    changes.last += 1;
    if let Some(before) = changes.by_subject.insert(changed, changes.last) {
        changes.by_number.remove(&before);
    }
    changes.by_number.insert(changes.last, changed);
    state.entry.digest.feed(&(changes.last, changed));
}

fn to_feed_entry(state: &State, changed: ChangeSubject) -> ProductChange {
    match changed {
        ChangeSubject::Sp(id) => {
            let sp = state.sp(id).expect("SPs are never removed");
            ProductChange::Sp(NationalSp { id, name: sp.name.clone(), suspended: sp.suspended })
        }
        ChangeSubject::Product(id) => {
            let product = state.product(id).expect("products are never removed");
            if product.status != ProductStatus::Published {
                return ProductChange::Gone(id);
            }
            let version = u32::try_from(product.versions.len()).expect("versions are counted in 32 bits");
            let code = state.product_code(id).expect("every product has a code");
            ProductChange::OnSale(NationalProduct { id, version, terms: product.terms().clone(), code })
        }
    }
}
