//! The tasks that have a form in the console.

use mpss_pages::task::Task;

mod claims;
mod recovery;

pub(crate) fn tasks() -> Vec<Task> {
    recovery::tasks().into_iter().chain([claims::claim_balance()]).collect()
}
