//! The cases that await customer service in the live demo: a failed roaming purchase, work orders and a dispute.

use mpss_client::support::disputes::{OpenDisputeRequest, open_dispute};
use mpss_client::support::recovery::report_loss;
use mpss_client::support::work_orders::{self, EscalateRequest, LinkRequest, OpenWorkOrderRequest};
use mpss_client::{OpenAccountRequest, Request, endpoints};
use mpss_domain::LogTime;
use mpss_harness::launcher::Secret;
use mpss_partners::voice::{Dial, HttpTransport, place_call};
use mpss_routing::{national_plan, subscribers_of};
use mpss_runtime::Clock;
use mpss_runtime::real::TokioClock;
use serde_json::json;

use super::days::{self, Purchase};
use super::nation::Nation;
use super::subscribers::{CROWD, LOCAL, Subscriber};
use crate::command_line::Failure;
use crate::demo::cluster::{SP_PROVINCE, province};
use crate::demo::office::Office;
use crate::demo::subscribers::PASSWORD;

/// The number of the call centre. It makes the voice menu offer key 0.
pub(super) const CALL_CENTRE: &str = "10000";

/// Adds the cases to Guangdong. The built-in agent makes the requests, as a colleague of the user.
pub(super) async fn add_cases(nation: &Nation) -> Result<(), Failure> {
    let office = Office::new(&nation.cluster, &nation.caller, province(SP_PROVINCE));
    // Each is a subscriber of Guangdong.
    let [asking, visiting, disputing, calling] = [0, 1, 2, 3].map(|offset| &nation.subscribers[CROWD + offset]);
    Box::pin(ask_questions(nation, &office, asking)).await?;
    Box::pin(escalate_complaint(nation, &office, visiting)).await?;
    Box::pin(dispute_ticket(nation, &office, disputing)).await?;
    Box::pin(lose_phone(nation, &office)).await?;
    Box::pin(book_call_back(nation, &office, calling)).await?;
    Box::pin(fail_roaming_purchase(nation)).await
}

/// Buys one unit from the wallet, and returns the id of the order once it has `status`.
async fn buy(nation: &Nation, buyer: &Subscriber, title: &str, status: &str) -> Result<String, Failure> {
    let product = nation.shop.products.iter().find(|product| product.title == title).expect("a product of the shop");
    let order = Box::pin(days::buy(nation, Purchase { product, buyer, account: "virtual", quantity: 1 })).await;
    let order = order.ok_or_else(|| Failure::check(format!("{} could not buy {title}", buyer.name)))?;
    let (seller, path) = (Office::new(&nation.cluster, &nation.caller, product.serving), format!("/v1/orders/{order}"));
    seller.wait_for(&format!("the status {status}"), &path, |row| (row["status"] == status).then_some(())).await?;
    Ok(order)
}

/// Opens a work order with `body`, and returns its id.
async fn open(office: &Office, body: &OpenWorkOrderRequest) -> Result<String, Failure> {
    Ok(office.send(work_orders::open_work_order(body).cast()).await?.text("work_order_id").to_owned())
}

fn request_of(subscriber: &Subscriber, kind: &str, text: &str) -> OpenWorkOrderRequest {
    let msisdn = Some(subscriber.msisdn.clone());
    OpenWorkOrderRequest {
        kind: kind.into(),
        text: text.to_owned(),
        msisdn: msisdn.map(Into::into),
        ..OpenWorkOrderRequest::default()
    }
}

/// Leaves one work order solved, one waiting for the customer, and one of the featured merchant.
async fn ask_questions(nation: &Nation, office: &Office, subscriber: &Subscriber) -> Result<(), Failure> {
    for (kind, text, action, reply) in [
        ("question", "怎样提高单笔支付限额？", "solve", "请持身份证件到营业厅提升实名等级，限额随即提高"),
        ("fault", "地铁闸机无法识别付款码。", "ask_customer", "请告知所在车站和大致时间，以便我们核查"),
    ] {
        let id = open(office, &request_of(subscriber, kind, text)).await?;
        office.send(work_orders::add_entry(&id, action, reply).cast()).await?;
    }
    let of_merchant = OpenWorkOrderRequest {
        kind: "merchant".into(),
        text: "前两天的订单为什么全部被冲正？".to_owned(),
        sp_id: Some(nation.shop.featured.as_str().into()),
        topic: Some("orders".into()),
        ..OpenWorkOrderRequest::default()
    };
    open(office, &of_merchant).await.map(drop)
}

