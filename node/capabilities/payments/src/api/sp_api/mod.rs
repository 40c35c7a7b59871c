//! The direct SP interface (source §6.3.2). Every request is signed, and the key identifies the SP.
//!
//! ```text
//!  SP ─signed─▶ any node of its province ─▶ verify signature ─▶ own record? ─▶ shared operation ─▶ response
//!     ◀─ event feed, from any node ─ journal store                  └─no─▶ 404
//! ```
//!
//! An SP can access only its own orders and awards. Each SP has its own namespace of idempotency keys.

use mpss_api::api_request::ApiRequest;
use mpss_api::api_state::ApiParts;
use mpss_core::request_error::RequestError;
use mpss_domain::{OrderId, Refusal, SpId, State as ProvinceState};
use mpss_http::validation::field;
use mpss_http::validation::request_id::RequestKey;
use mpss_http::{ErrorCode, Problem};

pub(super) mod awards;
pub(super) mod batches;
pub(super) mod charges;
pub(super) mod events;
pub(crate) mod order_response;
pub(super) mod orders;
pub(crate) mod products;
pub(super) mod requests;

/// Returns the order id in the path, if the order belongs to `sp`.
///
/// # Errors
/// [`Refusal::OrderNotFound`], also for another SP's order.
async fn own_order(api: &ApiParts, sp: SpId, call: &ApiRequest) -> Result<OrderId, Problem> {
    let id: OrderId = call.id()?;
    let read = |state: &ProvinceState| state.order(id).is_some_and(|order| order.sp == sp);
    // The signature check has already made a linearizable read.
    let is_own = api.context.replica.read_with_cold(&[id.into()], read).await.map_err(RequestError::from)?;
    if is_own { Ok(id) } else { Err(Problem::refused(Refusal::OrderNotFound).for_path_resource()) }
}

/// Returns the idempotency key in the SP's own namespace.
fn own_key(sp: SpId, call: &ApiRequest) -> Result<RequestKey, Problem> {
    Ok(call.key()?.of_sp(sp))
}

fn number(name: &'static str, text: Option<&str>) -> Result<u64, Problem> {
    let Some(text) = text else { return Ok(0) };
    let number = text.parse::<u64>().ok().filter(|number| *number <= field::NUMBER_MAX);
    number.ok_or_else(|| Problem::field(ErrorCode::OutOfRange, name, "an integer"))
}
