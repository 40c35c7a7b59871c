//! Accounting: CDRs, reconciliation, settlement, the ledger and the day-end close.
//!
//! Start at `api/reconciliations.rs`. The business rules are in [`mpss_domain::accounting`], and the jobs in
//! [`mpss_core::accounting`], which the channels and the statistics use too.

use mpss_pages::capability::Capability;

mod api;
mod navigation;
pub mod pages;
mod pickers;
mod tasks;

/// The endpoints and pages of accounting.
pub const ACCOUNTING: Capability = Capability {
    routes: api::routes,
    pages: pages::pages,
    navigation: navigation::LINKS,
    tasks: tasks::tasks,
    jobs: &[],
};
