//! Start and shutdown of a replica's tasks.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, AtomicU64, Ordering};
use std::time::Duration;

use mpss_runtime::transport::ServeGuard;
use mpss_runtime::{Clock, Env};
use openraft::async_runtime::WatchReceiver;
use parking_lot::Mutex;
use tokio::sync::{Semaphore, watch};

use crate::apply_observer::ApplyObserver;
use crate::backup::progress::BackupProgress;
use crate::backup::writer::{BackupWriter, Part};
use crate::backup::{self, BackupOptions};
use crate::blobs::BlobStore;
use crate::blobs::dir::BlobDir;
use crate::cold::ColdReader;
use crate::contact::{LeaderContact, Readiness, StepDown};
use crate::digests::DigestVote;
use crate::disk_space::{BLOB_RESERVES, DiskGuard};
use crate::errors::StartError;
use crate::fatal::Fatal;
use crate::file_scrubber::FileScrubber;
use crate::group_clock::{ClockPoller, GroupClock};
use crate::incarnations::{IncarnationAnnouncer, Incarnations};
use crate::joint_config::ChangeCompleter;
use crate::journal::feeder::{self, Feed};
use crate::journal::filler::{Filler, Peers};
use crate::journal::scrub::JournalScrub;
use crate::journal::{JournalStore, archive};
use crate::log::store::LogStore;
use crate::log::sync_times::SyncTimes;
use crate::log::{segment, suspect_mark, vote_file};
use crate::machine::{Machine, Parts, Raft, Shared};
use crate::maintenance::{SnapshotScheduler, Timekeeper};
use crate::network::client::Clients;
use crate::network::disks::{self, Disks};
use crate::network::link::Link;
use crate::network::service::{RpcHandler, Service};
use crate::options::ReplicaOptions;
use crate::peer_monitor::PeerMonitor;
use crate::proposer::{Proposer, Queue};
use crate::raft_runtime::{NodeScope, Thread};
use crate::replica::conditions::Conditions;
use crate::replica::read_rounds::ReadRounds;
use crate::replica_status::{ReplicaStatus, Role};
use crate::scrub::Scrub;
use crate::snapshot::receiver::Receiver;
use crate::snapshot::store::SnapshotStore;
use crate::snapshot::transfers::Transfers;
use crate::stored::Identity;
use crate::supported_versions::SupportedVersions;
use crate::suspect_log::{Gate, Group, Resolver};
use crate::task_context::TaskContext;
use crate::types::RaftMembership;
use crate::version_mark::{self, VersionMark};
use crate::versions::{PeerVersions, VersionRaiser};
use crate::{Member, identity, metadata_files, settings, status};

/// Timeout for the receiver to write one snapshot chunk.
const CHUNK_TIMEOUT: Duration = Duration::from_secs(30);
/// Poll interval while accepted commands are drained.
const DRAIN_INTERVAL: Duration = Duration::from_millis(5);

/// The components of a running replica.
pub(crate) struct ReplicaTasks {
    pub(crate) options: ReplicaOptions,
    pub(crate) clock: Arc<GroupClock>,
    pub(crate) leader_contact: Arc<LeaderContact>,
    pub(crate) raft: Raft,
    pub(crate) shared: Arc<Shared>,
    pub(crate) queue: Arc<Queue>,
    pub(crate) disk_guard: Arc<DiskGuard>,
    pub(crate) sync_times: Arc<SyncTimes>,
    /// Monotonic time until which the last result of [`crate::Replica::readiness`] is valid, and that result.
    pub(crate) last_readiness: tokio::sync::Mutex<(Duration, Readiness)>,
    pub(crate) read_rounds: ReadRounds,
    pub(crate) conditions: Conditions,
    pub(crate) backup_progress: Arc<Mutex<BackupProgress>>,
    pub(crate) status: watch::Receiver<ReplicaStatus>,
    pub(crate) journal_store: JournalStore,
    pub(crate) blobs: BlobStore,
    pub(crate) cold: ColdReader,
    pub(crate) scrub: Scrub,
    pub(crate) link: Arc<Link>,
    pub(crate) peer_versions: Arc<PeerVersions>,
    pub(crate) log: LogStore,
    pub(crate) snapshots: Arc<SnapshotStore>,
    pub(crate) transfers: Arc<Transfers>,
    feed: Feed,
    pub(crate) scope: Arc<NodeScope>,
    serving: Mutex<Option<ServeGuard>>,
    closing: Arc<AtomicBool>,
}

