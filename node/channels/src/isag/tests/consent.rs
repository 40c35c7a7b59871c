//! End-to-end tests: the subscriber confirms or rejects a purchase, and the SP gets the result.

use mpss_domain::{OrderStatus, Outcome};

use super::*;

impl Fixture {
    /// Waits until `open` confirmations are pending, replies to the newest, and returns its order.
    async fn confirm(&self, open: usize, agreed: bool) -> OrderId {
        let pending_code = |state: &mpss_domain::State| {
            let all: Vec<u32> = state.confirmations_of(local(1)).map(|row| row.code).collect();
            (all.len() == open).then(|| *all.last().unwrap())
        };
        let code = self.node.until("confirmation requested", pending_code).await;
        let reply = self.node.home.confirm(self.node.request(), local(1), None, code, agreed).await.unwrap();
        let Outcome::ConfirmationReply(confirmation) = reply.outcome else { panic!("{reply:?}") };
        confirmation.order
    }
}

#[tokio::test(start_paused = true)]
async fn charge_waits_for_the_subscribers_confirmation() {
    let fixture = Fixture::open_served(|_| {}).await;
    let charge = format!("<amount>2</amount>{}", fixture.code());
    let (response, order) = futures::join!(fixture.charges("R1", &charge), fixture.confirm(1, true));
    response.success("chargeAmount", &Namespaces::served(Family::ParlayX).local(Interface::AmountCharging));
    assert_eq!(fixture.balance(), Money::yuan(48));
    assert_eq!(fixture.node.order(order).quantity, 2);
    let (response, _) = futures::join!(fixture.charges("R2", &charge), fixture.confirm(1, false));
    assert_eq!(response.fault_line(), "SVC0270");
    assert_eq!(fixture.charges("R2", &charge).await.fault_line(), "SVC0270", "the refusal is final");
    assert_eq!(fixture.balance(), Money::yuan(48));
    // A later reversal does not change the response to a repeated request.
    let reason = mpss_domain::orders::ReversalReason::Requested;
    fixture.node.serving.reverse_order(fixture.node.request(), order, reason, "a test".into()).await.unwrap();
    assert_eq!(fixture.balance(), Money::yuan(50));
    assert_eq!(fixture.charges("R1", &charge).await.status, 200);
    assert_eq!(fixture.balance(), Money::yuan(50));
}

#[tokio::test(start_paused = true)]
async fn unconfirmed_charge_is_unknown_until_confirmed() {
    let fixture = Fixture::open_served(|settings| settings.isag.confirm_timeout_ms = 100).await;
    assert!(fixture.charges("R1", &fixture.code()).await.fault_line().starts_with("SVC0001 outcome_unknown"));
    fixture.confirm(1, true).await;
    fixture
        .charges("R1", &fixture.code())
        .await
        .success("chargeAmount", &Namespaces::served(Family::ParlayX).local(Interface::AmountCharging));
    assert_eq!(fixture.balance(), Money::yuan(49), "paid once");
}

#[tokio::test(start_paused = true)]
async fn reservation_is_partly_captured_or_released() {
    const INTERFACE: Interface = Interface::ReserveAmountCharging;
    let fixture = Fixture::open_served(|_| {}).await;
    let names = Namespaces::served(Family::ParlayX).local(INTERFACE);
    let user = format!("<endUserIdentifier>{}</endUserIdentifier>", local(1));
    let parts = format!("{user}<charge><amount>3</amount>{}</charge>", fixture.code());
    let mut reserved = Vec::new();
    for _ in 0..2 {
        let (response, order) =
            futures::join!(fixture.call(INTERFACE, "reserveAmount", &parts), fixture.confirm(1, true));
        let success = response.success("reserveAmount", &names);
        assert_eq!(success.child("result").unwrap().trimmed_text(), Some(order.to_string().as_str()));
        reserved.push(order);
    }
    assert_eq!(fixture.balance(), Money::yuan(44), "set aside");
    let id = |order: OrderId| format!("<reservationIdentifier>{order}</reservationIdentifier>");
    let part = format!("{}<charge><amount>1</amount></charge><referenceCode>C1</referenceCode>", id(reserved[0]));
    for _ in 0..2 {
        fixture.call(INTERFACE, "chargeReservation", &part).await.success("chargeReservation", &names);
        assert_eq!(fixture.balance(), Money::yuan(46), "one unit is captured, once; two are released");
    }
    for _ in 0..2 {
        fixture.call(INTERFACE, "releaseReservation", &id(reserved[1])).await.success("releaseReservation", &names);
        assert_eq!(fixture.balance(), Money::yuan(49));
    }
    assert_eq!(fixture.node.order(reserved[1]).status, OrderStatus::Reversed);
    let more = format!("{}<charge><amount>2</amount></charge><referenceCode>C2</referenceCode>", id(reserved[0]));
    assert_eq!(
        fixture.call(INTERFACE, "chargeReservation", &more).await.fault_line(),
        "POL0001 wrong_order_status",
        "it was charged"
    );
    let whole = format!("{}<charge/><referenceCode>C3</referenceCode>", id(reserved[1]));
    assert_eq!(fixture.call(INTERFACE, "chargeReservation", &whole).await.fault_line(), "SVC0270", "it was released");
}

