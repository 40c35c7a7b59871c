//! Webhook delivery to one SP, in concurrent batches, until each order has a response or its row is removed.
//!
//! ```text
//!  pending ─▶ batch ─▶ SP ─responds─▶ RecordDeliveries, AcknowledgeEffects ─▶ row removed ─▶ done
//!     ▲                 └─ order missing from the response ─▶ retried with backoff
//!     └── no response at all: back off, then probe the SP with a single request
//! ```
//!
//! One notification may be the cause of a failure, so a failed batch is retried in halves. A notification that fails
//! alone is isolated: it is never batched again, and its failures do not delay batches.
//!
//! When an order's deadline passes, a log tick removes the notification and reverses the order. This actor sees only
//! that the row is gone.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use mpss_domain::alarms::AlarmCode;
use mpss_domain::command;
use mpss_domain::fulfilment::shipping::Recipient;
use mpss_domain::{Command, Effect, EffectId, LogTime, OrderId, SpId, State};
use mpss_gateways::sp::{ShippingRecipient, SpGateway, Webhook, WebhookKind, WebhookResult};
use mpss_traces::{Attribute, Operation, in_span};
use ractor::{Actor, ActorProcessingErr, ActorRef};

use crate::actors::backoff::Backoff;
use crate::actors::leadership::{LeadershipTerm, RecordError};
use crate::actors::tasks::{CompletionGuard, Task, Timer};
use crate::context::Context;
use crate::outbox::webhook_dispatcher::DispatcherMessage;
use crate::outbox::webhook_log::{AttemptResult, SenderRequest};
use crate::outbox::webhook_rate::{interval, max_delay, peak_percent, stretched};
use crate::recipients;

/// Maximum concurrent requests to one SP.
pub(super) const REQUESTS_MAX: usize = 4;

/// Maximum number of those that carry an isolated notification, which may hang until the timeout.
const ISOLATED_REQUESTS_MAX: usize = 2;

/// Time that an incomplete batch waits for more while another request is in flight.
const LINGER: Duration = Duration::from_millis(5);

/// Idle time after which the actor is stopped.
const IDLE: Duration = Duration::from_secs(60);

/// The actor that delivers webhooks to one SP.
pub(super) struct WebhookSender;

/// Configuration of an SP's actor.
pub(super) struct SenderArguments {
    pub(super) sp: SpId,
    pub(super) context: Context,
    pub(super) gateway: Arc<dyn SpGateway>,
    pub(super) leadership: LeadershipTerm,
    pub(super) dispatcher: ActorRef<DispatcherMessage>,
    /// Number of SPs being notified.
    pub(super) active_targets: Arc<AtomicU32>,
}

/// Message to an SP's actor.
pub(crate) enum SenderMessage {
    /// New notifications to send.
    Webhooks { ids: Vec<EffectId>, is_peak: bool },
    /// A request has completed.
    Completed(u64, DeliveryResult),
    /// A request from the API.
    Api(SenderRequest),
    /// The timer has fired.
    Timer,
}

/// The result of one webhook request.
pub(crate) struct DeliveryResult {
    /// Notifications whose rows have been removed.
    removed: Vec<EffectId>,
    /// Notifications whose rows still exist.
    open: Vec<EffectId>,
    attempt: Attempt,
}

/// The SP's part in a [`DeliveryResult`].
#[derive(Clone, Copy)]
enum Attempt {
    /// Nothing was sent.
    Skipped,
    /// The SP gave a usable response.
    Answered,
    /// It gave none, and asked for this pause, which may be zero.
    Failed(Duration),
}

/// Consecutive failures, and the end of the backoff after the last.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Failures {
    count: u32,
    until: Duration,
}

/// A notification that has failed alone. The least is retried first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct IsolatedWebhook {
    failures: Failures,
    id: EffectId,
}

/// Half of a failed request. The greatest is retried first, so that new orders do not wait behind old failures.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Half {
    /// Number of the request that carried the whole batch.
    origin: u64,
    size: usize,
    ids: Vec<EffectId>,
}

