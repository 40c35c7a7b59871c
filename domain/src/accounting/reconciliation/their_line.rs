//! What goes into matching, and what comes out of it for each line that is not simply matched.

use serde::{Deserialize, Serialize};

use crate::accounting::balancing::{Side, Verdict};
use crate::accounting::lines::LineKind;
use crate::accounting::reconciliation::{Class, Count};
use crate::base::digest::ContentDigest;
use crate::base::ids::{AnyId, CallId, DifferenceId};
use crate::base::money::Money;
use crate::base::time::{BusinessDay, LogTime};

/// A larger amount or fee of one line means nothing here, in fen: so no sum of differences comes near the end of 64 bits.
const LINE_FEN_MAX: u64 = 1_000_000_000_000;
/// Most characters that are kept of a field.
const FIELD_CHARS_MAX: usize = 100;

/// A line of a counterparty's file, in canonical form whatever its layout.
#[derive(Debug, Clone, Copy, Default)]
pub struct TheirLine<'a> {
    /// Its place in the file, from 1.
    pub number: u64,
    /// The word of a [`LineKind`].
    pub kind: &'a str,
    /// Our id, a call's serial or a payout's reference; may be empty.
    pub our_id: &'a str,
    /// Their id; may be empty.
    pub their_id: &'a str,
    /// Their time of it.
    pub time: Option<LogTime>,
    /// In fen.
    pub amount_fen: u64,
    /// In fen.
    pub fee_fen: u64,
    /// `done`, `failed` or `open`.
    pub status: &'a str,
    /// Their day of it.
    pub day: BusinessDay,
    /// The other side's name and remittance text in a bank statement.
    pub party: &'a str,
    /// Why the layout could not make sense of it.
    pub unreadable: Option<&'a str>,
}

impl TheirLine<'_> {
    /// Its kind; `None` when it is unreadable.
    pub(super) fn readable_kind(&self) -> Option<LineKind> {
        let is_readable = self.unreadable.is_none()
            && self.amount_fen.max(self.fee_fen) <= LINE_FEN_MAX
            && matches!(self.status, "done" | "failed" | "open");
        LineKind::named(self.kind).filter(|_| is_readable)
    }

    /// As it is kept in a difference.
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
            note: kept(self.unreadable.unwrap_or(self.party)),
        }
    }
}

/// An id as it is compared: a number is the same with and without its leading zeros.
pub(super) fn bare(id: &str) -> &str {
    if id.bytes().all(|byte| byte.is_ascii_digit()) { id.trim_start_matches('0') } else { id }
}

/// A difference as matching finds it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Found {
    /// The same in every version of the file, so that a difference that is still there keeps its id.
    pub key: u128,
    /// Its class.
    pub class: Class,
    /// Our line.
    pub ours: Option<Side>,
    /// Their line.
    pub theirs: Option<Side>,
    /// What they have more than we, in the direction of trade; in fen.
    pub fen: Money,
    /// The order or call of ours that it is about.
    pub about: Option<AnyId>,
}

/// An entry of a custody statement that was expected.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Met {
    /// The payout with this reference has left the account.
    Paid(u64),
    /// It has come back.
    Returned(u64),
    /// The money of this line of `custody` has moved.
    Moved(u64),
}

/// One thing that matching has to say.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum Finding {
    /// A difference, new or known.
    Differs(Box<Found>),
    /// A difference of the run is not there any more.
    Gone(DifferenceId),
    /// What the file says of a call in doubt, with its line.
    Doubt(DifferenceId, Verdict, Option<Box<Side>>),
    /// See [`Met`].
    Met(Met),
}

/// What matching has found so far.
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

    /// Counts a line, and keeps it as a difference under `key` unless it agrees or waits.
    pub(super) fn add(&mut self, key: &impl Serialize, found: Found) {
        self.count(found.class, found.theirs.as_ref().or(found.ours.as_ref()).map_or(Money::ZERO, |side| side.amount));
        if !matches!(found.class, Class::Matched | Class::Waiting) {
            self.keep(key, found);
        }
    }

    /// Keeps a difference under `key`.
    pub(super) fn keep(&mut self, key: &impl Serialize, found: Found) {
        let mut digest = ContentDigest::default();
        digest.feed(key);
        self.all.push(Finding::Differs(Box::new(Found { key: digest.finish(), ..found })));
    }
}

impl Found {
    /// A line that they have and we have not, or not once more.
    pub(super) fn theirs(class: Class, kind: LineKind, theirs: Side, about: Option<AnyId>) -> Self {
        Self { key: 0, class, ours: None, fen: kind.signed(theirs.done_amount()), theirs: Some(theirs), about }
    }

    /// A line that we have and they have not.
    pub(super) fn ours(kind: LineKind, ours: Side, about: Option<AnyId>) -> Self {
        Self { key: 0, class: Class::OursOnly, fen: -kind.signed(ours.amount), ours: Some(ours), theirs: None, about }
    }
}
