//! Order page, visible to the signed-in buyer or to the browser that placed the order.

use askama::Template;
use axum::http::StatusCode;
use axum::response::Response;
use mpss_api::ApiProblem;
use mpss_client::support::why::{Explanation, explain_order};
use mpss_client::{CardsResponse, IssuedTicket, OrderResponse, RevealedCard, endpoints};
use mpss_domain::{Msisdn, OrderId};
use mpss_pages::layout::{FormError, Layout, ResultBanner};
use mpss_pages::orders::terminal_name;
use mpss_pages::request::PageRequest;
use mpss_values::{Application, OrderEvent, OrderStatus, ShipmentStatus};

#[derive(Template)]
#[template(path = "portal/subscriber/order.html")]
struct OrderPage {
    p: Layout,
    order: OrderResponse,
    /// The till or sign at which the order was placed.
    terminal: Option<String>,
    result: ResultBanner,
    /// The reason for the outcome, unless the banner says it all.
    why: Option<Explanation>,
    /// The URL and the name of the page that remedies a decline.
    remedy: Option<(&'static str, &'static str)>,
    cards: Vec<RevealedCard>,
    /// True if the order has cards that have not been revealed.
    may_reveal: bool,
    tickets: Vec<IssuedTicket>,
    /// True if the order awaits the buyer's confirmation.
    needs_confirmation: bool,
    /// True if the order has shipped and the buyer may confirm receipt.
    may_receive: bool,
}

/// An order that belongs to the current user.
pub(super) struct OwnOrder {
    pub(super) order: OrderResponse,
    pub(super) msisdn: Msisdn,
    /// True if the buyer gave the payment password or an SMS code.
    pub(super) authenticated: bool,
}

/// Returns the order in the path. Another buyer's order gives the same 404 page as a missing one.
pub(super) async fn own_order(request: &PageRequest) -> Result<OwnOrder, Response> {
    let id = request.id();
    let buyer = request.buyer_of(id);
    let signed_in = request.subscriber();
    if id.parse::<OrderId>().is_err() {
        return Err(request.not_found());
    }
    if buyer.is_none() && signed_in.is_none() {
        // Does not reveal whether the order exists.
        return Err(request.message(
            StatusCode::NOT_FOUND,
            request.t("请先登录。", "Please sign in."),
            "not_signed_in",
        ));
    }
    // The API checks the ownership, because the order may name an earlier number of its buyer.
    for (msisdn, authenticated) in signed_in.map(|msisdn| (msisdn, true)).into_iter().chain(buyer) {
        match request.api_of_buyer(msisdn).call(endpoints::order(id)).await {
            Ok(order) => return Ok(OwnOrder { order, msisdn, authenticated }),
            Err(problem) if problem.status == 404 => {}
            Err(problem) => return Err(request.error_page(&problem)),
        }
    }
    Err(request.not_found())
}

pub(super) async fn show(request: PageRequest) -> Response {
    match own_order(&request).await {
        Ok(own) => render(&request, own, None).await,
        Err(response) => response,
    }
}

