//! The leader's jobs that feed the journal to the detector: the continuous search, and backtests.
//!
//! Neither job saves anything. After a restart it warms the detector up again: from the SPs' daily totals and refunds,
//! and from at most five days of the journal.

use std::collections::BTreeSet;
use std::time::Duration;

use mpss_core::accounting::bookmarks::TopicReader;
use mpss_core::accounting::{journal, totals};
use mpss_core::actors::worker::{Changes, RETRY};
use mpss_core::context::Context;
use mpss_core::jobs;
use mpss_core::request_error::{RequestError, accepted};
use mpss_domain::command::{RaiseRiskCases, RecordBacktest};
use mpss_domain::compliance::risk::detector::{Detector, WarmUp};
use mpss_domain::compliance::risk::hit::Hit;
use mpss_domain::compliance::risk::observe::observe;
use mpss_domain::compliance::risk::policy::Thresholds;
use mpss_domain::compliance::risk::{Backtest, BacktestResult, BacktestStatus};
use mpss_domain::jobs::Job;
use mpss_domain::statistics::bookmarks::Topic;
use mpss_domain::statistics::totals::{Total, TotalKey};
use mpss_domain::{BusinessDay, Command, LogTime, RecordPosition, State};
use mpss_mutants::mutant;
use mpss_runtime::BoxFuture;

/// Number of journal records read at a time.
const PAGE_RECORDS: usize = 2_048;
/// Pause of the search after it has reached the end of the journal.
const POLL_INTERVAL: Duration = Duration::from_secs(10);
/// Interval at which the search records its progress if it finds nothing, in ms.
const PROGRESS_MS: u64 = 300_000;
/// Number of cases of each pattern that a backtest lists.
const LISTED_CASES_MAX: u64 = 50;
/// Number of cases of each pattern that a backtest counts. It bounds the memory for thresholds that match everyone.
const COUNTED_CASES_MAX: u64 = 100_000;

/// A detector with its position in the journal.
struct Scan {
    thresholds: Thresholds,
    detector: Detector,
    warm_up: WarmUp,
    /// The next record; `None` until the detector has the totals and refunds of its warm-up.
    next: Option<RecordPosition>,
}

impl Scan {
    /// Creates a scan whose hits are right from `from` on.
    fn new(thresholds: Thresholds, from: LogTime) -> Box<Self> {
        let detector = Detector::new(thresholds.policy.clone());
        Box::new(Self { thresholds, warm_up: detector.warm_up(from), detector, next: None })
    }

    /// Gives the detector the totals and refunds of its warm-up, and returns the position of the first record after them.
    async fn warm_up(&mut self, context: &Context) -> Result<RecordPosition, RequestError> {
        let state = Box::new(context.replica.view());
        let WarmUp { sales_from, refunds_from, first_day } = self.warm_up;
        let eve = BusinessDay(first_day.0.saturating_sub(1));
        // An attempt that has failed may have added a part.
        self.detector = Detector::new(self.thresholds.policy.clone());
        let mut add = |_, key, total: Total| {
            if let TotalKey::Sales { sp, sold_on } = key {
                self.detector.add_sales(sp, sold_on, total.count, total.amount);
            }
        };
        let lacks_totals = totals::for_each(context, &state, sales_from..=eve, &mut add).await?;
        let mut refunds = TopicReader::of_days(context, &state, Topic::SpRefunds, refunds_from..=eve).await?;
        while let Some(records) = refunds.next_part(context).await? {
            for refund in records.iter().filter_map(|record| observe(&state, &self.thresholds, record)) {
                self.detector.push(&refund);
            }
            drop(self.detector.take_hits());
        }
        if lacks_totals || refunds.is_incomplete {
            tracing::warn!("the search for suspicious patterns lacks merchants' figures that are lost");
        }
        Ok(state.record_positions(first_day, first_day).start)
    }

    /// Examines one page. Returns `true` if that has reached the current state. After an error it can be repeated.
    async fn step(&mut self, context: &Context) -> Result<bool, RequestError> {
        let from = match self.next {
            Some(next) => next,
            None => Box::pin(self.warm_up(context)).await?,
        };
        self.next = Some(from);
        let (index, now) = context.replica.read(|state| (state.index(), state.now()));
        let page = journal::read_at(context, index, move |journal| Ok(journal.page(from, PAGE_RECORDS)?)).await?;
        if page.follows_loss {
            tracing::warn!("the search for suspicious patterns skips journal records that are lost");
        }
        let state = Box::new(context.replica.view());
        for record in &page.records {
            match observe(&state, &self.thresholds, record) {
                Some(observation) => self.detector.push(&observation),
                None => self.detector.advance(record.at),
            }
        }
        self.next = Some(page.next);
        let is_at_end = page.next.index() > index;
        if is_at_end {
            self.detector.advance(now);
        }
        Ok(is_at_end)
    }
}

/// Proposes a command, and waits until this replica has applied it.
async fn propose(context: &Context, command: Command) -> Result<(), RequestError> {
    let reply = accepted(context.replica.propose(command.into()).await?)?;
    Ok(context.replica.read_at(reply.index, |_| ()).await?)
}

pub(super) fn start_search(context: Context) -> BoxFuture<'static, ()> {
    Box::pin(search(context))
}

/// Returns the active thresholds and the progress of the search, or `None` while the patterns are disabled.
fn active(state: &State) -> Option<(Thresholds, LogTime)> {
    let checked_until = state.risk_checked_until()?;
    Some((state.compliance_policy().risk_thresholds(), checked_until))
}

