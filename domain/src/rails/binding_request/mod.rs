//! Binding requests (绑卡申请): a subscriber names a card, and the bank decides whether to bind it
//! (source §5.1).
//!
//! ```text
//!  request ─▶ waiting ──the bank───▶ acknowledged ──▶ bound: the bank starts an ordinary binding that refers to
//!                │                             │      the request, with its own code and deadline
//!                │                             ├────▶ refused: the subscriber is sent the bank's reason
//!                └────────── one day ──────────┴────▶ expired: the subscriber is notified of the expiry
//! ```
//!
//! The card number arrives encrypted and is wiped as soon as the bank acknowledges the request or the request is final.

pub(crate) mod check;
pub(crate) mod commands;
pub(crate) mod queries;

use serde::{Deserialize, Serialize};

use crate::base::bank_name::BankName;
use crate::base::encrypted::EncryptedCardNumber;
use crate::base::ids::{BindingId, BindingRequestId, EffectId, Msisdn};
use crate::base::named_enum::named_enum;
use crate::base::table::Table;
use crate::base::time::LogTime;
use crate::rails::funding::Card;

named_enum! {
    /// A bank's reason for refusing a binding request.
    BindingRequestRefusal {
        /// The bank has no such card.
        CardUnknown "card_unknown",
        /// The subscriber is not the card holder.
        NotTheHolder "not_the_holder",
        /// The card is lost, blocked or expired.
        CardUnusable "card_unusable",
        /// The bank does not offer binding for such a card.
        NotOffered "not_offered",
        /// No reason given.
        Unspecified "unspecified",
    }
}

impl BindingRequestRefusal {
    /// Returns the reason as shown to the subscriber, in Chinese.
    #[must_use]
    pub const fn message_zh(self) -> &'static str {
        match self {
            Self::CardUnknown => "卡号不存在",
            Self::NotTheHolder => "本号码与持卡人预留号码不符",
            Self::CardUnusable => "该卡不可用",
            Self::NotOffered => "该卡不支持此业务",
            Self::Unspecified => "银行未受理",
        }
    }

    /// Returns the reason as shown to the subscriber, in English.
    #[must_use]
    pub const fn message_en(self) -> &'static str {
        match self {
            Self::CardUnknown => "the card is unknown",
            Self::NotTheHolder => "this number is not the card holder's",
            Self::CardUnusable => "the card cannot be used",
            Self::NotOffered => "binding is not offered for this card",
            Self::Unspecified => "the bank gave no reason",
        }
    }
}

/// Life cycle of a binding request.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum BindingRequestStatus {
    /// Not acknowledged by the bank yet.
    Waiting,
    /// Acknowledged by the bank, which has not decided yet.
    Acknowledged,
    /// The bank has started this binding. Final.
    Bound(BindingId),
    /// Refused by the bank. Final.
    Refused(BindingRequestRefusal),
    /// Expired without a decision from the bank. Final.
    Expired,
}

impl BindingRequestStatus {
    /// Returns the name used in the API.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Waiting => "waiting",
            Self::Acknowledged => "acknowledged",
            Self::Bound(_) => "bound",
            Self::Refused(_) => "refused",
            Self::Expired => "expired",
        }
    }

    /// Returns `true` if the bank can still respond.
    #[must_use]
    pub const fn is_open(self) -> bool {
        matches!(self, Self::Waiting | Self::Acknowledged)
    }
}

/// A subscriber's request to bind a bank card.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BindingRequest {
    /// Id of the request; issued by the home province.
    pub id: BindingRequestId,
    /// The subscriber's number.
    pub msisdn: Msisdn,
    /// The bank's institution code, as the subscriber gave it.
    pub bank: String,
    /// Last four digits of the card number.
    pub last_four: String,
    /// Card number, encrypted for this subscriber; empty once the request is acknowledged or final.
    pub number: EncryptedCardNumber,
    /// Current status.
    pub status: BindingRequestStatus,
    /// Log time of the request.
    pub at: LogTime,
    /// Log time at which the request expires.
    pub until: LogTime,
    /// The effect that sends the request to the bank; 0 if none.
    pub pending_effect: EffectId,
    /// The bank that receives the request; `None` for the first bank.
    pub bank_name: Option<BankName>,
}

/// Command from a subscriber to request a card binding. Runs in the home province.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestBinding {
    /// The subscriber's number.
    pub msisdn: Msisdn,
    /// The bank's institution code.
    pub bank: String,
    /// Last four digits of the card number.
    pub last_four: String,
    /// Card number, encrypted for this subscriber.
    pub number: EncryptedCardNumber,
    /// The bank that receives the request; `None` for the first bank.
    pub bank_name: Option<BankName>,
}

/// Command from a bank to bind a card in response to a binding request ([`crate::Command::BindRequestedCard`]).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BindRequestedCard {
    /// The binding request being granted.
    pub binding_request: BindingRequestId,
    /// The subscriber's number.
    pub msisdn: Msisdn,
    /// The card that the bank binds.
    pub card: Card,
    /// Six-digit confirmation code to send by SMS; generated by the proposer.
    pub code: u32,
}

/// Tables of binding requests.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct BindingRequests {
    pub(crate) rows: Table<BindingRequestId, BindingRequest, 64>,
    /// The open request of each subscriber.
    pub(crate) open: Table<Msisdn, BindingRequestId, 64>,
}
