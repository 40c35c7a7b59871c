//! Corporate pay (集团代付) at `/corporate`.
//!
//! The pages below `/corporate/{id}` serve a customer's administrator, and staff who open that customer. They read and
//! change only through the API, which hides other customers from an administrator and masks numbers for staff. The
//! pages that only staff see are in [`staff`].

use mpss_pages::page::Page;

mod company;
pub(crate) mod labels;
mod member_file;
mod members;
mod overview;
mod payer;
mod products;
pub mod staff;
mod statements;

pub(crate) fn pages() -> Vec<Page> {
    let mut pages = vec![
        Page::at("/corporate/{id}").get(overview::show),
        Page::at("/corporate/{id}/payer-accounts/{payer}").get(payer::show),
        Page::at("/corporate/{id}/payer-accounts/{payer}/prepayment").get(payer::confirm).post(payer::prepay),
        Page::at("/corporate/{id}/payer-accounts/{payer}/statements/{cycle}").get(statements::show),
        Page::at("/corporate/{id}/payer-accounts/{payer}/statements/{cycle}/file").get(statements::file),
        Page::at("/corporate/{id}/statements").get(statements::list),
        Page::at("/corporate/{id}/members").get(members::list),
        Page::at("/corporate/{id}/members/ended").get(members::list_ended),
        Page::at("/corporate/{id}/members/new").get(members::new),
        Page::at("/corporate/{id}/members/{msisdn}").get(members::show),
        Page::at("/corporate/{id}/member-file").get(member_file::show),
        Page::at("/corporate/{id}/member-file/template").get(member_file::template),
        Page::at("/corporate/{id}/member-file/upload").upload(member_file::upload),
        Page::at("/corporate/{id}/products").get(products::list),
    ];
    pages.extend(staff::pages());
    pages
}
