//! Customer service of a province. It sees a subscriber's orders even before the buyer has a response.

use std::time::Duration;

use mpss_domain::{OrderStatus, ProvinceId};
use mpss_runtime::{Clock, Random};
use serde_json::json;

use super::Flow;
use super::api_session::{ApiSession, Body, Question};
use crate::world::SeededRandom;

/// Interval between polls, and their maximum number.
const LOOK: Duration = Duration::from_millis(1);
const LOOKS_MAX: u32 = 500;

/// A subscriber's call to customer service.
pub(super) struct Desk {
    pub(super) session: ApiSession,
    pub(super) msisdn: String,
    /// The serving province.
    pub(super) serving: ProvinceId,
}

impl Desk {
    /// Waits until the subscriber has an order with a pending payment, and requests its reversal.
    pub(super) async fn reverse_what_is_paying(&self, key: &str, random: &SeededRandom) {
        let clock = self.session.country().clock().clone();
        for _ in 0..LOOKS_MAX {
            clock.sleep(LOOK).await;
            let Some(order) = self.paying() else { continue };
            // A random delay varies the race with the payment.
            clock.sleep(Duration::from_millis(random.below(20))).await;
            let question = Question {
                who: "service desk".to_owned(),
                flow: Flow::Impatient.name(),
                province: self.serving,
                method: "POST",
                path: format!("/v1/orders/{order}/reversal"),
                key: format!("{key}-desk"),
                body: Body::Json(json!({ "reason": "buyer called" })),
            };
            self.session.ask(&question).await;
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
