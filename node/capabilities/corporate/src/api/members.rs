//! The members of a corporate customer, one at a time. `member_files` changes many at once.

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_client::corporate::members::{
    CorporateEndedCoverage, CorporateEndedListResponse, CorporateMemberListResponse, CorporateMemberRequest,
    CorporateMemberResponse, SubscriberCoverageResponse,
};
use mpss_domain::base::billed_number::BilledNumber;
use mpss_domain::command::{MemberLine, RemoveMember, SetMembers};
use mpss_domain::{Command, CorporateId, Msisdn, PayerId, Refusal, State as ProvinceState};
use mpss_http::approval::OperationResult;
use mpss_http::validation::field;
use mpss_http::{Problem, response};
use mpss_values as values;

use crate::api::coverage::{self, member_field};

pub(crate) fn routes() -> Vec<Route> {
    vec![
        route!(list, MemberRead).forward_by_id::<CorporateId>(),
        route!(show, MemberRead).forward_by_id::<CorporateId>(),
        route!(set, MemberSet).forward_by_id::<CorporateId>(),
        route!(remove, MemberRemove).forward_by_id::<CorporateId>(),
        route!(list_ended, MemberRead).forward_by_id::<CorporateId>(),
        route!(of_subscriber, SubscriberRead).forward_by_msisdn().delegated(),
    ]
}

fn member(state: &ProvinceState, customer: CorporateId, msisdn: Msisdn) -> Option<CorporateMemberResponse> {
    let number = BilledNumber::Mobile(msisdn);
    let offered = state.coverage_invitation(customer, msisdn).map(|invitation| &invitation.coverage);
    let coverage = coverage::render(state, customer, number, state.coverage_by(customer, number).or(offered)?);
    Some(CorporateMemberResponse { msisdn: msisdn.into(), coverage })
}

/// List the members of a corporate customer.
///
/// Each has its rule, and what the company has covered of its latest bills. Invited numbers are listed too.
#[utoipa::path(
    get, path = "/v1/corporate-customers/{id}/members", tag = "corporate", operation_id = "list_members",
    params(
        ("id" = values::CorporateId, Path, description = "The corporate customer", example = "F20260101120000000-44-00001"),
        ("payer_id" = Option<values::PayerId>, Query, description = "Only the members of this payer account", example = "H20260101120000000-44-00001"),
        ("msisdn" = Option<values::PhoneNumber>, Query, description = "Only the member with this number", example = "18912345678"),
        ("cursor" = Option<String>, Query, description = "The cursor from the previous page", pattern = "^[0-9]{1,18}$", example = "1"),
        ("limit" = Option<u32>, Query, minimum = 1, maximum = 500, description = "Maximum number of members, 1 to 500; default 50"),
    ),
    responses((status = 200, description = "A page of members", body = CorporateMemberListResponse)),
)]
async fn list(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (customer, query) = (call.id::<CorporateId>()?, call.query(&["payer_id", "msisdn", "cursor", "limit"])?);
    let payer = query.get("payer_id").map(|id| field::id::<PayerId>("payer_id", id)).transpose()?;
    let wanted = query.get("msisdn").map(|number| field::msisdn("msisdn", number)).transpose()?;
    let (from, limit) = (coverage::position(query.get("cursor"))?.unwrap_or(0), query.limit("limit", 50, 500)?);
    let state = coverage::view_of(&api, customer).await?;
    let mut rows = state.corporate_members(customer, from).filter(|(_, msisdn, by)| {
        wanted.is_none_or(|wanted| wanted == *msisdn) && payer.is_none_or(|payer| payer == *by)
    });
    let members = rows.by_ref().take(limit).filter_map(|(_, msisdn, _)| member(&state, customer, msisdn)).collect();
    let next_cursor = rows.next().map(|(position, ..)| position.to_string());
    Ok(response::found(&CorporateMemberListResponse { members, next_cursor }))
}

/// Read a member of a corporate customer.
#[utoipa::path(
    get, path = "/v1/corporate-customers/{id}/members/{msisdn}", tag = "corporate", operation_id = "get_member",
    params(
        ("id" = values::CorporateId, Path, description = "The corporate customer", example = "F20260101120000000-44-00001"),
        ("msisdn" = values::PhoneNumber, Path, description = "The member's number", example = "18912345678"),
    ),
    responses((status = 200, description = "The member", body = CorporateMemberResponse)),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let customer = call.id::<CorporateId>()?;
    let msisdn = call.msisdn()?;
    call.query(&[])?;
    let found = member(&coverage::view_of(&api, customer).await?, customer, msisdn);
    Ok(response::found(&found.ok_or_else(|| Problem::not_found(Refusal::CoverageNotFound))?))
}

