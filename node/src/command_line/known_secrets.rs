//! Fingerprints of a province's secrets, stored in each node's data directory and backup. Comparing secrets between
//! nodes cannot detect that all of them start with the same wrong one, for example after a restore on new machines.

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::path::Path;

use mpss_config::Settings;
use mpss_secrets::fingerprints;

use super::exit::Failure;

const FILE: &str = "secrets.json";

type Fingerprints = BTreeMap<String, String>;

fn read(dir: &Path) -> io::Result<Fingerprints> {
    match fs::read(dir.join(FILE)) {
        Ok(bytes) => serde_json::from_slice(&bytes).map_err(io::Error::other),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Fingerprints::new()),
        Err(error) => Err(error),
    }
}

/// Describes the damage of the stored fingerprints, if they cannot be parsed.
pub(super) fn damage(dir: &Path) -> Option<String> {
    read(dir).err().map(|error| format!("{FILE} is damaged: {error}; remove it, and the next start writes it again"))
}

/// Returns the first setting whose stored fingerprint differs.
fn changed<'a>(known: &Fingerprints, own: &'a Fingerprints) -> Option<&'a str> {
    let mut changed = own.iter().filter(|(name, own)| known.get(*name).is_some_and(|known| known != *own));
    changed.next().map(|(name, _)| name.as_str())
}

/// Compares the configured secrets with the fingerprints stored in a directory.
///
/// # Errors
/// A [`Failure`] that names the setting.
pub(super) fn check(dir: &Path, settings: &Settings) -> Result<(), Failure> {
    let file = dir.join(FILE);
    let known = read(dir).map_err(|error| Failure::start(format!("{}: {error}", file.display())))?;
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

/// Stores the fingerprints of the configured secrets. Fingerprints of removed settings are retained.
///
/// # Errors
/// Fails if the file cannot be read or written.
pub(super) fn store(dir: &Path, settings: &Settings) -> io::Result<()> {
    let known = read(dir)?;
    let mut all = known.clone();
    all.extend(fingerprints::of(settings));
    if all == known {
        return Ok(());
    }
    let temporary = dir.join(format!("{FILE}.new"));
    let file = fs::File::create(&temporary)?;
    serde_json::to_writer_pretty(&file, &all)?;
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
    fn secret_may_be_added_but_not_changed() {
        let dir = tempfile::tempdir().expect("a directory");
        let (first, second) = (settings(&pepper(1, "5a")), settings(&(pepper(1, "5a") + &pepper(2, "5b"))));
        check(dir.path(), &first).expect("nothing is known yet");
        store(dir.path(), &first).expect("noted");
        check(dir.path(), &second).expect("one more");
        store(dir.path(), &second).expect("noted");
        check(dir.path(), &settings(&pepper(2, "5b"))).expect("one less");

        let restored = tempfile::tempdir().expect("a directory");
        copy(dir.path(), restored.path()).expect("copied");
        let problems = check(restored.path(), &settings(&pepper(1, "5c"))).expect_err("another secret");
        assert!(problems.to_string().contains("setting password.peppers.1 differs from"), "{problems}");
    }
}
