//! Lists of work orders, of this province or of all.

use axum::extract::State;
use mpss_api::access::record::Record;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::cursor;
use mpss_api::merged_page::merged_page;
use mpss_client::support::work_orders::WorkOrderListResponse;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::staff::{Principal, Role};
use mpss_domain::support::work_orders::{Customer, Participant, Queue, WorkOrder, WorkOrderKind, WorkOrderStatus};
use mpss_domain::{LogTime, Msisdn, OrderId, SpId, State as ProvinceState, WorkOrderId};
use mpss_http::query::Query;
use mpss_http::validation::field;
use mpss_http::{Problem, response};
use mpss_values as values;

use super::{documents, participant, view};

pub(super) fn routes() -> Vec<Route> {
    vec![route!(list, WorkOrderRead).record(Record::ListBySubscriber).delegated().free_text()]
}

struct Filter {
    view: values::WorkOrderView,
    status: Option<WorkOrderStatus>,
    kind: Option<WorkOrderKind>,
    msisdn: Option<Msisdn>,
    order: Option<OrderId>,
    sp: Option<SpId>,
    cursor: Option<WorkOrderId>,
    limit: usize,
}

impl Filter {
    fn parse(query: &Query) -> Result<Self, Problem> {
        Ok(Self {
            view: query.value::<values::WorkOrderView>("view")?.unwrap_or(values::WorkOrderView::All),
            status: query.value::<values::WorkOrderStatus>("status")?,
            kind: query.value::<values::WorkOrderKind>("kind")?,
            msisdn: query.get("msisdn").map(|text| field::msisdn("msisdn", text)).transpose()?,
            order: query.get("order").map(|text| field::id("order", text)).transpose()?,
            sp: query.get("sp").map(|text| field::id("sp", text)).transpose()?,
            cursor: query.get("cursor").map(|text| field::id("cursor", text)).transpose()?,
            limit: query.limit("limit", 50, 200)?,
        })
    }

    /// Returns the key by which a page is sorted. Ids of all provinces sort by time, so one cursor serves them all.
    fn position(&self, id: WorkOrderId) -> u64 {
        if self.view == values::WorkOrderView::All { u64::MAX - id.bits() } else { id.bits() }
    }

    fn is_after_cursor(&self, id: WorkOrderId) -> bool {
        self.cursor.is_none_or(|cursor| self.position(id) > self.position(cursor))
    }

    fn matches(&self, row: &WorkOrder) -> bool {
        (self.view == values::WorkOrderView::All || row.status.is_open())
            && self.status.is_none_or(|status| row.status == status)
            && self.order.is_none_or(|order| row.order == Some(order))
            && self.sp.is_none_or(|sp| row.sp == Some(sp))
    }

    fn is_in_view(&self, state: &ProvinceState, row: &WorkOrder, user: &Principal, now: LogTime) -> bool {
        let is_local = user.delegating_province().is_none();
        let is_in_view = match self.view {
            values::WorkOrderView::All | values::WorkOrderView::Open => true,
            values::WorkOrderView::Mine => {
                [row.assignee, row.escalation.and_then(|open| open.assignee)].contains(&Some(user.name))
            }
            values::WorkOrderView::Unassigned => {
                row.assignee.is_none() && (row.queue != Queue::Reviewers || user.has_any(&[Role::Reviewer]))
            }
            // The platform's queue omits the provinces that are their own second line.
            values::WorkOrderView::SecondLine => {
                row.queue == Queue::SecondLine && (is_local || state.is_second_line(user))
            }
            values::WorkOrderView::Overdue => row.overdue(now).next().is_some(),
            values::WorkOrderView::CallBacks => row.call_back_due.is_some(),
            values::WorkOrderView::Reviewers => row.queue == Queue::Reviewers,
        };
        is_in_view && state.may_delegate_see(user, row.msisdn)
    }

    fn is_wanted(&self, state: &ProvinceState, row: &WorkOrder, reader: &Participant, now: LogTime) -> bool {
        self.matches(row)
            && match reader {
                Participant::Staff(user) => {
                    self.kind.is_none_or(|kind| row.kind == kind) && self.is_in_view(state, row, user, now)
                }
                // A merchant is not shown every kind.
                Participant::Customer(_) => self.kind.is_none_or(|kind| {
                    documents::summary(state, row, reader, now).is_some_and(|shown| shown.kind == kind.into())
                }),
            }
    }

    /// Returns this province's work orders after the cursor that `reader` may see, in the order of the page.
    fn candidates<'a>(&self, state: &'a ProvinceState, reader: &Participant) -> impl Iterator<Item = &'a WorkOrder> {
        // A customer's own work orders take the place of the number, so that an SP cannot search by its buyers' numbers.
        let linked = reader.customer().or(self.msisdn.map(Customer::Subscriber)).or(self.sp.map(Customer::Merchant));
        let is_open = self.view != values::WorkOrderView::All || self.status.is_some_and(WorkOrderStatus::is_open);
        let sorted = |mut rows: Vec<&'a WorkOrder>| {
            rows.sort_unstable_by_key(|row| self.position(row.id));
            rows.into_iter()
        };
        let rows: Box<dyn Iterator<Item = &WorkOrder> + '_> = match linked {
            Some(customer) => Box::new(sorted(state.work_orders_linked_to(customer).collect())),
            None if is_open => Box::new(sorted(state.open_work_orders().collect())),
            // The closed ones accumulate for years, so they are read only until the page is full.
            None => Box::new(state.work_orders_before(self.cursor)),
        };
        rows.filter(move |row| self.is_after_cursor(row.id) && state.work_order_audience(row, reader).is_some())
    }
}

