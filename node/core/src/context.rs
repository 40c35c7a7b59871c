//! The dependencies shared by all parts of a node, built from its validated settings.

use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use mpss_cluster::scrub::ScrubOptions;
use mpss_cluster::{Member, Replica, ReplicaOptions, StartError};
use mpss_config::{Partner, Settings};
use mpss_domain::base::encoding::{self, DecodeError};
use mpss_domain::{Command, LogTime, ProvinceId, Reply, StateVersion};
use mpss_gateways::isag::IsagSpGateway;
use mpss_gateways::sp::SpGateway;
use mpss_gateways::tls::PartnerTls;
use mpss_routing::http::{NoReply, NodeLink};
use mpss_routing::{Dispatch, DispatchOptions, PeerCall, PeerReply, PeerTransport};
use mpss_runtime::{Env, with_cipher};
use mpss_secrets::card_cipher::CardCipher;
use mpss_secrets::disk_key;
use mpss_secrets::password::PasswordChecker;
use mpss_secrets::password_encryption::PasswordKeys;
use mpss_secrets::ticket_signer::TicketSigner;
use mpss_traces::Tracer;
use serde::de::DeserializeOwned;

use crate::accounting::local_state::LocalAccountingState;
use crate::alarms::shared::Alarms;
use crate::body_budget::BodyBudget;
use crate::caller::{Caller, CallerRequest};
use crate::drain::Drain;
use crate::external::{Certificates, ExternalSystems, Rails};
use crate::home_keys::HomeKeys;
use crate::isag_sps::IsagSpRegistry;
use crate::outbox::webhook_log::WebhookLog;
use crate::request_error::RequestError;
use crate::service_levels::files::load;
use crate::service_levels::recorder::Recorder;
use crate::statistics::projection::SharedProjection;
use crate::traces::{self, TracedPeers};

/// An error building a node's [`Context`].
#[derive(Debug, thiserror::Error)]
pub enum StartupError {
    /// The replica cannot start.
    #[error(transparent)]
    Replica(#[from] StartError),
    /// An operating system call failed.
    #[error("{context}")]
    Io {
        /// The operation that failed.
        context: String,
        /// The cause.
        #[source]
        source: std::io::Error,
    },
}

impl StartupError {
    /// Wraps an error creating an HTTP client.
    #[must_use]
    pub fn no_client(source: reqwest::Error) -> Self {
        Self::Io { context: "cannot create an HTTP client".into(), source: std::io::Error::other(source) }
    }
}

/// Dependencies shared by every part of a node. Cheap to clone.
#[derive(Clone)]
pub struct Context {
    /// The node's province.
    pub province: ProvinceId,
    /// The node's number.
    pub number: u64,
    /// The replicated log and state.
    pub replica: Replica,
    /// Client for other provinces.
    pub dispatch: Dispatch,
    /// Client for this province's other nodes.
    pub nodes: Arc<dyn NodeLink>,
    /// Clients of the external systems that hold subscribers' money.
    pub rails: Rails,
    /// Client for service providers.
    pub sps: Arc<dyn SpGateway>,
    /// TLS configurations for connections to partners.
    pub partner_tls: PartnerTls,
    /// Verifies the payment passwords of this province's subscribers.
    pub password_verifier: PasswordChecker,
    /// Decrypts payment passwords that other provinces have encrypted.
    pub password_keys: PasswordKeys,
    /// Cached public keys of other provinces, for encrypting payment passwords.
    pub home_keys: HomeKeys,
    /// Encrypts and decrypts card PINs; `None` if no key is configured.
    pub pins: Option<CardCipher>,
    /// Signs and verifies tickets; `None` if no key is configured.
    pub tickets: Option<TicketSigner>,
    /// The node's TLS certificates; `None` without `tls.dir`.
    pub certificates: Option<Arc<dyn Certificates>>,
    /// The node's health, and the province's alarms.
    pub alarms: Alarms,
    /// Whether an operator has taken this node out of service.
    pub drain: Drain,
    /// The cache of [`Context::is_closed`].
    pub is_known_open: Arc<AtomicBool>,
    /// The memory for request bodies.
    pub bodies: BodyBudget,
    /// The bill queries that await each SP.
    pub bill_queries: mpss_runtime::Slots<mpss_domain::SpId>,
    /// The webhook attempts that this node has made.
    pub webhooks: WebhookLog,
    /// Progress of this node's accounting jobs.
    pub accounting: LocalAccountingState,
    /// This node's business statistics.
    pub statistics: SharedProjection,
    /// This node's traces; `None` unless `telemetry.traces_url` is set.
    pub tracer: Option<Tracer>,
    /// This node's measurements of the service levels.
    pub service_levels: Recorder,
    /// Clock, randomness and task spawner.
    pub env: Env,
    /// Settings the node was started with.
    pub settings: Arc<Settings>,
}

impl Context {
    /// Decodes the body of another province's response in this group's state version, so that a command can hold it.
    ///
    /// # Errors
    /// If the body is not a `T`, or needs a later version.
    pub fn decode_reply<T: DeserializeOwned>(&self, reply: &PeerReply) -> Result<T, DecodeError> {
        encoding::decode_json(&reply.body, self.replica.read(mpss_domain::State::version))
    }

