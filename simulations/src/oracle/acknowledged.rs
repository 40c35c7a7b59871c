//! Acknowledged changes are durable: each is in its province's log, each acknowledged order and transfer exists, and no
//! order that was reported as paid is declined.

use mpss_domain::{OrderId, TransferId};

use super::{FinalState, Property};

/// The statuses of an order that do not report a payment.
const UNPAID: [&str; 3] = ["declined", "paying", "awaiting_confirmation"];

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
        for ack in &client_log.acks {
            let Some(leader) = country.leader(ack.province) else { continue };
            let index = country.read(&leader, mpss_domain::State::index).unwrap_or_default();
            if ack.index > index {
                let (key, at) = (&ack.key, ack.index);
                violations.push(format!("request {key} was acknowledged with entry {at}, {leader} ends with {index}"));
            }
        }
        violations
    }
}
