//! Charging data records (话单, CDR; accounting 1): one per event that charges or pays a subscriber, written in the
//! home province by the command that moves the money. File boundaries are decided in the log, so every replica renders
//! identical files.

pub mod files;
pub mod receipt;
pub mod render;
pub(crate) mod write;

use serde::{Deserialize, Serialize};

use crate::accounts::AccountKind;
use crate::base::ids::{
    AnyId, AwardId, CallId, DifferenceId, Msisdn, OrderId, PaymentId, ProductId, ProvinceId, RailName, SpId,
};
use crate::base::money::Money;
use crate::base::named_enum::named_enum;
use crate::base::table::Table;
use crate::base::time::{BusinessDay, LogTime};
use crate::number_plan::visibility::Scope;
use crate::orders::Channel;
use crate::products::Application;
use crate::rails::funding::Billing;

/// Maximum size of one record in a file, in bytes, including the line feed.
pub const RECORD_BYTES_MAX: usize = 512;
/// The layout version of newly closed files.
pub const LAYOUT: u16 = 1;

named_enum! {
    /// The event type of a CDR. Its name is the two-digit type code (accounting 1.1).
    CdrKind {
        /// 扣费: a purchase was charged.
        Charge "10",
        /// 冲正: a charge was reversed, in full or for the unused part.
        Reversal "20",
        /// 转帐退回: the payee's side refused a transfer.
        TransferReturned "21",
        /// 退款: a refund reached the subscriber.
        Refund "30",
        /// 派奖: a prize was credited to the winner.
        Prize "40",
        /// 转出: a transfer was debited.
        TransferOut "50",
        /// 转入: a transfer was credited.
        TransferIn "51",
        /// 充值: stored value was topped up.
        TopUp "60",
        /// 销户退款: the balance of a closed account was paid out.
        PayOut "70",
        /// 免费: an order of price 0 was accepted.
        Free "80",
        /// 调账: an adjustment debited the subscriber.
        CorrectionDebit "90",
        /// 调账: an adjustment credited the subscriber.
        CorrectionCredit "91",
        /// 划出: a wallet's balance was swept to its account at the UPP.
        SweptToUpp "71",
        /// 划入: money came from the UPP, for a transfer or because it declined a sweep.
        SweptFromUpp "72",
        /// 期初余额: an import brought a wallet's balance from the old system.
        OpeningBalance "61",
    }
}

impl CdrKind {
    /// Returns `true` if the event debits the subscriber.
    #[must_use]
    pub const fn is_debit(self) -> bool {
        matches!(self, Self::Charge | Self::TransferOut | Self::PayOut | Self::CorrectionDebit | Self::SweptToUpp)
    }
}

/// The source or destination of a CDR's money.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Source {
    /// Stored value held by this platform.
    Wallet,
    /// Cash at an agent.
    Agent,
    /// The system behind a rail.
    Rail(RailName),
    /// The old system of an import.
    Migration,
}

impl Source {
    /// Returns the name used in CDR files.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Wallet => "wallet",
            Self::Agent => "agent",
            Self::Migration => "migration",
            Self::Rail(rail) => rail.name(),
        }
    }
}

/// The product and order details of a payment.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProductDetails {
    /// The seller.
    pub sp: SpId,
    /// The product.
    pub product: ProductId,
    /// Number of units.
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

/// A charging data record (accounting 1.2). Its time and day are those of its journal record.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cdr {
    /// Gapless sequence number within the province, from 1.
    pub number: u64,
    /// The event type.
    pub kind: CdrKind,
    /// Log time at which the order, transfer or top-up was accepted.
    pub requested_at: LogTime,
    /// The subscriber whose money moved.
    pub msisdn: Msisdn,
    /// The other subscriber of a transfer.
    pub other: Option<Msisdn>,
    /// Kind of the subscriber's account.
    pub account: AccountKind,
    /// The other side of the movement.
    pub source: Source,
    /// The amount, in fen; never negative.
    pub amount: Money,
    /// Tax withheld from a prize, in fen.
    pub tax: Money,
    /// The order.
    pub order: Option<OrderId>,
    /// The payment. Its id appears in exactly one record of type 10 or 80.
    pub payment: Option<PaymentId>,
    /// The reversal, refund, transfer, top-up, prize or adjustment.
    pub event: Option<AnyId>,
    /// Product details; `None` if nothing was bought or the serving province did not send them.
    pub product_details: Option<ProductDetails>,
    /// `true` for a UPP order.
    pub is_upp: bool,
    /// The province that accepted the order or request.
    pub serving: ProvinceId,
    /// Billing mode of a phone bill.
    pub billing: Option<Billing>,
    /// The call that moved the money.
    pub call: Option<CallId>,
    /// The ISMP's or the bank's reference; may be empty.
    pub reference: String,
    /// The UPP's order number, the bank's number for a pushed top-up, or an imported wallet's legacy id; may be empty.
    pub external_id: String,
    /// The reason for a reversal, return or correction, or the agent of a cash top-up; may be empty.
    pub reason: String,
}

