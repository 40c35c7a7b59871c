//! Checks of this machine: files, disks, ports, limits and the time service.

use std::fs::{self, File, Metadata};
use std::io::{self, ErrorKind, Write};
use std::net::TcpListener;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::time::{Duration, Instant};

use mpss_config::{SEALED_FILE, SECRETS_FILE, Settings};
use rustix::process::{Resource, geteuid, getrlimit};

use super::Report;
use crate::settings_file::listeners;

const MIB: u64 = 1 << 20;
/// Maximum number of timed syncs, and the time after which no further one starts.
const SYNC_SAMPLES: usize = 21;
const SYNC_TIME_MAX: Duration = Duration::from_secs(2);
/// Median duration of a sync above which a disk counts as slow. Every write waits for one.
const SYNC_SLOW: Duration = Duration::from_millis(10);
/// Number of file descriptors that a node needs apart from those of its callers.
const OTHER_FILES: u64 = 1_024;
const TIME_SERVICE_TIMEOUT: Duration = Duration::from_secs(3);
/// Permission bits of one class of users.
const READ: u32 = 0o4;
const WRITE: u32 = 0o2;
const SEARCH: u32 = 0o1;

/// The user that runs the node, when root runs the check: the owner of the configuration file. What root can open says
/// nothing about that user.
#[derive(Clone, Copy)]
pub(super) struct NodeUser {
    pub(super) uid: u32,
    pub(super) gid: u32,
}

impl NodeUser {
    /// Returns `true` if the mode of a file grants this user `bits`. Further groups and ACLs are not considered.
    pub(super) fn may(self, bits: u32, file: &Metadata) -> bool {
        let shift = match (file.uid() == self.uid, file.gid() == self.gid) {
            (true, _) => 6,
            (false, true) => 3,
            (false, false) => 0,
        };
        (file.mode() >> shift) & bits == bits
    }
}

/// Checks the permissions of the configuration, and the directories for data and backups.
pub(super) fn check_files(config: &Path, settings: &Settings, report: &mut Report<'_>) {
    let owner = fs::metadata(config).ok().filter(|file| geteuid().is_root() && file.uid() != 0);
    let user = owner.map(|file| NodeUser { uid: file.uid(), gid: file.gid() });
    let mut inputs = vec![config.to_owned(), config.with_file_name(SECRETS_FILE), config.with_file_name(SEALED_FILE)];
    if let Some(dir) = settings.tls.dir() {
        let entries = [dir.to_owned(), dir.join("partners")].into_iter().flat_map(fs::read_dir).flatten().flatten();
        inputs.extend(entries.map(|entry| entry.path()).chain([dir.to_owned()]));
    }
    for path in inputs {
        let Ok(file) = fs::metadata(&path) else { continue };
        let (shown, needed) = (path.display(), if file.is_dir() { READ | SEARCH } else { READ });
        if let Some(user) = user.filter(|user| !user.may(needed, &file)) {
            let message = format!("the node's user cannot read {shown}");
            report.error("files", message, format!("chown {}:{} {shown}", user.uid, user.gid));
        } else if file.mode() & WRITE != 0 {
            report.warning("files", format!("every user can change {shown}"), format!("chmod o-w {shown}"));
        }
    }
    let data = check_directory("data", &settings.node.data_dir, user, settings, report);
    if settings.backup.dir.is_empty() {
        return report.warning("backup", "no backup is written", "set backup.dir to a volume of another machine");
    }
    let backup = check_directory("backup", Path::new(&settings.backup.dir), user, settings, report);
    if data.is_some() && data == backup {
        let message = "backup.dir is on the file system of node.data_dir, so one disk failure destroys both";
        report.warning("backup", message, format!("mount a volume of another machine at {}", settings.backup.dir));
    }
}

/// Checks the directory of `area`, `data` or `backup`, and returns its device if it is usable.
fn check_directory(
    area: &'static str,
    dir: &Path,
    user: Option<NodeUser>,
    settings: &Settings,
    report: &mut Report<'_>,
) -> Option<u64> {
    // The node creates a directory that is missing.
    let existing = dir.ancestors().find(|path| path.exists()).unwrap_or(Path::new("."));
    let (is_data, shown) = (area == "data", dir.display());
    let measure = || -> io::Result<_> {
        let metadata = fs::metadata(existing)?;
        if user.is_some_and(|user| !user.may(WRITE | SEARCH, &metadata)) {
            return Err(ErrorKind::PermissionDenied.into());
        }
        let sync = median_sync(existing, if is_data { SYNC_SAMPLES } else { 1 })?;
        let space = rustix::fs::statvfs(existing)?;
        let kind = rustix::fs::statfs(existing)?.f_type as u32;
        Ok((metadata.dev(), sync, space.f_bavail.saturating_mul(space.f_frsize), kind))
    };
    let (device, sync, free, kind) = match measure() {
        Ok(measured) => measured,
        Err(error) => {
            let remedy = format!(
                "create it for the node's user on a writable volume: install -d -o mpss -g mpss -m 700 {shown}"
            );
            report.error(area, format!("the node cannot write to {shown}: {error}"), remedy);
            return None;
        }
    };
    let (reserve, snapshots) = (settings.replication.disk_reserve_bytes, 4 * settings.replication.snapshot_log_bytes);
    let (space, enlarge) = (format!("{shown} has {} MiB free", free / MIB), "free space, or enlarge the volume");
    if is_data && free < reserve {
        report.error(area, format!("{space}, less than replication.disk_reserve_bytes: writes are rejected"), enlarge);
    } else if free < reserve + snapshots {
        report.warning(area, format!("{space}, little for the log and its snapshots"), enlarge);
    } else {
        report.ok(area, format!("{space}, and is writable"));
    }
    if let Some(risk) = file_system_risk(kind, is_data) {
        let remedy =
            if is_data { "put node.data_dir on a local disk" } else { "put backup.dir on a persistent volume" };
        report.warning(area, format!("{shown} is {risk}"), remedy);
    }
    if is_data {
        let message = format!("a sync in {shown} takes {sync:.1?}");
        if sync > SYNC_SLOW {
            report.warning(
                area,
                format!("{message}, and every write waits for one"),
                "use an SSD that has no other load",
            );
        } else {
            report.ok(area, message);
        }
    }
    Some(device)
}

