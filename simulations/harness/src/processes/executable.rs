//! Locates the `mpss` binary.

use std::path::{Path, PathBuf};

const NAME: &str = "mpss";

/// Returns the path of `mpss`: `named` if given, else the one next to the running executable, else the first on `PATH`.
///
/// # Errors
/// Fails if there is none. The message names the command-line option `option`.
pub fn find(named: Option<&Path>, option: &str) -> Result<PathBuf, String> {
    if let Some(named) = named {
        let found = named.canonicalize().map_err(|error| format!("{option} {}: {error}", named.display()))?;
        return if found.is_file() { Ok(found) } else { Err(format!("{option} {}: not a file", named.display())) };
    }
    let beside = std::env::current_exe().ok().map(|executable| executable.with_file_name(NAME));
    let on_path = std::env::var_os("PATH").unwrap_or_default();
    let on_path: Vec<PathBuf> = std::env::split_paths(&on_path).map(|dir| dir.join(NAME)).collect();
    beside.into_iter().chain(on_path).find(|path| path.is_file()).ok_or_else(|| {
        format!("{NAME} not found next to this binary or on PATH; build it (cargo build) or pass {option}")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn missing_binary_error_names_the_option() {
        let reason = find(Some(Path::new("/nowhere/mpss")), "--mpss").expect_err("not there");
        assert!(reason.contains("--mpss /nowhere/mpss"), "{reason}");
        let found = find(Some(Path::new("/bin/sh")), "--mpss").expect("every system has it");
        assert!(found.is_absolute());
    }
}