impl ReplicaTasks {
    pub(crate) async fn start(
        options: ReplicaOptions,
        env: Env,
        on_fatal: Arc<dyn Fn(String) + Send + Sync>,
        observer: Option<Arc<dyn ApplyObserver>>,
    ) -> Result<Arc<Self>, StartError> {
        let clock = GroupClock::new(env.clock);
        let env = Env { clock: clock.clone(), ..env };
        let fatal = Fatal::new(on_fatal);
        let scope = NodeScope::new(&env.supervisor, env.random.fork("raft"), fatal.clone());
        let entered = scope.clone();
        entered
            .enter(Self::assemble(options, env, clock, fatal, scope, observer))
            .await
            .map_err(StartError::with_remedy)
    }

    async fn assemble(
        options: ReplicaOptions,
        env: Env,
        clock: Arc<GroupClock>,
        fatal: Fatal,
        scope: Arc<NodeScope>,
        observer: Option<Arc<dyn ApplyObserver>>,
    ) -> Result<Arc<Self>, StartError> {
        let supported_versions = options.supported_versions()?;
        // Disk reads block, so they run on a dedicated thread.
        let opening =
            StorageOpener { options: options.clone(), supported_versions, env: env.clone(), fatal: fatal.clone() };
        let opened = scope
            .on_dedicated("replica open", async move { Box::pin(opening.open()).await })
            .await
            .ok_or_else(|| StartError::Raft("the replica was stopped during startup".to_owned()))??;
        let OpenedStorage {
            disk,
            disks,
            disk_guard,
            disk_changes,
            incarnations,
            mut log,
            log_disk,
            snapshots,
            state,
            journal_store,
            blob_dir,
        } = opened;
        let sync_times = SyncTimes::new(clock.clone());
        log.writer.sync_times = Some(sync_times.clone());
        let mut suspect_log = log.suspect_log.is_some();
        let log = log.start(&scope);
        let membership = last_membership(&log, &snapshots);
        if suspect_log && is_alone(membership.as_ref(), options.node) {
            // No other replica has a copy of the entries to recover from.
            tracing::warn!("the last batch of the log was bad and is lost; this replica is the only one");
            // Other records will take the offsets of the lost entries' records.
            journal_store.discard_index().map_err(journal_failed)?;
            suspect_mark::clear(&log_disk).await.map_err(|source| StartError::Io {
                context: "clearing the suspect mark of the log".to_owned(),
                source,
            })?;
            suspect_log = false;
        }
        let gate = Gate::new(suspect_log);
        let config = Arc::new(settings::raft_config(&options, suspect_log)?);

        let (feed, feeder) = feeder::channel(journal_store.clone());
        scope.spawn_essential("journal feeder", Thread::Own, feeder.run(env.clock.clone(), fatal.clone()));
        let shared = Shared::new(state, env.clock.clone());
        let link = Arc::new(Link {
            transport: env.transport.clone(),
            province: options.province,
            node: options.node,
            disk,
            disks: disks.clone(),
            incarnations,
            fatal: fatal.clone(),
            raft_clock: scope.raft_clock.clone(),
            appends_paused: AtomicBool::new(false),
        });
        scope.spawn_essential("disks", Thread::Own, disks.keep(env.disk.clone(), disk_changes));
        let machine = Machine::new(Parts {
            shared: shared.clone(),
            snapshots: snapshots.clone(),
            journal_store: feed.clone(),
            scope: scope.clone(),
            fatal: fatal.clone(),
            province: options.province,
            observer,
            supported_versions,
            version_mark: VersionMark::new(env.disk.clone()),
        });
        let transfers = Arc::new(Transfers::default());
        let clients = Clients {
            link: link.clone(),
            append_timeout: options.election_max,
            chunk_timeout: CHUNK_TIMEOUT,
            next_transfer: Arc::new(AtomicU64::new(random_id(&env))),
            transfers: transfers.clone(),
            send_failed: snapshots.send_failed.clone(),
        };
        let pristine = log.is_pristine() && snapshots.current().is_none();
        let members: BTreeMap<u64, Member> = membership.as_ref().map_or_else(
            || options.initial_members.clone(),
            |known| known.nodes().map(|(node, member)| (*node, member.clone())).collect(),
        );
        if !pristine {
            link.incarnations.require_confirmation(members.keys().copied().filter(|node| *node != options.node));
        }
        let raft = Box::pin(Raft::build(options.node, config, clients, log.clone(), machine))
            .await
            .map_err(|error| StartError::Raft(error.to_string()))?;

        let queue = Queue::new(options.queue_commands_max, disk_guard.clone());
        let closing = Arc::new(AtomicBool::new(false));
        let status = status::follow(&raft, &log, &scope, &fatal, &queue, &closing, options.node);
        let peer_versions = PeerVersions::new(options.node, supported_versions);
        let leader_contact = Arc::new(LeaderContact::default());
        let blobs =
            BlobStore::new(blob_dir, env.random.clone(), link.clone(), scope.clone(), raft.clone(), status.clone());
        let service = Arc::new(Service {
            blobs: blobs.clone(),
            raft: raft.clone(),
            shared: shared.clone(),
            link: link.clone(),
            gate: gate.clone(),
            receiver: Arc::new(Receiver::new(snapshots.clone())),
            queue: queue.clone(),
            disk_guard: disk_guard.clone(),
            journal_store: journal_store.clone(),
            log: log.clone(),
            peer_versions: peer_versions.clone(),
            clock: clock.clone(),
            leader_contact: leader_contact.clone(),
            scope: scope.clone(),
            status: status.clone(),
            rpc_timeout: options.election_max,
            installing: AtomicU32::new(0),
            installation: Mutex::default(),
        });
        let mut serving = env
            .transport
            .serve(Arc::new(RpcHandler(service)))
            .await
            .map_err(|source| StartError::Io { context: "serving the other replicas".to_owned(), source })?;
        if let Some(listener) = serving.listener.take() {
            scope.spawn_essential("replica listener", Thread::Shared, async move {
                if let Some(panic) = listener.await.err().and_then(|error| error.try_into_panic().ok()) {
                    std::panic::resume_unwind(panic);
                }
            });
        }
        raft.run();
        if pristine && options.initial_members.keys().next() == Some(&options.node) {
            // Only the initial member with the lowest id initializes the group; two would create two logs.
            let initial_members = options.initial_members.clone();
            if let Err(error) = raft.initialize(initial_members).await {
                tracing::warn!(%error, "this replica did not initialize the group");
            }
        }
        let tasks = Arc::new(Self {
            cold: ColdReader { journal_store: journal_store.clone(), scope: scope.clone(), clock: clock.clone() },
            scrub: Scrub::new(options.scrub, clock.clone()),
            clock,
            leader_contact,
            raft,
            shared,
            queue,
            disk_guard,
            sync_times,
            last_readiness: tokio::sync::Mutex::default(),
            read_rounds: ReadRounds::default(),
            conditions: Conditions::default(),
            backup_progress: Arc::default(),
            status,
            journal_store,
            blobs,
            link,
            peer_versions,
            log,
            snapshots,
            transfers,
            feed,
            scope,
            serving: Mutex::new(Some(serving)),
            closing,
            options,
        });
        tasks.start_tasks(&env, gate, log_disk, members);
        Ok(tasks)
    }

