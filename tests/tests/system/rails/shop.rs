//! Products and orders of the platform's own SPs, delivered by the SP simulator.

use std::collections::BTreeMap;

use mpss_client::expect_fen;
use mpss_tests::harness::{Harness, Job, Kind, NewProduct, is_final, purchase};
use mpss_tests::rail_table::{Flow, Operation, PRICE, REFUND, Sp};
use serde_json::{Value, json};

use super::cell::Cell;
use super::scenario::{DeliveryView, OrderView, PurchaseResult, calls_of, unexpected};

/// Products, by their SP's behaviour.
pub(crate) struct Shop {
    products: BTreeMap<(Flow, Sp), String>,
}

fn sp_name(sp: Sp, province: &str) -> String {
    format!("{}-{province}", sp.name())
}

impl Shop {
    /// Admits the SPs and publishes their products.
    pub(crate) async fn open(harness: Harness<'_>) -> Self {
        let mut products = BTreeMap::new();
        for sp in Sp::ALL {
            for province in ["44", "00"] {
                let name = sp_name(sp, province);
                harness.cluster.set_sp_behaviour(&name, json!({ "mode": sp.mode() })).await;
                let id = harness.admit_sp(province, &name).await;
                let scopes = Flow::ALL.into_iter().filter_map(|flow| Some((flow, flow.scope()?)));
                for (flow, scope) in scopes.filter(|(flow, _)| flow.serving() == province) {
                    let title = format!("{scope} of the {}", sp.name());
                    let delivery_deadline_ms = sp.delivery_deadline_ms().into();
                    let new_product = NewProduct { delivery_deadline_ms, ..NewProduct::new(&id, &title, scope, PRICE) };
                    products.insert((flow, sp), harness.publish(province, &new_product).await);
                }
            }
        }
        Self { products }
    }

    /// Makes the waiting SPs accept.
    pub(crate) async fn waiting_sps_accept(&self, harness: Harness<'_>) {
        accept(harness, &[Sp::Waiting]).await;
    }

    /// Makes all SPs accept, so that pending webhooks complete.
    pub(crate) async fn all_sps_accept(&self, harness: Harness<'_>) {
        accept(harness, &Sp::ALL).await;
    }
}

async fn accept(harness: Harness<'_>, sps: &[Sp]) {
    for (sp, province) in sps.iter().flat_map(|sp| [(*sp, "44"), (*sp, "00")]) {
        harness.cluster.set_sp_behaviour(&sp_name(sp, province), json!({ "mode": "accepts" })).await;
    }
}

/// Places the cell's order.
pub(crate) async fn buy(harness: Harness<'_>, shop: &Shop, cell: &Cell) -> Result<PurchaseResult, String> {
    let sp = cell.outcome.sp();
    let location = (cell.flow == Flow::Roaming).then_some("44");
    let product = &shop.products[&(cell.flow, sp)];
    let request = purchase(&cell.key("buy"), &cell.payer.msisdn, product, location)
        .with_field("account_kind", cell.account.kind());
    let sp_accepts = matches!(sp, Sp::Accepts | Sp::Waiting);
    let response = harness.run(cell.flow.serving(), Job { request, kind: Kind::Purchase { sp_accepts } }).await?;
    if let Some(order) = response.body["order_id"].as_str() {
        return Ok(PurchaseResult::Order(order.to_owned()));
    }
    if response.status == 422 {
        Ok(PurchaseResult::Refused(format!("refused: {}", response.code())))
    } else {
        Err(unexpected(&response))
    }
}

/// Reverses or partly refunds an order.
pub(crate) async fn reverse_or_refund(harness: Harness<'_>, cell: &Cell, order: &str) -> Result<(), String> {
    let serving = cell.flow.serving();
    let response = match cell.outcome.operation() {
        Operation::Refund => harness.refund(serving, &cell.key("refund"), order, REFUND).await?,
        _ => harness.reverse(serving, &cell.key("reverse"), order).await?,
    };
    if response.is_success() { Ok(()) } else { Err(unexpected(&response)) }
}

/// Reads an order, waiting up to `wait_s` seconds for it to become final.
pub(crate) async fn read(harness: Harness<'_>, cell: &Cell, order: &str, wait_s: u32) -> Result<OrderView, String> {
    let body = harness.order(cell.flow.serving(), order, wait_s).await?.body;
    let pending = body["refund_pending"].as_str().is_some_and(|pending| expect_fen(pending) > 0);
    let rests = is_final(body["status"].as_str().unwrap_or_default()) && !pending;
    Ok(OrderView { status: status_of(&body), is_final: rests, calls: calls_of(&body) })
}

/// Reads the SP's record of an order.
pub(crate) async fn delivery(harness: Harness<'_>, cell: &Cell, order: &str) -> DeliveryView {
    let sp = sp_name(cell.outcome.sp(), cell.flow.serving());
    let saw = harness.cluster.sp_record(&sp, order).await;
    let count = |name: &str| saw[name].as_u64().unwrap_or(0);
    DeliveryView { notified: count("deliver_webhooks") > 0, deliveries: count("delivered") }
}

/// Returns the status, with the reason if declined.
fn status_of(order: &Value) -> String {
    let status = order["status"].as_str().unwrap_or_default();
    let events = order["timeline"].as_array().into_iter().flatten();
    let mut declined = events.filter(|entry| entry["event"] == "declined").filter_map(|entry| entry["detail"].as_str());
    match declined.next_back().and_then(|detail| detail.split(':').next()) {
        Some(code) => format!("{status}: {code}"),
        None => status.to_owned(),
    }
}
