//! Input lines and findings of matching.

use serde::{Deserialize, Serialize};

use crate::accounting::balancing::{DoubtOutcome, Side};
use crate::accounting::clearing::ClearingKind;
use crate::accounting::reconciliation::{Class, Count};
use crate::base::digest::ContentDigest;
use crate::base::ids::{AnyId, CallId, DifferenceId, Msisdn, OrderId, SpId};
use crate::base::money::Money;
use crate::base::time::{BusinessDay, LogTime};

/// Maximum amount or fee of a readable line, in fen. It keeps sums of differences far from 64-bit overflow.
const LINE_FEN_MAX: u64 = Money::INPUT_MAX.as_fen().unsigned_abs();
/// Maximum number of characters stored per field.
const FIELD_CHARS_MAX: usize = 100;
/// Maximum number of characters stored of a statement entry's text. MT940 allows six lines of 65.
const TEXT_CHARS_MAX: usize = 400;

/// A line of a counterparty's file, converted from its layout to canonical form.
#[derive(Debug, Clone, Copy, Default)]
pub struct TheirLine<'a> {
    /// The position in the file, from 1.
    pub number: u64,
    /// The name of a [`ClearingKind`].
    pub kind: &'a str,
    /// Our id, a call's serial or a payout's reference; may be empty.
    pub our_id: &'a str,
    /// Their id; may be empty.
    pub their_id: &'a str,
    /// The time recorded by the counterparty.
    pub time: Option<LogTime>,
    /// The amount, in fen.
    pub amount_fen: u64,
    /// The fee, in fen.
    pub fee_fen: u64,
    /// `done`, `failed` or `open`.
    pub status: &'a str,
    /// The business day recorded by the counterparty.
    pub day: BusinessDay,
    /// The other party's name and the remittance information, in a bank statement.
    pub party: &'a str,
    /// The reason the layout could not interpret the line.
    pub unreadable: Option<&'a str>,
}

impl TheirLine<'_> {
    /// Returns the kind, or `None` if the line is unreadable.
    pub(super) fn readable_kind(&self) -> Option<ClearingKind> {
        let is_readable = self.unreadable.is_none()
            && self.amount_fen.max(self.fee_fen) <= LINE_FEN_MAX
            && matches!(self.status, "done" | "failed" | "open");
        ClearingKind::from_name(self.kind).filter(|_| is_readable)
    }

    /// Converts the line to the form stored in a difference.
    pub(super) fn side(&self) -> Side {
        let kept = |text: &str| text.chars().take(FIELD_CHARS_MAX).collect::<String>();
        let fen = |fen: u64| Money::fen(i64::try_from(fen).unwrap_or(i64::MAX));
        Side {
            line: self.number,
            kind: kept(self.kind),
            our_id: kept(self.our_id),
            their_id: kept(self.their_id),
            time: self.time,
            amount: fen(self.amount_fen),
            fee: fen(self.fee_fen),
            status: kept(self.status),
            day: Some(self.day),
            note: self.unreadable.map_or_else(|| self.party.chars().take(TEXT_CHARS_MAX).collect(), kept),
        }
    }
}

/// Normalizes an id for comparison by stripping the leading zeros of a number.
pub(super) fn bare(id: &str) -> &str {
    if id.bytes().all(|byte| byte.is_ascii_digit()) { id.trim_start_matches('0') } else { id }
}

/// A difference found by matching.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct FoundDifference {
    /// A key that is stable across versions of the file, so that a persisting difference keeps its id.
    pub key: u128,
    /// The classification.
    pub class: Class,
    /// Our clearing entry.
    pub ours: Option<Side>,
    /// Their file line.
    pub theirs: Option<Side>,
    /// Their amount minus ours, in fen, signed by the direction of trade.
    pub fen: Money,
    /// Our order or call that the difference concerns.
    pub about: Option<AnyId>,
}

/// One finding of matching.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum Finding {
    /// A difference, new or known.
    Differs(Box<FoundDifference>),
    /// The order, seller and buyer of the difference with this key, which are no longer in the state.
    PrunedOrder(u128, OrderId, SpId, Msisdn),
    /// A difference of the run no longer exists.
    Gone(DifferenceId),
    /// The outcome of a call in doubt according to the file, with its line.
    Doubt(DifferenceId, DoubtOutcome, Option<Box<Side>>),
    /// An entry of a custody statement: its key, its line and its effect on the balance.
    Entry(u128, Box<Side>, Money),
    /// An entry that a custody statement no longer has, and an upper bound on the number of its allocations.
    Withdrawn(DifferenceId, u32),
}

/// The findings accumulated so far.
#[derive(Debug, Default)]
pub(super) struct Findings {
    pub(super) counts: [Count; Class::ALL.len()],
    pub(super) all: Vec<Finding>,
    pub(super) open_calls: Vec<CallId>,
    pub(super) halves: Vec<(CallId, bool)>,
}

impl Findings {
    pub(super) fn count(&mut self, class: Class, amount: Money) {
        self.counts[class as usize].add(amount);
    }

    /// Counts a line, and stores it as a difference under `key` unless it is matched or waiting.
    pub(super) fn add(&mut self, key: &impl Serialize, found: FoundDifference) {
        self.count(found.class, found.theirs.as_ref().or(found.ours.as_ref()).map_or(Money::ZERO, |side| side.amount));
        if !matches!(found.class, Class::Matched | Class::Waiting) {
            self.store(key, found);
        }
    }

    /// Stores a difference under `key`.
    pub(super) fn store(&mut self, key: &impl Serialize, found: FoundDifference) {
        self.all.push(Finding::Differs(Box::new(FoundDifference { key: Self::digest_of(key), ..found })));
    }

    /// Returns the form in which a difference stores `key`.
    pub(super) fn digest_of(key: &impl Serialize) -> u128 {
        let mut digest = ContentDigest::default();
        digest.feed(key);
        digest.finish()
    }
}

impl FoundDifference {
    /// Returns the difference for a file line that has no clearing entry, or is a duplicate.
    pub(super) fn theirs(class: Class, kind: ClearingKind, theirs: Side, about: Option<AnyId>) -> Self {
        Self { key: 0, class, ours: None, fen: kind.signed(theirs.done_amount()), theirs: Some(theirs), about }
    }

    /// Returns the difference for a clearing entry that has no file line.
    pub(super) fn ours(kind: ClearingKind, ours: Side, about: Option<AnyId>) -> Self {
        Self { key: 0, class: Class::OursOnly, fen: -kind.signed(ours.amount), ours: Some(ours), theirs: None, about }
    }
}
