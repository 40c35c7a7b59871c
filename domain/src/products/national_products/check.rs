//! Invariants of the change feed and the copies of national products.

use crate::number_plan::visibility::Scope;
use crate::products::ProductStatus;
use crate::products::national_products::ChangeSubject;
use crate::state::State;

/// Checks that, at the national platform, changes and subjects map one to one and every SP and published product has a
/// change; and that a province has no feed and copies only national products.
pub(crate) fn check_national_products(state: &State) -> Result<(), String> {
    let (changes, copies) = (&state.national_products.changes, &state.national_products.copies);
    for (number, changed) in changes.by_number.iter() {
        if changes.by_subject.get(changed) != Some(number) || *number > changes.last {
            return Err(format!("change {number} of {} is not the newest of {changed:?}", changes.last));
        }
    }
    if changes.by_subject.len() != changes.by_number.len() {
        return Err(format!(
            "{} changed subjects for {} change numbers",
            changes.by_subject.len(),
            changes.by_number.len()
        ));
    }
    if state.province.is_national() {
        if copies.upto != 0 || !copies.products.is_empty() || !copies.sps.is_empty() {
            return Err("the national platform has copies of its own products".into());
        }
        let on_sale = state.products().filter(|product| product.status == ProductStatus::Published);
        let subjects = on_sale.map(|product| ChangeSubject::Product(product.id));
        let mut subjects = subjects.chain(state.sps().map(|sp| ChangeSubject::Sp(sp.id)));
        return match subjects.find(|subject| changes.by_subject.get(subject).is_none()) {
            Some(subject) => Err(format!("{subject:?} is not a national SP or product")),
            None => Ok(()),
        };
    }
    if changes.last != 0 {
        return Err(format!("a province numbers changes, up to {}", changes.last));
    }
    for (id, product) in copies.products.iter() {
        if product.id != *id || product.terms.scope != Scope::National || product.version == 0 {
            return Err(format!("the copy of {id} is {product:?}"));
        }
    }
    Ok(())
}
