//! Baseline: the same purchase in PostgreSQL on the same machine, with the same durability. A commit returns when the
//! primary and one of two standbys have it on disk. `pgbench` generates the load.

use std::net::{Ipv4Addr, TcpListener};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use serde::Serialize;

use super::latency::{Latency, new_histogram};
use crate::command_line::BenchArguments;

const LEDGER: &str = include_str!("ledger.sql");
const PURCHASE: &str = "\\set buyer random(1, :accounts)\n\\set seller random(1, :sps)\n\\set request random(1, 9000000000000000000)\n\
                        SELECT id FROM buy(to_hex(:request::bigint), :buyer::bigint, :seller::integer, 1);\n";
/// PostgreSQL refuses to run as root, so root runs it as `nobody`.
const NOBODY: u32 = 65_534;
/// Maximum number of connections. More would only slow PostgreSQL down, so a deployment would pool them.
pub(super) const CLIENTS_MAX: u32 = 64;
/// Keeps checkpoints and cache misses out of the measurement.
const SETTINGS: &str = "-c listen_addresses=127.0.0.1 -c unix_socket_directories= -c shared_buffers=1GB -c max_wal_size=16GB \
                        -c checkpoint_timeout=1h -c wal_keep_size=2GB";

/// Figures of PostgreSQL.
#[derive(Debug, Serialize)]
pub(super) struct Postgres {
    pub(super) version: String,
    pub(super) connections: u32,
    pub(super) per_second: u64,
    pub(super) latency: Latency,
    /// CPU time per purchase of all processes of the primary, in ns.
    pub(super) primary_ns: u64,
    /// The same for the primary and both standbys.
    pub(super) sum_ns: u64,
}

/// Runs the measurement in `dir`.
///
/// # Errors
/// The reason why it could not run, such as that PostgreSQL is not installed.
pub(super) fn measure(arguments: &BenchArguments, dir: &Path) -> Result<Postgres, String> {
    let mut cluster = Cluster::new(dir)?;
    let connections = arguments.connections.min(CLIENTS_MAX);
    let (accounts, sps) = (format!("accounts={}", arguments.accounts), format!("sps={}", arguments.sps));
    cluster.run("initdb", &["-D", "primary", "--auth=trust", "--no-sync", "-E", "UTF8"])?;
    cluster.start("primary", cluster.port, connections)?;
    cluster.run("psql", &["-q", "-v", "ON_ERROR_STOP=1", "-v", &accounts, "-v", &sps, "-f", "ledger.sql"])?;
    for standby in ["one", "other"] {
        cluster
            .run("pg_basebackup", &["-D", standby, "-R", "-c", "fast", "-d", &format!("application_name={standby}")])?;
        cluster.start(standby, free_port()?, connections)?;
    }
    let synchronous = "ALTER SYSTEM SET synchronous_standby_names = 'ANY 1 (one, other)'";
    cluster.run("psql", &["-c", synchronous, "-c", "SELECT pg_reload_conf()", "-c", "CHECKPOINT"])?;

    let clients = connections.to_string();
    let load = ["-n", "-M", "prepared", "-j", "2", "-c", &clients, "-D", &accounts, "-D", &sps, "-f", "purchase.sql"];
    cluster.run("pgbench", &[&load[..], &["-T", &arguments.warm_up_seconds.max(1).to_string()]].concat())?;
    let waited_for =
        cluster.run("psql", &["-Atc", "SELECT count(*) FROM pg_stat_replication WHERE sync_state = 'quorum'"])?;
    if waited_for != "2" {
        return Err(format!("{waited_for} of its 2 standbys are synchronous"));
    }
    let before = cluster.cpu_ms()?;
    cluster
        .run("pgbench", &[&load[..], &["-T", &arguments.seconds.to_string(), "-l", "--log-prefix=latency"]].concat())?;
    let after = cluster.cpu_ms()?;

    let mut latency = new_histogram();
    for entry in std::fs::read_dir(dir).map_err(|error| error.to_string())?.flatten() {
        if entry.file_name().to_string_lossy().starts_with("latency") {
            let lines = std::fs::read_to_string(entry.path()).map_err(|error| error.to_string())?;
            // The columns are client, transaction and latency in µs. A failed transaction has a word instead of a
            // latency.
            lines
                .lines()
                .filter_map(|line| line.split(' ').nth(2)?.parse().ok())
                .for_each(|us| latency.saturating_record(us));
        }
    }
    let version = format!("PostgreSQL {}", cluster.run("psql", &["-Atc", "SHOW server_version"])?);
    let each_ns = |(before, after): (&u64, &u64)| after.saturating_sub(*before) * 1_000_000 / latency.len().max(1);
    let servers_ns: Vec<u64> = before.iter().zip(&after).map(each_ns).collect();
    Ok(Postgres {
        version,
        connections,
        per_second: latency.len() / arguments.seconds,
        latency: Latency::of(&latency),
        primary_ns: servers_ns[0],
        sum_ns: servers_ns.iter().sum(),
    })
}

