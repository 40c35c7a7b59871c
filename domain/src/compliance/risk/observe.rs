//! The translation of journal records into the detector's input.
//!
//! Subscribers' transactions come from the CDRs of their home province. Sales and refunds come from the clearing
//! entries of the SP's province, which include those of visitors.

use crate::accounting::cdrs::{Cdr, CdrKind};
use crate::accounting::clearing::{ClearingEntry, ClearingKind, Detail};
use crate::accounting::counterparty::Counterparty;
use crate::accounts::AccountKind;
use crate::base::ids::{AnyId, RecordPosition, SpId};
use crate::base::money::Money;
use crate::base::time::{BusinessDay, LogTime};
use crate::compliance::risk::hit::{RiskSubject, Transaction, TransactionKind};
use crate::compliance::risk::policy::Thresholds;
use crate::state::State;
use crate::state::journal::{JournalBody, JournalRecord};

/// A transaction with the facts that the patterns need.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Event {
    /// The journal record.
    pub position: RecordPosition,
    /// The transaction.
    pub transaction: Transaction,
    /// The subscriber; for a sale or a refund, the SP.
    pub subject: RiskSubject,
    /// The subscriber's payee or payer, if it is known.
    pub other: Option<RiskSubject>,
    /// The lowest step-up or per-payment limit that the amount does not exceed, in fen.
    pub limit: Option<Money>,
    /// Whether the money came from or went to the wallet.
    pub is_wallet: bool,
}

/// The cancellation of an earlier transaction, in full or in part.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Reversal {
    /// Log time of the reversal.
    pub at: LogTime,
    /// The id of the transaction.
    pub id: AnyId,
    /// The reversed amount, in fen.
    pub amount: Money,
    /// For a sale, its SP and its day.
    pub sale: Option<(SpId, BusinessDay)>,
}

/// One input of the detector.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[allow(clippy::large_enum_variant, reason = "nearly all observations are events")]
pub enum Observation {
    /// Money moved.
    Event(Event),
    /// A movement was reversed.
    Reversal(Reversal),
}

/// Returns what a record means for the patterns, if anything. `state` supplies the person and the tier of a number.
#[must_use]
pub fn observe(state: &State, thresholds: &Thresholds, record: &JournalRecord) -> Option<Observation> {
    match &record.body {
        JournalBody::Charged(cdr) => of_cdr(state, thresholds, record, cdr),
        JournalBody::Cleared(entry) => of_clearing(record, entry),
        _ => None,
    }
}

fn of_cdr(state: &State, thresholds: &Thresholds, record: &JournalRecord, cdr: &Cdr) -> Option<Observation> {
    let &Cdr { msisdn, other, amount, .. } = cdr;
    let (at, id) = (record.at, cdr.order.map(AnyId::of).or(cdr.payment.map(AnyId::of)).or(cdr.event));
    let kind = match cdr.kind {
        CdrKind::Charge => TransactionKind::Purchase,
        CdrKind::TransferOut => TransactionKind::TransferOut,
        CdrKind::TransferIn => TransactionKind::TransferIn,
        CdrKind::PayOut | CdrKind::SweptToUpp => TransactionKind::PayOut,
        CdrKind::Reversal | CdrKind::TransferReturned => {
            return Some(Observation::Reversal(Reversal { at, id: id?, amount, sale: None }));
        }
        _ => return None,
    };
    let sp = cdr.product_details.map(|details| details.sp);
    let per_payment = state.subscriber(msisdn).map(|row| state.policy().limits(cdr.account, row.tier).per_payment);
    Some(Observation::Event(Event {
        position: record.position,
        transaction: Transaction { at, kind, id, amount, msisdn: Some(msisdn), other, sp },
        subject: state.risk_subject_of(msisdn),
        other: other.map(|other| state.risk_subject_of(other)).or(sp.map(RiskSubject::Sp)),
        limit: [per_payment, thresholds.step_up_limit].into_iter().flatten().filter(|limit| amount <= *limit).min(),
        is_wallet: cdr.account == AccountKind::StoredValue,
    }))
}

fn of_clearing(record: &JournalRecord, entry: &ClearingEntry) -> Option<Observation> {
    let (&Counterparty::Sp(sp), Detail::Order { order, sold_on, .. }) = (&entry.counterparty, entry.detail) else {
        return None;
    };
    let at = record.at;
    let id = AnyId::of(order);
    let amount = entry.amount;
    let kind = match entry.kind {
        ClearingKind::Sale => TransactionKind::Sale,
        ClearingKind::Refund => TransactionKind::Refund,
        ClearingKind::Reversal => {
            return Some(Observation::Reversal(Reversal { at, id, amount, sale: Some((sp, sold_on)) }));
        }
        _ => return None,
    };
    Some(Observation::Event(Event {
        position: record.position,
        transaction: Transaction { at, kind, id: Some(id), amount, msisdn: None, other: None, sp: Some(sp) },
        subject: RiskSubject::Sp(sp),
        other: None,
        limit: None,
        is_wallet: false,
    }))
}
