//! Tests of the SMS dispatcher against a real replica and a scripted SMSC.

#![allow(clippy::unwrap_used, reason = "tests")]

use std::collections::VecDeque;
use std::sync::{Arc, Weak};
use std::time::Duration;

use mpss_domain::command;
use mpss_domain::sms::SmsStatus;
use mpss_domain::sms::receipt::{Receipt, ReceiptFate};
use mpss_domain::{Effect, EffectId, Money, Msisdn, State, Verb};
use mpss_gateways::message_centre::{
    Acknowledge, Came, Cancelled, Handed, Inbound, Manner, MessageCentre, OpenCentre, ShortMessage, Submitted,
    WholeText, named,
};
use mpss_gateways::rail::Lost;
use mpss_runtime::BoxFuture;
use parking_lot::Mutex;
use tokio::sync::{Mutex as AsyncMutex, Notify, mpsc, watch};
use zeroize::Zeroizing;

use crate::supervision::Tree;
use crate::test_province::{Trial, eventually, local};

/// The SMSC's behaviour for the next message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Behaviour {
    Accept,
    /// Accepts the message, but the response is lost.
    AcceptSilently,
    /// The request is lost.
    Lose,
    Busy,
    /// Responds with "busy", but only once `gate` is notified.
    BusyLater,
    Refuse,
}

/// A message that the SMSC has accepted.
#[derive(Debug, Clone)]
struct Accepted {
    id: String,
    handed: Handed,
    gone: bool,
}

impl Accepted {
    fn to(&self) -> Msisdn {
        match &self.handed {
            Handed::Message(message) => message.to,
            Handed::Text(text) => text.to,
        }
    }

    fn message(&self) -> &ShortMessage {
        let Handed::Message(message) = &self.handed else { panic!("{self:?}") };
        message
    }

    fn text(&self) -> &WholeText {
        let Handed::Text(text) = &self.handed else { panic!("{self:?}") };
        text
    }
}

/// A fake SMSC that is always connected and sends receipts on demand.
struct FakeSmsc {
    next: Mutex<VecDeque<Behaviour>>,
    accepted: Mutex<Vec<Accepted>>,
    submitted: Mutex<u32>,
    cancels: Mutex<Vec<(String, Msisdn)>>,
    /// Response to `cancel_sm` if no message matches. `None` loses the response.
    nothing: Mutex<Option<Cancelled>>,
    inbound: (mpsc::UnboundedSender<Inbound>, AsyncMutex<mpsc::UnboundedReceiver<Inbound>>),
    acknowledged: Arc<Mutex<Vec<bool>>>,
    open: watch::Sender<Option<Duration>>,
    /// Response to `query_sm`.
    states: Mutex<Option<ReceiptFate>>,
    manner: Manner,
    gate: Notify,
}

impl FakeSmsc {
    fn new(manner: Manner) -> Arc<Self> {
        let (sender, receiver) = mpsc::unbounded_channel();
        Arc::new(Self {
            next: Mutex::default(),
            accepted: Mutex::default(),
            submitted: Mutex::default(),
            cancels: Mutex::default(),
            nothing: Mutex::new(Some(Cancelled::Nothing)),
            inbound: (sender, AsyncMutex::new(receiver)),
            acknowledged: Arc::default(),
            open: watch::Sender::new(Some(Duration::ZERO)),
            states: Mutex::default(),
            manner,
            gate: Notify::new(),
        })
    }

    fn opener(self: &Arc<Self>) -> OpenCentre {
        let fake = self.clone();
        Arc::new(move |_| fake.clone())
    }

    fn script(&self, next: &[Behaviour]) {
        self.next.lock().extend(next);
    }

    fn deliver(&self, what: Came) {
        let acknowledged = self.acknowledged.clone();
        let acknowledge = Acknowledge::new(move |done| acknowledged.lock().push(done));
        self.inbound.0.send(Inbound { what, acknowledge }).unwrap();
    }

    /// Sends the receipt for the accepted message at index `at`.
    fn receipt(self: &Arc<Self>, at: usize, fate: ReceiptFate) {
        let accepted = self.accepted.lock()[at].clone();
        self.send_receipt(Receipt { to: accepted.to(), message: accepted.id, reference: None, fate });
    }

