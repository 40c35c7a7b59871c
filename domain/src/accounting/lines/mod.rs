//! Lines (往来流水, accounting 3.1): one for each thing that a counterparty must have in its own books, numbered for it without a
//! gap. Reconciliation, statements, settlement and the digests between provinces all read the same lines.

pub mod provinces;
pub mod queries;
pub(crate) mod write;

use std::borrow::Cow;

use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use crate::accounting::counterparty::{Counterparty, PartyKey};
use crate::accounting::words::words;
use crate::base::ids::{AnyId, CallId, OrderId, ProductId, ProvinceId, RailName, SettlementId};
use crate::base::money::Money;
use crate::base::table::Table;
use crate::base::time::BusinessDay;
use crate::ledger::LedgerAccount;

words! {
    /// The event of a line.
    LineKind {
        /// An SP's order was delivered.
        Sale "sale",
        /// What had a line was reversed.
        Reversal "reversal",
        /// It was refunded, whole or in part.
        Refund "refund",
        /// A prize left an SP's pool, or went to another province.
        Prize "prize",
        /// An SP's prize pool was funded.
        PoolIn "pool_in",
        /// Money was taken out of the pool.
        PoolOut "pool_out",
        /// A revenue share (分成) came to this SP, or came back to the seller.
        ShareIn "share_in",
        /// A revenue share went to other SPs, or went back.
        ShareOut "share_out",
        /// A rail has taken money at once.
        Take "take",
        /// A rail has captured what it held.
        Capture "capture",
        /// A rail has voided what it took.
        Void "void",
        /// A rail has credited a prize.
        Credit "credit",
        /// The bank has pushed a top-up (划账充值).
        Push "push",
        /// A home province has debited for a serving one.
        Purchase "purchase",
        /// A payee's province has credited a transfer.
        Transfer "transfer",
        /// An order of the UPP was paid.
        Payment "payment",
        /// An agent has taken cash.
        CashIn "cash_in",
        /// An agent has paid cash out.
        CashOut "cash_out",
        /// Money is to leave the custody account.
        Payout "payout",
        /// Money is to arrive there.
        ExpectedIn "expected_in",
    }
}

impl LineKind {
    /// `amount`, negative when this kind goes against the usual direction of trade with a counterparty.
    #[must_use]
    pub fn signed(self, amount: Money) -> Money {
        use LineKind::*;
        match self {
            Reversal | Refund | Prize | PoolOut | ShareOut | Void | Credit | CashOut | Payout => -amount,
            _ => amount,
        }
    }

    /// True when it concerns an SP's prize pool: it is on the statement, and not in the payout.
    #[must_use]
    pub const fn is_of_pool(self) -> bool {
        matches!(self, Self::Prize | Self::PoolIn | Self::PoolOut)
    }
}

/// What a line says beside its fields in a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Detail {
    /// Nothing.
    Plain,
    /// Of an SP's order.
    Order {
        /// The order.
        order: OrderId,
        /// Its product.
        product: ProductId,
        /// The day of its delivery, which says by which settlement it was paid.
        sold_on: BusinessDay,
    },
    /// Of a call to a rail.
    Call {
        /// The rail.
        rail: RailName,
        /// The call's serial, which the bank knows as field 37; 0 for a pushed top-up.
        serial: u64,
        /// Id and serial of the call that it completes or undoes.
        original: Option<(CallId, u64)>,
        /// The settlement day that the peer's answer named.
        their_day: Option<BusinessDay>,
    },
    /// Between provinces.
    Province {
        /// True when this province was the one that was asked.
        asked: bool,
        /// True when the asked province named no day, so that the day is our own.
        day_unnamed: bool,
    },
}

/// One line. Its time is that of its journal record.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClearingLine {
    /// Whose it is.
    pub counterparty: Counterparty,
    /// From 1 on without a gap, for the counterparty.
    pub number: u64,
    /// The event.
    pub kind: LineKind,
    /// Our id of the event; `None` for one that has none.
    pub ours: Option<AnyId>,
    /// Their id of it, or a payout's reference; may be empty.
    pub theirs: String,
    /// In fen; never negative.
    pub amount: Money,
    /// Our fee that is charged or given back with it, in fen; never negative.
    pub fee: Money,
    /// The day of its log entry; between provinces, the asked one's (accounting 2).
    pub day: BusinessDay,
    /// What else is known of it.
    pub detail: Detail,
}

