//! Sends pending effects to other provinces and external systems, and retries until each gets a response: captures,
//! reversals, refunds, transfer credits, payments whose caller has gone, and calls to the systems that hold
//! subscribers' money. Runs only on the leader.
//!
//! ```text
//!  rows ─▶ lane (province, kind) ─▶ step: send with the same ids ─response─▶ recorded, row removed
//!                  ▲                          └─ no response ─▶ retried with backoff, indefinitely
//!                  └── limited concurrency, so that a slow province fills only its own lanes
//! ```
//!
//! The worker tracks only which rows are in flight. It, or the leader, may crash between any two steps: the successor
//! finds the row and resends with the same ids, and the other province returns its original response.
//!
//! An effect that pays money out is sent only when the leader's backup has it, so that a restored group knows its ids
//! too (decision 0010). Such effects have their own lanes, because they wait while the backup fails.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use mpss_domain::{BankName, EffectId, EffectRow, LogTime, ProvinceId, RailName};
use mpss_mutants::{Mutant, is_planted};
use mpss_runtime::Supervised;
use mpss_traces::in_span;
use ractor::{Actor, ActorProcessingErr, ActorRef};

use self::call_resources::CallResources;
use crate::actors::backoff::Backoff;
use crate::actors::keyed_queues::KeyedQueues;
use crate::actors::leadership::LeadershipTerm;
use crate::actors::scoped_gauge::ScopedGauge;
use crate::actors::tasks::{CompletionGuard, Task, Timer};
use crate::actors::wakeup::Wakeup;
use crate::context::Context;

mod call_resources;
mod calls;
mod steps;

/// Maximum concurrent steps in a lane of webhooks.
const RUNNING_WEBHOOKS_MAX: usize = 32;

/// Maximum concurrent steps in a lane of corporate bill credits, of which 100 000 may become due together.
const RUNNING_BILL_CREDITS_MAX: usize = 64;

/// Maximum concurrent steps in a lane of corporate bank calls. They share the bank's connection with purchases, and it
/// allows 64 open requests by default.
const RUNNING_CORPORATE_BANK_CALLS_MAX: usize = 8;

/// Maximum rows that a lane has dequeued, whether running or delayed, unless more may run. Postponed rows do not count.
const DEQUEUED_MAX: usize = 512;

/// Delay of a row that waits for the other province's quota, or for a copy of a record that it has lost.
const POSTPONEMENT: Duration = Duration::from_secs(600);

/// Maximum state reads per message, after which other messages are handled.
const READS_MAX: usize = 4;

/// The kind of work in a lane. Delayed work has its own lanes, so that it does not block work that is due.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Kind {
    /// Queries the outcome of a payment.
    Resolve,
    /// Waits for a subscriber's reply to a purchase confirmation.
    Confirm,
    /// Store-and-forward messages.
    Forward,
    /// Refunds to the subscribers of another province.
    Refund,
    /// Transfers and prizes, which may wait for the other province's quota.
    Credit,
    /// Webhooks to one bank.
    BankWebhook(Option<BankName>),
    /// Webhooks to the UPP.
    UppWebhook,
    /// A hold or a debit that a subscriber waits for.
    AwaitedCall(RailName),
    /// Any other call of a subscriber.
    Call { rail: RailName, is_later: bool, is_credit: bool },
    /// A corporate call. These come in monthly bursts, and must not delay calls that a subscriber waits for.
    CorporateCall { rail: RailName, is_later: bool, is_credit: bool },
}

impl Kind {
    /// Returns `true` if the work pays money out under an id that only this group's log has.
    const fn pays_out(self) -> bool {
        match self {
            Self::Refund | Self::Credit => true,
            Self::Call { is_credit, .. } | Self::CorporateCall { is_credit, .. } => is_credit,
            // A reversal has the id of its payment, so the home province recognizes that of a restored group.
            Self::Resolve
            | Self::Confirm
            | Self::Forward
            | Self::BankWebhook(_)
            | Self::UppWebhook
            | Self::AwaitedCall(_) => false,
        }
    }
}

/// The destination province and the kind of work.
type LaneKey = (ProvinceId, Kind);

/// The actor that executes effects.
pub(crate) struct EffectWorker;