    /// Sends a receipt, and resends it if the receiver drops it without acknowledging.
    fn send_receipt(self: &Arc<Self>, receipt: Receipt) {
        let (acknowledged, what) = (self.acknowledged.clone(), Came::Receipt(receipt.clone()));
        let mut again = Resender { smsc: Arc::downgrade(self), receipt: Some(receipt) };
        let acknowledge = Acknowledge::new(move |done| {
            acknowledged.lock().push(done);
            again.receipt.take_if(|_| done);
        });
        self.inbound.0.send(Inbound { what, acknowledge }).unwrap();
    }

    fn accepted(&self) -> usize {
        self.accepted.lock().len()
    }
}

/// A guard that resends an unacknowledged receipt on drop.
struct Resender {
    smsc: Weak<FakeSmsc>,
    receipt: Option<Receipt>,
}

impl Drop for Resender {
    fn drop(&mut self) {
        if let (Some(receipt), Some(smsc)) = (self.receipt.take(), self.smsc.upgrade()) {
            smsc.send_receipt(receipt);
        }
    }
}

impl MessageCentre for FakeSmsc {
    fn manner(&self) -> Manner {
        self.manner
    }

    fn submit(&self, handed: Handed) -> BoxFuture<'_, Result<Submitted, Lost>> {
        Box::pin(async move {
            *self.submitted.lock() += 1;
            let next = self.next.lock().pop_front().unwrap_or(Behaviour::Accept);
            let take = |handed| {
                let mut accepted = self.accepted.lock();
                // Deduplicate: the same SMS under the same name is accepted only once.
                if let (Some(accepted), Handed::Text(_)) =
                    (accepted.iter().find(|accepted| accepted.handed == handed), &handed)
                {
                    return accepted.id.clone();
                }
                let id = format!("{:08X}", 0x0A00_0001 + accepted.len());
                accepted.push(Accepted { id: id.clone(), handed, gone: false });
                id
            };
            match next {
                Behaviour::Accept => Ok(Submitted::Taken(take(handed))),
                Behaviour::AcceptSilently => {
                    take(handed);
                    Err(Lost::Unknown)
                }
                Behaviour::Lose => Err(Lost::Unknown),
                Behaviour::Busy => Ok(Submitted::Busy),
                Behaviour::BusyLater => {
                    self.gate.notified().await;
                    Ok(Submitted::Busy)
                }
                Behaviour::Refuse => Ok(Submitted::Refused("0x0b".into())),
            }
        })
    }

    fn cancel(&self, source: String, to: Msisdn) -> BoxFuture<'_, Result<Cancelled, Lost>> {
        Box::pin(async move {
            self.cancels.lock().push((source.clone(), to));
            let mut accepted = self.accepted.lock();
            let mut matching = accepted
                .iter_mut()
                .filter(|accepted| !accepted.gone && accepted.to() == to && accepted.message().source == source)
                .peekable();
            if matching.peek().is_none() {
                return self.nothing.lock().ok_or(Lost::Unknown);
            }
            matching.for_each(|accepted| accepted.gone = true);
            Ok(Cancelled::Gone)
        })
    }

    fn query(&self, _source: String, _message: String) -> BoxFuture<'_, Result<ReceiptFate, Lost>> {
        Box::pin(async move { self.states.lock().clone().ok_or(Lost::Unknown) })
    }

    fn next(&self) -> BoxFuture<'_, Inbound> {
        Box::pin(async move { self.inbound.1.lock().await.recv().await.unwrap() })
    }

    fn open_since(&self) -> watch::Receiver<Option<Duration>> {
        self.open.subscribe()
    }
}

fn waiting(state: &State) -> usize {
    state.effects_from(EffectId(0)).filter(|row| matches!(row.effect, Effect::Sms { .. })).count()
}

/// A province with queued messages, and an SMSC.
struct Fixture {
    node: Trial,
    smsc: Arc<FakeSmsc>,
}

