//! UPP orders (source §6.3.4 and 6.5.4): requested at the national platform, paid in the home province, and
//! delivered and confirmed by the UPP.

use mpss_tests::external::NodeResponse;
use mpss_tests::fixture::TIMEOUT;
use mpss_tests::harness::{Harness, PASSWORD, RecordedUppOrder};
use mpss_tests::rail_table::{Operation, Outcome, PRICE, REFUND, Sp};
use serde_json::{Value, json};

use super::cell::Cell;
use super::scenario::{DeliveryView, OrderView, PurchaseResult};

/// Time after which the UPP gives up on an unresponsive SP, in ms.
const SILENT_SP_MS: u64 = 2_000;

/// Makes the UPP send a request about the cell's order. Each `key` gives a distinct request id.
async fn upp_send(
    harness: Harness<'_>,
    cell: &Cell,
    operation: &str,
    key: &str,
    more: Value,
) -> Result<NodeResponse, String> {
    let mut job = json!({ "key": cell.key(&format!("upp-{key}")), "body": { "msisdn": cell.payer.msisdn } });
    for (name, value) in more.as_object().into_iter().flatten() {
        match name.as_str() {
            "delivery" | "times" => job[name] = value.clone(),
            _ => job["body"][name] = value.clone(),
        }
    }
    let number = number_of(cell);
    harness.cluster.external().upp_request(harness.client, (&number, operation), job, TIMEOUT).await
}

/// Returns the UPP's number for the cell's order.
fn number_of(cell: &Cell) -> String {
    cell.key("UPP")
}

fn done(response: &NodeResponse) -> Result<(), String> {
    if response.status == 200 { Ok(()) } else { Err(format!("{} {}", response.status, response.body)) }
}

/// Requests the payment.
pub(crate) async fn pay(harness: Harness<'_>, cell: &Cell) -> Result<PurchaseResult, String> {
    let number = number_of(cell);
    let delivery = match (cell.outcome.operation(), cell.outcome.sp()) {
        // The order is cancelled while pending, or the test confirms it later.
        (Operation::Cancel, _) | (_, Sp::Waiting) => json!({ "fulfilment": "silent" }),
        (_, Sp::Accepts) => json!({ "fulfilment": "confirmed" }),
        (_, Sp::Refuses) => json!({ "fulfilment": "refused" }),
        (_, Sp::Silent) => json!({ "fulfilment": "refused", "after_ms": SILENT_SP_MS }),
    };
    let payment = json!({
        "account_kind": cell.account.kind(), "amount_fen": PRICE, "title": "a flight", "payment_password": PASSWORD,
        "delivery": delivery,
    });
    let listens = match cell.outcome {
        Outcome::WebhookLost => Some("lost"),
        Outcome::WebhookResponseLost => Some("response_lost"),
        _ => None,
    };
    if let Some(fault) = listens {
        harness.cluster.external().set_upp_webhook_faults(harness.client, &number, json!({ "next": [fault] })).await;
    }
    if cell.outcome == Outcome::CancelledFirst {
        reverse_or_refund(harness, cell, &number).await?;
        let late = upp_send(harness, cell, "payment", "pay", payment).await?;
        let refused = late.status == 422 && late.body["code"] == "already_reversed";
        return if refused { Ok(PurchaseResult::Order(number)) } else { Err(format!("{} {}", late.status, late.body)) };
    }
    let paid = upp_send(harness, cell, "payment", "pay", payment.clone());
    let paid = if cell.outcome == Outcome::SentTwice {
        let (first, second) = tokio::join!(paid, upp_send(harness, cell, "payment", "pay-again", payment.clone()));
        let mut twice = payment;
        twice["times"] = 2.into();
        let third = upp_send(harness, cell, "payment", "pay", twice).await?;
        let [first, second] = [first?, second?];
        let id = |response: &NodeResponse| response.body["payment_id"].clone();
        if first != third || id(&first) != id(&second) {
            return Err(format!("one order, different responses: {first:?}, {second:?}, {third:?}"));
        }
        first
    } else {
        paid.await?
    };
    match paid.status {
        201 | 202 => Ok(PurchaseResult::Order(number)),
        422 => Ok(PurchaseResult::Refused(format!("refused: {}", paid.body["code"].as_str().unwrap_or_default()))),
        status => Err(format!("{status} {}", paid.body)),
    }
}

