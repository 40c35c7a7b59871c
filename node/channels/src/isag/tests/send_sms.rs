//! Tests of `sendSms` and `getSmsDeliveryStatus`.

use mpss_domain::command;
use mpss_domain::sms::receipt::{Receipt, ReceiptStatus};
use mpss_domain::sms::{PartUpdate, SmsUpdate};
use mpss_domain::{Command, Effect, EffectId, Msisdn, State};
use mpss_test_province::visitor;

use super::*;

/// Returns the queued SMS that these tests sent, rendered.
fn waiting(state: &State) -> Vec<(EffectId, Msisdn, String)> {
    let rows = state.effects_from(EffectId(0));
    rows.filter_map(|row| match &row.effect {
        Effect::Sms { to, language, content: text } => Some((row.id, *to, text.render(*language))),
        _ => None,
    })
    .filter(|(_, _, content)| content.contains("商"))
    .collect()
}

fn parts(to: &[&str], content: &str) -> String {
    let addresses: String = to.iter().map(|to| format!("<l:addresses>{to}</l:addresses>")).collect();
    format!("{addresses}<l:senderName>tel:10659</l:senderName><l:message>{content}</l:message>")
}

fn names(family: Family) -> Namespaces {
    Namespaces::served_of(Interface::SendSms, family)
}

impl Fixture {
    async fn call_sms(&self, operation: &str, more: &str, parts: &str) -> SoapResponse {
        let header = self.header_of(NUMBER, more);
        self.send("SendSms", message(names(Family::ParlayX), Interface::SendSms, operation, &header, parts)).await
    }

    /// Sends an SMS under a transaction id and returns its request identifier.
    async fn sends(&self, transaction: &str, to: &[&str], content: &str) -> String {
        // `linkId` is ignored; it keeps a retry within one second from being rejected as a replay.
        let link = self.waiting().len() + 7 * usize::try_from(*self.next.lock()).unwrap();
        let more = format!("<transactionId>{transaction}</transactionId><linkId>{link}</linkId>");
        let response = self.call_sms("sendSms", &more, &parts(to, content)).await;
        let success = response.success("sendSms", &names(Family::ParlayX).local(Interface::SendSms));
        success.child("result").unwrap().trimmed_text().unwrap().to_owned()
    }

    async fn statuses(&self, identifier: &str) -> Vec<String> {
        let part = format!("<l:requestIdentifier>{identifier}</l:requestIdentifier>");
        let response = self.call_sms("getSmsDeliveryStatus", "", &part).await;
        let success = response.success("getSmsDeliveryStatus", &names(Family::ParlayX).local(Interface::SendSms));
        let word = |of: &Element, name| of.child(name).unwrap().trimmed_text().unwrap().to_owned();
        success
            .children_named("result")
            .map(|one| format!("{} {}", word(one, "address"), word(one, "deliveryStatus")))
            .collect()
    }

    fn waiting(&self) -> Vec<(EffectId, Msisdn, String)> {
        self.node.context.replica.read(waiting)
    }
}

#[tokio::test(start_paused = true)]
async fn sms_is_sent_once_per_number_with_the_sp_name() {
    let fixture = Fixture::open().await;
    let name = fixture.node.context.replica.read(|state| {
        let sp = state.product(fixture.product).unwrap().terms().sp;
        state.sp(sp).unwrap().name.clone()
    });
    let (one, two) = (format!("tel:86{}", local(1)), local(2).to_string());
    let to = [one.as_str(), &two, &one];
    let identifier = fixture.sends("T-1", &to, "商品 &lt;已到&gt;").await;
    let sent = fixture.waiting();
    let expected = format!("{name}：商品 <已到>");
    assert_eq!(
        sent.iter().map(|(_, to, content)| (*to, content.as_str())).collect::<Vec<_>>(),
        [(local(1), expected.as_str()), (local(2), expected.as_str())]
    );
    // A retry gets the same response and sends nothing; other content under the same id is refused.
    assert_eq!(fixture.sends("T-1", &to, "商品 &lt;已到&gt;").await, identifier);
    let other = fixture.call_sms("sendSms", "<transactionId>T-1</transactionId>", &parts(&to, "商")).await;
    assert_eq!(other.fault_line(), "SVC0002 transactionId");
    assert_eq!(fixture.waiting(), sent);
    assert_ne!(fixture.sends("T-2", &to, "商品 &lt;已到&gt;").await, identifier, "a new request sends a new SMS");
    assert_eq!(fixture.waiting().len(), 4);
}

