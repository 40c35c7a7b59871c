//! An order is delivered only after its SP has accepted it, and an SP that accepted a reversed order has received a
//! cancellation. Orders from the vault and sales at a terminal send no webhook.

use mpss_domain::Order;

use super::{FinalState, Property};

#[derive(Default)]
pub(super) struct Deliveries;

impl Property for Deliveries {
    fn name(&self) -> &'static str {
        "SPs and orders agree"
    }

    fn clause(&self) -> &'static str {
        "source §6.3.1 steps 3 and 4"
    }

    fn check_final(&mut self, rest: &FinalState<'_>) -> Vec<String> {
        let country = rest.country;
        let mut violations = Vec::new();
        for province in &country.plan().provinces {
            let Some(leader) = country.leader(*province) else { continue };
            let orders = country.read(&leader, |state| {
                let is_immediate = |order| state.cards_of(order).is_some() || state.terminal_of(order).is_some();
                let order = |order: &Order| {
                    (order.id, order.status.name(), is_immediate(order.id), country.sps().record_of(order))
                };
                state.orders().map(order).collect::<Vec<_>>()
            });
            for (id, status, is_immediate, record) in orders.unwrap_or_default() {
                let (accepted, cancelled) = (record.delivered > 0, record.cancelled);
                if is_immediate && accepted {
                    violations.push(format!(
                        "{leader}: order {id} is {status} from the vault or at a terminal, but its SP received a webhook"
                    ));
                }
                if matches!(status, "delivered" | "partly_refunded") && !accepted && !is_immediate {
                    violations.push(format!("{leader}: order {id} is {status}, but its SP never accepted it"));
                }
                if status == "reversed" && accepted && !cancelled {
                    violations.push(format!("{leader}: order {id} is reversed, but its SP received no cancellation"));
                }
            }
        }
        violations
    }
}
