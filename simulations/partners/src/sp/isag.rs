//! SP endpoint for the ISAG: the same webhooks and behaviour, in SOAP.

use axum::extract::{Path, State};
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use mpss_gateways::isag::{NOTIFY, WEBHOOK_NAMESPACE};
use mpss_gateways::soap::{Element, Envelope, fault_of, in_envelope};

use super::{Plan, SpSimulator, Webhook, WebhookKind, respond};

impl SpSimulator {
    /// Executes a SOAP delivery notification at `sp` and returns the SOAP response at once, ignoring its latency.
    pub fn execute_soap(&self, sp: &str, message: &[u8]) -> String {
        parse_webhooks(message).map_or_else(invalid, |webhooks| encode_response(&self.receive(sp, &webhooks)))
    }
}

/// Handles a SOAP message with webhooks.
pub(super) async fn receive(
    State(simulator): State<SpSimulator>,
    Path(name): Path<String>,
    message: Bytes,
) -> Response {
    let Some(webhooks) = parse_webhooks(&message) else {
        return xml(StatusCode::INTERNAL_SERVER_ERROR, invalid());
    };
    let plan = simulator.receive(&name, &webhooks);
    let (count, written) = (webhooks.len(), if plan.garbage { garbage() } else { encode_response(&plan) });
    respond(&plan, count, || xml(StatusCode::OK, written)).await
}

fn xml(status: StatusCode, text: String) -> Response {
    (status, [(header::CONTENT_TYPE, "text/xml; charset=utf-8")], text).into_response()
}

fn invalid() -> String {
    fault_of("soapenv:Client", "invalid delivery notification", |_| {})
}

fn garbage() -> String {
    "<soapenv:Envelope>\u{0}garbage".into()
}

/// Parses the webhooks of a message. Returns `None` if any is invalid.
fn parse_webhooks(message: &[u8]) -> Option<Vec<Webhook>> {
    let body = Envelope::read(message).ok()?.body;
    if body.name != NOTIFY || body.namespace != WEBHOOK_NAMESPACE {
        return None;
    }
    let text = |webhook: &Element, name| webhook.child(name).and_then(Element::trimmed_text).map(str::to_owned);
    let read = |webhook: &Element| {
        let kind = match text(webhook, "kind")?.as_str() {
            "deliver" => WebhookKind::Deliver,
            "cancel" => WebhookKind::Cancel,
            _ => return None,
        };
        Some(Webhook {
            webhook_id: text(webhook, "notificationIdentifier")?,
            kind,
            order_id: text(webhook, "orderIdentifier")?,
            sp_id: String::new(),
            amount: text(webhook, "amount").unwrap_or_default(),
            product_id: text(webhook, "productIdentifier").unwrap_or_default(),
            bill_number: text(webhook, "billNumber"),
        })
    };
    body.children_named("notification").map(read).collect()
}

fn encode_response(plan: &Plan) -> String {
    in_envelope(None, |body| {
        body.element(&format!("n:{NOTIFY}Response"), &[("xmlns:n", WEBHOOK_NAMESPACE)], |inside| {
            for response in &plan.results {
                inside.element("n:deliveryResult", &[], |one| {
                    one.leaf("n:orderIdentifier", &response.order_id);
                    one.leaf("n:result", response.result);
                });
            }
        });
    })
}
