//! The tasks that have a form in the console.

use mpss_domain::staff::Permission;
use mpss_domain::{SpId, State};
use mpss_pages::task::{Scope, Task};

mod admission;
mod cards;
mod merchants;
mod products;

pub(crate) fn tasks() -> Vec<Task> {
    [admission::tasks(), merchants::tasks(), products::tasks(), cards::tasks()].into_iter().flatten().collect()
}

/// Reads a value of the merchant that `query` also returns. A merchant's user gets only their own.
fn read_of_merchant<T>(scope: &Scope<'_>, query: impl FnOnce(&State) -> Option<(SpId, T)>) -> Option<T> {
    let (sp, value) = scope.request.read_local(Permission::SpRead, query)?;
    scope.request.own_sp().is_none_or(|own| own == sp).then_some(value)
}
