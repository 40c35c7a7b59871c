//! The life cycle of a product: upload → review by another user → publish → withdraw → delete
//! (source §5.5).
//!
//! A change creates a new version, which must be reviewed again. Only the newest version can be sold, so the product is
//! off sale meanwhile. As an exception, an approved or published product keeps its status if only the delivery deadline
//! changes, unless the operator's staff shorten it.

use crate::base::ids::{ProductId, ProductReference, SpId};
use crate::base::refusal::Refusal;
use crate::compliance::merchants::licence;
use crate::nation::{Subject, feed};
use crate::number_plan::visibility::Scope;
use crate::products::{Application, Product, ProductStatus, Terms, codes};
use crate::quotas::{Owner, Quota};
use crate::sps::admission;
use crate::staff::Permission;
use crate::staff::case::{Case, StaffCommand, check_not_maker};
use crate::state::State;
use crate::state::journal::ManualChange;
use crate::state::outcome::Outcome;
use serde::{Deserialize, Serialize};
use serde_json::json;

/// Command to upload a product, or a new version of one, for review. No uploader of a revision can review it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct UploadProduct {
    /// The product to create or change.
    pub target: UploadTarget,
    /// The terms of the new version.
    pub terms: Terms,
}

impl StaffCommand for UploadProduct {
    fn case(&self, state: &State) -> Case {
        let case = match self.target {
            UploadTarget::Existing(id) => Case::of_product(state, Permission::ProductUpload, id)
                .before(state.product(id).map(|product| audit_json(product.terms()))),
            UploadTarget::New | UploadTarget::Referenced(_) => Case::of_sp(Permission::ProductUpload, self.terms.sp),
        };
        Case { sp: case.sp.filter(|sp| *sp == self.terms.sp), ..case }.after(audit_json(&self.terms))
    }
}

fn audit_json(terms: &Terms) -> serde_json::Value {
    json!({
        "application": terms.application.name(), "delivery_deadline_ms": terms.delivery_deadline_ms,
        "open_amount": terms.has_open_amount, "price": terms.price.to_string(), "scope": terms.scope.name(),
        "title": terms.title,
    })
}

/// The product that an [`UploadProduct`] creates or changes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum UploadTarget {
    /// A new product.
    New,
    /// A new product under the SP's own reference, which makes the upload idempotent.
    Referenced(ProductReference),
    /// A new version of an existing product.
    Existing(ProductId),
}

impl From<Option<ProductId>> for UploadTarget {
    fn from(product: Option<ProductId>) -> Self {
        product.map_or(Self::New, Self::Existing)
    }
}

/// Separator between the names of several uploaders.
const NAME_SEPARATOR: &str = "、";

/// Applies [`UploadProduct`].
pub(crate) fn upload(
    state: &mut State,
    upload @ UploadProduct { target, terms }: &UploadProduct,
) -> Result<Outcome, Refusal> {
    match *target {
        UploadTarget::New => upload_product(state, None, terms),
        UploadTarget::Existing(product) => upload_product(state, Some(product), terms),
        UploadTarget::Referenced(reference) => upload_referenced(state, reference, upload),
    }
}

impl State {
    /// Returns the product created by an identical earlier upload, or `None` if the upload has no reference or an
    /// unused one.
    ///
    /// # Errors
    /// [`Refusal::ProductReferenceUsed`] if the reference was used with different terms.
    pub fn uploaded_before(
        &self,
        UploadProduct { target, terms, .. }: &UploadProduct,
    ) -> Result<Option<ProductId>, Refusal> {
        let UploadTarget::Referenced(reference) = *target else { return Ok(None) };
        let Some(id) = self.product_by_reference(terms.sp, reference) else { return Ok(None) };
        // Compare with the first version, since the product may have changed after the upload.
        let first = self.product(id).and_then(|product| product.versions.first());
        if first == Some(&terms.with_deadline()) { Ok(Some(id)) } else { Err(Refusal::ProductReferenceUsed) }
    }
}

/// Uploads a product under the SP's own reference. Idempotent, even if the SP or the product has changed since.
///
/// # Errors
/// In this order: [`Refusal::ProductReferenceUsed`]; then the errors of [`upload_product`].
fn upload_referenced(
    state: &mut State,
    reference: ProductReference,
    upload: &UploadProduct,
) -> Result<Outcome, Refusal> {
    if let Some(known) = state.uploaded_before(upload)? {
        return Ok(Outcome::Product(known));
    }
    let outcome = upload_product(state, None, &upload.terms)?;
    let Outcome::Product(id) = outcome else { unreachable!("a new product waits for its review") };
    let key = (upload.terms.sp, reference);
    state.entry.digest.feed(&(key, id));
    state.products.references.rows.insert(key, id);
    Ok(outcome)
}

