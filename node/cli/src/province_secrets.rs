//! The secrets of a province as the commands that copy or change them see them, from `secrets.toml` or `secrets.sealed`.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use mpss_config::{SEALED_FILE, SECRETS_FILE, VersionedKey};
use mpss_tls::FileKeys;
use sha2::{Digest, Sha256};
use toml::Value;
use zeroize::Zeroizing;

use super::Failure;
use super::sealing::{Sealing, read_sealed};
use super::settings_file::{COMMAND, SettingsFile, read_text};

/// The start of a comment that identifies a value which `mpss secrets` has replaced or removed.
const RETIRED_PREFIX: &str = "# retired ";

/// The secrets in plaintext, and the form in which they are stored.
#[derive(Clone)]
pub(super) struct ProvinceSecrets {
    /// The path of `secrets.toml` or `secrets.sealed`.
    pub(super) path: PathBuf,
    /// The content of that file; `None` if the command needs no input.
    pub(super) stored: Option<Zeroizing<Vec<u8>>>,
    pub(super) settings: SettingsFile,
    /// The marks of earlier values, which `mpss node install` may overwrite.
    retired: BTreeSet<String>,
}

impl ProvinceSecrets {
    /// Reads the secrets in `dir`. Returns `None` if it has neither a file nor a command. `owner` owns the settings.
    pub(super) fn read(dir: &Path, sealing: Option<&Sealing>, owner: u32) -> Result<Option<Self>, Failure> {
        let [plain, sealed] = [SECRETS_FILE, SEALED_FILE].map(|name| dir.join(name));
        match sealing {
            Some(_) if plain.exists() => {
                Err(Failure::usage(format!("{} exists although {COMMAND} is set; remove one of them", plain.display())))
            }
            Some(sealing) => {
                let bytes = sealed.exists().then(|| read_sealed(&sealed, Some(owner))).transpose()?;
                Self::unseal(sealed, bytes, sealing).map(Some)
            }
            None if sealed.exists() => Err(Failure::usage(format!("{} needs the setting {COMMAND}", sealed.display()))),
            None if plain.exists() => Self::from_text(plain.clone(), &Zeroizing::new(read_text(&plain)?)).map(Some),
            None => Ok(None),
        }
    }

    /// Reads what an interrupted `mpss secrets seal` has written. Returns `None` unless `sealing` unseals it, and it has
    /// all values of a remaining `secrets.toml`.
    pub(super) fn read_interrupted(dir: &Path, sealing: &Sealing, owner: u32) -> Option<Self> {
        let [plain, sealed] = [SECRETS_FILE, SEALED_FILE].map(|name| dir.join(name));
        let bytes = read_sealed(&sealed, Some(owner)).ok()?;
        let secrets = Self::unseal(sealed, Some(bytes), sealing).ok()?;
        if !plain.exists() {
            return Some(secrets);
        }
        let earlier = Self::from_text(plain.clone(), &Zeroizing::new(read_text(&plain).ok()?)).ok()?;
        secrets.unknown_in(&earlier).is_empty().then_some(secrets)
    }

    /// Parses the text of `secrets.toml`.
    pub(super) fn from_text(path: PathBuf, text: &str) -> Result<Self, Failure> {
        let retired = text.lines().filter_map(|line| line.strip_prefix(RETIRED_PREFIX)).map(str::to_owned).collect();
        let settings = SettingsFile::parse(text, &path)?;
        Ok(Self { path, stored: Some(Zeroizing::new(text.into())), settings, retired })
    }

    /// Runs the command on the content of `secrets.sealed`.
    pub(super) fn unseal(path: PathBuf, sealed: Option<Vec<u8>>, sealing: &Sealing) -> Result<Self, Failure> {
        let text = sealing.unseal(sealed.as_deref().unwrap_or_default())?;
        Ok(Self { stored: sealed.map(Zeroizing::new), ..Self::from_text(path, &text)? })
    }

    /// Sets or removes a value, and records the earlier one as retired.
    pub(super) fn change(&mut self, key: &str, value: Option<Value>) {
        if let Some(earlier) = self.settings.values.remove(key).filter(|_| mpss_config::is_secret(key)) {
            self.retired.insert(mark(key, &earlier));
        }
        if let Some(value) = value {
            self.retired.remove(&mark(key, &value));
            self.settings.set(key, value);
        }
    }

    /// Returns the secrets of `other` that these neither have nor have retired.
    pub(super) fn unknown_in<'a>(&self, other: &'a Self) -> Vec<&'a str> {
        let is_known =
            |key: &str, value| self.settings.values.get(key) == Some(value) || self.retired.contains(&mark(key, value));
        let secrets = other.settings.values.iter().filter(|(key, _)| mpss_config::is_secret(key));
        secrets.filter(|(key, value)| !is_known(key, value)).map(|(key, _)| key.as_str()).collect()
    }

    /// Returns the text of `secrets.toml`.
    pub(super) fn to_toml(&self, province: impl std::fmt::Display) -> Zeroizing<String> {
        let marks: String = self.retired.iter().flat_map(|mark| [RETIRED_PREFIX, mark, "\n"]).collect();
        Zeroizing::new(self.settings.to_toml(&secrets_heading(province)) + &marks)
    }
}

/// Returns the first comment of `secrets.toml`.
pub(super) fn secrets_heading(province: impl std::fmt::Display) -> String {
    format!("The secrets of all nodes of province {province}. Keep a copy off the nodes.")
}

/// Returns the section and version of a key's setting, such as `("vault", 2)` for `vault.keys.2`.
pub(super) fn version_of(setting: &str) -> Option<(&str, u16)> {
    if let Some(key) = VersionedKey::ALL.iter().find(|key| key.setting() == setting) {
        return Some((key.name(), 1));
    }
    let (section, version) = setting.split_once(".keys.").or_else(|| setting.split_once(".peppers."))?;
    Some((section, version.parse().ok()?))
}

/// Returns the versions of the key in `section` with their values, in ascending order.
pub(super) fn versions<'a>(file: &'a SettingsFile, section: &str) -> Vec<(u16, &'a str)> {
    let found = file.values.iter().filter_map(|(setting, value)| {
        let (_, version) = version_of(setting).filter(|(own, _)| *own == section)?;
        Some((version, value.as_str().filter(|digits| !digits.is_empty())?))
    });
    let mut found: Vec<_> = found.collect();
    found.sort_unstable();
    found
}

/// Returns the version of the key in `section` that signs or encrypts.
pub(super) fn active_version(file: &SettingsFile, section: &str) -> Option<u16> {
    let chosen = file.values.get(&format!("{section}.active_version")).and_then(Value::as_integer);
    let chosen = chosen.and_then(|version| u16::try_from(version).ok()).filter(|version| *version > 0);
    chosen.or_else(|| Some(versions(file, section).last()?.0))
}

/// Returns the keys that encrypt private keys. Unlike [`FileKeys::of`], it accepts settings that are not valid yet.
pub(super) fn file_keys(file: &SettingsFile) -> FileKeys {
    let section = VersionedKey::Tls.name();
    let active = active_version(file, section);
    let mut all = versions(file, section);
    all.sort_by_key(|(version, _)| Some(*version) != active);
    FileKeys::from_hex(all.into_iter().map(|(_, digits)| digits))
}

/// Identifies a value without revealing a key.
fn mark(key: &str, value: &Value) -> String {
    let digest = Sha256::new().chain_update(key).chain_update([0]).chain_update(value.as_str().unwrap_or_default());
    format!("{key} {}", hex::encode(&digest.finalize()[..8]))
}
