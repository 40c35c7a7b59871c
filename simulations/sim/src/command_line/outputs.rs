//! Output files. They are checked before a long run starts, and written after it.

use std::fs::OpenOptions;
use std::path::Path;

/// Checks that the file named by `option` is writable. Creates it if necessary, and keeps its content.
///
/// # Errors
/// A message with the option, the path and the I/O error.
pub(super) fn check(option: &str, file: Option<&Path>) -> Result<(), String> {
    let Some(file) = file else { return Ok(()) };
    let opened = OpenOptions::new().append(true).create(true).open(file);
    opened.map(drop).map_err(|error| format!("{option} {}: {error}", file.display()))
}

/// Writes `content` to the file named by `option`, if there is one.
///
/// # Errors
/// A message with the option, the path and the I/O error.
pub(super) fn write(option: &str, file: Option<&Path>, content: impl FnOnce() -> String) -> Result<(), String> {
    let Some(file) = file else { return Ok(()) };
    std::fs::write(file, content()).map_err(|error| format!("{option} {}: {error}", file.display()))
}
