//! The texts of a form's controls: those with which it starts, and their conversion to a document.
//!
//! A control whose text is unchanged or absent keeps its value exactly. Rows are listed by repeating the name of their
//! input, once for each row's number, and each row carries its original values in a hidden field.

use std::collections::BTreeSet;

use mpss_http::ErrorCode;
use serde_json::{Value, json};

use super::document::{decode, elements, encode, get, is_same, set};
use super::input::{Input, Kind, Rows, fields};
use super::{Scope, options};
use crate::form::Fields;
use crate::layout::FormError;
use crate::request::PageRequest;

/// Names of controls with their texts.
pub(super) type Texts = Vec<(String, String)>;

/// Returns the name of the control with the unit of the duration `key`.
pub(super) fn unit_key(key: &str) -> String {
    format!("{key}.unit")
}

/// Returns the name of the hidden field with the original values of the row whose controls begin with `prefix`.
pub(super) fn origin_key(prefix: &str) -> String {
    format!("{prefix}~")
}

/// Returns `true` if `name` is an [`origin_key`].
pub(super) fn is_origin_key(name: &str) -> bool {
    name.ends_with('~')
}

/// Returns the numbers of the rows of `key`.
pub(super) fn row_numbers(form: &Fields, key: &str) -> Vec<u16> {
    // Repeated numbers would multiply the rows within rows.
    let numbers: BTreeSet<_> = form.all(key).into_iter().filter_map(|number| number.parse().ok()).collect();
    numbers.into_iter().collect()
}

/// Adds the texts of the controls of `inputs` that show `document`, which is null if there are no current values.
pub(super) fn fill(inputs: &[Input], prefix: &str, document: &Value, texts: &mut Texts) {
    for input in inputs {
        let key = format!("{prefix}{}", input.key);
        let stored = if input.is_prefilled() { get(document, &input.name) } else { &Value::Null };
        // An optional value that is absent is a current value too.
        let is_unset = stored.is_null() && (document.is_null() || !input.is_optional || input.is_fresh);
        let value = if is_unset { &input.initial } else { stored };
        let text = input.text_of(value);
        match &input.kind {
            Kind::Group { inputs, .. } => fill(inputs, prefix, document, texts),
            Kind::Rows(rows) => {
                let mut all = rows.split(value);
                all.resize(all.len().max(if input.is_optional { 0 } else { rows.count_min }), Value::Null);
                texts.push((key.clone(), String::new()));
                all.iter().enumerate().for_each(|(number, row)| fill_row(rows, &key, number, row, texts));
            }
            Kind::Duration => {
                let (number, unit) = text.split_once(' ').unwrap_or_else(|| ("", input.default_unit()));
                texts.extend([(unit_key(&key), unit.to_owned()), (key, number.to_owned())]);
            }
            Kind::File | Kind::Attachment | Kind::Hidden | Kind::Fixed(_) => {}
            _ => texts.push((key, text.clone())),
        }
        for branch in &input.branches {
            // A field of several branches may mean something else in each.
            let mut own = document.clone();
            if !branch.applies_to(&text) {
                let active = input.branches.iter().filter(|branch| branch.applies_to(&text));
                active
                    .flat_map(|branch| fields(&branch.inputs))
                    .for_each(|field| set(&mut own, &field.name, Value::Null));
            }
            fill(&branch.inputs, prefix, &own, texts);
        }
    }
}

/// Adds the texts of one row, which is null if it is new.
pub(super) fn fill_row(rows: &Rows, key: &str, number: usize, row: &Value, texts: &mut Texts) {
    let prefix = format!("{key}.{number}.");
    texts.push((key.to_owned(), number.to_string()));
    texts.extend((!row.is_null()).then(|| (origin_key(&prefix), encode(row))));
    fill(&rows.inputs, &prefix, row, texts);
}

/// Returns the rows whose control is `key`.
pub(super) fn rows_at<'a>(inputs: &'a [Input], key: &str) -> Option<&'a Rows> {
    fields(inputs).into_iter().find_map(|input| {
        let Kind::Rows(rows) = &input.kind else { return None };
        match key.strip_prefix(&input.key)? {
            "" => Some(rows),
            rest => rows_at(&rows.inputs, rest.strip_prefix('.')?.split_once('.')?.1),
        }
    })
}

/// A control that has been read.
pub(super) struct Control<'a> {
    /// The dotted name of its value in the document.
    pub(super) path: String,
    pub(super) key: String,
    pub(super) input: &'a Input,
}

/// Reads a submitted form.
pub(super) struct Reader<'a> {
    scope: Scope<'a>,
    form: &'a Fields,
    pub(super) controls: Vec<Control<'a>>,
    pub(super) errors: Vec<FormError>,
}

