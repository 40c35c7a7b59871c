//! Funding sources: where the money of an account is when it is not here: the phone bill, a bank card, the UPP.

use serde::{Deserialize, Serialize};

use crate::base::ids::{AccountId, BindingId, CallId, EffectId, Msisdn, RailName};
use crate::base::money::Money;
use crate::base::time::LogTime;
use crate::ledger::LedgerAccount;

/// Billing mode of the phone line.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Billing {
    /// 预付费, prepaid.
    Prepaid,
    /// 后付费, postpaid.
    Postpaid,
}

impl Billing {
    /// Its name in the API.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Prepaid => "prepaid",
            Self::Postpaid => "postpaid",
        }
    }
}

/// A bound bank card. Its number is not known here: the bank gave a token for it.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Card {
    /// The bank's institution code, up to 11 digits.
    pub bank: String,
    /// The bank's token in place of the card number: up to 19 digits.
    pub token: String,
    /// Last four digits of the card number, as the subscriber may be shown them.
    pub last_four: String,
    /// True when the bank holds the amount first and captures it after the delivery.
    pub pre_freeze: bool,
}

impl std::fmt::Debug for Card {
    /// Without the token: debug output ends in logs.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Card")
            .field("bank", &self.bank)
            .field("last_four", &self.last_four)
            .field("pre_freeze", &self.pre_freeze)
            .finish_non_exhaustive()
    }
}

/// Funding source of an account whose money is outside.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum FundingSource {
    /// 通信账户: the phone bill.
    PhoneBill(Billing),
    /// 银行账户: a bound bank card.
    Card(Box<Card>),
    /// A virtual account that the UPP keeps under the subscriber's number.
    Upp,
}

impl FundingSource {
    /// The kind of account that this source funds.
    #[must_use]
    pub const fn account_kind(&self) -> crate::AccountKind {
        match self {
            Self::PhoneBill(_) => crate::AccountKind::Communication,
            Self::Card(_) => crate::AccountKind::Bank,
            Self::Upp => crate::AccountKind::StoredValue,
        }
    }

    /// The rail that reaches it.
    #[must_use]
    pub fn rail(&self) -> RailName {
        match self {
            Self::PhoneBill(_) => RailName::Communication,
            Self::Card(card) if card.pre_freeze => RailName::BankPreFreeze,
            Self::Card(_) => RailName::BankRealTime,
            Self::Upp => RailName::Upp,
        }
    }
}

/// Link of an account to its funding source.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Link {
    /// The funding source.
    pub means: FundingSource,
    /// Number of its calls that are not final.
    pub open_calls: u32,
}

/// A payment from an account outside: what is kept beside its row.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RailPayment {
    /// The rail that was asked.
    pub rail: RailName,
    /// Amount asked for, in fen; less may have been captured.
    pub asked: Money,
    /// The payable account in the books: whom we owe for it.
    pub against: LedgerAccount,
    /// True for a hold only, even by a rail that can not hold: what is taken then counts as held.
    pub hold: bool,
    /// The product's title, for the text message.
    pub title: String,
    /// Its calls, oldest first.
    pub calls: Vec<CallId>,
}

/// Life cycle of a card binding.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum BindingStatus {
    /// Waits for the subscriber's confirmation.
    Waiting,
    /// Confirmed: this account pays by the card.
    Active(AccountId),
    /// Refused after wrong codes. Final.
    Refused,
    /// The subscriber did not confirm in time. Final.
    Lapsed,
    /// Ended by the bank, or with the account. Final.
    Ended,
}

impl BindingStatus {
    /// Its name in the API.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Waiting => "waiting",
            Self::Active(_) => "active",
            Self::Refused => "refused",
            Self::Lapsed => "lapsed",
            Self::Ended => "ended",
        }
    }
}

/// A card that a bank binds to a number.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Binding {
    /// Binding id; issued by the home province.
    pub id: BindingId,
    /// The subscriber's number.
    pub msisdn: Msisdn,
    /// The bound card.
    pub card: Card,
    /// Where it is in its life cycle.
    pub status: BindingStatus,
    /// Confirmation code that the subscriber has to repeat: six digits, in one text and for one day.
    pub code: u32,
    /// Wrong codes so far.
    pub wrong_codes: u8,
    /// Log time at which it lapses unconfirmed.
    pub until: LogTime,
    /// The effect that tells the bank how it ended; 0 when none.
    pub waits_for: EffectId,
}

impl std::fmt::Debug for Binding {
    /// Without the code: debug output ends in logs.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Binding").field("id", &self.id).field("status", &self.status).finish_non_exhaustive()
    }
}
