//! Webhook dispatcher: queues delivery and cancellation notifications by SP, and runs one [`WebhookSender`] actor for
//! each SP that has any. A slow or failing SP fills only its own queue.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use mpss_domain::{Effect, EffectId, EffectRow, SpId, State};
use mpss_gateways::sp::SpGateway;
use mpss_runtime::supervision::ended;
use ractor::{Actor, ActorId, ActorProcessingErr, ActorRef, SupervisionEvent};

use super::webhook_rate::RateMeter;
use super::webhook_sender::{SenderArguments, SenderMessage, WebhookSender};
use crate::actors::keyed_queues::KeyedQueues;
use crate::actors::leadership::LeadershipTerm;
use crate::actors::scoped_gauge::ScopedGauge;
use crate::actors::tasks::Timer;
use crate::actors::wakeup::Wakeup;
use crate::context::Context;

/// Maximum notifications in flight to one SP's actor, in full batches. Twice its concurrency, so that it never waits
/// for the dispatcher. Those that have failed do not count.
const IN_FLIGHT_BATCHES_MAX: usize = 2 * super::webhook_sender::REQUESTS_MAX;

/// Maximum state reads per message, after which other messages are handled.
const READS_MAX: usize = 4;

/// Delay before an SP's failed actor is restarted.
const RESTART_DELAY: Duration = Duration::from_secs(5);

/// The actor that distributes notifications to the per-SP actors.
pub(crate) struct WebhookDispatcher;

/// A message to the [`WebhookDispatcher`].
pub(crate) enum DispatcherMessage {
    /// There may be new rows.
    Wakeup,
    /// The last read did not reach the end of the outbox.
    More,
    /// These rows have been removed from the state.
    Done(SpId, Vec<EffectId>),
    /// A request with these rows has failed. The SP's actor retries them.
    Failed(SpId, Vec<EffectId>),
    /// An SP's actor has been idle for a while.
    Idle(SpId),
    /// The restart delay of a failed actor has elapsed.
    Timer,
}

/// State of the [`WebhookDispatcher`].
pub(crate) struct DispatcherState {
    context: Context,
    gateway: Arc<dyn SpGateway>,
    leadership: LeadershipTerm,
    wakeup: Wakeup,
    queues: KeyedQueues<SpId>,
    actors: BTreeMap<SpId, ActorRef<SenderMessage>>,
    /// Number of SPs being notified, for their rate limits.
    active_targets: Arc<AtomicU32>,
    targets_gauge: ScopedGauge,
    rate: RateMeter,
    /// Restart time for each SP whose actor has failed.
    restart_at: BTreeMap<SpId, Duration>,
    timer: Timer,
    /// `true` while a [`DispatcherMessage::More`] is in the mailbox.
    more: bool,
}

impl Actor for WebhookDispatcher {
    type Msg = DispatcherMessage;
    type State = DispatcherState;
    type Arguments = (Context, Arc<dyn SpGateway>, LeadershipTerm);

    async fn pre_start(
        &self,
        myself: ActorRef<DispatcherMessage>,
        (context, gateway, leadership): Self::Arguments,
    ) -> Result<DispatcherState, ActorProcessingErr> {
        let wakeup = Wakeup::subscribe(&context.env, context.replica.effects(), myself, || DispatcherMessage::Wakeup);
        Ok(DispatcherState {
            context,
            gateway,
            leadership,
            wakeup,
            queues: KeyedQueues::new(),
            actors: BTreeMap::new(),
            active_targets: Arc::new(AtomicU32::new(0)),
            targets_gauge: ScopedGauge(metrics::gauge!("mpss_webhook_targets_active")),
            rate: RateMeter::default(),
            restart_at: BTreeMap::new(),
            timer: Timer::default(),
            more: false,
        })
    }

    async fn handle(
        &self,
        myself: ActorRef<DispatcherMessage>,
        message: DispatcherMessage,
        dispatcher: &mut DispatcherState,
    ) -> Result<(), ActorProcessingErr> {
        match message {
            DispatcherMessage::Wakeup => {
                dispatcher.wakeup.acknowledge();
                dispatcher.read(&myself).await?;
            }
            DispatcherMessage::More => {
                dispatcher.more = false;
                dispatcher.read(&myself).await?;
            }
            DispatcherMessage::Done(sp, ids) => {
                dispatcher.queues.done(sp, ids);
                dispatcher.feed(&myself, sp).await?;
            }
            DispatcherMessage::Failed(sp, ids) => {
                dispatcher.queues.mark_failed(sp, ids);
                dispatcher.feed(&myself, sp).await?;
            }
            DispatcherMessage::Idle(sp) => dispatcher.stop_idle(sp),
            DispatcherMessage::Timer => {
                dispatcher.timer.clear();
                dispatcher.wake(&myself).await?;
            }
        }
        Ok(())
    }

    async fn handle_supervisor_evt(
        &self,
        myself: ActorRef<DispatcherMessage>,
        event: SupervisionEvent,
        dispatcher: &mut DispatcherState,
    ) -> Result<(), ActorProcessingErr> {
        if let Some((actor_id, reason)) = ended(&event) {
            dispatcher.ended(&myself, actor_id, &reason);
        }
        Ok(())
    }
}