impl<'a> Reader<'a> {
    pub(super) const fn new(scope: Scope<'a>, form: &'a Fields) -> Self {
        Self { scope, form, controls: Vec::new(), errors: Vec::new() }
    }

    /// Changes `document` as the form does.
    pub(super) fn read(&mut self, inputs: &'a [Input], document: &mut Value) {
        self.read_within(inputs, ["", ""], document);
    }

    /// `prefixes` are those of the controls' names and of the values' paths.
    fn read_within(&mut self, inputs: &'a [Input], prefixes: [&str; 2], document: &mut Value) {
        let scope = self.scope;
        for input in inputs.iter().filter(|input| input.is_shown(&scope)) {
            if let Kind::Group { inputs, .. } = &input.kind {
                self.read_within(inputs, prefixes, document);
                continue;
            }
            let key = format!("{}{}", prefixes[0], input.key);
            let path = format!("{}{}", prefixes[1], input.name).trim_end_matches('.').to_owned();
            let old = get(document, &input.name).clone();
            let result = match &input.kind {
                Kind::File | Kind::Attachment => Ok(old.clone()),
                Kind::Fixed(value) => Ok(value.clone()),
                Kind::Rows(rows) if self.form.has(&key) => self.read_rows(input, rows, [&key, &path], &old),
                _ => input.read_value(&scope, self.form, &key, &old).and_then(|new| input.checked(&scope, new)),
            };
            match result {
                Ok(new) => {
                    let text = input.text_of(&new);
                    let is_changed = text != input.text_of(&old);
                    set(document, &input.name, new);
                    self.read_branches(input, &text, is_changed, prefixes, document);
                }
                Err(error) => self.errors.push(FormError { field: key.clone(), ..error }),
            }
            self.controls.push(Control { path, key, input });
        }
    }

    /// Reads the branches for `text`. A changed choice clears the values of its other branches.
    fn read_branches(
        &mut self,
        input: &'a Input,
        text: &str,
        is_changed: bool,
        prefixes: [&str; 2],
        document: &mut Value,
    ) {
        let (active, inactive): (Vec<_>, Vec<_>) = input.branches.iter().partition(|branch| branch.applies_to(text));
        let kept: Vec<_> = active.iter().flat_map(|branch| fields(&branch.inputs)).collect();
        for field in inactive.into_iter().flat_map(|branch| fields(&branch.inputs)) {
            if is_changed && !get(document, &field.name).is_null() && !kept.iter().any(|kept| kept.name == field.name) {
                set(document, &field.name, field.cleared.clone());
            }
        }
        active.into_iter().for_each(|branch| self.read_within(&branch.inputs, prefixes, document));
    }

    fn read_rows(
        &mut self,
        input: &Input,
        rows: &'a Rows,
        [key, path]: [&str; 2],
        old: &Value,
    ) -> Result<Value, FormError> {
        let lang = self.scope.lang;
        let mut all: Vec<Value> = Vec::new();
        for number in row_numbers(self.form, key) {
            let prefix = format!("{key}.{number}.");
            let origin = decode(self.form.get(&origin_key(&prefix))).filter(Value::is_object);
            if origin.is_none()
                && self.is_untouched(rows, &prefix)
                && (input.is_optional || all.len() >= rows.count_min)
            {
                continue;
            }
            let mut row = origin.unwrap_or_else(|| json!({}));
            self.read_within(&rows.inputs, [&prefix, &format!("{path}.{}.", all.len())], &mut row);
            if let Some(name) = &rows.key
                && !get(&row, name).is_null()
                && all.iter().any(|other| get(other, name) == get(&row, name))
            {
                let text =
                    lang.t("与前面的一行重复，请修改或删除。", "An earlier row has this value. Change or remove one.");
                self.errors.push(FormError::new(&format!("{prefix}{name}"), text, ErrorCode::DuplicateField.code()));
            }
            all.push(row);
        }
        if !input.is_optional && all.len() < rows.count_min {
            let min = rows.count_min;
            let text = lang.t(format!("请至少填写 {min} 项。"), format!("Add at least {min}."));
            return Err(input.error(ErrorCode::MissingField, &text));
        }
        let new = rows.join(all);
        Ok(if old.is_null() && is_same(&new, old) { Value::Null } else { new })
    }

    /// Returns `true` if the user has entered nothing in a new row.
    fn is_untouched(&self, rows: &Rows, prefix: &str) -> bool {
        let mut blank = Texts::new();
        fill(&rows.inputs, prefix, &Value::Null, &mut blank);
        let mut entered =
            self.form.without("").filter(|(name, text)| name.starts_with(prefix) && !text.trim().is_empty());
        entered.all(|entered| blank.iter().any(|(name, text)| (name.as_str(), text.as_str()) == entered))
    }
}

