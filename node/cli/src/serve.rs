//! `mpss serve`: runs one node in this process.

use std::net::{SocketAddr, TcpListener};
use std::sync::Arc;
use std::time::Duration;

use mpss_client::Client;
use mpss_config::Settings;
use mpss_core::actors::worker::worker;
use mpss_core::context::Context;
use mpss_core::env::real_env;
use mpss_core::staff::StaffAuth;
use mpss_domain::audit::NODE_EVENT;
use mpss_domain::audit::events::AuditEvent;
use mpss_runtime::{Clock, Env};
use mpss_server::node::{Listeners, Node, NodeError, NodeTls};
use mpss_server::telemetry::{LogTarget, NodeMetrics, start_logs};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use serde_json::json;
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::sync::{Mutex, mpsc};

use super::arguments::ServeArguments;
use super::exit::{Failure, error_chain};
use super::printer::Printer;
use super::stop_signal::StopSignal;
use super::{backup, known_secrets, leader_wait, ready_file, secrets, systemd};

/// Timeout of a graceful shutdown.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(15);
/// Retry interval for writing an audit record, and the timeout of the record at shutdown.
const AUDIT_RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// Hooks into the start of a node, for the development tools. The server itself passes `()`, which changes nothing.
pub trait Extension {
    /// Returns the clock that the node uses instead of `system`.
    fn wrap_clock(&mut self, system: Arc<dyn Clock>) -> Arc<dyn Clock> {
        system
    }

    /// Called once the node runs.
    fn on_start(&mut self, _context: &Context) -> Result<(), Failure> {
        Ok(())
    }
}

impl Extension for () {}

/// Runs the node until a stop signal or a fatal error.
pub fn run(arguments: &ServeArguments, extension: &mut dyn Extension, printer: &mut Printer) -> Result<(), Failure> {
    if arguments.print_defaults {
        printer.text(Settings::default_toml());
        printer.flush();
        return Ok(());
    }
    let settings = super::settings_of(&arguments.config)?;
    super::secret_files::check_owner(&arguments.config)?;
    mpss_runtime::real::disk::restrict_umask();
    start_logs(&settings.telemetry.log, &settings.telemetry.format, LogTarget::Stderr).map_err(Failure::usage)?;
    raise_open_file_limit();
    NodeMetrics::of(&settings.node.province, settings.node.number).adopt_process();
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .thread_name("mpss")
        .enable_all()
        .build()
        .map_err(|error| Failure::start(format!("cannot start the runtime: {error}")))?;
    let ended = runtime.block_on(serve(arguments, settings, extension, printer));
    // The process ends next. A shutdown would wait for requests to other provinces, and make the threads that use the
    // runtime's timers panic, which buries a fatal error.
    std::mem::forget(runtime);
    ended
}

async fn serve(
    arguments: &ServeArguments,
    settings: Settings,
    extension: &mut dyn Extension,
    printer: &mut Printer,
) -> Result<(), Failure> {
    let mut stop = StopSignal::listen()?;
    let starting = systemd::Starting::begin();
    let listeners = Listeners::bind(&settings).map_err(failure)?;
    let Listeners { public, peer, portal, restricted, tls } = &listeners;
    let hangup =
        signal(SignalKind::hangup()).map_err(|error| Failure::start(format!("cannot listen for SIGHUP: {error}")))?;
    let peer_scheme = if tls.is_on() { "https" } else { "http" };
    let scheme = if tls.secures_api() { "https" } else { "http" };
    // A listener on loopback cannot be reached under the node's name.
    let shown =
        |bound: SocketAddr| if bound.ip().is_loopback() { bound.to_string() } else { settings.advertised(bound) };
    let mut endpoints = Vec::new();
    for (_, name, listener) in restricted {
        let address = address(listener)?;
        let scheme = if *name == "metrics" && address.ip().is_loopback() { "http" } else { scheme };
        endpoints.push((*name, format!("{scheme}://{}", shown(address))));
    }
    if let Some(portal) = portal {
        endpoints.push(("portal", format!("{scheme}://{}", shown(address(portal)?))));
    }
    let (public_address, peer_address) = (shown(address(public)?), shown(address(peer)?));
    let env = real_env(&settings, tls.with_replicas(&settings)).await.map_err(|error| failure(error.into()))?;
    let env = Env { clock: extension.wrap_clock(env.clock.clone()), ..env };
    let supervisor = env.supervisor.clone();
    let inputs = (Arc::new(Mutex::new(hangup)), tls.clone());
    let _renews = supervisor.restarting_with("SIGHUP", inputs, |(hangup, tls)| renew_at_hangup(hangup, tls));
    let (province, number) = (settings.node.province.clone(), settings.node.number);
    let raft_address = shown(settings.listen.raft);
    let others = Client::new("node", tls.link());
    secrets::check_at_start(&others, &settings).await?;
    known_secrets::check(&settings.node.data_dir, &settings)?;
    if let Some(lost) = known_secrets::lost(&settings.node.data_dir, &settings) {
        tracing::warn!("{lost}; copy the secrets from a working node");
    }
    let shared = settings.clone();
    let node = Node::start(settings, env, listeners).await.map_err(failure)?;
    let mut dirs = vec![shared.node.data_dir.clone()];
    dirs.extend(backup::start_backup(node.context()));
    let inputs = (others.clone(), node.context().replica.clone(), shared.clone());
    let _explains = supervisor.restarting_with("leader wait", inputs, |(client, replica, settings)| {
        leader_wait::explain(client, replica, settings)
    });
    let (wrong_secret, mut wrong_secrets) = mpsc::unbounded_channel();
    let _compares = worker("secrets", node.context(), move |context| {
        let watching = secrets::watch(others.clone(), context, shared.clone(), dirs.clone());
        let wrong_secret = wrong_secret.clone();
        async move { drop(wrong_secret.send(watching.await)) }
    });
    let _audits = worker("start record", node.context(), audit_start);
    extension.on_start(node.context())?;
    if let Some(path) = &arguments.ready_file {
        let mut ready = json!({
            "pid": std::process::id(), "province": province, "node": number,
            "public_url": format!("{scheme}://{public_address}"), "peer_url": format!("{peer_scheme}://{peer_address}"),
            "raft_address": raft_address,
        });
        for (name, url) in &endpoints {
            ready[format!("{name}_url")] = url.as_str().into();
        }
        ready_file::write(path, &ready)?;
    }
    let pages: String = endpoints.iter().flat_map(|(name, url)| [" ", name, " ", url]).collect();
    printer.line(format!(
        "mpss node {number} of province {province} ready: public {scheme}://{public_address} peer \
         {peer_scheme}://{peer_address} raft {raft_address}{pages}"
    ));
    drop(starting);
    let running = systemd::Running::begin(node.context());
    tokio::select! {
        biased;
        reason = node.wait_fatal() => {
            node.fail(&reason).await;
            Err(Failure::stopped(format!("node {number} of province {province} stopped on a fatal error: {reason}")))
        }
        Some(reason) = wrong_secrets.recv() => Err(Failure::stopped(format!("node {number} of province {province} stopped on a fatal error: {reason}"))),
        signal = stop.wait() => {
            tracing::info!(signal, "stopping");
            running.stop().await;
            // Without a quorum the record cannot be written.
            let _ = tokio::time::timeout(AUDIT_RETRY_INTERVAL, audit_event(node.context().clone(), "stop")).await;
            match tokio::time::timeout(SHUTDOWN_TIMEOUT, node.shutdown()).await {
                Ok(()) => Ok(()),
                Err(_) => Err(Failure::stopped(format!("not stopped cleanly within {SHUTDOWN_TIMEOUT:?}"))),
            }
        }
    }
}

