//! Hits of the suspicious patterns, and the sentences that describe them.

use serde::{Deserialize, Serialize};

use crate::base::ids::{AnyId, Msisdn, RecordPosition, SpId};
use crate::base::money::Money;
use crate::base::named_enum::named_enum;
use crate::base::time::LogTime;
use crate::compliance::persons::PersonKey;
use crate::support::notes::SystemNote;

/// Maximum number of transactions in the evidence of a hit.
pub const EVIDENCE_MAX: usize = 30;

/// A party that a risk case can be about.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum RiskSubject {
    /// A number without a verified person.
    Number(Msisdn),
    /// A person with all their numbers.
    Person(PersonKey),
    /// An SP, of any province.
    Sp(SpId),
}

named_enum! {
    /// A rule that opens risk cases.
    Pattern {
        /// Several debits to one payee, each just within a limit (化整为零).
        Structuring "structuring",
        /// Money from several payers that leaves the wallet at once (快进快出).
        PassThrough "pass_through",
        /// Transfers from many payers to one wallet (分散转入).
        ManyToOne "many_to_one",
        /// A merchant with many refunds.
        MerchantRefunds "merchant_refunds",
        /// A merchant whose sales of one day are far above its average.
        MerchantSpike "merchant_spike",
        /// Many equal orders at one merchant by very few buyers (虚假交易).
        FakeTrade "fake_trade",
        /// A transaction matched a blocklist entry that only alerts.
        BlocklistAlert "blocklist_alert",
    }
}

impl Pattern {
    /// The patterns that the journal is searched for, in declaration order.
    pub const SEARCHED: [Self; 6] = {
        use Pattern::*;
        [Structuring, PassThrough, ManyToOne, MerchantRefunds, MerchantSpike, FakeTrade]
    };
}

named_enum! {
    /// The kind of a transaction.
    TransactionKind {
        /// A subscriber paid for an order.
        Purchase "purchase",
        /// A subscriber sent a transfer.
        TransferOut "transfer_out",
        /// A subscriber received a transfer.
        TransferIn "transfer_in",
        /// The balance of a closed wallet was paid out.
        PayOut "pay_out",
        /// An SP delivered an order.
        Sale "sale",
        /// An order of an SP was refunded, in full or in part.
        Refund "refund",
    }
}

/// A movement of money, as the evidence of a case shows it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Transaction {
    /// Log time of the movement.
    pub at: LogTime,
    /// The kind.
    pub kind: TransactionKind,
    /// The order, payment or transfer; `None` for a payout in cash.
    pub id: Option<AnyId>,
    /// The amount, in fen.
    pub amount: Money,
    /// The subscriber whose money moved; `None` for a sale or a refund.
    pub msisdn: Option<Msisdn>,
    /// The other subscriber of a transfer.
    pub other: Option<Msisdn>,
    /// The seller, if it is known.
    pub sp: Option<SpId>,
}

/// The figures of a hit. Amounts are in fen.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum RiskFinding {
    /// A hit of [`Pattern::Structuring`].
    Structuring {
        /// Number of debits.
        debits: u32,
        /// Their sum.
        total: Money,
        /// The time from the first to the last, in minutes, rounded up.
        minutes: u32,
    },
    /// A hit of [`Pattern::PassThrough`].
    PassThrough {
        /// Number of payers.
        payers: u32,
        /// The amount received.
        received: Money,
        /// The amount sent, spent or paid out.
        spent: Money,
        /// The time from the first transfer to the last transaction, in minutes, rounded up.
        minutes: u32,
    },
    /// A hit of [`Pattern::ManyToOne`].
    ManyToOne {
        /// Number of payers.
        payers: u32,
        /// The amount received.
        received: Money,
        /// The time from the first transfer to the last, in minutes, rounded up.
        minutes: u32,
    },
    /// A hit of [`Pattern::MerchantRefunds`].
    MerchantRefunds {
        /// Number of refunds.
        refunds: u32,
        /// Number of orders.
        orders: u32,
        /// Number of days.
        days: u8,
    },
    /// A hit of [`Pattern::MerchantSpike`].
    MerchantSpike {
        /// The sales of the day so far.
        sales: Money,
        /// The daily average.
        average: Money,
        /// Number of days in the average.
        days: u32,
    },
    /// A hit of [`Pattern::FakeTrade`].
    FakeTrade {
        /// Number of orders.
        orders: u32,
        /// The amount of each.
        amount: Money,
        /// Number of buyers.
        buyers: u32,
        /// The time from the first order to the last, in minutes, rounded up.
        minutes: u32,
    },
    /// A match of the blocklist entry with this number.
    BlocklistAlert(u64),
}

