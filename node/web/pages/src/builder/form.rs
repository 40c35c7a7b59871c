//! Forms and their fields.

use askama::Template;
use askama::filters::HtmlSafe;

use super::Table;
use crate::lang::Lang;
use crate::layout::Layout;
use crate::request::PageRequest;

/// Maximum number of options that [`Field::or_text`] leaves in a drop-down list.
const OPTIONS_MAX: usize = 1_000;

/// The control of a field.
enum Input {
    /// An `<input>` with these attributes.
    Text(&'static str),
    /// A QR code with this content. The field's value is printed below it and submitted as a hidden field.
    QrCode(String),
    File,
    Checkbox,
    /// Value and label of each checkbox. The field's value lists the checked ones, separated by commas.
    Checkboxes(Vec<(&'static str, &'static str)>),
    TextArea,
    /// Value and label of each option.
    Select(Vec<(String, String)>),
    /// Value, label and explanation of each radio button.
    Radio(Vec<(&'static str, &'static str, &'static str)>),
}

/// A field with its label.
pub struct Field {
    name: &'static str,
    label: &'static str,
    value: String,
    input: Input,
    is_required: bool,
    /// In a form that filters a list, the field is one of the filters.
    is_filter: bool,
    /// An explanation in English, shown below the control. A Chinese page collapses it.
    help: &'static str,
    /// The title of the group of fields that begins here; empty if none does.
    group: &'static str,
}

impl Field {
    fn new(name: &'static str, label: &'static str, input: Input) -> Self {
        Self { name, label, value: String::new(), input, is_required: false, is_filter: true, help: "", group: "" }
    }

    /// A line of up to 200 characters.
    pub fn text(name: &'static str, label: &'static str) -> Self {
        Self::input(name, label, "maxlength=200")
    }

    /// An `<input>` with the given attributes, which are written without escaping.
    pub fn input(name: &'static str, label: &'static str, attributes: &'static str) -> Self {
        Self::new(name, label, Input::Text(attributes))
    }

    /// A required amount in yuan.
    pub fn amount(name: &'static str, label: &'static str) -> Self {
        Self::input(name, label, "class=sum inputmode=decimal autocomplete=off").required()
    }

    /// A QR code of `content`. The field's value is printed below it and submitted as a hidden field.
    pub fn qr_code(name: &'static str, label: &'static str, content: String) -> Self {
        Self::new(name, label, Input::QrCode(content))
    }

    /// A date input.
    pub fn day(name: &'static str, label: &'static str) -> Self {
        Self::input(name, label, "type=date")
    }

    /// A single checkbox.
    pub fn checkbox(name: &'static str, label: &'static str) -> Self {
        Self::new(name, label, Input::Checkbox)
    }

    /// A checkbox for each value and label. The field's value lists the checked ones, separated by commas.
    pub fn checkboxes(name: &'static str, label: &'static str, options: Vec<(&'static str, &'static str)>) -> Self {
        Self::new(name, label, Input::Checkboxes(options))
    }

    /// A text of several lines.
    pub fn text_area(name: &'static str, label: &'static str) -> Self {
        Self::new(name, label, Input::TextArea)
    }

    /// A file input. It must be the last field, because the others are read before the file is streamed.
    pub fn file(label: &'static str) -> Self {
        Self::new(crate::upload::FILE, label, Input::File).required()
    }

    /// A drop-down list of values and their labels.
    pub fn select(
        name: &'static str,
        label: &'static str,
        options: impl IntoIterator<Item = (impl ToString, impl ToString)>,
    ) -> Self {
        let options = options.into_iter().map(|(value, label)| (value.to_string(), label.to_string()));
        Self::new(name, label, Input::Select(options.collect()))
    }

    /// Replaces a drop-down list that has too many options with a text input. Its `label` says what to type.
    #[must_use]
    pub fn or_text(self, label: &'static str) -> Self {
        let is_too_long = matches!(&self.input, Input::Select(options) if options.len() > OPTIONS_MAX);
        if is_too_long { Self { label, input: Input::Text("maxlength=200"), ..self } } else { self }
    }

    /// A radio button for each value, label and explanation.
    pub fn radio(
        name: &'static str,
        label: &'static str,
        options: Vec<(&'static str, &'static str, &'static str)>,
    ) -> Self {
        Self::new(name, label, Input::Radio(options))
    }

    /// Sets the initial value.
    pub fn value(self, value: impl ToString) -> Self {
        Self { value: value.to_string(), ..self }
    }

    /// Makes the browser require a value.
    pub fn required(self) -> Self {
        Self { is_required: true, ..self }
    }

    /// Marks a field that chooses how the page presents its data, so that it is not listed as a filter.
    pub fn view_option(self) -> Self {
        Self { is_filter: false, ..self }
    }

    /// Adds an explanation in English.
    pub fn help(self, help: &'static str) -> Self {
        Self { help, ..self }
    }

    /// Begins a new line of the form with `title`, unless that is empty.
    pub fn starts_group(self, title: &'static str) -> Self {
        Self { group: title, ..self }
    }

    fn has(&self, value: &str) -> bool {
        self.value == value
    }

    fn lists(&self, value: &str) -> bool {
        self.value.split(',').any(|listed| listed.trim() == value)
    }

    /// Returns the value as the user sees it.
    fn shown_value(&self) -> &str {
        let Input::Select(options) = &self.input else { return &self.value };
        options.iter().find(|(value, _)| self.has(value)).map_or(&self.value, |(_, label)| label)
    }
}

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
    hidden: Vec<(&'static str, String)>,
    fields: Vec<Field>,
    buttons: Vec<Button>,
    /// For a form that needs confirmation: the label that expands it, and the consequence.
    confirmation: Option<(&'static str, String)>,
    /// Fields are stacked, not side by side.
    is_vertical: bool,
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
        self.hidden.extend(values.into_iter().map(|value| (name, value.to_string())));
        self
    }

    /// Adds a field.
    pub fn field(mut self, field: Field) -> Self {
        self.fields.push(field);
        self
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
            .filter(|field| is_filter && field.is_filter && request.query.non_empty(field.name).is_some());
        let describe = |field: &Field| {
            let text = format!("{}{}{}", field.label, request.t("：", ": "), field.shown_value());
            (text, request.link(path, &[("page", ""), (field.name, "")]))
        };
        active.map(describe).collect()
    }

    pub(super) const fn table(&self) -> Option<&Table> {
        self.table.as_ref()
    }

    fn has_file(&self) -> bool {
        self.fields.iter().any(|field| matches!(field.input, Input::File))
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
    /// Returns true if the page's error results from submitting this form.
    fn has_error(&self) -> bool {
        self.p.error.is_some() && self.form.action.split('?').next() == Some(self.request_path)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn select_with_too_many_options_becomes_a_text_input() {
        let field = |count: usize| Field::select("sp", "Merchant", vec![("id", "name"); count]).or_text("Merchant ID");
        assert!(matches!(field(OPTIONS_MAX).input, Input::Select(_)));
        assert!(matches!(field(OPTIONS_MAX + 1).input, Input::Text(_)));
    }
}
