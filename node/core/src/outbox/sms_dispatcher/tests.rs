//! Tests of the SMS dispatcher against a real replica and a scripted SMSC.

#![allow(clippy::unwrap_used, reason = "tests")]

use std::sync::Arc;

use mpss_domain::sms::SmsStatus;
use mpss_domain::sms::receipt::{Receipt, ReceiptStatus};
use mpss_domain::{Command, Effect, EffectId, Money, State, command};
use mpss_gateways::smsc_client::{InboundOrigin, SmscEvent, Submission, SubmissionFormat, parse_message_name};
use mpss_partners::sms::{Message, SmscAccount, SubmitFault};
use zeroize::Zeroizing;

use crate::supervision::Tree;
use crate::test_province::{TestNode, eventually, local};

fn waiting(state: &State) -> usize {
    state.effects_from(EffectId(0)).filter(|row| matches!(row.effect, Effect::Sms { .. })).count()
}

/// A province with queued messages, and an SMSC.
struct Fixture {
    node: TestNode,
    smsc: Arc<SmscAccount>,
}

impl Fixture {
    /// Opens one account, which queues one SMS, for each of `numbers` subscribers.
    async fn with(numbers: u64, next: &[SubmitFault]) -> Self {
        Self::with_smsc(SubmissionFormat::Segments, numbers, next).await
    }

    async fn with_smsc(format: SubmissionFormat, numbers: u64, next: &[SubmitFault]) -> Self {
        let node = TestNode::start().await;
        for last in 1..=numbers {
            node.open(local(last), Money::ZERO).await;
        }
        let smsc = SmscAccount::new(format);
        smsc.state.lock().script.extend(next);
        // A status query must not make up for a receipt that the dispatcher mishandles.
        smsc.state.lock().queries_lost = true;
        Self { node, smsc }
    }

    fn messages(&self) -> Vec<Message> {
        self.smsc.state.lock().messages.clone()
    }

    fn accepted(&self) -> usize {
        self.smsc.state.lock().messages.len()
    }

    fn submissions(&self) -> u32 {
        self.smsc.state.lock().submissions
    }

    /// Sends a receipt for the accepted message at `index`.
    fn receipt(&self, index: usize, status: ReceiptStatus) {
        self.smsc.push(SmscEvent::Receipt(self.messages()[index].receipt(status)));
    }

    /// Sets the time to wait for a receipt, and a give-up time that the tests never reach.
    fn set_receipt_wait(&mut self, receipt_wait_ms: u64) {
        let mut settings = (*self.node.context.settings).clone();
        (settings.smpp.receipt_wait_ms, settings.smpp.give_up_ms) = (receipt_wait_ms, 600_000);
        self.node.context.settings = Arc::new(settings);
    }

    async fn actors(&self) -> Tree {
        let smsc = self.smsc.clone();
        self.node.actors_with(Arc::new(move |_| smsc.clone())).await
    }