/// How an SP is failing.
#[derive(Clone, Copy, PartialEq, Eq)]
enum FailureKind {
    /// Its last response to a batch was unusable.
    Batches,
    /// It fails on this notification alone.
    Isolated(EffectId),
}

/// A request in flight.
struct Request {
    _task: Task,
    /// Its own number, or the origin of the [`Half`] that it carries.
    origin: u64,
    /// `None` for a batch.
    isolated: Option<IsolatedWebhook>,
}

/// State of an SP's actor.
pub(super) struct SenderState {
    sp: SpId,
    context: Context,
    gateway: Arc<dyn SpGateway>,
    leadership: LeadershipTerm,
    dispatcher: ActorRef<DispatcherMessage>,
    /// Notifications that are due.
    pending: VecDeque<EffectId>,
    /// At peak load, the time until which due notifications may wait for a fuller batch.
    batch_until: Duration,
    /// Maximum stretch of the request interval, in percent.
    stretch_percent: u32,
    /// Notifications to retry, by due time.
    later: VecDeque<(Duration, EffectId)>,
    halves: BTreeSet<Half>,
    /// Halves and new batches take turns, so that neither starves.
    is_turn_of_halves: bool,
    /// Notifications that have failed alone, including those in flight.
    isolated: BTreeSet<IsolatedWebhook>,
    /// The failure that is reported as the condition of an alarm.
    reported: Option<FailureKind>,
    requests: BTreeMap<u64, Request>,
    next_request: u64,
    active_targets: Arc<AtomicU32>,
    /// Time of the last request; `None` before the first.
    sent_at: Option<Duration>,
    /// Failed batches since the SP's last usable response.
    batch_failures: Failures,
    /// Failed retries of isolated notifications since then.
    isolated_failures: Failures,
    /// End of the pause that the SP has asked for.
    paused_until: Duration,
    idle_since: Duration,
    backoff: Backoff,
    timer: Timer,
}

impl Actor for WebhookSender {
    type Msg = SenderMessage;
    type State = SenderState;
    type Arguments = SenderArguments;

    async fn pre_start(
        &self,
        myself: ActorRef<SenderMessage>,
        SenderArguments { sp, context, gateway, leadership, dispatcher, active_targets }: SenderArguments,
    ) -> Result<SenderState, ActorProcessingErr> {
        context.webhooks.attach(sp, move |request| myself.send_message(SenderMessage::Api(request)).is_ok());
        let outbox = &context.settings.outbox;
        let backoff = Backoff {
            min: Duration::from_millis(outbox.backoff_min_ms),
            max: Duration::from_millis(outbox.backoff_max_ms),
        };
        Ok(SenderState {
            sp,
            gateway,
            leadership,
            dispatcher,
            pending: VecDeque::new(),
            batch_until: Duration::ZERO,
            stretch_percent: 100,
            later: VecDeque::new(),
            halves: BTreeSet::new(),
            is_turn_of_halves: true,
            isolated: BTreeSet::new(),
            reported: None,
            requests: BTreeMap::new(),
            next_request: 0,
            active_targets,
            sent_at: None,
            batch_failures: Failures::default(),
            isolated_failures: Failures::default(),
            paused_until: Duration::ZERO,
            idle_since: context.env.clock.monotonic(),
            context,
            backoff,
            timer: Timer::default(),
        })
    }

    async fn handle(
        &self,
        myself: ActorRef<SenderMessage>,
        message: SenderMessage,
        sender: &mut SenderState,
    ) -> Result<(), ActorProcessingErr> {
        match message {
            SenderMessage::Webhooks { ids, is_peak } => sender.enqueue(ids, is_peak),
            SenderMessage::Completed(request, result) => sender.on_result(request, result),
            SenderMessage::Api(SenderRequest::Retry) => sender.end_backoff(),
            SenderMessage::Api(SenderRequest::Schedule(ids, reply)) => drop(reply.send(sender.schedule(ids))),
            SenderMessage::Timer => sender.timer.clear(),
        }
        sender.pump(&myself);
        Ok(())
    }
}

