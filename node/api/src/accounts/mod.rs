//! Account endpoints: open, get, change, freeze, unfreeze and close.

use axum::extract::State;
use axum::http::StatusCode;
use mpss_api_types::{
    AccountResponse, ChangeAccountRequest, CloseAccountRequest, FreezeAccountRequest, OpenAccountRequest,
    UnfreezeAccountRequest,
};
use mpss_core::home::{ChangeAccount, OpenAccount};
use mpss_core::request_error::RequestError;
use mpss_domain::accounts::{Language, Tier};
use mpss_domain::base::ids::IssuedId;
use mpss_domain::staff::Act;
use mpss_domain::{AccountId, AccountKind, LogTime, Outcome, Refusal, Reply};
use mpss_http::validation::amount::amount;
use mpss_http::validation::field;
use mpss_http::{EdgeCode, Problem, response};

use self::account_response::account_response;
use crate::access::{Route, route};
use crate::api_request::{Answer, ApiRequest};
use crate::api_state::ApiState;
use crate::errors::{of_path, unexpected};

pub(crate) mod account_response;
pub(crate) mod policy;
pub(crate) mod statement;
pub(crate) mod subscribers;
pub(crate) mod top_ups;
pub(crate) mod transfers;

pub(super) fn routes() -> Vec<Route> {
    vec![
        route!(open, AccountOpen),
        route!(show, SubscriberLook).forward_by_id::<AccountId>(),
        route!(change, AccountUse).forward_by_id::<AccountId>(),
        route!(freeze, AccountUse).forward_by_id::<AccountId>(),
        route!(unfreeze, AccountUse).forward_by_id::<AccountId>(),
        route!(close, AccountUse),
    ]
}

/// The tiers that an account can be opened with. `full` requires an identity check in person.
const FIRST_TIERS: [(&str, Tier); 2] = [("anonymous", Tier::Anonymous), ("basic", Tier::Basic)];
const LANGUAGES: [(&str, Language); 2] = [("zh", Language::Chinese), ("en", Language::English)];

/// Open an account (开户).
///
/// Any node accepts the request. The account is opened in the subscriber's home province.
#[utoipa::path(
    post, path = "/v1/accounts", tag = "accounts", operation_id = "open_account",
    request_body = OpenAccountRequest<'_>,
    responses((status = 201, description = "Opened", body = AccountResponse)),
)]
pub(crate) async fn open(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    let key = call.key()?;
    let ask: OpenAccountRequest<'_> = call.json()?;
    let open = OpenAccount {
        msisdn: field::msisdn("msisdn", ask.msisdn.as_str())?,
        kind: field::account_kind("kind", ask.kind.as_str())?,
        password: field::password("payment_password", ask.payment_password.reveal())?,
        daily_limit: ask.daily_limit.as_ref().map(|text| amount("daily_limit", text.as_str())).transpose()?,
        per_payment_limit: (ask.per_payment_limit.as_ref())
            .map(|text| amount("per_payment_limit", text.as_str()))
            .transpose()?,
        tier: ask
            .tier
            .as_ref()
            .map_or(Ok(Tier::default()), |word| field::choice("tier", word.as_str(), &FIRST_TIERS))?,
        language: (ask.language.as_ref())
            .map_or(Ok(Language::default()), |word| field::choice("language", word.as_str(), &LANGUAGES))?,
    };
    api.check_number(&call, open.msisdn)?;
    api.admit(open.msisdn.number())?;
    if let Some(elsewhere) = api.home_elsewhere(open.msisdn)? {
        return api.forward(&call, elsewhere).await;
    }
    Box::pin(api.note_request(&call, Act::AccountOpen, open.kind.name().to_owned(), Some(open.msisdn))).await?;
    let reply = api.home.open_account(call.request(key, &ask), open).await?;
    account_answer(&api, StatusCode::CREATED, &reply).await
}

/// Get an account.
#[utoipa::path(
    get, path = "/v1/accounts/{id}", tag = "accounts", operation_id = "show_account",
    params(("id" = String, Path, description = "The account", example = "A20260101120000000-44-00001")),
    responses((status = 200, description = "The account", body = AccountResponse)),
)]
pub(crate) async fn show(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    call.query(&[])?;
    let id: AccountId = call.id()?;
    let wall = api.wall();
    let found = api.context.replica.read_linearizable(|state| {
        let today = state.now().max(wall).business_day();
        let kept_here = state.link(id).is_none();
        state.account(id).map(|account| account_response(account, kept_here, today, state.index()))
    });
    let body = found.await.map_err(RequestError::from)?;
    Ok(response::found(&body.ok_or_else(|| Problem::refused(Refusal::AccountNotFound).of_path())?))
}