/// Audits the start, and the operator's notes on quarantines since the last one.
async fn audit_start(context: Context) {
    audit_event(context.clone(), "start").await;
    let path = super::quarantine::notes_file(&context.settings);
    let Ok(notes) = tokio::fs::read_to_string(&path).await else { return };
    for note in notes.lines() {
        let event = AuditEvent { reason: note.to_owned(), ..node_event(&context, "quarantine") };
        write_event(&context, event).await;
    }
    if let Err(error) = tokio::fs::remove_file(&path).await {
        tracing::warn!(%error, file = %path.display(), "the next start will audit these quarantines again");
    }
}

fn node_event(context: &Context, event: &str) -> AuditEvent {
    AuditEvent {
        action: format!("{NODE_EVENT}{event}"),
        actor: format!("node:{}", context.number),
        ..AuditEvent::default()
    }
}

/// Retries until the audit log has `event`.
async fn write_event(context: &Context, event: AuditEvent) {
    let staff = StaffAuth::new(context.clone());
    while staff.audit_before(event.clone()).await.is_err() {
        tokio::time::sleep(AUDIT_RETRY_INTERVAL).await;
    }
}

/// Writes the audit record of a start or stop, with the binary's version and commit, and the settings that are part
/// of the topology. Retries until it succeeds.
async fn audit_event(context: Context, event: &str) {
    let about = vec![
        format!("mpss:{}", env!("CARGO_PKG_VERSION")),
        format!("commit:{}", mpss_server::build::commit()),
        format!("auth:{:?}", context.settings.auth.mode).to_lowercase(),
        format!("site:{}", context.settings.node.site),
        format!("provinces:{}", context.settings.provinces.keys().cloned().collect::<Vec<_>>().join(",")),
    ];
    write_event(&context, AuditEvent { about, ..node_event(&context, event) }).await;
}

/// Raises the soft limit of open files, often 1024, to the hard limit.
fn raise_open_file_limit() {
    let limit = getrlimit(Resource::Nofile);
    if limit.current != limit.maximum
        && let Err(error) = setrlimit(Resource::Nofile, Rlimit { current: limit.maximum, maximum: limit.maximum })
    {
        tracing::warn!(%error, "cannot raise the limit of open files");
    }
}

async fn renew_at_hangup(hangup: Arc<Mutex<Signal>>, tls: NodeTls) {
    let mut hangup = hangup.lock().await;
    while hangup.recv().await.is_some() {
        tls.renew();
    }
}

fn address(listener: &TcpListener) -> Result<SocketAddr, Failure> {
    listener.local_addr().map_err(|error| Failure::start(error.to_string()))
}

fn failure(error: NodeError) -> Failure {
    let message = error_chain(&error);
    match error {
        NodeError::Plan(_)
        | NodeError::Help(_)
        | NodeError::Unreadable { .. }
        | NodeError::Tls(_)
        | NodeError::AuthMode { .. } => Failure::usage(message),
        _ => Failure::start(message),
    }
}
