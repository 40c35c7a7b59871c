//! The directory in which a tool keeps its cluster.

use std::path::{Path, PathBuf};

use mpss_cli::Failure;
use mpss_server::telemetry::{LogTarget, start_logs};

/// The directory of `--data-dir`, or a temporary one that is removed on drop.
#[derive(Debug)]
pub struct DataDir {
    path: PathBuf,
    is_temporary: bool,
}

impl DataDir {
    /// Creates the directory `named`, or a temporary one for `tool`.
    pub fn open(named: Option<&Path>, tool: &str) -> Result<Self, Failure> {
        let temporary = || std::env::temp_dir().join(format!("mpss-{tool}-{}", std::process::id()));
        let path = named.map_or_else(temporary, Path::to_owned);
        let created = std::fs::create_dir_all(&path).and_then(|()| path.canonicalize());
        let path = created.map_err(|error| Failure::start(format!("--data-dir {}: {error}", path.display())))?;
        Ok(Self { path, is_temporary: named.is_none() })
    }

    /// Returns the path of the directory.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Writes the log of this process, and so of nodes that run on its threads, to `mpss.log`.
    pub fn start_logs(&self, filter: &str) -> Result<(), Failure> {
        let path = self.path.join("mpss.log");
        let file = std::fs::OpenOptions::new().create(true).append(true).open(&path);
        let file = file.map_err(|error| Failure::start(format!("{}: {error}", path.display())))?;
        start_logs(filter, "text", LogTarget::File(file))
            .map_err(|error| Failure::usage(error.replace("telemetry.log", "--log")))
    }

    /// Keeps the directory, whose logs explain `failure`, and adds its path to the message.
    pub fn keep_on_failure(&mut self, failure: Failure) -> Failure {
        self.is_temporary = false;
        Failure {
            message: format!("{}\nlogs and data are kept in {}", failure.message, self.path.display()),
            ..failure
        }
    }
}

impl Drop for DataDir {
    fn drop(&mut self) {
        if self.is_temporary {
            let _ = std::fs::remove_dir_all(&self.path);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn temporary_directory_is_removed_and_named_one_stays() {
        let named = tempfile::tempdir().expect("a directory");
        drop(DataDir::open(Some(named.path()), "test").expect("opened"));
        assert!(named.path().exists());
        let temporary = DataDir::open(None, "data-dir-test").expect("created");
        let path = temporary.path().to_owned();
        assert!(path.exists());
        drop(temporary);
        assert!(!path.exists());
    }
}
