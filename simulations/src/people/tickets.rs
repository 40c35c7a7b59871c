//! Tickets: holders present them at one or two gates, and request refunds before, during or after the check.

use mpss_domain::fulfilment::tickets::TicketId;
use mpss_domain::products::Application;
use mpss_runtime::Random;

use super::cards::Bought;
use super::flows::Flow;
use super::gate::Gate;
use super::subscriber_workload::Living;
use crate::world::SeededRandom;

/// Share of turns that make a purchase, per million.
const BUYS: u32 = 400_000;
/// Share of checks that carry an idempotency key, per million.
const REMEMBERED: u32 = 500_000;

impl Living {
    pub(super) async fn live_by_tickets(&mut self, key: &str, random: &SeededRandom) {
        if self.tickets.is_empty() || random.happens(BUYS) {
            let quantity = *random.pick(&[1, 1, 2, 3]);
            let kind = (Flow::Tickets, Application::Ticketing);
            if let Some(bought) = self.buy_some(kind, quantity, key, random).await {
                self.tickets.push(bought);
            }
            return;
        }
        let bought = random.pick(&self.tickets).clone();
        let place = u32::try_from(random.between(1, u64::from(bought.quantity))).unwrap_or(1);
        // Occasionally, a ticket that does not exist.
        let place = if random.happens(20_000) { bought.quantity + 1 } else { place };
        let remembered = random.happens(REMEMBERED);
        let gate = |name: &str| self.gate(&bought, place, format!("{key}-{name}"), remembered);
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
                tokio::join!(east.check(random), self.ask_back(Flow::Tickets, &bought, Some(1), key));
            }
            7 => {
                tokio::join!(east.check(random), self.ask_back(Flow::Tickets, &bought, None, key));
            }
            8 => drop(self.ask_back(Flow::Tickets, &bought, Some(1), key).await),
            _ => drop(self.ask_back(Flow::Tickets, &bought, None, key).await),
        }
    }

    fn gate(&self, bought: &Bought, place: u32, key: String, remembered: bool) -> Option<Gate<'_>> {
        let order = bought.order.parse().ok()?;
        Some(Gate { session: &self.session, ticket: TicketId { order, place }, key, remembered })
    }
}
