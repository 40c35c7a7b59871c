//! Bill payments: subscribers query the amount due and pay it, sometimes concurrently for the same bill, without a
//! query, or with a wrong amount. Some payments are reversed or refunded.

use mpss_client::{PlaceOrderRequest, endpoints};
use mpss_core::amount::yuan;
use mpss_domain::products::Application;
use mpss_partners::sp::amount_due;
use mpss_runtime::Random;

use super::cards::PurchasedOrder;
use super::fixtures::PRICE;
use super::flows::Flow;
use super::subscriber::SubscriberWorkload;
use crate::world::SeededRandom;

/// Share of turns in which a bill is paid, per million.
const PAY_PPM: u32 = 750_000;
/// Number of bills per SP; few, so that subscribers collide.
const BILLS: u64 = 12;
/// Number of customers that bills are issued to.
const FAMILIES: u64 = 4;
/// Share of payments without a password, per million.
const NO_PASSWORD_PPM: u32 = 350_000;

impl SubscriberWorkload {
    pub(super) async fn run_bill_flow(&mut self, key: &str, random: &SeededRandom) {
        if self.bills.is_empty() || random.chance(PAY_PPM) {
            self.pay_bill(key, random).await;
            return;
        }
        let (paid, due) = random.pick(&self.bills).clone();
        // A refund of half is refused, because a bill is refunded whole.
        let fen = *random.pick(&[None, Some(due), Some((due / 2).max(1))]);
        self.request_return(Flow::Bills, (paid.serving, &paid.order), fen, key).await;
    }

    async fn pay_bill(&mut self, key: &str, random: &SeededRandom) {
        let scope = *random.pick(&[Flow::Local, Flow::Roaming, Flow::National]);
        let product = self.product_of(Application::BillPayment, scope, random);
        let requested = if scope == Flow::National { self.location } else { product.province };
        let number = random.below(BILLS);
        // Occasionally, a number that no bill has.
        let fen = if random.chance(40_000) { 0 } else { 1 + number * 37 % PRICE.unsigned_abs() };
        // Bills belong to a few customers, which subscribers share.
        let number = format!("F{}-{number}-{fen}", number % FAMILIES);
        let due = amount_due(&number).map_or(1, i64::from);
        if random.chance(700_000) {
            self.get(Flow::Bills, requested, &endpoints::bill(&product.product, &number)).await;
        }
        // Occasionally, a wrong amount.
        let amount = if random.chance(60_000) { due + 1 } else { due };
        let has_password = !random.chance(NO_PASSWORD_PPM);
        // Only the home province's channel can vouch for the payer.
        let requested = if has_password { requested } else { self.me.home };
        let purchase = endpoints::place_order(&PlaceOrderRequest {
            bill_number: Some(number.into()),
            bill_amount: Some(yuan(amount).into()),
            payment_password: has_password.then(|| self.password.into()),
            ..self.order_body(&product)
        });
        // Two concurrent payments of the same bill.
        let paid = if random.chance(150_000) {
            let again = format!("{key}-again");
            let other = self.send(Flow::Bills, requested, &again, &purchase);
            let first = self.send(Flow::Bills, requested, key, &purchase);
            let (first, other) = tokio::join!(first, other);
            let responses = [(key, first), (again.as_str(), other)];
            let orders =
                responses.map(|(key, response)| response.and_then(|response| self.record_order(key, &response)));
            orders.into_iter().flatten().collect()
        } else {
            Vec::from_iter(self.place_order(Flow::Bills, requested, key, &purchase).await)
        };
        let bought = |order| (PurchasedOrder { serving: product.province, order, quantity: 1 }, due);
        self.bills.extend(paid.into_iter().map(bought));
    }
}
