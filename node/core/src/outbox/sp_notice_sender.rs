//! Webhook delivery to one SP, in concurrent batches, until each order has a response or its row is removed.
//!
//! ```text
//!  pending ─▶ batch ─▶ SP ─responds─▶ RecordDeliveries, AcknowledgeEffects ─▶ row removed ─▶ done
//!     ▲                 └─ order missing from the response ─▶ retried with backoff
//!     └── no response at all: back off, then probe the SP with a single request
//! ```
//!
//! When an order's deadline passes, a log tick removes the notification and reverses the order. This actor sees only
//! that the row is gone.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use mpss_domain::command;
use mpss_domain::fulfilment::shipping::Recipient;
use mpss_domain::{Effect, EffectId, OrderId, SpId, State, Verb};
use mpss_gateways::sp::{Answer, Notice, NoticeKind, RecipientPart, SpGateway};
use ractor::{Actor, ActorProcessingErr, ActorRef};

use crate::actors::backoff::Backoff;
use crate::actors::leadership::{LeadershipTerm, NotRecorded};
use crate::actors::tasks::{Alarm, Report, Task};
use crate::context::Context;
use crate::outbox::notice_pace::{pace, patience, peak_percent, stretched};
use crate::outbox::sp_notice_dispatcher::DeskMessage;

/// Maximum concurrent requests to one SP.
pub(super) const REQUESTS_MAX: usize = 4;

/// Time that an incomplete batch waits for more while another request is in flight.
const LINGER: Duration = Duration::from_millis(5);

/// Idle time after which the actor is stopped.
const IDLE: Duration = Duration::from_secs(60);

/// The actor that delivers webhooks to one SP.
pub(super) struct SpNotice;

/// Configuration of an SP's actor.
pub(super) struct SpNoticeArguments {
    pub(super) sp: SpId,
    pub(super) context: Context,
    pub(super) gateway: Arc<dyn SpGateway>,
    pub(super) leadership: LeadershipTerm,
    pub(super) desk: ActorRef<DeskMessage>,
    /// Number of SPs being notified.
    pub(super) told: Arc<AtomicU32>,
}

/// Message to an SP's actor.
pub(crate) enum SpMessage {
    /// New notifications to send.
    Notices { ids: Vec<EffectId>, is_peak: bool },
    /// A request has completed.
    CameBack(u64, Told),
    /// The timer has fired.
    Alarm,
}

/// The result of one webhook request.
pub(crate) struct Told {
    /// Notifications whose rows have been removed.
    gone: Vec<EffectId>,
    /// Notifications whose rows still exist.
    open: Vec<EffectId>,
    /// `true` if the SP gave a usable response.
    answered: bool,
}

/// State of an SP's actor.
pub(super) struct Telling {
    sp: SpId,
    context: Context,
    gateway: Arc<dyn SpGateway>,
    leadership: LeadershipTerm,
    desk: ActorRef<DeskMessage>,
    /// Notifications that are due.
    pending: VecDeque<EffectId>,
    /// At peak load, the time until which due notifications may wait for a fuller batch.
    batch_until: Duration,
    /// Maximum stretch of the request interval, in percent.
    stretch_percent: u32,
    /// Notifications to retry, by due time.
    later: VecDeque<(Duration, EffectId)>,
    requests: BTreeMap<u64, Task>,
    next_request: u64,
    told: Arc<AtomicU32>,
    /// Time of the last request; `None` before the first.
    sent_at: Option<Duration>,
    /// Number of consecutive requests without a usable response.
    failures: u32,
    backoff_until: Duration,
    idle_since: Duration,
    backoff: Backoff,
    alarm: Alarm,
}

impl Actor for SpNotice {
    type Msg = SpMessage;
    type State = Telling;
    type Arguments = SpNoticeArguments;

    async fn pre_start(
        &self,
        _myself: ActorRef<SpMessage>,
        SpNoticeArguments { sp, context, gateway, leadership, desk, told }: SpNoticeArguments,
    ) -> Result<Telling, ActorProcessingErr> {
        let outbox = &context.settings.outbox;
        let backoff = Backoff {
            min: Duration::from_millis(outbox.pause_min_ms),
            max: Duration::from_millis(outbox.pause_max_ms),
        };
        Ok(Telling {
            sp,
            gateway,
            leadership,
            desk,
            pending: VecDeque::new(),
            batch_until: Duration::ZERO,
            stretch_percent: 100,
            later: VecDeque::new(),
            requests: BTreeMap::new(),
            next_request: 0,
            told,
            sent_at: None,
            failures: 0,
            backoff_until: Duration::ZERO,
            idle_since: context.seams.clock.monotonic(),
            context,
            backoff,
            alarm: Alarm::default(),
        })
    }

