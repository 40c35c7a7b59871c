//! The route tables of the two sites, and their routers.

use std::collections::BTreeSet;
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use axum::Router;
use axum::extract::Request;
use axum::http::header::AUTHORIZATION;
use axum::http::{Method, Uri};
use axum::response::Response;
use axum::routing::get;
use mpss_api::{InProcessClient, with_browser_headers};
use mpss_core::context::Context;
use mpss_http::body::BodyLimits;
use mpss_http::guard::{Guard, GuardConfig};
use mpss_http::in_flight::InFlight;
use mpss_http::rate_limit::RateLimiter;
use mpss_http::route_metrics::RouteMetrics;
use mpss_http::trace::RequestSampler;
use mpss_pages::assets::{Asset, CONSOLE_SCRIPT, CONSOLE_STYLE, ICONS, MANIFEST, STYLE};
use mpss_pages::headers::with_headers;
use mpss_pages::portal::{Portal, PortalParts, Site};
use mpss_pages::routes::{GET, Pages};
use mpss_pages::session::SessionKeys;
use mpss_pages::{help, request, upload};
use mpss_support::help::KnowledgeBase;
use tower::ServiceExt;

use crate::{console, corporate, finance, merchant, operations, operator, reviewer, service, subscriber};

pub(crate) fn pages(site: Site) -> Pages {
    let groups = match site {
        Site::Subscribers => vec![subscriber::pages(), files(&[&STYLE, &MANIFEST, &ICONS[0], &ICONS[1]])],
        Site::Staff => vec![
            operator::pages(),
            console::pages(),
            service::pages(),
            operations::pages(),
            reviewer::pages(),
            merchant::pages(),
            finance::pages(),
            corporate::pages(),
            mpss_portal_compliance::pages(),
            files(&[&STYLE, &CONSOLE_STYLE, &CONSOLE_SCRIPT]),
        ],
    };
    groups.into_iter().flatten().chain(help::pages()).collect()
}

fn files(assets: &[&'static Asset]) -> Pages {
    assets.iter().map(|&asset| (asset.path, get(move || std::future::ready(asset.response())), GET)).collect()
}

/// The first path segment of every staff page.
pub(crate) static STAFF_SECTIONS: LazyLock<BTreeSet<&str>> =
    LazyLock::new(|| pages(Site::Staff).into_iter().map(|(path, ..)| first_segment(path)).collect());

fn first_segment(path: &str) -> &str {
    path.split('/').nth(1).unwrap_or_default()
}

/// Builds the router for `portal.listen` and its in-flight counter. Returns `None` if no session key is configured.
pub fn router(context: Context, api: InProcessClient, help: KnowledgeBase) -> Option<(Router, InFlight)> {
    router_of(Site::Subscribers, context, api, help)
}

/// Adds the staff pages to the API router of a listener, if a session key is configured.
pub fn with_staff_pages(listener: Router, context: Context, api: InProcessClient, help: KnowledgeBase) -> Router {
    let Some((pages, _)) = router_of(Site::Staff, context, api, help) else { return listener };
    Router::new().fallback(async move |request: Request| {
        let is_page = match first_segment(request.uri().path()) {
            "" => {
                matches!(*request.method(), Method::GET | Method::HEAD)
                    && !request.headers().contains_key(AUTHORIZATION)
            }
            first => STAFF_SECTIONS.contains(first),
        };
        if is_page { pages } else { listener }.oneshot(request).await
    })
}

fn router_of(site: Site, context: Context, api: InProcessClient, help: KnowledgeBase) -> Option<(Router, InFlight)> {
    let (settings, listener) = (&context.settings.portal, &context.settings.http);
    let session_keys = SessionKeys::of(&context.settings)?;
    let body_timeout = Duration::from_millis(listener.header_timeout_ms);
    let in_flight = InFlight::new(settings.requests_in_flight_max);
    let all = pages(site);
    let metrics = all.iter().flat_map(|(path, _, methods)| methods.iter().map(|method| (*path, method.clone())));
    let guard = Guard(Arc::new(GuardConfig {
        clock: Arc::clone(&context.env.clock),
        in_flight: in_flight.clone(),
        admission: None,
        timeout: Duration::from_millis(listener.request_timeout_ms),
        body_timeout,
        metrics: RouteMetrics::new(metrics),
        sampler: RequestSampler::of(&context),
        timeout_header: None,
        timeout_of_path: |path| path.ends_with(upload::PATH_END).then_some(upload::TIMEOUT),
    }));
    let parts = PortalParts {
        api,
        session_keys,
        body: BodyLimits { bytes_max: settings.form_bytes_max, timeout: body_timeout },
        addresses: RateLimiter::new(settings.address_requests_per_second, &*context.env.random),
        site,
        help,
        operation: operations::summary,
        context,
    };
    let routed = all.into_iter().fold(Router::new(), |router, (path, page, _)| router.route(path, page));
    let router = routed
        .fallback(not_found)
        .method_not_allowed_fallback(redirect_to_form)
        .layer(guard)
        .layer(axum::middleware::map_response_with_state(site, with_headers))
        .layer(axum::middleware::map_response(with_browser_headers))
        .with_state(Portal(Arc::new(parts)));
    Some((router, in_flight))
}

async fn not_found(request: request::PageRequest) -> Response {
    request.not_found()
}

/// Redirects a GET of a form's POST target (a reload or bookmark) to the parent page.
async fn redirect_to_form(method: Method, uri: Uri, request: request::PageRequest) -> Response {
    match uri.path().rsplit_once('/') {
        Some((above, _)) if method == Method::GET => request.redirect(if above.is_empty() { "/" } else { above }),
        _ => request.not_found(),
    }
}
