//! One replica of a cluster.

use std::fmt;
use std::net::SocketAddr;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use mpss_cluster::Role;
use mpss_cluster::journal::{RECORDS_DIR, file_name, file_range};
use mpss_core::context::Context;
use mpss_domain::ProvinceId;
use parking_lot::Mutex;

use super::plan::{Mode, Plan, Runner};
use super::ports;
use super::process::Process;
use super::threads::NodeThreads;

/// The addresses at which other nodes reach a node.
#[derive(Debug, Clone, Copy)]
pub struct Addresses {
    /// The public API.
    pub public: SocketAddr,
    /// The inter-province API.
    pub peer: SocketAddr,
    /// Replication.
    pub raft: SocketAddr,
}

/// One replica of one province, running or not.
pub struct Node {
    /// The two-digit code of its province.
    pub province: String,
    /// Its number within the province, from 1.
    pub number: u64,
    /// The listener of the public API.
    pub public: SocketAddr,
    /// The listener of the inter-province API.
    pub peer: SocketAddr,
    /// The replication listener.
    pub raft: SocketAddr,
    /// The listener of the subscriber portal, if the plan has one.
    pub portal: SocketAddr,
    /// The listener for SPs and partners, in production mode.
    pub sp: SocketAddr,
    /// The listener for staff, in production mode.
    pub operator: SocketAddr,
    /// The metrics listener, in production mode.
    pub metrics: SocketAddr,
    /// Its data directory.
    pub data_dir: PathBuf,
    /// Its configuration file.
    pub config: PathBuf,
    /// Its process, which is never started if the node runs on threads.
    pub process: Process,
    pub(super) threads: Mutex<Option<NodeThreads>>,
    scheme: &'static str,
}

impl Node {
    /// Creates a node with its files in `dir` and its listeners on consecutive ports from `first`.
    pub(super) fn new(
        plan: &Plan,
        dir: &Path,
        (province, number): (ProvinceId, u64),
        first: SocketAddr,
        clock_offset_ms: i64,
    ) -> Self {
        let name = format!("{province}-{number}");
        let config = dir.join(format!("{name}.toml"));
        let config_text = config.display().to_string();
        let mut argv: Vec<&str> = match &plan.runner {
            Runner::Processes(command) => command.iter().map(String::as_str).collect(),
            Runner::Threads => vec![""],
        };
        argv.extend(["--config", config_text.as_str()]);
        let process = Process::new(&name, Path::new(argv[0]), &argv[1..], &dir.join(format!("{name}.log")));
        let [public, peer, raft, portal, sp, operator, metrics] = [0, 1, 2, 3, 4, 5, 6].map(|n| ports::nth(first, n));
        Self {
            province: province.to_string(),
            number,
            public,
            peer,
            raft,
            portal,
            sp,
            operator,
            metrics,
            data_dir: dir.join(&name),
            config,
            process: process.with_clock_offset(clock_offset_ms),
            threads: Mutex::new(None),
            scheme: if plan.mode == Mode::Production { "https" } else { "http" },
        }
    }

    /// Returns its name, such as `44-1`.
    #[must_use]
    pub fn name(&self) -> &str {
        self.process.name()
    }

    /// Returns its province.
    #[must_use]
    pub fn province_id(&self) -> ProvinceId {
        self.province.parse().expect("the code was formatted from a province id")
    }

    /// Returns the base URL of its public API. The cluster's client reaches all API listeners of the node through this
    /// URL.
    #[must_use]
    pub fn url(&self) -> String {
        format!("{}://{}", self.scheme, self.public)
    }

    /// Returns the addresses on which it listens for other nodes.
    #[must_use]
    pub const fn addresses(&self) -> Addresses {
        Addresses { public: self.public, peer: self.peer, raft: self.raft }
    }

    /// Returns `true` while it runs.
    #[must_use]
    pub fn is_running(&self) -> bool {
        self.threads.lock().is_some() || self.process.is_running()
    }

    /// Stops it as a crash would, if it runs.
    pub fn kill(&self) {
        *self.threads.lock() = None;
        if self.process.pid().is_some() {
            self.process.kill();
        }
    }

    /// Flips one bit of the byte at `offset` of its journal, as a failing disk would. A second call undoes it.
    ///
    /// # Errors
    /// Fails if that byte is not written yet, or is archived.
    pub fn flip_journal_bit(&self, offset: u64) -> std::io::Result<()> {
        let path = self.data_dir.join(RECORDS_DIR).join(file_name(offset));
        let file = std::fs::File::options().read(true).write(true).open(path)?;
        let (at, mut byte) = (offset - file_range(offset).start, [0_u8]);
        file.read_exact_at(&mut byte, at)?;
        file.write_all_at(&[byte[0] ^ (1 << (offset % 8))], at)
    }

    /// Adds a line of `section.key = value` to its configuration file, for its next start.
    ///
    /// # Panics
    /// Panics if the file cannot be rewritten.
    pub fn add_setting(&self, line: &str) {
        self.edit_config(|text| format!("{text}{line}\n"));
    }

    /// Removes a line from its configuration file, for its next start.
    ///
    /// # Panics
    /// Panics if the file has no such line or cannot be rewritten.
    pub fn remove_setting(&self, line: &str) {
        self.edit_config(|text| text.replace(&format!("{line}\n"), ""));
    }

    fn edit_config(&self, edit: impl FnOnce(&str) -> String) {
        let old = std::fs::read_to_string(&self.config).expect("the configuration file is readable");
        let new = edit(&old);
        assert!(new != old, "the edit does not change {}", self.config.display());
        std::fs::write(&self.config, new).expect("the configuration file is writable");
    }

    /// Returns the context of a node that is running on threads.
    pub fn context(&self) -> Option<Context> {
        self.threads.lock().as_ref().map(|threads| threads.context.clone())
    }

    /// Returns `true` if it runs on threads and considers itself the leader.
    pub fn leads(&self) -> bool {
        self.context().is_some_and(|context| context.replica.watch().borrow().role == Role::Leader)
    }

    /// Returns the contexts of the running nodes of `province` among `nodes`, if they are a majority.
    pub fn quorum(nodes: &[Arc<Self>], province: ProvinceId) -> Option<Vec<Context>> {
        let group = nodes.iter().filter(|node| node.province_id() == province);
        let running: Vec<_> = group.clone().filter_map(|node| node.context()).collect();
        (running.len() * 2 > group.count()).then_some(running)
    }
}

impl fmt::Debug for Node {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}
