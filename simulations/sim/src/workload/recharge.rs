//! Recharge cards (充值卡). Most are new and used once; some are submitted concurrently, reused, taken from another
//! subscriber, or mistyped.

use mpss_client::{TopUpRequest, endpoints};
use mpss_runtime::Random;

use super::flows::Flow;
use super::subscriber::SubscriberWorkload;
use crate::world::SeededRandom;

/// Face values of recharge cards, in fen.
const FACE_VALUES: [i64; 4] = [100, 300, 500, 1_000];

/// The PIN of the `n`-th card of a subscriber.
fn pin(msisdn: &str, n: u32) -> String {
    format!("77{msisdn}{n:05}")
}

impl SubscriberWorkload {
    pub(super) async fn recharge(&mut self, key: &str, random: &SeededRandom) {
        let mine = self.me.msisdn.clone();
        let pin = match random.below(20) {
            // One of the subscriber's earlier cards.
            0..=2 if self.recharge_count > 0 => {
                pin(&mine, u32::try_from(random.below(self.recharge_count.into())).unwrap_or(0))
            }
            // Another subscriber's card, which may be used, in use or not yet issued.
            3..=5 => {
                let neighbour = &random.pick(&self.fixtures.subscribers).msisdn;
                pin(neighbour, u32::try_from(random.below(u64::from(self.recharge_count) + 1)).unwrap_or(0))
            }
            6 => format!("00{mine}{:05}", random.below(100)),
            _ => {
                let fresh = pin(&mine, self.recharge_count);
                self.recharge_count += 1;
                self.session.country().rails().issue_recharge_card(&fresh, *random.pick(&FACE_VALUES));
                fresh
            }
        };
        let card_pin = Some(pin.as_str().into());
        let body = TopUpRequest { method: "recharge_card".into(), card_pin, ..TopUpRequest::default() };
        let top_up = endpoints::top_up_by_card(&self.me.account, &body);
        let requested = self.home_or_here(random);
        let mine = self.send(Flow::Recharge, requested, key, &top_up);
        // Some try one card from two phones, or into two accounts.
        let other = match random.below(10) {
            0 => Some((requested, self.me.account.clone())),
            1 => {
                let neighbour = random.pick(&self.fixtures.subscribers);
                Some((neighbour.home, neighbour.account.clone()))
            }
            _ => None,
        };
        let accepted = if let Some((requested, account)) = other {
            let (again, top_up) = (format!("{key}-again"), endpoints::top_up_by_card(&account, &body));
            let other = self.send(Flow::Recharge, requested, &again, &top_up);
            tokio::join!(mine, other).0
        } else {
            mine.await
        };
        let Some(id) = accepted.filter(super::ClientResponse::is_success).map(|response| response.text("top_up_id"))
        else {
            return;
        };
        if random.chance(500_000) {
            self.get(Flow::Recharge, requested, &endpoints::top_up(&id)).await;
        }
    }
}
