//! Observability: logs, and metrics for Prometheus.
//!
//! Metrics are recorded **per node, not per process**, and each carries the labels `province` and `node`. In production
//! a process has one node. In the demo many nodes share a process, each on its own threads, and a thread records to the
//! node that adopted it ([`NodeMetrics::adopt_thread`]). A node's `/metrics` is therefore the same in both.
//!
//! ```text
//!  counter!("mpss_…") ─▶ ByThread ─▶ the thread's node │ else the process's node ─▶ Prometheus text
//! ```

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use metrics::{Counter, Gauge, Histogram, Key, KeyName, Metadata, Recorder, SharedString, Unit};
use metrics_exporter_prometheus::{Matcher, PrometheusBuilder, PrometheusHandle, PrometheusRecorder};
use mpss_cluster::{Contact, ReplicaStatus, Role};
use parking_lot::Mutex;
use tracing_subscriber::EnvFilter;
use tracing_subscriber::filter::Directive;

/// Bucket limits of duration histograms, in seconds: from one fast write to the longest request.
const DURATION_BUCKETS_SECONDS: [f64; 16] =
    [0.000_5, 0.001, 0.002, 0.003, 0.005, 0.007_5, 0.01, 0.015, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 10.0];
/// Bucket limits of histograms of queue lengths, in log entries.
const QUEUE_BUCKETS_ENTRIES: [f64; 6] = [16.0, 64.0, 256.0, 1_024.0, 2_048.0, 4_096.0];

/// Modules of openraft that log errors in normal operation. They also return each error to the caller.
const SILENCED_TARGETS: [&str; 2] = [
    // A follower was asked to change the members. It forwards that request to the leader.
    "openraft::raft::api::management",
    // A request was in flight when the replica stopped. If a failure has stopped it, the replica logs the cause.
    "openraft::raft::raft_inner",
];

/// Maximum number of nodes with metrics in one process.
const NODES_MAX: usize = 1_000;

/// Destination of the log.
#[derive(Debug)]
pub enum LogTarget {
    /// Standard error.
    Stderr,
    /// A file, opened for appending, that several nodes of one process share.
    File(std::fs::File),
}

/// Initializes logging for the process. Only the first call has an effect.
///
/// # Errors
/// Names the setting: an invalid filter, or a format other than `text` and `json`.
pub fn start_logs(filter: &str, format: &str, target: LogTarget) -> Result<(), String> {
    let filter = EnvFilter::try_new(filter).map_err(|error| format!("telemetry.log = {filter:?}: {error}"))?;
    let silence = |target| format!("{target}=off").parse::<Directive>().expect("a module path is a valid target");
    let filter = SILENCED_TARGETS.map(silence).into_iter().fold(filter, EnvFilter::add_directive);
    let ansi = matches!(target, LogTarget::Stderr) && std::io::IsTerminal::is_terminal(&std::io::stderr());
    let shared = matches!(target, LogTarget::File(_));
    let writer = match target {
        LogTarget::Stderr => tracing_subscriber::fmt::writer::BoxMakeWriter::new(std::io::stderr),
        LogTarget::File(file) => tracing_subscriber::fmt::writer::BoxMakeWriter::new(Arc::new(file)),
    };
    // Threads are named after their node where many nodes share a process.
    let builder =
        tracing_subscriber::fmt().with_env_filter(filter).with_ansi(ansi).with_thread_names(shared).with_writer(writer);
    // A subscriber may already be installed, as in tests.
    match format {
        "text" => drop(builder.try_init()),
        "json" => drop(builder.json().flatten_event(true).try_init()),
        other => return Err(format!("telemetry.format = {other:?}: expected text or json")),
    }
    Ok(())
}

/// The metrics of one node.
pub struct NodeMetrics {
    recorder: PrometheusRecorder,
    handle: PrometheusHandle,
    province: String,
    node: u64,
}

impl std::fmt::Debug for NodeMetrics {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("NodeMetrics")
    }
}