/// A complaint about a merchant of Sichuan goes to the second line.
async fn escalate_complaint(nation: &Nation, office: &Office, buyer: &Subscriber) -> Result<(), Failure> {
    let order_id = Some(buy(nation, buyer, "熊猫基地门票", "delivered").await?);
    let id = open(office, &request_of(buyer, "complaint", "景区当天临时闭园，商户不同意退票。")).await?;
    let escalation = EscalateRequest {
        reason: "sp_of_other_province".into(),
        wanted: "退回门票款 55.00 元。".to_owned(),
        checked: "订单已扣款，门票未使用；商户在四川，本省无法直接联系。".to_owned(),
    };
    office.send(work_orders::escalate(&id, &escalation).cast()).await?;
    // An earlier link would have escalated it without the agent's findings.
    office
        .send(work_orders::link(&id, &LinkRequest { order_id: order_id.map(Into::into), sp_id: None }).cast())
        .await
        .map(drop)
}

/// The featured merchant gets a dispute to answer.
async fn dispute_ticket(nation: &Nation, office: &Office, buyer: &Subscriber) -> Result<(), Failure> {
    let order = buy(nation, buyer, "电影票", "delivered").await?;
    let (reason, text) = ("not_as_described".to_owned(), "该场次已取消，影院没有退票。".to_owned());
    office
        .send(open_dispute(&order, &OpenDisputeRequest { reason: reason.into(), text, amount: None }).cast())
        .await
        .map(drop)
}

/// Reports the loss of a further subscriber's phone, so that no buyer of the demo is frozen.
async fn lose_phone(nation: &Nation, office: &Office) -> Result<(), Failure> {
    let plan = national_plan();
    let msisdn = subscribers_of(&plan, office.province).nth(nation.subscribers.len());
    let msisdn = msisdn.expect("a province has numbers").to_string();
    office.send(endpoints::open_account(&OpenAccountRequest::new(&msisdn, "virtual", PASSWORD)).cast()).await?;
    office.send(report_loss(&msisdn, "13900000001")).await.map(drop)
}

/// A subscriber asks the voice menu for an agent after the last one has left.
async fn book_call_back(nation: &Nation, office: &Office, subscriber: &Subscriber) -> Result<(), Failure> {
    // In a province without agents, the call would go to the call centre.
    for extension in [Some("8001"), None] {
        office.send(work_orders::set_availability(extension)).await?;
    }
    let key = nation.cluster.secret(Secret::Voice(subscriber.home)).to_vec();
    let transport = HttpTransport::over(nation.caller.clone(), &nation.cluster.urls(subscriber.home), key);
    let caller = subscriber.msisdn.parse().expect("a number of the plan");
    let dial = Dial { call: "call-back".to_owned(), caller, started_at: LogTime(TokioClock::new().real_ms()) };
    place_call(&transport, &dial, &["1", "0"]).await.map(drop).map_err(|error| Failure::check(error.to_string()))
}

/// A merchant of Beijing refuses an order of the subscriber whom the user can sign in as. She complains by SMS.
async fn fail_roaming_purchase(nation: &Nation) -> Result<(), Failure> {
    let buyer = &nation.subscribers[LOCAL];
    let set_mode = |mode: &str| Request::put("/simulator/sps/capital", json!({ "mode": mode }));
    nation.control("sp", set_mode("refuses")).await?;
    let order = buy(nation, buyer, "长城门票", "reversed").await;
    nation.control("sp", set_mode("accepts")).await?;
    order?;
    let sms = json!({ "text": "TS 在北京买长城门票，扣了款却没有收到票" });
    nation.control("sms", Request::post(format!("/simulator/sms/{}/inbound", buyer.msisdn), sms)).await.map(drop)
}
