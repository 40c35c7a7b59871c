//! The ready file: written whole or not at all, so that whoever waits for it never reads half of it.

use std::io::Write;
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

use super::exit::Failure;

/// Writes `content` to `path` by way of a temporary name beside it.
///
/// # Errors
/// Names the flag and the path.
pub fn write(path: &Path, content: &serde_json::Value) -> Result<(), Failure> {
    write_with_mode(path, content, 0o666)
}

/// The same for content with secrets, which its owner alone may read.
pub fn write_private(path: &Path, content: &serde_json::Value) -> Result<(), Failure> {
    write_with_mode(path, content, 0o600)
}

fn write_with_mode(path: &Path, content: &serde_json::Value, mode: u32) -> Result<(), Failure> {
    let name = path.file_name().map(|name| name.to_string_lossy().into_owned()).unwrap_or_default();
    let temporary = path.with_file_name(format!(".{name}.{}", std::process::id()));
    let mut text = serde_json::to_string_pretty(content).expect("a JSON value is always written");
    text.push('\n');
    let file = std::fs::File::options().write(true).create(true).truncate(true).mode(mode).open(&temporary);
    file.and_then(|mut file| file.write_all(text.as_bytes()))
        .and_then(|()| std::fs::rename(&temporary, path))
        .map_err(|error| Failure::start(format!("--ready-file {}: {error}", path.display())))
}
