//! Tests of the SMS dispatcher with a backlog, against an SMSC that responds after 20 ms.

#![allow(clippy::unwrap_used, reason = "tests")]

use std::sync::Arc;
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use mpss_domain::sms::receipt::ReceiptStatus;
use mpss_domain::sms::{PartUpdate, SmsStatus, SmsUpdate};
use mpss_domain::{Command, Effect, EffectId, Money, Msisdn, Outcome, State, command};
use mpss_gateways::rail::ExchangeError;
use mpss_gateways::smsc_client::{
    CancelResult, InboundEvent, SmscClient, SmscEvent, Submission, SubmissionFormat, SubmitResult,
};
use mpss_partners::sms::SmscAccount;
use mpss_runtime::{BoxFuture, Clock};
use parking_lot::Mutex;
use tokio::sync::watch;
use zeroize::Zeroizing;

use crate::supervision::Tree;
use crate::test_province::{TestNode, eventually, local};

/// An SMSC that offers the window of the default settings, and delivers each message at once.
struct DistantSmsc {
    account: Arc<SmscAccount>,
    clock: Arc<dyn Clock>,
    window: usize,
    /// Number of open requests beyond which it throttles.
    capacity: usize,
    /// Recipients whose own queue is full.
    full: Mutex<Vec<Msisdn>>,
    open: AtomicUsize,
    open_max: AtomicUsize,
    throttled: AtomicUsize,
    connected: watch::Sender<Option<Duration>>,
}

impl SmscClient for DistantSmsc {
    fn format(&self) -> SubmissionFormat {
        SubmissionFormat::Segments
    }

    fn window(&self) -> Option<usize> {
        Some(self.window)
    }

    fn submit(&self, submission: Submission) -> BoxFuture<'_, Result<SubmitResult, ExchangeError>> {
        Box::pin(async move {
            let open = self.open.fetch_add(1, Relaxed) + 1;
            self.open_max.fetch_max(open, Relaxed);
            self.clock.sleep(Duration::from_millis(20)).await;
            self.open.fetch_sub(1, Relaxed);
            let is_full = matches!(&submission, Submission::Message(message) if self.full.lock().contains(&message.to));
            if is_full || open > self.capacity {
                self.throttled.fetch_add(1, Relaxed);
                return Ok(SubmitResult::Busy);
            }
            let id = self.account.accept(submission);
            self.account.deliver_next(1);
            Ok(SubmitResult::Accepted(id))
        })
    }

    fn cancel(&self, source: String, to: Msisdn) -> BoxFuture<'_, Result<CancelResult, ExchangeError>> {
        self.account.cancel(source, to)
    }

    fn query(&self, source: String, id: String) -> BoxFuture<'_, Result<ReceiptStatus, ExchangeError>> {
        self.account.query(source, id)
    }

    fn next(&self) -> BoxFuture<'_, InboundEvent> {
        self.account.next()
    }

    fn connected_since(&self) -> watch::Receiver<Option<Duration>> {
        self.connected.subscribe()
    }
}

struct Fixture {
    node: TestNode,
    smsc: Arc<DistantSmsc>,
}

impl Fixture {
    /// Queues one SMS for each of `count` numbers.
    async fn with(count: u64, capacity: usize) -> Self {
        let node = TestNode::start().await;
        let admit = Command::AdmitSp(command::AdmitSp { name: "shop".into(), webhook_url: "http://shop".into() });
        let Outcome::Sp(sp) = node.propose(admit).await.outcome else { panic!("no SP") };
        for first in (1..=count).step_by(10) {
            let to = (first..first + 10).map(local).collect();
            node.propose(Command::SendSms(Box::new(command::SendSms { sp, to, content: "news".into() }))).await;
        }
        let settings = &node.context.settings.smpp;
        let smsc = Arc::new(DistantSmsc {
            account: SmscAccount::new(SubmissionFormat::Segments),
            clock: node.context.env.clock.clone(),
            window: settings.binds * settings.window,
            capacity,
            full: Mutex::default(),
            open: AtomicUsize::new(0),
            open_max: AtomicUsize::new(0),
            throttled: AtomicUsize::new(0),
            connected: watch::Sender::new(Some(Duration::ZERO)),
        });
        Self { node, smsc }
    }

    async fn actors(&self) -> Tree {
        let smsc = self.smsc.clone();
        self.node.actors_with(Arc::new(move |_| smsc.clone())).await
    }

    fn accepted(&self) -> usize {
        self.smsc.account.state.lock().messages.len()
    }

    async fn expect_delivered_once(&self, count: u64) {
        let all = |state: &State| (state.sms_totals().of(SmsStatus::Delivered) == count).then_some(());
        self.node.until("all are delivered", all).await;
        assert_eq!(self.accepted() as u64, count);
        assert_eq!(self.node.context.replica.read(State::check_all), Ok(()));
    }
}

#[tokio::test(start_paused = true)]
async fn backlog_fills_the_default_window_with_few_commands() {
    let fixture = Fixture::with(3_000, usize::MAX).await;
    let before = fixture.node.commands();
    let _actors = fixture.actors().await;
    fixture.expect_delivered_once(3_000).await;
    let (open_max, commands) = (fixture.smsc.open_max.load(Relaxed), fixture.node.commands() - before);
    assert!((400..=fixture.smsc.window).contains(&open_max), "{open_max} in flight");
    assert!(commands <= 3 * 25, "{commands} commands for 3 000 SMS with receipts");
}

