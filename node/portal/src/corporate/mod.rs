//! Corporate pay (集团代付) at `/corporate`.
//!
//! The pages below `/corporate/{id}` serve a customer's administrator, and staff who open that customer. They read and
//! change only through the API, which hides other customers from an administrator and masks numbers for staff. The
//! pages that only staff see are in [`staff`].

use axum::routing::{get, post};
use mpss_pages::routes::{BOTH, GET, POST, Pages};

mod company;
pub(crate) mod labels;
mod member_file;
mod members;
mod overview;
mod payer;
mod products;
pub(crate) mod staff;
mod statements;

pub(crate) fn pages() -> Pages {
    let mut pages: Pages = vec![
        ("/corporate/{id}", get(overview::show), GET),
        ("/corporate/{id}/payer-accounts/{payer}", get(payer::show), GET),
        ("/corporate/{id}/payer-accounts/{payer}/prepayment", get(payer::confirm).post(payer::prepay), BOTH),
        ("/corporate/{id}/payer-accounts/{payer}/collection", post(payer::collect), POST),
        ("/corporate/{id}/payer-accounts/{payer}/statements/{cycle}", get(statements::show), GET),
        ("/corporate/{id}/payer-accounts/{payer}/statements/{cycle}/file", get(statements::file), GET),
        ("/corporate/{id}/statements", get(statements::list), GET),
        ("/corporate/{id}/members", get(members::list), GET),
        ("/corporate/{id}/members/ended", get(members::list_ended), GET),
        ("/corporate/{id}/members/new", get(members::show).post(members::save), BOTH),
        ("/corporate/{id}/members/{msisdn}", get(members::show).post(members::save), BOTH),
        ("/corporate/{id}/members/{msisdn}/removal", post(members::remove), POST),
        ("/corporate/{id}/member-file", get(member_file::show), GET),
        ("/corporate/{id}/member-file/template", get(member_file::template), GET),
        ("/corporate/{id}/member-file/upload", post(member_file::upload), POST),
        ("/corporate/{id}/products", get(products::list), GET),
        ("/corporate/{id}/products/{product}", post(products::change), POST),
    ];
    pages.extend(staff::pages());
    pages
}
