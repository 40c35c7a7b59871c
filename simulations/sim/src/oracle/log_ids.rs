//! Entries with the same index and leader have the same payload, wherever they are sent or stored.

use std::collections::BTreeMap;

use mpss_cluster::inspect::LogPosition;
use mpss_domain::ProvinceId;

use super::{Observation, Property};

#[derive(Default)]
pub(super) struct LogIds {
    known: BTreeMap<(ProvinceId, LogPosition), u64>,
}

impl Property for LogIds {
    fn name(&self) -> &'static str {
        "a log id has one payload"
    }

    fn clause(&self) -> &'static str {
        "source §10.3: one order of events in each province"
    }

    fn observe(&mut self, seen: &Observation<'_>) -> Vec<String> {
        let (Observation::Appending { province, entries } | Observation::Durable { province, entries }) = seen else {
            return Vec::new();
        };
        let mut violations = Vec::new();
        for (position, hash) in *entries {
            let known = *self.known.entry((*province, *position)).or_insert(*hash);
            if known != *hash {
                violations.push(format!(
                    "{province}: {position:?} carries {known:016x} in one place and {hash:016x} in another"
                ));
            }
        }
        violations
    }
}