thread_local! {
    static OF_THREAD: RefCell<Option<Arc<NodeMetrics>>> = const { RefCell::new(None) };
}
static OF_PROCESS: OnceLock<Arc<NodeMetrics>> = OnceLock::new();
static NODES: Mutex<BTreeMap<(String, u64), Arc<NodeMetrics>>> = Mutex::new(BTreeMap::new());

impl NodeMetrics {
    /// Returns the metrics of a node of this process. A restarted node gets the same instance, so that counters never
    /// decrease.
    #[must_use]
    pub fn of(province: &str, node: u64) -> Arc<Self> {
        // Fails harmlessly after the first call in a process.
        let _ = metrics::set_global_recorder(PerThreadRecorder);
        let mut nodes = NODES.lock();
        if nodes.len() >= NODES_MAX {
            nodes.pop_first();
        }
        Arc::clone(nodes.entry((province.to_owned(), node)).or_insert_with(|| Arc::new(Self::new(province, node))))
    }

    fn new(province: &str, node: u64) -> Self {
        let recorder = PrometheusBuilder::new()
            .add_global_label("province", province)
            .add_global_label("node", node.to_string())
            .set_buckets_for_metric(Matcher::Suffix("_seconds".into()), &DURATION_BUCKETS_SECONDS)
            .and_then(|builder| {
                builder.set_buckets_for_metric(Matcher::Suffix("_entries".into()), &QUEUE_BUCKETS_ENTRIES)
            })
            .expect("the bucket list is not empty")
            .build_recorder();
        describe(&recorder);
        let handle = recorder.handle();
        Self { recorder, handle, province: province.to_owned(), node }
    }

    /// Makes the current thread record to these metrics.
    pub fn adopt_thread(self: &Arc<Self>) {
        OF_THREAD.with(|slot| *slot.borrow_mut() = Some(Arc::clone(self)));
    }

    /// Makes all threads without a node record to these metrics. Only the first call in a process has an effect.
    pub fn adopt_process(self: &Arc<Self>) {
        let _ = OF_PROCESS.set(Arc::clone(self));
    }

    /// Renders all metrics in the Prometheus text format.
    #[must_use]
    pub fn text(&self) -> String {
        self.handle.run_upkeep();
        self.handle.render()
    }
}

/// Renders `/metrics` of the current thread's node: its counters, its replica's status, and the process's resource
/// usage. The metrics that `record` records appear only in this text.
#[must_use]
pub fn metrics_text(status: &ReplicaStatus, contact: &Contact, record: impl FnOnce()) -> String {
    let Some(here) = current_node() else { return String::new() };
    // A recorder never drops a series, so a lasting one would keep those of former members and of a former leader.
    let scraped = NodeMetrics::new(&here.province, here.node);
    record_replica(&scraped.recorder, status, contact);
    metrics::with_local_recorder(&scraped.recorder, record);
    record_process(&here.recorder);
    metrics::with_local_recorder(&here.recorder, record_machine);
    [here.text(), scraped.text()].concat()
}

/// Moves the samples of the current node's histograms into their buckets. Until then each sample takes memory, so a node
/// must not rely on being scraped.
pub(crate) fn fold_histograms() {
    if let Some(here) = current_node() {
        here.handle.run_upkeep();
    }
}

fn current_node() -> Option<Arc<NodeMetrics>> {
    // A thread that is exiting has lost its thread-local, so its last metrics are not attributed to its node.
    let of_thread = OF_THREAD.try_with(|slot| slot.borrow().clone()).ok().flatten();
    of_thread.or_else(|| OF_PROCESS.get().cloned())
}

/// The global recorder, which forwards to the current thread's node.
struct PerThreadRecorder;

impl Recorder for PerThreadRecorder {
    fn describe_counter(&self, name: KeyName, unit: Option<Unit>, text: SharedString) {
        if let Some(here) = current_node() {
            here.recorder.describe_counter(name, unit, text);
        }
    }

    fn describe_gauge(&self, name: KeyName, unit: Option<Unit>, text: SharedString) {
        if let Some(here) = current_node() {
            here.recorder.describe_gauge(name, unit, text);
        }
    }

