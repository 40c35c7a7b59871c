//! Tests of `chargeAmount`: confirmation, responses and idempotency.

use mpss_domain::command;

use super::*;

#[tokio::test(start_paused = true)]
async fn charge_is_proposed_for_the_authenticated_sp() {
    let fixture = Fixture::open().await;
    let (response, proposals) =
        proposals(fixture.charges("R1", &format!("<amount>2.0</amount>{}", fixture.code()))).await;
    assert_eq!(response.status, 200);
    let sp = fixture.node.context.replica.read(|state| state.product(fixture.product).unwrap().terms().sp);
    assert_eq!(proposals, [format!("SP {sp}, by digest: PlaceOrder")]);
}

#[tokio::test(start_paused = true)]
async fn response_uses_the_namespaces_of_the_request() {
    let fixture = Fixture::open().await;
    let mut reference = 0;
    for family in Family::ALL {
        for version in [Version::V2_0, Version::V2_1, Version::V3_1] {
            let names = Namespaces { family, version };
            reference += 1;
            let parts = parts(&format!("R{reference}"), &format!("<amount>2.0</amount>{}", fixture.code()));
            let message = message(names, Interface::AmountCharging, "chargeAmount", &fixture.header(), &parts);
            let response = fixture.send("AmountCharging", message).await;
            let success = response.success("chargeAmount", &names.local(Interface::AmountCharging));
            assert!(success.children.is_empty() && success.trimmed_text().is_none());
            let started = fixture.subscriber.started.lock().last().cloned().unwrap().1;
            assert_eq!(
                (started.msisdn, started.product, started.quantity, started.reserve),
                (local(1), fixture.product, 2, false)
            );
            // A fault also uses the namespaces of the request.
            let parts = super::parts(&format!("R{reference}"), "<amount>3</amount>");
            let message = super::message(names, Interface::AmountCharging, "chargeAmount", &fixture.header(), &parts);
            let response = fixture.send("AmountCharging", message).await;
            assert_eq!(response.fault_line(), "SVC0002 referenceCode");
            let body = response.body();
            let exception = &body.child("detail").unwrap().children[0];
            assert_eq!(exception.namespace, names.shared());
        }
    }
    assert_eq!(fixture.balance(), Money::yuan(50 - 2 * 6));
}

#[tokio::test(start_paused = true)]
async fn same_reference_code_gets_the_same_response() {
    let fixture = Fixture::open().await;
    let charge = format!("<amount>1</amount>{}", fixture.code());
    for _ in 0..3 {
        fixture.charges("R1", &charge).await.success("chargeAmount", &parlay_x());
    }
    assert_eq!((fixture.balance(), fixture.subscriber.started.lock().len()), (Money::yuan(49), 1), "once");
    for charge in
        [format!("<amount>2</amount>{}", fixture.code()), fixture.code(), format!("{charge}<currency>USD</currency>")]
    {
        let line = fixture.charges("R1", &charge).await.fault_line();
        assert!(line == "SVC0002 referenceCode" || line.starts_with("SVC0003 charge.currency"), "{line}");
    }
    // Reference codes are per SP, so another SP may use the same one.
    let message = message(
        Namespaces::served(Family::ParlayX),
        Interface::AmountCharging,
        "chargeAmount",
        &fixture.header_of("35100124", ""),
        &parts("R1", &charge),
    );
    assert_eq!(
        fixture.send("AmountCharging", message).await.fault_line(),
        "SVC0002 charge.code",
        "this SP has no products"
    );
    assert_eq!(fixture.balance(), Money::yuan(49));
}

#[tokio::test(start_paused = true)]
async fn unknown_outcome_is_resolved_by_retrying() {
    let fixture = Fixture::open().await;
    fixture.subscriber.set_behavior(Behavior::Nothing);
    let (code, variables) = fixture.charges("R1", &fixture.code()).await.fault();
    assert_eq!(code, "SVC0001");
    assert!(variables[0].starts_with("outcome_unknown") && variables[0].contains("may be sent again"), "{variables:?}");
    fixture.subscriber.set_behavior(Behavior::Yes);
    fixture.charges("R1", &fixture.code()).await.success("chargeAmount", &parlay_x());
    assert_eq!(fixture.subscriber.started.lock().len(), 1, "one confirmation request");
}

#[tokio::test(start_paused = true)]
async fn price_change_does_not_affect_a_repeated_charge() {
    let fixture = Fixture::open().await;
    let charge = format!("<amount>2</amount>{}", fixture.code());
    fixture.charges("R1", &charge).await.success("chargeAmount", &parlay_x());
    let terms = fixture.node.context.replica.read(|state| state.product(fixture.product).unwrap().terms().clone());
    let terms = mpss_domain::products::Terms { price: Money::yuan(7), ..terms };
    let upload = mpss_domain::Command::UploadProduct(command::UploadProduct {
        target: command::UploadTarget::Existing(fixture.product),
        terms,
    });
    fixture.node.propose(upload).await;
    let product = fixture.product;
    fixture
        .node
        .propose(mpss_domain::Command::ReviewProduct(command::ReviewProduct { product, rejected: None, version: None }))
        .await;
    fixture.node.propose(mpss_domain::Command::PublishProduct(command::PublishProduct { product })).await;
    fixture.charges("R1", &charge).await.success("chargeAmount", &parlay_x());
    assert_eq!(fixture.charges("R2", &charge).await.fault_line(), "SVC0007");
    assert_eq!(fixture.balance(), Money::yuan(48));
}

