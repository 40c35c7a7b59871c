//! `mpss install`: copies the settings, secrets and certificates of one node into place.

use std::collections::BTreeMap;
use std::fs::{File, Permissions};
use std::io;
use std::net::{ToSocketAddrs, UdpSocket};
use std::os::fd::AsRawFd;
use std::os::unix::fs::{MetadataExt, PermissionsExt, fchown, lchown};
use std::path::{Path, PathBuf};

use mpss_config::SECRETS_FILE;
use mpss_tls::directory::{TlsDir, write, write_public};
use mpss_tls::{CaChain, Certificate, ServerCa};
use rustix::fs::{Mode, OFlags};
use rustix::io::Errno;

use super::arguments::{Host, InstallArguments};
use super::ca::now;
use super::nodes_dir::{CA_FILE, NodesDir, SERVER_FILE, SourceFile, TEMPLATE_FILE};
use super::secret_files::{is_root, system_users};
use super::settings_file::{SettingsFile, read_text};
use super::{Failure, Printer, config_check};

const NODE_FILE: &str = "node.toml";

pub(super) fn run(arguments: &InstallArguments, printer: &mut Printer) -> Result<(), Failure> {
    printer.set_json(arguments.json);
    let into = std::path::absolute(&arguments.into).map_err(|error| unwritable(&arguments.into, &error))?;
    let source = NodesDir::read(&arguments.source)?;
    let installed = read_installed(&into.join(NODE_FILE))?;
    // The settings of a node that joined later exist only on its machine.
    let has_joined = installed.as_ref().is_some_and(|file| {
        !file.settings.has_initial_members()
            && file.settings.number().is_some_and(|own| !source.nodes.contains_key(&own))
    });
    let is_template = arguments.join || (has_joined && arguments.node.is_none());
    let node = match arguments.node {
        Some(number) => source.nodes.get(&number).ok_or_else(|| {
            Failure::usage(format!(
                "--node {number}: {} has nodes {:?}",
                arguments.source.display(),
                source.nodes.keys()
            ))
        })?,
        None if is_template => source.template(),
        None => node_of_this_machine(&source)?,
    };

    // Text by path below `into`.
    let mut files = BTreeMap::new();
    let secrets = choose_secrets(&source, &into, printer)?;
    let origin = |key: &str| {
        let file = secrets.as_ref().filter(|file| file.settings.values.contains_key(key)).unwrap_or(node);
        format!("file {}", file.path.display())
    };
    let complete = secrets.as_ref().map_or_else(|| node.settings.clone(), |file| node.settings.with(&file.settings));
    let settings = complete.validate(std::env::vars().collect(), &origin).map_err(|mut failure| {
        if secrets.is_none() {
            failure.message.push_str(&format!("\n{} has no {SECRETS_FILE}; copy it too.", arguments.source.display()));
        }
        failure
    })?;
    files.extend(secrets.as_ref().map(|file| (SECRETS_FILE.to_owned(), file.text.clone())));
    let tls = into.join("tls");
    for (name, text) in choose_tls_files(&source, &tls, printer)? {
        if name == CA_FILE {
            files.insert(CA_FILE.to_owned(), text.clone());
        }
        files.insert(format!("tls/{name}"), text);
    }
    if is_template {
        files.insert(TEMPLATE_FILE.to_owned(), with_tls_dir(node, &tls));
    } else {
        let text = with_tls_dir(node, &tls);
        if let Some(previous) = installed.filter(|installed| installed.text != text) {
            files.insert(format!("{NODE_FILE}.previous"), previous.text);
        }
        files.insert(NODE_FILE.to_owned(), text);
        if !node.settings.has_initial_members() {
            files.insert(TEMPLATE_FILE.to_owned(), with_tls_dir(source.template(), &tls));
        }
    }

    let changed = write_all(&into, &files)?;
    if !changed.is_empty() {
        printer.line(format!("wrote {}", changed.join(", ")));
    }
    let config = into.join(NODE_FILE);
    let province = &settings.node.province;
    let shown = into.display();
    printer.record("dir", &into);
    printer.record("changed", &changed);
    if is_template {
        let next =
            if arguments.join { "; next: sudo mpss join group --host HOST --site SITE" } else { "; node.toml is kept" };
        printer.conclude(format!("{shown} has the secrets and certificates of province {province}{next}"));
        return Ok(());
    }
    let state = format!("{shown} has node {} of province {province}", settings.node.number);
    printer.record("node", settings.node.number);
    if !arguments.no_check {
        // The checks end with their own result, which must not become this command's JSON.
        let mut progress = Printer::to(Box::new(io::stderr()));
        let output = if arguments.json { &mut progress } else { &mut *printer };
        config_check::run_for(&config, false, output)
            .map_err(|failure| Failure { message: format!("{state}, but: {failure}"), exit: failure.exit })?;
    }
    let needs_restart = changed.iter().any(|name| name.ends_with(".toml"));
    // Only `mpss init --from` writes a production group without initial users.
    let needs_restore = matches!(settings.auth.mode, mpss_config::AuthMode::Production)
        && !settings.initial_members.is_empty()
        && settings.initial_users.is_empty()
        && !super::backup_choice::is_data_dir(&settings.node.data_dir);
    printer.conclude(if needs_restore {
        format!("{state}; run `mpss restore` before starting it, or it creates an empty province")
    } else if needs_restart {
        format!("{state}; start or restart it")
    } else {
        state
    });
    Ok(())
}