    fn start_tasks(
        &self,
        env: &Env,
        gate: Arc<Gate>,
        log_disk: Arc<dyn mpss_runtime::Disk>,
        members: BTreeMap<u64, Member>,
    ) {
        let replica = TaskContext {
            clock: self.clock.clone(),
            link: self.link.clone(),
            raft: self.raft.clone(),
            status: self.status.clone(),
        };
        let proposer = Proposer {
            replica: replica.clone(),
            queue: self.queue.clone(),
            scope: self.scope.clone(),
            batch_commands_max: self.options.batch_commands_max,
            cipher: env.disk.cipher().clone(),
            permits: Arc::new(Semaphore::new(self.options.entries_in_flight_max.max(1))),
        };
        self.scope.spawn_essential("proposer", Thread::Shared, proposer.run());
        let inputs = (self.conditions.clone(), self.shared.clone(), self.status.clone());
        self.scope.spawn_restarting("conditions", Thread::Shared, inputs, |(conditions, shared, status)| {
            conditions.run(shared, status)
        });
        let clock_poller = ClockPoller { replica: replica.clone(), rpc_timeout: self.options.election_max };
        self.scope.spawn_restarting("clocks", Thread::Shared, clock_poller, ClockPoller::run);
        let inputs = (self.disk_guard.clone(), env.clock.clone());
        self.scope.spawn_restarting("disk space", Thread::Shared, inputs, |(guard, clock)| guard.run(clock));
        let peer_monitor = PeerMonitor {
            replica: replica.clone(),
            disk_guard: self.disk_guard.clone(),
            options: self.options.clone(),
        };
        self.scope.spawn_restarting("peer monitor", Thread::Shared, peer_monitor, PeerMonitor::run);
        let announcer = IncarnationAnnouncer {
            replica: replica.clone(),
            log: self.log.clone(),
            gate: gate.clone(),
            members,
            snapshot_end: self
                .snapshots
                .current()
                .and_then(|snapshot| snapshot.head.last_log_id)
                .map_or(0, |last| last.index),
            rpc_timeout: self.options.election_max,
        };
        self.scope.spawn_essential("incarnations", Thread::Shared, announcer.run());
        let timekeeper = Timekeeper {
            replica: replica.clone(),
            shared: self.shared.clone(),
            queue: self.queue.clone(),
            propose_timeout: self.options.propose_timeout,
            digest_interval_entries: self.options.digest_interval_entries,
            cold: self.cold.clone(),
            cold_policy: self.options.cold_policy,
            digests: DigestVote { replica: replica.clone(), rpc_timeout: self.options.election_max },
        };
        self.scope.spawn_restarting("timekeeper", Thread::Shared, timekeeper, Timekeeper::run);
        let version_raiser = VersionRaiser {
            replica: replica.clone(),
            shared: self.shared.clone(),
            queue: self.queue.clone(),
            peer_versions: self.peer_versions.clone(),
            rpc_timeout: self.options.election_max,
            propose_timeout: self.options.propose_timeout,
        };
        self.scope.spawn_restarting("versions", Thread::Shared, version_raiser, VersionRaiser::run);
        let completer = ChangeCompleter {
            replica: replica.clone(),
            peer_versions: self.peer_versions.clone(),
            propose_timeout: self.options.propose_timeout,
        };
        self.scope.spawn_restarting("change of voters", Thread::Shared, completer, ChangeCompleter::run);
        let file_scrubber = FileScrubber {
            replica: replica.clone(),
            disk_guard: self.disk_guard.clone(),
            scrub: self.scrub.clone(),
            disk: env.disk.clone(),
            log_disk: log_disk.clone(),
            log: self.log.clone(),
            snapshots: self.snapshots.clone(),
            blobs: self.blobs.clone(),
            shared: self.shared.clone(),
        };
        file_scrubber.start(&self.scope);
        let step_aside = StepDown {
            replica: replica.clone(),
            leader_contact: self.leader_contact.clone(),
            election_max: self.options.election_max,
        };
        self.scope.spawn_restarting("quorum", Thread::Shared, step_aside, StepDown::run);
        let snapshot_scheduler = SnapshotScheduler {
            replica: replica.clone(),
            shared: self.shared.clone(),
            log: self.log.clone(),
            snapshots: self.snapshots.clone(),
            transfers: self.transfers.clone(),
            disk_guard: self.disk_guard.clone(),
            scope: self.scope.clone(),
            options: self.options.clone(),
            backup_progress: self.backup_progress.clone(),
        };
        self.scope.spawn_restarting("snapshots", Thread::Shared, snapshot_scheduler, SnapshotScheduler::run);
        self.start_journal_tasks();
        if gate.is_suspect() {
            let (raft, initial_members) = (self.raft.clone(), self.options.initial_members.clone());
            let group = move || {
                let known = raft.metrics().borrow_watched().membership_config.membership().clone();
                if known.voter_ids().next().is_some() {
                    return Group {
                        voters: known.get_joint_config().clone(),
                        members: known.nodes().map(|(node, member)| (*node, member.clone())).collect(),
                    };
                }
                Group { voters: vec![initial_members.keys().copied().collect()], members: initial_members.clone() }
            };
            let resolver = Resolver {
                replica: replica.clone(),
                gate,
                log: self.log.clone(),
                log_disk,
                applied: self.shared.applied.subscribe(),
                committed: self.journal_store.applied_before_start(),
                group: Arc::new(group),
                leader_timeout: self.options.election_max,
                deadline: self.options.election_max,
            };
            self.scope.spawn_essential("suspect log", Thread::Shared, resolver.run());
        }
    }

