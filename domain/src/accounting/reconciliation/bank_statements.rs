//! The sequence of a custody account's statements (accounting 6.5): which may be imported, and the balance that they
//! establish for a day.

use crate::accounting::counterparty::Counterparty;
use crate::accounting::reconciliation::{ImportedFile, RUN_DAYS, Run, StatementDay};
use crate::accounting::terms::is_same_account;
use crate::base::money::Money;
use crate::base::named_enum::named_enum;
use crate::base::refusal::Refusal;
use crate::base::time::BusinessDay;
use crate::state::State;

/// Largest balance, and largest sum of the entries, of a statement. It keeps the totals of all statements within 64 bits.
pub(super) const STATEMENT_AMOUNT_MAX: Money = Money::fen(10_000_000_000_000);

named_enum! {
    /// The source of a custody account's balance, or the reason why it is unknown.
    BalanceStatus {
        /// A statement covers the day.
        Stated "stated",
        /// Banks did not work, and the next statement opens with the last closing balance.
        Carried "carried",
        /// Banks did not work, and the next statement has not arrived.
        Provisional "provisional",
        /// The statement predates the end of its day or is contradicted, and the next one does not confirm it.
        Interim "interim",
        /// No statement covers the day.
        Missing "missing",
        /// A statement does not open with the closing balance of the one before it.
        Gap "gap",
        /// A statement is being matched, or its run is blocked.
        Unmatched "unmatched",
        /// The account number was changed, and no statement has the new one.
        OtherAccount "other_account",
    }
}

/// The balance of one custody account at the end of a day.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AccountBalance {
    /// `custody` or `custody:NAME`.
    pub account: Counterparty,
    /// The balance in fen, if it is known.
    pub balance: Option<Money>,
    /// The source of the balance.
    pub status: BalanceStatus,
    /// The last day whose entries may be missing: a working day between two statements, or one whose statement was
    /// created or imported before it ended.
    pub missing_day: Option<BusinessDay>,
}

/// A file with balances.
#[derive(Clone, Copy)]
struct Statement<'a> {
    file: &'a ImportedFile,
    first_day: BusinessDay,
    day: BusinessDay,
    opening: Money,
    closing: Money,
}

impl<'a> Statement<'a> {
    fn new(file: &'a ImportedFile, day: BusinessDay) -> Option<Self> {
        let (opening, closing) = file.balances?;
        Some(Self { file, first_day: file.first_day(day), day, opening, closing })
    }

    fn balance_on(&self, day: BusinessDay) -> Money {
        if day >= self.day {
            return self.closing;
        }
        self.file.scope.closings.iter().rfind(|(of, _)| *of <= day).map_or(self.opening, |(_, balance)| *balance)
    }

    /// Returns `true` if this statement may contain the entries of `earlier`. The dates alone do not tell, because many
    /// banks date the opening balance on the day of the previous statement.
    fn repeats(&self, earlier: &Statement<'_>) -> bool {
        self.opening == earlier.opening
            && earlier.file.lines > 0
            && self.first_day <= earlier.day
            && self.file.scope.closings.first().is_some_and(|(day, _)| *day <= earlier.day)
    }
}

fn statements<'a>(state: &'a State, account: &Counterparty) -> Vec<Statement<'a>> {
    state.runs_of(account).filter_map(|run| Statement::new(run.file()?, run.day)).collect()
}

/// Returns `true` if the run's statement covers a day that had ended when it was created and imported.
pub(super) fn has_final_day(state: &State, run: &Run) -> bool {
    run.file()
        .is_some_and(|file| file.first_day(run.day) < run.day || last_early_day(state, run, run.day) != Some(run.day))
}

/// Returns the consecutive statements between which none can have been pruned.
fn neighbours<'a>(state: &State, all: &[Statement<'a>]) -> Vec<(Statement<'a>, Statement<'a>)> {
    let pairs = all.windows(2).map(|pair| (pair[0], pair[1]));
    pairs.filter(|(earlier, _)| earlier.day.0 + RUN_DAYS >= state.open_day().0).collect()
}

impl State {
    /// Returns the day and the closing balance, in fen, of the last statement of `account` before `day`.
    #[must_use]
    pub fn statement_before(&self, account: &Counterparty, day: BusinessDay) -> Option<(BusinessDay, Money)> {
        statements(self, account).iter().rfind(|one| one.day < day).map(|one| (one.day, one.closing))
    }

