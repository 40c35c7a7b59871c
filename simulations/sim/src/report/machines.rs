//! Timeline of each machine (down, leading, or affected by a fault), derived from a record for use by the reports.

use std::collections::BTreeMap;

use crate::record::{FaultSpan, Leadership, Record};

/// Kinds of faults during which a machine is down: its process has exited or is paused.
const DOWN_KINDS: [&str; 7] =
    ["crash", "restart", "blackout", "pause", "bit_flip_log", "bit_flip_snapshot", "machine_replaced"];

/// A period of time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Span {
    /// Start, inclusive.
    pub from_ms: u64,
    /// End, exclusive.
    pub to_ms: u64,
}

impl Span {
    /// Returns `true` if the period contains `at_ms`.
    #[must_use]
    pub const fn holds(&self, at_ms: u64) -> bool {
        self.from_ms <= at_ms && at_ms < self.to_ms
    }
}

/// A period in which a machine was the leader.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LeaderSpan {
    /// Period of leadership.
    pub span: Span,
    /// Raft term that it won.
    pub term: u64,
}

/// Timeline of one machine.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Machine {
    /// Periods in which it was down.
    pub down: Vec<Span>,
    /// Periods of leadership.
    pub led: Vec<LeaderSpan>,
    /// Indices into the record's faults of the other faults that affected it.
    pub faults: Vec<usize>,
}

impl Machine {
    /// Returns `true` if the machine was down at `at_ms`.
    #[must_use]
    pub fn is_down(&self, at_ms: u64) -> bool {
        self.down.iter().any(|span| span.holds(at_ms))
    }

    /// Returns `true` if the machine was the leader at `at_ms`.
    #[must_use]
    pub fn leads(&self, at_ms: u64) -> bool {
        self.led.iter().any(|led| led.span.holds(at_ms))
    }
}

/// A period in which a province had no leader.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Failover {
    /// Province code.
    pub province: String,
    /// Time at which the leader was lost.
    pub from_ms: u64,
    /// Duration until there was a new leader, in ms.
    pub took_ms: u64,
}

/// Returns `true` if a machine is down during a fault of this kind.
#[must_use]
pub fn takes_down(kind: &str) -> bool {
    DOWN_KINDS.contains(&kind)
}

/// Returns the timeline of each machine in `record`, by name.
#[must_use]
pub fn machines(record: &Record) -> BTreeMap<String, Machine> {
    let mut machines: BTreeMap<String, Machine> = BTreeMap::new();
    let mut by_province: BTreeMap<&str, &[String]> = BTreeMap::new();
    for province in &record.provinces {
        by_province.insert(&province.code, &province.machines);
        for name in &province.machines {
            machines.entry(name.clone()).or_default();
        }
    }
    for (index, fault) in record.faults.iter().enumerate() {
        for name in affected_machines(fault, &by_province) {
            let Some(machine) = machines.get_mut(name) else { continue };
            if takes_down(&fault.kind) {
                machine.down.push(Span { from_ms: fault.from_ms, to_ms: fault.to_ms });
            } else {
                machine.faults.push(index);
            }
        }
    }
    for (leadership, until) in with_ends(record) {
        if let Some(machine) = machines.get_mut(&leadership.machine) {
            let span = Span { from_ms: leadership.from_ms, to_ms: until };
            machine.led.push(LeaderSpan { span, term: leadership.term });
        }
    }
    machines
}

/// Returns all completed failovers, in order of start time. A failover starts when the leader's machine goes down or
/// the record shows no leader, whichever is first.
#[must_use]
pub fn failovers(record: &Record) -> Vec<Failover> {
    let machines = machines(record);
    let mut found = Vec::new();
    for leaderships in by_province(record).into_values() {
        let mut lost_at: Option<u64> = None;
        let mut before: Option<&Leadership> = None;
        for next in leaderships {
            if let Some(old) = before.filter(|old| !old.machine.is_empty()) {
                let dark = machines.get(&old.machine).into_iter().flat_map(|machine| &machine.down);
                let died = dark.map(|span| span.from_ms).filter(|at| (old.from_ms..=next.from_ms).contains(at));
                // Use the first outage in this leadership: a restarted machine did not resume leading.
                lost_at = lost_at.into_iter().chain(died).min();
            }
            if next.machine.is_empty() {
                // The period before a province's first election is not a failover.
                lost_at = lost_at.or_else(|| before.map(|_| next.from_ms));
            } else if let Some(from_ms) = lost_at.take() {
                let took_ms = next.from_ms - from_ms;
                found.push(Failover { province: next.province.clone(), from_ms, took_ms });
            }
            before = Some(next);
        }
    }
    found.sort_by(|one, other| (one.from_ms, &one.province).cmp(&(other.from_ms, &other.province)));
    found
}