/// Renders an order, with the error of the last action.
pub(super) async fn render(request: &PageRequest, own: OwnOrder, problem: Option<&ApiProblem>) -> Response {
    let OwnOrder { order, msisdn, authenticated } = own;
    let (mut p, status) =
        request.layout_with_error(request.t("订单", "Order"), &format!("/orders/{}", order.order_id), problem);
    let needs_confirmation = order.status == OrderStatus::AwaitingConfirmation;
    // A reload would discard a half-typed code.
    p.refresh = order.is_open() && !needs_confirmation && problem.is_none();
    let delivered = matches!(order.status, OrderStatus::Delivered | OrderStatus::PartlyRefunded);
    let is_cards = authenticated && order.product.application == Application::CardSale && delivered;
    let mut cards = Vec::new();
    if is_cards && order.has(OrderEvent::CardsRevealed) {
        match revealed_cards(request, &order, msisdn).await {
            Ok(seen) => cards = seen,
            Err(problem) => p.error = Some(FormError::of(&problem, request.lang)),
        }
    }
    let mut tickets = Vec::new();
    if authenticated && order.product.application == Application::Ticketing && delivered {
        match request.api_of_buyer(msisdn).call(endpoints::tickets(&order.order_id, &msisdn.to_string())).await {
            Ok(found) => tickets = found.tickets,
            Err(problem) => p.error = Some(FormError::of(&problem, request.lang)),
        }
    }
    let may_reveal = is_cards && cards.is_empty() && !order.has(OrderEvent::CardsRevealed);
    let may_receive =
        authenticated && order.shipment.as_ref().is_some_and(|shipment| shipment.status == ShipmentStatus::Shipped);
    // A guest may have entered another's number with a wrong password.
    let is_buyer = request.subscriber() == Some(msisdn) || authenticated && order.has(OrderEvent::Paid);
    let mut why = None;
    if is_buyer && needs_explanation(&order) {
        let call = explain_order(&order.order_id);
        why = request.api_of_buyer(msisdn).call(call).await.ok().map(|why| why.explanation);
    }
    let result = result_banner(&p, &order);
    let remedy = order.declined_because().and_then(|code| p.remedy(code));
    let terminal = terminal_name(request, &order);
    let page = OrderPage {
        p,
        order,
        terminal,
        result,
        why,
        remedy,
        cards,
        may_reveal,
        tickets,
        needs_confirmation,
        may_receive,
    };
    request.render(status, &page)
}

/// Returns `false` for a purchase that succeeds or is in progress, whose page must not wait for another province.
fn needs_explanation(order: &OrderResponse) -> bool {
    match order.status {
        OrderStatus::Delivered => order.has(OrderEvent::RefundRequested),
        status => status == OrderStatus::Reversing || !order.is_open(),
    }
}

/// Returns the order's outcome, worded for its product type.
fn result_banner(p: &Layout, order: &OrderResponse) -> ResultBanner {
    match order.status {
        OrderStatus::Delivered => ResultBanner::success(match order.product.application {
            Application::BillPayment => p.t("缴费成功", "Bill paid"),
            Application::Lottery => p.t("投注成功", "Bet placed"),
            _ => p.t("支付成功", "Payment successful"),
        }),
        OrderStatus::AwaitingConfirmation => {
            ResultBanner { icon: "message", explanation: None, ..ResultBanner::pending(p.lang) }
                .titled(p.t("等待您确认", "Waiting for your confirmation"))
        }
        OrderStatus::Declined | OrderStatus::Expired => {
            let reason = order.declined_because().map(|code| p.error_message(code));
            ResultBanner::failure(p.label(order.status), reason)
        }
        OrderStatus::Reversed => ResultBanner::returned(p.t("交易已撤销", "Order reversed"), None),
        OrderStatus::Refunded | OrderStatus::PartlyRefunded => ResultBanner::returned(p.label(order.status), None),
        OrderStatus::Reversing => ResultBanner::pending(p.lang).titled(p.label(order.status)),
        _ => ResultBanner::pending(p.lang),
    }
}

/// Returns the cards of an order that have already been revealed.
async fn revealed_cards(
    request: &PageRequest,
    order: &OrderResponse,
    msisdn: Msisdn,
) -> Result<Vec<RevealedCard>, ApiProblem> {
    reveal(request, &order.order_id, msisdn).await.map(|cards| cards.cards)
}

/// Reveals the cards of an order. The first call is irreversible.
pub(super) async fn reveal(request: &PageRequest, order: &str, msisdn: Msisdn) -> Result<CardsResponse, ApiProblem> {
    // One idempotency key per order, so that a reload repeats the same request.
    let key = request.portal.session_keys.idempotency_key(&msisdn.to_string(), &format!("cards {order}"));
    request.api_of_buyer(msisdn).call(endpoints::reveal_cards(order, &msisdn.to_string()).with_key(key)).await
}
