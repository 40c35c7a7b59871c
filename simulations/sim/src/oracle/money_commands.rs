//! Counts the commands that move money: those that post to the ledger or change a call on a payment rail.
//!
//! A test of the domain derives most of their list from its business scripts. A run in which another command moves money is
//! inconclusive, because a sweep would not notice that it has missed that command.

use std::collections::{BTreeMap, BTreeSet};

use mpss_cluster::AppliedEntry;
use mpss_domain::orders::OrderEvent;
use mpss_domain::rails::call::{CallStep, Phase, Subject};
use mpss_domain::state::journal::{AccountChange, JournalBody, PostingReason};
use mpss_domain::{AccountId, Command, OrderId, Outcome, RefundId, State};

use super::{Observation, Property, executed};
use crate::tally::{MOVED_PREFIX, Tally};

/// The commands that follow a restore, where the derivation from the scripts ends.
const AFTER_RESTORE: [&str; 3] = ["BookLostPrepayment", "ReleaseCollection", "ReleasePayouts"];
/// The commands that only set a timer, which then moves the money.
const BY_TIMER: [&str; 3] = [CANCEL_DRAW, "MigrateWallet", "MigrateWallets"];
const CANCEL_DRAW: &str = "CancelDraw";

/// Returns the names of the commands that move money.
pub(crate) fn all() -> impl Iterator<Item = &'static str> {
    direct().chain(BY_TIMER)
}

fn direct() -> impl Iterator<Item = &'static str> {
    include_str!("../../../../domain/tests/money_commands.txt").lines().chain(AFTER_RESTORE)
}

pub(crate) struct MoneyCommands {
    tally: Tally,
    /// The wallets that have moved to the UPP and await their first sweep, each with the command.
    migrated: BTreeMap<AccountId, &'static str>,
    /// The wallets at the UPP whose line has ended and whose balance is not yet in the former owner's wallet.
    orphaned: BTreeMap<AccountId, &'static str>,
    /// The pending refunds of bets on cancelled draws.
    stakes: BTreeSet<RefundId>,
}

impl MoneyCommands {
    pub(crate) fn new(tally: Tally) -> Self {
        Self { tally, migrated: BTreeMap::new(), orphaned: BTreeMap::new(), stakes: BTreeSet::new() }
    }

    fn count(&self, name: &str) {
        self.tally.count(&format!("{MOVED_PREFIX}{name}"));
    }

    /// Notes the wallets for which a command of `entry` has set a timer.
    fn note_timers(&mut self, entry: &AppliedEntry<'_>) {
        for record in entry.journal {
            let JournalBody::AccountChanged { account, change } = &record.body else { continue };
            for command in entry.batch.commands.iter().map(|command| executed(&command.command, entry.state)) {
                let wallets = match (&*command, change) {
                    (Command::MigrateWallet(one), AccountChange::MovedToUpp) if one.account == *account => {
                        &mut self.migrated
                    }
                    (Command::MigrateWallets(batch), AccountChange::MovedToUpp) if batch.accounts.contains(account) => {
                        &mut self.migrated
                    }
                    (Command::RecordLineEvent(_), AccountChange::Closed) if entry.state.is_kept_by_upp(*account) => {
                        &mut self.orphaned
                    }
                    _ => continue,
                };
                wallets.insert(*account, command.name());
            }
        }
    }

    /// Counts a command once the timer that it has set has moved money.
    fn follow_timers(&mut self, entry: &AppliedEntry<'_>) {
        let has_tick = entry.batch.commands.iter().any(|command| matches!(command.command, Command::Tick));
        for record in entry.journal {
            let name = match record.body {
                JournalBody::CallMoved { call, step: CallStep::Credit, phase: Phase::Approved } => {
                    let sweep = entry.state.call(call).filter(|row| matches!(row.subject, Subject::Sweep(_)));
                    sweep.and_then(|row| self.migrated.remove(&row.account))
                }
                JournalBody::Posted { reason: PostingReason::PayOut(account), .. } => self.orphaned.remove(&account),
                JournalBody::OrderMoved { order, event: OrderEvent::RefundRequested(refund, _) } => {
                    self.stakes.extend((has_tick && is_on_cancelled_draw(entry.state, order)).then_some(refund));
                    None
                }
                JournalBody::OrderMoved { event: OrderEvent::Refunded(refund, _), .. } => {
                    self.stakes.remove(&refund).then_some(CANCEL_DRAW)
                }
                _ => None,
            };
            if let Some(name) = name {
                self.count(name);
            }
        }
    }
}

fn is_on_cancelled_draw(state: &State, id: OrderId) -> bool {
    let bet = state.order(id).zip(state.draw_of(id));
    bet.and_then(|(order, draw)| state.draw_record(order.product.id, draw.id))
        .is_some_and(|row| row.cancelled.is_some())
}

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
        self.note_timers(entry);
        self.follow_timers(entry);
        let bodies = || entry.journal.iter().map(|record| &record.body);
        // A day cut precedes the commands of its entry, and has postings of its own.
        if !bodies().any(|body| matches!(body, JournalBody::Posted { .. } | JournalBody::CallMoved { .. }))
            || bodies().any(|body| matches!(body, JournalBody::DayCut(_)))
        {
            return Vec::new();
        }
        let names: Vec<_> =
            entry.batch.commands.iter().map(|command| executed(&command.command, entry.state).name()).collect();
        let is_listed = |name: &str| direct().any(|known| known == name);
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
            self.count(only);
        }
        Vec::new()
    }
}
