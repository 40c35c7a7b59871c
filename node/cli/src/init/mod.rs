//! `mpss init`: writes the settings, secrets, certificates and invitations of a new province.
//!
//! All files are prepared and validated in memory before the first one is written.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};

use askama::Template;
use mpss_config::{SEALED_FILE, SECRETS_FILE, Settings, VersionedKey};
use mpss_domain::{Msisdn, Operator, ProvinceId};
use mpss_tls::directory::{read, write, write_bytes, write_public};
use mpss_tls::{FileKeys, ProvinceKey, ServerCa};

use super::arguments::{Host, InitArguments};
use super::ca::now;
use super::nodes_dir::{CA_FILE, NodesDir, SERVER_CA_FILE, SERVER_FILE, SourceFile};
use super::province_secrets::secrets_heading;
use super::sealing::{Sealing, check_no_override};
use super::secret_files::pepper;
use super::settings_file::{COMMAND, LISTENERS, SEAL_COMMAND, SettingsFile, listeners, read_text};
use super::{Failure, Printer, initial_staff};

mod report;
#[cfg(test)]
mod tests;

/// Number of nodes without `--hosts`.
const LOCAL_NODES: usize = 3;
/// Port offset between two nodes on one machine.
const STEP: u16 = 10;
const DEFAULT_PORT: u16 = 8_080;
const DEFAULT_PROVINCE: u8 = 44;
const DATA_DIR: &str = "node.data_dir";
const MONITOR_TOKEN: &str = "prometheus/monitor.token";

/// The secrets of a new province, 32 random bytes each.
const SECRETS: [&str; 9] = [
    "password.peppers.1",
    "password_encryption.keys.1",
    "vault.key",
    "tickets.key",
    "disk.key",
    "audit.key",
    "accounting.sign_key",
    "sp.webhook_key",
    "portal.session_key",
];

/// The settings that `--set` must not change, each with the option that does.
const RESERVED: [(&str, &str); 7] = [
    (COMMAND, "--unseal-with"),
    (SEAL_COMMAND, "--seal-with"),
    ("node.province", "--province"),
    ("node.number", "--first-number"),
    ("node.host", "--hosts"),
    ("auth.mode", "--development"),
    ("tls.dir", "`mpss node install --into`"),
];

/// The script of the first sale.
#[derive(Template)]
#[template(path = "init/first-sale.sh", escape = "none")]
struct FirstSale {
    url: String,
    msisdn: Msisdn,
}

/// A configuration of Prometheus that scrapes the nodes.
#[derive(Template)]
#[template(path = "init/scrape.yml", escape = "none")]
struct ScrapeFile {
    province: ProvinceId,
    console: String,
    scheme: &'static str,
    /// A JSON list of `host:port`.
    targets: String,
}

/// A node of the new province.
struct NewNode {
    host: Host,
    /// Path of its settings file in the output directory.
    path: String,
    settings: Settings,
}

impl NewNode {
    fn url(&self, listener: SocketAddr) -> String {
        let scheme = if self.settings.auth.is_development() { "http" } else { "https" };
        format!("{scheme}://{}:{}", self.host, listener.port())
    }

    fn console_url(&self) -> String {
        let listen = &self.settings.listen;
        self.url(if self.settings.auth.is_development() { listen.public } else { listen.operator })
    }
}

/// The result of `mpss init`.
#[derive(Default)]
struct Output {
    /// Text by path, of the files without secrets.
    public: BTreeMap<String, String>,
    /// Text by path, of the files that only their owner may read.
    private: BTreeMap<String, String>,
    /// The content of `secrets.sealed`.
    sealed: Option<Vec<u8>>,
    nodes: Vec<NewNode>,
    /// The link of each first user.
    invitations: BTreeMap<String, String>,
    /// SHA-256 of the key in the signing request.
    fingerprint: String,
    /// Matters that the operator must attend to.
    notes: Vec<String>,
}

