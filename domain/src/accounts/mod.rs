//! Subscribers and their accounts: communication, stored value, bank (source §4.4, §5.1).

pub(crate) mod attempts;
pub(crate) mod back_office_freeze;
pub(crate) mod cash;
pub(crate) mod cash_top_up;
pub(crate) mod change_account;
pub(crate) mod close_account;
pub(crate) mod default_account;
pub(crate) mod freeze_account;
mod kind;
pub(crate) mod legacy_password;
pub mod lines;
pub(crate) mod movement;
pub(crate) mod open_account;
pub(crate) mod opening_code;
pub mod password;
pub(crate) mod password_check;
pub(crate) mod payer;
pub mod policy;
pub(crate) mod real_name;
pub(crate) mod resolve_transfer;
pub(crate) mod sign_out;
pub(crate) mod sms_code;
pub mod transfer;
pub(crate) mod transfer_money;
pub(crate) mod untraced;
pub mod withdrawal;

use mpss_mutants::mutant;
use serde::{Deserialize, Serialize};

pub use self::kind::AccountKind;
use crate::accounts::lines::Line;
use crate::accounts::password::Credential;
use crate::accounts::transfer::{IncomingTransfer, Transfer};
use crate::accounts::withdrawal::Withdrawals;
use crate::base::ids::{AccountId, CustomerCode, Msisdn, RecordPosition, TransferId};
use crate::base::money::Money;
use crate::base::packed_table::PackedTable;
use crate::base::refusal::Refusal;
use crate::base::table::Table;
use crate::base::time::{BusinessDay, LogTime};

/// Subscribers, their accounts and transfers.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct AccountRows {
    /// The number of customer codes issued.
    pub(crate) customers: u64,
    pub(crate) subscribers: PackedTable<Msisdn, Subscriber>,
    /// Number of attempts by day, phone number and kind.
    pub(crate) attempts: Table<(BusinessDay, (Msisdn, Attempt)), u8, 64>,
    /// The codes of `sms_code.rs`, by day of expiry, phone number and the attempt that a stranger's wrong one counts as.
    pub(crate) sms_codes: Table<(BusinessDay, (Msisdn, Attempt)), SentCode, 64>,
    pub(crate) lines: Table<Msisdn, Line, 64>,
    pub(crate) by_id: PackedTable<AccountId, Account>,
    pub(crate) transfers: Table<TransferId, Transfer, 64>,
    /// Transfers from other provinces.
    pub(crate) incoming: Table<TransferId, IncomingTransfer, 64>,
    /// Cash share of each stored-value account, in fen. An account without a row holds only cash.
    pub(crate) cash: PackedTable<AccountId, Money>,
    /// Cash that was spent from a stored-value account and not refunded, in fen.
    pub(crate) cash_spent: PackedTable<AccountId, Money>,
    /// Likewise, money that is not cash, with the time at which some was last spent.
    pub(crate) other_spent: PackedTable<AccountId, (Money, LogTime)>,
    /// Each wallet's money from recharge cards and transfers. A wallet without a row has had none.
    pub(crate) untraced: PackedTable<AccountId, UntracedShare>,
    /// Accounts frozen by the bank or customer service, with the name of the party that froze each.
    pub(crate) back_office_freezes: Table<AccountId, String, 32>,
    pub(crate) withdrawals: Withdrawals,
}

impl AccountRows {
    /// Changes an account, and returns the result of `change`.
    ///
    /// # Panics
    /// If the account does not exist.
    pub(crate) fn update<R>(&mut self, id: AccountId, change: impl FnOnce(&mut Account) -> R) -> R {
        self.by_id.update(&id, change).expect("the rule has found the account, and accounts are never removed")
    }

    /// Changes a subscriber, and returns the result of `change`.
    ///
    /// # Panics
    /// If the number has no subscriber.
    pub(crate) fn update_subscriber<R>(&mut self, msisdn: Msisdn, change: impl FnOnce(&mut Subscriber) -> R) -> R {
        self.subscribers.update(&msisdn, change).expect("the rule has found the subscriber")
    }
}

