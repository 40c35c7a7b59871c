//! Charging records (话单, CDR; accounting 1): one for each event that charges or pays a subscriber, written in the subscriber's
//! home province by the command that moves the money. Where a file ends is decided in the log, so every replica renders the
//! same files.

pub mod files;
pub mod receipt;
pub mod render;
pub(crate) mod write;

use serde::{Deserialize, Serialize};

use crate::accounting::words::words;
use crate::accounts::AccountKind;
use crate::base::ids::{
    AnyId, AwardId, CallId, DifferenceId, Msisdn, OrderId, PaymentId, ProductId, ProvinceId, RailName, SpId,
};
use crate::base::money::Money;
use crate::base::table::Table;
use crate::base::time::{BusinessDay, LogTime};
use crate::number_plan::visibility::Scope;
use crate::orders::Channel;
use crate::products::Application;
use crate::rails::funding::Billing;

/// Most bytes of one record in a file, with its line feed.
pub const RECORD_BYTES_MAX: usize = 512;
/// The layout version of files that end now.
pub const LAYOUT: u16 = 1;

words! {
    /// The event of a charging record; its word is the type's two digits (accounting 1.1).
    CdrKind {
        /// 扣费: money was taken for a purchase.
        Charge "10",
        /// 冲正: it is back as if it had never been, whole or the part that was not charged.
        Reversal "20",
        /// 转帐退回: the payee's side refused a transfer.
        TransferReturned "21",
        /// 退款: a refund is back with the subscriber.
        Refund "30",
        /// 派奖: the winner's account has a prize.
        Prize "40",
        /// 转出: a transfer was debited.
        TransferOut "50",
        /// 转入: a transfer was credited.
        TransferIn "51",
        /// 充值: stored value was topped up.
        TopUp "60",
        /// 销户退款: the balance of a closed account was paid out.
        PayOut "70",
        /// 免费: an order of price 0 was delivered.
        Free "80",
        /// 调账: an adjustment took money.
        CorrectionTaken "90",
        /// 调账: an adjustment gave money.
        CorrectionGiven "91",
    }
}

impl CdrKind {
    /// True when the subscriber has less money afterwards.
    #[must_use]
    pub const fn takes(self) -> bool {
        matches!(self, Self::Charge | Self::TransferOut | Self::PayOut | Self::CorrectionTaken)
    }
}

/// Where the money of a record comes from or goes to.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Source {
    /// Stored value that is kept here.
    Wallet,
    /// Cash at an agent.
    Agent,
    /// The system behind a rail.
    Rail(RailName),
}

impl Source {
    /// Its word in a file.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Wallet => "wallet",
            Self::Agent => "agent",
            Self::Rail(rail) => rail.name(),
        }
    }
}

/// What a payment buys, and how it was ordered.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Goods {
    /// The seller.
    pub sp: SpId,
    /// The product.
    pub product: ProductId,
    /// Number of pieces.
    pub quantity: u32,
    /// The application that the product is sold under.
    pub application: Application,
    /// Sales channel.
    pub channel: Channel,
    /// Scope of the sale.
    pub scope: Scope,
    /// Province that the buyer was in.
    pub location: ProvinceId,
}

/// A charging record (accounting 1.2). Its time and day are those of its journal record.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cdr {
    /// From 1 on without a gap, for the province.
    pub number: u64,
    /// The event.
    pub kind: CdrKind,
    /// Log time at which the order, transfer or top-up was taken.
    pub asked_at: LogTime,
    /// The subscriber whose money moved.
    pub msisdn: Msisdn,
    /// The other subscriber of a transfer.
    pub other: Option<Msisdn>,
    /// Kind of the subscriber's account.
    pub account: AccountKind,
    /// The other side of the movement.
    pub source: Source,
    /// In fen; never negative.
    pub amount: Money,
    /// Tax withheld from a prize, in fen.
    pub tax: Money,
    /// The order.
    pub order: Option<OrderId>,
    /// The payment; it stands in exactly one record of type 10.
    pub payment: Option<PaymentId>,
    /// The reversal, refund, transfer, top-up, prize or adjustment.
    pub event: Option<AnyId>,
    /// `None` when nothing was bought, or the serving province did not say what.
    pub goods: Option<Goods>,
    /// True for an order of the UPP.
    pub of_upp: bool,
    /// The province that took the order or the request.
    pub serving: ProvinceId,
    /// Billing mode of a phone bill.
    pub billing: Option<Billing>,
    /// The call that moved the money.
    pub call: Option<CallId>,
    /// What the ISMP or the bank calls it; may be empty.
    pub reference: String,
    /// The UPP's order number, or the bank's of a pushed top-up; may be empty.
    pub outside: String,
    /// Why it was reversed, returned or corrected; the agent of cash; may be empty.
    pub reason: String,
}

