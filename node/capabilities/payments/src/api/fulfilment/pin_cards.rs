//! PIN cards (购卡): loading, stock counts and revealing PINs to the buyer. A PIN is
//! plaintext only in the load request and in the response to the buyer.

use axum::extract::State;
use axum::http::header::CACHE_CONTROL;
use axum::http::{HeaderValue, StatusCode};
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::{ApiParts, ApiState};
use mpss_api::errors::unexpected;
use mpss_client::{CardToLoad, CardsResponse, LoadCardsRequest, RevealCardsRequest, RevealedCard};
use mpss_core::request_error::RequestError;
use mpss_domain::fulfilment::pin_cards::card::{CardLine, CardNumber, NewCard};
use mpss_domain::{Command, OrderId, Outcome, ProductId, Refusal, State as ProvinceState, command};
use mpss_http::validation::field;
use mpss_http::{ErrorCode, Problem, response};
use mpss_secrets::card_cipher::{CardCipher, CardPin};
use mpss_values as values;
use mpss_values::{BatchId, CardLoadStatus};
use serde::Serialize;
use utoipa::ToSchema;

pub(crate) fn routes() -> Vec<Route> {
    vec![
        route!(load, CardsLoad).forward_by_id::<ProductId>().unmasked(),
        route!(stock, SpRead).forward_by_id::<ProductId>().unmasked(),
        route!(reveal, OwnUse).forward_by_id::<OrderId>(),
    ]
}

fn card_number(card: &CardToLoad<'_>) -> Option<CardNumber> {
    card.number.as_str().parse().ok()
}

/// Returns the card with its PIN encrypted, or [`CardLine::Malformed`].
fn encrypt(card: &CardToLoad<'_>, product: ProductId, cipher: &CardCipher, api: &ApiParts) -> CardLine {
    let (number, expires) = (card_number(card), card.expires.as_str().parse().ok());
    let (Some(number), Some(expires), Some(pin)) = (number, expires, CardPin::parse(card.pin.reveal())) else {
        return CardLine::Malformed;
    };
    let pin = cipher.encrypt_card_pin(product, number, &pin, &*api.context.env.random);
    CardLine::Card(NewCard { number, pin, expires })
}

/// Result of loading a batch of cards.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = CardsLoaded)]
pub(crate) struct LoadCardsResponse {
    /// The product that the cards belong to.
    product_id: values::ProductId,
    /// The batch.
    batch_id: BatchId,
    /// Number of cards added to the stock.
    loaded: usize,
    /// One result per card, in batch order.
    results: Vec<CardLoadResult>,
    /// Position in the province's log.
    log_index: u64,
}

/// Result of loading one card.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = CardResult)]
pub(crate) struct CardLoadResult {
    /// The card's position in the batch, starting at 1.
    line: usize,
    /// The masked card number. Absent if the number is malformed.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "****9012")]
    number: Option<String>,
    /// `loaded`, `duplicate` (its SP has a card with this number), `expired` or `malformed`.
    result: CardLoadStatus,
}

/// Load a batch of PIN cards.
///
/// The cards are stored encrypted in the vault. Once a product has cards, it is sold from stock and delivered
/// immediately.
#[utoipa::path(
    post, path = "/v1/products/{id}/cards", tag = "catalogue", operation_id = "load_cards",
    params(("id" = values::ProductId, Path, description = "The product", example = "G20260101120000000-44-00001")),
    request_body = LoadCardsRequest<'_>,
    responses((status = 200, description = "Each card has its result", body = LoadCardsResponse)),
)]
pub(crate) async fn load(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (key, id): (_, ProductId) = (call.key()?, call.id()?);
    let input: LoadCardsRequest<'_> = call.json()?;
    let batch = field::parse("batch_id", &input.batch_id)?;
    let cipher = api.card_cipher()?;
    let parts = input.cards.iter().flat_map(|card| [card.number.as_str(), card.pin.reveal(), card.expires.as_str()]);
    let content = cipher.digest(parts);
    let lines = input.cards.iter().map(|card| encrypt(card, id, cipher, &api)).collect();
    let command = Command::LoadCards(command::LoadCards { product: id, batch, content, lines });
    // The request id covers the digest, because PINs must not be stored in plaintext.
    let reply =
        api.propose(call.request(key, &(&input, content)), command).await.map_err(Problem::for_path_resource)?;
    let Outcome::CardsLoaded(results) = &reply.outcome else { return Err(unexpected(&reply)) };
    let results: Vec<_> = (input.cards.iter().zip(results).enumerate())
        .map(|(at, (card, result))| CardLoadResult {
            line: at + 1,
            number: card_number(card).map(CardNumber::masked),
            result: result.into(),
        })
        .collect();
    let loaded = results.iter().filter(|part| part.result == CardLoadStatus::Loaded).count();
    let product_id = id.into();
    let batch_id = field::parse("batch_id", &input.batch_id)?.into();
    let body = LoadCardsResponse { product_id, batch_id, loaded, results, log_index: reply.index };
    Ok(response::changed(StatusCode::OK, &body, &reply))
}