    fn describe_histogram(&self, name: KeyName, unit: Option<Unit>, text: SharedString) {
        if let Some(here) = current_node() {
            here.recorder.describe_histogram(name, unit, text);
        }
    }

    fn register_counter(&self, key: &Key, metadata: &Metadata<'_>) -> Counter {
        current_node().map_or_else(Counter::noop, |here| here.recorder.register_counter(key, metadata))
    }

    fn register_gauge(&self, key: &Key, metadata: &Metadata<'_>) -> Gauge {
        current_node().map_or_else(Gauge::noop, |here| here.recorder.register_gauge(key, metadata))
    }

    fn register_histogram(&self, key: &Key, metadata: &Metadata<'_>) -> Histogram {
        current_node().map_or_else(Histogram::noop, |here| here.recorder.register_histogram(key, metadata))
    }
}

/// HELP of the gauges that are set on each scrape.
const SCRAPED_GAUGES: &[(&str, &str)] = &[
    ("mpss_replica_leader", "1 when this replica leads its province and is in contact with a quorum, else 0"),
    (
        "mpss_replica_reachable",
        "On the leader: 1 if a replica responds, 0 after several election timeouts without a response, by replica",
    ),
    ("mpss_clock_ahead_seconds", "Offset of this machine's clock from the group's; negative when it is behind"),
    ("mpss_read_index_rounds_total", "Quorum rounds that this node has started for linearizable reads"),
    ("mpss_replica_term", "Election term this replica knows of"),
    ("mpss_replica_log_last_index", "Last log entry this replica has"),
    ("mpss_replica_log_first_index", "Oldest log entry this replica still has"),
    ("mpss_replica_log_committed_index", "Last log entry known to be on a quorum"),
    ("mpss_replica_log_applied_index", "Last log entry applied to the state"),
    ("mpss_replica_snapshot_index", "Last log entry in this replica's newest snapshot"),
    ("mpss_replica_voters", "Voting replicas of the province as this replica knows them"),
    ("mpss_replica_lag_entries", "On the leader: log entries a replica is behind, by replica"),
    ("process_resident_memory_bytes", "Resident memory of the process"),
    ("process_open_fds", "Open file descriptors of the process"),
    ("process_threads", "Threads of the process"),
    ("mpss_machine_pressure_seconds", "Time since boot in which a task waited, by resource (cpu, io, memory)"),
];

