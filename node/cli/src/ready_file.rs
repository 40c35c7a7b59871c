//! The ready file. It is written atomically, so a waiting process never reads part of it.

use std::io::Write;
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

use super::exit::Failure;

/// Writes `content` to a temporary file and renames it to `path`.
///
/// # Errors
/// Fails if the file cannot be written; the message names the flag and the path.
pub fn write(path: &Path, content: &serde_json::Value) -> Result<(), Failure> {
    write_with_mode(path, content, 0o666)
}

/// Like [`write()`], for content with secrets: only the owner may read the file.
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
        // The name differs in every process, so failed starts would accumulate files.
        .inspect_err(|_| drop(std::fs::remove_file(&temporary)))
        .map_err(|error| Failure::start(format!("--ready-file {}: {error}", path.display())))
}
