//! Tills, printed signs and password-free payment codes. Amounts are in yuan.

use mpss_values::{
    AccountKind, Input, MaskedNumber, OrderId, PhoneNumber, ProductId, SpId, TerminalId, TerminalKind, TillSaleStatus,
    Timestamp, Yuan,
};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::{PaymentCodeResponse, Request, Secret, Str};

/// A new till or printed sign.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = RegisterTerminal)]
pub struct TerminalRequest {
    /// A name that tells it from the SP's others. Customers see the name of a sign.
    #[schema(example = "1 号收银台", min_length = 1, max_length = 64)]
    pub name: String,
    /// `device` for a till with its own token, `portal` for the merchant portal's till page, `sign` for a printed QR
    /// code.
    pub kind: Input<TerminalKind>,
    /// The pay-per-use product that it sells. With `open_amount`, its price is the most that one sale takes.
    pub product_id: Input<ProductId>,
    /// The product that it sells to subscribers of other provinces, if that is another one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub roaming_product_id: Option<Input<ProductId>>,
}

/// A till or a printed sign.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = Terminal)]
pub struct TerminalResponse {
    /// Id of the till or sign.
    pub terminal_id: TerminalId,
    /// The SP that owns it.
    pub sp_id: SpId,
    /// The SP's name for it.
    #[schema(example = "1 号收银台")]
    pub name: String,
    /// Kind of terminal.
    pub kind: TerminalKind,
    /// The product that it sells.
    pub product_id: ProductId,
    /// The product that it sells to subscribers of other provinces, if that is another one.
    pub roaming_product_id: Option<ProductId>,
    /// Time of the registration.
    pub created_at: Timestamp,
    /// Time at which it was blocked; null while it is in use.
    pub blocked_at: Option<Timestamp>,
    /// The bearer token of a device. Only the first response to the registration has it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub secret: Option<String>,
}

/// A page of an SP's tills and signs.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = TerminalPage)]
pub struct TerminalListResponse {
    /// The tills and signs, oldest first.
    pub terminals: Vec<TerminalResponse>,
    /// The cursor of the next page; null on the last.
    pub next_cursor: Option<String>,
}

/// A sale at a till.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = SellAtTill)]
pub struct TillSaleRequest<'a> {
    /// The SP's own number for the order (商户订单号). It must differ from those of the SP's other orders of the
    /// retention period (90 days), including those of its other tills.
    #[serde(borrow)]
    #[schema(value_type = String, example = "20260101-0042", pattern = "^[A-Za-z0-9_-]{1,64}$")]
    pub reference: Str<'a>,
    /// The code that the customer shows.
    #[serde(borrow)]
    #[schema(value_type = String, required = true, format = Password, example = "514401234567890124")]
    pub payment_code: Secret<'a>,
    /// The amount in yuan, up to the price. Required for a product with `open_amount`; any other product costs its price.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub amount: Option<Input<Yuan>>,
    /// Another pay-per-use product of the SP. Default: the till's own.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub product_id: Option<Input<ProductId>>,
}

/// A sale at a till or a sign. A sale that was reversed before it arrived has no order.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = TillSale)]
pub struct TillSaleResponse {
    /// The till or sign.
    pub terminal_id: TerminalId,
    /// The till's name for the sale; null at a sign.
    #[schema(example = "20260101-0042")]
    pub reference: Option<String>,
    /// Status of a sale at a till; `cancelled` if a reversal found no sale.
    pub status: TillSaleStatus,
    /// The order, by which the SP refunds the sale.
    pub order_id: Option<OrderId>,
    /// Amount in yuan.
    pub amount: Option<Yuan>,
    /// Total refunded so far, in yuan.
    pub refunded: Option<Yuan>,
    /// The buyer's number without its middle digits.
    pub msisdn_masked: Option<MaskedNumber>,
    /// Time at which the order was placed.
    pub created_at: Option<Timestamp>,
}

/// A page of the sales at a till or a sign.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = TillSalePage)]
pub struct TillSaleListResponse {
    /// The sales, newest first.
    pub sales: Vec<TillSaleResponse>,
    /// The cursor of the next page; null on the last.
    pub next_cursor: Option<String>,
}

/// A printed sign, as its payment page shows it.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = PrintedSign)]
pub struct SignResponse {
    /// Id of the sign.
    pub terminal_id: TerminalId,
    /// The SP's name for the sign.
    #[schema(example = "东门水果摊")]
    pub name: String,
    /// The name of the SP that gets the money.
    #[schema(example = "珠江便利店")]
    pub sp_name: String,
    /// Title of the product.
    #[schema(example = "门店消费")]
    pub title: String,
    /// The product's price, in yuan: the amount if `fixed_price` is set, otherwise the highest amount.
    pub price: Yuan,
    /// Whether the sign takes only the price.
    pub fixed_price: bool,
}

