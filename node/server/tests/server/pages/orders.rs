//! The order pages of staff, merchants and subscribers, and refunds of an incident.

use mpss_domain::base::ids::IssuedId;
use mpss_domain::{AccountKind, AccountSelector, OrderId, PasswordCheck, PaymentId};
use mpss_test_province::{HomeFaults, sichuan};

use super::staff::site;
use super::*;

const INCIDENTS: &str = "/service/incidents";

/// Publishes a product of `sp` for one yuan.
async fn publish(site: &Site, sp: SpId) -> ProductId {
    let product = site.upload(sp, "tea <b>", "zhu").await;
    site.node.propose(Command::ReviewProduct(command::ReviewProduct { product, rejected: None, version: None })).await;
    site.node.propose(Command::PublishProduct(command::PublishProduct { product })).await;
    product
}

/// Buys `product`, records the merchant's answer, and returns the order.
async fn buy(buyer: &mut Browser<'_>, product: ProductId, is_accepted: bool) -> OrderId {
    let order = buyer.buy(product).await.rsplit('/').next().unwrap().parse().unwrap();
    let responses = vec![(order, is_accepted)];
    buyer.site.node.propose(Command::RecordDeliveries(command::RecordDeliveries { responses })).await;
    order
}

#[tokio::test(start_paused = true)]
async fn refused_order_is_explained_to_staff_its_merchant_and_its_buyer() {
    let (site, sp) = site().await;
    let (product, mut buyer) = (publish(&site, sp).await, site.signed_in(1).await);
    let (refused, delivered) = (buy(&mut buyer, product, false).await, buy(&mut buyer, product, true).await);
    let (cause, number) = ("refused to deliver", local(1).to_string());

    let (mut agent, path) = (site.staff_user("mei").await, format!("/operator/orders/{refused}"));
    let parts = [cause, "Your next step", "href=\"/help/", "class=\"sequence", "class=\"hop ", "The order is reversed"];
    let page = agent.assert_contains(&path, &parts).await;
    assert!(page.find(cause) < page.find("Payment ID"), "the sentence comes first: {page}");
    // The content security policy forbids inline styles.
    for hidden in [number.as_str(), "/operations/refund_order", "tea <b>", " style="] {
        assert!(!page.contains(hidden), "{hidden}: {page}");
    }
    let parts = ["1.00 yuan goes back to the wallet", "/operations/refund_order?", "/operations/reverse_order?"];
    let page = agent.assert_contains(&format!("/operator/orders/{delivered}"), &parts).await;
    let (table, diagram) = page.split_once("class=\"sequence").unwrap();
    assert!(table.contains("not settled yet") && !diagram.contains("not settled yet"), "it has no time: {page}");
    agent.assert_contains(&format!("{path}?lang=zh"), &["商户拒绝发货", "客服处理", "北京时间"]).await;
    let unmasked = site.staff_user("chen").await.submit(&path, &path, &[("unmask_reason", "call back")]).await;
    assert!(unmasked.text.contains(&number), "{}", unmasked.text);

    let own = buyer.assert_contains(&format!("/orders/{refused}"), &[cause, "/support/new?order="]).await;
    assert!(own.contains(">Order reversed<"), "only the sentence says where the money is: {own}");
    let sold = site.staff_user("zhu").await.assert_contains(&format!("/sp/orders/{refused}"), &["id=\"why\""]).await;
    assert!(!sold.contains(&number), "{sold}");
    for page in [own, sold] {
        assert!(!page.contains("Your next step") && !page.contains("class=\"sequence"), "{page}");
    }
}

