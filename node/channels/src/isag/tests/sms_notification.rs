//! Tests of delivery receipts and inbound SMS from the ISAG.

use md5::{Digest as _, Md5};
use mpss_domain::sms::{PartUpdate, SmsStatus, SmsUpdate};
use mpss_domain::{Command, Effect, EffectId, Msisdn, State, command};
use mpss_gateways::smsc_client::message_name;

use super::*;

/// The platform's SP number at the ISAG, and the shared secret.
const PLATFORM_NUMBER: &str = "35100144";
const PLATFORM_SECRET: &str = "between-us";

async fn open_with_isag_sms() -> Fixture {
    Fixture::open_with(|settings| {
        settings.isag_sms.url = "http://127.0.0.1:1/SendSms".into();
        settings.isag_sms.sp_number = PLATFORM_NUMBER.into();
        settings.isag_sms.secret = PLATFORM_SECRET.into();
    })
    .await
}

/// Returns the SOAP header of a notification.
fn header(sp_number: &str, secret: &str, transaction: &str) -> String {
    let proof = Md5::new().chain_update(sp_number).chain_update(secret).chain_update(transaction).finalize();
    format!(
        "<h:NotifySOAPHeader xmlns:h='http://www.chinatelecom.com.cn/schema/ctcc/common/v2_1'><spRevId>{sp_number}</spRevId>\
         <spRevpassword>{}</spRevpassword><spId>{sp_number}</spId><transactionId>{transaction}</transactionId></h:NotifySOAPHeader>",
        hex::encode_upper(proof)
    )
}

fn receipt(correlator: &str, to: &str, status: &str) -> String {
    format!(
        "<l:correlator>{correlator}</l:correlator><l:deliveryStatus><address>{to}</address>\
         <deliveryStatus>{status}</deliveryStatus></l:deliveryStatus>"
    )
}

fn inbound(from: &str, inbound: &str) -> String {
    format!(
        "<l:registrationIdentifier>r1</l:registrationIdentifier><l:message><message>{inbound}</message>\
         <senderAddress>{from}</senderAddress><smsServiceActivationNumber>tel:11888</smsServiceActivationNumber></l:message>"
    )
}

impl Fixture {
    async fn notify(&self, operation: &str, header: &str, parts: &str) -> SoapResponse {
        let names = Namespaces::served_of(Interface::SmsNotification, Family::Ctcc);
        let message = message(names, Interface::SmsNotification, operation, header, parts);
        self.send("SmsNotification", message).await
    }

    async fn receipt(&self, correlator: &str, status: &str) -> SoapResponse {
        let transaction = format!("R-{correlator}-{status}");
        let parts = receipt(correlator, &format!("tel:86{}", local(1)), status);
        self.notify("notifySmsDeliveryReceipt", &header(PLATFORM_NUMBER, PLATFORM_SECRET, &transaction), &parts).await
    }

    async fn inbound(&self, transaction: &str, content: &str) -> SoapResponse {
        let parts = inbound(&format!("tel:+86{}", local(1)), content);
        self.notify("notifySmsReception", &header(PLATFORM_NUMBER, PLATFORM_SECRET, transaction), &parts).await
    }

    /// Returns the oldest unsubmitted SMS to the first subscriber, with its correlator.
    fn next_sms(&self) -> (EffectId, String) {
        self.node.context.replica.read(|state| {
            let next = state.effects_from(EffectId(0)).find(|row| {
                let is_to_subscriber = matches!(row.effect, Effect::Sms { to, .. } if to == local(1));
                is_to_subscriber && state.sms_record(row.id).is_none()
            });
            let row = next.unwrap();
            (row.id, message_name(guangdong(), row.at, row.id))
        })
    }

    async fn record(&self, sms: EffectId, update: PartUpdate) {
        let updates = vec![SmsUpdate { sms, part: 0, update }];
        self.node.propose(Command::RecordSmsResults(command::RecordSmsResults { updates, receipts: Vec::new() })).await;
    }

    fn sms_status(&self, sms: EffectId) -> SmsStatus {
        self.node.context.replica.read(|state| state.sms_record(sms).unwrap().status)
    }

    fn count(&self) -> usize {
        self.node.context.replica.read(|state| {
            let is_to_subscriber = |effect: &Effect| matches!(effect, Effect::Sms { to, .. } if *to == local(1));
            state.effects_from(EffectId(0)).filter(|row| is_to_subscriber(&row.effect)).count()
        })
    }
}