/// Returns the number of leader changes in all provinces.
#[must_use]
pub fn leader_changes(record: &Record) -> u64 {
    let mut changes = 0;
    for leaderships in by_province(record).into_values() {
        let led = leaderships.into_iter().filter(|leadership| !leadership.machine.is_empty());
        let mut elections: Vec<(&str, u64)> = led.map(|led| (led.machine.as_str(), led.term)).collect();
        elections.dedup();
        changes += elections.len().saturating_sub(1);
    }
    u64::try_from(changes).unwrap_or(u64::MAX)
}

fn by_province(record: &Record) -> BTreeMap<&str, Vec<&Leadership>> {
    let mut provinces: BTreeMap<&str, Vec<&Leadership>> = BTreeMap::new();
    for leadership in &record.leaders {
        provinces.entry(&leadership.province).or_default().push(leadership);
    }
    for leaderships in provinces.values_mut() {
        leaderships.sort_by_key(|leadership| leadership.from_ms);
    }
    provinces
}

/// Returns each leadership with its end: the start of the province's next one, or the end of the run.
fn with_ends(record: &Record) -> Vec<(&Leadership, u64)> {
    let mut ends = Vec::new();
    for leaderships in by_province(record).into_values() {
        for (index, leadership) in leaderships.iter().enumerate() {
            let until = leaderships.get(index + 1).map_or(record.virtual_ms, |next| next.from_ms);
            ends.push((*leadership, until.max(leadership.from_ms)));
        }
    }
    ends
}

/// Returns the machines that a fault's target names, directly or by province.
fn affected_machines<'a>(fault: &'a FaultSpan, by_province: &BTreeMap<&str, &'a [String]>) -> Vec<&'a str> {
    let mut names = Vec::new();
    for word in fault.target.split(|letter: char| !(letter.is_alphanumeric() || letter == '-' || letter == '_')) {
        match by_province.get(word) {
            Some(machines) => names.extend(machines.iter().map(String::as_str)),
            None if !word.is_empty() => names.push(word),
            None => {}
        }
    }
    names.sort_unstable();
    names.dedup();
    names
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test")]

    use super::*;
    use crate::record::Province;

    fn leader(machine: &str, term: u64, from_ms: u64) -> Leadership {
        Leadership { province: "44".into(), machine: machine.into(), term, from_ms }
    }

    fn fault(kind: &str, target: &str, from_ms: u64, to_ms: u64) -> FaultSpan {
        FaultSpan { kind: kind.into(), target: target.into(), from_ms, to_ms, ..FaultSpan::default() }
    }

    fn record(faults: Vec<FaultSpan>, leaders: Vec<Leadership>) -> Record {
        let machines = vec!["44-1".to_owned(), "44-2".to_owned(), "44-3".to_owned()];
        let provinces = vec![Province { code: "44".into(), machines, ..Province::default() }];
        Record { virtual_ms: 60_000, provinces, faults, leaders, ..Record::default() }
    }

    #[test]
    fn failover_lasts_from_crash_to_next_leader() {
        let faults = vec![fault("crash", "44-1", 10_000, 12_000), fault("cut", "44-2 → 44-3", 1, 5)];
        let record = record(faults, vec![leader("44-1", 1, 500), leader("44-2", 2, 11_400)]);
        let expected = Failover { province: "44".into(), from_ms: 10_000, took_ms: 1_400 };
        assert_eq!(failovers(&record), [expected]);
        assert_eq!(leader_changes(&record), 1);
        let machines = machines(&record);
        assert!(machines["44-1"].is_down(11_999) && !machines["44-1"].is_down(12_000));
        assert!(machines["44-1"].leads(11_399) && machines["44-2"].leads(59_999) && !machines["44-2"].leads(11_399));
        assert_eq!((&machines["44-2"].faults[..], &machines["44-1"].faults[..]), (&[1][..], &[][..]));
    }

    #[test]
    fn leaderless_period_is_failover_except_before_first_election() {
        let record = record(
            vec![],
            vec![leader("", 0, 0), leader("44-1", 1, 400), leader("", 1, 9_000), leader("44-3", 2, 9_700)],
        );
        let found: Vec<(u64, u64)> = failovers(&record).iter().map(|found| (found.from_ms, found.took_ms)).collect();
        assert_eq!(found, [(9_000, 700)]);
    }

    #[test]
    fn province_fault_affects_all_its_machines() {
        let record = record(vec![fault("blackout", "44", 5, 9)], vec![]);
        assert!(machines(&record).values().all(|machine| machine.is_down(5)));
    }
}
