//! Subscribers, accounts, statements, top-ups, transfers and bank card bindings.

use mpss_values::{
    AccountId, AccountKind, AccountStatus, BindingId, BindingMode, BindingRequestId, BindingRequestRefusal,
    BindingRequestStatus, Input, Language, Month, OpeningTier, Operator, PhoneNumber, ProvinceId, RefundId, SpId,
    StatementKind, Tier, Timestamp, TopUpId, TopUpMethod, TopUpStatus, TransferId, TransferStatus, WithdrawalId,
    WithdrawalStatus, Yuan,
};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::orders::RailCallInfo;
use crate::strings::{Secret, Str};

/// A request to transfer money to another subscriber.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = MakeTransfer, example = json!({
    "payer_msisdn": "18912345678", "payee_msisdn": "18987654321", "amount": "20.00", "payment_password": "482913"
}))]
pub struct TransferRequest<'a> {
    /// The payer's number.
    pub payer_msisdn: Input<PhoneNumber>,
    /// The payee's number, in any province.
    pub payee_msisdn: Input<PhoneNumber>,
    /// Amount in yuan.
    pub amount: Input<Yuan>,
    /// The payer's payment password.
    #[serde(borrow)]
    #[schema(value_type = String, required = true, format = Password, pattern = "^[0-9]{6}$")]
    pub payment_password: Secret<'a>,
}

/// A request to top up an account.
#[derive(Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = TopUpAccount, example = json!({ "method": "cash", "amount": "100.00" }))]
pub struct TopUpRequest<'a> {
    /// Payment method: `cash`, `recharge_card`, or `bank_card` for the subscriber's own bank account.
    pub method: Input<TopUpMethod>,
    /// Amount in yuan. Required for `cash` and `bank_card`; a recharge card has a fixed value.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub amount: Option<Input<Yuan>>,
    /// The recharge card's PIN, 8 to 32 digits; required for a recharge card.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = Password, pattern = "^([0-9][ -]?){8,32}$")]
    #[serde(borrow)]
    pub card_pin: Option<Secret<'a>>,
    /// The payment password; required for a bank card.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = Password, pattern = "^[0-9]{6}$")]
    pub payment_password: Option<Secret<'a>>,
}

/// A request to open an account.
#[derive(Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = OpenAccount)]
pub struct OpenAccountRequest<'a> {
    /// The subscriber's number: 11 digits; prefixes `+86`, `86`, `tel:` are normalised away.
    pub msisdn: Input<PhoneNumber>,
    /// Kind of account.
    pub kind: Input<AccountKind>,
    /// Six digits: the new payment password, or the current one when the subscriber has one.
    #[serde(borrow)]
    #[schema(value_type = String, required = true, format = Password, pattern = "^[0-9]{6}$")]
    pub payment_password: Secret<'a>,
    /// Daily spending limit, in yuan; defaults to the maximum allowed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub daily_limit: Option<Input<Yuan>>,
    /// Limit for one payment, in yuan; defaults to the maximum allowed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub per_payment_limit: Option<Input<Yuan>>,
    /// Initial real-name tier: `anonymous` or `basic` (default). Ignored for an existing subscriber.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tier: Option<Input<OpeningTier>>,
    /// Language of SMS: `zh` (default) or `en`. Ignored for an existing subscriber.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub language: Option<Input<Language>>,
    /// The six-digit code that was sent to the number when an earlier request got `sms_code_needed`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = Password, pattern = "^([0-9][ -]?){6}$")]
    pub sms_code: Option<Secret<'a>>,
}

impl<'a> OpenAccountRequest<'a> {
    /// Creates a request with the default limits, tier and language.
    #[must_use]
    pub fn new(msisdn: &'a str, kind: &'a str, password: &'a str) -> Self {
        Self { msisdn: msisdn.into(), kind: kind.into(), payment_password: password.into(), ..Self::default() }
    }
}

/// A request to change limits or the payment password.
#[derive(Debug, Default, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = ChangeAccount, example = json!({ "payment_password": "482913", "daily_limit": "500.00" }))]
pub struct ChangeAccountRequest<'a> {
    /// The current payment password.
    #[serde(borrow)]
    #[schema(value_type = String, required = true, format = Password, pattern = "^[0-9]{6}$")]
    pub payment_password: Secret<'a>,
    /// New payment password. It applies to all accounts of the subscriber.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = Password, pattern = "^[0-9]{6}$")]
    pub new_payment_password: Option<Secret<'a>>,
    /// Daily spending limit, in yuan.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub daily_limit: Option<Input<Yuan>>,
    /// Limit for one payment, in yuan.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub per_payment_limit: Option<Input<Yuan>>,
}

