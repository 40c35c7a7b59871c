//! Customer service (source §9.1.3): explanations of orders, work orders, disputes and account recovery.
//!
//! Start at `api/work_orders`. The business rules are in [`mpss_domain::support`].

use mpss_pages::capability::Capability;

mod api;
mod navigation;
pub mod pages;
mod tasks;

pub use api::order_list;

/// The endpoints and pages of customer service.
pub const SUPPORT: Capability = Capability {
    routes: api::routes,
    pages: pages::pages,
    navigation: navigation::LINKS,
    tasks: tasks::tasks,
    jobs: &[],
};
