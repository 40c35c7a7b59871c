//! Subscribers and their accounts: communication, stored value, bank (product §2, source §4.4, §5.1).

pub(crate) mod cash;
pub(crate) mod cash_top_up;
pub(crate) mod change_account;
pub(crate) mod close_account;
pub(crate) mod freeze_account;
pub(crate) mod movement;
pub(crate) mod office_freeze;
pub(crate) mod open_account;
pub mod password;
pub(crate) mod password_check;
pub(crate) mod payer;
pub mod policy;
pub(crate) mod real_name;
pub mod transfer;
pub(crate) mod transfer_money;

use serde::{Deserialize, Serialize};

use crate::accounts::password::Credential;
use crate::accounts::transfer::IncomingTransfer;
use crate::accounts::transfer::Transfer;
use crate::base::ids::TransferId;
use crate::base::ids::{AccountId, CustomerCode, Msisdn, RecordPosition};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::base::table::Table;
use crate::base::time::{BusinessDay, LogTime};

/// Subscribers, their accounts and transfers.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct AccountRows {
    /// The number of customer codes issued.
    pub(crate) customers: u64,
    pub(crate) subscribers: Table<Msisdn, Subscriber, 64>,
    pub(crate) by_id: Table<AccountId, Account, 32>,
    pub(crate) transfers: Table<TransferId, Transfer, 64>,
    /// Transfers from other provinces.
    pub(crate) incoming: Table<TransferId, IncomingTransfer, 64>,
    /// Cash paid into a stored-value account less cash paid out, in fen. An account without a row holds only cash.
    pub(crate) cash: Table<AccountId, Money, 64>,
    /// Cash that was spent from a stored-value account and not refunded, in fen.
    pub(crate) cash_spent: Table<AccountId, Money, 64>,
    /// Accounts frozen by the bank or customer service, with the name of the party that froze each.
    pub(crate) office_freezes: Table<AccountId, String, 32>,
}

/// The three kinds of account. They stand behind one contract: reserve, capture, release, reverse,
/// credit, query.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum AccountKind {
    /// 通信账户: the phone bill, debited by the ISMP.
    Communication = 0,
    /// 虚拟账户: stored value, kept in the replicated ledger.
    StoredValue = 1,
    /// 银行账户: a bound bank card.
    Bank = 2,
}

impl AccountKind {
    /// Its name in the API.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Communication => "communication",
            Self::StoredValue => "virtual",
            Self::Bank => "bank",
        }
    }
}

/// Real-name tier: how well the subscriber's identity is known. It decides the ceilings.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Tier {
    /// Number only.
    Anonymous = 0,
    /// Real name known to the operator.
    #[default]
    Basic = 1,
    /// Checked in person.
    Full = 2,
}

impl Tier {
    /// Every tier, ascending.
    pub const ALL: [Self; 3] = [Self::Anonymous, Self::Basic, Self::Full];

    /// Its name in the API.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Anonymous => "anonymous",
            Self::Basic => "basic",
            Self::Full => "full",
        }
    }
}

/// The language of a subscriber's text messages.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Language {
    /// 中文, Chinese.
    #[default]
    Chinese,
    /// English.
    English,
}

/// The account's life cycle.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum AccountStatus {
    /// Waits for the subscriber's confirmation.
    Pending,
    /// Open for new transactions.
    Active,
    /// 账户冻结; thaws by itself when a time is given. Money that must come back still lands.
    Frozen {
        /// Log time at which it thaws by itself; `None`: until unfrozen.
        until: Option<LogTime>,
    },
    /// Closed for good.
    Closed,
}

impl AccountStatus {
    /// Its name in the API.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Pending => "pending",
            Self::Active => "active",
            Self::Frozen { .. } => "frozen",
            Self::Closed => "closed",
        }
    }
}

