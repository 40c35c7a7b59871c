//! Corporate customers and their mandates. A bank account number is plaintext only in the request, for its checker,
//! and in the messages to the bank.

use axum::extract::State;
use mpss_api::access::record::Record;
use mpss_api::access::{Route, route};
use mpss_api::admission::{document_response, encrypt_account, validate_document};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::errors::unexpected;
use mpss_api::submit::submit;
use mpss_client::corporate::customers::{
    CorporateAdmissionRequest, CorporateAdmissionResponse, CorporateContactRequest, CorporateCustomerListResponse,
    CorporateCustomerResponse, CorporateDocumentRequest, CorporateMandateRequest, CorporateMandateResponse,
};
use mpss_core::caller::CallerRequest;
use mpss_core::request_error::RequestError;
use mpss_domain::base::credit_code::CreditCode;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::base::time::IdError;
use mpss_domain::command::{AdmitCorporate, ChangeCorporate, CustomerChange};
use mpss_domain::corporate::customers::{Customer, CustomerStatus, Mandate, MandateTerms};
use mpss_domain::{Command, CorporateId, Outcome, Refusal, State as ProvinceState};
use mpss_http::approval::OperationResult;
use mpss_http::validation::{field, text};
use mpss_http::{ErrorCode, Problem, response};
use mpss_values as values;

pub(crate) fn routes() -> Vec<Route> {
    vec![
        route!(admit, CorporateAdmit),
        route!(list, CorporateRead).record(Record::CorporateList),
        route!(show, CorporateRead).forward_by_id::<CorporateId>(),
        route!(suspend, CorporateSuspend).forward_by_id::<CorporateId>(),
        route!(resume, CorporateChange).forward_by_id::<CorporateId>(),
        route!(close, CorporateChange).forward_by_id::<CorporateId>(),
        route!(replace_mandate, CorporateChange).forward_by_id::<CorporateId>(),
        route!(renew_document, CorporateChange).forward_by_id::<CorporateId>(),
        route!(replace_contact, CorporateChange).forward_by_id::<CorporateId>(),
    ]
}

const PAGE_DEFAULT: usize = 50;
const PAGE_MAX: usize = 200;
// The limits of the ISO 8583 fields that carry a mandate. The name has 200 bytes, and a character up to four.
const NAME_CHARS_MAX: usize = 50;
const ACCOUNT_DIGITS_MAX: usize = 28;
const REFERENCE_CHARS_MAX: usize = 32;

