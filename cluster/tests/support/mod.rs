//! Groups of replicas in one process, over real files and sockets.
#![allow(dead_code, unreachable_pub, missing_docs)]

pub mod memory_group;
pub mod memory_network;

use mpss_domain::command;
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use mpss_cluster::{Member, Replica, ReplicaOptions, ReplicaStatus, Role};
use mpss_domain::accounts::{Language, Tier};
use mpss_domain::{AccountKind, Command, CommandEnvelope, Msisdn, PasswordCheck, PasswordVerifier, ProvinceId, Reply};
use mpss_runtime::real::{FileDisk, TcpTransport, TokioSpawner};
use mpss_runtime::testing::{ReservedPort, SingleThreadSpawner, TestRandom, VirtualClock, advance_in_steps};
use mpss_runtime::{BoxFuture, Env, Random};
use parking_lot::Mutex;

/// Timeout of every wait in these tests.
pub const TIMEOUT: Duration = Duration::from_secs(60);

pub fn province() -> ProvinceId {
    ProvinceId::new(44).expect("Guangdong")
}

/// A running replica with its tasks.
pub struct Node {
    pub replica: Replica,
    pub spawner: Arc<TokioSpawner>,
    pub fatal: Arc<Mutex<Option<String>>>,
}

impl Node {
    /// Waits until the replica has stopped itself, and returns the fatal error.
    pub async fn reason(&self) -> String {
        until(&self.replica, "the replica to stop", |status| status.role == Role::Stopped).await;
        self.fatal.lock().clone().expect("a reason")
    }

    /// Stops the replica as SIGKILL would, without finishing or flushing anything.
    pub fn kill(self) {
        self.spawner.abort_all();
    }
}

/// A group over TCP, each replica in a directory of its own. Tests need `start_paused = true`.
pub struct TcpGroup {
    pub dir: tempfile::TempDir,
    pub initial_members: BTreeMap<u64, Member>,
    pub nodes: BTreeMap<u64, Node>,
    pub tune: fn(&mut ReplicaOptions),
    /// Futures that complete when each node's last listener has closed.
    closed: BTreeMap<u64, BoxFuture<'static, ()>>,
    clock: VirtualClock,
    random: TestRandom,
    _ports: Vec<ReservedPort>,
}

pub fn quick(options: &mut ReplicaOptions) {
    options.segment_bytes = 1 << 20;
    options.disk_reserve_bytes = 4 << 20;
    options.snapshot_log_percent = 0;
    options.heartbeat = Duration::from_millis(50);
    options.election_min = Duration::from_millis(200);
    options.election_max = Duration::from_millis(400);
}

impl TcpGroup {
    /// Starts a group of `count` initial members.
    pub async fn start(count: u64) -> Self {
        Self::start_tuned(count, quick).await
    }

    pub async fn start_tuned(count: u64, tune: fn(&mut ReplicaOptions)) -> Self {
        advance_in_steps();
        let ports: Vec<_> = (0..count).map(|_| ReservedPort::new().expect("a free port")).collect();
        let mut transports = BTreeMap::new();
        let mut initial_members = BTreeMap::new();
        for (node, port) in (1..).zip(&ports) {
            let transport = TcpTransport::bind(&port.address().to_string()).await.expect("binds");
            initial_members.insert(node, member(&transport.local_addr().to_string()));
            transports.insert(node, transport);
        }
        let dir = tempfile::tempdir().expect("a temporary directory");
        let mut group = Self {
            dir,
            initial_members: initial_members.clone(),
            nodes: BTreeMap::new(),
            tune,
            closed: BTreeMap::new(),
            clock: VirtualClock::default(),
            random: TestRandom::default(),
            _ports: ports,
        };
        for (node, transport) in transports {
            group.start_node(node, Arc::new(transport), initial_members.clone()).await.expect("starts");
        }
        group
    }

    pub fn path(&self, node: u64) -> std::path::PathBuf {
        self.dir.path().join(format!("node-{node}"))
    }

    pub async fn start_node(
        &mut self,
        node: u64,
        transport: Arc<TcpTransport>,
        initial_members: BTreeMap<u64, Member>,
    ) -> Result<(), mpss_cluster::StartError> {
        let disk = open_disk(&self.path(node)).await;
        let closed = transport.clone();
        let spawner = Arc::new(TokioSpawner::new());
        let fatal = Arc::new(Mutex::new(None));
        let mut options = ReplicaOptions::new(node, province(), initial_members);
        (self.tune)(&mut options);
        let env = Env::new(
            Arc::new(self.clock.clone()),
            self.random.fork("node"),
            Arc::new(SingleThreadSpawner(spawner.clone())),
            Arc::new(disk),
            transport,
        );
        let replica = Replica::start(options, env, keep(&fatal)).await?;
        self.closed.insert(node, Box::pin(closed.closed()));
        self.nodes.insert(node, Node { replica, spawner, fatal });
        Ok(())
    }

