//! Sign-in by name and password: reviewers, finance, auditors and users of SPs.

use askama::Template;
use axum::http::StatusCode;
use axum::response::Response;
use axum::routing::{get, post};
use mpss_domain::SpId;
use mpss_domain::staff::{Act, Role};
use mpss_secrets::long_password;
use zeroize::Zeroizing;

use super::layout::{FormError, Layout};
use super::request::{ErrorPage, PageRequest};
use super::session::Identity;
use super::subscriber::sign_in::sign_out;
use crate::routes::{BOTH, OVERVIEW, POST, Pages};

#[derive(Template)]
#[template(path = "portal/person.html")]
struct SignInPage {
    p: Layout,
    name: String,
}

pub(crate) fn pages() -> Pages {
    vec![("/people/sign-in", get(show).post(judge), BOTH), ("/people/sign-out", post(sign_out), POST)]
}

impl PageRequest {
    /// True when whoever has signed in has one of `roles`: by the state, or by the settings where callers are not proved.
    fn has_any(&self, roles: &[Role]) -> bool {
        match &self.rights {
            Some(rights) => rights.has_any(roles),
            None => self
                .staff_name()
                .and_then(|name| self.portal.person(name))
                .is_some_and(|person| roles.iter().any(|role| role.name() == person.role)),
        }
    }

    pub(super) fn is_reviewer(&self) -> bool {
        self.has_any(&[Role::Reviewer])
    }

    pub(super) fn is_finance_user(&self) -> bool {
        self.has_any(&[Role::Finance, Role::Auditor])
    }

    /// Returns true if the signed-in user may initiate operations that require the permission.
    pub(super) fn can(&self, act: Act) -> bool {
        self.has_any(act.rule().begins)
    }

    pub(super) fn own_sp(&self) -> Option<SpId> {
        match &self.rights {
            Some(rights) => rights.sp,
            None => self.portal.person(self.staff_name()?)?.sp_id(),
        }
    }

    /// Returns the name of the signed-in reviewer. Fails with a 401 page without a session, and a 404 page for other
    /// roles.
    pub(super) fn require_reviewer(&self) -> Result<String, ErrorPage> {
        let name = self.staff_name().ok_or_else(|| self.not_signed_in())?;
        if self.is_reviewer() { Ok(name.to_owned()) } else { Err(self.not_found().into()) }
    }

    /// Returns the name and merchant of the signed-in merchant user. Fails with a 401 page without a session, and a 404
    /// page for other roles.
    pub(super) fn require_merchant(&self) -> Result<(String, SpId), ErrorPage> {
        let name = self.staff_name().ok_or_else(|| self.not_signed_in())?;
        match self.own_sp() {
            Some(sp) => Ok((name.to_owned(), sp)),
            None => Err(self.not_found().into()),
        }
    }

    /// The start page after signing in by name.
    fn begins_at(&self, name: &str) -> &'static str {
        match self.portal.person(name).map(|person| person.role.as_str()) {
            Some("reviewer") => "/desk",
            Some("finance" | "auditor") => OVERVIEW,
            _ => "/sp",
        }
    }
}

async fn show(request: PageRequest) -> Response {
    match request.staff_name() {
        Some(name) => request.redirect(request.begins_at(name)),
        None => render(&request, StatusCode::OK, None),
    }
}

fn render(request: &PageRequest, status: StatusCode, problem: Option<(&str, &str, &str)>) -> Response {
    let mut p = request.layout(request.t("登录", "Sign in"), "/people/sign-in");
    p.error = problem.map(|(field, text, code)| FormError {
        field: field.to_owned(),
        text: text.to_owned(),
        code: code.to_owned(),
    });
    request.render(status, &SignInPage { p, name: request.form.get("name").to_owned() })
}

async fn judge(mut request: PageRequest) -> Response {
    let name = request.form.get("name").to_owned();
    let now = request.portal.context.seams.clock.monotonic();
    // The address first: who has guessed too often from one does not go on to lock other people's names.
    if !request.portal.from.begin(&request.address, now) || !request.portal.names.begin(&name, now) {
        return render(
            &request,
            StatusCode::TOO_MANY_REQUESTS,
            Some((
                "",
                request.t("尝试次数过多，请稍后再试。", "Too many attempts. Please try again later."),
                "too_many_attempts",
            )),
        );
    }
    if !is_right(&request, &name).await {
        let problem =
            ("password", request.t("用户名或密码错误。", "Wrong user name or password."), "wrong_name_or_password");
        return render(&request, StatusCode::UNPROCESSABLE_ENTITY, Some(problem));
    }
    request.portal.names.release(&name);
    request.portal.from.release(&request.address);
    let begins_at = request.begins_at(&name);
    request.begin_session(Identity::Person { name });
    request.redirect(begins_at)
}

/// Compares the password on a thread of its own, few at a time. A name that nobody has costs the same.
async fn is_right(request: &PageRequest, name: &str) -> bool {
    let portal = &request.portal;
    let known = portal.person(name).map(|person| person.password_hash.clone());
    let somebody = || portal.context.settings.portal_people.values().next().map(|person| person.password_hash.clone());
    let hash = known.clone().or_else(somebody).unwrap_or_else(|| long_password::NOBODYS.to_owned());
    let password = Zeroizing::new(request.form.get("password").to_owned());
    portal.api.staff().hashed(move || long_password::is_right(&password, &hash)).await.unwrap_or(false)
        && known.is_some()
}
