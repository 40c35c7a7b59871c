//! Staff pages at `/operator`: enrolment, two-factor sign-in and pending approvals.

use axum::response::Response;
use mpss_pages::page::Page;
use mpss_pages::request::PageRequest;
use mpss_pages::routes::{ENROL, PENDING_APPROVALS, SIGN_IN};

mod approval_orders;
mod approvals;
mod enrol;
pub(crate) mod sign_in;
mod sso;

pub(crate) fn pages() -> Vec<Page> {
    vec![
        Page::at("/").get(start),
        Page::at("/operator").get(start),
        Page::at("/operator/sign-out").post(sign_in::sign_out),
        Page::at(SIGN_IN).get(sign_in::show).post(sign_in::submit),
        Page::at("/operator/sso").get(sso::begin),
        Page::at(sso::CALLBACK).get(sso::callback),
        Page::at(ENROL).get(enrol::show).post(enrol::submit),
        Page::at(PENDING_APPROVALS).get(approvals::show).post(approvals::approve_all),
        Page::at("/operator/approvals/{id}").post(approvals::decide),
    ]
}

async fn start(request: PageRequest) -> Response {
    request.redirect(if request.principal.is_some() { request.layout("", "").first() } else { SIGN_IN })
}
