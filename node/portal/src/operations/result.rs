//! Shows any JSON response of the API as tables.

use mpss_client::support::subscriber_view::RejectedPurchases;
use mpss_pages::builder::{Cell, PageBuilder, Table};
use mpss_pages::catalogue::Operation;
use mpss_pages::field_labels;
use mpss_pages::labels::label;
use mpss_pages::lang::Lang;
use mpss_values::Timestamp;
use serde::Deserialize;
use serde_json::{Map, Value};

use crate::console::subscriber::add_rejections;

/// Adds a table of the fields of `response`, and one for each of its lists of objects.
pub(super) fn add(page: &mut PageBuilder<'_>, operation: &Operation, response: &Value) {
    if operation.id == "list_rejections"
        && let Ok(found) = RejectedPurchases::deserialize(response)
    {
        add_rejections(page, &found);
        return;
    }
    let lang = page.layout.lang;
    let field_label = |name: &str| field_labels::label_in(lang, operation.response_schema(), name);
    let (mut fields, mut lists) = (Vec::new(), Vec::new());
    flatten(String::new(), response, &mut fields, &mut lists);
    if !fields.is_empty() {
        let rows = fields.iter().map(|(name, value)| [Cell::text(field_label(name)), cell(lang, name, value)]);
        page.table(Table::new([lang.t("字段", "Field"), lang.t("内容", "Value")]).side_by_side().with_rows(rows));
    } else if lists.is_empty() {
        page.empty_state(lang.t("没有符合条件的记录。", "No matching records."));
    }
    for (name, objects) in lists {
        let mut columns = Vec::new();
        for column in objects.iter().flat_map(|object| object.keys()) {
            if !columns.contains(&column) {
                columns.push(column);
            }
        }
        columns.sort_by_cached_key(|column| (!column.ends_with("_id"), field_labels::position(column)));
        let rows = objects.iter().map(|object| {
            columns.iter().map(|name| object.get(*name).map_or_else(Cell::default, |value| cell(lang, name, value)))
        });
        let schema = operation.item_schema(&name);
        let table = Table::new(columns.iter().map(|name| field_labels::label_in(lang, schema, name))).with_rows(rows);
        if !name.is_empty() {
            page.heading(&field_label(&name));
        }
        page.table(table);
    }
}

/// Collects the values and the lists of objects below `value`, with their dotted names.
fn flatten<'a>(
    name: String,
    value: &'a Value,
    fields: &mut Vec<(String, &'a Value)>,
    lists: &mut Vec<(String, Vec<&'a Map<String, Value>>)>,
) {
    match value {
        Value::Object(object) => {
            let mut parts: Vec<_> = object.iter().filter(|(part, _)| *part != "log_index").collect();
            parts.sort_by_cached_key(|(part, _)| field_labels::position(part));
            for (part, value) in parts {
                flatten(if name.is_empty() { part.clone() } else { format!("{name}.{part}") }, value, fields, lists);
            }
        }
        Value::Array(items) if items.iter().any(Value::is_object) => {
            lists.push((name, items.iter().filter_map(Value::as_object).collect()));
        }
        _ if text(value).is_empty() => {}
        _ => fields.push((name, value)),
    }
}

fn cell(lang: Lang, name: &str, value: &Value) -> Cell {
    match (value, value.as_i64()) {
        (_, Some(fen)) if name.ends_with("_fen") => Cell::fen(fen.into()),
        (Value::Number(number), _) => Cell::count(number),
        (Value::Bool(is_true), _) => Cell::text(if *is_true { lang.t("是", "Yes") } else { lang.t("否", "No") }),
        (Value::String(time), _) if name == "at" || name.ends_with("_at") => {
            time.parse::<Timestamp>().map_or_else(|_| Cell::nowrap(time), Cell::time)
        }
        (Value::String(status), _) if name == "status" => Cell::status(lang, status),
        (Value::String(kind), _) if ["kind", "application", "event"].contains(&name) => Cell::text(label(lang, kind)),
        _ => Cell::text(text(value)),
    }
}

fn text(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => text.clone(),
        Value::Array(items) => items.iter().map(text).collect::<Vec<_>>().join(", "),
        Value::Object(fields) => {
            let known = fields.iter().filter(|(_, value)| !value.is_null());
            known.map(|(name, value)| format!("{name}: {}", text(value))).collect::<Vec<_>>().join("; ")
        }
        Value::Bool(_) | Value::Number(_) => value.to_string(),
    }
}
