//! JSON files for records and sweep summaries. Each request, fault and message is on its own line, so that files can be
//! compared with `diff`. Read errors name the file and the field.

use std::path::{Path, PathBuf};

use serde::Serialize;
use serde::de::{Deserialize, DeserializeOwned};

use super::sweep::{self, SweepSummary};
use crate::record::{self, Record};

/// A value that is stored as a JSON file with a format version.
pub trait JsonFile: Serialize + DeserializeOwned {
    /// Description of the file's content, for error messages.
    const WHAT: &'static str;
    /// Format version that this binary reads and writes.
    const FORMAT: u32;
}

impl JsonFile for Record {
    const WHAT: &'static str = "record of a run";
    const FORMAT: u32 = record::FORMAT;
}

impl JsonFile for SweepSummary {
    const WHAT: &'static str = "summary of a sweep";
    const FORMAT: u32 = sweep::FORMAT;
}

/// An error in writing or reading a file.
#[derive(Debug, thiserror::Error)]
pub enum FileError {
    /// An I/O error.
    #[error("{path}: {source}")]
    Disk {
        /// Path of the file.
        path: PathBuf,
        /// The underlying error.
        source: std::io::Error,
    },
    /// The content is not valid.
    #[error("{path}: {field}: {source}")]
    Field {
        /// Path of the file.
        path: PathBuf,
        /// Path of the invalid field, such as `operations[3].took_ms`.
        field: String,
        /// The underlying error.
        source: serde_json::Error,
    },
    /// The file has a different format version.
    #[error("{path}: format {found}, but this binary reads a {what} of format {known}")]
    Format {
        /// Path of the file.
        path: PathBuf,
        /// Name of the expected content.
        what: &'static str,
        /// Format version in the file.
        found: u64,
        /// Format version that this binary supports.
        known: u32,
    },
    /// The value cannot be serialized as JSON.
    #[error("{path}: {source}")]
    Unserializable {
        /// Path of the file.
        path: PathBuf,
        /// The underlying error.
        source: serde_json::Error,
    },
}

/// Writes a record or a summary.
///
/// # Errors
/// [`FileError::Unserializable`] if serialization fails; [`FileError::Disk`] if writing fails.
pub fn write<T: JsonFile>(path: &Path, value: &T) -> Result<(), FileError> {
    let compact = serde_json::to_string(value)
        .map_err(|source| FileError::Unserializable { path: path.to_path_buf(), source })?;
    std::fs::write(path, pretty_print(&compact)).map_err(|source| FileError::Disk { path: path.to_path_buf(), source })
}

/// Reads a record or a summary.
///
/// # Errors
/// [`FileError::Disk`] if reading fails; [`FileError::Format`] for another format version; [`FileError::Field`] for
/// invalid content.
pub fn read<T: JsonFile>(path: &Path) -> Result<T, FileError> {
    #[derive(serde::Deserialize)]
    struct OnlyFormat {
        format: u64,
    }
    let text = std::fs::read_to_string(path).map_err(|source| FileError::Disk { path: path.to_path_buf(), source })?;
    // Check the version first, because field errors are meaningless for another format.
    let OnlyFormat { format } = decoded(path, &text)?;
    if format != u64::from(T::FORMAT) {
        return Err(FileError::Format { path: path.to_path_buf(), what: T::WHAT, found: format, known: T::FORMAT });
    }
    decoded(path, &text)
}

fn decoded<'a, T: Deserialize<'a>>(path: &Path, text: &'a str) -> Result<T, FileError> {
    let mut reader = serde_json::Deserializer::from_str(text);
    let value = serde_path_to_error::deserialize(&mut reader).map_err(|error| FileError::Field {
        path: path.to_path_buf(),
        field: error.path().to_string(),
        source: error.into_inner(),
    })?;
    reader.end().map_err(|source| FileError::Field { path: path.to_path_buf(), field: ".".to_owned(), source })?;
    Ok(value)
}