/// A message to the [`EffectWorker`].
pub(crate) enum WorkerMessage {
    /// There may be new rows.
    Wakeup,
    /// The last read did not reach the end of the outbox.
    More,
    /// A step has ended. Its row is gone if the result was recorded.
    Stepped(Lane, EffectId),
    /// A step has ended because the other province has lost a record, or its quota is used up.
    Postponed(Lane, EffectId),
    /// A step has ended because the receiver has asked for a pause.
    Throttled(Lane, EffectId, Duration),
    /// A test has moved the business clock.
    ClockMoved,
    /// The timer for delayed rows has fired.
    Timer,
}

/// The identity of a lane.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Lane(LaneKey);

/// State of the [`EffectWorker`].
pub(crate) struct WorkerState {
    context: Context,
    leadership: LeadershipTerm,
    calls: Arc<CallResources>,
    wakeup: Wakeup,
    clock_wakeup: Option<Wakeup>,
    timer: Timer,
    queues: KeyedQueues<LaneKey>,
    lanes: BTreeMap<LaneKey, LaneState>,
    backoff: Backoff,
    more: bool,
    in_flight_gauge: ScopedGauge,
    /// Tasks that receive responses to abandoned calls.
    _late: Vec<Supervised>,
    /// The last row that existed when this worker started. Only a mutant needs it.
    last_at_start: Option<EffectId>,
}

/// Effects of one lane that are in flight.
#[derive(Debug, Default)]
struct LaneState {
    running: BTreeMap<EffectId, Task>,
    /// Delayed rows, by due time.
    later: BTreeSet<(Duration, EffectId)>,
    /// Rows that are due.
    ready: Vec<EffectId>,
    /// Number of failed attempts of each row.
    failures: BTreeMap<EffectId, u32>,
    /// Rows that wait for a quota or a lost record. They may never complete, so they must not fill the lane.
    postponed: BTreeSet<EffectId>,
    /// End of the pause that the receiver has asked for.
    paused_until: Duration,
}

impl Actor for EffectWorker {
    type Msg = WorkerMessage;
    type State = WorkerState;
    type Arguments = (Context, LeadershipTerm);

    async fn pre_start(
        &self,
        myself: ActorRef<WorkerMessage>,
        (context, leadership): Self::Arguments,
    ) -> Result<WorkerState, ActorProcessingErr> {
        let clock_wakeup = context
            .env
            .clock
            .moves()
            .map(|moves| Wakeup::subscribe(&context.env, moves, myself.clone(), || WorkerMessage::ClockMoved));
        let wakeup =
            Wakeup::subscribe(&context.env, context.replica.effects(), myself.clone(), || WorkerMessage::Wakeup);
        let dispatch = &context.settings.dispatch;
        let backoff = Backoff {
            min: Duration::from_millis(dispatch.backoff_min_ms),
            max: Duration::from_millis(dispatch.backoff_max_ms),
        };
        let last_at_start = is_planted(Mutant::ReversalLostOnLeaderChange).then(|| mutant_last_effect(&context));
        let calls = Arc::new(CallResources::start(&context, &leadership, &myself));
        let late = calls::record_late_responses(&context, &calls, &myself);
        Ok(WorkerState {
            _late: late,
            calls,
            last_at_start,
            context,
            leadership,
            wakeup,
            clock_wakeup,
            timer: Timer::default(),
            queues: KeyedQueues::new(),
            lanes: BTreeMap::new(),
            backoff,
            more: false,
            in_flight_gauge: ScopedGauge(metrics::gauge!("mpss_effects_in_flight")),
        })
    }