/// Writes all files and prints the next steps.
pub(super) fn run(arguments: &InitArguments, printer: &mut Printer) -> Result<(), Failure> {
    printer.set_json(arguments.json);
    let dir = &arguments.dir;
    if dir.read_dir().is_ok_and(|mut entries| entries.next().is_some()) {
        let state = if NodesDir::is_at(dir) { "already has the files of a province" } else { "is not empty" };
        return Err(Failure::usage(format!(
            "{} {state}; nothing was changed, because secrets are never overwritten. To start again, name a new directory",
            dir.display()
        )));
    }
    let output = prepare(arguments)?;
    if let Some(sealed) = &output.sealed {
        write_bytes(&dir.join("nodes").join(SEALED_FILE), sealed)?;
    }
    for (path, text) in &output.private {
        write(&dir.join(path), text)?;
    }
    for (path, text) in &output.public {
        write_public(&dir.join(path), text)?;
    }
    if !arguments.development {
        let partners = dir.join("nodes/tls/partners");
        std::fs::create_dir_all(&partners)
            .map_err(|error| Failure::usage(format!("{}: {error}", partners.display())))?;
    }
    report::print(arguments, &output, printer);
    Ok(())
}

fn prepare(arguments: &InitArguments) -> Result<Output, Failure> {
    check_options(arguments)?;
    check_no_override(&arguments.commands, |name| std::env::var(name).ok())?;
    let old = arguments.from.as_deref().map(|dir| NodesDir::read_copy(dir, &arguments.commands)).transpose()?;
    let known = old.as_ref().map(|old| old.key.province);
    let province = arguments.province.or(known).or(ProvinceId::new(DEFAULT_PROVINCE)).expect("a province");
    if let Some(known) = known.filter(|known| *known != province) {
        return Err(Failure::usage(format!("--province {province}: --from has the settings of province {known}")));
    }
    let buyer = (!province.is_national()).then(|| number_of(province)).transpose()?;
    let is_new = old.is_none() && !arguments.development;
    let staff = is_new.then(|| initial_staff::create(province, &arguments.users)).transpose()?;

    let mut shared = shared_settings(arguments, province, old.as_ref())?;
    if let Some(staff) = &staff {
        shared = shared.with(&SettingsFile::parse(&staff.settings_toml, Path::new("--user"))?);
    }
    let sealing = Sealing::of(&shared.commands(), old.as_ref().map(|old| old.template().owner));
    let sealing = sealing.filter(|_| !shared.commands().values.is_empty());
    if sealing.is_some() {
        if let Some((key, _)) = arguments.assignments.iter().find(|(key, _)| mpss_config::is_secret(key)) {
            return Err(Failure::usage(format!(
                "--set {key}: other users can read a command line; add the secret with `mpss secrets set`"
            )));
        }
        if old.as_ref().is_none_or(|old| old.file_keys.is_empty()) {
            shared.set(VersionedKey::Tls.setting(), pepper());
        }
    }
    let mut output = Output::default();
    add_nodes(arguments, &shared, &mut output)?;
    if let Some(sealing) = sealing {
        let text = output.private.remove(&format!("nodes/{SECRETS_FILE}")).expect("production mode has secrets");
        output.sealed = Some(sealing.seal(&zeroize::Zeroizing::new(text))?);
    }
    add_certificates(arguments, province, old, &mut output)?;
    let console = output.nodes[0].console_url();
    if arguments.development {
        if let Some(msisdn) = buyer {
            output.public.insert("first-sale.sh".to_owned(), render(&FirstSale { url: console, msisdn })?);
        }
        return Ok(output);
    }

    let old_token = arguments.from.as_ref().map(|from| from.join(MONITOR_TOKEN)).filter(|path| path.exists());
    if let Some(staff) = staff {
        for (name, path) in staff.invitations {
            output.private.insert(format!("invitations/{name}.txt"), format!("{console}{path}\n"));
            output.invitations.insert(name, format!("{console}{path}"));
        }
        output.private.insert(MONITOR_TOKEN.to_owned(), format!("{}\n", staff.monitor_token));
    } else if let Some(path) = old_token {
        output.private.insert(MONITOR_TOKEN.to_owned(), read_text(&path)?);
    } else {
        output.notes.push(format!("Put the province's monitoring token into {MONITOR_TOKEN}."));
    }
    let target = |node: &NewNode| format!("{}:{}", node.host, node.settings.listen.metrics.port());
    let targets = output.nodes.iter().map(target).collect::<serde_json::Value>().to_string();
    let scheme = if output.nodes[0].settings.listen.metrics.ip().is_loopback() { "http" } else { "https" };
    output
        .public
        .insert("prometheus/scrape.yml".to_owned(), render(&ScrapeFile { province, console, scheme, targets })?);
    Ok(output)
}

