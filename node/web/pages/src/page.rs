//! The declaration of a page: its path, its handlers, and whether it accepts a file.

use std::sync::Arc;

use axum::http::Method;
use axum::response::{IntoResponse, Response};
use axum::routing::{MethodFilter, MethodRouter};
use mpss_runtime::BoxFuture;

use crate::assets::Asset;
use crate::portal::Portal;
use crate::request::PageRequest;

/// A handler without its type, so that axum's generic code is compiled once and not for each page.
type Handler = Arc<dyn Fn(PageRequest) -> BoxFuture<'static, Response> + Send + Sync>;

/// The route of a page, such as `Page::at("/finance/cash/{id}").get(show).post(apply)`.
#[must_use]
pub struct Page {
    /// The path, with `{name}` for each parameter.
    pub path: &'static str,
    /// The methods that have a handler.
    pub methods: Vec<Method>,
    /// Whether the page's form has a file.
    pub accepts_file: bool,
    /// The handlers.
    pub router: MethodRouter<Portal>,
    is_for_merchants: bool,
}

impl Page {
    /// Starts the route at `path`.
    pub fn at(path: &'static str) -> Self {
        Self { path, methods: Vec::new(), accepts_file: false, router: MethodRouter::new(), is_for_merchants: false }
    }

    /// Starts the merchants' copy of a route whose handlers also serve staff. See [`PageRequest::is_for_merchants`].
    pub fn for_merchants(path: &'static str) -> Self {
        Self { is_for_merchants: true, ..Self::at(path) }
    }

    /// Serves a static file, without a session.
    pub fn asset(asset: &'static Asset) -> Self {
        let router = axum::routing::get(move || std::future::ready(asset.response()));
        Self { methods: vec![Method::GET], router, ..Self::at(asset.path) }
    }

    /// Shows the page with `handler`.
    pub fn get<F: Future<Output: IntoResponse> + Send + 'static>(self, handler: fn(PageRequest) -> F) -> Self {
        self.on(Method::GET, erase(handler))
    }

    /// Receives a form with `handler`.
    pub fn post<F: Future<Output: IntoResponse> + Send + 'static>(self, handler: fn(PageRequest) -> F) -> Self {
        self.on(Method::POST, erase(handler))
    }

    /// Receives a multipart form with a file from a signed-in user, within [`crate::upload::TIMEOUT`].
    pub fn upload<F: Future<Output: IntoResponse> + Send + 'static>(self, handler: fn(PageRequest) -> F) -> Self {
        Self { accepts_file: true, ..self.post(handler) }
    }

    fn on(mut self, method: Method, handler: Handler) -> Self {
        let filter = MethodFilter::try_from(method.clone()).expect("a standard method");
        self.methods.push(method);
        let is_for_merchants = self.is_for_merchants;
        let respond = move |mut request: PageRequest| {
            request.is_for_merchants = is_for_merchants;
            serve(handler, request)
        };
        Self { router: self.router.on(filter, respond), ..self }
    }
}

/// Runs `handler`, and stores the audit records of its local reads before the page is sent.
async fn serve(handler: Handler, request: PageRequest) -> Response {
    let portal = request.portal.clone();
    let pending = Arc::clone(&request.pending_audit);
    let response = handler(request).await;
    let events = std::mem::take(&mut *pending.lock());
    for event in events {
        if let Err(error) = portal.api.staff().audit_before(event).await {
            return mpss_http::Problem::from(error).into_response();
        }
    }
    response
}

fn erase<F: Future<Output: IntoResponse> + Send + 'static>(handler: fn(PageRequest) -> F) -> Handler {
    Arc::new(move |request| Box::pin(async move { handler(request).await.into_response() }))
}
