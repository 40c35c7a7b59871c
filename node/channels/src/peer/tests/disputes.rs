//! Reports of disputes and chargebacks, sent and received.

use mpss_core::disputes::{CHARGEBACKS_PATH, DISPUTES_PATH};
use mpss_domain::command::{OpenDispute, RecordDeliveries, RecordPayment};
use mpss_domain::support::disputes::DisputeReason;
use mpss_domain::{Command, Effect, EffectId, Scope};

use super::*;

#[tokio::test(start_paused = true)]
async fn only_the_serving_province_reports_a_dispute_and_only_the_home_province_a_chargeback() {
    let peer = TestPeer::open().await;
    let payment = peer.payment(300);
    assert_done(&peer.post(PAYMENTS, &payment).await);
    let report = json!({
        "dispute_id": peer.id('E'), "order_id": payment["order_id"], "payment_id": payment["payment_id"],
        "sp_id": peer.id('S'), "version": 1, "is_chargeback": false, "status": "awaiting_merchant",
        "amount_fen": 300, "awarded_fen": 0, "deadline_ms": 1_900_000_000_000_u64, "reason": "",
    });
    assert_eq!(peer.post_from(11, DISPUTES_PATH, &report).await.0, 403);
    for _ in 0..2 {
        assert_eq!(peer.post_from(51, DISPUTES_PATH, &report).await.1["kind"], "done");
    }
    let replica = &peer.node.context.replica;
    assert_eq!(replica.read(|state| state.work_orders_of(local(1)).count()), 1);

    let order = peer.node.paying_order(peer.node.product(Scope::Roaming).await).await;
    peer.node.propose(Command::RecordPayment(RecordPayment { order, result: Ok(()) })).await;
    peer.node.propose(Command::RecordDeliveries(RecordDeliveries { responses: vec![(order, true)] })).await;
    let chargeback = |difference: String| json!({ "difference_id": difference, "order_id": order.to_string(), "outstanding_fen": 40 });
    let of_another = chargeback(peer.id('D').replace("-51-", "-11-"));
    assert_eq!(peer.post_from(51, CHARGEBACKS_PATH, &of_another).await.0, 403);
    assert_eq!(peer.post_from(11, CHARGEBACKS_PATH, &of_another).await.1["number"], Refusal::OrderNotFound.number());
    assert_eq!(peer.post_from(51, CHARGEBACKS_PATH, &chargeback(peer.id('D'))).await.1["kind"], "done");

    // The leader reports both disputes of the order to the home province.
    let open =
        OpenDispute { order, amount: None, reason: DisputeReason::NotDelivered, text: "nothing came".to_owned() };
    peer.node.propose(Command::OpenDispute(Box::new(open))).await;
    let _actors = peer.node.actors().await;
    let is_report = |row: &mpss_domain::EffectRow| matches!(row.effect, Effect::ReportDispute { .. });
    peer.node.until("all is reported", |state| (!state.effects_from(EffectId(0)).any(is_report)).then_some(())).await;
    let mut claims: Vec<_> =
        peer.node.peers.records().messages.iter().map(|sent| sent["amount_fen"].as_i64()).collect();
    claims.sort_unstable();
    assert_eq!(claims, [Some(40), Some(100)]);
}
