//! Conversion between a form's text and the values of an API request.

use mpss_api::ApiProblem;
use mpss_client::{Request, encoded, yuan};
use mpss_core::amount::{parse_yuan, plain_yuan};
use mpss_domain::staff::Role;
use mpss_http::{ErrorCode, Problem};
use serde_json::{Value, json};

use crate::builder::Field;
use crate::catalogue::{Body, Input, Kind, Operation, Part};
use crate::form::{Fields, plain_number};
use crate::labels::{label, role_name};
use crate::lang::Lang;

/// The hidden field of a form that was filled with the current values. In such a form, an empty input clears its value.
pub const PREFILLED: &str = "prefilled";

impl Input {
    /// Returns the control of this input, showing `value`.
    pub fn field(&'static self, lang: Lang, value: &str) -> Field {
        let (name, title) = (self.name.as_str(), lang.t(&self.labels[0], &self.labels[1]).as_str());
        let select = |options: Vec<(&str, &str)>| Field::select(name, title, [("", "")].into_iter().chain(options));
        let field = match &self.kind {
            Kind::List { .. } if name == "roles" => {
                Field::checkboxes(name, title, Role::ALL.map(|role| (role.name(), role_name(lang, role))).into())
            }
            Kind::Text | Kind::Number | Kind::List { .. } => Field::input(name, title, "autocomplete=off"),
            Kind::PhoneNumber => Field::input(name, title, "type=tel autocomplete=off"),
            Kind::Yuan | Kind::Fen => Field::input(name, title, "class=sum inputmode=decimal autocomplete=off"),
            Kind::Secret => Field::input(name, title, "autocomplete=off spellcheck=false"),
            Kind::Day => Field::day(name, title),
            Kind::Document | Kind::Json => Field::text_area(name, title),
            Kind::Boolean => select(vec![("true", lang.t("是", "Yes")), ("false", lang.t("否", "No"))]),
            Kind::Choice(values) => select(values.iter().map(|value| (*value, label(lang, value))).collect()),
        };
        let field = field.value(if matches!(self.kind, Kind::Secret) { "" } else { value }).help(&self.help);
        if self.is_required { field.required() } else { field }
    }

    /// Returns the text with which `operation` starts a change of the document `current`. The version makes the API
    /// refuse the form if another change has come first.
    pub fn initial_text(&self, operation: &str, current: &Value) -> String {
        let scalar = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        match (self.name.as_str(), &self.kind, self.name.split('.').fold(current, |parent, name| &parent[name])) {
            // This operation takes the version that was read, and the others take the next.
            ("version", _, version) if operation == "set_accounting_policy" => version.to_string(),
            ("version", _, version) if self.is_required || operation == "set_agreement" => {
                (version.as_u64().unwrap_or(0) + 1).to_string()
            }
            // The API chooses the next version and the earliest day.
            ("version" | "valid_from", ..) | (.., Value::Null) => String::new(),
            (_, Kind::Fen, Value::Number(fen)) => yuan(fen.as_i128().unwrap_or(0)),
            (_, Kind::Json, value) => format!("{value:#}"),
            (.., Value::Array(values)) => values.iter().map(scalar).collect::<Vec<_>>().join(", "),
            (.., value) => scalar(value),
        }
    }

    /// Returns a number or an amount that the user entered as the API writes it, and other text unchanged.
    fn plain(&self, text: &str) -> String {
        match self.kind {
            Kind::PhoneNumber => plain_number(text),
            Kind::Yuan | Kind::Fen => plain_yuan(text),
            _ => text.to_owned(),
        }
    }

    /// Converts what the user entered. Text that is not of this type is left for the API to reject.
    fn parse(&self, text: &str) -> Result<Value, ApiProblem> {
        let invalid = |code, detail: String| ApiProblem::from(Problem::field(code, self.name.clone(), detail));
        let number = |text: &str| text.parse::<i64>().map_or_else(|_| json!(text), Value::from);
        Ok(match self.kind {
            Kind::Number => number(text),
            Kind::Boolean => json!(text == "true"),
            Kind::Fen => parse_yuan(text)
                .and_then(|fen| i64::try_from(fen).ok())
                .ok_or_else(|| {
                    invalid(ErrorCode::InvalidAmount, "expected an amount in yuan, such as 12.50".to_owned())
                })?
                .into(),
            Kind::List { of_numbers } => {
                let values = text.split([',', '，', '、', ' ']).filter(|value| !value.is_empty());
                values.map(|value| if of_numbers { number(value) } else { json!(value) }).collect()
            }
            Kind::Json => {
                serde_json::from_str(text).map_err(|error| invalid(ErrorCode::InvalidValue, error.to_string()))?
            }
            // Browsers send CRLF.
            Kind::Document => json!(text.replace("\r\n", "\n")),
            Kind::Text | Kind::PhoneNumber | Kind::Yuan | Kind::Secret | Kind::Day | Kind::Choice(_) => json!(text),
        })
    }
}

impl Operation {
    /// Returns the path with the parameters in `fields`.
    ///
    /// # Errors
    /// `missing_field` names a parameter without a value.
    pub fn path_with(&self, fields: &Fields) -> Result<String, ApiProblem> {
        let mut parameters = self.inputs.iter().filter(|input| input.part == Part::Path);
        parameters.try_fold(self.path.to_owned(), |path, input @ Input { name, .. }| match fields.non_empty(name) {
            Some(value) => Ok(path.replace(&format!("{{{name}}}"), &encoded(&input.plain(value)))),
            None => Err(Problem::field(ErrorCode::MissingField, name.clone(), "this field is required").into()),
        })
    }

    /// Builds the request from a form, without its idempotency key and file.
    pub fn request(&self, fields: &Fields) -> Result<Request, ApiProblem> {
        let (mut request, mut body) = (Request::new(self.method, self.path_with(fields)?), json!({}));
        let is_prefilled = fields.non_empty(PREFILLED).is_some();
        for input in &self.inputs {
            let text = input.plain(&fields.all(&input.name).join(","));
            let value = match (input.part, &input.kind) {
                (Part::Query, _) if !text.is_empty() => {
                    request = request.query(&[(input.name.as_str(), text.as_str())]);
                    continue;
                }
                (Part::Path | Part::Query, _) => continue,
                _ if !text.is_empty() => input.parse(&text)?,
                (_, Kind::List { .. }) if is_prefilled => json!([]),
                _ if is_prefilled && input.is_nullable => Value::Null,
                _ => continue,
            };
            *input.name.split('.').fold(&mut body, |parent, name| &mut parent[name]) = value;
        }
        if let Value::Object(all) = &mut body {
            // An object of which nothing was entered is absent.
            all.retain(|_, value| {
                value.as_object().is_none_or(|parts| parts.is_empty() || !parts.values().all(Value::is_null))
            });
        }
        Ok(match self.body {
            Body::None => request,
            Body::Json => request.json(body),
            Body::File(media_type) => request.header("content-type", media_type),
        })
    }
}