/// HELP of the gauges that other components set.
const GAUGES: &[(&str, &str)] = &[
    (
        "mpss_tls_certificate_expiry_timestamp_seconds",
        "Unix time at which a certificate of the node or its CA expires; 0 for none",
    ),
    ("mpss_draining", "1 while an operator has drained this node, else 0"),
    ("mpss_tls_revocation_list", "Number of the active revocation list; 0 for none"),
    ("mpss_tls_files_unusable", "1 while a file below tls.dir cannot be used and the previous ones remain active"),
    ("mpss_alarm", "1 for each raised alarm of the province that this node knows of, by name, object and severity"),
    ("mpss_alarm_acknowledged", "1 if a raised alarm is acknowledged, else 0"),
    ("mpss_build_info", "1, with the version and the commit of the binary"),
    ("process_start_time_seconds", "Unix time at which the node started"),
    ("mpss_disk_size_bytes", "Size of the fullest file system of the data directory"),
    ("mpss_disk_until_full_seconds", "Time until only the disk reserve is left; absent unless the disk is filling"),
    ("mpss_memory_peak_bytes", "Estimated resident memory at the end of the next snapshot"),
    (
        "mpss_memory_limit_bytes",
        "The cgroup's memory limit, or what the machine has left for this node if that is less",
    ),
    (
        "mpss_replica_log_bytes",
        "Size of the log entries in memory, which a restart replays unless a snapshot covers them",
    ),
    ("mpss_snapshot_timestamp_seconds", "Unix time of the newest snapshot; absent if it is from before the start"),
    ("mpss_snapshot_writing", "1 while this replica writes a snapshot of its state, else 0"),
    ("mpss_outbox_oldest_age_seconds", "Time for which the oldest effect has been due, by kind"),
    ("mpss_link_up", "1 if an external system that this node uses responds, else 0, by link"),
    ("mpss_province_failing", "At the national platform: 1 if a group needs action now, else 0, by peer and condition"),
    ("mpss_province_nodes_up", "At the national platform: the voters that respond, by peer"),
    ("mpss_province_publications_behind", "At the national platform: publications that a group lacks, by peer"),
    ("mpss_backup_configured", "1 if this node has a backup directory"),
    ("mpss_backup_last_success_timestamp_seconds", "Unix time of the backup's last complete copy; 0 for none"),
    ("mpss_backup_lag_entries", "Applied log entries that are not known to be in the backup"),
    ("mpss_disk_free_bytes", "Free space on the fullest file system of the data directory"),
    ("mpss_disk_space_low", "1 while this node rejects new writes because free space is below the reserve"),
    ("mpss_rows", "Rows of the state, by table"),
    ("mpss_phone_bills_pending", "Bills of imported phone bill files that are not final, by stage"),
    ("mpss_journal_bytes", "Size of the journal before compression"),
    ("mpss_journal_missing_bytes", "Bytes of the journal that this node has yet to repair, copy or index"),
    ("mpss_journal_lost_bytes", "Bytes of the journal that no responding replica has, by whether the loss is accepted"),
    ("mpss_scrub_last_pass_timestamp_seconds", "Unix time at which the last scrub pass ended, by data; 0 for none"),
    ("mpss_scrub_unrepaired", "Damaged items that the last scrub pass could not repair, by data"),
    ("mpss_state_version", "The active state version, which selects the rules for applying the log"),
    ("mpss_state_version_newest", "The newest state version this node executes"),
    ("mpss_outbox_rows", "Effects that are committed and not yet acknowledged, by kind"),
    ("mpss_open_orders", "Orders that are not final"),
    ("mpss_effects_in_flight", "Effects of orders and transfers that the leader is executing"),
    ("mpss_webhook_targets_active", "SPs with webhooks in flight"),
    ("mpss_circuit_open", "1 while calls to a province are blocked because it is unreachable, by peer"),
    ("mpss_bank_connected", "1 while this node is signed on to the bank, by address"),
    ("mpss_ocs_connected", "1 while this node is connected to a Diameter peer, by address"),
    ("mpss_smsc_binds", "Open sessions of this node with the SMSC"),
    ("mpss_smsc_connected", "1 while this node is logged in to the SMSC"),
];

