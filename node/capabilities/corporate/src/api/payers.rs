//! Endpoints for payer accounts (付费账户) and their prepayments (预存).

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::errors::unexpected;
use mpss_api::submit::submit;
use mpss_client::corporate::payers::{
    ChangePayerRequest, LostPrepaymentRequest, OpenPayerRequest, PayerBonus, PayerListResponse, PayerReceipt,
    PayerResponse, PrepayRequest, PrepaymentListResponse, PrepaymentReceipt, PrepaymentResponse,
};
use mpss_core::request_error::RequestError;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::command::{BookLostPrepayment, ChangePayer, ClosePayer, OpenPayer, Prepay};
use mpss_domain::corporate::payers::{Bonus, CollectionStatus, Payer, Prepayment, bonus_for, collection_time};
use mpss_domain::{Command, CorporateId, Money, Month, Outcome, PayerId, Refusal, State as ProvinceState};
use mpss_http::approval::OperationResult;
use mpss_http::validation::{field, text};
use mpss_http::{Problem, response};
use mpss_values as values;

/// The default page size.
pub(crate) const PAGE_DEFAULT: usize = 50;
/// The maximum page size.
pub(crate) const PAGE_MAX: usize = 200;
/// Maximum length of an account's name, in characters. Every SMS about the account quotes it.
const NAME_CHARS_MAX: usize = 32;

pub(crate) fn routes() -> Vec<Route> {
    vec![
        route!(open, PayerSet).forward_by_id::<CorporateId>(),
        route!(list, CorporateRead).forward_by_id::<CorporateId>(),
        route!(show, CorporateRead).forward_by_id::<CorporateId>(),
        route!(change, PayerSet).forward_by_id::<CorporateId>(),
        route!(close, PayerSet).forward_by_id::<CorporateId>(),
        route!(prepay, PayerPrepay).forward_by_id::<CorporateId>(),
        route!(list_prepayments, CorporateRead).forward_by_id::<CorporateId>(),
        route!(book_lost, PayoutResume).forward_by_id::<CorporateId>(),
    ]
}

/// Returns the customer and the payer account that the path names.
pub(crate) fn ids(call: &ApiRequest) -> Result<(CorporateId, PayerId), Problem> {
    Ok((call.id()?, field::id("payer", call.param("payer"))?))
}

/// Returns a linearizable view of the state.
pub(crate) async fn view(api: &ApiState) -> Result<ProvinceState, Problem> {
    Ok(api.context.replica.read_linearizable(ProvinceState::clone).await.map_err(RequestError::from)?)
}

/// Returns the payer account that the path names; 404 also for the account of another customer.
pub(crate) fn find<'a>(state: &'a ProvinceState, call: &ApiRequest) -> Result<&'a Payer, Problem> {
    let (customer, payer) = ids(call)?;
    state.payer_of(customer, payer).map_err(|refusal| Problem::refused(refusal).for_path_resource())
}

fn render(state: &ProvinceState, row: &Payer) -> PayerResponse {
    let available = state.available_funds(row);
    let due = state.payer_debt(row.id);
    let period = Month::at(state.now()).minus(1);
    let unpaid = || state.unpaid_collections_of(row.id);
    let drawn: Money = unpaid().map(|one| one.amount).sum();
    let overdue: Money = unpaid().filter(|one| one.overdue_since.is_some()).map(|one| one.amount).sum();
    let retries = unpaid().filter(|one| one.status != CollectionStatus::Overdue && !state.is_collection_held(one));
    let next_cycle = (due > drawn).then(|| collection_time(row.next_cycle));
    let next_collection_at = retries.filter_map(|one| one.next_attempt_at).chain(next_cycle).min();
    let bonus = |one: &Bonus| PayerBonus { amount: one.amount.into(), expires_at: one.expires_at.into() };
    PayerResponse {
        payer_id: row.id.into(),
        corporate_id: row.customer.into(),
        name: row.name.clone(),
        status: row.status.into(),
        is_covering: state.is_covering(row.id),
        members: state.covered_count(row.id),
        monthly_limit: row.monthly_limit.into(),
        period: period.into(),
        used: row.used_in(period).into(),
        credit_line: row.credit_line.into(),
        credit_available: available.credit.into(),
        prepaid: available.prepaid.into(),
        bonus: available.bonus.into(),
        bonuses: row.bonuses.iter().map(bonus).collect(),
        reserved: row.reserved.total().into(),
        amount_due: due.into(),
        amount_overdue: overdue.into(),
        next_collection_at: next_collection_at.map(Into::into),
        opened_at: row.id.issued_at().into(),
    }
}