/// The names of a mandate's `bank`, `account_number`, `reference` and `bank_name` in a request.
type MandateFields = [&'static str; 4];

fn parse_credit_code(text: &str) -> Result<CreditCode, Problem> {
    text.parse().map_err(|IdError(detail)| {
        Problem::field(ErrorCode::InvalidValue, "credit_code", detail)
            .in_chinese("请输入营业执照上的 18 位统一社会信用代码，并核对每一位")
    })
}

/// Validates a mandate and encrypts its account number. Also returns a keyed digest of that number for the request id:
/// the ciphertext differs on each attempt, and the number itself must not be stored.
fn mandate_terms(
    api: &ApiState,
    holder: &str,
    input: &CorporateMandateRequest<'_>,
    [bank_field, number_field, reference_field, name_field]: MandateFields,
) -> Result<(MandateTerms, u64), Problem> {
    let bank = text::text(bank_field, &input.bank, text::NAME_CHARS_MAX)?;
    let number = field::bank_account(number_field, input.account_number.reveal())?;
    if number.len() > ACCOUNT_DIGITS_MAX {
        return Err(Problem::field(ErrorCode::InvalidValue, number_field, "this account number has at most 28 digits")
            .in_chinese("账号最多 28 位数字"));
    }
    let reference = input.reference.clone();
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'-';
    if !(1..=REFERENCE_CHARS_MAX).contains(&reference.len()) || !reference.bytes().all(is_allowed) {
        return Err(Problem::field(ErrorCode::InvalidValue, reference_field, "1 to 32 letters, digits and hyphens")
            .in_chinese("请用 1 至 32 位字母、数字或“-”"));
    }
    let bank_name = input.bank_name.as_deref().map(|wanted| {
        let mut known = api.context.settings.named_banks().map(|(name, _)| name);
        known.find(|name| name.as_str() == wanted).ok_or_else(|| {
            Problem::field(ErrorCode::InvalidChoice, name_field, "no such bank is set up; omit it for the first bank")
                .in_chinese("该银行尚未接入，请选择其他银行")
        })
    });
    let bank_name = bank_name.transpose()?;
    let digest = api.card_cipher()?.digest([holder, number.as_str()]);
    Ok((MandateTerms { account: encrypt_account(api, holder, bank, &number)?, bank_name, reference }, digest))
}

fn mandate_response(mandate: &Mandate) -> CorporateMandateResponse {
    CorporateMandateResponse {
        status: mandate.status.into(),
        bank: mandate.account.bank.clone(),
        last_four: mandate.account.last_four.clone(),
        reference: mandate.reference.clone(),
        bank_name: mandate.bank_name.map(|name| name.to_string()),
    }
}

fn customer_response(state: &ProvinceState, row: &Customer) -> CorporateCustomerResponse {
    CorporateCustomerResponse {
        corporate_id: row.id.into(),
        name: row.name.clone(),
        kind: row.kind.into(),
        credit_code: row.credit_code.to_string(),
        status: row.status.into(),
        contact_msisdn: row.contact.into(),
        documents: row.documents.iter().map(document_response).collect(),
        mandate: mandate_response(row.current_mandate()),
        changing_mandate: row.standby.is_some().then(|| mandate_response(&row.mandate)),
        mandate_refusal: row.mandate_refusal.map(|refusal| refusal.code().to_owned()),
        returns_held_until: row.returns_held_until().filter(|until| *until > state.now()).map(Into::into),
        created_at: row.id.issued_at().into(),
        log_index: state.index(),
    }
}

/// Reads the customer in the path.
async fn read_customer(api: &ApiState, call: &ApiRequest) -> Result<CorporateCustomerResponse, Problem> {
    let id: CorporateId = call.id()?;
    let read = |state: &ProvinceState| state.corporate_customer(id).map(|row| customer_response(state, row));
    let found = api.context.replica.read_linearizable(read).await.map_err(RequestError::from)?;
    found.ok_or_else(|| Problem::refused(Refusal::CorporateNotFound).for_path_resource())
}

/// Proposes a change of the customer in the path.
async fn propose_change(
    api: &ApiState,
    call: &ApiRequest,
    request: CallerRequest,
    change: CustomerChange,
) -> HandlerResult {
    submit(api, request, Command::ChangeCorporate(Box::new(ChangeCorporate { customer: call.id()?, change })), None)
        .await
}

/// Admit a corporate customer.
///
/// Applies to this province. After another user has approved the request, the bank is asked to confirm the mandate. The
/// customer is `in_review` until the bank answers, and its contact is told the result by SMS.
#[utoipa::path(
    post, path = "/v1/corporate-customers", tag = "corporate", operation_id = "admit_corporate_customer",
    request_body = CorporateAdmissionRequest<'_>,
    responses((status = 201, description = "Approved; the response to a repeated request", body = CorporateAdmissionResponse)),
)]
async fn admit(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let key = call.key()?;
    let input: CorporateAdmissionRequest<'_> = call.json()?;
    let name = text::text("name", &input.name, NAME_CHARS_MAX)?;
    let kind = field::parse("kind", &input.kind)?;
    let credit_code = parse_credit_code(&input.credit_code)?;
    let contact = field::parse("contact_msisdn", &input.contact_msisdn)?;
    let documents = input.documents.iter().map(validate_document).collect::<Result<Vec<_>, _>>()?;
    let fields = ["mandate.bank", "mandate.account_number", "mandate.reference", "mandate.bank_name"];
    let (mandate, digest) = mandate_terms(&api, &name, &input.mandate, fields)?;
    let command = AdmitCorporate { name, kind, credit_code, contact, documents, mandate };
    let request = call.request(key, &(&input, digest));
    let reply = api.propose(request, Command::AdmitCorporate(Box::new(command))).await?;
    let Outcome::Corporate(id) = reply.outcome else { return Err(unexpected(&reply)) };
    let status = CustomerStatus::InReview.into();
    let body = CorporateAdmissionResponse { corporate_id: id.into(), status, log_index: reply.index };
    Ok(response::created(&body, &reply, &format!("/v1/corporate-customers/{id}")))
}

