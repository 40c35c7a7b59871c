//! An order is delivered only after its SP has accepted it, and an SP that accepted a reversed order has received a
//! cancellation. Orders delivered from the vault send no webhook.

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
                let from_vault = |order| state.cards_of(order).is_some();
                let order = |order: &Order| {
                    (order.id, order.status.name(), from_vault(order.id), country.sps().record_of(order))
                };
                state.orders().map(order).collect::<Vec<_>>()
            });
            for (id, status, from_vault, record) in orders.unwrap_or_default() {
                let (accepted, cancelled) = (record.delivered > 0, record.cancelled);
                if from_vault && accepted {
                    violations.push(format!(
                        "{leader}: order {id} is {status} from the vault, but its SP received a webhook"
                    ));
                }
                if matches!(status, "delivered" | "partly_refunded") && !accepted && !from_vault {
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