/// Open a payer account (付费账户).
///
/// Takes effect once finance staff approve. The bank must have confirmed the customer's mandate.
#[utoipa::path(
    post, path = "/v1/corporate-customers/{id}/payer-accounts", tag = "corporate", operation_id = "open_payer_account",
    params(("id" = values::CorporateId, Path, description = "The corporate customer", example = "F20260101120000000-44-00001")),
    request_body = OpenPayerRequest,
    responses((status = 201, description = "Opened; the response to a repeated request", body = PayerReceipt)),
)]
async fn open(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let key = call.key()?;
    let customer = call.id::<CorporateId>()?;
    let body = call.json::<OpenPayerRequest>()?;
    let command = Command::OpenPayer(Box::new(OpenPayer {
        customer,
        name: text::text("name", &body.name, NAME_CHARS_MAX)?,
        monthly_limit: field::parse("monthly_limit", &body.monthly_limit)?,
        credit_line: field::parse("credit_line", &body.credit_line)?,
    }));
    let reply = api.propose(call.request(key, &body), command).await.map_err(Problem::for_path_resource)?;
    let Outcome::Payer(payer) = reply.outcome else { return Err(unexpected(&reply)) };
    let receipt = PayerReceipt { payer_id: payer.into(), log_index: reply.index };
    Ok(response::created(&receipt, &reply, &format!("/v1/corporate-customers/{customer}/payer-accounts/{payer}")))
}

/// List a customer's payer accounts.
#[utoipa::path(
    get, path = "/v1/corporate-customers/{id}/payer-accounts", tag = "corporate", operation_id = "list_payer_accounts",
    params(
        ("id" = values::CorporateId, Path, description = "The corporate customer", example = "F20260101120000000-44-00001"),
        ("cursor" = Option<values::PayerId>, Query, description = "The cursor from the previous page", example = "H20260101120000000-44-00001"),
        ("limit" = Option<u32>, Query, minimum = 1, maximum = 200, description = "Maximum number of rows, 1 to 200; default 50"),
    ),
    responses((status = 200, description = "A page of payer accounts", body = PayerListResponse)),
)]
async fn list(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (customer, query) = (call.id::<CorporateId>()?, call.query(&["cursor", "limit"])?);
    let limit = query.limit("limit", PAGE_DEFAULT, PAGE_MAX)?;
    let after: Option<PayerId> = query.get("cursor").map(|text| field::id("cursor", text)).transpose()?;
    let state = view(&api).await?;
    if state.corporate_customer(customer).is_none() {
        return Err(Problem::refused(Refusal::CorporateNotFound).for_path_resource());
    }
    let mut rows = state.payers_of(customer).filter(|row| Some(row.id) > after);
    let payer_accounts: Vec<_> = rows.by_ref().take(limit).map(|row| render(&state, row)).collect();
    let next_cursor = rows.next().and(payer_accounts.last()).map(|last| last.payer_id.to_string());
    Ok(response::found(&PayerListResponse { payer_accounts, next_cursor }))
}