impl DispatcherState {
    /// Queues new rows and feeds the actors of the affected SPs.
    async fn read(&mut self, myself: &ActorRef<DispatcherMessage>) -> Result<(), ActorProcessingErr> {
        let mut touched = BTreeSet::new();
        let mut more = true;
        for _ in 0..READS_MAX {
            let queues = &mut self.queues;
            more = self.context.replica.read(|state| {
                let rows = state.effects_from(queues.cursor()).map(|row| (row.id, sp_of(row)));
                queues.read(rows.inspect(|(_, sp)| touched.extend(*sp)))
            });
            if !more {
                break;
            }
        }
        if more && !self.more {
            self.more = true;
            myself.send_message(DispatcherMessage::More)?;
        }
        for sp in touched {
            self.feed(myself, sp).await?;
        }
        Ok(())
    }

    /// Sends notifications to an SP's actor up to its in-flight limit.
    async fn feed(&mut self, myself: &ActorRef<DispatcherMessage>, sp: SpId) -> Result<(), ActorProcessingErr> {
        if self.restart_at.contains_key(&sp) {
            return Ok(());
        }
        let in_flight_max = IN_FLIGHT_BATCHES_MAX * self.context.settings.outbox.webhook_batch_max.max(1);
        loop {
            let capacity = in_flight_max.saturating_sub(self.queues.in_flight(sp));
            let ids = self.queues.take_batch(sp, capacity);
            if !ids.is_empty() {
                let actor = self.actor(myself, sp).await?;
                let is_peak = self.rate.is_peak_with(ids.len(), self.context.env.clock.monotonic());
                // If the actor has just died, the supervision event rewinds its queue.
                let _ = actor.send_message(SenderMessage::Webhooks { ids, is_peak });
            }
            let Some(behind) = self.queues.behind(sp).filter(|_| capacity > 0) else { return Ok(()) };
            let queues = &mut self.queues;
            self.context.replica.read(|state: &State| {
                queues.catch_up(sp, state.effects_from(behind).map(|row| (row.id, sp_of(row))));
            });
        }
    }

    async fn actor(
        &mut self,
        myself: &ActorRef<DispatcherMessage>,
        sp: SpId,
    ) -> Result<ActorRef<SenderMessage>, ActorProcessingErr> {
        if let Some(actor) = self.actors.get(&sp) {
            return Ok(actor.clone());
        }
        let arguments = SenderArguments {
            sp,
            context: self.context.clone(),
            gateway: self.gateway.clone(),
            leadership: self.leadership.clone(),
            dispatcher: myself.clone(),
            active_targets: self.active_targets.clone(),
        };
        let (actor, _) = Actor::spawn_linked(None, WebhookSender, arguments, myself.get_cell()).await?;
        self.actors.insert(sp, actor.clone());
        self.count();
        Ok(actor)
    }

    fn count(&self) {
        let active_targets = u32::try_from(self.actors.len()).unwrap_or(u32::MAX);
        self.active_targets.store(active_targets, Ordering::Relaxed);
        self.targets_gauge.0.set(active_targets);
    }

    fn stop_idle(&mut self, sp: SpId) {
        if self.queues.is_empty(sp) {
            self.queues.remove_if_empty(sp);
            if let Some(actor) = self.actors.remove(&sp) {
                actor.stop(None);
            }
            self.count();
        }
    }

    /// Rewinds the queue of a failed actor and schedules its restart. The dispatcher itself never fails for this
    /// reason, so that one SP cannot stop the others.
    fn ended(&mut self, myself: &ActorRef<DispatcherMessage>, actor_id: ActorId, reason: &str) {
        let Some(sp) = self.actors.iter().find(|(_, actor)| actor.get_id() == actor_id).map(|(sp, _)| *sp) else {
            return;
        };
        self.context.env.supervisor.report_failure("webhook sender", &format!("{sp}: {reason}"));
        self.actors.remove(&sp);
        self.count();
        self.queues.rewind(sp);
        let until = self.context.env.clock.monotonic() + RESTART_DELAY;
        self.restart_at.insert(sp, until);
        self.timer.set(&self.context.env, until, myself, DispatcherMessage::Timer);
    }

    async fn wake(&mut self, myself: &ActorRef<DispatcherMessage>) -> Result<(), ActorProcessingErr> {
        let now = self.context.env.clock.monotonic();
        let due: Vec<_> = self.restart_at.iter().filter(|(_, until)| **until <= now).map(|(sp, _)| *sp).collect();
        for sp in due {
            self.restart_at.remove(&sp);
            self.feed(myself, sp).await?;
        }
        if let Some(next) = self.restart_at.values().min() {
            self.timer.set(&self.context.env, *next, myself, DispatcherMessage::Timer);
        }
        Ok(())
    }
}

/// Returns the SP that a row is addressed to, if it is a webhook notification.
fn sp_of(row: &EffectRow) -> Option<SpId> {
    match row.effect {
        Effect::DeliveryWebhook { sp, .. } | Effect::CancelWebhook { sp, .. } => Some(sp),
        _ => None,
    }
}