/// PostgreSQL servers in one directory. They stop on drop.
struct Cluster {
    bin_dir: PathBuf,
    dir: PathBuf,
    /// The primary's port.
    port: u16,
    started: Vec<&'static str>,
}

impl Cluster {
    fn new(dir: &Path) -> Result<Self, String> {
        let programs = bin_dir().ok_or("PostgreSQL or pgbench is not installed")?;
        let failed = |error: std::io::Error| format!("{}: {error}", dir.display());
        std::fs::create_dir_all(dir).map_err(failed)?;
        std::fs::write(dir.join("ledger.sql"), LEDGER).map_err(failed)?;
        std::fs::write(dir.join("purchase.sql"), PURCHASE).map_err(failed)?;
        if is_root() {
            std::os::unix::fs::chown(dir, Some(NOBODY), Some(NOBODY)).map_err(failed)?;
        }
        Ok(Self { bin_dir: programs, dir: dir.to_owned(), port: free_port()?, started: Vec::new() })
    }

    fn start(&mut self, name: &'static str, port: u16, clients: u32) -> Result<(), String> {
        let options = format!("-p {port} -c max_connections={} {SETTINGS}", clients + 10);
        self.started.push(name);
        self.run("pg_ctl", &["-D", name, "-o", &options, "-l", &format!("{name}.log"), "-w", "start"]).map(drop)
    }

    /// Returns the CPU time of each server, in ms. The first is the primary.
    fn cpu_ms(&self) -> Result<Vec<u64>, String> {
        // A backend that ends during the reading would be missed, so those of `pgbench` get time to end.
        std::thread::sleep(std::time::Duration::from_millis(500));
        self.started.iter().map(|name| self.server_cpu_ms(name)).collect()
    }

    /// Returns the CPU time of a server's postmaster and of its children, running or ended, in ms.
    fn server_cpu_ms(&self, name: &str) -> Result<u64, String> {
        let file =
            std::fs::read_to_string(self.dir.join(name).join("postmaster.pid")).map_err(|error| error.to_string())?;
        let postmaster = file.lines().next().unwrap_or_default();
        let ticks = |process: std::fs::DirEntry| {
            let stat = std::fs::read_to_string(process.path().join("stat")).ok()?;
            // The parent is field 4 of proc(5), and the times are 14 to 17. The first after the name is field 3.
            let fields: Vec<_> = stat.rsplit_once(')')?.1.split_whitespace().collect();
            let is_server = process.file_name() == postmaster || fields.get(1) == Some(&postmaster);
            let times = fields.get(11..15).filter(|_| is_server)?;
            times.iter().map(|ticks| ticks.parse::<u64>().ok()).sum::<Option<u64>>()
        };
        let all: u64 = std::fs::read_dir("/proc").map_err(|error| error.to_string())?.flatten().filter_map(ticks).sum();
        Ok(all * 1_000 / rustix::param::clock_ticks_per_second().max(1))
    }

    /// Runs a PostgreSQL binary to completion and returns its output.
    fn run(&self, binary: &str, arguments: &[&str]) -> Result<String, String> {
        let mut command = Command::new(self.bin_dir.join(binary));
        command.args(arguments).current_dir(&self.dir).stdin(Stdio::null()).env_clear();
        command.envs([
            ("PGHOST", "127.0.0.1"),
            ("PGPORT", &self.port.to_string()),
            ("PGDATABASE", "postgres"),
            ("LC_ALL", "C"),
        ]);
        if is_root() {
            command.uid(NOBODY).gid(NOBODY);
        }
        let response = command.output().map_err(|error| format!("{binary}: {error}"))?;
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).trim().to_owned();
        if response.status.success() {
            Ok(text(&response.stdout))
        } else {
            Err(format!("{binary}: {}", text(&response.stderr)))
        }
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        for name in &self.started {
            // This fails for a server that did not start.
            let _ = self.run("pg_ctl", &["-D", name, "-m", "immediate", "stop"]);
        }
    }
}

/// Returns the directory with all required binaries: one on `PATH`, or Debian's.
fn bin_dir() -> Option<PathBuf> {
    let debian = std::fs::read_dir("/usr/lib/postgresql")
        .into_iter()
        .flatten()
        .flatten()
        .map(|version| version.path().join("bin"));
    let path = std::env::var_os("PATH").unwrap_or_default();
    let has_all = |dir: &PathBuf| {
        ["initdb", "pg_ctl", "pg_basebackup", "psql", "pgbench"].iter().all(|name| dir.join(name).exists())
    };
    std::env::split_paths(&path).find(has_all).or_else(|| debian.filter(has_all).max())
}

fn is_root() -> bool {
    rustix::process::geteuid().is_root()
}

fn free_port() -> Result<u16, String> {
    let address = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).and_then(|listener| listener.local_addr());
    address.map(|address| address.port()).map_err(|error| format!("no free port: {error}"))
}
