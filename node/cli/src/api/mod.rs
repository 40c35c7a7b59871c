//! `mpss api`: lists, describes and calls the operations in a node's OpenAPI document.

use mpss_client::Request;
use mpss_domain::staff::{Permission, Role};
use serde_json::{Value, json};

use self::operation::{Field, Operation};
use super::arguments::api::ApiSubcommand;
use super::rows::{fields, table};
use super::staff::OperatorClient;
use super::{Failure, Printer, wrap};

mod call;
mod operation;
#[cfg(test)]
mod tests;
mod value;

/// Width of a description, in columns.
const TEXT_COLUMNS: usize = 92;

pub(super) fn run(
    node: OperatorClient,
    action: &ApiSubcommand,
    wait: bool,
    printer: &mut Printer,
) -> Result<(), Failure> {
    let document = node.call(&Request::get("/openapi.json"))?;
    match action {
        ApiSubcommand::List { words } => list(&document, words, printer),
        ApiSubcommand::Describe { operation } => describe(&Operation::named(&document, operation)?, printer),
        ApiSubcommand::Call(arguments) => {
            return call::run(node, &Operation::named(&document, &arguments.operation)?, arguments, wait, printer);
        }
    }
    Ok(())
}

fn list(document: &Value, words: &[String], printer: &mut Printer) {
    let row = |operation: &Operation<'_>| {
        json!({
            "operation": operation.name(), "topic": operation.topic(), "summary": operation.summary(),
            "method": operation.method, "path": operation.path,
        })
    };
    let rows: Vec<Value> = Operation::matching(document, words).iter().map(row).collect();
    printer.table(&table(&rows, &["/topic", "/operation", "/summary"]));
    printer.record("operations", &rows);
    printer.conclude(format!("operations: {}; `mpss api describe OPERATION` shows the fields of one", rows.len()));
}

fn describe(operation: &Operation<'_>, printer: &mut Printer) {
    let roles = |of: fn(Permission) -> &'static [Role]| {
        let mut names: Vec<_> = operation.permissions().flat_map(of).map(|role| role.name()).collect();
        names.sort_unstable();
        names.dedup();
        names
    };
    let facts = json!({
        "request": format!("{} {}", operation.method, operation.path),
        "body": operation.media_type(),
        "roles": roles(|permission| permission.rule().makers),
        "checkers": roles(|permission| permission.rule().checkers),
        "current_values": operation.reader().map(|reader| reader.name().to_owned()),
    });
    printer.line(format!("{}: {}", operation.name(), operation.summary()));
    print_text(operation.description(), "", printer);
    printer.line("");
    printer.table(&fields(&facts, &["/request", "/body", "/roles", "/checkers", "/current_values"]));
    let parameters = operation.parameters();
    let body = operation.body_fields();
    for (title, all) in [("parameters", &parameters), ("fields", &body)] {
        if !all.is_empty() {
            printer.heading(title);
            all.iter().for_each(|field| print_field(field, printer));
        }
        printer.record(title, all);
    }
    printer.record("operation", facts);
    printer.heading("example");
    printer.conclude(operation.example());
}

fn print_field(field: &Field<'_>, printer: &mut Printer) {
    printer.line(format!("  {} ({}{})", field.name, field.kind, if field.is_required { ", required" } else { "" }));
    print_text(field.description, "      ", printer);
}

fn print_text(text: &str, indent: &str, printer: &mut Printer) {
    for paragraph in text.split("\n\n").filter(|paragraph| !paragraph.is_empty()) {
        for line in wrap(&paragraph.replace('\n', " "), TEXT_COLUMNS) {
            printer.line(format!("{indent}{line}"));
        }
    }
}
