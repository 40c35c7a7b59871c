//! What the seeds of a sweep have reached together, and which of the rest makes the sweep inconclusive.

use std::fmt;

use clap::ValueEnum;

use super::ending::Ending;
use super::text_output::row;
use crate::oracle::money_commands;
use crate::report::sweep::SweepSummary;
use crate::scenario::{FaultKind, Scenario, swarm};
use crate::tally::{ATTACK_PREFIX, IDLE_FAULTS, MONTH_PREFIX, MOVED_PREFIX, SERVICE_PREFIX};

/// Prefix of a command's name as a coverage item.
const MONEY_PREFIX: &str = "money:";
/// The share of link faults that meet no request from which a swarm misses its coverage, in percent.
const IDLE_PERCENT_MAX: u64 = 5;
/// Maximum number of missed coverage items that a swarm lists without requiring them.
const OPTIONAL_ITEMS_MAX: usize = 20;

/// The coverage without which a sweep is inconclusive.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(super) enum Requirement {
    /// The verdict only names what no seed has reached
    Nothing,
    /// Each command that moves money has moved some
    Money,
    /// Each attack of the scenario has completed
    Attacks,
    /// The situations of the scenario `month`
    Month,
    /// The situations of the scenario `customer-service`
    Service,
    /// Each rare situation and each kind of fault; in a swarm also `money`, but not `month` and `service`
    All,
}

impl Requirement {
    /// Returns the prefix of its coverage items, if they have one.
    const fn prefix(self) -> Option<&'static str> {
        match self {
            Self::Money => Some(MONEY_PREFIX),
            Self::Attacks => Some(ATTACK_PREFIX),
            Self::Month => Some(MONTH_PREFIX),
            Self::Service => Some(SERVICE_PREFIX),
            Self::Nothing | Self::All => None,
        }
    }
}

impl fmt::Display for Requirement {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.to_possible_value().expect("no value is skipped").get_name())
    }
}

/// The coverage of a sweep.
pub(super) struct Reach<'a> {
    pub(super) summary: &'a SweepSummary,
    /// The scenario of all seeds; `None` if each has drawn its own.
    pub(super) scenario: Option<&'a Scenario>,
    pub(super) requirement: Requirement,
}