impl RiskFinding {
    /// Returns the pattern.
    #[must_use]
    pub const fn pattern(&self) -> Pattern {
        match self {
            Self::Structuring { .. } => Pattern::Structuring,
            Self::PassThrough { .. } => Pattern::PassThrough,
            Self::ManyToOne { .. } => Pattern::ManyToOne,
            Self::MerchantRefunds { .. } => Pattern::MerchantRefunds,
            Self::MerchantSpike { .. } => Pattern::MerchantSpike,
            Self::FakeTrade { .. } => Pattern::FakeTrade,
            Self::BlocklistAlert(_) => Pattern::BlocklistAlert,
        }
    }

    /// Returns the figure by which two findings of one pattern are compared.
    pub(super) fn size(&self) -> i64 {
        match *self {
            Self::Structuring { total: amount, .. }
            | Self::PassThrough { spent: amount, .. }
            | Self::ManyToOne { received: amount, .. }
            | Self::MerchantSpike { sales: amount, .. } => amount.as_fen(),
            Self::MerchantRefunds { refunds, .. } => i64::from(refunds),
            Self::FakeTrade { orders, amount, .. } => i64::from(orders).saturating_mul(amount.as_fen()),
            Self::BlocklistAlert(_) => 0,
        }
    }

    /// Returns one sentence that says what was seen. It has no personal data.
    #[must_use]
    pub fn sentence(&self) -> SystemNote {
        let (zh, en) = match *self {
            Self::Structuring { debits, total, minutes } => {
                let (zh, en) = period(minutes);
                (
                    format!("该客户在 {zh}内向同一收款方支付 {debits} 笔，共 {total} 元，每笔均接近限额。"),
                    format!(
                        "The customer paid {total} yuan to one payee in {debits} debits within {en}, each close to a limit."
                    ),
                )
            }
            Self::PassThrough { payers, received, spent, minutes } => {
                let (zh, en) = period(minutes);
                (
                    format!("该客户在 {zh}内收到 {payers} 名付款人转入的 {received} 元，并支出 {spent} 元。"),
                    format!(
                        "The customer received {received} yuan from {payers} payers and passed on {spent} yuan within {en}."
                    ),
                )
            }
            Self::ManyToOne { payers, received, minutes } => {
                let (zh, en) = period(minutes);
                (
                    format!("该客户在 {zh}内收到 {payers} 名付款人的转账，共 {received} 元。"),
                    format!("The customer received {received} yuan from {payers} payers within {en}."),
                )
            }
            Self::MerchantRefunds { refunds, orders, days } => (
                format!("该商户 {days} 天内发生退款 {refunds} 笔，同期订单 {orders} 笔。"),
                format!("The merchant had {refunds} refunds and {orders} orders within {days} days."),
            ),
            Self::MerchantSpike { sales, average, days } => (
                format!("该商户单日销售额达到 {sales} 元，而此前 {days} 天的日均销售额为 {average} 元。"),
                format!(
                    "The merchant's sales of one day reached {sales} yuan, against an average of {average} yuan over {days} days."
                ),
            ),
            Self::FakeTrade { orders, amount, buyers, minutes } => {
                let (zh, en) = period(minutes);
                let who = if buyers == 1 { "one buyer".to_owned() } else { format!("{buyers} buyers") };
                (
                    format!("该商户在 {zh}内有 {orders} 笔金额均为 {amount} 元的订单仅来自 {buyers} 名买家。"),
                    format!("The merchant had {orders} orders of {amount} yuan each from only {who} within {en}."),
                )
            }
            Self::BlocklistAlert(entry) => (
                format!("一笔交易命中了第 {entry} 号黑名单条目（仅预警）。"),
                format!("A transaction matched blocklist entry {entry}, which only alerts."),
            ),
        };
        SystemNote { zh, en }
    }
}

/// Returns a duration in Chinese and in English.
fn period(minutes: u32) -> (String, String) {
    match minutes {
        0 | 1 => ("1 分钟".to_owned(), "a minute".to_owned()),
        2..=120 => (format!("{minutes} 分钟"), format!("{minutes} minutes")),
        _ => (format!("{} 小时", minutes.div_ceil(60)), format!("{} hours", minutes.div_ceil(60))),
    }
}

/// The identity of a hit. The detector returns hits in ascending order of their keys.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct HitKey(LogTime, RecordPosition, Pattern);

/// An occurrence of a pattern.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hit {
    /// Log time of the transaction that completed the pattern.
    pub at: LogTime,
    /// The journal record of that transaction.
    pub position: RecordPosition,
    /// The start of the period that the figures cover.
    pub since: LogTime,
    /// The subject.
    pub subject: RiskSubject,
    /// The pattern and its figures.
    pub finding: RiskFinding,
    /// The latest [`EVIDENCE_MAX`] transactions, oldest first.
    pub evidence: Vec<Transaction>,
    /// Whether the pattern was complete before this transaction. Such a hit only updates a case, and is not counted.
    pub is_update: bool,
}

impl Hit {
    /// Returns the identity of the hit.
    #[must_use]
    pub const fn key(&self) -> HitKey {
        HitKey(self.at, self.position, self.finding.pattern())
    }
}
