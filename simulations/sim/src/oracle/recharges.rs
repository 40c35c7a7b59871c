//! A recharge card is credited once, at face value, and only after the recharge platform has redeemed it. At the end of
//! the run, every redeemed card is credited and none remains reserved.

use std::collections::BTreeMap;

use mpss_domain::rails::recharge::RechargeStatus;
use mpss_domain::state::journal::{JournalBody, PostingReason};
use mpss_domain::{Money, RailName, State, TopUpId};

use super::accounting::doubts::in_doubt;
use super::{FinalState, Observation, Property};
use crate::tally::Tally;

pub(super) struct Recharges {
    tally: Tally,
    /// Amount credited by each top-up.
    credited: BTreeMap<TopUpId, Money>,
}

impl Recharges {
    pub(super) fn new(tally: Tally) -> Self {
        Self { tally, credited: BTreeMap::new() }
    }
}

impl Property for Recharges {
    fn name(&self) -> &'static str {
        "a recharge card is credited once"
    }

    fn clause(&self) -> &'static str {
        "source §5.2: topping up by recharge card"
    }

    fn observe(&mut self, seen: &Observation<'_>) -> Vec<String> {
        let Observation::Applied { province, entry, first: true, .. } = seen else { return Vec::new() };
        let mut violations = Vec::new();
        for record in entry.journal {
            let JournalBody::Posted { reason: PostingReason::TopUp(id), statement: Some(line), .. } = &record.body
            else {
                continue;
            };
            // The statement line of the source bank account.
            if line.amount.is_negative() {
                continue;
            }
            if entry.state.recharge(*id).is_some() {
                self.tally.count("recharge cards credited");
            }
            if entry.state.bank_top_up(*id).is_some() {
                self.tally.count("top-ups by bank card credited");
            }
            if let Some(before) = self.credited.insert(*id, line.amount) {
                violations.push(format!("entry {} of {province}: {id} was credited {before} and again", entry.index));
            }
        }
        violations
    }

    fn check_final(&mut self, rest: &FinalState<'_>) -> Vec<String> {
        let country = rest.country;
        let mut violations = Vec::new();
        let mut credited = BTreeMap::<_, Vec<TopUpId>>::new();
        let (mut sum, mut doubt) = (Money::ZERO, Money::ZERO);
        for province in &country.plan().provinces {
            let Some(leader) = country.leader(*province) else { continue };
            doubt += country
                .read(&leader, |state| in_doubt(state, |call| call.rail == RailName::Recharge))
                .unwrap_or_default();
            let read = |state: &State| state.recharges().cloned().collect::<Vec<_>>();
            for row in country.read(&leader, read).unwrap_or_default() {
                if !row.status.is_final() {
                    violations.push(format!("{} is still {}", row.id, row.status.name()));
                }
                if row.status == RechargeStatus::Credited {
                    sum += row.amount;
                    credited.entry(row.card).or_default().push(row.id);
                    if self.credited.get(&row.id) != Some(&row.amount) {
                        let booked = self.credited.get(&row.id);
                        violations
                            .push(format!("{} of {} is credited and {booked:?} is in the ledger", row.id, row.amount));
                    }
                }
            }
        }
        let twice = credited.into_iter().filter(|(_, top_ups)| top_ups.len() > 1);
        violations.extend(twice.map(|(card, top_ups)| format!("{card:?} was credited by {top_ups:?}")));
        let (used, kept) = country.rails().read_recharge(|book| (Money::fen(book.used_fen()), book.set_aside()));
        if (used - sum).abs() > doubt {
            violations.push(format!("cards of {used} were used, and {sum} was credited"));
        }
        if kept > 0 && doubt == Money::ZERO {
            violations.push(format!("{kept} recharge cards are still reserved"));
        }
        violations
    }
}
