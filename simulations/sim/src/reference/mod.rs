//! Reference model of a province: a second statement of the rules, which is compared with the state machine command by
//! command.
//!
//! ```text
//!                    ┌─▶ real State::apply ─▶ reply, journal, rows and effects afterwards
//!  rows before ──────┤                                   │ the same?
//!  and one command   └─▶ the model's rule ──▶ the expected ones
//! ```
//!
//! The model reads the rows before each command from the real state. It therefore continues after a command that it
//! does not implement (`scope.rs`), and after a restore. What the state does not expose, or may evict, the model remembers
//! (`memory.rs`). The rows that the model does not write must stay as they are (`untouched.rs`).
//!
//! The model runs none of the domain's commands to predict a result. It does trust the state's queries about features
//! that it does not implement, some of which contain a rule: the blocklist, disputes, former owners, staff identities
//! and automatic limits, and the lookup of a number in the plan.
//!
//! New ids, and the decisions of the controls in `controls.rs`, are taken from the real result if they are possible;
//! their consequences are still compared. Each such decision and each command that is not implemented is reported as
//! an omission.

mod accounts;
mod awards;
mod bills;
mod calls;
mod cash;
mod compare;
mod confirmations;
mod controls;
mod days;
mod difference;
mod draws;
mod ledger;
mod memory;
mod numbers;
mod opening_codes;
mod orders;
mod outbox;
mod password;
mod payer;
mod payment_codes;
mod payments;
mod pin_cards;
mod plan_history;
mod policies;
mod prizes;
mod products;
mod pruning;
mod purchase;
mod rails;
mod records;
mod refunds;
mod replies;
mod reservations;
mod reversals;
mod rows;
mod scope;
mod shipping;
mod sp_events;
mod staff;
mod step;
mod tickets;
mod timers;
mod transfers;
mod untouched;
mod upp;
mod wallet;

use mpss_domain::{Batch, Command, CommandEnvelope, JournalRecord, Outcome, ProvinceId, Reply, State};

use self::days::day_of;
use self::ledger::Ledger;
use self::memory::Memory;
use self::records::trade_records;
use self::replies::{Lookup, Replies};
use self::step::{Found, Step};

/// Maximum length of a command quoted in a difference, in characters.
const QUOTED_MAX: usize = 400;

/// The omission of an entry that cannot be applied command by command.
const EVICTED: &str = "commands whose rows are being evicted";

/// The reference model of one province.
#[derive(Debug)]
pub struct Reference {
    /// The real state after the last entry.
    state: State,
    memory: Memory,
    replies: Replies,
    ledger: Ledger,
}

/// The result of comparing one log entry.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Comparison {
    /// The points in which the state machine and the model disagree.
    pub differences: Vec<String>,
    /// The commands and decisions that the model took from the state machine.
    pub omissions: Vec<String>,
    /// The records of purchases, reversals, refunds and awards that a command outside the model wrote, and that no rule
    /// of the model explains.
    pub unexplained: Vec<String>,
}

impl Reference {
    /// Creates the model of a province before its first log entry.
    #[must_use]
    pub fn new(province: ProvinceId) -> Self {
        Self { memory: Memory::complete(), ..Self::resume(&State::new(province)) }
    }

    /// Creates a model that has not seen the entries that led to `state`.
    #[must_use]
    pub fn resume(state: &State) -> Self {
        Self {
            state: state.clone(),
            memory: Memory::with_gaps(),
            replies: Replies::default(),
            ledger: Ledger::default(),
        }
    }

    /// Compares the next log entry, given its real replies and journal and the real state `after` it.
    pub fn compare(
        &mut self,
        batch: &Batch,
        replies: &[Reply],
        journal: &[JournalRecord],
        after: &State,
    ) -> Comparison {
        let before = std::mem::replace(&mut self.state, after.clone());
        let mut result = Comparison::default();
        compare::check_entry(&before, batch, replies, after, &mut result.differences);
        self.ledger.follow(journal, &before);
        self.replies.set_time(after.now(), before.policy().duplicate_window_ms);
        // A new day, a scheduled policy and the steps of a restore take effect at the start of an entry.
        let has_plain_start = day_of(before.now()) == day_of(after.now())
            && before.policy_version() == after.policy_version()
            && !self.memory.has_gaps;
        match (&batch.commands[..], replies) {
            ([command], [reply]) if has_plain_start => {
                let found = Found::new(&before, reply.outcome.clone(), journal, after);
                self.compare_command(&before, command, reply, found, &mut result);
            }
            _ => self.compare_one_by_one(before, batch, replies, journal, &mut result),
        }
        result
    }

