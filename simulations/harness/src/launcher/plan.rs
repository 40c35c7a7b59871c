//! The description of a cluster.

use std::collections::BTreeMap;
use std::fmt::{self, Display};
use std::sync::Arc;

use mpss_core::external::ExternalSystems;
use mpss_domain::{LogTime, ProvinceId};
use mpss_runtime::Env;

/// How nodes run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Runner {
    /// On threads of this process.
    Threads,
    /// As child processes with this command line, to which `--config FILE` is appended.
    Processes(Vec<String>),
}

/// How nodes authenticate their callers and each other.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mode {
    /// `auth.mode = "production"`: TLS everywhere, and one listener per caller type.
    Production,
    /// `auth.mode = "development"` without per-caller limits, and with TLS between nodes.
    Development,
    /// Like `Development`, but without any TLS.
    Plaintext,
}

type Adapt = dyn Fn(&mut ExternalSystems, ProvinceId, &Env) + Send + Sync;

/// A function that wraps the clients of a node on threads each time the node starts.
#[derive(Clone)]
pub struct Adapter(pub Arc<Adapt>);

impl fmt::Debug for Adapter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Adapter")
    }
}

/// The description of a [`Cluster`](super::Cluster).
#[derive(Debug, Clone)]
pub struct Plan {
    /// Each province and its number of replicas.
    pub provinces: Vec<(ProvinceId, u64)>,
    /// How nodes run.
    pub runner: Runner,
    /// The authentication mode.
    pub mode: Mode,
    /// Whether nodes are connected to a simulated ISMP, bank, recharge platform and UPP.
    pub has_rails: bool,
    /// Whether the simulated bank receives the subscribers' requests to bind a card, and binds it. Needs `has_rails`.
    pub has_card_binding: bool,
    /// Whether nodes serve the subscriber portal.
    pub has_portal: bool,
    /// The setting `portal.public_url` of each province that has one.
    pub portal_urls: BTreeMap<ProvinceId, String>,
    /// Whether nodes submit SMS over SMPP rather than HTTP.
    pub has_smpp: bool,
    /// Whether the messages between provinces and with the simulators are recorded. Needs nodes on threads.
    pub is_recorded: bool,
    /// Wraps the clients of each node, outside the recording. Needs nodes on threads.
    pub adapter: Option<Adapter>,
    /// Business time at the start; the system time if `None`. Child processes need the `mutants` feature for it.
    pub starts_at: Option<LogTime>,
    /// Lines of `section.key = value` for every node. A line overrides generated and earlier lines with its key.
    pub settings: Vec<String>,
}

impl Plan {
    /// Returns a plan in development mode with `replicas` nodes in each province, and only SPs and the SMSC around
    /// them.
    #[must_use]
    pub fn new(runner: Runner, provinces: &[ProvinceId], replicas: u64) -> Self {
        Self {
            provinces: provinces.iter().map(|province| (*province, replicas)).collect(),
            runner,
            mode: Mode::Development,
            has_rails: false,
            has_card_binding: false,
            has_portal: false,
            portal_urls: BTreeMap::new(),
            has_smpp: false,
            is_recorded: false,
            adapter: None,
            starts_at: None,
            settings: Vec::new(),
        }
    }

    /// Sets the number of replicas of one province.
    #[must_use]
    pub fn replicas(mut self, province: impl Display, replicas: u64) -> Self {
        for (_, count) in self.provinces.iter_mut().filter(|(code, _)| code.to_string() == province.to_string()) {
            *count = replicas;
        }
        self
    }

    /// Sets the authentication mode.
    #[must_use]
    pub fn mode(self, mode: Mode) -> Self {
        Self { mode, ..self }
    }

    /// Adds a line of `section.key = value` to the configuration of every node.
    #[must_use]
    pub fn set(mut self, line: impl Into<String>) -> Self {
        self.settings.push(line.into());
        self
    }

    /// Adapts the settings to many nodes on one machine: longer election timeouts, and less preallocated disk space.
    #[must_use]
    pub fn shared_machine(self) -> Self {
        self.set("replication.heartbeat_ms = 100")
            .set("replication.election_min_ms = 400")
            .set("replication.election_max_ms = 800")
            .set("replication.segment_bytes = 8388608")
    }
}
