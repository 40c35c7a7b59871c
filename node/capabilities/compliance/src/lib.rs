//! Compliance: real names, the blocklist, risk cases, the policy, tills and reports to the regulator.
//!
//! Start at `api/persons`. The business rules are in [`mpss_domain::compliance`].

use mpss_pages::capability::Capability;

pub mod api;
mod jobs;
mod navigation;
pub mod pages;
mod policy_keys;
mod tasks;

/// The endpoints, pages and jobs of compliance.
pub const COMPLIANCE: Capability = Capability {
    routes: api::routes,
    pages: pages::pages,
    navigation: navigation::LINKS,
    tasks: tasks::tasks,
    jobs: jobs::JOBS,
};
