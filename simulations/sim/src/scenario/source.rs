//! The text of a scenario file, and errors that name its lines.

use std::fmt;

use mpss_steps::Mistakes;
use serde::de::DeserializeOwned;
use toml::de::{DeTable, DeValue};

/// A mistake in a scenario.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ScenarioError {
    /// The line of the file, from 1; `None` if the value is not from a file.
    pub line: Option<usize>,
    /// The key, such as `faults.rule[2].lasts_ms`; empty for a syntax error and for steps.
    pub key: String,
    /// The mistake and the allowed values.
    pub reason: String,
}

impl ScenarioError {
    /// Converts the mistakes in the steps, each of which names its own line.
    pub(super) fn of_steps(mistakes: &Mistakes) -> Self {
        invalid("", mistakes.to_string().trim_end())
    }
}

impl fmt::Display for ScenarioError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(line) = self.line {
            write!(f, "line {line}: ")?;
        }
        if !self.key.is_empty() {
            write!(f, "{}: ", self.key)?;
        }
        f.write_str(&self.reason)
    }
}

impl std::error::Error for ScenarioError {}

pub(super) fn invalid(key: impl Into<String>, reason: impl Into<String>) -> ScenarioError {
    ScenarioError { line: None, key: key.into(), reason: reason.into() }
}

/// A TOML document with the positions of its values.
pub(super) struct Source<'a> {
    text: &'a str,
    root: DeValue<'a>,
}

impl<'a> Source<'a> {
    pub(super) fn parse(text: &'a str) -> Result<Self, ScenarioError> {
        let table = DeTable::parse(text).map_err(|error| toml_error(text, "", &error))?;
        Ok(Self { text, root: DeValue::Table(table.into_inner()) })
    }

    pub(super) fn deserialize<T: DeserializeOwned>(&self) -> Result<T, ScenarioError> {
        let document = toml::Deserializer::parse(self.text).map_err(|error| toml_error(self.text, "", &error))?;
        serde_path_to_error::deserialize(document).map_err(|error| {
            self.locate(toml_error(self.text, error.path().to_string().trim_start_matches('.'), error.inner()))
        })
    }

    /// Returns `true` if the document sets `key`.
    pub(super) fn has(&self, key: &str) -> bool {
        self.offsets(key).len() == parts(key).count()
    }

    /// Adds the line of the error's key, or of the nearest table around it, unless the error has a line.
    pub(super) fn locate(&self, error: ScenarioError) -> ScenarioError {
        let line = error.line.or_else(|| self.offsets(&error.key).pop().map(|offset| line_at(self.text, offset)));
        ScenarioError { line, ..error }
    }

    /// Returns the byte offset of each value on the path to `key`, as far as the document has them.
    fn offsets(&self, key: &str) -> Vec<usize> {
        let (mut value, mut offsets) = (&self.root, Vec::new());
        for part in parts(key) {
            let inner = match part.parse::<usize>() {
                Ok(index) => value.get(index),
                Err(_) => value.get(part),
            };
            let Some(inner) = inner else { break };
            offsets.push(inner.span().start);
            value = inner.get_ref();
        }
        offsets
    }
}

/// Splits a key such as `faults.rule[2].kind` into names and indexes.
fn parts(key: &str) -> impl Iterator<Item = &str> {
    key.split(['.', '[', ']']).filter(|part| !part.is_empty())
}

fn line_at(text: &str, offset: usize) -> usize {
    1 + text.bytes().take(offset).filter(|byte| *byte == b'\n').count()
}

fn toml_error(text: &str, key: &str, error: &toml::de::Error) -> ScenarioError {
    ScenarioError { line: error.span().map(|span| line_at(text, span.start)), ..invalid(key, error.message()) }
}
