//! The state machine: a batch of commands goes in, a reply for each comes out. It knows which verb is
//! whose; what a verb does is in the verb's file.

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

/// Log time at most: identities count milliseconds since 2020 in 41 bits.
const LOG_TIME_MAX: LogTime = LogTime(1_577_836_800_000 + (1 << 41) - 86_400_000);

impl State {
    /// Applies log entry `index`. Total: whatever the commands say, each gets a reply, and a
    /// refusal is a reply.
    ///
    /// # Panics
    /// When a money invariant does not hold afterwards: the replica must not go on. When entries do
    /// not come in the order of the log, or hold more than [`BATCH_COMMANDS_MAX`] commands. When an
    /// entry raises the version above [`StateVersion::NEWEST`]: see [`Batch::raises_to`].
    pub fn apply(&mut self, index: u64, batch: &Batch) -> Applied {
        assert!(index > self.index, "log entry {index} comes after {}", self.index);
        assert!(batch.commands.len() <= BATCH_COMMANDS_MAX, "a log entry holds {} commands", batch.commands.len());
        if let Some(to) = batch.raises_to() {
            assert!(to <= StateVersion::NEWEST, "log entry {index} asks for state version {to}");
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
        // A purchase, the usual command, leaves six records; a delivery, of which one command has many, three.
        let records = |command: &Command| match &command.verb {
            Verb::RecordDeliveries(told) => 3 * told.answers.len(),
            _ => 6,
        };
        self.entry.journal.reserve(batch.commands.iter().map(records).sum());
        for (place, command) in batch.commands.iter().enumerate() {
            if place.is_multiple_of(prefetch::COMMANDS) {
                prefetch::rows_of(self, &batch.commands[place..batch.commands.len().min(place + prefetch::COMMANDS)]);
            }
            let records = self.entry.journal.len();
            let reply = answer(self, command);
            self.books.check();
            suspense::check(self);
            self.entry.notes = CommandNotes::default();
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

/// The first answer again to a repeated request, or the verb's.
fn answer(state: &mut State, command: &Command) -> Reply {
    let not_in_memory = Reply { outcome: Outcome::NotInMemory, index: state.index, replayed: false };
    if !gate::admits(state, &command.verb) {
        return not_in_memory;
    }
    let Some(request) = command.request else {
        return Reply { outcome: execute(state, command), index: state.index, replayed: false };
    };
    let asked = if let Verb::AskAct(ask) = &command.verb { &ask.verb } else { &command.verb };
    let order = match *asked {
        Verb::ReverseOrder(ReverseOrder { order, .. })
        | Verb::RefundOrder(RefundOrder { order, .. })
        | Verb::RevealCards(RevealCards { order, .. }) => Some(order),
        _ => None,
    };
    let place = match state.look_up(request, order) {
        Known::Nothing(place) => place,
        #[cfg(feature = "mutants")]
        Known::Same(_) if state.mutant == Some(crate::base::mutant::Mutant::DoubleDebitOnRetry) => {
            return Reply { outcome: execute(state, command), index: state.index, replayed: false };
        }
        // Whoever asked reads the rows that the answer names.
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
        // With an order that is not kept its answers would never be forgotten.
        let kept = order.filter(|id| state.order(*id).is_some());
        state.remember(&place, request, kept, outcome.clone());
    }
    Reply { outcome, index: state.index, replayed: false }
}

fn execute(state: &mut State, Command { origin, verb, .. }: &Command) -> Outcome {
    // This refusal is transient, so the caller may retry.
    if verb.since() > state.version || state.entry.is_full() {
        return Outcome::Refused(Refusal::NotYet);
    }
    let run = |state: &mut State| {
        let result = match verb {
            Verb::AskAct(ask) => approval::ask_act(state, ask),
            Verb::DecideAct(decision) => approval::decide_act(state, decision),
            _ => verb.decide(state),
        };
        result.unwrap_or_else(Outcome::Refused)
    };
    match origin {
        Origin::Local => run(state),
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

/// Chains the digest of what this entry did, and hands it out.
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
