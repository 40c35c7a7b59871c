//! The console's pages for customer service (source §9.1.3).

use mpss_pages::page::Page;
use mpss_pages::routes::SERVICE;

pub mod disputes;
pub(crate) mod incidents;
pub mod recovery;
mod start;
mod work_order;
pub mod work_orders;

pub(crate) fn pages() -> Vec<Page> {
    [disputes::pages(), incidents::pages(), vec![Page::at(SERVICE).get(start::show)], work_orders::pages()]
        .into_iter()
        .flatten()
        .collect()
}