/// The number of a product's cards by status. `loaded` is the sum of the other five counts.
#[derive(Debug, Serialize, ToSchema)]
#[schema(as = Stock)]
pub(crate) struct StockResponse {
    /// The product.
    product_id: values::ProductId,
    /// Cards ever loaded. If there are none, the SP delivers the product.
    loaded: u64,
    /// Cards for sale.
    in_stock: u64,
    /// Cards reserved for unpaid orders.
    reserved: u64,
    /// Cards sold and not revealed yet.
    sold: u64,
    /// Cards sold and revealed.
    revealed: u64,
    /// Cards that expired unsold.
    expired: u64,
    /// The log index at which this was read.
    log_index: u64,
}

/// Get the card stock of a product.
#[utoipa::path(
    get, path = "/v1/products/{id}/stock", tag = "catalogue", operation_id = "get_stock",
    params(("id" = values::ProductId, Path, description = "The product", example = "G20260101120000000-44-00001")),
    responses((status = 200, description = "Cards by status", body = StockResponse)),
)]
pub(crate) async fn stock(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    call.query(&[])?;
    let id: ProductId = call.id()?;
    let read = |state: &ProvinceState| {
        state.product(id).is_some().then(|| (state.stock(id).unwrap_or_default(), state.index()))
    };
    let found = api.context.replica.read_linearizable(read).await.map_err(RequestError::from)?;
    let (stock, log_index) = found.ok_or_else(|| Problem::refused(Refusal::ProductNotFound).for_path_resource())?;
    let body = StockResponse {
        product_id: id.into(),
        loaded: stock.loaded,
        in_stock: stock.in_stock,
        reserved: stock.reserved,
        sold: stock.sold,
        revealed: stock.revealed,
        expired: stock.expired,
        log_index,
    };
    Ok(response::found(&body))
}

/// Reveal the PINs of an order to its buyer.
///
/// Afterwards the order cannot be reversed or refunded. Repeating the request returns the same cards.
#[utoipa::path(
    post, path = "/v1/orders/{id}/cards", tag = "orders", operation_id = "reveal_cards",
    params(("id" = values::OrderId, Path, description = "The order", example = "O20260101120000000-44-00001")),
    request_body = RevealCardsRequest,
    responses((status = 200, description = "The cards", body = CardsResponse)),
)]
pub(crate) async fn reveal(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (key, id): (_, OrderId) = (call.key()?, call.id()?);
    let input: RevealCardsRequest = call.json()?;
    let buyer = api.buyer_of(&call.caller, field::parse("msisdn", &input.msisdn)?, id);
    api.admit(call.source(), buyer.number())?;
    let cipher = api.card_cipher()?;
    // Decrypt first: once the reveal is recorded, the order cannot be undone even if decryption fails.
    api.context.replica.read(|state| decrypt_cards(state, id, cipher))?;
    let command = Command::RevealCards(command::RevealCards { order: id, buyer });
    let reply = api.propose(call.request(key, &input), command).await.map_err(Problem::for_path_resource)?;
    let read = |state: &ProvinceState| {
        let shown_at = state.order(id).and_then(mpss_domain::Order::revealed_at);
        Ok::<_, Problem>((shown_at.ok_or_else(|| unexpected(&reply))?, decrypt_cards(state, id, cipher)?))
    };
    let seen = api.context.replica.read_at_with_cold(reply.index, id, read).await;
    let (shown_at, cards) = seen.map_err(|_| Problem::new(ErrorCode::OutcomeUnknown))??;
    let body = CardsResponse { order_id: id.into(), shown_at: shown_at.into(), cards, log_index: reply.index };
    let mut response = response::changed(StatusCode::OK, &body, &reply);
    response.headers_mut().insert(CACHE_CONTROL, HeaderValue::from_static("no-store"));
    Ok(response)
}

/// Returns the order's cards with their decrypted PINs.
fn decrypt_cards(state: &ProvinceState, order: OrderId, cipher: &CardCipher) -> Result<Vec<RevealedCard>, Problem> {
    let cards = state.cards_of(order).unwrap_or_default();
    let opened = cards.into_iter().map(|card| {
        let pin = cipher.decrypt_card_pin(card.product, card.number, &card.pin).map_err(|error| {
            tracing::error!(%order, card = card.number.masked(), %error, "cannot decrypt the PIN of a card");
            Problem::detailed(ErrorCode::Internal, "this node cannot decrypt a card's PIN")
        })?;
        Ok(RevealedCard { number: card.number.to_string(), pin: pin.reveal().to_owned(), expires: card.expires.into() })
    });
    opened.collect()
}