/// List work orders.
///
/// Subscribers and SPs get their own. The view `all` has the newest first; the others have only open work orders, the
/// oldest first. For a customer, they are all the same.
#[utoipa::path(
    get, path = "/v1/work-orders", tag = "support", operation_id = "list_work_orders",
    params(
        ("view" = Option<values::WorkOrderView>, Query, description = "`all` (the default), `open`, `mine`, `unassigned`, `second_line`, `overdue`, `call_backs` or `reviewers`", example = "open"),
        ("status" = Option<values::WorkOrderStatus>, Query, description = "Status of a work order", example = "new"),
        ("kind" = Option<values::WorkOrderKind>, Query, description = "Kind of work order", example = "complaint"),
        ("msisdn" = Option<values::PhoneNumber>, Query, description = "Only those of this number's current owner; for staff", example = "18912345678"),
        ("order" = Option<values::OrderId>, Query, description = "Only those about this order", example = "O20260101120000000-44-00001"),
        ("sp" = Option<values::SpId>, Query, description = "Only those of or about this SP", example = "S20260101120000000-44-00001"),
        ("everywhere" = Option<bool>, Query, description = "Also ask all provinces; for the national platform's customer service"),
        ("cursor" = Option<values::WorkOrderId>, Query, description = "The next_cursor of the previous page", example = "K20260101120000000-44-00001"),
        ("limit" = Option<u32>, Query, minimum = 1, maximum = 200, description = "Maximum number of work orders, 1 to 200; default 50"),
    ),
    responses((status = 200, description = "A page of work orders", body = WorkOrderListResponse)),
)]
async fn list(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let query = call.query(&["view", "status", "kind", "msisdn", "order", "sp", "everywhere", "cursor", "limit"])?;
    Box::pin(page(&api, &call, &query)).await
}

/// Responds with the page that `query` selects.
pub(super) async fn page(api: &ApiState, call: &ApiRequest, query: &Query) -> HandlerResult {
    let reader = participant(call)?;
    let filter = Filter::parse(query)?;
    let is_everywhere = query.flag("everywhere")?;
    let number = match reader.customer() {
        Some(Customer::Subscriber(own)) => Some(own),
        Some(Customer::Merchant(_)) => None,
        None => filter.msisdn,
    };
    if let Some(number) = number
        && let Some(home) = api.remote_home(number)?
    {
        return api.forward(call, home).await;
    }
    // A subscriber's work orders are all at home, so only the platform has any elsewhere.
    let asks_provinces = is_everywhere && api.here().is_national() && call.may_delegate();
    let (mut rows, next_cursor) = {
        let state = view(api).await?;
        let now = api.wall_time().max(state.now());
        let rows = filter.candidates(&state, &reader);
        let is_wanted = |row: &&WorkOrder| filter.is_wanted(&state, row, &reader, now);
        let id_of = |row: &&WorkOrder| row.id.to_string();
        let (page, next_cursor) = cursor::scan_page(rows, filter.limit, is_wanted, id_of);
        let describe =
            |row: &WorkOrder| Some((filter.position(row.id), None, documents::summary(&state, row, &reader, now)?));
        (page.into_iter().filter_map(describe).collect::<Vec<_>>(), next_cursor)
    };
    let mut missing_provinces = Vec::new();
    let parse = |cursor: Option<String>| cursor?.parse::<WorkOrderId>().ok();
    // The places at which the provinces have stopped searching.
    let mut stops = Vec::from_iter(parse(next_cursor));
    if asks_provinces {
        let provinces = api.other_provinces();
        for (province, reply) in api.ask_provinces::<WorkOrderListResponse>(call, &provinces, call.target()).await {
            let Ok(reply) = reply else {
                missing_provinces.push(province.into());
                continue;
            };
            // A province can list only its own work orders, and cannot move the cursor back.
            let is_valid = |id: &WorkOrderId| id.province() == Some(province) && filter.is_after_cursor(*id);
            stops.extend(parse(reply.next_cursor).filter(is_valid));
            rows.extend(reply.work_orders.into_iter().take(filter.limit).filter_map(|row| {
                let id = row.work_order_id.value();
                is_valid(&id).then(|| (filter.position(id), Some(province), row))
            }));
        }
    }
    let is_cut = rows.len() > filter.limit;
    let work_orders = merged_page(rows, filter.limit);
    stops.extend(work_orders.last().filter(|_| is_cut).map(|row| row.work_order_id.value()));
    // The next page begins at the earliest stop, so it may repeat rows of another province but misses none.
    let next_cursor = stops.into_iter().min_by_key(|id| filter.position(*id)).map(|id| id.to_string());
    Ok(response::found(&WorkOrderListResponse { work_orders, next_cursor, missing_provinces }))
}