impl Reach<'_> {
    /// Returns the required coverage items that no seed has reached.
    pub(super) fn required(&self) -> Vec<String> {
        self.missed().into_iter().filter(|item| self.is_required(item)).collect()
    }

    /// Adds all that no seed has reached to `ending`.
    pub(super) fn add_to(&self, ending: Ending) -> Ending {
        let (required, mut optional): (Vec<_>, Vec<_>) =
            self.missed().into_iter().partition(|item| self.is_required(item));
        // A few seeds miss most of what a swarm can reach.
        if self.scenario.is_none() && optional.len() > OPTIONAL_ITEMS_MAX && self.requirement != Requirement::All {
            optional = vec![format!("{} situations, commands and faults; --require all lists them", optional.len())];
        }
        ending.omitting_all("required, and not covered", required).omitting_all("not covered", optional)
    }

    /// Formats the rows of the summary.
    pub(super) fn rows(&self) -> String {
        let mut text = String::new();
        if self.counts_money() {
            let all = money_commands::all().count();
            let reached = all - self.unreached().count();
            text.push_str(&row("money", &format!("{reached} of {all} commands have moved money")));
        }
        let idle = self.count(IDLE_FAULTS);
        let faults = self.link_faults();
        if let Some(permille) = (1_000 * idle).checked_div(faults) {
            let share = format!("{}.{} %", permille / 10, permille % 10);
            text.push_str(&row("link faults", &format!("{idle} of {faults} met no request ({share})")));
        }
        text
    }

    fn counts_money(&self) -> bool {
        self.scenario.is_none() || self.requirement == Requirement::Money
    }

    fn is_required(&self, item: &str) -> bool {
        // A swarm has too few days of a month or of customer service for some of their situations.
        let needs_own_scenario = [MONTH_PREFIX, SERVICE_PREFIX].iter().any(|prefix| item.starts_with(prefix));
        match self.requirement {
            Requirement::All => self.scenario.is_some() || !needs_own_scenario,
            group => group.prefix().is_some_and(|prefix| item.starts_with(prefix)),
        }
    }

    /// Returns the situations, the commands and the kinds of faults that never occurred.
    fn missed(&self) -> Vec<String> {
        let mut missed = Vec::new();
        // The situations need the random workload.
        if !self.scenario.is_some_and(Scenario::has_only_steps) {
            missed.extend(self.summary.never_seen().into_iter().map(str::to_owned));
        }
        if let Some(prefix) = self.requirement.prefix().filter(|prefix| *prefix != MONEY_PREFIX)
            && !self.summary.coverage.keys().any(|item| item.starts_with(prefix))
        {
            missed.push(format!("{prefix}any, because no seed has that workload"));
        }
        if self.counts_money() {
            missed.extend(self.unreached().map(|name| format!("{MONEY_PREFIX}{name}")));
        }
        let idle = self.count(IDLE_FAULTS);
        if self.scenario.is_none() && idle > 0 && 100 * idle >= IDLE_PERCENT_MAX * self.link_faults() {
            missed.push(format!("fewer than {IDLE_PERCENT_MAX} % of link faults without a request"));
        }
        let mut kinds: Vec<FaultKind> = match self.scenario {
            Some(scenario) => {
                scenario.faults.effective_rules(scenario.machines()).iter().map(|rule| rule.kind).collect()
            }
            None => swarm::drawn_kinds().collect(),
        };
        kinds.retain(|kind| self.injected(*kind) == 0);
        missed.extend(kinds.iter().map(|kind| format!("fault {kind}")));
        missed
    }

    fn count(&self, name: &str) -> u64 {
        self.summary.counts.get(name).copied().unwrap_or(0)
    }

    fn injected(&self, kind: FaultKind) -> u64 {
        self.count(&format!("fault: {kind}"))
    }

    fn link_faults(&self) -> u64 {
        FaultKind::ALL.iter().filter(|kind| kind.is_of_link()).map(|kind| self.injected(*kind)).sum()
    }

    /// Returns the commands that have neither posted nor changed a call on a payment rail.
    fn unreached(&self) -> impl Iterator<Item = &'static str> {
        money_commands::all().filter(|name| self.count(&format!("{MOVED_PREFIX}{name}")) == 0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::report::sweep::CoverageCount;

    /// Returns a sweep with every command and kind of fault, of which one of 25 link faults met no request.
    fn complete() -> SweepSummary {
        let mut summary = SweepSummary::default();
        summary.counts.extend(money_commands::all().map(|name| (format!("{MOVED_PREFIX}{name}"), 1)));
        summary.counts.extend(swarm::drawn_kinds().map(|kind| (format!("fault: {kind}"), 1)));
        summary.counts.insert(IDLE_FAULTS.to_owned(), 1);
        summary
    }

    fn required(summary: &SweepSummary, scenario: Option<&Scenario>, requirement: Requirement) -> Vec<String> {
        Reach { summary, scenario, requirement }.required()
    }

    #[test]
    fn unreached_command_and_idle_link_faults_are_missed() {
        let mut summary = complete();
        assert!(required(&summary, None, Requirement::All).is_empty());
        let rows = Reach { summary: &summary, scenario: None, requirement: Requirement::Nothing }.rows();
        assert!(rows.ends_with("1 of 25 met no request (4.0 %)\n"), "{rows}");

        summary.counts.remove(&format!("{MOVED_PREFIX}Transfer"));
        summary.counts.insert(IDLE_FAULTS.to_owned(), 2);
        let expected = ["money:Transfer", "fewer than 5 % of link faults without a request"];
        assert_eq!(required(&summary, None, Requirement::All), expected);
        assert_eq!(required(&summary, None, Requirement::Money), ["money:Transfer"]);
        assert!(required(&summary, None, Requirement::Nothing).is_empty());
    }

    #[test]
    fn situation_of_a_month_is_required_of_a_swarm_only_by_name() {
        let mut summary = complete();
        summary.coverage.insert("month:interest".to_owned(), CoverageCount::default());
        assert!(required(&summary, None, Requirement::All).is_empty());
        assert_eq!(required(&summary, None, Requirement::Month), ["month:interest"]);
        assert_eq!(required(&summary, Some(&Scenario::default()), Requirement::All), ["month:interest"]);
    }

    #[test]
    fn requirement_whose_workload_no_seed_has_is_missed() {
        let missed = required(&complete(), Some(&Scenario::default()), Requirement::Service);
        assert_eq!(missed, ["service:any, because no seed has that workload"]);
    }
}
