//! Top-up by recharge card (充值卡充值, source §5.2). The recharge platform (充值卡平台) verifies the PIN and redeems
//! each card at most once.
//!
//! ```text
//!  request ─▶ checking ──hold: reports the value──▶ using ──capture: redeems──▶ credited
//!                │ declined, or no response            │ declined
//!                ▼                                     ▼
//!             refused ◀─ above the cap, or frozen ─ the card is released and stays valid
//! ```
//!
//! | step | debit | credit |
//! |---|---|---|
//! | the platform has redeemed the card | `rail_clearing:recharge` | the wallet |
//! | the capture's result is unknown at the deadline | `suspense` | the wallet |
//!
//! The card is held first, because only the platform knows its value and the balance cap must be checked before
//! redemption. After that check, changes to the account do not prevent the credit, and the account cannot be closed
//! while the top-up is open. A card is identified by a keyed digest of its PIN. The PIN itself is stored encrypted, and
//! only until the hold is final.

pub(crate) mod check;
pub(crate) mod queries;
pub(crate) mod request;

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::base::encrypted::EncryptedPin;
use crate::base::ids::{AccountId, CallId, Msisdn, TopUpId};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::base::table::Table;
use crate::base::time::{BusinessDay, LogTime};

/// Number of wrong PINs in one business day that locks top-ups by recharge card until the next day. The
/// account's owner has one count, and all other callers share another.
pub const PIN_FAILURES_MAX: u8 = 5;

/// Identifier of a recharge card: the first 16 bytes of a keyed digest of its PIN, computed before proposal. The PIN
/// cannot be brute-forced from it without the key.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct RechargeCard(u128);

impl RechargeCard {
    /// Creates the identifier from a digest.
    #[must_use]
    pub const fn new(digest: u128) -> Self {
        Self(digest)
    }
}

impl fmt::Debug for RechargeCard {
    /// Prints eight hex digits, enough to distinguish cards in logs.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "card {:08x}", self.0 >> 96)
    }
}

/// Life cycle of a top-up by recharge card.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum RechargeStatus {
    /// The hold on the card is in flight.
    Checking,
    /// The platform holds the card, and the capture is in flight.
    Using,
    /// Credited to the account. Final.
    Credited,
    /// Refused; this top-up did not redeem the card. Final.
    Refused(Refusal),
}

impl RechargeStatus {
    /// Returns the name used in the API.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Checking => "checking",
            Self::Using => "using",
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

/// A top-up by recharge card.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Recharge {
    /// Top-up id; issued by the home province.
    pub id: TopUpId,
    /// The stored-value account to credit.
    pub account: AccountId,
    /// The subscriber's number.
    pub msisdn: Msisdn,
    /// Whether the caller was authenticated as that subscriber.
    pub by_owner: bool,
    /// Keyed digest of the card's PIN.
    pub card: RechargeCard,
    /// The card's PIN, encrypted for the account; empty once the hold is final.
    pub pin: EncryptedPin,
    /// Current status.
    pub status: RechargeStatus,
    /// Value of the card, in fen; zero until the platform reports it.
    pub amount: Money,
    /// Available balance after the credit, in fen; zero until then.
    pub balance: Money,
    /// Log time of the request.
    pub at: LogTime,
    /// Index of the log entry that accepted the request.
    pub index: u64,
    /// Log time and log index at which it became final; `None` while it is open.
    pub final_at: Option<(LogTime, u64)>,
    /// Calls to the platform, oldest first.
    pub calls: Vec<CallId>,
}

/// Tables of top-ups by recharge card.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Recharges {
    pub(crate) rows: Table<TopUpId, Recharge, 32>,
    /// For each card, the top-up that was credited with it or still has an open call for it.
    pub(crate) cards: Table<RechargeCard, TopUpId, 64>,
    /// Top-ups that are checking or using, by account.
    pub(crate) open: Table<(AccountId, TopUpId), (), 64>,
    /// Number of wrong PINs, by business day, subscriber and [`Recharge::by_owner`].
    pub(crate) failures: Table<(BusinessDay, Msisdn, bool), u8, 64>,
    /// Total value of redeemed cards whose rows are not in memory, in fen.
    pub(crate) absent: Money,
}
