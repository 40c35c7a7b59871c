//! `POST /peer/v1/forwarded`: a caller's request that another province forwards over mutual TLS.

use axum::Router;
use axum::extract::{Request, State};
use axum::http::HeaderValue;
use axum::routing::post;
use mpss_http::{ErrorCode, Problem};
use mpss_routing::wire::{FORWARDED_HEADER, FORWARDED_PATH, FORWARDED_REQUEST_HEADER};
use mpss_runtime::NodeName;
use tower::ServiceExt;

use super::HandlerResult;

/// Returns a router that unwraps each forwarded request and passes it to `api`.
pub fn router(api: Router) -> Router {
    Router::new().route(FORWARDED_PATH, post(unwrap)).with_state(api)
}

async fn unwrap(State(api): State<Router>, outer: Request) -> HandlerResult {
    let (mut outer, body) = outer.into_parts();
    let line = outer.headers.get(FORWARDED_REQUEST_HEADER).and_then(|line| line.to_str().ok()?.split_once(' '));
    let inner = line.and_then(|(method, target)| Request::builder().method(method).uri(target).body(body).ok());
    let mut inner =
        inner.ok_or_else(|| Problem::field(ErrorCode::InvalidValue, FORWARDED_REQUEST_HEADER, "method and target"))?;
    if let Some(node) = outer.extensions.remove::<NodeName>() {
        let province_code = HeaderValue::try_from(format!("{:02}", node.province)).expect("digits are ASCII");
        if outer.headers.insert(FORWARDED_HEADER, province_code.clone()) != Some(province_code) {
            return Err(Problem::new(ErrorCode::NotYourProvince).with_field(FORWARDED_HEADER));
        }
        inner.extensions_mut().insert(node);
    }
    *inner.headers_mut() = outer.headers;
    let Ok(response) = api.oneshot(inner).await;
    Ok(response)
}
