//! The recent purchases of a number, in every status and in all provinces.
//!
//! Orders have no index by number. The home province finds their ids in the subscriber's statements, rejections and open
//! payments, and each serving province then describes its own.

use std::collections::{BTreeMap, BTreeSet};

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::{ApiParts, ApiState};
use mpss_client::support::subscriber_view::{self, RecentPurchase, SubscriberPurchases};
use mpss_core::request_error::RequestError;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::cold::ColdRef;
use mpss_domain::state::journal::{JournalBody, PostingReason};
use mpss_domain::{
    Account, AccountSelector, Effect, JournalRecord, Money, Msisdn, Order, OrderId, OrderStatus, PaymentStatus,
    ProvinceId, State as ProvinceState,
};
use mpss_http::validation::field;
use mpss_http::{ErrorCode, Problem, response};
use mpss_values as values;

use super::{owned_since, rejections};

/// Maximum number of purchases that ended unpaid, and of all others. Failed attempts therefore hide no paid order.
const PURCHASES_MAX: usize = 15;

/// Number of journal records that are read of each account.
const RECORDS_MAX: usize = 128;

pub(super) fn routes() -> Vec<Route> {
    vec![route!(list, SubscriberRead).delegated()]
}

/// List the recent purchases of a number.
///
/// Includes purchases that are open, were refused without an order, or were made in another province, on the national
/// platform or at the UPP. Without `everywhere`, the home province lists those of other provinces without their product,
/// and any other province lists only its rejections. A subscriber always gets the home province's records.
#[utoipa::path(
    get, path = "/v1/subscribers/{msisdn}/purchases", tag = "support", operation_id = "list_purchases",
    params(
        ("msisdn" = values::PhoneNumber, Path, description = "The number", example = "18912345678"),
        ("everywhere" = Option<bool>, Query, description = "For customer service: also ask the other provinces and the national platform"),
        ("order_ids" = Option<String>, Query, description = "Up to 30 order ids, separated by commas. Those that the province has sold to this number are included"),
    ),
    responses((status = 200, description = "The purchases", body = SubscriberPurchases)),
)]
async fn list(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (query, msisdn) = (call.query(&["everywhere", "order_ids"])?, call.msisdn()?);
    let everywhere = query.flag("everywhere")?;
    let mut wanted = Vec::new();
    for id in query.get("order_ids").unwrap_or_default().split(',').filter(|id| !id.is_empty()) {
        wanted.push(field::id::<OrderId>("order_ids", id)?);
    }
    if wanted.len() > 2 * PURCHASES_MAX {
        return Err(Problem::field(ErrorCode::OutOfRange, "order_ids", "at most 30 ids"));
    }
    api.admit(call.source(), msisdn.number())?;
    let (home, is_staff) = (api.remote_home(msisdn)?, call.caller.principal().is_some());
    // Only the home province can tell the number's owners apart.
    if let Some(home) = home.filter(|_| !is_staff) {
        return api.forward(&call, home).await;
    }
    let found = if everywhere && is_staff && !call.is_forwarded() {
        Box::pin(gather(&api, &call, msisdn, home, wanted)).await?
    } else {
        Box::pin(known_here(&api, &call, msisdn, &wanted)).await?
    };
    Ok(response::found(&found))
}

/// Asks the home province, which is `home` or this one, and then all others.
async fn gather(
    api: &ApiParts,
    call: &ApiRequest,
    msisdn: Msisdn,
    home: Option<ProvinceId>,
    mut wanted: Vec<OrderId>,
) -> Result<SubscriberPurchases, Problem> {
    let request = || subscriber_view::purchases(&msisdn.to_string());
    let mut all = if let Some(home) = home {
        let (provinces, target) = ([home], request().path);
        let mut replies = api.ask_provinces::<SubscriberPurchases>(call, &provinces, &target).await;
        replies.pop().ok_or(ErrorCode::Internal)?.1?
    } else {
        known_here(api, call, msisdn, &wanted).await?
    };
    wanted.extend(all.purchases.iter().filter_map(order_of));
    wanted.retain(|id| id.province() != home.or(Some(api.here())));
    wanted.truncate(2 * PURCHASES_MAX);

    let mut provinces: BTreeSet<ProvinceId> = api.other_provinces().into_iter().collect();
    provinces.extend(wanted.iter().filter_map(|id| id.province()));
    let provinces: Vec<_> =
        provinces.into_iter().filter(|other| Some(*other) != home && *other != api.here()).collect();
    let target_of = |province: ProvinceId| {
        let own = wanted.iter().filter(|id| id.province() == Some(province));
        request().query(&[("order_ids", &own.map(ToString::to_string).collect::<Vec<_>>().join(","))]).path
    };
    let mut replies = api.ask_each_province::<SubscriberPurchases>(call, &provinces, &target_of).await;
    if home.is_some() {
        replies.push((api.here(), known_here(api, call, msisdn, &wanted).await));
    }
    for (province, reply) in replies {
        let Ok(theirs) = reply else {
            all.missing_provinces.push(province.into());
            continue;
        };
        // A province speaks only for its own sales.
        let is_own = |row: &RecentPurchase| {
            row.serving_province == province.into()
                && (row.order_id.is_none() || order_of(row).and_then(IssuedId::province) == Some(province))
        };
        all.incomplete |= theirs.incomplete;
        // Only the home province can tell the number's owners apart.
        let is_current = |row: &RecentPurchase| all.owned_since.as_ref().is_none_or(|since| row.at >= *since);
        for row in theirs.purchases.into_iter().filter(is_own).filter(is_current).take(2 * PURCHASES_MAX) {
            merge(&mut all.purchases, row);
        }
    }
    keep_newest(&mut all);
    Ok(all)
}