/// Reads an installed file, if there is one. Its text is written back for the node's user, who may have replaced it with
/// a symbolic link to a file that only root can read.
fn read_installed(path: &Path) -> Result<Option<SourceFile>, Failure> {
    let file = match rustix::fs::open(path, OFlags::RDONLY | OFlags::NOFOLLOW | OFlags::NONBLOCK, Mode::empty()) {
        Ok(file) => File::from(file),
        Err(Errno::NOENT) => return Ok(None),
        Err(Errno::LOOP) => {
            let remedy = "replace it with a regular file, or remove it";
            return Err(Failure::usage(format!("{} is a symbolic link; {remedy}", path.display())));
        }
        Err(error) => return Err(unwritable(path, &io::Error::from(error))),
    };
    let text = io::read_to_string(file).map_err(|error| unwritable(path, &error))?.replace('\u{feff}', "");
    Ok(Some(SourceFile { path: path.to_owned(), settings: SettingsFile::parse(&text, path)?, text }))
}

/// Returns the node whose host is this machine.
fn node_of_this_machine(source: &NodesDir) -> Result<&SourceFile, Failure> {
    // Of two nodes with the same address, the higher number has replaced the other.
    let mut by_address = BTreeMap::new();
    for node in source.nodes.values() {
        if let Some(host) = node.settings.host() {
            by_address.insert((host.to_string(), node.settings.text("listen.public")), (host, node));
        }
    }
    let name = std::fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default().trim().to_ascii_lowercase();
    let has_name = |host: &Host| matches!(host, Host::Name(own) if own.split('.').next() == name.split('.').next());
    let has_address = |host: &Host| {
        let addresses = format!("{host}:0").to_socket_addrs();
        addresses.is_ok_and(|mut all| all.any(|address| UdpSocket::bind(address).is_ok()))
    };
    let tests: [&dyn Fn(&Host) -> bool; 2] = [&has_name, &has_address];
    for is_here in tests {
        let found: Vec<&SourceFile> =
            by_address.values().filter(|(host, _)| is_here(host)).map(|(_, node)| *node).collect();
        if let [node] = found[..] {
            return Ok(node);
        }
    }
    let hosts: Vec<String> = by_address.values().map(|(host, _)| host.to_string()).collect();
    Err(Failure::usage(format!(
        "this machine ({name}) is none, or several, of the hosts {}; pass --node N, or --join if it replaces a node",
        hosts.join(", ")
    )))
}

/// Returns the secrets file to use: that of `source`, unless it lacks a secret that is installed.
fn choose_secrets(source: &NodesDir, into: &Path, printer: &mut Printer) -> Result<Option<SourceFile>, Failure> {
    let installed = read_installed(&into.join(SECRETS_FILE))?;
    let (Some(new), Some(old)) = (&source.secrets, &installed) else {
        return Ok(installed.or_else(|| source.secrets.clone()));
    };
    let (new_values, old_values) = (&new.settings.values, &old.settings.split_secrets().0.values);
    let (new_path, old_path) = (new.path.display(), old.path.display());
    if let Some(key) = old_values.keys().find(|key| new_values.get(*key).is_some_and(|new| *new != old_values[*key])) {
        return Err(Failure::usage(format!(
            "{key} differs between {new_path} and {old_path}; secrets are never overwritten. Install the files of this \
             province, or move the installed file away"
        )));
    }
    let lacking = old_values.keys().find(|key| !new_values.contains_key(*key));
    if let Some(key) = lacking {
        printer.line(format!("kept {old_path}, because {new_path} lacks {key}"));
    }
    Ok(Some(if lacking.is_some() { old.clone() } else { new.clone() }))
}

