//! The bounds of the counts, as a file that keeps each change with its reason.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use serde::Deserialize;

use crate::bench::latency::figure;
use crate::command_line::Failure;

/// The table of the file that holds for this program: instructions depend on how it was built.
const PROFILE: &str = if cfg!(debug_assertions) { "dev" } else { "release" };

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Change {
    bound: u64,
    because: String,
}

/// By the name of a count, its changes; the last is in force.
#[derive(Debug, Deserialize)]
pub(super) struct Bounds(BTreeMap<String, Vec<Change>>);

impl Bounds {
    pub(super) fn read(path: &Path) -> Result<Self, Failure> {
        let bounds = std::fs::read_to_string(path)
            .map_err(|error| error.to_string())
            .and_then(|text| Self::parse(&text, PROFILE));
        bounds.map_err(|why| Failure::usage(format!("--bounds {}: {why}", path.display())))
    }

    fn parse(text: &str, profile: &str) -> Result<Self, String> {
        let mut all: BTreeMap<String, Self> = toml::from_str(text).map_err(|error| error.to_string())?;
        let bounds = all.remove(profile).ok_or_else(|| format!("there is no [{profile}]"))?;
        for (name, changes) in &bounds.0 {
            let mut reasons = BTreeSet::from([""]);
            if !changes.iter().all(|change| reasons.insert(change.because.trim())) {
                return Err(format!("{profile}.{name}: each bound needs a reason of its own"));
            }
        }
        Ok(bounds)
    }

    pub(super) fn of(&self, name: &str) -> Option<u64> {
        Some(self.0.get(name)?.last()?.bound)
    }

    /// Names every count that is above its bound, or has none.
    pub(super) fn hold(&self, counts: &[(&str, u64)]) -> Result<(), String> {
        let broken = counts.iter().filter_map(|&(name, count)| match self.of(name) {
            Some(bound) if count <= bound => None,
            Some(bound) => Some(format!(
                "{PROFILE}.{name}: a purchase takes {}, and may take {}; make it cheaper, or add a bound with its reason",
                figure(count),
                figure(bound)
            )),
            None => Some(format!("{PROFILE}.{name} has no bound")),
        });
        let broken: Vec<_> = broken.collect();
        if broken.is_empty() { Ok(()) } else { Err(broken.join("\n")) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn raised(because: &str) -> Result<Bounds, String> {
        Bounds::parse(
            &format!("dev.log_bytes = [{{ bound = 80, because = 'first' }}, {{ bound = 90, because = '{because}' }}]"),
            "dev",
        )
    }

    #[test]
    fn the_last_bound_counts_and_needs_a_reason_of_its_own() {
        let bounds = raised("orders name their till").expect("sound");
        assert_eq!(bounds.hold(&[("log_bytes", 90)]), Ok(()));
        assert!(bounds.hold(&[("log_bytes", 91)]).expect_err("above").contains("log_bytes: a purchase takes 91"));
        assert!(bounds.hold(&[("allocations", 1)]).expect_err("unbounded").contains("allocations has no bound"));
        assert!(raised(" ").is_err() && raised("first").is_err());
    }
}
