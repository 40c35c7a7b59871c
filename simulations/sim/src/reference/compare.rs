//! Compares what the model expects of a command with its real reply, records, rows and effects.

use std::collections::BTreeMap;

use mpss_domain::state::journal::{AccountChange, JournalBody};
use mpss_domain::{Batch, LedgerAccount, LogTime, Money, Outcome, Reply, State};

use super::Comparison;
use super::difference::same;
use super::records::{is_account_record, is_real_trade, normalize};
use super::step::{Extent, Step};

/// Ids count milliseconds since 2020 in 41 bits. Log time ends one day before they overflow.
const LOG_TIME_MAX: LogTime = LogTime(1_577_836_800_000 + (1 << 41) - 86_400_000);

/// Checks the time and the replies of an entry.
pub(super) fn check_entry(before: &State, batch: &Batch, replies: &[Reply], after: &State, out: &mut Vec<String>) {
    // Log time never decreases, even if the leader's clock does.
    same(out, "log time", &before.now().max(batch.at).min(LOG_TIME_MAX), &after.now());
    same(out, "the number of replies", &batch.commands.len(), &replies.len());
    for reply in replies.iter().filter(|reply| !reply.replayed) {
        same(out, "the index of a reply", &after.index(), &reply.index);
    }
}

impl Step<'_> {
    /// Compares the command's result. Without an `outcome`, the command was not to be executed.
    pub(super) fn compare(mut self, outcome: Option<&Outcome>, result: &mut Comparison) {
        self.memory.newest_id = self.new_ids.iter().copied().fold(self.memory.newest_id, u64::max);
        if self.extent == Extent::Nothing {
            return result.omissions.append(&mut self.omissions);
        }
        let mut out = std::mem::take(&mut self.differences);
        if let Some(outcome) = outcome {
            same(&mut out, "the outcome", outcome, &self.found.outcome);
        }
        let has_balances = self.extent == Extent::Whole || self.rows.accounts.is_empty() || !self.changes_other_money();
        if !has_balances {
            self.omit("balances that a command also changes for other features");
            self.rows.accounts.clear();
            self.trade.iter_mut().chain(&mut self.found.trade).for_each(drop_balance);
        }
        if self.extent == Extent::Consequences && self.found.trade.starts_with(&self.trade) {
            result.unexplained.extend(self.found.trade.get(self.trade.len()).map(|record| format!("{record:?}")));
        } else {
            out.extend(first_difference(&self.trade, &self.found.trade));
        }
        if self.extent == Extent::Whole {
            let found = self.found.journal.iter().filter(|record| is_account_record(&record.body));
            let found: Vec<_> = found.map(|record| normalize(record.body.clone())).collect();
            out.extend(first_difference(&self.records, &found));
            self.check_links(&mut out);
        }
        // Rows and effects that differ after other records would only repeat that difference.
        if out.is_empty() && result.unexplained.is_empty() {
            self.rows.compare(self.found.state, &mut out);
            self.compare_effects(has_balances, &mut out);
            self.check_untouched_rows(&mut out);
        }
        result.differences.append(&mut out);
        result.omissions.append(&mut self.omissions);
    }

    /// Returns `true` if the real command may have changed an account for a reason that the model has not followed.
    fn changes_other_money(&self) -> bool {
        let bodies = self.found.journal.iter().map(|record| &record.body);
        bodies.filter(|body| !is_real_trade(body, self.before, self.found.state)).any(|body| match body {
            JournalBody::Posted { postings, statement, .. } => {
                statement.is_some() || postings.iter().any(|(account, _)| matches!(account, LedgerAccount::Wallet(_)))
            }
            JournalBody::AccountChanged { change, .. } => *change != AccountChange::Unfrozen,
            JournalBody::CallMoved { .. } => true,
            _ => false,
        })
    }

    /// Checks that each record of an account links to the previous one, and that SPs' events have no gap.
    fn check_links(&self, out: &mut Vec<String>) {
        let mut last_records = BTreeMap::new();
        let mut last_events = BTreeMap::new();
        for record in self.found.journal {
            let account = match &record.body {
                JournalBody::AccountChanged { account, .. } => *account,
                JournalBody::Posted { statement: Some(line), .. } => line.account,
                JournalBody::SpEventPublished { sp, number, .. } => {
                    let last = last_events.insert(*sp, *number).unwrap_or_else(|| self.before.last_sp_event(*sp));
                    same(out, format_args!("the next event of {sp}"), &(last + 1), number);
                    continue;
                }
                _ => continue,
            };
            let previous = last_records.insert(account, record.position);
            let previous = previous.or_else(|| self.before.account(account)?.last_record);
            same(out, format_args!("the previous record of {account}"), &previous, &record.previous);
        }
        for (account, last) in last_records {
            let found = self.found.state.account(account).and_then(|row| row.last_record);
            same(out, format_args!("the last record of {account}"), &Some(last), &found);
        }
    }
}

/// Describes the first record that differs. Later ones would only be shifted.
fn first_difference(expected: &[JournalBody], found: &[JournalBody]) -> Option<String> {
    let equal = expected.iter().zip(found).take_while(|(expected, found)| expected == found).count();
    let name = |list: &[JournalBody]| list.get(equal).map_or("nothing".to_owned(), |body| format!("{body:?}"));
    (expected != found).then(|| format!("record {equal}: expected {}, found {}", name(expected), name(found)))
}

fn drop_balance(body: &mut JournalBody) {
    if let JournalBody::Posted { statement: Some(line), .. } = body {
        line.balance = Money::ZERO;
    }
}
