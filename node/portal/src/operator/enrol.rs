//! Enrolment of an invited staff user: password, authenticator and ten recovery codes.

use axum::http::StatusCode;
use axum::response::Response;
use mpss_core::staff::NEEDS_APPROVER;
use mpss_domain::staff::Name;
use mpss_pages::builder::{Field, Form, PageBuilder};
use mpss_pages::form::Fields;
use mpss_pages::layout::FormError;
use mpss_pages::request::{ErrorPage, PageRequest, PageResult};
use mpss_pages::routes::SIGN_IN;
use mpss_secrets::long_password::{BYTES_MAX, CHARS_MIN};
use mpss_secrets::staff_keys::{draw, totp_step};

async fn invited<'a>(request: &PageRequest, fields: &'a Fields) -> Result<(Name, &'a str), ErrorPage> {
    let (name, invitation) = (fields.get("name").parse().map_err(|_| request.not_found())?, fields.get("invitation"));
    let checked = request.portal.api.staff().check_invitation(name, invitation, &request.address).await;
    request.or_error_page(checked.map_err(Into::into))?;
    Ok((name, invitation))
}

/// Generates a new TOTP secret for each view, so that the sender of the link cannot learn it.
pub(super) async fn show(request: PageRequest) -> PageResult {
    Ok(render(&request, invited(&request, &request.query).await?, &draw::<20>(&*request.portal.env().random), None))
}

fn render(request: &PageRequest, (name, invitation): (Name, &str), totp: &str, error: Option<FormError>) -> Response {
    let status = if error.is_some() { StatusCode::UNPROCESSABLE_ENTITY } else { StatusCode::OK };
    let mut page = PageBuilder::new(request, request.t("激活账号", "Activate your account"), "/operator/enrol");
    page.layout.other_language =
        format!("/operator/enrol?name={name}&invitation={invitation}&lang={}", request.lang.other().code());
    let user = Field::input("name", request.t("用户名", "User name"), "autocomplete=username readonly");
    let mut form = Form::post("/operator/enrol").hidden("invitation", [invitation]).field(user.value(name));
    if invitation.starts_with(NEEDS_APPROVER) {
        let label = request.t("激活码（由复核人告知）", "Activation code (from your approver)");
        form = form.field(Field::input("approver_code", label, "autocomplete=off").required());
    }

    let password =
        |name, label| Field::input(name, label, "type=password minlength=12 autocomplete=new-password").required();
    let uri = format!("otpauth://totp/MPSS-{0}:{name}?secret={totp}&issuer=MPSS-{0}", request.portal.province());
    let scan = request.t(
        "请用身份验证器扫描二维码，或手动输入密钥。",
        "Scan this with an authenticator app, or enter the key manually.",
    );
    let code = request.t("动态码（6位数字）", "One-time code (6 digits)");
    let form = form
        .field(password("password", request.t("密码（至少12个字符）", "Password (at least 12 characters)")))
        .field(password("password_again", request.t("确认密码", "Confirm password")))
        .field(Field::qr_code("totp", scan, uri).value(totp))
        .field(Field::input("code", code, "inputmode=numeric autocomplete=one-time-code").required());
    page.form(form.vertical().button(request.t("下一步", "Next")));
    page.render_with(status, error)
}

fn recovery_codes(request: &PageRequest, codes: Vec<String>) -> Response {
    let mut page = PageBuilder::new(request, request.t("恢复码", "Recovery codes"), SIGN_IN);
    page.note(request.t(
        "无法使用身份验证器时，可用恢复码登录，每个限用一次。恢复码仅显示这一次，请妥善保存。",
        "Each code signs you in once without your authenticator. Save them now: they won't be shown again.",
    ));
    page.codes(codes);
    page.button(request.t("登录", "Sign in"), SIGN_IN);
    page.render(None)
}

pub(super) async fn submit(request: PageRequest) -> PageResult {
    let form = &request.form;
    let (name, invitation) = invited(&request, form).await?;
    let password = form.get("password");
    let totp = form.get("totp");
    let error = if !request.portal.api.staff().is_approver_code(invitation, form.get("approver_code")) {
        FormError::new("approver_code", request.t("激活码错误。", "Incorrect activation code."), "wrong_code")
    } else if password.chars().count() < CHARS_MIN || password.len() > BYTES_MAX {
        FormError::new(
            "password",
            request.t(
                "密码须至少12个字符，且不超过256字节。",
                "The password must be at least 12 characters and at most 256 bytes long.",
            ),
            "weak_password",
        )
    } else if password != form.get("password_again") {
        FormError::new(
            "password_again",
            request.t("两次输入的新密码不一致。", "The passwords don't match."),
            "not_the_same",
        )
    } else if totp_step(totp, form.get("code"), request.portal.real_ms()).is_none() {
        FormError::new(
            "code",
            request.t("动态码错误，请检查手机时间后重试。", "Incorrect code. Check your phone's clock and try again."),
            "wrong_code",
        )
    } else {
        let codes = request.or_error_page(
            request.portal.api.staff().enrol(name, invitation, password, totp).await.map_err(Into::into),
        )?;
        return Ok(recovery_codes(&request, codes));
    };
    Ok(render(&request, (name, invitation), totp, Some(error)))
}
