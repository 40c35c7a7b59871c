//! OpenAPI descriptions of the requests that the platform sends to SPs: delivery and cancellation webhooks, and bill
//! queries. `mpss_gateways::sp` sends them, and a test checks that both agree.

use mpss_values::{
    Application, BillNumber, BillerStatus, DeliveryResult, DrawId, MaskedNumber, OrderId, ProductId, ProvinceId, SpId,
    Timestamp, WebhookEvent, Yuan,
};
use utoipa::openapi::OpenApi as Document;
use utoipa::{OpenApi, ToSchema};

/// Orders to deliver or to cancel.
#[derive(ToSchema)]
#[schema(as = WebhookBatch)]
#[allow(dead_code, reason = "only describes the schema")]
struct WebhookBatch {
    /// One or more entries, each for a different order.
    webhooks: Vec<Webhook>,
}

/// One order to deliver or to cancel.
#[derive(ToSchema)]
#[schema(as = Webhook)]
#[allow(dead_code, reason = "only describes the schema")]
struct Webhook {
    /// The idempotency key, identical in every retry. Do not process a repeated entry again; return the first result.
    #[schema(example = "44-1234")]
    webhook_id: String,
    /// The number of the corresponding event at `GET /v1/sp/events`.
    #[schema(example = 34)]
    event_number: Option<u64>,
    /// `deliver`: the order is paid; or `cancel`: do not deliver, or revoke the delivery.
    kind: WebhookEvent,
    /// The order.
    order_id: OrderId,
    /// Your own number for the order (商户订单号), if you gave it one.
    reference: Option<mpss_values::OrderReference>,
    /// Your id.
    sp_id: SpId,
    /// The product.
    product_id: ProductId,
    /// The product's title.
    #[schema(example = "电影票")]
    title: String,
    /// Kind of product.
    application: Application,
    /// The quantity.
    #[schema(minimum = 1, example = 2)]
    quantity: u32,
    /// Amount paid, in yuan.
    amount: Yuan,
    /// The bill that the order pays.
    bill_number: Option<BillNumber>,
    /// The draw that the bet is for.
    draw_id: Option<DrawId>,
    /// Name, phone and address to ship to; absent when nothing is shipped.
    #[schema(value_type = Recipient, required = false)]
    recipient: Option<Recipient>,
    /// The province that sold the product.
    serving_province: ProvinceId,
    /// The buyer's masked phone number.
    msisdn_masked: MaskedNumber,
    /// The time at which the order is reversed if the SP has not responded.
    deliver_by: Timestamp,
}

/// The recipient of a shipment.
#[derive(ToSchema)]
#[schema(as = WebhookRecipient)]
#[allow(dead_code, reason = "only describes the schema")]
struct Recipient {
    /// Name.
    #[schema(example = "王芳")]
    name: String,
    /// Telephone number.
    #[schema(example = "02088886666")]
    phone: String,
    /// Postal address.
    #[schema(example = "广州市天河区五山路381号")]
    address: String,
}

/// The SP's response to a webhook.
#[derive(ToSchema)]
#[schema(as = WebhookResults)]
#[allow(dead_code, reason = "only describes the schema")]
struct WebhookResults {
    /// One result per order. An order without a result is sent again.
    results: Vec<WebhookResult>,
}

/// The SP's result for one order.
#[derive(ToSchema)]
#[schema(as = WebhookResult)]
#[allow(dead_code, reason = "only describes the schema")]
struct WebhookResult {
    /// The order.
    order_id: OrderId,
    /// `accepted`: delivered, or cancelled; or `refused`: the buyer gets the money back.
    result: DeliveryResult,
}

/// A bill query.
#[derive(ToSchema)]
#[schema(as = BillQueryRequest)]
#[allow(dead_code, reason = "only describes the schema")]
struct BillQueryRequest {
    /// The bill.
    bill_query: BillQuery,
}

/// The bill to look up.
#[derive(ToSchema)]
#[schema(as = BillQuery)]
#[allow(dead_code, reason = "only describes the schema")]
struct BillQuery {
    /// Your id.
    sp_id: SpId,
    /// The product that pays such bills.
    product_id: ProductId,
    /// The bill number, as entered by the payer.
    bill_number: BillNumber,
}

/// The SP's response to a bill query.
#[derive(ToSchema)]
#[schema(as = BillQueryResponse)]
#[allow(dead_code, reason = "only describes the schema")]
struct BillQueryResponse {
    /// Status of the bill, with its amount while it is due.
    bill: BillDetails,
}

/// Status of a bill; issued by the SP.
#[derive(ToSchema)]
#[schema(as = BillDetails)]
#[allow(dead_code, reason = "only describes the schema")]
struct BillDetails {
    /// Status of a bill according to its biller.
    status: BillerStatus,
    /// The amount in yuan, if the bill is due.
    amount: Option<Yuan>,
    /// The customer's name, masked as you see fit.
    #[schema(example = "李*")]
    payer: Option<String>,
    /// Billing period.
    #[schema(example = "2026-10")]
    period: Option<String>,
    /// Your id of the customer, identical on all their bills. A subscriber who has paid one bill with the password can
    /// pay the next without it.
    #[schema(example = "C-771")]
    customer: Option<String>,
}

/// Orders to deliver or cancel (发货通知、撤销通知).
///
/// Posted to your webhook URL, signed with the platform's key (`GET /v1/keys`), and retried until each order has a
/// result. Respond within seconds; if delivery takes longer, accept the order first.
#[utoipa::path(
    post, path = "webhooks", tag = "webhooks", operation_id = "receive_webhooks",
    request_body = WebhookBatch,
    responses((status = 200, description = "The SP's response", body = WebhookResults)),
)]
#[allow(dead_code, reason = "only describes the operation")]
fn webhooks() {}

/// Bill query (账单查询).
///
/// Posted to the same URL when a subscriber looks up a bill. Only SPs with bill products receive it.
#[utoipa::path(
    post, path = "bill_query", tag = "webhooks", operation_id = "receive_bill_query",
    request_body = BillQueryRequest,
    responses((status = 200, description = "The SP's response", body = BillQueryResponse)),
)]
#[allow(dead_code, reason = "only describes the operation")]
fn bill_query() {}

#[derive(OpenApi)]
#[openapi(paths(webhooks, bill_query))]
struct WebhookPaths;

/// Adds the webhooks to the document.
pub(crate) fn describe(document: &mut Document) {
    let webhooks = WebhookPaths::openapi();
    document.webhooks = Some(webhooks.paths);
    let schemas = webhooks.components.map(|components| components.schemas).unwrap_or_default();
    document.components.get_or_insert_default().schemas.extend(schemas);
}
