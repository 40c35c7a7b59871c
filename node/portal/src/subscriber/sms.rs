//! Delivery status of texts to a subscriber. The audit has no words of them, and so no codes.

use askama::Template;
use axum::http::StatusCode;

use crate::layout::Layout;
use crate::request::{PageRequest, PageResult};
use crate::view::{SmsList, SmsStatus};

#[derive(Template)]
#[template(path = "portal/subscriber/sms.html")]
struct SmsPage {
    p: Layout,
    texts: Vec<SmsStatus>,
    /// Whether the SMS centre tells what becomes of texts; else none is listed.
    has_receipts: bool,
}

pub(super) async fn show(request: PageRequest) -> PageResult {
    let number = request.require_subscriber()?.to_string();
    let found = request.api().get::<SmsList>(&["texts"], &[("msisdn", &number), ("limit", "50")]).await;
    let mut texts = request.or_error_page(found)?.texts;
    texts.reverse();
    let has_receipts = request.portal.context.settings.has_text_receipts();
    Ok(request.render(
        StatusCode::OK,
        &SmsPage { p: request.layout(request.t("短信记录", "SMS history"), "/texts"), texts, has_receipts },
    ))
}
