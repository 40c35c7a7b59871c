//! The course of the live demo: a week of history, then about a purchase a second and a close whenever a day ends.
//!
//! One task does all of it, so none of its purchases is in flight when the clock jumps.

use std::time::Duration;

use futures::future::join_all;
use mpss_client::{PlaceOrderRequest, Request, Response, endpoints, yuan};
use mpss_domain::{BusinessDay, LogTime};
use serde_json::json;

use super::nation::{HISTORY_DAYS, HOUR_MS, Nation, Phase, Sale, Timeline};
use super::shop::{FEATURED, Product};
use super::subscribers::{CROWD, Subscriber, TOP_UP};
use super::{compliance, finance, service};
use crate::command_line::{Failure, Paint, Printer};
use crate::demo::cluster::SP_PROVINCE;
use crate::demo::compliance::SETTLE_MS;
use crate::demo::subscribers::PASSWORD;

/// The hours at which a day of the history sells each product once, with the preferred kind of account.
const ROUNDS: [(u64, &str); 3] = [(9, "virtual"), (13, "bank"), (19, "communication")];
/// Number of days at the end of the history on which the featured merchant refuses all orders.
const OUTAGE_DAYS: u32 = 2;
/// Interval between two background purchases.
const INTERVAL: Duration = Duration::from_millis(1_200);
/// Highest price of a background purchase, in fen. Dearer ones would soon dwarf the history and reach the daily limits.
const EVERYDAY_PRICE_MAX: i128 = 1_000;
/// Number of purchases shown.
const SALES_SHOWN: usize = 7;

/// Runs forever.
pub(super) async fn run(nation: &Nation, timeline: &Timeline, printer: &mut Printer) {
    let mut days = Days { nation, first_day: timeline.first_day(), open_day: timeline.first_day(), turn: 0 };
    let history = Box::pin(days.add_history(timeline)).await;
    nation.view.lock().story.opened_at = Some(nation.cluster.now());
    days.resume(history, printer);
    let everyday: Vec<_> = nation.shop.products.iter().filter(|product| product.price <= EVERYDAY_PRICE_MAX).collect();
    // Most roles see Guangdong, so its local products sell three times as often.
    let is_popular =
        |product: &&Product| product.serving.code() == SP_PROVINCE && product.is_offered_to(product.serving);
    let popular = everyday.iter().copied().filter(is_popular);
    let round: Vec<_> = everyday.iter().copied().chain(popular.clone()).chain(popular).collect();
    for product in round.into_iter().cycle() {
        let is_requested = tokio::time::timeout(INTERVAL, nation.next_day.notified()).await.is_ok();
        if is_requested || nation.cluster.now().business_day() > days.open_day {
            nation.view.lock().phase = Phase::Closing;
            let closed = Box::pin(days.next_day(is_requested)).await;
            days.resume(closed, printer);
        } else {
            let purchase = days.draw(product, &nation.subscribers[CROWD..], "virtual");
            Box::pin(buy(nation, Purchase { quantity: 1, ..purchase })).await;
        }
    }
}

struct Days<'a> {
    nation: &'a Nation,
    first_day: BusinessDay,
    /// The first day that has not been closed.
    open_day: BusinessDay,
    /// Number of purchases so far.
    turn: u64,
}

#[derive(Clone, Copy)]
pub(super) struct Purchase<'a> {
    pub(super) product: &'a Product,
    pub(super) buyer: &'a Subscriber,
    pub(super) account: &'static str,
    pub(super) quantity: u32,
}

impl<'a> Days<'a> {
    async fn add_history(&mut self, timeline: &Timeline) -> Result<(), Failure> {
        for number in 1..=HISTORY_DAYS {
            let (day, is_last) = (self.open_day, number == HISTORY_DAYS);
            if number == HISTORY_DAYS - OUTAGE_DAYS + 1 {
                self.set_featured_mode("refuses").await?;
            }
            for (hour, account) in ROUNDS {
                self.nation.advance_to(day.start().plus_ms(hour * HOUR_MS)).await?;
                // The subscribers whom the user can sign in as get a few orders too.
                self.sell_each_product(if number <= 2 && account == "virtual" { 0 } else { CROWD }, account).await;
            }
            if is_last {
                self.set_featured_mode("accepts").await?;
                finance::cause_differences(self.nation, BusinessDay(day.0 - 3)).await?;
            }
            Box::pin(finance::close(self.nation, self.first_day, day, is_last)).await?;
            self.open_day = day.next();
            self.nation.view.lock().phase = Phase::History(number);
        }
        // A midnight that has passed meanwhile is left to the next close.
        let last_minute = self.open_day.start().plus_ms(24 * HOUR_MS - 60_000);
        let present = || timeline.present().min(last_minute);
        // The story moves the clock, and must end before the present.
        self.nation.advance_to(LogTime(present().0 - 2 * SETTLE_MS)).await?;
        Box::pin(compliance::add_cases(self.nation, &finance::guangdong(self.nation))).await?;
        self.nation.advance_to(present()).await?;
        self.sell_each_product(CROWD, "virtual").await;
        Box::pin(service::add_cases(self.nation)).await
    }

