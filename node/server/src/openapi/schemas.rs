//! Adds value constraints to the OpenAPI schemas, so that a client can validate a request before sending it.
//!
//! The constraints are derived from each field's documentation. An example that is an id, phone number, amount,
//! province, payee, counterparty or cash target selects that format. Values in backticks form an enumeration if the
//! example, or the key of a map's example, is one of them. `A to B` in the description of an integer gives its range.
//! In an explicit pattern, `<id>` stands for a generated id without its type letter.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use mpss_domain::{Msisdn, ProvinceId};
use serde_json::Value;
use utoipa::Number;
use utoipa::openapi::path::Parameter;
use utoipa::openapi::schema::{ArrayItems, Object, Schema, SchemaType, Type};
use utoipa::openapi::{OpenApi as Document, RefOr};

/// A subscriber's phone number with its optional prefixes.
const MSISDN: &str = "^(tel:)?([+]86)?(86)?1[0-9]{10}$";
/// An amount in yuan with at most two decimals, up to ten million.
const AMOUNT: &str = "^((0|[1-9][0-9]{0,6})([.][0-9]{1,2})?|10000000([.]0{1,2})?)$";
/// Human-readable text without surrounding whitespace or control characters. Other forbidden characters, such as
/// bidirectional overrides, would make the pattern unreadable.
const TEXT: &str = r"^\S([^\x00-\x1f\x7f-\x9f]*\S)?$";

/// A counterparty other than a province, a single SP, a sender or a payer account.
const COUNTERPARTY: &str = r"(bank|custody)(:[a-z0-9]{1,12})?|wechat|alipay|ismp|recharge|upp|upp_accounts|billing|own_funds|sp:\*|agent:[^\x00-\x1f\x7f-\x9f]{1,400}";

/// A target of cash application that has neither an id nor a counterparty.
const CASH_TARGET: &str = "bank_charges|interest_income|own_funds|written_off|(payout|movement):[0-9]{1,19}";

/// A generated id without its type letter: a time from 2020 on, a province and a serial number.
static ID_PATTERN: LazyLock<String> = LazyLock::new(|| {
    const DAY: &str = "((0[1-9]|1[0-2])(0[1-9]|1[0-9]|2[0-8])|(0[13-9]|1[0-2])(29|30)|(0[13578]|1[02])31)";
    const LEAP_DAY: &str = "20([2468][048]|[357][26])0229";
    const TIME: &str = "([01][0-9]|2[0-3])[0-5][0-9][0-5][0-9][0-9]{3}";
    const SERIAL: &str = "([0-5][0-9]{4}|6[0-4][0-9]{3}|65[0-4][0-9]{2}|655[0-2][0-9]|6553[0-5])";
    let provinces = provinces().join("|");
    format!("(20([2-7][0-9]|8[0-8]){DAY}|{LEAP_DAY}){TIME}-({provinces})-{SERIAL}$")
});

/// Returns the two-digit codes of the national platform and all provinces.
fn provinces() -> Vec<String> {
    let codes = std::iter::once(0).chain(ProvinceId::ALL);
    codes.map(|code| format!("{code:02}")).collect()
}

fn counterparty_pattern() -> String {
    format!(
        "{COUNTERPARTY}|province:({})|(sp:S|sender:D|owner:A|corporate:H){}",
        provinces().join("|"),
        ID_PATTERN.trim_end_matches('$')
    )
}

/// Adds constraints to every parameter and body field.
pub(crate) fn add_constraints(document: &mut Document) {
    let mut request = BTreeSet::new();
    for item in document.paths.paths.values_mut() {
        let operations = [&mut item.get, &mut item.post, &mut item.put, &mut item.patch, &mut item.delete];
        for operation in operations.into_iter().flatten() {
            operation.parameters.iter_mut().flatten().for_each(|parameter| {
                if let RefOr::T(parameter) = parameter {
                    constrain_parameter(parameter);
                }
            });
            let content = operation.request_body.iter().flat_map(|body| match body {
                RefOr::T(body) => body.content.values().collect(),
                RefOr::Ref(_) => Vec::new(),
            });
            for content in content {
                if let RefOr::T(content) = content
                    && let Some(schema) = &content.schema
                {
                    references(schema, &mut request);
                }
            }
        }
    }
    let Some(components) = &mut document.components else { return };
    let mut open: Vec<String> = request.iter().cloned().collect();
    while let Some(name) = open.pop() {
        let Some(schema) = components.schemas.get_mut(&name) else { continue };
        let mut inner = BTreeSet::new();
        references(schema, &mut inner);
        open.extend(inner.into_iter().filter(|name| request.insert(name.clone())));
        for (field, description, example) in fields(schema) {
            constrain_value(field, &description, example.as_ref());
        }
    }
    // Responses get only enumerations, because a pattern would tie clients to the current formats.
    for (name, schema) in &mut components.schemas {
        for (field, description, example) in fields(schema).filter(|_| !request.contains(name)) {
            if is(field, &Type::String) && field.enum_values.is_none() {
                enumerate_backticked(field, &description, example.as_ref());
            }
        }
    }
}

