//! SPs and products: upload, review by another user, publish, withdraw, delete (source §5.5).

use mpss_domain::command::{AdmitSp, ReviewProduct, SetSpSuspended, UploadProduct, UploadTarget};
use mpss_domain::products::{Application, Product, ProductStatus, Terms};
use mpss_domain::sps::Sp;
use mpss_domain::state::journal::ManualChange;
use mpss_domain::{Money, Outcome, ProductId, ProvinceId, Refusal, Scope, SpId};

use super::step::{Step, require};
use super::wallet::check_amount;

pub(super) fn newest_terms(product: &Product) -> &Terms {
    product.versions.last().expect("a product has terms")
}

impl<'a> Step<'a> {
    pub(super) fn admit_sp(&mut self, request: &AdmitSp) -> Outcome {
        let id = self.new_id(if let Outcome::Sp(id) = self.found.outcome { Some(id) } else { None });
        let AdmitSp { name, webhook_url } = request.clone();
        self.store_sp(&Sp { id, name, webhook_url, suspended: false, admitted_at: self.now })
    }

    /// Staff may take over a suspension that an expired licence has caused.
    pub(super) fn set_sp_suspended(&mut self, request: &SetSpSuspended) -> Result<Outcome, Refusal> {
        let &SetSpSuspended { sp: id, suspended } = request;
        let sp = self.before.sp(id).ok_or(Refusal::SpNotFound)?;
        require(sp.suspended != suspended || self.before.is_suspended_for_licence(id), Refusal::WrongSpStatus)?;
        Ok(self.store_sp(&Sp { suspended, ..sp.clone() }))
    }

    fn store_sp(&mut self, sp: &Sp) -> Outcome {
        self.expect(sp.id, &Some(sp), &self.found.state.sp(sp.id));
        Outcome::Sp(sp.id)
    }

    pub(super) fn check_sp_active(&self, id: SpId) -> Result<(), Refusal> {
        require(!self.before.sp(id).ok_or(Refusal::SpNotFound)?.suspended, Refusal::SpSuspended)
    }

    /// Checks, in order: the SP's own product number, SP, platform for the scope, price, the changed product.
    pub(super) fn upload(&mut self, upload: &UploadProduct) -> Result<Outcome, Refusal> {
        let mut terms = upload.terms.clone();
        if terms.delivery_deadline_ms == 0 {
            terms.delivery_deadline_ms = if terms.application == Application::PayPerUse { 15_000 } else { 60_000 };
        }
        if let UploadTarget::Referenced(reference) = upload.target
            && let Some(known) = self.before.product_by_reference(terms.sp, reference)
        {
            let first = self.before.product(known).and_then(|product| product.versions.first());
            return require(first == Some(&terms), Refusal::ProductReferenceUsed).map(|()| Outcome::Product(known));
        }
        self.check_sp_active(terms.sp)?;
        let is_platform = self.province == ProvinceId::NATIONAL;
        require(is_platform == (terms.scope == Scope::National), Refusal::WrongPlatformForScope)?;
        if terms.price != Money::ZERO {
            check_amount(terms.price)?;
        }
        let may_be_open = terms.application == Application::PayPerUse && terms.price.is_positive();
        require(!terms.has_open_amount || may_be_open, Refusal::OpenAmountInvalid)?;
        if let UploadTarget::Existing(id) = upload.target {
            return self.revise(id, terms);
        }
        let id = self.new_id(if let Outcome::Product(id) = self.found.outcome { Some(id) } else { None });
        if let UploadTarget::Referenced(reference) = upload.target {
            let listed = self.found.state.product_by_reference(terms.sp, reference);
            self.expect("the product with the SP's number", &Some(id), &listed);
        }
        Ok(self.store_product(&self.uploaded(id, vec![terms])))
    }

