//! The summary of the log entries that a restore rolls back.

use std::collections::BTreeMap;

use crate::accounting::cdrs::{CdrFile, CdrKind};
use crate::accounting::settlement::{Settlement, SettlementStatus};
use crate::base::ids::SettlementId;
use crate::base::money::Money;
use crate::base::time::LogTime;
use crate::orders::OrderEvent;
use crate::restore::DiscardedCredits;
use crate::staff::Permission;
use crate::state::State;
use crate::state::journal::{JournalBody, JournalRecord};

/// What happened after a restore point, as far as the source of the restore shows it.
#[derive(Debug, Default)]
pub struct Rollback {
    /// Index and log time of the first and the last entry.
    entries: Option<[(u64, LogTime); 2]>,
    orders: u64,
    /// Count and total of the CDRs, by description.
    cdrs: BTreeMap<&'static str, (u64, Money)>,
    files: Vec<CdrFile>,
    settlements: BTreeMap<SettlementId, Settlement>,
    payouts: BTreeMap<u64, Settlement>,
    /// One line for each change that may have withdrawn access.
    access_changes: Vec<String>,
    /// Serial number of the newest call at the restore point.
    last_serial: u64,
    credits: DiscardedCredits,
}

impl Rollback {
    /// Returns an empty summary for a restore to `point`.
    #[must_use]
    pub fn after(point: &State) -> Self {
        Self { last_serial: point.rails.last_serial, ..Self::default() }
    }

    /// Adds the next log entry, with the state after it and its journal records.
    pub fn add(&mut self, index: u64, state: &State, journal: Vec<JournalRecord>) {
        let entry = (index, state.now);
        self.entries.get_or_insert([entry; 2])[1] = entry;
        for record in journal {
            match record.body {
                JournalBody::OrderMoved { event: OrderEvent::Created, .. } => self.orders += 1,
                JournalBody::Charged(cdr) => {
                    let description = match cdr.kind {
                        CdrKind::Charge => "purchases charged",
                        CdrKind::Reversal | CdrKind::Refund => "reversals and refunds",
                        kind if kind.is_debit() => "transfers and other debits",
                        _ => "top-ups and other credits",
                    };
                    let (count, total) = self.cdrs.entry(description).or_default();
                    *count += 1;
                    *total += cdr.amount;
                }
                JournalBody::CallMoved { call, .. } if let Some(call) = state.call(call) => {
                    self.credits.observe(state, call, self.last_serial);
                }
                JournalBody::CdrFileClosed(file) => self.files.push(*file),
                JournalBody::SettledFor(row) => {
                    if let (SettlementStatus::Instructed, Some(reference)) = (row.status, row.payout_reference) {
                        self.payouts.insert(reference, (*row).clone());
                    }
                    self.settlements.insert(row.id, *row);
                }
                JournalBody::Audited { record, .. } => self.access_changes.extend(access_change(&record)),
                _ => {}
            }
        }
    }

    /// Completes the summary with the state after the last entry.
    pub fn finish(&mut self, state: &State) {
        self.credits.drop_unexecuted(state);
    }

    /// Returns the credits to subscribers that were sent after the restore point.
    #[must_use]
    pub const fn credits(&self) -> &DiscardedCredits {
        &self.credits
    }

    /// Records these credits in the restored state, so that it does not pay them again.
    pub fn carry_credits(&self, restored: &mut State) {
        self.credits.carry_to(restored);
    }

    /// Returns the summary as lines of text, with amounts in yuan.
    #[must_use]
    pub fn lines(&self) -> Vec<String> {
        let Some([(first, from), (last, until)]) = self.entries else {
            return vec![
                "rolled back: no later entry was read from this source; the lost group may have had more".to_owned(),
            ];
        };
        let mut lines = vec![
            format!("rolled back: log entries {first} to {last}, {from} to {until}"),
            format!("  orders placed: {}", self.orders),
        ];
        lines.extend(
            self.cdrs.iter().map(|(description, (count, total))| format!("  {description}: {count}, {total} yuan")),
        );
        lines.extend(self.credits.totals());
        lines.extend(
            self.files
                .iter()
                .map(|file| format!("  CDR file {}: {} records from {}", file.name(), file.records, file.first)),
        );
        lines.extend(self.settlements.values().map(|row| {
            let Settlement { id, counterparty, from_day, upto_day, payout, .. } = row;
            format!(
                "  settlement {id} with {counterparty}, {from_day} to {upto_day}: {}, {payout} yuan",
                row.status.name()
            )
        }));
        lines.extend(self.payouts.iter().map(|(reference, row)| {
            format!("  payout {reference:016} to {}: {} yuan, settlement {}", row.counterparty, row.payout, row.id)
        }));
        lines.extend_from_slice(&self.access_changes);
        lines
    }
}

/// Describes an audit record if it has suspended, revoked or replaced a user, token, channel, SP, key or till.
fn access_change(record: &str) -> Option<String> {
    const CHANGES: [Permission; 13] = [
        Permission::UserRole,
        Permission::UserFactor,
        Permission::UserSuspend,
        Permission::PrivilegedSuspend,
        Permission::UserRecover,
        Permission::TokenCreate,
        Permission::TokenRevoke,
        Permission::ChannelSet,
        Permission::ChannelRevoke,
        Permission::SpSuspend,
        Permission::SpKeySet,
        Permission::SpKeyRevoke,
        Permission::TerminalBlock,
    ];
    let record: serde_json::Value = serde_json::from_str(record).ok()?;
    let action = record["action"].as_str()?;
    (record["outcome"] == "done" && CHANGES.iter().any(|change| change.rule().name == action))
        .then(|| format!("  access change to repeat: {action} {}", record["about"]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_completed_access_changes_are_listed() {
        let line = |action: &str, outcome: &str| {
            access_change(&serde_json::json!({"about": ["mei"], "action": action, "outcome": outcome}).to_string())
        };
        assert_eq!(line("user.suspend", "done").as_deref(), Some(r#"  access change to repeat: user.suspend ["mei"]"#));
        assert!(line("terminal.block", "done").is_some());
        assert_eq!((line("user.suspend", "refused"), line("user.sign_in", "done")), (None, None));
    }
}
