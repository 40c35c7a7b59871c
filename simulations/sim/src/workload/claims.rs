//! Disputes and incidents about the orders of the random workload, for all products and kinds of account.

use std::time::Duration;

use mpss_client::Request;
use mpss_client::support::disputes::{self, DisputeEntryRequest, OpenDisputeRequest};
use mpss_client::support::order_actions::{RefundIncidentRequest, refund_incident};
use mpss_core::amount::yuan;
use mpss_domain::support::disputes::Dispute;
use mpss_domain::{DisputeId, State};
use mpss_runtime::Clock;

use super::fixtures::PRICE;
use super::flows::Flow;
use super::subscriber::SubscriberWorkload;
use crate::world::SeededRandom;

/// Pause between two attempts to end a dispute, and their maximum number; enough to outlast all faults.
const PAUSE: Duration = Duration::from_secs(1);
const ATTEMPTS_MAX: u32 = 120;
/// Maximum number of orders in an incident.
const INCIDENT_ORDERS_MAX: usize = 3;

impl SubscriberWorkload {
    /// Disputes an order. The SP then accepts or the buyer withdraws, sometimes while another refund is requested.
    pub(super) async fn dispute(&self, key: &str, random: &SeededRandom) {
        if self.bought.is_empty() {
            return;
        }
        let (serving, order) = random.pick(&self.bought);
        let Some(sp) = self.sold_by.get(order) else { return };
        let amount = random.chance(400_000).then(|| yuan(PRICE / 2).into());
        let body = OpenDisputeRequest { reason: "not_delivered".into(), text: key.to_owned(), amount };
        let opened = self.send(Flow::Dispute, self.me.home, key, &disputes::open_dispute(order, &body)).await;
        let Some(id) = opened.and_then(|opened| opened.text("dispute_id").parse::<DisputeId>().ok()) else { return };

        let has_rival = random.chance(300_000);
        let rival = async {
            if has_rival {
                self.request_return(Flow::Dispute, (*serving, order), Some(PRICE / 4), &format!("{key}-rival")).await;
            }
        };
        let ending = async {
            for attempt in 0..ATTEMPTS_MAX {
                let key = format!("{key}-{attempt}");
                let request = if random.chance(700_000) {
                    let body = DisputeEntryRequest { action: "accept".into(), text: None };
                    let accept: Request = Request::post(format!("/v1/sp/disputes/{id}/entries"), &body);
                    self.request(Flow::Dispute, *serving, &key, &accept).signed_by_sp(sp)
                } else {
                    let withdrawal = disputes::add_entry(&id.to_string(), "withdraw", None);
                    self.request(Flow::Dispute, self.me.home, &key, &withdrawal)
                };
                self.session.send(&request).await;
                self.session.country().clock().sleep(PAUSE).await;
                // A refund that is declined opens the dispute again.
                let is_open = |state: &State| Some(state.dispute(id).is_some_and(Dispute::is_open));
                if self.wait_for(*serving, is_open).await == Some(false) {
                    return;
                }
            }
        };
        tokio::join!(Box::pin(rival), Box::pin(ending));
    }

    /// Has staff refund the subscriber's latest orders of one province, with one approval.
    pub(super) async fn refund_incident(&self, key: &str, random: &SeededRandom) {
        let Some((serving, _)) = self.bought.last() else { return };
        let orders = self.bought.iter().rev().filter(|(province, _)| province == serving);
        let incident = RefundIncidentRequest {
            order_ids: orders.take(INCIDENT_ORDERS_MAX).map(|(_, order)| order.as_str().into()).collect(),
            amount: random.chance(500_000).then(|| yuan(PRICE / 4).into()),
            reason: "outage of the SP".to_owned(),
        };
        self.send(Flow::Incident, *serving, key, &refund_incident(&incident)).await;
    }
}