    fn start_journal_tasks(&self) {
        let Self { journal_store: store, shared, clock, scope, scrub, .. } = self;
        let peers = Peers { link: self.link.clone(), status: self.status.clone() };
        let filler = Filler {
            disk_guard: self.disk_guard.clone(),
            store: store.clone(),
            peers: peers.clone(),
            shared: shared.clone(),
            clock: clock.clone(),
            scope: scope.clone(),
            scrub: scrub.clone(),
            backup_lock: Arc::default(),
        };
        scope.spawn_restarting("journal filler", Thread::Shared, filler, Filler::run);
        let scrub = JournalScrub {
            store: store.clone(),
            peers,
            clock: clock.clone(),
            scope: scope.clone(),
            scrub: scrub.clone(),
        };
        scope.spawn_restarting("journal scrub", Thread::Shared, scrub, JournalScrub::run);
        let inputs = (store.clone(), shared.clone(), scope.clone(), clock.clone(), self.options.clone());
        scope.spawn_restarting("journal archive", Thread::Shared, inputs, |(store, shared, scope, clock, options)| {
            archive::keep(store, shared, scope, clock, options)
        });
    }

    /// Spawns the tasks of [`crate::Replica::start_backup`].
    pub(crate) fn start_backup(&self, options: BackupOptions) -> watch::Receiver<u64> {
        let reached = self.backup_progress.lock().reached.subscribe();
        let cipher = self.snapshots.disk.cipher();
        let writer = Arc::new(BackupWriter {
            options: BackupOptions { disk: mpss_runtime::with_cipher(options.disk, cipher), ..options },
            snapshot_log_percent: self.options.snapshot_log_percent,
            scope: self.scope.clone(),
            identity: Identity {
                province: self.options.province,
                node: self.options.node,
                disk: self.link.disk,
                key_check: cipher.key_check(),
            },
            clock: self.clock.clone(),
            log: self.log.clone(),
            snapshots: self.snapshots.clone(),
            journal_store: self.journal_store.clone(),
            status: self.status.clone(),
            blobs: self.blobs.clone(),
            progress: self.backup_progress.clone(),
            target: Default::default(),
            failures: Default::default(),
        });
        for (name, part) in [("backup journal", Part::Journal), ("backup blobs", Part::Blobs), ("backup", Part::Log)] {
            self.scope.spawn_restarting(name, Thread::Own, writer.clone(), move |writer| writer.run(part));
        }
        let inputs = (writer, self.scrub.clone());
        self.scope
            .spawn_restarting("backup scrub", Thread::Own, inputs, |(writer, scrub)| backup::scrub::run(writer, scrub));
        reached
    }