impl Drop for SenderState {
    fn drop(&mut self) {
        self.report(None);
    }
}

impl SenderState {
    fn enqueue(&mut self, ids: Vec<EffectId>, is_peak: bool) {
        let mut until = Duration::ZERO;
        if is_peak {
            let left_ms = self.context.replica.read(|state| least_left_ms(state, &ids));
            until = self.context.env.clock.monotonic() + max_delay(left_ms);
            if self.pending.is_empty() {
                self.stretch_percent = peak_percent(&*self.context.env.random);
            }
        }
        self.batch_until = if self.pending.is_empty() { until } else { until.min(self.batch_until) };
        self.pending.extend(ids);
    }

    fn on_result(&mut self, request: u64, DeliveryResult { removed, mut open, attempt }: DeliveryResult) {
        let Some(Request { origin, isolated, .. }) = self.requests.remove(&request) else { return };
        if let Some(webhook) = isolated {
            self.isolated.remove(&webhook);
        }
        let earlier = isolated.map(|webhook| webhook.failures);
        match attempt {
            Attempt::Skipped => self.retry_later(open),
            Attempt::Answered => {
                (self.batch_failures, self.isolated_failures) = Default::default();
                self.retry_later(open);
            }
            Attempt::Failed(pause) => {
                self.paused_until = self.paused_until.max(self.context.env.clock.monotonic() + pause);
                if earlier.is_some() {
                    self.isolated_failures = self.after_failure(self.isolated_failures);
                } else {
                    self.batch_failures = self.after_failure(self.batch_failures);
                    let _ = self.dispatcher.send_message(DispatcherMessage::Failed(self.sp, open.clone()));
                }
                if let [id] = open[..] {
                    let failures = self.after_failure(earlier.unwrap_or_default());
                    self.isolated.insert(IsolatedWebhook { failures, id });
                } else {
                    let second = open.split_off(open.len() / 2);
                    self.halves.extend([open, second].map(|ids| Half { origin, size: ids.len(), ids }));
                }
            }
        }
        let isolated = self.isolated.last().map(|webhook| FailureKind::Isolated(webhook.id));
        self.report(isolated.or((self.batch_failures.count > 0).then_some(FailureKind::Batches)));
        if !removed.is_empty() {
            self.context.webhooks.forget(self.sp, &removed);
            // If the dispatcher has stopped, this actor is stopped with it.
            let _ = self.dispatcher.send_message(DispatcherMessage::Done(self.sp, removed));
        }
    }

    /// Makes all notifications due. The failure counts stay, so an SP that still fails gets one batch and one isolated
    /// notification before the backoff resumes.
    fn end_backoff(&mut self) {
        (self.batch_failures.until, self.isolated_failures.until) = (Duration::ZERO, Duration::ZERO);
        self.later.iter_mut().for_each(|(at, _)| *at = Duration::ZERO);
        for mut webhook in std::mem::take(&mut self.isolated) {
            // A request in flight finds its notification by value.
            if !self.requests.values().any(|request| request.isolated == Some(webhook)) {
                webhook.failures.until = Duration::ZERO;
            }
            self.isolated.insert(webhook);
        }
    }

    /// Returns the time before which each of `ids` is not sent.
    fn schedule(&self, ids: Vec<EffectId>) -> BTreeMap<EffectId, Duration> {
        let batches_from = self.batch_failures.until.max(self.paused_until);
        let isolated_from = self.isolated_failures.until.max(self.paused_until);
        let mut times: BTreeMap<_, _> = ids.into_iter().map(|id| (id, batches_from)).collect();
        let later = self.later.iter().map(|&(at, id)| (id, at.max(batches_from)));
        let isolated = self.isolated.iter().map(|webhook| (webhook.id, webhook.failures.until.max(isolated_from)));
        for (id, at) in later.chain(isolated) {
            times.entry(id).and_modify(|time| *time = at);
        }
        times
    }