/// The first 16 bytes of the SHA-256 of `kind|id|amount_fen` (accounting 3.6).
#[must_use]
pub fn line_digest(kind: LineKind, id: Option<AnyId>, amount: Money) -> u128 {
    let mut text = Vec::with_capacity(64);
    text.extend_from_slice(kind.name().as_bytes());
    text.push(b'|');
    id.inspect(|id| id.push_to(&mut text));
    text.push(b'|');
    text.extend_from_slice(amount.as_fen().to_string().as_bytes());
    let digest = Sha256::digest(&text);
    u128::from_be_bytes(std::array::from_fn(|place| digest[place]))
}

impl ClearingLine {
    /// The counterparty's id of it; may be empty. A bank knows a call by field 37, its serial: the authorisation code that
    /// it answers with has six digits, and comes again.
    #[must_use]
    pub fn their_id(&self) -> Cow<'_, str> {
        match (&self.counterparty, self.detail) {
            (Counterparty::Bank, Detail::Call { serial: serial @ 1.., .. }) => format!("{serial:012}").into(),
            _ => self.theirs.as_str().into(),
        }
    }

    /// See [`line_digest`].
    #[must_use]
    pub fn digest(&self) -> u128 {
        line_digest(self.kind, self.ours, self.amount)
    }
}

/// Count, sum and digest of a set of lines, in whatever order.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tally {
    /// Number of lines.
    pub count: u64,
    /// Plain sum of their amounts, in fen.
    pub sum: Money,
    /// Sum of their digests, modulo 2¹²⁸.
    pub digest: u128,
}

impl Tally {
    /// The tally of one line.
    #[must_use]
    pub fn of(line: &ClearingLine) -> Self {
        Self { count: 1, sum: line.amount, digest: line.digest() }
    }

    /// Adds the lines of another.
    pub fn add(&mut self, other: Self) {
        (self.count, self.sum) = (self.count + other.count, self.sum + other.sum);
        self.digest = self.digest.wrapping_add(other.digest);
    }
}

/// Sums of a counterparty's lines, in fen.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sums {
    /// Numbers of the first and the last line; zero without any.
    pub lines: (u64, u64),
    /// What was sold, taken or paid in.
    pub sales: Money,
    /// What went back.
    pub back: Money,
    /// Our fees, less those given back.
    pub fees: Money,
    /// Of the net, what stands on the bank's pre-freeze account.
    pub pre_freeze: Money,
}

impl Sums {
    /// Adds a line, which follows those that are in it.
    pub fn count(&mut self, line: &ClearingLine) {
        let mut one = Self { lines: (line.number, line.number), ..Self::default() };
        if !line.kind.is_of_pool() {
            let signed = line.kind.signed(line.amount);
            *(if signed.is_negative() { &mut one.back } else { &mut one.sales }) = line.amount;
            one.fees = line.kind.signed(line.fee);
            if matches!(line.detail, Detail::Call { rail: RailName::BankPreFreeze, .. }) {
                one.pre_freeze = signed;
            }
        }
        self.add(&one);
    }

    /// Adds the sums of later lines.
    pub fn add(&mut self, later: &Self) {
        self.lines = (if self.lines.0 == 0 { later.lines.0 } else { self.lines.0 }, later.lines.1);
        self.sales += later.sales;
        self.back += later.back;
        self.fees += later.fees;
        self.pre_freeze += later.pre_freeze;
    }

    /// What we owe `party` for these lines before fees; negative when it owes us.
    #[must_use]
    pub fn owed_to(&self, party: &Counterparty) -> Money {
        if party.is_seller() { self.sales - self.back } else { self.back - self.sales }
    }
}