impl Fixture {
    /// Opens one account, which queues one SMS, for each of `numbers` subscribers.
    async fn with(numbers: u64, next: &[Behaviour]) -> Self {
        Self::with_smsc(Manner::Messages, numbers, next).await
    }

    async fn with_smsc(manner: Manner, numbers: u64, next: &[Behaviour]) -> Self {
        let node = Trial::start().await;
        for last in 1..=numbers {
            node.open(local(last), Money::ZERO).await;
        }
        let smsc = FakeSmsc::new(manner);
        smsc.script(next);
        Self { node, smsc }
    }

    /// Sets the time to wait for a receipt, and a give-up time that the tests never reach.
    fn set_receipt_wait(&mut self, receipt_wait_ms: u64) {
        let mut settings = (*self.node.context.settings).clone();
        (settings.smpp.receipt_wait_ms, settings.smpp.give_up_ms) = (receipt_wait_ms, 600_000);
        self.node.context.settings = Arc::new(settings);
    }

    async fn actors(&self) -> Tree {
        self.node.actors_with(self.smsc.opener()).await
    }

    async fn wait_for_status(&self, last: u64, fate: SmsStatus) {
        let query =
            move |state: &State| state.texts_of(local(last)).last().filter(|text| text.fate == fate).map(|_| ());
        self.node.until(fate.name(), query).await;
    }

    fn check_invariants(&self) {
        assert_eq!(self.node.context.replica.read(State::check_all), Ok(()));
    }
}

#[tokio::test(start_paused = true)]
async fn sms_is_submitted_accepted_and_delivered() {
    let fixture = Fixture::with(3, &[]).await;
    let _actors = fixture.actors().await;
    for last in 1..=3 {
        fixture.wait_for_status(last, SmsStatus::Sent).await;
    }
    assert_eq!((fixture.smsc.accepted(), fixture.node.context.replica.read(waiting)), (3, 0));
    fixture.smsc.receipt(0, ReceiptFate::Delivered);
    fixture.smsc.receipt(1, ReceiptFate::Failed { why: "UNDELIV".into() });
    let first = fixture.smsc.accepted.lock()[0].to();
    fixture.wait_for_status(first.number() - 18_900_000_000, SmsStatus::Delivered).await;
    // Receipts, including duplicates, are acknowledged once they are recorded.
    fixture.smsc.receipt(0, ReceiptFate::Delivered);
    eventually("all are acknowledged", || *fixture.smsc.acknowledged.lock() == [true; 3]).await;
    let totals = fixture.node.context.replica.read(State::text_totals);
    assert_eq!((totals.of(SmsStatus::Delivered), totals.of(SmsStatus::Failed), totals.of(SmsStatus::Sent)), (1, 1, 1));
    fixture.check_invariants();
}

#[tokio::test(start_paused = true)]
async fn lost_response_is_resolved_by_the_receipt_without_resending() {
    let mut fixture = Fixture::with(1, &[Behaviour::AcceptSilently]).await;
    fixture.set_receipt_wait(300_000);
    let _actors = fixture.actors().await;
    eventually("the SMSC has the message", || fixture.smsc.accepted() == 1).await;
    fixture.smsc.receipt(0, ReceiptFate::Delivered);
    fixture.wait_for_status(1, SmsStatus::Delivered).await;
    assert_eq!((fixture.smsc.accepted(), fixture.smsc.cancels.lock().len()), (1, 0));
    fixture.check_invariants();
}

#[tokio::test(start_paused = true)]
async fn lost_request_is_resent_after_the_smsc_confirms_the_loss() {
    let fixture = Fixture::with(1, &[Behaviour::Lose]).await;
    let _actors = fixture.actors().await;
    fixture.wait_for_status(1, SmsStatus::Sent).await;
    assert_eq!((fixture.smsc.accepted(), *fixture.smsc.submitted.lock()), (1, 2));
    assert_eq!(fixture.smsc.cancels.lock().len(), 1, "cancellation was tried first");
    fixture.check_invariants();
}

