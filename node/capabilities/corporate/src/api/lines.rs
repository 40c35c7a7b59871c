//! The question that the ISMP asks before it changes a line. Changes that have happened arrive as line events.

use axum::extract::State;
use mpss_api::access::credential::Credential;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_domain::base::billed_number::{BilledNumber, ProductNumber};
use mpss_domain::command::MemberLine;
use mpss_domain::corporate::coverages::Consent;
use mpss_domain::staff::{ApprovalRequest, ApprovalStatus};
use mpss_domain::{Command, Msisdn, Refusal, State as ProvinceState};
use mpss_http::validation::field;
use mpss_http::{ErrorCode, Problem, response};
use mpss_values::{Input, LineChangeKind, LineChangeStatus, PhoneNumber};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::api::coverage;

pub(crate) fn routes() -> Vec<Route> {
    vec![route!(check, Credential::Ismp)]
}

/// A change of a line that its subscriber has asked for.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = CorporateLineChange)]
struct LineChangeRequest {
    /// The number before the change. Omit it for the `termination` of a corporate product.
    msisdn: Option<Input<PhoneNumber>>,
    /// `termination` (预约销户), `new_owner` (过户), `new_number` (改号), `family_plan` (加入家庭套餐) or
    /// `pay_for_product` (为集团产品付费).
    change: Input<LineChangeKind>,
    /// The corporate product that the number is to pay for, or that is to be terminated.
    #[schema(pattern = "^[0-9]{8,18}$", example = "02012345678")]
    product_number: Option<String>,
}

/// The permission to change a line.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = CorporateLineChangeAllowed)]
struct LineChangeResponse {
    /// Always `allowed`; a rejection is a problem document.
    status: LineChangeStatus,
    /// The home province's log index at which this was read.
    log_index: u64,
}

/// Returns `true` if a request to cover the number with its signed consent awaits a checker.
fn awaits_coverage(state: &ProvinceState, msisdn: Msisdn) -> bool {
    let is_signed = |line: &MemberLine| line.msisdn == msisdn && line.consent == Consent::Signed;
    let pending = state.approval_requests().filter(|row| row.status == ApprovalStatus::Pending);
    pending
        .filter_map(ApprovalRequest::command)
        .any(|command| matches!(command, Command::SetMembers(members) if members.lines.iter().any(is_signed)))
}

/// Ask whether a line may change (预约销户, 过户, 改号, 加入家庭套餐).
///
/// A number or product that a company pays for is rejected with `covered_by_corporate`, and paying for such a product with
/// `covered_by_handset`. A number whose coverage awaits a checker cannot join a family plan either. The request changes
/// nothing, so a repetition gets the current answer. Called by the ISMP.
#[utoipa::path(
    post, path = "/v1/ismp/line-change-checks", tag = "corporate", operation_id = "check_line_change",
    request_body = LineChangeRequest,
    responses((status = 200, description = "Corporate pay does not prevent the change", body = LineChangeResponse)),
)]
async fn check(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (_, input) = (call.key()?, call.json::<LineChangeRequest>()?);
    let is_for_product = field::parse("change", &input.change)? == LineChangeKind::PayForProduct;
    let product =
        input.product_number.as_deref().map(|text| field::id::<ProductNumber>("product_number", text)).transpose()?;
    let Some(msisdn) = &input.msisdn else {
        let missing = || {
            Problem::field(
                ErrorCode::MissingField,
                "msisdn",
                "required, except for the termination of a product_number",
            )
        };
        let product = product.filter(|_| input.change == "termination".into()).ok_or_else(missing)?;
        let state = coverage::view(&api).await?;
        state.check_not_covered(BilledNumber::Product(product))?;
        return Ok(response::found(&LineChangeResponse {
            status: LineChangeStatus::Allowed,
            log_index: state.index(),
        }));
    };
    let msisdn = field::msisdn("msisdn", msisdn)?;
    if product.is_some() && !is_for_product {
        return Err(Problem::field(
            ErrorCode::ConflictingFields,
            "product_number",
            "goes with msisdn only for pay_for_product",
        ));
    }
    if let Some(home) = api.remote_home(msisdn)? {
        return api.forward(&call, home).await;
    }
    let state = coverage::view(&api).await?;
    state.check_not_covered(BilledNumber::Mobile(msisdn))?;
    // The approval uses the answer that the ISMP gave when the request was made.
    if input.change == "family_plan".into() && awaits_coverage(&state, msisdn) {
        let detail = "a request to cover this number awaits approval, for at most a day";
        return Err(Problem::refused(Refusal::CoveredByCorporate).with_detail(detail));
    }
    if product.is_some_and(|product| state.coverage(BilledNumber::Product(product)).is_some()) {
        return Err(Refusal::CoveredByHandset.into());
    }
    Ok(response::found(&LineChangeResponse { status: LineChangeStatus::Allowed, log_index: state.index() }))
}