/// A request to freeze an account.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = FreezeAccount)]
pub struct FreezeAccountRequest<'a> {
    /// The payment password.
    #[serde(borrow)]
    #[schema(value_type = String, required = true, format = Password, pattern = "^[0-9]{6}$")]
    pub payment_password: Secret<'a>,
    /// Time at which the account is unfrozen automatically; never when not given.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until: Option<Input<Timestamp>>,
}

/// A request to unfreeze an account.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = UnfreezeAccount)]
pub struct UnfreezeAccountRequest<'a> {
    /// The payment password.
    #[serde(borrow)]
    #[schema(value_type = String, required = true, format = Password, pattern = "^[0-9]{6}$")]
    pub payment_password: Secret<'a>,
}

/// A request to make an account the default account.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = SetDefaultAccount)]
pub struct SetDefaultAccountRequest<'a> {
    /// The payment password.
    #[serde(borrow)]
    #[schema(value_type = String, required = true, format = Password, pattern = "^[0-9]{6}$")]
    pub payment_password: Secret<'a>,
}

/// A request to move a wallet to the UPP.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = MigrateWallet)]
pub struct MigrateWalletRequest<'a> {
    /// The payment password.
    #[serde(borrow)]
    #[schema(value_type = String, required = true, format = Password, pattern = "^[0-9]{6}$")]
    pub payment_password: Secret<'a>,
}

/// A request to withdraw money from a wallet (提现).
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = Withdraw)]
pub struct WithdrawRequest<'a> {
    /// Amount in yuan.
    #[schema(required = true)]
    pub amount: Input<Yuan>,
    /// The payment password.
    #[schema(value_type = String, required = true, format = Password, pattern = "^[0-9]{6}$")]
    #[serde(borrow)]
    pub payment_password: Secret<'a>,
    /// The six-digit code that was sent to the number when an earlier request got `sms_code_needed`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = Password, pattern = "^([0-9][ -]?){6}$")]
    pub sms_code: Option<Secret<'a>>,
}

/// A request to close an account.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = CloseAccount)]
pub struct CloseAccountRequest<'a> {
    /// The payment password.
    #[serde(borrow)]
    #[schema(value_type = String, required = true, format = Password, pattern = "^[0-9]{6}$")]
    pub payment_password: Secret<'a>,
    /// Pays out in cash the part of the balance that was paid in as cash. The caller must be a cash agent.
    #[serde(default)]
    pub pay_out: bool,
}

/// A card-binding request (绑卡申请).
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = RequestBinding)]
pub struct BindCardRequest<'a> {
    /// The subscriber's number.
    pub msisdn: Input<PhoneNumber>,
    /// The bank's institution code: 8 to 11 digits.
    #[serde(borrow)]
    #[schema(value_type = String, example = "01020000")]
    pub bank: Str<'a>,
    /// Card number: 13 to 19 digits, including the check digit.
    #[serde(borrow)]
    #[schema(value_type = String, required = true, format = Password, pattern = "^([0-9][ -]?){13,19}$", example = "4111111111111111")]
    pub card_number: Secret<'a>,
}

/// An account.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = Account)]
pub struct AccountResponse {
    /// Unique id, which contains the home province.
    pub account_id: AccountId,
    /// The owner's number.
    pub msisdn: PhoneNumber,
    /// Kind of account.
    pub kind: AccountKind,
    /// Status of an account.
    pub status: AccountStatus,
    /// Time at which the account is unfrozen automatically, if set.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub frozen_until: Option<Timestamp>,
    /// The subscriber's home province.
    pub home_province: ProvinceId,
    /// Available balance in yuan. Present only for a virtual account. If the UPP keeps the account, it is present
    /// only in the response to a read, and only if the UPP has responded.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub balance: Option<Yuan>,
    /// Amount on hold for payments that are not captured yet, in yuan. Present only for a virtual account whose money this platform holds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub held: Option<Yuan>,
    /// Money that has not reached the UPP yet, in yuan. Present only when reading a virtual account that the UPP keeps.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub in_transit: Option<Yuan>,
    /// Daily spending limit, in yuan: the lowest of the subscriber's own, the tier's and the automatic limit.
    pub daily_limit: Yuan,
    /// Limit for one payment, in yuan: the lower of the subscriber's own and the tier's.
    pub per_payment_limit: Yuan,
    /// The daily limit that the subscriber has set, in yuan. Present only if a lower one applies.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub own_daily_limit: Option<Yuan>,
    /// The limit for one payment that the subscriber has set, in yuan. Present only if a lower one applies.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub own_per_payment_limit: Option<Yuan>,
    /// Part of the daily limit used today (China time), in yuan.
    pub used_today: Yuan,
    /// Orders and transfers that use the account and are not final.
    pub open_orders: u32,
    /// When the account was opened.
    pub opened_at: Timestamp,
    /// Amount paid out in cash when it was closed, in yuan.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub paid_out: Option<Yuan>,
    /// The newest withdrawal from a wallet.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub withdrawal: Option<WithdrawalInfo>,
    /// Position in the home province's log at which this was read.
    pub log_index: u64,
}

