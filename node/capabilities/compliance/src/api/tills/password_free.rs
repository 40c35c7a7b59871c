//! Payment codes that need no password (小额免密), and the subscriber's switch for them.

use axum::extract::State;
use axum::http::StatusCode;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::errors::unexpected;
use mpss_api::submit::submit;
use mpss_client::PaymentCodeResponse;
use mpss_client::compliance::tills::{EnablePasswordFreeRequest, TillWalletResponse};
use mpss_core::request_error::RequestError;
use mpss_domain::command::{IssuePasswordFreeCode, SetPasswordFree};
use mpss_domain::compliance::tills::Allowance;
use mpss_domain::{AccountId, Command, Outcome, Refusal, State as ProvinceState};
use mpss_http::approval::OperationResult;
use mpss_http::validation::field;
use mpss_http::{ErrorCode, Problem, response};
use mpss_secrets::code_digits::CodeDigits;
use mpss_values as values;

pub(super) fn routes() -> Vec<Route> {
    vec![
        route!(show, OwnUse).forward_by_msisdn(),
        route!(issue, OwnUse).forward_by_id::<AccountId>(),
        route!(enable, AccountUse).forward_by_msisdn(),
        route!(disable, OwnUse).forward_by_msisdn(),
    ]
}

/// Get a subscriber's switch and limits for tills and signs.
#[utoipa::path(
    get, path = "/v1/subscribers/{msisdn}/till-wallet", tag = "accounts", operation_id = "get_till_wallet",
    params(("msisdn" = values::PhoneNumber, Path, description = "The subscriber's number", example = "18912345678")),
    responses((status = 200, description = "The switch and the limits", body = TillWalletResponse)),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    let msisdn = call.msisdn()?;
    let wall = api.wall_time();
    let session = api.session_start(&call);
    let read = |state: &ProvinceState| {
        state.subscriber(msisdn)?;
        let now = state.now().max(wall);
        let left = |allowance| state.allowance_left(msisdn, allowance, now.business_day()).into();
        let last_order = state.last_code_payment(msisdn).and_then(|id| state.payment(id)?.order);
        Some(TillWalletResponse {
            password_free: state.allows_password_free(msisdn),
            password_free_until: session
                .and_then(|session| state.password_free_until(msisdn, session, now))
                .map(Into::into),
            password_free_per_payment: state.compliance_policy().tills.password_free_per_payment.into(),
            password_free_left: left(Allowance::PasswordFree),
            signs_left: left(Allowance::Signs),
            last_order_id: last_order.map(Into::into),
        })
    };
    let body = api.context.replica.read_linearizable(read).await.map_err(RequestError::from)?;
    Ok(response::found(&body.ok_or(ErrorCode::SubscriberNotFound)?))
}

/// Issue a payment code without the password (小额免密).
///
/// Allowed for ten minutes after this session's sign-in; later, or with the switch off, the refusal is `password_needed`. The code pays
/// once, within a minute, and at most the `amount` in the response.
#[utoipa::path(
    post, path = "/v1/accounts/{id}/password-free-codes", tag = "accounts", operation_id = "issue_password_free_code",
    params(("id" = values::AccountId, Path, description = "The account", example = "A20260101120000000-44-00001")),
    responses((status = 201, description = "The code", body = PaymentCodeResponse)),
)]
async fn issue(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let key = call.key()?;
    let account: AccountId = call.id()?;
    call.no_body()?;
    let session = api.session_start(&call).ok_or(Refusal::PasswordNeeded)?;
    let cipher = api.card_cipher()?;
    let command = {
        let random = &*api.context.env.random;
        let digits = CodeDigits::draw(api.here(), random);
        let (code, encrypted) = (cipher.payment_code(&digits), cipher.encrypt_code(account, &digits, random));
        Command::IssuePasswordFreeCode(Box::new(IssuePasswordFreeCode { account, session, code, encrypted }))
    };
    let request = call.request(key, &());
    // A page that shows the code repeats its request every few seconds, which must not grow the log.
    let id = request.command(command.clone()).request;
    let stored = api.context.replica.read(|state| id.and_then(|id| state.stored_reply(id)));
    let reply = match stored.filter(|first| matches!(first.outcome, Outcome::PaymentCode(_))) {
        Some(first) => first,
        None => api.propose(request, command).await.map_err(Problem::for_path_resource)?,
    };
    let Outcome::PaymentCode(view) = &reply.outcome else { return Err(unexpected(&reply)) };
    // This node may lack the key that a replayed code was encrypted with.
    let digits = cipher.decrypt_code(view.account, &view.encrypted).map_err(|_| ErrorCode::OutcomeUnknown)?;
    let body = PaymentCodeResponse {
        payment_code: digits.reveal().to_owned(),
        account_id: view.account.into(),
        amount: view.amount.into(),
        until: view.until.into(),
        log_index: reply.index,
    };
    Ok(response::changed(StatusCode::CREATED, &body, &reply))
}

/// Turn password-free payment codes on.
///
/// They are on for a new subscriber. Like a sign-in, the request starts a period in which codes need no password, for the
/// session in its header `mpss-session`.
#[utoipa::path(
    post, path = "/v1/subscribers/{msisdn}/password-free/enable", tag = "accounts", operation_id = "enable_password_free",
    params(("msisdn" = values::PhoneNumber, Path, description = "The subscriber's number", example = "18912345678")),
    request_body = EnablePasswordFreeRequest<'_>,
    responses((status = 200, description = "Turned on", body = OperationResult)),
)]
async fn enable(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (key, msisdn) = (call.key()?, call.msisdn()?);
    let input: EnablePasswordFreeRequest<'_> = call.json()?;
    let password = field::password("payment_password", input.payment_password.reveal())?;
    api.admit(call.source(), msisdn.number())?;
    api.home.sign_in(call.caller.clone(), msisdn, password).await?;
    let command =
        Command::SetPasswordFree(SetPasswordFree { msisdn, enabled: true, session: api.session_start(&call) });
    submit(&api, call.request(key, &()).about(msisdn.number()), command, None).await
}

/// Turn password-free payment codes off.
///
/// The subscriber's open codes expire at once.
#[utoipa::path(
    post, path = "/v1/subscribers/{msisdn}/password-free/disable", tag = "accounts", operation_id = "disable_password_free",
    params(("msisdn" = values::PhoneNumber, Path, description = "The subscriber's number", example = "18912345678")),
    responses((status = 200, description = "Turned off", body = OperationResult)),
)]
async fn disable(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let key = call.key()?;
    let msisdn = call.msisdn()?;
    call.no_body()?;
    let command = Command::SetPasswordFree(SetPasswordFree { msisdn, enabled: false, session: None });
    submit(&api, call.request(key, &()), command, None).await
}
