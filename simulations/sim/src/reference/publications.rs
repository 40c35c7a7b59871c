//! A province's copy of the publications. The national products are a list of changes, which is replayed for every query.

use std::collections::BTreeMap;

use mpss_domain::nation::{NationalProduct, Publication, PublicationPage};
use mpss_domain::{Outcome, ProvinceId, Refusal, State};

use super::{NationalProducts, Reference};

/// Maximum number of changes in one command.
const AT_ONCE: usize = 500;

impl Reference {
    pub(super) fn import_publications(&mut self, page: &PublicationPage) -> Result<Outcome, Refusal> {
        if self.province == ProvinceId::NATIONAL {
            return Err(Refusal::OwnProvince);
        }
        if page.after != self.national.upto || page.publications.len() > AT_ONCE {
            return Err(Refusal::PublicationsInvalid);
        }
        if page.upto.series != page.after.series {
            self.national = NationalProducts::default();
        }
        for publication in &page.publications {
            match publication {
                Publication::Segment(digits, ranges) => {
                    let first = u32::from(*digits) * 10_000;
                    self.assign(first..=first + 9_999, ranges);
                }
                Publication::Plan(epoch, requested) => self.follow_plan(*epoch, requested),
                other => self.national.changes.push(other.clone()),
            }
        }
        self.national.upto = page.upto;
        Ok(Outcome::Done)
    }

    /// Returns the products whose SP is known and not suspended.
    fn national_products(&self) -> Vec<&NationalProduct> {
        let (mut sps, mut item) = (BTreeMap::new(), BTreeMap::new());
        for change in &self.national.changes {
            match change {
                Publication::Sp(sp) => {
                    sps.insert(sp.id, !sp.suspended);
                }
                Publication::Product(product) => {
                    item.insert(product.id, Some(product));
                }
                Publication::ProductWithdrawn(id) => {
                    item.insert(*id, None);
                }
                _ => {}
            }
        }
        let sells = |product: &&NationalProduct| sps.get(&product.terms.sp).copied().unwrap_or_default();
        item.into_values().flatten().filter(sells).collect()
    }

    pub(super) fn compare_national(&self, state: &State, out: &mut Vec<String>) {
        let found: Vec<_> = state.national_products().map(|(product, _)| product).collect();
        let expected = self.national_products();
        if expected != found {
            out.push(format!("national products: expected {}, found {}", expected.len(), found.len()));
        }
    }
}
