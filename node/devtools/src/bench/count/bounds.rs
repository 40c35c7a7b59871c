//! Limits for the per-purchase costs, read from a file that records each change with its reason.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use serde::Deserialize;

use crate::bench::latency::figure;
use crate::command_line::Failure;

/// The table of the file that applies to this binary. Instruction counts depend on the build profile.
const PROFILE: &str = if cfg!(debug_assertions) { "dev" } else { "release" };

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Change {
    bound: u64,
    because: String,
}

/// The history of each cost's limit, by name. The last entry is the active limit.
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
                return Err(format!("{profile}.{name}: each limit needs its own reason"));
            }
        }
        Ok(bounds)
    }

    pub(super) fn of(&self, name: &str) -> Option<u64> {
        Some(self.0.get(name)?.last()?.bound)
    }

    /// Fails with one message for each count that exceeds its limit or has none.
    pub(super) fn hold(&self, counts: &[(&str, u64)]) -> Result<(), String> {
        let broken = counts.iter().filter_map(|&(name, count)| match self.of(name) {
            Some(bound) if count <= bound => None,
            Some(bound) => Some(format!(
                "{PROFILE}.{name}: a purchase takes {}, but the limit is {}; reduce the cost, or add a new limit with its reason",
                figure(count),
                figure(bound)
            )),
            None => Some(format!("{PROFILE}.{name} has no limit")),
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
    fn last_limit_applies_and_needs_its_own_reason() {
        let bounds = raised("orders name their till").expect("valid");
        assert_eq!(bounds.hold(&[("log_bytes", 90)]), Ok(()));
        assert!(bounds.hold(&[("log_bytes", 91)]).expect_err("above").contains("log_bytes: a purchase takes 91"));
        assert!(bounds.hold(&[("allocations", 1)]).expect_err("unbounded").contains("allocations has no limit"));
        assert!(raised(" ").is_err() && raised("first").is_err());
    }
}
