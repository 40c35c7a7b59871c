//! The public disclosures (信息披露) and the service agreement (compliance 6.1, 6.2).

mod agreements;
mod texts;

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_client::compliance::disclosures::{
    DisclosureCustody, DisclosureFee, DisclosureLimit, DisclosureOperator, DisclosureText, DisclosuresResponse,
};
use mpss_domain::accounts::Tier;
use mpss_domain::compliance::disclosures::policy::{OperatorDetails, StandardFees};
use mpss_domain::products::Application;
use mpss_domain::{AccountKind, State as ProvinceState};
use mpss_http::response;
use sha2::{Digest, Sha256};

pub(crate) fn routes() -> Vec<Route> {
    // The operator's own telephone numbers are public.
    std::iter::once(route!(show, DocsRead).unmasked()).chain(agreements::routes()).collect()
}

/// Get the public disclosures (信息披露).
///
/// The operator, the rules of transactions, settlement times, fees, limits, disputes, complaints, the privacy notice
/// and the last custody result, in Chinese and English. The figures are those that the rules apply. The responding node
/// answers from its own copy of the state, and its custody result may be a minute old.
#[utoipa::path(
    get, path = "/v1/disclosures", tag = "compliance", operation_id = "get_disclosures",
    responses((status = 200, description = "The disclosures", body = DisclosuresResponse)),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    let state = api.context.replica.view();
    let policy = &state.compliance_policy().disclosures;
    let sections = texts::sections(&state, &api.context.settings.smpp.source);
    let operator = operator(&policy.operator);
    let fees = fees(&policy.fees);
    let limits = limits(&state);
    let content = serde_json::to_vec(&(&operator, &sections, &fees, &limits)).expect("strings serialise to JSON");
    let custody = api.custody.newest(&state, api.wall_time());
    Ok(response::found(&DisclosuresResponse {
        version: state.policy_version(),
        sha256: hex::encode(Sha256::digest(content)),
        province: api.here().into(),
        operator,
        sections,
        fees,
        limits,
        custody: custody.map(|(day, result)| DisclosureCustody { day: day.into(), result: result.into() }),
        agreement_version: state.active_agreement().version,
        announced_agreement_version: state.announced_agreement().map(|row| row.version),
    }))
}

fn operator(details: &OperatorDetails) -> DisclosureOperator {
    let OperatorDetails { name, name_en, licence, address, address_en, hotline, privacy_contact, regulator } =
        details.clone();
    let text = |zh: String, en: String| DisclosureText { en: if en.is_empty() { zh.clone() } else { en }, zh };
    DisclosureOperator {
        name: text(name, name_en),
        licence,
        address: text(address, address_en),
        hotline,
        privacy_contact,
        regulator,
    }
}

fn fees(standard: &StandardFees) -> Vec<DisclosureFee> {
    let fee = |application: Application| {
        standard.rule(application).map(|rule| DisclosureFee {
            application: application.into(),
            ppm: rule.ppm,
            fixed: rule.fixed.into(),
            min: rule.min.into(),
            max: rule.max.map(Into::into),
            returned_on_refund: standard.returned_on_refund,
        })
    };
    Application::ALL.into_iter().filter_map(fee).collect()
}

fn limits(state: &ProvinceState) -> Vec<DisclosureLimit> {
    let of = |kind: AccountKind, tier: Tier| {
        let limits = state.policy().limits(kind, tier);
        DisclosureLimit {
            account_kind: kind.into(),
            tier: tier.into(),
            per_payment: limits.per_payment.into(),
            daily: limits.daily.into(),
            balance: (kind == AccountKind::StoredValue).then(|| limits.balance.into()),
        }
    };
    let kinds = [AccountKind::StoredValue, AccountKind::Communication, AccountKind::Bank];
    kinds.into_iter().flat_map(|kind| Tier::ALL.map(|tier| of(kind, tier))).collect()
}