    /// Checks what must hold whenever no entry is being applied: the number plan, the national products, the timers and
    /// the trial balance.
    #[must_use]
    pub fn check_state(&self) -> Vec<String> {
        let mut differences = Vec::new();
        if let Some(history) = &self.memory.plan {
            history.compare(&self.state, &mut differences);
        }
        self.ledger.compare(&self.state, &mut differences);
        differences.extend(timers::check_earliest(&self.state, &self.memory));
        differences
    }

    /// Applies each command to a copy of the state as an entry of its own, because only that shows the rows between two
    /// commands.
    fn compare_one_by_one(
        &mut self,
        mut before: State,
        batch: &Batch,
        replies: &[Reply],
        journal: &[JournalRecord],
        result: &mut Comparison,
    ) {
        let expected = trade_records(journal, &before, &self.state);
        let mut separate = Vec::new();
        let mut is_same = true;
        before.apply(before.index() + 1, &Batch { at: batch.at, commands: Vec::new() });
        for (command, reply) in batch.commands.iter().zip(replies) {
            let mut after = before.clone();
            let mut applied = after.apply(before.index() + 1, &Batch { at: batch.at, commands: vec![command.clone()] });
            let found = Found::new(&before, applied.replies.remove(0).outcome, &applied.journal, &after);
            // Each entry of the copy may evict rows that its next command needs.
            if found.outcome == Outcome::NotInMemory && reply.outcome != Outcome::NotInMemory {
                self.memory = Memory::with_gaps();
                return result.omissions.push(EVICTED.to_owned());
            }
            separate.extend(found.trade.iter().cloned());
            is_same &= without_position(&found.outcome) == without_position(&reply.outcome);
            self.compare_command(&before, command, reply, found, result);
            before = after;
        }
        if is_same && separate == expected {
            return;
        }
        if before.cold_policy().is_some() {
            // The model has followed the copy, and not the real entry.
            self.memory = Memory::with_gaps();
            result.omissions.push(EVICTED.to_owned());
        } else {
            result
                .differences
                .push(format!("the entry's commands have another result one by one than {replies:?}, {expected:?}"));
        }
    }

    /// Compares one command. `reply` is that of the real entry, whose index a copy of the state does not share.
    fn compare_command(
        &mut self,
        before: &State,
        command: &CommandEnvelope,
        reply: &Reply,
        found: Found<'_>,
        result: &mut Comparison,
    ) {
        let mut own = Comparison::default();
        let after = found.state;
        let journal = found.journal;
        let lookup = self.replies.look_up(command, reply, before, self.memory.has_gaps);
        let mut step = Step::new(before, found, &mut self.memory);
        // A recall that is refused for one proof still loads the rows of the others.
        step.may_recall = matches!(command.command, Command::Recall(_));
        match lookup {
            Lookup::Known(expected) => {
                difference::same(&mut own.differences, "the reply", &expected, reply);
                step.compare(None, &mut own);
            }
            Lookup::New => {
                difference::same(&mut own.differences, "whether the reply is a stored one", &false, &reply.replayed);
                let outcome = step.execute(command);
                step.compare(Some(&outcome), &mut own);
                self.replies.remember(command, reply, after);
            }
        }
        self.memory.follow(&command.command, journal);
        let name_command = |what: String| format!("{}: {what}", quoted(command));
        result.differences.extend(own.differences.into_iter().map(name_command));
        result.unexplained.extend(own.unexplained.into_iter().map(name_command));
        result.omissions.extend(own.omissions);
    }
}

/// Drops the position in the log that the view of an account contains.
fn without_position(outcome: &Outcome) -> Outcome {
    let mut outcome = outcome.clone();
    if let Outcome::Account(view) = &mut outcome {
        view.account.last_record = None;
        view.withdrawal = None;
    }
    outcome
}

fn quoted(command: &CommandEnvelope) -> String {
    let mut text = format!("{:?}", command.command);
    if let Some((end, _)) = text.char_indices().nth(QUOTED_MAX) {
        text.truncate(end);
        text.push('…');
    }
    text
}