/// The request that an SMS code confirms.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum CodePurpose {
    Opening,
    /// A change of any field invalidates the code.
    Withdrawal {
        wallet: AccountId,
        card: AccountId,
        amount: Money,
        password_version: u32,
    },
}

/// An SMS code that was sent and not used.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(crate) struct SentCode {
    code: u32,
    until: LogTime,
    purpose: CodePurpose,
}

/// A wallet's money from recharge cards and transfers, in fen.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
pub(crate) struct UntracedShare {
    /// The part of the balance.
    present: Money,
    /// The amount that has left the wallet, and may return.
    spent: Money,
}

/// A kind of attempt that is limited per phone number and business day.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum Attempt {
    /// A purchase confirmation to which the subscriber has not replied.
    ConfirmationSms,
    /// A step-up code to which the subscriber has not replied. Only the password can cause one.
    StepUpSms,
    /// A wrong step-up code that names its order or transfer.
    StepUpCode,
    /// A wrong confirmation code that names its order. Any caller can send one.
    OrderCode,
    /// A wrong confirmation code without an order, counted once for each open confirmation.
    ReplyCode,
    /// A wrong code for a card binding.
    BindingCode,
    /// A password for a number that has none.
    Password,
    /// An account opening code that was sent and not used.
    OpeningSms,
    /// A wrong account opening code.
    OpeningCode,
    /// An order of a free product. Its reversal does not return the attempt.
    FreeOrder,
    /// A loss report, counted for the number from which it was made.
    LossReport,
    /// A failed identity check of a caller.
    IdentityByPhone,
    /// A failed identity check at a service outlet.
    IdentityInPerson,
    /// A wrong ID document that came with a valid reset code.
    IdentityWithCode,
    /// A request for a reset code. Any caller can send one.
    ResetSms,
    /// An unlock of the payment password.
    Unlock,
    /// An online real-name check that the identity service has not confirmed.
    VerificationFailed,
    /// An online real-name check that it has confirmed. Each one costs a fee.
    VerificationPassed,
    /// A query to the identity service whose result is not recorded yet.
    VerificationPending,
    /// An SMS with an opening code that the phone itself has requested.
    OwnOpeningSms,
    /// A wrong opening code from the phone itself.
    OwnOpeningCode,
}

/// Real-name tier: how well the subscriber's identity is verified. It determines the maximum limits.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Tier {
    /// Class Ⅰ: the number alone, or few outside sources.
    Anonymous = 0,
    /// Class Ⅱ: the real name is known to the operator, or confirmed by several outside sources.
    #[default]
    Basic = 1,
    /// Class Ⅲ: verified in person, or by many outside sources.
    Full = 2,
}

impl Tier {
    /// Every tier, ascending.
    pub const ALL: [Self; 3] = [Self::Anonymous, Self::Basic, Self::Full];

    /// Returns the name used in the API.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Anonymous => "anonymous",
            Self::Basic => "basic",
            Self::Full => "full",
        }
    }
}

/// The language of SMS sent to a subscriber.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Language {
    /// 中文, Chinese.
    #[default]
    Chinese,
    /// English.
    English,
}

/// The status of an account.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum AccountStatus {
    /// Awaiting the subscriber's confirmation.
    Pending,
    /// Open for new transactions.
    Active,
    /// Frozen (账户冻结). Refunds and reversals are still credited.
    Frozen {
        /// Log time at which the account is unfrozen automatically, if any.
        until: Option<LogTime>,
    },
    /// Permanently closed.
    Closed,
}

impl AccountStatus {
    /// Returns the name used in the API.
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

/// A subscriber's account.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Account {
    /// Account id; encodes the home province.
    pub id: AccountId,
    /// The subscriber's number.
    pub msisdn: Msisdn,
    /// Communication, stored value or bank.
    pub kind: AccountKind,
    /// The current status.
    pub status: AccountStatus,
    /// Available balance in fen; stored value only.
    pub available: Money,
    /// Sum of open pre-authorisation holds in fen; stored value only.
    pub held: Money,
    /// Per-payment limit, in fen.
    pub per_payment_limit: Money,
    /// Limit per business day, in fen.
    pub daily_limit: Money,
    /// Amount counted against the daily limit on `used_day`, in fen.
    pub used: Money,
    /// The business day that `used` refers to.
    pub used_day: BusinessDay,
    /// Number of non-final orders and transfers that use this account.
    pub open_orders: u32,
    /// Log time at which the account was opened.
    pub opened_at: LogTime,
    /// The version of the service agreement that the owner accepted by opening it; `None` if the owner did not open it here.
    pub accepted_agreement: Option<u16>,
    /// The account's newest journal record; each record links to the previous one.
    pub last_record: Option<RecordPosition>,
}

