//! Sign-in by name and password: reviewers, finance, auditors and users of SPs.

use askama::Template;
use axum::http::StatusCode;
use axum::response::Response;
use axum::routing::{get, post};
use mpss_domain::SpId;
use mpss_domain::staff::{Act, Role};
use mpss_secrets::long_password;
use zeroize::Zeroizing;

use super::page::{Page, Trouble};
use super::session::Who;
use super::subscriber::sign_in::end;
use super::visit::{Refused, Visit};
use crate::routes::{BOTH, POST, Pages, TODAY};

#[derive(Template)]
#[template(path = "portal/person.html")]
struct Shown {
    p: Page,
    name: String,
}

pub(crate) fn pages() -> Pages {
    vec![("/people/sign-in", get(show).post(judge), BOTH), ("/people/sign-out", post(end), POST)]
}

impl Visit {
    /// True when whoever has signed in has one of `roles`: by the state, or by the settings where callers are not proved.
    fn has_any(&self, roles: &[Role]) -> bool {
        match &self.rights {
            Some(rights) => rights.has_any(roles),
            None => self
                .person_name()
                .and_then(|name| self.portal.person(name))
                .is_some_and(|person| roles.iter().any(|role| role.name() == person.role)),
        }
    }

    pub(super) fn is_reviewer(&self) -> bool {
        self.has_any(&[Role::Reviewer])
    }

    pub(super) fn keeps_books(&self) -> bool {
        self.has_any(&[Role::Finance, Role::Auditor])
    }

    /// True when the table of acts lets whoever has signed in begin `act`.
    pub(super) fn may(&self, act: Act) -> bool {
        self.has_any(act.rule().begins)
    }

    pub(super) fn own_sp(&self) -> Option<SpId> {
        match &self.rights {
            Some(rights) => rights.sp,
            None => self.portal.person(self.person_name()?)?.sp_id(),
        }
    }

    /// The reviewer who has signed in, by name; else the page that says so.
    pub(super) fn must_be_reviewer(&self) -> Result<String, Refused> {
        let name = self.person_name().ok_or_else(|| self.not_signed_in())?;
        if self.is_reviewer() { Ok(name.to_owned()) } else { Err(self.nowhere().into()) }
    }

    /// The person of an SP who has signed in, by name, and the SP; else the page that says so.
    pub(super) fn must_be_of_sp(&self) -> Result<(String, SpId), Refused> {
        let name = self.person_name().ok_or_else(|| self.not_signed_in())?;
        match self.own_sp() {
            Some(sp) => Ok((name.to_owned(), sp)),
            None => Err(self.nowhere().into()),
        }
    }

    /// The start page after signing in by name.
    fn begins_at(&self, name: &str) -> &'static str {
        match self.portal.person(name).map(|person| person.role.as_str()) {
            Some("reviewer") => "/desk",
            Some("finance" | "auditor") => TODAY,
            _ => "/sp",
        }
    }
}

async fn show(visit: Visit) -> Response {
    match visit.person_name() {
        Some(name) => visit.goes_to(visit.begins_at(name)),
        None => page(&visit, StatusCode::OK, None),
    }
}

fn page(visit: &Visit, status: StatusCode, why: Option<(&str, &str, &str)>) -> Response {
    let mut p = visit.page(visit.t("登录", "Sign in"), "/people/sign-in");
    p.trouble = why.map(|(field, text, code)| Trouble {
        field: field.to_owned(),
        text: text.to_owned(),
        code: code.to_owned(),
    });
    visit.shows(status, &Shown { p, name: visit.form.get("name").to_owned() })
}

async fn judge(mut visit: Visit) -> Response {
    let name = visit.form.get("name").to_owned();
    let now = visit.portal.context.seams.clock.monotonic();
    // The address first: who has guessed too often from one does not go on to lock other people's names.
    if !visit.portal.from.begin(&visit.address, now) || !visit.portal.names.begin(&name, now) {
        return page(
            &visit,
            StatusCode::TOO_MANY_REQUESTS,
            Some((
                "",
                visit.t("尝试次数过多，请稍后再试。", "Too many attempts. Please try again later."),
                "too_many_attempts",
            )),
        );
    }
    if !is_right(&visit, &name).await {
        let why = ("password", visit.t("用户名或密码错误。", "Wrong user name or password."), "wrong_name_or_password");
        return page(&visit, StatusCode::UNPROCESSABLE_ENTITY, Some(why));
    }
    visit.portal.names.forgive(&name);
    visit.portal.from.forgive(&visit.address);
    let begins_at = visit.begins_at(&name);
    visit.begin_session(Who::Person { name });
    visit.goes_to(begins_at)
}

/// Compares the password on a thread of its own, few at a time. A name that nobody has costs the same.
async fn is_right(visit: &Visit, name: &str) -> bool {
    let portal = &visit.portal;
    let known = portal.person(name).map(|person| person.password_hash.clone());
    let somebody = || portal.context.settings.portal_people.values().next().map(|person| person.password_hash.clone());
    let hash = known.clone().or_else(somebody).unwrap_or_else(|| long_password::NOBODYS.to_owned());
    let password = Zeroizing::new(visit.form.get("password").to_owned());
    portal.api.staff().hashed(move || long_password::is_right(&password, &hash)).await.unwrap_or(false)
        && known.is_some()
}