/// A payment at a printed sign.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = PayAtSign)]
pub struct SignPaymentRequest<'a> {
    /// The buyer's number.
    pub msisdn: Input<PhoneNumber>,
    /// Amount in yuan.
    pub amount: Input<Yuan>,
    /// Six digits.
    #[serde(borrow)]
    #[schema(value_type = String, required = true, format = Password, pattern = "^[0-9]{6}$")]
    pub payment_password: Secret<'a>,
    /// Kind of account. Default: the buyer's default account.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub account_kind: Option<Input<AccountKind>>,
}

/// A request to turn password-free codes on.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = EnablePasswordFree)]
pub struct EnablePasswordFreeRequest<'a> {
    /// Six digits.
    #[serde(borrow)]
    #[schema(value_type = String, required = true, format = Password, pattern = "^[0-9]{6}$")]
    pub payment_password: Secret<'a>,
}

/// A subscriber's switch and limits for paying at tills and signs.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = TillWallet)]
pub struct TillWalletResponse {
    /// Whether the subscriber allows password-free codes.
    pub password_free: bool,
    /// The end of the period in which codes need no password; null outside it.
    pub password_free_until: Option<Timestamp>,
    /// The most that one password-free code pays, in yuan.
    pub password_free_per_payment: Yuan,
    /// What password-free codes can still pay today, in yuan.
    pub password_free_left: Yuan,
    /// What the subscriber can still pay at printed signs today, in yuan.
    pub signs_left: Yuan,
    /// The order that a code of the last ten minutes was last used for. It may have failed.
    pub last_order_id: Option<OrderId>,
}

/// Registers a till or a sign of `sp`.
pub fn register_terminal(sp: &str, body: &TerminalRequest) -> Request<TerminalResponse> {
    Request::at("POST", &["sps", sp, "terminals"]).json(body)
}

/// Reads a page of an SP's tills and signs.
pub fn terminals(sp: &str) -> Request<TerminalListResponse> {
    Request::at("GET", &["sps", sp, "terminals"])
}

/// Reads a till or a sign.
pub fn terminal(id: &str) -> Request<TerminalResponse> {
    Request::at("GET", &["terminals", id])
}

/// Blocks a till or a sign for good.
pub fn block_terminal(id: &str) -> Request<TerminalResponse> {
    Request::at("POST", &["terminals", id, "block"])
}

/// Sells the till's product for `amount`, or for its price.
pub fn sell(till: &str, reference: &str, code: &str, amount: Option<&str>) -> Request<TillSaleResponse> {
    let body = TillSaleRequest {
        reference: reference.into(),
        payment_code: code.into(),
        amount: amount.map(Into::into),
        product_id: None,
    };
    Request::at("POST", &["terminals", till, "sales"]).json(body)
}

/// Reads a page of the sales at a till or a sign.
pub fn sales(terminal: &str) -> Request<TillSaleListResponse> {
    Request::at("GET", &["terminals", terminal, "sales"])
}

/// Reads a sale by the till's reference.
pub fn sale(till: &str, reference: &str) -> Request<TillSaleResponse> {
    Request::at("GET", &["terminals", till, "sales", reference])
}

/// Reverses a sale by the till's reference, even one that has not arrived.
pub fn reverse_sale(till: &str, reference: &str) -> Request<TillSaleResponse> {
    Request::at("POST", &["terminals", till, "sales", reference, "reversal"])
}

/// Reads a sign for its payment page.
pub fn sign(id: &str) -> Request<SignResponse> {
    Request::at("GET", &["signs", id])
}

/// Pays at a sign.
pub fn pay_at_sign(id: &str, body: &SignPaymentRequest<'_>) -> Request<TillSaleResponse> {
    Request::at("POST", &["signs", id, "payments"]).json(body)
}

/// Reads a subscriber's switch and limits. Needs the subscriber's session.
pub fn till_wallet(msisdn: &str) -> Request<TillWalletResponse> {
    Request::at("GET", &["subscribers", msisdn, "till-wallet"])
}

/// Issues a payment code without the password. Needs the owner's session.
pub fn issue_password_free_code(account: &str) -> Request<PaymentCodeResponse> {
    Request::at("POST", &["accounts", account, "password-free-codes"])
}

/// Turns password-free codes on, and starts a period for them.
pub fn enable_password_free(msisdn: &str, password: &str) -> Request {
    let body = EnablePasswordFreeRequest { payment_password: password.into() };
    Request::at("POST", &["subscribers", msisdn, "password-free", "enable"]).json(body)
}

/// Turns password-free codes off. Needs the subscriber's session.
pub fn disable_password_free(msisdn: &str) -> Request {
    Request::at("POST", &["subscribers", msisdn, "password-free", "disable"])
}
