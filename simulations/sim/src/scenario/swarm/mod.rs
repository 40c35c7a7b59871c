//! Swarm testing (Groce et al., 2012): each seed draws its own topology, calendar, features, policies and kinds of faults.
//!
//! A run has only some of them, so each is frequent in it, and over many seeds any two features or policies meet.
//! The result is an ordinary [`Scenario`]. Each choice has its own random stream, so a new feature changes no other
//! choice of a seed.

mod calendars;
mod faults;
mod features;

use std::sync::Arc;

use self::calendars::{CALENDARS, Calendar};
pub(crate) use self::faults::drawn_kinds;
use self::features::{FEATURES, POLICIES};
use super::source::invalid;
use super::{Attacks, FaultKind, Faults, SECONDS_MAX, Scenario, ScenarioError};
use crate::workload::{Flow, FlowWeights};
use crate::world::SeededRandom;

/// The name that selects swarm testing in place of a scenario.
pub const NAME: &str = "swarm";
/// Its line in the list of scenarios.
pub const DESCRIPTION: &str = "the default: each seed draws its topology, features, policies and faults";

/// The provinces to draw from. Only 11 sends its SMS over HTTP.
const PROVINCES: [&str; 3] = ["11", "44", "51"];
/// Only its SMSC recognizes a resent SMS, so that the SMS to the members of companies can be counted.
const CORPORATE_PROVINCE: &str = PROVINCES[0];

/// What the command line has fixed.
#[derive(Debug, Clone, Default)]
pub struct Constraints {
    /// Names of a calendar, and of features, policies and kinds of faults that every seed has.
    pub with: Vec<String>,
    /// The codes of the provinces.
    pub provinces: Option<Vec<String>>,
    /// The number of replicas in each province.
    pub replicas: Option<u64>,
    /// The duration of the workload, over which the faults spread.
    pub seconds: Option<u64>,
}

/// A scenario while it is drawn.
struct Draw<'a> {
    scenario: Scenario,
    calendar: Calendar,
    constraints: &'a Constraints,
    random: Arc<SeededRandom>,
    /// The names of the features and policies so far.
    names: Vec<&'static str>,
}

/// Returns the names that [`Constraints::with`] accepts, by group.
#[must_use]
pub fn choices() -> [(&'static str, Vec<&'static str>); 4] {
    [
        ("calendars", CALENDARS.iter().map(|(calendar, _)| calendar.name()).collect()),
        ("features", FEATURES.iter().map(|feature| feature.name).collect()),
        ("policies", POLICIES.iter().map(|policy| policy.name).collect()),
        ("faults", drawn_kinds().map(FaultKind::name).collect()),
    ]
}

/// Draws the scenario of `seed`.
///
/// # Errors
/// [`ScenarioError`] if a constraint is unknown, or if the constraints exclude each other.
pub fn draw(seed: u64, constraints: &Constraints) -> Result<Scenario, ScenarioError> {
    let known = choices().map(|(_, names)| names).concat();
    if let Some(unknown) = constraints.with.iter().find(|name| !known.contains(&name.as_str())) {
        return Err(invalid("--with", format!("{unknown:?} is none of: {}", known.join(", "))));
    }
    let random = SeededRandom::new(seed).named(NAME);
    let mut calendars = CALENDARS.to_vec();
    calendars.retain(|(calendar, _)| constraints.allow(*calendar));
    if calendars.is_empty() {
        return Err(invalid("--with", "no calendar allows all of these with this topology; remove one"));
    }
    let calendar = weighted(&random.named("calendar"), &calendars);
    let mut scenario = Scenario { name: NAME.to_owned(), seed: Some(seed), ..Scenario::default() };
    scenario.faults = Faults { defaults: false, awaits_requests: true, ..Faults::default() };
    scenario.workload.attacks = Attacks::None;
    let mut draw = Draw { scenario, calendar, constraints, random, names: vec![calendar.name()] };
    draw.topology();
    draw.pace();
    draw.days();
    if let Some(seconds) = constraints.seconds {
        draw.scenario.workload.seconds = seconds.clamp(1, SECONDS_MAX);
    }
    draw.features();
    draw.faults();
    Ok(Scenario { description: draw.names.join(", "), ..draw.scenario })
}