#[tokio::test(start_paused = true)]
async fn line_breaks_are_normalized() {
    let fixture = Fixture::open().await;
    for (name, end) in [("T-1", "\n"), ("T-2", "\r\n"), ("T-3", "&#13;&#10;"), ("T-4", "&#x85;")] {
        fixture.sends(name, &[&local(1).to_string()], &format!("第一行商品{end}第二行")).await;
        let (_, _, content) = fixture.waiting().pop().unwrap();
        assert!(content.ends_with("第一行商品\n第二行"), "{content:?}");
    }
    fixture.sends("T-5", &[&local(1).to_string()], "商品&#9;5元").await;
    assert!(fixture.waiting().pop().unwrap().2.ends_with("商品 5元"));
}

#[tokio::test(start_paused = true)]
async fn different_sms_within_one_second_need_no_transaction_id() {
    let fixture = Fixture::open().await;
    let (one, two) = (local(1).to_string(), local(2).to_string());
    // A header with only a time stamp: the XML comment keeps `header_of` from adding a transaction id.
    let header = fixture.header_of(NUMBER, "<!--transactionId-->");
    let sends = async |parts: &str| {
        let request = message(names(Family::ParlayX), Interface::SendSms, "sendSms", &header, parts);
        fixture.send("SendSms", request).await.success("sendSms", &names(Family::ParlayX).local(Interface::SendSms));
    };
    sends(&parts(&[&one], "第一条商品")).await;
    sends(&parts(&[&one], "第二条商品")).await;
    sends(&parts(&[&two], "第一条商品")).await;
    assert_eq!(fixture.waiting().len(), 3);
}

#[tokio::test(start_paused = true)]
async fn delivery_status_is_visible_only_to_the_sending_sp() {
    let fixture = Fixture::open().await;
    let (one, two) = (local(1).to_string(), local(2).to_string());
    let identifier = fixture.sends("T-1", &[&one, &two], "商").await;
    let expected = |first: &str, second: &str| vec![format!("tel:{one} {first}"), format!("tel:{two} {second}")];
    assert_eq!(fixture.statuses(&identifier).await, expected("MessageWaiting", "MessageWaiting"));
    let [first, second] = fixture.waiting().iter().map(|(id, ..)| *id).collect::<Vec<_>>()[..] else { panic!("two") };
    let update_of = |sms, update| SmsUpdate { sms, part: 0, update };
    let accepted = PartUpdate::Accepted { message: "m1".into() };
    let updates = vec![update_of(first, PartUpdate::Submitting { parts: 1 }), update_of(first, accepted)];
    fixture.node.propose(Command::RecordSmsResults(command::RecordSmsResults { updates, receipts: Vec::new() })).await;
    assert_eq!(fixture.statuses(&identifier).await, expected("DeliveredToNetwork", "MessageWaiting"));
    let status = ReceiptStatus::Delivered;
    let receipts = vec![Receipt { to: local(1), message: "m1".into(), reference: None, status }];
    let updates = vec![
        update_of(second, PartUpdate::Submitting { parts: 1 }),
        update_of(second, PartUpdate::Refused { reason: "069".into() }),
    ];
    fixture.node.propose(Command::RecordSmsResults(command::RecordSmsResults { updates, receipts })).await;
    assert_eq!(fixture.statuses(&identifier).await, expected("DeliveredToTerminal", "DeliveryImpossible"));
    // Without delivery receipts, acceptance by the SMSC is the final status.
    let identifier = fixture.sends("T-2", &[&one], "商").await;
    let last = fixture.waiting().last().unwrap().0;
    fixture.node.propose(Command::AcknowledgeEffects(command::AcknowledgeEffects { effects: vec![last] })).await;
    assert_eq!(fixture.statuses(&identifier).await, [format!("tel:{one} DeliveredToNetwork")]);
    // Another SP's request and an unknown request get the same fault.
    let part = |identifier: &str| format!("<l:requestIdentifier>{identifier}</l:requestIdentifier>");
    let header = fixture.header_of("35100124", "");
    let operation = "getSmsDeliveryStatus";
    let other_sp = message(names(Family::ParlayX), Interface::SendSms, operation, &header, &part(&identifier));
    assert_eq!(fixture.send("SendSms", other_sp).await.fault_line(), "SVC0002 requestIdentifier");
    for unknown in ["0".repeat(32), "x".repeat(32), String::new(), "+1".into()] {
        let response = fixture.call_sms(operation, "", &part(&unknown)).await;
        assert_eq!(response.fault_line(), "SVC0002 requestIdentifier", "{unknown}");
    }
}