#[tokio::test(start_paused = true)]
async fn receipt_is_matched_by_correlator() {
    let fixture = open_with_isag_sms().await;
    let local_name = Namespaces::served_of(Interface::SmsNotification, Family::Ctcc).local(Interface::SmsNotification);
    // The response to the submission is recorded, with the ISAG's own id.
    let (submitted, name) = fixture.next_sms();
    fixture.record(submitted, PartUpdate::Submitting { parts: 1 }).await;
    fixture.record(submitted, PartUpdate::Accepted { message: "request-77".into() }).await;
    fixture.receipt(&name, "DeliveredToNetwork").await.success("notifySmsDeliveryReceipt", &local_name);
    assert_eq!(fixture.sms_status(submitted), SmsStatus::Sent);
    fixture.receipt(&name, "DeliveredToTerminal").await.success("notifySmsDeliveryReceipt", &local_name);
    assert_eq!(fixture.sms_status(submitted), SmsStatus::Delivered);
    // A repeated or contradicting receipt does not change the status.
    fixture.receipt(&name, "DeliveredToTerminal").await.success("notifySmsDeliveryReceipt", &local_name);
    fixture.receipt(&name, "DeliveryImpossible").await.success("notifySmsDeliveryReceipt", &local_name);
    assert_eq!(fixture.sms_status(submitted), SmsStatus::Delivered);
    // The response to the submission was lost.
    let (lost, name) = fixture.next_sms();
    fixture.record(lost, PartUpdate::Submitting { parts: 1 }).await;
    fixture.receipt(&name, "DeliveryImpossible").await.success("notifySmsDeliveryReceipt", &local_name);
    assert_eq!(fixture.sms_status(lost), SmsStatus::Failed);
    let reason = fixture.node.context.replica.read(|state| state.sms_record(lost).unwrap().reason.clone());
    assert_eq!(reason.as_deref(), Some("DeliveryImpossible"));
    // A late receipt corrects an abandoned SMS, and is not applied to the SMS in flight.
    fixture.node.home.top_up_cash(fixture.node.request(), fixture.account, Money::yuan(1)).await.unwrap();
    let (abandoned, late) = fixture.next_sms();
    fixture.record(abandoned, PartUpdate::Submitting { parts: 1 }).await;
    fixture.record(abandoned, PartUpdate::Unknown).await;
    fixture.node.home.top_up_cash(fixture.node.request(), fixture.account, Money::yuan(2)).await.unwrap();
    let (now, _) = fixture.next_sms();
    fixture.record(now, PartUpdate::Submitting { parts: 1 }).await;
    fixture.receipt(&late, "DeliveredToTerminal").await.success("notifySmsDeliveryReceipt", &local_name);
    assert_eq!((fixture.sms_status(abandoned), fixture.sms_status(now)), (SmsStatus::Delivered, SmsStatus::Sending));
    let totals = fixture.node.context.replica.read(State::sms_totals);
    assert_eq!((totals.of(SmsStatus::Delivered), totals.of(SmsStatus::Failed), totals.unmatched), (2, 1, 0));
    assert_eq!(fixture.node.context.replica.read(State::check_all), Ok(()));
}

#[tokio::test(start_paused = true)]
async fn unknown_or_invalid_receipt_is_rejected_without_effect() {
    let fixture = open_with_isag_sms().await;
    let (submitted, name) = fixture.next_sms();
    fixture.record(submitted, PartUpdate::Submitting { parts: 1 }).await;
    let other_time = name.replacen("44-", "44-1", 1);
    let elsewhere = name.replacen("44-", "51-", 1);
    for unknown in ["m1", "44-0-0", &other_time, &elsewhere, &format!("{name}0")] {
        assert_eq!(
            fixture.receipt(unknown, "DeliveredToTerminal").await.fault_line(),
            "SVC0002 correlator",
            "{unknown}"
        );
    }
    let header = header(PLATFORM_NUMBER, PLATFORM_SECRET, "T");
    for (parts, expected) in [
        (receipt(&name, &local(2).to_string(), "DeliveredToTerminal"), "SVC0004 address"),
        (receipt(&name, "sip:x@y", "DeliveredToTerminal"), "SVC0004 address"),
        (receipt("", &local(1).to_string(), "DeliveredToTerminal"), "SVC0002 correlator"),
        (format!("<l:correlator>{name}</l:correlator>"), "SVC0002 deliveryStatus"),
    ] {
        assert_eq!(fixture.notify("notifySmsDeliveryReceipt", &header, &parts).await.fault_line(), expected, "{parts}");
    }
    let unknown = receipt(&name, &local(1).to_string(), "Perhaps");
    let response = fixture.notify("notifySmsDeliveryReceipt", &header, &unknown).await;
    assert!(response.fault_line().starts_with("SVC0003 deliveryStatus DeliveredToNetwork,"), "{}", response.text);
    assert_eq!(fixture.notify("notifyMms", &header, "").await.fault().0, "soapenv:Client");
    assert_eq!(fixture.sms_status(submitted), SmsStatus::Sending);
    assert_eq!(fixture.node.context.replica.read(State::sms_totals).unmatched, 0);
}