    async fn handle(
        &self,
        myself: ActorRef<WorkerMessage>,
        message: WorkerMessage,
        worker: &mut WorkerState,
    ) -> Result<(), ActorProcessingErr> {
        match message {
            WorkerMessage::Wakeup => {
                worker.wakeup.acknowledge();
                worker.read(&myself)?;
            }
            WorkerMessage::More => {
                worker.more = false;
                worker.read(&myself)?;
            }
            WorkerMessage::Stepped(Lane(key), id) => {
                worker.stepped(key, id);
                worker.pump(&myself, key);
            }
            WorkerMessage::Postponed(Lane(key), id) => {
                worker.lanes.entry(key).or_default().postponed.insert(id);
                worker.stepped(key, id);
                worker.pump(&myself, key);
            }
            WorkerMessage::Throttled(Lane(key), id, pause) => {
                let lane = worker.lanes.entry(key).or_default();
                lane.paused_until = lane.paused_until.max(worker.context.env.clock.monotonic() + pause);
                worker.stepped(key, id);
                worker.pump(&myself, key);
            }
            WorkerMessage::ClockMoved => {
                worker.clock_wakeup.iter().for_each(Wakeup::acknowledge);
                // The delays were computed from the old time. A row that is still not due is delayed again.
                for key in worker.lanes.keys().copied().collect::<Vec<_>>() {
                    let lane = worker.lanes.entry(key).or_default();
                    lane.ready.extend(std::mem::take(&mut lane.later).into_iter().map(|(_, id)| id));
                    worker.pump(&myself, key);
                }
            }
            WorkerMessage::Timer => {
                worker.timer.clear();
                for key in worker.lanes.keys().copied().collect::<Vec<_>>() {
                    worker.pump(&myself, key);
                }
            }
        }
        worker.set_timer(&myself);
        Ok(())
    }
}

impl WorkerState {
    /// Returns the maximum number of concurrent steps in a lane.
    fn running_max(&self, kind: Kind) -> usize {
        match kind {
            Kind::Resolve | Kind::Confirm | Kind::Forward | Kind::Refund | Kind::Credit => {
                self.context.settings.dispatch.in_flight_max
            }
            Kind::BankWebhook(_) | Kind::UppWebhook => RUNNING_WEBHOOKS_MAX,
            // A step that records its result has left the window.
            Kind::AwaitedCall(rail) | Kind::Call { rail, .. } => 2 * self.calls.window_size(rail),
            Kind::CorporateCall { rail: RailName::Communication, .. } => RUNNING_BILL_CREDITS_MAX,
            Kind::CorporateCall { .. } => RUNNING_CORPORATE_BANK_CALLS_MAX,
        }
    }

    /// Assigns new rows to lanes and starts those that are due.
    fn read(&mut self, myself: &ActorRef<WorkerMessage>) -> Result<(), ActorProcessingErr> {
        let mut touched = BTreeSet::new();
        let mut more = true;
        for _ in 0..READS_MAX {
            let queues = &mut self.queues;
            more = self.context.replica.read(|state| {
                let rows = state.effects_from(queues.cursor()).map(|row| (row.id, steps::lane_of(state, row)));
                queues.read(rows.inspect(|(_, key)| touched.extend(*key)))
            });
            if !more {
                break;
            }
        }
        if more && !self.more {
            self.more = true;
            myself.send_message(WorkerMessage::More)?;
        }
        for key in touched {
            self.pump(myself, key);
        }
        Ok(())
    }

    /// Handles the end of a step. A row that still exists is retried after a backoff.
    fn stepped(&mut self, key: LaneKey, id: EffectId) {
        let Some(lane) = self.lanes.get_mut(&key) else { return };
        lane.running.remove(&id);
        if self.context.replica.read(|state| state.effect(id).is_none()) {
            lane.postponed.remove(&id);
            lane.failures.remove(&id);
            self.queues.done(key, [id]);
            return;
        }
        let failures = lane.failures.entry(id).or_default();
        *failures = failures.saturating_add(1);
        let delay = if lane.postponed.contains(&id) {
            POSTPONEMENT
        } else {
            self.backoff.delay(*failures, &*self.context.env.random)
        };
        lane.later.insert((self.context.env.clock.monotonic() + delay, id));
    }

    /// Starts steps in a lane up to its concurrency limit.
    fn pump(&mut self, myself: &ActorRef<WorkerMessage>, key: LaneKey) {
        let now = self.context.env.clock.monotonic();
        let running_max = self.running_max(key.1);
        loop {
            let lane = self.lanes.entry(key).or_default();
            while let Some(&(at, id)) = lane.later.first().filter(|(at, _)| *at <= now) {
                lane.later.remove(&(at, id));
                lane.ready.push(id);
            }
            if lane.running.len() >= running_max {
                return;
            }
            if lane.ready.is_empty() && !self.dequeue(key) {
                break;
            }
            self.start(myself, key, now);
        }
        // Remove idle lanes, so that the map does not grow.
        if self.queues.is_empty(key) {
            self.queues.remove_if_empty(key);
            self.lanes.remove(&key);
        }
    }

