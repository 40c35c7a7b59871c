//! Account endpoints: open, get, change, make default, freeze, unfreeze and close.

use axum::extract::State;
use axum::http::StatusCode;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::errors::{of_path, unexpected};
use mpss_api::opening::validate_opening;
use mpss_client::{
    AccountResponse, ChangeAccountRequest, CloseAccountRequest, FreezeAccountRequest, OpenAccountRequest,
    SetDefaultAccountRequest, UnfreezeAccountRequest, WithdrawRequest,
};
use mpss_core::home::ChangeAccount;
use mpss_core::request_error::RequestError;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::staff::Permission;
use mpss_domain::{AccountId, AccountKind, LogTime, Outcome, Refusal, Reply};
use mpss_http::validation::field;
use mpss_http::{ErrorCode, Problem, response};
use mpss_values as values;

use self::account_response::{account_response, add_upp_balance, current_account};
use self::withdrawals::withdrawal_info;

pub(crate) mod account_response;
pub(crate) mod lines;
pub(crate) mod policy;
pub(crate) mod statement;
pub(crate) mod subscribers;
pub(crate) mod top_ups;
pub(crate) mod transfers;
pub(crate) mod upp_wallet;
mod withdrawals;

pub(super) fn routes() -> Vec<Route> {
    vec![
        route!(open, AccountOpen),
        route!(show, SubscriberRead).forward_by_id::<AccountId>().delegated(),
        route!(change, AccountUse).forward_by_id::<AccountId>(),
        route!(freeze, AccountUse).forward_by_id::<AccountId>(),
        route!(unfreeze, AccountUse).forward_by_id::<AccountId>(),
        route!(make_default, AccountUse).forward_by_id::<AccountId>(),
        route!(close, AccountUse),
        route!(withdraw, AccountUse).forward_by_id::<AccountId>(),
    ]
}

/// Open an account (开户).
///
/// Any node accepts the request. The account is opened in the subscriber's home province.
///
/// A channel's request without the subscriber's session sends a code to the number and gets `sms_code_needed`. Send it
/// again within ten minutes, with `sms_code` and a new idempotency key.
#[utoipa::path(
    post, path = "/v1/accounts", tag = "accounts", operation_id = "open_account",
    request_body = OpenAccountRequest<'_>,
    responses((status = 201, description = "Opened", body = AccountResponse)),
)]
pub(crate) async fn open(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let key = call.key()?;
    let input: OpenAccountRequest<'_> = call.json()?;
    let (open, code) = validate_opening(&input)?;
    api.check_number(&call, open.msisdn)?;
    api.admit(call.source(), open.msisdn.number())?;
    if let Some(owner) = api.remote_home(open.msisdn)? {
        return api.forward(&call, owner).await;
    }
    Box::pin(api.audit_request(&call, Permission::AccountOpen, open.kind.name().to_owned(), Some(open.msisdn))).await?;
    // The request id covers the code, so that another code under the same key is a different request.
    let request = call.request(key, &(&input, code));
    let reply = if api.has_verified_number(&call, open.msisdn) {
        api.home.open_account(request, open).await?
    } else {
        api.home.open_account_by_code(request, open, code).await?
    };
    account_changed(&api, StatusCode::CREATED, &reply).await
}

/// Get an account.
#[utoipa::path(
    get, path = "/v1/accounts/{id}", tag = "accounts", operation_id = "get_account",
    params(("id" = values::AccountId, Path, description = "The account", example = "A20260101120000000-44-00001")),
    responses((status = 200, description = "The account", body = AccountResponse)),
)]
pub(crate) async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    let id: AccountId = call.id()?;
    let wall = api.wall_time();
    let found = api.context.replica.read_linearizable(|state| {
        let today = state.now().max(wall).business_day();
        state.account(id).map(|account| current_account(state, &account, today))
    });
    let body = found.await.map_err(RequestError::from)?;
    let mut body = body.ok_or_else(|| Problem::refused(Refusal::AccountNotFound).for_path_resource())?;
    add_upp_balance(&api.context, &mut body).await;
    Ok(response::found(&body))
}

