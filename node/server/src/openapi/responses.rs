//! Describes response bodies in the forms that generated clients can read.
//!
//! A generated Java client parses every body as JSON unless it is declared binary. It also tries each alternative of
//! a union without checking the required fields, so that one object matches all alternatives.

use std::collections::BTreeMap;

use serde_json::json;
use utoipa::openapi::{Content, Object, ObjectBuilder, OpenApi as Document, Ref, RefOr, Schema, Type};

/// The media type of arbitrary bytes.
const BINARY: &str = "application/octet-stream";
/// The media types of files.
const FILES: [&str; 4] = ["text/csv", "application/xml", "application/x-ndjson", BINARY];

type Schemas = BTreeMap<String, RefOr<Schema>>;

/// Declares each file as binary, and turns each JSON body that is a union of objects into one object.
pub(super) fn simplify(document: &mut Document) {
    let schemas = &mut document.components.get_or_insert_default().schemas;
    let items = document.paths.paths.values_mut();
    let operations = items.flat_map(|item| [&mut item.get, &mut item.post, &mut item.put, &mut item.patch]).flatten();
    for response in operations.flat_map(|operation| operation.responses.responses.values_mut()) {
        let RefOr::T(response) = response else { continue };
        for (media_type, content) in &mut response.content {
            let RefOr::T(content) = content else { continue };
            if FILES.contains(&media_type.as_str()) {
                declare_binary(content);
            } else if let Some(RefOr::Ref(body)) = &content.schema
                && let Some(object) = merge_alternatives(schemas, name_of(body))
            {
                schemas.insert(name_of(body).to_owned(), object.into());
            }
        }
    }
}

/// Keeps the schema of a stream's lines in an extension, because OpenAPI 3.1 has no place for it.
fn declare_binary(content: &mut Content) {
    // With `format: binary` of OpenAPI 3.0, the client of openapi-python-client fails on CSV.
    let file = ObjectBuilder::new().schema_type(Type::String).content_media_type(BINARY);
    if let Some(RefOr::Ref(line)) = content.schema.replace(file.into()) {
        let extensions = content.extensions.get_or_insert_default();
        extensions.insert("x-mpss-line-schema".to_owned(), json!({ "$ref": line.ref_location }));
    }
}

/// Returns one object with the fields of all alternatives of the schema `name`, or `None` if that is not a union of
/// objects. A field is required if every alternative requires it, and has the schema of the first that has it.
fn merge_alternatives(schemas: &Schemas, name: &str) -> Option<Object> {
    let RefOr::T(Schema::OneOf(union)) = schemas.get(name)? else { return None };
    let objects = union.items.iter().map(|alternative| {
        let schema = match alternative {
            RefOr::Ref(reference) => schemas.get(name_of(reference))?,
            RefOr::T(_) => alternative,
        };
        match schema {
            RefOr::T(Schema::Object(object)) if !object.properties.is_empty() => Some(object),
            _ => None,
        }
    });
    let objects = objects.collect::<Option<Vec<&Object>>>()?;
    let mut merged = (*objects.first()?).clone();
    merged.description.clone_from(&union.description);
    for object in objects {
        merged.required.retain(|field| object.required.contains(field));
        for (field, schema) in &object.properties {
            merged.properties.entry(field.clone()).or_insert_with(|| schema.clone());
        }
    }
    Some(merged)
}

fn name_of(reference: &Ref) -> &str {
    reference.ref_location.rsplit('/').next().unwrap_or_default()
}
