//! Counts the commands that move money: those that post to the ledger or change a call on a payment rail.
//!
//! A test of the domain derives their list from its business scripts. A run in which another command moves money is
//! inconclusive, because a sweep would not notice that it has missed that command.

use std::collections::BTreeSet;

use mpss_domain::Outcome;
use mpss_domain::state::journal::JournalBody;

use super::{Observation, Property, executed};
use crate::tally::{MOVED_PREFIX, Tally};

/// The commands that can move money, but that no workload sends in such a way.
pub(crate) const NOT_SIMULATED: [&str; 7] = [
    // These follow a restore, where the derivation from the scripts ends.
    "BookLostPrepayment",
    "ReleaseCollection",
    "ReleasePayouts",
    // These set a timer, which then moves the money.
    "CancelDraw",
    "MigrateWallet",
    "MigrateWallets",
    // The lines that the workloads end have no money that would move at once.
    "RecordLineEvent",
];

/// Returns the names of the commands that move money in a simulation.
pub(crate) fn simulated() -> impl Iterator<Item = &'static str> {
    include_str!("../../../../domain/tests/money_commands.txt").lines().filter(|name| !NOT_SIMULATED.contains(name))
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
        let bodies = || entry.journal.iter().map(|record| &record.body);
        // A day cut precedes the commands of its entry, and has postings of its own.
        if !bodies().any(|body| matches!(body, JournalBody::Posted { .. } | JournalBody::CallMoved { .. }))
            || bodies().any(|body| matches!(body, JournalBody::DayCut(_)))
        {
            return Vec::new();
        }
        let names: Vec<_> =
            entry.batch.commands.iter().map(|command| executed(&command.command, entry.state).name()).collect();
        let is_listed = |name: &str| simulated().chain(NOT_SIMULATED).any(|known| known == name);
        if !names.iter().any(|name| is_listed(name)) {
            return vec![format!("one of {names:?} has moved money; add a business script in which it does")];
        }
        let accepted = names.into_iter().zip(entry.replies).filter(|(name, reply)| {
            let is_refused = matches!(
                reply.outcome,
                Outcome::Refused(_) | Outcome::ApprovalPending(_) | Outcome::NotInMemory | Outcome::CredentialEnded
            );
            is_listed(name) && !reply.replayed && !is_refused
        });
        let accepted: BTreeSet<_> = accepted.map(|(name, _)| name).collect();
        // The records of an entry do not name their command, so only an entry with one candidate counts.
        if let Some(only) = accepted.first().filter(|_| accepted.len() == 1) {
            self.0.count(&format!("{MOVED_PREFIX}{only}"));
        }
        Vec::new()
    }
}