/// Returns the files to write to `dir`. A node may have changed its key or chain since `source` was made.
fn choose_tls_files(source: &NodesDir, dir: &Path, printer: &mut Printer) -> Result<BTreeMap<String, String>, Failure> {
    let province = source.key.province;
    let installed = TlsDir::new(dir, province);
    let mut files = source.tls.clone();
    let chain_name = format!("{province}.chain.pem");
    let offered = files.get(&chain_name).map(|text| CaChain::from_pem(text, &source.key)).transpose();
    let offered = offered.map_err(|error| error.in_file(Path::new(&chain_name)))?;
    let installed_key = installed.key.exists().then(|| installed.read_key()).transpose()?;
    let key = installed_key.as_ref().unwrap_or(&source.key);
    if key.fingerprint() != source.key.fingerprint() {
        let path = installed.key.display();
        // Only a province that has joined a nation can rotate its key.
        if !installed.chain.exists() {
            return Err(Failure::usage(format!("{path} is another key; secrets are never overwritten: move it away")));
        }
        printer.line(format!("kept {path} and its chain, which differ; `mpss join nation --key` replaces them"));
        files.retain(|name, _| !name.starts_with(&format!("{province}.")));
    } else if let Some((new, old)) = offered.zip(installed.read_chain(key)?) {
        if new.root.fingerprint != old.root.fingerprint {
            return Err(Failure::usage(format!("{} has another root; move it away", installed.chain.display())));
        }
        let (mut later, earlier) = if new.ca.not_before > old.ca.not_before { (new, old) } else { (old, new) };
        later.adopt_if_newer(&earlier.revoked);
        files.insert(chain_name, later.to_pem());
    }

    let mut trusted = files.get(CA_FILE).map(|text| Certificate::all_in(text)).transpose()?.unwrap_or_default();
    if trusted.iter().all(|ca| ca.fingerprint != key.fingerprint()) {
        trusted.retain(|ca| ca.province().is_none());
        trusted.push(key.anchor(now())?);
        files.insert(CA_FILE.to_owned(), trusted.iter().map(Certificate::to_pem).collect());
    }

    let is_from_server_ca = |text: &str| Certificate::all_in(text).ok().map(|chain| ServerCa::is_issuer_of(&chain[0]));
    let server = dir.join(SERVER_FILE);
    if read_text(&server).is_ok_and(|text| is_from_server_ca(&text) == Some(false))
        && files.get(SERVER_FILE).is_some_and(|text| is_from_server_ca(text) == Some(true))
    {
        printer.line(format!("kept {}, which another CA has issued", server.display()));
        files.remove(SERVER_FILE);
    }
    Ok(files)
}

/// Returns the text of `file` with another `tls.dir`, and if possible with the operator's comments.
fn with_tls_dir(file: &SourceFile, dir: &Path) -> String {
    let mut wanted = file.settings.clone();
    wanted.set_path("tls.dir", dir);
    let [old, new] = [&file.settings, &wanted].map(|one| format!("\"{}\"", one.text("tls.dir").unwrap_or_default()));
    let edited = file.text.replace(&old, &new);
    if SettingsFile::parse(&edited, &file.path).is_ok_and(|read| read == wanted) {
        edited
    } else {
        wanted.to_toml(&format!("Installed from {}.", file.path.display()))
    }
}

/// Writes `files` below `into`, and returns the names of those that changed.
fn write_all(into: &Path, files: &BTreeMap<String, String>) -> Result<Vec<String>, Failure> {
    let top = OpenDirectory::create_top(into).map_err(|error| unwritable(into, &error))?;
    let tls = top.create_private("tls")?;
    let has_partners = files.keys().any(|name| name.starts_with("tls/partners/"));
    let partners = has_partners.then(|| tls.create_private("partners")).transpose()?;
    let mut changed = Vec::new();
    // In reverse order, so that node.toml appears after the files that it needs.
    for (name, text) in files.iter().rev() {
        let (dir, file_name) = match (name.rsplit_once('/'), &partners) {
            (Some(("tls/partners", file_name)), Some(partners)) => (partners, file_name),
            (Some((_, file_name)), _) => (&tls, file_name),
            (None, _) => (&top, name.as_str()),
        };
        let path = dir.stable_path().join(file_name);
        if read_text(&path).ok().as_ref() != Some(text) {
            changed.push(name.clone());
        }
        // Unchanged files are written too, which repairs their owner and mode.
        let written = if name == CA_FILE { write_public(&path, text) } else { write(&path, text) };
        written.map_err(|error| {
            let [stable, shown] = [&path, &into.join(name)].map(|one| one.display().to_string());
            Failure::usage(error.to_string().replace(&stable, &shown))
        })?;
        dir.hand_over(file_name).map_err(|error| unwritable(&into.join(name), &error))?;
    }
    changed.sort();
    Ok(changed)
}

