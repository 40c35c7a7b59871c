//! The leader's reconciliation matcher (accounting 3.5). Matches one run at a time on a low-priority thread.
//!
//! The matcher is stateless. A run remains pending until the last part of its result is in the log, so a new leader
//! repeats it and gets the same result.

use std::collections::BTreeMap;
use std::io::{self, Read, Seek, SeekFrom};
use std::sync::{Arc, Weak};
use std::time::Duration;

use mpss_cluster::JournalStore;
use mpss_cluster::blobs::BlobReader;
use mpss_domain::accounting::reconciliation::entry_set::EntrySet;
use mpss_domain::accounting::reconciliation::matching::Matcher;
use mpss_domain::accounting::reconciliation::their_line::TheirLine;
use mpss_domain::accounting::reconciliation::{ImportedFile, Run};
use mpss_domain::alarms::AlarmCode;
use mpss_domain::base::ids::RunId;
use mpss_domain::cold::NotOnDisk;
use mpss_domain::command::RecordMatch;
use mpss_domain::jobs::Job;
use mpss_domain::{Command, State};
use mpss_formats::FileLimits;
use parking_lot::Mutex;
use ractor::ActorProcessingErr;

use super::local_state::{Phase, Progress};
use super::{import, journal};
use crate::actors::backoff::Backoff;
use crate::actors::leadership::LeadershipTerm;
use crate::actors::worker::{Changes, RETRY};
use crate::context::Context;
use crate::jobs;
use crate::request_error::accepted;

/// Backoff for a run that fails. Other runs are matched in the meantime.
const BACKOFF: Backoff = Backoff { min: RETRY, max: Duration::from_secs(60) };

/// Number of lines between two progress updates.
const PROGRESS_INTERVAL: u64 = 64;

/// Number of failed attempts after which a run raises an alarm.
const ALARM_ATTEMPTS: u32 = 3;

/// Retry state of a failed pass of a run.
struct Failure {
    pass: u32,
    attempts: u32,
    retry_at: Duration,
    cause: String,
}

/// The alarms for failing runs. They end with the leader's term.
struct FailureAlarms<'a>(&'a Context);

impl FailureAlarms<'_> {
    fn update(&self, failed: &BTreeMap<RunId, Failure>) {
        let lasting = failed.iter().filter(|(_, failure)| failure.attempts >= ALARM_ATTEMPTS);
        let about = lasting.map(|(run, Failure { cause, .. })| {
            (run.to_string(), format!("{run} {cause}; repair the cause, or upload the file again"))
        });
        self.0.alarms.report(AlarmCode::RunBlocked, "matching", about);
    }
}

impl Drop for FailureAlarms<'_> {
    fn drop(&mut self) {
        self.update(&BTreeMap::new());
    }
}

pub(super) async fn run_matcher(context: Context, term: LeadershipTerm) {
    let (clock, mut changes) = (&context.env.clock, Changes::of(&context));
    let (random, mut failed) = (context.env.random.fork("matcher"), BTreeMap::<RunId, Failure>::new());
    let mut last = None;
    let failure_alarms = FailureAlarms(&context);
    loop {
        let now = clock.monotonic();
        let next = context.replica.read(|state| {
            let is_due = |run: &&Run| {
                !state.has_job_failed(Job::Matching(run.id, run.pass))
                    && failed.get(&run.id).is_none_or(|known| known.pass != run.pass || known.retry_at <= now)
            };
            let others = || state.runs_to_match().filter(is_due).min_by_key(|run| run.day);
            state.next_to_match().map(|first| Some(first).filter(is_due).or_else(others).map(|run| (run.id, run.pass)))
        });
        match next {
            None => {
                if !failed.is_empty() {
                    failed.clear();
                    failure_alarms.update(&failed);
                }
                changes.next().await;
            }
            Some(None) => clock.sleep(RETRY).await,
            Some(Some((run, pass))) => {
                // A call that completes causes the same pass to be matched again. This must not become a busy loop.
                if last.replace((run, pass)) == last {
                    changes.next_within(RETRY).await;
                }
                let matching = Box::pin(match_run(&context, &term, run));
                let Err(error) = jobs::attempt(&context, Job::Matching(run, pass), matching).await else {
                    failed.remove(&run);
                    failure_alarms.update(&failed);
                    continue;
                };
                let attempts = failed.get(&run).map_or(1, |known| known.attempts + 1);
                tracing::warn!(%run, %error, attempts, "matching of a run failed; retrying");
                let retry_at = clock.monotonic() + BACKOFF.delay(attempts, &*random);
                failed.insert(run, Failure { pass, attempts, retry_at, cause: error.to_string() });
                failure_alarms.update(&failed);
            }
        }
    }
}