    /// Runs blocking or long work on a dedicated thread.
    ///
    /// # Errors
    /// [`RequestError::Unavailable`] if the node is shutting down.
    ///
    /// # Panics
    /// If `work` does, so that the caller's request or job fails.
    pub async fn on_thread<R: Send + 'static>(
        &self,
        name: &'static str,
        work: impl FnOnce() -> R + Send + 'static,
    ) -> Result<R, RequestError> {
        let (sender, receiver) = tokio::sync::oneshot::channel();
        let task = async move { drop(sender.send(catch_unwind(AssertUnwindSafe(work)))) };
        let _running = self.env.spawner.spawn_dedicated(name, Box::pin(task));
        let result = receiver.await.map_err(|_| RequestError::Unavailable("the node is shutting down".to_owned()))?;
        Ok(result.unwrap_or_else(|panic| resume_unwind(panic)))
    }

    /// Returns `true` if a session that began at `real_ms` has been ended by a restore from backup.
    #[must_use]
    pub fn precedes_restore(&self, real_ms: u64) -> bool {
        let time = LogTime(self.env.clock.wall_ms_of(real_ms));
        self.replica.read(|state| state.precedes_restore(time))
    }

    /// Returns `true` while the province serves only staff, after a restore.
    #[must_use]
    pub fn is_closed(&self) -> bool {
        // A province never closes while its nodes run, so requests need not wait for the state's lock.
        if self.is_known_open.load(Ordering::Relaxed) {
            return false;
        }
        let (is_closed, index) = self.replica.read(|state| (state.closed_at().is_some(), state.index()));
        // A new replica has no state yet.
        self.is_known_open.fetch_or(!is_closed && index > 0, Ordering::Relaxed);
        is_closed
    }

    /// Returns `true` if the settings or the directory have an address for `province`.
    #[must_use]
    pub fn is_connected(&self, province: ProvinceId) -> bool {
        let is_configured = self.settings.provinces.contains_key(&province.to_string());
        self.replica.read(|state| {
            let directory = state.directory();
            let is_listed = self.settings.nation.has_directory() && directory.provinces.contains_key(&province);
            (is_configured || is_listed) && !directory.is_removed(province)
        })
    }

    /// Returns the peer URLs of all other provinces: first those in the directory, then further ones from the settings.
    #[must_use]
    pub fn peer_urls(&self) -> BTreeMap<ProvinceId, Vec<String>> {
        let directory = self.replica.read(|state| state.directory().clone());
        let listed = directory
            .provinces
            .iter()
            .filter(|(other, _)| **other != self.province && self.settings.nation.has_directory());
        let mut all: BTreeMap<_, Vec<_>> =
            listed.map(|(other, nodes)| (*other, nodes.values().cloned().collect())).collect();
        for (other, settings) in self.settings.other_provinces() {
            let urls = all.entry(other).or_default();
            for url in &settings.peer_urls {
                if !urls.contains(url) {
                    urls.push(url.clone());
                }
            }
        }
        all.retain(|province, _| !directory.is_removed(*province));
        all
    }