    fn revise(&mut self, id: ProductId, terms: Terms) -> Result<Outcome, Refusal> {
        let known = self.listed_product(id)?;
        let newest = newest_terms(known);
        require(newest.sp == terms.sp, Refusal::ProductNotFound)?;
        // A change of only the delivery deadline needs no review, unless an employee shortens it.
        let has_passed = matches!(known.status, ProductStatus::Approved | ProductStatus::Published);
        let is_by_employee = self.caller.staff.as_ref().is_some_and(|staff| !staff.is_external());
        let is_shortened = is_by_employee && terms.delivery_deadline_ms < newest.delivery_deadline_ms;
        let is_new_deadline =
            terms != *newest && Terms { delivery_deadline_ms: newest.delivery_deadline_ms, ..terms.clone() } == *newest;
        let versions = known.versions.iter().cloned().chain([terms]).collect();
        if has_passed && is_new_deadline && !is_shortened {
            self.store_product(&Product { versions, ..known.clone() });
            return Ok(Outcome::DeadlineChanged { product: id, on_sale: known.status == ProductStatus::Published });
        }
        let mut product = self.uploaded(id, versions);
        // Earlier uploaders of an unapproved version must not review it either.
        if matches!(known.status, ProductStatus::InReview | ProductStatus::Rejected { .. }) {
            product.uploaded_by = if is_uploader(known, &product.uploaded_by) {
                known.uploaded_by.clone()
            } else {
                format!("{}、{}", known.uploaded_by, product.uploaded_by)
            };
        }
        Ok(self.store_product(&product))
    }

    fn uploaded(&self, id: ProductId, versions: Vec<Terms>) -> Product {
        Product {
            id,
            versions,
            status: ProductStatus::InReview,
            uploaded_by: self.caller_name(),
            uploaded_at: self.now,
        }
    }

    /// Checks, in order: product, status, reviewer, version.
    pub(super) fn review(&mut self, review: &ReviewProduct) -> Result<Outcome, Refusal> {
        let product = self.listed_product(review.product)?;
        let reviewer = self.caller_name();
        require(product.status == ProductStatus::InReview, Refusal::WrongProductStatus)?;
        require(self.caller.name.is_none() || !is_uploader(product, &reviewer), Refusal::DecidedByMaker)?;
        let is_newest = review.version.is_none_or(|version| version as usize == product.versions.len());
        require(is_newest, Refusal::ProductChanged)?;
        let reason = review.rejected.as_deref().unwrap_or_default();
        self.record_initiator(ManualChange::Review(product.id), &reviewer, reason);
        let status =
            review.rejected.clone().map_or(ProductStatus::Approved, |reason| ProductStatus::Rejected { reason });
        Ok(self.store_product(&Product { status, ..product.clone() }))
    }

    pub(super) fn publish(&mut self, id: ProductId) -> Result<Outcome, Refusal> {
        self.set_status(id, |from| *from == ProductStatus::Approved, ProductStatus::Published)
    }

    pub(super) fn withdraw(&mut self, id: ProductId) -> Result<Outcome, Refusal> {
        self.set_status(id, |from| *from == ProductStatus::Published, ProductStatus::Withdrawn)
    }

    pub(super) fn delete(&mut self, id: ProductId) -> Result<Outcome, Refusal> {
        self.set_status(id, |from| *from != ProductStatus::Published, ProductStatus::Deleted)
    }

    fn set_status(
        &mut self,
        id: ProductId,
        is_allowed: impl Fn(&ProductStatus) -> bool,
        status: ProductStatus,
    ) -> Result<Outcome, Refusal> {
        let product = self.listed_product(id)?;
        require(is_allowed(&product.status), Refusal::WrongProductStatus)?;
        Ok(self.store_product(&Product { status, ..product.clone() }))
    }

    fn store_product(&mut self, product: &Product) -> Outcome {
        self.expect(product.id, &Some(product), &self.found.state.product(product.id));
        Outcome::Product(product.id)
    }

    /// Returns a product that has not been deleted.
    pub(super) fn listed_product(&self, id: ProductId) -> Result<&'a Product, Refusal> {
        self.before
            .product(id)
            .filter(|product| product.status != ProductStatus::Deleted)
            .ok_or(Refusal::ProductNotFound)
    }
}

fn is_uploader(product: &Product, name: &str) -> bool {
    product.uploaded_by.split('、').any(|uploader| uploader == name)
}
