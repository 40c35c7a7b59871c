//! The operation that a task requests, as the OpenAPI document describes it.

use mpss_api::samples::target;
use mpss_domain::Money;
use mpss_domain::staff::{Permission, Principal};
use serde_json::Value;

use super::Task;
use super::input::{Input, Kind, fields, visit};

/// An operation of the API.
pub(super) struct Operation {
    pub(super) id: &'static str,
    /// The HTTP method, in upper case.
    pub(super) method: &'static str,
    /// The path, with `{name}` for each parameter.
    pub(super) path: &'static str,
    /// The caller needs one of these.
    pub(super) permissions: Vec<Permission>,
    document: &'static Value,
    spec: &'static Value,
}

impl Default for Operation {
    fn default() -> Self {
        Self::named("")
    }
}

fn entries(object: &Value) -> impl Iterator<Item = (&str, &Value)> {
    object.as_object().into_iter().flatten().map(|(name, value)| (name.as_str(), value))
}

fn items(array: &Value) -> impl Iterator<Item = &Value> {
    array.as_array().into_iter().flatten()
}

fn has_type(schema: &Value, name: &str) -> bool {
    let is_named = |schema: &Value| schema["type"] == name || items(&schema["type"]).any(|one| one == name);
    is_named(schema) || items(&schema["oneOf"]).any(is_named)
}

impl Operation {
    pub(super) const fn named(id: &'static str) -> Self {
        Self { id, method: "", path: "", permissions: Vec::new(), document: &Value::Null, spec: &Value::Null }
    }

    fn find(document: &'static Value, id: &'static str) -> Option<Self> {
        entries(&document["paths"]).find_map(|(path, item)| {
            let (method, spec) = entries(item).find(|(_, spec)| spec["operationId"] == id)?;
            let method =
                ["POST", "PUT", "PATCH", "DELETE"].into_iter().find(|known| known.eq_ignore_ascii_case(method))?;
            let names = items(&spec["x-mpss-permission"]).filter_map(Value::as_str);
            Some(Self {
                id,
                method,
                path,
                permissions: names.filter_map(Permission::from_name).collect(),
                document,
                spec,
            })
        })
    }

    pub(super) fn is_open_to(&self, user: &Principal) -> bool {
        let is_of_one_company = matches!(self.spec["x-mpss-record"].as_str(), Some("Corporate" | "CorporateList"))
            || self.permissions.contains(&Permission::TokenCreate);
        (user.corporate.is_none() || is_of_one_company) && self.permissions.iter().any(|one| user.may_initiate(*one))
    }

    /// Returns `true` if `user` always needs a checker.
    pub(super) fn needs_approval(&self, user: &Principal) -> bool {
        let mut held = self.permissions.iter().filter(|permission| user.may_initiate(**permission));
        held.all(|permission| {
            permission.always_needs_approval()
                || permission.needs_approval_unless_administrator() && user.corporate.is_none()
        })
    }