/// Uploads a product, or a new version of a product of the same SP.
///
/// # Errors
/// In this order: SP unknown or suspended; [`Refusal::WrongPlatformForScope`]; invalid price;
/// [`Refusal::OpenAmountInvalid`]; [`Refusal::PriceAboveGrade`];
/// [`Refusal::ProductNotFound`]; [`Refusal::SpLicenceExpired`]; [`Refusal::QuotaExceeded`].
pub(crate) fn upload_product(state: &mut State, product: Option<ProductId>, terms: &Terms) -> Result<Outcome, Refusal> {
    if state.sp(terms.sp).ok_or(Refusal::SpNotFound)?.suspended {
        return Err(Refusal::SpSuspended);
    }
    // National products are reviewed at the national platform, all others in their province.
    if (terms.scope == Scope::National) != state.province.is_national() {
        return Err(Refusal::WrongPlatformForScope);
    }
    terms.price.check_price()?;
    // The other applications count units, or take the amount from a bill.
    if terms.has_open_amount && !(terms.application == Application::PayPerUse && terms.price.is_positive()) {
        return Err(Refusal::OpenAmountInvalid);
    }
    admission::grade::check_grade(state, terms.sp, terms.price)?;
    let terms = terms.with_deadline();
    if let Some(id) = product {
        let known = state.listed_product(id).filter(|product| product.terms().sp == terms.sp);
        let known = known.ok_or(Refusal::ProductNotFound)?;
        Quota::ProductVersions.check_beside(state, known.versions.len())?;
        let passed = matches!(known.status, ProductStatus::Approved | ProductStatus::Published);
        // A deadline that the SP cannot meet returns the money for orders that it delivers.
        let is_shorter = terms.delivery_deadline_ms < known.terms().delivery_deadline_ms;
        let needs_review = is_shorter && is_by_operator_staff(state);
        if passed && !needs_review && terms.differs_in_deadline_only(known.terms()) {
            take_version(state, terms.sp)?;
            return Ok(change_deadline(state, id, terms));
        }
    }
    licence::check_licence(state, terms.sp)?;
    take_version(state, terms.sp)?;

    // All checks have passed; nothing below may fail.
    let id = product.unwrap_or_else(|| state.ids.issue(state.now, state.province));
    let uploader = state.entry.actor_name();
    let was_on_sale = match state.products.by_id.get_mut(&id) {
        Some(product) => {
            product.versions.push(terms);
            // Earlier uploaders of an unapproved revision remain barred from reviewing it.
            let unapproved = matches!(product.status, ProductStatus::InReview | ProductStatus::Rejected { .. });
            if !unapproved {
                product.uploaded_by = uploader;
            } else if !product.uploaded_by.split(NAME_SEPARATOR).any(|name| name == uploader) {
                product.uploaded_by.push_str(NAME_SEPARATOR);
                product.uploaded_by.push_str(&uploader);
            }
            product.uploaded_at = state.now;
            std::mem::replace(&mut product.status, ProductStatus::InReview) == ProductStatus::Published
        }
        None => {
            let product = Product {
                id,
                versions: vec![terms],
                status: ProductStatus::InReview,
                uploaded_by: uploader,
                uploaded_at: state.now,
            };
            state.products.by_id.insert(id, product);
            codes::assign_code(state, id);
            false
        }
    };
    if was_on_sale {
        feed::publish(state, Subject::Product(id));
    }
    Ok(Outcome::Product(id))
}

fn take_version(state: &mut State, sp: SpId) -> Result<(), Refusal> {
    Quota::SpProductVersions.check(state, Owner::Sp(sp), 1)?;
    Quota::SpNewProductVersions.take(state, Owner::Sp(sp), 1)?;
    Quota::SpProductVersions.count(state, Owner::Sp(sp), 1);
    Ok(())
}

/// Returns `true` if the current command comes from one of the operator's own users or tokens.
fn is_by_operator_staff(state: &State) -> bool {
    let principal = state.entry.staff.as_ref().and_then(|(actor, _)| state.principal_of(*actor, state.now));
    principal.is_some_and(|principal| !principal.is_external())
}

fn change_deadline(state: &mut State, id: ProductId, terms: Terms) -> Outcome {
    let product = state.products.by_id.get_mut(&id).expect("just found");
    product.versions.push(terms);
    let on_sale = product.status == ProductStatus::Published;
    if on_sale {
        feed::publish(state, Subject::Product(id));
    }
    Outcome::DeadlineChanged { product: id, on_sale }
}

/// Command to review an uploaded product (maker-checker).
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ReviewProduct {
    /// The product in review.
    pub product: ProductId,
    /// The reason for a rejection, or `None` to approve.
    pub rejected: Option<String>,
    /// The version of the terms that the reviewer has read, counting from 1; `None` for any.
    pub version: Option<u32>,
}

