//! `mpss node install`: copies the settings, secrets and certificates of one node into place.

use std::collections::BTreeMap;
use std::fs::{File, Permissions};
use std::io::{self, Read};
use std::net::{ToSocketAddrs, UdpSocket};
use std::os::fd::AsRawFd;
use std::os::unix::fs::{MetadataExt, PermissionsExt, fchown, lchown};
use std::path::{Path, PathBuf};

use mpss_config::{SEALED_FILE, SECRETS_FILE};
use mpss_tls::directory::{TlsDir, private_key_files, write_bytes, write_public};
use mpss_tls::{CaChain, Certificate, FileKeys, ServerCa};
use rustix::fs::{Mode, OFlags};
use rustix::io::Errno;

use super::arguments::{Host, InstallArguments};
use super::ca::now;
use super::nodes_dir::{CA_FILE, NodesDir, SERVER_FILE, SourceFile, TEMPLATE_FILE};
use super::province_secrets::{ProvinceSecrets, file_keys};
use super::sealing::Sealing;
use super::secret_files::{is_root, system_users};
use super::settings_file::{SettingsFile, read_text};
use super::{Failure, Printer, config_check};

const NODE_FILE: &str = "node.toml";

pub(super) fn run(arguments: &InstallArguments, printer: &mut Printer) -> Result<(), Failure> {
    printer.set_json(arguments.json);
    let into = std::path::absolute(&arguments.into).map_err(|error| unwritable(&arguments.into, &error))?;
    // The command must work for the user of the node.
    let user = service_of(&into).map(|(user, _)| user).or_else(|| Some(into.metadata().ok()?.uid()));
    let source = NodesDir::read_for(&arguments.source, user.filter(|user| *user != 0))?;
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
    if source.sealing.is_some() {
        node.check_has_no_secret()?;
    }
    let old_secrets = read_installed_secrets(&source, &into, installed.as_ref())?;
    let secrets = choose_secrets(&source, old_secrets.as_ref(), printer)?;
    let origin = |key: &str| {
        let file = secrets.as_ref().filter(|file| file.settings.values.contains_key(key));
        format!("file {}", file.map_or(&node.path, |file| &file.path).display())
    };
    let complete = secrets.as_ref().map_or_else(|| node.settings.clone(), |file| node.settings.with(&file.settings));
    let settings = complete.validate(std::env::vars().collect(), &origin).map_err(|mut failure| {
        if secrets.is_none() {
            failure.message.push_str(&format!("\n{} has no {SECRETS_FILE}; copy it too.", arguments.source.display()));
        }
        failure
    })?;
    let secrets_name = if source.sealing.is_some() { SEALED_FILE } else { SECRETS_FILE };
    let stored = secrets.as_ref().and_then(|secrets| secrets.stored.as_deref());
    let old_keys = old_secrets.as_ref().map(|old| file_keys(&old.secrets.settings)).unwrap_or_default();
    let keys = FileKeys::of(&settings).with_older(&source.file_keys).with_older(&old_keys);
    let tls = into.join("tls");
    let mut tls_files = choose_tls_files(&source, &tls, &keys, printer)?;
    encrypt_private_keys(&mut tls_files, &tls, &keys)?;
    for (name, text) in tls_files {
        if name == CA_FILE {
            files.insert(CA_FILE.to_owned(), text.clone());
        }
        files.insert(format!("tls/{name}"), text);
    }
    if is_template {
        files.insert(TEMPLATE_FILE.to_owned(), with_tls_dir(node, &tls));
        let commands = node.settings.commands();
        if let Some(own) = installed.filter(|own| own.settings.commands() != commands) {
            files.insert(NODE_FILE.to_owned(), own.text_with_commands(&commands));
        }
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

    let mut contents: BTreeMap<&str, &[u8]> =
        files.iter().map(|(name, text)| (name.as_str(), text.as_bytes())).collect();
    contents.extend(stored.map(|bytes| (secrets_name, bytes.as_slice())));
    let changed = write_all(&into, &contents)?;
    for name in [SECRETS_FILE, SEALED_FILE].into_iter().filter(|name| !contents.contains_key(name)) {
        match std::fs::remove_file(into.join(name)) {
            Ok(()) => printer.line(format!("removed {name}")),
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            Err(error) => return Err(unwritable(&into.join(name), &error)),
        }
    }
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
            if arguments.join { "; next: sudo mpss node join --host HOST --site SITE" } else { "; node.toml is kept" };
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
    let needs_restart = changed.iter().any(|name| name.ends_with(".toml") || name == SEALED_FILE);
    // Only `mpss init --from` writes a production group without initial users.
    let needs_restore = matches!(settings.auth.mode, mpss_config::AuthMode::Production)
        && !settings.initial_members.is_empty()
        && settings.initial_users.is_empty()
        && !super::backup_choice::is_data_dir(&settings.node.data_dir);
    printer.conclude(if needs_restore {
        format!("{state}; run `mpss backup restore` before starting it, or it creates an empty province")
    } else if needs_restart {
        format!("{state}; start or restart it")
    } else {
        state
    });
    Ok(())
}

fn read_installed(path: &Path) -> Result<Option<SourceFile>, Failure> {
    open_installed(path)?.map(|file| SourceFile::from_file(path, file)).transpose()
}

/// Opens an installed file, if there is one. Its text is written back for the node's user, who may have replaced it with
/// a symbolic link to a file that only root can read.
fn open_installed(path: &Path) -> Result<Option<File>, Failure> {
    match rustix::fs::open(path, OFlags::RDONLY | OFlags::NOFOLLOW | OFlags::NONBLOCK, Mode::empty()) {
        Ok(file) => Ok(Some(File::from(file))),
        Err(Errno::NOENT) => Ok(None),
        Err(Errno::LOOP) => {
            let remedy = "replace it with a regular file, or remove it";
            Err(Failure::usage(format!("{} is a symbolic link; {remedy}", path.display())))
        }
        Err(error) => Err(unwritable(path, &io::Error::from(error))),
    }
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

/// The secrets that a machine has.
struct InstalledSecrets {
    secrets: ProvinceSecrets,
    /// Whether a node with the new settings could read their file.
    is_usable: bool,
}

/// Reads the secrets in `into`. `node` has the command that unseals them, if the new one cannot.
fn read_installed_secrets(
    source: &NodesDir,
    into: &Path,
    node: Option<&SourceFile>,
) -> Result<Option<InstalledSecrets>, Failure> {
    if let Some(plain) = read_installed(&into.join(SECRETS_FILE))? {
        let secrets = ProvinceSecrets::from_text(plain.path, &plain.text)?;
        return Ok(Some(InstalledSecrets { secrets, is_usable: source.sealing.is_none() }));
    }
    let path = into.join(SEALED_FILE);
    let Some(mut file) = open_installed(&path)? else { return Ok(None) };
    let mut sealed = Vec::new();
    file.read_to_end(&mut sealed).map_err(|error| unwritable(&path, &error))?;
    let unseal = |sealing: &Sealing| ProvinceSecrets::unseal(path.clone(), Some(sealed.clone()), sealing).ok();
    let same = source.secrets.clone().filter(|new| new.stored.as_deref() == Some(&sealed));
    if let Some(secrets) = same.or_else(|| unseal(source.sealing.as_ref()?)) {
        return Ok(Some(InstalledSecrets { secrets, is_usable: true }));
    }
    let template = read_installed(&into.join(TEMPLATE_FILE))?;
    let former = node.or(template.as_ref()).and_then(|file| Sealing::of(&file.settings, Some(file.owner)));
    let secrets = former.as_ref().and_then(unseal).ok_or_else(|| {
        Failure::secrets(format!(
            "neither the new nor the installed secrets.command unseals {}; secrets are never overwritten. Try again, \
             or move the file away if it is damaged",
            path.display()
        ))
    })?;
    Ok(Some(InstalledSecrets { secrets, is_usable: false }))
}

/// Returns the secrets to use: those of `source`, unless they lack one that is installed and was not retired.
fn choose_secrets(
    source: &NodesDir,
    installed: Option<&InstalledSecrets>,
    printer: &mut Printer,
) -> Result<Option<ProvinceSecrets>, Failure> {
    let (Some(new), Some(InstalledSecrets { secrets: old, is_usable })) = (&source.secrets, installed) else {
        let usable = installed.filter(|old| old.is_usable).map(|old| old.secrets.clone());
        return Ok(usable.or_else(|| source.secrets.clone()));
    };
    let lacking = new.unknown_in(old);
    let Some(first) = lacking.first() else { return Ok(Some(new.clone())) };
    let [new_path, old_path] = [new, old].map(|secrets| secrets.path.display());
    if let Some(key) = old.unknown_in(new).iter().find(|key| lacking.contains(key)) {
        return Err(Failure::usage(format!(
            "{key} differs between {new_path} and {old_path}; secrets are never overwritten. Install the files of this \
             province, or move the installed file away"
        )));
    }
    if !is_usable {
        return Err(Failure::usage(format!(
            "{new_path} lacks {first}, and {old_path} is stored in another way; install the newest files of the province"
        )));
    }
    printer.line(format!("kept {old_path}, because {new_path} lacks {first}"));
    Ok(Some(old.clone()))
}

/// Returns the files to write to `dir`. A node may have changed its key or chain since `source` was made.
fn choose_tls_files(
    source: &NodesDir,
    dir: &Path,
    keys: &FileKeys,
    printer: &mut Printer,
) -> Result<BTreeMap<String, String>, Failure> {
    let province = source.key.province;
    let installed = TlsDir::new(dir, province).with_file_keys(keys.clone());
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
        printer.line(format!("kept {path} and its chain, which differ; `mpss ca join --key` replaces them"));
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

/// Encrypts the private keys among `files` with the active key, and adds those that only `dir` has.
fn encrypt_private_keys(files: &mut BTreeMap<String, String>, dir: &Path, keys: &FileKeys) -> Result<(), Failure> {
    let dir_owner = dir.symlink_metadata().map(|dir| dir.uid()).ok();
    for path in private_key_files(dir).into_iter().filter(|_| !keys.is_empty()) {
        let name = path.strip_prefix(dir).unwrap_or(&path).display().to_string();
        // A link may lead to a key of another user, which the node must not get.
        let file = open_installed(&path).ok().flatten();
        let file = file.filter(|file| file.metadata().is_ok_and(|file| Some(file.uid()) == dir_owner));
        if let Some(file) = file.filter(|_| !files.contains_key(&name)) {
            files.insert(name, io::read_to_string(file).map_err(|error| unwritable(&path, &error))?);
        }
    }
    for (name, text) in files {
        *text = keys.encrypt(text).map_err(|error| error.in_file(Path::new(name)))?.to_string();
    }
    Ok(())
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
fn write_all(into: &Path, files: &BTreeMap<&str, &[u8]>) -> Result<Vec<String>, Failure> {
    let top = OpenDirectory::create_top(into).map_err(|error| unwritable(into, &error))?;
    let tls = top.create_private("tls")?;
    let mut subdirectories = BTreeMap::new();
    for (name, _) in files.keys().filter_map(|name| name.strip_prefix("tls/")?.split_once('/')) {
        subdirectories.insert(format!("tls/{name}"), tls.create_private(name)?);
    }
    let mut changed = Vec::new();
    // In reverse order, so that node.toml appears after the files that it needs.
    for (&name, &bytes) in files.iter().rev() {
        let (dir, file_name) = match name.rsplit_once('/') {
            Some((parent, file_name)) => (subdirectories.get(parent).unwrap_or(&tls), file_name),
            None => (&top, name),
        };
        let path = dir.stable_path().join(file_name);
        if std::fs::read(&path).ok().as_deref() != Some(bytes) {
            changed.push(name.to_owned());
        }
        // Unchanged files are written too, which repairs their owner and mode.
        let written = if name == CA_FILE {
            write_public(&path, &String::from_utf8_lossy(bytes))
        } else {
            write_bytes(&path, bytes)
        };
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
        let service = service_of(into);
        if is_new || service.is_some() {
            file.set_permissions(Permissions::from_mode(0o755))?;
        }
        if service.is_some() {
            // Root's commands read the secrets, so the service must not be able to replace them with a link.
            fchown(&file, Some(0), Some(0))?;
        }
        Ok(Self { file, path: into.to_owned(), service })
    }

    /// Gives the service a file that root has written here. It may only read the secrets.
    fn hand_over(&self, name: &str) -> io::Result<()> {
        let Some((user, group)) = self.service else { return Ok(()) };
        let path = self.stable_path().join(name);
        if name != SECRETS_FILE && name != SEALED_FILE {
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

/// Returns the user and group id of the service, if root installs into its directory.
fn service_of(into: &Path) -> Option<(u32, u32)> {
    let is_system = is_root() && into == Path::new("/etc/mpss");
    system_users().into_iter().find(|user| is_system && user.name == "mpss").map(|user| (user.id, user.group))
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
        write_public(&tls.stable_path().join(CA_FILE), "text").expect("written");
        assert!(moved.join(CA_FILE).exists() && !victim.join(CA_FILE).exists());
        assert!(top.create_private("tls").is_err());
    }
}