/// HELP of the counters.
const COUNTERS: &[(&str, &str)] = &[
    ("mpss_audit_logs_diverged_total", "Checkpoints of another province that contradict its earlier ones"),
    ("mpss_alarm_notifications_total", "Attempts to deliver a raised or cleared alarm, by target and result"),
    ("mpss_ledger_turnover_fen_total", "Amounts posted in the province's ledger, in fen, by kind of account and side"),
    ("mpss_other_key_requests_total", "Requests signed with a key version other than the active one"),
    ("mpss_journal_records_read_total", "Journal records that requests and jobs have read"),
    ("mpss_backup_errors_total", "Failed attempts to open or write the backup"),
    ("mpss_callers_refused_total", "Requests of staff and channels that access control rejected"),
    ("mpss_machine_cpu_ticks_total", "Time of all CPUs of the machine, busy or idle, in clock ticks"),
    ("mpss_machine_steal_ticks_total", "CPU time that the hypervisor has withheld from the machine, in clock ticks"),
    ("process_major_page_faults_total", "Page faults of the process that had to read from disk"),
    ("mpss_scrub_bytes_total", "Bytes that the scrub has read, by data"),
    ("mpss_scrub_passes_total", "Completed scrub passes, by data"),
    ("mpss_scrub_repairs_total", "Repairs of damage that the scrub or a read found, by data"),
    ("mpss_user_recoveries_total", "Staff user recoveries requested by nodes"),
    ("mpss_http_requests_total", "HTTP requests, by method, route and status"),
    ("mpss_purchases_total", "Purchases requested at this node, by route (local, roaming, national) and result"),
    ("mpss_effect_steps_total", "Steps of the effect worker, by result"),
    ("mpss_webhooks_total", "Webhooks to SPs, by result"),
    ("mpss_calls_total", "Calls to external systems that hold subscribers' money, by rail, operation and result"),
    ("mpss_bank_unusable_total", "Bank messages that were unreadable, had a wrong MAC, or requested a transaction"),
    ("mpss_bank_network_total", "Network messages that the bank sent, by code"),
    ("mpss_ocs_answers_total", "Credit-control answers of the OCS and its agents, by result code"),
    ("mpss_ocs_invalid_messages_total", "Malformed Diameter messages, each of which closed its connection"),
    ("mpss_sms_total", "SMS submitted to the SMSC (parts, over SMPP and SMGP), by result"),
    ("mpss_guesses_refused_total", "Requests refused because their sender had used up its failure budget"),
    ("mpss_isag_faults_total", "SOAP faults returned to the ISAG, by code"),
    ("mpss_sms_receipts_total", "Recorded SMS delivery receipts"),
    ("mpss_sms_inbound_total", "Inbound SMS, by result"),
    ("mpss_ivr_steps_total", "IVR call steps, by next action"),
    ("mpss_smsc_disconnects_total", "Connections to the SMSC that were lost or could not be established"),
    ("mpss_tls_refused_total", "Connections and messages refused for their certificate, by listener and reason"),
    ("mpss_smsc_unusable_total", "Invalid PDUs from the SMSC"),
    ("mpss_trace_spans_exported_total", "Spans that the OpenTelemetry collector has accepted"),
    ("mpss_trace_spans_dropped_total", "Spans that were not recorded or not exported, by reason"),
    ("mpss_trace_requests_limited_total", "Requests whose sampled traceparent exceeded the limit on requested traces"),
    ("mpss_task_failures_total", "Panics and other failures of tasks, by task"),
];

/// HELP of the histograms.
const HISTOGRAMS: &[(&str, &str)] = &[
    ("mpss_http_seconds", "HTTP request latency, by method and route"),
    ("mpss_log_sync_seconds", "Duration of the syncs of the Raft log"),
    ("mpss_state_lock_held_seconds", "Time for which applying one log entry held the lock of the state"),
    ("mpss_state_lock_wait_seconds", "Waits for the lock of the state when it was taken, by waiter (apply, read)"),
    ("mpss_runtime_lag_seconds", "Delay of a timer on the threads that serve requests, sampled every 50 ms"),
    ("mpss_journal_queue_entries", "Applied log entries that wait for the journal after each of its writes"),
    ("mpss_sms_lag_seconds", "Time from the commit of an SMS to its acceptance by the gateway of outbox.sms_url"),
];

/// HELP of the counter that is set on each scrape.
const CPU_SECONDS: (&str, &str) = ("process_cpu_seconds_total", "User and system time the process has used");

fn describe(recorder: &PrometheusRecorder) {
    for (name, help) in SCRAPED_GAUGES.iter().chain(GAUGES) {
        recorder.describe_gauge(KeyName::from_const_str(name), None, SharedString::const_str(help));
    }
    for (name, help) in COUNTERS {
        recorder.describe_counter(KeyName::from_const_str(name), None, SharedString::const_str(help));
    }
    for (name, help) in HISTOGRAMS {
        recorder.describe_histogram(KeyName::from_const_str(name), None, SharedString::const_str(help));
    }
    recorder.describe_counter(KeyName::from_const_str(CPU_SECONDS.0), None, SharedString::const_str(CPU_SECONDS.1));
}

const METADATA: Metadata<'static> = Metadata::new("crate::telemetry", metrics::Level::INFO, None);

fn set(recorder: &PrometheusRecorder, name: &'static str, value: u64) {
    set_key(recorder, &Key::from_static_name(name), value);
}