#[tokio::test(start_paused = true)]
async fn every_refusal_has_its_code() {
    let fixture = Fixture::open().await;
    let mut reference = 0;
    for (refusal, line) in [
        (Refusal::InsufficientFunds, "POL1000"),
        (Refusal::DailyLimitExceeded, "POL0001 daily_limit_exceeded"),
        (Refusal::AccountFrozen, "POL1010 account_frozen"),
        (Refusal::AccountNotFound, "POL1009 account_not_found"),
        (Refusal::DeclinedByProvider, "SVC0270"),
        (Refusal::Unresolved, "SVC0270"),
        (Refusal::UnknownNumber, "SVC0004 endUserIdentifier"),
        (Refusal::RailUnavailable, "SVC1000"),
        (Refusal::OutOfStock, "POL0001 out_of_stock"),
    ] {
        reference += 1;
        fixture.subscriber.set_behavior(Behavior::No(refusal));
        assert_eq!(fixture.charges(&format!("D{reference}"), &fixture.code()).await.fault_line(), line, "{refusal:?}");
        fixture.subscriber.set_behavior(Behavior::StartFails(RequestError::refused(refusal)));
        assert_eq!(fixture.charges(&format!("B{reference}"), &fixture.code()).await.fault_line(), line, "{refusal:?}");
    }
    fixture.subscriber.set_behavior(Behavior::StartFails(RequestError::Busy { retry_after: Duration::from_secs(1) }));
    let response = fixture.charges("X", &fixture.code()).await;
    assert_eq!((response.fault_line().as_str(), &response.headers["retry-after"]), ("SVC1000", &"1".parse().unwrap()));
    fixture.subscriber.set_behavior(Behavior::StartFails(RequestError::Unknown));
    assert!(fixture.charges("Y", &fixture.code()).await.fault_line().starts_with("SVC0001 outcome_unknown"));
}

#[tokio::test(start_paused = true)]
async fn charge_needs_a_product_and_a_matching_amount() {
    let fixture = Fixture::open().await;
    let other = "<code>G20200101000000000-44-00001</code>";
    for (charge, line) in [
        ("", "SVC0007"),
        ("<amount>1</amount>", "SVC0007"),
        ("<code>ticket</code>", "SVC0002 charge.code"),
        (other, "SVC0002 charge.code"),
    ] {
        assert_eq!(fixture.charges("R1", charge).await.fault_line(), line, "{charge}");
    }
    for amount in ["0", "1.50", "1001"] {
        let charge = format!("<amount>{amount}</amount>{}", fixture.code());
        assert_eq!(fixture.charges("R1", &charge).await.fault_line(), "SVC0007", "{amount}");
    }
    assert!(fixture.subscriber.started.lock().is_empty(), "no purchase was started");
    // The header's payer must be the end user; the product may be named in the header.
    let sent = async |more: &str, charge: &str| {
        let names = Namespaces::served(Family::ParlayX);
        let header = fixture.header_of(NUMBER, more);
        let message = message(names, Interface::AmountCharging, "chargeAmount", &header, &parts("R2", charge));
        fixture.send("AmountCharging", message).await
    };
    let payer = |msisdn| format!("<FA>tel:+86{msisdn}</FA>");
    assert_eq!(sent(&payer(local(2)), &fixture.code()).await.fault_line(), "SVC0002 FA");
    sent(&format!("<FA>sip:0086{}@ims.example</FA><productId>{}</productId>", local(1), fixture.product), "")
        .await
        .success("chargeAmount", &parlay_x());
}

#[tokio::test(start_paused = true)]
async fn unauthenticated_or_replayed_charge_is_rejected() {
    let fixture = Fixture::open().await;
    let names = Namespaces::served(Family::ParlayX);
    let whole =
        |header: &str| message(names, Interface::AmountCharging, "chargeAmount", header, &parts("R1", &fixture.code()));
    let valid = fixture.header();
    let old = stamp(fixture.node.context.env.clock.wall_ms() - 6 * 60_000);
    let old = format!(
        "<spId>{NUMBER}</spId><spPassword>{}</spPassword><timeStamp>{old}</timeStamp>",
        sp_password(NUMBER, SECRET, &old)
    );
    for (header, line) in [
        (String::new(), "POL0001 sp_not_authenticated"),
        (
            valid.replace(&valid[valid.find("spPassword>").unwrap() + 11..][..32], &"0".repeat(32)),
            "POL0001 sp_not_authenticated",
        ),
        (fixture.header_of("35100129", ""), "POL0001 sp_not_authenticated"),
        (old, "POL0001 time_stamp_not_now"),
    ] {
        assert_eq!(fixture.send("AmountCharging", whole(&header)).await.fault_line(), line, "{header}");
    }
    assert!(fixture.subscriber.started.lock().is_empty(), "no purchase was started");
    fixture.send("AmountCharging", whole(&valid)).await.success("chargeAmount", &parlay_x());
    assert_eq!(fixture.send("AmountCharging", whole(&valid)).await.fault_line(), "POL0001 replay_refused");
    fixture.send("AmountCharging", whole(&fixture.header())).await.success("chargeAmount", &parlay_x());
    assert_eq!(fixture.balance(), Money::yuan(49));
}

fn parlay_x() -> String {
    Namespaces::served(Family::ParlayX).local(Interface::AmountCharging)
}