impl Input {
    /// Reads this input from a hand-written form. Returns the value as the API takes it; null if it is empty.
    ///
    /// # Errors
    /// The error says what is allowed, in the language of the request.
    pub fn read(&self, request: &PageRequest, form: &Fields) -> Result<Value, FormError> {
        self.read_value(&Scope::new(request, form, &Value::Null), form, &self.key, &Value::Null)
    }

    /// Returns `value` if it is empty or passes the input's [check](Self::check).
    fn checked(&self, scope: &Scope<'_>, value: Value) -> Result<Value, FormError> {
        self.check.as_ref().filter(|_| !value.is_null()).map_or(Ok(()), |check| check(&value, scope))?;
        Ok(value)
    }

    /// Returns the text of the control `key`, in the form of [`Self::text_of`].
    pub(super) fn entered(&self, form: &Fields, key: &str) -> String {
        match &self.kind {
            Kind::Duration => {
                form.non_empty(key).map(|number| format!("{number} {}", form.get(&unit_key(key)))).unwrap_or_default()
            }
            Kind::Checkboxes(_) => {
                form.all(key).into_iter().filter(|value| !value.is_empty()).collect::<Vec<_>>().join(",")
            }
            // Browsers send CRLF, and the white space of a document may matter.
            Kind::TextArea if form.non_empty(key).is_some() => form.verbatim(key).replace("\r\n", "\n"),
            _ => form.get(key).replace("\r\n", "\n"),
        }
    }

    pub(super) fn read_value(
        &self,
        scope: &Scope<'_>,
        form: &Fields,
        key: &str,
        old: &Value,
    ) -> Result<Value, FormError> {
        let lang = scope.lang;
        let text = self.entered(form, key);
        let is_absent = !form.has(key);
        if !old.is_null() && (is_absent || text == self.text_of(old)) {
            return Ok(old.clone());
        }
        if is_absent && !self.initial.is_null() && scope.current.is_null() {
            return Ok(self.initial.clone());
        }
        if text.is_empty() {
            let (zh, en) = match self.kind {
                Kind::Switch => return Ok(Value::Null),
                _ if self.is_optional && old.is_null() => return Ok(Value::Null),
                Kind::Checkboxes(_) | Kind::Lines(_) if self.is_optional => return Ok(json!([])),
                _ if self.is_optional => return Ok(self.cleared.clone()),
                Kind::Checkboxes(_) => ("请至少勾选一项。", "Select at least one."),
                Kind::Choice(_) | Kind::YesNo => ("请选择一项。", "Select one."),
                Kind::Hidden => {
                    ("链接不完整，请返回上一页重新进入。", "The link is incomplete. Go back and open it again.")
                }
                _ => ("请填写此项。", "Fill in this field."),
            };
            return Err(self.error(ErrorCode::MissingField, lang.t(zh, en)));
        }
        match &self.kind {
            Kind::Switch => Ok(if self.parse(lang, &text)? == true { json!({}) } else { Value::Null }),
            Kind::Choice(options) => self.read_option(scope, &options.offered(scope, &elements(old)), &text),
            Kind::Checkboxes(options) => {
                let current = elements(old);
                let offered = options.offered(scope, &current);
                let mut seen = BTreeSet::new();
                let mut chosen: Vec<_> = text.split(',').map(str::trim).filter(|value| seen.insert(*value)).collect();
                // The current values keep their order.
                chosen.sort_by_key(|value| current.iter().take_while(|known| known != value).count());
                chosen.into_iter().map(|value| self.read_option(scope, &offered, value)).collect()
            }
            Kind::Lines(line) => {
                let lines = text.lines().map(str::trim).zip(1..).filter(|(text, _)| !text.is_empty());
                let values = lines.map(|(text, number)| {
                    line.parse(lang, text).map_err(|error| {
                        let place = lang.t(format!("第 {number} 行："), format!("Line {number}: "));
                        FormError { text: place + &error.text, ..error }
                    })
                });
                values.collect()
            }
            _ => self.parse(lang, &text),
        }
    }

    /// Reads the value or the full name of an option. A part of a name is not enough, because it may be mistyped.
    fn read_option(&self, scope: &Scope<'_>, offered: &options::Labelled, text: &str) -> Result<Value, FormError> {
        let lang = scope.lang;
        if let Some((value, _)) = options::find(offered, text) {
            return Self { chars_max: None, is_integer: self.is_integer, ..Self::default() }.parse(lang, value);
        }
        let rule = match options::search(offered, text).len() {
            _ if offered.len() <= super::controls::OPTIONS_MAX => {
                lang.t("请从列表中选择。", "Select from the list.").to_owned()
            }
            0 => lang.t("没有找到，请输入名称中的几个字。", "Nothing was found. Enter a part of the name.").to_owned(),
            count => lang.t(format!("找到 {count} 项，请从中选择。"), format!("Found {count}. Select one.")),
        };
        Err(self.error(ErrorCode::InvalidChoice, &rule))
    }
}
