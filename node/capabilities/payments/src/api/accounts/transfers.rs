//! Phone-to-phone transfers (手机转账).

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::errors::unexpected;
use mpss_api::submit::submit;
use mpss_client::{TransferRequest, TransferResponse};
use mpss_core::request_error::RequestError;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::command::ResolveTransfer;
use mpss_domain::{Command, Outcome, Refusal, Transfer, TransferId, TransferStatus};
use mpss_http::approval::OperationResult;
use mpss_http::validation::field;
use mpss_http::{ErrorCode, Problem, response};
use mpss_values as values;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

pub(crate) fn routes() -> Vec<Route> {
    vec![
        route!(create, AccountUse),
        route!(show, SubscriberRead).forward_by_id::<TransferId>().delegated(),
        route!(resolve, TransferResolve).forward_by_id::<TransferId>(),
    ]
}

/// Returns `transfer` as it was after log entry `index`.
fn transfer_as_of(transfer: &Transfer, index: u64) -> TransferResponse {
    let ended = transfer.final_at.filter(|(_, ended)| *ended <= index);
    let (status, at) = if index < transfer.index || transfer.status == TransferStatus::AwaitingConfirmation {
        (TransferStatus::AwaitingConfirmation, transfer.id.issued_at())
    } else {
        // `debiting` is reported as `crediting` too, so that a replay gets the same response.
        (if ended.is_some() { transfer.status } else { TransferStatus::Crediting }, transfer.at)
    };
    TransferResponse {
        transfer_id: transfer.id.into(),
        status: status.into(),
        payer_msisdn: transfer.payer.into(),
        payer_account_id: transfer.payer_account.into(),
        payee_msisdn: transfer.payee.into(),
        payee_home: transfer.payee_home.into(),
        amount: transfer.amount.into(),
        returned_because: match status {
            TransferStatus::Returned(refusal) => Some(refusal.code().to_owned()),
            _ => None,
        },
        at: at.into(),
        final_at: ended.map(|(at, _)| at.into()),
        // A confirmation changes the version, and a replay must get the same response.
        policy_version: (status != TransferStatus::AwaitingConfirmation).then_some(transfer.policy_version),
        log_index: index,
    }
}

/// Transfer money to another subscriber (手机转账).
///
/// The payee may belong to any province. If the UPP keeps the payer's account and declines the debit, the transfer ends
/// as `returned`. A transfer that also needs an SMS code is `awaiting_confirmation`: send the code to
/// `POST /v1/confirmations` within five minutes, or the transfer ends as `returned` without a debit.
#[utoipa::path(
    post, path = "/v1/transfers", tag = "transfers", operation_id = "create_transfer",
    request_body = TransferRequest<'_>,
    responses((status = 201, description = "Accepted; `completed` once it is credited", body = TransferResponse)),
)]
pub(crate) async fn create(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let key = call.key()?;
    let input: TransferRequest<'_> = call.json()?;
    let payer = field::parse("payer_msisdn", &input.payer_msisdn)?;
    let payee = field::parse("payee_msisdn", &input.payee_msisdn)?;
    let money = field::parse("amount", &input.amount)?;
    let password = field::password("payment_password", input.payment_password.reveal())?;
    api.admit(call.source(), payer.number())?;
    if let Some(owner) = api.remote_home(payer)? {
        return api.forward(&call, owner).await;
    }
    let reply = api.home.transfer(call.request(key, &input), payer, payee, money, password).await?;
    let Outcome::Transfer(id) = reply.outcome else { return Err(unexpected(&reply)) };
    tracing::Span::current().record("transfer_id", tracing::field::display(id));
    let read = |state: &mpss_domain::State| state.transfer(id).map(|transfer| transfer_as_of(transfer, reply.index));
    // The transfer is applied. If this replica cannot read it in time, the caller must retry.
    let body = api.context.replica.read_at_with_cold(reply.index, id, read).await;
    let body = body.map_err(|_| Problem::new(ErrorCode::OutcomeUnknown))?.ok_or_else(|| unexpected(&reply))?;
    Ok(response::created(&body, &reply, &format!("/v1/transfers/{id}")))
}

/// Get a transfer.
#[utoipa::path(
    get, path = "/v1/transfers/{id}", tag = "transfers", operation_id = "get_transfer",
    params(("id" = values::TransferId, Path, description = "The transfer", example = "T20260101120000000-44-00001")),
    responses((status = 200, description = "The transfer", body = TransferResponse)),
)]
pub(crate) async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    let id: TransferId = call.id()?;
    let read = |state: &mpss_domain::State| state.transfer(id).map(|transfer| transfer_as_of(transfer, state.index()));
    let body = api.context.replica.read_linearizable_with_cold(id, read).await.map_err(RequestError::from)?;
    Ok(response::found(&body.ok_or_else(|| Problem::refused(Refusal::TransferNotFound).for_path_resource())?))
}

/// The outcome of a transfer that the payee's province does not answer.
#[derive(Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct TransferResolution {
    /// Whether the payee has the money. If not, it returns to the payer.
    credited: bool,
}

/// Resolve an unanswered transfer (处理未应答转账).
///
/// Possible after seven days. First ask the staff of the payee's province whether it has credited the transfer.
#[utoipa::path(
    post, path = "/v1/transfers/{id}/resolution", tag = "transfers", operation_id = "resolve_transfer",
    params(("id" = values::TransferId, Path, description = "The transfer", example = "T20260101120000000-44-00001")),
    request_body = TransferResolution,
    responses((status = 200, description = "Completed or returned", body = OperationResult)),
)]
async fn resolve(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let key = call.key()?;
    let input: TransferResolution = call.json()?;
    let command = Command::ResolveTransfer(ResolveTransfer { transfer: call.id()?, is_credited: input.credited });
    submit(&api, call.request(key, &input), command, None).await
}