    fn after_failure(&self, earlier: Failures) -> Failures {
        let (env, count) = (&self.context.env, earlier.count.saturating_add(1));
        Failures { count, until: env.clock.monotonic() + self.backoff.delay(count, &*env.random) }
    }

    /// Orders missing from a response back off individually, without delaying the others.
    fn retry_later(&mut self, ids: Vec<EffectId>) {
        if ids.is_empty() {
            return;
        }
        let retry_at = self.after_failure(Failures::default()).until;
        let index = self.later.partition_point(|(at, _)| *at <= retry_at);
        let mut after = self.later.split_off(index);
        self.later.extend(ids.into_iter().map(|id| (retry_at, id)));
        self.later.append(&mut after);
    }

    /// Reports the condition of this SP's alarm, or its end.
    fn report(&mut self, failure: Option<FailureKind>) {
        if std::mem::replace(&mut self.reported, failure) == failure {
            return;
        }
        let webhook = match failure {
            Some(FailureKind::Isolated(id)) => {
                self.context.replica.read(|state| batch(&self.context, state, self.sp, &[id])).webhooks.pop()
            }
            _ => None,
        };
        let about = webhook.map_or_else(
            || "the SP gives no usable response".to_owned(),
            |Webhook { webhook_id, order_id, .. }| format!("webhook {webhook_id} for order {order_id} keeps failing"),
        );
        let object = format!("sp:{}", self.sp);
        self.context.alarms.report(AlarmCode::WebhookFailing, &object, failure.map(|_| (object.clone(), about)));
    }

    /// Sends all batches that are due, and sets the timer for the next event.
    fn pump(&mut self, myself: &ActorRef<SenderMessage>) {
        let now = self.context.env.clock.monotonic();
        while self.later.front().is_some_and(|(at, _)| *at <= now) {
            self.pending.extend(self.later.pop_front().map(|(_, id)| id));
            self.batch_until = Duration::ZERO;
        }
        while now >= self.paused_until && self.requests.len() < REQUESTS_MAX {
            if let Some((_, webhook)) = self.next_isolated().filter(|(at, _)| *at <= now) {
                self.send(myself, vec![webhook.id], self.next_request, Some(webhook));
            } else if let Some((origin, ids)) = self.take_batch(now) {
                self.send(myself, ids, origin, None);
            } else {
                break;
            }
        }
        self.set_timer(myself, now);
    }

    /// Returns the next isolated notification and its due time, unless too many are in flight.
    fn next_isolated(&self) -> Option<(Duration, IsolatedWebhook)> {
        let in_flight: Vec<IsolatedWebhook> = self.requests.values().filter_map(|request| request.isolated).collect();
        let requests_max = if self.isolated_failures.count == 0 { ISOLATED_REQUESTS_MAX } else { 1 };
        let next = *self.isolated.iter().find(|webhook| !in_flight.contains(webhook))?;
        (in_flight.len() < requests_max).then_some((next.failures.until.max(self.isolated_failures.until), next))
    }

    /// Removes the batch to send now, and returns it with its origin.
    fn take_batch(&mut self, now: Duration) -> Option<(u64, Vec<EffectId>)> {
        // After a failure, probe the SP with a single request.
        let is_probing =
            self.batch_failures.count > 0 && self.requests.values().any(|request| request.isolated.is_none());
        if is_probing || now < self.batch_failures.until {
            return None;
        }
        let batch_max = self.context.settings.outbox.webhook_batch_max.max(1);
        let is_due = self.pending.len() >= batch_max || (!self.pending.is_empty() && now >= self.send_at());
        if !is_due || (self.is_turn_of_halves && !self.halves.is_empty()) {
            let half = self.halves.pop_last()?;
            self.is_turn_of_halves = false;
            return Some((half.origin, half.ids));
        }
        (self.is_turn_of_halves, self.sent_at) = (true, Some(now));
        Some((self.next_request, self.pending.drain(..batch_max.min(self.pending.len())).collect()))
    }

