//! Top-up by bank card (银行卡充值): debits the subscriber's own bank account, then credits a stored-value account
//! (source §5.2).
//!
//! ```text
//!  request ─▶ pending ──real-time: debit (0200)─────────────────────────────▶ credited
//!                │ └──pre-freeze: hold (0100)──▶ capturing ──completion──────▶ credited
//!                │ declined, or no response          │ declined
//!                ▼                                   ▼
//!             refused; an unanswered call is reversed (0420), a hold is released
//! ```
//!
//! | step | debit | credit |
//! |---|---|---|
//! | the bank has debited the card | the bank's `rail_clearing` | the wallet |
//! | the hold succeeded, but the capture's result is unknown at the deadline | `suspense` | the wallet |
//!
//! Either side can still release a hold, whereas a wallet can be spent immediately, so a hold alone posts nothing. Both
//! accounts count the top-up as open until it is final, so that neither can be closed meanwhile. The balance cap,
//! limits and password are checked once, at the request; later changes to the account do not prevent the credit.

pub(crate) mod check;
pub(crate) mod queries;
pub(crate) mod request;

use serde::{Deserialize, Serialize};

use crate::accounts::password::PasswordCheck;
use crate::base::ids::{AccountId, CallId, Msisdn, RailName, TopUpId};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::base::table::Table;
use crate::base::time::{BusinessDay, LogTime};

/// Command to top up a stored-value account by bank card ([`crate::Command::TopUpByBank`]).
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct TopUpByBank {
    /// The stored-value account to credit.
    pub account: AccountId,
    /// Amount in fen.
    pub amount: Money,
    /// Result of verifying the current payment password.
    pub password_check: PasswordCheck,
}

/// Life cycle of a top-up by bank card.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum BankTopUpStatus {
    /// The debit or hold is in flight.
    Pending,
    /// The bank holds the amount, and the capture is in flight.
    Capturing,
    /// Credited to the stored-value account. Final.
    Credited,
    /// Refused: nothing is credited, now or later. Final.
    Refused(Refusal),
}

impl BankTopUpStatus {
    /// Returns the name used in the API.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Pending => "pending",
            Self::Capturing => "capturing",
            Self::Credited => "credited",
            Self::Refused(_) => "refused",
        }
    }

    /// Returns `true` if the top-up is credited or refused.
    #[must_use]
    pub const fn is_final(self) -> bool {
        matches!(self, Self::Credited | Self::Refused(_))
    }
}

/// A top-up by bank card.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BankTopUp {
    /// Top-up id; issued by the home province.
    pub id: TopUpId,
    /// The stored-value account to credit.
    pub account: AccountId,
    /// The bank account to debit.
    pub bank: AccountId,
    /// Number of the subscriber who owns both accounts.
    pub msisdn: Msisdn,
    /// The bank's rail: real-time or pre-freeze.
    pub rail: RailName,
    /// Amount in fen.
    pub amount: Money,
    /// The business day on which it counts towards the bank account's daily limit.
    pub day: BusinessDay,
    /// Current status.
    pub status: BankTopUpStatus,
    /// Available balance after the credit, in fen; zero until then.
    pub balance: Money,
    /// Log time of the request.
    pub at: LogTime,
    /// Index of the log entry that accepted the request.
    pub index: u64,
    /// Log time and log index at which it became final; `None` while it is open.
    pub final_at: Option<(LogTime, u64)>,
    /// Calls to the bank, oldest first.
    pub calls: Vec<CallId>,
}

/// Tables of top-ups by bank card.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct BankTopUps {
    pub(crate) rows: Table<TopUpId, BankTopUp, 32>,
    /// Pending and capturing top-ups, by the account to credit.
    pub(crate) open: Table<(AccountId, TopUpId), (), 64>,
}
