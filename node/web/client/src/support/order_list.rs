//! Types for the list of orders.

use mpss_values::{
    Channel, Day, OrderId, OrderListStatus, OrderStatus, ProductId, ProvinceId, SpId, Timestamp, Yuan, YuanSum,
};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::Request;

/// The cause that a merchant sees for every refusal that describes the buyer.
pub const PAYMENT_DECLINED: &str = "payment_declined";
/// The filter that selects the reversals of all causes, before and after delivery.
pub const ANY_REVERSAL: &str = "any_reversal";

/// One page of a list of orders.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct OrderList {
    /// The first day.
    pub from: Day,
    /// The last day.
    pub to: Day,
    /// The rows, newest first. A page that has a cursor may be short or empty.
    pub rows: Vec<ListedOrder>,
    /// The total of all pages. Only the first page has it, and only if it is known without reading every row.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = OrderListTotal, required = false)]
    pub total: Option<OrderListTotal>,
    /// The cursor of the next page. Absent on the last one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
    /// Whether rows may be missing because journal records are lost.
    pub incomplete: bool,
}

/// The number and the sum of the rows of a list.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct OrderListTotal {
    /// Number of rows.
    pub count: u64,
    /// Sum of their amounts, in yuan.
    pub amount: YuanSum,
}

/// A purchase, or a refund, reversal or prize of an order.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct ListedOrder {
    /// The time of the event, or at which an order in progress was placed.
    pub at: Timestamp,
    /// The event. Never `returned`.
    pub event: OrderListStatus,
    /// The amount sold, requested, returned or won, in yuan.
    pub amount: Yuan,
    /// The province that took the order.
    pub serving_province: ProvinceId,
    /// Id of the order. Absent for a purchase that was refused without one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub order_id: Option<OrderId>,
    /// The current status. Absent unless this province has the order.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub status: Option<OrderStatus>,
    /// Why the purchase failed or the order was reversed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(example = "sp_refused")]
    pub cause: Option<String>,
    /// Number of units.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub quantity: Option<u32>,
    /// Sum of the order's refunds so far, in yuan.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub refunded: Option<Yuan>,
    /// The amount of a full refund now, in yuan. Absent if none is possible.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub refundable: Option<Yuan>,
    /// The buyer's number, always masked. Needs `order.read`; a merchant gets it only for an order.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(example = "189****0001")]
    pub buyer: Option<String>,
    /// The merchant's own number for the order. Needs `order.read`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reference: Option<String>,
    /// Id of the product.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub product_id: Option<ProductId>,
    /// Title of the product. Absent unless it is this province's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub title: Option<String>,
    /// Id of the merchant.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sp_id: Option<SpId>,
    /// Name of the merchant. Absent unless it is this province's.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sp_name: Option<String>,
    /// The sales channel.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub channel: Option<Channel>,
}

/// Lists the orders that the parameters in `query` select.
pub fn list_orders(query: &[(&str, &str)]) -> Request<OrderList> {
    Request::at("GET", &["orders"]).query(query)
}

/// Downloads the same orders as CSV.
pub fn export_orders(query: &[(&str, &str)]) -> Request {
    Request::at("GET", &["order-export"]).query(query)
}
