//! An order as its merchant sees it, with its tasks.

use mpss_client::support::why::explain_order;
use mpss_client::{OrderResponse, endpoints};
use mpss_domain::staff::Permission;
use mpss_domain::{OrderId, SpId, State};
use mpss_pages::request::{ErrorPage, PageRequest, PageResult};
use mpss_values::OrderStatus;

use crate::orders::tasks::add_shipment_button;

/// Returns the order in the path, or a 404 page if it belongs to another merchant.
async fn own_order(request: &PageRequest, sp: SpId) -> Result<OrderResponse, ErrorPage> {
    let id = request.id().parse::<OrderId>().map_err(|_| request.not_found())?;
    let own = |state: &State| {
        state.order(id).filter(|order| order.sp == sp).map(|order| (state.reference_of(id), Some(order.msisdn)))
    };
    let found = request.or_error_page(request.find(Permission::SpOwn, id, id.to_string(), own).await)?;
    let reference = found.ok_or_else(|| request.not_found())?.map(Into::into);
    let order = request.or_error_page(request.api().call(endpoints::order(request.id())).await)?;
    // The API masks a reference that looks like a phone number.
    Ok(OrderResponse { reference, ..order })
}

pub(super) async fn show_one(request: PageRequest) -> PageResult {
    let (_, sp) = request.require_merchant()?;
    let order = own_order(&request, sp).await?;
    let why = request.api().call(explain_order(&order.order_id)).await.ok().map(|why| why.explanation);
    let path = format!("/sp/orders/{}", order.order_id);
    let mut page = mpss_pages::orders::start(&request, &path, Some(order.product.title.as_str()), why.as_ref());
    mpss_pages::orders::add_facts(&mut page, &order, Vec::new());
    Box::pin(mpss_support::pages::disputes::order_section(&request, &mut page, &order.order_id)).await;
    mpss_pages::orders::add_events(&mut page, &order);
    page.layout.refresh = order.is_open();
    let tasks: &[_] = match order.status {
        OrderStatus::Delivering => &["record_delivery"],
        OrderStatus::Reserved => &["reverse_order"],
        _ => &[],
    };
    page.task_buttons(tasks, &[("id", request.id())]);
    add_shipment_button(&mut page, &order);
    if let Some(refundable) = order.refundable() {
        page.task_buttons(&["refund_order"], &[("id", request.id()), ("amount", &refundable.to_string())]);
    }
    Ok(page.render(None))
}
