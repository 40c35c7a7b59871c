//! Bill payments: subscribers query the amount due and pay it, sometimes concurrently for the same bill, without a
//! query, or with a wrong amount. Some payments are reversed or refunded.

use mpss_core::amount::yuan;
use mpss_domain::products::Application;
use mpss_runtime::Random;
use mpss_simulators::sp::amount_due;
use serde_json::json;

use super::cards::Bought;
use super::flows::Flow;
use super::scene::PRICE;
use super::subscriber_workload::Living;
use crate::world::SeededRandom;

/// Share of turns in which a bill is paid, per million.
const PAYS: u32 = 750_000;
/// Number of bills per SP; few, so that subscribers collide.
const BILLS: u64 = 12;
/// Number of customers that bills are issued to.
const FAMILIES: u64 = 4;
/// Share of payments without a password, per million.
const WITHOUT: u32 = 350_000;

impl Living {
    pub(super) async fn live_by_bills(&mut self, key: &str, random: &SeededRandom) {
        if self.bills.is_empty() || random.happens(PAYS) {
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
        let goods = self.goods_of(Application::BillPayment, scope, random);
        let asked = if scope == Flow::National { self.location } else { goods.province };
        let number = random.below(BILLS);
        // Occasionally, a number that no bill has.
        let fen = if random.happens(40_000) { 0 } else { 1 + number * 37 % PRICE.unsigned_abs() };
        // Bills belong to a few customers, which subscribers share.
        let number = format!("F{}-{number}-{fen}", number % FAMILIES);
        let due = amount_due(&number).map_or(1, i64::from);
        if random.happens(700_000) {
            let path = format!("/v1/products/{}/bill?number={number}", goods.product);
            self.look(Flow::Bills, asked, path).await;
        }
        // Occasionally, a wrong amount.
        let amount = if random.happens(60_000) { due + 1 } else { due };
        let mut body = self.order(&goods, 1);
        body["bill_number"] = json!(number);
        body["bill_amount"] = json!(yuan(amount));
        if random.happens(WITHOUT) {
            body.as_object_mut().expect("an order").remove("payment_password");
        }
        // Two concurrent payments of the same bill.
        let paid = if random.happens(150_000) {
            let again = format!("{key}-again");
            let other = self.change(Flow::Bills, asked, "POST", "/v1/orders".to_owned(), &again, body.clone());
            let first = self.change(Flow::Bills, asked, "POST", "/v1/orders".to_owned(), key, body.clone());
            let (first, other) = tokio::join!(first, other);
            let answers = [(key, first), (again.as_str(), other)];
            let orders = answers.map(|(key, answer)| answer.and_then(|answer| self.took_order(key, &answer)));
            orders.into_iter().flatten().collect()
        } else {
            Vec::from_iter(self.place(Flow::Bills, asked, key, &body).await)
        };
        let bought = |order| (Bought { serving: goods.province, order, quantity: 1 }, due);
        self.bills.extend(paid.into_iter().map(bought));
    }
}
