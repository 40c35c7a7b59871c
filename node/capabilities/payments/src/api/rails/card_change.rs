//! Card replacement (银行资料变更): the bank replaces the card of a binding.

use axum::extract::State;
use axum::http::StatusCode;
use mpss_api::access::credential::Credential;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_api::errors::of_path;
use mpss_client::ChangeCardRequest;
use mpss_domain::BindingId;
use mpss_http::response;
use mpss_http::validation::field;
use mpss_values as values;
use mpss_values::BindingMode;
use serde::Serialize;
use utoipa::ToSchema;

use super::bank::card;

pub(crate) fn routes() -> Vec<Route> {
    vec![route!(change, Credential::Bank).forward_by_id::<BindingId>()]
}

/// Replace the card of a binding (银行资料变更).
///
/// Changes the card or the debit mode. Transactions in flight complete on the old card. Called by the bank.
#[utoipa::path(
    put, path = "/v1/bank/bindings/{id}/card", tag = "bank", operation_id = "change_card",
    params(
        ("id" = values::BindingId, Path, description = "The binding", example = "B20260101120000000-44-00001"),
    ),
    request_body = ChangeCardRequest<'_>,
    responses((status = 200, description = "Changed", body = CardChangedResponse)),
)]
pub(crate) async fn change(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (key, id): (_, BindingId) = (call.key()?, call.id()?);
    let input: ChangeCardRequest<'_> = call.json()?;
    let card = card(&call, &input.bank, &input.card_token, &input.card_last_four, &input.mode)?;
    let reply = api.home.change_card(call.request(key, &input), id, card).await.map_err(of_path)?;
    let body = CardChangedResponse {
        binding_id: id.into(),
        card_last_four: input.card_last_four.as_str().to_owned(),
        mode: field::parse("mode", &input.mode)?,
        log_index: reply.index,
    };
    Ok(response::changed(StatusCode::OK, &body, &reply))
}

/// A card that was changed.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = CardChanged)]
pub(crate) struct CardChangedResponse {
    /// The binding.
    binding_id: values::BindingId,
    /// The last four digits of its card.
    #[schema(example = "5678")]
    card_last_four: String,
    /// How the bank debits a bound card.
    mode: BindingMode,
    /// Position in the home province's log.
    log_index: u64,
}