/// Add a member, or change its coverage (设置代付关系).
///
/// The number must belong to the customer's province and needs no account. Its owner is invited by SMS, and is covered
/// only after accepting within 30 days, unless staff record a signed consent.
///
/// A change applies from the current month. The administrator can change one number five times a month; a request by
/// staff needs a checker.
#[utoipa::path(
    put, path = "/v1/corporate-customers/{id}/members/{msisdn}", tag = "corporate", operation_id = "set_member",
    params(
        ("id" = values::CorporateId, Path, description = "The corporate customer", example = "F20260101120000000-44-00001"),
        ("msisdn" = values::PhoneNumber, Path, description = "The member's number", example = "18912345678"),
    ),
    request_body = CorporateMemberRequest,
    responses((status = 200, description = "The number has this coverage, or is invited to it", body = OperationResult)),
)]
async fn set(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let key = call.key()?;
    let customer = call.id::<CorporateId>()?;
    let body = call.json::<CorporateMemberRequest>()?;
    let mut lines = vec![MemberLine {
        msisdn: call.msisdn()?,
        payer: field::parse("payer_id", &body.payer_id)?,
        rule: coverage::rule(&body.rule, body.amount.as_deref(), &body.items)?,
        since: coverage::since(body.since.as_deref())?,
        consent: coverage::consent(body.consent.as_deref())?,
        is_in_family_plan: false,
    }];
    coverage::ask_family_plans(&api, &mut lines).await?;
    let command = Command::SetMembers(Box::new(SetMembers { customer, lines, is_file: false }));
    coverage::submit(&api, call.request(key, &body), command, member_field).await
}

/// End the coverage of a member (取消代付关系).
///
/// The previous month's bill is the last that the company pays. The member is told by SMS. An invitation is withdrawn.
#[utoipa::path(
    post, path = "/v1/corporate-customers/{id}/members/{msisdn}/removal", tag = "corporate", operation_id = "remove_member",
    params(
        ("id" = values::CorporateId, Path, description = "The corporate customer", example = "F20260101120000000-44-00001"),
        ("msisdn" = values::PhoneNumber, Path, description = "The member's number", example = "18912345678"),
    ),
    responses((status = 200, description = "Ended", body = OperationResult)),
)]
async fn remove(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (key, ()) = (call.key()?, call.no_body()?);
    let command = Command::RemoveMember(RemoveMember { customer: call.id()?, msisdn: call.msisdn()? });
    coverage::submit(&api, call.request(key, &()), command, member_field).await
}

/// List the coverages that have ended in the last 90 days.
#[utoipa::path(
    get, path = "/v1/corporate-customers/{id}/ended-coverages", tag = "corporate", operation_id = "list_ended_coverages",
    params(
        ("id" = values::CorporateId, Path, description = "The corporate customer", example = "F20260101120000000-44-00001"),
        ("cursor" = Option<String>, Query, description = "The cursor from the previous page", pattern = "^[0-9]{1,18}$", example = "1"),
        ("limit" = Option<u32>, Query, minimum = 1, maximum = 500, description = "Maximum number of coverages, 1 to 500; default 50"),
    ),
    responses((status = 200, description = "A page of ended coverages", body = CorporateEndedListResponse)),
)]
async fn list_ended(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (customer, query) = (call.id::<CorporateId>()?, call.query(&["cursor", "limit"])?);
    let (from, limit) = (coverage::position(query.get("cursor"))?.unwrap_or(u64::MAX), query.limit("limit", 50, 500)?);
    let state = coverage::view_of(&api, customer).await?;
    let mut rows = state.ended_coverages(customer, from);
    let page = rows.by_ref().take(limit).map(|(_, row)| CorporateEndedCoverage {
        number: row.number.to_string(),
        payer_id: row.payer.into(),
        reason: row.reason.into(),
        ended_at: row.at.into(),
    });
    let ended = page.collect();
    let next_cursor = rows.next().map(|(position, _)| position.to_string());
    Ok(response::found(&CorporateEndedListResponse { ended, next_cursor }))
}

/// Read which company pays for a number.
///
/// For the subscriber and for customer service. The number needs no account.
#[utoipa::path(
    get, path = "/v1/subscribers/{msisdn}/coverage", tag = "corporate", operation_id = "get_subscriber_coverage",
    params(("msisdn" = values::PhoneNumber, Path, description = "The number", example = "18912345678")),
    responses((status = 200, description = "The coverage", body = SubscriberCoverageResponse)),
)]
async fn of_subscriber(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (number, _) = (BilledNumber::Mobile(call.msisdn()?), call.query(&[])?);
    let state = coverage::view(&api).await?;
    let found = state.coverage(number).and_then(|current| {
        let customer = state.corporate_customer(state.payer(current.payer)?.customer)?;
        Some(SubscriberCoverageResponse {
            corporate_id: customer.id.into(),
            corporate_name: customer.name.clone(),
            coverage: coverage::render(&state, customer.id, number, current),
        })
    });
    Ok(response::found(&found.ok_or_else(|| Problem::not_found(Refusal::CoverageNotFound))?))
}