/// Returns the fields of an object or `allOf` schema, with their descriptions and examples.
fn fields(schema: &mut RefOr<Schema>) -> Box<dyn Iterator<Item = (&mut Object, String, Option<Value>)> + '_> {
    match schema {
        RefOr::T(Schema::Object(object)) => Box::new(object.properties.values_mut().filter_map(|field| match field {
            RefOr::T(Schema::Object(field)) => {
                let (description, example) = (field.description.clone().unwrap_or_default(), field.example.clone());
                Some((field, description, example))
            }
            _ => None,
        })),
        RefOr::T(Schema::AllOf(all)) => Box::new(all.items.iter_mut().flat_map(fields)),
        _ => Box::new(std::iter::empty()),
    }
}

/// Collects the names of the schemas that `schema` refers to.
fn references(schema: &RefOr<Schema>, into: &mut BTreeSet<String>) {
    match schema {
        RefOr::Ref(reference) => {
            into.extend(reference.ref_location.rsplit('/').next().map(str::to_owned));
        }
        RefOr::T(Schema::Object(object)) => object.properties.values().for_each(|field| references(field, into)),
        RefOr::T(Schema::Array(array)) => {
            if let ArrayItems::RefOrSchema(items) = &array.items {
                references(items, into);
            }
        }
        RefOr::T(Schema::OneOf(any)) => any.items.iter().for_each(|item| references(item, into)),
        RefOr::T(Schema::AllOf(all)) => all.items.iter().for_each(|item| references(item, into)),
        RefOr::T(Schema::AnyOf(any)) => any.items.iter().for_each(|item| references(item, into)),
        RefOr::T(_) => {}
    }
}

fn constrain_parameter(parameter: &mut Parameter) {
    let description = parameter.description.clone().unwrap_or_default();
    // utoipa serializes a parameter's example but has no accessor for it.
    let written = serde_json::to_value(&*parameter).expect("a parameter can be written as JSON");
    let example = written.get("example").cloned();
    if let Some(RefOr::T(Schema::Object(value))) = &mut parameter.schema {
        constrain_value(value, &description, example.as_ref());
    }
}

/// Adds the constraints of one value.
fn constrain_value(value: &mut Object, description: &str, example: Option<&Value>) {
    if let Some(Schema::Object(keys)) = value.property_names.as_deref_mut() {
        let key = example.and_then(Value::as_object).and_then(|map| map.keys().next()).cloned().map(Value::String);
        enumerate_backticked(keys, description, key.as_ref());
    }
    if is(value, &Type::Integer) {
        if let Some((min, max)) = parse_range(description) {
            (value.minimum, value.maximum) = (Some(Number::UInt(min)), Some(Number::UInt(max)));
        }
        return;
    }
    if let Some(pattern) = &mut value.pattern {
        *pattern = pattern.replace("<id>", ID_PATTERN.trim_end_matches('$'));
    }
    if !is(value, &Type::String) || value.pattern.is_some() || value.enum_values.is_some() {
        return;
    }
    if enumerate_backticked(value, description, example) {
        return;
    }
    let example = example.and_then(Value::as_str).unwrap_or_default();
    if example.len() == 2 && example.parse::<ProvinceId>().is_ok() {
        set_enumeration(value, provinces().into_iter());
    } else if example.len() == 11 && example.parse::<Msisdn>().is_ok() {
        value.pattern = Some(MSISDN.to_owned());
    } else if is_amount(example) {
        value.pattern = Some(AMOUNT.to_owned());
    } else if example == "bank" || example.strip_prefix("sp:").is_some_and(is_id) {
        value.pattern = Some(format!("^({})$", counterparty_pattern()));
    } else if example.strip_prefix("settlement:").is_some_and(is_id) {
        let (party, id) = (counterparty_pattern(), ID_PATTERN.trim_end_matches('$'));
        value.pattern = Some(format!("^({CASH_TARGET}|(settlement:N|fees:N|entry:D){id}|on_account:({party}))$"));
    } else if example.starts_with("agent:") {
        value.pattern = Some(format!("^(agent:[a-z0-9_-]{{1,32}}|A{})$", ID_PATTERN.trim_end_matches('$')));
    } else if is_id(example) {
        value.pattern = Some(format!("^{}{}", &example[..1], *ID_PATTERN));
    } else if value.max_length.is_some() && value.format.is_none() {
        value.min_length = Some(1);
        value.pattern = Some(TEXT.to_owned());
    }
}

