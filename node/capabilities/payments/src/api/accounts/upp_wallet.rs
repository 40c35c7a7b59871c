//! Migration of wallets to the UPP (source §5.1).

use axum::extract::State;
use axum::http::StatusCode;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::submit::submit;
use mpss_client::{AccountResponse, MigrateWalletRequest};
use mpss_core::balance::balance_at_upp;
use mpss_core::request_error::RequestError;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::command::MigrateWallets;
use mpss_domain::{AccountId, Command, Refusal};
use mpss_http::Problem;
use mpss_http::approval::OperationResult;
use mpss_http::validation::field;
use mpss_values as values;
use mpss_values::Input;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::account_changed;

pub(crate) fn routes() -> Vec<Route> {
    vec![route!(migrate, OwnUse).forward_by_id::<AccountId>(), route!(migrate_batch, PolicySet)]
}

/// Move a wallet to the UPP (迁至统一支付账户).
///
/// The number must have an account at the UPP. The balance follows, and so do later refunds. It cannot be undone.
#[utoipa::path(
    post, path = "/v1/accounts/{id}/migration", tag = "accounts", operation_id = "migrate_wallet",
    params(("id" = values::AccountId, Path, description = "The account", example = "A20260101120000000-44-00001")),
    request_body = MigrateWalletRequest<'_>,
    responses((status = 200, description = "Moved", body = AccountResponse)),
)]
async fn migrate(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (key, account): (_, AccountId) = (call.key()?, call.id()?);
    let input: MigrateWalletRequest<'_> = call.json()?;
    let password = field::password("payment_password", input.payment_password.reveal())?;
    api.admit(call.source(), account.bits())?;
    let reply = Box::pin(api.home.migrate_wallet(call.request(key, &input), account, password)).await?;
    account_changed(&api, StatusCode::OK, &reply).await
}

/// A batch of wallets to move to the UPP.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = MigrateWallets)]
struct BatchRequest {
    /// Virtual accounts of this province. Those that are frozen, closed or already moved are skipped.
    #[schema(min_items = 1, max_items = 100)]
    account_ids: Vec<Input<values::AccountId>>,
}

/// Move a batch of wallets to the UPP.
///
/// Every number must have an account at the UPP. Each owner gets an SMS.
#[utoipa::path(
    post, path = "/v1/wallet-migrations", tag = "accounts", operation_id = "migrate_wallets",
    request_body = BatchRequest,
    responses((status = 200, description = "Approved and moved", body = OperationResult)),
)]
async fn migrate_batch(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let key = call.key()?;
    let input: BatchRequest = call.json()?;
    field::within("account_ids", input.account_ids.len(), 1..=MigrateWallets::ACCOUNTS_MAX)?;
    let accounts: Vec<AccountId> =
        input.account_ids.iter().map(|id| field::parse("account_ids", id)).collect::<Result<_, _>>()?;
    let read = |state: &mpss_domain::State| -> Option<Vec<_>> {
        accounts.iter().map(|id| state.account(*id).map(|account| account.msisdn)).collect()
    };
    let owners = api.context.replica.read_linearizable(read).await.map_err(RequestError::from)?;
    let owners = owners.ok_or_else(|| Problem::refused(Refusal::AccountNotFound).with_field("account_ids"))?;
    for msisdn in owners {
        balance_at_upp(&api.context, msisdn).await.map_err(|error| Problem::from(error).with_field("account_ids"))?;
    }
    submit(&api, call.request(key, &input), Command::MigrateWallets(MigrateWallets { accounts }), None).await
}