#[tokio::test(start_paused = true)]
async fn cancelled_sms_is_resent() {
    // The message is accepted, the response is lost, and the handset is off.
    let fixture = Fixture::with(1, &[Behaviour::AcceptSilently]).await;
    let _actors = fixture.actors().await;
    fixture.wait_for_status(1, SmsStatus::Sent).await;
    let accepted = fixture.smsc.accepted.lock().clone();
    assert_eq!(accepted.iter().map(|accepted| accepted.gone).collect::<Vec<_>>(), [true, false]);
    // The cancellation of the first message does not affect the second.
    fixture.smsc.receipt(0, ReceiptFate::Deleted);
    fixture.smsc.receipt(1, ReceiptFate::Delivered);
    fixture.wait_for_status(1, SmsStatus::Delivered).await;
    fixture.check_invariants();
}

#[tokio::test(start_paused = true)]
async fn without_cancel_support_status_is_unknown_and_nothing_is_resent() {
    let fixture = Fixture::with(1, &[Behaviour::Lose]).await;
    *fixture.smsc.nothing.lock() = Some(Cancelled::Unsupported);
    let _actors = fixture.actors().await;
    fixture.wait_for_status(1, SmsStatus::Unknown).await;
    assert_eq!(*fixture.smsc.submitted.lock(), 1, "an unknown outcome is not resent");
    fixture.check_invariants();
}

#[tokio::test(start_paused = true)]
async fn new_leader_resolves_an_in_doubt_sms() {
    let mut fixture = Fixture::with(1, &[Behaviour::AcceptSilently]).await;
    fixture.set_receipt_wait(300_000);
    let actors = fixture.actors().await;
    eventually("the SMSC has the message", || fixture.smsc.accepted() == 1).await;
    actors.stop().await;
    let _successors = fixture.actors().await;
    fixture.smsc.receipt(0, ReceiptFate::Delivered);
    fixture.wait_for_status(1, SmsStatus::Delivered).await;
    assert_eq!(fixture.smsc.accepted(), 1, "the successor did not send it again");
    fixture.check_invariants();
}

#[tokio::test(start_paused = true)]
async fn busy_response_is_retried_and_refusal_is_not() {
    let fixture = Fixture::with(2, &[Behaviour::Busy, Behaviour::Busy, Behaviour::Busy]).await;
    let _actors = fixture.actors().await;
    fixture.wait_for_status(1, SmsStatus::Sent).await;
    fixture.wait_for_status(2, SmsStatus::Sent).await;
    assert_eq!((fixture.smsc.accepted(), *fixture.smsc.submitted.lock()), (2, 5));
    fixture.smsc.script(&[Behaviour::Refuse]);
    fixture.node.open(local(3), Money::ZERO).await;
    fixture.wait_for_status(3, SmsStatus::Failed).await;
    fixture.check_invariants();
}

#[tokio::test(start_paused = true)]
async fn sms_to_one_recipient_are_sent_in_order() {
    let fixture = Fixture::with(1, &[Behaviour::Lose]).await;
    for _ in 0..5 {
        let query = |state: &State| {
            let stored = mpss_domain::AccountSelector::Kind(mpss_domain::AccountKind::StoredValue);
            state.select_account(local(1), stored).map(|account| account.id)
        };
        let account = fixture.node.context.replica.read(query).unwrap();
        let request = fixture.node.request();
        fixture.node.home.top_up_cash(request, account, Money::yuan(1)).await.unwrap();
    }
    let _actors = fixture.actors().await;
    let all = |state: &State| (state.texts_of(local(1)).count() == 6 && waiting(state) == 0).then_some(());
    fixture.node.until("all six are accepted", all).await;
    let words: Vec<_> = fixture.smsc.accepted.lock().iter().map(|accepted| accepted.message().bytes.clone()).collect();
    assert_eq!(words.len(), 6);
    let first = mpss_gateways::smpp::alphabet::read(8, &words[0]);
    assert!(first.contains("已开通"), "the oldest is first, although its first attempt was lost: {first}");
    fixture.check_invariants();
}

#[tokio::test(start_paused = true)]
async fn overdue_receipt_triggers_a_status_query() {
    let fixture = Fixture::with(1, &[]).await;
    *fixture.smsc.states.lock() = Some(ReceiptFate::Delivered);
    let _actors = fixture.actors().await;
    fixture.wait_for_status(1, SmsStatus::Delivered).await;
    assert_eq!(fixture.smsc.accepted(), 1);
    fixture.check_invariants();
}