    async fn handle(
        &self,
        myself: ActorRef<SpMessage>,
        message: SpMessage,
        sender: &mut Telling,
    ) -> Result<(), ActorProcessingErr> {
        match message {
            SpMessage::Notices { ids, is_peak } => sender.enqueue(ids, is_peak),
            SpMessage::CameBack(request, result) => sender.on_result(request, result),
            SpMessage::Alarm => sender.alarm.rang(),
        }
        sender.pump(&myself);
        Ok(())
    }
}

impl Telling {
    fn enqueue(&mut self, ids: Vec<EffectId>, is_peak: bool) {
        let mut until = Duration::ZERO;
        if is_peak {
            let left_ms = self.context.replica.read(|state| least_left_ms(state, &ids));
            until = self.context.seams.clock.monotonic() + patience(left_ms);
            if self.pending.is_empty() {
                self.stretch_percent = peak_percent(&*self.context.seams.random);
            }
        }
        self.batch_until = if self.pending.is_empty() { until } else { until.min(self.batch_until) };
        self.pending.extend(ids);
    }

    fn on_result(&mut self, request: u64, Told { gone, open, answered }: Told) {
        self.requests.remove(&request);
        let now = self.context.seams.clock.monotonic();
        let random = &*self.context.seams.random;
        if answered {
            self.failures = 0;
        } else {
            self.failures = self.failures.saturating_add(1);
            self.backoff_until = now + self.backoff.pause(self.failures, random);
        }
        if !open.is_empty() {
            // Orders missing from a response back off individually, without delaying the others.
            let retry_at = now + self.backoff.pause(self.failures.max(1), random);
            let index = self.later.partition_point(|(at, _)| *at <= retry_at);
            let mut after = self.later.split_off(index);
            self.later.extend(open.into_iter().map(|id| (retry_at, id)));
            self.later.append(&mut after);
        }
        if !gone.is_empty() {
            // If the dispatcher has stopped, this actor is stopped with it.
            let _ = self.desk.send_message(DeskMessage::Done(self.sp, gone));
        }
    }

    /// Sends all batches that are due, and sets the timer for the next event.
    fn pump(&mut self, myself: &ActorRef<SpMessage>) {
        let now = self.context.seams.clock.monotonic();
        while self.later.front().is_some_and(|(at, _)| *at <= now) {
            self.pending.extend(self.later.pop_front().map(|(_, id)| id));
            self.batch_until = Duration::ZERO;
        }
        let batch_max = self.context.settings.outbox.notice_batch_max.max(1);
        while self.may_send(now, batch_max) {
            let ids: Vec<_> = self.pending.drain(..batch_max.min(self.pending.len())).collect();
            self.sent_at = Some(now);
            self.send(myself, ids);
        }
        self.set_alarm(myself, now);
    }

    fn may_send(&self, now: Duration, batch_max: usize) -> bool {
        // After a failure, probe the SP with a single request.
        let requests_max = if self.failures == 0 { REQUESTS_MAX } else { 1 };
        if self.pending.is_empty() || now < self.backoff_until || self.requests.len() >= requests_max {
            return false;
        }
        self.pending.len() >= batch_max || now >= self.send_at()
    }

    /// Returns the time at which an incomplete batch is sent. After an idle period that time has already passed.
    fn send_at(&self) -> Duration {
        let Some(sent_at) = self.sent_at else { return Duration::ZERO };
        let linger = if self.requests.is_empty() { Duration::ZERO } else { LINGER };
        let pace = pace(self.told.load(Ordering::Relaxed));
        sent_at + stretched(pace, self.stretch_percent, self.batch_until.saturating_sub(sent_at)).max(linger)
    }