    /// Implements [`crate::Replica::shutdown`].
    pub(crate) async fn shutdown(&self) {
        if self.closing.swap(true, Ordering::AcqRel) {
            return;
        }
        // Drain queued and in-flight commands, for at most the time that a caller would wait.
        let deadline = self.clock.monotonic() + self.options.propose_timeout;
        self.queue.refuse_more();
        while self.clock.monotonic() < deadline && self.status.borrow().role != Role::Stopped && !self.queue.is_idle() {
            self.clock.sleep(DRAIN_INTERVAL).await;
        }
        self.queue.close();
        drop(self.serving.lock().take());
        // openraft joins its core task, and has already reported any failure.
        let _ = self.raft.shutdown().await;
        self.feed.close().await;
        self.log.close().await;
        self.scope.end();
    }
}

fn journal_failed(source: std::io::Error) -> StartError {
    StartError::Io { context: "opening the journal".to_owned(), source }
}

fn is_alone(membership: Option<&RaftMembership>, node: u64) -> bool {
    membership.is_some_and(|membership| {
        membership.get_joint_config().iter().all(|voters| *voters == BTreeSet::from([node]))
            && !membership.get_joint_config().is_empty()
    })
}

/// Returns a random number that is unlikely to repeat in another incarnation.
fn random_id(env: &Env) -> u64 {
    let mut bytes = [0; 8];
    env.random.fill(&mut bytes);
    u64::from_le_bytes(bytes) >> 8
}

fn last_membership(log: &LogStore, snapshots: &SnapshotStore) -> Option<RaftMembership> {
    log.last_membership().or_else(|| snapshots.current()?.head.membership.to_raft().map(|m| m.membership().clone()))
}

struct StorageOpener {
    options: ReplicaOptions,
    supported_versions: SupportedVersions,
    env: Env,
    fatal: Fatal,
}

