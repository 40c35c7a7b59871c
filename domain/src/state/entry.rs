//! Scratch data of the log entry being applied: its journal records and its digest. Empty between entries, so not part
//! of the replicated state.

use crate::accounting::notes::CommandNotes;
use crate::base::digest::EntryDigest;
use crate::base::ids::{ApprovalId, CorporateId, ProvinceId, RecordPosition, StaffName, WorkOrderId};
use crate::base::time::LogTime;
use crate::quarantine::Step;
use crate::staff::{Actor, Delegate};
use crate::state::journal::{JournalBody, JournalRecord, ManualChange};
use crate::state::outcome::Divergence;

/// Maximum number of commands in a log entry; helps to keep record offsets within 16 bits.
pub const BATCH_COMMANDS_MAX: usize = 4_096;

/// Number of records after which a bulk command leaves its remaining items for a later entry.
const RECORDS_SOFT_MAX: usize = 24_000;

/// Number of records after which further commands are refused. No single command can exhaust the remaining 16-bit
/// offsets.
const RECORDS_HARD_MAX: usize = 56_000;

/// The entry that is being applied.
#[derive(Debug, Default)]
pub(crate) struct Entry {
    pub(crate) index: u64,
    pub(crate) at: LogTime,
    pub(crate) journal: Vec<JournalRecord>,
    pub(crate) effects_added: bool,
    /// The part of the entry that is being applied, which names the cause of a panic.
    pub(crate) step: Step,
    pub(crate) digest: EntryDigest,
    pub(crate) diverged: Option<Divergence>,
    /// Accounting context of the command being applied.
    pub(crate) notes: CommandNotes,
    /// The authenticated actor of the command being applied: a staff user (also behind a script's token), a channel or
    /// a named caller. While an approved command runs, its maker. `None` for the node itself.
    pub(crate) actor: Option<StaffName>,
    /// The user or token and the reason in the envelope, if the command being applied has a staff origin.
    pub(crate) staff: Option<(Actor, String)>,
    /// The customer of that user or token, if it is a corporate administrator's.
    pub(crate) corporate: Option<CorporateId>,
    /// The request and its checker, while a decision is applied.
    pub(crate) approval: Option<(ApprovalId, StaffName)>,
    /// Whether the command runs on a copy of the state, as if a checker had approved it.
    pub(crate) is_dry_run: bool,
    /// The work order that the current staff command is for.
    pub(crate) work_order: Option<WorkOrderId>,
}

impl Clone for Entry {
    fn clone(&self) -> Self {
        Self::default()
    }
}

impl Entry {
    /// Returns the name under which records show the actor of the current command.
    pub(crate) fn actor_name(&self) -> String {
        self.actor.map_or_else(|| "node".to_owned(), |name| name.to_string())
    }

    /// Returns `true` if the current command comes from a corporate customer's administrator, or from such a user's
    /// token.
    pub(crate) const fn is_by_administrator(&self) -> bool {
        self.corporate.is_some()
    }

    /// Returns `true` if a checker has approved the current command, or must do so before it takes effect.
    pub(crate) const fn has_checker(&self) -> bool {
        self.approval.is_some() || self.is_dry_run
    }

    /// Returns the province of the current command's actor, if that is a delegate.
    pub(crate) fn delegating_province(&self) -> Option<ProvinceId> {
        Delegate::province_of(&self.actor?.to_string())
    }

    /// Appends a record, linked to its account's `previous` record, and returns its position.
    pub(crate) fn record(&mut self, previous: Option<RecordPosition>, body: JournalBody) -> RecordPosition {
        let offset = u16::try_from(self.journal.len()).expect("the commands and records of an entry are limited");
        let position = RecordPosition::new(self.index, offset);
        self.journal.push(JournalRecord { position, at: self.at, previous, body });
        position
    }

    /// Records the initiator and the reason of a change, unless both are empty.
    pub(crate) fn record_initiator(&mut self, change: ManualChange, by: &str, reason: &str) {
        if !(by.is_empty() && reason.is_empty()) {
            self.record(None, JournalBody::ChangeInitiated { change, by: by.to_owned(), reason: reason.to_owned() });
        }
    }

    /// Ends the staff command whose records begin at offset `first`. Records its maker and checker if it has posted.
    pub(crate) fn end_staff_command(&mut self, first: usize) {
        self.work_order = None;
        let approval = self.approval.take();
        let posted = self.journal[first..].iter().find(|record| matches!(record.body, JournalBody::Posted { .. }));
        if let Some(from) = posted.map(|record| record.position) {
            let (maker, checker) = (self.actor_name(), approval.map(|(_, name)| name.to_string()).unwrap_or_default());
            self.record(None, JournalBody::PostedBy { from, maker, checker });
        }
    }

    /// Returns `true` if another command could overflow the record offset.
    pub(crate) fn is_full(&self) -> bool {
        self.journal.len() >= RECORDS_HARD_MAX
    }

    /// Returns `true` if a bulk command may process one more item.
    pub(crate) fn has_capacity(&self) -> bool {
        self.journal.len() < RECORDS_SOFT_MAX
    }
}
