//! SPs and products: upload, review by another user, publish, withdraw, delete (source §5.5).

use mpss_domain::command::UploadProduct;
use mpss_domain::products::{Application, Product, ProductStatus, Terms};
use mpss_domain::sps::Sp;
use mpss_domain::state::journal::ManualChange;
use mpss_domain::{Outcome, ProductId, ProvinceId, Refusal, Scope, SpId};

use super::Reference;
use super::purchase::check_amount;

impl Reference {
    pub(super) fn admit_sp(&mut self, name: &str, webhook_url: &str) -> Outcome {
        let id: SpId = self.ids.next(self.now, self.province);
        let (name, webhook_url) = (name.to_owned(), webhook_url.to_owned());
        self.sps.insert(id, Sp { id, name, webhook_url, suspended: false, admitted_at: self.now });
        Outcome::Sp(id)
    }

    pub(super) fn set_sp_suspended(&mut self, id: SpId, suspended: bool) -> Result<Outcome, Refusal> {
        let sp = self.sps.get_mut(&id).ok_or(Refusal::SpNotFound)?;
        if sp.suspended == suspended {
            return Err(Refusal::WrongSpStatus);
        }
        sp.suspended = suspended;
        Ok(Outcome::Sp(id))
    }

    /// Checks, in order: SP, its suspension, platform for the scope, price, the changed product.
    pub(super) fn upload(&mut self, changed: Option<ProductId>, terms: &Terms) -> Result<Outcome, Refusal> {
        let by = &*self.actor_name();
        let sp = self.sps.get(&terms.sp).ok_or(Refusal::SpNotFound)?;
        if sp.suspended {
            return Err(Refusal::SpSuspended);
        }
        let at_the_national_platform = self.province == ProvinceId::NATIONAL;
        if at_the_national_platform != (terms.scope == Scope::National) {
            return Err(Refusal::WrongPlatformForScope);
        }
        if terms.price.as_fen() != 0 {
            check_amount(terms.price)?;
        }
        if terms.has_open_amount && (terms.application != Application::PayPerUse || terms.price.as_fen() == 0) {
            return Err(Refusal::OpenAmountInvalid);
        }
        let mut terms = terms.clone();
        if terms.delivery_deadline_ms == 0 {
            terms.delivery_deadline_ms = if terms.application == Application::PayPerUse { 15_000 } else { 60_000 };
        }
        let uploaded = |id, versions| Product {
            id,
            versions,
            status: ProductStatus::InReview,
            uploaded_by: by.to_owned(),
            uploaded_at: self.now,
        };
        let product = match changed {
            None => uploaded(self.ids.next(self.now, self.province), vec![terms]),
            Some(id) => {
                let known = self.products.get_mut(&id).ok_or(Refusal::ProductNotFound)?;
                let newest = known.versions[known.versions.len() - 1].clone();
                if newest.sp != terms.sp || known.status == ProductStatus::Deleted {
                    return Err(Refusal::ProductNotFound);
                }
                // A change of only the delivery deadline needs no review.
                let as_before = Terms { delivery_deadline_ms: newest.delivery_deadline_ms, ..terms.clone() };
                let passed = [ProductStatus::Approved, ProductStatus::Published].contains(&known.status);
                if passed && as_before == newest && terms != newest {
                    known.versions.push(terms);
                    let on_sale = known.status == ProductStatus::Published;
                    return Ok(Outcome::DeadlineChanged { product: id, on_sale });
                }
                let mut versions = known.versions.clone();
                versions.push(terms);
                let product = uploaded(id, versions);
                let not_approved = matches!(known.status, ProductStatus::InReview | ProductStatus::Rejected { .. });
                if not_approved {
                    let mut all: Vec<&str> = known.uploaded_by.split('、').collect();
                    if !all.contains(&by) {
                        all.push(by);
                    }
                    Product { uploaded_by: all.join("、"), ..product }
                } else {
                    product
                }
            }
        };
        let id = product.id;
        self.products.insert(id, product);
        Ok(Outcome::Product(id))
    }

    /// Checks, in order: product, status, reviewer.
    pub(super) fn review(
        &mut self,
        id: ProductId,
        rejected: Option<&String>,
        version: Option<u32>,
    ) -> Result<Outcome, Refusal> {
        let by = &*self.actor_name();
        let is_uploader = |product: &Product| product.uploaded_by.split('、').any(|name| name == by);
        let own = self.actor.is_some() && self.products.get(&id).is_some_and(is_uploader);
        let product = self.listed_product(id)?;
        if product.status != ProductStatus::InReview {
            return Err(Refusal::WrongProductStatus);
        }
        if own {
            return Err(Refusal::DecidedByMaker);
        }
        if version.is_some_and(|version| u32::try_from(product.versions.len()) != Ok(version)) {
            return Err(Refusal::ProductChanged);
        }
        product.status = match rejected {
            None => ProductStatus::Approved,
            Some(reason) => ProductStatus::Rejected { reason: reason.clone() },
        };
        self.ordered(ManualChange::Review(id), by, rejected.map_or("", String::as_str));
        Ok(Outcome::Product(id))
    }

    pub(super) fn publish(&mut self, id: ProductId) -> Result<Outcome, Refusal> {
        let product = self.listed_product(id)?;
        if product.status != ProductStatus::Approved {
            return Err(Refusal::WrongProductStatus);
        }
        product.status = ProductStatus::Published;
        Ok(Outcome::Product(id))
    }

    pub(super) fn withdraw(&mut self, id: ProductId) -> Result<Outcome, Refusal> {
        let product = self.listed_product(id)?;
        if product.status != ProductStatus::Published {
            return Err(Refusal::WrongProductStatus);
        }
        product.status = ProductStatus::Withdrawn;
        Ok(Outcome::Product(id))
    }

    /// Returns a product that has not been deleted.
    pub(super) fn listed_product(&mut self, id: ProductId) -> Result<&mut Product, Refusal> {
        let product = self.products.get_mut(&id).filter(|product| product.status != ProductStatus::Deleted);
        product.ok_or(Refusal::ProductNotFound)
    }

    pub(super) fn delete(&mut self, id: ProductId) -> Result<Outcome, Refusal> {
        let product = self.listed_product(id)?;
        if product.status == ProductStatus::Published {
            return Err(Refusal::WrongProductStatus);
        }
        product.status = ProductStatus::Deleted;
        Ok(Outcome::Product(id))
    }

    /// An SP's own product number refers to the first upload that used it.
    pub(super) fn upload_listed(
        &mut self,
        reference: mpss_domain::ProductReference,
        request: &UploadProduct,
    ) -> Result<Outcome, Refusal> {
        let key = (request.terms.sp, reference.to_string());
        if let Some((id, terms)) = self.listed.get(&key) {
            return if *terms == request.terms {
                Ok(Outcome::Product(*id))
            } else {
                Err(Refusal::ProductReferenceUsed)
            };
        }
        let outcome = self.upload(None, &request.terms)?;
        if let Outcome::Product(id) = outcome {
            self.listed.insert(key, (id, request.terms.clone()));
        }
        Ok(outcome)
    }
}