/// Makes the UPP reverse or partly refund the order.
pub(crate) async fn reverse_or_refund(harness: Harness<'_>, cell: &Cell, number: &str) -> Result<(), String> {
    let response = match cell.outcome.operation() {
        Operation::Refund => {
            let refund = json!({ "refund_number": format!("F.{number}"), "amount_fen": REFUND });
            upp_send(harness, cell, "refund", "refund", refund).await?
        }
        _ => {
            let reversal = json!({ "reversal_number": format!("R.{number}"), "reason": "buyer request" });
            upp_send(harness, cell, "reversal", "reverse", reversal).await?
        }
    };
    done(&response)
}

/// Makes the UPP confirm delivery.
pub(crate) async fn confirm(harness: Harness<'_>, cell: &Cell) -> Result<(), String> {
    done(&upp_send(harness, cell, "confirmation", "confirm", json!({})).await?)
}

async fn shown(harness: Harness<'_>, cell: &Cell) -> Result<Value, String> {
    let response = upp_send(harness, cell, "query", "query", json!({})).await?;
    done(&response).map(|()| response.body)
}

/// Reads the order and maps its status to that of other orders: `delivered` means paid and confirmed.
pub(crate) async fn read(harness: Harness<'_>, cell: &Cell) -> Result<OrderView, String> {
    let body = shown(harness, cell).await?;
    let payment = body["status"].as_str().unwrap_or_default();
    let confirmed = body["confirmed_at"].is_string();
    let status = match payment {
        "captured" if confirmed => "delivered".to_owned(),
        "captured" | "reserved" => "paid".to_owned(),
        // A released hold.
        "released" => "reversed".to_owned(),
        "declined" => format!("declined: {}", body["declined_because"].as_str().unwrap_or_default()),
        other => other.to_owned(),
    };
    let undecided = status == "reversing" && cell.case().suspense == 0;
    let is_final = !undecided && !matches!(status.as_str(), "pending" | "paid");
    Ok(OrderView { status, is_final, calls: vec![(format!("payment {payment}"), is_final)] })
}

/// Returns whether the UPP has confirmed delivery to the payer's home province.
pub(crate) async fn delivery(harness: Harness<'_>, cell: &Cell) -> Result<DeliveryView, String> {
    let deliveries = shown(harness, cell).await?["confirmed_at"].is_string().into();
    Ok(DeliveryView { notified: true, deliveries })
}

/// Checks that the UPP got a webhook with the final result if, and only if, the payment was pending and it did not
/// cancel it.
pub(crate) async fn check_webhook(harness: Harness<'_>, cell: &Cell, status: &str) -> Result<(), String> {
    let known = harness.cluster.external().upp_order(harness.client, &number_of(cell)).await;
    let mut responses = known["responses"].as_array().into_iter().flatten();
    let was_pending = responses.any(|response| response[0] == "payment" && response[1]["status"] == 202);
    let cancelled = matches!(cell.outcome.operation(), Operation::Cancel | Operation::CancelFirst);
    let expected = match status {
        _ if !was_pending || cancelled => Value::Null,
        _ if status.starts_with("declined") => "declined".into(),
        // The outcome stayed unknown until the timeout; the UPP did not request this reversal.
        "reversed" if cell.outcome.operation() == Operation::Purchase && cell.outcome.sp() == Sp::Accepts => {
            "reversed".into()
        }
        _ => "paid".into(),
    };
    let is = &known["webhook"]["status"];
    if *is == expected { Ok(()) } else { Err(format!("{status}: the UPP was notified of {is} instead of {expected}")) }
}

/// Records the order's cost to its payer.
pub(crate) async fn record(harness: Harness<'_>, cell: &Cell, cost: i64) {
    let body = shown(harness, cell).await.unwrap_or_else(|reason| panic!("{reason}"));
    // A reversal that arrived first leaves no order.
    if let Some(order) = body["order_id"].as_str() {
        let paid = RecordedUppOrder { msisdn: cell.payer.msisdn.clone(), cost };
        harness.record.rows().upp.insert(order.to_owned(), paid);
    }
}