/// The payment of a wallet's balance to the subscriber's bank card or phone bill (提现).
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = Withdrawal)]
pub struct WithdrawalInfo {
    /// Id of the withdrawal, as in its charging record.
    pub withdrawal_id: WithdrawalId,
    /// Amount in yuan.
    pub amount: Yuan,
    /// Kind of the account that is credited.
    pub kind: AccountKind,
    /// `paying`; `paid`; `in_doubt` until reconciliation decides; or `returned` to the wallet.
    pub status: WithdrawalStatus,
}

impl AccountResponse {
    /// Returns the amount on hold for payments in flight, unless it is zero.
    #[must_use]
    pub fn held(&self) -> Option<Yuan> {
        self.held.filter(|held| *held != Yuan::ZERO)
    }

    /// Returns `true` if this platform holds available money in the account.
    #[must_use]
    pub fn has_balance(&self) -> bool {
        self.balance.is_some_and(|balance| balance > Yuan::ZERO)
    }

    /// Returns the daily limit that the subscriber has set, in yuan. A form that changes the limits starts from it.
    #[must_use]
    pub fn chosen_daily_limit(&self) -> Yuan {
        self.own_daily_limit.unwrap_or(self.daily_limit)
    }

    /// Returns the remaining daily limit, in yuan.
    #[must_use]
    pub fn left_today(&self) -> Yuan {
        Yuan(self.daily_limit.0 - self.used_today.0).max(Yuan::ZERO)
    }
}

/// A subscriber.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = Subscriber)]
pub struct SubscriberResponse {
    /// Phone number.
    pub msisdn: PhoneNumber,
    /// Operator that serves the number now.
    pub operator: Operator,
    /// The home province.
    pub home_province: ProvinceId,
    /// Customer code, unique nationwide.
    #[schema(example = "4400000000013")]
    pub customer_code: String,
    /// Real-name tier.
    pub tier: Tier,
    /// Language of SMS.
    pub language: Language,
    /// The newest account of each kind.
    pub accounts: Vec<AccountResponse>,
    /// Kind of the default account, which pays if a purchase names no account.
    pub default_kind: AccountKind,
    /// Position in the home province's log at which this was read.
    pub log_index: u64,
}

/// A page of a statement.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = Statement)]
pub struct StatementResponse {
    /// Id of the account.
    pub account_id: AccountId,
    /// The newest entries of the period that are not on a page before, the newest last.
    pub entries: Vec<StatementEntry>,
    /// Cursor of the page with older entries; absent if there are none.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "82031")]
    pub next_cursor: Option<String>,
    /// Position in the home province's log at which this was read.
    pub log_index: u64,
    /// `true` if older entries cannot be shown because a journal record is lost; otherwise absent.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub incomplete: bool,
}

/// An account's statement for a calendar month (月账单).
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = AccountMonth)]
pub struct AccountMonthResponse {
    /// Id of the account.
    pub account_id: AccountId,
    /// The month, in China time.
    pub month: Month,
    /// `true` if the month has not ended, so that entries may follow.
    pub provisional: bool,
    /// `true` if the oldest entries are missing from the list and the totals, because a journal record is lost or the
    /// account has too many records since the month's start. The paged statement has no such limit.
    pub incomplete: bool,
    /// Available balance at the start of the month, in yuan. Absent if it is unknown, or another system holds the money.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub opening_balance: Option<Yuan>,
    /// Available balance at the end of the month or, if provisional, now. Absent like `opening_balance`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub closing_balance: Option<Yuan>,
    /// Sum of all debits, in yuan.
    pub debits: Yuan,
    /// Sum of all credits, in yuan.
    pub credits: Yuan,
    /// Totals of each kind of entry that occurs.
    pub totals: Vec<AccountMonthTotal>,
    /// The entries, the newest last; at most the newest 1000.
    pub entries: Vec<StatementEntry>,
    /// Number of older entries that are in the totals but not listed.
    pub entries_omitted: u32,
    /// Position in the home province's log at which this was read.
    pub log_index: u64,
}