/// Change limits or payment password.
#[utoipa::path(
    patch, path = "/v1/accounts/{id}", tag = "accounts", operation_id = "change_account",
    params(("id" = values::AccountId, Path, description = "The account", example = "A20260101120000000-44-00001")),
    request_body = ChangeAccountRequest<'_>,
    responses((status = 200, description = "Changed", body = AccountResponse)),
)]
pub(crate) async fn change(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (key, account) = (call.key()?, call.id()?);
    let input: ChangeAccountRequest<'_> = call.json()?;
    let change = ChangeAccount {
        account,
        password: field::password("payment_password", input.payment_password.reveal())?,
        new_password: (input.new_payment_password.as_ref())
            .map(|text| field::password("new_payment_password", text.reveal()))
            .transpose()?,
        daily_limit: field::optional("daily_limit", &input.daily_limit)?,
        per_payment_limit: field::optional("per_payment_limit", &input.per_payment_limit)?,
    };
    if change.new_password.is_none() && change.daily_limit.is_none() && change.per_payment_limit.is_none() {
        let detail = "provide new_payment_password, daily_limit or per_payment_limit";
        return Err(Problem::detailed(ErrorCode::NothingToChange, detail));
    }
    api.admit(call.source(), account.bits())?;
    let reply = api.home.change_account(call.request(key, &input), change).await;
    account_changed(&api, StatusCode::OK, &reply.map_err(of_path)?).await
}

/// Freeze an account (账户冻结).
///
/// A frozen account cannot be used in new transactions.
#[utoipa::path(
    post, path = "/v1/accounts/{id}/freeze", tag = "accounts", operation_id = "freeze_account",
    params(("id" = values::AccountId, Path, description = "The account", example = "A20260101120000000-44-00001")),
    request_body = FreezeAccountRequest<'_>,
    responses((status = 200, description = "Frozen", body = AccountResponse)),
)]
pub(crate) async fn freeze(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (key, account): (_, AccountId) = (call.key()?, call.id()?);
    let input: FreezeAccountRequest<'_> = call.json()?;
    let password = field::password("payment_password", input.payment_password.reveal())?;
    let until: Option<LogTime> = field::optional("until", &input.until)?;
    api.admit(call.source(), account.bits())?;
    let reply = api.home.freeze(call.request(key, &input), account, password, until).await;
    account_changed(&api, StatusCode::OK, &reply.map_err(of_path)?).await
}

/// Unfreeze an account (解冻).
#[utoipa::path(
    post, path = "/v1/accounts/{id}/unfreeze", tag = "accounts", operation_id = "unfreeze_account",
    params(("id" = values::AccountId, Path, description = "The account", example = "A20260101120000000-44-00001")),
    request_body = UnfreezeAccountRequest<'_>,
    responses((status = 200, description = "Unfrozen", body = AccountResponse)),
)]
pub(crate) async fn unfreeze(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (key, account): (_, AccountId) = (call.key()?, call.id()?);
    let input: UnfreezeAccountRequest<'_> = call.json()?;
    let password = field::password("payment_password", input.payment_password.reveal())?;
    api.admit(call.source(), account.bits())?;
    let reply = api.home.unfreeze(call.request(key, &input), account, password).await;
    account_changed(&api, StatusCode::OK, &reply.map_err(of_path)?).await
}

/// Make an account the default account (默认付款账户).
///
/// The default account pays if a purchase names no account. It is the subscriber's first account until another is
/// chosen. If it is closed, the oldest open account replaces it.
#[utoipa::path(
    post, path = "/v1/accounts/{id}/make-default", tag = "accounts", operation_id = "set_default_account",
    params(("id" = values::AccountId, Path, description = "The account", example = "A20260101120000000-44-00001")),
    request_body = SetDefaultAccountRequest<'_>,
    responses((status = 200, description = "The new default account", body = AccountResponse)),
)]
pub(crate) async fn make_default(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (key, account): (_, AccountId) = (call.key()?, call.id()?);
    let input: SetDefaultAccountRequest<'_> = call.json()?;
    let password = field::password("payment_password", input.payment_password.reveal())?;
    api.admit(call.source(), account.bits())?;
    let reply = api.home.set_default_account(call.request(key, &input), account, password).await;
    account_changed(&api, StatusCode::OK, &reply.map_err(of_path)?).await
}