fn order_of(row: &RecentPurchase) -> Option<OrderId> {
    row.order_id.as_deref()?.parse().ok()
}

/// Adds `row`, or updates the known row of its order. That row keeps its account and its explanation, because the home
/// province's names the limit.
fn merge(rows: &mut Vec<RecentPurchase>, row: RecentPurchase) {
    match rows.iter_mut().find(|known| known.order_id.is_some() && known.order_id == row.order_id) {
        Some(known) => {
            *known = RecentPurchase {
                explanation: known.explanation.take().or(row.explanation),
                account_kind: known.account_kind.take().or(row.account_kind),
                ..row
            };
        }
        None => rows.push(row),
    }
}

/// Sorts the purchases, and drops those beyond [`PURCHASES_MAX`].
fn keep_newest(all: &mut SubscriberPurchases) {
    all.purchases.sort_by(|one, other| (&other.at, &other.order_id).cmp(&(&one.at, &one.order_id)));
    let mut counts = [0; 2];
    all.purchases.retain(|row| {
        let count = &mut counts[usize::from(row.explanation.is_some())];
        *count += 1;
        *count <= PURCHASES_MAX
    });
}

/// Returns the purchases that this province finds by itself, and those of its orders `wanted` that `msisdn` has placed.
async fn known_here(
    api: &ApiParts,
    call: &ApiRequest,
    msisdn: Msisdn,
    wanted: &[OrderId],
) -> Result<SubscriberPurchases, Problem> {
    let replica = &api.context.replica;
    let state = replica.read_linearizable(|state| Box::new(state.clone())).await.map_err(RequestError::from)?;
    let mut all = SubscriberPurchases {
        purchases: state.rejections_of(msisdn).map(|row| rejections::purchase_of(call, &state, row)).collect(),
        owned_since: owned_since(&state, msisdn),
        missing_provinces: Vec::new(),
        incomplete: false,
    };
    for row in state.confirmations_of(msisdn).filter(|row| row.transfer().is_none()) {
        all.purchases.push(seen_at_home(row.order, row.amount, OrderStatus::AwaitingConfirmation, None, false));
    }
    let ids = state.subscriber(msisdn).map_or([None; 3], |subscriber| subscriber.accounts);
    for id in ids.into_iter().flatten() {
        let Some(account) = state.account(id) else { continue };
        all.purchases.extend(pending_payments(&state, &account));
        let Some(newest) = account.last_record else { continue };
        match api.home.records_back_from(newest, RECORDS_MAX).await {
            Ok(records) => {
                in_statement(&state, &account, &records).into_iter().for_each(|row| merge(&mut all.purchases, row))
            }
            Err(RequestError::RecordLost) => all.incomplete = true,
            Err(error) => return Err(Problem::from_read_error(error)),
        }
    }
    keep_newest(&mut all);

    let mut own: BTreeSet<OrderId> = all.purchases.iter().filter_map(order_of).chain(wanted.iter().copied()).collect();
    own.retain(|id| id.province() == Some(api.here()));
    let names: Vec<ColdRef> = own.iter().map(|id| ColdRef::from(*id)).collect();
    let with_cold = replica.with_cold_rows(&state, names).await;
    all.incomplete |= with_cold.is_err();
    let state = with_cold.unwrap_or(state);
    let history = state.number_history(msisdn);
    for order in own
        .into_iter()
        .filter_map(|id| state.order(id))
        .filter(|order| history.owns(order.msisdn, order.id.issued_at()))
    {
        merge(&mut all.purchases, describe_order(&state, order));
    }
    keep_newest(&mut all);
    Ok(all)
}

