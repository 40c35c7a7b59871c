//! At the end of the run, each valid award has been credited in the winner's home province exactly once, no other award
//! has, and no bet is both awarded and reversed.

use std::collections::BTreeMap;

use mpss_domain::fulfilment::lottery::awards::{AwardStatus, PrizeStatus};
use mpss_domain::{AwardId, Money, Msisdn, OrderId, OrderStatus, State};

use super::{FinalState, Property};

#[derive(Default)]
pub(super) struct Awards;

/// Winner and amount of each award, according to either the serving or the home provinces.
type Credits = BTreeMap<AwardId, (Msisdn, Money)>;

fn awarded(state: &State, violations: &mut Vec<String>) -> Credits {
    let mut bets = BTreeMap::<OrderId, AwardId>::new();
    for award in state.awards().filter(|award| award.status.is_in_effect()) {
        if let Some(other) = bets.insert(award.order, award.id) {
            violations.push(format!("the bet {} was awarded by {other} and by {}", award.order, award.id));
        }
        let undone = state.order(award.order).filter(|order| {
            order.status != OrderStatus::Delivered || order.refunded.is_positive() || order.refund_pending.is_positive()
        });
        if let Some(order) = undone {
            violations.push(format!(
                "{} was awarded for the bet {}, which is {}",
                award.id,
                order.id,
                order.status.name()
            ));
        }
    }
    let accepted = state.awards().filter(|award| award.status == AwardStatus::Accepted);
    accepted.map(|award| (award.id, (award.msisdn, award.net()))).collect()
}

fn credited(state: &State) -> Credits {
    let credited = state.prizes().filter(|prize| !matches!(prize.status, PrizeStatus::Refused(_)));
    credited.map(|prize| (prize.id, (prize.msisdn, prize.amount))).collect()
}

impl Property for Awards {
    fn name(&self) -> &'static str {
        "awards reach their winners once"
    }

    fn clause(&self) -> &'static str {
        "source §6.4: one award per award id and per winning bet"
    }

    fn check_final(&mut self, rest: &FinalState<'_>) -> Vec<String> {
        let country = rest.country;
        let mut total_awarded = Credits::new();
        let mut total_credited = Credits::new();
        let mut violations = Vec::new();
        for province in &country.plan().provinces {
            let Some(leader) = country.leader(*province) else { continue };
            let seen = country.read(&leader, |state| {
                let mut violations = Vec::new();
                (awarded(state, &mut violations), credited(state), violations)
            });
            let Some((awarded, credited, here)) = seen else { continue };
            total_awarded.extend(awarded);
            total_credited.extend(credited);
            violations.extend(here);
        }
        for (award, what) in &total_awarded {
            if total_credited.get(award) != Some(what) {
                violations.push(format!(
                    "{award}: {what:?} was awarded, but {:?} was credited in the home province",
                    total_credited.get(award)
                ));
            }
        }
        for award in total_credited.keys().filter(|award| !total_awarded.contains_key(award)) {
            violations.push(format!(
                "{award}: {:?} was credited in the home province without a valid award",
                total_credited[award]
            ));
        }
        violations
    }
}