    /// Returns the time at which an incomplete batch is sent. After an idle period that time has already passed.
    fn send_at(&self) -> Duration {
        let Some(sent_at) = self.sent_at else { return Duration::ZERO };
        let linger = if self.requests.is_empty() { Duration::ZERO } else { LINGER };
        let pace = interval(self.active_targets.load(Ordering::Relaxed));
        sent_at + stretched(pace, self.stretch_percent, self.batch_until.saturating_sub(sent_at)).max(linger)
    }

    fn set_timer(&mut self, myself: &ActorRef<SenderMessage>, now: Duration) {
        let has_retries = !(self.later.is_empty() && self.halves.is_empty() && self.isolated.is_empty());
        let idle = self.pending.is_empty() && !has_retries && self.requests.is_empty();
        if !idle {
            self.idle_since = now;
        } else if now >= self.idle_since + IDLE {
            let _ = self.dispatcher.send_message(DispatcherMessage::Idle(self.sp));
            self.idle_since = now;
        }
        let isolated_at = self.next_isolated().map_or(Duration::ZERO, |(at, _)| at);
        let backing_off =
            [isolated_at, self.batch_failures.until, self.paused_until].into_iter().filter(|at| *at > now).min();
        let lingering = Some(self.send_at()).filter(|at| !self.pending.is_empty() && *at > now);
        let later = self.later.front().map(|(at, _)| *at);
        let next = [backing_off, lingering, later].into_iter().flatten().min();
        let next = next.unwrap_or(self.idle_since + IDLE);
        self.timer.set(&self.context.env, next, myself, SenderMessage::Timer);
    }

    fn send(
        &mut self,
        myself: &ActorRef<SenderMessage>,
        ids: Vec<EffectId>,
        origin: u64,
        isolated: Option<IsolatedWebhook>,
    ) {
        let request = self.next_request;
        self.next_request += 1;
        let unanswered =
            DeliveryResult { removed: Vec::new(), open: ids.clone(), attempt: Attempt::Failed(Duration::ZERO) };
        let report = CompletionGuard::new(myself.clone(), SenderMessage::Completed(request, unanswered));
        let context = self.context.clone();
        let gateway = self.gateway.clone();
        let leadership = self.leadership.clone();
        let sp = self.sp;
        let work = async move {
            let result = deliver(&context, &*gateway, &leadership, sp, ids).await;
            report.send(SenderMessage::Completed(request, result));
        };
        let task = Task::start(&self.context.env, "sp webhooks", Box::pin(work));
        self.requests.insert(request, Request { _task: task, origin, isolated });
    }
}

/// Returns the time until the earliest delivery deadline, in ms. Any other kind of notification counts as 0.
fn least_left_ms(state: &State, ids: &[EffectId]) -> u64 {
    let left_ms = |id: &EffectId| match state.effect(*id)?.effect {
        Effect::DeliveryWebhook { order, .. } => Some(state.order(order)?.deliver_by.ms_since(state.now())),
        _ => None,
    };
    ids.iter().map(|id| left_ms(id).unwrap_or(0)).min().unwrap_or(0)
}

/// The notifications of one request, built from the current state.
struct Batch {
    url: String,
    webhooks: Vec<Webhook>,
    /// Order and kind of each notification.
    about: BTreeMap<EffectId, (OrderId, WebhookKind)>,
}

