//! The page of an invitation: a password, an authenticator, ten recovery codes.

use askama::Template;
use axum::http::StatusCode;
use axum::response::Response;
use mpss_domain::staff::Name;
use mpss_secrets::long_password::{BYTES_MAX, CHARS_MIN};
use mpss_secrets::staff_keys::{draw, totp_step};

use crate::form::Fields;
use crate::page::{Page, Trouble};
use crate::visit::{Refused, Shown, Visit};

#[derive(Template)]
#[template(path = "portal/operator/enrol.html")]
struct Enrol<'a> {
    p: Page,
    person: Name,
    invitation: &'a str,
    totp: &'a str,
    uri: String,
}

#[derive(Template)]
#[template(path = "portal/operator/enrolled.html")]
struct Enrolled {
    p: Page,
    codes: Vec<String>,
}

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
    let other_language =
        format!("/operator/enrol?name={name}&invitation={invitation}&lang={}", visit.lang.other().word());
    let p = Page {
        trouble,
        other_language,
        ..visit.page(visit.t("设置登录方式", "Set up your sign-in"), "/operator/enrol")
    };
    let uri = format!("otpauth://totp/MPSS-{0}:{name}?secret={totp}&issuer=MPSS-{0}", visit.portal.context.province);
    visit.shows(status, &Enrol { p, person: name, invitation, totp, uri })
}

pub(super) async fn take(visit: Visit) -> Shown {
    let form = &visit.form;
    let ((name, invitation), password, totp) = (invited(&visit, form).await?, form.get("password"), form.get("totp"));
    let trouble = if !visit.portal.api.staff().is_approver_code(invitation, form.get("approver_code")) {
        Trouble::new("approver_code", visit.t("激活码错误。", "Wrong activation code."), "wrong_code")
    } else if password.chars().count() < CHARS_MIN || password.len() > BYTES_MAX {
        Trouble::new(
            "password",
            visit.t(
                "密码须至少12个字符，且不超过256字节。",
                "A password has at least 12 characters, and at most 256 bytes.",
            ),
            "weak_password",
        )
    } else if password != form.get("password_again") {
        Trouble::new(
            "password_again",
            visit.t("两次输入的新密码不一致。", "The two new passwords are not the same."),
            "not_the_same",
        )
    } else if totp_step(totp, form.get("code"), visit.portal.real_ms()).is_none() {
        Trouble::new(
            "code",
            visit.t("动态码错误，请检查手机时间后重试。", "Wrong code. Check your phone's clock and try again."),
            "wrong_code",
        )
    } else {
        let codes =
            visit.told(visit.portal.api.staff().enrol(name, invitation, password, totp).await.map_err(Into::into))?;
        return Ok(visit.shows(
            StatusCode::OK,
            &Enrolled { p: visit.page(visit.t("恢复码", "Recovery codes"), super::SIGN_IN), codes },
        ));
    };
    Ok(page(&visit, (name, invitation), totp, Some(trouble)))
}
