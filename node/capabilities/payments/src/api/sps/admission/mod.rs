//! SP onboarding. One user enters an application with documents, and another approves it with a risk
//! grade. The settlement account number is plaintext only in the request and for that reviewer.

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::admission::{document_response, encrypt_account};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::errors::unexpected;
use mpss_client::compliance::merchants::SpProfile;
use mpss_client::{ApplicationListResponse, ApplicationResponse, SpDocument};
use mpss_compliance::api::merchants::profile;
use mpss_core::request_error::RequestError;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::sps::admission::review::RequestAdmission;
use mpss_domain::sps::admission::{AdmissionStatus, Contact, DOCUMENTS_MAX, SpApplication};
use mpss_domain::staff::{Name, Permission, Principal};
use mpss_domain::{Command, Outcome, ProvinceId, Refusal, SpApplicationId};
use mpss_http::validation::field;
use mpss_http::validation::json::{Secret, Str};
use mpss_http::validation::text;
use mpss_http::{Problem, response};
use mpss_values as values;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::api::sps::webhook_target;

pub(crate) mod documents;
pub(crate) mod policy;
pub(crate) mod review;

pub(crate) fn routes() -> Vec<Route> {
    vec![
        route!(submit, SpEnter),
        route!(list, ApplicationRead).unmasked(),
        route!(show, ApplicationRead).forward_by_id::<SpApplicationId>().unmasked(),
    ]
}

/// The maximum page size.
const PAGE_MAX: usize = 500;
/// The default page size.
const PAGE_DEFAULT: usize = 100;

/// An application to admit an SP.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = SubmitSpApplication)]
pub(crate) struct ApplicationRequest<'a> {
    /// The SP's name.
    #[serde(borrow)]
    #[schema(value_type = String, max_length = 64, example = "Pearl River Lottery")]
    name: Str<'a>,
    /// The URL that delivery webhooks are posted to.
    #[serde(borrow)]
    #[schema(value_type = String, format = "uri", example = "https://sp.example/webhooks")]
    webhook_url: Str<'a>,
    /// Name of the contact person.
    #[serde(borrow)]
    #[schema(value_type = String, max_length = 64, example = "李雷")]
    contact_name: Str<'a>,
    /// Phone number of the contact person.
    #[serde(borrow)]
    #[schema(value_type = String, max_length = 64, example = "020-87654321")]
    contact_phone: Str<'a>,
    /// The applicant's business.
    #[serde(default)]
    profile: SpProfile,
    /// The SP's documents, at most one of each kind. A business licence is required.
    #[schema(max_items = 20)]
    documents: Vec<SpDocument>,
    /// The bank of the settlement account.
    #[serde(borrow)]
    #[schema(value_type = String, max_length = 64, example = "中国工商银行广州分行")]
    settlement_bank: Str<'a>,
    /// The settlement account number: 8 to 32 digits. Only its reviewer sees more than the last four.
    #[serde(borrow)]
    #[schema(value_type = String, required = true, format = Password, pattern = "^([0-9][ -]?){8,32}$", example = "440100012345")]
    settlement_account: Secret<'a>,
}

fn application_response(
    api: &ApiState,
    caller: &Principal,
    row: &SpApplication,
    log_index: u64,
) -> ApplicationResponse {
    let maker = row.by.parse::<Name>().ok();
    let is_checker = row.status == AdmissionStatus::InReview
        && caller.may_initiate(Permission::SpAdmit)
        && maker != Some(caller.name);
    let (sp_id, risk_grade, rejected_because, reviewed_by) = match &row.status {
        AdmissionStatus::InReview => (None, None, None, None),
        AdmissionStatus::Rejected { reason, by, .. } => (None, None, Some(reason.clone()), Some(by.clone())),
        AdmissionStatus::Admitted { sp, grade, by, .. } => {
            (Some(sp.into()), Some(grade.into()), None, Some(by.clone()))
        }
    };
    ApplicationResponse {
        application_id: row.id.into(),
        status: (&row.status).into(),
        sp_id,
        risk_grade,
        rejected_because,
        reviewed_by,
        name: row.name.clone(),
        webhook_url: row.webhook_url.clone(),
        contact_name: row.contact.name.clone(),
        contact_phone: row.contact.phone.clone(),
        profile: profile::response(&row.profile),
        documents: row.documents.iter().map(document_response).collect(),
        settlement_bank: row.account.bank.clone(),
        settlement_account_last_four: row.account.last_four.clone(),
        settlement_account: is_checker.then(|| api.account_number(&row.name, &row.account)),
        entered_by: row.by.clone(),
        at: row.at.into(),
        province: row.id.province().unwrap_or(ProvinceId::NATIONAL).into(),
        log_index,
    }
}

/// The result of submitting or reviewing an application.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = SpApplicationStatusChange)]
pub(crate) struct ApplicationStatusChange {
    /// Id of the application.
    application_id: values::SpApplicationId,
    /// The new status.
    status: values::AdmissionStatus,
    /// The SP, when it is admitted.
    #[serde(skip_serializing_if = "Option::is_none")]
    sp_id: Option<values::SpId>,
    /// Position in the province's log.
    log_index: u64,
}

