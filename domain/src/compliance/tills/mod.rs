//! The wallet at a till (手机钱包): terminals, printed signs and password-free payment codes.
//!
//! ```text
//!  the customer shows a code   till: reference, amount, code ─▶ paid and delivered in one step, or reversed within 3 s
//!  the merchant shows a sign   customer: amount, password ─▶ paid and delivered, within the daily limit for signs
//! ```
//!
//! The serving province stores the terminals and their sales. The home province enforces the daily limits, so that they
//! cover all provinces. The goods change hands at the till, so no sale needs a delivery webhook.

pub(crate) mod allowances;
pub(crate) mod check;
pub(crate) mod password_free;
pub(crate) mod queries;
pub(crate) mod reversal;
pub(crate) mod sales;
pub(crate) mod terminals;

use serde::{Deserialize, Serialize};

use crate::base::ids::{AccountId, Msisdn, OrderId, PaymentId, ProductId, SpId, TerminalId};
use crate::base::money::Money;
use crate::base::order_reference::OrderReference;
use crate::base::policy_problem::{PolicyProblem, Relation};
use crate::base::policy_section::policy_section;
use crate::base::table::Table;
use crate::base::time::{BusinessDay, LogTime};
use crate::fulfilment::payment_codes::PaymentCode;

/// Time for which a terminal's sales are listed and a cancelled reference is retained, in ms.
pub const SALE_RETENTION_MS: u64 = 7 * 86_400_000;

/// Time for which a blocked terminal is retained, in ms. It outlasts the list of the terminal's sales.
pub(crate) const BLOCKED_RETENTION_MS: u64 = 30 * 86_400_000;

policy_section! {
    /// Payments at a till or at a printed sign (手机钱包).
    pub struct TillPolicy {
        /// Whether the operator may take barcode payments (条码支付) for physical merchants. If not, no till or sign
        /// is registered or sells, and no payment code is taken; earlier sales can still be reversed and refunded.
        has_barcode_licence: bool = true,
        /// The time after a sign-in during which payment codes need no password, in ms. Zero turns such codes off.
        password_free_ms: u64 = 600_000 => 0..=3_600_000,
        /// The most that one password-free code pays.
        password_free_per_payment: Money = Money::yuan(200),
        /// The most that a subscriber pays with password-free codes in a day.
        password_free_daily: Money = Money::yuan(1_000),
        /// The most that a subscriber pays at printed signs in a day, in all provinces together.
        sign_daily: Money = Money::yuan(500),
        /// The time within which a sale at a till is paid or else reversed, in ms.
        answer_within_ms: u64 = 3_000 => 1_000..=10_000,
    }
}

impl TillPolicy {
    /// Returns the fields that contradict each other.
    #[must_use]
    pub fn problems(&self) -> Vec<PolicyProblem> {
        PolicyProblem::failed([(
            self.password_free_per_payment <= self.password_free_daily,
            "password_free_per_payment",
            Relation::NotAbove("password_free_daily"),
        )])
    }
}

/// The kind of a [`Terminal`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum TerminalKind {
    /// A till with its own credential; holds the SHA-256 of its token.
    Device([u8; 32]),
    /// A till without a credential, which the SP's users operate in the merchant portal.
    Portal,
    /// A printed QR code (收款码), which the customer scans. The customer enters the amount if the product's is open.
    Sign,
}

impl TerminalKind {
    /// Returns the name used in the API.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Device(_) => "device",
            Self::Portal => "portal",
            Self::Sign => "sign",
        }
    }

    /// Returns `true` for a printed sign and `false` for a till.
    #[must_use]
    pub const fn is_sign(self) -> bool {
        matches!(self, Self::Sign)
    }
}

