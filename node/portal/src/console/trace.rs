//! The result of a search for a trace id.

use mpss_api::ApiProblem;
use mpss_client::endpoints;
use mpss_pages::builder::{Cell, PageBuilder};
use mpss_pages::routes::SEARCH;

/// Adds the orders of a trace, each with a link that searches for it.
pub(super) async fn add_orders(page: &mut PageBuilder<'_>, trace_id: &str) -> Result<(), ApiProblem> {
    let request = page.request;
    let orders = request.api().call(endpoints::trace(trace_id)).await?.order_ids;
    if orders.is_empty() {
        page.empty_state(request.t(
            "未找到该调用链的订单。节点仅保留启动以来最近的调用链，更早的订单号请在调用链系统中查看。",
            "No order was found. A node remembers only recent traces; your tracing system has the order IDs of older ones.",
        ));
    } else {
        let label = request.t("订单号", "Order number");
        page.facts(orders.iter().map(|id| (label, Cell::text(id).link(format!("{SEARCH}?for={id}")))).collect());
    }
    Ok(())
}
