//! Idempotent product uploads under the SP's own references (product §3, source §6.2: single uploads or a CSV batch).
//!
//! A reference is unique within its SP. An interrupted or corrected file can therefore be resent in full without
//! creating duplicates, and the SP can find a product by its reference. A reference stays in use after its product is
//! deleted.

use crate::base::ids::{GoodsReference, ProductId, SpId};
use crate::base::refusal::Refusal;
use crate::products::product_review::{self, UploadProduct, UploadTarget};
use crate::state::State;
use crate::state::outcome::Outcome;

impl State {
    /// Returns the product that an SP uploaded under its own reference.
    #[must_use]
    pub fn product_by_reference(&self, sp: SpId, reference: GoodsReference) -> Option<ProductId> {
        self.products.references.rows.get(&(sp, reference)).copied()
    }

    /// Returns the product created by an identical earlier upload, or `None` if the upload has no reference or an
    /// unused one.
    ///
    /// # Errors
    /// [`Refusal::GoodsReferenceUsed`] if the reference was used with different terms.
    pub fn uploaded_before(
        &self,
        UploadProduct { target, terms, .. }: &UploadProduct,
    ) -> Result<Option<ProductId>, Refusal> {
        let UploadTarget::Referenced(reference) = *target else { return Ok(None) };
        let Some(id) = self.product_by_reference(terms.sp, reference) else { return Ok(None) };
        // Compare with the first version, since the product may have changed after the upload.
        let first = self.product(id).and_then(|product| product.versions.first());
        if first == Some(&terms.with_deadline()) { Ok(Some(id)) } else { Err(Refusal::GoodsReferenceUsed) }
    }
}

/// Uploads a product under the SP's own reference. Idempotent, even if the SP or the product has changed since.
///
/// # Errors
/// In this order: [`Refusal::GoodsReferenceUsed`]; then the errors of [`product_review::upload_product`].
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

/// Checks that each reference maps to a distinct product of its SP.
pub(crate) fn check_references(state: &State) -> Result<(), String> {
    let mut seen = std::collections::BTreeSet::new();
    for ((sp, reference), id) in state.products.references.rows.iter() {
        let owner = state.product(*id).map(|product| product.versions[0].sp);
        if owner != Some(*sp) || !seen.insert(*id) {
            return Err(format!("{reference} of {sp} stands for {id}, which is {owner:?}'s"));
        }
    }
    Ok(())
}
