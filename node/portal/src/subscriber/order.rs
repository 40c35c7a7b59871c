//! Order page, for the buyer alone: whoever has signed in with its number, or has placed it in this browser.

use askama::Template;
use axum::http::StatusCode;
use axum::response::Response;
use mpss_channels::http::ApiProblem;
use mpss_domain::{Msisdn, OrderId};
use serde_json::json;

use crate::page::{CameOut, Page, Trouble};
use crate::view::{Card, Cards, Order, Ticket, Tickets};
use crate::visit::Visit;

#[derive(Template)]
#[template(path = "portal/subscriber/order.html")]
struct Shown {
    p: Page,
    order: Order,
    result: CameOut,
    cards: Vec<Card>,
    /// There are cards, and nobody has seen them yet.
    may_reveal: bool,
    tickets: Vec<Ticket>,
    /// It waits for the buyer's word.
    asks: bool,
    /// The goods are on their way, and the buyer may say that they have arrived.
    may_receive: bool,
}

/// An order that may be shown.
pub(super) struct Own {
    pub(super) order: Order,
    pub(super) msisdn: Msisdn,
    /// The number is surely theirs: they have given its password, or a code that was sent to it.
    pub(super) proved: bool,
}

impl Visit {
    /// The order in the path, when it is theirs; another's is not found, whether it is there or not.
    pub(super) async fn own_order(&self) -> Result<Own, Response> {
        let id = self.id();
        let buyer = self.buyer_of(id);
        let signed_in = self.subscriber();
        if id.parse::<OrderId>().is_err() {
            return Err(self.nowhere());
        }
        let Some(asker) = buyer.map(|(msisdn, _)| msisdn).or(signed_in) else {
            // Whether there is such an order is nobody's business; its buyer has to sign in.
            return Err(self.message(StatusCode::NOT_FOUND, self.t("请先登录。", "Please sign in."), "not_signed_in"));
        };
        let order: Order =
            self.api_of_buyer(asker).get(&["orders", id], &[]).await.map_err(|why| self.unless_found(&why))?;
        let is = |msisdn: &Msisdn| order.msisdn == msisdn.to_string();
        if let Some(msisdn) = signed_in.filter(is) {
            return Ok(Own { order, msisdn, proved: true });
        }
        match buyer.filter(|(msisdn, _)| is(msisdn)) {
            Some((msisdn, proved)) => Ok(Own { order, msisdn, proved }),
            None => Err(self.nowhere()),
        }
    }

    fn unless_found(&self, why: &ApiProblem) -> Response {
        if why.status == 404 { self.nowhere() } else { self.refused(why) }
    }
}

pub(super) async fn show(visit: Visit) -> Response {
    match visit.own_order().await {
        Ok(own) => page(&visit, own, None).await,
        Err(response) => response,
    }
}

/// The page of an order; with why what was asked of it was not done.
pub(super) async fn page(visit: &Visit, own: Own, why: Option<&ApiProblem>) -> Response {
    let Own { order, msisdn, proved } = own;
    let (mut p, status) = visit.page_with(visit.t("订单", "Order"), &format!("/orders/{}", order.order_id), why);
    let asks = order.status == "awaiting_confirmation";
    // Somebody who fills in the code must not lose it.
    p.refresh = order.is_open() && !asks && why.is_none();
    let delivered = matches!(order.status.as_str(), "delivered" | "partly_refunded");
    let is_cards = proved && order.product.application == "card_sale" && delivered;
    let mut cards = Vec::new();
    if is_cards && order.has("cards_shown") {
        match seen_again(visit, &order, msisdn).await {
            Ok(seen) => cards = seen,
            Err(why) => p.trouble = Some(Trouble::of(&why, visit.lang)),
        }
    }
    let mut tickets = Vec::new();
    if proved && order.product.application == "ticketing" && delivered {
        let number = msisdn.to_string();
        let found =
            visit.api_of_buyer(msisdn).get(&["orders", &order.order_id, "tickets"], &[("msisdn", &number)]).await;
        match found {
            Ok(Tickets { tickets: found }) => tickets = found,
            Err(why) => p.trouble = Some(Trouble::of(&why, visit.lang)),
        }
    }
    let may_reveal = is_cards && cards.is_empty() && !order.has("cards_shown");
    let may_receive = proved && order.shipment.as_ref().is_some_and(|shipment| shipment.status == "shipped");
    let result = came_out(&p, &order);
    visit.shows(status, &Shown { p, order, result, cards, may_reveal, tickets, asks, may_receive })
}

/// How the purchase came out, in the words of its application.
fn came_out(p: &Page, order: &Order) -> CameOut {
    match order.status.as_str() {
        "delivered" => CameOut::good(match order.product.application.as_str() {
            "bill_payment" => p.t("缴费成功", "Bill paid"),
            "lottery" => p.t("投注成功", "Bet placed"),
            _ => p.t("支付成功", "Payment successful"),
        }),
        "awaiting_confirmation" => CameOut { mark: "ask", why: None, ..CameOut::open(p.lang) }
            .titled(p.t("等待您确认", "Waiting for your confirmation")),
        "declined" | "expired" => {
            let why = order.declined_because().map(|code| p.because(code));
            CameOut::bad(p.named(&order.status), why)
        }
        "reversed" => CameOut::returned(p.t("交易未成功，款项已退回", "Order failed; money returned"), None),
        "refunded" | "partly_refunded" => CameOut::returned(p.named(&order.status), None),
        "reversing" => CameOut::open(p.lang).titled(p.named(&order.status)),
        _ => CameOut::open(p.lang),
    }
}

/// The cards of an order that its buyer has seen already: the same ones.
async fn seen_again(visit: &Visit, order: &Order, msisdn: Msisdn) -> Result<Vec<Card>, ApiProblem> {
    reveal(visit, &order.order_id, msisdn).await.map(|cards| cards.cards)
}

/// Has the cards of an order shown, the first time for ever.
pub(super) async fn reveal(visit: &Visit, order: &str, msisdn: Msisdn) -> Result<Cards, ApiProblem> {
    // One request for each order: whoever reads the page again has not asked for anything else.
    let key = visit.portal.seal.request_key(&msisdn.to_string(), &format!("cards {order}"));
    let body = json!({ "msisdn": msisdn.to_string() });
    visit.api_of_buyer(msisdn).post(&["orders", order, "cards"], &key, Some(&body)).await
}