/// The properties of a terminal, and the command to register one ([`crate::Command::RegisterTerminal`]).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TerminalTerms {
    /// The SP that owns the terminal.
    pub sp: SpId,
    /// The SP's name for it, which customers see at a sign.
    pub name: String,
    /// Device, portal or sign.
    pub kind: TerminalKind,
    /// The pay-per-use product that it sells. A till may name another product of its SP in a sale.
    pub product: ProductId,
    /// The product that it sells to subscribers of other provinces, if that is another one. No scope includes both a
    /// province's own subscribers and its visitors.
    pub roaming_product: Option<ProductId>,
}

/// A point of sale of an SP: a till or a printed sign.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Terminal {
    /// Terminal id; contains the time of the registration.
    pub id: TerminalId,
    /// The properties, which never change.
    pub terms: TerminalTerms,
    /// Log time at which it was blocked. A block is final.
    pub blocked_at: Option<LogTime>,
}

impl Terminal {
    /// Returns the product for a local subscriber or, with `is_visitor`, for one of another province.
    #[must_use]
    pub fn product_for(&self, is_visitor: bool) -> ProductId {
        self.terms.roaming_product.filter(|_| is_visitor).unwrap_or(self.terms.product)
    }
}

/// The part of a purchase that only a sale at a till has.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct TillSale {
    /// The till.
    pub terminal: TerminalId,
    /// The customer's code; `None` when another province is home and verifies it.
    pub code: Option<PaymentCode>,
}

/// What a till's reference stands for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum SaleRecord {
    /// The sale created this order.
    Placed(OrderId),
    /// The reversal arrived first, so the sale can never create an order.
    Cancelled,
}

/// A daily limit of a subscriber that applies in addition to the account's.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Allowance {
    /// For payments with password-free codes.
    PasswordFree,
    /// For payments at printed signs.
    Signs,
}

/// A payment's share of an allowance.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(crate) struct CountedPayment {
    pub(crate) payer: Msisdn,
    pub(crate) allowance: Allowance,
    /// In fen.
    pub(crate) amount: Money,
}

/// A password-free period, which begins with a proof of the password.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(crate) struct SignIn {
    /// Log time at which the period ends.
    pub(crate) until: LogTime,
    /// The subscriber's session version at the proof.
    pub(crate) version: u32,
    /// The start of the existing session in which the password was entered again, if any.
    pub(crate) session: Option<LogTime>,
}

/// A row that is removed when its retention ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum Expiring {
    /// The key of a row in [`TillRows::cancelled`].
    Cancelled(TerminalId, OrderReference),
    /// The key of a row in [`TillRows::recent`].
    Recent(TerminalId, u64),
    Terminal(TerminalId),
}

/// The tables of terminals, their sales, and the subscribers' limits.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct TillRows {
    pub(crate) terminals: Table<TerminalId, Terminal, 32>,
    pub(crate) by_sp: Table<(SpId, TerminalId), (), 64>,
    /// The devices that are not blocked, by the digest of their token.
    pub(crate) by_digest: Table<[u8; 32], TerminalId, 32>,
    /// Kept as long as the order.
    pub(crate) of_order: Table<OrderId, TerminalId, 64>,
    /// The references whose reversal arrived before their sale. They bind only their till, which may be stolen.
    pub(crate) cancelled: Table<(TerminalId, OrderReference), (), 32>,
    /// The sales of each terminal, keyed by the inverted bits of the order id so that the newest is first.
    pub(crate) recent: Table<(TerminalId, u64), (), 64>,
    pub(crate) expiry: Table<(LogTime, Expiring), (), 32>,
    /// The latest proof of each subscriber's password, by the day on which its period ends.
    pub(crate) sign_ins: Table<(BusinessDay, Msisdn), SignIn, 64>,
    /// The accounts of subscribers who have turned password-free codes off. Unlike a number, an account stays with its
    /// owner.
    pub(crate) password_only: Table<AccountId, (), 64>,
    /// The use of each allowance, in fen.
    pub(crate) used: Table<(BusinessDay, (Msisdn, Allowance)), Money, 64>,
    /// The payments that make up `used`.
    pub(crate) counted: Table<(BusinessDay, PaymentId), CountedPayment, 64>,
}