/// Withdraw from a wallet (提现).
///
/// Pays a verified subscriber's money to the bound card, also from a closed wallet and after the number is ported out.
/// The first request sends a code to the number and gets `sms_code_needed`. Send it again within ten minutes, with
/// `sms_code` and a new idempotency key. The account's `withdrawal` reports the progress.
#[utoipa::path(
    post, path = "/v1/accounts/{id}/withdrawals", tag = "accounts", operation_id = "withdraw_balance",
    params(("id" = values::AccountId, Path, description = "The wallet", example = "A20260101120000000-44-00001")),
    request_body = WithdrawRequest<'_>,
    responses((status = 200, description = "Debited; the bank's credit is in progress", body = AccountResponse)),
)]
async fn withdraw(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let key = call.key()?;
    let account: AccountId = call.id()?;
    let input: WithdrawRequest<'_> = call.json()?;
    let money = field::parse("amount", &input.amount)?;
    let password = field::password("payment_password", input.payment_password.reveal())?;
    let code = input.sms_code.as_ref().map(|code| field::sms_code("sms_code", code.reveal())).transpose()?;
    api.admit(call.source(), account.bits())?;
    let reply = api.home.withdraw(call.request(key, &(&input, code)), account, money, password, code).await;
    account_changed(&api, StatusCode::OK, &reply.map_err(of_path)?).await
}

/// Close an account (销户).
///
/// Refused while orders are open. A balance up to the policy's `closing_refund_max` is paid to the subscriber's bank
/// account or, without one, to the phone bill; `withdrawal` reports the progress. Money that returns to a closed
/// account is paid out by closing it again. Withdraw a larger balance first.
#[utoipa::path(
    post, path = "/v1/accounts/{id}/close", tag = "accounts", operation_id = "close_account",
    params(("id" = values::AccountId, Path, description = "The account", example = "A20260101120000000-44-00001")),
    request_body = CloseAccountRequest<'_>,
    responses((status = 200, description = "Closed", body = AccountResponse)),
)]
pub(crate) async fn close(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (key, account): (_, AccountId) = (call.key()?, call.id()?);
    let input: CloseAccountRequest<'_> = call.json()?;
    let password = field::password("payment_password", input.payment_password.reveal())?;
    let agent = input.pay_out.then(|| api.cash_agent(&call, account.province())).transpose()?;
    api.admit(call.source(), account.bits())?;
    if let Some(owner) = api.remote_province(account.province()) {
        return api.forward(&call, owner).await;
    }
    if agent.is_some() {
        Box::pin(api.audit_request(&call, Permission::AccountUse, format!("pay out {account}"), None)).await?;
    }
    let request = call.request(key, &input);
    let reply = api.home.close_account(request, account, password, agent).await;
    account_changed(&api, StatusCode::OK, &reply.map_err(of_path)?).await
}

/// Returns the account as of `reply`. A replay gets the same response, but omits the balance if the wallet has moved
/// to the UPP since.
pub(crate) async fn account_changed(api: &ApiState, status: StatusCode, reply: &Reply) -> HandlerResult {
    let Outcome::Account(view) = &reply.outcome else { return Err(unexpected(reply)) };
    let is_held_here = match view.account.kind {
        AccountKind::StoredValue => {
            let read = |state: &mpss_domain::State| state.link(view.account.id).is_none();
            let cached = api.context.replica.read_at(reply.index, read).await;
            // The change is applied. If this replica cannot read it in time, the caller must retry.
            cached.map_err(|_| Problem::new(ErrorCode::OutcomeUnknown))?
        }
        AccountKind::Communication | AccountKind::Bank => false,
    };
    // Use the day of the change, not today, so that a replay gets the same response.
    let mut body = account_response(&view.account, view.limits, is_held_here, view.account.used_day, reply.index);
    body.withdrawal = view.withdrawal.map(withdrawal_info);
    if view.paid_out.is_positive() {
        body.paid_out = Some(view.paid_out.into());
    }
    if status == StatusCode::CREATED {
        return Ok(response::created(&body, reply, &format!("/v1/accounts/{}", view.account.id)));
    }
    Ok(response::changed(status, &body, reply))
}
