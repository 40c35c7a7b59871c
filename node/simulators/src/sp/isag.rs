//! SP endpoint for the ISAG: the same webhooks and behaviour, in SOAP.

use axum::extract::{Path, State};
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use mpss_gateways::isag::{NOTICES, NOTIFY};
use mpss_gateways::soap::{Element, Envelope, fault_of, in_envelope};

use super::{Notice, NoticeKind, Plan, SpSimulator, answered};

/// Handles a SOAP message with webhooks.
pub(super) async fn take(State(simulator): State<SpSimulator>, Path(name): Path<String>, message: Bytes) -> Response {
    let Some(notices) = notices_in(&message) else {
        let fault = fault_of("soapenv:Client", "invalid delivery notification", |_| {});
        return xml(StatusCode::INTERNAL_SERVER_ERROR, fault);
    };
    let plan = simulator.take(&name, &notices);
    let (count, written) = (notices.len(), if plan.garbage { garbage() } else { answer(&plan) });
    answered(&plan, count, || xml(StatusCode::OK, written)).await
}

fn xml(status: StatusCode, text: String) -> Response {
    (status, [(header::CONTENT_TYPE, "text/xml; charset=utf-8")], text).into_response()
}

fn garbage() -> String {
    "<soapenv:Envelope>\u{0}garbage".into()
}

/// Parses the webhooks of a message. Returns `None` if any is invalid.
fn notices_in(message: &[u8]) -> Option<Vec<Notice>> {
    let body = Envelope::read(message).ok()?.body;
    if body.name != NOTIFY || body.namespace != NOTICES {
        return None;
    }
    let word = |notice: &Element, name| notice.child(name).and_then(Element::word).map(str::to_owned);
    let read = |notice: &Element| {
        let kind = match word(notice, "kind")?.as_str() {
            "deliver" => NoticeKind::Deliver,
            "cancel" => NoticeKind::Cancel,
            _ => return None,
        };
        Some(Notice {
            notice_id: word(notice, "noticeIdentifier")?,
            kind,
            order_id: word(notice, "orderIdentifier")?,
            sp_id: String::new(),
            amount: word(notice, "amount").unwrap_or_default(),
            product_id: word(notice, "productIdentifier").unwrap_or_default(),
            bill_number: word(notice, "billNumber"),
        })
    };
    body.named("notice").map(read).collect()
}

fn answer(plan: &Plan) -> String {
    in_envelope(None, |body| {
        body.element(&format!("n:{NOTIFY}Response"), &[("xmlns:n", NOTICES)], |inside| {
            for answer in &plan.answers {
                inside.element("n:answer", &[], |one| {
                    one.leaf("n:orderIdentifier", &answer.order_id);
                    one.leaf("n:result", answer.result);
                });
            }
        });
    })
}