impl Constraints {
    fn has(&self, name: &str) -> bool {
        self.with.iter().any(|wanted| wanted == name)
    }

    fn allow(&self, calendar: Calendar) -> bool {
        let features = FEATURES.iter().map(|feature| (feature.name, feature.calendars));
        let mut needs = features.chain(POLICIES.iter().map(|policy| (policy.name, policy.calendars)));
        CALENDARS.iter().all(|(other, _)| *other == calendar || !self.has(other.name()))
            && needs.all(|(name, calendars)| !self.has(name) || calendars.contains(&calendar))
            && drawn_kinds().all(|kind| !self.has(kind.name()) || faults::suits(kind, calendar))
            && self.provinces.as_ref().is_none_or(|codes| {
                calendar.provinces().contains(&codes.len())
                    && (calendar != Calendar::Corporate || *codes == [CORPORATE_PROVINCE])
            })
    }
}

impl Draw<'_> {
    /// Returns the random stream of the choice `name`, if the choice is fixed or is drawn with a chance of `percent`.
    fn choose(&self, name: &str, percent: u32) -> Option<Arc<SeededRandom>> {
        let random = self.random.named(name);
        (random.chance(percent * 10_000) || self.constraints.has(name)).then_some(random)
    }

    /// Most runs are small: features meet in one replica as they do in three, at a third of the processor time.
    fn topology(&mut self) {
        let random = self.random.named("topology");
        let range = self.calendar.provinces();
        let count = weighted(&random, &[(1, 12), (2, 76), (3, 12)]).clamp(*range.start(), *range.end());
        let first = *random.pick(&[0, 1, 2]);
        let mut codes: Vec<String> =
            PROVINCES.iter().cycle().skip(first).take(count).map(|&code| code.into()).collect();
        codes.sort();
        if self.calendar == Calendar::Corporate {
            codes = vec![CORPORATE_PROVINCE.to_owned()];
        }
        let replicas = match self.calendar {
            Calendar::OneDay => weighted(&random, &[(1, 45), (3, 52), (5, 3)]),
            _ => weighted(&random, &[(1, 80), (3, 20)]),
        };
        let topology = &mut self.scenario.topology;
        topology.provinces = self.constraints.provinces.clone().unwrap_or(codes);
        topology.replicas = self.constraints.replicas.unwrap_or(replicas);
        topology.hot_ms = *random.pick(&[0, 1_000, 1_000, 3_000]);
    }

    /// Draws the size of the workload, and keeps a random part of the flows that need no feature.
    fn pace(&mut self) {
        let random = self.random.named("pace");
        let provinces = self.scenario.topology.provinces.len();
        let workload = &mut self.scenario.workload;
        workload.seconds = random.between(10, 16);
        workload.subscribers = (*random.pick(&[4, 6, 8]) / provinces.max(1)).max(2);
        workload.pause_ms = [50, *random.pick(&[500, 900, 1_300])];
        workload.twice_ppm = *random.pick(&[20_000, 60_000, 250_000]);
        workload.hot_sp_ppm = *random.pick(&[300_000, 600_000, 900_000]);
        for &flow in Flow::ALL {
            let usual = FlowWeights::default().weight(flow);
            let factors: &[u32] = match flow {
                Flow::Local | Flow::Roaming | Flow::National => &[1, 1, 2],
                Flow::Reversal | Flow::Refund => &[2, 4, 8],
                _ => &[0, 0, 1, 6],
            };
            *workload.weights.weight_mut(flow) = usual * *self.random.named(flow.name()).pick(factors) / 2;
        }
    }
}

