//! Clearing entries (往来流水, accounting 3.1): one per event that a counterparty must also have in its books, with
//! gapless numbers per counterparty. Reconciliation, statements, settlement and inter-province digests all read the
//! same entries.

pub mod memos;
pub mod provinces;
pub mod queries;
pub(crate) mod write;

use std::borrow::Cow;

use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use crate::accounting::counterparty::{Counterparty, PartyKey};
use crate::base::billed_number::BilledNumber;
use crate::base::ids::{AnyId, CallId, OrderId, ProductId, ProvinceId, RailName, SettlementId};
use crate::base::money::Money;
use crate::base::month::Month;
use crate::base::named_enum::named_enum;
use crate::base::table::Table;
use crate::base::time::BusinessDay;
use crate::corporate::coverages::FeeItem;
use crate::ledger::LedgerAccount;

named_enum! {
    /// The event type of a clearing entry.
    ClearingKind {
        /// An SP's order was delivered.
        Sale "sale",
        /// An earlier entry's event was reversed.
        Reversal "reversal",
        /// An earlier entry's event was refunded, in full or in part.
        Refund "refund",
        /// A prize left an SP's pool, or went to another province.
        Prize "prize",
        /// An SP's prize pool was funded.
        PoolIn "pool_in",
        /// Money was withdrawn from an SP's prize pool.
        PoolOut "pool_out",
        /// A revenue share (分成) was credited to this SP, or returned to the seller.
        ShareIn "share_in",
        /// A revenue share was paid to other SPs, or returned by its recipient.
        ShareOut "share_out",
        /// A rail debited money in one step.
        Debit "debit",
        /// A rail captured a hold.
        Capture "capture",
        /// A rail voided a debit.
        Void "void",
        /// A rail has credited a prize.
        Credit "credit",
        /// The bank has pushed a top-up (划账充值).
        Push "push",
        /// 退单: the channel has returned a disputed debit to the payer. It occurs only in their files.
        Chargeback "chargeback",
        /// 再请款: the channel has repaid a chargeback. It occurs only in their files.
        ChargebackReversal "chargeback_reversal",
        /// A home province debited a subscriber for a serving province.
        Purchase "purchase",
        /// A payee's province has credited a transfer.
        Transfer "transfer",
        /// An order of the UPP was paid.
        Payment "payment",
        /// An agent accepted cash.
        CashIn "cash_in",
        /// An agent has paid cash out.
        CashOut "cash_out",
        /// Money is to leave the custody account.
        Payout "payout",
        /// Money is expected in the custody account.
        ExpectedIn "expected_in",
        /// A bank has debited a charge of its own.
        Charge "charge",
        /// A bank has credited interest.
        Interest "interest",
        /// A payer account has covered one item of a phone bill.
        CoveredFee "covered_fee",
        /// Prepaid money has paid covered fees.
        PrepaidUsed "prepaid_used",
        /// A bonus has paid covered fees.
        BonusUsed "bonus_used",
    }
}

impl ClearingKind {
    /// Returns `amount`, negated if this kind runs against the usual direction of trade with a counterparty.
    #[must_use]
    pub fn signed(self, amount: Money) -> Money {
        use ClearingKind::*;
        match self {
            Reversal | Refund | Prize | PoolOut | ShareOut | Void | Credit | CashOut | Payout => -amount,
            Chargeback => -amount,
            Charge | PrepaidUsed | BonusUsed => -amount,
            _ => amount,
        }
    }

    /// Returns `fee`, negated if this kind returns the fee of an earlier transaction.
    #[must_use]
    pub fn signed_fee(self, fee: Money) -> Money {
        if matches!(self, Self::Reversal | Self::Refund | Self::Void | Self::Chargeback) { -fee } else { fee }
    }

    /// Returns `true` for a chargeback or its reversal.
    #[must_use]
    pub const fn is_dispute(self) -> bool {
        matches!(self, Self::Chargeback | Self::ChargebackReversal)
    }

    /// Returns `true` if a dispute file may have lines of this kind.
    #[must_use]
    pub const fn is_dispute_or_charge(self) -> bool {
        self.is_dispute() || matches!(self, Self::Charge)
    }

