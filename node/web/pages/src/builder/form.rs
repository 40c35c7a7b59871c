//! Forms and their fields.

use askama::Template;
use askama::filters::HtmlSafe;

use super::Table;
use super::field::{Field, FieldHtml};
use crate::lang::Lang;
use crate::layout::{FormError, InvalidField, Layout};
use crate::request::{PageRequest, TOKEN};

/// A submit button. A non-empty `decision` is sent in the field `decision`.
struct Button {
    label: String,
    class: &'static str,
    decision: &'static str,
}

/// An HTML form.
#[derive(Default)]
pub struct Form {
    action: String,
    /// True for POST, false for GET.
    is_post: bool,
    /// Rows that the form applies to, shown above its fields.
    table: Option<Table>,
    hidden: Vec<(String, String)>,
    fields: Vec<Field>,
    /// The label that expands the less common fields, and the position of the first.
    more: Option<(&'static str, usize)>,
    buttons: Vec<Button>,
    /// For a form that needs confirmation: the label that expands it, and the consequence.
    confirmation: Option<(&'static str, String)>,
    /// Fields are stacked, not side by side.
    is_vertical: bool,
    /// The form of a task, whose fields have their values and errors.
    is_task: bool,
}

impl Form {
    /// A POST form. It is rendered with the CSRF token.
    pub fn post(action: impl Into<String>) -> Self {
        Self { action: action.into(), is_post: true, ..Self::default() }
    }

    /// A GET form.
    pub fn get(action: impl Into<String>) -> Self {
        Self { action: action.into(), ..Self::default() }
    }

    /// A search form, filled with the current query `q`.
    pub fn search(request: &PageRequest, action: &str, label: &'static str) -> Self {
        let query = Field::input("q", label, "type=search maxlength=64").value(request.query.get("q"));
        Self::get(action).field(query).button(request.t("搜索", "Search"))
    }

    /// A collapsed form that submits `decision=reject` with a required `reason`.
    pub fn rejection(lang: Lang, action: &str) -> Self {
        let (label, reason) =
            (lang.t("驳回", "Reject"), Field::text("reason", lang.t("驳回原因", "Reason")).required());
        Self { confirmation: Some((label, String::new())), ..Self::post(action) }
            .field(reason)
            .with(label, "danger", "reject")
    }

    /// Stacks the fields.
    pub fn vertical(self) -> Self {
        Self { is_vertical: true, ..self }
    }

    /// Shows the rows that the form applies to above its fields.
    pub fn with_table(self, table: Table) -> Self {
        Self { table: Some(table), ..self }
    }

    /// Adds a hidden field for each of `values`.
    pub fn hidden(mut self, name: &'static str, values: impl IntoIterator<Item = impl ToString>) -> Self {
        self.hidden.extend(values.into_iter().map(|value| (name.to_owned(), value.to_string())));
        self
    }

    pub(crate) fn hidden_as(mut self, name: &str, value: &str) -> Self {
        self.hidden.push((name.to_owned(), value.to_owned()));
        self
    }

    pub(crate) fn of_task(self) -> Self {
        Self { is_task: true, ..self.vertical() }
    }

    pub(crate) fn fields(self, fields: Vec<Field>) -> Self {
        fields.into_iter().fold(self, Self::field)
    }

    pub(crate) fn danger(self, label: &str) -> Self {
        self.with(label, "danger", "")
    }

    /// Returns the number of hidden fields that differ from those of `request`, or `None` if the form has another
    /// target.
    pub(super) fn distance_to(&self, request: &PageRequest) -> Option<usize> {
        let sent = if self.is_post { &request.form } else { &request.query };
        let is_target =
            self.action.split(['?', '#']).next() == Some(&request.path) && self.is_post == request.form.has(TOKEN);
        is_target.then(|| self.hidden.iter().filter(|(name, value)| !sent.all(name).contains(&value.as_str())).count())
    }

    /// Returns `true` if the form has a field called `name`.
    pub(super) fn has_field(&self, name: &str) -> bool {
        self.fields.iter().any(|field| field.name == name)
    }

    /// Shows the submitted form again, with `error` beside its field. Returns the fields that have an error.
    pub(super) fn refuse(&mut self, request: &PageRequest, error: &FormError, keeps_input: bool) -> Vec<InvalidField> {
        for field in self.fields.iter_mut().filter(|_| !self.is_task) {
            if self.is_post && keeps_input {
                field.keep_input(&request.form);
            }
            if field.name == error.field {
                field.error = Some(error.text.clone());
            }
        }
        self.fields.iter().flat_map(Field::invalid).collect()
    }

    /// Adds a field.
    pub fn field(mut self, field: Field) -> Self {
        self.fields.push(field);
        self
    }

    /// Collapses the fields that are added after this call behind `opener`. They are submitted with the others.
    pub fn more(self, opener: &'static str) -> Self {
        Self { more: Some((opener, self.fields.len())), ..self }
    }

    /// Returns the fields that are always shown, and the collapsed ones.
    fn split_fields(&self) -> (&[Field], &[Field]) {
        self.fields.split_at(self.more.map_or(self.fields.len(), |(_, first)| first))
    }

    fn has_collapsed_error(&self) -> bool {
        self.split_fields().1.iter().any(|field| field.error.is_some())
    }

    /// Adds a submit button, which is highlighted in a POST form.
    pub fn button(self, label: &str) -> Self {
        let class = if self.is_post { "" } else { "quiet" };
        self.with(label, class, "")
    }

    /// Adds a button that is not highlighted.
    pub fn quiet(self, label: &str) -> Self {
        self.with(label, "quiet", "")
    }

    /// Adds a button that submits `decision=approve`.
    pub fn approving(self, label: &str) -> Self {
        self.with(label, "", "approve")
    }

    /// Collapses the form behind `opener`, and adds `consequence` and a submit button with the same label.
    pub fn confirm(self, opener: &'static str, consequence: &str) -> Self {
        Self { confirmation: Some((opener, consequence.to_owned())), ..self }.with(opener, "danger", "")
    }

    /// Like [`Self::confirm`], for an action that does no harm.
    pub fn collapsed(self, opener: &'static str, hint: &str) -> Self {
        Self { confirmation: Some((opener, hint.to_owned())), ..self }.with(opener, "", "")
    }

    fn with(mut self, label: &str, class: &'static str, decision: &'static str) -> Self {
        self.buttons.push(Button { label: label.to_owned(), class, decision });
        self
    }

    /// If this form filters the page at `path`, returns each filter of the request in words, with the URL without it.
    pub(super) fn active_filters(&self, request: &PageRequest, path: &str) -> Vec<(String, String)> {
        let is_filter = !self.is_post && !self.is_vertical && self.action == path;
        let active = self
            .fields
            .iter()
            .filter(|field| is_filter && field.is_filter && request.query.non_empty(&field.name).is_some());
        let describe = |field: &Field| {
            let text = format!("{}{}{}", field.label, request.t("：", ": "), field.shown_value());
            (text, request.link(path, &[("page", ""), (&field.name, "")]))
        };
        active.map(describe).collect()
    }

    pub(super) const fn table(&self) -> Option<&Table> {
        self.table.as_ref()
    }

    pub(super) fn has_file(&self) -> bool {
        self.fields.iter().any(Field::has_file)
    }

    fn is_search(&self) -> bool {
        self.fields.iter().any(|field| field.name == "q")
    }
}

/// Renders a form with the CSRF token and request id of its page.
#[derive(Template)]
#[template(path = "console/form.html")]
pub(super) struct FormHtml<'a> {
    pub(super) p: &'a Layout,
    pub(super) form: &'a Form,
    /// Path of the request being handled.
    pub(super) request_path: &'a str,
}

impl HtmlSafe for FormHtml<'_> {}

impl FormHtml<'_> {
    fn field_html<'a>(&'a self, field: &'a Field) -> FieldHtml<'a> {
        FieldHtml { p: self.p, field, action: &self.form.action }
    }

    /// Returns true if the page's error results from submitting this form.
    fn has_error(&self) -> bool {
        self.p.error.is_some() && self.form.action.split('?').next() == Some(self.request_path)
    }
}
