//! Schemas, and the conversion of command-line text to the JSON values that they describe.

use mpss_api::samples;
use mpss_domain::base::notation::plain_chars;
use mpss_formats::amount::plain_yuan;
use serde_json::{Value, json};

use crate::arguments::notation;

/// A schema of the OpenAPI document.
#[derive(Clone, Copy)]
pub(super) struct Schema<'a> {
    document: &'a Value,
    /// The schema as a field declares it.
    pub(super) declared: &'a Value,
    /// The same without references and without the alternative null.
    resolved: &'a Value,
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

impl<'a> Schema<'a> {
    pub(super) fn new(document: &'a Value, declared: &'a Value) -> Self {
        let mut resolved = declared;
        loop {
            let forms: Vec<_> = items(&resolved["oneOf"]).filter(|form| form["type"] != "null").collect();
            resolved = match (resolved["$ref"].as_str(), forms.as_slice()) {
                (Some(reference), _) => samples::resolve(document, reference),
                (None, [only]) => only,
                (None, _) => return Self { document, declared, resolved },
            };
        }
    }

    fn parts(self, keyword: &str) -> impl Iterator<Item = Self> + use<'a> {
        items(&self.resolved[keyword]).map(move |part| Self::new(self.document, part))
    }

    /// Returns the fields of an object, including those of all its alternatives.
    pub(super) fn properties(self) -> Vec<(&'a str, Self)> {
        let own = self.resolved["properties"].as_object().into_iter().flatten();
        let mut all: Vec<_> = own.map(|(name, field)| (name.as_str(), Self::new(self.document, field))).collect();
        all.extend(self.parts("allOf").chain(self.parts("oneOf")).flat_map(Self::properties));
        all.sort_by_key(|(name, _)| *name);
        all.dedup_by_key(|(name, _)| *name);
        all
    }

    /// Returns the schema of the field `name` of an object, or of any value of a map.
    pub(super) fn property(self, name: &str) -> Option<Self> {
        let declared = self.properties();
        let any = &self.resolved["additionalProperties"];
        if any.is_object() || declared.is_empty() && matches!(self.type_name(), "object" | "") {
            return Some(Self::new(self.document, any));
        }
        declared.into_iter().find(|(known, _)| *known == name).map(|(_, schema)| schema)
    }

    pub(super) fn requires(self, name: &str) -> bool {
        items(&self.resolved["required"]).any(|known| known == name)
            || self.parts("allOf").any(|part| part.requires(name))
    }

    /// Returns the schema of a list's items.
    pub(super) fn item(self) -> Option<Self> {
        self.resolved.get("items").map(|item| Self::new(self.document, item))
    }

    pub(super) fn description(self) -> &'a str {
        [self.declared, self.resolved].iter().find_map(|schema| schema["description"].as_str()).unwrap_or_default()
    }

    /// Returns `true` for a field that only responses have.
    pub(super) fn is_read_only(self) -> bool {
        self.declared["readOnly"] == true || self.description().starts_with("In responses only")
    }

    /// Returns the JSON type; empty if the schema allows several.
    fn type_name(self) -> &'a str {
        let named = &self.resolved["type"];
        let of_list = || items(named).filter_map(Value::as_str).find(|name| *name != "null");
        named.as_str().or_else(of_list).unwrap_or_default()
    }

    /// Describes the values that are allowed.
    pub(super) fn kind(self) -> String {
        let choices: Vec<_> = items(&self.resolved["enum"]).filter_map(Value::as_str).collect();
        match (self.item(), self.type_name()) {
            (Some(item), _) => format!("list of {}", item.kind()),
            _ if !choices.is_empty() => choices.join(" | "),
            (_, "string") => self.resolved["format"].as_str().unwrap_or("text").to_owned(),
            (_, "") => "object".to_owned(),
            (_, name) => name.to_owned(),
        }
    }

    /// Converts the text of the field `name`. The error says what is accepted.
    pub(super) fn parse(self, name: &str, text: &str) -> Result<Value, String> {
        match (self.item(), self.type_name()) {
            (Some(item), _) if !text.starts_with('[') => {
                let all = text.split(',').map(str::trim).filter(|item| !item.is_empty());
                all.map(|text| item.parse(name, text)).collect()
            }
            (_, "string") => self.parse_text(text).map(Value::from),
            (_, "integer") => parse_integer(name, text),
            // A rate may also be a text, but only as a number can it be compared with the current value.
            (_, "") if name.ends_with("ppm") => parse_integer(name, text),
            (_, "boolean") => text.parse::<bool>().map(Value::from).map_err(|_| "true or false".to_owned()),
            (_, "") => Ok(serde_json::from_str(text).unwrap_or_else(|_| text.into())),
            _ => serde_json::from_str(text).map_err(|error| format!("JSON, or one nested field at a time: {error}")),
        }
    }

    /// Converts dates, times, amounts and mobile numbers to the API's notation. The node checks all other text.
    fn parse_text(self, text: &str) -> Result<String, String> {
        let example = [self.declared, self.resolved].iter().find_map(|schema| schema["example"].as_str());
        let example = example.unwrap_or_default();
        let converted = match self.resolved["format"].as_str() {
            Some("date") => Some(notation::day(text)?.to_string()),
            Some("date-time") => Some(notation::time(text)?.to_string()),
            _ if notation::yuan(example).is_ok_and(|amount| amount == example) => {
                Some(notation::yuan(text).unwrap_or_else(|_| plain_yuan(text).to_string()))
            }
            _ if notation::msisdn(example).is_ok() => notation::msisdn(text).ok().map(|number| number.to_string()),
            _ => None,
        };
        Ok(converted.unwrap_or_else(|| text.to_owned()))
    }

    /// Returns `value`, a part of a response, without the fields that a request of this schema cannot have.
    pub(super) fn writable(self, value: &Value) -> Value {
        match (value, self.item()) {
            (Value::Array(all), Some(item)) => all.iter().map(|value| item.writable(value)).collect(),
            (Value::Object(fields), _) => {
                let kept = fields.iter().filter_map(|(name, value)| {
                    let schema = self.property(name).filter(|schema| !schema.is_read_only())?;
                    Some((name.clone(), schema.writable(value)))
                });
                Value::Object(kept.collect())
            }
            _ => value.clone(),
        }
    }

    /// Returns the schema of the nested field `path`, and its place in `body`, which is created if necessary.
    pub(super) fn locate<'b>(self, body: &'b mut Value, path: &str) -> Result<(Self, &'b mut Value), String> {
        path.split('.').try_fold((self, body), |(schema, value), name| {
            if let Some(item) = schema.item() {
                if !value.is_array() {
                    *value = json!([]);
                }
                let count = value.as_array().map_or(0, Vec::len);
                let index = name.parse::<usize>().ok().filter(|index| *index <= count);
                let index = index.ok_or_else(|| format!("an item of this list has a number from 0 to {count}"))?;
                if let Some(all) = value.as_array_mut().filter(|_| index == count) {
                    all.push(Value::Null);
                }
                return Ok((item, &mut value[index]));
            }
            let field = schema.property(name).filter(|field| !field.is_read_only()).ok_or("no such field")?;
            if !value.is_object() {
                *value = json!({});
            }
            Ok((field, &mut value[name]))
        })
    }
}

/// Parses an integer. A field in ms may also be given as a duration, and one in ppm as a percentage.
fn parse_integer(name: &str, text: &str) -> Result<Value, String> {
    let text: String = plain_chars(text).collect();
    if let Ok(number) = text.parse::<i64>() {
        return Ok(number.into());
    }
    let has_unit = |unit: &str| name.split(['.', '_']).any(|word| word == unit);
    if has_unit("ms") {
        notation::milliseconds(0..=u64::MAX)(&text).map(Value::from)
    } else if has_unit("ppm") {
        let ppm = text.strip_suffix('%').map(str::trim_end).and_then(ppm_of_percent);
        ppm.map(Value::from).ok_or_else(|| "parts per million, or a percentage with up to four decimals".to_owned())
    } else {
        Err(if has_unit("fen") { "a whole number of fen" } else { "a whole number" }.to_owned())
    }
}

fn ppm_of_percent(number: &str) -> Option<u64> {
    let (whole, decimals) = number.split_once('.').unwrap_or((number, ""));
    let is_plain = !whole.is_empty() && decimals.len() <= 4;
    format!("{whole}{decimals:0<4}").parse().ok().filter(|_| is_plain)
}