impl StaffCommand for ReviewProduct {
    fn case(&self, state: &State) -> Case {
        Case::of_product(state, Permission::ProductReview, self.product).after(json!({ "rejected": self.rejected }))
    }
}

/// Approves a product, or rejects it with a reason.
///
/// # Errors
/// In this order: [`Refusal::ProductNotFound`], [`Refusal::WrongProductStatus`], [`Refusal::DecidedByMaker`],
/// [`Refusal::ProductChanged`].
pub(crate) fn review_product(
    state: &mut State,
    ReviewProduct { product, rejected, version }: &ReviewProduct,
) -> Result<Outcome, Refusal> {
    let id = *product;
    let rejected = rejected.as_deref();
    let product = state.listed_product(id).ok_or(Refusal::ProductNotFound)?;
    if product.status != ProductStatus::InReview {
        return Err(Refusal::WrongProductStatus);
    }
    check_not_maker(state.entry.actor, product.uploaded_by.split(NAME_SEPARATOR))?;
    if version.is_some_and(|version| version as usize != product.versions.len()) {
        return Err(Refusal::ProductChanged);
    }
    state.products.by_id.get_mut(&id).expect("just found").status = match rejected {
        Some(reason) => ProductStatus::Rejected { reason: reason.to_owned() },
        None => ProductStatus::Approved,
    };
    state.entry.record_initiator(ManualChange::Review(id), &state.entry.actor_name(), rejected.unwrap_or_default());
    Ok(Outcome::Product(id))
}

/// Command to put an approved product on sale.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct PublishProduct {
    /// The approved product.
    pub product: ProductId,
}

impl StaffCommand for PublishProduct {
    fn case(&self, state: &State) -> Case {
        Case::of_product(state, Permission::ProductPublish, self.product)
    }
}

/// Puts an approved product on sale.
///
/// # Errors
/// In this order: [`Refusal::ProductNotFound`]; [`Refusal::WrongProductStatus`]; [`Refusal::PriceAboveGrade`] if the
/// limit was lowered after the upload; [`Refusal::SpLicenceExpired`].
pub(crate) fn publish_product(
    state: &mut State,
    &PublishProduct { product: id }: &PublishProduct,
) -> Result<Outcome, Refusal> {
    let product = state.listed_product(id).ok_or(Refusal::ProductNotFound)?;
    if product.status != ProductStatus::Approved {
        return Err(Refusal::WrongProductStatus);
    }
    admission::grade::check_grade(state, product.terms().sp, product.terms().price)?;
    licence::check_licence(state, product.terms().sp)?;
    Ok(set_status(state, id, ProductStatus::Published))
}

/// Command to take a product off sale.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct WithdrawProduct {
    /// The product on sale.
    pub product: ProductId,
}

impl StaffCommand for WithdrawProduct {
    fn case(&self, state: &State) -> Case {
        Case::of_product(state, Permission::ProductWithdraw, self.product)
    }
}

/// Takes a product off sale. It can be uploaded and reviewed again.
///
/// # Errors
/// [`Refusal::ProductNotFound`], [`Refusal::WrongProductStatus`].
pub(crate) fn withdraw_product(
    state: &mut State,
    &WithdrawProduct { product: id }: &WithdrawProduct,
) -> Result<Outcome, Refusal> {
    if state.listed_product(id).ok_or(Refusal::ProductNotFound)?.status != ProductStatus::Published {
        return Err(Refusal::WrongProductStatus);
    }
    Ok(set_status(state, id, ProductStatus::Withdrawn))
}

/// Command to delete a product. Its id is never reused.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct DeleteProduct {
    /// The product to delete.
    pub product: ProductId,
}

impl StaffCommand for DeleteProduct {
    fn case(&self, state: &State) -> Case {
        Case::of_product(state, Permission::ProductDelete, self.product)
    }
}

/// Hides a product from all lists. Its row remains, because orders refer to its versions and its id must not be reused.
///
/// # Errors
/// [`Refusal::ProductNotFound`], also if it is already deleted; [`Refusal::WrongProductStatus`] while it is on sale.
pub(crate) fn delete_product(
    state: &mut State,
    &DeleteProduct { product: id }: &DeleteProduct,
) -> Result<Outcome, Refusal> {
    if state.listed_product(id).ok_or(Refusal::ProductNotFound)?.status == ProductStatus::Published {
        return Err(Refusal::WrongProductStatus);
    }
    Ok(set_status(state, id, ProductStatus::Deleted))
}

fn set_status(state: &mut State, id: ProductId, to: ProductStatus) -> Outcome {
    let product = state.products.by_id.get_mut(&id).expect("the caller has found the product");
    let shown = |status: &ProductStatus| *status == ProductStatus::Published;
    let changes = shown(&product.status) != shown(&to);
    product.status = to;
    if changes {
        feed::publish(state, Subject::Product(id));
    }
    Outcome::Product(id)
}
