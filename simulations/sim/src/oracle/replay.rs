//! Model check: the reference model ([`crate::reference`]) follows the committed log and must expect the same replies,
//! records, rows and effects.
//!
//! An entry counts as compared only if the model has taken nothing in it from the state machine. Any other entry is
//! counted under its first omission.

use std::collections::BTreeMap;

use mpss_domain::ProvinceId;

use super::{FinalState, Observation, Property};
use crate::reference::{Comparison, Reference};
use crate::tally::{MODEL_COMPARED, MODEL_SKIPPED_PREFIX, MODEL_UNEXPLAINED_PREFIX, Tally};

pub(super) struct Replay {
    models: BTreeMap<ProvinceId, Reference>,
    /// The provinces whose log has gone back to an earlier entry, each with the newest entry applied since.
    restored: BTreeMap<ProvinceId, u64>,
    tally: Tally,
}

impl Replay {
    pub(super) const fn new(tally: Tally) -> Self {
        Self { models: BTreeMap::new(), restored: BTreeMap::new(), tally }
    }

    fn count(&self, omission: Option<&str>) {
        let Some(omission) = omission else { return self.tally.count(MODEL_COMPARED) };
        self.tally.count("model entries not compared");
        self.tally.count(&format!("{MODEL_SKIPPED_PREFIX}{omission}"));
    }
}

impl Property for Replay {
    fn name(&self) -> &'static str {
        "the reference model agrees"
    }

    fn clause(&self) -> &'static str {
        "source §4 to §6"
    }

    fn survives_rollback(&self) -> bool {
        true
    }

    fn observe(&mut self, seen: &Observation<'_>) -> Vec<String> {
        // After a restore there are no shadow states, so the models of all provinces start again from a replica's.
        if let Observation::Restored { province } = seen {
            self.restored.insert(*province, 0);
            self.models.clear();
        }
        let &Observation::Applied { province, entry, first, .. } = seen else { return Vec::new() };
        let newest = self.restored.get_mut(&province);
        if !newest.as_ref().map_or(first, |newest| entry.index > **newest) {
            return Vec::new();
        }
        if let Some(newest) = newest {
            *newest = entry.index;
        }
        if !self.restored.is_empty() && !self.models.contains_key(&province) {
            self.models.insert(province, Reference::resume(entry.state));
            self.count(Some("the first entry after a restore"));
            return Vec::new();
        }
        let model = self.models.entry(province).or_insert_with(|| Reference::new(province));
        let Comparison { differences, omissions, unexplained } =
            model.compare(entry.batch, entry.replies, entry.journal, entry.state);
        self.count(omissions.first().map(String::as_str));
        let name_entry = |what: String| format!("entry {} of {province}: {what}", entry.index);
        for what in unexplained {
            self.tally.count(&format!("{MODEL_UNEXPLAINED_PREFIX}{}", name_entry(what)));
        }
        differences.into_iter().map(name_entry).collect()
    }

    fn check_final(&mut self, _: &FinalState<'_>) -> Vec<String> {
        let mut violations = Vec::new();
        for (province, model) in &self.models {
            self.tally.count("provinces replayed to the end");
            violations.extend(model.check_state().into_iter().map(|what| format!("{province}: {what}")));
        }
        violations
    }
}
