//! Checks each day that is cut, K1 to K9 (accounting 6.2). One that fails holds up no later one's check.

use std::collections::BTreeMap;
use std::time::Duration;

use mpss_cluster::history::History;
use mpss_domain::accounting::days::checks::DayChecker;
use mpss_domain::accounting::days::close::RecordDayCheck;
use mpss_domain::accounting::days::{Day, DayStatus};
use mpss_domain::state::journal::JournalBody;
use mpss_domain::{BusinessDay, RecordPosition, State, Verb};

use super::{Closer, Stage, Stepped, Waits};
use crate::actors::backoff::Backoff;

/// Journal records that are held at once.
const PAGE: usize = 8_192;
/// Pauses before a day that has failed is checked again: K7 and K9 go by the present rows, and may come to hold.
const AGAIN: Backoff = Backoff { min: Duration::from_secs(1), max: Duration::from_secs(10) };
/// A pause is also at least so many times as long as the check took.
const REST_FACTOR: u32 = 20;

/// The stage from `cut` to `checked`.
#[derive(Default)]
pub(super) struct Checking {
    /// Of each day that has failed: how often, and the monotonic time of its next check.
    failed: BTreeMap<BusinessDay, (u32, Duration)>,
}

impl Stage for Checking {
    const NAME: &'static str = "check";
    const PAUSE_MAX: Duration = Duration::from_secs(1);

    async fn step(&mut self, closer: &Closer) -> Result<Stepped, Waits> {
        let (seams, history) = (&closer.context.seams, closer.context.replica.history().clone());
        let (state, begun) = (closer.read(State::clone), seams.clock.monotonic());
        let cut: Vec<_> = state.days().filter(|row| row.status == DayStatus::Cut).collect();
        if cut.is_empty() {
            self.failed.clear();
            return Ok(Stepped::Idle);
        }
        let turn = |row: &&Day| self.failed.get(&row.cut.day).map_or(Duration::ZERO, |(_, next)| *next);
        let row = cut.into_iter().min_by_key(turn).filter(|row| turn(row) <= begun);
        let row = row.ok_or(Waits::For("a check of a day does not hold"))?;
        is_ready(&state, row, &history)?;

        let (day, before) = (row.cut.day, row.report.clone());
        let checked = seams.spawner.long_work("day check", move || check(&state, day, &history)).await;
        let told = checked.flatten().ok_or(Waits::For("the journal does not have all records of the day"))?;
        let failing = told.report.checks.iter().find(|check| !check.ok).cloned();
        if failing.is_some() {
            let ((times, next), now) = (self.failed.entry(day).or_default(), seams.clock.monotonic());
            *times += 1;
            *next = now + AGAIN.pause(*times, &*seams.random).max((now - begun) * REST_FACTOR);
        }
        if before.as_ref() == Some(&told.report) {
            return Err(Waits::For("a check of a day does not hold"));
        }
        match failing {
            Some(check) => {
                tracing::error!(alarm = "close_failed", %day, check = check.number, detail = check.detail, "a check does not hold");
            }
            None => tracing::info!(%day, "the day is checked"),
        }
        closer.record(Verb::RecordDayCheck(Box::new(told))).await
    }
}

/// A check that came before these would fail for no fault of the books.
fn is_ready(state: &State, row: &Day, history: &History) -> Result<(), Waits> {
    let mut files = (row.cut.files.0..=row.cut.files.1).filter_map(|number| state.cdr_file(number));
    if state.next_timer().is_some_and(|due| due <= row.cut_at) {
        Err(Waits::For("timers of the day have not fired yet"))
    } else if files.any(|file| file.rendered.is_none()) {
        Err(Waits::For("a CDR file of the day has no digest yet"))
    } else if history.cursor() < row.cut.entries.1 {
        Err(Waits::For("the journal is behind the cut"))
    } else {
        Ok(())
    }
}

/// Walks the journal records of the day's entries; `None` when some can not be read. Blocks.
fn check(state: &State, day: BusinessDay, history: &History) -> Option<RecordDayCheck> {
    let (mut checker, (first, last)) = (DayChecker::new(state, day)?, state.day(day)?.cut.entries);
    let mut from = RecordPosition::new(first, 0);
    while from.index() <= last {
        let page = history.page(from, PAGE).ok().filter(|page| page.next > from)?;
        for record in page.records.iter().take_while(|record| record.position.index() <= last) {
            match &record.body {
                JournalBody::Charged(cdr) => checker.cdr(cdr),
                JournalBody::Cleared(line) => checker.line(line),
                _ => {}
            }
        }
        from = page.next;
    }
    Some(checker.finish())
}
