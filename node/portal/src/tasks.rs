//! The tasks that have a form in the console.

use mpss_pages::task::Task;

pub(crate) fn tasks() -> Vec<Task> {
    [crate::console::tasks::tasks(), crate::orders::tasks::tasks()].into_iter().flatten().collect()
}