#[expect(clippy::cast_precision_loss, reason = "exact up to 2^53: no log is longer")]
fn set_key(recorder: &PrometheusRecorder, key: &Key, value: u64) {
    recorder.register_gauge(key, &METADATA).set(value as f64);
}

fn record_replica(recorder: &PrometheusRecorder, status: &ReplicaStatus, contact: &Contact) {
    set(recorder, "mpss_replica_leader", u64::from(status.role == Role::Leader && contact.has_leader));
    set(recorder, "mpss_replica_term", status.term);
    set(recorder, "mpss_replica_log_last_index", status.last_log);
    set(recorder, "mpss_replica_log_first_index", status.first_log);
    set(recorder, "mpss_replica_log_committed_index", status.committed);
    set(recorder, "mpss_replica_log_applied_index", status.applied);
    set(recorder, "mpss_replica_snapshot_index", status.snapshot);
    set(recorder, "mpss_replica_voters", status.voters.len() as u64);
    for (node, replicated) in &status.replicated {
        let key = Key::from_parts("mpss_replica_lag_entries", vec![metrics::Label::new("replica", node.to_string())]);
        set_key(recorder, &key, status.last_log.saturating_sub(*replicated));
    }
    let ahead = Duration::from_millis(contact.clock_ahead_ms.unsigned_abs()).as_secs_f64();
    let ahead = ahead.copysign(if contact.clock_ahead_ms < 0 { -1.0 } else { 1.0 });
    recorder.register_gauge(&Key::from_static_name("mpss_clock_ahead_seconds"), &METADATA).set(ahead);
    for node in contact.replicas.keys() {
        let key = Key::from_parts("mpss_replica_reachable", vec![metrics::Label::new("replica", node.to_string())]);
        set_key(recorder, &key, u64::from(contact.is_connected(*node) == Some(true)));
    }
}

fn record_process(recorder: &PrometheusRecorder) {
    let Some(usage) = ProcessUsage::of_self() else { return };
    set(recorder, "process_resident_memory_bytes", usage.resident_bytes);
    set(recorder, "process_open_fds", usage.open_files);
    set(recorder, "process_threads", usage.threads);
    // The exporter's counters are integers, so this is in whole seconds.
    let cpu = recorder.register_counter(&Key::from_static_name(CPU_SECONDS.0), &METADATA);
    cpu.absolute(usage.cpu.as_secs());
    let faults = recorder.register_counter(&Key::from_static_name("process_major_page_faults_total"), &METADATA);
    faults.absolute(usage.major_faults);
}

/// Records the machine's steal time and pressure. A series is absent if the kernel does not provide it.
fn record_machine() {
    let read = |path: &str| std::fs::read_to_string(path).ok();
    if let Some((all, stolen)) = read("/proc/stat").as_deref().and_then(parse_cpu_ticks) {
        metrics::counter!("mpss_machine_cpu_ticks_total").absolute(all);
        metrics::counter!("mpss_machine_steal_ticks_total").absolute(stolen);
    }
    for resource in ["cpu", "io", "memory"] {
        if let Some(waited) = read(&format!("/proc/pressure/{resource}")).as_deref().and_then(parse_pressure) {
            // The exporter's counters are integers, and whole seconds are too coarse.
            metrics::gauge!("mpss_machine_pressure_seconds", "resource" => resource).set(Duration::from_micros(waited));
        }
    }
}

/// Returns all clock ticks and the stolen ones from the text of `/proc/stat`.
fn parse_cpu_ticks(stat: &str) -> Option<(u64, u64)> {
    // Steal time is the eighth field. The time of guests follows it and is already part of the user time.
    let fields = stat.lines().next()?.strip_prefix("cpu ")?.split_whitespace().take(8);
    let ticks: Vec<u64> = fields.map(|field| field.parse().ok()).collect::<Option<_>>()?;
    Some((ticks.iter().sum(), *ticks.get(7)?))
}

