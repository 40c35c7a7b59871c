//! A subscriber is debited only in the home province, according to the number plan of the debit or a newer one.
//! Subscribers of other operators are never debited.

use mpss_domain::command;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use mpss_domain::state::journal::{JournalBody, PostingReason};
use mpss_domain::{Command, LogTime, Msisdn, NumberPlan, Operator, OrderId, Outcome, ProvinceId, TransferId};

use super::{Observation, Property};

#[derive(Default)]
pub(super) struct DebitsAtHome {
    plans: BTreeMap<u64, Arc<NumberPlan>>,
    /// The active epoch of each province.
    epochs: BTreeMap<ProvinceId, u64>,
    /// The plan of each province after the previous entry.
    before: BTreeMap<ProvinceId, Arc<NumberPlan>>,
}

/// Returns `true` if the number belongs to another operator under `plan`.
fn is_foreign(plan: &NumberPlan, msisdn: Msisdn, now: LogTime) -> bool {
    let ported = plan.ported.get(&msisdn).filter(|ported| ported.from <= now);
    ported.is_some_and(|ported| ported.operator != Operator::ChinaTelecom)
}

/// Returns the province of the range that contains the number's first seven digits.
fn home_in(plan: &NumberPlan, msisdn: Msisdn) -> Option<ProvinceId> {
    let prefix = u32::try_from(msisdn.number() / 10_000).ok()?;
    let (mut low, mut high) = (0, plan.ranges.len());
    while low < high {
        let middle = low.midpoint(high);
        let range = &plan.ranges[middle];
        if prefix < range.first {
            high = middle;
        } else if prefix > range.last {
            low = middle + 1;
        } else {
            return Some(range.province);
        }
    }
    None
}

impl DebitsAtHome {
    fn check(&self, province: ProvinceId, msisdn: Msisdn, epoch: u64) -> Option<String> {
        let own = self.epochs.get(&province).copied().unwrap_or_default();
        let plan = self.plans.get(&own.max(epoch))?;
        let home = home_in(plan, msisdn);
        (home != Some(province)).then(|| {
            let home = home.map_or("nowhere".to_owned(), |home| home.to_string());
            format!("{province} debited {msisdn}, whose home is {home} under plan {}", plan.epoch)
        })
    }
}

impl Property for DebitsAtHome {
    fn name(&self) -> &'static str {
        "only the home province debits"
    }

    fn clause(&self) -> &'static str {
        "source §4.2: the home province debits"
    }

    fn observe(&mut self, seen: &Observation<'_>) -> Vec<String> {
        let (province, entry) = match seen {
            Observation::Applied { province, entry, first: true, .. } => (*province, entry),
            _ => return Vec::new(),
        };
        let (mut orders, mut transfers) = (BTreeSet::<OrderId>::new(), BTreeSet::<TransferId>::new());
        for record in entry.journal {
            let JournalBody::Posted { reason, statement: Some(line), .. } = &record.body else { continue };
            match *reason {
                PostingReason::Purchase(order) => drop(orders.insert(order)),
                PostingReason::Transfer(transfer) if line.amount.is_negative() => drop(transfers.insert(transfer)),
                _ => {}
            }
        }
        let mut violations = Vec::new();
        // Each debit is checked once. A repeated request after a new plan in the same entry only replays its response.
        for (command, reply) in entry.batch.commands.iter().zip(entry.replies) {
            // A replayed response says nothing about the active plan.
            if reply.replayed {
                continue;
            }
            let debit = match (&*super::executed(&command.command, entry.state), &reply.outcome) {
                (Command::InstallNumberPlan(plan), Outcome::Done) => {
                    self.epochs.insert(province, plan.epoch);
                    self.plans.entry(plan.epoch).or_insert_with(|| Arc::new((**plan).clone()));
                    None
                }
                (Command::PlaceOrder(command::Purchase { msisdn, epoch, .. }), Outcome::Order(order))
                    if orders.remove(order) =>
                {
                    Some((*msisdn, *epoch))
                }
                (Command::Pay(request), Outcome::Paid(_)) if orders.remove(&request.order) => {
                    Some((request.msisdn, request.epoch))
                }
                // A confirmation carries no epoch, so the province's own plan applies.
                (Command::Confirm(confirm), Outcome::ConfirmationReply(confirmed))
                    if orders.remove(&confirmed.order)
                        || confirmed.transfer.is_some_and(|id| transfers.remove(&id)) =>
                {
                    Some((confirm.msisdn, 0))
                }
                (Command::Transfer(command::TransferOrder { payer, epoch, .. }), Outcome::Transfer(transfer))
                    if transfers.remove(transfer) =>
                {
                    Some((*payer, *epoch))
                }
                _ => None,
            };
            let Some((msisdn, epoch)) = debit else { continue };
            violations.extend(self.check(province, msisdn, epoch));
            // The same entry may have ported the number, before or after the debit.
            let (after, now) = (entry.state.plan(), entry.state.now());
            let was_foreign = self.before.get(&province).is_none_or(|before| is_foreign(before, msisdn, now));
            if was_foreign && is_foreign(after, msisdn, now) && epoch <= after.epoch {
                violations.push(format!("{province} debited {msisdn}, who is another operator's subscriber"));
            }
        }
        self.before.insert(province, entry.state.plan().clone());
        violations
    }
}
