//! The signed-in subscriber's orders, newest first. They are found through the subscriber's account statements, which
//! include orders in other provinces and avoid a scan of all orders.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use askama::Template;
use axum::http::StatusCode;
use futures::future::join_all;
use mpss_api::ApiProblem;
use mpss_client::support::subscriber_view::{RejectedPurchase, rejections};
use mpss_client::{OrderResponse, StatementEntry, endpoints};
use mpss_domain::base::ids::IssuedId;
use mpss_domain::{Msisdn, OrderId};
use mpss_http::percent::encoded;
use mpss_pages::layout::Layout;
use mpss_pages::request::{PageRequest, PageResult};
use mpss_values::{StatementKind, Timestamp};

use super::accounts;

/// Orders per page.
const ROWS: usize = 20;
/// Statement entries read per account.
const LINES: &str = "100";

#[derive(Template)]
#[template(path = "portal/subscriber/orders.html")]
struct Orders {
    p: Layout,
    /// The debit of each purchase, and its order unless the seller's province does not respond.
    orders: Vec<(StatementEntry, Option<Arc<OrderResponse>>)>,
    /// The purchases that ended unpaid, newest first. Most have no order.
    rejected: Vec<RejectedPurchase>,
    /// URL of the next older page.
    earlier: Option<String>,
    /// `true` if a lost record hides older entries.
    incomplete: bool,
}

/// Fetches orders by id, omitting those whose province does not respond in time.
pub(super) async fn orders_by_id(request: &PageRequest, ids: BTreeSet<&str>) -> BTreeMap<String, Arc<OrderResponse>> {
    let requests = ids.into_iter().map(|text| async move {
        let api = request.api();
        let call = endpoints::order(text);
        let read = Box::pin(async move { api.call(call).await.ok().map(Arc::new) });
        let id: OrderId = text.parse().ok()?;
        match request.subscriber().filter(|_| id.province() != Some(request.portal.province())) {
            Some(msisdn) => request.portal.remote_orders.get((msisdn, id), read).await,
            None => read.await,
        }
    });
    let found = join_all(requests).await.into_iter().flatten();
    found.map(|order| (order.order_id.to_string(), order)).collect()
}

pub(super) async fn show(request: PageRequest) -> PageResult {
    let msisdn = request.require_subscriber()?;
    let before = request.query.non_empty("before");
    let (purchases, earlier, incomplete) = request.or_error_page(purchases(&request, msisdn, before).await)?;
    let found = orders_by_id(&request, purchases.iter().filter_map(StatementEntry::order).collect()).await;
    let mut listed = BTreeSet::new();
    let with_order = |entry: StatementEntry| {
        let id = entry.order().filter(|id| listed.insert((*id).to_owned()))?;
        let order = found.get(id).cloned();
        Some((entry, order))
    };
    let orders = purchases.into_iter().filter_map(with_order).collect();
    let earlier = earlier.map(|at| format!("/orders?before={}", encoded(&at.to_string())));
    let unpaid = request.api().call(rejections(&msisdn.to_string())).await.ok().filter(|_| before.is_none());
    let mut rejected = unpaid.map(|found| found.rejections).unwrap_or_default();
    rejected.retain(|row| !row.purchase.is_transfer);
    let p = request.layout(request.t("订单", "Orders"), "/orders");
    Ok(request.render(StatusCode::OK, &Orders { p, orders, rejected, earlier, incomplete }))
}

/// Returns the latest purchases from all accounts before `before`, the cursor of the next page, and whether a lost
/// record hides some.
async fn purchases(
    request: &PageRequest,
    msisdn: Msisdn,
    before: Option<&str>,
) -> Result<(Vec<StatementEntry>, Option<Timestamp>, bool), ApiProblem> {
    let mut found = Vec::new();
    let mut scanned_to = None;
    let mut incomplete = false;
    for account in accounts::accounts_of(request, msisdn).await? {
        let mut query = vec![("limit", LINES)];
        query.extend(before.map(|before| ("to", before)));
        let page = request.api().call(endpoints::statement(&account.account_id).query(&query)).await?;
        // If an account has more entries, the merged list is complete only down to its oldest fetched entry.
        let oldest = page.entries.first().filter(|_| page.next_cursor.is_some()).map(|entry| entry.at);
        scanned_to = scanned_to.max(oldest);
        incomplete |= page.incomplete;
        found.extend(page.entries.into_iter().filter(|entry| entry.kind == StatementKind::Purchase));
    }
    found.retain(|entry| scanned_to.as_ref().is_none_or(|scanned_to| entry.at >= *scanned_to));
    // Timestamps share one format and zone, so they sort as strings.
    found.sort_by_key(|entry| std::cmp::Reverse(entry.at));
    let more = found.len() > ROWS;
    found.truncate(ROWS);
    let earlier = if more { found.last().map(|entry| entry.at) } else { scanned_to };
    Ok((found, earlier, incomplete))
}