/// Returns the microseconds in which at least one task waited, from the text of a file in `/proc/pressure`.
fn parse_pressure(pressure: &str) -> Option<u64> {
    pressure.lines().find(|line| line.starts_with("some "))?.rsplit_once("total=")?.1.parse().ok()
}

/// Memory, CPU time, threads and file descriptors of a process, from `/proc`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ProcessUsage {
    /// Resident memory in bytes.
    pub resident_bytes: u64,
    /// User and system time.
    pub cpu: Duration,
    /// Open file descriptors; 0 if they are not visible.
    pub open_files: u64,
    /// Number of threads.
    pub threads: u64,
    /// Page faults that had to read from disk.
    pub major_faults: u64,
}

impl ProcessUsage {
    /// Reads the usage of this process.
    #[must_use]
    pub fn of_self() -> Option<Self> {
        Self::read("self")
    }

    /// Reads the usage of another process of the same user.
    #[must_use]
    pub fn of(pid: u32) -> Option<Self> {
        Self::read(&pid.to_string())
    }

    fn read(pid: &str) -> Option<Self> {
        let status = std::fs::read_to_string(format!("/proc/{pid}/status")).ok()?;
        let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
        let open_files = std::fs::read_dir(format!("/proc/{pid}/fd")).map_or(0, |dir| dir.count() as u64);
        let mut usage = Self::parse(&status, &stat, rustix::param::clock_ticks_per_second())?;
        usage.open_files = open_files;
        Some(usage)
    }