#[tokio::test(start_paused = true)]
async fn open_amount_is_charged_under_its_reference_code_and_reserved_in_part() {
    const INTERFACE: Interface = Interface::ReserveAmountCharging;
    let mut fixture = Fixture::open().await;
    fixture.product = fixture.node.open_amount_product(Scope::Local).await;
    let sp = fixture.node.context.replica.read(|state| state.product(fixture.product).unwrap().terms().sp);
    (fixture.router, fixture.in_flight) =
        router(fixture.node.context.clone(), fixture.node.serving.clone(), Arc::new(TwoSps(sp)));
    let charge = |amount: &str| format!("<amount>{amount}</amount>{}", fixture.code());
    assert_eq!(fixture.charges("R0", &charge("2")).await.fault_line(), "SVC0002 charge.amount");
    assert_eq!(fixture.charges("R2", &fixture.code()).await.fault_line(), "SVC0002 charge.amount");
    let fare = charge("0.37");
    let (response, order) = futures::join!(fixture.charges("R1", &fare), fixture.confirm(1, true));
    assert_eq!((response.status, fixture.balance()), (StatusCode::OK, Money::fen(4_963)));
    let reference = fixture.node.context.replica.read(|state| state.reference_of(order));
    assert_eq!(reference.unwrap().as_str(), "R1");

    let parts = format!("<endUserIdentifier>{}</endUserIdentifier><charge>{}</charge>", local(1), charge("0.90"));
    let (_, order) = futures::join!(fixture.call(INTERFACE, "reserveAmount", &parts), fixture.confirm(1, true));
    let part = format!(
        "<reservationIdentifier>{order}</reservationIdentifier>\
         <charge><amount>0.13</amount></charge><referenceCode>C1</referenceCode>"
    );
    assert_eq!(fixture.call(INTERFACE, "chargeReservation", &part).await.status, 200);
    let reference = fixture.node.context.replica.read(|state| state.reference_of(order));
    assert_eq!(reference.unwrap().as_str(), "C1");
    assert_eq!(fixture.balance(), Money::fen(4_950));
}

#[tokio::test(start_paused = true)]
async fn charge_goes_to_the_subscribers_default_account() {
    use mpss_domain::accounts::{Language, Tier};
    use mpss_domain::rails::funding::{Billing, FundingSource};
    use mpss_domain::{AccountKind, Command, PasswordCheck, RailName, command};

    let fixture = Fixture::open_served(|settings| settings.isag.confirm_timeout_ms = 100).await;
    let replica = &fixture.node.context.replica;
    let credential = replica.read(|state| state.subscriber(local(1)).unwrap().credential);
    let password_check = PasswordCheck { verifier_version: credential.version, matches: true, by_owner: false };
    let opening = command::OpenAccount {
        msisdn: local(1),
        kind: AccountKind::Communication,
        tier: Tier::Basic,
        language: Language::Chinese,
        verifier: credential.verifier,
        password_check,
        per_payment_limit: None,
        daily_limit: None,
        funding: Some(FundingSource::PhoneBill(Billing::Postpaid)),
    };
    fixture.node.propose(Command::OpenAccount(opening)).await;
    // Closing the wallet leaves the phone bill as the only account.
    let close = command::CloseAccount { account: fixture.account, password_check, pay_out_agent: Some("shop".into()) };
    fixture.node.propose(Command::CloseAccount(close)).await;

    assert!(fixture.charges("R1", &fixture.code()).await.fault_line().starts_with("SVC0001 outcome_unknown"));
    let payment = fixture.node.order(fixture.confirm(1, true).await).payment;
    assert_eq!(replica.read(|state| state.rail_payment(payment).map(|row| row.rail)), Some(RailName::Communication));
}
