//! The rejected purchases of a number, in one province or in all.

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_client::support::subscriber_view::{self, RecentPurchase, RejectedPurchase, RejectedPurchases};
use mpss_core::request_error::RequestError;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::products::{Product, ProductStatus};
use mpss_domain::support::rejections::{PER_NUMBER_MAX, Rejection};
use mpss_domain::{Msisdn, OrderStatus, Refusal, State as ProvinceState};
use mpss_http::response;
use mpss_values as values;

use super::{for_caller, owned_since};
use crate::api::why::{of_rejection, with_entry};

pub(super) fn routes() -> Vec<Route> {
    vec![route!(list, SubscriberRead).delegated()]
}

/// List the rejected purchases of a number.
///
/// A province records the purchases that it has refused as the serving or the home province, and keeps the last 20 of a
/// number for up to 30 days. A subscriber always gets the home province's records. Refused transfers are included.
#[utoipa::path(
    get, path = "/v1/subscribers/{msisdn}/rejections", tag = "support", operation_id = "list_rejections",
    params(
        ("msisdn" = values::PhoneNumber, Path, description = "The number", example = "18912345678"),
        ("everywhere" = Option<bool>, Query, description = "For customer service: also ask the other provinces and the national platform"),
    ),
    responses((status = 200, description = "The rejections", body = RejectedPurchases)),
)]
async fn list(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (everywhere, msisdn) = (call.query(&["everywhere"])?.flag("everywhere")?, call.msisdn()?);
    api.admit(call.source(), msisdn.number())?;
    let (home, is_staff) = (api.remote_home(msisdn)?, call.caller.principal().is_some());
    // Only the home province can tell the number's owners apart.
    if let Some(home) = home.filter(|_| !is_staff) {
        return api.forward(&call, home).await;
    }
    let local = api.context.replica.read_linearizable(|state| recorded_here(&call, state, msisdn));
    let mut all = local.await.map_err(RequestError::from)?;
    if everywhere && is_staff && !call.is_forwarded() {
        let mut provinces = api.other_provinces();
        let unlisted = home.filter(|home| !provinces.contains(home));
        provinces.extend(unlisted);
        let target = subscriber_view::rejections(&msisdn.to_string()).path;
        for (province, reply) in api.ask_provinces::<RejectedPurchases>(&call, &provinces, &target).await {
            match reply {
                Ok(theirs) => {
                    if Some(province) == home {
                        all.owned_since = theirs.owned_since;
                    }
                    let rows = theirs.rejections.into_iter().take(PER_NUMBER_MAX);
                    all.rejections.extend(rows.map(|row| RejectedPurchase { recorded_in: province.into(), ..row }));
                }
                Err(problem) if Some(province) == home => return Err(problem),
                Err(_) => all.missing_provinces.push(province.into()),
            }
        }
        all.rejections.retain(|row| all.owned_since.as_ref().is_none_or(|since| row.purchase.at >= *since));
        all.rejections.sort_by_key(|rejection| std::cmp::Reverse(rejection.purchase.at));
    }
    Ok(response::found(&all))
}

fn recorded_here(call: &ApiRequest, state: &ProvinceState, msisdn: Msisdn) -> RejectedPurchases {
    let describe = |row: &Rejection| RejectedPurchase {
        purchase: purchase_of(call, state, row),
        recorded_in: state.province().into(),
        code: row.refusal.code().to_owned(),
        location: row.location.map(Into::into),
        policy_version: row.policy_version,
        rule: call.caller.principal().map(|_| row.rule()),
        limit: row.limit.map(Into::into),
        used: row.used.map(Into::into),
    };
    RejectedPurchases {
        rejections: state.rejections_of(msisdn).map(describe).collect(),
        owned_since: owned_since(state, msisdn),
        missing_provinces: Vec::new(),
    }
}

/// Describes a purchase from its rejection alone.
pub(super) fn purchase_of(call: &ApiRequest, state: &ProvinceState, row: &Rejection) -> RecentPurchase {
    // Otherwise a subscriber could read the title of a product that is not published by trying to buy it.
    let is_shown = |product: &&Product| product.status == ProductStatus::Published || call.caller.principal().is_some();
    let terms = row.product.and_then(|id| state.product(id)).filter(is_shown).map(Product::terms);
    let status = match row.refusal {
        Refusal::Unresolved | Refusal::AlreadyReversed => OrderStatus::Reversed,
        Refusal::ConfirmationExpired => OrderStatus::Expired,
        _ => OrderStatus::Declined,
    };
    RecentPurchase {
        at: row.order.map_or(row.at, IssuedId::issued_at).into(),
        order_id: row.order.map(Into::into),
        serving_province: row.serving.into(),
        status: status.into(),
        at_upp: row.order.is_none() && row.channel.is_none() && !row.is_transfer,
        is_transfer: row.is_transfer,
        title: terms.map(|terms| terms.title.clone()),
        sp_name: terms.and_then(|terms| state.sp(terms.sp)).map(|sp| sp.name.clone()),
        quantity: terms.map(|_| row.quantity),
        amount: row.amount.map(Into::into),
        account_kind: row.account_kind.map(Into::into),
        channel: row.channel.map(Into::into),
        explanation: Some(for_caller(call, with_entry(call, state, row.blocklist_entry, of_rejection(row)))),
    }
}
