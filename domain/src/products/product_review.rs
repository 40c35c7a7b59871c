//! The life cycle of a product: upload → review by someone else → publish → withdraw → delete (product §3,
//! source §5.5).
//!
//! A change is a new version. It goes back to review, and while it waits there nothing is sold: an order names the
//! version it bought, and the newest one is the only one that is ever for sale. Another delivery deadline alone is
//! nothing that a reviewer looks at, so a product that has passed its review stays where it is.

use crate::base::ids::{GoodsReference, ProductId};
use crate::base::refusal::Refusal;
use crate::number_plan::visibility::Scope;
use crate::products::{Product, ProductStatus, Terms, UNNAMED_UPLOADER, national_goods};
use crate::sps::admission;
use crate::state::State;
use crate::state::journal::OrderedChange;
use crate::state::outcome::Outcome;
use serde::{Deserialize, Serialize};

/// Upload a product, or a new version of one (which goes back to review).
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct UploadProduct {
    /// The product to create or change.
    pub target: UploadTarget,
    /// The terms of the new version.
    pub terms: Terms,
    /// The operator who uploads; neither they nor who uploaded it before may review it.
    pub by: String,
}

/// The product that an [`UploadProduct`] creates or changes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum UploadTarget {
    /// A new product.
    New,
    /// A new product under the SP's own reference, which makes the upload idempotent.
    Referenced(GoodsReference),
    /// A new version of an existing product.
    Existing(ProductId),
}

impl From<Option<ProductId>> for UploadTarget {
    fn from(product: Option<ProductId>) -> Self {
        product.map_or(Self::New, Self::Existing)
    }
}

/// Stands between the names of several who have worked on what is in review.
const BETWEEN_NAMES: &str = "、";

/// True when `by` is one of `names`.
fn is_one_of(names: &str, by: &str) -> bool {
    names.eq_ignore_ascii_case(by) || names.split(BETWEEN_NAMES).any(|name| name.eq_ignore_ascii_case(by))
}

/// See [`UploadProduct`].
pub(crate) fn upload(
    state: &mut State,
    upload @ UploadProduct { target, terms, by }: &UploadProduct,
) -> Result<Outcome, Refusal> {
    match *target {
        UploadTarget::New => upload_product(state, None, terms, by),
        UploadTarget::Existing(product) => upload_product(state, Some(product), terms, by),
        UploadTarget::Referenced(reference) => super::goods_reference::upload_referenced(state, reference, upload),
    }
}

/// Uploads a product, or a new version of one of the same SP.
///
/// # Errors
/// In this order: the SP, its suspension, the place for the scope, the price, the SP's risk grade, the
/// product that is changed.
pub(crate) fn upload_product(
    state: &mut State,
    product: Option<ProductId>,
    terms: &Terms,
    by: &str,
) -> Result<Outcome, Refusal> {
    if state.sp(terms.sp).ok_or(Refusal::SpNotFound)?.suspended {
        return Err(Refusal::SpSuspended);
    }
    // National goods are reviewed at the national platform, all others in their province.
    if (terms.scope == Scope::National) != state.province.is_national() {
        return Err(Refusal::WrongPlaceForScope);
    }
    terms.price.check_request()?;
    admission::grade::check_grade(state, terms.sp, terms.price)?;
    let terms = terms.with_deadline();
    if let Some(id) = product {
        let known = state.listed_product(id).filter(|product| product.terms().sp == terms.sp);
        let known = known.ok_or(Refusal::ProductNotFound)?;
        let passed = matches!(known.status, ProductStatus::Approved | ProductStatus::Published);
        if passed && terms.differs_in_deadline_only(known.terms()) {
            return Ok(change_deadline(state, id, terms));
        }
    }

    // From here it must succeed.
    let id = product.unwrap_or_else(|| state.ids.issue(state.now, state.province));
    let was_on_sale = match state.products.by_id.get_mut(&id) {
        Some(product) => {
            product.versions.push(terms);
            // What nobody has approved yet is still the work of whoever uploaded it before.
            let in_work = matches!(product.status, ProductStatus::InReview | ProductStatus::Rejected { .. });
            if !in_work {
                by.clone_into(&mut product.uploaded_by);
            } else if !is_one_of(&product.uploaded_by, by) {
                product.uploaded_by.push_str(BETWEEN_NAMES);
                product.uploaded_by.push_str(by);
            }
            product.uploaded_at = state.now;
            std::mem::replace(&mut product.status, ProductStatus::InReview) == ProductStatus::Published
        }
        None => {
            let product = Product {
                id,
                versions: vec![terms],
                status: ProductStatus::InReview,
                uploaded_by: by.to_owned(),
                uploaded_at: state.now,
            };
            state.products.by_id.insert(id, product);
            false
        }
    };
    if was_on_sale {
        national_goods::changes::product_changed(state, id);
    }
    Ok(Outcome::Product(id))
}