impl Account {
    /// Returns the amount counted against the daily limit on `today`, in fen.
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

    /// Checks that `amount` may be debited today: status, per-payment limit, daily limit, then funds if they are held
    /// locally. A lowered policy maximum applies immediately, even if the subscriber's own limit is higher.
    ///
    /// # Errors
    /// The refusal of the first check that fails.
    pub(crate) fn check_debit(
        &self,
        amount: Money,
        today: BusinessDay,
        limits: &Limits,
        is_local: bool,
    ) -> Result<(), Refusal> {
        self.check_active()?;
        if amount > self.per_payment_limit.min(limits.per_payment) {
            return Err(Refusal::PerPaymentLimitExceeded);
        }
        mutant!(LimitOutsideApply, return self.check_funds(amount, true));
        if self.used_on(today) + amount > self.daily_limit.min(limits.daily) {
            return Err(Refusal::DailyLimitExceeded);
        }
        self.check_funds(amount, is_local)
    }

    /// Checks that the available balance covers `amount`. External funds are checked by the bank, ISMP or UPP instead.
    ///
    /// # Errors
    /// [`Refusal::InsufficientFunds`].
    pub(crate) fn check_funds(&self, amount: Money, is_local: bool) -> Result<(), Refusal> {
        if is_local && amount > self.available { Err(Refusal::InsufficientFunds) } else { Ok(()) }
    }

    /// Counts the end of an order or transfer that uses this account.
    pub(crate) const fn end_open_order(&mut self) {
        self.open_orders = self.open_orders.checked_sub(1).expect("every closed order was opened");
    }

    /// Counts `amount` against today's limit.
    pub(crate) fn count_use(&mut self, amount: Money, today: BusinessDay) {
        self.used = self.used_on(today) + amount;
        self.used_day = today;
        mutant!(LimitOutsideApply, return);
        assert!(self.used <= self.daily_limit, "broken invariant: daily usage exceeds the daily limit");
    }
}

/// A subscriber of this province.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Subscriber {
    /// The subscriber number.
    pub msisdn: Msisdn,
    /// Nationally unique customer code. The verified numbers of one person share it.
    pub customer_code: CustomerCode,
    /// Real-name tier.
    pub tier: Tier,
    /// The language of SMS.
    pub language: Language,
    /// The payment password credential, shared by all accounts of the subscriber.
    pub credential: Credential,
    /// The newest account of each kind, indexed by [`AccountKind`].
    pub accounts: [Option<AccountId>; 3],
    /// The kind of the default account, which pays if a purchase names no account (source §4.2). That account is closed
    /// only if all others are.
    pub default_kind: AccountKind,
}

impl Subscriber {
    /// Returns the id that `selector` refers to. An id in the selector is returned unchecked.
    #[must_use]
    pub const fn account_id(&self, selector: AccountSelector) -> Option<AccountId> {
        match selector {
            AccountSelector::Id(id) => Some(id),
            AccountSelector::Kind(kind) => self.accounts[kind as usize],
            AccountSelector::Default => self.accounts[self.default_kind as usize],
        }
    }
}

/// The way a request selects an account: by id, by kind or not at all.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum AccountSelector {
    /// The account with this id.
    Id(AccountId),
    /// The subscriber's account of this kind.
    Kind(AccountKind),
    /// The subscriber's default account, which only the home province knows.
    Default,
}

/// Maximum limits for one account kind and real-name tier.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Limits {
    /// Maximum and default per-payment limit, in fen.
    pub per_payment: Money,
    /// Maximum and default daily limit, in fen.
    pub daily: Money,
    /// Maximum balance, in fen; stored value only.
    pub balance: Money,
}
