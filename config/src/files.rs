//! The settings file and the secrets file: reading them, and which value belongs in which.

use std::fs::File;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use crate::key::Kind;
use crate::layers::Layer;
use crate::{FILE_BYTES_MAX, KEYS, SettingsError, check};

/// Name of the file with the secrets of a province.
pub const SECRETS_FILE: &str = "secrets.toml";

/// Name of the file that `secrets.command` turns into the text of [`SECRETS_FILE`].
pub const SEALED_FILE: &str = "secrets.sealed";

/// Returns `true` if the setting at the dotted `path` is a secret.
#[must_use]
pub fn is_secret(path: &str) -> bool {
    kind_of(path).is_some_and(Kind::is_secret)
}

/// Converts `text`, written as in an environment variable, to the TOML type of the setting at `path`. A list may also
/// be a TOML array. An invalid value stays a string, which loading then reports.
#[must_use]
pub fn typed_value(path: &str, text: &str) -> toml::Value {
    let typed = match kind_of(path) {
        Some(Kind::Number { .. }) => text.parse().ok().map(toml::Value::Integer),
        Some(Kind::Boolean) => text.parse().ok().map(toml::Value::Boolean),
        Some(Kind::List { .. } | Kind::PeerUrls) => {
            let items = text.split(',').map(str::trim).filter(|item| !item.is_empty());
            let array = text.parse::<toml::Value>().ok().filter(toml::Value::is_array);
            array.or_else(|| Some(toml::Value::Array(items.map(toml::Value::from).collect())))
        }
        _ => None,
    };
    typed.unwrap_or_else(|| text.into())
}

fn kind_of(path: &str) -> Option<&'static Kind> {
    KEYS.iter().copied().flatten().find(|key| check::matches(key.path, path)).map(|key| &key.kind)
}

/// A settings file that was read.
pub(crate) struct SettingsFile {
    pub(crate) layer: Layer,
    /// The file's mode, if its group or other users have access.
    pub(crate) open_mode: Option<u32>,
    /// The user id of its owner.
    pub(crate) owner: u32,
}

pub(crate) fn read_settings(path: &Path) -> Result<SettingsFile, SettingsError> {
    let (text, Access { mode, owner }) =
        read(path).map_err(|source| SettingsError::Unreadable { path: path.to_owned(), source })?;
    let layer = Layer::file(&text, &format!("file {}", path.display()))?;
    Ok(SettingsFile { layer, open_mode: (mode & 0o077 != 0).then_some(mode), owner })
}

/// Returns the possible paths of the secrets file `file_name`, in order of precedence.
pub(crate) fn secrets_paths(
    file_name: &str,
    settings: Option<&Path>,
    environment: &[(String, String)],
) -> Vec<PathBuf> {
    let credentials = environment.iter().find(|(name, dir)| name == "CREDENTIALS_DIRECTORY" && !dir.is_empty());
    let credentials = credentials.map(|(_, dir)| Path::new(dir).join(file_name));
    credentials.into_iter().chain(settings.map(|file| file.with_file_name(file_name))).collect()
}

/// Returns the first of `paths` that exists.
pub(crate) fn first_present(paths: &[PathBuf]) -> Option<&PathBuf> {
    // A dangling link or an inaccessible directory is an error; skipping it would hide the cause.
    let is_absent = |path: &Path| path.symlink_metadata().is_err_and(|error| error.kind() == io::ErrorKind::NotFound);
    paths.iter().find(|path| !is_absent(path))
}

/// Returns the layer of the first of `paths` that exists.
pub(crate) fn read_secrets(paths: &[PathBuf]) -> Result<Option<Layer>, SettingsError> {
    let Some(path) = first_present(paths) else { return Ok(None) };
    let unusable = |reason: String| SettingsError::Secrets { path: path.clone(), reason };
    let (text, Access { mode, .. }) = read(path).map_err(|error| {
        unusable(match error.kind() {
            io::ErrorKind::PermissionDenied => {
                format!("cannot be read: {error}; run the command as the node's user (sudo -u mpss mpss …)")
            }
            _ => format!("cannot be read: {error}; put it in place with `mpss node install`"),
        })
    })?;
    // systemd's credentials and the Secret volumes of Kubernetes are readable by a group.
    if mode & 0o037 != 0 {
        return Err(unusable(format!("has mode {mode:o}; only its owner and its group may read it: chmod 600")));
    }
    Layer::file(&text, &format!("file {}", path.display())).map(Some)
}

/// Adds the path of the `absent` secrets file to the error about the one secret that every node needs.
pub(crate) fn name_absent_secrets(mut error: SettingsError, absent: Option<&PathBuf>) -> SettingsError {
    if let (SettingsError::Invalid(problems), Some(path)) = (&mut error, absent) {
        for problem in problems.iter_mut().filter(|one| one.key == "password.peppers" && one.source.is_none()) {
            let remedy = format!("; {} does not exist: copy the province's with `mpss node install`", path.display());
            problem.expected.push_str(&remedy);
        }
    }
    error
}

/// The permission bits of a file, and the user id of its owner.
struct Access {
    mode: u32,
    owner: u32,
}

fn read(path: &Path) -> io::Result<(String, Access)> {
    let file = File::open(path)?;
    let access = access_of(&file)?;
    let mut text = String::new();
    file.take(FILE_BYTES_MAX + 1).read_to_string(&mut text)?;
    if text.len() as u64 > FILE_BYTES_MAX {
        return Err(io::Error::new(io::ErrorKind::FileTooLarge, format!("it is larger than {FILE_BYTES_MAX} bytes")));
    }
    Ok((text, access))
}

#[cfg(unix)]
fn access_of(file: &File) -> io::Result<Access> {
    use std::os::unix::fs::MetadataExt;
    let metadata = file.metadata()?;
    Ok(Access { mode: metadata.mode() & 0o777, owner: metadata.uid() })
}

/// Other systems have no file modes.
#[cfg(not(unix))]
fn access_of(_: &File) -> io::Result<Access> {
    Ok(Access { mode: 0o600, owner: 0 })
}
