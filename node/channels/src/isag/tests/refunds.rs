//! Tests of `refundAmount`: to the original payer, at most the amount paid, once.

use mpss_domain::OrderStatus;

use super::*;

impl Fixture {
    async fn refunds(&self, reference: &str, charge: &str) -> SoapResponse {
        self.call(Interface::AmountCharging, "refundAmount", &parts(reference, charge)).await
    }

    /// Charges `yuan` and waits until the order is delivered.
    async fn charged(&self, reference: &str, yuan: u32) -> OrderId {
        let charge = format!("<amount>{yuan}</amount>{}", self.code());
        assert_eq!(self.charges(reference, &charge).await.status, 200);
        let started = self.subscriber.started.lock().last().unwrap().0;
        let order = self.node.context.replica.read(|state| state.order_of_request(started.key)).unwrap();
        let delivered = |state: &mpss_domain::State| {
            state.order(order).filter(|order| order.status == OrderStatus::Delivered).map(drop)
        };
        self.node.until("delivered", delivered).await;
        order
    }
}

#[tokio::test(start_paused = true)]
async fn evicted_charge_is_repeated_and_refunded_by_reference_code() {
    let fixture = Fixture::open().await;
    let actors = fixture.node.actors().await;
    fixture.node.evict_all().await;
    fixture.charged("R1", 5).await;
    fixture.node.evict_all().await;
    assert_eq!(fixture.charges("R1", &format!("<amount>5</amount>{}", fixture.code())).await.status, 200);
    fixture.node.evict_all().await;
    assert_eq!(fixture.refunds("F1", "<amount>2</amount><code>R1</code>").await.status, 200);
    assert_eq!(fixture.balance(), Money::yuan(47));
    actors.stop().await;
}

#[tokio::test(start_paused = true)]
async fn refund_finds_the_charge_by_reference_code_or_order_id() {
    let fixture = Fixture::open().await;
    let actors = fixture.node.actors().await;
    let order = fixture.charged("R1", 5).await;
    assert_eq!(fixture.balance(), Money::yuan(45));
    let names = Namespaces::served(Family::ParlayX).local(Interface::AmountCharging);
    for _ in 0..2 {
        fixture.refunds("F1", "<amount>2</amount><code>R1</code>").await.success("refundAmount", &names);
        assert_eq!(fixture.balance(), Money::yuan(47), "once");
    }
    let order = format!("<code>{order}</code>");
    assert_eq!(
        fixture.refunds("F1", &format!("<amount>3</amount>{order}")).await.fault_line(),
        "SVC0002 referenceCode"
    );
    assert_eq!(
        fixture.refunds("F2", &format!("<amount>3.01</amount>{order}")).await.fault_line(),
        "SVC0002 charge.amount"
    );
    fixture.refunds("F3", &format!("<amount>3</amount>{order}")).await.success("refundAmount", &names);
    assert_eq!(fixture.balance(), Money::yuan(50));
    fixture.charged("R2", 4).await;
    fixture.refunds("F4", "<code>R2</code>").await.success("refundAmount", &names);
    assert_eq!(fixture.balance(), Money::yuan(50), "all of it, when no amount is given");
    actors.stop().await;
}

#[tokio::test(start_paused = true)]
async fn refund_requires_the_same_sp_and_subscriber() {
    let fixture = Fixture::open().await;
    let actors = fixture.node.actors().await;
    let order = fixture.charged("R1", 5).await;
    for (charge, line) in [
        ("", "SVC0007"),
        ("<amount>1</amount>", "SVC0007"),
        ("<code>R9</code>", "SVC0002 charge.code"),
        ("<code>O20200101000000000-44-00001</code>", "SVC0002 charge.code"),
    ] {
        assert_eq!(fixture.refunds("F1", charge).await.fault_line(), line, "{charge}");
    }
    // A refund needs its own reference code.
    assert_eq!(fixture.refunds("R1", "<code>R1</code>").await.fault_line(), "SVC0002 referenceCode");
    let other = parts("F1", "<code>R1</code>").replace(&local(1).to_string(), &local(2).to_string());
    let response = fixture.call(Interface::AmountCharging, "refundAmount", &other).await;
    assert_eq!(response.fault_line(), "SVC0002 endUserIdentifier");
    for code in ["R1".to_owned(), order.to_string()] {
        let other_sp = message(
            Namespaces::served(Family::ParlayX),
            Interface::AmountCharging,
            "refundAmount",
            &fixture.header_of("35100124", ""),
            &parts("F1", &format!("<code>{code}</code>")),
        );
        assert_eq!(fixture.send("AmountCharging", other_sp).await.fault_line(), "SVC0002 charge.code");
    }
    assert_eq!(fixture.balance(), Money::yuan(45));
    actors.stop().await;
}

#[tokio::test(start_paused = true)]
async fn full_refund_is_a_reversal_only_within_the_window() {
    let fixture = Fixture::open().await;
    let actors = fixture.node.actors().await;
    let (early, late) = (fixture.charged("R1", 5).await, fixture.charged("R2", 4).await);
    assert_eq!(fixture.refunds("F1", "<amount>5</amount><code>R1</code>").await.status, 200);
    fixture.node.change_policy(|policy| policy.reversal_window_ms = policy.payment_timeout_ms).await;
    fixture.node.advance_time(31_000).await;
    // The window has ended between the two tries.
    assert_eq!(fixture.refunds("F1", "<amount>5</amount><code>R1</code>").await.status, 200);
    assert_eq!(fixture.refunds("F2", "<amount>4</amount><code>R2</code>").await.status, 200);
    assert_eq!([early, late].map(|id| fixture.node.order(id).status), [OrderStatus::Reversed, OrderStatus::Refunded]);
    assert_eq!(fixture.balance(), Money::yuan(50));
    actors.stop().await;
}
