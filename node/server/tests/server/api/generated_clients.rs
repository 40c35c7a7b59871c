//! The properties of the OpenAPI documents on which generated clients depend. `tests/peers/test_merchant_clients.py`
//! generates and runs such clients.

use std::collections::BTreeSet;

use mpss_api::samples::resolve;
use mpss_config::AuthMode;

use super::openapi::{openapi_document, operations, references};
use super::*;

/// Returns `value` and all values within it, each with its JSON pointer.
fn walk(pointer: String, value: &Value) -> Vec<(String, &Value)> {
    let fields = value.as_object().into_iter().flatten().map(|(name, inner)| (name.clone(), inner));
    let items = value.as_array().into_iter().flatten().enumerate().map(|(index, inner)| (index.to_string(), inner));
    let mut found =
        Vec::from_iter(fields.chain(items).flat_map(|(key, inner)| walk(format!("{pointer}/{key}"), inner)));
    found.push((pointer, value));
    found
}

fn alternatives(schema: &Value) -> Vec<&Value> {
    ["oneOf", "anyOf"].iter().filter_map(|key| schema[key].as_array()).flatten().collect()
}

/// Returns the schemas that a value of `schema` must all satisfy, without references.
fn parts<'a>(document: &'a Value, schema: &'a Value) -> Vec<&'a Value> {
    match (schema["$ref"].as_str(), schema["allOf"].as_array()) {
        (Some(reference), _) => parts(document, resolve(document, reference)),
        (None, Some(all)) => all.iter().flat_map(|part| parts(document, part)).collect(),
        (None, None) => vec![schema],
    }
}

/// Returns the JSON types that a value of `schema` may have.
fn types(document: &Value, schema: &Value) -> BTreeSet<&'static str> {
    let allows = |part: &Value, name: &str| {
        let is_named = |declared: &Value| declared == name || declared == "number" && name == "integer";
        match &part["type"] {
            Value::Null if alternatives(part).is_empty() => true,
            Value::Null => alternatives(part).iter().any(|one| types(document, one).contains(name)),
            Value::Array(declared) => declared.iter().any(is_named),
            declared => is_named(declared),
        }
    };
    let all = ["null", "boolean", "integer", "number", "string", "array", "object"];
    all.into_iter().filter(|name| parts(document, schema).iter().all(|part| allows(part, name))).collect()
}

/// Returns `true` if no value matches both schemas: their types differ, or those of a field that one of them requires.
fn are_exclusive(document: &Value, first: &Value, second: &Value) -> bool {
    let field = |schema, name| parts(document, schema).into_iter().find_map(|part| part["properties"].get(name));
    let both = [parts(document, first), parts(document, second)].concat();
    let mut required =
        both.into_iter().filter_map(|part| part["required"].as_array()).flatten().filter_map(Value::as_str);
    types(document, first).is_disjoint(&types(document, second))
        || required.any(|name| match (field(first, name), field(second, name)) {
            (Some(first), Some(second)) => are_exclusive(document, first, second),
            _ => false,
        })
}

/// Returns the pointers of the unions in `value` that have two alternatives for which `clash` holds.
fn unions(value: &Value, clash: impl Fn(&Value, &Value) -> bool) -> Vec<String> {
    let has_clash = |schema: &Value| {
        let all = alternatives(schema);
        (0..all.len()).any(|last| all[..last].iter().any(|earlier| clash(earlier, all[last])))
    };
    walk(String::new(), value).into_iter().filter(|(_, schema)| has_clash(schema)).map(|(pointer, _)| pointer).collect()
}

fn ambiguous_unions(document: &Value) -> Vec<String> {
    unions(document, |first, second| !are_exclusive(document, first, second))
}

#[test]
fn no_value_matches_two_alternatives() {
    assert_eq!(ambiguous_unions(&openapi_document()), [""; 0]);
}

#[test]
fn alternatives_that_share_a_value_are_detected() {
    let object = |field: &str, kind: &str| json!({ "type": "object", "properties": { field: { "type": kind } }, "required": [field] });
    let document = json!({
        "short": object("id", "string"),
        "whole": { "allOf": [{ "$ref": "#/short" }, object("amount", "string")] },
        "ambiguous_code": { "anyOf": [{ "type": "string", "enum": ["known"] }, { "type": "string" }] },
        "ambiguous_fields": { "oneOf": [object("line", "integer"), object("total", "integer")] },
        "ambiguous_number": { "oneOf": [{ "type": "null" }, { "type": "integer" }, { "type": "number" }] },
        "ambiguous_order": { "anyOf": [{ "$ref": "#/whole" }, { "$ref": "#/short" }] },
        "by_field": { "oneOf": [{ "$ref": "#/whole" }, object("id", "integer")] },
        "optional": { "oneOf": [{ "$ref": "#/whole" }, { "type": "null" }] },
    });
    let found = ambiguous_unions(&document);
    assert_eq!(found, ["/ambiguous_code", "/ambiguous_fields", "/ambiguous_number", "/ambiguous_order"]);
}

/// A generated Java client does not check required fields, so it cannot tell even exclusive objects apart.
#[test]
fn only_the_lines_of_streams_are_unions_of_objects() {
    let document = openapi_document();
    let is_object = |schema: &Value| types(&document, schema).contains("object");
    let found = unions(&document, |first, second| is_object(first) && is_object(second));
    let uses = walk(String::new(), &document);
    for union in found {
        let reference = format!("#{union}");
        let users = Vec::from_iter(uses.iter().filter(|(_, value)| value["$ref"] == *reference));
        assert!(!users.is_empty() && users.iter().all(|(user, _)| user.ends_with("/x-mpss-line-schema")), "{union}");
    }
}

