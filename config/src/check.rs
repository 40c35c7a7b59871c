//! Validation of settings: each value by its kind, then values against each other. All errors are collected.

use std::collections::{BTreeMap, BTreeSet};

use config::{Map, Value, ValueKind};

use crate::key::{Key, Kind, Name};
use crate::layers::{is_from_environment, variable_of};
use crate::problem::Problem;

/// Maximum length of a value quoted in an error, in characters.
const SHOWN_CHARS_MAX: usize = 80;

/// Values that were checked one by one.
pub(crate) struct CheckedValues {
    values: BTreeMap<String, Value>,
    problems: Vec<Problem>,
}

impl CheckedValues {
    /// Removes a value and returns it as a string.
    pub(crate) fn take(&mut self, path: &str) -> Option<String> {
        self.values.remove(path).map(|value| value.to_string())
    }

    /// Sets a string, keeping the origin of an existing value.
    pub(crate) fn put(&mut self, path: &str, text: &str) {
        self.values.entry(path.to_owned()).or_default().kind = text.into();
    }

    /// Moves a value, if it is valid, to another path.
    pub(crate) fn rename(&mut self, from: &str, to: String) {
        if let Some(value) = self.values.remove(from) {
            self.values.insert(to, value);
        }
    }

    /// Validates the merged layers. `sections` has the position of each section in the file.
    pub(crate) fn new(root: &Map<String, Value>, sections: BTreeMap<String, String>, keys: &[&[Key]]) -> Self {
        let keys: Vec<&Key> = keys.iter().copied().flatten().collect();
        let mut check =
            Checker { keys, sections, values: BTreeMap::new(), problems: Vec::new(), rejected: BTreeSet::new() };
        check.table("", root);
        check.missing(root);
        Self { values: check.values, problems: check.problems }
    }

    /// Returns the typed tree of values, or all errors.
    pub(crate) fn into_tree(mut self) -> Result<Value, Vec<Problem>> {
        if !self.problems.is_empty() {
            self.problems.sort();
            return Err(self.problems);
        }
        let mut root = Value::new(None, ValueKind::Table(Map::new()));
        for (path, value) in self.values {
            let mut slot = &mut root;
            for part in path.split('.') {
                let ValueKind::Table(table) = &mut slot.kind else { unreachable!("a value is no section") };
                slot = table.entry(part.to_owned()).or_insert_with(|| Value::new(None, ValueKind::Table(Map::new())));
            }
            *slot = value;
        }
        Ok(root)
    }

    /// Returns the number at `path` if it is valid.
    pub(crate) fn number(&self, path: &str) -> Option<u64> {
        match self.values.get(path)?.kind {
            ValueKind::U64(number) => Some(number),
            _ => None,
        }
    }

    /// Returns the string at `path` if it is valid.
    pub(crate) fn text(&self, path: &str) -> Option<&str> {
        match &self.values.get(path)?.kind {
            ValueKind::String(text) => Some(text),
            _ => None,
        }
    }

    /// Returns the strings of the list at `path`; empty if it is invalid.
    pub(crate) fn texts(&self, path: &str) -> Vec<String> {
        match self.values.get(path).map(|value| &value.kind) {
            Some(ValueKind::Array(texts)) => texts.iter().map(ToString::to_string).collect(),
            _ => Vec::new(),
        }
    }

    /// The names below a section that have values.
    pub(crate) fn names(&self, section: &str) -> BTreeSet<&str> {
        let below = |path: &'_ String| path.strip_prefix(section).is_some_and(|rest| rest.starts_with('.'));
        self.values
            .keys()
            .filter(|path| below(path))
            .filter_map(|path| path[section.len() + 1..].split('.').next())
            .collect()
    }

    /// Formats `key = value (source)` for an error message.
    pub(crate) fn shown(&self, path: &str) -> String {
        match self.values.get(path) {
            Some(value) => format!("{path} = {} ({})", shown(value), value.origin().unwrap_or("unknown")),
            None => format!("{path} (not set)"),
        }
    }

    /// Records that a valid value conflicts with another.
    pub(crate) fn add(&mut self, path: &str, expected: String) {
        let value = self.values.get(path);
        self.problems.push(Problem {
            key: path.to_owned(),
            value: value.map(shown),
            source: value.map(|value| value.origin().unwrap_or("unknown").to_owned()),
            expected,
        });
    }

