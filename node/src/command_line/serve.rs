//! `mpss serve`: runs one node in this process.

use std::net::TcpListener;
use std::sync::Arc;
use std::time::Duration;

use mpss_api_types::Client;
use mpss_config::Settings;
use mpss_core::context::Context;
use mpss_core::seams::real_seams;
use mpss_core::staff::Staff;
use mpss_domain::audit::NODE_EVENT;
use mpss_domain::audit::notes::Note;
use mpss_runtime::{Clock, Seams};
use serde_json::json;
use tokio::signal::unix::{SignalKind, signal};

use super::arguments::ServeArguments;
use super::exit::{Failure, told};
use super::printer::Printer;
use super::ready_file;
use super::stop_signal::StopSignal;
use super::{backup, known_secrets, secrets, waiting};
use crate::node::{Listeners, Node, NodeError, NodeTls};
use crate::telemetry::{LogTarget, NodeMetrics, start_logs};

/// Timeout of a graceful shutdown.
const SHUTDOWN_MAX: Duration = Duration::from_secs(15);
/// Retry interval for writing an audit record, and the timeout of the record at shutdown.
const NOTE_PAUSE: Duration = Duration::from_secs(1);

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
    let settings =
        Settings::load(arguments.config.as_deref(), std::env::vars()).map_err(|error| Failure::usage(told(&error)))?;
    start_logs(&settings.telemetry.log, &settings.telemetry.format, LogTarget::Stderr).map_err(Failure::usage)?;
    NodeMetrics::of(&settings.node.province, settings.node.number).adopt_process();
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .thread_name("mpss")
        .enable_all()
        .build()
        .map_err(|error| Failure::start(format!("cannot start the runtime: {error}")))?;
    let ended = runtime.block_on(serve(arguments, settings, extension, printer));
    // Do not wait for remaining tasks, such as requests to other provinces.
    runtime.shutdown_background();
    ended
}

async fn serve(
    arguments: &ServeArguments,
    settings: Settings,
    extension: &mut dyn Extension,
    printer: &mut Printer,
) -> Result<(), Failure> {
    let mut stop = StopSignal::listen()?;
    let listeners = Listeners::bind(&settings).map_err(failure)?;
    let Listeners { public, peer, portal, proved, tls } = &listeners;
    renew_at_hangup(tls.clone())?;
    let peer_scheme = if tls.is_on() { "https" } else { "http" };
    let scheme = if tls.is_for_callers() { "https" } else { "http" };
    let mut doors = Vec::new();
    for (_, name, listener) in proved {
        let address = address(listener)?;
        let scheme = if *name == "metrics" && address.ip().is_loopback() { "http" } else { scheme };
        doors.push((*name, format!("{scheme}://{address}")));
    }
    doors.extend(portal.as_ref().map(address).transpose()?.map(|address| ("portal", format!("{scheme}://{address}"))));
    let (public_address, peer_address) = (address(public)?, address(peer)?);
    let seams = real_seams(&settings, tls.with_replicas(&settings)).await.map_err(|error| failure(error.into()))?;
    let seams = Seams { clock: extension.wrap_clock(seams.clock.clone()), ..seams };
    let (province, number) = (settings.node.province.clone(), settings.node.number);
    let raft_address = settings.listen.raft;
    let others = Client::new("node", tls.link());
    secrets::check_at_start(&others, &settings).await?;
    known_secrets::check(&settings.node.data_dir, &settings)?;
    let shared = settings.clone();
    let node = Node::start(settings, seams, listeners).await.map_err(failure)?;
    let mut folders = vec![shared.node.data_dir.clone()];
    folders.extend(backup::keep(&shared, &node.context().replica)?);
    let _explains = tokio::spawn(waiting::explain(others.clone(), node.context().replica.clone(), shared.clone()));
    let other_secrets = secrets::watch(others, node.context().replica.clone(), shared, folders);
    let _notes = tokio::spawn(note_event(node.context().clone(), "start"));
    extension.on_start(node.context())?;
    if let Some(path) = &arguments.ready_file {
        let mut ready = json!({
            "pid": std::process::id(), "province": province, "node": number,
            "public_url": format!("{scheme}://{public_address}"), "peer_url": format!("{peer_scheme}://{peer_address}"),
            "raft_address": raft_address.to_string(),
        });
        for (name, url) in &doors {
            ready[format!("{name}_url")] = url.as_str().into();
        }
        ready_file::write(path, &ready)?;
    }
    let pages: String = doors.iter().flat_map(|(name, url)| [" ", name, " ", url]).collect();
    printer.line(format!(
        "mpss node {number} of province {province} ready: callers {scheme}://{public_address} provinces \
         {peer_scheme}://{peer_address} replicas {raft_address}{pages}"
    ));
    tokio::select! {
        biased;
        why = node.wait_fatal() => Err(Failure::stopped(format!("node {number} of province {province} stopped on a fatal error: {why}"))),
        why = other_secrets => Err(Failure::stopped(format!("node {number} of province {province} stopped on a fatal error: {why}"))),
        signal = stop.wait() => {
            tracing::info!(signal, "stopping");
            // Without a quorum the record cannot be written.
            let _ = tokio::time::timeout(NOTE_PAUSE, note_event(node.context().clone(), "stop")).await;
            match tokio::time::timeout(SHUTDOWN_MAX, node.shutdown()).await {
                Ok(()) => Ok(()),
                Err(_) => Err(Failure::stopped(format!("not stopped cleanly within {SHUTDOWN_MAX:?}"))),
            }
        }
    }
}

/// Writes the audit record of a start or stop, with the binary's version. Retries until it succeeds.
async fn note_event(context: Context, event: &str) {
    let (act, who) = (format!("{NODE_EVENT}{event}"), format!("node:{}", context.number));
    let about = vec![
        format!("mpss:{}", env!("CARGO_PKG_VERSION")),
        format!("auth:{:?}", context.settings.auth.mode).to_lowercase(),
    ];
    let (note, staff) =
        (Note { act, who, about, customer: None, reason: String::new(), refused: None }, Staff::new(context));
    while staff.note_before(note.clone()).await.is_err() {
        tokio::time::sleep(NOTE_PAUSE).await;
    }
}

fn renew_at_hangup(tls: NodeTls) -> Result<(), Failure> {
    let mut hangup =
        signal(SignalKind::hangup()).map_err(|error| Failure::start(format!("cannot listen for SIGHUP: {error}")))?;
    tokio::spawn(async move {
        while hangup.recv().await.is_some() {
            tls.renew();
        }
    });
    Ok(())
}

fn address(listener: &TcpListener) -> Result<std::net::SocketAddr, Failure> {
    listener.local_addr().map_err(|error| Failure::start(error.to_string()))
}

fn failure(error: NodeError) -> Failure {
    let what = told(&error);
    match error {
        NodeError::Plan(_)
        | NodeError::Portability(_)
        | NodeError::Unreadable { .. }
        | NodeError::Tls(_)
        | NodeError::AuthMode { .. } => Failure::usage(what),
        _ => Failure::start(what),
    }
}
