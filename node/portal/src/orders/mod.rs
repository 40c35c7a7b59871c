//! The list of orders that staff and merchants share, the links to it, and the tasks on an order.

use std::ops::RangeInclusive;

use mpss_domain::BusinessDay;
use mpss_domain::staff::{Permission, Role};
use mpss_pages::labels::any_role;
use mpss_pages::lang::Lang;
use mpss_pages::page::Page;
use mpss_pages::request::PageRequest;
use mpss_pages::routes::ORDERS;
use mpss_values::OrderListStatus;

mod list;
pub(crate) mod tasks;

/// A merchant's orders.
const SP_ORDERS: &str = "/sp/orders";

pub(crate) fn pages() -> Vec<Page> {
    vec![Page::at(ORDERS).get(list::of_staff), Page::at(SP_ORDERS).get(list::of_merchant)]
}

/// Returns the URL of the user's list with `filters`, or `None` if the user may not list orders.
pub(crate) fn link(request: &PageRequest, filters: &[(&str, &str)]) -> Option<String> {
    let is_merchant = request.own_sp().is_some();
    let filters = filters.iter().filter(|(name, _)| !is_merchant || *name != "sp");
    let query = form_urlencoded::Serializer::new(String::new()).extend_pairs(filters).finish();
    request.can(Permission::OrderList).then(|| format!("{}?{query}", if is_merchant { SP_ORDERS } else { ORDERS }))
}

/// Returns the URL of the rows that a figure of the statistics counts: those with `status` and `filters` on `days`.
pub(crate) fn figure_link(
    request: &PageRequest,
    status: OrderListStatus,
    days: RangeInclusive<BusinessDay>,
    filters: &[(&str, &str)],
) -> Option<String> {
    let [from, to] = [days.start(), days.end()].map(ToString::to_string);
    link(request, &[&[("status", status.name()), ("from", from.as_str()), ("to", to.as_str())], filters].concat())
}

/// Names the roles that can open an order and refund it, for a user who can only list orders.
pub(crate) fn who_opens_orders(lang: Lang) -> String {
    let [readers, refunders] = [Permission::OrderRead, Permission::OrderRefund].map(|permission| {
        let staff: Vec<_> = permission.rule().makers.iter().copied().filter(|role| *role != Role::Sp).collect();
        any_role(lang, &staff)
    });
    lang.t(
        format!("退款或冲正请联系{refunders}。订单详情含买家信息，只有以下角色可以查看：{readers}。"),
        format!(
            "For a refund or a reversal, ask: {refunders}. An order's page has the buyer's data, so only these roles \
             can open it: {readers}."
        ),
    )
}