    /// Returns the run whose file covers `day`.
    #[must_use]
    pub fn run_covering(&self, account: &Counterparty, day: BusinessDay) -> Option<&Run> {
        self.runs_of(account)
            .find(|run| run.file().is_some_and(|file| (file.first_day(run.day)..=run.day).contains(&day)))
    }

    /// Returns `false` for a custody account on a day when banks do not work, that a statement covers already, or that
    /// lies between two continuous statements. Many banks send none for a day without entries.
    #[must_use]
    pub fn is_file_needed(&self, party: &Counterparty, day: BusinessDay) -> bool {
        let is_idle = || {
            let all = statements(self, party);
            all.windows(2).any(|pair| (pair[0].day..pair[1].day).contains(&day) && pair[0].closing == pair[1].opening)
        };
        !party.is_custody()
            || self.accounting_policy().is_working_day(day) && self.run_covering(party, day).is_none() && !is_idle()
    }

    /// Returns the refusal and its reason if `file` does not fit among the other statements of `account`.
    ///
    /// A statement after a gap is accepted, as is a correction that the next statement does not continue. Otherwise
    /// one late or wrong statement would block all others.
    #[must_use]
    pub fn statement_fault(
        &self,
        account: &Counterparty,
        day: BusinessDay,
        file: &ImportedFile,
    ) -> Option<(Refusal, String)> {
        let new = Statement::new(file, day).filter(|_| account.is_custody())?;
        let all = statements(self, account);
        let range = -STATEMENT_AMOUNT_MAX..=STATEMENT_AMOUNT_MAX;
        if !(range.contains(&new.opening) && range.contains(&new.closing)) {
            return Some((Refusal::FileMismatch, format!("a balance exceeds {STATEMENT_AMOUNT_MAX}")));
        }
        if is_other_account(self, account, file) {
            return Some((Refusal::FileMismatch, format!("the statement is not for the account of {account}")));
        }
        for other in self.accounting.runs.custody_accounts.iter().filter(|other| *other != account) {
            let is_same = |one: &Statement<'_>| is_same_account(&one.file.scope.account, &file.scope.account);
            if statements(self, other).iter().any(is_same) {
                return Some((Refusal::FileMismatch, format!("this account's statements are imported as {other}")));
            }
        }
        let is_correction = all.iter().any(|one| one.day == day);
        let overlapping = all.iter().find(|one| {
            let covers_new = one.first_day <= day && (one.opening != new.closing || one.repeats(&new));
            one.day < day && new.repeats(one) || one.day > day && covers_new && !is_correction
        });
        if let Some(other) = overlapping {
            let reason = format!("it overlaps the statement of {}; import each day's entries once", other.day);
            return Some((Refusal::FileMismatch, reason));
        }
        let previous = all.iter().rfind(|one| one.day < day).filter(|one| one.closing != new.opening)?;
        let must_continue = new.first_day <= previous.day.next() || previous.file.scope.account != file.scope.account;
        must_continue.then(|| {
            let (opening, closing) = (new.opening.as_fen(), previous.closing.as_fen());
            let reason = format!(
                "the opening balance is {opening} fen, but the statement of {} closed with {closing}",
                previous.day
            );
            (Refusal::FileIncomplete, reason)
        })
    }

    /// Returns the day of the first imported statement that one of the `skipped` days of `file` contradicts.
    #[must_use]
    pub fn contradicted_statement(
        &self,
        account: &Counterparty,
        file: &ImportedFile,
        skipped: &[StatementDay],
    ) -> Option<BusinessDay> {
        let all = statements(self, account);
        skipped.iter().find_map(|new| {
            let known =
                all.iter().find(|one| one.day >= new.day).filter(|one| one.file.scope.account == file.scope.account)?;
            let differs = match known.file.scope.days.iter().find(|old| old.day == new.day) {
                Some(old) if known.file.layout == file.layout && old.opening == new.opening => {
                    (old.closing, old.checksum) != (new.closing, new.checksum)
                }
                Some(old) => old.closing != new.closing,
                None => known.day == new.day && known.closing != new.closing,
            };
            differs.then_some(known.day)
        })
    }

    /// Returns a description and the day of each statement that does not continue the previous one.
    pub fn statement_gaps(&self) -> impl Iterator<Item = (String, BusinessDay)> {
        self.accounting.runs.custody_accounts.iter().flat_map(move |account| {
            let pairs = neighbours(self, &statements(self, account)).into_iter();
            pairs.filter(|(one, next)| one.closing != next.opening).map(move |(one, next)| {
                (format!("{account} {} {} ≠ {} {}", one.day, one.closing, next.day, next.opening), next.day)
            })
        })
    }

