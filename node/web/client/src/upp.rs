//! Requests of the unified payment platform (UPP).

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::strings::{Secret, Str};

/// A payment request of the UPP.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = PayUppOrder)]
pub struct PayUppRequest<'a> {
    /// The UPP's order number, identical in every retry.
    #[serde(borrow)]
    #[schema(value_type = String, pattern = "^[A-Za-z0-9._-]{1,32}$", example = "UPP202601010000001")]
    pub order_number: Str<'a>,
    /// The payer's number.
    #[serde(borrow)]
    #[schema(value_type = String, example = "18912345678")]
    pub msisdn: Str<'a>,
    /// Kind of account to debit: `virtual`, `communication` or `bank`. If absent, the subscriber's default account pays.
    #[serde(default, borrow, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, example = "virtual")]
    pub account_kind: Option<Str<'a>>,
    /// Amount in fen.
    #[schema(minimum = 1, maximum = 1_000_000_000, example = 2000)]
    pub amount_fen: i64,
    /// Title of the purchase, for the SMS to the subscriber.
    #[serde(borrow)]
    #[schema(value_type = String, example = "机票")]
    pub title: Str<'a>,
    /// The payer's payment password.
    #[serde(borrow)]
    #[schema(value_type = String, required = true, format = Password, pattern = "^[0-9]{6}$")]
    pub payment_password: Secret<'a>,
}

/// A request of the UPP to reverse its order.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = ReverseUppOrder)]
pub struct ReverseUppRequest<'a> {
    /// The payer's phone number, which determines the home province.
    #[serde(borrow)]
    #[schema(value_type = String, example = "18912345678")]
    pub msisdn: Str<'a>,
    /// The UPP's number of the reversal, identical in every retry.
    #[serde(borrow)]
    #[schema(value_type = String, pattern = "^[A-Za-z0-9._-]{1,32}$", example = "REV202601010000001")]
    pub reversal_number: Str<'a>,
    /// The reason.
    #[serde(borrow)]
    #[schema(value_type = String, example = "SP refused")]
    pub reason: Str<'a>,
}

/// A request of the UPP to refund its order.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = RefundUppOrder)]
pub struct RefundUppRequest<'a> {
    /// The payer's phone number, which determines the home province.
    #[serde(borrow)]
    #[schema(value_type = String, example = "18912345678")]
    pub msisdn: Str<'a>,
    /// The UPP's number of the refund, identical in every retry.
    #[serde(borrow)]
    #[schema(value_type = String, pattern = "^[A-Za-z0-9._-]{1,32}$", example = "REF202601010000001")]
    pub refund_number: Str<'a>,
    /// Amount in fen.
    #[schema(minimum = 1, maximum = 1_000_000_000, example = 500)]
    pub amount_fen: i64,
}

/// The UPP's confirmation of delivery.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = ConfirmUppOrder)]
pub struct ConfirmUppRequest<'a> {
    /// The payer's phone number, which determines the home province.
    #[serde(borrow)]
    #[schema(value_type = String, example = "18912345678")]
    pub msisdn: Str<'a>,
}
