//! Fingerprints of a province's secrets, stored in each node's data directory and backup. Comparing secrets between
//! nodes cannot detect that all of them start with the same wrong one, for example after a restore on new machines.

use std::collections::BTreeMap;
use std::fs;
use std::io::{self, Write};
use std::path::Path;

use mpss_config::Settings;
use mpss_secrets::fingerprints;
use sha2::{Digest, Sha256};

use super::exit::Failure;

const FILE: &str = "secrets.json";
/// Key of the SHA-256 of the other entries.
const CHECKSUM: &str = "checksum";

type Fingerprints = BTreeMap<String, String>;

fn encode(known: &Fingerprints) -> io::Result<Vec<u8>> {
    let mut entries = known.clone();
    entries.insert(CHECKSUM.to_owned(), hex::encode(Sha256::digest(serde_json::to_vec(known)?)));
    Ok(serde_json::to_vec_pretty(&entries)?)
}

/// Returns the stored fingerprints, or `None` if the file is damaged.
fn read(dir: &Path) -> io::Result<Option<Fingerprints>> {
    let bytes = match fs::read(dir.join(FILE)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Some(Fingerprints::new())),
        bytes => bytes?,
    };
    let mut known: Fingerprints = serde_json::from_slice(&bytes).unwrap_or_default();
    known.remove(CHECKSUM);
    Ok((encode(&known)? == bytes).then_some(known))
}

/// Describes the damage of the stored fingerprints, if there is any. Only a backup must have them: an operator removes
/// them from a data directory to change a secret.
pub(super) fn damage(dir: &Path) -> Option<String> {
    let is_backup = dir.join("manifest").is_file() || dir.join("backup").is_file();
    match read(dir) {
        Ok(_) if is_backup && !dir.join(FILE).exists() => {
            Some(format!("{FILE} is missing, so the secrets cannot be checked; a running node writes it again"))
        }
        Ok(Some(_)) => None,
        Ok(None) => {
            Some(format!("{FILE} is damaged, so the secrets cannot be checked; a running node writes it again"))
        }
        Err(error) => Some(format!("{FILE} cannot be read: {error}")),
    }
}

/// Returns the first setting whose stored fingerprint differs.
fn changed<'a>(known: &Fingerprints, own: &'a Fingerprints) -> Option<&'a str> {
    let mut changed = own.iter().filter(|(name, own)| known.get(*name).is_some_and(|known| known != *own));
    changed.next().map(|(name, _)| name.as_str())
}

/// Checks that `settings` have every version of the disk key whose fingerprint is stored in a directory.
///
/// # Errors
/// A [`Failure`] that names the setting.
pub(super) fn check_disk_keys(dir: &Path, settings: Option<&Settings>) -> Result<(), Failure> {
    let (known, own) =
        (read(dir).ok().flatten().unwrap_or_default(), settings.map(fingerprints::of).unwrap_or_default());
    match known.iter().find(|(name, known)| name.starts_with("disk.") && own.get(*name) != Some(*known)) {
        Some((setting, _)) => Err(Failure::usage(format!(
            "setting {setting} is missing or different, and {} is encrypted with it; use --config with the province's keys",
            dir.display()
        ))),
        None => Ok(()),
    }
}

/// Compares the configured secrets with the fingerprints stored in a directory, unless they are damaged.
///
/// # Errors
/// A [`Failure`] that names the setting.
pub(super) fn check(dir: &Path, settings: &Settings) -> Result<(), Failure> {
    check_disk_keys(dir, Some(settings))?;
    let file = dir.join(FILE);
    let known = read(dir).map_err(|error| Failure::start(format!("{}: {error}", file.display())))?;
    let known = known.unwrap_or_default();
    if let Some(setting) = fingerprints::vault_key_mismatch(&fingerprints::of(settings), &known) {
        return Err(Failure::usage(format!(
            "setting {setting} is missing; the vault in {} is encrypted with it",
            dir.display()
        )));
    }
    match changed(&known, &fingerprints::of(settings)) {
        Some(setting) => Err(Failure::usage(format!(
            "setting {setting} differs from the secret that this province has used: existing passwords, cards and tickets \
             would become unusable. If that is intended, remove {}",
            file.display()
        ))),
        None => Ok(()),
    }
}

/// Describes a secret whose fingerprint is stored in a directory, if `settings` have no version of it. An old version may
/// be removed after a rotation.
pub(super) fn lost(dir: &Path, settings: &Settings) -> Option<String> {
    let (known, own) = (read(dir).ok().flatten()?, fingerprints::of(settings));
    let has_section = |name: &str| own.keys().any(|own| own.split('.').next() == name.split('.').next());
    let setting = known.keys().find(|name| !has_section(name.as_str()))?;
    Some(format!("setting {setting} is missing, but {} records that this province uses it", dir.join(FILE).display()))
}

