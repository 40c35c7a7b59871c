//! An operation of the OpenAPI document, and its fields.

use mpss_api::samples;
use mpss_domain::staff::Permission;
use serde::Serialize;
use serde_json::Value;

use super::value::Schema;
use crate::Failure;

/// The media type of a body that has fields.
pub(super) const JSON: &str = "application/json";
/// The methods of the API.
const METHODS: [&str; 4] = ["GET", "POST", "PUT", "PATCH"];
/// The depth to which a description lists nested fields.
const DEPTH_MAX: usize = 3;
/// The number of similar operations that an error names.
const SUGGESTIONS_MAX: usize = 8;

/// One method of one path.
pub(super) struct Operation<'a> {
    document: &'a Value,
    definition: &'a Value,
    pub(super) method: &'static str,
    pub(super) path: &'a str,
}

/// A parameter, or a field of a body.
#[derive(Serialize)]
pub(super) struct Field<'a> {
    /// The name on the command line.
    pub(super) name: String,
    pub(super) kind: String,
    #[serde(rename = "required")]
    pub(super) is_required: bool,
    pub(super) description: &'a str,
    #[serde(skip)]
    pub(super) schema: Schema<'a>,
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

impl<'a> Operation<'a> {
    /// Returns all operations, ordered by topic and path.
    pub(super) fn all(document: &'a Value) -> Vec<Self> {
        let paths = document["paths"].as_object().into_iter().flatten();
        let mut all: Vec<_> =
            paths.flat_map(|(path, _)| METHODS.map(|method| Self::at(document, method, path))).flatten().collect();
        all.sort_by_key(Self::topic);
        all
    }

    fn at(document: &'a Value, method: &'static str, path: &'a str) -> Option<Self> {
        let definition = document["paths"][path].get(method.to_lowercase())?;
        Some(Self { document, definition, method, path })
    }

    /// Returns the operations whose texts have all `words`.
    pub(super) fn matching(document: &'a Value, words: &[String]) -> Vec<Self> {
        let mut all = Self::all(document);
        all.retain(|operation| {
            let mut texts = vec![operation.name(), operation.topic(), operation.path, operation.method];
            texts.extend([operation.summary(), operation.description()]);
            texts.extend(operation.permissions().map(|permission| permission.rule().zh));
            texts.extend(operation.body().into_iter().flat_map(|body| body.properties()).map(|(name, _)| name));
            let texts = texts.join(" ").to_lowercase();
            words.iter().all(|word| texts.contains(&word.to_lowercase()))
        });
        all
    }

    /// Returns the operation `name`. The error names similar ones.
    pub(super) fn named(document: &'a Value, name: &str) -> Result<Self, Failure> {
        let name = name.replace('-', "_");
        Self::all(document).into_iter().find(|operation| operation.name() == name).ok_or_else(|| {
            let mut similar = Self::all(document);
            let shared = |operation: &Self| -> usize {
                name.split('_').filter(|word| operation.name().contains(word)).map(str::len).sum()
            };
            let most = similar.iter().map(shared).max().unwrap_or_default().max(1);
            similar.retain(|operation| shared(operation) == most);
            let names: Vec<_> = similar.iter().take(SUGGESTIONS_MAX).map(Self::name).collect();
            let hint = if names.is_empty() { String::new() } else { format!(" (similar: {})", names.join(", ")) };
            Failure::usage(format!("this listener has no operation {name}{hint}; see `mpss api list`"))
        })
    }

