//! Idempotent product uploads under the SP's own references (source §6.2: single uploads or a CSV
//! batch).
//!
//! A reference is unique within its SP. An interrupted or corrected file can therefore be resent in full without
//! creating duplicates, and the SP can find a product by its reference. A reference stays in use after its product is
//! deleted.

use crate::base::ids::{ProductId, ProductReference, SpId};
use crate::state::State;

impl State {
    /// Returns the product that an SP uploaded under its own reference.
    #[must_use]
    pub fn product_by_reference(&self, sp: SpId, reference: ProductReference) -> Option<ProductId> {
        self.products.references.rows.get(&(sp, reference)).copied()
    }
}

/// Checks that each reference maps to a distinct product of its SP.
pub(crate) fn check_references(state: &State) -> Result<(), String> {
    let mut seen = std::collections::BTreeSet::new();
    for ((sp, reference), id) in state.products.references.rows.iter() {
        let owner = state.product(*id).map(|product| product.versions[0].sp);
        if owner != Some(*sp) || !seen.insert(*id) {
            return Err(format!("{reference} of {sp} maps to {id}, which is {owner:?}'s"));
        }
    }
    Ok(())
}
