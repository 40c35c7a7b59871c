//! The section `[month]` of a scenario.

use mpss_domain::BusinessDay;
use mpss_partners::bank::{CardProfile, CustodyProfile, PayerProfile};
use serde::{Deserialize, Serialize};

/// A calendar month of business and accounting. It replaces the random workload.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Month {
    /// The month, from `2026-02` on.
    pub period: String,
    /// Number of days at the end of the month that have business; all by default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_days: Option<u32>,
    /// Whether staff also return a stray receipt, reverse a journal entry, and record payouts by hand.
    #[serde(default)]
    pub has_corrections: bool,
    /// Number of days after the month within which everything must be paid.
    pub run_off_days_max: u16,
    /// The transactions of each day, in order.
    pub transactions: Vec<Transaction>,
    /// Minimum and maximum amount of a transaction, in fen.
    pub amount_fen: [u32; 2],
    /// The company's own money in each custody account at the start, in fen.
    pub own_funds_fen: u32,
    /// Amount from which a settlement or adjustment needs a checker, in fen.
    pub approval_from_fen: u32,
    /// The fee on an SP's sales, in parts per million.
    pub sp_fee_ppm: u32,
    /// The part of an SP's sales that is withheld, in parts per million.
    pub reserve_ppm: u32,
    /// Days after which a reserve is released.
    pub reserve_days: u16,
    /// Days that staff wait before they decide a chargeback or an overpayment.
    pub claim_days: u16,
    /// Probability of one theft from each custody account, in parts per million.
    pub theft_ppm: u32,
    /// Fees and disputes of the card bank.
    #[serde(default)]
    pub cards: CardProfile,
    /// Behaviour of the channels and agents that pay into custody.
    #[serde(default)]
    pub payers: PayerProfile,
    /// Calendar, tariff and behaviour of the custody bank.
    #[serde(default)]
    pub custody: CustodyProfile,
}

/// A kind of transaction that moves a subscriber's money.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Transaction {
    /// A top-up at an agent.
    CashTopUp,
    /// A top-up by bank card.
    CardTopUp,
    /// A top-up with a recharge card.
    Recharge,
    /// A local, roaming or national purchase from the wallet.
    WalletPurchase,
    /// Such a purchase by phone bill.
    BillPurchase,
    /// Such a purchase by bank card.
    CardPurchase,
    /// A transfer to another subscriber.
    Transfer,
    /// The payment of an order of the UPP.
    UppPayment,
    /// A prize for a purchase of the same day.
    Prize,
    /// The reversal of a purchase of the same day.
    Reversal,
    /// A partial refund of a purchase of the same or an earlier day.
    Refund,
}

impl Month {
    /// Returns the first and the last day, or `None` unless `period` is a month after the one in which simulations start.
    #[must_use]
    pub fn days(&self) -> Option<(BusinessDay, BusinessDay)> {
        let first = format!("{}-01", self.period).parse::<BusinessDay>().ok().filter(|day| day.month() > 202_601)?;
        let last = (first.0..).map(BusinessDay).find(|day| day.next().month() != first.month())?;
        let start = self.last_days.map_or(Some(first.0), |days| (last.0 + 1).checked_sub(days))?;
        (first.0..=last.0).contains(&start).then_some((BusinessDay(start), last))
    }
}
