//! Acknowledged changes are durable: each is in its province's log, each acknowledged order and transfer exists, no
//! order that was reported as paid is declined, and a work order or dispute has each acknowledged text once.

use mpss_domain::support::work_orders::{Author, Content, WorkOrderEntry};
use mpss_domain::{AnyId, OrderId, State, TransferId};

use super::{FinalState, Property};

/// The statuses of an order that do not report a payment.
const UNPAID: [&str; 3] = ["declined", "paying", "awaiting_confirmation"];

/// Counts the entries with this text in the work order or dispute with this id.
fn count_text(state: &State, id: &str, text: &str) -> usize {
    if let Some(dispute) = id.parse().ok().and_then(|id| state.dispute(id)) {
        return dispute.history.iter().filter(|entry| entry.text == text).count();
    }
    let has_text = |entry: &&WorkOrderEntry| match &entry.content {
        Content::Text(written) => written == text,
        // A rule that escalates copies an earlier text.
        Content::Escalation(escalation) => entry.author != Author::System && escalation.wanted == text,
        _ => false,
    };
    id.parse().ok().and_then(|id| state.work_order(id)).map_or(0, |row| row.entries.iter().filter(has_text).count())
}

#[derive(Default)]
pub(super) struct AcknowledgedChanges;

impl Property for AcknowledgedChanges {
    fn name(&self) -> &'static str {
        "acknowledged changes are durable"
    }

    fn clause(&self) -> &'static str {
        "source §10: an acknowledged purchase survives any one machine"
    }

    fn check_final(&mut self, rest: &FinalState<'_>) -> Vec<String> {
        let FinalState { country, client_log } = rest;
        let mut violations = Vec::new();
        for (id, acknowledged) in &client_log.orders {
            let Ok(order) = id.parse::<OrderId>() else {
                violations.push(format!("{id} is not an order id"));
                continue;
            };
            let Some(leader) = country.leader(acknowledged.serving) else { continue };
            let found = country.read(&leader, |state| state.order(order).map(|order| order.status.name()));
            match found.flatten() {
                None => violations
                    .push(format!("order {id} was acknowledged as {} but does not exist", acknowledged.status)),
                Some("declined") if !UNPAID.contains(&acknowledged.status.as_str()) => {
                    violations.push(format!("order {id} was acknowledged as {} and is declined", acknowledged.status));
                }
                Some(_) => {}
            }
        }
        for (id, home) in &client_log.transfers {
            let Some(leader) = country.leader(*home) else { continue };
            let found = id.parse::<TransferId>().ok();
            let found = found.and_then(|id| country.read(&leader, |state| state.transfer(id).is_some()));
            if found != Some(true) {
                violations.push(format!("transfer {id} was acknowledged but does not exist"));
            }
        }
        for (id, text) in &client_log.texts {
            country.tally().count("acknowledged texts");
            let leader = id.parse().ok().and_then(AnyId::province).and_then(|province| country.leader(province));
            let found = leader.and_then(|leader| country.read(&leader, |state| count_text(state, id, text)));
            if found != Some(1) {
                violations.push(format!("{id} has the acknowledged text {text} {} times", found.unwrap_or_default()));
            }
        }
        for ack in &client_log.acks {
            let Some(leader) = country.leader(ack.province) else { continue };
            let index = country.read(&leader, State::index).unwrap_or_default();
            if ack.index > index {
                let (key, at) = (&ack.key, ack.index);
                violations.push(format!("request {key} was acknowledged with entry {at}, {leader} ends with {index}"));
            }
        }
        violations
    }
}