    /// Sends `call` to all other members of the group at once, and returns the number and the reply of each.
    pub(crate) async fn call_replicas(
        &self,
        call: &PeerCall,
        timeout: Duration,
    ) -> Vec<(u64, Result<PeerReply, NoReply>)> {
        let status = self.replica.watch().borrow().clone();
        let (mut nodes, mut requests) = (Vec::new(), Vec::new());
        for (&node, member) in status.voters.iter().chain(&status.learners) {
            if node != status.node {
                nodes.push(node);
                requests.push(self.nodes.send(&member.http_url, call, timeout));
            }
        }
        let replies = futures::future::join_all(requests).await;
        nodes.into_iter().zip(replies).collect()
    }

    /// Checks the caller's credential with a linearizable read, if it has only been checked locally.
    ///
    /// # Errors
    /// [`RequestError::CredentialEnded`], or the error of the read.
    pub async fn confirm(&self, caller: &Caller) -> Result<(), RequestError> {
        let Some(credential) = &caller.unconfirmed else { return Ok(()) };
        let is_current = self.replica.read_linearizable(|state| credential.is_current(state)).await?;
        if is_current { Ok(()) } else { Err(RequestError::CredentialEnded(caller.auth)) }
    }

    /// Proposes a command for an authenticated caller and waits until it is applied. A business refusal is an `Ok`
    /// reply. The node's own commands go directly to the replica as [`mpss_domain::CommandEnvelope::internal`].
    ///
    /// # Errors
    /// - [`RequestError::Busy`], [`RequestError::Unavailable`]: not applied, safe to retry.
    /// - [`RequestError::Unknown`]: may have been applied; retry with the same idempotency key.
    /// - [`RequestError::CredentialEnded`]: not applied.
    pub async fn propose(&self, request: &CallerRequest, command: Command) -> Result<Reply, RequestError> {
        tracing::debug!(caller = %request.caller, command = command.name(), "proposing a caller's command");
        let span = traces::start_commit(&command);
        let envelope = request.command(command);
        if let Some(shared) = span.as_ref().and_then(|span| traces::share(self, span, &envelope)) {
            shared.await;
        }
        let reply = self.replica.propose(envelope).await;
        traces::end_commit(span, &reply);
        let reply = reply.map_err(RequestError::from);
        if matches!(reply, Err(RequestError::Busy { .. })) {
            self.alarms.requests().count_shed();
        }
        let reply = reply?;
        if matches!(reply.outcome, mpss_domain::Outcome::CredentialEnded) {
            return Err(RequestError::CredentialEnded(request.caller.auth));
        }
        if matches!(reply.outcome, mpss_domain::Outcome::ApprovalPending(_)) {
            return Box::pin(crate::staff::approved::resolve(self, reply)).await;
        }
        Ok(reply)
    }
}

