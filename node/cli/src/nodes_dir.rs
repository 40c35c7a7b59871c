//! The files that the machines of a province need, as `mpss node install` and `mpss init --from` read them.

use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use mpss_domain::ProvinceId;
use mpss_tls::{FileKeys, ProvinceKey};

use super::Failure;
use super::arguments::secrets::SealArguments;
use super::province_secrets::{ProvinceSecrets, file_keys};
use super::sealing::{Sealing, check_no_override};
use super::settings_file::{COMMAND, SEAL_COMMAND, SettingsFile, read_text};

/// The certificate and key that the nodes present to callers.
pub(super) const SERVER_FILE: &str = "server.pem";
/// The CAs that callers trust.
pub(super) const CA_FILE: &str = "ca.pem";
/// The key of the server CA, which stays with the administrator.
pub(super) const SERVER_CA_FILE: &str = "server-ca.key";
/// A member's settings, from which `mpss node join` derives those of a new node.
pub(super) const TEMPLATE_FILE: &str = "template.toml";

/// A settings file with its text, which has the operator's comments.
#[derive(Clone)]
pub(super) struct SourceFile {
    pub(super) path: PathBuf,
    pub(super) text: String,
    pub(super) settings: SettingsFile,
    /// The user id of the file's owner.
    pub(super) owner: u32,
}

impl SourceFile {
    fn read(path: &Path) -> Result<Self, Failure> {
        Self::from_file(path, File::open(path).map_err(|error| unreadable(path, &error))?)
    }

    /// Reads `file`, which was opened at `path`.
    pub(super) fn from_file(path: &Path, file: File) -> Result<Self, Failure> {
        let owner = file.metadata().map_err(|error| unreadable(path, &error))?.uid();
        let text = io::read_to_string(file).map_err(|error| unreadable(path, &error))?.replace('\u{feff}', "");
        Ok(Self { path: path.to_owned(), settings: SettingsFile::parse(&text, path)?, text, owner })
    }

    /// Refuses a secret, which would stay in plaintext when the others are sealed.
    pub(super) fn check_has_no_secret(&self) -> Result<(), Failure> {
        let secrets = self.settings.split_secrets().0;
        match secrets.values.iter().find(|(_, value)| value.as_str() != Some("")) {
            Some((key, _)) => Err(Failure::usage(format!(
                "{}: {key} must come from {COMMAND}; remove it here, and add it with `mpss secrets set`",
                self.path.display()
            ))),
            None => Ok(()),
        }
    }

    /// Returns the text with `commands` as its section `[secrets]`, and if possible with the operator's comments.
    pub(super) fn text_with_commands(&self, commands: &SettingsFile) -> String {
        let mut wanted = self.settings.clone();
        wanted.values.retain(|key, _| key != COMMAND && key != SEAL_COMMAND);
        let wanted = wanted.with(commands);
        let edited = self.text.replace(&self.settings.commands().to_toml(""), "") + &commands.to_toml("");
        let is_right = SettingsFile::parse(&edited, &self.path).is_ok_and(|read| read == wanted);
        if is_right { edited } else { wanted.to_toml("") }
    }
}

/// The contents of a directory `nodes`, of a flat directory with the same files, or of a copy of `/etc/mpss`.
pub(super) struct NodesDir {
    /// The settings of each node, by its number; never empty.
    pub(super) nodes: BTreeMap<u32, SourceFile>,
    /// The directory of the settings files.
    pub(super) dir: PathBuf,
    pub(super) tls_dir: PathBuf,
    /// The commands, if the secrets are sealed.
    pub(super) sealing: Option<Sealing>,
    pub(super) secrets: Option<ProvinceSecrets>,
    /// The keys that decrypt the private keys.
    pub(super) file_keys: FileKeys,
    pub(super) key: ProvinceKey,
    /// The text of each file for `tls.dir`, by its path there. Private keys may be encrypted.
    pub(super) tls: BTreeMap<String, String>,
}

impl NodesDir {
    /// Returns the subdirectory `nodes` if `dir` has one, and otherwise `dir`.
    pub(super) fn locate(dir: &Path) -> PathBuf {
        subdirectory(dir, "nodes")
    }

    /// Returns `true` if `dir` has the settings of a node.
    pub(super) fn is_at(dir: &Path) -> bool {
        settings_files(&Self::locate(dir)).is_ok_and(|files| !files.is_empty())
    }

    /// Reads `dir`, or its subdirectory `nodes` if it has one.
    pub(super) fn read(dir: &Path) -> Result<Self, Failure> {
        Self::read_for(dir, None)
    }

    /// Like [`Self::read`]. Root runs `secrets.command` as `user`, or else as the owner of the settings.
    pub(super) fn read_for(dir: &Path, user: Option<u32>) -> Result<Self, Failure> {
        Self::read_with(dir, |dir, template| {
            let sealing = Sealing::of(&template.settings, user.or(Some(template.owner)));
            Ok((ProvinceSecrets::read(dir, sealing.as_ref(), template.owner)?, sealing))
        })
    }