/// Picks one of `choices` in proportion to its weight.
fn weighted<T: Copy>(random: &SeededRandom, choices: &[(T, u64)]) -> T {
    let mut rest = random.between(1, choices.iter().map(|(_, weight)| weight).sum());
    let found = choices.iter().find(|(_, weight)| {
        rest = rest.saturating_sub(*weight);
        rest == 0
    });
    found.expect("the weights sum to the bound").0
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::scenario::injections;

    fn drawn(seed: u64, with: &[&str]) -> Result<Scenario, ScenarioError> {
        draw(seed, &Constraints { with: with.iter().map(|&name| name.to_owned()).collect(), ..Constraints::default() })
    }

    fn names_of(scenario: &Scenario) -> BTreeSet<&str> {
        scenario.description.split(", ").chain(scenario.faults.rules.iter().map(|rule| rule.kind.name())).collect()
    }

    #[test]
    fn drawn_scenario_is_valid_and_round_trips_through_toml() {
        for seed in 1..=100 {
            let scenario = drawn(seed, &[]).expect("no constraints");
            assert_eq!(Scenario::parse(&scenario.to_toml()), Ok(scenario), "seed {seed}");
        }
    }

    #[test]
    fn five_hundred_seeds_draw_every_choice_and_every_flow() {
        let scenarios: Vec<_> = (1..=500).map(|seed| drawn(seed, &[]).expect("no constraints")).collect();
        let seen: BTreeSet<_> = scenarios.iter().flat_map(names_of).collect();
        for name in choices().map(|(_, names)| names).concat() {
            assert!(seen.contains(name), "{name}");
        }
        for flow in Flow::ALL {
            assert!(scenarios.iter().any(|scenario| scenario.workload.weights.weight(*flow) > 0), "{flow:?}");
        }
    }

    #[test]
    fn any_two_features_or_policies_meet_within_a_thousand_seeds() {
        let scenarios: Vec<_> = (1..=1_000).map(|seed| drawn(seed, &[]).expect("no constraints")).collect();
        let seeds: Vec<_> = scenarios.iter().map(names_of).collect();
        let [_, (_, features), (_, policies), _] = choices();
        let names = [features, policies].concat();
        for (one, other) in names.iter().flat_map(|one| names.iter().map(move |other| (one, other))) {
            assert!(seeds.iter().any(|seed| seed.contains(one) && seed.contains(other)), "{one} and {other}");
        }
        for name in names {
            assert!(seeds.iter().any(|seed| !seed.contains(name)), "every seed has {name}");
        }
    }

    #[test]
    fn longer_workload_has_faults_until_its_end() {
        let constraints = Constraints { seconds: Some(60), ..Constraints::default() };
        let rules = (1..=10).flat_map(|seed| draw(seed, &constraints).expect("they fit").faults.rules);
        assert!(rules.flat_map(|rule| rule.at_ms).any(|at_ms| at_ms > 50_000));
    }

    #[test]
    fn corporate_calendar_needs_its_province() {
        for (code, is_allowed) in [(CORPORATE_PROVINCE, true), ("44", false)] {
            let provinces = Some(vec![code.to_owned()]);
            let constraints = Constraints { with: vec!["corporate".to_owned()], provinces, ..Constraints::default() };
            assert_eq!(draw(1, &constraints).is_ok(), is_allowed, "{code}");
        }
    }

    #[test]
    fn link_without_traffic_gets_no_fault() {
        let mut faults = 0;
        for seed in 1..=200 {
            let scenario = drawn(seed, &[]).expect("no constraints");
            let weights = scenario.workload.weights;
            for injection in injections(&scenario, &SeededRandom::new(seed)) {
                let has_traffic = match injection.kind.name().split('_').next() {
                    Some("bank") => weights.card + weights.bank_top_up > 0,
                    Some("ismp") => weights.bill > 0,
                    Some("recharge") => weights.recharge > 0,
                    Some("upp") => !scenario.topology.upp_accounts.is_empty() || weights.migrate > 0,
                    _ => continue,
                };
                assert!(has_traffic, "seed {seed}: {injection:?}");
                faults += 1;
            }
        }
        assert!(faults > 50, "{faults}");
    }

    #[test]
    fn fixed_choices_are_in_every_seed_and_contradictions_are_refused() {
        let with = ["midnights", "awards", "low-limits", "crash_at_work"];
        for seed in 1..=20 {
            let scenario = drawn(seed, &with).expect("they fit");
            assert!(names_of(&scenario).is_superset(&with.into()), "{scenario:?}");
        }
        for with in [["month", "attacks"], ["month", "corporate"], ["awards", "no-such"]] {
            assert_eq!(drawn(1, &with).map_err(|error| error.key), Err("--with".to_owned()), "{with:?}");
        }
    }
}
