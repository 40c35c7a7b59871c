//! Tickets: holders present them at one or two gates, and request refunds before, during or after the check.

use mpss_domain::fulfilment::tickets::TicketId;
use mpss_domain::products::Application;
use mpss_runtime::Random;

use super::cards::PurchasedOrder;
use super::flows::Flow;
use super::gate::Gate;
use super::subscriber::SubscriberWorkload;
use crate::world::SeededRandom;

/// Share of turns that make a purchase, per million.
const BUY_PPM: u32 = 400_000;
/// Share of checks that carry an idempotency key, per million.
const IDEMPOTENT_PPM: u32 = 500_000;

impl SubscriberWorkload {
    pub(super) async fn run_ticket_flow(&mut self, key: &str, random: &SeededRandom) {
        if self.tickets.is_empty() || random.chance(BUY_PPM) {
            let quantity = *random.pick(&[1, 1, 2, 3]);
            let kind = (Flow::Tickets, Application::Ticketing);
            if let Some(bought) = self.buy_some(kind, quantity, key, random).await {
                self.tickets.push(bought);
            }
            return;
        }
        let bought = random.pick(&self.tickets).clone();
        let position = u32::try_from(random.between(1, u64::from(bought.quantity))).unwrap_or(1);
        // Occasionally, a ticket that does not exist.
        let position = if random.chance(20_000) { bought.quantity + 1 } else { position };
        let remembered = random.chance(IDEMPOTENT_PPM);
        let gate = |name: &str| self.gate(&bought, position, format!("{key}-{name}"), remembered);
        let (Some(east), Some(west)) = (gate("east"), gate("west")) else { return };
        match random.below(10) {
            0..=1 => {
                east.check(random).await;
                // A repeated request must get the same response.
                east.check(random).await;
            }
            2..=3 => {
                tokio::join!(east.check(random), west.check(random));
            }
            4 => {
                tokio::join!(east.check(random), east.check(random));
            }
            5 => {
                east.check(random).await;
                west.check(random).await;
            }
            6 => {
                tokio::join!(east.check(random), self.return_items(Flow::Tickets, &bought, Some(1), key));
            }
            7 => {
                tokio::join!(east.check(random), self.return_items(Flow::Tickets, &bought, None, key));
            }
            8 => drop(self.return_items(Flow::Tickets, &bought, Some(1), key).await),
            _ => drop(self.return_items(Flow::Tickets, &bought, None, key).await),
        }
    }

    fn gate(&self, bought: &PurchasedOrder, position: u32, key: String, is_idempotent: bool) -> Option<Gate<'_>> {
        let order = bought.order.parse().ok()?;
        Some(Gate { session: &self.session, ticket: TicketId { order, position }, key, is_idempotent })
    }
}
