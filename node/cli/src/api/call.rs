//! `mpss api call`: builds a request from fields and current values, sends it, and reports its outcome.

use std::collections::BTreeMap;
use std::io::Read;
use std::path::Path;

use mpss_client::{Request, Response, encoded};
use mpss_domain::base::notation::without_byte_order_mark;
use mpss_values::ApprovalId;
use serde_json::{Value, json};

use super::operation::{JSON, Operation};
use super::value::Schema;
use crate::arguments::api::CallArguments;
use crate::group::body_of;
use crate::secret_files::pepper;
use crate::staff::{OperatorClient, read_secret};
use crate::{Failure, Printer, approval};

/// The field that numbers the changes of a record.
const VERSION: &str = "version";
/// The field with the first day of a change. A new change does not inherit it.
const VALID_FROM: &str = "valid_from";

/// A request before it gets its headers.
#[derive(Debug)]
pub(super) struct Draft {
    /// Path and query.
    pub(super) target: String,
    /// The body if it is JSON.
    pub(super) body: Option<Value>,
    /// The fields whose values differ from the current ones, with both values; `None` if there is no current record.
    pub(super) changes: Option<Vec<[String; 3]>>,
}

/// One `NAME=VALUE` of the command line.
struct Assignment<'a> {
    name: &'a str,
    text: String,
    is_json: bool,
}

impl<'a> Assignment<'a> {
    fn parse(argument: &'a str) -> Result<Self, Failure> {
        let (name, text) =
            argument.split_once('=').ok_or_else(|| Failure::usage(format!("{argument}: expected NAME=VALUE")))?;
        let text = text.strip_prefix('@').map_or_else(|| Ok(text.to_owned()), |file| read_secret(Path::new(file)))?;
        Ok(Self { name: name.trim_end_matches(':'), text, is_json: name.ends_with(':') })
    }

    fn value(&self, schema: Schema<'_>) -> Result<Value, String> {
        if self.is_json {
            serde_json::from_str(&self.text).map_err(|error| format!("not JSON: {error}"))
        } else {
            schema.parse(self.name, &self.text)
        }
    }
}

pub(super) fn run(
    node: OperatorClient,
    operation: &Operation<'_>,
    arguments: &CallArguments,
    wait: bool,
    printer: &mut Printer,
) -> Result<(), Failure> {
    let file = arguments.body.as_deref().map(read_body).transpose()?;
    let node = if file.is_some() { node.for_uploads() } else { node };
    let read = |path: &str| {
        let response = node.exchange(&with_headers(Request::get(path), arguments))?;
        if response.status == 404 { Ok(None) } else { body_of(response).map(Some) }
    };
    let draft = draft(operation, arguments, file.as_deref(), &read)?;
    for [field, before, after] in draft.changes.iter().flatten() {
        eprintln!("{field}: {before} → {after}");
    }
    printer.record("changes", &draft.changes);
    if arguments.check {
        printer.record("body", &draft.body);
        draft.body.iter().for_each(|body| printer.line(format!("{body:#}")));
        printer.conclude(format!("{} {} was not sent", operation.method, draft.target));
        return Ok(());
    }
    // A repetition is sent even so, because the first attempt may be what has made the values equal.
    if draft.changes.as_ref().is_some_and(Vec::is_empty) && arguments.request_id.is_none() {
        printer.conclude("these are the current values; nothing was sent");
        return Ok(());
    }

    let mut request = with_headers(Request::new(operation.method, &draft.target), arguments);
    if let Some(body) = &draft.body {
        request = request.json(body);
    } else if let Some((media_type, file)) = operation.media_type().zip(file) {
        request = request.body(media_type, file);
    }
    if operation.method == "GET" {
        return report(&node, node.exchange(&request)?, false, wait, printer);
    }
    let key = arguments.request_id.clone().unwrap_or_else(|| format!("cli-{}", &pepper()[..24]));
    // With the next version, a repetition would be another request.
    let version = draft.body.as_ref().and_then(|body| body[VERSION].as_u64());
    let version = version.map(|version| format!("{VERSION}={version} ")).unwrap_or_default();
    let remedy = format!("if the outcome is unknown, repeat the command with {version}--request-id {key}");
    printer.record("request_id", &key);
    eprintln!("{remedy}");
    let response = node.exchange(&request.with_key(key)).and_then(|response| {
        if response.status == 500 { Err(Failure::check(format!("outcome unknown: {response}"))) } else { Ok(response) }
    });
    let response = response.map_err(|failure| Failure::check(format!("{failure}; {remedy}")))?;
    report(&node, response, true, wait, printer)
}

