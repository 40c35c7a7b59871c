//! Requests of the unified payment platform (UPP).

use mpss_values::{AccountKind, Input, PhoneNumber, UppNumber};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::strings::{Secret, Str};

/// A payment request of the UPP.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = PayUppOrder)]
pub struct PayUppRequest<'a> {
    /// The UPP's order number, identical in every retry.
    pub order_number: Input<UppNumber>,
    /// The payer's number.
    pub msisdn: Input<PhoneNumber>,
    /// Kind of account to debit. If absent, the subscriber's default account pays.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub account_kind: Option<Input<AccountKind>>,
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
    pub msisdn: Input<PhoneNumber>,
    /// The UPP's number of the reversal, identical in every retry.
    pub reversal_number: Input<UppNumber>,
    /// The reason.
    #[serde(borrow)]
    #[schema(value_type = String, example = "SP refused")]
    pub reason: Str<'a>,
}

/// A request of the UPP to refund its order.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = RefundUppOrder)]
pub struct RefundUppRequest {
    /// The payer's phone number, which determines the home province.
    pub msisdn: Input<PhoneNumber>,
    /// The UPP's number of the refund, identical in every retry.
    pub refund_number: Input<UppNumber>,
    /// Amount in fen.
    #[schema(minimum = 1, maximum = 1_000_000_000, example = 500)]
    pub amount_fen: i64,
}

/// The UPP's confirmation of delivery.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = ConfirmUppOrder)]
pub struct ConfirmUppRequest {
    /// The payer's phone number, which determines the home province.
    pub msisdn: Input<PhoneNumber>,
}
