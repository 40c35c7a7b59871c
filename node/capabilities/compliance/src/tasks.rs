//! The tasks that have a form in the console.

use mpss_pages::task::Task;

mod agreements;
mod blocklist;
mod merchants;

pub(crate) fn tasks() -> Vec<Task> {
    [crate::pages::policy::tasks::tasks(), agreements::tasks(), blocklist::tasks(), merchants::tasks()]
        .into_iter()
        .flatten()
        .collect()
}