    /// Like [`Self::add`], but does not show the value.
    pub(crate) fn add_secret(&mut self, path: &str, expected: String) {
        let source = self.values.get(path).map(|value| value.origin().unwrap_or("unknown").to_owned());
        self.problems.push(Problem { key: path.to_owned(), value: None, source, expected });
    }

    /// Returns `true` if a value at or below `section` was rejected.
    pub(crate) fn has_problem_in(&self, section: &str) -> bool {
        self.problems.iter().any(|problem| is_at_or_below(&problem.key, section))
    }
}

struct Checker<'a> {
    keys: Vec<&'a Key>,
    sections: BTreeMap<String, String>,
    values: BTreeMap<String, Value>,
    problems: Vec<Problem>,
    /// Rejected paths. Missing values below them are not reported.
    rejected: BTreeSet<String>,
}

impl Checker<'_> {
    fn table(&mut self, above: &str, table: &Map<String, Value>) {
        // Sorted, so that errors are reported in a deterministic order.
        let sorted: BTreeMap<&String, &Value> = table.iter().collect();
        for (name, value) in sorted {
            let path = if above.is_empty() { name.clone() } else { format!("{above}.{name}") };
            let is_section = matches!(value.kind, ValueKind::Table(_));
            match self.keys.iter().find(|key| matches(key.path, &path)).copied() {
                Some(key) if is_section => {
                    self.refuse(&path, None, value, format!("{}, not a section", key.kind.expected()));
                }
                Some(key) => self.value(&path, key, value),
                None if !self.keys.iter().any(|key| is_section_of(&path, key.path)) => {
                    let hint =
                        self.most_similar(&path).map(|like| format!("; did you mean {like}?")).unwrap_or_default();
                    self.refuse(&path, None, value, format!("there is no such setting{hint}"));
                }
                None => match &value.kind {
                    ValueKind::Table(inner) => {
                        if self.check_name(&path, value) {
                            self.table(&path, inner);
                        }
                    }
                    _ => self.refuse(&path, None, value, "must be a section with settings in it".to_owned()),
                },
            }
        }
    }

    fn value(&mut self, path: &str, key: &Key, value: &Value) {
        if key.path.ends_with(".*") && !self.check_name(path, value) {
            return;
        }
        match key.kind.read(value, is_from_environment(value)) {
            Some(kind) => {
                let origin = value.origin().map(str::to_owned);
                self.values.insert(path.to_owned(), Value::new(origin.as_ref(), kind));
            }
            None => {
                let value_shown = (!key.kind.is_secret()).then(|| shown(value));
                self.refuse(path, value_shown, value, key.kind.rejection(value));
            }
        }
    }

    /// Checks the last part of `path` when it stands for a `*`.
    fn check_name(&mut self, path: &str, value: &Value) -> bool {
        let Some((section, name)) = path.rsplit_once('.') else { return true };
        let is_name = self.keys.iter().any(|key| {
            let mut pattern = key.path.split('.');
            path.split('.').zip(&mut pattern).last().is_some_and(|(_, part)| part == "*")
                && is_section_or_key(path, key.path)
        });
        if !is_name {
            return true;
        }
        match Name::below(section).check(name) {
            Ok(()) => true,
            Err(expected) => {
                self.refuse(path, None, value, expected);
                false
            }
        }
    }

    fn missing(&mut self, root: &Map<String, Value>) {
        for key in self.keys.clone() {
            let paths = match key.path.split_once(".*.") {
                None if key.path.ends_with('*') => Vec::new(),
                None => vec![key.path.to_owned()],
                Some((section, setting)) => match root.get(section).map(|value| &value.kind) {
                    Some(ValueKind::Table(named)) => {
                        named.keys().map(|name| format!("{section}.{name}.{setting}")).collect()
                    }
                    _ => Vec::new(),
                },
            };
            for path in paths {
                let is_rejected = self.rejected.iter().any(|section| is_at_or_below(&path, section));
                if !is_rejected && !self.values.contains_key(&path) {
                    let expected =
                        format!("{}; set it in the settings file or as {}", key.kind.expected(), variable_of(&path));
                    self.problems.push(Problem { key: path, value: None, source: None, expected });
                }
            }
        }
    }

    fn refuse(&mut self, path: &str, value_shown: Option<String>, value: &Value, expected: String) {
        self.rejected.insert(path.to_owned());
        let section = || self.sections.get(path).cloned();
        let source = section().or_else(|| first_origin(value)).unwrap_or_else(|| "an empty section".to_owned());
        self.problems.push(Problem { key: path.to_owned(), value: value_shown, source: Some(source), expected });
    }

    /// The setting whose name is nearest to `path`.
    fn most_similar(&self, path: &str) -> Option<&'static str> {
        let nearest = self.keys.iter().map(|key| (distance(path, key.path), key.path)).min()?;
        (nearest.0 <= 3).then_some(nearest.1)
    }
}

