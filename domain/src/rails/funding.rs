//! External funding sources of accounts (phone bill, bank card, UPP), and card bindings.

use serde::{Deserialize, Serialize};

use crate::base::bank_name::BankName;
use crate::base::ids::{AccountId, BindingId, CallId, EffectId, Msisdn, RailName};
use crate::base::money::Money;
use crate::base::named_enum::named_enum;
use crate::base::time::LogTime;
use crate::ledger::LedgerAccount;

named_enum! {
    /// Billing mode of the phone line.
    Billing {
        /// Prepaid (预付费).
        Prepaid "prepaid",
        /// Postpaid (后付费).
        Postpaid "postpaid",
    }
}

/// A bound bank card, identified by the bank's token. The card number is not stored.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Card {
    /// The bank's institution code, up to 11 digits.
    pub bank: String,
    /// The bank's token in place of the card number: up to 19 digits.
    pub token: String,
    /// Last four digits of the card number, for display to the subscriber.
    pub last_four: String,
    /// Whether the bank holds the amount first and captures it after delivery (预授权).
    pub pre_freeze: bool,
    /// The bank that bound the card and receives its calls; `None` for the first bank.
    pub bank_name: Option<BankName>,
}

impl Card {
    /// Returns the rail of the card's calls.
    #[must_use]
    pub fn rail(&self) -> RailName {
        if self.pre_freeze {
            self.bank_name.map_or(RailName::BankPreFreeze, RailName::NamedBankPreFreeze)
        } else {
            self.bank_name.map_or(RailName::BankRealTime, RailName::NamedBankRealTime)
        }
    }
}

impl std::fmt::Debug for Card {
    /// Omits the token, because debug output may be logged.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Card")
            .field("bank", &self.bank)
            .field("bank_name", &self.bank_name)
            .field("last_four", &self.last_four)
            .field("pre_freeze", &self.pre_freeze)
            .finish_non_exhaustive()
    }
}

/// Funding source of an externally funded account.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum FundingSource {
    /// The phone bill (通信账户).
    PhoneBill(Billing),
    /// A bound bank card (银行账户).
    Card(Box<Card>),
    /// A virtual account that the UPP keeps under the subscriber's number.
    Upp,
}

impl FundingSource {
    /// Returns the kind of account that this source funds.
    #[must_use]
    pub const fn account_kind(&self) -> crate::AccountKind {
        match self {
            Self::PhoneBill(_) => crate::AccountKind::Communication,
            Self::Card(_) => crate::AccountKind::Bank,
            Self::Upp => crate::AccountKind::StoredValue,
        }
    }
}

/// Link of an account to its funding source.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Link {
    /// The funding source.
    pub source: FundingSource,
    /// Number of the account's calls that are not final.
    pub open_calls: u32,
}

/// Rail data of a payment from an externally funded account, stored beside the payment's row.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RailPayment {
    /// The rail used.
    pub rail: RailName,
    /// Requested amount, in fen; less may have been captured.
    pub requested: Money,
    /// The ledger account of the payee: an SP, a province or the UPP.
    pub against: LedgerAccount,
    /// Whether only a hold was requested. On a rail without holds, the debited amount then counts as held.
    pub hold: bool,
    /// The product's title, for the SMS.
    pub title: String,
    /// The payment's calls, oldest first.
    pub calls: Vec<CallId>,
    /// The last moment for the capture, in log time, if the provider has limited the validity of the hold.
    pub capture_by: Option<LogTime>,
}

/// Life cycle of a card binding.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum BindingStatus {
    /// Awaiting the subscriber's confirmation.
    Waiting,
    /// Confirmed; the card funds this account.
    Active(AccountId),
    /// Refused after too many wrong codes. Final.
    Refused,
    /// Expired or replaced before the subscriber confirmed. Final.
    Expired,
    /// Unbound by the bank, or the account was closed. Final.
    Ended,
}

impl BindingStatus {
    /// Returns the name used in the API.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Waiting => "waiting",
            Self::Active(_) => "active",
            Self::Refused => "refused",
            Self::Expired => "expired",
            Self::Ended => "ended",
        }
    }
}

/// The binding of a bank card to a subscriber's number.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Binding {
    /// Binding id; issued by the home province.
    pub id: BindingId,
    /// The subscriber's number.
    pub msisdn: Msisdn,
    /// The bound card.
    pub card: Card,
    /// Current status.
    pub status: BindingStatus,
    /// Six-digit confirmation code; sent by SMS and valid for one day.
    pub code: u32,
    /// Number of wrong codes entered.
    pub failed_codes: u8,
    /// Log time at which the binding expires if unconfirmed.
    pub until: LogTime,
    /// The effect that notifies the bank of the status; 0 if none.
    pub pending_effect: EffectId,
}

impl std::fmt::Debug for Binding {
    /// Omits the code, because debug output may be logged.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Binding").field("id", &self.id).field("status", &self.status).finish_non_exhaustive()
    }
}
