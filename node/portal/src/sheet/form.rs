//! Forms of a sheet.

use super::Table;

/// How a field is filled in.
pub(super) enum Input {
    Text,
    Day,
    File,
    Tick,
    /// Value and label of each option.
    Choice(Vec<(String, String)>),
    /// Value, label and explanation of each; all are in sight.
    Ways(Vec<(&'static str, &'static str, &'static str)>),
}

/// A field with its label.
pub(crate) struct Field {
    pub(super) name: &'static str,
    pub(super) label: &'static str,
    pub(super) value: String,
    pub(super) input: Input,
    pub(super) is_required: bool,
}

impl Field {
    fn new(name: &'static str, label: &'static str, input: Input) -> Self {
        Self { name, label, value: String::new(), input, is_required: false }
    }

    pub(crate) fn text(name: &'static str, label: &'static str) -> Self {
        Self::new(name, label, Input::Text)
    }

    pub(crate) fn day(name: &'static str, label: &'static str) -> Self {
        Self::new(name, label, Input::Day)
    }

    pub(crate) fn tick(name: &'static str, label: &'static str) -> Self {
        Self::new(name, label, Input::Tick)
    }

    /// It has to be the last field of its form: the others are read before the file is passed on.
    pub(crate) fn file(label: &'static str) -> Self {
        Self::new(crate::upload::FILE, label, Input::File).required()
    }

    pub(crate) fn choice(
        name: &'static str,
        label: &'static str,
        options: impl IntoIterator<Item = (impl ToString, impl ToString)>,
    ) -> Self {
        let options = options.into_iter().map(|(value, label)| (value.to_string(), label.to_string()));
        Self::new(name, label, Input::Choice(options.collect()))
    }

    pub(crate) fn ways(
        name: &'static str,
        label: &'static str,
        ways: Vec<(&'static str, &'static str, &'static str)>,
    ) -> Self {
        Self::new(name, label, Input::Ways(ways))
    }

    pub(crate) fn filled(self, value: impl ToString) -> Self {
        Self { value: value.to_string(), ..self }
    }

    pub(crate) fn required(self) -> Self {
        Self { is_required: true, ..self }
    }

    pub(super) fn has(&self, value: &str) -> bool {
        self.value == value
    }
}

/// A button; one with a decision sends it in the field `decision`.
pub(super) struct Button {
    pub(super) label: String,
    pub(super) class: &'static str,
    pub(super) decision: &'static str,
}

/// A form.
#[derive(Default)]
pub(crate) struct Form {
    pub(super) action: String,
    /// False for one that only asks.
    pub(super) changes: bool,
    /// Rows that it is about, above its fields.
    pub(super) table: Option<Table>,
    pub(super) hidden: Vec<(&'static str, String)>,
    pub(super) fields: Vec<Field>,
    pub(super) buttons: Vec<Button>,
    /// For what can not be undone: the words that open the form, and what it will do.
    pub(super) question: Option<(&'static str, String)>,
}

impl Form {
    /// A form that changes something.
    pub(crate) fn post(action: impl Into<String>) -> Self {
        Self { action: action.into(), changes: true, ..Self::default() }
    }

    /// A form that asks for a page or a file.
    pub(crate) fn get(action: impl Into<String>) -> Self {
        Self { action: action.into(), ..Self::default() }
    }

    pub(crate) fn about(self, table: Table) -> Self {
        Self { table: Some(table), ..self }
    }

    pub(crate) fn hidden(mut self, name: &'static str, values: impl IntoIterator<Item = impl ToString>) -> Self {
        self.hidden.extend(values.into_iter().map(|value| (name, value.to_string())));
        self
    }

    pub(crate) fn field(mut self, field: Field) -> Self {
        self.fields.push(field);
        self
    }

    pub(crate) fn button(self, label: &str) -> Self {
        let class = if self.changes { "" } else { "quiet" };
        self.with(label, class, "")
    }

    pub(crate) fn approving(self, label: &str) -> Self {
        self.with(label, "", "approve")
    }

    pub(crate) fn rejecting(self, label: &str) -> Self {
        self.with(label, "quiet", "reject")
    }

    /// Hidden behind `opener` until it is wanted, and sent by a button of the same words.
    pub(crate) fn asking(self, opener: &'static str, consequence: &str) -> Self {
        Self { question: Some((opener, consequence.to_owned())), ..self }.with(opener, "danger", "")
    }

    fn with(mut self, label: &str, class: &'static str, decision: &'static str) -> Self {
        self.buttons.push(Button { label: label.to_owned(), class, decision });
        self
    }

    pub(super) fn has_file(&self) -> bool {
        self.fields.iter().any(|field| matches!(field.input, Input::File))
    }
}
