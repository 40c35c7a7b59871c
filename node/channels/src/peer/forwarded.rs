//! `POST /peer/v1/forwarded`: a caller's request that another province forwards over mutual TLS.

use axum::Router;
use axum::extract::{Request, State};
use axum::http::HeaderValue;
use axum::response::Response;
use axum::routing::post;
use mpss_http::{ErrorCode, Problem};
use mpss_routing::wire::{FORWARDED_HEADER, FORWARDED_PATH, FORWARDED_REQUEST_HEADER};
use mpss_runtime::NodeName;
use tower::ServiceExt;

/// Returns a router that unwraps each forwarded request and passes it to `api`.
pub(super) fn router(api: Router) -> Router {
    Router::new().route(FORWARDED_PATH, post(unwrap)).with_state(api)
}

async fn unwrap(State(api): State<Router>, outer: Request) -> Result<Response, Problem> {
    let (outer, body) = outer.into_parts();
    let line = outer.headers.get(FORWARDED_REQUEST_HEADER).and_then(|line| line.to_str().ok()?.split_once(' '));
    let inner = line.and_then(|(method, target)| Request::builder().method(method).uri(target).body(body).ok());
    let mut inner =
        inner.ok_or_else(|| Problem::field(ErrorCode::InvalidValue, FORWARDED_REQUEST_HEADER, "method and target"))?;
    *inner.headers_mut() = outer.headers;
    pass(api, inner, outer.extensions.get().copied()).await
}

/// Passes a caller's request to `api`, as forwarded by the province of `node`. Without TLS there is no `node`.
pub(super) async fn pass(api: Router, mut request: Request, node: Option<NodeName>) -> Result<Response, Problem> {
    if let Some(node) = node {
        let province_code = HeaderValue::try_from(format!("{:02}", node.province)).expect("digits are ASCII");
        if request.headers_mut().insert(FORWARDED_HEADER, province_code.clone()) != Some(province_code) {
            return Err(Problem::new(ErrorCode::NotYourProvince).with_field(FORWARDED_HEADER));
        }
        request.extensions_mut().insert(node);
    }
    let Ok(response) = api.oneshot(request).await;
    Ok(response)
}
