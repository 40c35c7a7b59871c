//! Expands fault rules into a schedule. The schedule is drawn from the seed before the run starts, so that the run can
//! be repeated with a subset of the faults.

use mpss_domain::ProvinceId;
use mpss_runtime::Random;
use mpss_steps::Partner;
use serde::{Deserialize, Serialize};

use super::{FaultKind, Rule, Scenario, Target, TargetKind};
use crate::country::name_of;
use crate::world::SeededRandom;

/// Share of machine faults that target the current leader, in parts per million.
const AT_LEADER: u32 = 350_000;
/// Share of network faults that affect the whole network, in parts per million.
const EVERYWHERE: u32 = 600_000;
/// Latest start of a fault during a step, in ms after the start of the step. A roaming purchase takes about as long.
const STEP_OFFSET_MAX_MS: u64 = 15;
/// Maximum duration of a fault that starts during a step, in ms.
const STEP_FAULT_MAX_MS: u64 = 5_000;

/// The kinds of faults that may start during any step; a repeated kind is more frequent. None of them makes a partner
/// refuse or moves a number, so they change no expected result.
const STEP_FAULTS: &[FaultKind] = {
    use FaultKind::*;
    &[
        Crash,
        Crash,
        Crash,
        Crash,
        Restart,
        Blackout,
        Pause,
        SlowNode,
        StalledSync,
        LeadershipHandedOver,
        Cut,
        Isolation,
        ProvinceCut,
        ProvinceCut,
        Loss,
        Delay,
        Duplication,
        Reordering,
        SpLoses,
        SpLate,
        SpTwice,
        SmscLoses,
        SmscLate,
        SmscTwice,
    ]
};
/// Further kinds, for steps that use a partner.
const PARTNER_FAULTS: [(Partner, [FaultKind; 3]); 3] = [
    (Partner::Bank, [FaultKind::BankLoses, FaultKind::BankLate, FaultKind::BankTwice]),
    (Partner::Ismp, [FaultKind::IsmpLoses, FaultKind::IsmpLate, FaultKind::IsmpTwice]),
    (Partner::Upp, [FaultKind::UppLoses, FaultKind::UppLate, FaultKind::UppTwice]),
];

/// One scheduled fault.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Injection {
    /// The step from whose start `at_ms` counts, as a line of the text of the steps, from 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub step: Option<usize>,
    /// Time in virtual milliseconds since the start of the step or, without one, of the workload.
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
/// order of time, and then the faults during steps.
#[must_use]
pub fn injections(scenario: &Scenario, random: &SeededRandom) -> Vec<Injection> {
    if let Some(schedule) = &scenario.faults.injections {
        return schedule.clone();
    }
    let end_ms = scenario.workload.seconds * 1_000;
    let (provinces, mut all) = (scenario.provinces(), Vec::new());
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
        all.extend(times_ms.into_iter().map(|at_ms| draw_fault(scenario, &provinces, rule, at_ms, &random)));
    }
    all.sort_by_key(|injection| injection.at_ms);
    all.extend(during_steps(scenario, &random.named("during steps")));
    all
}

/// Draws the faults that start during steps. They spare the set-up before the first case, and the national platform and the
/// partners that the steps do not use.
fn during_steps(scenario: &Scenario, random: &SeededRandom) -> Vec<Injection> {
    let Some(count) = scenario.faults.during_steps else { return Vec::new() };
    let Ok(script) = scenario.script() else { return Vec::new() };
    let set_up_lines = scenario.steps.lines().position(|line| line.trim_start().starts_with("case ")).unwrap_or(0);
    let mut steps = script.lines();
    steps.retain(|step| *step > set_up_lines);
    let of_partners = PARTNER_FAULTS.into_iter().filter(|(partner, _)| script.uses(*partner));
    let mut kinds: Vec<FaultKind> =
        STEP_FAULTS.iter().copied().chain(of_partners.flat_map(|(_, kinds)| kinds)).collect();
    kinds.retain(|kind| !scenario.faults.without.contains(kind));
    if steps.is_empty() || kinds.is_empty() {
        return Vec::new();
    }
    let uses_national = script.uses(Partner::Upp) || scenario.steps.contains("in=00");
    let mut provinces = scenario.provinces();
    provinces.retain(|province| uses_national || !province.is_national());
    let draw = |_| {
        let rule = Rule::default_for(*random.pick(&kinds), scenario.machines());
        let drawn = draw_fault(scenario, &provinces, &rule, random.between(0, STEP_OFFSET_MAX_MS), random);
        Injection { step: Some(*random.pick(&steps)), lasts_ms: drawn.lasts_ms.min(STEP_FAULT_MAX_MS), ..drawn }
    };
    (0..count).map(draw).collect()
}

fn draw_fault(
    scenario: &Scenario,
    provinces: &[ProvinceId],
    rule: &Rule,
    at_ms: u64,
    random: &SeededRandom,
) -> Injection {
    let kind = rule.kind;
    let [shortest, longest] = rule.lasts_ms.unwrap_or_else(|| kind.default_lasts_ms());
    let [least, most] = rule.strength.unwrap_or_else(|| kind.default_strength());
    let target = if rule.targets.is_empty() {
        random_target(scenario, provinces, kind.target_kind(), random)
    } else {
        random.pick(&rule.targets).clone()
    };
    Injection {
        step: None,
        at_ms,
        kind,
        target,
        lasts_ms: random.between(shortest, longest),
        strength: random.between(least, most),
    }
}

fn random_target(scenario: &Scenario, provinces: &[ProvinceId], reach: TargetKind, random: &SeededRandom) -> Target {
    let province: ProvinceId = *random.pick(provinces);
    let index = random.between(1, scenario.topology.replicas);
    match reach {
        TargetKind::Province => Target::Province(province),
        TargetKind::Nation => Target::All,
        TargetKind::Network if random.chance(EVERYWHERE) => Target::All,
        TargetKind::Machine if random.chance(AT_LEADER) => Target::Leader(province),
        TargetKind::Machine | TargetKind::Network => Target::Machine(province, index),
        TargetKind::Link => {
            // At least half of the cuts are within a province, where they affect replication.
            let other = if random.chance(500_000) { province } else { *random.pick(provinces) };
            let (from, mut to) =
                (name_of(province, index), name_of(other, random.between(1, scenario.topology.replicas)));
            if from == to {
                to = name_of(other, index % scenario.topology.replicas + 1);
            }
            Target::Link(from, to)
        }
    }
}
