//! Runs checks K1 to K9 on each day that is cut (accounting 6.2). A failing day does not block the checks of later
//! days.

use std::collections::BTreeMap;
use std::time::Duration;

use mpss_cluster::journal::JournalStore;
use mpss_domain::accounting::days::checks::DayChecker;
use mpss_domain::accounting::days::close::RecordDayCheck;
use mpss_domain::accounting::days::{Day, DayStatus};
use mpss_domain::state::journal::JournalBody;
use mpss_domain::{BusinessDay, Command, RecordPosition, State};

use super::{Closer, Stage, StageError, StepOutcome};
use crate::actors::backoff::Backoff;

/// Number of journal records read at a time.
const PAGE: usize = 8_192;
/// Backoff before a failed day is checked again. K7 and K9 depend on current rows, so they may pass later.
const RECHECK_BACKOFF: Backoff = Backoff { min: Duration::from_secs(1), max: Duration::from_secs(10) };
/// The delay is also at least this multiple of the time that the check took.
const DELAY_FACTOR: u32 = 20;

/// The stage that advances a day from `cut` to `checked`.
#[derive(Default)]
pub(super) struct CheckStage {
    /// For each failed day: the failure count and the monotonic time of the next check.
    failed: BTreeMap<BusinessDay, (u32, Duration)>,
}

impl Stage for CheckStage {
    const NAME: &'static str = "check";
    const BACKOFF_MAX: Duration = Duration::from_secs(1);

    async fn step(&mut self, closer: &Closer) -> Result<StepOutcome, StageError> {
        let (env, journal) = (&closer.context.env, closer.context.replica.journal_store().clone());
        let (state, started) = (closer.read(State::clone), env.clock.monotonic());
        let cut_days: Vec<_> = state.days().filter(|row| row.status == DayStatus::Cut).collect();
        if cut_days.is_empty() {
            self.failed.clear();
            return Ok(StepOutcome::Idle);
        }
        let due_at = |row: &&Day| self.failed.get(&row.cut.day).map_or(Duration::ZERO, |(_, next)| *next);
        let row = cut_days.into_iter().min_by_key(due_at).filter(|row| due_at(row) <= started);
        let row = row.ok_or(StageError::Waiting("a day-end check failed"))?;
        is_ready(&state, row, &journal)?;

        let (day, before) = (row.cut.day, row.report.clone());
        let checked = env.spawner.long_work("day check", move || check(&state, day, &journal)).await;
        let command =
            checked.flatten().ok_or(StageError::Waiting("the journal does not have all records of the day"))?;
        let failing = command.report.checks.iter().find(|check| !check.ok).cloned();
        if failing.is_some() {
            let ((failures, next), now) = (self.failed.entry(day).or_default(), env.clock.monotonic());
            *failures += 1;
            *next = now + RECHECK_BACKOFF.delay(*failures, &*env.random).max((now - started) * DELAY_FACTOR);
        }
        if before.as_ref() == Some(&command.report) {
            return Err(StageError::Waiting("a day-end check failed"));
        }
        match failing {
            Some(check) => {
                tracing::error!(alarm = "close_failed", %day, check = check.number, detail = check.detail, "a check failed");
            }
            None => tracing::info!(%day, "the day is checked"),
        }
        closer.record(Command::RecordDayCheck(Box::new(command))).await
    }
}

/// Tests the preconditions without which a check would fail even though the books are correct.
fn is_ready(state: &State, row: &Day, journal: &JournalStore) -> Result<(), StageError> {
    let numbers = state.skipped_cdr_files().issued(row.cut.files.0..=row.cut.files.1);
    let mut files = numbers.filter_map(|number| state.cdr_file(number));
    if state.next_timer().is_some_and(|due| due <= row.cut_at) {
        Err(StageError::Waiting("timers of the day have not fired yet"))
    } else if files.any(|file| file.rendered.is_none()) {
        Err(StageError::Waiting("a CDR file of the day has no digest yet"))
    } else if journal.cursor() < row.cut.entries.1 {
        Err(StageError::Waiting("the journal is behind the cut"))
    } else {
        Ok(())
    }
}

/// Checks the day's journal records. Returns `None` if some cannot be read. Blocks.
fn check(state: &State, day: BusinessDay, journal: &JournalStore) -> Option<RecordDayCheck> {
    let (mut checker, (first, last)) = (DayChecker::new(state, day)?, state.day(day)?.cut.entries);
    let mut from = RecordPosition::new(first, 0);
    while from.index() <= last {
        let page = journal.page(from, PAGE).ok().filter(|page| page.next > from)?;
        if page.follows_loss {
            checker.skip_loss();
        }
        for record in page.records.iter().take_while(|record| record.position.index() <= last) {
            match &record.body {
                JournalBody::Charged(cdr) => checker.cdr(cdr),
                JournalBody::Cleared(line) => checker.clearing_entry(line),
                _ => {}
            }
        }
        from = page.next;
    }
    Some(checker.finish())
}