#[tokio::test(start_paused = true)]
async fn inbound_sms_is_acknowledged_after_processing() {
    let fixture = Fixture::with(0, &[]).await;
    let _actors = fixture.actors().await;
    fixture.smsc.deliver(Came::Words { from: local(7), words: Zeroizing::new("KT 739164".into()) });
    eventually("it is acknowledged", || *fixture.smsc.acknowledged.lock() == [true]).await;
    assert!(fixture.node.context.replica.read(|state| state.subscriber(local(7)).is_some()));
    fixture.wait_for_status(7, SmsStatus::Sent).await;
}

/// An SMSC that accepts unsplit messages and deduplicates them by name.
const BY_NAME: Manner = Manner::Texts { known_again: true };

#[tokio::test(start_paused = true)]
async fn unsplit_sms_has_a_name_that_identifies_it() {
    let fixture = Fixture::with_smsc(BY_NAME, 2, &[]).await;
    let _actors = fixture.actors().await;
    for last in 1..=2 {
        fixture.wait_for_status(last, SmsStatus::Sent).await;
    }
    for accepted in fixture.smsc.accepted.lock().iter() {
        let text = accepted.text();
        assert!(text.words.starts_with("【移动支付】") && text.words.contains("已开通"), "{}", text.words);
        let (province, decided, id) = named(&text.name).unwrap();
        assert_eq!(province, fixture.node.context.province);
        let seen = fixture.node.context.replica.read(move |state| state.text(id).cloned()).unwrap();
        assert_eq!((seen.to, seen.at, seen.parts.len()), (text.to, decided, 1));
    }
    fixture.check_invariants();
}

#[tokio::test(start_paused = true)]
async fn lost_response_is_retried_under_the_same_name_until_accepted() {
    // Accepted with a lost response; then lost, busy and refused, none of which resolves the first attempt.
    let next = [Behaviour::AcceptSilently, Behaviour::Lose, Behaviour::Busy, Behaviour::Refuse];
    let mut fixture = Fixture::with_smsc(BY_NAME, 1, &next).await;
    fixture.set_receipt_wait(100);
    let _actors = fixture.actors().await;
    fixture.wait_for_status(1, SmsStatus::Sent).await;
    assert_eq!((fixture.smsc.accepted(), *fixture.smsc.submitted.lock()), (1, 5));
    assert_eq!(fixture.smsc.cancels.lock().len(), 0, "nothing is cancelled");
    fixture.smsc.receipt(0, ReceiptFate::Delivered);
    fixture.wait_for_status(1, SmsStatus::Delivered).await;
    fixture.check_invariants();
}

#[tokio::test(start_paused = true)]
async fn new_leader_resubmits_under_the_same_name() {
    let mut fixture = Fixture::with_smsc(BY_NAME, 1, &[Behaviour::AcceptSilently]).await;
    fixture.set_receipt_wait(100);
    let actors = fixture.actors().await;
    eventually("the SMSC has the message", || fixture.smsc.accepted() == 1).await;
    actors.stop().await;
    let _successors = fixture.actors().await;
    fixture.wait_for_status(1, SmsStatus::Sent).await;
    assert_eq!((fixture.smsc.accepted(), *fixture.smsc.submitted.lock()), (1, 2));
    fixture.check_invariants();
}