fn read_body(file: &Path) -> Result<Vec<u8>, Failure> {
    let mut bytes = Vec::new();
    let read = if file == Path::new("-") {
        std::io::stdin().read_to_end(&mut bytes).map(|_| bytes)
    } else {
        std::fs::read(file)
    };
    read.map_err(|error| Failure::usage(format!("--body {}: {error}", file.display())))
}

fn with_headers(request: Request, arguments: &CallArguments) -> Request {
    let headers = [
        ("mpss-reason", arguments.reason.as_deref()),
        ("mpss-work-order", arguments.work_order.as_deref()),
        ("mpss-unmask", arguments.unmask.then_some("true")),
    ];
    let given = headers.into_iter().filter_map(|(name, value)| Some((name, value?)));
    // A header with a line break cannot be sent.
    given.fold(request, |request, (name, value)| request.header(name, value.replace(char::is_control, " ")))
}

/// Builds the request. `file` is the content of `--body`, and `read` returns the record at a path, if there is one.
pub(super) fn draft(
    operation: &Operation<'_>,
    arguments: &CallArguments,
    file: Option<&[u8]>,
    read: &dyn Fn(&str) -> Result<Option<Value>, Failure>,
) -> Result<Draft, Failure> {
    let invalid = |name: &str, reason: &str| {
        Failure::usage(format!("{name}: {reason}; see `mpss api describe {}`", operation.name()))
    };
    let mut fields = arguments.fields.iter().map(|field| Assignment::parse(field)).collect::<Result<Vec<_>, _>>()?;
    let schema = operation.body();
    let mut target = Request::get(operation.path);
    for parameter in operation.parameters() {
        let name = parameter.name.as_str();
        let given: Vec<_> = fields.iter().filter(|field| field.name == name).collect();
        if given.is_empty() && parameter.is_required {
            return Err(invalid(name, "this parameter is required"));
        }
        for field in given {
            let value = field.value(parameter.schema).map_err(|reason| invalid(name, &reason))?;
            let text =
                value.as_array().map_or_else(|| plain(&value), |all| Vec::from_iter(all.iter().map(plain)).join(","));
            let placeholder = format!("{{{name}}}");
            if !operation.path.contains(&placeholder) {
                target = target.query(&[(name, &text)]);
            } else if !target.path.contains(&placeholder) || text.chars().all(|letter| letter == '.') {
                // A client resolves dots in a path, and the request would reach another operation.
                return Err(invalid(name, "give exactly one value, which is neither empty nor only dots"));
            } else {
                target.path = target.path.replace(&placeholder, &encoded(&text));
            }
        }
        fields.retain(|field| field.name != name || schema.is_some_and(|body| body.requires(name)));
    }
    let target = target.path;
    let Some(schema) = schema else {
        return match (fields.first(), operation.media_type(), file) {
            (Some(field), ..) => Err(invalid(field.name, "no such parameter")),
            (None, Some(media_type), None) => Err(invalid("--body", &format!("a file is required ({media_type})"))),
            (None, None, Some(_)) => Err(invalid("--body", "this operation has no body")),
            _ => Ok(Draft { target, body: None, changes: None }),
        };
    };

    let given = file.map(|bytes| serde_json::from_slice::<Value>(without_byte_order_mark(bytes))).transpose();
    let given = given.map_err(|error| invalid("--body", &format!("not {JSON}: {error}")))?;
    let stored = if operation.reader().is_some() { read(&target)? } else { None };
    let current = stored.as_ref().map(|stored| {
        let mut current = schema.writable(stored);
        if let Some(fields) = current.as_object_mut() {
            fields.retain(|name, _| name != VALID_FROM && name != VERSION);
        }
        current
    });
    let mut body = current.clone().filter(|_| !arguments.reset).unwrap_or_else(|| json!({}));
    // With the version after the one that was read, the node refuses the request if another change came in between.
    if let Some(version) = stored.as_ref().and_then(|stored| schema.writable(stored)[VERSION].as_u64()) {
        body[VERSION] = (version + 1).into();
    }
    match (given, body.as_object_mut()) {
        (Some(Value::Object(given)), Some(body)) => body.extend(given),
        (Some(given), _) => body = given,
        (None, _) => {}
    }
    for field in &fields {
        let (schema, place) = schema.locate(&mut body, field.name).map_err(|reason| invalid(field.name, &reason))?;
        *place = field.value(schema).map_err(|reason| invalid(field.name, &reason))?;
    }
    if let Some(reason) = arguments.reason.as_deref().filter(|_| schema.requires("reason"))
        && let Some(body) = body.as_object_mut()
    {
        body.entry("reason").or_insert_with(|| reason.into());
    }

    if operation.replaces() && operation.reader().is_none() && !arguments.reset {
        let omitted = schema.properties().into_iter().map(|(name, _)| name).filter(|name| body.get(name).is_none());
        let omitted: Vec<_> = omitted.collect();
        if !omitted.is_empty() {
            let reason = "this operation replaces all fields, and their current values cannot be read. Give these \
                          too, or pass --reset for their defaults";
            return Err(invalid(&omitted.join(", "), reason));
        }
    }
    let after = leaves(&body);
    let before = current.as_ref().map(leaves);
    let is_masked = |name: &String, value: &String| {
        value.contains("**") && !value.contains(' ') && before.as_ref().and_then(|all| all.get(name)) == Some(value)
    };
    if let Some((name, _)) = after.iter().find(|(name, value)| is_masked(name, value)) {
        return Err(invalid(name, "the current value is masked: give it in full"));
    }
    let changes = before.as_ref().map(|before| changes(schema, before, &after));
    Ok(Draft { target, body: Some(body), changes })
}

