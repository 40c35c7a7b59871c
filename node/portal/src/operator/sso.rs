//! Single sign-on with OpenID Connect. The nonce and PKCE verifier derive from the browser's cookie, so any node can
//! complete an attempt but no other browser can.

use std::sync::Arc;

use axum::http::HeaderMap;
use axum::http::header::HOST;
use axum::response::Response;
use mpss_api::ApiProblem;
use mpss_config::Partner;
use mpss_gateways::oidc::{Attempt, OidcError, Provider};
use mpss_http::ErrorCode;
use mpss_pages::form::Fields;
use mpss_pages::request::{NEXT, PageRequest, PageResult, cookies_of, next_query};
use mpss_pages::session::random_id;

use super::sign_in::{render, start_session};

pub(super) const CALLBACK: &str = "/operator/sso/callback";
/// Time for which the browser keeps the requested page while the user is at the provider, in seconds.
const NEXT_PAGE_S: u64 = 600;

fn attempt(request: &PageRequest, headers: &HeaderMap, state: String) -> Attempt {
    let derived = |part: &str| {
        request.portal.session_keys.idempotency_key(&request.browser_id(), &format!("oidc {part} {state}"))
    };
    let host = headers.get(HOST).and_then(|host| host.to_str().ok()).unwrap_or_default();
    Attempt {
        redirect_uri: format!("https://{host}{CALLBACK}"),
        nonce: derived("nonce"),
        verifier: derived("a") + &derived("b"),
        state,
    }
}

fn unavailable(error: OidcError) -> ApiProblem {
    tracing::warn!(%error, "OIDC provider unavailable");
    ErrorCode::Unavailable.into()
}

async fn provider(request: &PageRequest) -> Result<Provider<'_>, ApiProblem> {
    let settings = &request.portal.settings().operator.oidc;
    if settings.issuer.is_empty() {
        return Err(ErrorCode::UnknownRoute.into());
    }
    request.portal.api.admit_sign_in(None, &request.address)?;
    Provider::discover(settings, &request.portal.partner_tls().of(Partner::Oidc)).await.map_err(unavailable)
}

pub(super) async fn begin(mut request: PageRequest) -> Response {
    let headers = Arc::clone(&request.headers);
    // The path may have a phone number, so it does not travel through the provider.
    if let Some(query) = request.next_page().map(next_query) {
        request.set_cookie(NEXT, &query, NEXT_PAGE_S);
    }
    let attempt = attempt(&request, &headers, random_id(&*request.portal.env().random));
    match provider(&request).await.and_then(|provider| provider.page(&attempt).map_err(unavailable)) {
        Ok(url) => request.redirect(&url),
        Err(problem) => render(&request, Some(&problem)),
    }
}

pub(super) async fn callback(mut request: PageRequest) -> PageResult {
    let headers = Arc::clone(&request.headers);
    if let Some((_, query)) = cookies_of(&headers).find(|(name, _)| *name == NEXT) {
        request.form = Fields::read(query);
        request.set_cookie(NEXT, "", 0);
    }
    let attempt = attempt(&request, &headers, request.query.get("state").to_owned());
    let account = request.or_error_page(provider(&request).await)?.account(&attempt, request.query.get("code")).await;
    let account = account.inspect_err(|error| tracing::warn!(%error, "OIDC sign-in rejected")).ok();
    let result = request.portal.api.staff().sign_in_by_company(account.as_deref(), &request.address).await;
    let result = result.map_err(ApiProblem::from).map_err(|problem| match problem.status {
        422 => ApiProblem {
            detail: "This company account is not authorized. Please contact a security officer.".to_owned(),
            detail_zh: "该企业账号无法登录，请联系安全管理员。".to_owned(),
            ..problem
        },
        _ => problem,
    });
    Ok(start_session(request, result))
}
