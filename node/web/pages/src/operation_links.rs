//! Links and buttons that lead to the generated form of a staff operation (decision 0418).

use crate::builder::{Form, PageBuilder};
use crate::catalogue::Operation;
use crate::request::{PageRequest, WORK_ORDER};
use crate::routes::OPERATIONS;
use crate::task::{TASKS, Task};

/// The field with the path of the page that the user came from.
pub const BACK: &str = "back";
/// The field of a submitted read.
pub const RUN: &str = "run";

impl PageRequest {
    /// Returns the task with this id, if the user may do it.
    pub fn task(&self, id: &str) -> Option<&'static Task> {
        let user = self.principal.as_deref()?;
        self.portal.map.tasks.get(id).filter(|task| task.is_open_to(user))
    }

    /// Returns the operation with this id, if the user may request it.
    pub fn operation(&self, id: &str) -> Option<&'static Operation> {
        self.portal.map.catalogue.find(self.principal.as_deref()?, id)
    }

    /// Returns the button label and URL of an operation's form, with `values` filled in, if the user may request it. A read
    /// runs at once. The form links `back` to the given path.
    pub fn operation_link(&self, id: &str, back: &str, values: &[(&str, &str)]) -> Option<(&'static str, String)> {
        if let Some(task) = self.task(id) {
            let mut query = form_urlencoded::Serializer::new(String::new());
            query.extend_pairs(values).append_pair(BACK, back);
            query.extend_pairs(self.work_order().map(|id| (WORK_ORDER, id.to_string())));
            return Some((task.button_label(self.lang), format!("{TASKS}/{id}?{}", query.finish())));
        }
        let operation = self.operation(id)?;
        let mut query = form_urlencoded::Serializer::new(String::new());
        query.extend_pairs(values).append_pair(BACK, back).extend_pairs(operation.is_read().then_some((RUN, "1")));
        query.extend_pairs(self.work_order().map(|id| (WORK_ORDER, id.to_string())));
        Some((operation.button(self.lang), format!("{OPERATIONS}/{id}?{}", query.finish())))
    }

    /// Returns a form without controls that requests an operation with `values` and then returns to the path `back`
    /// with a notice, if the user may request it. The caller adds the button.
    pub fn row_action(&self, id: &str, back: &str, values: &[(&'static str, &str)]) -> Option<Form> {
        let base = self.task(id).map(|_| TASKS).or_else(|| self.operation(id).map(|_| OPERATIONS))?;
        let form = Form::post(format!("{base}/{id}")).hidden(BACK, [back]).hidden(WORK_ORDER, self.work_order());
        Some(values.iter().fold(form, |form, (name, value)| form.hidden(name, [value])))
    }
}

impl PageBuilder<'_> {
    /// Adds a button for each of the operations `ids` that the user may request, with `values` filled in.
    pub fn operation_buttons(&mut self, ids: &[&str], values: &[(&str, &str)]) {
        for id in ids {
            if let Some((title, link)) = self.request.operation_link(id, &self.layout.here, values) {
                if self.request.operation(id).is_some_and(Operation::is_read) {
                    self.quiet_button(title, link);
                } else {
                    self.button(title, link);
                }
            }
        }
    }
}