    /// Returns `true` for prize pool entries, which appear on the SP's statement but not in its payout.
    #[must_use]
    pub const fn is_of_pool(self) -> bool {
        matches!(self, Self::Prize | Self::PoolIn | Self::PoolOut)
    }
}

/// Details of a clearing entry beyond the fields exported to files.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Detail {
    /// No details.
    Plain,
    /// Details of an SP's order.
    Order {
        /// The order.
        order: OrderId,
        /// The ordered product.
        product: ProductId,
        /// The delivery day, which identifies the settlement that paid the order.
        sold_on: BusinessDay,
    },
    /// Details of a call to a rail.
    Call {
        /// The rail.
        rail: RailName,
        /// The call's serial, which the bank knows as field 37; 0 for a pushed top-up.
        serial: u64,
        /// Id and serial of the call that it completes or undoes.
        original: Option<(CallId, u64)>,
        /// The settlement day in the peer's response.
        their_day: Option<BusinessDay>,
    },
    /// Details of an inter-province event.
    Province {
        /// `true` if this province was the responding one.
        is_responder: bool,
        /// `true` if the response contained no day, so that this province used its own.
        day_missing: bool,
    },
    /// Details of a covered phone bill.
    Bill {
        /// The member or the corporate product.
        number: BilledNumber,
        /// The month of the bill.
        period: Month,
        /// The covered item; `None` for the use of prepaid money or of a bonus.
        item: Option<FeeItem>,
    },
}

/// A clearing entry. Its time is that of its journal record.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClearingEntry {
    /// The counterparty.
    pub counterparty: Counterparty,
    /// Gapless sequence number for the counterparty, from 1.
    pub number: u64,
    /// The event type.
    pub kind: ClearingKind,
    /// Our id of the event, if it has one.
    pub ours: Option<AnyId>,
    /// Their id of the event, a payout's reference, or an SP's reference of its order; may be empty.
    pub theirs: String,
    /// The amount, in fen; negative only in the correction of a phone bill.
    pub amount: Money,
    /// The fee charged or returned with the entry, in fen; never negative. An SP pays it, and a channel receives it.
    pub fee: Money,
    /// The day of the log entry; between provinces, the responding province's day (accounting 2).
    pub day: BusinessDay,
    /// Further details.
    pub detail: Detail,
}

/// Returns the first 16 bytes of the SHA-256 of `kind|id|amount_fen` (accounting 3.6).
#[must_use]
pub fn clearing_digest(kind: ClearingKind, id: Option<AnyId>, amount: Money) -> u128 {
    let mut text = Vec::with_capacity(64);
    text.extend_from_slice(kind.name().as_bytes());
    text.push(b'|');
    id.inspect(|id| id.push_to(&mut text));
    text.push(b'|');
    text.extend_from_slice(amount.as_fen().to_string().as_bytes());
    let digest = Sha256::digest(&text);
    u128::from_be_bytes(std::array::from_fn(|index| digest[index]))
}

impl ClearingEntry {
    /// Returns the counterparty's id of the event; may be empty. For the bank this is the call's serial (field 37),
    /// because its six-digit authorisation code is not unique.
    #[must_use]
    pub fn their_id(&self) -> Cow<'_, str> {
        match (&self.counterparty, self.detail) {
            (party, Detail::Call { serial: serial @ 1.., .. }) if party.is_bank() => format!("{serial:012}").into(),
            _ => self.theirs.as_str().into(),
        }
    }

    /// Returns the entry's part of [`Sums::owed_to`], in fen.
    #[must_use]
    pub fn owed(&self) -> Money {
        let mut sums = Sums::default();
        sums.count(self);
        sums.owed_to(&self.counterparty)
    }

    /// Returns the [`clearing_digest`] of this entry.
    #[must_use]
    pub fn digest(&self) -> u128 {
        clearing_digest(self.kind, self.ours, self.amount)
    }
}

/// Order-independent count, sum and digest of a set of clearing entries.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tally {
    /// Number of entries.
    pub count: u64,
    /// Sum of the unsigned amounts, in fen.
    pub sum: Money,
    /// Sum of the digests, modulo 2¹²⁸.
    pub digest: u128,
}