/// Sends one webhook request and records the SP's responses.
async fn deliver(
    context: &Context,
    gateway: &dyn SpGateway,
    leadership: &LeadershipTerm,
    sp: SpId,
    ids: Vec<EffectId>,
) -> DeliveryResult {
    let batch = context.replica.read(|state| batch(context, state, sp, &ids));
    let (open, removed): (Vec<_>, Vec<_>) = ids.iter().copied().partition(|id| batch.about.contains_key(id));
    if batch.webhooks.is_empty() || !leadership.is_current() {
        return DeliveryResult { removed, open, attempt: Attempt::Skipped };
    }
    let count = batch.webhooks.len() as u64;
    let spans =
        crate::traces::resume_orders(context, batch.about.values().map(|about| about.0), Operation::Webhook(sp));
    // A request has one `traceparent`, so the SP continues only the first trace of a batch.
    let responses = in_span(spans.first(), gateway.notify(&batch.url, batch.webhooks)).await;
    for span in spans {
        span.set(if responses.is_ok() { Attribute::Result("responded") } else { Attribute::Error("no_response") });
    }
    if context.alarms.set_link(&format!("sp:{sp}"), responses.is_ok()) {
        match &responses {
            Ok(_) => tracing::info!(%sp, "an SP responds again"),
            Err(error) => tracing::warn!(%sp, %error, "no valid response from an SP; retrying"),
        }
    }
    let at = LogTime(context.env.clock.wall_ms());
    let responses = match responses {
        Ok(responses) => responses,
        Err(error) => {
            context.webhooks.record(sp, at, &batch.about, |_| AttemptResult::of_error(&error));
            metrics::counter!("mpss_webhooks_total", "result" => "no_response").increment(count);
            let pause = error.requested_pause(context.env.clock.real_ms());
            return DeliveryResult { removed, open, attempt: Attempt::Failed(pause) };
        }
    };
    let responses = results_for(&batch.about, &responses);
    context.webhooks.record(sp, at, &batch.about, |order| match responses.get(&order) {
        Some(true) => AttemptResult::Accepted,
        Some(false) => AttemptResult::Refused,
        None => AttemptResult::NoResult,
    });
    metrics::counter!("mpss_webhooks_total", "result" => "responded").increment(responses.len() as u64);
    if responses.is_empty() {
        return DeliveryResult { removed, open, attempt: Attempt::Failed(Duration::ZERO) };
    }
    let recorded = record(leadership, &batch.about, &responses).await;
    if let Err(error) = recorded {
        tracing::warn!(%sp, %error, "cannot record an SP's responses; retrying");
    }
    // The state is authoritative: a row may also have been completed elsewhere in the meantime.
    let (open, ended) =
        context.replica.read(|state| open.into_iter().partition::<Vec<_>, _>(|id| state.effect(*id).is_some()));
    DeliveryResult { removed: [removed, ended].concat(), open, attempt: Attempt::Answered }
}

/// Records the responses: deliveries by order, cancellations by effect row.
async fn record(
    leadership: &LeadershipTerm,
    about: &BTreeMap<EffectId, (OrderId, WebhookKind)>,
    responses: &BTreeMap<OrderId, bool>,
) -> Result<(), RecordError> {
    let mut deliveries = Vec::new();
    let mut cancelled = Vec::new();
    for (id, (order, kind)) in about {
        match (kind, responses.get(order)) {
            (WebhookKind::Deliver, Some(accepted)) => deliveries.push((*order, *accepted)),
            // Any response to a cancellation shows that the SP has received it.
            (WebhookKind::Cancel, Some(_)) => cancelled.push(*id),
            (_, None) => {}
        }
    }
    let deliveries = async {
        if deliveries.is_empty() {
            return Ok(());
        }
        let reply =
            leadership.record(Command::RecordDeliveries(command::RecordDeliveries { responses: deliveries })).await?;
        leadership.after(&reply, |_| ()).await
    };
    let cancelled = async {
        if cancelled.is_empty() {
            return Ok(());
        }
        let reply =
            leadership.record(Command::AcknowledgeEffects(command::AcknowledgeEffects { effects: cancelled })).await?;
        leadership.after(&reply, |_| ()).await
    };
    let (deliveries, cancelled) = futures::join!(deliveries, cancelled);
    deliveries.and(cancelled)
}

/// Returns the results for the orders that were in the request. The first result for an order counts.
fn results_for(
    about: &BTreeMap<EffectId, (OrderId, WebhookKind)>,
    responses: &[WebhookResult],
) -> BTreeMap<OrderId, bool> {
    let requested: BTreeSet<OrderId> = about.values().map(|(order, _)| *order).collect();
    let mut known = BTreeMap::new();
    for response in responses {
        let accepted = match response.result.as_str() {
            "accepted" => true,
            "refused" => false,
            _ => continue,
        };
        if let Some(order) = response.order_id.parse::<OrderId>().ok().filter(|order| requested.contains(order)) {
            known.entry(order).or_insert(accepted);
        }
    }
    known
}

