//! The kinds of faults that a seed may draw. A partner's link gets faults only if the seed's features use it.

use super::Draw;
use super::calendars::Calendar;
use super::features::RANDOM;
use crate::scenario::FaultKind::{self, *};
use crate::scenario::{Rule, Scenario, Target};
use crate::workload::Flow;

/// A flow whose link has a fault gets at least one in this many turns.
const TURNS_PER_REQUEST: u64 = 5;

/// Returns the kinds that seeds draw. Damage to the journals of all replicas needs a run without other faults of disks,
/// and a long cut is a calendar.
pub(crate) fn drawn_kinds() -> impl Iterator<Item = FaultKind> {
    FaultKind::ALL
        .iter()
        .copied()
        .filter(|kind| !matches!(kind, BitFlipJournal | BadSectors | JournalFileLost | LongCut))
}

/// Returns `true` if the workload of `calendar` and its properties tolerate `kind`.
pub(super) fn suits(kind: FaultKind, calendar: Calendar) -> bool {
    match kind {
        Crash | Restart | Isolation | ProvinceCut | Duplication | Reordering | LeadershipHandedOver => true,
        SpTwice | IsmpTwice | BankTwice | RechargeTwice => true,
        CrashAtWork => matches!(calendar, Calendar::Midnights | Calendar::CustomerService | Calendar::Month),
        Restore => matches!(calendar, Calendar::Midnights | Calendar::Corporate),
        PositionsCorrected => calendar == Calendar::Midnights,
        Loss | ClockJump | SpLate | IsmpLoses | IsmpLate | BankLoses | BankLate => {
            RANDOM.contains(&calendar) || calendar == Calendar::CustomerService
        }
        _ => RANDOM.contains(&calendar),
    }
}

/// Returns the flows that use the link of `kind`, if only they do.
const fn flows_over(kind: FaultKind) -> &'static [Flow] {
    match kind {
        IsmpLoses | IsmpLate | IsmpTwice | IsmpRefuses => &[Flow::Bill],
        BankLoses | BankLate | BankTwice | BankRefuses => &[Flow::Card, Flow::BankTopUp],
        RechargeLoses | RechargeLate | RechargeTwice | RechargeRefuses => &[Flow::Recharge],
        _ => &[],
    }
}

/// Returns the chance that a seed has `kind`, in percent; 0 if the fault would find no target or no traffic.
fn percent(kind: FaultKind, scenario: &Scenario) -> u32 {
    let weights = scenario.workload.weights;
    let has_peers = scenario.topology.replicas > 1;
    let has = |other: FaultKind| scenario.faults.rules.iter().any(|rule| rule.kind == other);
    let (is_possible, percent) = match kind {
        _ if !flows_over(kind).is_empty() => (flows_over(kind).iter().any(|flow| weights.weight(*flow) > 0), 40),
        UppLoses | UppLate | UppTwice | UppRefuses => {
            (!scenario.topology.upp_accounts.is_empty() || weights.migrate > 0, 40)
        }
        Crash => (true, 60),
        ProvinceCut | CrashAtWork => (true, 35),
        Restore if scenario.corporate.is_some() => (true, 60),
        Restore => (true, 20),
        PositionsCorrected => (has(Restore), 50),
        BitFlipLog | BitFlipSnapshot | OlderDisk | SecondCopy | MachineReplaced | DeafLeader | BitFlipMessage
        | LeadershipHandedOver | WrongClock | StolenCertificate => (has_peers, 20),
        ProvinceReplaced | SiteLost | BitFlipFiles | AllDisksFull => (has_peers, 6),
        IndexLost | PowerCut | TaskPanic | LyingProvince => (true, 8),
        _ => (true, 15),
    };
    if is_possible { percent } else { 0 }
}

impl Draw<'_> {
    /// Draws the kinds of faults, and the times of each.
    pub(super) fn faults(&mut self) {
        let calendar = self.calendar;
        for kind in drawn_kinds().filter(|kind| suits(*kind, calendar)) {
            let Some(random) = self.choose(kind.name(), percent(kind, &self.scenario)) else { continue };
            let scenario = &mut self.scenario;
            // The corporate workload chooses the time of its restore, which drops most properties for later months.
            if let Some(section) = scenario.corporate.as_mut().filter(|_| kind == Restore) {
                section.restore = true;
                section.months = 1;
                self.names.push(kind.name());
                continue;
            }
            let weights = &mut scenario.workload.weights;
            if let Some(flow) = flows_over(kind).iter().find(|flow| weights.weight(**flow) > 0) {
                let others = weights.total() - u64::from(weights.weight(*flow));
                let least = u32::try_from(others / (TURNS_PER_REQUEST - 1)).unwrap_or(u32::MAX);
                *weights.weight_mut(*flow) = least.max(weights.weight(*flow));
            }
            let end_ms = scenario.workload.seconds * 1_000;
            // A fault of a link needs time for a request to meet it. Whole days have their traffic at the start.
            let latest_ms = match (kind.is_of_link(), scenario.has_own_days()) {
                (true, true) => 500,
                (true, false) => end_ms / 3,
                (false, _) => end_ms - 1_000,
            };
            let count = match kind {
                TaskPanic => 10,
                Crash => random.between(1, 4),
                Restore | PositionsCorrected | ProvinceReplaced | SiteLost | NewPlan | RollingUpgrade => 1,
                _ => random.between(1, 2),
            };
            let mut at_ms: Vec<u64> = (0..count).map(|_| random.between(0, latest_ms)).collect();
            at_ms.sort_unstable();
            let mut rule = Rule { at_ms, every_ms: None, ..Rule::default_for(kind, 1) };
            if kind == Crash && random.chance(500_000) {
                rule.targets = scenario.provinces().into_iter().map(Target::Leader).collect();
            }
            // With the default durations, a short run would have little time in which anything works.
            let [shortest, longest] = kind.default_lasts_ms();
            if !kind.is_of_link() && kind != Restore && longest > end_ms / 3 {
                rule.lasts_ms = Some([shortest, shortest.max(end_ms / 3)]);
            }
            scenario.faults.rules.push(rule);
        }
    }
}