fn check_options(arguments: &InitArguments) -> Result<(), Failure> {
    let count = arguments.hosts.len();
    if count > 0 && count.is_multiple_of(2) {
        return Err(Failure::usage(format!("--hosts: a group needs an odd number of hosts, usually 3, not {count}")));
    }
    let nodes = node_count(arguments);
    let sites = &arguments.sites;
    if !sites.is_empty() && (sites.len() != nodes || sites.iter().any(String::is_empty)) {
        return Err(Failure::usage(format!("--sites: name one site for each of the {nodes} nodes")));
    }
    for (key, value) in &arguments.assignments {
        if let Some((_, option)) = RESERVED.iter().find(|(reserved, _)| *reserved == key.as_str()) {
            return Err(Failure::usage(format!("--set {key}: use {option}")));
        }
        if mpss_config::is_secret(key) && (value.is_empty() || value.contains("{number}")) {
            return Err(Failure::usage(format!("--set {key}: a secret must be set, and the same on all nodes")));
        }
    }
    Ok(())
}

fn node_count(arguments: &InitArguments) -> usize {
    if arguments.hosts.is_empty() { LOCAL_NODES } else { arguments.hosts.len() }
}

/// Returns the settings that all nodes have in common, with their secrets.
fn shared_settings(
    arguments: &InitArguments,
    province: ProvinceId,
    old: Option<&NodesDir>,
) -> Result<SettingsFile, Failure> {
    let mut file = SettingsFile::default();
    if let Some(old) = old {
        file = old.template().settings.clone();
        let has_own_dir = |node: &SourceFile| node.settings.text(DATA_DIR) != file.text(DATA_DIR);
        let is_assigned = arguments.hosts.is_empty() || arguments.assignments.iter().any(|(key, _)| key == DATA_DIR);
        if old.nodes.values().any(has_own_dir) && !is_assigned {
            return Err(Failure::usage(format!(
                "--from: the nodes have different data directories; name the new ones with --set '{DATA_DIR}=DIR/node-{{number}}'"
            )));
        }
        file.values.extend(old.secrets.iter().flat_map(|secrets| secrets.settings.values.clone()));
        file.remove_initial_values();
        file.values.remove("node.site");
    } else {
        file.set("node.province", province.to_string());
        file.set(DATA_DIR, "/var/lib/mpss/data");
        for key in SECRETS {
            file.set(key, pepper());
        }
    }
    file.set_commands(&arguments.commands);
    if let Some(first) = arguments.port.or(old.is_none().then_some(DEFAULT_PORT)) {
        // Development mode has no listeners for SPs, staff and metrics.
        let count = if arguments.development { 4 } else { LISTENERS.len() };
        for (key, port) in LISTENERS.into_iter().take(count).zip(first..) {
            let ip = file.listener(key).map_or(IpAddr::V4(Ipv4Addr::UNSPECIFIED), |address| address.ip());
            file.set(key, SocketAddr::new(ip, port).to_string());
        }
    }

    let dir = absolute(&arguments.dir)?;
    file.set_path("tls.dir", &dir.join(tls_dir(arguments)));
    if arguments.development {
        file.set("auth.mode", "development");
    } else if file.text("backup.dir").is_none_or(str::is_empty) {
        let default = if arguments.hosts.is_empty() { dir.join("backups") } else { "/var/backups/mpss".into() };
        file.set_path("backup.dir", &default);
    }
    if let Some(backups) = &arguments.backup_dir {
        file.set_path("backup.dir", &absolute(backups)?);
    }
    if !arguments.hosts.is_empty() && (province.is_national() || !arguments.national.is_empty()) {
        file.set("nation.directory", "national");
        if !province.is_national() {
            let port = file.listener("listen.peer").map_or(DEFAULT_PORT + 1, |peer| peer.port());
            let urls: Vec<String> = arguments.national.iter().map(|host| format!("https://{host}:{port}")).collect();
            file.set("provinces.00.peer_urls", urls);
        }
    }
    Ok(file)
}

