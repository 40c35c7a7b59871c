//! The route tables of the two sites, and their routers.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::extract::Request;
use axum::http::header::AUTHORIZATION;
use axum::http::{Method, Uri};
use axum::response::Response;
use mpss_api::InProcessClient;
use mpss_api::access::with_browser_headers;
use mpss_core::context::Context;
use mpss_http::admission::Admission;
use mpss_http::guard::{Guard, GuardConfig};
use mpss_http::in_flight::InFlight;
use mpss_http::route_metrics::RouteMetrics;
use mpss_http::trace::RequestSampler;
use mpss_pages::assets::{CONSOLE_SCRIPT, CONSOLE_STYLE, ICONS, MANIFEST, STYLE, WALLET_STYLE};
use mpss_pages::headers::with_headers;
use mpss_pages::knowledge_base::KnowledgeBase;
use mpss_pages::page::Page;
use mpss_pages::portal::{Portal, PortalParts, SignInForm, Site};
use mpss_pages::session::SessionKeys;
use mpss_pages::site_map::SiteMap;
use mpss_pages::{help, request, upload};
use tower::ServiceExt;

use crate::{operator, subscriber};

/// Returns all pages of a site.
pub fn pages(map: &SiteMap, site: Site) -> Vec<Page> {
    let (mut pages, assets) = match site {
        Site::Subscribers => (subscriber::pages(), vec![&STYLE, &WALLET_STYLE, &MANIFEST, &ICONS[0], &ICONS[1]]),
        Site::Staff => {
            let pages = map.capabilities.iter().flat_map(|capability| (capability.pages)());
            (pages.collect(), vec![&STYLE, &CONSOLE_STYLE, &CONSOLE_SCRIPT])
        }
    };
    pages.extend(assets.into_iter().map(Page::asset).chain(help::pages()));
    pages
}

/// Returns the first path segment of every staff page.
pub fn staff_sections(map: &SiteMap) -> BTreeSet<&'static str> {
    pages(map, Site::Staff).into_iter().map(|page| first_segment(page.path)).collect()
}

fn first_segment(path: &str) -> &str {
    path.split('/').nth(1).unwrap_or_default()
}

/// Builds the router for `portal.listen` and its in-flight counter. Returns `None` if no session key is configured.
pub fn router(
    map: &'static SiteMap,
    context: Context,
    api: InProcessClient,
    help: KnowledgeBase,
) -> Option<(Router, InFlight)> {
    router_of(Site::Subscribers, map, context, api, help)
}

/// Adds the staff pages to the API router of a listener, if a session key is configured.
pub fn with_staff_pages(
    listener: Router,
    map: &'static SiteMap,
    context: Context,
    api: InProcessClient,
    help: KnowledgeBase,
) -> Router {
    let Some((pages, _)) = router_of(Site::Staff, map, context, api, help) else { return listener };
    let sections = Arc::new(staff_sections(map));
    Router::new().fallback(async move |request: Request| {
        let is_page = match first_segment(request.uri().path()) {
            "" => {
                matches!(*request.method(), Method::GET | Method::HEAD)
                    && !request.headers().contains_key(AUTHORIZATION)
            }
            first => sections.contains(first),
        };
        if is_page { pages } else { listener }.oneshot(request).await
    })
}

fn router_of(
    site: Site,
    map: &'static SiteMap,
    context: Context,
    api: InProcessClient,
    help: KnowledgeBase,
) -> Option<(Router, InFlight)> {
    let (settings, listener) = (&context.settings.portal, &context.settings.http);
    let session_keys = SessionKeys::of(&context.settings)?;
    let body_timeout = Duration::from_millis(listener.header_timeout_ms);
    let in_flight = InFlight::new(settings.requests_in_flight_max);
    let all = pages(map, site);
    let upload_routes: Vec<_> = all.iter().filter(|page| page.accepts_file).map(|page| page.path).collect();
    let metrics = all.iter().flat_map(|page| page.methods.iter().map(|method| (page.path, method.clone())));
    let guard = Guard(Arc::new(GuardConfig {
        clock: Arc::clone(&context.env.clock),
        in_flight: in_flight.clone(),
        admission: matches!(site, Site::Subscribers).then(|| Admission::of(&context)),
        timeout: Duration::from_millis(listener.request_timeout_ms),
        body_timeout,
        metrics: RouteMetrics::new(metrics),
        sampler: RequestSampler::of(&context),
        timeout_header: None,
        upload_timeouts: upload_routes.iter().map(|route| (*route, upload::TIMEOUT)).collect(),
    }));
    let sign_in: SignInForm = match site {
        Site::Subscribers => subscriber::sign_in::form,
        Site::Staff => operator::sign_in::form,
    };
    let parts = PortalParts::new(context, api, session_keys, (site, sign_in), help, map.contents(), upload_routes);
    let routed = all.into_iter().fold(Router::new(), |router, page| router.route(page.path, page.router));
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
