//! The content of the API reference, extracted from the OpenAPI document.

use mpss_api::samples;
use serde_json::Value;

use super::credential::Credential;
use super::markdown;

/// The operations with one tag.
pub(super) struct Section {
    pub(super) name: String,
    pub(super) about: String,
    pub(super) operations: Vec<Operation>,
}

/// One operation.
pub(super) struct Operation {
    /// `None` for a webhook, which is sent to the SP's URL.
    pub(super) path: Option<String>,
    pub(super) method: String,
    pub(super) id: String,
    pub(super) title: String,
    /// The description, as HTML.
    pub(super) about: String,
    /// The description of the security scheme, as HTML; `None` if no authentication is needed.
    pub(super) security: Option<String>,
    pub(super) credential: Credential,
    /// The listeners that serve the operation; the example uses the first.
    pub(super) listeners: Vec<String>,
    pub(super) permissions: Vec<String>,
    /// The path and the required query of the example, with a shell variable for each parameter; `None` if only a node
    /// sends the request.
    pub(super) target: Option<String>,
    /// The media type of the body; `None` if there is no body.
    pub(super) media_type: Option<String>,
    /// The text that a search looks in, in lower case.
    pub(super) search_text: String,
    pub(super) parameters: Vec<Field>,
    pub(super) body: Vec<Field>,
    /// An example body, as JSON.
    pub(super) body_sample: Option<String>,
    pub(super) response: Vec<Field>,
    pub(super) response_sample: Option<String>,
}

/// A parameter, or a field of a body.
pub(super) struct Field {
    pub(super) name: String,
    /// The nesting depth.
    pub(super) depth: u8,
    pub(super) kind: String,
    pub(super) required: bool,
    /// The description, as HTML.
    pub(super) about: String,
}

/// The maximum depth to which nested objects are expanded.
const DEPTH_MAX: u8 = 2;
/// The header of all writes, which the introduction describes once.
const COMMON_HEADER: &str = "Idempotency-Key";

/// Returns the sections in the order of the document's tags.
pub(super) fn sections(document: &Value) -> Vec<Section> {
    let tags = document["tags"].as_array().into_iter().flatten();
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let section = |tag: &Value| {
        let name = text(&tag["name"]);
        let mut operations = Vec::new();
        for (list, is_ours) in [("paths", true), ("webhooks", false)] {
            for (path, item) in document[list].as_object().into_iter().flatten() {
                for (method, operation) in item.as_object().into_iter().flatten() {
                    if operation["tags"].as_array().is_some_and(|tags| tags.iter().any(|tag| *tag == *name)) {
                        operations.push(parse_operation(document, is_ours.then(|| path.clone()), method, operation));
                    }
                }
            }
        }
        Section { about: text(&tag["description"]), name, operations }
    };
    tags.map(section).collect()
}

fn parse_operation(document: &Value, path: Option<String>, method: &str, operation: &Value) -> Operation {
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let parameters = operation["parameters"].as_array().into_iter().flatten();
    let parameters = parameters.filter(|parameter| parameter["name"] != COMMON_HEADER);
    let parameters = parameters.map(|parameter| Field {
        name: text(&parameter["name"]),
        depth: 0,
        kind: format!("{}, {}", text(&parameter["in"]), kind(document, &parameter["schema"])),
        required: parameter["required"] == true,
        about: about(document, &parameter["description"], &parameter["schema"]),
    });
    let done = operation["responses"].as_object().into_iter().flatten().find(|(status, _)| status.starts_with('2'));
    let (body, reply) = (&operation["requestBody"]["content"], done.map(|(_, response)| &response["content"]));
    let schema = |content: &Value| content.get("application/json").map(|json| json["schema"].clone());
    let (body, reply) = (schema(body), reply.and_then(schema));
    // The platform sends a webhook's request, so its example shows all fields.
    let (of_body, of_response) = match path {
        Some(_) => (samples::Kind::Request, samples::Kind::Response),
        None => (samples::Kind::Response, samples::Kind::Response),
    };
    let sample = |schema: &Value, kind| {
        serde_json::to_string_pretty(&samples::of(document, schema, kind, 0)).expect("a value can be written")
    };
    let all = |schema: &Option<Value>| {
        let mut found = Vec::new();
        if let Some(schema) = schema {
            fields(document, schema, 0, &mut found);
        }
        found
    };
    let security = operation["security"][0].as_object().and_then(|scheme| scheme.keys().next());
    let scheme = |name: &String| document["components"]["securitySchemes"][name]["description"].as_str();
    let names = |key: &str| -> Vec<String> { operation[key].as_array().into_iter().flatten().map(text).collect() };
    let permissions = names("x-mpss-permission");
    let credential = Credential::of(security.map(String::as_str), &permissions);
    let mut parsed = Operation {
        target: path.as_deref().filter(|_| credential != Credential::Node).map(|path| target(path, operation)),
        media_type: operation["requestBody"]["content"].as_object().and_then(|types| types.keys().min().cloned()),
        path,
        method: method.to_uppercase(),
        id: text(&operation["operationId"]),
        title: text(&operation["summary"]).trim_end_matches('.').to_owned(),
        about: markdown(operation["description"].as_str().unwrap_or_default()),
        security: security.and_then(scheme).map(markdown),
        credential,
        listeners: names("x-mpss-listener"),
        permissions,
        search_text: String::new(),
        parameters: parameters.collect(),
        body: all(&body),
        body_sample: body.as_ref().map(|schema| sample(schema, of_body)),
        response: all(&reply),
        response_sample: reply.as_ref().map(|schema| sample(schema, of_response)),
    };
    let (path, about) = (parsed.path.as_deref(), operation["description"].as_str());
    let mut words = vec![path.unwrap_or("webhook"), about.unwrap_or_default()];
    words.extend([&parsed.method, &parsed.id, &parsed.title].map(String::as_str));
    words.extend(parsed.parameters.iter().chain(&parsed.body).map(|field| field.name.as_str()));
    parsed.search_text = words.join(" ").to_lowercase();
    parsed
}

