//! Built-in scenarios.

use mpss_steps::FLOWS;

use super::{Scenario, ScenarioError};

/// Name and TOML source of each built-in scenario, except the flows.
pub const NAMED: &[(&str, &str)] = &[
    ("calm", include_str!("../../../scenarios/calm.toml")),
    ("first-steps", include_str!("../../../scenarios/first-steps.toml")),
    ("overtaking", include_str!("../../../scenarios/overtaking.toml")),
    ("races", include_str!("../../../scenarios/races.toml")),
    ("card-and-bill", include_str!("../../../scenarios/card-and-bill.toml")),
    ("closing", include_str!("../../../scenarios/closing.toml")),
    ("upp-wallet", include_str!("../../../scenarios/upp-wallet.toml")),
    ("by-phone", include_str!("../../../scenarios/by-phone.toml")),
    ("free-products", include_str!("../../../scenarios/free-products.toml")),
    ("sp-requests", include_str!("../../../scenarios/sp-requests.toml")),
    ("roaming-partition", include_str!("../../../scenarios/roaming-partition.toml")),
    ("disks", include_str!("../../../scenarios/disks.toml")),
    ("lost-index", include_str!("../../../scenarios/lost-index.toml")),
    ("one-plan", include_str!("../../../scenarios/one-plan.toml")),
    ("whole-nation", include_str!("../../../scenarios/whole-nation.toml")),
    ("country", include_str!("../../../scenarios/country.toml")),
    ("ocs", include_str!("../../../scenarios/ocs.toml")),
    ("accounting", include_str!("../../../scenarios/accounting.toml")),
    ("month", include_str!("../../../scenarios/month.toml")),
    ("cold-rows", include_str!("../../../scenarios/cold-rows.toml")),
    ("one-wrong-machine", include_str!("../../../scenarios/one-wrong-machine.toml")),
    ("rush", include_str!("../../../scenarios/rush.toml")),
    ("slow-bank", include_str!("../../../scenarios/slow-bank.toml")),
    ("bugs-and-sites", include_str!("../../../scenarios/bugs-and-sites.toml")),
    ("restore", include_str!("../../../scenarios/restore.toml")),
    ("attackers", include_str!("../../../scenarios/attackers.toml")),
    ("takeover", include_str!("../../../scenarios/takeover.toml")),
    ("customer-service", include_str!("../../../scenarios/customer-service.toml")),
    ("corporate", include_str!("../../../scenarios/corporate.toml")),
    ("compliance", include_str!("../../../scenarios/compliance.toml")),
    ("compliance-month", include_str!("../../../scenarios/compliance-month.toml")),
];

/// Returns the name and TOML source of each built-in scenario. A flow's name is its number.
pub fn built_in() -> impl Iterator<Item = (&'static str, &'static str)> {
    NAMED.iter().copied().chain(FLOWS.iter().map(|flow| (flow.number, flow.file)))
}

/// Parses the built-in scenario `name`. Returns `None` if there is none.
#[must_use]
pub fn named(name: &str) -> Option<Result<Scenario, ScenarioError>> {
    let (_, text) = built_in().find(|(known, _)| *known == name)?;
    Some(Scenario::parse(text).map(|scenario| Scenario { name: name.to_owned(), ..scenario }))
}