/// Stores the fingerprints of the configured secrets. Fingerprints of removed settings are retained.
///
/// # Errors
/// Fails if the file cannot be read or written.
pub(super) fn store(dir: &Path, settings: &Settings) -> io::Result<()> {
    let known = read(dir)?;
    let mut all = known.clone().unwrap_or_default();
    all.extend(fingerprints::of(settings));
    match known {
        Some(known) if known == all && dir.join(FILE).exists() => return Ok(()),
        Some(_) => {}
        None => tracing::warn!(dir = %dir.display(), "{FILE} is damaged; writing it again"),
    }
    let temporary = dir.join(format!("{FILE}.new"));
    let mut file = fs::File::create(&temporary)?;
    file.write_all(&encode(&all)?)?;
    file.sync_all()?;
    fs::rename(&temporary, dir.join(FILE))?;
    fs::File::open(dir)?.sync_all()
}

/// Copies the stored fingerprints from one directory to another.
///
/// # Errors
/// Fails if the file cannot be read or written.
pub(super) fn copy(from: &Path, to: &Path) -> io::Result<()> {
    if from.join(FILE).exists() { fs::copy(from.join(FILE), to.join(FILE)).map(drop) } else { Ok(()) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn settings(secrets: &str) -> Settings {
        let text = format!("node.province = \"44\"\nnode.number = 1\nnode.data_dir = \"/x\"\n{secrets}");
        Settings::parse(&text, "test", []).expect("settings")
    }

    fn pepper(version: u32, byte: &str) -> String {
        format!("password.peppers.{version} = \"{}\"\n", byte.repeat(32))
    }

    #[test]
    fn backup_from_before_a_rotation_needs_the_old_key_version() {
        let dir = tempfile::tempdir().expect("a directory");
        let with = |names: &[&str]| {
            settings(
                &names
                    .iter()
                    .fold(pepper(1, "5a"), |text, name| format!("{text}vault.{name} = '{}'\n", "11".repeat(32))),
            )
        };
        store(dir.path(), &with(&["key"])).expect("noted");
        check(dir.path(), &with(&["key", "keys.2"])).expect("both");
        let problems = check(dir.path(), &with(&["digest_key", "keys.2"])).expect_err("the new one alone");
        assert!(problems.to_string().contains("setting vault.key is missing"), "{problems}");
    }

    #[test]
    fn disk_key_version_can_be_neither_removed_nor_changed() {
        let dir = tempfile::tempdir().expect("a directory");
        let first = format!("{}disk.key = '{}'\n", pepper(1, "5a"), "11".repeat(32));
        let with_second = |byte: &str| settings(&format!("{first}disk.keys.2 = '{}'", byte.repeat(32)));
        store(dir.path(), &with_second("22")).expect("stored");
        check(dir.path(), &with_second("22")).expect("the same keys");
        for wrong in [settings(&first), with_second("23")] {
            let failure = check(dir.path(), &wrong).expect_err("other keys");
            assert!(failure.to_string().contains("setting disk.keys.2 is missing or different"), "{failure}");
        }
        assert!(check_disk_keys(dir.path(), None).is_err());
    }

    #[test]
    fn flipped_bit_is_damage_and_not_a_changed_secret() {
        let (dir, own) = (tempfile::tempdir().expect("a directory"), settings(&pepper(1, "5a")));
        store(dir.path(), &own).expect("noted");
        let intact = fs::read(dir.path().join(FILE)).expect("written");
        for at in (0..intact.len()).step_by(7) {
            let mut bytes = intact.clone();
            bytes[at] ^= 1;
            fs::write(dir.path().join(FILE), bytes).expect("written");
            assert!(damage(dir.path()).is_some(), "byte {at}");
        }
        check(dir.path(), &own).expect("the node starts");
        store(dir.path(), &own).expect("written again");
        assert_eq!(damage(dir.path()), None);
    }

    #[test]
    fn missing_file_is_damage_only_in_a_backup() {
        let dir = tempfile::tempdir().expect("a directory");
        assert_eq!(damage(dir.path()), None);
        fs::write(dir.path().join("manifest"), b"").expect("written");
        assert!(damage(dir.path()).is_some_and(|what| what.contains("is missing")));
        store(dir.path(), &settings(&pepper(1, "5a"))).expect("noted");
        assert_eq!(damage(dir.path()), None);
    }

    #[test]
    fn secret_may_be_added_but_not_changed() {
        let dir = tempfile::tempdir().expect("a directory");
        let (first, second) = (settings(&pepper(1, "5a")), settings(&(pepper(1, "5a") + &pepper(2, "5b"))));
        check(dir.path(), &first).expect("nothing is known yet");
        store(dir.path(), &first).expect("noted");
        check(dir.path(), &second).expect("one more");
        store(dir.path(), &second).expect("noted");
        check(dir.path(), &settings(&pepper(2, "5b"))).expect("one less");
        assert_eq!(lost(dir.path(), &settings(&pepper(2, "5b"))), None);

        let restored = tempfile::tempdir().expect("a directory");
        copy(dir.path(), restored.path()).expect("copied");
        let problems = check(restored.path(), &settings(&pepper(1, "5c"))).expect_err("another secret");
        assert!(problems.to_string().contains("setting password.peppers.1 differs from"), "{problems}");
    }
}
