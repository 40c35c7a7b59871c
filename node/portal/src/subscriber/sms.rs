//! Delivery status of SMS messages to a subscriber. Message content, which may contain codes, is not stored.

use askama::Template;
use axum::http::StatusCode;
use mpss_client::{SmsDelivery, endpoints};
use mpss_pages::layout::Layout;
use mpss_pages::request::{PageRequest, PageResult};

#[derive(Template)]
#[template(path = "portal/subscriber/sms.html")]
struct SmsPage {
    p: Layout,
    messages: Vec<SmsDelivery>,
    /// The link to older messages, if there may be any.
    earlier: Option<String>,
    /// True if the SMSC sends delivery receipts. Without them the list is empty.
    has_receipts: bool,
}

pub(super) async fn show(request: PageRequest) -> PageResult {
    let number = request.require_subscriber()?.to_string();
    let mut query = vec![("limit", "50")];
    query.extend(request.query.non_empty("cursor").map(|cursor| ("cursor", cursor)));
    let found = request.or_error_page(request.api().call(endpoints::sms_list(&number).query(&query)).await)?;
    let earlier = found.next_cursor.map(|cursor| request.link("/sms", &[("cursor", &cursor)]));
    let mut messages = found.sms;
    messages.reverse();
    let has_receipts = request.portal.settings().has_sms_receipts();
    Ok(request.render(
        StatusCode::OK,
        &SmsPage {
            p: request.layout(request.t("短信记录", "SMS history"), "/sms"), messages, earlier, has_receipts
        },
    ))
}
