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
struct LimitChange {
    limit: u64,
    reason: String,
}

/// The history of each cost's limit, by name. The last entry is the active limit.
#[derive(Debug, Deserialize)]
pub(super) struct CostLimits(BTreeMap<String, Vec<LimitChange>>);

impl CostLimits {
    pub(super) fn read(path: &Path) -> Result<Self, Failure> {
        let limits = std::fs::read_to_string(path)
            .map_err(|error| error.to_string())
            .and_then(|text| Self::parse(&text, PROFILE));
        limits.map_err(|reason| Failure::usage(format!("--limits {}: {reason}", path.display())))
    }

    fn parse(text: &str, profile: &str) -> Result<Self, String> {
        let mut all: BTreeMap<String, Self> = toml::from_str(text).map_err(|error| error.to_string())?;
        let limits = all.remove(profile).ok_or_else(|| format!("there is no [{profile}]"))?;
        for (name, changes) in &limits.0 {
            let mut reasons = BTreeSet::from([""]);
            if !changes.iter().all(|change| reasons.insert(change.reason.trim())) {
                return Err(format!("{profile}.{name}: each limit needs its own reason"));
            }
        }
        Ok(limits)
    }

    pub(super) fn of(&self, name: &str) -> Option<u64> {
        Some(self.0.get(name)?.last()?.limit)
    }

    /// Fails with one message for each count that exceeds its limit or has none.
    pub(super) fn check(&self, counts: &[(&str, u64)]) -> Result<(), String> {
        let broken = counts.iter().filter_map(|&(name, count)| match self.of(name) {
            Some(limit) if count <= limit => None,
            Some(limit) => Some(format!(
                "{PROFILE}.{name}: a purchase takes {}, but the limit is {}; reduce the cost, or add a new limit with its reason",
                figure(count),
                figure(limit)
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

    fn raised(because: &str) -> Result<CostLimits, String> {
        CostLimits::parse(
            &format!("dev.log_bytes = [{{ limit = 80, reason = 'first' }}, {{ limit = 90, reason = '{because}' }}]"),
            "dev",
        )
    }

    #[test]
    fn last_limit_applies_and_needs_its_own_reason() {
        let limits = raised("orders name their till").expect("valid");
        assert_eq!(limits.check(&[("log_bytes", 90)]), Ok(()));
        assert!(limits.check(&[("log_bytes", 91)]).expect_err("above").contains("log_bytes: a purchase takes 91"));
        assert!(limits.check(&[("allocations", 1)]).expect_err("unbounded").contains("allocations has no limit"));
        assert!(raised(" ").is_err() && raised("first").is_err());
    }
}
