//! Delivery status of texts to a subscriber. The audit has no words of them, and so no codes.

use askama::Template;
use axum::http::StatusCode;

use crate::page::Page;
use crate::view::{Text, Texts};
use crate::visit::{Shown, Visit};

#[derive(Template)]
#[template(path = "portal/subscriber/texts.html")]
struct Sent {
    p: Page,
    texts: Vec<Text>,
    /// Whether the SMS centre tells what becomes of texts; else none is listed.
    has_receipts: bool,
}

pub(super) async fn show(visit: Visit) -> Shown {
    let number = visit.must_be_subscriber()?.to_string();
    let found = visit.api().get::<Texts>(&["texts"], &[("msisdn", &number), ("limit", "50")]).await;
    let mut texts = visit.told(found)?.texts;
    texts.reverse();
    let has_receipts = visit.portal.context.settings.has_text_receipts();
    Ok(visit.shows(
        StatusCode::OK,
        &Sent { p: visit.page(visit.t("短信记录", "SMS history"), "/texts"), texts, has_receipts },
    ))
}