/// Pretty-prints compact JSON. Containers with nested containers, and the maps directly in the root, get one line per
/// element; other containers stay on one line.
fn pretty_print(compact: &str) -> String {
    let flat = flat_containers(compact.as_bytes());
    let mut text = String::with_capacity(compact.len() + compact.len() / 4);
    // A flat container is copied unchanged; `closed_at` is its end.
    let mut depth = 0_usize;
    let mut closed_at = 0_usize;
    let mut quoted = false;
    let mut escaped = false;
    for (offset, character) in compact.char_indices() {
        if offset < closed_at {
            text.push(character);
            continue;
        }
        if quoted {
            (quoted, escaped) = (escaped || character != '"', !escaped && character == '\\');
            text.push(character);
            continue;
        }
        match character {
            '{' | '[' => {
                text.push(character);
                match flat.get(&offset) {
                    // A map directly in the root gets one line per key, because these are the values that users
                    // compare.
                    Some(end) if depth != 1 || character == '[' || end - offset <= 2 => closed_at = end + 1,
                    _ => {
                        depth += 1;
                        new_line(&mut text, depth);
                    }
                }
            }
            '}' | ']' => {
                depth = depth.saturating_sub(1);
                new_line(&mut text, depth);
                text.push(character);
            }
            ',' => {
                text.push(character);
                new_line(&mut text, depth);
            }
            ':' => text.push_str(": "),
            '"' => {
                quoted = true;
                text.push(character);
            }
            other => text.push(other),
        }
    }
    text.push('\n');
    text
}

fn new_line(text: &mut String, depth: usize) {
    text.push('\n');
    text.extend(std::iter::repeat_n(' ', depth * 2));
}

/// Maps the start offset of each container without nested containers to its end offset.
fn flat_containers(json: &[u8]) -> std::collections::BTreeMap<usize, usize> {
    let mut flat = std::collections::BTreeMap::new();
    let mut open: Option<usize> = None;
    let (mut quoted, mut escaped) = (false, false);
    for (offset, byte) in json.iter().enumerate() {
        if quoted {
            (quoted, escaped) = (escaped || *byte != b'"', !escaped && *byte == b'\\');
            continue;
        }
        match byte {
            b'"' => quoted = true,
            b'{' | b'[' => open = Some(offset),
            b'}' | b']' => {
                if let Some(begin) = open.take() {
                    flat.insert(begin, offset);
                }
            }
            _ => {}
        }
    }
    flat
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test")]

    use super::*;
    use crate::report::sample;

    #[test]
    fn record_round_trips_through_file() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("record.json");
        for record in [sample::run(7), sample::empty(), sample::hostile()] {
            write(&path, &record).unwrap();
            assert_eq!(read::<Record>(&path).unwrap(), record);
        }
    }

    #[test]
    fn each_request_and_count_has_its_own_line() {
        let record = sample::run(7);
        let text = pretty_print(&serde_json::to_string(&record).unwrap());
        let requests = text.lines().filter(|line| line.starts_with("    {\"at_ms\":") && line.contains("\"flow\""));
        assert_eq!(requests.count(), record.operations.len());
        for (name, count) in &record.counts {
            assert!(
                text.lines().any(|line| line.trim_end_matches(',') == format!("    \"{name}\": {count}")),
                "{name}"
            );
        }
        assert!(text.contains("\n  \"seed\": 7,\n"), "{}", &text[..400]);
    }

    #[test]
    fn brackets_and_quotes_in_strings_are_preserved() {
        let json = r#"{"a":"[{\"x\\","b":["}",1],"c":{},"d":{"e":[{"f":"\""}]}}"#;
        let text = pretty_print(json);
        let back: serde_json::Value = serde_json::from_str(&text).unwrap();
        assert_eq!(back, serde_json::from_str::<serde_json::Value>(json).unwrap());
        assert!(text.contains("\n  \"b\": [\"}\",1],\n"), "{text}");
    }

    #[test]
    fn read_error_names_file_and_field() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("bad.json");
        let read_error = |text: &str| {
            std::fs::write(&path, text).unwrap();
            read::<Record>(&path).unwrap_err().to_string()
        };
        let mut record = serde_json::to_value(sample::run(7)).unwrap();
        record["operations"][3]["took_ms"] = "long".into();
        let message = read_error(&record.to_string());
        assert!(message.contains("bad.json: operations[3].took_ms: "), "{message}");

        record["format"] = 99.into();
        let message = read_error(&record.to_string());
        assert!(
            message.contains("bad.json: format 99, but this binary reads a record of a run of format 1"),
            "{message}"
        );

        let message = read_error("{}");
        assert!(message.contains("missing field `format`"), "{message}");
        let message = read_error(&(serde_json::to_string(&sample::empty()).unwrap() + "x"));
        assert!(message.contains("bad.json: .: trailing"), "{message}");
        let message = read::<Record>(&dir.path().join("none.json")).unwrap_err().to_string();
        assert!(message.contains("none.json: "), "{message}");
        let message = read::<SweepSummary>(&path).unwrap_err().to_string();
        assert!(message.contains("bad.json: "), "{message}");
    }
}
