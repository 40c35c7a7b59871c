//! What the seeds of a sweep have reached together: the commands that move money, and the requests that link faults met.

use std::collections::BTreeMap;

use super::text_output::row;
use crate::oracle::money_commands;
use crate::scenario::FaultKind;
use crate::tally::{ACCEPTED_PREFIX, IDLE_FAULTS, MOVED_PREFIX};

/// Prefix of the coverage items of this module.
pub(super) const MONEY_PREFIX: &str = "money:";
/// The share of link faults that meet no request from which a swarm misses its coverage, in percent.
const IDLE_PERCENT_MAX: u64 = 5;

/// The summed counters of a sweep.
pub(super) struct Reach<'a>(pub(super) &'a BTreeMap<String, u64>);

impl Reach<'_> {
    fn count(&self, name: &str) -> u64 {
        self.0.get(name).copied().unwrap_or(0)
    }

    fn link_faults(&self) -> u64 {
        let kinds = FaultKind::ALL.iter().filter(|kind| kind.is_of_link());
        kinds.map(|kind| self.count(&format!("fault: {kind}"))).sum()
    }

    /// Returns the commands that no state machine has accepted.
    fn unreached(&self) -> impl Iterator<Item = &'static str> {
        money_commands::names().filter(|name| self.count(&format!("{ACCEPTED_PREFIX}{name}")) == 0)
    }

    /// Returns the commands that were accepted, but were never seen to move money.
    pub(super) fn without_effect(&self) -> Vec<String> {
        let has = |prefix: &str, name: &str| self.count(&format!("{prefix}{name}")) > 0;
        let names = money_commands::names().filter(|name| has(ACCEPTED_PREFIX, name) && !has(MOVED_PREFIX, name));
        names.map(str::to_owned).collect()
    }

    /// Returns the coverage items that a swarm has missed.
    pub(super) fn missed(&self) -> Vec<String> {
        let mut missed: Vec<String> = self.unreached().map(|name| format!("{MONEY_PREFIX}{name}")).collect();
        let idle = self.count(IDLE_FAULTS);
        if idle > 0 && 100 * idle >= IDLE_PERCENT_MAX * self.link_faults() {
            missed.push(format!("fewer than {IDLE_PERCENT_MAX} % of link faults without a request"));
        }
        missed
    }

    /// Formats the rows of the summary.
    pub(super) fn rows(&self) -> String {
        let all = money_commands::names().count();
        let reached = all - self.unreached().count();
        let mut text = row("money", &format!("{reached} of the {all} commands that move money were reached"));
        let idle = self.count(IDLE_FAULTS);
        let faults = self.link_faults();
        if let Some(permille) = (1_000 * idle).checked_div(faults) {
            let share = format!("{}.{} %", permille / 10, permille % 10);
            text.push_str(&row("link faults", &format!("{idle} of {faults} met no request ({share})")));
        }
        text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unreached_command_and_idle_link_faults_are_missed() {
        let accepted = money_commands::names().map(|name| (format!("{ACCEPTED_PREFIX}{name}"), 1));
        let mut counts: BTreeMap<_, _> = accepted.collect();
        counts.extend([
            ("fault: bank_late".to_owned(), 21),
            ("fault: crash".to_owned(), 9),
            (IDLE_FAULTS.to_owned(), 1),
        ]);
        counts.insert(format!("{MOVED_PREFIX}Pay"), 1);
        assert!(Reach(&counts).missed().is_empty());
        assert!(Reach(&counts).rows().ends_with("1 of 21 met no request (4.7 %)\n"));
        assert_eq!(Reach(&counts).without_effect().len(), money_commands::names().count() - 1);

        counts.insert(format!("{ACCEPTED_PREFIX}Transfer"), 0);
        counts.insert("fault: bank_late".to_owned(), 20);
        assert_eq!(Reach(&counts).missed(), ["money:Transfer", "fewer than 5 % of link faults without a request"]);
    }
}