/// List corporate customers.
///
/// Returns the customers of this province, oldest first. A company's administrator gets only that company.
#[utoipa::path(
    get, path = "/v1/corporate-customers", tag = "corporate", operation_id = "list_corporate_customers",
    params(
        ("name" = Option<String>, Query, description = "Only names that contain this text, in either case", example = "珠江"),
        ("credit_code" = Option<String>, Query, description = "Only this unified social credit code", example = "91440101MA5900001Y"),
        ("status" = Option<values::CorporateStatus>, Query, description = "Only this status", example = "active"),
        ("cursor" = Option<values::CorporateId>, Query, description = "`next_cursor` of the previous page", example = "F20260101120000000-44-00001"),
        ("limit" = Option<u32>, Query, minimum = 1, maximum = 200, description = "Customers on the page, 1 to 200; default 50"),
    ),
    responses((status = 200, description = "A page", body = CorporateCustomerListResponse)),
)]
async fn list(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let query = call.query(&["name", "credit_code", "status", "cursor", "limit"])?;
    let limit = query.limit("limit", PAGE_DEFAULT, PAGE_MAX)?;
    let after: Option<CorporateId> = query.get("cursor").map(|text| field::id("cursor", text)).transpose()?;
    let status = query.value::<values::CorporateStatus>("status")?;
    let code = query.get("credit_code").map(parse_credit_code).transpose()?;
    let name = query.get("name").map(|name| name.trim().to_lowercase());
    let own = call.staff()?.corporate;
    let view = api.context.replica.read_linearizable(ProvinceState::clone).await.map_err(RequestError::from)?;
    let mut found = view.corporate_customers(after).filter(|row| {
        own.is_none_or(|own| row.id == own)
            && status.is_none_or(|status| row.status == status)
            && code.is_none_or(|code| row.credit_code == code)
            && name.as_deref().is_none_or(|name| row.name.to_lowercase().contains(name))
    });
    let customers: Vec<_> = found.by_ref().take(limit).map(|row| customer_response(&view, row)).collect();
    let has_more = found.next().is_some();
    let next_cursor = customers.last().filter(|_| has_more).map(|last| last.corporate_id.to_string());
    Ok(response::found(&CorporateCustomerListResponse { customers, next_cursor, log_index: view.index() }))
}

/// Get a corporate customer.
#[utoipa::path(
    get, path = "/v1/corporate-customers/{id}", tag = "corporate", operation_id = "get_corporate_customer",
    params(("id" = values::CorporateId, Path, description = "The corporate customer", example = "F20260101120000000-44-00001")),
    responses((status = 200, description = "The customer", body = CorporateCustomerResponse)),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    Ok(response::found(&read_customer(&api, &call).await?))
}

/// Suspend a corporate customer.
///
/// No bill is covered while the customer is suspended, and its members are told. Collections continue.
#[utoipa::path(
    post, path = "/v1/corporate-customers/{id}/suspension", tag = "corporate", operation_id = "suspend_corporate_customer",
    params(("id" = values::CorporateId, Path, description = "The corporate customer", example = "F20260101120000000-44-00001")),
    responses((status = 200, description = "Suspended", body = OperationResult)),
)]
async fn suspend(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.no_body()?;
    propose_change(&api, &call, call.request(call.key()?, &()), CustomerChange::Suspend).await
}