/// Change limits or payment password.
#[utoipa::path(
    patch, path = "/v1/accounts/{id}", tag = "accounts", operation_id = "change_account",
    params(("id" = String, Path, description = "The account", example = "A20260101120000000-44-00001")),
    request_body = ChangeAccountRequest<'_>,
    responses((status = 200, description = "Changed", body = AccountResponse)),
)]
pub(crate) async fn change(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    let (key, account) = (call.key()?, call.id()?);
    let ask: ChangeAccountRequest<'_> = call.json()?;
    let change = ChangeAccount {
        account,
        password: field::password("payment_password", ask.payment_password.reveal())?,
        new_password: (ask.new_payment_password.as_ref())
            .map(|text| field::password("new_payment_password", text.reveal()))
            .transpose()?,
        daily_limit: ask.daily_limit.as_ref().map(|text| amount("daily_limit", text.as_str())).transpose()?,
        per_payment_limit: (ask.per_payment_limit.as_ref())
            .map(|text| amount("per_payment_limit", text.as_str()))
            .transpose()?,
    };
    if change.new_password.is_none() && change.daily_limit.is_none() && change.per_payment_limit.is_none() {
        let what = "provide new_payment_password, daily_limit or per_payment_limit";
        return Err(Problem::detailed(EdgeCode::NothingToChange, what));
    }
    api.admit(account.bits())?;
    let reply = api.home.change_account(call.request(key, &ask), change).await;
    account_answer(&api, StatusCode::OK, &reply.map_err(of_path)?).await
}

/// Freeze an account (账户冻结).
///
/// A frozen account cannot be used in new transactions.
#[utoipa::path(
    post, path = "/v1/accounts/{id}/freeze", tag = "accounts", operation_id = "freeze_account",
    params(("id" = String, Path, description = "The account", example = "A20260101120000000-44-00001")),
    request_body = FreezeAccountRequest<'_>,
    responses((status = 200, description = "Frozen", body = AccountResponse)),
)]
pub(crate) async fn freeze(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    let (key, account): (_, AccountId) = (call.key()?, call.id()?);
    let ask: FreezeAccountRequest<'_> = call.json()?;
    let password = field::password("payment_password", ask.payment_password.reveal())?;
    let until: Option<LogTime> = ask.until.as_ref().map(|text| field::time("until", text.as_str())).transpose()?;
    api.admit(account.bits())?;
    let reply = api.home.freeze(call.request(key, &ask), account, password, until).await;
    account_answer(&api, StatusCode::OK, &reply.map_err(of_path)?).await
}

/// Unfreeze an account (解冻).
#[utoipa::path(
    post, path = "/v1/accounts/{id}/unfreeze", tag = "accounts", operation_id = "unfreeze_account",
    params(("id" = String, Path, description = "The account", example = "A20260101120000000-44-00001")),
    request_body = UnfreezeAccountRequest<'_>,
    responses((status = 200, description = "Unfrozen", body = AccountResponse)),
)]
pub(crate) async fn unfreeze(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    let (key, account): (_, AccountId) = (call.key()?, call.id()?);
    let ask: UnfreezeAccountRequest<'_> = call.json()?;
    let password = field::password("payment_password", ask.payment_password.reveal())?;
    api.admit(account.bits())?;
    let reply = api.home.unfreeze(call.request(key, &ask), account, password).await;
    account_answer(&api, StatusCode::OK, &reply.map_err(of_path)?).await
}

/// Close an account (销户).
///
/// Refused while money or open orders remain.
#[utoipa::path(
    post, path = "/v1/accounts/{id}/close", tag = "accounts", operation_id = "close_account",
    params(("id" = String, Path, description = "The account", example = "A20260101120000000-44-00001")),
    request_body = CloseAccountRequest<'_>,
    responses((status = 200, description = "Closed", body = AccountResponse)),
)]
pub(crate) async fn close(State(api): State<ApiState>, call: ApiRequest) -> Answer {
    let (key, account): (_, AccountId) = (call.key()?, call.id()?);
    let ask: CloseAccountRequest<'_> = call.json()?;
    let password = field::password("payment_password", ask.payment_password.reveal())?;
    let agent = ask.pay_out.then(|| api.cash_agent(&call, account.province())).transpose()?;
    api.admit(account.bits())?;
    if let Some(elsewhere) = api.elsewhere(account.province()) {
        return api.forward(&call, elsewhere).await;
    }
    if agent.is_some() {
        Box::pin(api.note_request(&call, Act::AccountUse, format!("pay out {account}"), None)).await?;
    }
    let reply = api.home.close_account(call.request(key, &ask), account, password, agent).await;
    account_answer(&api, StatusCode::OK, &reply.map_err(of_path)?).await
}

/// Returns the account as of `reply`. The funding source never changes, so a replay gets the same response.
pub(crate) async fn account_answer(api: &ApiState, status: StatusCode, reply: &Reply) -> Answer {
    let Outcome::Account(view) = &reply.outcome else { return Err(unexpected(reply)) };
    let kept_here = match view.account.kind {
        AccountKind::StoredValue => {
            let id = view.account.id;
            let kept = api.context.replica.read_at(reply.index, |state| state.link(id).is_none()).await;
            // The change is applied. If this replica cannot read it in time, the caller must retry.
            kept.map_err(|_| Problem::edge(EdgeCode::OutcomeUnknown))?
        }
        AccountKind::Communication | AccountKind::Bank => false,
    };
    // Use the day of the change, not today, so that a replay gets the same response.
    let mut body = account_response(&view.account, kept_here, view.account.used_day, reply.index);
    if view.paid_out.is_positive() {
        body.paid_out = Some(view.paid_out.to_string());
    }
    if status == StatusCode::CREATED {
        return Ok(response::created(&body, reply, &format!("/v1/accounts/{}", view.account.id)));
    }
    Ok(response::changed(status, &body, reply))
}
