//! Generation of secrets, and files that contain them.

use std::io::Write as _;
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

use mpss_runtime::Random;
use mpss_runtime::real::OsRandom;

use super::exit::Failure;

/// Returns 32 random bytes as hex digits.
pub fn pepper() -> String {
    let mut bytes = [0_u8; 32];
    OsRandom.fill(&mut bytes);
    hex::encode(bytes)
}

/// Writes a file that only its owner can read.
pub fn write_private(path: &Path, text: &str) -> Result<(), Failure> {
    let failed = |error: std::io::Error| Failure::start(format!("{}: {error}", path.display()));
    let mut file = std::fs::OpenOptions::new();
    let mut file = file.create(true).truncate(true).write(true).mode(0o600).open(path).map_err(failed)?;
    file.write_all(text.as_bytes()).map_err(failed)
}
