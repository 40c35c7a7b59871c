//! 二次确认, purchase confirmation: consent to a purchase that an SP or a web page began (product §5, 6.3.1 step 1).
//!
//! ```text
//!  an SP, or a page without the password ─▶ order `awaiting_confirmation` ─▶ home: a text with merchant, amount and code
//!     the code ─▶ account, limits, funds ─▶ debited, or set aside for a reservation
//!     "N" and the code, or three wrong codes ─▶ declined          five minutes without a word ─▶ expired
//! ```
//!
//! The subscriber is asked at home, whoever took the order, and only home knows the code. It is for one order, one
//! amount and one merchant. While the subscriber is asked there is no payment yet, so nothing can be debited by its id
//! but by the subscriber's word; what ends the asking keeps the payment id as declined or reversed for ever.

pub(crate) mod answer;
pub(crate) mod ask;
pub(crate) mod check;
pub(crate) mod queries;

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::accounts::AccountSelector;
use crate::base::ids::{Msisdn, OrderId, PaymentId, ProvinceId};
use crate::base::money::Money;
use crate::base::table::Table;
use crate::base::time::LogTime;

/// Time the subscriber has to reply before the order expires, in ms.
pub const CONFIRM_WITHIN_MS: u64 = 5 * 60_000;

/// Most open confirmations of one subscriber.
pub const OPEN_MAX: usize = 5;

/// Wrong codes after which a confirmation is declined.
pub const WRONG_CODES_MAX: u8 = 3;

/// An open purchase confirmation, in the subscriber's home province.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Confirmation {
    /// The payment that a yes makes; issued by the serving province.
    pub payment: PaymentId,
    /// The order to be paid.
    pub order: OrderId,
    /// The serving province.
    pub serving: ProvinceId,
    /// The subscriber's number.
    pub msisdn: Msisdn,
    /// The account to debit.
    pub account: AccountSelector,
    /// Amount in fen.
    pub amount: Money,
    /// Epoch of the number plan that it was routed by.
    pub epoch: u64,
    /// The product's title, for the text message.
    pub title: String,
    /// The code to repeat: six digits.
    pub code: u32,
    /// Wrong codes so far.
    pub wrong_codes: u8,
    /// Log time at which it expires.
    pub until: LogTime,
    /// True for a pre-authorisation hold only: see `reservation.rs`.
    pub reserve: bool,
}

impl fmt::Debug for Confirmation {
    /// Without the code: debug output ends in logs.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Confirmation")
            .field("payment", &self.payment)
            .field("order", &self.order)
            .finish_non_exhaustive()
    }
}

/// The terms on which a subscriber confirms a purchase by SMS (二次确认).
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConfirmationRequest {
    /// The six digits that the subscriber must send back, drawn by the proposer. Used only in the home province.
    pub code: u32,
    /// True when the confirmation reserves the amount instead of paying it.
    pub reserve: bool,
}

impl fmt::Debug for ConfirmationRequest {
    /// Omits the code, because debug output is written to logs.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ConfirmationRequest").field("reserve", &self.reserve).finish_non_exhaustive()
    }
}

/// Result of a subscriber's reply to a confirmation.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConfirmationReply {
    /// The order that was confirmed or declined.
    pub order: OrderId,
    /// Its payment.
    pub payment: PaymentId,
    /// The product's title.
    pub title: String,
    /// Amount in fen.
    pub amount: Money,
    /// True: agreed, and debited, held, or being debited at the bank, ISMP or UPP. False: declined.
    pub agreed: bool,
}

/// Rows of open purchase confirmations.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Confirmations {
    pub(crate) rows: Table<PaymentId, Confirmation, 32>,
    /// By the subscriber's number.
    pub(crate) of: Table<(Msisdn, PaymentId), (), 64>,
}