impl Cdr {
    /// Change of the ledger's `wallets` by this record, in fen (accounting 1.2).
    #[must_use]
    pub fn wallet_change(&self) -> Money {
        match self {
            Self { account: AccountKind::StoredValue, source, .. } if *source != Source::Rail(RailName::Upp) => {
                if self.kind.takes() { -self.amount } else { self.amount }
            }
            _ => Money::ZERO,
        }
    }
}

words! {
    /// Why a file ended; its word is the number of 3GPP TS 32.297.
    EndReason {
        /// The day was cut.
        DayCut "0",
        /// It has its size.
        Size "1",
        /// It was open for too long.
        Age "2",
        /// It has its number of records.
        Records "3",
        /// Somebody asked for it.
        ByHand "4",
        /// Another layout came into force.
        Layout "5",
    }
}

/// A closed file: all that its header says (accounting 1.3).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct CdrFile {
    /// From 1 on without a gap, never reset.
    pub number: u64,
    /// The province that writes it.
    pub province: ProvinceId,
    /// The day of all its records.
    pub day: BusinessDay,
    /// Number of its first record; of the next record when it is empty.
    pub first: u64,
    /// Number of its records.
    pub records: u64,
    /// The header's closing reason, numbered as in 3GPP TS 32.297.
    pub reason: EndReason,
    /// Log times of its first and last record; `None` when it is empty.
    pub times: Option<(LogTime, LogTime)>,
    /// The version of the renderer.
    pub layout: u16,
}

impl CdrFile {
    /// Number of its last record; one less than `first` when it is empty.
    #[must_use]
    pub const fn last(&self) -> u64 {
        self.first + self.records - 1
    }

    /// Its name, which sorts by number: `CDR-44-20261123-0000000057.txt`.
    #[must_use]
    pub fn name(&self) -> String {
        format!("CDR-{}-{}-{:010}.txt", self.province, self.day.to_string().replace('-', ""), self.number)
    }
}

/// Digest and size of a rendered file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rendered {
    /// SHA-256 of all its bytes.
    pub sha256: [u8; 32],
    /// Its length in bytes.
    pub bytes: u64,
}

/// Billing's answer to a file (回执): records accepted and rejected.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Receipt {
    /// Records accepted.
    pub accepted: u64,
    /// Numbers of the rejected records, ascending, each with its difference.
    pub rejected: Vec<(u64, DifferenceId)>,
    /// Log time at which it was recorded.
    pub at: LogTime,
    pub(crate) digest: u128,
}

/// A file's row; kept for 400 days. The journal has the file for longer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CdrFileRow {
    /// Its header.
    pub file: CdrFile,
    /// Log time at which it ended.
    pub closed_at: LogTime,
    /// `None` until the leader has rendered it.
    pub rendered: Option<Rendered>,
    /// `None` until billing has answered.
    pub receipt: Option<Receipt>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct CdrRows {
    /// Number of the last record.
    pub(crate) last: u64,
    /// What stored value holds by all records and its opening balance, in fen.
    pub(crate) wallets: i128,
    /// Number of the last record that is in a closed file.
    pub(crate) filed: u64,
    /// Log times of the first and last record of the open file.
    pub(crate) open: Option<(LogTime, LogTime)>,
    /// Number of the last file, and when it ended.
    pub(crate) last_file: (u64, LogTime),
    /// Number of the last file that billing's collector has acknowledged by HTTP.
    pub(crate) pushed: u64,
    pub(crate) files: Table<u64, CdrFileRow, 32>,
    /// What other provinces' payments buy; kept as long as the payment.
    pub(crate) goods: Table<PaymentId, Goods, 64>,
    /// Tax on other provinces' prizes, in fen.
    pub(crate) taxes: Table<AwardId, Money, 64>,
}
