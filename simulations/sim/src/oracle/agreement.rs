//! Replica consistency: replicas of a province have the same state at every log index.

use std::collections::BTreeMap;

use mpss_domain::ProvinceId;

use super::{FinalState, Observation, Property};

#[derive(Default)]
pub(super) struct Agreement {
    digests: BTreeMap<(ProvinceId, u64), (u64, u128)>,
}

impl Property for Agreement {
    fn name(&self) -> &'static str {
        "replicas agree"
    }

    fn clause(&self) -> &'static str {
        "source §10.3: both orders and payments are replicated"
    }

    fn survives_rollback(&self) -> bool {
        true
    }

    fn observe(&mut self, seen: &Observation<'_>) -> Vec<String> {
        match seen {
            Observation::Applied { machine, province, entry, digest, .. } => {
                let here = (entry.term, *digest);
                let known = *self.digests.entry((*province, entry.index)).or_insert(here);
                if known == here {
                    return Vec::new();
                }
                vec![format!(
                    "{machine} applied entry {} of term {} with digest {:032x}, before it was of term {} with {:032x}",
                    entry.index, here.0, here.1, known.0, known.1
                )]
            }
            Observation::Installed { machine, province, state } => {
                // A blank entry after the last command is not observed, so the index may be unknown.
                let before = self.digests.range((*province, 0)..=(*province, state.index())).next_back();
                match before {
                    Some(((_, index), (_, digest))) if *index == state.index() && *digest != state.digest() => {
                        vec![format!(
                            "{machine} installed a snapshot of entry {index} whose digest differs from the applied one"
                        )]
                    }
                    _ => Vec::new(),
                }
            }
            _ => Vec::new(),
        }
    }

    fn check_final(&mut self, rest: &FinalState<'_>) -> Vec<String> {
        divergences(rest.country)
    }
}

/// Returns `true` if all replicas run and have the same index and digest as their peers. Their contents are compared
/// only at the end, because that reads every row.
pub(super) fn have_converged(country: &crate::country::Country) -> bool {
    country.plan().provinces.iter().all(|province| {
        let at = |name: &String| country.read(name, |state| (state.index(), state.digest()));
        let mut replicas = country.names_of(*province).into_iter().map(|name| at(&name));
        let first = replicas.next().flatten();
        first.is_some() && replicas.all(|at| at == first)
    })
}

/// Describes the replicas that are down, lagging or divergent.
fn divergences(country: &crate::country::Country) -> Vec<String> {
    let mut violations = Vec::new();
    for province in &country.plan().provinces {
        let mut seen = BTreeMap::new();
        for name in country.names_of(*province) {
            let read = |state: &mpss_domain::State| (state.index(), state.digest(), state.content_digest());
            match country.context(&name).map(|node| node.replica.read(read)) {
                Some(at) => {
                    seen.insert(name, at);
                }
                None => violations.push(format!("{name} is not running")),
            }
        }
        let first = seen.values().next().copied();
        if seen.values().any(|at| Some(*at) != first) {
            violations.push(format!("{province}: index, running digest, content digest: {seen:x?}"));
        }
    }
    violations
}