/// The totals of one kind of entry in a month.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
pub struct AccountMonthTotal {
    /// The kind, as in a statement entry.
    pub kind: StatementKind,
    /// Number of entries.
    pub count: u32,
    /// Sum of the debits, in yuan.
    pub debits: Yuan,
    /// Sum of the credits, in yuan.
    pub credits: Yuan,
}

/// One line of a statement.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = StatementEntry)]
pub struct StatementEntry {
    /// Time of the entry.
    pub at: Timestamp,
    /// Kind of entry in an account statement.
    pub kind: StatementKind,
    /// Change of the balance, in yuan; negative for a debit.
    pub amount: Yuan,
    /// The balance after it, in yuan. It has no meaning if a bank, the ISMP or the UPP held the money.
    pub balance: Yuan,
    /// The order, top-up or transfer it belongs to.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "O20260101120000000-44-00001")]
    pub reference: Option<String>,
    /// The refund, when it is one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub refund_id: Option<RefundId>,
    /// Phone number of the counterparty, if it is a subscriber.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub counterparty: Option<PhoneNumber>,
    /// The SP, when there is one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sp_id: Option<SpId>,
    /// The other province, when there is one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub province: Option<ProvinceId>,
    /// The log entry that moved the money.
    pub log_index: u64,
}

impl StatementEntry {
    /// Returns the id of the entry's order, if it has one.
    #[must_use]
    pub fn order(&self) -> Option<&str> {
        self.reference.as_deref().filter(|reference| reference.starts_with('O'))
    }
}

/// A transfer.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = Transfer)]
pub struct TransferResponse {
    /// Id of the transfer, which contains the payer's home province.
    pub transfer_id: TransferId,
    /// Status of a transfer.
    pub status: TransferStatus,
    /// The payer's number.
    pub payer_msisdn: PhoneNumber,
    /// Id of the payer's account.
    pub payer_account_id: AccountId,
    /// The payee's number.
    pub payee_msisdn: PhoneNumber,
    /// The payee's home province.
    pub payee_home: ProvinceId,
    /// Amount in yuan.
    pub amount: Yuan,
    /// Error code, if the money was returned to the payer.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "payee_not_found")]
    pub returned_because: Option<String>,
    /// When the payer was debited.
    pub at: Timestamp,
    /// When it reached a final status; absent before.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub final_at: Option<Timestamp>,
    /// The version of the payer's home province's policy that decided the transfer; absent while it awaits its SMS code.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub policy_version: Option<u32>,
    /// Position in the payer's home province's log at which this was read.
    pub log_index: u64,
}

/// A top-up by recharge card or bank card.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = CardTopUp)]
pub struct CardTopUpResponse {
    /// Unique id, which contains the home province.
    pub top_up_id: TopUpId,
    /// Source of a top-up.
    pub method: TopUpMethod,
    /// `checking` or `using` (recharge card), `pending` or `capturing` (bank card); finally `credited` or `refused`.
    pub status: TopUpStatus,
    /// The account to credit.
    pub account_id: AccountId,
    /// Id of the bank account that is debited; of a bank card only.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub bank_account_id: Option<AccountId>,
    /// Number of the account's owner. Absent in the response that accepts the top-up.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub msisdn: Option<PhoneNumber>,
    /// Amount in yuan; the card's value once that is known.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub amount: Option<Yuan>,
    /// The balance after it, in yuan, once it is credited.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub balance: Option<Yuan>,
    /// Error code, if the top-up was refused.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "recharge_card_used")]
    pub refused_because: Option<String>,
    /// Time of the request.
    pub at: Timestamp,
    /// When it reached a final status; absent before.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub final_at: Option<Timestamp>,
    /// Calls to the recharge platform or the bank; in responses to GET.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub calls: Vec<RailCallInfo>,
    /// Position in the home province's log at which this was read.
    pub log_index: u64,
}

