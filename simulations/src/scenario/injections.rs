//! Expands fault rules into a schedule. The schedule is drawn from the seed before the run starts, so that the run can
//! be repeated with a subset of the faults.

use mpss_domain::ProvinceId;
use mpss_runtime::Random;
use serde::{Deserialize, Serialize};

use super::{FaultKind, Rule, Scenario, Target, TargetKind};
use crate::country::name_of;
use crate::world::SeededRandom;

/// Share of machine faults that target the current leader, in parts per million.
const AT_LEADER: u32 = 350_000;
/// Share of network faults that affect the whole network, in parts per million.
const EVERYWHERE: u32 = 600_000;

/// One scheduled fault.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Injection {
    /// Time in virtual milliseconds since the workload began.
    pub at_ms: u64,
    /// Kind of fault.
    pub kind: FaultKind,
    /// Target of the fault.
    pub target: Target,
    /// Duration, in milliseconds.
    pub lasts_ms: u64,
    /// Strength. The unit depends on the kind.
    pub strength: u64,
}

/// Returns the fault schedule: the scenario's explicit list if it has one, otherwise faults drawn from its rules, in
/// order of time.
#[must_use]
pub fn injections(scenario: &Scenario, random: &SeededRandom) -> Vec<Injection> {
    if let Some(schedule) = &scenario.faults.injections {
        return schedule.clone();
    }
    let end_ms = scenario.workload.seconds * 1_000;
    let mut all = Vec::new();
    for (index, rule) in scenario.faults.effective_rules(scenario.machines()).iter().enumerate() {
        // Each rule has its own random stream, so that its draws do not affect the other rules.
        let random = random.named(&format!("{} {index}", rule.kind));
        let until_ms = rule.until_ms.unwrap_or(end_ms).min(end_ms);
        let mut times_ms = rule.at_ms.clone();
        if let Some(every_ms) = rule.every_ms {
            let mut at_ms = rule.from_ms + random.below(every_ms.saturating_mul(2)).max(1);
            while at_ms < until_ms {
                times_ms.push(at_ms);
                at_ms += random.below(every_ms.saturating_mul(2)).max(1);
            }
        }
        all.extend(times_ms.into_iter().map(|at_ms| draw_fault(scenario, rule, at_ms, &random)));
    }
    all.sort_by_key(|injection| injection.at_ms);
    all
}

fn draw_fault(scenario: &Scenario, rule: &Rule, at_ms: u64, random: &SeededRandom) -> Injection {
    let kind = rule.kind;
    let [shortest, longest] = rule.lasts_ms.unwrap_or_else(|| kind.default_lasts_ms());
    let [least, most] = rule.strength.unwrap_or_else(|| kind.default_strength());
    let target = if rule.targets.is_empty() {
        random_target(scenario, kind.target_kind(), random)
    } else {
        random.pick(&rule.targets).clone()
    };
    Injection {
        at_ms,
        kind,
        target,
        lasts_ms: random.between(shortest, longest),
        strength: random.between(least, most),
    }
}

fn random_target(scenario: &Scenario, reach: TargetKind, random: &SeededRandom) -> Target {
    let province: ProvinceId = *random.pick(&scenario.provinces());
    let index = random.between(1, scenario.topology.replicas);
    match reach {
        TargetKind::Province => Target::Province(province),
        TargetKind::Nation => Target::All,
        TargetKind::Network if random.chance(EVERYWHERE) => Target::All,
        TargetKind::Machine if random.chance(AT_LEADER) => Target::Leader(province),
        TargetKind::Machine | TargetKind::Network => Target::Machine(province, index),
        TargetKind::Link => {
            // At least half of the cuts are within a province, where they affect replication.
            let other = if random.chance(500_000) { province } else { *random.pick(&scenario.provinces()) };
            let (from, mut to) =
                (name_of(province, index), name_of(other, random.between(1, scenario.topology.replicas)));
            if from == to {
                to = name_of(other, index % scenario.topology.replicas + 1);
            }
            Target::Link(from, to)
        }
    }
}
