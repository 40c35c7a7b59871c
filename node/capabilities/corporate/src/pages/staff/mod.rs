//! The pages of corporate pay that only the operator's own staff see, and its sections on other pages.

use axum::body::Body;
use mpss_api::ApiProblem;
use mpss_client::Request;
use mpss_http::ErrorCode;
use mpss_http::validation::text;
use mpss_pages::builder::{Cell, Field};
use mpss_pages::form::Fields;
use mpss_pages::lang::Lang;
use mpss_pages::page::Page;
use mpss_pages::request::PageRequest;
use mpss_pages::routes::{BILL_FILES, COLLECTIONS, CORPORATE, PENDING_APPROVALS};
use serde_json::Value;

mod admission;
pub mod approval;
mod bill_files;
mod bill_results;
mod collections;
pub mod coverage;
pub mod customers;
mod profile;

/// The field with the maker's reason, for the checker and the audit log.
const PURPOSE: &str = "purpose";
/// Maximum size of the response to a change, in bytes.
const RESPONSE_BYTES_MAX: usize = 64 << 10;

pub(super) fn pages() -> Vec<Page> {
    vec![
        Page::at(CORPORATE).get(customers::list),
        Page::at(admission::PATH).get(admission::show).post(admission::submit),
        Page::at("/corporate/{id}/profile").get(profile::show),
        Page::at(BILL_FILES).get(bill_files::list),
        Page::at(bill_files::UPLOAD).upload(bill_files::upload),
        Page::at("/corporate/bill-files/{id}").get(bill_files::show),
        Page::at("/corporate/bill-files/{id}/results").get(bill_results::show),
        Page::at(COLLECTIONS).get(collections::list),
    ]
}

/// Returns a customer's name as a link to its page.
fn customer_cell(id: &str, name: &str) -> Cell {
    Cell::text(name).link(format!("{CORPORATE}/{id}"))
}

/// Returns those of the fields `names` that have a value.
fn present<'a>(fields: &'a Fields, names: &[&'static str]) -> Vec<(&'static str, &'a str)> {
    names.iter().filter_map(|name| Some((*name, fields.non_empty(name)?))).collect()
}

fn purpose_field(lang: Lang, form: &Fields) -> Field {
    Field::text(PURPOSE, lang.t("事由（供复核人参考）", "Reason, for the checker")).value(form.get(PURPOSE))
}

/// Sends a change that needs a checker, and returns the URL of its approval request. If the change has been made
/// before, the URL is that of the record below `list` whose id is the field `id` of the response.
async fn request_approval(
    request: &PageRequest,
    call: Request,
    file: Option<Body>,
    (list, id): (&str, &str),
) -> Result<String, ApiProblem> {
    let key = request.idempotency_key(&format!("{} {}", request.staff_name().unwrap_or_default(), call.path))?;
    let purpose = request.form.non_empty(PURPOSE).map(|purpose| text::text(PURPOSE, purpose, text::REASON_CHARS_MAX));
    let api = request.api_with_reason(purpose.transpose()?.unwrap_or_default());
    let response = api.stream(call.with_key(key), file).await?;
    let body = axum::body::to_bytes(response.into_body(), RESPONSE_BYTES_MAX).await.ok();
    let body: Value = body.and_then(|body| serde_json::from_slice(&body).ok()).ok_or(ErrorCode::OutcomeUnknown)?;
    Ok(match (body["approval_id"].as_str(), &body[id]) {
        (Some(approval), _) => format!("{PENDING_APPROVALS}?id={approval}"),
        (None, Value::String(text)) => format!("{list}/{text}"),
        (None, number) => format!("{list}/{number}"),
    })
}
