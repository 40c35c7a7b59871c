//! The number plan and the national products (source §4.2). The model keeps every change, and replays them for each
//! query.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::sync::Arc;

use mpss_domain::command::{InstallNumberPlan, RecordReport};
use mpss_domain::nation::{NationalProduct, Publication, PublicationPage, Version};
use mpss_domain::number_plan::{Blocks, NumberRange};
use mpss_domain::{Command, Operator, Outcome, ProvinceId, Refusal, State};

use super::step::{Extent, Step, require};

/// Maximum number of publications in one command.
const PUBLICATIONS_MAX: usize = 500;

#[derive(Debug, Clone, Default)]
pub(super) struct PlanHistory {
    epoch: u64,
    assignments: Vec<Assignment>,
    /// The provinces that have reported to this platform.
    members: BTreeSet<ProvinceId>,
    /// The publications of SPs and products.
    changes: Vec<Publication>,
    upto: Version,
}

/// Ranges that replace the earlier ones within `scope`.
#[derive(Debug, Clone)]
struct Assignment {
    scope: RangeInclusive<u32>,
    ranges: Arc<[NumberRange]>,
    /// In a province: the prefixes that had subscribers.
    occupied: BTreeSet<u32>,
    /// At the platform: the provinces whose consent is needed, each with the blocks that it has released.
    consents: BTreeMap<ProvinceId, Option<Vec<Blocks>>>,
}

pub(super) fn lists(blocks: &[Blocks], prefix: u32) -> bool {
    blocks.iter().any(|blocks| (blocks.first..=blocks.last).contains(&prefix))
}

impl Step<'_> {
    /// Applies a new plan, a page of publications or a province's report.
    pub(super) fn change_plan(&mut self, command: &Command) -> Result<Outcome, Refusal> {
        // Publications also carry policies and the blocklist.
        self.limit_to(Extent::Trade);
        let changed = match (command, &mut self.memory.plan) {
            (Command::InstallNumberPlan(plan), Some(history)) => history.install(plan, self.before),
            (Command::ImportPublications(page), Some(history)) => history.import(page, self.before),
            (Command::RecordReport(report), Some(history)) => {
                history.record_report(report);
                Ok(())
            }
            _ => return self.adopt(command),
        };
        changed.map(|()| Outcome::Done)
    }
}

impl PlanHistory {
    /// Installs a newer plan with ascending ranges.
    fn install(&mut self, command: &InstallNumberPlan, state: &State) -> Result<(), Refusal> {
        let plan = &command.plan;
        require(self.upto.number == 0, Refusal::PublishedByPlatform)?;
        let is_ascending = plan.ranges.iter().all(|range| range.first <= range.last)
            && plan.ranges.is_sorted_by(|one, next| one.last < next.first);
        require(is_ascending && plan.epoch > self.epoch, Refusal::PlanNotNewer)?;
        self.epoch = plan.epoch;
        self.members.extend(command.occupied.keys().filter(|province| **province != state.province()));
        self.assign(0..=u32::MAX, &plan.ranges, state);
        Ok(())
    }

    fn import(&mut self, page: &PublicationPage, state: &State) -> Result<(), Refusal> {
        require(state.province() != ProvinceId::NATIONAL, Refusal::OwnProvince)?;
        require(page.after == self.upto && page.publications.len() <= PUBLICATIONS_MAX, Refusal::PublicationsInvalid)?;
        if page.upto.series != page.after.series {
            self.changes.clear();
        }
        for publication in &page.publications {
            match publication {
                Publication::Segment(digits, ranges) => {
                    let first = u32::from(*digits) * 10_000;
                    self.assign(first..=first + 9_999, ranges, state);
                }
                Publication::Plan(epoch, _) => self.epoch = *epoch,
                other => self.changes.push(other.clone()),
            }
        }
        self.upto = page.upto;
        Ok(())
    }

    /// A province's first response to the newest plan counts.
    fn record_report(&mut self, command: &RecordReport) {
        self.members.insert(command.province);
        let response = command.report.as_ref().and_then(|report| report.progress.as_ref()?.handover.as_ref());
        if let Some(response) = response.filter(|response| response.epoch == self.epoch)
            && let Some(consent) = self.assignments.last_mut().and_then(|plan| plan.consents.get_mut(&command.province))
        {
            consent.get_or_insert_with(|| response.blocks.clone());
        }
    }

    fn assign(&mut self, scope: RangeInclusive<u32>, ranges: &[NumberRange], state: &State) {
        let consents = self.members.iter().map(|province| (*province, None)).collect();
        let occupied = state.accounts().map(|account| account.msisdn.prefix()).collect();
        self.assignments.push(Assignment { scope, ranges: ranges.into(), occupied, consents });
    }

    /// A block keeps its home while it has subscribers, or that province has not released it.
    fn range_of(&self, prefix: u32, province: ProvinceId) -> Option<NumberRange> {
        let assignments = self.assignments.iter().filter(|one| one.scope.contains(&prefix));
        assignments.fold(None, |old: Option<NumberRange>, one| {
            let new = one.ranges.get(one.ranges.partition_point(|range| range.last < prefix));
            let new = new.copied().filter(|range| range.first <= prefix);
            let is_ours = |range: NumberRange| range.operator == Operator::ChinaTelecom;
            let kept = old.filter(|old| {
                let is_lost = new.is_none_or(|new| new.province != old.province || is_ours(*old) && !is_ours(new));
                let is_occupied = old.province == province && one.occupied.contains(&prefix);
                let consent = one.consents.get(&old.province);
                let is_withheld =
                    consent.is_some_and(|released| !lists(released.as_deref().unwrap_or_default(), prefix));
                is_lost && (is_occupied || is_withheld)
            });
            kept.or(new)
        })
    }

    /// Returns the products whose SP is known and not suspended.
    fn national_products(&self) -> Vec<&NationalProduct> {
        let mut sps = BTreeMap::new();
        let mut products = BTreeMap::new();
        for change in &self.changes {
            match change {
                Publication::Sp(sp) => drop(sps.insert(sp.id, !sp.suspended)),
                Publication::Product(product) => drop(products.insert(product.id, product)),
                Publication::ProductWithdrawn(id) => drop(products.remove(id)),
                _ => {}
            }
        }
        products.into_values().filter(|product| sps.get(&product.terms.sp) == Some(&true)).collect()
    }

    /// Compares the epoch, about 100 ranges from all over the plan, and the national products.
    pub(super) fn compare(&self, state: &State, out: &mut Vec<String>) {
        let plan = state.plan();
        let differs = |found: &&NumberRange| {
            let mut ends = [found.first, found.last].into_iter().map(|prefix| self.range_of(prefix, state.province()));
            ends.any(|own| own.is_none_or(|own| own.province != found.province || own.operator != found.operator))
        };
        let wrong = plan.ranges.iter().step_by(plan.ranges.len() / 100 + 1).find(differs);
        if self.epoch != plan.epoch || wrong.is_some() {
            out.push(format!("the number plan: expected epoch {}, found {} with {wrong:?}", self.epoch, plan.epoch));
        }
        let found: Vec<_> = state.national_products().map(|(product, _)| product).collect();
        let expected = self.national_products();
        if expected != found {
            out.push(format!("national products: expected {}, found {}", expected.len(), found.len()));
        }
    }
}