struct OpenedStorage {
    /// Disk id of the data directory.
    disk: u64,
    disks: Arc<Disks>,
    disk_guard: Arc<DiskGuard>,
    incarnations: Arc<Incarnations>,
    disk_changes: tokio::sync::mpsc::Receiver<()>,
    log: crate::log::store::OpenedLog,
    log_disk: Arc<dyn mpss_runtime::Disk>,
    snapshots: Arc<SnapshotStore>,
    state: mpss_domain::State,
    journal_store: JournalStore,
    blob_dir: BlobDir,
}

impl StorageOpener {
    async fn open(self) -> Result<OpenedStorage, StartError> {
        let Self { options, supported_versions, env, fatal } = self;
        let disk = &env.disk;
        let io = |source| StartError::Io { context: "opening the directories of the replica".to_owned(), source };
        if let Some(reason) = version_mark::refusal(&**disk, supported_versions).await.map_err(io)? {
            return Err(StartError::Foreign(reason));
        }
        for what in metadata_files::correct(disk).await.map_err(io)? {
            tracing::warn!(what, "a flipped bit was corrected");
        }
        let identity = identity::claim(disk, &env.random, &options).await?;
        // Unfinished blobs and snapshots are removed first: the later steps may need their space.
        let blob_dir =
            BlobDir::open(disk, options.disk_reserve_bytes.saturating_mul(BLOB_RESERVES)).await.map_err(io)?;
        let group_id = disks::derive_group_id(options.province, &options.initial_members, identity.key_check);
        let (disks, disk_changes) = Disks::open(disk, group_id).await?;
        let snapshots_disk = disk.subdir("snapshots").await.map_err(io)?;
        let (snapshots, state) =
            SnapshotStore::open_correcting(snapshots_disk, options.province, supported_versions).await?;
        let log_disk = disk.subdir("log").await.map_err(io)?;
        disk.sync_dir().await.map_err(io)?;
        // A replica creates its first segment before it records its first incarnation.
        let has_log = log_disk.list().await.map_err(io)?.iter().any(|name| segment::segment_epoch(name).is_some());
        if !has_log && disk.open_existing(crate::incarnations::FILE).await.is_ok() {
            let reason =
                "all segments are missing, and with them entries that this replica has acknowledged".to_owned();
            return Err(StartError::Damaged { file: "log".to_owned(), offset: 0, reason });
        }
        let mut log = LogStore::open(log_disk.clone(), options.segment_bytes, fatal).await?;
        let snapshot_end = snapshots.current().and_then(|snapshot| snapshot.head.last_log_id);
        if let Some(purged) = log.store.last_purged()
            && snapshot_end.is_none_or(|end| end.index < purged.index)
        {
            let reason = format!("the snapshot that covers entry {} is missing", purged.index);
            return Err(StartError::Damaged { file: "snapshots".to_owned(), offset: 0, reason });
        }
        if log.store.has_lost_vote() {
            let reason =
                "it is missing, and the log holds entries of a leader that this replica has voted for".to_owned();
            return Err(StartError::Damaged { file: vote_file::FILE.to_owned(), offset: 0, reason });
        }
        let journal_end = snapshots.current().map(|snapshot| snapshot.head.journal_end()).unwrap_or_default();
        let journal_store = JournalStore::open(disk, env.clock.as_ref(), options.province, journal_end)
            .await
            .map_err(journal_failed)?;
        let applied = journal_store.applied_before_start();
        if journal_end.entry < applied && log.suspect_if_before(applied).await.map_err(io)? {
            let membership = last_membership(&log.store, &snapshots);
            if is_alone(membership.as_ref(), options.node) {
                let reason =
                    format!("it ends before entry {applied}, which was committed (see docs/operator/recover.md)");
                return Err(StartError::Damaged { file: "log".to_owned(), offset: 0, reason });
            }
        }
        let incarnations = Incarnations::open(&env).await?;
        let disk_guard = DiskGuard::open(disk, options.disk_reserve_bytes).await.map_err(io)?;
        Ok(OpenedStorage {
            blob_dir,
            disk: identity.disk,
            disk_guard,
            disks: Arc::new(disks),
            incarnations: Arc::new(incarnations),
            disk_changes,
            log,
            log_disk,
            snapshots: Arc::new(snapshots),
            state: state.unwrap_or_else(|| mpss_domain::State::new(options.province)),
            journal_store,
        })
    }
}