#[tokio::test(start_paused = true)]
async fn invalid_request_sends_no_sms() {
    let fixture = Fixture::open().await;
    let (here, there) = (local(1).to_string(), visitor(1).to_string());
    let many: Vec<String> = (1..=11).map(|last| local(last).to_string()).collect();
    let many: Vec<&str> = many.iter().map(String::as_str).collect();
    for (parts, expected) in [
        (parts(&[], "商"), "SVC0004 addresses"),
        (parts(&["sip:x@y"], "商"), "SVC0004 addresses"),
        (parts(&[&here, "13900000000"], "商"), "SVC0004 addresses"),
        (parts(&[&here, &there], "商"), "SVC0004 addresses"),
        (parts(&many, "商"), "POL0003 addresses"),
        (parts(&[&here], ""), "SVC0002 message"),
        (
            parts(&[&here], "商\u{7}").replace('\u{7}', "&#x9b;商"),
            "SVC0002 message: remove the control character U+009B",
        ),
        (parts(&[&here], &"商".repeat(301)), "SVC0280 300"),
        // Each emoji counts as two characters.
        (parts(&[&here], &"😀".repeat(151)), "SVC0280 300"),
        (format!("{}<l:charging><amount>1</amount></l:charging>", parts(&[&here], "商")), "POL0008"),
        (
            format!("{}<l:receiptRequest><correlator>c</correlator></l:receiptRequest>", parts(&[&here], "商")),
            "SVC0283",
        ),
    ] {
        assert_eq!(fixture.call_sms("sendSms", "", &parts).await.fault_line(), expected, "{parts}");
    }
    let other = fixture.call_sms("sendLogo", "", "").await;
    assert_eq!(other.fault().0, "soapenv:Client");
    // An SP that is not registered here, and a suspended SP.
    let header = fixture.header_of("35100124", "");
    let unknown_sp = message(names(Family::Ctcc), Interface::SendSms, "sendSms", &header, &parts(&[&here], "商"));
    assert_eq!(fixture.send("SendSms", unknown_sp).await.fault_line(), "POL0001 sp_not_found");
    let sp = fixture.node.context.replica.read(|state| state.product(fixture.product).unwrap().terms().sp);
    fixture.node.propose(Command::SetSpSuspended(command::SetSpSuspended { sp, suspended: true })).await;
    assert_eq!(fixture.call_sms("sendSms", "", &parts(&[&here], "商")).await.fault_line(), "POL1010 sp_suspended");
    assert_eq!(fixture.waiting(), []);
}

#[tokio::test(start_paused = true)]
async fn sms_requests_are_rate_limited_per_sp() {
    let fixture = Fixture::open_with(|settings| settings.isag.sms_requests_per_second = 1).await;
    let here = local(1).to_string();
    let mut responses = Vec::new();
    for _ in 0..8 {
        responses.push(fixture.call_sms("sendSms", "", &parts(&[&here], "商")).await);
    }
    let refused = responses
        .iter()
        .filter(|response| response.status == 500)
        .inspect(|response| assert_eq!(response.fault_line(), "SVC1000"));
    let refused = refused.count();
    assert!((1..8).contains(&refused), "{refused}");
    assert_eq!(fixture.waiting().len(), 8 - refused);
}
