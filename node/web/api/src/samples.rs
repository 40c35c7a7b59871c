//! Example bodies, assembled from the examples of their fields.

use serde_json::{Map, Value, json};

/// The maximum nesting depth. Schemas may be recursive.
const DEPTH_MAX: u8 = 4;

/// The fields that an example includes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// Only required fields, because optional ones may conflict.
    Request,
    /// All fields that have an example.
    Response,
}

/// Returns two examples of a schema of the OpenAPI `document`: without and with its optional fields.
#[must_use]
pub fn examples(document: &Value, schema: &Value) -> [Value; 2] {
    [Kind::Request, Kind::Response].map(|kind| of(document, schema, kind, 0))
}

/// Returns an example value of `schema`.
pub fn of(document: &Value, schema: &Value, sample: Kind, depth: u8) -> Value {
    if let Some(example) = schema.get("example") {
        return example.clone();
    }
    if let Some(reference) = schema["$ref"].as_str() {
        return if depth < DEPTH_MAX { of(document, resolve(document, reference), sample, depth) } else { json!({}) };
    }
    if let Some(parts) = schema["allOf"].as_array() {
        let all = parts.iter().filter_map(|part| match of(document, part, sample, depth) {
            Value::Object(fields) => Some(fields),
            _ => None,
        });
        return Value::Object(all.flatten().collect());
    }
    if let Some(first) =
        ["oneOf", "anyOf"].iter().find_map(|any| schema[any].as_array()?.iter().rfind(|form| form["type"] != "null"))
    {
        return of(document, first, sample, depth);
    }
    if let Some(first) = schema["enum"].as_array().and_then(|values| values.first()) {
        return first.clone();
    }
    let kind = schema["type"].as_str().or_else(|| schema["type"].as_array()?.iter().find_map(Value::as_str));
    match (kind, schema["format"].as_str()) {
        (Some("object"), _) if depth < DEPTH_MAX => Value::Object(object(document, schema, sample, depth)),
        (Some("array"), _) => json!([of(document, &schema["items"], sample, depth + 1)]),
        (Some("integer" | "number"), _) => json!(1),
        (Some("boolean"), _) => json!(false),
        (Some("string"), Some("date-time")) => json!("2026-01-01T12:00:00+08:00"),
        (Some("string"), Some("password")) => json!("482913"),
        (Some("string"), _) => json!("…"),
        _ => json!({}),
    }
}

fn object(document: &Value, schema: &Value, sample: Kind, depth: u8) -> Map<String, Value> {
    let required = schema["required"].as_array();
    let must = |name: &String| required.is_some_and(|names| names.iter().any(|known| known == name));
    let fields = schema["properties"].as_object().into_iter().flatten();
    let shown = fields.filter(|(name, field)| {
        must(name) || sample == Kind::Response && target(document, field).get("example").is_some()
    });
    shown.map(|(name, field)| (name.clone(), of(document, field, sample, depth + 1))).collect()
}

/// Resolves a reference such as `#/components/schemas/Order`. Returns null if it does not exist.
pub fn resolve<'a>(document: &'a Value, reference: &str) -> &'a Value {
    document.pointer(reference.trim_start_matches('#')).unwrap_or(&Value::Null)
}

/// Returns the schema that `schema` stands for, if it is a reference or an optional value.
#[must_use]
pub fn target<'a>(document: &'a Value, schema: &'a Value) -> &'a Value {
    let mut forms = schema["oneOf"].as_array().into_iter().flatten().filter(|form| form["type"] != "null");
    match (schema["$ref"].as_str(), forms.next(), forms.next()) {
        (Some(reference), ..) => target(document, resolve(document, reference)),
        (None, Some(only), None) => target(document, only),
        _ => schema,
    }
}
