//! Once a reversal is recorded, even for an unknown payment, that payment never debits and its order is never paid.

use mpss_domain::command;
use std::collections::BTreeMap;

use mpss_domain::orders::OrderEvent;
use mpss_domain::state::journal::{JournalBody, PostingReason};
use mpss_domain::{Command, OrderId, Outcome, ProvinceId};

use super::{Observation, Property};

#[derive(Default)]
pub(super) struct LateDebits {
    /// Reversal in the home province: its province and log position.
    at_home: BTreeMap<OrderId, (ProvinceId, u64)>,
    /// Start of the reversal in the serving province: its log position.
    serving: BTreeMap<OrderId, u64>,
}

impl Property for LateDebits {
    fn name(&self) -> &'static str {
        "a reversed payment never debits"
    }

    fn clause(&self) -> &'static str {
        "source §5.3: a late response has no effect"
    }

    fn observe(&mut self, seen: &Observation<'_>) -> Vec<String> {
        let Observation::Applied { province, entry, first: true, .. } = seen else { return Vec::new() };
        let mut violations = Vec::new();
        for record in entry.journal {
            match &record.body {
                JournalBody::Posted { reason: PostingReason::Purchase(order), statement: Some(_), .. } => {
                    if let Some((home, index)) = self.at_home.get(order) {
                        violations.push(format!(
                            "{order} was debited by entry {} of {province}, reversed by entry {index} of {home}",
                            entry.index
                        ));
                    }
                }
                JournalBody::OrderMoved { order, event: OrderEvent::ReversalRequested(..) } => {
                    self.serving.insert(*order, entry.index);
                }
                JournalBody::OrderMoved { order, event: OrderEvent::Paid | OrderEvent::DeliveryRequested } => {
                    if let Some(index) = self.serving.get(order) {
                        violations.push(format!(
                            "{order} was paid by entry {} of {province}, its reversal began with entry {index}",
                            entry.index
                        ));
                    }
                }
                _ => {}
            }
        }
        for (command, reply) in entry.batch.commands.iter().zip(entry.replies) {
            if let (Command::ReversePayment(command::ReversePayment { order, .. }), Outcome::Reversed) =
                (&command.command, &reply.outcome)
            {
                self.at_home.entry(*order).or_insert((*province, entry.index));
            }
        }
        violations
    }
}
