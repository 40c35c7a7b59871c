//! Company sign-in. Nonce and verifier are derived from the browser's cookie, so any node can finish an attempt, and no
//! other browser can.

use axum::http::HeaderMap;
use axum::http::header::HOST;
use axum::response::Response;
use mpss_channels::http::ApiProblem;
use mpss_channels::intake::EdgeCode;
use mpss_gateways::oidc::{Attempt, OidcError, Provider};

use super::sign_in::{enter, page};
use crate::session::drawn_id;
use crate::visit::{Shown, Visit};

pub(super) const BACK: &str = "/operator/company/back";

fn attempt(visit: &Visit, headers: &HeaderMap, state: String) -> Attempt {
    let derived = |part: &str| visit.portal.seal.request_key(&visit.browser_mark(), &format!("oidc {part} {state}"));
    let host = headers.get(HOST).and_then(|host| host.to_str().ok()).unwrap_or_default();
    Attempt {
        redirect_uri: format!("https://{host}{BACK}"),
        nonce: derived("nonce"),
        verifier: derived("a") + &derived("b"),
        state,
    }
}

fn unavailable(error: OidcError) -> ApiProblem {
    tracing::warn!(%error, "the company's sign-in cannot be used");
    EdgeCode::Unavailable.into()
}

async fn provider(visit: &Visit) -> Result<Provider<'_>, ApiProblem> {
    let settings = &visit.portal.context.settings.operator.oidc;
    if settings.issuer.is_empty() {
        return Err(EdgeCode::UnknownRoute.into());
    }
    visit.portal.api.admit_sign_in(None, &visit.address)?;
    Provider::discover(settings).await.map_err(unavailable)
}

pub(super) async fn begin(headers: HeaderMap, visit: Visit) -> Response {
    let attempt = attempt(&visit, &headers, drawn_id(&*visit.portal.context.seams.random));
    match provider(&visit).await.and_then(|provider| provider.page(&attempt).map_err(unavailable)) {
        Ok(url) => visit.goes_to(&url),
        Err(why) => page(&visit, Some(&why)),
    }
}

pub(super) async fn back(headers: HeaderMap, visit: Visit) -> Shown {
    let attempt = attempt(&visit, &headers, visit.query.get("state").to_owned());
    let account = visit.told(provider(&visit).await)?.account(&attempt, visit.query.get("code")).await;
    let account = account.inspect_err(|error| tracing::warn!(%error, "a company sign-in is refused")).ok();
    let judged = visit.portal.api.staff().sign_in_by_company(account.as_deref(), &visit.address).await;
    let judged = judged.map_err(ApiProblem::from).map_err(|why| match why.status {
        422 => ApiProblem {
            detail: "This company account is not authorized. Please contact a security officer.".to_owned(),
            detail_zh: "该企业账号无法登录，请联系安全管理员。".to_owned(),
            ..why
        },
        _ => why,
    });
    Ok(enter(visit, judged))
}