/// Adds the validated settings file of each node, and the secrets file.
fn add_nodes(arguments: &InitArguments, shared: &SettingsFile, output: &mut Output) -> Result<(), Failure> {
    let (dir, is_local) = (absolute(&arguments.dir)?, arguments.hosts.is_empty());
    let hosts =
        if is_local { vec![Host::Address(Ipv4Addr::LOCALHOST.into()); LOCAL_NODES] } else { arguments.hosts.clone() };
    let (mut files, mut members) = (Vec::new(), SettingsFile::default());
    for (host, index) in hosts.into_iter().zip(0_u16..) {
        let (number, mut file) = (arguments.first_number + u32::from(index), shared.clone());
        file.move_to(number, &host);
        if let Some(site) = arguments.sites.get(usize::from(index)) {
            file.set("node.site", site.as_str());
        }
        if is_local {
            for key in LISTENERS {
                let Some(first) = file.listener(key) else { continue };
                file.set(key, SocketAddr::new(first.ip(), first.port().saturating_add(STEP * index)).to_string());
            }
            let parent = if arguments.development { dir.clone() } else { dir.join("data") };
            file.set_path(DATA_DIR, &parent.join(format!("node-{number}")));
        }
        for (key, value) in &arguments.assignments {
            file.set(key, mpss_config::typed_value(key, &value.replace("{number}", &number.to_string())));
        }
        let port = |key: &str, default: u16| file.listener(key).map_or(default, |address| address.port());
        let (public, raft) = (port("listen.public", DEFAULT_PORT), port("listen.raft", DEFAULT_PORT + 2));
        members.set(&format!("initial_members.{number}.raft_address"), format!("{host}:{raft}"));
        members.set(&format!("initial_members.{number}.public_url"), format!("http://{host}:{public}"));
        files.push((host, file));
    }

    let origin = |key: &str| {
        if arguments.assignments.iter().any(|(assigned, _)| assigned.starts_with(key)) {
            "--set".to_owned()
        } else if key.starts_with("initial_members") || key == "node.number" {
            "--hosts".to_owned()
        } else {
            arguments.from.as_ref().map_or_else(|| "mpss init".to_owned(), |from| from.display().to_string())
        }
    };
    for (host, file) in files {
        let file = members.with(&file);
        let settings = file.validate(Vec::new(), &origin)?;
        let (number, province) = (settings.node.number, settings.node.province_id());
        let heading = format!(
            "Node {number} of province {province} ({}). `mpss serve --print-defaults` lists all other settings.",
            province.name_en()
        );
        let path = format!("{}node-{number}.toml", if arguments.development { "" } else { "nodes/" });
        if arguments.development {
            output.private.insert(path.clone(), file.to_toml(&heading));
        } else {
            let (secrets, others) = file.split_secrets();
            output.private.insert(format!("nodes/{SECRETS_FILE}"), secrets.to_toml(&secrets_heading(province)));
            let advice = if settings.secrets.command.is_empty() {
                format!("Secrets belong in {SECRETS_FILE}.")
            } else {
                "Add secrets with `mpss secrets set`.".to_owned()
            };
            output.public.insert(path.clone(), others.to_toml(&format!("{heading}\n{advice}")));
        }
        output.nodes.push(NewNode { host, path, settings });
    }
    check_ports(&output.nodes)
}