/// Status of a request to bind a bank card.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = BindingRequest)]
pub struct BindingRequestResponse {
    /// Unique id, which contains the home province.
    pub binding_request_id: BindingRequestId,
    /// Status of a subscriber's request to bind a card.
    pub status: BindingRequestStatus,
    /// The subscriber's number.
    pub msisdn: PhoneNumber,
    /// The bank's institution code.
    #[schema(example = "01020000")]
    pub bank: String,
    /// The card's last four digits.
    #[schema(example = "1234")]
    pub card_last_four: String,
    /// Id of the binding, once the bank has bound the card. The subscriber confirms it with the code sent by SMS.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub binding_id: Option<BindingId>,
    /// The bank's reason.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub refused_because: Option<BindingRequestRefusal>,
    /// Time at which the request expires if the bank has not responded.
    pub until: Timestamp,
    /// Position in the home province's log at which this was read.
    pub log_index: u64,
}

/// Home province and operator of a number.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = NumberLookup)]
pub struct NumberLookupResponse {
    /// Phone number.
    pub msisdn: PhoneNumber,
    /// Home province of the number.
    pub home_province: ProvinceId,
    /// Operator that serves the number now.
    pub operator: Operator,
    /// The plan's epoch.
    pub epoch: u64,
}

/// A subscriber's credentials.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = BeginSession)]
pub struct SessionRequest<'a> {
    /// The subscriber's phone number.
    pub msisdn: Input<PhoneNumber>,
    /// The payment password: six digits.
    #[serde(borrow)]
    #[schema(value_type = String, format = Password, pattern = "^[0-9]{6}$", example = "482913")]
    pub payment_password: Secret<'a>,
}

/// A request to bind a card.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = BindCard)]
pub struct BankBindRequest<'a> {
    /// The subscriber's number.
    pub msisdn: Input<PhoneNumber>,
    /// The bank's institution code: 8 to 11 digits.
    #[serde(borrow)]
    #[schema(value_type = String, example = "01020000")]
    pub bank: Str<'a>,
    /// The token that the bank issued for the card, never the card number: 13 to 19 digits.
    #[serde(borrow)]
    #[schema(value_type = String, example = "6200000000000000001")]
    pub card_token: Str<'a>,
    /// The last four digits of the card, for display to the subscriber.
    #[serde(borrow)]
    #[schema(value_type = String, example = "1234")]
    pub card_last_four: Str<'a>,
    /// How the bank debits a bound card.
    pub mode: Input<BindingMode>,
    /// True if the bank has verified that the phone number belongs to the card holder.
    pub holder_checked: bool,
    /// The subscriber's binding request that this responds to, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub binding_request_id: Option<Input<BindingRequestId>>,
}

/// A subscriber's confirmation of a card binding.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = ConfirmBinding)]
pub struct ConfirmBindingRequest<'a> {
    /// The subscriber's number.
    pub msisdn: Input<PhoneNumber>,
    /// The six-digit code from the SMS.
    #[serde(borrow)]
    #[schema(value_type = String, required = true, pattern = "^([0-9][ -]?){6}$", example = "042042")]
    pub code: Secret<'a>,
    /// Six digits: the subscriber's payment password, or a new one if there is none yet.
    #[serde(borrow)]
    #[schema(value_type = String, required = true, format = Password, pattern = "^[0-9]{6}$")]
    pub payment_password: Secret<'a>,
    /// The daily spending limit, in yuan. Defaults to the policy's maximum.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub daily_limit: Option<Input<Yuan>>,
    /// The limit per payment, in yuan. Defaults to the policy's maximum.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub per_payment_limit: Option<Input<Yuan>>,
}

/// The new card.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = ChangeCard)]
pub struct ChangeCardRequest<'a> {
    /// The bank's institution code: 8 to 11 digits.
    #[serde(borrow)]
    #[schema(value_type = String, example = "01020000")]
    pub bank: Str<'a>,
    /// The token that the bank issued for the card, never the card number: 13 to 19 digits.
    #[serde(borrow)]
    #[schema(value_type = String, example = "6200000000000000002")]
    pub card_token: Str<'a>,
    /// The last four digits of the card, for display to the subscriber.
    #[serde(borrow)]
    #[schema(value_type = String, example = "5678")]
    pub card_last_four: Str<'a>,
    /// How the bank debits a bound card.
    pub mode: Input<BindingMode>,
}
