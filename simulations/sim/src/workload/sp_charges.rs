//! Payments that an SP requests and the buyer confirms by SMS: charges, and reservations that the SP charges in whole or
//! in part, or releases.

use mpss_client::{SpChargeRequest, SpChargeReservationRequest, endpoints};
use mpss_domain::command::RefundOrder;
use mpss_domain::{Command, CommandEnvelope, Money, Msisdn, OrderId, OrderStatus, State};
use xxhash_rust::xxh3::xxh3_128;

use super::fixtures::{PRICE, SimProduct};
use super::flows::Flow;
use super::proposals::propose;
use super::subscriber::SubscriberWorkload;
use crate::world::SeededRandom;

impl SubscriberWorkload {
    pub(super) async fn pay_sp_charge(&mut self, key: &str, random: &SeededRandom) {
        let scope = if self.location == self.me.home { Flow::Local } else { Flow::Roaming };
        let product = self.product(*random.pick(&[scope, scope, Flow::National]), random);
        let reserve = random.chance(600_000);
        let body =
            SpChargeRequest { quantity: Some(2), reserve, ..SpChargeRequest::new(&self.me.msisdn, &product.product) };
        let request = self.request(Flow::SpCharge, product.province, key, &endpoints::sp_request_charge(&body));
        let Some(response) = self.session.send(&request.signed_by_sp(&product.sp)).await else { return };
        let id = response.text("order_id");
        let Ok(order) = id.parse::<OrderId>() else { return };

        let is_confirmed = self.confirm(Flow::SpCharge, order, key, random.chance(900_000)).await;
        if is_confirmed && (!reserve || self.charge_reservation(&product, order, key, random).await) {
            self.bought.push((product.province, id.clone()));
            self.sold_by.insert(id, product.sp.clone());
            if random.chance(300_000) {
                self.refund_as_isag(&product, order, key, random).await;
            }
        } else {
            // Otherwise the order would wait for minutes, and a reservation for an hour.
            let release = endpoints::sp_reverse_order(&id, "not needed");
            let request = self.request(Flow::SpCharge, product.province, &format!("{key}-release"), &release);
            self.session.send(&request.signed_by_sp(&product.sp)).await;
        }
    }

    /// Replies with the code of the order's SMS. Returns `true` if the buyer has agreed, and that is accepted.
    pub(super) async fn confirm(&self, flow: Flow, order: OrderId, key: &str, agrees: bool) -> bool {
        let msisdn: Msisdn = self.me.msisdn.parse().expect("a number");
        let code = |state: &State| state.confirmations_of(msisdn).find(|row| row.order == order).map(|row| row.code);
        let Some(code) = self.wait_for(self.me.home, code).await else { return false };
        let decision = if agrees { "agree" } else { "refuse" };
        let reply = endpoints::confirm_order(&self.me.msisdn, &order.to_string(), &format!("{code:06}"), decision);
        let response = self.send(flow, self.me.home, &format!("{key}-reply"), &reply).await;
        agrees && response.is_some_and(|response| response.is_success())
    }

    /// Charges one or both units, unless the SP changes its mind. Returns `true` if the charge is accepted.
    async fn charge_reservation(&self, product: &SimProduct, order: OrderId, key: &str, random: &SeededRandom) -> bool {
        let is_decided = |state: &State| {
            let status = state.order(order)?.status;
            (status == OrderStatus::Reserved || status.is_final()).then_some(())
        };
        if self.wait_for(product.province, is_decided).await.is_none() || random.chance(200_000) {
            return false;
        }
        let body = SpChargeReservationRequest { amount: None, quantity: random.chance(500_000).then_some(1) };
        let charge = endpoints::sp_charge_reservation(&order.to_string(), &body);
        let request = self.request(Flow::SpCharge, product.province, &format!("{key}-charge"), &charge);
        self.session.send(&request.signed_by_sp(&product.sp)).await.is_some_and(|response| response.is_success())
    }

    /// Proposes the command of the ISAG's `refundAmount`, which reverses the order or refunds a part.
    async fn refund_as_isag(&self, product: &SimProduct, order: OrderId, key: &str, random: &SeededRandom) {
        let amount = Money::fen(*random.pick(&[PRICE / 2, PRICE, 2 * PRICE]));
        let command = Command::ReverseOrRefundOrder(RefundOrder { order, amount, note: "refundAmount".to_owned() });
        let request = mpss_domain::Request { key: xxh3_128(format!("{key}-isag").as_bytes()), content: 0 };
        let command = CommandEnvelope::new(Some(request), command);
        Box::pin(propose(self.session.country(), product.province, &command, random)).await;
    }
}
