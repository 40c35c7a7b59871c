//! Sign-in by password and one-time code; signing out at every node.

use axum::Extension;
use axum::response::Response;
use mpss_channels::http::ApiProblem;
use mpss_core::request_error::RequestError;
use mpss_domain::staff::Name;
use mpss_domain::{Refusal, Reply};
use mpss_runtime::real::handshake::Client;

use crate::routes::SIGN_IN;
use crate::session::Who;
use crate::sheet::{Cell, Field, Form, Sheet};
use crate::view::Anything;
use crate::visit::{Shown, Visit};

pub(super) async fn show(visit: Visit) -> Response {
    page(&visit, None)
}

pub(super) fn page(visit: &Visit, why: Option<&ApiProblem>) -> Response {
    let mut sheet = Sheet::new(visit, visit.t("登录", "Sign in"), SIGN_IN);
    // Without the provider's code.
    sheet.page.other_language = format!("{SIGN_IN}?lang={}", visit.lang.other().word());
    let name = Field::input("name", visit.t("用户名", "User name"), "autocomplete=username");
    let password = Field::input("password", visit.t("密码", "Password"), "type=password autocomplete=current-password");
    let code = visit.t("动态码或恢复码", "One-time code or recovery code");
    let form = Form::post(SIGN_IN)
        .field(name.filled(visit.form.get("name")).required())
        .field(password.required())
        .field(Field::input("one_time_code", code, "autocomplete=one-time-code"));
    sheet.form(form.vertical().button(visit.t("登录", "Sign in")));
    if !visit.portal.context.settings.operator.oidc.issuer.is_empty() {
        let label = visit.t("使用企业账号登录", "Sign in with your company account");
        sheet.links(vec![Cell::text(label).to("/operator/company")]);
    }
    sheet.shown(why)
}

pub(super) async fn judge(client: Option<Extension<Client>>, visit: Visit) -> Response {
    let (form, api) = (&visit.form, &visit.portal.api);
    let admitted = async {
        let name: Name =
            form.get("name").to_ascii_lowercase().parse().map_err(|_| RequestError::refused(Refusal::SignInRefused))?;
        api.admit_sign_in(Some(name), &visit.address)?;
        Ok((name, api.staff().take_over(name, form.get("password")).await?))
    };
    let name = match admitted.await {
        Ok((name, None)) => name,
        Ok((name, Some(invitation))) => {
            return visit.goes_to(&format!("/operator/enrol?name={name}&invitation={invitation}"));
        }
        Err(why) => return page(&visit, Some(&why)),
    };
    let code = mpss_domain::without_grouping(form.get("one_time_code"));
    let judged = api.staff().sign_in(name, form.get("password"), &code, &visit.address, client.as_deref()).await;
    enter(visit, judged.map(|reply| (name, reply)).map_err(ApiProblem::from))
}

pub(super) fn enter(mut visit: Visit, judged: Result<(Name, Reply), ApiProblem>) -> Response {
    match judged {
        Ok((name, reply)) => {
            visit.begin_session(Who::Staff { name: name.to_string(), begun: reply.index });
            visit.goes_to("/operator")
        }
        Err(why) => page(&visit, Some(&why)),
    }
}

pub(super) async fn end(mut visit: Visit) -> Shown {
    if visit.rights.is_some() {
        let Anything {} = visit.told(visit.api().post(&["staff-sessions", "end"], "sign-out", None).await)?;
    }
    visit.end_session();
    Ok(visit.goes_to(SIGN_IN))
}