/// A directory of the installation. The node's user can replace a subdirectory with a symbolic link at any moment, which
/// root must not follow. Files that root writes get the owner of their directory.
struct OpenDirectory {
    file: File,
    path: PathBuf,
    /// User and group id of the service, in a directory that stays with root.
    service: Option<(u32, u32)>,
}

impl OpenDirectory {
    fn create_top(into: &Path) -> io::Result<Self> {
        let is_new = !into.exists();
        std::fs::create_dir_all(into)?;
        let file = File::open(into)?;
        let is_system = is_root() && into == Path::new("/etc/mpss");
        let service = system_users().into_iter().find(|user| is_system && user.name == "mpss");
        if is_new || service.is_some() {
            file.set_permissions(Permissions::from_mode(0o755))?;
        }
        if service.is_some() {
            // systemd reads the secrets as root, so the service must not be able to replace them with a link.
            fchown(&file, Some(0), Some(0))?;
        }
        Ok(Self { file, path: into.to_owned(), service: service.map(|user| (user.id, user.group)) })
    }

    /// Gives the service a file that root has written here. It may only read the secrets.
    fn hand_over(&self, name: &str) -> io::Result<()> {
        let Some((user, group)) = self.service else { return Ok(()) };
        let path = self.stable_path().join(name);
        if name != SECRETS_FILE {
            return lchown(&path, Some(user), Some(group));
        }
        lchown(&path, None, Some(group))?;
        std::fs::set_permissions(&path, Permissions::from_mode(0o640))
    }

    /// Creates or repairs the subdirectory `name`, which only the service, or else the owner of this directory, may enter.
    fn create_private(&self, name: &str) -> Result<Self, Failure> {
        let create = || -> io::Result<File> {
            let path = self.stable_path().join(name);
            std::fs::create_dir_all(&path)?;
            let flags = OFlags::RDONLY | OFlags::DIRECTORY | OFlags::NOFOLLOW;
            let file = File::from(rustix::fs::open(path.as_path(), flags, Mode::empty())?);
            file.set_permissions(Permissions::from_mode(0o700))?;
            if is_root() {
                let owner = self.file.metadata()?;
                let (user, group) = self.service.unwrap_or((owner.uid(), owner.gid()));
                fchown(&file, Some(user), Some(group))?;
            }
            Ok(file)
        };
        let path = self.path.join(name);
        Ok(Self { file: create().map_err(|error| unwritable(&path, &error))?, path, service: None })
    }

    /// Returns a path that leads to this directory even after it is renamed, provided that `/proc` is mounted.
    fn stable_path(&self) -> PathBuf {
        let path = PathBuf::from(format!("/proc/self/fd/{}", self.file.as_raw_fd()));
        if path.is_dir() { path } else { self.path.clone() }
    }
}

fn unwritable(dir: &Path, error: &io::Error) -> Failure {
    let remedy = if error.kind() == io::ErrorKind::PermissionDenied { "; run the command with sudo" } else { "" };
    Failure::usage(format!("{}: {error}{remedy}", dir.display()))
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn directory_replaced_by_a_link_during_the_installation_is_not_followed() {
        let dir = tempfile::tempdir().expect("a directory");
        let [into, moved, victim] = ["etc", "moved", "victim"].map(|name| dir.path().join(name));
        let top = OpenDirectory::create_top(&into).expect("created");
        let tls = top.create_private("tls").expect("created");
        fs::create_dir(&victim).expect("created");
        fs::rename(into.join("tls"), &moved).expect("moved");
        symlink(&victim, into.join("tls")).expect("a link");
        write(&tls.stable_path().join(CA_FILE), "text").expect("written");
        assert!(moved.join(CA_FILE).exists() && !victim.join(CA_FILE).exists());
        assert!(top.create_private("tls").is_err());
    }
}