#[tokio::test(start_paused = true)]
async fn throttling_smsc_gets_a_smaller_window_and_every_sms_once() {
    let fixture = Fixture::with(2_000, 100).await;
    let _actors = fixture.actors().await;
    fixture.expect_delivered_once(2_000).await;
    let throttled = fixture.smsc.throttled.load(Relaxed);
    assert!((1..2_000).contains(&throttled), "{throttled} rejections");
}

#[tokio::test(start_paused = true)]
async fn recipients_with_a_full_queue_back_off_and_leave_the_window_to_the_others() {
    let mut fixture = Fixture::with(4_000, usize::MAX).await;
    Arc::make_mut(&mut fixture.node.context.settings).outbox.backoff_max_ms = 1_000;
    let smsc = &fixture.smsc;
    *smsc.full.lock() = (1..=4_000).step_by(200).map(local).collect();
    let _actors = fixture.actors().await;
    eventually("the first rejections have arrived", || fixture.accepted() >= 1_500).await;
    smsc.open_max.store(0, Relaxed);
    fixture.expect_delivered_once(3_980).await;
    let (open_max, before) = (smsc.open_max.load(Relaxed), smsc.throttled.load(Relaxed));
    assert!(open_max >= 400, "{open_max} in flight");

    smsc.clock.sleep(Duration::from_secs(4)).await;
    let retries = (smsc.throttled.load(Relaxed) - before) / 20;
    assert!((1..=16).contains(&retries), "{retries} retries for each recipient");
    smsc.full.lock().clear();
    fixture.expect_delivered_once(4_000).await;
}

#[tokio::test(start_paused = true)]
async fn reply_overtakes_a_backlog_together_with_the_earlier_sms_of_its_recipient() {
    let fixture = Fixture::with(5_000, usize::MAX).await;
    let to = local(9_000);
    fixture.node.open(to, Money::ZERO).await;
    fixture.smsc.connected.send_replace(None);
    let _actors = fixture.actors().await;
    let account = &fixture.smsc.account;
    account.push(SmscEvent::InboundSms { from: to, text: Zeroizing::new("YE".into()), origin: Default::default() });
    eventually("the reply is queued", || account.state.lock().acknowledgements == [true]).await;
    fixture.smsc.connected.send_replace(Some(Duration::ZERO));
    let both = |state: &State| {
        let delivered = state.sms_records_of(to).filter(|record| record.status == SmsStatus::Delivered);
        let messages: Vec<_> = delivered.filter_map(|record| record.parts.first()?.message.clone()).collect();
        (messages.len() == 2).then_some(messages)
    };
    let messages = fixture.node.until("both are delivered", both).await;
    let state = account.state.lock();
    let position = |id: &String| state.messages.iter().position(|message| message.id == *id).unwrap();
    let (notification, reply) = (position(&messages[0]), position(&messages[1]));
    assert!(notification < reply && reply < 4_000, "{notification} {reply}");
}

#[tokio::test(start_paused = true)]
async fn disconnect_takes_back_the_marks_of_unsent_sms() {
    let fixture = Fixture::with(3_000, usize::MAX).await;
    let actors = fixture.actors().await;
    eventually("the window is full", || fixture.smsc.open_max.load(Relaxed) >= 400).await;
    fixture.smsc.connected.send_replace(None);
    let no_mark = |state: &State| (1..=3_000).all(|last| state.submitted_part(local(last)).is_none()).then_some(());
    fixture.node.until("no part is marked", no_mark).await;
    actors.stop().await;
    fixture.smsc.connected.send_replace(Some(Duration::ZERO));
    let _successors = fixture.actors().await;
    fixture.expect_delivered_once(3_000).await;
    assert_eq!(fixture.smsc.account.state.lock().cancellations, 0, "no SMS was left in doubt");
}

#[tokio::test(start_paused = true)]
async fn sms_in_doubt_ends_as_unknown_although_one_session_keeps_failing() {
    let mut fixture = Fixture::with(10, usize::MAX).await;
    let mut settings = (*fixture.node.context.settings).clone();
    (settings.smpp.receipt_wait_ms, settings.smpp.give_up_ms) = (1_000, 3_000);
    fixture.node.context.settings = Arc::new(settings);
    let first = |state: &State| {
        state.effects_from(EffectId(0)).find(|row| matches!(row.effect, Effect::Sms { .. })).map(|row| row.id)
    };
    let sms = fixture.node.context.replica.read(first).unwrap();
    let updates = vec![SmsUpdate { sms, part: 0, update: PartUpdate::Submitting { parts: 1 } }];
    fixture.node.propose(Command::RecordSmsResults(command::RecordSmsResults { updates, receipts: Vec::new() })).await;
    let _actors = fixture.actors().await;
    for _ in 0..24 {
        fixture.smsc.connected.send_replace(Some(fixture.smsc.clock.monotonic()));
        fixture.smsc.clock.sleep(Duration::from_millis(250)).await;
    }
    assert_eq!(fixture.node.context.replica.read(State::sms_totals).of(SmsStatus::Unknown), 1);
    assert_eq!(fixture.smsc.account.state.lock().cancellations, 0, "a receipt may have been lost with a session");
    fixture.expect_delivered_once(9).await;
}
