//! Webhook dispatcher: queues delivery and cancellation notifications by SP, and runs one [`SpNotice`] actor for each
//! SP that has any. A slow or failing SP fills only its own queue.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use mpss_domain::{Effect, EffectId, EffectRow, SpId, State};
use mpss_gateways::sp::SpGateway;
use ractor::{Actor, ActorId, ActorProcessingErr, ActorRef, SupervisionEvent};

use super::notice_pace::Flow;
use super::sp_notice_sender::{SpMessage, SpNotice, SpNoticeArguments};
use crate::actors::keyed_queues::KeyedQueues;
use crate::actors::leadership::LeadershipTerm;
use crate::actors::tasks::Alarm;
use crate::actors::wakeup::Wakeup;
use crate::context::Context;
use crate::supervision::ended;

/// Maximum notifications in flight to one SP's actor, in full batches. Twice its concurrency, so that it never waits
/// for the dispatcher.
const IN_FLIGHT_BATCHES_MAX: usize = 2 * super::sp_notice_sender::REQUESTS_MAX;

/// Maximum state reads per message, after which other messages are handled.
const READS_MAX: usize = 4;

/// Delay before an SP's failed actor is restarted.
const RESTART_DELAY: Duration = Duration::from_secs(5);

/// The actor that distributes notifications to the per-SP actors.
pub(crate) struct SpNoticeDispatcher;

/// A message to the [`SpNoticeDispatcher`].
pub(crate) enum DeskMessage {
    /// There may be new rows.
    Wakeup,
    /// The last read did not reach the end of the outbox.
    More,
    /// These rows have been removed from the state.
    Done(SpId, Vec<EffectId>),
    /// An SP's actor has been idle for a while.
    Idle(SpId),
    /// The restart delay of a failed actor has elapsed.
    Alarm,
}

/// State of the [`SpNoticeDispatcher`].
pub(crate) struct Desk {
    context: Context,
    gateway: Arc<dyn SpGateway>,
    leadership: LeadershipTerm,
    wakeup: Wakeup,
    queues: KeyedQueues<SpId>,
    actors: BTreeMap<SpId, ActorRef<SpMessage>>,
    /// Number of SPs being notified, for their rate limits.
    told: Arc<AtomicU32>,
    flow: Flow,
    /// Restart time for each SP whose actor has failed.
    restart_at: BTreeMap<SpId, Duration>,
    alarm: Alarm,
    /// `true` while a [`DeskMessage::More`] is in the mailbox.
    more: bool,
}

impl Actor for SpNoticeDispatcher {
    type Msg = DeskMessage;
    type State = Desk;
    type Arguments = (Context, Arc<dyn SpGateway>, LeadershipTerm);

    async fn pre_start(
        &self,
        myself: ActorRef<DeskMessage>,
        (context, gateway, leadership): Self::Arguments,
    ) -> Result<Desk, ActorProcessingErr> {
        let wakeup = Wakeup::subscribe(&context.seams, context.replica.effects(), myself, || DeskMessage::Wakeup);
        Ok(Desk {
            context,
            gateway,
            leadership,
            wakeup,
            queues: KeyedQueues::new(),
            actors: BTreeMap::new(),
            told: Arc::new(AtomicU32::new(0)),
            flow: Flow::default(),
            restart_at: BTreeMap::new(),
            alarm: Alarm::default(),
            more: false,
        })
    }

    async fn handle(
        &self,
        myself: ActorRef<DeskMessage>,
        message: DeskMessage,
        dispatcher: &mut Desk,
    ) -> Result<(), ActorProcessingErr> {
        match message {
            DeskMessage::Wakeup => {
                dispatcher.wakeup.answered();
                dispatcher.read(&myself).await?;
            }
            DeskMessage::More => {
                dispatcher.more = false;
                dispatcher.read(&myself).await?;
            }
            DeskMessage::Done(sp, ids) => {
                dispatcher.queues.done(sp, ids);
                dispatcher.feed(&myself, sp).await?;
            }
            DeskMessage::Idle(sp) => dispatcher.stop_idle(sp),
            DeskMessage::Alarm => {
                dispatcher.alarm.rang();
                dispatcher.wake(&myself).await?;
            }
        }
        Ok(())
    }