fn first_origin(value: &Value) -> Option<String> {
    if let Some(origin) = value.origin() {
        return Some(origin.to_owned());
    }
    match &value.kind {
        ValueKind::Table(table) => {
            let sorted: BTreeMap<&String, &Value> = table.iter().collect();
            sorted.values().find_map(|value| first_origin(value))
        }
        _ => None,
    }
}

fn is_at_or_below(path: &str, section: &str) -> bool {
    path.strip_prefix(section).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
}

pub(crate) fn matches(pattern: &str, path: &str) -> bool {
    is_section_or_key(path, pattern) && path.split('.').count() == pattern.split('.').count()
}

fn is_section_of(path: &str, pattern: &str) -> bool {
    is_section_or_key(path, pattern) && path.split('.').count() < pattern.split('.').count()
}

fn is_section_or_key(path: &str, pattern: &str) -> bool {
    let mut patterns = pattern.split('.');
    path.split('.').all(|part| patterns.next().is_some_and(|pattern| pattern == "*" || pattern == part))
}

/// Formats a value for an error message, truncated.
fn shown(value: &Value) -> String {
    let text = match &value.kind {
        ValueKind::String(text) => format!("{text:?}"),
        ValueKind::Array(values) => format!("[{}]", values.iter().map(shown).collect::<Vec<_>>().join(", ")),
        ValueKind::U64(number) => number.to_string(),
        ValueKind::I64(number) => number.to_string(),
        ValueKind::Boolean(yes) => yes.to_string(),
        _ => "…".to_owned(),
    };
    if text.chars().count() > SHOWN_CHARS_MAX {
        return text.chars().take(SHOWN_CHARS_MAX).chain(['…']).collect();
    }
    text
}

/// Returns the Levenshtein distance.
fn distance(from: &str, to: &str) -> usize {
    let to: Vec<char> = to.chars().collect();
    let mut row: Vec<usize> = (0..=to.len()).collect();
    for (i, a) in from.chars().enumerate() {
        let mut diagonal = row[0];
        row[0] = i + 1;
        for (j, b) in to.iter().enumerate() {
            let substituted = diagonal + usize::from(a != *b);
            diagonal = row[j + 1];
            row[j + 1] = substituted.min(row[j] + 1).min(diagonal + 1);
        }
    }
    row[to.len()]
}

/// Paths of the secret values in a layer.
pub(crate) fn secrets(root: &Map<String, Value>, keys: &[&[Key]]) -> Vec<(String, String)> {
    let mut found = Vec::new();
    let mut waiting: Vec<(String, &Value)> = root.iter().map(|(name, value)| (name.clone(), value)).collect();
    while let Some((path, value)) = waiting.pop() {
        match &value.kind {
            ValueKind::Table(table) => {
                waiting.extend(table.iter().map(|(name, value)| (format!("{path}.{name}"), value)));
            }
            ValueKind::String(text) if text.is_empty() => {}
            _ if keys.iter().copied().flatten().any(|key| key.kind.is_secret() && matches(key.path, &path)) => {
                found.push((path, value.origin().unwrap_or("unknown").to_owned()));
            }
            _ => {}
        }
    }
    found.sort();
    found
}

/// Declares an integer setting with its range and unit.
pub(crate) const fn number(path: &'static str, min: u64, max: u64, unit: &'static str) -> Key {
    Key { path, kind: Kind::Number { min, max, unit } }
}
