//! Staff sign-in with password and one-time code, and sign-out on all nodes.

use axum::http::StatusCode;
use axum::response::Response;
use mpss_api::ApiProblem;
use mpss_client::Request;
use mpss_core::request_error::RequestError;
use mpss_core::staff::built_in::{self, USERS};
use mpss_domain::staff::Name;
use mpss_domain::{Refusal, Reply};
use mpss_pages::builder::{Cell, Field, Form, PageBuilder};
use mpss_pages::layout::{FormError, status_of};
use mpss_pages::request::{NEXT, PageRequest, PageResult, next_query};
use mpss_pages::routes::SIGN_IN;
use mpss_pages::session::Identity;
use serde::de::IgnoredAny;

pub(super) async fn show(request: PageRequest) -> Response {
    render(&request, None)
}

pub(super) fn render(request: &PageRequest, problem: Option<&ApiProblem>) -> Response {
    let error = problem.map(|problem| FormError::of(problem, request.lang));
    form(request, request.next_page(), status_of(problem), error)
}

/// Renders the sign-in form, which leads to `next`.
pub(crate) fn form(
    request: &PageRequest,
    next: Option<&str>,
    status: StatusCode,
    error: Option<FormError>,
) -> Response {
    let mut page = PageBuilder::new(request, request.t("登录", "Sign in"), SIGN_IN);
    // Another page's form may also have a field `name`.
    let entered_name = if request.path == SIGN_IN { request.form.get("name") } else { "" };
    let query = |separator: char| next.map(|path| format!("{separator}{}", next_query(path))).unwrap_or_default();
    // Omits the rest of the query, which may hold the provider's authorization code.
    page.layout.other_language = format!("{SIGN_IN}?lang={}{}", request.lang.other().code(), query('&'));
    if request.is_province_closed() {
        page.note(request.t(
            "数据恢复后尚未开放业务，仅重新邀请的人员可以登录。请运维人员在任一节点上执行 mpss admin user recover，为您生成邀请链接。",
            "The province is closed after a restore, and accepts only users who were invited again. For an invitation, run mpss admin user recover on a node.",
        ));
    }
    let name = Field::input("name", request.t("用户名", "User name"), "autocomplete=username");
    let password =
        Field::input("password", request.t("密码", "Password"), "type=password autocomplete=current-password");
    let code = request.t("动态码或恢复码", "One-time code or recovery code");
    let form = Form::post(SIGN_IN)
        .hidden(NEXT, next)
        .field(name.value(entered_name).required())
        .field(password.required())
        .field(Field::input("one_time_code", code, "autocomplete=one-time-code"));
    page.form(form.vertical().button(request.t("登录", "Sign in")));
    if !request.portal.settings().operator.oidc.issuer.is_empty() {
        let label = request.t("使用企业账号登录", "Sign in with your company account");
        page.links(vec![Cell::text(label).link(format!("/operator/sso{}", query('?')))]);
    }
    if request.portal.settings().auth.is_development() {
        page.note(request.t("开发模式：以内置用户身份登录。", "Development mode: sign in as a built-in user."));
        for user in USERS {
            if request.has_built_in_user(built_in::name(user.name)) {
                let label = format!("{} ({})", user.name, user.role.name());
                page.form(Form::post(SIGN_IN).hidden("built_in", [user.name]).hidden(NEXT, next).button(&label));
            }
        }
    }
    page.render_with(status, error)
}

pub(super) async fn submit(request: PageRequest) -> Response {
    let (form, api) = (&request.form, &request.portal.api);
    if let Some(name) = form.non_empty("built_in") {
        let result = api.staff().sign_in_built_in(name, &request.address).await;
        return start_session(request, result.map_err(ApiProblem::from));
    }
    let Ok(name) = form.get("name").to_ascii_lowercase().parse::<Name>() else {
        return render(&request, Some(&ApiProblem::from(RequestError::refused(Refusal::SignInRefused))));
    };
    let code = form.get("one_time_code");
    let result = api.sign_in_staff(name, form.get("password"), code, &request.address, request.client.as_deref()).await;
    start_session(request, result.map(|reply| (name, reply)))
}

pub(super) fn start_session(mut request: PageRequest, result: Result<(Name, Reply), ApiProblem>) -> Response {
    match result {
        Ok((name, reply)) => {
            request.begin_session(Identity::Staff { name: name.to_string(), sign_in_index: reply.index });
            request.redirect(request.next_page().unwrap_or("/operator"))
        }
        Err(problem) => render(&request, Some(&problem)),
    }
}

pub(super) async fn sign_out(mut request: PageRequest) -> PageResult {
    if request.principal.is_some() {
        let IgnoredAny = request.or_error_page(
            request.api().call(Request::at("POST", &["staff-sessions", "revoke"]).with_key("sign-out")).await,
        )?;
    }
    request.end_session();
    Ok(request.redirect(SIGN_IN))
}