/// Resume a suspended corporate customer.
///
/// Bills that were decided during the suspension stay with the members.
#[utoipa::path(
    post, path = "/v1/corporate-customers/{id}/resumption", tag = "corporate", operation_id = "resume_corporate_customer",
    params(("id" = values::CorporateId, Path, description = "The corporate customer", example = "F20260101120000000-44-00001")),
    responses((status = 200, description = "Approved; the response to a repeated request", body = OperationResult)),
)]
async fn resume(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.no_body()?;
    propose_change(&api, &call, call.request(call.key()?, &()), CustomerChange::Resume).await
}

/// Close a corporate customer.
///
/// All its payer accounts must be closed, and their prepaid money must have reached the bank account. The bank is then
/// asked to end the mandate.
#[utoipa::path(
    post, path = "/v1/corporate-customers/{id}/closure", tag = "corporate", operation_id = "close_corporate_customer",
    params(("id" = values::CorporateId, Path, description = "The corporate customer", example = "F20260101120000000-44-00001")),
    responses((status = 200, description = "Approved; the response to a repeated request", body = OperationResult)),
)]
async fn close(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.no_body()?;
    propose_change(&api, &call, call.request(call.key()?, &()), CustomerChange::Close).await
}

/// Replace a corporate customer's mandate or bank account.
///
/// The account must be held under the customer's name. The old mandate ends only after the bank has confirmed the new
/// one. The contact is then told by SMS, and no prepaid money is returned for 7 days.
#[utoipa::path(
    put, path = "/v1/corporate-customers/{id}/mandate", tag = "corporate", operation_id = "replace_corporate_mandate",
    params(("id" = values::CorporateId, Path, description = "The corporate customer", example = "F20260101120000000-44-00001")),
    request_body = CorporateMandateRequest<'_>,
    responses((status = 200, description = "Approved; the response to a repeated request", body = OperationResult)),
)]
async fn replace_mandate(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let key = call.key()?;
    let input: CorporateMandateRequest<'_> = call.json()?;
    let holder = read_customer(&api, &call).await?.name;
    let (terms, digest) = mandate_terms(&api, &holder, &input, ["bank", "account_number", "reference", "bank_name"])?;
    propose_change(&api, &call, call.request(key, &(&input, digest)), CustomerChange::Mandate(terms)).await
}

/// Add or replace a document of a corporate customer.
///
/// The document replaces any existing one of the same kind.
#[utoipa::path(
    post, path = "/v1/corporate-customers/{id}/documents", tag = "corporate", operation_id = "renew_corporate_document",
    params(("id" = values::CorporateId, Path, description = "The corporate customer", example = "F20260101120000000-44-00001")),
    request_body = CorporateDocumentRequest,
    responses((status = 200, description = "Approved; the response to a repeated request", body = OperationResult)),
)]
async fn renew_document(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let key = call.key()?;
    let input: CorporateDocumentRequest = call.json()?;
    let document = validate_document(&input.document)?;
    propose_change(&api, &call, call.request(key, &input), CustomerChange::Document(document)).await
}

/// Replace a corporate customer's contact.
///
/// The previous contact is told by SMS.
#[utoipa::path(
    put, path = "/v1/corporate-customers/{id}/contact", tag = "corporate", operation_id = "replace_corporate_contact",
    params(("id" = values::CorporateId, Path, description = "The corporate customer", example = "F20260101120000000-44-00001")),
    request_body = CorporateContactRequest,
    responses((status = 200, description = "Approved; the response to a repeated request", body = OperationResult)),
)]
async fn replace_contact(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let key = call.key()?;
    let input: CorporateContactRequest = call.json()?;
    let contact = field::parse("contact_msisdn", &input.contact_msisdn)?;
    propose_change(&api, &call, call.request(key, &input), CustomerChange::Contact(contact)).await
}