fn batch(context: &Context, state: &State, sp: SpId, ids: &[EffectId]) -> Batch {
    let mut about = BTreeMap::new();
    let mut webhooks = Vec::with_capacity(ids.len());
    let (sp_id, province) = (sp.to_string(), state.province().to_string());
    for id in ids {
        let Some(row) = state.effect(*id) else { continue };
        let (order, kind) = match row.effect {
            Effect::DeliveryWebhook { order, .. } => (order, WebhookKind::Deliver),
            Effect::CancelWebhook { order, .. } => (order, WebhookKind::Cancel),
            _ => continue,
        };
        let Some(mut payload) = webhook(state, *id, order, kind, &sp_id, &province) else { continue };
        about.insert(*id, (order, kind));
        if kind == WebhookKind::Deliver
            && let Some(to) = state.shipment_of(order).and_then(|row| row.to.as_ref())
        {
            let to = state.order(order).and_then(|order| recipients::decrypt(context, order.msisdn, to).ok());
            // An SP must not accept an order that it cannot ship, so the notification stays open.
            let Some(Recipient { name, phone, address }) = to else { continue };
            payload.recipient = Some(ShippingRecipient { name, phone, address });
        }
        webhooks.push(payload);
    }
    let url = state.sp(sp).map(|sp| sp.webhook_url.clone()).unwrap_or_default();
    Batch { url, webhooks, about }
}

fn webhook(
    state: &State,
    id: EffectId,
    order: OrderId,
    kind: WebhookKind,
    sp_id: &str,
    province: &str,
) -> Option<Webhook> {
    let order = state.order(order)?;
    let terms = state.terms_of(order)?;
    Some(Webhook {
        webhook_id: format!("{province}-{}", id.0),
        event_number: state.sp_event_of(id),
        kind,
        order_id: order.id.to_string(),
        reference: state.reference_of(order.id).map(|reference| reference.to_string()),
        sp_id: sp_id.to_owned(),
        product_id: order.product.id.to_string(),
        title: terms.title.clone(),
        application: terms.application.name(),
        quantity: order.quantity,
        amount: order.amount.to_string(),
        bill_number: state.bill_of(order.id).map(|bill| bill.number.to_string()),
        draw_id: state.draw_of(order.id).map(|draw| draw.id.to_string()),
        recipient: None,
        serving_province: province.to_owned(),
        msisdn_masked: order.msisdn.masked(),
        deliver_by: order.deliver_by.to_string(),
    })
}

#[cfg(test)]
mod tests {
    use mpss_domain::{LogTime, ProvinceId};

    use super::*;

    fn order(serial: u16) -> OrderId {
        use mpss_domain::base::ids::IssuedId;
        OrderId::issue(LogTime(1_795_437_296_789), ProvinceId::new(44).expect("Guangdong"), serial)
    }

    #[test]
    fn only_the_first_result_for_a_requested_order_counts() {
        let about = BTreeMap::from([
            (EffectId(1), (order(1), WebhookKind::Deliver)),
            (EffectId(2), (order(2), WebhookKind::Cancel)),
            (EffectId(3), (order(3), WebhookKind::Deliver)),
        ]);
        let response = |order: String, result: &str| WebhookResult { order_id: order, result: result.to_owned() };
        let responses = [
            response(order(1).to_string(), "accepted"),
            response(order(1).to_string(), "refused"),
            response(order(9).to_string(), "accepted"),
            response("nonsense".to_owned(), "accepted"),
            response(order(3).to_string(), "perhaps"),
            response(order(2).to_string(), "refused"),
        ];
        assert_eq!(results_for(&about, &responses), BTreeMap::from([(order(1), true), (order(2), false)]));
    }
}
