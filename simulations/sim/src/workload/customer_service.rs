//! Customer service of a province. It sees a subscriber's orders even before the buyer has a response.

use std::time::Duration;

use mpss_client::endpoints;
use mpss_domain::{OrderStatus, ProvinceId};
use mpss_runtime::{Clock, Random};

use super::Flow;
use super::api_session::{ApiSession, ClientRequest};
use crate::world::SeededRandom;

/// Interval between polls, and their maximum number.
const POLL_INTERVAL: Duration = Duration::from_millis(1);
const POLLS_MAX: u32 = 500;

/// A subscriber's call to customer service.
pub(super) struct CustomerService {
    pub(super) session: ApiSession,
    pub(super) msisdn: String,
    /// The serving province.
    pub(super) serving: ProvinceId,
}

impl CustomerService {
    /// Waits until the subscriber has an order with a pending payment, and requests its reversal.
    pub(super) async fn reverse_unpaid_order(&self, key: &str, random: &SeededRandom) {
        let clock = self.session.country().clock().clone();
        for _ in 0..POLLS_MAX {
            clock.sleep(POLL_INTERVAL).await;
            let Some(order) = self.paying() else { continue };
            // A random delay varies the race with the payment.
            clock.sleep(Duration::from_millis(random.below(20))).await;
            let (key, reversal) = (format!("{key}-desk"), endpoints::reverse_order(&order, "buyer called"));
            let request = ClientRequest::new("service desk", Flow::Impatient.name(), self.serving, &key, &reversal);
            self.session.send(&request).await;
            return;
        }
    }

    fn paying(&self) -> Option<String> {
        let country = self.session.country();
        let leader = country.leader(self.serving)?;
        let of_caller = |state: &mpss_domain::State| {
            let mut orders = state.orders().filter(|order| order.status == OrderStatus::Paying);
            orders.find(|order| order.msisdn.to_string() == self.msisdn).map(|order| order.id.to_string())
        };
        country.read(&leader, of_caller).flatten()
    }
}