/// Read a payer account.
///
/// Shows its limits, its funds, the amount due and the time of the next collection.
#[utoipa::path(
    get, path = "/v1/corporate-customers/{id}/payer-accounts/{payer}", tag = "corporate", operation_id = "get_payer_account",
    params(
        ("id" = values::CorporateId, Path, description = "The corporate customer", example = "F20260101120000000-44-00001"),
        ("payer" = values::PayerId, Path, description = "The payer account", example = "H20260101120000000-44-00001"),
    ),
    responses((status = 200, description = "The payer account", body = PayerResponse)),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    let state = view(&api).await?;
    Ok(response::found(&render(&state, find(&state, &call)?)))
}

/// Change a payer account.
///
/// Takes effect once finance staff approve. A limit below what is already used stops further coverage and recalls
/// nothing.
#[utoipa::path(
    patch, path = "/v1/corporate-customers/{id}/payer-accounts/{payer}", tag = "corporate", operation_id = "change_payer_account",
    params(
        ("id" = values::CorporateId, Path, description = "The corporate customer", example = "F20260101120000000-44-00001"),
        ("payer" = values::PayerId, Path, description = "The payer account", example = "H20260101120000000-44-00001"),
    ),
    request_body = ChangePayerRequest,
    responses((status = 200, description = "Approved; the response to a repeated request", body = OperationResult)),
)]
async fn change(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let key = call.key()?;
    let (customer, payer) = ids(&call)?;
    let body = call.json::<ChangePayerRequest>()?;
    let command = Command::ChangePayer(Box::new(ChangePayer {
        customer,
        payer,
        name: body.name.as_deref().map(|name| text::text("name", name, NAME_CHARS_MAX)).transpose()?,
        monthly_limit: field::optional("monthly_limit", &body.monthly_limit)?,
        credit_line: field::optional("credit_line", &body.credit_line)?,
    }));
    submit(&api, call.request(key, &body), command, None).await
}

/// Close a payer account.
///
/// Takes effect once finance staff approve, if nothing is due and no member remains. Bonuses end, and prepaid money goes
/// back to the customer's bank account. If the bank declines that, close the account again to repeat it.
///
/// A bonus that has paid bills is not reclaimed. The approval request shows it as `bonus_spent`, next to `prepaid`.
#[utoipa::path(
    post, path = "/v1/corporate-customers/{id}/payer-accounts/{payer}/closure", tag = "corporate", operation_id = "close_payer_account",
    params(
        ("id" = values::CorporateId, Path, description = "The corporate customer", example = "F20260101120000000-44-00001"),
        ("payer" = values::PayerId, Path, description = "The payer account", example = "H20260101120000000-44-00001"),
    ),
    responses((status = 200, description = "Approved; the response to a repeated request", body = OperationResult)),
)]
async fn close(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (key, (customer, payer)) = (call.key()?, ids(&call)?);
    call.no_body()?;
    submit(&api, call.request(key, &()), Command::ClosePayer(ClosePayer { customer, payer }), None).await
}

/// Prepay (预存) from the customer's bank account.
///
/// Debits the amount under the mandate. It earns a bonus of 2 % from 1 000.00 and 5 % from 10 000.00, which is spent
/// first, expires after 12 months and is never paid out. A request of staff needs approval. An account can prepay five
/// times a day, and not while it is overdue.
#[utoipa::path(
    post, path = "/v1/corporate-customers/{id}/payer-accounts/{payer}/prepayments", tag = "corporate", operation_id = "prepay_payer_account",
    params(
        ("id" = values::CorporateId, Path, description = "The corporate customer", example = "F20260101120000000-44-00001"),
        ("payer" = values::PayerId, Path, description = "The payer account", example = "H20260101120000000-44-00001"),
    ),
    request_body = PrepayRequest,
    responses((status = 201, description = "The debit is queued; the list of prepayments shows its result", body = PrepaymentReceipt)),
)]
async fn prepay(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let key = call.key()?;
    let (customer, payer) = ids(&call)?;
    let body = call.json::<PrepayRequest>()?;
    let amount = field::parse("amount", &body.amount)?;
    let command = Command::Prepay(Prepay { customer, payer, amount });
    let reply = api.propose(call.request(key, &body), command).await.map_err(Problem::for_path_resource)?;
    let Outcome::Prepayment(_, number) = reply.outcome else { return Err(unexpected(&reply)) };
    let receipt = PrepaymentReceipt { number, bonus: bonus_for(amount).into(), log_index: reply.index };
    let location = format!("/v1/corporate-customers/{customer}/payer-accounts/{payer}/prepayments");
    Ok(response::created(&receipt, &reply, &location))
}

