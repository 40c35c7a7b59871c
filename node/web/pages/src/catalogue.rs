//! The staff operations of the API and their inputs, read from its OpenAPI document.

use mpss_domain::staff::{Permission, Principal};
use mpss_values::{PhoneNumber, Yuan};
use serde_json::Value;

use crate::capability::{Capability, FormLabels};
use crate::field_labels;
use crate::lang::Lang;

/// Operations that have no form. A checker decides on the approvals page, which shows what will change. A work
/// order's page has its files, and only its customer closes it. Only `mpss import` can send the pages of an import.
const WITHOUT_FORM: [&str; 8] = [
    "check_import_page",
    "start_import",
    "allow_import_keys",
    "apply_import_page",
    "decide_approval",
    "sign_out",
    "get_work_order_attachment",
    "close_work_order",
];

/// All operations that a staff user can request.
pub struct Catalogue {
    /// The operations, ordered by path.
    pub operations: Vec<Operation>,
}

impl Catalogue {
    /// Reads the operations from the OpenAPI `document`, and their texts from `capabilities`.
    #[must_use]
    pub fn new(document: &'static Value, capabilities: &'static [Capability]) -> Self {
        let paths = entries(&document["paths"]).filter(|(path, _)| path.starts_with("/v1/"));
        let all = paths.flat_map(|(path, item)| {
            entries(item).filter_map(move |(method, _)| Operation::parse(document, capabilities, path, method))
        });
        Self { operations: all.collect() }
    }

    /// Returns the operation with this id, if `user` may request it.
    pub fn find(&self, user: &Principal, id: &str) -> Option<&Operation> {
        self.operations.iter().find(|operation| operation.id == id && operation.is_open_to(user))
    }
}

/// An operation of the API.
pub struct Operation {
    document: &'static Value,
    capabilities: &'static [Capability],
    /// The OpenAPI operation id.
    pub id: &'static str,
    /// The HTTP method, in upper case.
    pub method: &'static str,
    /// The path, with `{name}` for each parameter.
    pub path: &'static str,
    /// The OpenAPI tag.
    pub tag: &'static str,
    summary: &'static str,
    /// Further explanation, in English.
    pub description: &'static str,
    /// The caller needs one of these.
    permissions: Vec<Permission>,
    /// Whether the administrator of a corporate customer can use it for that customer alone.
    is_of_one_company: bool,
    /// The kind of the request's body.
    pub body: Body,
    /// The inputs in display order.
    pub inputs: Vec<Input>,
    /// True if a GET of the same path returns the values that this operation replaces.
    pub replaces: bool,
    /// The schema of a successful JSON response; null if there is none.
    response: &'static Value,
}

/// The body of a request.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Body {
    /// No body.
    None,
    /// A JSON object.
    Json,
    /// A file of this media type.
    File(&'static str),
}

/// The part of a request that an input fills.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Part {
    /// A parameter in the path.
    Path,
    /// A query parameter.
    Query,
    /// A field of the body.
    Body,
}

/// A parameter, or a field of the body.
pub struct Input {
    /// The name; for a nested field, the names of its parents too, joined by dots.
    pub name: String,
    /// The part of the request that has the value.
    pub part: Part,
    /// The type of the value.
    pub kind: Kind,
    /// Whether the form needs a value.
    pub is_required: bool,
    /// Whether the API accepts `null`.
    pub is_nullable: bool,
    /// The label in Chinese and in English.
    pub labels: [String; 2],
    /// An explanation in English.
    pub help: String,
}