    /// Returns `true` from the first statement of `account` until it is emptied and removed from the policy.
    #[must_use]
    pub fn is_in_use(&self, account: &Counterparty, day: BusinessDay) -> bool {
        let all = statements(self, account);
        let is_configured = self.accounting_policy().custody_account_of(account).is_some();
        all.first().is_some_and(|first| first.first_day <= day)
            && all.last().is_some_and(|last| is_configured || day <= last.day || last.closing != Money::ZERO)
    }

    /// Returns the balance of `account` at the end of `day`, according to its statements.
    #[must_use]
    pub fn custody_balance(&self, account: &Counterparty, day: BusinessDay) -> AccountBalance {
        let all = statements(self, account);
        let last_working_day = |after: BusinessDay, before: BusinessDay| {
            (after.0 + 1..before.0).map(BusinessDay).rfind(|day| self.accounting_policy().is_working_day(*day))
        };
        let mut pairs = neighbours(self, &all);
        pairs.retain(|(earlier, _)| earlier.day < day);
        let is_unmatched = |run: &Run| {
            run.file().is_some_and(|file| file.first_day(run.day) <= day) && (run.stale || run.trusted().is_none())
        };
        let early_day = self.runs_of(account).filter_map(|run| last_early_day(self, run, day)).max();
        let following =
            all.iter().find(|one| one.day > day).filter(|one| last_working_day(day, one.first_day).is_none());
        let is_interim = |one: &Statement<'_>| match following {
            Some(following) => following.opening != one.closing,
            None => early_day == Some(day),
        };
        let (previous, next) = (all.iter().rfind(|one| one.day < day), all.iter().find(|one| one.day >= day));
        let (status, balance) = match (previous, next) {
            _ if all.last().is_some_and(|last| is_other_account(self, account, last.file)) => {
                (BalanceStatus::OtherAccount, None)
            }
            _ if pairs.iter().any(|(one, next)| one.closing != next.opening) => (BalanceStatus::Gap, None),
            _ if self.runs_of(account).any(is_unmatched) => (BalanceStatus::Unmatched, None),
            (_, Some(next)) if next.day == day && is_interim(next) => (BalanceStatus::Interim, Some(next.closing)),
            (_, Some(next)) if next.first_day <= day => (BalanceStatus::Stated, Some(next.balance_on(day))),
            (Some(previous), _) if last_working_day(previous.day, day.next()).is_some() => {
                (BalanceStatus::Missing, None)
            }
            (Some(previous), None) => (BalanceStatus::Provisional, Some(previous.closing)),
            (Some(previous), Some(next)) if previous.closing == next.opening => {
                (BalanceStatus::Carried, Some(previous.closing))
            }
            _ => (BalanceStatus::Missing, None),
        };
        let missing_day = pairs.iter().rev().find_map(|(one, next)| last_working_day(one.day, next.first_day.min(day)));
        // A confirmed balance does not rule out later entries that cancel each other.
        AccountBalance { account: account.clone(), balance, status, missing_day: missing_day.max(early_day) }
    }
}

/// Returns the last day up to `upto` whose statement in `run` was created or imported before that day ended.
fn last_early_day(state: &State, run: &Run, upto: BusinessDay) -> Option<BusinessDay> {
    let (file, imported_at, _) = run.files.last()?;
    let created_early = file.scope.days.iter().filter(|one| {
        // Banks write the end of a day as 23:59.
        let end = one.as_of.map(|at| at.plus_ms(60_000)).filter(|end| end.business_day() <= one.day);
        end.is_some_and(|end| state.terms_on(&run.counterparty, one.day).their_day(end) <= one.day)
    });
    let imported_early = (imported_at.business_day() <= run.day).then_some(run.day);
    created_early.map(|one| one.day).chain(imported_early).filter(|day| *day <= upto).max()
}

/// Returns `true` if `file` was read for another number than the one that the policy has now.
fn is_other_account(state: &State, account: &Counterparty, file: &ImportedFile) -> bool {
    let (configured, number) = (state.accounting_policy().custody_account_of(account), &file.scope.account);
    !number.is_empty() && configured.is_some_and(|configured| !is_same_account(&configured.number, number))
}