    /// Restarts a node with its previous address and directory.
    pub async fn restart(&mut self, node: u64) -> Result<(), mpss_cluster::StartError> {
        let address = self.initial_members[&node].raft_address.clone();
        let closed = self.closed.remove(&node).expect("it has run");
        within("the address", closed).await;
        let transport = TcpTransport::bind(&address).await.expect("the address is free");
        self.start_node(node, Arc::new(transport), self.initial_members.clone()).await
    }

    /// Kills a node.
    pub fn kill(&mut self, node: u64) {
        self.nodes.remove(&node).expect("runs").kill();
    }

    pub fn replica(&self, node: u64) -> &Replica {
        &self.nodes[&node].replica
    }

    /// Waits for a leader and returns its node id.
    pub async fn leader(&self) -> u64 {
        leader_of(self.nodes.iter().map(|(node, running)| (*node, &running.replica))).await
    }

    pub fn fatal(&self, node: u64) -> Option<String> {
        self.nodes[&node].fatal.lock().clone()
    }
}

/// Waits until one of `replicas` is the leader, and returns its node id.
pub async fn leader_of(replicas: impl Iterator<Item = (u64, &Replica)>) -> u64 {
    let mut watched: Vec<_> = replicas.map(|(node, replica)| (node, replica.watch())).collect();
    within("a leader", async {
        loop {
            for (node, status) in &mut watched {
                if status.borrow_and_update().role == Role::Leader {
                    return *node;
                }
            }
            let changes = watched.iter_mut().map(|(_, status)| Box::pin(status.changed()));
            // A closed channel counts as a change: check the other replicas again.
            let _ = futures::future::select_all(changes).await;
        }
    })
    .await
}

pub fn keep(fatal: &Arc<Mutex<Option<String>>>) -> Arc<dyn Fn(String) + Send + Sync> {
    let fatal = fatal.clone();
    Arc::new(move |reason| {
        let before = fatal.lock().replace(reason);
        assert!(before.is_none(), "a fatal error is reported once: {before:?}");
    })
}

pub fn member(address: &str) -> Member {
    Member { raft_address: address.to_owned(), http_url: format!("http://{address}") }
}

/// Opens a data directory, waiting for the last thread of a killed node to release its lock.
pub async fn open_disk(path: &Path) -> FileDisk {
    within("the directory lock", async {
        loop {
            match FileDisk::open(path) {
                Ok(disk) => return disk,
                Err(error) if error.kind() == std::io::ErrorKind::WouldBlock => unlocked(path).await,
                Err(error) => panic!("{error}"),
            }
        }
    })
    .await
}

/// Waits until the directory lock can be acquired.
async fn unlocked(path: &Path) {
    let lock = std::fs::File::open(path.join(".lock")).expect("it is locked");
    tokio::task::spawn_blocking(move || lock.lock().expect("locked")).await.expect("waits");
}

/// Waits for `work`, and panics on timeout.
pub async fn within<T>(what: &str, work: impl Future<Output = T>) -> T {
    tokio::time::timeout(TIMEOUT, work).await.unwrap_or_else(|_| panic!("waited too long for {what}"))
}

/// Waits until a replica's status satisfies `wanted`.
pub async fn until(replica: &Replica, what: &str, wanted: impl Fn(&ReplicaStatus) -> bool) -> ReplicaStatus {
    let mut status = replica.watch();
    within(what, async move {
        loop {
            {
                let seen = status.borrow_and_update();
                if wanted(&seen) {
                    return seen.clone();
                }
            }
            status.changed().await.expect("the status channel is open");
        }
    })
    .await
}

pub fn tick() -> CommandEnvelope {
    CommandEnvelope::internal(Command::Tick)
}

/// Returns a command that admits an SP, which can then be found in the state.
pub fn admit(name: &str) -> CommandEnvelope {
    CommandEnvelope::internal(Command::AdmitSp(command::AdmitSp {
        name: name.to_owned(),
        webhook_url: format!("http://sp.example/{name}"),
    }))
}

/// Returns a command that produces a journal record.
pub fn open_account(number: u64) -> CommandEnvelope {
    let msisdn = Msisdn::new(18_900_000_000 + number).expect("a mobile number");
    CommandEnvelope::internal(Command::OpenAccount(command::OpenAccount {
        msisdn,
        kind: AccountKind::StoredValue,
        tier: Tier::Basic,
        language: Language::Chinese,
        verifier: PasswordVerifier { pepper: 1, salt: [1; 16], tag: [2; 32], legacy: None },
        password_check: PasswordCheck { verifier_version: 0, matches: false, by_owner: false },
        per_payment_limit: None,
        daily_limit: None,
        funding: None,
    }))
}

pub async fn propose(replica: &Replica, command: CommandEnvelope) -> Reply {
    within("a reply", async {
        loop {
            match replica.propose(command.clone()).await {
                Ok(reply) => return reply,
                Err(error) => eprintln!("proposing again after: {error}"),
            }
        }
    })
    .await
}
