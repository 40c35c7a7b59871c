//! Generation of secrets, and files that contain them.

use std::io::Write as _;
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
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

/// A line of `/etc/passwd`.
pub(super) struct SystemUser {
    pub(super) name: String,
    pub(super) id: u32,
    pub(super) group: u32,
    pub(super) home: String,
}

/// Returns the local users; none if `/etc/passwd` is missing, as in a container image.
pub(super) fn system_users() -> Vec<SystemUser> {
    let parse = |line: &str| {
        let mut fields = line.split(':');
        let name = fields.next()?.to_owned();
        let id = fields.nth(1)?.parse().ok()?;
        let group = fields.next()?.parse().ok()?;
        Some(SystemUser { name, id, group, home: fields.nth(1)?.to_owned() })
    };
    std::fs::read_to_string("/etc/passwd").unwrap_or_default().lines().filter_map(parse).collect()
}

pub(super) fn is_root() -> bool {
    rustix::process::geteuid().is_root()
}

/// Checks that a command may write below the data or TLS directory of the node that `config` configures.
///
/// # Errors
/// Fails if the process runs as root and the file belongs to another user, who could not use root's files.
pub fn check_owner(config: &Path) -> Result<(), Failure> {
    let owner = config.metadata().map_or(0, |file| file.uid());
    if owner == 0 || !is_root() {
        return Ok(());
    }
    let user = system_users().into_iter().find(|user| user.id == owner);
    let name = user.map_or_else(|| format!("'#{owner}'"), |user| user.name);
    Err(Failure::usage(format!(
        "{} belongs to {name}, who could not use files that root writes; run: sudo -u {name} mpss …",
        config.display()
    )))
}

/// Replaces `path` with a private file. In a directory of root, such as `/etc/mpss`, it gets the owner of `model`.
pub(super) fn write_for_owner_of(model: &Path, path: &Path, text: &str) -> Result<(), Failure> {
    let failure = |path: &Path, error: std::io::Error| Failure::usage(format!("{}: {error}", path.display()));
    let owner = model.metadata().map_err(|error| failure(model, error))?;
    let is_in_dir_of_root = path.parent().and_then(|dir| dir.metadata().ok()).is_some_and(|dir| dir.uid() == 0);
    mpss_tls::directory::write(path, text).map_err(|error| {
        let remedy = if is_in_dir_of_root && !is_root() { "; run the command as root, with sudo" } else { "" };
        Failure::usage(format!("{error}{remedy}"))
    })?;
    if is_in_dir_of_root && is_root() {
        std::os::unix::fs::lchown(path, Some(owner.uid()), Some(owner.gid())).map_err(|error| failure(path, error))?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn root_is_refused_only_for_the_file_of_another_user() {
        let file = tempfile::NamedTempFile::new().expect("a file");
        assert_eq!(check_owner(file.path()), Ok(()));
        // Only root can give a file away.
        if is_root() && std::os::unix::fs::chown(file.path(), Some(54_321), None).is_ok() {
            assert!(check_owner(file.path()).is_err_and(|failure| failure.message.contains("sudo -u '#54321' mpss")));
        }
    }
}
