//! Model check: the reference model ([`crate::reference`]) applies the committed log and must produce the same replies,
//! postings and final rows.
//!
//! The model implements only some commands (see [`Reference::knows`]). It stops reading a province's log at the first
//! other command; the report names that command and counts the entries that were not compared.

use std::collections::{BTreeMap, BTreeSet};

use mpss_domain::ProvinceId;

use super::{FinalState, Observation, Property};
use crate::reference::Reference;
use crate::tally::Tally;

pub(super) struct Replay {
    models: BTreeMap<ProvinceId, Reference>,
    stopped: BTreeSet<ProvinceId>,
    tally: Tally,
}

impl Replay {
    pub(super) const fn new(tally: Tally) -> Self {
        Self { models: BTreeMap::new(), stopped: BTreeSet::new(), tally }
    }
}

impl Property for Replay {
    fn name(&self) -> &'static str {
        "the reference model agrees"
    }

    fn clause(&self) -> &'static str {
        "source §4 to §6"
    }

    fn observe(&mut self, seen: &Observation<'_>) -> Vec<String> {
        let Observation::Applied { province, entry, first: true, .. } = seen else { return Vec::new() };
        let unknown = entry.batch.commands.iter().find(|command| !Reference::knows(&command.command));
        if let Some(command) = unknown.filter(|_| !self.stopped.contains(province)) {
            self.tally.count(&format!("model stopped at {}", command.command.name()));
            self.models.remove(province);
            self.stopped.insert(*province);
        }
        if self.stopped.contains(province) {
            self.tally.count("model entries not compared");
            return Vec::new();
        }
        self.tally.count("model entries compared");
        let model = self.models.entry(*province).or_insert_with(|| Reference::new(*province));
        let violations = model.apply(entry.index, entry.batch, entry.replies, entry.journal);
        violations.into_iter().map(|what| format!("entry {} of {province}: {what}", entry.index)).collect()
    }

    fn check_final(&mut self, rest: &FinalState<'_>) -> Vec<String> {
        let mut violations = Vec::new();
        for (province, model) in &self.models {
            let Some(leader) = rest.country.leader(*province) else { continue };
            self.tally.count("provinces replayed to the end");
            let differs = rest.country.read(&leader, |state| model.compare(state)).unwrap_or_default();
            violations.extend(differs.into_iter().map(|what| format!("{province}: {what}")));
        }
        violations
    }
}