/// One account.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Account {
    /// Its id; names the home province.
    pub id: AccountId,
    /// The subscriber's number.
    pub msisdn: Msisdn,
    /// Communication, stored value or bank.
    pub kind: AccountKind,
    /// Where it is in its life cycle.
    pub status: AccountStatus,
    /// Available balance in fen; stored value only.
    pub available: Money,
    /// Sum of open pre-authorisation holds in fen; stored value only.
    pub held: Money,
    /// Limit for one payment, in fen.
    pub per_payment_limit: Money,
    /// Limit for one business day, in fen.
    pub daily_limit: Money,
    /// What `used_day` has used of the daily limit, in fen.
    pub used: Money,
    /// The day `used` counts for.
    pub used_day: BusinessDay,
    /// Orders and transfers that are not final yet and use this account.
    pub open_orders: u32,
    /// Log time of the opening.
    pub opened_at: LogTime,
    /// The newest record of this account in the journal; each record names the one before.
    pub last_record: Option<RecordPosition>,
}

impl Account {
    /// What was used of the daily limit on `today`, in fen.
    #[must_use]
    pub fn used_on(&self, today: BusinessDay) -> Money {
        if self.used_day == today { self.used } else { Money::ZERO }
    }

    /// Checks that the account may take part in a new transaction.
    ///
    /// # Errors
    /// [`Refusal::AccountPending`], [`Refusal::AccountFrozen`] or [`Refusal::AccountClosed`].
    pub const fn check_active(&self) -> Result<(), Refusal> {
        match self.status {
            AccountStatus::Active => Ok(()),
            AccountStatus::Pending => Err(Refusal::AccountPending),
            AccountStatus::Frozen { .. } => Err(Refusal::AccountFrozen),
            AccountStatus::Closed => Err(Refusal::AccountClosed),
        }
    }

    /// Checks that `amount` may be debited today: status, limit per payment, limit per day, then funds, when they
    /// are kept here.
    /// A ceiling that policy has lowered binds at once, whatever limit the subscriber has set.
    ///
    /// # Errors
    /// The first of these that refuses.
    pub(crate) fn check_debit(
        &self,
        amount: Money,
        today: BusinessDay,
        ceilings: &Ceilings,
        is_here: bool,
    ) -> Result<(), Refusal> {
        self.check_active()?;
        if amount > self.per_payment_limit.min(ceilings.per_payment) {
            return Err(Refusal::PerPaymentLimitExceeded);
        }
        #[cfg(feature = "mutants")]
        if crate::base::mutant::Mutant::LimitOutsideApply.is_planted() {
            return if amount > self.available { Err(Refusal::InsufficientFunds) } else { Ok(()) };
        }
        if self.used_on(today) + amount > self.daily_limit.min(ceilings.daily) {
            return Err(Refusal::DailyLimitExceeded);
        }
        self.check_funds(amount, is_here)
    }

    /// Checks that the available balance covers the amount. For money kept outside, the bank, ISMP or UPP decides.
    ///
    /// # Errors
    /// [`Refusal::InsufficientFunds`].
    pub(crate) fn check_funds(&self, amount: Money, is_here: bool) -> Result<(), Refusal> {
        if is_here && amount > self.available { Err(Refusal::InsufficientFunds) } else { Ok(()) }
    }

    /// Counts `amount` as used today.
    pub(crate) fn count_use(&mut self, amount: Money, today: BusinessDay) {
        self.used = self.used_on(today) + amount;
        self.used_day = today;
        #[cfg(feature = "mutants")]
        if crate::base::mutant::Mutant::LimitOutsideApply.is_planted() {
            return;
        }
        assert!(self.used <= self.daily_limit, "broken invariant: more is used than the day's limit");
    }
}

/// One subscriber of this province.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Subscriber {
    /// The subscriber number.
    pub msisdn: Msisdn,
    /// Customer code, unique in the nation.
    pub customer_code: CustomerCode,
    /// Real-name tier.
    pub tier: Tier,
    /// The language of messages.
    pub language: Language,
    /// The payment password's verifier, one for all accounts of the subscriber.
    pub credential: Credential,
    /// The account of each kind, in the order of [`AccountKind`]; the newest when one was closed.
    pub accounts: [Option<AccountId>; 3],
}

/// How a request names the account to use.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum AccountSelector {
    /// The account with this id.
    Id(AccountId),
    /// The subscriber's account of this kind.
    Kind(AccountKind),
}

/// Ceilings for one account kind and one real-name tier.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ceilings {
    /// Highest limit per payment a subscriber may set, and the default, in fen.
    pub per_payment: Money,
    /// Highest limit per day a subscriber may set, and the default, in fen.
    pub daily: Money,
    /// Highest balance in fen; for stored value only.
    pub balance: Money,
}
