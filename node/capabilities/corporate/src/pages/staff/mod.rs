//! The pages of corporate pay that only the operator's own staff see, and its sections on other pages.

use mpss_pages::builder::Cell;
use mpss_pages::form::Fields;
use mpss_pages::page::Page;
use mpss_pages::routes::{BILL_FILES, COLLECTIONS, CORPORATE};

pub mod approval;
mod bill_files;
mod bill_results;
mod collections;
pub mod coverage;
pub mod customers;
mod profile;

pub(super) fn pages() -> Vec<Page> {
    vec![
        Page::at(CORPORATE).get(customers::list),
        Page::at("/corporate/{id}/profile").get(profile::show),
        Page::at(BILL_FILES).get(bill_files::list),
        Page::at("/corporate/bill-files/{id}").get(bill_files::show),
        Page::at("/corporate/bill-files/{id}/results").get(bill_results::show),
        Page::at(COLLECTIONS).get(collections::list),
    ]
}

/// Returns a customer's name as a link to its page.
fn customer_cell(id: &str, name: &str) -> Cell {
    Cell::text(name).link(format!("{CORPORATE}/{id}"))
}

/// Returns those of the fields `names` that have a value.
fn present<'a>(fields: &'a Fields, names: &[&'static str]) -> Vec<(&'static str, &'a str)> {
    names.iter().filter_map(|name| Some((*name, fields.non_empty(name)?))).collect()
}