impl Tally {
    /// Returns the tally of a single entry.
    #[must_use]
    pub fn of(entry: &ClearingEntry) -> Self {
        Self { count: 1, sum: entry.amount, digest: entry.digest() }
    }

    /// Adds another tally.
    pub fn add(&mut self, other: Self) {
        (self.count, self.sum) = (self.count + other.count, self.sum + other.sum);
        self.digest = self.digest.wrapping_add(other.digest);
    }
}

/// Totals of a counterparty's clearing entries, in fen.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sums {
    /// Numbers of the first and last entry; zero if there are none.
    pub entries: (u64, u64),
    /// Total sold, debited or paid in.
    pub sales: Money,
    /// Total reversed, refunded or paid out.
    pub returns: Money,
    /// Fees, net of returned fees.
    pub fees: Money,
    /// The part of the net that is on the bank's pre-freeze account.
    pub pre_freeze: Money,
}

impl Sums {
    /// Adds an entry, which must be later than those already included.
    pub fn count(&mut self, entry: &ClearingEntry) {
        let mut one = Self { entries: (entry.number, entry.number), ..Self::default() };
        if !entry.kind.is_of_pool() {
            let signed = entry.kind.signed(entry.amount);
            *(if signed.is_negative() { &mut one.returns } else { &mut one.sales }) = signed.abs();
            one.fees = entry.kind.signed_fee(entry.fee);
            if matches!(entry.detail, Detail::Call { rail: RailName::BankPreFreeze, .. }) {
                one.pre_freeze = signed;
            }
        }
        self.add(&one);
    }

    /// Adds the totals of later entries.
    pub fn add(&mut self, later: &Self) {
        self.entries = (if self.entries.0 == 0 { later.entries.0 } else { self.entries.0 }, later.entries.1);
        self.sales += later.sales;
        self.returns += later.returns;
        self.fees += later.fees;
        self.pre_freeze += later.pre_freeze;
    }

    /// Returns the amount owed to `party` for these entries after fees; negative if it owes us.
    #[must_use]
    pub fn owed_to(&self, party: &Counterparty) -> Money {
        let gross = if party.is_seller() { self.sales - self.returns } else { self.returns - self.sales };
        if party.is_channel() { gross + self.fees } else { gross - self.fees }
    }
}

/// The running balances of a counterparty. Amounts are in fen, and positive if we owe them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Party {
    /// The counterparty.
    pub counterparty: Counterparty,
    /// Number of the last clearing entry.
    pub last_entry: u64,
    /// The day on which the last clearing entry was written, and the number of that day's first entry.
    pub newest_day: (BusinessDay, u64),
    /// Credited to an SP for orders that are not delivered yet.
    pub pending: Money,
    /// Carried to the next settlement: debt, a net below the payout minimum, suspense postings and adjustments.
    pub carried: Money,
    /// The part of the bank's carried debit that is on its pre-freeze account.
    pub carried_pre_freeze: Money,
    /// Payouts that the bank has returned, until they are instructed again.
    pub returned: Money,
    /// The amount that the counterparty must pay under approved settlements; positive.
    pub expected: Money,
    /// An SP's prize pool according to its clearing entries, including awards in flight.
    pub pool: Money,
    /// A calendar month as `yyyymm`, and the SP's delivered volume in it.
    pub month: (u32, Money),
    /// The last day that is settled.
    pub settled_upto: Option<BusinessDay>,
    /// The latest settlement that was not rejected.
    pub last_settlement: Option<SettlementId>,
    /// The day since which `carried` is negative.
    pub debt_since: Option<BusinessDay>,
    /// The tranches of an SP's reserve with their release days, oldest first.
    pub reserves: Vec<(BusinessDay, Money)>,
    /// Number of the last memo.
    pub last_memo: u64,
    /// Number of the last memo that an approved settlement lists.
    pub(crate) last_settled_memo: u64,
}

