//! Security and caching headers of the portals' responses.

use axum::extract::State;
use axum::http::header::{
    CACHE_CONTROL, CONTENT_SECURITY_POLICY, CONTENT_TYPE, HeaderName, REFERRER_POLICY, X_CONTENT_TYPE_OPTIONS,
    X_FRAME_OPTIONS,
};
use axum::http::{HeaderValue, StatusCode};
use axum::response::{Html, IntoResponse, Response};
use mpss_http::problem::PROBLEM_JSON;

use super::layout::BilingualError;
use super::portal::Site;

/// Allows only same-origin styles, images, manifests and form targets, and forbids framing.
const POLICY: HeaderValue = HeaderValue::from_static(
    "default-src 'none'; style-src 'self'; img-src 'self'; manifest-src 'self'; form-action 'self'; \
     frame-ancestors 'none'; base-uri 'none'",
);

/// Also allows the console's own script, and its requests.
const STAFF_POLICY: HeaderValue = HeaderValue::from_static(
    "default-src 'none'; style-src 'self'; img-src 'self'; script-src 'self'; connect-src 'self'; form-action 'self'; \
     frame-ancestors 'none'; base-uri 'none'",
);

/// The `Referrer-Policy`. It leaks nothing to other sites. With `no-referrer`, browsers would send `Origin: null` with
/// same-origin forms.
const REFERRER: HeaderValue = HeaderValue::from_static("same-origin");

static ALWAYS: [(HeaderName, HeaderValue); 3] = [
    (X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff")),
    (REFERRER_POLICY, REFERRER),
    (X_FRAME_OPTIONS, HeaderValue::from_static("DENY")),
];

/// Adds the headers, and converts a problem document from the request guard into an HTML page.
pub async fn with_headers(State(site): State<Site>, response: Response) -> Response {
    let mut response = if response.headers().get(CONTENT_TYPE) == Some(&PROBLEM_JSON) {
        bilingual_error(response.status())
    } else {
        response
    };
    let headers = response.headers_mut();
    for (name, value) in &ALWAYS {
        headers.insert(name, value.clone());
    }
    headers.insert(CONTENT_SECURITY_POLICY, if site == Site::Staff { STAFF_POLICY } else { POLICY });
    // Pages hold personal data. Static files set their own `Cache-Control`.
    headers.entry(CACHE_CONTROL).or_insert(HeaderValue::from_static("no-store"));
    response
}

/// Renders a bilingual error page, for errors that occur before the language is known.
fn bilingual_error(status: StatusCode) -> Response {
    let (zh, en) = match status {
        StatusCode::GATEWAY_TIMEOUT => (
            "结果未知，请稍后查询，请勿重复提交。",
            "The result is not available yet. Please check the status before you try again.",
        ),
        StatusCode::SERVICE_UNAVAILABLE | StatusCode::TOO_MANY_REQUESTS => {
            ("系统繁忙，请稍后再试。", "The system is busy. Please try again in a moment.")
        }
        _ => ("系统错误，请稍后再试。", "System error. Please try again later."),
    };
    let page = askama::Template::render(&BilingualError { zh, en }).unwrap_or_default();
    (status, Html(page)).into_response()
}