/// Starts the replica and builds the context.
pub async fn context(
    settings: Settings,
    env: Env,
    external: &ExternalSystems,
    fatal: Arc<dyn Fn(String) + Send + Sync>,
) -> Result<Context, StartupError> {
    let province = settings.node.province_id();
    let verifier = PasswordChecker::new(settings.password.pepper_keys());
    let password_keys = PasswordKeys::new(&settings.password_encryption);
    let options = replica_options(&settings, province);
    let is_traced = !settings.telemetry.traces_url.is_empty();
    let peers: Arc<dyn PeerTransport> =
        if is_traced { Arc::new(TracedPeers(external.peers.clone())) } else { external.peers.clone() };
    let dispatch =
        Dispatch::new(peers, env.clock.clone(), env.random.fork("dispatch"), dispatch_options(&settings, province));
    let env = Env { disk: with_cipher(env.disk, &disk_key::cipher_of(&settings)), ..env };
    let service_levels = Recorder::new(Box::pin(load(&*env.disk)).await);
    let observer = service_levels.observer(external.observer.clone());
    let replica = Replica::start_observed(options, env.clone(), fatal, observer).await?;
    // The leader's workers may start before the backup does, and must wait for it.
    if !settings.backup.dir.is_empty() {
        replica.expect_backup();
    }
    // From here on, all components use the group's clock.
    let env = Env { clock: replica.clock(), ..env };
    let number = settings.node.number;
    let nodes = external.nodes.clone();
    let rails = external.rails.clone();
    let pins = CardCipher::of(&settings);
    let mut sps = external.sps.clone();
    if !settings.isag_sps.is_empty() {
        let known = IsagSpRegistry::new(&settings, replica.clone(), pins.clone(), Arc::clone(&env.clock));
        let deadline = settings.outbox.request_timeout();
        let tls = external.partner_tls.of(Partner::Isag);
        sps = Arc::new(IsagSpGateway::new(Arc::new(known), sps, deadline, &tls).map_err(StartupError::no_client)?);
    }
    let tickets = TicketSigner::of(&settings);
    let home_keys = HomeKeys::default();
    let one_in = settings.telemetry.trace_one_in;
    let tracer = is_traced.then(|| Tracer::new(province, number, one_in, env.clock.clone(), env.random.fork("traces")));
    let settings = Arc::new(settings);
    Ok(Context {
        bodies: BodyBudget::new(settings.http.buffered_bytes_max),
        bill_queries: mpss_runtime::Slots::default(),
        province,
        number,
        replica,
        dispatch,
        nodes,
        rails,
        sps,
        partner_tls: external.partner_tls.clone(),
        password_verifier: verifier,
        password_keys,
        home_keys,
        pins,
        tickets,
        certificates: external.certificates.clone(),
        alarms: Alarms::new(&settings, env.clock.clone()),
        drain: Drain::new(ms(settings.http.drain_grace_ms), env.clock.clone()),
        is_known_open: Arc::default(),
        webhooks: WebhookLog::default(),
        accounting: LocalAccountingState::default(),
        statistics: SharedProjection::default(),
        tracer,
        service_levels,
        env,
        settings,
    })
}

/// Returns the directory of this replica's backup, below `backup.dir`.
#[must_use]
pub fn backup_dir(settings: &Settings, replica: &Replica) -> std::path::PathBuf {
    // The directory id keeps a later replica with the same number from overwriting this backup.
    let own = format!("{}-{}-{:016x}", settings.node.province, settings.node.number, replica.subdir());
    std::path::Path::new(&settings.backup.dir).join(own)
}

/// Returns the replica options for these settings.
#[must_use]
pub fn replica_options(settings: &Settings, province: ProvinceId) -> ReplicaOptions {
    let initial_members = settings.initial_members_by_number().into_iter().map(|(number, member)| {
        (number, Member { raft_address: member.raft_address.clone(), http_url: member.public_url.clone() })
    });
    let replication = &settings.replication;
    ReplicaOptions {
        heartbeat: ms(replication.heartbeat_ms),
        election_min: ms(replication.election_min_ms),
        election_max: ms(replication.election_max_ms),
        batch_commands_max: replication.batch_commands_max,
        entries_in_flight_max: replication.entries_in_flight_max,
        queue_commands_max: replication.queue_commands_max,
        propose_timeout: ms(replication.propose_timeout_ms),
        segment_bytes: replication.segment_bytes,
        disk_reserve_bytes: replication.disk_reserve_bytes,
        snapshot_log_bytes: replication.snapshot_log_bytes,
        snapshot_log_percent: replication.snapshot_log_percent,
        snapshot_interval: ms(replication.snapshot_interval_ms),
        digest_interval_entries: replication.digest_interval_entries,
        state_version_max: StateVersion(replication.state_version_max),
        cold_policy: settings.journal.cold_policy(),
        archive_after: settings.journal.archive_after(),
        scrub: ScrubOptions {
            bytes_per_second: settings.scrub.bytes_per_second,
            interval: ms(settings.scrub.interval_ms),
        },
        ..ReplicaOptions::new(settings.node.number, province, initial_members.collect())
    }
}

fn dispatch_options(settings: &Settings, here: ProvinceId) -> DispatchOptions {
    let dispatch = &settings.dispatch;
    DispatchOptions {
        here,
        attempt_timeout: ms(dispatch.attempt_timeout_ms),
        payment_timeout: ms(dispatch.payment_timeout_ms),
        backoff_min: ms(dispatch.backoff_min_ms),
        backoff_max: ms(dispatch.backoff_max_ms),
        circuit_failures: dispatch.circuit_failures,
        circuit_open: ms(dispatch.circuit_open_ms),
    }
}

const fn ms(ms: u64) -> Duration {
    Duration::from_millis(ms)
}
