//! The state machine: applies a batch of commands and returns one reply per command. This module dispatches; each rule
//! is in the module of its command.

pub(crate) mod acknowledge;
pub mod batch;
pub(crate) mod capabilities;
pub(crate) mod check_all;
pub mod command;
pub mod compare_digest;
pub(crate) mod forget;
mod prefetch;
pub(crate) mod raise_version;
pub mod reseal;
pub(crate) mod tick;

use crate::accounting::balancing::suspense;
use crate::accounting::days::cut;
use crate::accounting::events;
use crate::accounting::noted::CommandNotes;
use crate::audit::signatures;
use crate::base::refusal::Refusal;
use crate::base::time::LogTime;
use crate::base::version::StateVersion;
use crate::cold::{gate, leave};
use crate::machine::batch::{Batch, Command, Origin};
use crate::machine::command::{RefundOrder, RevealCards, ReverseOrder, Verb};
use crate::staff::approval;
use crate::state::State;
use crate::state::entry::BATCH_COMMANDS_MAX;
use crate::state::outcome::{Applied, Outcome, Reply};
use crate::state::requests::Known;

/// The latest supported log time. Ids store milliseconds since 2020 in 41 bits.
const LOG_TIME_MAX: LogTime = LogTime(1_577_836_800_000 + (1 << 41) - 86_400_000);

impl State {
    /// Applies log entry `index`. Every command gets a reply; an invalid command gets a refusal.
    ///
    /// # Panics
    /// - If a money invariant is violated after a command: the replica must stop.
    /// - If `index` is not above the last applied index, or the batch has more than [`BATCH_COMMANDS_MAX`] commands.
    /// - If the batch raises the state version above [`StateVersion::NEWEST`]; check [`Batch::raises_to`] first.
    pub fn apply(&mut self, index: u64, batch: &Batch) -> Applied {
        assert!(index > self.index, "log entry {index} comes after {}", self.index);
        assert!(batch.commands.len() <= BATCH_COMMANDS_MAX, "a log entry holds {} commands", batch.commands.len());
        if let Some(to) = batch.raises_to() {
            assert!(to <= StateVersion::NEWEST, "log entry {index} requires state version {to}");
        }
        let is_first = self.now == LogTime(0);
        self.index = index;
        self.now = self.now.max(batch.at).min(LOG_TIME_MAX);
        self.entry.index = index;
        self.entry.at = self.now;
        if is_first {
            cut::open_first_day(self);
        }
        self.requests.rotate(self.now, self.policy.duplicate_window_ms);
        #[cfg(feature = "mutants")]
        let cuts_first =
            !self.is_mutant(crate::base::mutant::Mutant::CutAfterFirstCommand) || batch.commands.is_empty();
        #[cfg(not(feature = "mutants"))]
        let cuts_first = true;
        if cuts_first {
            cut::begin_entry(self);
        }
        self.entry.digest.feed(&self.entry.journal);

        let mut replies = Vec::with_capacity(batch.commands.len());
        // A purchase, the most common command, writes six records. Each delivery of a `RecordDeliveries` writes three.
        let records = |command: &Command| match &command.verb {
            Verb::RecordDeliveries(deliveries) => 3 * deliveries.answers.len(),
            _ => 6,
        };
        self.entry.journal.reserve(batch.commands.iter().map(records).sum());
        for (offset, command) in batch.commands.iter().enumerate() {
            if offset.is_multiple_of(prefetch::COMMANDS) {
                prefetch::rows_of(self, &batch.commands[offset..batch.commands.len().min(offset + prefetch::COMMANDS)]);
            }
            let records = self.entry.journal.len();
            let reply = reply_to(self, command);
            self.books.check();
            suspense::check(self);
            (self.entry.notes, self.entry.actor, self.entry.staff) = (CommandNotes::default(), None, None);
            if !cuts_first {
                cut::begin_entry(self);
            }
            self.entry.digest.feed(&self.entry.journal[records..]);
            self.entry.digest.feed(&reply);
            self.entry.digest.end_command();
            replies.push(reply);
        }
        leave::end_entry(
            self,
            batch.commands.len(),
            batch.commands.iter().any(|command| matches!(command.verb, Verb::Tick)),
        );
        finish_entry(self, replies)
    }
}

/// Executes `command`, or replays the stored reply if its request id is known.
fn reply_to(state: &mut State, command: &Command) -> Reply {
    let not_in_memory = Reply { outcome: Outcome::NotInMemory, index: state.index, replayed: false };
    if !gate::admits(state, &command.verb) {
        return not_in_memory;
    }
    let Some(request) = command.request else {
        return Reply { outcome: execute(state, command), index: state.index, replayed: false };
    };
    let order = match command.verb {
        Verb::ReverseOrder(ReverseOrder { order, .. })
        | Verb::RefundOrder(RefundOrder { order, .. })
        | Verb::RevealCards(RevealCards { order, .. }) => Some(order),
        _ => None,
    };
    let slot = match state.look_up(request, order) {
        Known::Nothing(slot) => slot,
        #[cfg(feature = "mutants")]
        Known::Same(_) if state.mutant == Some(crate::base::mutant::Mutant::DoubleDebitOnRetry) => {
            return Reply { outcome: execute(state, command), index: state.index, replayed: false };
        }
        // The caller will read the rows that the stored outcome refers to, so they must be in memory.
        Known::Same(first) if !gate::admits(state, &first.outcome) => return not_in_memory,
        Known::Cold => return not_in_memory,
        Known::Same(first) => return Reply { outcome: first.outcome, index: first.index, replayed: true },
        Known::OtherContent => {
            let outcome = Outcome::Refused(Refusal::DuplicateRequest);
            return Reply { outcome, index: state.index, replayed: false };
        }
    };
    let outcome = execute(state, command);
    if !matches!(outcome, Outcome::Refused(refusal) if refusal.is_transient()) {
        // Replies stored under an order are pruned with it, so the order must exist.
        let kept = order.filter(|id| state.order(*id).is_some());
        state.remember(&slot, request, kept, outcome.clone());
    }
    Reply { outcome, index: state.index, replayed: false }
}

fn execute(state: &mut State, Command { origin, verb, .. }: &Command) -> Outcome {
    // This refusal is transient, so the caller may retry.
    if verb.since() > state.version || state.entry.is_full() {
        return Outcome::Refused(Refusal::NotYet);
    }
    let run = |state: &mut State| verb.decide(state).unwrap_or_else(Outcome::Refused);
    match origin {
        Origin::Local => run(state),
        Origin::Staff { actor, reason } => {
            approval::execute(state, **actor, reason, verb).unwrap_or_else(Outcome::Refused)
        }
        Origin::Named(name) => {
            state.entry.actor = Some(**name);
            run(state)
        }
        Origin::Province { note, evidence } => {
            let run = |state: &mut State| match note {
                Some(note) => events::with_note(state, **note, run),
                None => run(state),
            };
            match evidence {
                Some(evidence) => signatures::keep(state, evidence, run),
                None => run(state),
            }
        }
    }
}

/// Updates the running digest and returns the results of the entry.
fn finish_entry(state: &mut State, replies: Vec<Reply>) -> Applied {
    let journal = std::mem::take(&mut state.entry.journal);
    state.entry.digest.feed(&(state.index, state.now, state.version));
    state.digest = state.entry.digest.chain(state.digest);
    state.digests.push(state.index, state.digest);
    Applied {
        replies,
        journal,
        effects_added: std::mem::take(&mut state.entry.effects_added),
        diverged: state.entry.diverged.take(),
    }
}
