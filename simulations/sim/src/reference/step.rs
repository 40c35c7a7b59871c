//! One command in the model: the real rows before it, and what the model expects it to write.

use std::fmt::{Debug, Display};

use mpss_domain::base::ids::IssuedId;
use mpss_domain::staff::{Name, Principal};
use mpss_domain::state::journal::JournalBody;
use mpss_domain::{BusinessDay, Effect, EffectId, JournalRecord, LogTime, Outcome, ProvinceId, Refusal, State};

use super::controls::Controls;
use super::days::day_of;
use super::difference::same;
use super::memory::Memory;
use super::records::trade_records;
use super::rows::Rows;

/// The time from which ids count milliseconds: 2020-01-01T00:00:00Z.
const IDS_SINCE_MS: u64 = 1_577_836_800_000;

/// The real result of a command.
#[derive(Clone)]
pub(super) struct Found<'a> {
    pub(super) outcome: Outcome,
    pub(super) journal: &'a [JournalRecord],
    /// The records of purchases, reversals, refunds and awards in `journal`.
    pub(super) trade: Vec<JournalBody>,
    pub(super) state: &'a State,
}

impl<'a> Found<'a> {
    pub(super) fn new(before: &State, outcome: Outcome, journal: &'a [JournalRecord], state: &'a State) -> Self {
        Self { outcome, journal, trade: trade_records(journal, before, state), state }
    }

    pub(super) const fn refusal(&self) -> Option<Refusal> {
        if let Outcome::Refused(refusal) = self.outcome { Some(refusal) } else { None }
    }
}

/// The part of a command's result that the model can predict.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Extent {
    Whole,
    /// Only its purchases, reversals, refunds and awards, because it also serves features outside the model.
    Trade,
    /// Only the consequences of its decisions, because the model does not implement it.
    Consequences,
    Nothing,
}

/// The sender of a command.
#[derive(Debug, Clone, Default)]
pub(super) struct Caller {
    /// `None` for the node itself.
    pub(super) name: Option<Name>,
    /// The staff user or token, if one has sent the command.
    pub(super) staff: Option<Principal>,
    /// Whether the command claims to be from staff, even if no such user or token exists.
    pub(super) claims_staff: bool,
    /// The last moment for the capture of a hold, if the home province has reported one with the command.
    pub(super) capture_by: Option<LogTime>,
}

/// The model's execution of one command.
pub(super) struct Step<'a> {
    pub(super) before: &'a State,
    pub(super) found: Found<'a>,
    pub(super) memory: &'a mut Memory,
    pub(super) province: ProvinceId,
    pub(super) now: LogTime,
    pub(super) today: BusinessDay,
    pub(super) index: u64,
    pub(super) caller: Caller,
    pub(super) extent: Extent,
    /// The controls that may refuse the command.
    pub(super) controls: Controls,
    /// Whether the command may load evicted rows.
    pub(super) may_recall: bool,
    /// Whether the command may remove rows that are past retention.
    pub(super) may_prune: bool,
    /// The bits of the ids that the state machine has issued for the model's rules.
    pub(super) new_ids: Vec<u64>,
    /// The rows that the model has written.
    pub(super) rows: Rows,
    /// The expected records of purchases, reversals, refunds and awards.
    pub(super) trade: Vec<JournalBody>,
    /// The other expected records.
    pub(super) records: Vec<JournalBody>,
    /// The expected new effects, each with its earliest time.
    pub(super) effects: Vec<(LogTime, Effect)>,
    /// The effects that must leave the outbox.
    pub(super) completed: Vec<EffectId>,
    pub(super) differences: Vec<String>,
    pub(super) omissions: Vec<String>,
    placeholders: u64,
}

impl<'a> Step<'a> {
    pub(super) fn new(before: &'a State, found: Found<'a>, memory: &'a mut Memory) -> Self {
        Self {
            before,
            memory,
            province: before.province(),
            now: found.state.now(),
            today: day_of(found.state.now()),
            index: found.state.index(),
            found,
            caller: Caller::default(),
            extent: Extent::Whole,
            controls: Controls::Any,
            may_recall: false,
            may_prune: false,
            new_ids: Vec::new(),
            rows: Rows::default(),
            trade: Vec::new(),
            records: Vec::new(),
            effects: Vec::new(),
            completed: Vec::new(),
            differences: Vec::new(),
            omissions: Vec::new(),
            placeholders: 0,
        }
    }

    /// Reports that the model takes `what` from the real result.
    pub(super) fn omit(&mut self, what: &str) {
        self.omissions.push(what.to_owned());
    }

    pub(super) fn limit_to(&mut self, extent: Extent) {
        self.extent = self.extent.max(extent);
    }

    /// Compares nothing of this command, because it involves `what`, and returns its real outcome.
    pub(super) fn skip(&mut self, what: &str) -> Result<Outcome, Refusal> {
        self.omit(what);
        self.limit_to(Extent::Nothing);
        self.found_outcome()
    }

    pub(super) fn found_outcome(&self) -> Result<Outcome, Refusal> {
        self.found.refusal().map_or_else(|| Ok(self.found.outcome.clone()), Err)
    }

    /// Compares a value that the command writes once and does not read again.
    pub(super) fn expect<T: PartialEq + Debug>(&mut self, what: impl Display, expected: &T, found: &T) {
        same(&mut self.differences, what, expected, found);
    }

    /// Returns the id that the state machine has issued, or a placeholder if it has issued none. An id has 41 bits of
    /// milliseconds, 7 bits of province and 16 bits of serial number (source §5.3). Features outside the model take serial
    /// numbers too, so an id must only be above those of earlier commands, and differ from the others of this one.
    pub(super) fn new_id<I: IssuedId>(&mut self, issued: Option<I>) -> I {
        let Some(id) = issued else {
            self.placeholders += 1;
            return I::from_bits(self.placeholders);
        };
        // A restore skips the ids that the lost group may have issued.
        if !self.memory.has_gaps {
            let expected = (self.now.0.saturating_sub(IDS_SINCE_MS) << 7) | u64::from(self.province.code());
            self.expect("the time and province of a new id", &expected, &(id.bits() >> 16));
        }
        if id.bits() <= self.memory.newest_id || self.new_ids.contains(&id.bits()) {
            self.differences.push(format!("the id {id} is not new"));
        }
        self.new_ids.push(id.bits());
        id
    }

    /// Searches the real records of trade that the model has not reached yet.
    pub(super) fn upcoming<T>(&self, select: impl Fn(&JournalBody) -> Option<T>) -> Option<T> {
        self.found.trade.iter().skip(self.trade.len()).find_map(select)
    }

    /// Returns the name under which records show the sender of the command.
    pub(super) fn caller_name(&self) -> String {
        self.caller.name.map_or_else(|| "node".to_owned(), |name| name.to_string())
    }

    /// Returns the log time `ms` from now.
    pub(super) const fn after_ms(&self, ms: u64) -> LogTime {
        LogTime(self.now.0.saturating_add(ms))
    }
}

/// Returns `refusal` unless the condition holds.
pub(super) const fn require(holds: bool, refusal: Refusal) -> Result<(), Refusal> {
    if holds { Ok(()) } else { Err(refusal) }
}