#[tokio::test(start_paused = true)]
async fn order_page_shows_the_remaining_records_when_either_province_is_down() {
    let (site, _) = site().await;
    site.node.open(local(1), Money::yuan(50)).await;
    let now = site.node.context.replica.read(State::now);
    let served_there = OrderId::issue(now, sichuan(), 1);
    let pay = command::PayRequest {
        payment: PaymentId::issue(now, sichuan(), 2),
        order: served_there,
        serving: sichuan(),
        msisdn: local(1),
        epoch: 1,
        scope: Scope::Roaming,
        location: sichuan(),
        account: AccountSelector::Kind(AccountKind::StoredValue),
        amount: Money::yuan(7),
        title: "a thing".into(),
        password_check: PasswordCheck { verifier_version: 1, matches: true, by_owner: false },
        kind: command::PaymentKind::Plain,
    };
    assert!(matches!(site.node.propose(Command::Pay(Box::new(pay))).await.outcome, Outcome::Paid(_)));
    let served_here = site.node.paying_order(site.node.product(Scope::Roaming).await).await;
    site.node.peers.behave(HomeFaults::Unreachable);
    let mut agent = site.staff_user("mei").await;
    let (gap, diagram) = ("No response from Sichuan, so", "class=\"banner fault\"");

    let parts = [gap, diagram, "id=\"why\"", "¥7.00", &local(1).masked(), "need the serving province"];
    let page = agent.assert_contains(&format!("/operator/orders/{served_there}"), &parts).await;
    assert!(!page.contains("/operations/reverse_order"), "{page}");
    let calls = site.node.peers.records().calls;
    let mut about_order = calls.iter().filter(|call| call.contains(&served_there.to_string()));
    assert!(about_order.all(|call| call.ends_with("/why")), "the page waits only once: {calls:?}");

    let unpaid = agent.get(&format!("/operator/orders/{}", OrderId::issue(now, sichuan(), 7))).await;
    unpaid.assert_error(503, "unavailable");
    assert!(unpaid.text.contains("The records of Sichuan are not available"), "{}", unpaid.text);

    let parts = [gap, diagram, "id=\"why\"", "a thing", "/operations/reverse_order?"];
    agent.assert_contains(&format!("/operator/orders/{served_here}"), &parts).await;
}

#[tokio::test(start_paused = true)]
async fn incident_of_500_pasted_orders_is_refunded_after_one_approval() {
    let (site, sp) = site().await;
    let (product, mut buyer) = (publish(&site, sp).await, site.signed_in(1).await);
    let (reversed, delivered) = (buy(&mut buyer, product, false).await, buy(&mut buyer, product, true).await);
    let mut agent = site.staff_user("mei").await;

    let typed = format!("{delivered}, oops");
    let wrong = agent.submit(INCIDENTS, INCIDENTS, &[("order_ids", &typed), ("reason", "outage")]).await;
    wrong.assert_error(400, "invalid_id");
    assert!(wrong.text.contains("“OOPS” is not an order number") && wrong.text.contains(&typed), "{}", wrong.text);

    let unknown = (0..498).map(|serial| OrderId::issue(delivered.issued_at(), sichuan(), serial));
    let ids: Vec<_> = [delivered, reversed].into_iter().chain(unknown).map(|id| id.to_string()).collect();
    let made = agent.submit(INCIDENTS, INCIDENTS, &[("order_ids", &ids.join("\r\n")), ("reason", "outage")]).await;
    assert_eq!(made.status, StatusCode::SEE_OTHER, "{}", made.text);
    let parts = ["nothing is refunded yet", "Refundable", "The order is reversed", "1–50 of 500"];
    agent.assert_contains(&made.location, &parts).await;

    let mut checker = site.staff_user("chen").await;
    checker.assert_contains("/operator/approvals", &["Refund the orders of an incident", &made.location]).await;
    assert_eq!(checker.approve(&site.pending_requests()[0]).await.status, StatusCode::SEE_OTHER);
    assert_eq!(site.node.order(delivered).refunded, Money::yuan(1));
    agent.assert_contains(&made.location, &["Approved.", "Refunded", "chen"]).await;
    agent.assert_contains(INCIDENTS, &[&made.location]).await;
    site.staff_user("cai").await.get(INCIDENTS).await.assert_error(404, "not_found");
}
