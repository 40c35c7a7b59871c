//! Staff pages at `/operator`: enrolment, two-factor sign-in and pending approvals.

use axum::response::Response;
use axum::routing::{get, post};
use mpss_pages::request::PageRequest;
use mpss_pages::routes::{BOTH, GET, PENDING_APPROVALS, POST, Pages, SIGN_IN};

mod approvals;
mod enrol;
mod sign_in;
mod sso;

pub(crate) fn pages() -> Pages {
    vec![
        ("/", get(start), GET),
        ("/operator", get(start), GET),
        ("/operator/sign-out", post(sign_in::sign_out), POST),
        (SIGN_IN, get(sign_in::show).post(sign_in::submit), BOTH),
        ("/operator/sso", get(sso::begin), GET),
        (sso::CALLBACK, get(sso::callback), GET),
        ("/operator/enrol", get(enrol::show).post(enrol::submit), BOTH),
        (PENDING_APPROVALS, get(approvals::show).post(approvals::approve_all), BOTH),
        ("/operator/approvals/{id}", post(approvals::decide), POST),
    ]
}

async fn start(request: PageRequest) -> Response {
    request.redirect(if request.principal.is_some() { request.layout("", "").first() } else { SIGN_IN })
}