async fn match_run(context: &Context, term: &LeadershipTerm, id: RunId) -> Result<(), ActorProcessingErr> {
    // Linearizable, to include everything that an earlier leader recorded for the run.
    let state = context.replica.read_linearizable(State::clone).await?;
    let Some(run) = state.run(id).filter(|run| state.is_to_match(run)).cloned() else { return Ok(()) };
    let meter = context.accounting.begin(id);
    let (files, mut blobs) = (run.active_files().map(|(file, ..)| file.clone()).collect::<Vec<_>>(), Vec::new());
    for file in files {
        let blob = context.replica.blobs().open(file.sha256).await?;
        blobs.push((file, blob));
    }
    journal::catch_up(context).await?;
    let (journal, reporter) = (context.replica.journal_store().clone(), Meter(Arc::downgrade(&meter)));
    let work = context.env.spawner.long_work("matching", move || result_of(&state, &run, &journal, blobs, &reporter));
    let parts = work.await.ok_or("matching was interrupted")??;
    let of = parts.len() as u64;
    for (done, part) in (0..).zip(parts) {
        meter.lock().1 = Progress { phase: Phase::Recording, done, of };
        let reply = accepted(term.record(Command::RecordMatch(Box::new(part))).await?)?;
        term.after(&reply, |_| ()).await?;
    }
    Ok(())
}

/// A handle through which the matching thread reports progress and detects cancellation.
struct Meter(Weak<Mutex<(RunId, Progress)>>);

impl Meter {
    fn check_not_cancelled(&self) -> io::Result<()> {
        if self.0.strong_count() == 0 { Err(io::Error::other("matching was cancelled")) } else { Ok(()) }
    }

    fn report(&self, phase: Phase, done: u64, of: u64) {
        if done.is_multiple_of(PROGRESS_INTERVAL)
            && let Some(meter) = self.0.upgrade()
        {
            meter.lock().1 = Progress { phase, done, of };
        }
    }
}

/// A blob reader that fails once the leader's term has ended.
struct CancellableReader<'a>(BlobReader, &'a Meter);

impl Read for CancellableReader<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.1.check_not_cancelled()?;
        self.0.read(buffer)
    }
}

impl Seek for CancellableReader<'_> {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        self.0.seek(to)
    }
}

/// Loads our entries from the journal, then streams the counterparty's files against them. Blocks.
fn result_of(
    state: &State,
    run: &Run,
    journal: &JournalStore,
    blobs: Vec<(ImportedFile, BlobReader)>,
    meter: &Meter,
) -> Result<Vec<RecordMatch>, ActorProcessingErr> {
    let (mut matcher, party) = (Matcher::new(state, run), &run.counterparty);
    let last = journal::last_entry(state, party);
    let of_days =
        matcher.days().map(|days| journal::numbers_of_days(journal, party.key().0, last, &days)).transpose()?;
    let of_days = of_days.filter(|numbers| !numbers.is_empty()).map(std::ops::RangeInclusive::into_inner);
    let ours = EntrySet::of_ranges(matcher.earlier_entries().ranges().iter().copied().chain(of_days));
    let (mut done, of) = (0, ours.ranges().iter().map(|(first, last)| last - first + 1).sum());
    let mut lost = 0;
    for (first, last) in ours.ranges() {
        lost += journal::for_each_entry(journal, party, *first..=*last, |at, line| {
            matcher.our_entry(at, &line);
            done += 1;
            meter.report(Phase::Reading, done, of);
        })?;
    }

    for (file, blob) in blobs {
        read_file(state, run, &file, blob, meter, &mut matcher)?;
    }
    // A file for the wrong day can refer to 100,000 cold rows, so check for cancellation after each.
    let mut with_cold_rows = state.clone();
    for unknown_id in matcher.unmatched_ids() {
        meter.check_not_cancelled()?;
        match with_cold_rows.clone().with_cold_rows(&[unknown_id], journal) {
            Err(NotOnDisk::Lost) if journal.health().losses.iter().all(|loss| loss.is_accepted) => lost += 1,
            loaded => with_cold_rows = loaded?,
        }
    }
    if lost > 0 {
        matcher.mark_incomplete();
    }
    Ok(matcher.with_state(&with_cold_rows).finish())
}

/// Passes the lines of one file to the matcher. Blocks.
fn read_file(
    state: &State,
    run: &Run,
    file: &ImportedFile,
    blob: BlobReader,
    meter: &Meter,
    matcher: &mut Matcher<'_>,
) -> Result<(), ActorProcessingErr> {
    let (party, is_dispute_file) = (&run.counterparty, file.is_dispute_file());
    let layout = import::layout_of(state, file.layout, file.layout_version)
        .ok_or("this binary does not support the file's layout")?;
    let name = party.to_string();
    let expected = import::expectations(&name, run.day, &file.scope);
    let mut done = 0;
    // Use the widest limits: the node that imported the file may have different settings.
    mpss_formats::read(&layout, CancellableReader(blob, meter), &expected, FileLimits::default(), |line| {
        let unreadable = line.unreadable.map(|fault| format!("{}: {}", fault.column, fault.reason));
        let line = TheirLine {
            number: line.number,
            kind: line.kind,
            our_id: line.our_id,
            their_id: line.their_id,
            time: line.time,
            amount_fen: line.amount_fen,
            fee_fen: line.fee_fen,
            status: line.status.name(),
            day: line.day,
            party: line.party,
            unreadable: unreadable.as_deref(),
        };
        if is_dispute_file {
            matcher.dispute_line(&line);
        } else {
            matcher.their_line(&line);
        }
        done += 1;
        meter.report(Phase::Matching, done, file.lines);
    })?;
    Ok(())
}