/// Rejects two listeners that cannot both be bound, of one node or of two nodes on one machine.
fn check_ports(nodes: &[NewNode]) -> Result<(), Failure> {
    let mut taken: Vec<(&Host, SocketAddr, String)> = Vec::new();
    for node in nodes {
        for (setting, address) in listeners(&node.settings).into_iter().filter(|(_, address)| address.port() != 0) {
            let name = format!("{setting} = {address} of node {}", node.settings.node.number);
            let overlaps = |other: SocketAddr| {
                other.port() == address.port()
                    && (other.ip() == address.ip() || other.ip().is_unspecified() || address.ip().is_unspecified())
            };
            if let Some((.., first)) = taken.iter().find(|(host, other, _)| **host == node.host && overlaps(*other)) {
                return Err(Failure::usage(format!("{first} and {name} use the same port; change --set or --port")));
            }
            taken.push((&node.host, address, name));
        }
    }
    Ok(())
}

/// Adds the province's CA and, in production mode, the server CA with the nodes' certificate.
fn add_certificates(
    arguments: &InitArguments,
    province: ProvinceId,
    old: Option<NodesDir>,
    output: &mut Output,
) -> Result<(), Failure> {
    let file_keys = FileKeys::of(&output.nodes[0].settings);
    let (key, mut files) = match old {
        Some(old) => (old.key, old.tls),
        None => (ProvinceKey::generate(province)?, BTreeMap::new()),
    };
    output.fingerprint = key.fingerprint();
    files.entry(format!("{province}.key")).or_insert_with(|| key.to_pem().to_string());
    files.insert(format!("{province}.csr"), key.request()?);
    files.insert(format!("{province}.pem"), key.anchor(now())?.to_pem());
    if !arguments.development {
        let ca = match arguments.from.as_ref().map(|from| from.join(SERVER_CA_FILE)) {
            Some(path) if path.exists() => read(&path, |text| ServerCa::from_pem(&file_keys.decrypt(text)?))?,
            Some(path) => {
                output.notes.push(format!("There is no {}, so callers must trust the new {CA_FILE}.", path.display()));
                ServerCa::generate(province, now())?
            }
            None => ServerCa::generate(province, now())?,
        };
        let hosts = output.nodes.iter().map(|node| node.host.certified_name());
        let local = arguments.hosts.is_empty().then(|| "localhost".to_owned());
        let mut names: Vec<String> = hosts.chain(local).chain(arguments.aliases.iter().cloned()).collect();
        names.sort();
        names.dedup();
        let bundle = ca.bundle(&key, now())?;
        files.insert(SERVER_FILE.to_owned(), ca.issue(&names, now())?.to_string());
        files.insert(CA_FILE.to_owned(), bundle.clone());
        output.private.insert(SERVER_CA_FILE.to_owned(), file_keys.encrypt(&ca.to_pem())?.to_string());
        output.public.insert(format!("prometheus/{CA_FILE}"), bundle.clone());
        output.public.insert(CA_FILE.to_owned(), bundle);
    }
    for (name, text) in files {
        let kind = if text.contains("PRIVATE KEY") { &mut output.private } else { &mut output.public };
        let text = file_keys.encrypt(&text).map_err(|error| error.in_file(Path::new(&name)))?;
        kind.insert(format!("{}/{name}", tls_dir(arguments)), text.to_string());
    }
    Ok(())
}

/// Returns the path of the TLS files in the output directory.
const fn tls_dir(arguments: &InitArguments) -> &'static str {
    if arguments.development { "tls" } else { "nodes/tls" }
}

fn absolute(path: &Path) -> Result<PathBuf, Failure> {
    std::path::absolute(path).map_err(|error| Failure::usage(format!("{}: {error}", path.display())))
}

fn render(file: &impl Template) -> Result<String, Failure> {
    let text = file.render().map_err(|error| Failure::start(error.to_string()))?;
    // askama drops the final newline, without which appending a line would break the file.
    Ok(format!("{}\n", text.trim_end()))
}

/// Returns a phone number of `province` from the national number plan.
fn number_of(province: ProvinceId) -> Result<Msisdn, Failure> {
    let plan = mpss_routing::national_plan();
    let own = plan.ranges.iter().find(|range| range.province == province && range.operator == Operator::ChinaTelecom);
    let number = own.and_then(|range| Msisdn::new(u64::from(range.first) * 10_000 + 1_100));
    number.ok_or_else(|| Failure::usage(format!("province {province} has no numbers in the national plan")))
}
