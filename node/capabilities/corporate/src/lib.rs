//! Corporate pay (集团代付): companies that pay the phone bills of their members.
//!
//! Start at `api/customers.rs`. The business rules are in [`mpss_domain::corporate`].

use mpss_pages::capability::Capability;

mod api;
mod jobs;
mod navigation;
pub mod pages;
mod tasks;

/// The endpoints, pages and jobs of corporate pay.
pub const CORPORATE: Capability = Capability {
    routes: api::routes,
    pages: pages::pages,
    navigation: navigation::LINKS,
    tasks: tasks::tasks,
    jobs: jobs::JOBS,
};