#[tokio::test(start_paused = true)]
async fn without_deduplication_a_lost_response_waits_for_the_receipt() {
    let fixture = Fixture::with_smsc(Manner::Texts { known_again: false }, 1, &[Behaviour::AcceptSilently]).await;
    let _actors = fixture.actors().await;
    eventually("the SMSC has the message", || fixture.smsc.accepted() == 1).await;
    // The receipt arrives through another channel, as with the ISAG, without the dispatcher being notified.
    let receipt = Receipt { to: local(1), message: "r1".into(), reference: None, fate: ReceiptFate::Delivered };
    fixture.node.propose(Verb::RecordTexts(command::RecordTexts { news: Vec::new(), receipts: vec![receipt] })).await;
    fixture.wait_for_status(1, SmsStatus::Delivered).await;
    let stored = mpss_domain::AccountSelector::Kind(mpss_domain::AccountKind::StoredValue);
    let account = fixture.node.context.replica.read(|state| state.select_account(local(1), stored).unwrap().id);
    let request = fixture.node.request();
    fixture.node.home.top_up_cash(request, account, Money::yuan(1)).await.unwrap();
    fixture.wait_for_status(1, SmsStatus::Sent).await;
    assert_eq!((fixture.smsc.accepted(), *fixture.smsc.submitted.lock()), (2, 2));
    // A message that never gets a receipt ends as unknown and is not submitted twice.
    fixture.smsc.script(&[Behaviour::Lose]);
    fixture.node.open(local(2), Money::ZERO).await;
    fixture.wait_for_status(2, SmsStatus::Unknown).await;
    assert_eq!(*fixture.smsc.submitted.lock(), 3);
    fixture.check_invariants();
}

#[tokio::test(start_paused = true)]
async fn unknown_receipt_does_not_complete_an_sms_awaiting_its_response() {
    let fixture = Fixture::with(1, &[Behaviour::Accept, Behaviour::BusyLater]).await;
    let _actors = fixture.actors().await;
    fixture.wait_for_status(1, SmsStatus::Sent).await;
    let stored = mpss_domain::AccountSelector::Kind(mpss_domain::AccountKind::StoredValue);
    let account = fixture.node.context.replica.read(|state| state.select_account(local(1), stored).unwrap().id);
    fixture.node.home.top_up_cash(fixture.node.request(), account, Money::yuan(1)).await.unwrap();
    eventually("the second SMS is submitted", || *fixture.smsc.submitted.lock() == 2).await;

    // The unknown receipt could be the second message's. The known one after it proves that both were examined.
    let unknown = Receipt { to: local(1), message: "unknown".into(), reference: None, fate: ReceiptFate::Delivered };
    fixture.smsc.send_receipt(unknown);
    fixture.smsc.receipt(0, ReceiptFate::Delivered);
    eventually("the known one is acknowledged", || *fixture.smsc.acknowledged.lock() == [true]).await;
    fixture.wait_for_status(1, SmsStatus::Sending).await;

    // The SMSC rejects the second message, so it is resent and the receipt stays unmatched.
    fixture.smsc.gate.notify_one();
    fixture.wait_for_status(1, SmsStatus::Sent).await;
    eventually("both are acknowledged", || *fixture.smsc.acknowledged.lock() == [true; 2]).await;
    assert_eq!(
        (fixture.smsc.accepted(), fixture.node.context.replica.read(|state| state.text_totals().unmatched)),
        (2, 1)
    );
    fixture.check_invariants();
}

#[tokio::test(start_paused = true)]
async fn receipt_matches_decimal_and_hexadecimal_message_ids() {
    let fixture = Fixture::with(3, &[]).await;
    let _actors = fixture.actors().await;
    for last in 1..=3 {
        fixture.wait_for_status(last, SmsStatus::Sent).await;
    }
    let write: [fn(u32) -> String; 3] = [|id| id.to_string(), |id| format!("{id:X}"), |id| format!("{id:08x}")];
    let accepted = fixture.smsc.accepted.lock().clone();
    // Each receipt is sent twice, as when the acknowledgement is lost.
    for round in 1..=2 {
        for (accepted, write) in accepted.iter().zip(write) {
            let message = write(u32::from_str_radix(&accepted.id, 16).unwrap());
            let fate = ReceiptFate::Delivered;
            fixture.smsc.send_receipt(Receipt { to: accepted.to(), message, reference: None, fate });
        }
        eventually("all are acknowledged", || fixture.smsc.acknowledged.lock().len() == 3 * round).await;
        for last in 1..=3 {
            fixture.wait_for_status(last, SmsStatus::Delivered).await;
        }
    }
    assert_eq!(fixture.node.context.replica.read(|state| state.text_totals().unmatched), 0);
    fixture.check_invariants();
}
