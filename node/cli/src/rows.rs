//! The records in the API's responses: reading their fields, finding one by name, and laying them out.

use mpss_domain::staff::Role;
use serde::Serialize;
use serde_json::{Value, json};

use super::{Align, Failure, Table};

/// Returns a string field, or an empty string.
pub(super) fn text<'a>(row: &'a Value, field: &str) -> &'a str {
    row[field].as_str().unwrap_or_default()
}

/// Returns the only record that the user's `name` has matched. `kind` is the subcommand that lists such records, and the
/// prefix of their id field.
pub(super) fn only<T>(kind: &str, name: &str, mut matches: Vec<T>, id: fn(&T) -> &str) -> Result<T, Failure> {
    if matches.len() > 1 {
        let ids: Vec<&str> = matches.iter().map(id).collect();
        return Err(Failure::usage(format!("{name:?} is ambiguous; give one of the ids {}", ids.join(", "))));
    }
    matches.pop().ok_or_else(|| Failure::check(format!("{name:?} was not found; see `mpss sales {kind} list`")))
}

fn cell(row: &Value, pointer: &str) -> String {
    fn shown(value: &Value) -> String {
        match value {
            Value::Null => String::new(),
            Value::String(text) => text.clone(),
            Value::Array(all) if all.len() == Role::OF_USERS.len() && all[0] == Role::ALL[0].name() => {
                "every role".to_owned()
            }
            Value::Array(all) => all.iter().map(shown).collect::<Vec<_>>().join(" "),
            other => other.to_string(),
        }
    }
    row.pointer(pointer).map(shown).unwrap_or_default()
}

fn heading(pointer: &str) -> &str {
    pointer.rsplit('/').next().unwrap_or_default()
}

/// Builds a table with one column per JSON pointer.
pub(super) fn table(rows: &[impl Serialize], columns: &[&str]) -> Table {
    let mut table = Table::new(&columns.iter().map(|pointer| (heading(pointer), Align::Left)).collect::<Vec<_>>());
    for row in &Vec::from_iter(rows.iter().map(|row| json!(row))) {
        table.row(columns.iter().map(|pointer| cell(row, pointer)));
    }
    table
}

/// Builds a table of one record, with one line per JSON pointer that has a value.
pub(super) fn fields(row: &impl Serialize, pointers: &[&str]) -> Table {
    let row = &json!(row);
    let mut table = Table::new(&[("field", Align::Left), ("value", Align::Left)]);
    for pointer in pointers {
        let value = cell(row, pointer);
        if !value.is_empty() {
            table.row([heading(pointer).to_owned(), value]);
        }
    }
    table
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn name_that_matches_two_records_is_rejected_with_their_ids() {
        let rows = vec![json!({ "sp_id": "S1" }), json!({ "sp_id": "S2" })];
        assert_eq!(only("sp", "Tea", rows[..1].to_vec(), |_| ""), Ok(rows[0].clone()));
        assert!(
            only("sp", "Tea", rows, |row| text(row, "sp_id")).is_err_and(|failure| failure.message.ends_with("S1, S2"))
        );
    }
}
