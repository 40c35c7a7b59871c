//! Links and buttons that lead to tasks.

use std::sync::LazyLock;

use super::{Task, Tasks};
use crate::builder::{Form, PageBuilder};
use crate::request::{PageRequest, WORK_ORDER};
use crate::routes::TASKS;

/// The field with the path of the page that the user came from.
pub(super) const BACK: &str = "back";

impl PageRequest {
    /// Returns the tasks of all capabilities.
    pub(super) fn tasks(&self) -> &'static Tasks {
        self.portal.contents.extensions.get::<&'static LazyLock<Tasks>>().copied().expect("the site map has added them")
    }

    /// Returns the task with this id, if the user may do it.
    pub fn task(&self, id: &str) -> Option<&'static Task> {
        let user = self.principal.as_deref()?;
        self.tasks().get(id).filter(|task| task.is_open_to(user))
    }

    /// Returns the button label and the URL of a task's form with `values`, if the user may do it. The form links
    /// `back` to the given path.
    pub fn task_link(&self, id: &str, back: &str, values: &[(&str, &str)]) -> Option<(&'static str, String)> {
        let task = self.task(id)?;
        let mut query = form_urlencoded::Serializer::new(String::new());
        query.extend_pairs(values).append_pair(BACK, back);
        query.extend_pairs(self.work_order().map(|id| (WORK_ORDER, id.to_string())));
        Some((task.button_label(self.lang), format!("{TASKS}/{id}?{}", query.finish())))
    }

    /// Returns a form without controls that does a task with `values` and then returns to the path `back` with a
    /// notice, if the user may do it. The caller adds the button.
    pub fn row_action(&self, id: &str, back: &str, values: &[(&'static str, &str)]) -> Option<Form> {
        self.task(id)?;
        let form = Form::post(format!("{TASKS}/{id}")).hidden(BACK, [back]).hidden(WORK_ORDER, self.work_order());
        Some(values.iter().fold(form, |form, (name, value)| form.hidden(name, [value])))
    }
}

impl PageBuilder<'_> {
    /// Adds a button for each of the tasks `ids` that the user may do, with `values` filled in.
    pub fn task_buttons(&mut self, ids: &[&str], values: &[(&str, &str)]) {
        for id in ids {
            if let Some((title, link)) = self.request.task_link(id, &self.layout.here, values) {
                self.button(title, link);
            }
        }
    }
}
