//! A province's import of publications. It trusts the platform with shared data, but not with its own invariants.

use std::collections::BTreeSet;
use std::sync::Arc;

use serde::Serialize;

use crate::base::encoding;
use crate::base::ids::{IssuedId, ProductId, ProvinceId};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::base::table::Table;
use crate::compliance::blocklist::national;
use crate::directory::{self, DirectoryChange};
use crate::nation::Subject;
use crate::nation::{NationalProduct, NationalSp, PAGE_PUBLICATIONS_MAX, Publication, PublicationPage};
use crate::number_plan::visibility::Scope;
use crate::number_plan::{Blocks, blocks, handover};
use crate::policy;
use crate::quotas::{Owner, Quota};
use crate::state::State;
use crate::state::outcome::Outcome;

const PLATFORM: Owner = Owner::Province(ProvinceId::NATIONAL);

/// Applies a page.
///
/// # Errors
/// Those of [`State::check_page`].
pub(crate) fn import_publications(state: &mut State, page: &PublicationPage) -> Result<Outcome, Refusal> {
    state.check_page(page)?;

    // All checks have passed; nothing below may fail.
    state.entry.digest.feed(page);
    Quota::PlatformPublications.count(state, PLATFORM, kib(page));
    if page.upto.series != page.after.series {
        state.nation.sps = Table::default();
        state.nation.products = Table::default();
        Quota::PlatformCatalogue.release(state, PLATFORM, u32::MAX);
        national::begin_reload(state);
        handover::withdraw_response(state);
    }
    for publication in &page.publications {
        apply(state, publication);
    }
    if page.is_last {
        national::end_reload(state);
    }
    state.nation.version = page.upto;
    state.nation.is_complete = page.is_last;
    state.nation.follows_platform = true;
    Ok(Outcome::Done)
}

/// Returns the encoded size of a value in KiB, rounded up.
fn kib(value: &impl Serialize) -> u32 {
    let mut bytes = Vec::new();
    encoding::encode_onto(value, &mut bytes);
    u32::try_from(bytes.len().div_ceil(1024)).unwrap_or(u32::MAX)
}

/// Replaces or removes the copy of a product or an SP. A copy beyond the quota is omitted, because a refusal would
/// hold up all later publications.
fn replace_copy<K: Ord + Copy, V: Clone + Serialize, const LEAF: usize>(
    state: &mut State,
    table: fn(&mut State) -> &mut Table<K, V, LEAF>,
    id: K,
    copy: Option<&V>,
) {
    if let Some(old) = table(state).remove(&id) {
        Quota::PlatformCatalogue.release(state, PLATFORM, kib(&old));
    }
    if let Some(copy) = copy
        && Quota::PlatformCatalogue.take(state, PLATFORM, kib(copy)).is_ok()
    {
        table(state).insert(id, copy.clone());
    }
}

/// Returns `true` if no subject occurs twice, which bounds the work for one page.
fn are_distinct(publications: &[Publication]) -> bool {
    let mut seen = BTreeSet::new();
    publications.iter().all(|publication| {
        seen.insert(match *publication {
            Publication::Directory(_) => Subject::Directory,
            Publication::Segment(segment, _) => Subject::Segment(segment),
            Publication::Plan(..) => Subject::Plan,
            Publication::Policies(_) => Subject::Policies,
            Publication::CustodyAccounts(_) => Subject::CustodyAccounts,
            Publication::Sp(NationalSp { id, .. }) => Subject::Sp(id),
            Publication::Product(NationalProduct { id, .. }) | Publication::ProductWithdrawn(id) => {
                Subject::Product(id)
            }
            Publication::BlocklistEntry(number, _) => Subject::BlocklistEntry(number),
        })
    })
}

