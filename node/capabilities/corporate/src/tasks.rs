//! The tasks that have a form in the console.

use mpss_domain::corporate::customers::Customer;
use mpss_domain::staff::Permission;
use mpss_domain::{CorporateId, State};
use mpss_pages::task::input::choice;
use mpss_pages::task::{Options, Scope, Task};

mod bill_files;
mod customers;
mod members;
mod payers;
mod products;

pub(crate) fn tasks() -> Vec<Task> {
    [customers::tasks(), payers::tasks(), members::tasks(), products::tasks(), bill_files::tasks()]
        .into_iter()
        .flatten()
        .collect()
}

/// Starts a task about the corporate customer of the link.
fn of_customer(operation: &'static str, zh: &str, en: &str) -> Task {
    Task::new(operation, zh, en).subject(choice("id", "集团客户", "Corporate customer", Options::companies()))
}

/// Applies `query` to the customer of the link; `None` if the user is the administrator of another.
fn read_customer<T>(
    scope: &Scope<'_>,
    permission: Permission,
    query: impl FnOnce(&State, &Customer) -> Option<T>,
) -> Option<T> {
    let id: CorporateId = scope.link.get("id").parse().ok()?;
    let user = scope.request.principal.as_deref()?;
    if user.is_external() && user.corporate != Some(id) {
        return None;
    }
    scope.request.read_local(permission, |state| query(state, state.corporate_customer(id)?))
}

/// Returns `true` unless the user is a company's administrator.
fn is_staff(scope: &Scope<'_>) -> bool {
    scope.request.principal.as_deref().is_some_and(|user| !user.is_external())
}
