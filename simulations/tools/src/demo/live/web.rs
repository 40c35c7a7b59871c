//! What the start page and the proxies have in common: the language, the style sheets and the defences.

use axum::Router;
use axum::extract::Request;
use axum::http::header::{ACCEPT_LANGUAGE, CONTENT_TYPE, COOKIE, HOST, ORIGIN, SET_COOKIE};
use axum::http::{HeaderMap, HeaderValue, StatusCode, Uri};
use axum::middleware::{Next, from_fn};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use mpss_client::encoded;
use mpss_pages::lang::Lang;
use mpss_portal::embed::CONSOLE_CSS;

use super::nation::Nation;
use super::roles::ROLES;

/// The cookie with the language. Cookies ignore ports, so all roles share it.
pub(super) const LANGUAGE_COOKIE: &str = "mpss-lang";
/// The content type of a style sheet.
pub(super) const CSS: &str = "text/css; charset=utf-8";
const DEMO_CSS: &str = include_str!("../../../templates/demo/style.css");

/// A link that signs in as a role.
pub(super) struct RoleLink {
    pub(super) key: &'static str,
    pub(super) url: String,
    pub(super) name: &'static str,
    pub(super) purpose: &'static str,
}

/// Returns the links to all roles, whose proxies are at `role_urls`.
pub(super) fn role_links(role_urls: &[String], lang: Lang) -> Vec<RoleLink> {
    let links = ROLES.into_iter().zip(role_urls).map(|(role, url)| RoleLink {
        key: role.key,
        url: format!("{url}/demo/enter"),
        name: lang.t(role.name[0], role.name[1]),
        purpose: lang.t(role.purpose[0], role.purpose[1]),
    });
    links.collect()
}

/// Returns the link that signs in as the role `key` and opens `path`.
pub(super) fn role_url(nation: &Nation, key: &str, path: &str) -> String {
    let url = ROLES.iter().zip(&nation.role_urls).find(|(role, _)| role.key == key).map_or("", |(_, url)| url);
    format!("{url}/demo/enter?next={}", encoded(path))
}

/// Adds the style sheets to `router`, and admits only the pages of this machine's browser.
pub(super) fn finish(router: Router) -> Router {
    let router = router
        .route("/demo/style.css", get(async || ([(CONTENT_TYPE, CSS)], DEMO_CSS)))
        .route(
            "/demo/console.css",
            get(async || ([(CONTENT_TYPE, CSS)], [mpss_api::html::STYLE, CONSOLE_CSS].concat())),
        )
        .layer(from_fn(guard));
    mpss_http::local_only::restrict(router)
}

/// Rejects a form of another site, and remembers a choice of language.
async fn guard(request: Request, next: Next) -> Response {
    if !is_same_origin(request.headers()) {
        return (StatusCode::FORBIDDEN, "the request comes from another site").into_response();
    }
    let chosen = chosen_language(request.uri());
    let mut response = next.run(request).await;
    let cookie = chosen.map(|lang| format!("{LANGUAGE_COOKIE}={}; Path=/; SameSite=Lax", lang.code()));
    if let Some(cookie) = cookie.and_then(|cookie| HeaderValue::from_str(&cookie).ok()) {
        response.headers_mut().append(SET_COOKIE, cookie);
    }
    response
}

fn is_same_origin(headers: &HeaderMap) -> bool {
    let host = headers.get(HOST).map(HeaderValue::as_bytes);
    headers.get(ORIGIN).is_none_or(|origin| host.is_some() && origin.as_bytes().strip_prefix(b"http://") == host)
}

fn chosen_language(uri: &Uri) -> Option<Lang> {
    uri.query()?.split('&').find_map(|parameter| Lang::parse(parameter.strip_prefix("lang=")?))
}

/// Returns the language of a request: from its query, its cookie, or the browser's preference.
pub(super) fn language(uri: &Uri, headers: &HeaderMap) -> Lang {
    let cookies = headers.get(COOKIE).and_then(|value| value.to_str().ok()).unwrap_or_default();
    let remembered =
        cookies.split("; ").find_map(|cookie| Lang::parse(cookie.strip_prefix(LANGUAGE_COOKIE)?.strip_prefix('=')?));
    let accepted = headers.get(ACCEPT_LANGUAGE).and_then(|value| Lang::accepted(value.to_str().ok()?));
    chosen_language(uri).or(remembered).or(accepted).unwrap_or(Lang::Chinese)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn request_from_another_origin_is_not_same_origin() {
        for (origin, expected) in [
            ("http://127.0.0.1:81", true),
            ("http://127.0.0.1:82", false),
            ("http://evil.test", false),
            ("null", false),
        ] {
            let mut headers = HeaderMap::new();
            headers.insert(HOST, HeaderValue::from_static("127.0.0.1:81"));
            headers.insert(ORIGIN, HeaderValue::from_static(origin));
            assert_eq!(is_same_origin(&headers), expected, "{origin}");
        }
    }
}