impl Cdr {
    /// Returns this record's effect on the ledger account `wallets`, in fen (accounting 1.2).
    #[must_use]
    pub fn wallet_change(&self) -> Money {
        let is_sweep = matches!(self.kind, CdrKind::SweptToUpp | CdrKind::SweptFromUpp);
        match self {
            Self { account: AccountKind::StoredValue, source, .. }
                if is_sweep || *source != Source::Rail(RailName::Upp) =>
            {
                if self.kind.is_debit() {
                    -self.amount
                } else {
                    self.amount
                }
            }
            _ => Money::ZERO,
        }
    }
}

named_enum! {
    /// The reason a file was closed. Its name is the code from 3GPP TS 32.297.
    CloseReason {
        /// The day was cut.
        DayCut "0",
        /// The size limit was reached.
        Size "1",
        /// The age limit was reached.
        Age "2",
        /// The record limit was reached.
        Records "3",
        /// A staff user requested it.
        Manual "4",
        /// The layout version changed.
        Layout "5",
    }
}

/// The header fields of a closed CDR file (accounting 1.3).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct CdrFile {
    /// Sequence number from 1; never reset, and gapless except at a restore.
    pub number: u64,
    /// The province that writes the file.
    pub province: ProvinceId,
    /// The business day of all records in the file.
    pub day: BusinessDay,
    /// Number of the first record, or of the next record if the file is empty.
    pub first: u64,
    /// The record count.
    pub records: u64,
    /// The header's closing reason, numbered as in 3GPP TS 32.297.
    pub reason: CloseReason,
    /// Log times of the first and last record; `None` if the file is empty.
    pub times: Option<(LogTime, LogTime)>,
    /// The version of the renderer.
    pub layout: u16,
}

impl CdrFile {
    /// Returns the number of the last record; `first - 1` if the file is empty.
    #[must_use]
    pub const fn last(&self) -> u64 {
        self.first + self.records - 1
    }

    /// Returns the file name, which sorts by number: `CDR-44-20261123-0000000057.txt`.
    #[must_use]
    pub fn name(&self) -> String {
        format!("CDR-{}-{}-{:010}.txt", self.province, self.day.to_string().replace('-', ""), self.number)
    }
}

/// Digest and size of a rendered file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct RenderedDigest {
    /// SHA-256 of the whole file.
    pub sha256: [u8; 32],
    /// File size, in bytes.
    pub bytes: u64,
}

/// Billing's receipt for a file (回执).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Receipt {
    /// Number of records accepted.
    pub accepted: u64,
    /// Numbers of the rejected records, ascending, each with its difference.
    pub rejected: Vec<(u64, DifferenceId)>,
    /// Log time at which the receipt was recorded.
    pub at: LogTime,
    pub(crate) digest: u128,
}

/// The table row of a CDR file. It is retained for 400 days; the journal keeps the file longer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CdrFileRow {
    /// The header fields.
    pub file: CdrFile,
    /// Log time at which the file was closed.
    pub closed_at: LogTime,
    /// Digest and size; `None` until a replica has rendered the file.
    pub rendered: Option<RenderedDigest>,
    /// Billing's receipt; `None` until it arrives.
    pub receipt: Option<Receipt>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct CdrRows {
    /// Number of the last record.
    pub(crate) last: u64,
    /// Total stored value according to the opening balance and all CDRs, in fen.
    pub(crate) wallets: i128,
    /// Number of the last record that is in a closed file.
    pub(crate) filed: u64,
    /// Log times of the first and last record of the open file.
    pub(crate) open: Option<(LogTime, LogTime)>,
    /// Number and closing time of the last file.
    pub(crate) last_file: (u64, LogTime),
    /// Number of the last file that billing's collector has acknowledged by HTTP.
    pub(crate) pushed: u64,
    pub(crate) files: Table<u64, CdrFileRow, 32>,
    /// Product details of other provinces' payments; retained as long as the payment.
    pub(crate) product_details: Table<PaymentId, ProductDetails, 64>,
    /// Tax on other provinces' prizes, in fen.
    pub(crate) taxes: Table<AwardId, Money, 64>,
}