fn describe_order(state: &ProvinceState, order: &Order) -> RecentPurchase {
    RecentPurchase {
        title: state.terms_of(order).map(|terms| terms.title.clone()),
        sp_name: state.sp(order.sp).map(|sp| sp.name.clone()),
        quantity: Some(order.quantity),
        channel: Some(order.channel.into()),
        account_kind: if let AccountSelector::Kind(kind) = order.account { Some(kind.into()) } else { None },
        ..seen_at_home(order.id, order.amount, order.status, None, false)
    }
}

/// Describes an order from its payment alone. The id of the UPP's order is internal, and is left out.
fn seen_at_home(
    order: OrderId,
    amount: Money,
    status: OrderStatus,
    account: Option<&Account>,
    at_upp: bool,
) -> RecentPurchase {
    RecentPurchase {
        at: order.issued_at().into(),
        order_id: (!at_upp).then(|| order.into()),
        serving_province: order.province().unwrap_or(ProvinceId::NATIONAL).into(),
        status: status.into(),
        at_upp,
        amount: Some(amount.into()),
        account_kind: account.map(|account| account.kind.into()),
        is_transfer: false,
        title: None,
        sp_name: None,
        quantity: None,
        channel: None,
        explanation: None,
    }
}

/// Returns the account's payments that await a bank, the ISMP or the UPP. They are not in its statement yet.
fn pending_payments(state: &ProvinceState, account: &Account) -> Vec<RecentPurchase> {
    let open_calls = state.link(account.id).map_or(0, |link| link.open_calls as usize);
    // A pending call is among the newest effects, behind any backlog of SMS to the members of a company.
    let calls = state.newest_effects().filter_map(|row| match row.effect {
        Effect::Call { call, .. } => state.call(call),
        _ => None,
    });
    let mut seen = BTreeSet::new();
    let own = calls.filter(|call| call.account == account.id && !call.phase.is_final() && seen.insert(call.id));
    let ids: BTreeSet<_> = own.take(open_calls).filter_map(|call| call.subject.payment()).collect();
    let pending = ids.into_iter().filter_map(|id| state.payment(id)).filter(|row| row.status == PaymentStatus::Pending);
    pending
        .filter_map(|payment| {
            let order = payment.order?;
            let at_upp = payment.serving == state.province() && state.order(order).is_none();
            Some(seen_at_home(order, payment.amount, OrderStatus::Paying, Some(account), at_upp))
        })
        .collect()
}

/// The movements of one order in a statement, in fen.
#[derive(Default)]
struct Movements {
    /// `None` if the debit is older than the records that were read.
    paid: Option<i64>,
    reversed: i64,
    refunded: i64,
    at_upp: bool,
}

/// Returns the orders that `records` of the account show as paid, unless they are past their retention.
fn in_statement(state: &ProvinceState, account: &Account, records: &[JournalRecord]) -> Vec<RecentPurchase> {
    let mut orders = BTreeMap::<OrderId, Movements>::new();
    for record in records {
        let JournalBody::Posted { reason, statement: Some(line), .. } = &record.body else { continue };
        let change = line.amount.as_fen();
        match *reason {
            PostingReason::Purchase(order) => {
                let sums = orders.entry(order).or_default();
                *sums.paid.get_or_insert(0) -= change;
                // The last record is the debit, which names the SP of each of our own orders.
                sums.at_upp = order.province() == Some(state.province()) && line.sp.is_none();
            }
            PostingReason::Reversal(order) => orders.entry(order).or_default().reversed += change,
            PostingReason::Refund(order, _) => orders.entry(order).or_default().refunded += change,
            _ => {}
        }
    }
    orders.retain(|order, _| state.now() < order.issued_at().plus_ms(state.policy().retention_ms));
    let describe = |(order, sums): (OrderId, Movements)| {
        let paid = sums.paid?;
        let status = match (sums.reversed, sums.refunded) {
            (reversed, 0) if reversed > 0 && reversed >= paid => OrderStatus::Reversed,
            (_, 0) => OrderStatus::Paid,
            (reversed, refunded) if reversed + refunded >= paid => OrderStatus::Refunded,
            _ => OrderStatus::PartlyRefunded,
        };
        Some(seen_at_home(order, Money::fen(paid), status, Some(account), sums.at_upp))
    };
    orders.into_iter().filter_map(describe).collect()
}
