//! Double-entry ledger in integer fen. Debits equal credits after every command, and postings are never
//! modified.

pub(crate) mod books;

use serde::{Deserialize, Serialize};

use crate::base::bank_name::BankName;
use crate::base::ids::{AccountId, PayerId, ProvinceId, RailName, SpId};

/// A ledger account. Debit balances are positive, credit balances negative.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum LedgerAccount {
    /// Payable to a subscriber: stored value; its balance is the account's `available + held`.
    Wallet(AccountId),
    /// Payable to an SP.
    SpPayable(SpId),
    /// Payable to another province for purchases our subscribers made there, or transfers to it.
    DueTo(ProvinceId),
    /// Receivable from another province.
    DueFrom(ProvinceId),
    /// 省际清算款: netted positions with another province, until they are paid.
    ProvinceClearing(ProvinceId),
    /// Cash received or paid out by agents.
    AgentCash,
    /// Held at a rail and not captured yet.
    RailHeld(RailName),
    /// Receivable from a rail's external system for amounts debited from subscribers.
    RailClearing(RailName),
    /// Being returned to subscribers through a rail, and not acknowledged yet.
    RailReturning(RailName),
    /// Suspense (挂账): unattributed money, pending reconciliation.
    Suspense,
    /// An SP's deposit for prizes.
    PrizePool(SpId),
    /// The primary custody account (备付金存管账户).
    SettlementAccount,
    /// Debited from prize pools and not yet credited by the winner's home province.
    AwardsPending,
    /// Payable to winners who have no account that can accept the prize yet.
    AwardsWaiting,
    /// Tax withheld from prizes.
    TaxPayable,
    /// Payable to the UPP for its orders that our subscribers paid.
    DueToUpp,
    /// 手续费收入: fees that SPs have paid.
    FeeIncome,
    /// 通道成本: fees that rails, the UPP and agents have charged.
    ChannelFees,
    /// 风险准备金: an SP's money that is withheld to cover refunds.
    SpReserve(SpId),
    /// 在途出款: payouts that are approved and not paid yet.
    PayoutsInFlight,
    /// 核销损益: differences that were written off.
    WrittenOff,
    /// Receivable from an additional bank for amounts debited from subscribers.
    BankClearing(BankName),
    /// An additional custody account.
    CustodyAccount(BankName),
    /// 在途资金: movements of custody money that are recorded, but not on a statement yet.
    CashInTransit,
    /// 银行手续费: charges of the custody bank.
    BankCharges,
    /// 利息收入: interest on custody accounts.
    InterestIncome,
    /// 销项税额: VAT on fee income.
    OutputVat,
    /// 进项税额: deductible VAT on channel fees and bank charges.
    InputVat,
    /// 自有资金: the company's own money. A debit balance was withdrawn from custody, a credit balance paid in.
    OwnFunds,
    /// 未分配利润: the result of past years. Only manual entries and the year-end closing post to it.
    RetainedEarnings,
    /// 待退误入款: stray receipts that are owed to their senders.
    ReceiptsReturning,
    /// 应收集团代付款: phone bills that a payer account has covered on credit.
    CorporateReceivable(PayerId),
    /// 集团预存款: the prepaid money of a payer account.
    CorporatePrepaid(PayerId),
    /// 预存优惠: the unspent bonuses of a payer account. They are never paid out, so they are not client money.
    CorporateBonus(PayerId),
    /// 预存优惠支出: bonuses granted, less those that have lapsed.
    BonusExpense,
    /// 待付认领款: claimed balances that are owed to their owners.
    ClaimsPayable,
    /// 迁移待收款: imported balances whose money the old system has not paid into custody yet.
    Migration,
}

impl LedgerAccount {
    /// Returns the receivable for amounts debited on `rail`. The two rails of an additional bank share one.
    #[must_use]
    pub const fn clearing(rail: RailName) -> Self {
        match rail.bank_name() {
            Some(bank) => Self::BankClearing(bank),
            None => Self::RailClearing(rail),
        }
    }
}