/// Turns the values in backticks into an enumeration, if there are several, the example is one of them, and the
/// description does not mark them as examples.
fn enumerate_backticked(value: &mut Object, description: &str, example: Option<&Value>) -> bool {
    // Client generators reject an enumeration with duplicates.
    let mut seen = BTreeSet::new();
    let values: Vec<&str> = description.split('`').skip(1).step_by(2).filter(|choice| seen.insert(*choice)).collect();
    let is_open = ["such as", "and so on"].iter().any(|open| description.contains(open));
    let is_one = example.and_then(Value::as_str).is_some_and(|example| values.contains(&example));
    let is_list = is_one && !is_open && values.len() > 1;
    if is_list {
        set_enumeration(value, values.into_iter().map(str::to_owned));
    }
    is_list
}

fn set_enumeration(value: &mut Object, values: impl Iterator<Item = String>) {
    let none = matches!(&value.schema_type, SchemaType::Array(types) if types.contains(&Type::Null));
    value.enum_values = Some(values.map(Value::String).chain(none.then_some(Value::Null)).collect());
}

fn is(value: &Object, kind: &Type) -> bool {
    match &value.schema_type {
        SchemaType::Type(only) => only == kind,
        SchemaType::Array(types) => types.contains(kind),
        SchemaType::AnyValue => false,
    }
}

fn is_amount(example: &str) -> bool {
    let digits = |part: &str, max: usize| (1..=max).contains(&part.len()) && part.bytes().all(|b| b.is_ascii_digit());
    example.split_once('.').is_some_and(|(yuan, fen)| digits(yuan, 8) && fen.len() == 2 && digits(fen, 2))
}

fn is_id(example: &str) -> bool {
    example.len() == 27 && example.is_ascii() && example.as_bytes()[18] == b'-' && example.as_bytes()[21] == b'-'
}

/// Parses the range `A to B` in a description.
fn parse_range(description: &str) -> Option<(usize, usize)> {
    let values: Vec<&str> = description.split([' ', ';', ',', '.']).collect();
    values.windows(3).find_map(|three| match three {
        [min, "to", max] => Some((min.parse().ok()?, max.parse().ok()?)),
        _ => None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn range_is_parsed_from_the_description() {
        assert_eq!(parse_range("Maximum number of SMS, 1 to 500; default 100"), Some((1, 500)));
        assert_eq!(parse_range("Written to the log"), None);
    }

    #[test]
    fn example_selects_the_format() {
        let text = || Object::with_type(Type::String);
        let constraints_of = |description: &str, example: &str| {
            let mut value = text();
            constrain_value(&mut value, description, Some(&Value::from(example)));
            (value.pattern, value.enum_values.map(|values| values.len()))
        };
        assert_eq!(constraints_of("Who", "18912345678"), (Some(MSISDN.to_owned()), None));
        assert_eq!(constraints_of("How much", "86.50"), (Some(AMOUNT.to_owned()), None));
        assert_eq!(constraints_of("Where", "44"), (None, Some(ProvinceId::ALL.len() + 1)));
        assert_eq!(constraints_of("`agree` or `refuse`", "agree"), (None, Some(2)));
        assert_eq!(constraints_of("`open` or `cut`; it may stay `cut`", "cut"), (None, Some(2)));
        assert_eq!(constraints_of("As of any order: `delivering` until it is answered", "delivering"), (None, None));
        assert_eq!(constraints_of("Anything", "2026-a"), (None, None));
        let (pattern, _) = constraints_of("An account, or `agent:` and a name", "agent:counter");
        assert!(pattern.is_some_and(|pattern| pattern.starts_with("^(agent:[a-z0-9_-]{1,32}|A(20")));
        let (pattern, _) = constraints_of("What", "G20260101120000000-44-00001");
        assert!(pattern.is_some_and(|pattern| pattern.starts_with("^G(20([2-7]")));
    }
}