/// Waits for [`POLL_INTERVAL`], or until log time is that far past `since`. A jump of the clock settles transactions.
async fn pause(context: &Context, since: LogTime) {
    let (mut changes, until) = (Changes::of(context), since.plus_ms(POLL_INTERVAL.as_secs() * 1_000));
    let passed = async {
        while context.replica.read(State::now) < until {
            changes.next().await;
        }
    };
    tokio::select! {
        biased;
        () = passed => {}
        () = context.env.clock.sleep(POLL_INTERVAL) => {}
    }
}

async fn search(context: Context) {
    loop {
        let (found, now) = context.replica.read(|state| (active(state), state.now()));
        let Some((thresholds, from)) = found else {
            Box::pin(pause(&context, now)).await;
            continue;
        };
        let (mut scan, mut hits) = (Scan::new(thresholds, from), Vec::new());
        while context.replica.read(active).is_some_and(|(thresholds, _)| thresholds == scan.thresholds) {
            let now = context.replica.read(State::now);
            match Box::pin(search_once(&context, &mut scan, &mut hits)).await {
                Ok(false) => {}
                Ok(true) => Box::pin(pause(&context, now)).await,
                Err(error) => {
                    tracing::warn!(%error, "cannot search the journal for suspicious patterns; retrying");
                    context.env.clock.sleep(POLL_INTERVAL).await;
                }
            }
        }
    }
}

/// Raises some of the waiting `hits`, or else examines the next page. Returns `true` if nothing more can be done now.
async fn search_once(context: &Context, scan: &mut Scan, hits: &mut Vec<Hit>) -> Result<bool, RequestError> {
    let mut is_at_end = false;
    if hits.is_empty() {
        is_at_end = scan.step(context).await?;
        *hits = scan.detector.take_hits();
    }
    let (has_room, now, recorded) = context.replica.read(|state| {
        hits.retain(|hit| !state.is_risk_hit_raised(hit));
        (state.has_room_for_risk_cases(), state.now(), state.risk_checked_until())
    });
    if !hits.is_empty() && !has_room {
        return Ok(true);
    }
    let until = hits.get(RaiseRiskCases::HITS_MAX).map_or(scan.detector.checked_until(), |next| next.at);
    // Only a command advances log time, without which the last transactions of an idle province would never settle.
    let is_idle = is_at_end && LogTime(context.env.clock.wall_ms()).ms_since(now) >= PROGRESS_MS;
    if is_idle || !hits.is_empty() || recorded.is_some_and(|recorded| until.ms_since(recorded) >= PROGRESS_MS) {
        let hits = hits.iter().take(RaiseRiskCases::HITS_MAX).cloned().collect();
        propose(context, Command::RaiseRiskCases(Box::new(RaiseRiskCases { hits, until }))).await?;
    }
    Ok(is_at_end && hits.is_empty())
}

pub(super) fn start_backtests(context: Context) -> BoxFuture<'static, ()> {
    Box::pin(run_backtests(context))
}

fn running(state: &State) -> Option<&Backtest> {
    state.backtests().find(|row| row.status == BacktestStatus::Running)
}

async fn run_backtests(context: Context) {
    let mut changes = Changes::of(&context);
    loop {
        let next = context.replica.read(|state| running(state).cloned().map(Box::new));
        if let Some(backtest) = next {
            jobs::attempt(&context, Job::Backtest(backtest.number), Box::pin(run_backtest(&context, &backtest))).await;
        } else {
            changes.next().await;
        }
    }
}

/// Runs a backtest until it is done or replaced.
async fn run_backtest(context: &Context, backtest: &Backtest) {
    mutant!(BacktestPanics, panic!("planted in the backtest"));
    let (number, period) = (backtest.number, backtest.from.start()..backtest.to.next().start());
    let mut scan = Scan::new(backtest.thresholds.clone(), period.start);
    let start = scan.warm_up.first_day.start();
    let length_ms = period.end.min(context.replica.read(State::now)).ms_since(start).max(1);
    let mut result = BacktestResult::default();
    let mut subjects = BTreeSet::new();
    let mut recorded = 0;
    let mut errors = jobs::Errors::default();
    while context.replica.read(|state| running(state).is_some_and(|row| row.number == number)) {
        let outcome = match Box::pin(scan.step(context)).await {
            Ok(is_at_end) => {
                errors.clear();
                for hit in
                    scan.detector.take_hits().into_iter().filter(|hit| !hit.is_update && period.contains(&hit.at))
                {
                    let pattern = hit.finding.pattern();
                    let (hits, cases) = &mut result.counts[pattern as usize];
                    *hits += 1;
                    if *cases < COUNTED_CASES_MAX && subjects.insert((pattern, hit.subject)) {
                        *cases += 1;
                        if *cases <= LISTED_CASES_MAX {
                            result.cases.push(Hit { evidence: Vec::new(), ..hit });
                        }
                    }
                }
                let until = scan.detector.checked_until();
                let is_done = is_at_end || until >= period.end;
                let percent = if is_done { 100 } else { (100 * until.ms_since(start) / length_ms).min(99) as u8 };
                if percent == recorded && !is_done {
                    continue;
                }
                recorded = percent;
                let command = RecordBacktest { number, percent, result: is_done.then(|| result.clone()) };
                Box::pin(propose(context, Command::RecordBacktest(Box::new(command)))).await
            }
            Err(error) => Err(error),
        };
        if let Err(error) = outcome {
            errors.record(context, Job::Backtest(number), error).await;
            context.env.clock.sleep(RETRY).await;
        }
    }
}
