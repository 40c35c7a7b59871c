//! Idempotent uploads: goods under the SP's own numbers, as the lines of a file are (product §3, source §6.2: one or a
//! CSV batch).
//!
//! A number is used once by an SP. So a file that was cut off half-way is sent again as it is, one in which some lines
//! were wrong is corrected and sent whole, and neither makes anything twice; and the SP finds its goods by its own
//! number. It stays used when the product is deleted: what was uploaded under it is told from something new for ever.

use crate::base::ids::{GoodsReference, ProductId, SpId};
use crate::base::refusal::Refusal;
use crate::products::product_review::{self, UploadProduct, UploadTarget};
use crate::state::State;
use crate::state::outcome::Outcome;

impl State {
    /// The product that an SP uploaded under a number of its own.
    #[must_use]
    pub fn product_by_reference(&self, sp: SpId, reference: GoodsReference) -> Option<ProductId> {
        self.products.references.rows.get(&(sp, reference)).copied()
    }

    /// The product that exactly this upload made before; `None` when the number is free.
    ///
    /// # Errors
    /// [`Refusal::GoodsReferenceUsed`] when the number stands for something else.
    pub fn uploaded_before(
        &self,
        UploadProduct { target, terms, .. }: &UploadProduct,
    ) -> Result<Option<ProductId>, Refusal> {
        let UploadTarget::Referenced(reference) = *target else { return Ok(None) };
        let Some(id) = self.product_by_reference(terms.sp, reference) else { return Ok(None) };
        // What became of the product since says nothing about the line.
        let first = self.product(id).and_then(|product| product.versions.first());
        if first == Some(&terms.with_deadline()) { Ok(Some(id)) } else { Err(Refusal::GoodsReferenceUsed) }
    }
}

/// Uploads a product under the SP's own number for it. The same again changes nothing and is answered the same,
/// whatever became of the SP or the product since.
///
/// # Errors
/// In this order: [`Refusal::GoodsReferenceUsed`]; then as for any upload.
pub(crate) fn upload_referenced(
    state: &mut State,
    reference: GoodsReference,
    upload: &UploadProduct,
) -> Result<Outcome, Refusal> {
    if let Some(known) = state.uploaded_before(upload)? {
        return Ok(Outcome::Product(known));
    }
    let outcome = product_review::upload_product(state, None, &upload.terms, &upload.by)?;
    let Outcome::Product(id) = outcome else { unreachable!("a new product waits for its review") };
    let key = (upload.terms.sp, reference);
    state.entry.digest.feed(&(key, id));
    state.products.references.rows.insert(key, id);
    Ok(outcome)
}

/// Each number stands for a product of its SP, and none for two.
pub(crate) fn check_references(state: &State) -> Result<(), String> {
    let mut seen = std::collections::BTreeSet::new();
    for ((sp, reference), id) in state.products.references.rows.iter() {
        let whose = state.product(*id).map(|product| product.versions[0].sp);
        if whose != Some(*sp) || !seen.insert(*id) {
            return Err(format!("{reference} of {sp} stands for {id}, which is {whose:?}'s"));
        }
    }
    Ok(())
}