    /// Returns the media type of the request's body, if it has one.
    pub(super) fn media_type(&self) -> Option<&'static str> {
        entries(&self.spec["requestBody"]["content"]).next().map(|(media_type, _)| media_type)
    }

    /// Returns the name and the description of each parameter in this `place`: `path` or `query`.
    pub(super) fn parameters(
        &self,
        place: &'static str,
    ) -> impl Iterator<Item = (&'static str, &'static Value)> + use<> {
        let all = items(&self.spec["parameters"]).filter(move |parameter| parameter["in"] == place);
        all.map(|parameter| (parameter["name"].as_str().unwrap_or_default(), parameter))
    }

    fn body(&self) -> &'static Value {
        target(self.document, &self.spec["requestBody"]["content"]["application/json"]["schema"])
    }

    pub(super) fn requires(&self, field: &str) -> bool {
        items(&self.body()["required"]).any(|required| required == field)
    }

    /// Returns the schema of the field `name` of an `object`, and whether it is required; `None` if there is none.
    fn field(&self, object: &'static Value, name: &str) -> Option<(&'static Value, bool)> {
        name.split_terminator('.').try_fold((object, true), |(parent, _), part| {
            let known = [&parent["properties"][part], &parent["additionalProperties"], &parent["items"]];
            let field = target(self.document, known.into_iter().find(|schema| schema.is_object())?);
            Some((field, items(&parent["required"]).any(|required| required == part)))
        })
    }

    /// Removes from `body` what a request cannot have: other fields, and nulls in place of absent values.
    pub(super) fn trim(&self, body: &mut Value) {
        self.trim_to(self.body(), body);
    }

    fn trim_to(&self, schema: &'static Value, value: &mut Value) {
        let schema = target(self.document, schema);
        match value {
            Value::Array(all) => all.iter_mut().for_each(|value| self.trim_to(&schema["items"], value)),
            Value::Object(all) if schema["properties"].is_object() => all.retain(|name, value| {
                let field = &schema["properties"][name];
                self.trim_to(field, value);
                let is_output = field["description"].as_str().is_some_and(|text| text.starts_with("In responses only"));
                field.is_object() && !is_output && (!value.is_null() || has_type(field, "null"))
            }),
            Value::Object(all) => {
                all.values_mut().for_each(|value| self.trim_to(&schema["additionalProperties"], value))
            }
            _ => {}
        }
    }

    /// Completes `inputs` from the schema of their `object`, and adds their contradictions to `faults`.
    fn bind(&self, inputs: &mut [Input], object: &'static Value, key: Option<&str>, faults: &mut Vec<String>) {
        visit(inputs, &mut |input| {
            if input.is_local || matches!(input.kind, Kind::File | Kind::Attachment) || key == Some(input.name.as_str())
            {
                return;
            }
            let mut parameters = self.parameters("path").chain(self.parameters("query"));
            let parameter = parameters.find(|(name, _)| *name == input.name && std::ptr::eq(object, self.body()));
            let parameter =
                parameter.map(|(_, spec)| (target(self.document, &spec["schema"]), spec["required"] == true));
            let Some((schema, is_required)) = parameter.or_else(|| self.field(object, &input.name)) else {
                faults.push(format!("the request has no field `{}`", input.name));
                return;
            };
            let is_list = matches!(input.kind, Kind::Rows(_) | Kind::Lines(_) | Kind::Checkboxes(_));
            if is_required && input.is_optional && input.cleared.is_null() && !is_list && !input.name.contains('.') {
                faults.push(format!("`{}` is optional, but the request needs it", input.name));
            }
            if !self.complete(input, schema, faults) {
                faults.push(format!("the kind of `{}` does not fit its schema", input.name));
            }
        });
    }

    /// Takes the limits and the type of `input` from its `schema`. Returns `false` if its kind does not fit.
    fn complete(&self, input: &mut Input, schema: &'static Value, faults: &mut Vec<String>) -> bool {
        let is_integer = has_type(schema, "integer");
        let is_text = has_type(schema, "string");
        let element = target(self.document, &schema["items"]);
        let max = match input.kind {
            Kind::Yuan if !is_integer => Some(Money::REQUEST_MAX.as_fen()),
            Kind::Percent => schema["maximum"].as_i64().or(Some(1_000_000)),
            _ => schema["maximum"].as_i64().or((schema["format"] == "int32").then_some(i32::MAX.into())),
        };
        input.range.get_or_insert(schema["minimum"].as_i64().unwrap_or(0)..=max.unwrap_or(i64::MAX));
        input.chars_max = input.chars_max.or_else(|| schema["maxLength"].as_u64()?.try_into().ok());
        input.is_integer = is_integer && !is_text || has_type(element, "integer");
        let name = input.name.as_str();
        let has_unit = name.ends_with("_fen") || name.ends_with("ppm") || name.contains("_ms") && is_integer;
        match &mut input.kind {
            Kind::Number => is_integer && !has_unit,
            Kind::Yuan => is_integer || is_text,
            Kind::Percent | Kind::Duration | Kind::Megabytes => is_integer,
            Kind::YesNo => has_type(schema, "boolean"),
            Kind::Switch => has_type(schema, "object"),
            Kind::Day => is_text && schema["format"] != "date-time",
            Kind::Time => is_text && schema["format"] != "date",
            Kind::Choice(_) | Kind::Hidden => is_text || is_integer,
            Kind::Checkboxes(_) => has_type(schema, "array"),
            Kind::Lines(line) => self.complete(line, element, faults),
            Kind::Rows(rows) => {
                let row =
                    if rows.key.is_some() { target(self.document, &schema["additionalProperties"]) } else { element };
                self.bind(&mut rows.inputs, row, rows.key.as_deref(), faults);
                row.is_object()
            }
            Kind::Fixed(_) | Kind::Group { .. } | Kind::File | Kind::Attachment => true,
            Kind::Text | Kind::TextArea | Kind::Secret | Kind::Phone | Kind::Url | Kind::Month | Kind::TimeOfDay => {
                is_text && !schema["enum"].is_array() && schema["format"] != "date" && schema["format"] != "date-time"
            }
        }
    }
}

impl Task {
    /// Completes the declaration from the OpenAPI `document`, and returns their contradictions.
    pub(super) fn bind(&mut self, document: &'static Value) -> Vec<String> {
        let Some(operation) = Operation::find(document, self.operation.id) else {
            return vec![format!("the API has no change called `{}`", self.operation.id)];
        };
        let mut faults = Vec::new();
        operation.bind(&mut self.subjects, operation.body(), None, &mut faults);
        // A form with a shape or a sender of its own has fields that the request lacks.
        let mut unchecked = Vec::new();
        let found = if self.shapes.is_some() || self.sender.is_some() { &mut unchecked } else { &mut faults };
        operation.bind(&mut self.inputs, operation.body(), None, found);

        let declared = [fields(&self.subjects), fields(&self.inputs)].concat();
        let parameters = operation.parameters("path").chain(operation.parameters("query"));
        let mut needed: Vec<_> =
            parameters.filter(|(_, spec)| spec["required"] == true).map(|(name, _)| name).collect();
        if self.source.is_none() {
            needed.extend(items(&operation.body()["required"]).filter_map(Value::as_str));
        }
        let is_computed = self.finish.is_some() || self.sender.is_some() || self.shapes.is_some();
        for name in needed.into_iter().filter(|_| !is_computed) {
            if !declared.iter().any(|input| input.name.split('.').next() == Some(name)) {
                faults.push(format!("no input has the required field `{name}`"));
            }
        }
        let has = |wanted: fn(&Kind) -> bool| declared.iter().any(|input| wanted(&input.kind));
        let takes_file = operation.media_type().is_some_and(|media_type| media_type != "application/json");
        if self.sender.is_none()
            && (takes_file != has(|kind| matches!(kind, Kind::File)) || has(|kind| matches!(kind, Kind::Attachment)))
        {
            faults.push("the files do not fit the request's body".to_owned());
        }
        if matches!(operation.method, "PUT" | "PATCH") && self.source.is_none() && !self.replaces_nothing {
            faults.push("the form replaces values, but does not start from the current ones".to_owned());
        }
        self.operation = operation;
        faults
    }
}
