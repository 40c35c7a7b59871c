//! Validation of responses against the OpenAPI document. Every response of these tests passes [`check_response`].

use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock};

use boon::{Compiler, SchemaIndex, Schemas};
use mpss_routing::PeerReply;
use parking_lot::Mutex;
use serde_json::{Map, Value, json};

use super::openapi::openapi_document;

static DOCUMENT: LazyLock<Value> = LazyLock::new(openapi_document);
/// The validators by schema. Each is compiled on first use, because one test needs few of them.
static VALIDATORS: Mutex<BTreeMap<String, Arc<(Schemas, SchemaIndex)>>> = Mutex::new(BTreeMap::new());

/// Checks that the document describes the status and the JSON body of `reply`.
pub(super) fn check_response(method: &str, target: &str, reply: &PeerReply) -> Result<(), String> {
    let media_type = reply.header("content-type").and_then(|value| value.split(';').next()).unwrap_or_default();
    let problem = json!({ "$ref": "#/components/schemas/Problem" });
    let schema = match operation(method, target) {
        Some(operation) => {
            let response =
                operation["responses"].get(reply.status.to_string()).ok_or("the status is not documented")?;
            &response["content"][media_type]["schema"]
        }
        // The protocol between provinces is not part of the document.
        None if target.starts_with("/peer/") => return Ok(()),
        None => &problem,
    };
    if !matches!(media_type, "application/json" | "application/problem+json") || method == "HEAD" {
        return Ok(());
    }
    if schema.is_null() {
        return Err(format!("{media_type} is not documented"));
    }
    check(schema, &serde_json::from_slice(&reply.body).map_err(|error| error.to_string())?)
}

/// Checks that `value` is valid under `schema`, and has no field that `schema` does not describe.
pub(super) fn check(schema: &Value, value: &Value) -> Result<(), String> {
    let validator =
        Arc::clone(VALIDATORS.lock().entry(schema.to_string()).or_insert_with(|| Arc::new(compile(schema))));
    validator.0.validate(value, validator.1).map_err(|error| error.to_string())
}

/// Returns the operation that serves `target`. As in the router, a literal segment wins over a parameter.
fn operation(method: &str, target: &str) -> Option<&'static Value> {
    let path = Vec::from_iter(target.split('?').next()?.split('/'));
    let matches = |template: &str| {
        let mut segments = template.split('/');
        let fits = |given: &&str| segments.next().is_some_and(|known| known == *given || known.starts_with('{'));
        path.iter().all(fits) && segments.next().is_none()
    };
    // The paths are sorted, and `{` follows all letters.
    let (_, item) = DOCUMENT["paths"].as_object()?.iter().find(|(template, _)| matches(template))?;
    item.get(method.to_ascii_lowercase())
}

fn compile(schema: &Value) -> (Schemas, SchemaIndex) {
    let mut root = schema.clone();
    let mut used = Map::new();
    close(&mut root, false, &mut used);
    root["components"] = json!({ "schemas": used });
    let mut compiler = Compiler::new();
    let mut schemas = Schemas::new();
    compiler.enable_format_assertions();
    compiler.add_resource("urn:mpss:response", root).unwrap();
    let index = compiler.compile("urn:mpss:response", &mut schemas).unwrap();
    (schemas, index)
}

/// Forbids undescribed fields in `schema`, unless it is one part of an `allOf`, and collects the schemas that it uses.
/// The document itself allows them, so that clients accept the fields of a later release.
fn close(schema: &mut Value, is_part: bool, used: &mut Map<String, Value>) {
    if let Some(name) = schema["$ref"].as_str().and_then(|path| path.rsplit('/').next()).map(str::to_owned) {
        if !is_part {
            schema["unevaluatedProperties"] = false.into();
        }
        if !used.contains_key(&name) {
            used.insert(name.clone(), Value::Null);
            let mut target = DOCUMENT["components"]["schemas"][&name].clone();
            close(&mut target, false, used);
            used.insert(name, target);
        }
    }
    match schema {
        Value::Object(fields) => fields.iter_mut().for_each(|(key, inner)| close(inner, key == "allOf", used)),
        Value::Array(items) => items.iter_mut().for_each(|inner| close(inner, is_part, used)),
        _ => {}
    }
}

#[test]
fn response_that_differs_from_the_document_is_detected() {
    let health = |status: u16, body: Value| {
        let headers = vec![("content-type".to_owned(), "application/json".to_owned())];
        check_response("GET", "/healthz", &PeerReply { status, headers, body: body.to_string().into() })
    };
    assert_eq!(health(200, json!({ "status": "ok", "role": "leader" })), Ok(()));
    assert!(health(201, json!({ "status": "ok", "role": "leader" })).is_err());
    assert!(health(200, json!({ "status": "ok", "role": "witness" })).is_err());
    assert!(health(200, json!({ "status": "ok" })).is_err());
    assert!(health(200, json!({ "status": "ok", "role": "leader", "term": 1 })).is_err());
}

/// Writes JSON with one line for each parameter, response and field, so that a diff shows what has changed.
fn write_lines(value: &Value, depth: usize, out: &mut String) {
    let (brackets, entries): (_, Vec<_>) = match value {
        Value::Object(fields) if depth < 5 => {
            (['{', '}'], fields.iter().map(|(name, inner)| (format!("{}: ", json!(name)), inner)).collect())
        }
        Value::Array(items) if depth < 5 && value[0].is_object() => {
            (['[', ']'], items.iter().map(|inner| (String::new(), inner)).collect())
        }
        _ => return out.push_str(&value.to_string()),
    };
    out.push(brackets[0]);
    for (position, (name, inner)) in entries.into_iter().enumerate() {
        out.push_str(&format!("{}\n{:depth$} {name}", if position == 0 { "" } else { "," }, ""));
        write_lines(inner, depth + 1, out);
    }
    out.push_str(&format!("\n{:depth$}{}", "", brackets[1]));
}

/// The file lists only the statuses of an operation's problems, whose descriptions are half of the document.
#[test]
fn document_equals_the_golden_file() {
    let mut document = DOCUMENT.clone();
    let items = document["paths"].as_object_mut().unwrap().values_mut();
    for operation in items.flat_map(|item| item.as_object_mut().unwrap().values_mut()) {
        let responses = operation["responses"].as_object_mut().unwrap();
        let problems = Vec::from_iter(responses.keys().filter(|status| status.as_str() >= "400").cloned());
        responses.retain(|status, _| !problems.contains(status));
        operation["x-mpss-problems"] = problems.into();
    }
    let mut text = String::new();
    write_lines(&document, 0, &mut text);
    text.push('\n');

    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/openapi.json");
    if std::env::var_os("MPSS_UPDATE_GOLDEN").is_some() {
        std::fs::write(path, &text).unwrap();
    }
    let golden = std::fs::read_to_string(path).unwrap();
    let difference = golden.lines().zip(text.lines()).find(|(old, new)| old != new);
    assert!(golden == text, "run with MPSS_UPDATE_GOLDEN=1, and review the diff; it begins with {difference:#?}");
}
