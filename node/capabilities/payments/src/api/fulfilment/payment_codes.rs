//! One-time payment codes (付费). The subscriber's home province issues a code, and a till in any
//! province accepts it.

use axum::extract::State;
use axum::http::StatusCode;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::errors::{of_path, unexpected};
use mpss_client::{PaymentCodeRequest, PaymentCodeResponse};
use mpss_core::home::IssueCode;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::{AccountId, Outcome};
use mpss_http::validation::field;
use mpss_http::{ErrorCode, Problem, response};
use mpss_values as values;

pub(crate) fn routes() -> Vec<Route> {
    vec![route!(issue, AccountUse).forward_by_id::<AccountId>()]
}

/// Issue a one-time payment code (付款码).
///
/// The code pays once, within a minute, for a product of application `pay_per_use`.
#[utoipa::path(
    post, path = "/v1/accounts/{id}/payment-codes", tag = "accounts", operation_id = "issue_payment_code",
    params(("id" = values::AccountId, Path, description = "The account", example = "A20260101120000000-44-00001")),
    request_body = PaymentCodeRequest<'_>,
    responses((status = 201, description = "The code", body = PaymentCodeResponse)),
)]
pub(crate) async fn issue(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (key, account): (_, AccountId) = (call.key()?, call.id()?);
    let input: PaymentCodeRequest<'_> = call.json()?;
    let issue = IssueCode {
        account,
        amount: field::parse("amount", &input.amount)?,
        password: field::password("payment_password", input.payment_password.reveal())?,
    };
    api.admit(call.source(), account.bits())?;
    let cipher = api.context.pins.as_ref().ok_or_else(|| Problem::new(ErrorCode::VaultNotConfigured))?;
    let reply = api.home.issue_code(call.request(key, &input), cipher, issue).await.map_err(of_path)?;
    let Outcome::PaymentCode(view) = &reply.outcome else { return Err(unexpected(&reply)) };
    if reply.replayed {
        // This response is worth money, so the password must also still be valid.
        let owner =
            api.context.replica.read_at(reply.index, |state| state.account(account).map(|row| row.msisdn)).await;
        let password = field::password("payment_password", input.payment_password.reveal())?;
        api.home.sign_in(call.caller.clone(), owner.ok().flatten().ok_or(ErrorCode::OutcomeUnknown)?, password).await?;
    }
    // This node may lack the key that the code was encrypted with.
    let digits =
        cipher.decrypt_code(view.account, &view.encrypted).map_err(|_| Problem::new(ErrorCode::OutcomeUnknown))?;
    let body = PaymentCodeResponse {
        payment_code: digits.reveal().to_owned(),
        account_id: view.account.into(),
        amount: view.amount.into(),
        until: view.until.into(),
        log_index: reply.index,
    };
    Ok(response::changed(StatusCode::CREATED, &body, &reply))
}