fn change_deadline(state: &mut State, id: ProductId, terms: Terms) -> Outcome {
    let product = state.products.by_id.get_mut(&id).expect("just found");
    product.versions.push(terms);
    let on_sale = product.status == ProductStatus::Published;
    if on_sale {
        national_goods::changes::product_changed(state, id);
    }
    Outcome::DeadlineChanged { product: id, on_sale }
}

/// Review of an uploaded product (four eyes).
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ReviewProduct {
    /// The product in review.
    pub product: ProductId,
    /// The reason of a rejection; `None` approves.
    pub rejected: Option<String>,
    /// The reviewer; must not be the uploader. Empty when not given, which will do for goods of an unnamed uploader.
    pub by: String,
}

/// Approves a product, or rejects it with a reason.
///
/// # Errors
/// In this order: the product, its status, [`Refusal::ReviewedByUploader`], [`Refusal::ReviewerUnnamed`].
pub(crate) fn review_product(
    state: &mut State,
    ReviewProduct { product, rejected, by }: &ReviewProduct,
) -> Result<Outcome, Refusal> {
    let id = *product;
    let rejected = rejected.as_deref();
    let product = state.listed_product(id).ok_or(Refusal::ProductNotFound)?;
    if product.status != ProductStatus::InReview {
        return Err(Refusal::WrongProductStatus);
    }
    if is_one_of(&product.uploaded_by, by) {
        return Err(Refusal::ReviewedByUploader);
    }
    if by.is_empty() && product.uploaded_by != UNNAMED_UPLOADER {
        return Err(Refusal::ReviewerUnnamed);
    }
    state.products.by_id.get_mut(&id).expect("just found").status = match rejected {
        Some(reason) => ProductStatus::Rejected { reason: reason.to_owned() },
        None => ProductStatus::Approved,
    };
    state.entry.record_ordered(OrderedChange::Review(id), by, rejected.unwrap_or_default());
    Ok(Outcome::Product(id))
}

/// Puts an approved product on sale.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct PublishProduct {
    /// The approved product.
    pub product: ProductId,
}

/// Puts an approved product on sale.
///
/// # Errors
/// In this order: the product, its status, its SP's risk grade, whose bounds may have become narrower.
pub(crate) fn publish_product(
    state: &mut State,
    &PublishProduct { product: id }: &PublishProduct,
) -> Result<Outcome, Refusal> {
    let product = state.listed_product(id).ok_or(Refusal::ProductNotFound)?;
    if product.status != ProductStatus::Approved {
        return Err(Refusal::WrongProductStatus);
    }
    admission::grade::check_grade(state, product.terms().sp, product.terms().price)?;
    Ok(move_product(state, id, ProductStatus::Published))
}

/// Takes a product off sale.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct WithdrawProduct {
    /// The product on sale.
    pub product: ProductId,
}

/// Takes a product off sale. It can be uploaded and reviewed anew.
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
    Ok(move_product(state, id, ProductStatus::Withdrawn))
}

/// Deletes a product from every list. Its id is never used again.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct DeleteProduct {
    /// The product to delete.
    pub product: ProductId,
}

/// Takes a product out of every list. Its row stays, because orders name the version they bought, and so that
/// nothing else ever has its id.
///
/// # Errors
/// [`Refusal::ProductNotFound`], also when it was deleted before; [`Refusal::WrongProductStatus`] while it is on
/// sale.
pub(crate) fn delete_product(
    state: &mut State,
    &DeleteProduct { product: id }: &DeleteProduct,
) -> Result<Outcome, Refusal> {
    if state.listed_product(id).ok_or(Refusal::ProductNotFound)?.status == ProductStatus::Published {
        return Err(Refusal::WrongProductStatus);
    }
    Ok(move_product(state, id, ProductStatus::Deleted))
}

fn move_product(state: &mut State, id: ProductId, to: ProductStatus) -> Outcome {
    let product = state.products.by_id.get_mut(&id).expect("the verb has found the product");
    let shown = |status: &ProductStatus| *status == ProductStatus::Published;
    let changes = shown(&product.status) != shown(&to);
    product.status = to;
    if changes {
        national_goods::changes::product_changed(state, id);
    }
    Outcome::Product(id)
}
