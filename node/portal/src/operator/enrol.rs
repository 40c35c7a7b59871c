//! The page of an invitation: a password, an authenticator, ten recovery codes.

use axum::http::StatusCode;
use axum::response::Response;
use mpss_core::staff::NEEDS_APPROVER;
use mpss_domain::staff::Name;
use mpss_secrets::long_password::{BYTES_MAX, CHARS_MIN};
use mpss_secrets::staff_keys::{draw, totp_step};

use crate::form::Fields;
use crate::page::Trouble;
use crate::routes::SIGN_IN;
use crate::sheet::{Field, Form, Sheet};
use crate::visit::{Refused, Shown, Visit};

async fn invited<'a>(visit: &Visit, fields: &'a Fields) -> Result<(Name, &'a str), Refused> {
    let (name, invitation) = (fields.get("name").parse().map_err(|_| visit.nowhere())?, fields.get("invitation"));
    visit.told(visit.portal.api.staff().check_invitation(name, invitation).await.map_err(Into::into))?;
    Ok((name, invitation))
}

/// The secret is drawn for each view, so the sender of the link does not learn it by looking.
pub(super) async fn show(visit: Visit) -> Shown {
    Ok(page(&visit, invited(&visit, &visit.query).await?, &draw::<20>(&*visit.portal.context.seams.random), None))
}

fn page(visit: &Visit, (name, invitation): (Name, &str), totp: &str, trouble: Option<Trouble>) -> Response {
    let status = if trouble.is_some() { StatusCode::UNPROCESSABLE_ENTITY } else { StatusCode::OK };
    let mut sheet = Sheet::new(visit, visit.t("激活账号", "Activate your account"), "/operator/enrol");
    sheet.page.other_language =
        format!("/operator/enrol?name={name}&invitation={invitation}&lang={}", visit.lang.other().word());
    let user = Field::input("name", visit.t("用户名", "User name"), "autocomplete=username readonly");
    let mut form = Form::post("/operator/enrol").hidden("invitation", [invitation]).field(user.filled(name));
    if invitation.starts_with(NEEDS_APPROVER) {
        let label = visit.t("激活码（由复核人告知）", "Activation code (from your approver)");
        form = form.field(Field::input("approver_code", label, "autocomplete=off").required());
    }

    let password =
        |name, label| Field::input(name, label, "type=password minlength=12 autocomplete=new-password").required();
    let uri = format!("otpauth://totp/MPSS-{0}:{name}?secret={totp}&issuer=MPSS-{0}", visit.portal.context.province);
    let scan = visit.t(
        "请用身份验证器扫描二维码，或手动输入密钥。",
        "Scan this with an authenticator app, or enter the key manually.",
    );
    let code = visit.t("动态码（6位数字）", "One-time code (6 digits)");
    let form = form
        .field(password("password", visit.t("密码（至少12个字符）", "Password (at least 12 characters)")))
        .field(password("password_again", visit.t("确认密码", "Confirm password")))
        .field(Field::qr_code("totp", scan, uri).filled(totp))
        .field(Field::input("code", code, "inputmode=numeric autocomplete=one-time-code").required());
    sheet.form(form.vertical().button(visit.t("下一步", "Next")));
    sheet.shown_with(status, trouble)
}

fn recovery_codes(visit: &Visit, codes: Vec<String>) -> Response {
    let mut sheet = Sheet::new(visit, visit.t("恢复码", "Recovery codes"), SIGN_IN);
    sheet.note(visit.t(
        "无法使用身份验证器时，可用恢复码登录，每个限用一次。恢复码仅显示这一次，请妥善保存。",
        "Each code signs you in once without your authenticator. Save them now: they won't be shown again.",
    ));
    sheet.codes(codes);
    sheet.button(visit.t("登录", "Sign in"), SIGN_IN);
    sheet.shown(None)
}

pub(super) async fn take(visit: Visit) -> Shown {
    let form = &visit.form;
    let ((name, invitation), password, totp) = (invited(&visit, form).await?, form.get("password"), form.get("totp"));
    let trouble = if !visit.portal.api.staff().is_approver_code(invitation, form.get("approver_code")) {
        Trouble::new("approver_code", visit.t("激活码错误。", "Incorrect activation code."), "wrong_code")
    } else if password.chars().count() < CHARS_MIN || password.len() > BYTES_MAX {
        Trouble::new(
            "password",
            visit.t(
                "密码须至少12个字符，且不超过256字节。",
                "The password must be at least 12 characters and at most 256 bytes long.",
            ),
            "weak_password",
        )
    } else if password != form.get("password_again") {
        Trouble::new(
            "password_again",
            visit.t("两次输入的新密码不一致。", "The passwords don't match."),
            "not_the_same",
        )
    } else if totp_step(totp, form.get("code"), visit.portal.real_ms()).is_none() {
        Trouble::new(
            "code",
            visit.t("动态码错误，请检查手机时间后重试。", "Incorrect code. Check your phone's clock and try again."),
            "wrong_code",
        )
    } else {
        let codes =
            visit.told(visit.portal.api.staff().enrol(name, invitation, password, totp).await.map_err(Into::into))?;
        return Ok(recovery_codes(&visit, codes));
    };
    Ok(page(&visit, (name, invitation), totp, Some(trouble)))
}
