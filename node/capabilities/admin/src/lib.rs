//! Administration: staff, tokens, approvals, the audit log, and the operation of a node.
//!
//! Start at `api/staff/approvals.rs`, the maker-checker flow of all capabilities. The pages are in `mpss-portal`.

use mpss_pages::capability::Capability;

mod api;
mod tasks;

/// The endpoints of administration.
pub const ADMIN: Capability =
    Capability { routes: api::routes, pages: Vec::new, navigation: &[], tasks: tasks::tasks, jobs: &[] };