    fn set_alarm(&mut self, myself: &ActorRef<SpMessage>, now: Duration) {
        let idle = self.pending.is_empty() && self.later.is_empty() && self.requests.is_empty();
        if !idle {
            self.idle_since = now;
        } else if now >= self.idle_since + IDLE {
            let _ = self.desk.send_message(DeskMessage::Idle(self.sp));
            self.idle_since = now;
        }
        let backing_off = (!self.pending.is_empty() && now < self.backoff_until).then_some(self.backoff_until);
        let lingering = Some(self.send_at()).filter(|at| !self.pending.is_empty() && *at > now);
        let later = self.later.front().map(|(at, _)| *at);
        let next = [backing_off, lingering, later].into_iter().flatten().min();
        let next = next.unwrap_or(self.idle_since + IDLE);
        self.alarm.set(&self.context.seams, next, myself, SpMessage::Alarm);
    }

    fn send(&mut self, myself: &ActorRef<SpMessage>, ids: Vec<EffectId>) {
        let request = self.next_request;
        self.next_request += 1;
        let unanswered = Told { gone: Vec::new(), open: ids.clone(), answered: false };
        let report = Report::new(myself.clone(), SpMessage::CameBack(request, unanswered));
        let (context, gateway, leadership, sp) =
            (self.context.clone(), self.gateway.clone(), self.leadership.clone(), self.sp);
        let work = async move {
            let result = deliver(&context, &*gateway, &leadership, sp, ids).await;
            report.say(SpMessage::CameBack(request, result));
        };
        self.requests.insert(request, Task::start(&self.context.seams, "sp webhooks", Box::pin(work)));
    }
}

/// Returns the time until the earliest delivery deadline, in ms. Any other kind of notification counts as 0.
fn least_left_ms(state: &State, ids: &[EffectId]) -> u64 {
    let left_ms = |id: &EffectId| match state.effect(*id)?.effect {
        Effect::DeliveryNotice { order, .. } => Some(state.order(order)?.deliver_by.ms_since(state.now())),
        _ => None,
    };
    ids.iter().map(|id| left_ms(id).unwrap_or(0)).min().unwrap_or(0)
}

/// The notifications of one request, built from the current state.
struct Batch {
    url: String,
    notices: Vec<Notice>,
    /// Order and kind of each notification.
    about: BTreeMap<EffectId, (OrderId, NoticeKind)>,
}

/// Sends one webhook request and records the SP's responses.
async fn deliver(
    context: &Context,
    gateway: &dyn SpGateway,
    leadership: &LeadershipTerm,
    sp: SpId,
    ids: Vec<EffectId>,
) -> Told {
    let batch = context.replica.read(|state| batch(state, sp, &ids));
    let (open, gone): (Vec<_>, Vec<_>) = ids.iter().copied().partition(|id| batch.about.contains_key(id));
    if open.is_empty() || !leadership.holds() {
        return Told { gone, open, answered: true };
    }
    let count = batch.notices.len() as u64;
    let answers = match gateway.notify(&batch.url, batch.notices).await {
        Ok(answers) => answers,
        Err(error) => {
            tracing::warn!(%sp, %error, notices = count, "no valid response from an SP");
            metrics::counter!("mpss_notices_total", "result" => "no_answer").increment(count);
            return Told { gone, open, answered: false };
        }
    };
    let answers = results_for(&batch.about, &answers);
    metrics::counter!("mpss_notices_total", "result" => "answered").increment(answers.len() as u64);
    let answered = !answers.is_empty();
    if !answered {
        return Told { gone, open, answered };
    }
    let recorded = record(leadership, &batch.about, &answers).await;
    if let Err(error) = recorded {
        tracing::warn!(%sp, %error, "cannot record an SP's responses; retrying");
    }
    // The state is authoritative: a row may also have been completed elsewhere in the meantime.
    let (open, ended) =
        context.replica.read(|state| open.into_iter().partition::<Vec<_>, _>(|id| state.effect(*id).is_some()));
    Told { gone: [gone, ended].concat(), open, answered }
}

