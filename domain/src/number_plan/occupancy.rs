//! The blocks that a province cannot give up, because it keeps records about their numbers.

use crate::base::billed_number::BilledNumber;
use crate::base::ids::Msisdn;
use crate::compliance::blocklist::national::has_listed_number_in_block;
use crate::number_plan::{Blocks, OccupiedBlock, blocks};
use crate::state::State;

fn first_numbers(list: &[Blocks]) -> impl Iterator<Item = Msisdn> {
    list.iter()
        .flat_map(|blocks| blocks.first..=blocks.last)
        .filter_map(|prefix| Msisdn::new(u64::from(prefix) * 10_000))
}

impl State {
    /// Returns the blocks of `list` that must keep their home. This counts their subscribers, so call it on a clone.
    #[must_use]
    pub fn occupied_blocks(&self, list: &[Blocks]) -> Vec<OccupiedBlock> {
        let count = |first: Msisdn| {
            let prefix = first.prefix();
            let rows = self.accounts.subscribers.keys_from(first).take_while(|msisdn| msisdn.prefix() == prefix);
            OccupiedBlock { prefix, subscribers: rows.count() as u16 }
        };
        first_numbers(&occupied(self, list)).map(count).collect()
    }
}

/// Returns the blocks of `list` that must keep their home. The cost does not depend on the number of subscribers.
pub(crate) fn occupied(state: &State, list: &[Blocks]) -> Vec<Blocks> {
    let mut found = Vec::new();
    for first in first_numbers(list).filter(|first| is_occupied(state, *first)) {
        blocks::push(&mut found, Blocks { first: first.prefix(), last: first.prefix() });
    }
    found
}

fn is_occupied(state: &State, first: Msisdn) -> bool {
    let is_inside = |msisdn: Msisdn| msisdn.prefix() == first.prefix();
    let member = state.corporate.coverages.current.iter_from(BilledNumber::Mobile(first)).next();
    let mut lines =
        state.accounts.lines.iter_from(first).map(|(msisdn, _)| *msisdn).take_while(|msisdn| is_inside(*msisdn));
    state.accounts.subscribers.keys_from(first).next().is_some_and(is_inside)
            || matches!(member, Some((BilledNumber::Mobile(msisdn), _)) if is_inside(*msisdn))
            // A former owner can still claim a balance or win a prize.
            || lines.any(|msisdn| !state.former_owners(msisdn).is_empty())
            || has_listed_number_in_block(state, first)
}
