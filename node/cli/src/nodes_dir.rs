//! The files that the machines of a province need, as `mpss install` and `mpss init --from` read them.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use mpss_config::SECRETS_FILE;
use mpss_domain::ProvinceId;
use mpss_tls::ProvinceKey;

use super::Failure;
use super::settings_file::{SettingsFile, read_text};

/// The certificate and key that the nodes present to callers.
pub(super) const SERVER_FILE: &str = "server.pem";
/// The CAs that callers trust.
pub(super) const CA_FILE: &str = "ca.pem";
/// The key of the server CA, which stays with the administrator.
pub(super) const SERVER_CA_FILE: &str = "server-ca.key";
/// A member's settings, from which `mpss join group` derives those of a new node.
pub(super) const TEMPLATE_FILE: &str = "template.toml";

/// A settings file with its text, which has the operator's comments.
#[derive(Clone)]
pub(super) struct SourceFile {
    pub(super) path: PathBuf,
    pub(super) text: String,
    pub(super) settings: SettingsFile,
}

impl SourceFile {
    pub(super) fn read(path: &Path) -> Result<Self, Failure> {
        let text = read_text(path)?;
        Ok(Self { path: path.to_owned(), settings: SettingsFile::parse(&text, path)?, text })
    }

    pub(super) fn read_if_present(path: &Path) -> Result<Option<Self>, Failure> {
        path.exists().then(|| Self::read(path)).transpose()
    }
}

/// The contents of a directory `nodes`, of a flat directory with the same files, or of a copy of `/etc/mpss`.
pub(super) struct NodesDir {
    /// The settings of each node, by its number; never empty.
    pub(super) nodes: BTreeMap<u32, SourceFile>,
    pub(super) secrets: Option<SourceFile>,
    pub(super) key: ProvinceKey,
    /// The text of each file for `tls.dir`, by its path there.
    pub(super) tls: BTreeMap<String, String>,
}

impl NodesDir {
    /// Reads `dir`, or its subdirectory `nodes` if it has one.
    pub(super) fn read(dir: &Path) -> Result<Self, Failure> {
        let subdirectory =
            |dir: &Path, name: &str| if dir.join(name).is_dir() { dir.join(name) } else { dir.to_owned() };
        let dir = subdirectory(dir, "nodes");
        let mut nodes = BTreeMap::new();
        for name in file_names(&dir)? {
            let is_node = name == "node.toml" || (name.starts_with("node-") && name.ends_with(".toml"));
            if is_node || name == TEMPLATE_FILE {
                let file = SourceFile::read(&dir.join(name))?;
                let missing = || Failure::usage(format!("{}: setting node.number is missing", file.path.display()));
                let number = file.settings.number().ok_or_else(missing)?;
                nodes.entry(number).or_insert(file);
            }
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

        let tls_dir = subdirectory(&dir, "tls");
        let key_file = tls_dir.join(format!("{province}.key"));
        let key = mpss_tls::directory::read(&key_file, |text| ProvinceKey::from_pem(province, text))?;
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
        Ok(Self { nodes, secrets: SourceFile::read_if_present(&dir.join(SECRETS_FILE))?, key, tls })
    }

    /// Returns the settings from which those of other nodes are derived: an installed node's, which are the most recent,
    /// or else the first initial member's.
    pub(super) fn template(&self) -> &SourceFile {
        let rank = |node: &&SourceFile| (!node.path.ends_with("node.toml"), !node.settings.has_initial_members());
        self.nodes.values().min_by_key(rank).expect("there is a node")
    }
}

/// Returns the sorted names of the files in `dir`, including symbolic links to files.
fn file_names(dir: &Path) -> Result<Vec<String>, Failure> {
    let entries = dir.read_dir().map_err(|error| Failure::usage(format!("{}: {error}", dir.display())))?;
    let files = entries.flatten().filter(|entry| entry.path().is_file());
    let mut names: Vec<String> = files.filter_map(|entry| entry.file_name().into_string().ok()).collect();
    names.sort();
    Ok(names)
}