    /// Like [`Self::read`], but runs only the command of `options`. The node's user may have written the one in the settings.
    pub(super) fn read_copy(dir: &Path, options: &SealArguments) -> Result<Self, Failure> {
        Self::read_with(dir, |dir, template| {
            let unnamed = || {
                Failure::usage(format!(
                    "--from has sealed secrets; name the commands with --seal-with and --unseal-with. Those in {} are \
                     not run, because a node can change them",
                    template.path.display()
                ))
            };
            let recorded = Sealing::of(&template.settings, None);
            let sealing = recorded.map(|_| Sealing::named(options, template.owner).ok_or_else(unnamed)).transpose()?;
            Ok((ProvinceSecrets::read(dir, sealing.as_ref(), template.owner)?, sealing))
        })
    }

    /// Like [`Self::read`], but also accepts secrets that an interrupted run has sealed with the commands of `options`.
    pub(super) fn read_to_seal(dir: &Path, options: &SealArguments) -> Result<Self, Failure> {
        check_no_override(options, |name| std::env::var(name).ok())?;
        Self::read(dir).or_else(|failure| {
            Self::read_with(dir, |dir, template| {
                let sealing = Sealing::named(options, template.owner);
                let read = |sealing| ProvinceSecrets::read_interrupted(dir, sealing, template.owner);
                Ok((Some(sealing.as_ref().and_then(read).ok_or(failure)?), sealing))
            })
        })
    }

    /// `read_secrets` is given the directory of the settings files, and the template among them.
    fn read_with(
        dir: &Path,
        read_secrets: impl FnOnce(&Path, &SourceFile) -> Result<(Option<ProvinceSecrets>, Option<Sealing>), Failure>,
    ) -> Result<Self, Failure> {
        let dir = Self::locate(dir);
        let mut nodes = BTreeMap::new();
        for file in settings_files(&dir)? {
            let missing = || Failure::usage(format!("{}: setting node.number is missing", file.path.display()));
            let number = file.settings.number().ok_or_else(missing)?;
            nodes.entry(number).or_insert(file);
        }
        let Some(first) = nodes.values().next() else {
            let message = format!("{} has no node-N.toml; name the directory `nodes` from `mpss init`", dir.display());
            return Err(Failure::usage(message));
        };
        let Some(province) = first.settings.text("node.province").and_then(|code| code.parse::<ProvinceId>().ok())
        else {
            return Err(Failure::usage(format!(
                "{}: setting node.province is missing or invalid",
                first.path.display()
            )));
        };

        let template = template_among(&nodes);
        let (secrets, sealing) = read_secrets(&dir, template)?;
        let secret_values = secrets.as_ref().map(|secrets| secrets.settings.clone()).unwrap_or_default();
        let file_keys = file_keys(&template.settings.with(&secret_values));

        let tls_dir = subdirectory(&dir, "tls");
        let key_file = tls_dir.join(format!("{province}.key"));
        let key =
            mpss_tls::directory::read(&key_file, |text| ProvinceKey::from_pem(province, &file_keys.decrypt(text)?))?;
        let mut tls = BTreeMap::new();
        for name in file_names(&tls_dir)? {
            if name.starts_with(&format!("{province}.")) || name == SERVER_FILE || name == CA_FILE {
                let text = read_text(&tls_dir.join(&name))?;
                tls.insert(name, text);
            }
        }
        let partners = subdirectory(&tls_dir, "partners");
        for name in file_names(&partners)? {
            if name.ends_with(".ca.pem") || name.ends_with(".client.pem") {
                tls.insert(format!("partners/{name}"), read_text(&partners.join(&name))?);
            }
        }
        Ok(Self { nodes, dir, tls_dir, sealing, secrets, file_keys, key, tls })
    }

    /// Returns all settings files, including a template that has the number of a node.
    pub(super) fn files(&self) -> Result<Vec<SourceFile>, Failure> {
        settings_files(&self.dir)
    }

    /// Returns the settings from which those of other nodes are derived: an installed node's, which are the most recent,
    /// or else the first initial member's.
    pub(super) fn template(&self) -> &SourceFile {
        template_among(&self.nodes)
    }
}

fn template_among(nodes: &BTreeMap<u32, SourceFile>) -> &SourceFile {
    let rank = |node: &&SourceFile| (!node.path.ends_with("node.toml"), !node.settings.has_initial_members());
    nodes.values().min_by_key(rank).expect("there is a node")
}

fn settings_files(dir: &Path) -> Result<Vec<SourceFile>, Failure> {
    let is_settings = |name: &String| {
        name == "node.toml" || name == TEMPLATE_FILE || (name.starts_with("node-") && name.ends_with(".toml"))
    };
    file_names(dir)?.into_iter().filter(is_settings).map(|name| SourceFile::read(&dir.join(name))).collect()
}

fn subdirectory(dir: &Path, name: &str) -> PathBuf {
    if dir.join(name).is_dir() { dir.join(name) } else { dir.to_owned() }
}

fn unreadable(path: &Path, error: &io::Error) -> Failure {
    Failure::usage(format!("{}: {error}", path.display()))
}

/// Returns the sorted names of the files in `dir`, including symbolic links to files.
fn file_names(dir: &Path) -> Result<Vec<String>, Failure> {
    let entries = dir.read_dir().map_err(|error| unreadable(dir, &error))?;
    let files = entries.flatten().filter(|entry| entry.path().is_file());
    let mut names: Vec<String> = files.filter_map(|entry| entry.file_name().into_string().ok()).collect();
    names.sort();
    Ok(names)
}