    async fn handle_supervisor_evt(
        &self,
        myself: ActorRef<DeskMessage>,
        event: SupervisionEvent,
        dispatcher: &mut Desk,
    ) -> Result<(), ActorProcessingErr> {
        if let Some((actor_id, why)) = ended(&event) {
            dispatcher.ended(&myself, actor_id, &why);
        }
        Ok(())
    }
}

impl Desk {
    /// Queues new rows and feeds the actors of the affected SPs.
    async fn read(&mut self, myself: &ActorRef<DeskMessage>) -> Result<(), ActorProcessingErr> {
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
            myself.send_message(DeskMessage::More)?;
        }
        for sp in touched {
            self.feed(myself, sp).await?;
        }
        Ok(())
    }

    /// Sends notifications to an SP's actor up to its in-flight limit.
    async fn feed(&mut self, myself: &ActorRef<DeskMessage>, sp: SpId) -> Result<(), ActorProcessingErr> {
        if self.restart_at.contains_key(&sp) {
            return Ok(());
        }
        let in_flight_max = IN_FLIGHT_BATCHES_MAX * self.context.settings.outbox.notice_batch_max.max(1);
        loop {
            let capacity = in_flight_max.saturating_sub(self.queues.handed(sp));
            let ids = self.queues.hand_out(sp, capacity);
            if !ids.is_empty() {
                let actor = self.actor(myself, sp).await?;
                let is_peak = self.flow.is_peak_with(ids.len(), self.context.seams.clock.monotonic());
                // If the actor has just died, the supervision event rewinds its queue.
                let _ = actor.send_message(SpMessage::Notices { ids, is_peak });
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
        myself: &ActorRef<DeskMessage>,
        sp: SpId,
    ) -> Result<ActorRef<SpMessage>, ActorProcessingErr> {
        if let Some(actor) = self.actors.get(&sp) {
            return Ok(actor.clone());
        }
        let arguments = SpNoticeArguments {
            sp,
            context: self.context.clone(),
            gateway: self.gateway.clone(),
            leadership: self.leadership.clone(),
            desk: myself.clone(),
            told: self.told.clone(),
        };
        let (actor, _) = Actor::spawn_linked(None, SpNotice, arguments, myself.get_cell()).await?;
        self.actors.insert(sp, actor.clone());
        self.count();
        Ok(actor)
    }

    fn count(&self) {
        let told = u32::try_from(self.actors.len()).unwrap_or(u32::MAX);
        self.told.store(told, Ordering::Relaxed);
        metrics::gauge!("mpss_sps_being_told").set(told);
    }

    fn stop_idle(&mut self, sp: SpId) {
        if self.queues.is_empty(sp) {
            self.queues.forget(sp);
            if let Some(actor) = self.actors.remove(&sp) {
                actor.stop(None);
            }
            self.count();
        }
    }

    /// Rewinds the queue of a failed actor and schedules its restart. The dispatcher itself never fails for this
    /// reason, so that one SP cannot stop the others.
    fn ended(&mut self, myself: &ActorRef<DeskMessage>, actor_id: ActorId, why: &str) {
        let Some(sp) = self.actors.iter().find(|(_, actor)| actor.get_id() == actor_id).map(|(sp, _)| *sp) else {
            return;
        };
        tracing::error!(%sp, %why, "an SP's webhook sender stopped; restarting after a delay");
        self.actors.remove(&sp);
        self.count();
        self.queues.lost(sp);
        let until = self.context.seams.clock.monotonic() + RESTART_DELAY;
        self.restart_at.insert(sp, until);
        self.alarm.set(&self.context.seams, until, myself, DeskMessage::Alarm);
    }

    async fn wake(&mut self, myself: &ActorRef<DeskMessage>) -> Result<(), ActorProcessingErr> {
        let now = self.context.seams.clock.monotonic();
        let due: Vec<_> = self.restart_at.iter().filter(|(_, until)| **until <= now).map(|(sp, _)| *sp).collect();
        for sp in due {
            self.restart_at.remove(&sp);
            self.feed(myself, sp).await?;
        }
        if let Some(next) = self.restart_at.values().min() {
            self.alarm.set(&self.context.seams, *next, myself, DeskMessage::Alarm);
        }
        Ok(())
    }
}

/// Returns the SP that a row is addressed to, if it is a webhook notification.
fn sp_of(row: &EffectRow) -> Option<SpId> {
    match row.effect {
        Effect::DeliveryNotice { sp, .. } | Effect::CancelNotice { sp, .. } => Some(sp),
        _ => None,
    }
}
