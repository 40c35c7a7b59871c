//! Lottery bets (期次): the SP opens draws that close within seconds and moves their closing times. Subscribers bet
//! until the close, and slightly after. Staff cancel some draws.

use std::time::Duration;

use mpss_client::{Request, endpoints};
use mpss_runtime::{Clock, Random};
use serde_json::json;

use super::fixtures::PRICE;
use super::flows::Flow;
use super::subscriber::{SubscriberWorkload, rfc3339};
use crate::world::SeededRandom;
use crate::world::clock::BEGIN_MS;

/// Share of turns in which the SP opens a draw or moves its close, per million.
const OPEN_PPM: u32 = 150_000;
/// Minimum and maximum time until a draw closes, in ms.
const CLOSES_MS: (u64, u64) = (1_000, 9_000);
/// Number of distinct draws of a lottery.
const DRAWS: u64 = 20;
/// Maximum time between a bet and the cancellation of its draw, in ms. Some draws have closed by then.
const CANCELS_MS_MAX: u64 = 2_500;

impl SubscriberWorkload {
    pub(super) async fn bet(&mut self, key: &str, random: &SeededRandom) {
        let scope = *random.pick(&[Flow::Local, Flow::Roaming, Flow::National]);
        let lottery = self.product_matching(|product| product.draws, scope, random);
        if !random.chance(OPEN_PPM) {
            let requested = if scope == Flow::National { self.location } else { lottery.province };
            let purchase = self.order(&lottery, *random.pick(&[1, 1, 2]));
            self.place_order(Flow::Bets, requested, key, &purchase).await;
            return;
        }
        let now = self.session.country().calendar().now_in(lottery.province).0 - BEGIN_MS.unsigned_abs();
        // Occasionally, a closing time in the past.
        let closes = if random.chance(50_000) { now / 2 } else { now + random.between(CLOSES_MS.0, CLOSES_MS.1) };
        let draw = endpoints::set_draw(&lottery.product, &format!("26{:03}", random.below(DRAWS)), &rfc3339(closes));
        self.send(Flow::Bets, lottery.province, key, &draw).await;
    }

    /// Bets on a new draw, and has staff cancel it. Some bets are partly refunded before that.
    pub(super) async fn cancel_draw(&mut self, key: &str, random: &SeededRandom) {
        let scope = *random.pick(&[Flow::Local, Flow::Roaming, Flow::National]);
        let lottery = self.product_matching(|product| product.draws, scope, random);
        let now = self.session.country().calendar().now_in(lottery.province).0 - BEGIN_MS.unsigned_abs();
        let id = format!("27{:03}", random.below(1_000));
        let draw =
            endpoints::set_draw(&lottery.product, &id, &rfc3339(now + random.between(CLOSES_MS.0, CANCELS_MS_MAX)));
        self.send(Flow::CancelDraw, lottery.province, &format!("{key}-draw"), &draw).await;

        let requested = if scope == Flow::National { self.location } else { lottery.province };
        let purchase = self.order(&lottery, 2);
        let bet = self.place_order(Flow::CancelDraw, requested, key, &purchase).await;
        self.session.country().clock().sleep(Duration::from_millis(random.below(CANCELS_MS_MAX))).await;
        if let Some(bet) = bet.filter(|_| random.chance(300_000)) {
            self.request_return(Flow::CancelDraw, (lottery.province, &bet), Some(PRICE), &format!("{key}-part")).await;
        }
        let path = format!("/v1/products/{}/draw/cancel", lottery.product);
        let cancellation: Request = Request::post(path, json!({ "draw_id": id }));
        self.send(Flow::CancelDraw, lottery.province, &format!("{key}-cancel"), &cancellation).await;
    }
}