/// Records the responses: deliveries by order, cancellations by effect row.
async fn record(
    leadership: &LeadershipTerm,
    about: &BTreeMap<EffectId, (OrderId, NoticeKind)>,
    answers: &BTreeMap<OrderId, bool>,
) -> Result<(), NotRecorded> {
    let mut deliveries = Vec::new();
    let mut cancelled = Vec::new();
    for (id, (order, kind)) in about {
        match (kind, answers.get(order)) {
            (NoticeKind::Deliver, Some(accepted)) => deliveries.push((*order, *accepted)),
            // Any response to a cancellation shows that the SP has received it.
            (NoticeKind::Cancel, Some(_)) => cancelled.push(*id),
            (_, None) => {}
        }
    }
    let deliveries = async {
        if deliveries.is_empty() {
            return Ok(());
        }
        let reply =
            leadership.record(Verb::RecordDeliveries(command::RecordDeliveries { answers: deliveries })).await?;
        leadership.after(&reply, |_| ()).await
    };
    let cancelled = async {
        if cancelled.is_empty() {
            return Ok(());
        }
        let reply =
            leadership.record(Verb::AcknowledgeEffects(command::AcknowledgeEffects { effects: cancelled })).await?;
        leadership.after(&reply, |_| ()).await
    };
    let (deliveries, cancelled) = futures::join!(deliveries, cancelled);
    deliveries.and(cancelled)
}

/// Returns the results for the orders that were in the request. The first result for an order counts.
fn results_for(about: &BTreeMap<EffectId, (OrderId, NoticeKind)>, answers: &[Answer]) -> BTreeMap<OrderId, bool> {
    let requested: std::collections::BTreeSet<OrderId> = about.values().map(|(order, _)| *order).collect();
    let mut known = BTreeMap::new();
    for answer in answers {
        let accepted = match answer.result.as_str() {
            "accepted" => true,
            "refused" => false,
            _ => continue,
        };
        if let Some(order) = answer.order_id.parse::<OrderId>().ok().filter(|order| requested.contains(order)) {
            known.entry(order).or_insert(accepted);
        }
    }
    known
}

fn batch(state: &State, sp: SpId, ids: &[EffectId]) -> Batch {
    let mut about = BTreeMap::new();
    let mut notices = Vec::with_capacity(ids.len());
    for id in ids {
        let Some(row) = state.effect(*id) else { continue };
        let (order, kind) = match row.effect {
            Effect::DeliveryNotice { order, .. } => (order, NoticeKind::Deliver),
            Effect::CancelNotice { order, .. } => (order, NoticeKind::Cancel),
            _ => continue,
        };
        let Some(notice) = notice(state, *id, order, kind) else { continue };
        about.insert(*id, (order, kind));
        notices.push(notice);
    }
    let url = state.sp(sp).map(|sp| sp.notice_url.clone()).unwrap_or_default();
    Batch { url, notices, about }
}

fn notice(state: &State, id: EffectId, order: OrderId, kind: NoticeKind) -> Option<Notice> {
    let order = state.order(order)?;
    let terms = state.terms_of(order)?;
    let to = state.shipment_of(order.id).and_then(|row| row.to.clone());
    let to = to.map(|Recipient { name, phone, address }| RecipientPart { name, phone, address });
    Some(Notice {
        notice_id: format!("{}-{}", state.province(), id.0),
        event_number: state.sp_event_of(id),
        kind,
        order_id: order.id.to_string(),
        sp_id: order.sp.to_string(),
        product_id: order.product.id.to_string(),
        title: terms.title.clone(),
        application: terms.application.name(),
        quantity: order.quantity,
        amount: order.amount.to_string(),
        bill_number: state.bill_of(order.id).map(|bill| bill.number.to_string()),
        draw_id: state.draw_of(order.id).map(|draw| draw.id.to_string()),
        recipient: to.filter(|_| kind == NoticeKind::Deliver),
        serving_province: state.province().to_string(),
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
            (EffectId(1), (order(1), NoticeKind::Deliver)),
            (EffectId(2), (order(2), NoticeKind::Cancel)),
            (EffectId(3), (order(3), NoticeKind::Deliver)),
        ]);
        let answer = |order: String, result: &str| Answer { order_id: order, result: result.to_owned() };
        let answers = [
            answer(order(1).to_string(), "accepted"),
            answer(order(1).to_string(), "refused"),
            answer(order(9).to_string(), "accepted"),
            answer("nonsense".to_owned(), "accepted"),
            answer(order(3).to_string(), "perhaps"),
            answer(order(2).to_string(), "refused"),
        ];
        assert_eq!(results_for(&about, &answers), BTreeMap::from([(order(1), true), (order(2), false)]));
    }
}