/// Submit an SP application.
///
/// Applies to this province. Another user must approve the application.
#[utoipa::path(
    post, path = "/v1/sp-applications", tag = "catalogue", operation_id = "request_sp_admission",
    request_body = ApplicationRequest<'_>,
    responses((status = 201, description = "In review", body = ApplicationStatusChange)),
)]
pub(crate) async fn submit(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let key = call.key()?;
    let input: ApplicationRequest<'_> = call.json()?;
    let name = text::text("name", input.name.as_str(), text::NAME_CHARS_MAX)?;
    let webhook_url = webhook_target::validate(&api.context.settings, input.webhook_url.as_str())?;
    let contact = Contact {
        name: text::text("contact_name", input.contact_name.as_str(), text::NAME_CHARS_MAX)?,
        phone: text::code("contact_phone", input.contact_phone.as_str())?,
    };
    let profile = profile::validate(&input.profile)?;
    let bank = text::text("settlement_bank", input.settlement_bank.as_str(), text::NAME_CHARS_MAX)?;
    let account = field::bank_account("settlement_account", input.settlement_account.reveal())?;
    let account = account.as_str();
    if input.documents.len() > DOCUMENTS_MAX {
        return Err(Problem::refused(Refusal::DocumentsIncomplete));
    }
    let mut documents = Vec::new();
    for document in &input.documents {
        documents.push(documents::with_scan(&api, document).await?);
    }
    // The request id covers a keyed digest, because the account number must not be stored in plaintext.
    let content = api.card_cipher()?.digest([name.as_str(), account]);
    let account = encrypt_account(&api, &name, bank, account)?;
    let requested = RequestAdmission { name, webhook_url, contact, documents, account, profile };
    let request = call.request(key, &(&input, content));
    let reply = api.propose(request, Command::RequestAdmission(Box::new(requested))).await?;
    let Outcome::SpApplication(id) = reply.outcome else { return Err(unexpected(&reply)) };
    let status = AdmissionStatus::InReview.into();
    let body = ApplicationStatusChange { application_id: id.into(), status, sp_id: None, log_index: reply.index };
    Ok(response::created(&body, &reply, &format!("/v1/sp-applications/{id}")))
}

/// Get an SP application.
#[utoipa::path(
    get, path = "/v1/sp-applications/{id}", tag = "catalogue", operation_id = "get_sp_application",
    params(("id" = values::SpApplicationId, Path, description = "The application", example = "L20260101120000000-44-00001")),
    responses((status = 200, description = "The application", body = ApplicationResponse)),
)]
pub(crate) async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    let (caller, id): (_, SpApplicationId) = (call.staff()?, call.id()?);
    let read = |state: &mpss_domain::State| {
        state.sp_application(id).map(|row| application_response(&api, caller, row, state.index()))
    };
    let found = api.context.replica.read_linearizable(read).await.map_err(RequestError::from)?;
    Ok(response::found(&found.ok_or_else(|| Problem::refused(Refusal::SpApplicationNotFound).for_path_resource())?))
}

/// List SP applications.
///
/// Returns the applications of this province.
#[utoipa::path(
    get, path = "/v1/sp-applications", tag = "catalogue", operation_id = "list_sp_applications",
    params(
        ("status" = Option<values::AdmissionStatus>, Query, description = "Only this status", example = "in_review"),
        ("cursor" = Option<values::SpApplicationId>, Query, description = "`next_cursor` of the previous page", example = "L20260101120000000-44-00001"),
        ("limit" = Option<u32>, Query, minimum = 1, maximum = 500, description = "Applications on the page, 1 to 500; default 100"),
    ),
    responses((status = 200, description = "A page", body = ApplicationListResponse)),
)]
pub(crate) async fn list(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let query = call.query(&["status", "cursor", "limit"])?;
    let limit = query.limit("limit", PAGE_DEFAULT, PAGE_MAX)?;
    let after: Option<SpApplicationId> = query.get("cursor").map(|text| field::id("cursor", text)).transpose()?;
    let status = query.value::<values::AdmissionStatus>("status")?;
    let view = api.context.replica.read_linearizable(mpss_domain::State::clone).await.map_err(RequestError::from)?;
    let mut found = view.sp_applications().filter(|row| {
        after.is_none_or(|after| row.id > after) && status.is_none_or(|status| status == (&row.status).into())
    });
    let (caller, log_index) = (call.staff()?, view.index());
    let applications: Vec<_> =
        found.by_ref().take(limit).map(|row| application_response(&api, caller, row, log_index)).collect();
    let more = found.next().is_some();
    let next_cursor = applications.last().filter(|_| more).map(|body| body.application_id.to_string());
    Ok(response::found(&ApplicationListResponse { applications, next_cursor, log_index }))
}