/// The type of an input.
pub enum Kind {
    /// One line of text.
    Text,
    /// A text of several lines.
    Document,
    /// A text that is never shown again.
    Secret,
    /// A date.
    Day,
    /// One of these values.
    Choice(Vec<&'static str>),
    /// Yes or no.
    Boolean,
    /// An integer. Other text is sent as it is, because a rate may also be a percentage.
    Number,
    /// A subscriber's number.
    PhoneNumber,
    /// An amount in yuan.
    Yuan,
    /// An integer amount in fen, which the user enters in yuan.
    Fen,
    /// An array of texts or of numbers, separated by commas.
    List {
        /// Whether the elements are numbers.
        of_numbers: bool,
    },
    /// A map, or an array of objects.
    Json,
}

fn entries(object: &'static Value) -> impl Iterator<Item = (&'static str, &'static Value)> {
    object.as_object().into_iter().flatten().map(|(name, value)| (name.as_str(), value))
}

fn items(array: &'static Value) -> impl Iterator<Item = &'static Value> {
    array.as_array().into_iter().flatten()
}

fn text(value: &'static Value) -> &'static str {
    value.as_str().unwrap_or_default()
}

/// Returns the name that a reference has; empty for an inline schema.
fn schema_name(schema: &'static Value) -> &'static str {
    text(&schema["$ref"]).rsplit('/').next().unwrap_or_default()
}

fn has_type(schema: &'static Value, name: &str) -> bool {
    let is_named = |schema: &'static Value| schema["type"] == name || items(&schema["type"]).any(|one| one == name);
    is_named(schema) || items(&schema["oneOf"]).any(is_named)
}

/// Returns `true` if `schema` is that of a `T` in a request.
fn has_format<T: mpss_values::Value>(schema: &'static Value) -> bool {
    schema["pattern"].is_string() && schema["pattern"].as_str() == T::FORMAT.request_schema().pattern.as_deref()
}

/// Returns `true` if `help` has no word, other than articles and the like, that `label` lacks.
fn repeats_label(help: &str, label: &str) -> bool {
    let words = |text: &str| -> Vec<String> {
        let all = text.split(|letter: char| !letter.is_alphanumeric());
        all.filter(|word| !word.is_empty()).map(str::to_lowercase).collect()
    };
    let known = words(&format!("{label} a an the of its s"));
    words(help).iter().all(|word| known.contains(word))
}

impl Operation {
    /// Returns the short label of the button that opens the form from another page.
    pub(crate) fn button(&self, lang: Lang) -> &'static str {
        let found = self.labels().flat_map(|labels| labels.buttons).find(|(id, ..)| *id == self.id);
        found.map_or_else(|| self.title(lang), |(_, zh, en)| lang.t(*zh, *en))
    }

    fn labels(&self) -> impl Iterator<Item = &'static FormLabels> {
        self.capabilities.iter().map(|capability| &capability.labels)
    }

    /// Returns the name of the response's schema; empty if it has none.
    pub fn response_schema(&self) -> &'static str {
        schema_name(self.response)
    }

    /// Returns the name of the schema of the items in the response's list with the dotted name `list`.
    pub fn item_schema(&self, list: &str) -> &'static str {
        let list =
            list.split_terminator('.').fold(self.response, |object, part| &self.resolve(object)["properties"][part]);
        schema_name(&self.resolve(list)["items"])
    }

