//! Change feed of national goods, at the national platform: numbers each change, and hands it out.

use crate::base::ids::{ProductId, SpId};
use crate::products::ProductStatus;
use crate::products::national_goods::{Changed, GoodsChange, NationalProduct, NationalSp};
use crate::state::State;

impl State {
    /// The number of the newest change of national goods; 0 before the first, and in a province.
    #[must_use]
    pub fn goods_changed(&self) -> u64 {
        self.products.national.changes.last
    }

    /// The changes of national goods after a number, `max` at most, and the number that is reached with them.
    #[must_use]
    pub fn goods_changes_after(&self, after: u64, max: usize) -> (Vec<GoodsChange>, u64) {
        let changes = &self.products.national.changes;
        let mut upto = after;
        let rows = changes.by_number.iter_from(after.saturating_add(1)).take(max);
        let changes = rows.map(|(number, changed)| {
            upto = *number;
            told(self, *changed)
        });
        (changes.collect(), upto)
    }
}

/// The SP can be seen by provinces, or differently than before.
pub(crate) fn sp_changed(state: &mut State, id: SpId) {
    number_change(state, Changed::Sp(id));
}

/// The product came on sale, goes off sale, or is sold on other terms.
pub(crate) fn product_changed(state: &mut State, id: ProductId) {
    number_change(state, Changed::Product(id));
}

fn number_change(state: &mut State, changed: Changed) {
    if !state.province.is_national() {
        return;
    }
    let changes = &mut state.products.national.changes;
    changes.last += 1;
    if let Some(before) = changes.of.insert(changed, changes.last) {
        changes.by_number.remove(&before);
    }
    changes.by_number.insert(changes.last, changed);
    state.entry.digest.feed(&(changes.last, changed));
}

fn told(state: &State, changed: Changed) -> GoodsChange {
    match changed {
        Changed::Sp(id) => {
            let sp = state.sp(id).expect("an SP is kept");
            GoodsChange::Sp(NationalSp { id, name: sp.name.clone(), suspended: sp.suspended })
        }
        Changed::Product(id) => {
            let product = state.product(id).expect("a product is kept");
            if product.status != ProductStatus::Published {
                return GoodsChange::Gone(id);
            }
            let version = u32::try_from(product.versions.len()).expect("versions are counted in 32 bits");
            GoodsChange::OnSale(NationalProduct { id, version, terms: product.terms().clone() })
        }
    }
}
