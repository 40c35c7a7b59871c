//! The parts of an order's page that staff and merchants share.

use mpss_client::support::Bilingual;
use mpss_client::support::why::Explanation;
use mpss_client::{OrderResponse, OrderShipment};

use crate::builder::{Cell, PageBuilder, Table};
use crate::labelled::Labelled;
use crate::request::PageRequest;
use crate::routes::HELP;

/// Returns `text` in the language of the request.
pub fn in_language<'a>(request: &PageRequest, text: &'a Bilingual) -> &'a str {
    request.t(text.zh.as_str(), text.en.as_str())
}

/// Starts the page at `path` with the explanation of the order's outcome and the next steps, if there is one.
pub fn start<'a>(
    request: &'a PageRequest,
    path: &str,
    product: Option<&str>,
    explanation: Option<&Explanation>,
) -> PageBuilder<'a> {
    let title = request.t("订单", "Order");
    let mut page =
        PageBuilder::new(request, &product.map_or_else(|| title.to_owned(), |name| format!("{title} · {name}")), path);
    let Some(why) = explanation else {
        page.hint(
            request
                .t("暂时无法说明订单结果，请稍后刷新。", "The explanation is not available now. Please reload later."),
        );
        return page;
    };
    let text = |text| Cell::text(in_language(request, text));
    let next = match why.staff_action {
        Some(_) => request.t("告知用户", "Tell the caller"),
        None => request.t("下一步", "Next step"),
    };
    let article = Cell::text(request.t("查看帮助文章", "Read the article")).link(format!("{HELP}/{}", why.article));
    page.card("why", |page| {
        page.lead(in_language(request, &why.sentence));
        page.facts(vec![
            (next, text(&why.customer_action)),
            (request.t("客服处理", "Your next step"), why.staff_action.as_ref().map(text).unwrap_or_default()),
            (request.t("帮助", "Help"), article),
        ]);
    });
    page
}

/// Returns the name of the till or sign at which `order` was placed, or its id if this province does not know it.
pub fn terminal_name(request: &PageRequest, order: &OrderResponse) -> Option<String> {
    let id = order.terminal_id.as_ref()?; // The API has shown the order to this user, who may be its buyer.
    let name = request.portal.context.replica.read(|state| Some(state.terminal(id.value())?.terms.name.clone()));
    Some(name.unwrap_or_else(|| id.to_string()))
}

fn shipment(request: &PageRequest, shipment: &OrderShipment) -> Cell {
    let parcel = shipment.carrier.as_ref().zip(shipment.tracking_number.as_ref());
    let parcel = parcel.map(|(carrier, number)| format!("{carrier} {number}"));
    shipment.status.badge(request.lang).caption(parcel.unwrap_or_default())
}

/// Adds the facts of `order`, followed by `extra`. The API has masked the buyer's number.
pub fn add_facts(page: &mut PageBuilder<'_>, order: &OrderResponse, extra: Vec<(&'static str, Cell)>) {
    let request = page.request;
    let mut facts = vec![
        (request.t("状态", "Status"), order.status.badge(request.lang)),
        (request.t("金额", "Amount"), Cell::yuan(order.amount)),
        (request.t("已退款", "Refunded"), Cell::yuan_if_any(order.refunded)),
        (request.t("数量", "Quantity"), Cell::count(order.quantity)),
        (request.t("买家", "Buyer"), Cell::text(&order.msisdn)),
        (request.t("下单时间", "Placed at"), Cell::time(order.placed_at())),
        (request.t("收款终端", "Till or sign"), Cell::maybe(terminal_name(request, order))),
        (request.t("物流", "Shipment"), order.shipment.as_ref().map(|it| shipment(request, it)).unwrap_or_default()),
        (request.t("账单号", "Bill number"), Cell::maybe(order.bill_number.as_ref())),
        (request.t("订单号", "Order number"), Cell::text(&order.order_id)),
        (request.t("商户订单号", "Merchant's reference"), Cell::maybe(order.reference.as_ref())),
    ];
    facts.extend(extra);
    page.facts(facts);
}

/// Adds the status changes of `order`.
pub fn add_events(page: &mut PageBuilder<'_>, order: &OrderResponse) {
    let request = page.request;
    let mut timeline = Table::new([request.t("事件", "Event"), request.t("时间", "Time")]);
    for entry in &order.timeline {
        timeline.row([Cell::text(entry.event.label(request.lang)), Cell::time(entry.at)]);
    }
    page.section(request.t("订单进度", "Timeline"), timeline);
}
