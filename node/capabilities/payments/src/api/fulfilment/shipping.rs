//! Shipping of physical products (购物): the order names the recipient, the SP reports the shipment and the buyer
//! confirms receipt.

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_client::{OrderResponse, OrderShipment, ReceiptRequest, ShipmentRequest};
use mpss_domain::base::ids::IssuedId;
use mpss_domain::base::ids::TrackingNumber;
use mpss_domain::fulfilment::shipping::{self, Dispatch, Recipient, Shipment};
use mpss_domain::{Command, OrderId, command};
use mpss_http::validation::json::Str;
use mpss_http::validation::{field, text};
use mpss_http::{ErrorCode, Problem};
use mpss_values as values;
use mpss_values::ShipmentStatus;

use crate::api::orders::order_changed;

pub(crate) fn routes() -> Vec<Route> {
    vec![
        route!(ship, OrderSettleDelivery | OwnOrder).forward_by_id::<OrderId>(),
        route!(receive, OwnUse).forward_by_id::<OrderId>(),
    ]
}

pub(crate) fn order_shipment(row: &Shipment) -> OrderShipment {
    let sent = row.sent.as_ref();
    OrderShipment {
        status: match (sent, row.received_at) {
            (_, Some(_)) => ShipmentStatus::Received,
            (Some(_), None) => ShipmentStatus::Shipped,
            (None, None) => ShipmentStatus::NotShipped,
        },
        carrier: sent.map(|sent| sent.carrier.clone()),
        tracking_number: sent.map(|sent: &Dispatch| sent.tracking.into()),
        shipped_at: sent.map(|sent| sent.at.into()),
        received_at: row.received_at.map(Into::into),
    }
}

/// Validates an order's recipient. Either all three fields are present or none is.
pub(crate) fn recipient(
    name: Option<&Str<'_>>,
    phone: Option<&Str<'_>>,
    address: Option<&Str<'_>>,
) -> Result<Option<Recipient>, Problem> {
    if [name, phone, address].iter().all(Option::is_none) {
        return Ok(None);
    }
    let part = |field, given: Option<&Str<'_>>, max| {
        let missing = || Problem::field(ErrorCode::MissingField, field, "a recipient needs a name, phone and address");
        // A pasted address may contain line breaks.
        let lines = given.ok_or_else(missing)?.as_str().split(['\r', '\n', '\t']).map(str::trim);
        let one_line = lines.filter(|line| !line.is_empty()).collect::<Vec<_>>().join(" ");
        text::text(field, &one_line, max)
    };
    Ok(Some(Recipient {
        name: part("recipient_name", name, shipping::NAME_CHARS_MAX)?,
        phone: part("recipient_phone", phone, shipping::PHONE_CHARS_MAX)?,
        address: part("recipient_address", address, shipping::ADDRESS_CHARS_MAX)?,
    }))
}

/// Report the shipment of an order.
///
/// Called by the SP. The buyer is notified by SMS.
#[utoipa::path(
    post, path = "/v1/orders/{id}/shipment", tag = "orders", operation_id = "record_shipment",
    params(("id" = values::OrderId, Path, description = "The order", example = "O20260101120000000-44-00001")),
    request_body = ShipmentRequest<'_>,
    responses((status = 200, description = "Shipped", body = OrderResponse)),
)]
pub(crate) async fn ship(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (key, id): (_, OrderId) = (call.key()?, call.id()?);
    let input: ShipmentRequest<'_> = call.json()?;
    let carrier = text::text("carrier", input.carrier.as_str(), shipping::NAME_CHARS_MAX)?;
    let tracking: TrackingNumber = field::parse("tracking_number", &input.tracking_number)?;
    let command = Command::RecordShipment(command::RecordShipment { order: id, carrier, tracking });
    let reply = api.propose(call.request(key, &input), command).await.map_err(Problem::for_path_resource)?;
    api.count_fulfilment(&call, id.bits());
    order_changed(&api, &reply, id).await
}

/// Confirm receipt of an order.
///
/// Called by the buyer. Without it, the order counts as received after 15 days.
#[utoipa::path(
    post, path = "/v1/orders/{id}/receipt", tag = "orders", operation_id = "record_receipt",
    params(("id" = values::OrderId, Path, description = "The order", example = "O20260101120000000-44-00001")),
    request_body = ReceiptRequest,
    responses((status = 200, description = "Received", body = OrderResponse)),
)]
pub(crate) async fn receive(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (key, id): (_, OrderId) = (call.key()?, call.id()?);
    let input: ReceiptRequest = call.json()?;
    let buyer = api.buyer_of(&call.caller, field::parse("msisdn", &input.msisdn)?, id);
    let command = Command::RecordReceipt(command::RecordReceipt { order: id, buyer });
    let reply = api.propose(call.request(key, &input), command).await.map_err(Problem::for_path_resource)?;
    order_changed(&api, &reply, id).await
}