impl Party {
    pub(crate) fn new(counterparty: Counterparty) -> Self {
        let zero = Money::ZERO;
        Self {
            counterparty,
            last_entry: 0,
            last_memo: 0,
            last_settled_memo: 0,
            newest_day: (BusinessDay(0), 0),
            pending: zero,
            carried: zero,
            carried_pre_freeze: zero,
            returned: zero,
            expected: zero,
            pool: zero,
            month: (0, zero),
            settled_upto: None,
            last_settlement: None,
            debt_since: None,
            reserves: Vec::new(),
        }
    }

    /// Returns the total reserve, in fen.
    #[must_use]
    pub fn reserve(&self) -> Money {
        self.reserves.iter().map(|(_, amount)| *amount).sum()
    }
}

/// Totals of one day's clearing entries with another province, kept until their position is posted.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PairDay {
    /// Entries for the other province's requests.
    pub inbound: Tally,
    /// Entries for this province's requests.
    pub outbound: Tally,
    /// The entries' effect on `due_to`, in fen.
    pub due_to: Money,
    /// The entries' effect on `due_from`, in fen.
    pub due_from: Money,
    /// `true` if the two sides can compare only totals, because of an opening entry or an entry without an agreed day.
    pub by_sums: bool,
    /// The increases of this province's net debt since the day was checked, in fen. The netting may have missed them.
    pub late_debts: Money,
    /// The decreases since then, in fen.
    pub late_claims: Money,
    /// Lowest and highest entry number; the range may include entries of other days.
    pub entries: (u64, u64),
}

impl PairDay {
    /// Adds the totals of another day or entry.
    pub fn add(&mut self, other: &Self) {
        self.inbound.add(other.inbound);
        self.outbound.add(other.outbound);
        self.due_to += other.due_to;
        self.due_from += other.due_from;
        self.by_sums |= other.by_sums;
        self.late_debts += other.late_debts;
        self.late_claims += other.late_claims;
        let firsts = [self.entries.0, other.entries.0].into_iter().filter(|first| *first != 0);
        self.entries = (firsts.min().unwrap_or(0), self.entries.1.max(other.entries.1));
    }
}

/// Money posted to another province's account that has no clearing entry yet, because the event is not final.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct InFlightPosting {
    /// `due_to` or `due_from` of the other province.
    pub account: LedgerAccount,
    /// The amount, in fen.
    pub amount: Money,
}

/// Totals of all approved settlements with a counterparty, in fen.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
pub(crate) struct SettledTotals {
    pub(crate) unpaid: Money,
    pub(crate) paid: Money,
    /// The amounts that the counterparty had to pay.
    pub(crate) billed: Money,
    /// Fees posted from the counterparty's files, whether settled or not.
    pub(crate) their_fees: Money,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct ClearingRows {
    pub(crate) parties: Table<PartyKey, Party, 16>,
    /// Sums of the days that are not settled yet.
    pub(crate) unsettled: Table<(PartyKey, BusinessDay), Sums, 32>,
    pub(crate) settled: Table<PartyKey, SettledTotals, 32>,
    pub(crate) pairs: Table<(ProvinceId, BusinessDay), PairDay, 32>,
    /// Keyed by payment or transfer id.
    pub(crate) in_flight: Table<AnyId, InFlightPosting, 64>,
    /// Days of the entries for other provinces' requests, keyed by event id bits; retained as long as payments.
    /// It also has the day that a home province has named for our payment, if the payment was issued on another one.
    pub(crate) response_days: Table<u64, BusinessDay, 128>,
    /// Total tax withheld according to the award rows, in fen.
    pub(crate) tax_withheld: Money,
}

impl ClearingRows {
    pub(crate) fn unsettled_of(&self, key: PartyKey) -> impl Iterator<Item = (BusinessDay, &Sums)> {
        let rows = self.unsettled.iter_from((key, BusinessDay(0)));
        rows.take_while(move |((of, _), _)| *of == key).map(|((_, day), sums)| (*day, sums))
    }

    /// Returns the amount owed to `party` net of fees, without undelivered orders, reserves and payouts in flight.
    pub(crate) fn owed_to(&self, party: &Party) -> Money {
        let days = self.unsettled_of(party.counterparty.key());
        let unsettled: Money = days.map(|(_, sums)| sums.owed_to(&party.counterparty)).sum();
        unsettled + party.carried + party.returned - party.expected
    }
}