fn render_prepayment(row: &Prepayment) -> PrepaymentResponse {
    PrepaymentResponse {
        number: row.number,
        kind: row.kind.into(),
        amount: row.amount.into(),
        bonus: row.bonus.into(),
        status: row.status.into(),
        failure: row.failure.map(|refusal| refusal.code().to_owned()),
        created_at: row.at.into(),
    }
}

/// List the prepayments of a payer account.
///
/// Includes the return of prepaid money. Rows are kept for at least 400 days.
#[utoipa::path(
    get, path = "/v1/corporate-customers/{id}/payer-accounts/{payer}/prepayments", tag = "corporate", operation_id = "list_payer_prepayments",
    params(
        ("id" = values::CorporateId, Path, description = "The corporate customer", example = "F20260101120000000-44-00001"),
        ("payer" = values::PayerId, Path, description = "The payer account", example = "H20260101120000000-44-00001"),
        ("cursor" = Option<u32>, Query, minimum = 1, maximum = 1000000000_u64, description = "The cursor from the previous page, 1 to 1000000000"),
        ("limit" = Option<u32>, Query, minimum = 1, maximum = 200, description = "Maximum number of rows, 1 to 200; default 50"),
    ),
    responses((status = 200, description = "A page of prepayments", body = PrepaymentListResponse)),
)]
async fn list_prepayments(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    const NUMBER_MAX: usize = 1_000_000_000;
    let query = call.query(&["cursor", "limit"])?;
    let (limit, before) =
        (query.limit("limit", PAGE_DEFAULT, PAGE_MAX)?, query.limit("cursor", NUMBER_MAX, NUMBER_MAX)?);
    let state = view(&api).await?;
    let mut rows = state.prepayments_before(find(&state, &call)?.id, before as u32);
    let prepayments: Vec<_> = rows.by_ref().take(limit).map(render_prepayment).collect();
    let next_cursor = rows.next().and(prepayments.last()).map(|last| last.number.to_string());
    Ok(response::found(&PrepaymentListResponse { prepayments, next_cursor }))
}

/// Book a prepayment or a return that a restore has lost.
///
/// A debit in the bank's file becomes prepaid money and earns its bonus. A credit is deducted from the available prepaid
/// money, and any rest remains an open difference. Takes effect once finance staff approve.
#[utoipa::path(
    post, path = "/v1/corporate-customers/{id}/payer-accounts/{payer}/lost-prepayments", tag = "corporate", operation_id = "book_lost_prepayment",
    params(
        ("id" = values::CorporateId, Path, description = "The corporate customer", example = "F20260101120000000-44-00001"),
        ("payer" = values::PayerId, Path, description = "The payer account", example = "H20260101120000000-44-00001"),
    ),
    request_body = LostPrepaymentRequest,
    responses((status = 200, description = "Approved; the response to a repeated request", body = OperationResult)),
)]
async fn book_lost(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let key = call.key()?;
    let (customer, payer) = ids(&call)?;
    let body = call.json::<LostPrepaymentRequest>()?;
    let command =
        BookLostPrepayment { customer, payer, difference: field::parse("difference_id", &body.difference_id)? };
    submit(&api, call.request(key, &body), Command::BookLostPrepayment(command), None).await
}
