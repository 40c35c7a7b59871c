//! Number ownership (source §4.2). The model keeps every assignment of ranges, and replays them for each number. It does
//! not model the end of a line, so only numbers without accounts may be ported.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use mpss_domain::command::{ApplyPorts, InstallNumberPlan, RecordReport};
use mpss_domain::number_plan::{Blocks, NumberRange};
use mpss_domain::{Msisdn, Operator, Outcome, ProvinceId, Refusal, State};

use super::Reference;
use super::number_rows::Assignment;

fn lists(blocks: &[Blocks], prefix: u32) -> bool {
    blocks.iter().any(|blocks| (blocks.first..=blocks.last).contains(&prefix))
}

impl Reference {
    fn range_of(&self, prefix: u32) -> Option<NumberRange> {
        let assignments = self.numbers.assignments.iter().filter(|one| one.scope.contains(&prefix));
        assignments.fold(None, |old: Option<NumberRange>, one| {
            let new = one.ranges.get(one.ranges.partition_point(|range| range.last < prefix));
            let new = new.copied().filter(|range| range.first <= prefix);
            let is_ours = |range: NumberRange| range.operator == Operator::ChinaTelecom;
            let kept = old.filter(|old| {
                let is_lost = new.is_none_or(|new| new.province != old.province || is_ours(*old) && !is_ours(new));
                let is_occupied = old.province == self.province && one.occupied.contains(&prefix);
                let consent = one.consents.get(&old.province);
                is_lost
                    && (is_occupied
                        || consent.is_some_and(|released| !lists(released.as_deref().unwrap_or_default(), prefix)))
            });
            kept.or(new)
        })
    }

    fn occupied(&self) -> BTreeSet<u32> {
        self.subscribers.keys().map(|msisdn| msisdn.prefix()).collect()
    }

    /// Checks the `home` that a sender derived from its plan of `epoch`. Only the home knows the operator. The ranges of a
    /// sender with a newer plan are trusted, as is any sender before the first plan.
    pub(super) fn check_home(&self, msisdn: Msisdn, home: ProvinceId, epoch: u64) -> Result<(), Refusal> {
        let prefix = msisdn.prefix();
        let operator = |range: NumberRange| self.numbers.ports.get(&msisdn).copied().unwrap_or(range.operator);
        let is_released = lists(&self.numbers.requested, prefix) && !self.occupied().contains(&prefix);
        match self.range_of(prefix) {
            Some(range) if range.province == self.province && operator(range) != Operator::ChinaTelecom => {
                Err(Refusal::ForeignOperator)
            }
            _ if self.numbers.epoch == 0 || self.numbers.epoch < epoch => Ok(()),
            None => Err(Refusal::UnknownNumber),
            Some(range) if range.province != home || is_released => Err(Refusal::NotHome),
            Some(_) => Ok(()),
        }
    }

    /// Checks that this province is the number's home under its own plan. The national platform is no number's home.
    pub(super) fn check_at_home(&self, msisdn: Msisdn) -> Result<(), Refusal> {
        if self.province == ProvinceId::NATIONAL {
            return Err(Refusal::NotHome);
        }
        self.check_home(msisdn, self.province, self.numbers.epoch)
    }

    /// Installs a newer plan with ascending ranges.
    pub(super) fn install_number_plan(&mut self, command: &InstallNumberPlan) -> Result<Outcome, Refusal> {
        let plan = &command.plan;
        if self.national.upto.number > 0 {
            return Err(Refusal::PublishedByPlatform);
        }
        let mut last = None;
        for range in &plan.ranges {
            if range.last < range.first || last.is_some_and(|last| range.first <= last) {
                return Err(Refusal::PlanNotNewer);
            }
            last = Some(range.last);
        }
        if plan.epoch <= self.numbers.epoch {
            return Err(Refusal::PlanNotNewer);
        }
        self.numbers.epoch = plan.epoch;
        self.numbers.members.extend(command.occupied.keys().filter(|province| **province != self.province));
        self.assign(0..=u32::MAX, &plan.ranges);
        Ok(Outcome::Done)
    }

    pub(super) fn assign(&mut self, scope: RangeInclusive<u32>, ranges: &[NumberRange]) {
        let consents = self.numbers.members.iter().map(|province| (*province, None)).collect();
        self.numbers.assignments.push(Assignment { scope, ranges: ranges.into(), occupied: self.occupied(), consents });
    }

    pub(super) fn follow_plan(&mut self, epoch: u64, requested: &[Blocks]) {
        self.numbers.epoch = epoch;
        self.numbers.requested = requested.to_vec();
    }

    /// A province's first response to the newest plan counts.
    pub(super) fn record_report(&mut self, command: &RecordReport) -> Outcome {
        let numbers = &mut self.numbers;
        numbers.members.insert(command.province);
        let response = command.report.as_ref().and_then(|report| report.progress.as_ref()?.handover.as_ref());
        if let Some(response) = response.filter(|response| response.epoch == numbers.epoch)
            && let Some(consent) =
                numbers.assignments.last_mut().and_then(|plan| plan.consents.get_mut(&command.province))
        {
            consent.get_or_insert_with(|| response.blocks.clone());
        }
        Outcome::Done
    }

    pub(super) fn import_port_file(&mut self) -> Outcome {
        self.numbers.cursors.push(0);
        Outcome::Done
    }

    pub(super) fn apply_ports(&mut self, page: &ApplyPorts) -> Outcome {
        if let Some(cursor) =
            self.numbers.cursors.get_mut(page.file as usize - 1).filter(|cursor| **cursor == page.from)
        {
            *cursor += page.ports.len() as u32;
            self.numbers.ports.extend(page.ports.iter().map(|port| (port.msisdn, port.operator)));
        }
        Outcome::Done
    }

    /// Compares the epoch, and about 100 ranges from all over the plan.
    pub(super) fn compare_numbers(&self, state: &State, out: &mut Vec<String>) {
        let plan = state.plan();
        let differs = |found: &&NumberRange| {
            let mut ends = [found.first, found.last].into_iter().map(|prefix| self.range_of(prefix));
            ends.any(|own| own.is_none_or(|own| own.province != found.province || own.operator != found.operator))
        };
        let wrong = plan.ranges.iter().step_by(plan.ranges.len() / 100 + 1).find(differs);
        if self.numbers.epoch != plan.epoch || wrong.is_some() {
            out.push(format!(
                "the number plan differs: expected epoch {}, found epoch {} with {wrong:?}",
                self.numbers.epoch, plan.epoch
            ));
        }
    }
}