    /// Closes the open day. On the user's request it also skips the night.
    async fn next_day(&mut self, is_requested: bool) -> Result<(), Failure> {
        Box::pin(finance::close(self.nation, self.first_day, self.open_day, false)).await?;
        if is_requested {
            self.nation.advance_to(self.open_day.next().start().plus_ms(ROUNDS[0].0 * HOUR_MS)).await?;
            self.sell_each_product(CROWD, "bank").await;
        }
        Ok(())
    }

    /// Reports the result of the history or of a close, and goes on with the day that the clock shows.
    fn resume(&mut self, result: Result<(), Failure>, printer: &mut Printer) {
        let failure = result.err().map(|failure| failure.message);
        if let Some(failure) = &failure {
            printer.line(printer.paint(Paint::Error, &format!("  ✗ {failure}")));
        }
        self.open_day = self.nation.cluster.now().business_day();
        let mut view = self.nation.view.lock();
        (view.phase, view.failure) = (Phase::Open, failure);
    }

    async fn set_featured_mode(&self, mode: &str) -> Result<(), Failure> {
        let request = Request::put(format!("/simulator/sps/{FEATURED}"), json!({ "mode": mode }));
        self.nation.control("sp", request).await.map(drop)
    }

    /// Sells each product once to the subscribers from index `first_buyer`, and waits until the orders are final.
    async fn sell_each_product(&mut self, first_buyer: usize, account: &'static str) {
        let nation = self.nation;
        let buyers = &nation.subscribers[first_buyer..];
        let purchases: Vec<_> =
            nation.shop.products.iter().map(|product| self.draw(product, buyers, account)).collect();
        join_all(purchases.into_iter().map(|purchase| Box::pin(buy_and_wait(nation, purchase)))).await;
    }

    /// Chooses the buyer and the quantity. They look random, but are the same in every run.
    fn draw(&mut self, product: &'a Product, buyers: &'a [Subscriber], account: &'static str) -> Purchase<'a> {
        self.turn += 1;
        let [who, how_many, ..] = self.turn.wrapping_mul(0x9E37_79B9_7F4A_7C15).to_be_bytes();
        let buyers: Vec<_> = buyers.iter().filter(|buyer| product.is_offered_to(buyer.home)).collect();
        let buyer = buyers[usize::from(who) % buyers.len()];
        let account = if buyer.has_external_accounts { account } else { "virtual" };
        // The phone bill has low limits, and an open amount is for one unit.
        let is_single = account == "communication" || product.title == super::compliance::FARE;
        let quantity = if is_single { 1 } else { 2 + u32::from(how_many % 4) };
        Purchase { product, buyer, account, quantity }
    }
}

/// Places an order, tops up the wallet if necessary, and shows the result. Returns the id of an accepted order.
pub(super) async fn buy(nation: &Nation, purchase: Purchase<'_>) -> Option<String> {
    let Purchase { product, buyer, account, quantity } = purchase;
    let place = if product.serving.is_national() { buyer.home } else { product.serving };
    let order = PlaceOrderRequest::new(&buyer.msisdn, &product.id, PASSWORD);
    let price = Some(yuan(product.price).into());
    let order = PlaceOrderRequest { quantity, price, account_kind: Some(account.into()), ..order };
    let request = endpoints::place_order(&order).with_field("location", place.to_string());
    let (caller, urls) = (&nation.caller, nation.cluster.urls(place));
    let mut result = caller.send(&urls, &request).await;
    if result.as_ref().is_ok_and(|response| response.code() == "insufficient_funds") {
        // A failure shows in the second attempt.
        let _ = caller.send(&nation.cluster.urls(buyer.home), &endpoints::top_up_in_cash(&buyer.wallet, TOP_UP)).await;
        result = caller.send(&urls, &request).await;
    }
    let refusal = match &result {
        Ok(response) if response.is_success() => None,
        Ok(response) => Some(response.code().to_owned()),
        Err(_) => Some("outcome_unknown".to_owned()),
    };
    let (title, fen) = (product.title, product.price * i128::from(quantity));
    let mut view = nation.view.lock();
    view.sales.push_front(Sale { buyer: buyer.name, home: buyer.home, serving: product.serving, title, fen, refusal });
    view.sales.truncate(SALES_SHOWN);
    result.ok().filter(Response::is_success).map(|response| response.text("order_id").to_owned())
}

/// Like [`buy`], and waits until the order is final. The buyer reads it, because a read by staff would be audited.
async fn buy_and_wait(nation: &Nation, purchase: Purchase<'_>) -> Option<Response> {
    let order = Box::pin(buy(nation, purchase)).await?;
    let sign_in = endpoints::create_session(&purchase.buyer.msisdn, PASSWORD);
    let session = nation.caller.send(&nation.cluster.urls(purchase.buyer.home), &sign_in).await.ok()?;
    let buyer = nation.caller.with_token(session.text("token"));
    buyer.send(&nation.cluster.urls(purchase.product.serving), &endpoints::order(&order).wait(10)).await.ok()
}