/// Returns `path` and the required query parameters of `operation`, with a shell variable for each value.
fn target(path: &str, operation: &Value) -> String {
    let mut target = path.replace('{', "${");
    for parameter in operation["parameters"].as_array().into_iter().flatten() {
        if parameter["in"] == "query" && parameter["required"] == true {
            let name = parameter["name"].as_str().unwrap_or_default();
            let separator = if target.contains('?') { '&' } else { '?' };
            target = format!("{target}{separator}{name}=${{{name}}}");
        }
    }
    target
}

/// Collects the fields of an object and of its nested objects.
fn fields(document: &Value, schema: &Value, depth: u8, found: &mut Vec<Field>) {
    if let Some(reference) = schema["$ref"].as_str() {
        return fields(document, samples::resolve(document, reference), depth, found);
    }
    for part in schema["allOf"].as_array().into_iter().flatten() {
        fields(document, part, depth, found);
    }
    let required = schema["required"].as_array();
    for (name, field) in schema["properties"].as_object().into_iter().flatten() {
        found.push(Field {
            name: name.clone(),
            depth,
            kind: kind(document, field),
            required: required.is_some_and(|names| names.iter().any(|known| known == name)),
            about: about(document, &field["description"], field),
        });
        let inner = if field["items"].is_object() { &field["items"] } else { field };
        if depth < DEPTH_MAX {
            fields(document, inner, depth + 1, found);
        }
    }
}

/// Returns the HTML of a description, followed by the values of an enumeration.
fn about(document: &Value, description: &Value, schema: &Value) -> String {
    let description = description.as_str().unwrap_or_default();
    let value = schema.get("items").unwrap_or(schema);
    let names = samples::target(document, value)["enum"].as_array().into_iter().flatten().filter_map(Value::as_str);
    let names = Vec::from_iter(names.map(|name| format!("`{name}`")));
    if names.iter().all(|name| description.contains(name)) {
        return markdown(description);
    }
    markdown(&format!("{}. One of {}.", description.trim_end_matches('.'), names.join(", ")))
}

/// Returns the display name of a value's type.
fn kind(document: &Value, schema: &Value) -> String {
    let schema = samples::target(document, schema);
    if schema["oneOf"].is_array() || schema["anyOf"].is_array() {
        let any = schema["oneOf"].as_array().or_else(|| schema["anyOf"].as_array());
        return any.and_then(|any| any.last()).map_or_else(String::new, |last| kind(document, last));
    }
    let named = schema["type"].as_str().or_else(|| schema["type"].as_array()?.iter().find_map(Value::as_str));
    match (named.unwrap_or("object"), schema["format"].as_str()) {
        ("array", _) => format!("list of {}", kind(document, &schema["items"])),
        ("string", Some("date-time")) => "time".to_owned(),
        ("string", Some("password")) => "password".to_owned(),
        ("string", _) => "text".to_owned(),
        ("integer", _) => "whole number".to_owned(),
        (other, _) => other.to_owned(),
    }
}
