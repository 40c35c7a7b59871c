//! Counts the commands that move money: those that post to the ledger or change a call on a payment rail.
//!
//! A test of the domain derives their list from its business scripts. A run in which another command moves money is
//! inconclusive, because a sweep would not notice that it has missed that command.

use mpss_domain::Outcome;
use mpss_domain::state::journal::JournalBody;

use super::{Observation, Property, executed};
use crate::tally::{ACCEPTED_PREFIX, MOVED_PREFIX, Tally};

/// Returns the names of the commands that move money.
pub(crate) fn names() -> impl Iterator<Item = &'static str> {
    include_str!("../../../../domain/tests/money_commands.txt").lines()
}

pub(crate) struct MoneyCommands(pub(crate) Tally);

impl Property for MoneyCommands {
    fn name(&self) -> &'static str {
        "the commands that move money are known"
    }

    fn clause(&self) -> &'static str {
        super::SIMULATOR
    }

    fn survives_rollback(&self) -> bool {
        true
    }

    fn observe(&mut self, seen: &Observation<'_>) -> Vec<String> {
        let Observation::Applied { entry, first: true, .. } = seen else { return Vec::new() };
        let mut listed = Vec::new();
        for (command, reply) in entry.batch.commands.iter().zip(entry.replies) {
            let name = executed(&command.command, entry.state).name();
            let is_accepted = !reply.replayed
                && !matches!(
                    reply.outcome,
                    Outcome::Refused(_) | Outcome::ApprovalPending(_) | Outcome::NotInMemory | Outcome::CredentialEnded
                );
            if names().any(|known| known == name) {
                listed.push(name);
                self.0.add(&format!("{ACCEPTED_PREFIX}{name}"), is_accepted.into());
            }
        }
        let bodies = || entry.journal.iter().map(|record| &record.body);
        // A day cut precedes the commands of its entry, and has postings of its own.
        if !bodies().any(|body| matches!(body, JournalBody::Posted { .. } | JournalBody::CallMoved { .. }))
            || bodies().any(|body| matches!(body, JournalBody::DayCut(_)))
        {
            return Vec::new();
        }
        listed.dedup();
        match listed[..] {
            [] => {
                let commands = entry.batch.commands.iter();
                let names: Vec<_> = commands.map(|command| executed(&command.command, entry.state).name()).collect();
                return vec![format!("one of {names:?} has moved money; add a business script in which it does")];
            }
            [only] => self.0.count(&format!("{MOVED_PREFIX}{only}")),
            // The records of an entry do not name their command.
            _ => {}
        }
        Vec::new()
    }
}