fn is_valid(publication: &Publication) -> bool {
    match publication {
        Publication::Segment(segment, ranges) => {
            blocks::is_well_formed([Blocks::of_segment(*segment)]) && blocks::are_valid(ranges)
        }
        Publication::Plan(epoch, requested) => *epoch > 0 && blocks::is_well_formed(requested.iter().copied()),
        Publication::CustodyAccounts(all) => all.keys().all(|province| ProvinceId::new(province.code()).is_some()),
        Publication::Product(NationalProduct { id, terms, .. }) => {
            id.province() == Some(ProvinceId::NATIONAL)
                && terms.scope == Scope::National
                && (Money::ZERO..=Money::REQUEST_MAX).contains(&terms.price)
        }
        // These ignore what they cannot use.
        Publication::Directory(_) | Publication::Policies(_) | Publication::BlocklistEntry(..) => true,
        Publication::Sp(_) | Publication::ProductWithdrawn(_) => true,
    }
}

fn apply(state: &mut State, publication: &Publication) {
    match publication {
        Publication::Directory(copy) => directory::change::apply(state, &DirectoryChange::Copied(copy.clone())),
        Publication::Segment(segment, ranges) => {
            let epoch = state.plan().epoch;
            handover::replace(state, epoch, Blocks::of_segment(*segment), ranges);
        }
        Publication::Plan(epoch, requested) => handover::follow(state, *epoch, requested),
        Publication::Policies(list) => policy::publish::receive(state, list),
        Publication::CustodyAccounts(all) => state.nation.custody_accounts = Arc::new(all.clone()),
        Publication::Sp(sp) => replace_copy(state, |state| &mut state.nation.sps, sp.id, Some(sp)),
        Publication::Product(product) => {
            replace_copy(state, |state| &mut state.nation.products, product.id, Some(product))
        }
        Publication::ProductWithdrawn(id) => replace_copy(state, |state| &mut state.nation.products, *id, None),
        Publication::BlocklistEntry(number, entry) => national::receive(state, *number, *entry),
    }
}

impl State {
    /// Checks that this province would apply a page.
    ///
    /// # Errors
    /// In this order: [`Refusal::OwnProvince`] at the platform; [`Refusal::ProvinceDisconnected`] if this province has
    /// disconnected the platform; [`Refusal::PublicationsInvalid`], also for a page that is repeated or leaves a gap;
    /// [`Refusal::QuotaExceeded`].
    pub fn check_page(&self, page: &PublicationPage) -> Result<(), Refusal> {
        if self.province.is_national() {
            return Err(Refusal::OwnProvince);
        }
        if self.distrusts_platform() {
            return Err(Refusal::ProvinceDisconnected);
        }
        let is_valid = page.publications.len() <= PAGE_PUBLICATIONS_MAX && page.publications.iter().all(is_valid);
        if is_valid && are_distinct(&page.publications) && page.after == self.nation.version {
            Quota::PlatformPublications.check(self, PLATFORM, kib(page))
        } else {
            Err(Refusal::PublicationsInvalid)
        }
    }

    /// Returns `true` if this province's own staff have disconnected the national platform.
    #[must_use]
    pub fn distrusts_platform(&self) -> bool {
        self.disconnections.contains_key(&ProvinceId::NATIONAL)
    }

    /// Returns `true` in a province that has ever applied a publication.
    #[must_use]
    pub const fn follows_platform(&self) -> bool {
        self.nation.follows_platform
    }

    /// Returns `true` in a province whose last page has brought it up to date.
    #[must_use]
    pub const fn has_all_publications(&self) -> bool {
        self.nation.is_complete
    }

    /// Returns the copies of national products that are on sale, by id, each with its SP.
    pub fn national_products(&self) -> impl Iterator<Item = (&NationalProduct, &NationalSp)> {
        self.national_products_from(None)
    }

    /// Like [`Self::national_products`], from the id `first` on.
    pub fn national_products_from(
        &self,
        first: Option<ProductId>,
    ) -> impl Iterator<Item = (&NationalProduct, &NationalSp)> {
        let table = &self.nation.products;
        let first = first.or_else(|| table.first().map(|(id, _)| *id));
        first.into_iter().flat_map(|first| table.iter_from(first)).filter_map(|(_, product)| {
            Some((product, self.nation.sps.get(&product.terms.sp).filter(|sp| !sp.suspended)?))
        })
    }
}