impl std::fmt::Display for LedgerAccount {
    /// Formats the name used in the trial balance; all wallets are `wallets`.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Wallet(_) => f.write_str("wallets"),
            Self::SpPayable(sp) => write!(f, "sp_payable:{sp}"),
            Self::DueTo(province) => write!(f, "due_to:{province}"),
            Self::DueFrom(province) => write!(f, "due_from:{province}"),
            Self::ProvinceClearing(province) => write!(f, "province_clearing:{province}"),
            Self::AgentCash => f.write_str("agent_cash"),
            Self::RailHeld(rail) => write!(f, "rail_held:{rail}"),
            Self::RailClearing(rail) => write!(f, "rail_clearing:{rail}"),
            Self::RailReturning(rail) => write!(f, "rail_returning:{rail}"),
            Self::Suspense => f.write_str("suspense"),
            Self::PrizePool(sp) => write!(f, "prize_pool:{sp}"),
            Self::SettlementAccount => f.write_str("settlement_account"),
            Self::AwardsPending => f.write_str("awards_pending"),
            Self::AwardsWaiting => f.write_str("awards_waiting"),
            Self::TaxPayable => f.write_str("tax_payable"),
            Self::DueToUpp => f.write_str("due_to:upp"),
            Self::FeeIncome => f.write_str("fee_income"),
            Self::ChannelFees => f.write_str("channel_fees"),
            Self::SpReserve(sp) => write!(f, "sp_reserve:{sp}"),
            Self::PayoutsInFlight => f.write_str("payouts_in_flight"),
            Self::WrittenOff => f.write_str("written_off"),
            Self::BankClearing(bank) => write!(f, "bank_clearing:{bank}"),
            Self::CustodyAccount(bank) => write!(f, "settlement_account:{bank}"),
            Self::CashInTransit => f.write_str("cash_in_transit"),
            Self::BankCharges => f.write_str("bank_charges"),
            Self::InterestIncome => f.write_str("interest_income"),
            Self::OutputVat => f.write_str("output_vat"),
            Self::InputVat => f.write_str("input_vat"),
            Self::OwnFunds => f.write_str("own_funds"),
            Self::RetainedEarnings => f.write_str("retained_earnings"),
            Self::ReceiptsReturning => f.write_str("receipts_returning"),
            Self::CorporateReceivable(payer) => write!(f, "corporate_receivable:{payer}"),
            Self::CorporatePrepaid(payer) => write!(f, "corporate_prepaid:{payer}"),
            Self::CorporateBonus(payer) => write!(f, "corporate_bonus:{payer}"),
            Self::BonusExpense => f.write_str("bonus_expense"),
            Self::ClaimsPayable => f.write_str("claims_payable"),
            Self::Migration => f.write_str("migration"),
        }
    }
}

impl LedgerAccount {
    /// The company's own accounts, which have no subledger. A manual journal entry preserves the sum of their balances.
    pub const OWN: &[Self] = &[
        Self::FeeIncome,
        Self::ChannelFees,
        Self::WrittenOff,
        Self::BankCharges,
        Self::InterestIncome,
        Self::OutputVat,
        Self::InputVat,
        Self::OwnFunds,
        Self::RetainedEarnings,
        Self::BonusExpense,
    ];
}

/// One row of the trial balance.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TrialBalanceLine {
    /// The account's name, as [`LedgerAccount`] displays it: `wallets`, `sp_payable:S…`, `due_to:51` and so on.
    pub name: String,
    /// Cumulative debit turnover, in fen.
    pub debit: i128,
    /// Cumulative credit turnover, in fen.
    pub credit: i128,
}

/// The trial balance of a province at one log index.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TrialBalance {
    /// One row per ledger account; all subscriber wallets share one row.
    pub lines: Vec<TrialBalanceLine>,
    /// Sum of debits in fen.
    pub debits: i128,
    /// Sum of credits in fen.
    pub credits: i128,
    /// Index of the last log entry included.
    pub index: u64,
    /// The state's running digest after that entry.
    pub digest: u128,
}
