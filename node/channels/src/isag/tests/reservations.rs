//! Tests of `reserveAmount`, capture and release.

use super::*;

const INTERFACE: Interface = Interface::ReserveAmountCharging;

fn names() -> String {
    Namespaces::served(Family::ParlayX).local(INTERFACE)
}

impl Fixture {
    /// Reserves an amount under this transaction id.
    async fn reserves(&self, transaction: &str) -> SoapResponse {
        let more = format!("<transactionId>{transaction}</transactionId>");
        let user = format!("<endUserIdentifier>{}</endUserIdentifier>", local(1));
        let parts = format!("{user}<charge><amount>3</amount>{}</charge>", self.code());
        let header = self.header_of(NUMBER, &more);
        self.send(
            INTERFACE.name(),
            message(Namespaces::served(Family::Ctcc), INTERFACE, "reserveAmount", &header, &parts),
        )
        .await
    }
}

#[tokio::test(start_paused = true)]
async fn reservation_is_an_order_that_is_captured_or_released() {
    let fixture = Fixture::open().await;
    let response = fixture.reserves("T1").await;
    let success = response.success("reserveAmount", &Namespaces::served(Family::Ctcc).local(INTERFACE));
    let id: OrderId = success.child("result").unwrap().trimmed_text().unwrap().parse().unwrap();
    assert!(fixture.subscriber.started.lock()[0].1.reserve);
    assert_eq!(fixture.subscriber.started.lock()[0].1.quantity, 3);
    // Another transaction id creates another reservation.
    let other =
        fixture.reserves("T2").await.success("reserveAmount", &Namespaces::served(Family::Ctcc).local(INTERFACE));
    assert_ne!(other.child("result").unwrap().trimmed_text(), Some(id.to_string().as_str()));

    let part = |amount: &str| {
        format!(
            "<l:reservationIdentifier>{id}</l:reservationIdentifier><l:charge><description/>{amount}</l:charge>\
             <l:referenceCode>C1</l:referenceCode>"
        )
    };
    fixture
        .call(INTERFACE, "chargeReservation", &part("<amount>2.00</amount>"))
        .await
        .success("chargeReservation", &names());
    fixture.call(INTERFACE, "chargeReservation", &part("")).await.success("chargeReservation", &names());
    let released = format!("<reservationIdentifier>{id}</reservationIdentifier>");
    fixture.call(INTERFACE, "releaseReservation", &released).await.success("releaseReservation", &names());
    fixture.call(INTERFACE, "releaseReservation", &released).await.success("releaseReservation", &names());
    let ended = fixture.subscriber.ended.lock().clone();
    let quantities: Vec<_> = ended.iter().map(|(_, order, quantity)| (*order, *quantity)).collect();
    assert_eq!(quantities, [(id, Some(ReservedPart::Units(2))), (id, Some(ReservedPart::All)), (id, None), (id, None)]);
    assert_eq!(ended[0].0.key, ended[1].0.key, "the reference code is the id");
    assert_ne!(ended[0].0.content, ended[1].0.content);
    assert_eq!(ended[2].0, ended[3].0, "a repeated release is the same request");
    assert_ne!(ended[1].0.key, ended[2].0.key);

    let more = format!("{released}<charge><amount>1</amount></charge>");
    let response = fixture.call(INTERFACE, "reserveAdditionalAmount", &more).await;
    assert_eq!(response.fault_line(), "POL0001 additional_amount_not_offered");
    assert_eq!(
        fixture.call(INTERFACE, "chargeReservation", &part("<amount>1.50</amount>")).await.fault_line(),
        "SVC0007"
    );
    let other = part("<code>G20200101000000000-44-00001</code>");
    assert_eq!(fixture.call(INTERFACE, "chargeReservation", &other).await.fault_line(), "SVC0002 charge.code");
}

#[tokio::test(start_paused = true)]
async fn reservation_is_released_only_once_and_by_its_sp() {
    let fixture = Fixture::open().await;
    let id = fixture.reserves("T1").await.body().child("result").unwrap().trimmed_text().unwrap().to_owned();
    let released = format!("<reservationIdentifier>{id}</reservationIdentifier>");
    let other_sp = message(
        Namespaces::served(Family::ParlayX),
        INTERFACE,
        "releaseReservation",
        &fixture.header_of("35100124", ""),
        &released,
    );
    assert_eq!(fixture.send(INTERFACE.name(), other_sp).await.fault_line(), "SVC0002 reservationIdentifier");
    for id in ["", "x", "O20200101000000000-44-00001"] {
        let parts = format!("<reservationIdentifier>{id}</reservationIdentifier>");
        assert_eq!(
            fixture.call(INTERFACE, "releaseReservation", &parts).await.fault_line(),
            "SVC0002 reservationIdentifier"
        );
    }
    *fixture.subscriber.ends.lock() = Err(Refusal::AlreadyReversed);
    assert_eq!(fixture.call(INTERFACE, "releaseReservation", &released).await.fault_line(), "SVC0270");
    *fixture.subscriber.ends.lock() = Err(Refusal::WrongOrderStatus);
    assert_eq!(
        fixture.call(INTERFACE, "releaseReservation", &released).await.fault_line(),
        "POL0001 wrong_order_status"
    );
    assert_eq!(fixture.subscriber.ended.lock().len(), 2, "invalid releases were not attempted");
    fixture.subscriber.set_behavior(Behavior::Nothing);
    assert!(fixture.reserves("T3").await.fault_line().starts_with("SVC0001 outcome_unknown"));
}

#[tokio::test(start_paused = true)]
async fn reservation_needs_a_transaction_id_or_time_stamp() {
    let fixture = Fixture::open_with(|settings| settings.isag.header_check = "none".into()).await;
    let user = format!("<endUserIdentifier>{}</endUserIdentifier>", local(1));
    let parts = format!("{user}<charge>{}</charge>", fixture.code());
    let sent = async |header: &str| {
        fixture
            .send(
                INTERFACE.name(),
                message(Namespaces::served(Family::ParlayX), INTERFACE, "reserveAmount", header, &parts),
            )
            .await
    };
    let number = format!("<spId>{NUMBER}</spId>");
    assert_eq!(sent(&number).await.fault_line(), "SVC0002 transactionId");
    let stamped = format!("{number}<timeStamp>0101000000</timeStamp>");
    sent(&stamped).await.success("reserveAmount", &names());
    // Within one second, the same content is the same reservation and other content is a new one.
    sent(&stamped).await.success("reserveAmount", &names());
    let more = format!("{user}<charge><amount>4.00</amount>{}</charge>", fixture.code());
    let other = message(Namespaces::served(Family::ParlayX), INTERFACE, "reserveAmount", &stamped, &more);
    fixture.send(INTERFACE.name(), other).await.success("reserveAmount", &names());
    // A transaction id cannot be reused with other content.
    let named = format!("{number}<transactionId>T9</transactionId>");
    sent(&named).await.success("reserveAmount", &names());
    let other = message(Namespaces::served(Family::ParlayX), INTERFACE, "reserveAmount", &named, &more);
    assert_eq!(fixture.send(INTERFACE.name(), other).await.fault_line(), "SVC0002 transactionId");
    let ids: Vec<_> = fixture.subscriber.started.lock().iter().map(|(request, _)| request.key).collect();
    assert_eq!(ids.len(), 3, "one purchase each");
    assert_ne!(ids[0], ids[1]);
}