    fn parse(status: &str, stat: &str, ticks_per_second: u64) -> Option<Self> {
        let figure = |name: &str| -> Option<u64> {
            status.lines().find_map(|line| line.strip_prefix(name))?.split_whitespace().next()?.parse().ok()
        };
        // The command's name may hold spaces and brackets; the fields follow its last bracket.
        let fields: Vec<&str> = stat.rsplit_once(')')?.1.split_whitespace().collect();
        // Fields 14 and 15 of proc(5); the first after the name is field 3.
        let ticks: u64 = fields.get(11)?.parse::<u64>().ok()? + fields.get(12)?.parse::<u64>().ok()?;
        Some(Self {
            resident_bytes: figure("VmRSS:")? * 1_024,
            cpu: Duration::from_millis(ticks * 1_000 / ticks_per_second.max(1)),
            open_files: 0,
            threads: figure("Threads:")?,
            // Field 12.
            major_faults: fields.get(9)?.parse().ok()?,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn status() -> ReplicaStatus {
        ReplicaStatus {
            node: 1,
            role: Role::Leader,
            term: 7,
            leader: Some(1),
            last_log: 120,
            committed: 118,
            applied: 117,
            snapshot: 100,
            first_log: 90,
            voters: BTreeMap::new(),
            learners: BTreeMap::new(),
            replicated: BTreeMap::from([(2, 119), (3, 20)]),
        }
    }

    fn led() -> Contact {
        let timeout = Duration::from_secs(2);
        let replicas = BTreeMap::from([(2, Duration::from_millis(40)), (3, Duration::from_secs(9))]);
        Contact { has_leader: true, replicas, timeout, clock_ahead_ms: -1_500 }
    }

    #[test]
    fn threads_record_to_their_own_node() {
        let threads = [(1, 5), (2, 9)].map(|(node, times)| {
            std::thread::spawn(move || {
                NodeMetrics::of("44", node).adopt_thread();
                metrics::describe_counter!("mpss_test_purchases_total", "Purchases of this test");
                metrics::counter!("mpss_test_purchases_total").increment(times);
                metrics_text(&status(), &led(), || ())
            })
        });
        let [first, second] = threads.map(|thread| thread.join().expect("no panic"));
        assert!(first.contains("mpss_test_purchases_total{province=\"44\",node=\"1\"} 5"), "{first}");
        assert!(second.contains("mpss_test_purchases_total{province=\"44\",node=\"2\"} 9"), "{second}");
    }

    #[test]
    fn series_of_a_replica_end_with_its_membership_and_with_the_leadership() {
        let scrape = |members: &[u64]| {
            let (mut status, mut contact) = (status(), led());
            status.replicated.retain(|node, _| members.contains(node));
            contact.replicas.retain(|node, _| members.contains(node));
            metrics_text(&status, &contact, || ()).matches("replica=\"").count()
        };
        let counts = std::thread::spawn(move || {
            NodeMetrics::of("11", 1).adopt_thread();
            [scrape(&[2, 3]), scrape(&[2]), scrape(&[])]
        });
        assert_eq!(counts.join().expect("no panic"), [4, 2, 0]);
    }

    #[test]
    fn metrics_are_valid_prometheus_text() {
        let text = std::thread::spawn(|| {
            NodeMetrics::of("51", 1).adopt_thread();
            metrics_text(&status(), &led(), || ())
        })
        .join()
        .expect("no panic");
        assert!(text.contains("mpss_replica_log_applied_index{province=\"51\",node=\"1\"} 117"), "{text}");
        assert!(text.contains("replica=\"3\"") && text.contains("} 100"), "lag of replica 3: {text}");
        assert!(text.contains("mpss_clock_ahead_seconds{province=\"51\",node=\"1\"} -1.5"), "{text}");
        let mut helped = std::collections::BTreeSet::new();
        for line in text.lines().filter(|line| !line.is_empty()) {
            if let Some(rest) = line.strip_prefix("# HELP ") {
                let (name, help) = rest.split_once(' ').expect("a name and a sentence");
                assert!(!help.is_empty());
                assert!(helped.insert(name.to_owned()), "HELP once for {name}");
            } else if !line.starts_with('#') {
                let name = line.split(['{', ' ']).next().expect("a name");
                assert!(helped.contains(name), "{name} has HELP before its samples: {line}");
                assert!(name.starts_with("mpss_") || name.starts_with("process_"), "{name}");
            }
        }
    }

    #[test]
    fn invalid_log_filter_or_format_names_the_setting() {
        let error = start_logs("info,[", "text", LogTarget::Stderr).expect_err("no filter");
        assert!(error.contains("telemetry.log"), "{error}");
        let error = start_logs("info", "xml", LogTarget::Stderr).expect_err("no format");
        assert!(error.contains("telemetry.format"), "{error}");
    }

    #[test]
    fn steal_time_and_pressure_are_parsed_from_proc() {
        assert_eq!(parse_cpu_ticks("cpu  10 0 5 70 5 0 0 10 3 0\ncpu0 1 2 3\n"), Some((100, 10)));
        assert_eq!(parse_cpu_ticks("cpu  10 0 5 70\n"), None);
        let pressure = "some avg10=1.00 avg60=0.50 avg300=0.10 total=1234\nfull avg10=0.00 total=7\n";
        assert_eq!((parse_pressure(pressure), parse_pressure("")), (Some(1_234), None));
    }

    #[test]
    fn queue_lengths_are_rendered_as_buckets() {
        let node = NodeMetrics::new("44", 1);
        metrics::with_local_recorder(&node.recorder, || metrics::histogram!("mpss_journal_queue_entries").record(100));
        let text = node.text();
        assert!(text.contains("le=\"64\"} 0") && text.contains("le=\"256\"} 1"), "{text}");
    }

    #[test]
    fn process_usage_is_parsed_from_proc() {
        let status = "Name:\tm (p) s\nVmRSS:\t    2048 kB\nThreads:\t7\n";
        let stat = "12 (m (p) s) S 1 2 3 4 5 6 7 8 9 10 150 50 0 0 20 0 7 0 99 0 0";
        let usage = ProcessUsage::parse(status, stat, 100).expect("well formed");
        assert_eq!(usage.resident_bytes, 2_097_152);
        assert_eq!(usage.cpu, Duration::from_secs(2));
        assert_eq!((usage.threads, usage.major_faults), (7, 9));
        assert!(ProcessUsage::of_self().is_some_and(|own| own.resident_bytes > 0 && own.open_files > 0));
    }
}
