//! Pages of the operator's door, at `/operator`: enrolment, sign-in with two factors, and the acts that wait.

use axum::response::Response;
use axum::routing::{get, post};

use crate::routes::{BOTH, GET, POST, Pages, SIGN_IN, WAITING};
use crate::visit::Visit;

mod company;
mod enrol;
mod sign_in;
mod waiting;

pub(crate) fn pages() -> Pages {
    vec![
        ("/", get(start), GET),
        ("/operator", get(start), GET),
        ("/people/sign-in", get(start), GET),
        ("/people/sign-out", post(sign_in::end), POST),
        (SIGN_IN, get(sign_in::show).post(sign_in::judge), BOTH),
        ("/operator/company", get(company::begin), GET),
        (company::BACK, get(company::back), GET),
        ("/operator/enrol", get(enrol::show).post(enrol::take), BOTH),
        (WAITING, get(waiting::show), GET),
        ("/operator/waiting/{id}", post(waiting::decide), POST),
    ]
}

async fn start(visit: Visit) -> Response {
    visit.goes_to(if visit.rights.is_some() { visit.page("", "").first() } else { SIGN_IN })
}
