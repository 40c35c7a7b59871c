//! Tests of the module `subscriber_view` of `mpss-support`.

use mpss_domain::base::ids::IssuedId;
use mpss_domain::orders::pay_request::PayRequest;
use mpss_domain::{
    AccountSelector, Command, CommandEnvelope, Money, OrderId, PasswordCheck, PaymentId, Scope, command,
};
use mpss_test_province::{local, sichuan, visitor};
use serde_json::{Value, json};

use crate::api::{Reply, TestApi, TestRequest, purchase};

fn path(resource: &str) -> String {
    format!("/v1/subscribers/{}/{resource}", local(1))
}

/// Reads a resource of the first subscriber as an agent.
async fn read(api: &TestApi, resource: &str) -> Value {
    api.execute(TestRequest::get(path(resource)).token("dev-service")).await.is(200).json()
}

/// Has the first subscriber pay for an order of Sichuan, and returns the order.
async fn pay_in_sichuan(api: &TestApi, serial: u16, yuan: i64) -> String {
    let now = api.node.context.replica.read(mpss_domain::State::now);
    let order = OrderId::issue(now, sichuan(), serial);
    let request = PayRequest {
        payment: PaymentId::issue(now, sichuan(), serial + 1),
        order,
        serving: sichuan(),
        msisdn: local(1),
        epoch: 1,
        scope: Scope::Roaming,
        location: sichuan(),
        account: AccountSelector::Default,
        amount: Money::yuan(yuan),
        title: "panda".to_owned(),
        password_check: PasswordCheck { verifier_version: 1, matches: true, by_owner: false },
        kind: command::PaymentKind::Plain,
    };
    api.node.propose(Command::Pay(Box::new(request))).await;
    order.to_string()
}

/// Returns the only purchase whose `field` has this value.
#[track_caller]
fn only<'a>(list: &'a Value, field: &str, value: &str) -> &'a Value {
    let found: Vec<_> = list["purchases"].as_array().unwrap().iter().filter(|row| row[field] == value).collect();
    assert_eq!(found.len(), 1, "{field} = {value}: {list}");
    found[0]
}

#[tokio::test(start_paused = true)]
async fn overview_names_the_rule_that_would_refuse_and_the_party_that_froze() {
    let api = TestApi::open().await;
    let account = api.account(1, 10).await;
    let body = read(&api, "overview").await;
    assert_eq!(body["msisdn"], local(1).masked());
    assert_eq!((&body["accounts"][0]["payable"], &body["accounts"][0]["refusal"]), (&json!("10.00"), &Value::Null));
    assert_eq!((&body["sms"][0]["topic"], &body["sms"][0]["status"]), (&json!("top_up"), &json!("waiting")));

    api.node
        .change_policy(|policy| policy.limits[1].iter_mut().for_each(|tier| tier.per_payment = Money::yuan(4)))
        .await;
    let wallet = read(&api, "overview?amount=4.01").await["accounts"][0].clone();
    assert_eq!((&wallet["payable"], &wallet["per_payment_limit"]), (&json!("4.00"), &json!("4.00")));
    assert_eq!(wallet["refusal"]["cause"], "per_payment_limit_exceeded");
    assert_eq!(api.get(&path("overview?amount=0")).await.json()["field"], "amount");

    let freeze = command::FreezeByBackOffice { account: account.parse().unwrap(), until: None };
    api.node.propose(CommandEnvelope::named("bank:abc".parse().unwrap(), Command::FreezeByBackOffice(freeze))).await;
    let wallet = read(&api, "overview").await["accounts"][0].clone();
    assert_eq!((&wallet["frozen_by"], &wallet["frozen_by_name"]), (&json!("bank"), &json!("abc")));
    assert_eq!((&wallet["payable"], &wallet["refusal"]["cause"]), (&json!("0.00"), &json!("account_frozen")));
    assert!(wallet["refusal"]["staff_action"].is_object(), "{wallet}");

    // The subscriber sees no internals, and another subscriber nothing.
    let own = api.get(&path("overview")).await.is(200).json()["accounts"][0].clone();
    assert!(own["frozen_by_name"].is_null() && own["refusal"]["staff_action"].is_null(), "{own}");
    for resource in ["overview", "purchases", "rejections"] {
        api.execute(TestRequest::get(path(resource)).subscriber(local(2))).await.problem(404, "subscriber_not_found");
    }
}