    /// Follows references, and skips the `null` of an optional value.
    fn resolve(&self, schema: &'static Value) -> &'static Value {
        mpss_api::samples::target(self.document, schema)
    }

    fn parse(
        document: &'static Value,
        capabilities: &'static [Capability],
        path: &'static str,
        method: &str,
    ) -> Option<Self> {
        let item: &'static Value = &document["paths"][path];
        let (spec, method) =
            (&item[method], ["GET", "POST", "PUT", "PATCH"].into_iter().find(|m| m.eq_ignore_ascii_case(method))?);
        let permissions: Vec<_> =
            items(&spec["x-mpss-permission"]).map(text).filter_map(Permission::from_name).collect();
        let id = text(&spec["operationId"]);
        if permissions.first()?.rule().makers.is_empty() || WITHOUT_FORM.contains(&id) {
            return None;
        }
        let content = &spec["requestBody"]["content"];
        let success = entries(&spec["responses"]).find(|(status, _)| status.starts_with('2'));
        let success = success.map_or(&Value::Null, |(_, response)| response);
        let mut operation = Self {
            document,
            capabilities,
            id,
            method,
            path,
            tag: text(&spec["tags"][0]),
            summary: text(&spec["summary"]),
            description: text(&spec["description"]),
            is_of_one_company: matches!(text(&spec["x-mpss-record"]), "Corporate" | "CorporateList")
                || permissions.contains(&Permission::TokenCreate),
            permissions,
            body: match entries(content).next() {
                None => Body::None,
                Some(("application/json", _)) => Body::Json,
                Some((media_type, _)) => Body::File(media_type),
            },
            inputs: Vec::new(),
            replaces: matches!(method, "PUT" | "PATCH") && item["get"].is_object(),
            response: &success["content"]["application/json"]["schema"],
        };
        for parameter in items(&spec["parameters"]).filter(|parameter| parameter["in"] != "header") {
            let part = if parameter["in"] == "path" { Part::Path } else { Part::Query };
            let (name, help) = (text(&parameter["name"]).to_owned(), text(&parameter["description"]));
            operation.add_input(name, part, &parameter["schema"], help, parameter["required"] == true);
        }
        operation.add_fields("", operation.resolve(&content["application/json"]["schema"]), true);
        operation
            .inputs
            .sort_by_cached_key(|input| (input.part, !input.is_required, field_labels::position(&input.name)));
        Some(operation)
    }

    fn add_fields(&mut self, prefix: &str, object: &'static Value, is_required: bool) {
        for (name, field) in entries(&object["properties"]) {
            let is_required = is_required && items(&object["required"]).any(|required| required == name);
            let help = field["description"].as_str().unwrap_or_else(|| text(&self.resolve(field)["description"]));
            if self.resolve(field)["properties"].is_object() {
                self.add_fields(&format!("{prefix}{name}."), self.resolve(field), is_required);
            } else if !help.contains("must match the path") && !help.starts_with("In responses only") {
                self.add_input(format!("{prefix}{name}"), Part::Body, field, help, is_required);
            }
        }
    }

    fn add_input(&mut self, name: String, part: Part, field: &'static Value, help: &str, is_required: bool) {
        if self.inputs.iter().any(|input| input.name == name) {
            return;
        }
        let schema = self.resolve(field);
        let mut help = help.replace('`', "");
        let element = self.resolve(&schema["items"]);
        let kind = match text(&schema["format"]) {
            _ if schema["enum"].is_array() => Kind::Choice(items(&schema["enum"]).filter_map(Value::as_str).collect()),
            _ if has_type(schema, "boolean") => Kind::Boolean,
            _ if has_type(schema, "integer") && name.ends_with("_fen") => Kind::Fen,
            _ if has_type(schema, "integer") => Kind::Number,
            _ if has_type(schema, "object") || has_type(element, "object") => Kind::Json,
            _ if has_type(schema, "array") => Kind::List { of_numbers: has_type(element, "integer") },
            _ if has_format::<Yuan>(schema) => Kind::Yuan,
            _ if has_format::<PhoneNumber>(schema) => Kind::PhoneNumber,
            "password" => Kind::Secret,
            "date" => Kind::Day,
            _ if matches!(name.as_str(), "full_name" | "id_number") => Kind::Secret,
            _ if name == "text" => Kind::Document,
            _ => Kind::Text,
        };
        match kind {
            Kind::Json if element.is_object() => {
                let [_, example] = mpss_api::samples::examples(self.document, element);
                help = format!("{help} JSON, such as [{example}]");
            }
            // The user enters yuan.
            Kind::Fen => help = help.replace(", in fen", "").replace(" in fen", ""),
            Kind::Json => help.push_str(" JSON."),
            Kind::List { .. } => help.push_str(" Separate values by commas."),
            _ => {}
        }
        // The label of a path parameter can depend on its collection.
        let collection =
            self.path.split_once(&format!("/{{{name}}}")).and_then(|(parent, _)| parent.rsplit('/').next());
        let key = format!("{}/{name}", self.id);
        let own = self.labels().flat_map(|labels| labels.fields).find(|(known, ..)| *known == key);
        let labels = [Lang::Chinese, Lang::English].map(|lang| {
            let within = |scope: &str| field_labels::find(lang, &format!("{scope}/{name}"));
            let label = own.map(|(_, zh, en)| lang.t(*zh, *en)).or_else(|| within(collection?));
            let unit = if matches!(kind, Kind::Fen) { lang.t("（元）", " (yuan)") } else { "" };
            label.map_or_else(|| field_labels::label(lang, &name), str::to_owned) + unit
        });
        if repeats_label(&help, &labels[1]) {
            help.clear();
        }
        self.inputs.push(Input { name, part, kind, is_required, is_nullable: has_type(field, "null"), labels, help });
    }

    /// Returns `true` if `user` may request the operation.
    pub fn is_open_to(&self, user: &Principal) -> bool {
        (user.corporate.is_none() || self.is_of_one_company)
            && self.permissions.iter().any(|permission| user.may_initiate(*permission))
    }

    /// Returns `true` if the operation changes nothing.
    pub fn is_read(&self) -> bool {
        self.method == "GET"
    }

    /// Returns true if `user` always needs a checker for this operation.
    pub fn needs_approval(&self, user: &Principal) -> bool {
        let mut held = self.permissions.iter().filter(|permission| user.may_initiate(**permission));
        held.all(|permission| {
            permission.always_needs_approval()
                || permission.needs_approval_unless_administrator() && user.corporate.is_none()
        })
    }

    /// Returns the title. In Chinese it defaults to the title of the permission.
    pub fn title(&self, lang: Lang) -> &'static str {
        let english = self.summary.trim_end_matches('.');
        let chinese = self.labels().flat_map(|labels| labels.titles).find(|(id, _)| *id == self.id);
        lang.t(chinese.map_or(self.permissions[0].rule().zh, |(_, title)| title), english)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn help_is_dropped_only_if_it_adds_nothing_to_the_label() {
        assert!(repeats_label("The order's id.", "Order ID"));
        assert!(!repeats_label("The order's id, or that of its payment.", "Order ID"));
    }
}