#[tokio::test(start_paused = true)]
async fn inbound_sms_is_applied_once_per_transaction_id() {
    let fixture = open_with_isag_sms().await;
    let local_name = Namespaces::served_of(Interface::SmsNotification, Family::Ctcc).local(Interface::SmsNotification);
    let before = fixture.count();
    fixture.inbound("W-1", "YE").await.success("notifySmsReception", &local_name);
    assert_eq!(fixture.count(), before + 1, "it was answered");
    // A repeated notification has no further effect.
    fixture.inbound("W-1", "YE").await.success("notifySmsReception", &local_name);
    assert_eq!(fixture.count(), before + 1);
    fixture.inbound("W-2", "MX").await.success("notifySmsReception", &local_name);
    assert_eq!(fixture.count(), before + 2);
    // A transaction id cannot be reused with other content.
    assert_eq!(fixture.inbound("W-2", "BZ").await.fault_line(), "SVC0002 transactionId");
    let long = fixture.inbound("W-3", &"好".repeat(1_001)).await;
    assert_eq!(long.fault_line(), "SVC0280 1000");
    assert_eq!(fixture.count(), before + 2);
}

#[tokio::test(start_paused = true)]
async fn command_is_refused_if_its_time_is_readable_and_old() {
    let fixture = open_with_isag_sms().await;
    for (time, is_stale) in [("2021-03-01T08:00:00Z", true), ("2021-03-01T08:00:00", true), ("yesterday", false)] {
        let parts = inbound(&local(1).to_string(), "JD 739164");
        let parts = parts.replace("</l:message>", &format!("<dateTime>{time}</dateTime></l:message>"));
        fixture.notify("notifySmsReception", &header(PLATFORM_NUMBER, PLATFORM_SECRET, time), &parts).await;
        let reply = fixture.node.context.replica.read(|state| format!("{:?}", state.effects_from(EffectId(0)).last()));
        assert_eq!(reply.contains("Stale(Unfreeze)"), is_stale, "{time}: {reply}");
    }
}

#[tokio::test(start_paused = true)]
async fn notification_requires_isag_authentication_and_configuration() {
    let fixture = open_with_isag_sms().await;
    let before = fixture.count();
    let parts = inbound(&local(1).to_string(), "YE");
    let valid = header(PLATFORM_NUMBER, PLATFORM_SECRET, "W-1");
    for (header, expected) in [
        (header(PLATFORM_NUMBER, "another", "W-1"), "POL0001 isag_not_authenticated"),
        (header(NUMBER, PLATFORM_SECRET, "W-1"), "POL0001 isag_not_authenticated"),
        (valid.replace("W-1", "W-2"), "POL0001 isag_not_authenticated"),
        (valid.replace("spRevpassword", "spPassword"), "POL0001 isag_not_authenticated"),
        (valid.replace("transactionId", "linkId"), "SVC0002 transactionId"),
        (String::new(), "POL0001 isag_not_authenticated"),
    ] {
        assert_eq!(fixture.notify("notifySmsReception", &header, &parts).await.fault_line(), expected, "{header}");
    }
    assert_eq!(fixture.count(), before);
    let elsewhere = Fixture::open().await;
    assert_eq!(elsewhere.notify("notifySmsReception", &valid, &parts).await.status, 404);
    let open = Fixture::open_with(|settings| {
        settings.isag_sms.url = "http://127.0.0.1:1/SendSms".into();
        settings.isag.header_check = "none".into();
    });
    let (open, from): (_, Msisdn) = (open.await, local(1));
    let before = open.count();
    let response = open.notify("notifySmsReception", "", &inbound(&from.to_string(), "YE")).await;
    assert_eq!((response.status.as_u16(), open.count()), (200, before + 1), "accepted without a header check");
}