#[tokio::test(start_paused = true)]
async fn purchases_include_refused_and_roaming_ones_and_name_a_silent_province() {
    let api = TestApi::open().await;
    api.account(1, 10).await;
    let product = api.product(Scope::Local).await;
    let bought = api.post("/v1/orders", "buy", purchase(1, &product)).await.is(201).json();
    let mut too_many = purchase(1, &product);
    too_many["quantity"] = json!(20);
    api.post("/v1/orders", "refused", too_many).await.problem(422, "insufficient_funds");
    let (paid, declined) = (pay_in_sichuan(&api, 1, 2).await, pay_in_sichuan(&api, 3, 50).await);

    let rejections = read(&api, "rejections").await["rejections"].clone();
    assert_eq!((&rejections[0]["limit"], &rejections[1]["limit"]), (&json!("7.00"), &json!("9.00")));

    api.peers.replies(Reply::Never);
    let list = read(&api, "purchases?everywhere=true").await;
    assert!(list["missing_provinces"].as_array().unwrap().contains(&json!("51")), "{list}");
    assert_eq!(only(&list, "order_id", bought["order_id"].as_str().unwrap())["status"], "delivering");
    assert_eq!(only(&list, "amount", "20.00")["explanation"]["cause"], "insufficient_funds");
    assert_eq!(only(&list, "order_id", &paid)["status"], "paid");
    assert_eq!(only(&list, "order_id", &declined)["status"], "declined");

    // Sichuan describes its own orders. What it says about ours is ignored.
    let row = |id: &Value, status: &str| {
        let at = only(&list, "order_id", id.as_str().unwrap())["at"].clone();
        json!({"at": at, "order_id": id, "serving_province": "51", "status": status, "at_upp": false, "title": "panda"})
    };
    let rows =
        [row(&json!(paid), "delivered"), row(&json!(declined), "declined"), row(&bought["order_id"], "refunded")];
    let theirs = json!({"purchases": rows, "missing_provinces": [], "incomplete": false});
    api.peers.replies(Reply::Responds(200, Vec::new(), theirs.to_string()));
    let merged = read(&api, "purchases?everywhere=true").await;
    assert_eq!((merged["purchases"].as_array().unwrap().len(), &merged["missing_provinces"]), (4, &json!([])));
    assert_eq!(only(&merged, "status", "delivered")["order_id"], paid);
    assert_eq!(only(&merged, "status", "delivering")["order_id"], bought["order_id"]);
    let declined = only(&merged, "order_id", &declined);
    assert_eq!(
        (&declined["title"], &declined["explanation"]["cause"]),
        (&json!("panda"), &json!("insufficient_funds"))
    );
    let (.., call) = api.peers.calls().pop().unwrap();
    assert!(call.path.contains(&paid), "{}", call.path);
    let of_beijing = "O20260101120000000-11-00001";
    read(&api, &format!("purchases?everywhere=true&order_ids={of_beijing}")).await;
    let calls = api.peers.calls();
    assert!(!calls.iter().any(|(.., call)| call.path.contains(&paid) && call.path.contains(of_beijing)));

    // As a serving province, it describes an order only together with its buyer's number.
    let order = api.node.paying_order(api.node.product(Scope::Roaming).await).await;
    for (buyer, count) in [(visitor(1), 1), (visitor(2), 0)] {
        let target = format!("/v1/subscribers/{buyer}/purchases?order_ids={order}");
        let found = api.execute(TestRequest::get(target).token("dev-service")).await.is(200).json();
        assert_eq!(found["purchases"].as_array().unwrap().len(), count, "{found}");
    }

    // The number's next owner sees none of them.
    api.node.advance_time(1_000).await;
    let event = command::RecordLineEvent { msisdn: local(1), sequence: 1, event: command::LineEvent::NewOwner };
    api.node.propose(Command::RecordLineEvent(event)).await;
    api.node.advance_time(1_000).await;
    api.account(1, 0).await;
    assert_eq!(read(&api, "purchases?everywhere=true").await["purchases"], json!([]));
    assert_eq!(read(&api, "rejections").await["rejections"], json!([]));
    assert_eq!(read(&api, "overview").await["sms"].as_array().unwrap().len(), 1);
}