/// Appends and syncs blocks as the log does, in a file without a name, and returns the median duration.
fn median_sync(dir: &Path, samples: usize) -> io::Result<Duration> {
    let path = dir.join(format!(".mpss-config-check-{}", std::process::id()));
    let mut file = File::create_new(&path)?;
    fs::remove_file(&path)?;
    let (start, mut times) = (Instant::now(), Vec::new());
    while times.is_empty() || (times.len() < samples && start.elapsed() < SYNC_TIME_MAX) {
        let written_at = Instant::now();
        file.write_all(&[0x5a; 4_096])?;
        file.sync_data()?;
        times.push(written_at.elapsed());
    }
    times.sort_unstable();
    Ok(times[times.len() / 2])
}

/// Describes why a file system is unsuitable, given its number from statfs(2).
pub(super) const fn file_system_risk(kind: u32, is_data: bool) -> Option<&'static str> {
    match kind {
        // tmpfs, ramfs
        0x0102_1994 | 0x8584_58f6 => Some("in memory, so a restart of the machine loses it"),
        // overlayfs
        0x794c_7630 => Some("in the writable layer of a container, and is lost with it"),
        // NFS, CIFS, SMB 2, CephFS, 9P, FUSE
        0x6969 | 0xff53_4d42 | 0xfe53_4d42 | 0x00c3_6400 | 0x0102_1997 | 0x6573_5546 if is_data => {
            Some("on a network or FUSE file system, whose syncs and locks may not be reliable")
        }
        _ => None,
    }
}

/// Binds every listener for a moment. If the node `is_running`, a port in use is taken to be its own.
pub(super) fn check_ports(settings: &Settings, is_running: bool, report: &mut Report<'_>) {
    // The sockets stay open, so that two settings with one port conflict as they would in the node.
    let (mut bound, mut is_usable) = (Vec::new(), true);
    for (setting, address) in listeners(settings) {
        let error = match TcpListener::bind(address) {
            Ok(listener) => {
                bound.push(listener);
                continue;
            }
            Err(error) if error.kind() == ErrorKind::AddrInUse && is_running => continue,
            Err(error) => error,
        };
        let remedy = match error.kind() {
            ErrorKind::AddrInUse => {
                format!("choose another port, or stop the program that `ss -ltnp sport = :{}` shows", address.port())
            }
            ErrorKind::PermissionDenied => "choose a port above 1023".to_owned(),
            _ => {
                "use an address of this machine, or 0.0.0.0 with node.host; this may be another node's file".to_owned()
            }
        };
        report.error("ports", format!("{setting} = {address}: {error}"), remedy);
        is_usable = false;
    }
    if is_usable {
        report.ok("ports", if is_running { "the node is running and holds its ports" } else { "all ports are free" });
    }
}

/// Checks the hard limit, to which `mpss serve` raises its own.
pub(super) fn check_open_files(settings: &Settings, report: &mut Report<'_>) {
    let listeners = listeners(settings).len() as u64;
    // The Raft listener has few connections.
    let connections = (listeners - 1) * settings.http.connections_max as u64;
    let needed = connections + listeners * settings.http.handshakes_max as u64 + OTHER_FILES;
    match getrlimit(Resource::Nofile).maximum.filter(|limit| *limit < needed) {
        Some(limit) => report.warning(
            "open files",
            format!("this process may open {limit} files, and a node with full listeners needs {needed}"),
            "raise the node's limit (LimitNOFILE, --ulimit nofile), or lower http.connections_max and http.handshakes_max",
        ),
        None => report.ok("open files", format!("the limit allows the {needed} that full listeners need")),
    }
}

pub(super) async fn check_time_service(report: &mut Report<'_>) {
    let mut command = tokio::process::Command::new("timedatectl");
    command.args(["show", "--property=NTPSynchronized", "--value"]).kill_on_drop(true);
    let output = tokio::time::timeout(TIME_SERVICE_TIMEOUT, command.output()).await;
    let printed = output.ok().and_then(Result::ok).map(|output| output.stdout).unwrap_or_default();
    match printed.trim_ascii() {
        b"yes" => report.ok("clock", "synchronised by NTP"),
        b"no" => report.warning("clock", "not synchronised by NTP", "run chrony or systemd-timesyncd"),
        _ => report.skipped("clock", "timedatectl is not available", "make sure that the host synchronises by NTP"),
    }
}
