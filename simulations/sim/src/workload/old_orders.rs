//! Flows that use evicted rows: repeating an old request, and proposing a wrong proof for an old order.

use mpss_client::endpoints;
use mpss_domain::cold::{Proof, Recall};
use mpss_domain::{Command, CommandEnvelope, OrderId};

use super::subscriber::SubscriberWorkload;
use super::{Flow, proposals};
use crate::country::name_of;
use crate::world::random::SeededRandom;

/// Number of orders whose proofs are forged; few, so that each has many versions.
const FORGED_ORDERS: usize = 4;

impl SubscriberWorkload {
    /// Repeats the request of an earlier order.
    pub(super) async fn repeat(&mut self, random: &SeededRandom) {
        if self.placed.is_empty() {
            return;
        }
        let (requested, key, purchase, first) = random.pick(&self.placed).clone();
        let Some(again) = self.send(Flow::Repeat, requested, &key, &purchase).await else {
            return;
        };
        if again.is_success() && again.text("order_id") != first {
            let what = format!("request {key}: first order {first}, long after {} {}", again.status, again.body);
            self.session.update_log(|reported| reported.contradictions.push(what));
        }
    }

    /// Proposes a wrong proof for an evicted order, then requests a refund of one fen.
    pub(super) async fn forge(&mut self, key: &str, random: &SeededRandom) {
        if self.bought.is_empty() {
            return;
        }
        let (serving, order) = random.pick(&self.bought[..self.bought.len().min(FORGED_ORDERS)]).clone();
        let country = self.session.country().clone();
        let node = country.context(&name_of(serving, random.between(1, country.plan().replicas)));
        let own = node
            .zip(order.parse::<OrderId>().ok())
            .and_then(|(node, id)| node.replica.view().proofs_of(id.into(), node.replica.journal_store()).ok()?.pop());
        if let Some(own) = own {
            let older = self.proofs.iter().find(|known| known.key == own.key && known.row != own.row);
            let other = self.proofs.iter().rev().find(|known| known.block.iter().all(|(key, _)| *key != own.key));
            let forged = match (older, other) {
                (Some(older), _) => Some(("proofs of an older version", older.clone())),
                (None, Some(other)) => {
                    Some(("proofs of another page", Proof { key: own.key, row: Vec::new(), ..other.clone() }))
                }
                (None, None) => None,
            };
            self.proofs.push(own);
            if let Some((what, proof)) = forged {
                country.tally().count(what);
                let recall = CommandEnvelope::internal(Command::Recall(Recall { proofs: vec![proof] }));
                proposals::propose(&country, serving, &recall, random).await;
            }
        }
        self.send(Flow::Forgery, serving, key, &endpoints::refund_order(&order, "0.01", "buyer asked")).await;
    }
}