/// The standing of a counterparty. Amounts are in fen, and positive when we owe them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Party {
    /// Whose it is.
    pub counterparty: Counterparty,
    /// Number of its last line.
    pub last_line: u64,
    /// The day of the log entry that wrote its last line, and the number of the first line of that day.
    pub newest_day: (BusinessDay, u64),
    /// Credited to an SP for orders that are not delivered yet.
    pub pending: Money,
    /// For its next settlement: a debt, a net below the minimum, parkings and adjustments.
    pub carried: Money,
    /// Of what the bank is carried with, the debit that stands on its pre-freeze account.
    pub carried_pre_freeze: Money,
    /// Payouts that the bank has returned, until they are instructed again.
    pub returned: Money,
    /// What it is to pay by approved settlements; positive.
    pub awaited: Money,
    /// An SP's prize pool by its lines, with the awards under way.
    pub pool: Money,
    /// A calendar month as `yyyymm`, and what the SP has delivered in it.
    pub month: (u32, Money),
    /// The last day that is settled.
    pub settled_upto: Option<BusinessDay>,
    /// Its newest settlement, unless that was rejected.
    pub last_settlement: Option<SettlementId>,
    /// The day since which an SP is in debt.
    pub debt_since: Option<BusinessDay>,
    /// The parts of an SP's reserve with the days on which they return, the oldest first.
    pub reserves: Vec<(BusinessDay, Money)>,
}

impl Party {
    pub(crate) fn new(counterparty: Counterparty) -> Self {
        let zero = Money::ZERO;
        Self {
            counterparty,
            last_line: 0,
            newest_day: (BusinessDay(0), 0),
            pending: zero,
            carried: zero,
            carried_pre_freeze: zero,
            returned: zero,
            awaited: zero,
            pool: zero,
            month: (0, zero),
            settled_upto: None,
            last_settlement: None,
            debt_since: None,
            reserves: Vec::new(),
        }
    }

    /// Its whole reserve, in fen.
    #[must_use]
    pub fn reserve(&self) -> Money {
        self.reserves.iter().map(|(_, amount)| *amount).sum()
    }
}

/// The lines of one day with another province, until their position is posted.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PairDay {
    /// Lines of events that the other province asked for.
    pub asked: Tally,
    /// Lines of events that this province asked for.
    pub asking: Tally,
    /// What they put on `due_to`, in fen.
    pub due_to: Money,
    /// What they put on `due_from`, in fen.
    pub due_from: Money,
    /// True with an opening line or one whose day was not named: then the two sides can agree on sums only.
    pub by_sums: bool,
    /// Lowest and highest number of its lines; lines of other days may stand between.
    pub lines: (u64, u64),
}

impl PairDay {
    /// Adds another day, or line.
    pub fn add(&mut self, other: &Self) {
        self.asked.add(other.asked);
        self.asking.add(other.asking);
        self.due_to += other.due_to;
        self.due_from += other.due_from;
        self.by_sums |= other.by_sums;
        let firsts = [self.lines.0, other.lines.0].into_iter().filter(|first| *first != 0);
        self.lines = (firsts.min().unwrap_or(0), self.lines.1.max(other.lines.1));
    }
}

/// Money that is posted to another province's account and has no line yet, since the event is not firm.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct InFlight {
    /// `due_to` or `due_from` of the other province.
    pub account: LedgerAccount,
    /// In fen.
    pub amount: Money,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct LineRows {
    pub(crate) parties: Table<PartyKey, Party, 16>,
    /// Sums of the days that are not settled yet.
    pub(crate) unsettled: Table<(PartyKey, BusinessDay), Sums, 32>,
    pub(crate) pairs: Table<(ProvinceId, BusinessDay), PairDay, 32>,
    /// By payment or transfer.
    pub(crate) in_flight: Table<AnyId, InFlight, 64>,
    /// Days of the lines that other provinces asked for, by the bits of the event's id; kept as long as payments are.
    pub(crate) named_days: Table<u64, BusinessDay, 128>,
    /// Tax withheld from prizes by their rows, in fen.
    pub(crate) tax_withheld: Money,
}
