//! A complaint that the home province escalates, and that the national platform answers by delegated requests.

use mpss_client::endpoints;
use mpss_client::support::work_orders::{self, EscalateRequest, OpenWorkOrderRequest};
use mpss_domain::{OrderId, ProvinceId};

use super::desk::{AGENT, Caller, Desk, SUPERVISORS, WORK_ORDER};
use crate::workload::fixtures::SimSubscriber;

/// Takes a complaint about `order` from its opening to its resolution. Returns `None` if a request does not succeed.
pub(super) async fn complain(desk: Desk, buyer: &SimSubscriber, order: OrderId) -> Option<()> {
    let (subscriber, agent) = (Caller::Subscriber(buyer), Caller::Staff(AGENT, buyer.home));
    let second_line = Caller::Staff(SUPERVISORS[0], ProvinceId::NATIONAL);
    let (order, text) = (order.to_string(), desk.new_text());
    let body = OpenWorkOrderRequest {
        kind: "complaint".into(),
        text: text.clone(),
        order_id: Some(order.as_str().into()),
        ..OpenWorkOrderRequest::default()
    };
    let id = desk.send(subscriber, &work_orders::open_work_order(&body)).await?.text("work_order_id");
    desk.note_text(&id, text);

    add_entry(&desk, agent, &id, "ask_customer").await?;
    add_entry(&desk, subscriber, &id, "reply").await?;
    // A rule has escalated it already if the SP is of another province.
    let read = work_orders::work_order(&id).header(WORK_ORDER, id.as_str());
    if desk.send(agent, &read).await?.body["handling"]["queue"] == "first_line" {
        escalate(&desk, agent, &id).await?;
    }
    desk.send(second_line, &read).await?;
    if desk.random.chance(500_000) {
        add_entry(&desk, second_line, &id, "return").await?;
        desk.cover("escalation returned");
        escalate(&desk, agent, &id).await?;
    }
    desk.send(second_line, &work_orders::pick_up(&id)).await?;
    // The order is in another province than at least one of the two.
    for reader in [agent, second_line] {
        desk.send(reader, &endpoints::order(&order).header(WORK_ORDER, id.as_str())).await?;
    }
    desk.cover("order read in another province");
    add_entry(&desk, second_line, &id, "answer").await?;
    add_entry(&desk, agent, &id, "solve").await?;
    desk.cover("work order answered by the platform");

    // The subscriber rates the resolution, objects to it, or leaves the closing to the timer.
    match desk.random.between(0, 2) {
        0 => desk.send(subscriber, &work_orders::close(&id, Some(5))).await.map(drop),
        1 => add_entry(&desk, subscriber, &id, "reply").await,
        _ => Some(()),
    }
}

async fn add_entry(desk: &Desk, caller: Caller<'_>, id: &str, action: &str) -> Option<()> {
    let text = desk.new_text();
    desk.send(caller, &work_orders::add_entry(id, action, &text)).await?;
    desk.note_text(id, text);
    Some(())
}

async fn escalate(desk: &Desk, agent: Caller<'_>, id: &str) -> Option<()> {
    let (reason, wanted) = ("provinces_disagree".to_owned(), desk.new_text());
    let body = EscalateRequest { reason: reason.into(), wanted, checked: "the order's timeline".to_owned() };
    desk.send(agent, &work_orders::escalate(id, &body)).await?;
    desk.note_text(id, body.wanted);
    Some(())
}
