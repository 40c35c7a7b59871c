//! The console's pages for customer service (source §9.1.3).

use mpss_pages::routes::Pages;

pub(crate) mod disputes;
pub(crate) mod incidents;
pub(crate) mod recovery;
mod start;
pub(crate) mod subscriber;
mod work_order;
pub(crate) mod work_orders;

pub(crate) fn pages() -> Pages {
    [disputes::pages(), incidents::pages(), subscriber::pages(), work_orders::pages()].into_iter().flatten().collect()
}
