//! Access to JSON documents by dotted names.

use data_encoding::BASE64URL_NOPAD;
use mpss_client::approvals::ApprovalChange;
use serde_json::{Map, Value, json};

use super::input::Rows;

/// Returns the value called `name`; null if there is none.
pub(super) fn get<'a>(document: &'a Value, name: &str) -> &'a Value {
    name.split('.').fold(document, |parent, part| match part.parse::<usize>() {
        Ok(position) if parent.is_array() => &parent[position],
        _ => &parent[part],
    })
}

/// Sets the value called `name`, creating its parents. Null is set only in place of another value.
pub(super) fn set(document: &mut Value, name: &str, value: Value) {
    if *get(document, name) == value {
        return;
    }
    let slot = name.split('.').fold(document, |parent, part| {
        let position = part.parse::<usize>().ok().filter(|position| parent.get(position).is_some());
        if let Some(position) = position {
            return &mut parent[position];
        }
        if !parent.is_object() {
            *parent = json!({});
        }
        &mut parent[part]
    });
    *slot = value;
}

/// Removes the value called `name`.
pub(super) fn remove(document: &mut Value, name: &str) {
    let (parent, last) =
        name.rsplit_once('.').map_or((String::new(), name), |(parent, last)| (format!(".{parent}"), last));
    if let Some(Value::Object(fields)) = document.pointer_mut(&parent.replace('.', "/")) {
        fields.remove(last);
    }
}

/// Returns `true` if two documents have the same values. An empty value equals an absent one.
pub(super) fn is_same(a: &Value, b: &Value) -> bool {
    ApprovalChange::between([a, b]).is_empty()
}

/// Returns a text, a number or a boolean as a text; empty for null.
pub(super) fn plain(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => text.clone(),
        other => other.to_string(),
    }
}

/// Returns the [`plain`] elements of an array, or the value as the only one.
pub(super) fn elements(value: &Value) -> Vec<String> {
    match value {
        Value::Null => Vec::new(),
        Value::Array(all) => all.iter().map(plain).collect(),
        one => vec![plain(one)],
    }
}

/// Encodes a value for a hidden field.
pub(super) fn encode(value: &Value) -> String {
    BASE64URL_NOPAD.encode(value.to_string().as_bytes())
}

/// Splits a hidden field into its encoded value and the MAC that the page has appended, which may be empty.
pub(super) fn split_mac(text: &str) -> (&str, &str) {
    text.split_once('.').unwrap_or((text, ""))
}

/// Reverses [`encode`], and ignores a MAC.
pub(super) fn decode(text: &str) -> Option<Value> {
    serde_json::from_slice(&BASE64URL_NOPAD.decode(split_mac(text).0.as_bytes()).ok()?).ok()
}

impl Rows {
    /// Returns `true` if each row is a single value.
    pub(super) fn is_scalar(&self) -> bool {
        self.inputs.iter().any(|input| input.name.is_empty())
    }

    /// Returns an object for each row of an array or a map, with the fields that the inputs name.
    pub(super) fn split(&self, value: &Value) -> Vec<Value> {
        let row = |value: &Value| if self.is_scalar() { json!({ "": value }) } else { value.clone() };
        match (value, &self.key) {
            (Value::Object(map), Some(name)) => {
                let keyed = map.iter().map(|(key, value)| {
                    let mut row = row(value);
                    set(&mut row, name, key.as_str().into());
                    row
                });
                keyed.collect()
            }
            (Value::Array(all), _) => all.iter().map(row).collect(),
            _ => Vec::new(),
        }
    }

    /// Reverses [`Self::split`].
    pub(super) fn join(&self, rows: Vec<Value>) -> Value {
        let value = |row: Value| if self.is_scalar() { row[""].clone() } else { row };
        let Some(name) = &self.key else { return rows.into_iter().map(value).collect() };
        let entries = rows.into_iter().map(|mut row| {
            let key = plain(get(&row, name));
            remove(&mut row, name);
            (key, value(row))
        });
        entries.collect::<Map<_, _>>().into()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::task::input::text;

    #[test]
    fn set_creates_parents_only_for_a_value() {
        let mut document = json!({ "limits": [{ "daily": 1 }] });
        set(&mut document, "fees.ppm", Value::Null);
        set(&mut document, "settle.day", json!(3));
        set(&mut document, "limits.0.daily", json!(2));
        assert_eq!(document, json!({ "limits": [{ "daily": 2 }], "settle": { "day": 3 } }));
    }

    #[test]
    fn rows_of_each_shape_survive_a_round_trip() {
        for (names, key, value) in [
            (&["a"][..], None, json!([{ "a": 1, "not_shown": 2 }])),
            (&[""], None, json!(["2027-01-01", "2027-05-01"])),
            (&["k", ""], Some("k"), json!({ "a.b": "x", "c": "y" })),
            (&["k", "a"], Some("k"), json!({ "icbc": { "a": 1 } })),
        ] {
            let inputs = names.iter().map(|name| text(*name, "", "")).collect();
            let rows = Rows { inputs, key: key.map(str::to_owned), count_min: 1 };
            assert_eq!(rows.join(rows.split(&value)), value);
        }
    }
}