    async fn wait_for_status(&self, last: u64, status: SmsStatus) {
        let query = move |state: &State| {
            state.sms_records_of(local(last)).last().filter(|record| record.status == status).map(|_| ())
        };
        self.node.until(status.name(), query).await;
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
    assert_eq!((fixture.accepted(), fixture.node.context.replica.read(waiting)), (3, 0));
    fixture.receipt(0, ReceiptStatus::Delivered);
    fixture.receipt(1, ReceiptStatus::Failed { reason: "UNDELIV".into() });
    let first = fixture.messages()[0].to;
    fixture.wait_for_status(first.number() - 18_900_000_000, SmsStatus::Delivered).await;
    // Receipts, including duplicates, are acknowledged once they are recorded.
    fixture.receipt(0, ReceiptStatus::Delivered);
    eventually("all are acknowledged", || fixture.smsc.state.lock().acknowledgements == [true; 3]).await;
    let totals = fixture.node.context.replica.read(State::sms_totals);
    assert_eq!((totals.of(SmsStatus::Delivered), totals.of(SmsStatus::Failed), totals.of(SmsStatus::Sent)), (1, 1, 1));
    fixture.check_invariants();
}

#[tokio::test(start_paused = true)]
async fn lost_response_is_resolved_by_the_receipt_without_resending() {
    let mut fixture = Fixture::with(1, &[SubmitFault::ResponseLost]).await;
    fixture.set_receipt_wait(300_000);
    let _actors = fixture.actors().await;
    eventually("the SMSC has the message", || fixture.accepted() == 1).await;
    fixture.receipt(0, ReceiptStatus::Delivered);
    fixture.wait_for_status(1, SmsStatus::Delivered).await;
    assert_eq!((fixture.accepted(), fixture.smsc.state.lock().cancellations), (1, 0));
    fixture.check_invariants();
}

#[tokio::test(start_paused = true)]
async fn lost_request_is_resent_after_the_smsc_confirms_the_loss() {
    let fixture = Fixture::with(1, &[SubmitFault::RequestLost]).await;
    let _actors = fixture.actors().await;
    fixture.wait_for_status(1, SmsStatus::Sent).await;
    assert_eq!((fixture.accepted(), fixture.submissions()), (1, 2));
    assert_eq!(fixture.smsc.state.lock().cancellations, 1, "cancellation was tried first");
    fixture.check_invariants();
}

#[tokio::test(start_paused = true)]
async fn cancelled_sms_is_resent() {
    // The message is accepted, the response is lost, and the handset is off.
    let fixture = Fixture::with(1, &[SubmitFault::ResponseLost]).await;
    let _actors = fixture.actors().await;
    fixture.wait_for_status(1, SmsStatus::Sent).await;
    let statuses: Vec<_> = fixture.messages().into_iter().map(|message| message.status).collect();
    assert_eq!(statuses, [ReceiptStatus::Deleted, ReceiptStatus::EnRoute]);
    // The cancellation of the first message does not affect the second.
    fixture.receipt(0, ReceiptStatus::Deleted);
    fixture.receipt(1, ReceiptStatus::Delivered);
    fixture.wait_for_status(1, SmsStatus::Delivered).await;
    fixture.check_invariants();
}

#[tokio::test(start_paused = true)]
async fn without_cancel_support_status_is_unknown_and_nothing_is_resent() {
    let fixture = Fixture::with(1, &[SubmitFault::RequestLost]).await;
    fixture.smsc.state.lock().cancel_unsupported = true;
    let _actors = fixture.actors().await;
    fixture.wait_for_status(1, SmsStatus::Unknown).await;
    assert_eq!(fixture.submissions(), 1, "an unknown outcome is not resent");
    fixture.check_invariants();
}

#[tokio::test(start_paused = true)]
async fn new_leader_resolves_an_in_doubt_sms() {
    let mut fixture = Fixture::with(1, &[SubmitFault::ResponseLost]).await;
    fixture.set_receipt_wait(300_000);
    let actors = fixture.actors().await;
    eventually("the SMSC has the message", || fixture.accepted() == 1).await;
    actors.stop().await;
    let _successors = fixture.actors().await;
    fixture.receipt(0, ReceiptStatus::Delivered);
    fixture.wait_for_status(1, SmsStatus::Delivered).await;
    assert_eq!(fixture.accepted(), 1, "the successor did not send it again");
    fixture.check_invariants();
}

#[tokio::test(start_paused = true)]
async fn busy_response_is_retried_and_refusal_is_not() {
    let fixture = Fixture::with(2, &[SubmitFault::Busy, SubmitFault::Busy, SubmitFault::Busy]).await;
    let _actors = fixture.actors().await;
    fixture.wait_for_status(1, SmsStatus::Sent).await;
    fixture.wait_for_status(2, SmsStatus::Sent).await;
    assert_eq!((fixture.accepted(), fixture.submissions()), (2, 5));
    fixture.smsc.state.lock().script.push_back(SubmitFault::Rejected);
    fixture.node.open(local(3), Money::ZERO).await;
    fixture.wait_for_status(3, SmsStatus::Failed).await;
    fixture.check_invariants();
}

#[tokio::test(start_paused = true)]
async fn sms_to_one_recipient_are_sent_in_order() {
    let fixture = Fixture::with(1, &[SubmitFault::RequestLost]).await;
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
    let all = |state: &State| (state.sms_records_of(local(1)).count() == 6 && waiting(state) == 0).then_some(());
    fixture.node.until("all six are accepted", all).await;
    assert_eq!(fixture.accepted(), 6);
    let (_, first) = fixture.smsc.deliver_next(0).unwrap();
    assert!(first.contains("已开通"), "the oldest is first, although its first attempt was lost: {first}");
    fixture.check_invariants();
}

#[tokio::test(start_paused = true)]
async fn overdue_receipt_triggers_a_status_query() {
    let fixture = Fixture::with(1, &[]).await;
    fixture.smsc.state.lock().queries_lost = false;
    let _actors = fixture.actors().await;
    fixture.wait_for_status(1, SmsStatus::Sent).await;
    fixture.smsc.deliver_next(0);
    fixture.wait_for_status(1, SmsStatus::Delivered).await;
    assert_eq!(fixture.accepted(), 1);
    fixture.check_invariants();
}

#[tokio::test(start_paused = true)]
async fn inbound_sms_is_acknowledged_after_processing() {
    let fixture = Fixture::with(0, &[]).await;
    let _actors = fixture.actors().await;
    fixture.smsc.push(SmscEvent::InboundSms {
        from: local(7),
        text: Zeroizing::new("KT 739164".into()),
        origin: InboundOrigin::default(),
    });
    eventually("it is acknowledged", || fixture.smsc.state.lock().acknowledgements == [true]).await;
    let has_reply = |state: &State| {
        let is_queued = state.effects_from(EffectId(0)).any(|row| matches!(row.effect, Effect::Sms { .. }));
        is_queued || state.sms_records_of(local(7)).next().is_some()
    };
    assert!(fixture.node.context.replica.read(has_reply));
    fixture.wait_for_status(7, SmsStatus::Sent).await;
}

#[tokio::test(start_paused = true)]
async fn transfer_with_a_known_id_is_not_paid_again_by_any_later_dispatcher() {
    let fixture = Fixture::with(1, &[]).await;
    let wallet = fixture.node.open(local(2), Money::yuan(100)).await;
    let now = mpss_domain::LogTime(fixture.node.context.env.clock.real_ms());
    let origin = InboundOrigin { id: Some("02006103010000000021".into()), received_at: Some(now) };
    for (count, pause_ms) in (1..).zip([0, 130_000, 30 * 3_600_000]) {
        fixture.node.advance_time(pause_ms).await;
        let text = Zeroizing::new(format!("ZF {} 10 739164", local(1)));
        let actors = fixture.actors().await;
        fixture.smsc.push(SmscEvent::InboundSms { from: local(2), text, origin: origin.clone() });
        eventually("it is acknowledged", || fixture.smsc.state.lock().acknowledgements == vec![true; count]).await;
        let balance = fixture.node.context.replica.read(|state| state.account(wallet).unwrap().available);
        assert_eq!(balance, Money::yuan(90), "after {pause_ms} ms");
        drop(actors);
    }
}

/// An SMSC that accepts unsplit messages and deduplicates them by name.
const BY_NAME: SubmissionFormat = SubmissionFormat::WholeSms { deduplicates: true };

#[tokio::test(start_paused = true)]
async fn unsplit_sms_has_a_name_that_identifies_it() {
    let fixture = Fixture::with_smsc(BY_NAME, 2, &[]).await;
    let _actors = fixture.actors().await;
    for last in 1..=2 {
        fixture.wait_for_status(last, SmsStatus::Sent).await;
    }
    for message in fixture.messages() {
        let Submission::WholeSms(sms) = &message.submission else { panic!("{message:?}") };
        assert!(sms.text.starts_with("【移动支付】") && sms.text.contains("已开通"), "{}", sms.text);
        let (province, decided, id) = parse_message_name(&sms.name).unwrap();
        assert_eq!(province, fixture.node.context.province);
        let seen = fixture.node.context.replica.read(move |state| state.sms_record(id).cloned()).unwrap();
        assert_eq!((seen.to, seen.at, seen.parts.len()), (sms.to, decided, 1));
    }
    fixture.check_invariants();
}

#[tokio::test(start_paused = true)]
async fn lost_response_is_retried_under_the_same_name_until_accepted() {
    // Accepted with a lost response; then lost, busy and refused, none of which resolves the first attempt.
    let next = [SubmitFault::ResponseLost, SubmitFault::RequestLost, SubmitFault::Busy, SubmitFault::Rejected];
    let mut fixture = Fixture::with_smsc(BY_NAME, 1, &next).await;
    fixture.set_receipt_wait(100);
    let _actors = fixture.actors().await;
    fixture.wait_for_status(1, SmsStatus::Sent).await;
    assert_eq!((fixture.accepted(), fixture.submissions()), (1, 5));
    assert_eq!(fixture.smsc.state.lock().cancellations, 0, "nothing is cancelled");
    fixture.receipt(0, ReceiptStatus::Delivered);
    fixture.wait_for_status(1, SmsStatus::Delivered).await;
    fixture.check_invariants();
}

#[tokio::test(start_paused = true)]
async fn new_leader_resubmits_under_the_same_name() {
    let mut fixture = Fixture::with_smsc(BY_NAME, 1, &[SubmitFault::ResponseLost]).await;
    fixture.set_receipt_wait(100);
    let actors = fixture.actors().await;
    eventually("the SMSC has the message", || fixture.accepted() == 1).await;
    actors.stop().await;
    let _successors = fixture.actors().await;
    fixture.wait_for_status(1, SmsStatus::Sent).await;
    assert_eq!((fixture.accepted(), fixture.submissions()), (1, 2));
    fixture.check_invariants();
}

#[tokio::test(start_paused = true)]
async fn without_deduplication_a_lost_response_waits_for_the_receipt() {
    let fixture =
        Fixture::with_smsc(SubmissionFormat::WholeSms { deduplicates: false }, 1, &[SubmitFault::ResponseLost]).await;
    let _actors = fixture.actors().await;
    eventually("the SMSC has the message", || fixture.accepted() == 1).await;
    // The receipt arrives through another channel, as with the ISAG, without the dispatcher being notified.
    let receipt = Receipt { to: local(1), message: "r1".into(), reference: None, status: ReceiptStatus::Delivered };
    fixture
        .node
        .propose(Command::RecordSmsResults(command::RecordSmsResults { updates: Vec::new(), receipts: vec![receipt] }))
        .await;
    fixture.wait_for_status(1, SmsStatus::Delivered).await;
    let stored = mpss_domain::AccountSelector::Kind(mpss_domain::AccountKind::StoredValue);
    let account = fixture.node.context.replica.read(|state| state.select_account(local(1), stored).unwrap().id);
    let request = fixture.node.request();
    fixture.node.home.top_up_cash(request, account, Money::yuan(1)).await.unwrap();
    fixture.wait_for_status(1, SmsStatus::Sent).await;
    assert_eq!((fixture.accepted(), fixture.submissions()), (2, 2));
    // A message that never gets a receipt ends as unknown and is not submitted twice.
    fixture.smsc.state.lock().script.push_back(SubmitFault::RequestLost);
    fixture.node.open(local(2), Money::ZERO).await;
    fixture.wait_for_status(2, SmsStatus::Unknown).await;
    assert_eq!(fixture.submissions(), 3);
    fixture.check_invariants();
}

#[tokio::test(start_paused = true)]
async fn unknown_receipt_does_not_complete_an_sms_awaiting_its_response() {
    let fixture = Fixture::with(1, &[SubmitFault::None, SubmitFault::BusyAfterGate]).await;
    let _actors = fixture.actors().await;
    fixture.wait_for_status(1, SmsStatus::Sent).await;
    let stored = mpss_domain::AccountSelector::Kind(mpss_domain::AccountKind::StoredValue);
    let account = fixture.node.context.replica.read(|state| state.select_account(local(1), stored).unwrap().id);
    fixture.node.home.top_up_cash(fixture.node.request(), account, Money::yuan(1)).await.unwrap();
    eventually("the second SMS is submitted", || fixture.submissions() == 2).await;

    // The unknown receipt could be the second message's. The known one after it proves that both were examined.
    let unknown =
        Receipt { to: local(1), message: "unknown".into(), reference: None, status: ReceiptStatus::Delivered };
    fixture.smsc.push(SmscEvent::Receipt(unknown));
    fixture.receipt(0, ReceiptStatus::Delivered);
    eventually("the known one is acknowledged", || fixture.smsc.state.lock().acknowledgements == [true]).await;
    fixture.wait_for_status(1, SmsStatus::Sending).await;

    // The SMSC rejects the second message, so it is resent and the receipt stays unmatched.
    fixture.smsc.gate.notify_one();
    fixture.wait_for_status(1, SmsStatus::Sent).await;
    eventually("both are acknowledged", || fixture.smsc.state.lock().acknowledgements == [true; 2]).await;
    assert_eq!((fixture.accepted(), fixture.node.context.replica.read(|state| state.sms_totals().unmatched)), (2, 1));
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
    let accepted = fixture.messages();
    // Each receipt is sent twice, as when the acknowledgement is lost.
    for round in 1..=2 {
        for (accepted, write) in accepted.iter().zip(write) {
            let message = write(u32::from_str_radix(&accepted.id, 16).unwrap());
            fixture.smsc.push(SmscEvent::Receipt(Receipt { message, ..accepted.receipt(ReceiptStatus::Delivered) }));
        }
        eventually("all are acknowledged", || fixture.smsc.state.lock().acknowledgements.len() == 3 * round).await;
        for last in 1..=3 {
            fixture.wait_for_status(last, SmsStatus::Delivered).await;
        }
    }
    assert_eq!(fixture.node.context.replica.read(|state| state.sms_totals().unmatched), 0);
    fixture.check_invariants();
}