/// Returns a string without its quotes, and any other value as JSON.
fn plain(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

/// Returns the values in `body` that are not null, by their dotted names.
fn leaves(body: &Value) -> BTreeMap<String, String> {
    let mut found = BTreeMap::new();
    let mut open = vec![(String::new(), body)];
    while let Some((name, value)) = open.pop() {
        let nested =
            |key: &dyn std::fmt::Display| if name.is_empty() { key.to_string() } else { format!("{name}.{key}") };
        match value {
            Value::Null => {}
            Value::Object(fields) if !fields.is_empty() || name.is_empty() => {
                open.extend(fields.iter().map(|(key, value)| (nested(key), value)));
            }
            Value::Array(all) if !all.is_empty() => {
                open.extend(all.iter().enumerate().map(|(index, value)| (nested(&index), value)));
            }
            _ => drop(found.insert(name, plain(value))),
        }
    }
    found
}

fn changes(
    schema: Schema<'_>,
    before: &BTreeMap<String, String>,
    after: &BTreeMap<String, String>,
) -> Vec<[String; 3]> {
    let mut names: Vec<_> = before.keys().chain(after.keys()).filter(|name| *name != VERSION).collect();
    names.sort_unstable();
    names.dedup();
    names.retain(|name| before.get(*name) != after.get(*name));
    let shown = |name: &str, value: Option<&String>| match value {
        None => "(none)".to_owned(),
        Some(_) if schema.property(name).is_some_and(|field| field.kind() == "password") => "(secret)".to_owned(),
        Some(value) => value.escape_debug().to_string(),
    };
    names.into_iter().map(|name| [name.clone(), shown(name, before.get(name)), shown(name, after.get(name))]).collect()
}

/// Prints the body on standard output, and the outcome of a write on standard error.
fn report(
    node: &OperatorClient,
    response: Response,
    is_write: bool,
    wait: bool,
    printer: &mut Printer,
) -> Result<(), Failure> {
    let is_replayed = response.replayed;
    let file = response.file.clone();
    printer.record("http_status", response.status);
    printer.record("response", &response.body);
    let is_accepted = response.status == 202;
    let body: Value = body_of(response)?;
    if !file.is_empty() {
        printer.file(&file)?;
    } else if !printer.is_json() {
        printer.line(format!("{body:#}"));
    }
    let ids = body["approval_ids"].as_array().into_iter().flatten().chain([&body["approval_id"]]);
    let ids = ids.filter(|_| is_accepted).filter_map(|id| serde_json::from_value::<ApprovalId>(id.clone()).ok());
    let mut is_applied = !is_accepted;
    let mut pending = Vec::new();
    for id in ids {
        is_applied = true;
        pending.extend(approval::settle(node, Some(id), wait, printer)?);
    }
    let summary = match pending.first() {
        Some(id) => {
            format!("nothing has changed yet: a checker must run `mpss approval approve {id}`, or use the console")
        }
        None if !is_applied => "accepted; the response has the status".to_owned(),
        None if is_replayed && !is_accepted => "done already: this is the response to the first request".to_owned(),
        None => "done".to_owned(),
    };
    printer.record("awaits_approval", !pending.is_empty());
    if printer.is_json() {
        printer.conclude(summary);
    } else if is_write {
        eprintln!("{summary}");
    }
    Ok(())
}