    /// Dequeues more rows of a lane. Returns `false` if there are none or the lane is full.
    fn dequeue(&mut self, key: LaneKey) -> bool {
        let postponed = self.lanes.get(&key).map_or(0, |lane| lane.postponed.len());
        let capacity =
            (DEQUEUED_MAX.max(self.running_max(key.1)) + postponed).saturating_sub(self.queues.in_flight(key));
        loop {
            let ids = self.queues.take_batch(key, capacity);
            if !ids.is_empty() {
                self.lanes.entry(key).or_default().ready.extend(ids);
                return true;
            }
            let Some(behind) = self.queues.behind(key).filter(|_| capacity > 0) else { return false };
            let queues = &mut self.queues;
            self.context.replica.read(|state| {
                queues.catch_up(key, state.effects_from(behind).map(|row| (row.id, steps::lane_of(state, row))));
            });
        }
    }

    /// Starts the ready rows. Rows that no longer exist are completed, and rows that are not due are delayed.
    fn start(&mut self, myself: &ActorRef<WorkerMessage>, key: LaneKey, now: Duration) {
        let running_max = self.running_max(key.1);
        let lane = self.lanes.entry(key).or_default();
        let capacity = running_max - lane.running.len();
        let ids: Vec<_> = lane.ready.drain(..capacity.min(lane.ready.len())).collect();
        let rows: Vec<(EffectId, Option<EffectRow>)> =
            self.context.replica.read(|state| ids.into_iter().map(|id| (id, state.effect(id).cloned())).collect());
        // A clock that is far behind is soon corrected from the group, but a delay computed from it would persist.
        let wall = LogTime(self.context.env.clock.wall_ms()).max(self.context.replica.read(mpss_domain::State::now));
        for (id, row) in rows {
            let row = row.filter(|row| !mutant_drops(row, self.last_at_start));
            let Some(row) = row else {
                lane.postponed.remove(&id);
                lane.failures.remove(&id);
                self.queues.done(key, [id]);
                continue;
            };
            if now < lane.paused_until {
                lane.later.insert((lane.paused_until, id));
                continue;
            }
            if row.not_before > wall {
                lane.later.insert((now + Duration::from_millis(row.not_before.ms_since(wall)), id));
                continue;
            }
            let report = CompletionGuard::new(myself.clone(), WorkerMessage::Stepped(Lane(key), id));
            let (context, leadership) = (self.context.clone(), self.leadership.clone());
            let calls = Arc::clone(&self.calls);
            let span = crate::traces::resume_effect(&self.context, &row.effect);
            let work = async move {
                report.send(steps::step(&context, &leadership, &calls, Lane(key), &row).await);
            };
            let work = Box::pin(in_span(span.as_ref(), work));
            lane.running.insert(id, Task::start(&self.context.env, "effect step", work));
        }
    }

    fn set_timer(&mut self, myself: &ActorRef<WorkerMessage>) {
        let next = self.lanes.values().filter_map(|lane| lane.later.first()).map(|(at, _)| *at).min();
        if let Some(next) = next {
            self.timer.set(&self.context.env, next, myself, WorkerMessage::Timer);
        }
        let waiting: usize = self.lanes.keys().map(|key| self.queues.in_flight(*key)).sum();
        self.in_flight_gauge.0.set(u32::try_from(waiting).unwrap_or(u32::MAX));
    }
}

/// Injected fault: a new leader ignores reversals that its predecessor had started.
fn mutant_drops(row: &EffectRow, last_at_start: Option<EffectId>) -> bool {
    is_planted(Mutant::ReversalLostOnLeaderChange)
        && matches!(row.effect, mpss_domain::Effect::ReversePayment { .. })
        && Some(row.id) <= last_at_start
}

fn mutant_last_effect(context: &Context) -> EffectId {
    context.replica.read(|state| state.effects_from(EffectId(0)).last().map_or(EffectId(0), |row| row.id))
}

#[cfg(test)]
mod tests;
