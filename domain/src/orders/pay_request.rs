//! The payment request from a serving province to a home province.

use serde::{Deserialize, Serialize};

use crate::accounts::AccountSelector;
use crate::accounts::password::PasswordCheck;
use crate::base::ids::{Msisdn, OrderId, PaymentId, ProvinceId};
use crate::base::money::Money;
use crate::fulfilment::bills::BillCustomer;
use crate::fulfilment::payment_codes::PaymentCode;
use crate::number_plan::visibility::Scope;
use crate::orders::by_phone::PhoneOrderKey;
use crate::orders::confirmation::ConfirmationRequest;

/// A payment request from a serving province to the payer's home province.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PayRequest {
    /// Payment id; the same on every retry.
    pub payment: PaymentId,
    /// The order to be paid.
    pub order: OrderId,
    /// The serving province, which is owed the money.
    pub serving: ProvinceId,
    /// The payer's number.
    pub msisdn: Msisdn,
    /// Epoch of the number plan used for routing.
    pub epoch: u64,
    /// Scope of the sale: local, roaming or national.
    pub scope: Scope,
    /// The payer's current province, home or visited.
    pub location: ProvinceId,
    /// The account to debit.
    pub account: AccountSelector,
    /// Amount in fen.
    pub amount: Money,
    /// The product's title, for the SMS.
    pub title: String,
    /// Result of the password verification in the home province.
    pub password_check: PasswordCheck,
    /// How the payment is authorised.
    pub kind: PaymentKind,
}

/// How a [`PayRequest`] is authorised, and whether it is captured at once.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum PaymentKind {
    /// Authorised by the payment password and captured at once.
    Plain,
    /// Authorised by the payment password and held, on any rail, until it is captured.
    Hold,
    /// Authorised by a one-time payment code; the request's `password_check` is ignored.
    Code(PaymentCode),
    /// A bill payment (缴费).
    Bill {
        /// The billed customer; `None` when the SP does not name one.
        customer: Option<BillCustomer>,
        /// True when the payer gives no password; the request's `password_check` is then ignored.
        without_password: bool,
    },
    /// Authorised by the subscriber's confirmation by SMS; the request's `password_check` is ignored.
    Confirmed {
        /// The SP's name, for the SMS.
        merchant: String,
        /// The code, and whether the amount is only reserved.
        confirmation: ConfirmationRequest,
    },
    /// Like `Plain`, at a printed sign; the daily limit for signs also applies.
    Sign,
    /// Like `Plain`, for the order by SMS or voice that the home province has opened under this key.
    ByPhone(PhoneOrderKey),
}