    pub(super) fn name(&self) -> &'a str {
        text(&self.definition["operationId"])
    }

    pub(super) fn topic(&self) -> &'a str {
        text(&self.definition["tags"][0])
    }

    pub(super) fn summary(&self) -> &'a str {
        text(&self.definition["summary"])
    }

    pub(super) fn description(&self) -> &'a str {
        text(&self.definition["description"])
    }

    pub(super) fn permissions(&self) -> impl Iterator<Item = Permission> + use<'a> {
        let names = self.definition["x-mpss-permission"].as_array().into_iter().flatten();
        names.filter_map(|name| Permission::from_name(text(name)))
    }

    /// Returns the media type of the body, JSON if there is a choice; `None` without a body.
    pub(super) fn media_type(&self) -> Option<&'a str> {
        let types = self.definition["requestBody"]["content"].as_object()?;
        types.keys().map(String::as_str).min_by_key(|name| *name != JSON)
    }

    /// Returns the schema of the body if that is JSON.
    pub(super) fn body(&self) -> Option<Schema<'a>> {
        let content = self.definition["requestBody"]["content"].get(JSON)?;
        Some(Schema::new(self.document, &content["schema"]))
    }

    /// Returns `true` if the operation replaces a whole record with its JSON body.
    pub(super) fn replaces(&self) -> bool {
        self.method == "PUT" && self.body().is_some()
    }

    /// Returns the operation that reads the record which this one replaces.
    pub(super) fn reader(&self) -> Option<Self> {
        Self::at(self.document, "GET", self.path).filter(|_| self.replaces())
    }

    /// Returns the parameters of the path and the query.
    pub(super) fn parameters(&self) -> Vec<Field<'a>> {
        let all = self.definition["parameters"].as_array().into_iter().flatten();
        let field = |parameter: &'a Value| {
            let schema = Schema::new(self.document, &parameter["schema"]);
            Field {
                name: text(&parameter["name"]).to_owned(),
                kind: schema.kind(),
                is_required: parameter["required"] == true,
                description: text(&parameter["description"]),
                schema,
            }
        };
        all.filter(|parameter| parameter["in"] != "header").map(field).collect()
    }

    /// Returns the fields of the body, each followed by its nested ones.
    pub(super) fn body_fields(&self) -> Vec<Field<'a>> {
        let mut found = Vec::new();
        if let Some(body) = self.body() {
            collect_fields(body, "", DEPTH_MAX, &mut found);
        }
        found
    }

    /// Returns a command line that calls the operation.
    pub(super) fn example(&self) -> String {
        let mut words = vec![self.name().to_owned()];
        for field in self.parameters().iter().filter(|field| field.is_required) {
            let example = samples::of(self.document, field.schema.declared, samples::Kind::Request, 0);
            words.extend(assignments(&field.name, &example));
        }
        match self.body() {
            Some(body) => {
                let example = samples::of(self.document, body.declared, samples::Kind::Request, 0);
                let fields = example.as_object().into_iter().flatten();
                let fields = fields.filter(|(name, _)| *name != "version" || self.reader().is_none());
                words.extend(fields.flat_map(|(name, value)| assignments(name, value)));
                words.extend((self.replaces() && self.reader().is_none()).then(|| "--reset".to_owned()));
            }
            None => words.extend(self.media_type().map(|_| "--body FILE".to_owned())),
        }
        format!("mpss api call {}", words.join(" "))
    }
}

fn collect_fields<'a>(object: Schema<'a>, prefix: &str, depth: usize, found: &mut Vec<Field<'a>>) {
    for (name, schema) in object.properties().into_iter().filter(|(_, schema)| !schema.is_read_only()) {
        let path = format!("{prefix}{name}");
        let is_required = object.requires(name);
        found.push(Field {
            name: path.clone(),
            kind: schema.kind(),
            is_required,
            description: schema.description(),
            schema,
        });
        match schema.item() {
            _ if depth == 1 => {}
            Some(item) => collect_fields(item, &format!("{path}.0."), depth - 1, found),
            None => collect_fields(schema, &format!("{path}."), depth - 1, found),
        }
    }
}

/// Returns the arguments, quoted for a shell, that give the field `name` this value.
fn assignments(name: &str, value: &Value) -> Vec<String> {
    let (sign, value) = match value {
        Value::Object(fields) if !fields.is_empty() && !fields.keys().any(|key| key.contains('.')) => {
            return fields.iter().flat_map(|(key, value)| assignments(&format!("{name}.{key}"), value)).collect();
        }
        Value::String(text) if !text.starts_with('@') => ("=", text.clone()),
        Value::Number(_) | Value::Bool(_) => ("=", value.to_string()),
        _ => (":=", value.to_string()),
    };
    vec![format!("{name}{sign}{}", shlex::try_quote(&value).unwrap_or_default())]
}
