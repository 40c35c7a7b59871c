//! Clearing nets to zero: for each pair of provinces, what one says it owes is what the other says it is owed: by
//! trade alone, and with the positions that were posted (decision 0500).

use std::collections::BTreeMap;

use mpss_domain::{LedgerAccount, ProvinceId, State};

use super::{AtRest, Property};

/// See the module.
#[derive(Default)]
pub(super) struct Clearing;

impl Property for Clearing {
    fn name(&self) -> &'static str {
        "clearing nets to zero"
    }

    fn clause(&self) -> &'static str {
        "product §5, 6.3.3 and 6.5: due_to and due_from"
    }

    fn at_rest(&mut self, rest: &AtRest<'_>) -> Vec<String> {
        let country = rest.country;
        let mut wrong = Vec::new();
        for debit in [State::traded, State::balance] {
            // Net of what `one` owes `other`, as each of them says.
            let mut says: BTreeMap<(ProvinceId, ProvinceId), i128> = BTreeMap::new();
            for one in &country.plan().provinces {
                let Some(leader) = country.leader(*one) else { continue };
                for other in &country.plan().provinces {
                    let owes = |state: &State| {
                        -debit(state, LedgerAccount::DueTo(*other)) - debit(state, LedgerAccount::DueFrom(*other))
                    };
                    says.extend(country.read(&leader, owes).map(|owes| ((*one, *other), owes)));
                }
            }
            for (&(one, other), owes) in &says {
                let owed = says.get(&(other, one)).copied().unwrap_or_default();
                if owes + owed != 0 {
                    wrong.push(format!("{one} says it owes {other} {owes} fen, {other} says it is owed {} fen", -owed));
                }
            }
        }
        wrong
    }
}
