//! Manual journal entries. They use only [`LedgerAccount::OWN`], so they change neither a subledger nor client money.

use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::accounting::general_ledger::JournalEntry;
use crate::base::ids::ApprovalId;
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::base::time::BusinessDay;
use crate::controls::Permit;
use crate::ledger::LedgerAccount;
use crate::ledger::books::{Books, Turnover};
use crate::staff::Permission;
use crate::staff::case::{Case, StaffCommand};
use crate::state::State;
use crate::state::journal::{JournalBody, PostingReason};
use crate::state::outcome::Outcome;

/// Maximum number of lines in an entry.
pub const LINES_MAX: usize = 20;
/// Maximum amount of a line: ten billion yuan.
pub const LINE_AMOUNT_MAX: Money = Money::INPUT_MAX;

/// Command that posts a manual journal entry. It always requires a checker.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct PostJournalEntry {
    /// The explanation.
    pub memo: String,
    /// Postings in fen: positive debits, negative credits.
    pub lines: Vec<(LedgerAccount, Money)>,
}

/// Command that posts the opposite of a manual journal entry. It always requires a checker.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ReverseJournalEntry {
    /// The entry to reverse.
    pub entry: ApprovalId,
    /// The explanation.
    pub memo: String,
}

impl StaffCommand for PostJournalEntry {
    fn case(&self, _: &State) -> Case {
        let lines: Vec<_> = self.lines.iter().map(|(account, amount)| format!("{account} {amount}")).collect();
        let case = Case::new(Permission::JournalPost, "journal-entry").after(json!({ "lines": lines }));
        Case { reason: Some(self.memo.clone()), ..case }
    }
}

impl StaffCommand for ReverseJournalEntry {
    fn case(&self, _: &State) -> Case {
        Case { reason: Some(self.memo.clone()), ..Case::new(Permission::JournalPost, self.entry).after("reversed") }
    }
}

/// Posts an entry on the open day.
///
/// # Errors
/// In this order: [`Refusal::ControlAccount`], [`Refusal::JournalEntryUnbalanced`].
pub(crate) fn post_entry(state: &mut State, command: &PostJournalEntry) -> Result<Outcome, Refusal> {
    if command.lines.iter().any(|(account, _)| !LedgerAccount::OWN.contains(account)) {
        return Err(Refusal::ControlAccount);
    }
    let amounts = || command.lines.iter().map(|(_, amount)| *amount);
    if !(2..=LINES_MAX).contains(&command.lines.len())
        || amounts().any(|amount| amount == Money::ZERO || !(-LINE_AMOUNT_MAX..=LINE_AMOUNT_MAX).contains(&amount))
        || amounts().sum::<Money>() != Money::ZERO
    {
        return Err(Refusal::JournalEntryUnbalanced);
    }
    post(state, &command.memo, command.lines.clone(), None);
    Ok(Outcome::Done)
}

/// Posts the opposite of an entry on the open day.
///
/// # Errors
/// In this order: [`Refusal::JournalEntryNotFound`], [`Refusal::JournalEntryReversed`].
pub(crate) fn reverse_entry(state: &mut State, command: &ReverseJournalEntry) -> Result<Outcome, Refusal> {
    let original = state.journal_entry(command.entry).ok_or(Refusal::JournalEntryNotFound)?.clone();
    if original.reversal.is_some() || original.reverses.is_some() {
        return Err(Refusal::JournalEntryReversed);
    }
    let lines = original.lines.iter().map(|(account, amount)| (*account, -*amount)).collect();
    let reversal = Some(post(state, &command.memo, lines, Some(original.id)));
    state.accounting.ledger.entries.insert(original.id, JournalEntry { reversal, ..original });
    Ok(Outcome::Done)
}

fn post(state: &mut State, memo: &str, lines: Vec<(LedgerAccount, Money)>, reverses: Option<ApprovalId>) -> ApprovalId {
    let (id, checker) = match state.entry.approval {
        Some((id, checker)) => (id, checker.to_string()),
        // A dry run precedes the approval.
        None => (state.ids.issue(state.now, state.province), String::new()),
    };
    post_lines(state, PostingReason::JournalEntry(id), &lines);
    let (memo, maker) = (memo.to_owned(), state.entry.actor_name());
    let row = JournalEntry { id, at: state.now, memo, lines, maker, checker, reverses, reversal: None };
    state.entry.digest.feed(&row);
    state.accounting.ledger.entries.insert(id, row);
    id
}

pub(super) fn post_lines(state: &mut State, reason: PostingReason, lines: &[(LedgerAccount, Money)]) {
    state.books.post(Permit::BOOKKEEPING, lines);
    state.accounting.moved.post(Permit::BOOKKEEPING, lines);
    state.entry.record(None, JournalBody::Posted { reason, postings: lines.to_vec(), statement: None });
}

/// Returns the turnover of `account` in `books`, the ledger of `day`, without manual and period-end entries, which move
/// no money.
pub(crate) fn turnover_without_entries(
    state: &State,
    books: &Books,
    day: BusinessDay,
    account: LedgerAccount,
) -> Turnover {
    let mut turnover = books.turnover(account);
    for amount in state.entry_amounts(account, BusinessDay(0), day) {
        turnover.debit -= i128::from(amount.as_fen().max(0));
        turnover.credit += i128::from(amount.as_fen().min(0));
    }
    turnover
}

impl State {
    /// Returns what the manual and period-end entries of the days from `from` to `to` have posted to `account`, in fen;
    /// a debit is positive.
    pub fn entry_amounts(
        &self,
        account: LedgerAccount,
        from: BusinessDay,
        to: BusinessDay,
    ) -> impl Iterator<Item = Money> {
        let manual = self.journal_entries().map(|row| (row.at.business_day(), &row.lines));
        let automatic = self.accounting.ledger.period_ends.iter().map(|(day, lines)| (*day, lines));
        let entries = manual.chain(automatic).filter(move |(day, _)| (from..=to).contains(day));
        entries.flat_map(|(_, lines)| lines).filter(move |(of, _)| *of == account).map(|(_, amount)| *amount)
    }

    /// Returns a posted manual journal entry.
    #[must_use]
    pub fn journal_entry(&self, id: ApprovalId) -> Option<&JournalEntry> {
        self.accounting.ledger.entries.get(&id)
    }

    /// Returns all posted manual journal entries, in the order of their requests.
    pub fn journal_entries(&self) -> impl Iterator<Item = &JournalEntry> {
        self.accounting.ledger.entries.iter().map(|(_, row)| row)
    }
}