#[test]
fn references_among_alternatives_have_no_description() {
    for (pointer, schema) in walk(String::new(), &openapi_document()) {
        for alternative in alternatives(schema).into_iter().filter(|one| one["$ref"].is_string()) {
            assert!(alternative.get("description").is_none(), "{pointer}");
        }
    }
}

#[test]
fn placed_order_has_every_field_of_an_order() {
    let schemas = &openapi_document()["components"]["schemas"];
    for (name, field) in schemas["Order"]["properties"].as_object().unwrap() {
        assert_eq!(&schemas["PlacedOrder"]["properties"][name], field, "{name}");
    }
    assert_eq!(schemas["PlacedOrder"]["required"], json!(["order_id", "status", "log_index"]));
}

/// A generated Java client parses a string as JSON, unless it is plain text.
#[test]
fn downloads_are_binary() {
    let is_no_file = |media_type: &str| {
        media_type.ends_with("/json")
            || ["application/problem+json", "application/voicexml+xml", "text/html", "text/plain"].contains(&media_type)
    };
    for (path, _, operation) in operations(&openapi_document()) {
        let responses = operation["responses"].as_object().unwrap().values();
        for (media_type, content) in responses.filter_map(|response| response["content"].as_object()).flatten() {
            let is_binary = content["schema"]["contentMediaType"] == "application/octet-stream";
            assert!(is_no_file(media_type) || is_binary, "{path}: {media_type}");
        }
    }
}

fn endpoints(document: &Value, is_wanted: impl Fn(&str, &Value) -> bool) -> BTreeSet<String> {
    let wanted = operations(document).into_iter().filter(|(path, _, operation)| is_wanted(path, operation));
    wanted.map(|(path, method, _)| format!("{method} {path}")).collect()
}

/// Checks that `document` defines exactly the schemas and tags that it uses, and that its names are distinct.
fn assert_self_contained(document: &Value) {
    let mut used = BTreeSet::new();
    references(document, &mut used);
    let schemas = document["components"]["schemas"].as_object().unwrap().keys();
    let defined = BTreeSet::from_iter(schemas.map(|name| format!("#/components/schemas/{name}")));
    assert_eq!(&used ^ &defined, BTreeSet::new());

    let tags_of = |part: &str| -> BTreeSet<String> {
        let operations = walk(String::new(), &document[part]).into_iter();
        operations.filter_map(|(_, value)| Some(value["tags"][0].as_str()?.to_owned())).collect()
    };
    // A generator writes one class for each tag, and that of the webhooks would overwrite the other.
    assert!(tags_of("paths").is_disjoint(&tags_of("webhooks")));
    let declared = document["tags"].as_array().unwrap().iter().map(|tag| tag["name"].as_str().unwrap().to_owned());
    assert_eq!(&tags_of("paths") | &tags_of("webhooks"), declared.collect());

    let mut ids = BTreeSet::new();
    for (path, _, operation) in operations(document) {
        assert!(ids.insert(operation["operationId"].to_string()), "{path}: its id is used twice");
        for scheme in operation["security"][0].as_object().into_iter().flat_map(|schemes| schemes.keys()) {
            assert!(document["components"]["securitySchemes"][scheme].is_object(), "{path}: {scheme}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn each_listener_in_production_describes_its_own_operations() {
    let node = TestNode::start().await;
    let mut context = node.context.clone();
    Arc::make_mut(&mut context.settings).auth.mode = AuthMode::Production;
    let home = Home::new(context.clone());
    let options = HttpOptions::new(&context.settings.http, Arc::new(String::new));
    let api = api(context.clone(), home.clone(), Serving::new(context, home), options);
    let get = async |listener, query: &str| {
        execute(&api.router_for(listener), TestRequest::get(format!("/openapi.json{query}")).anonymous()).await
    };
    let whole = openapi_document();
    let served_at = |listener: &str| {
        endpoints(&whole, |_, operation| operation["x-mpss-listener"].as_array().unwrap().contains(&json!(listener)))
    };
    let of_merchants = endpoints(&whole, |path, _| path.starts_with("/v1/sp/") || path == "/v1/keys");
    assert!(of_merchants.len() > 32, "{of_merchants:?}");

    for (listener, query, expected) in [
        (Listener::Sp, "", of_merchants.clone()),
        (Listener::Sp, "?audience=partner", &served_at("sp") - &of_merchants),
        (Listener::Public, "", served_at("public")),
        (Listener::Public, "?audience=merchant", of_merchants.clone()),
        (Listener::Operator, "", served_at("operator")),
        (Listener::Operator, "?audience=all", endpoints(&whole, |_, _| true)),
    ] {
        let document = get(listener, query).await.is(200).json();
        assert_eq!(endpoints(&document, |_, _| true), expected, "{listener:?} {query}");
        assert_eq!(document.get("webhooks").is_some(), expected.is_superset(&of_merchants), "{listener:?} {query}");
        assert_self_contained(&document);
    }
    let merchants = get(Listener::Sp, "").await.json();
    assert_eq!(merchants["paths"]["/v1/sp/charges"]["post"]["operationId"], "request_charge");
    assert!(merchants["components"]["schemas"].get("Order").is_none());
    get(Listener::Sp, "?audience=sp").await.problem(400, "invalid_choice");
}
