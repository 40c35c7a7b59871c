//! File downloads.

use axum::body::Body;
use axum::http::HeaderValue;
use axum::http::header::{ACCEPT, CONTENT_DISPOSITION, CONTENT_TYPE, X_CONTENT_TYPE_OPTIONS};
use axum::response::Response;
use futures::StreamExt as _;
use mpss_core::accounting::csv_writer::Download;

use crate::api_request::{ApiRequest, HandlerResult};

/// The media type of a CSV download.
pub const CSV: &str = "text/csv; charset=utf-8";

/// Turns `response` into an attachment called `name`, which must not come from the caller.
pub fn as_file(mut response: Response, media_type: &'static str, name: &str, body: Body) -> Response {
    let saved_as =
        HeaderValue::try_from(format!("attachment; filename=\"{name}\"")).expect("generated file names are ASCII");
    let headers = response.headers_mut();
    headers.insert(CONTENT_TYPE, HeaderValue::from_static(media_type));
    headers.insert(CONTENT_DISPOSITION, saved_as);
    headers.insert(X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
    *response.body_mut() = body;
    response
}

/// Streams a CSV file, like [`stream`].
pub async fn csv(name: &str, parts: Download) -> HandlerResult {
    stream(&format!("{name}.csv"), CSV, parts).await
}

/// Streams a file. A failure before the first part is a problem response; a later one aborts the connection.
pub async fn stream(name: &str, media_type: &'static str, mut parts: Download) -> HandlerResult {
    let first = parts.next().await.transpose()?;
    let body = Body::from_stream(futures::stream::iter(first.map(Ok)).chain(parts));
    Ok(as_file(Response::default(), media_type, name, body))
}

/// Returns `true` if `Accept` names only this media type.
pub fn accepts_only(call: &ApiRequest, media_type: &str) -> bool {
    let accept = call.headers().get(ACCEPT).and_then(|value| value.to_str().ok()).unwrap_or_default();
    accept.split(',').all(|range| range.split(';').next().unwrap_or_default().trim().eq_ignore_ascii_case(media_type))
}
