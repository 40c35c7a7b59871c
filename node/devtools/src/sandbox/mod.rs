//! `mpss sandbox`: a province of three real nodes against which an SP tests its software, with fault injection.
//!
//! ```text
//!  SP ──signed requests──▶ request proxy ──▶ any node
//!  SP ◀─signed webhooks─── webhook relay ◀── the nodes' outbox
//!  simulated subscribers ◀──▶ SMSC simulator ◀──▶ nodes
//! ```
//!
//! The nodes are unmodified. Faults are injected by the proxy and the relay, which also record the traffic.

use std::path::Path;
use std::sync::Arc;

use axum::extract::State;
use axum::routing::{get, post, put};
use axum::{Json, Router};
use mpss_api::development;
use mpss_simulators::manner::Temper;
use parking_lot::Mutex;
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::sync::{mpsc, watch};

use crate::command_line::stop_signal::StopSignal;
use crate::command_line::{Failure, Printer, SandboxArguments, client_runtime, ready_file};
use crate::demo::nation::Nation;
use crate::launcher::DataDir;

mod cast;
mod front;
mod seen;
mod settings;
mod subscribers;
mod teller;

use cast::Cast;
use seen::Seen;
pub(crate) use seen::{Direction, Exchange};
use subscribers::Subscribers;
use teller::Teller;

/// Shared state of the sandbox proxy. Cheap to clone.
#[derive(Clone)]
struct Sandbox {
    /// Faults injected into the SP's requests.
    asking: Arc<Temper>,
    /// Faults injected into webhooks.
    telling: Arc<Temper>,
    seen: Seen,
    front: Arc<front::Nodes>,
    teller: Arc<Teller>,
    subscribers: Subscribers,
    cast: Arc<Mutex<Value>>,
    /// Requests that the leader be killed and restarted.
    crash: mpsc::UnboundedSender<()>,
}

/// Runs `mpss sandbox`.
pub(crate) fn run(arguments: &SandboxArguments, printer: &mut Printer) -> Result<(), Failure> {
    let mut folder = DataDir::open(None, "sandbox")?;
    folder.start_logs(&arguments.log)?;
    let runtime = client_runtime()?;
    let ended = runtime.block_on(serve(arguments, folder.path(), printer));
    runtime.shutdown_background();
    ended.map_err(|failure| folder.keep_for(failure))
}

async fn serve(arguments: &SandboxArguments, folder: &Path, printer: &mut Printer) -> Result<(), Failure> {
    let mut stop = StopSignal::listen()?;
    let failed = |error: std::io::Error| Failure::start(format!("--listen {}: {error}", arguments.listen));
    let listener = std::net::TcpListener::bind(arguments.listen).map_err(failed)?;
    let url = format!("http://{}", listener.local_addr().map_err(failed)?);
    let nation = tokio::select! {
        biased;
        nation = Nation::start(folder, settings::plan(arguments.starts_at), |_, _| {}) => nation?,
        signal = stop.wait() => return Err(Failure::start(format!("{signal} before it was ready"))),
    };
    let caller = development::client("sandbox");
    let nodes = nation.urls(cast::home());
    let notice_url = arguments.notice_url.clone().unwrap_or_else(|| format!("{}/sps/sandbox/notices", nation.sp_url()));
    let cast = cast::play_in(&caller, &nodes, &url).await?;
    let signers = settings::signers(&nation.nodes()[0].config)?;
    let (crash, mut crashes) = mpsc::unbounded_channel();
    let seen = Seen::new();
    let sandbox = Sandbox {
        asking: Arc::new(Temper::new(arguments.seed)),
        telling: Arc::new(Temper::new(arguments.seed)),
        front: Arc::new(front::Nodes::new(&nodes)?),
        teller: Arc::new(Teller::new(&notice_url, signers, seen.clone())?),
        subscribers: Subscribers::of(&cast),
        cast: Arc::new(Mutex::new(cast.shown(&url, &notice_url))),
        seen,
        crash,
    };
    sandbox.cast.lock()["simulators"] = json!(nation.simulators());
    sandbox.cast.lock()["provinces"] = json!({ cast::home().to_string(): nodes });
    sandbox.cast.lock()["cdr_folders"] = nation.folders(|settings| &settings.cdr_folder);
    sandbox.cast.lock()["inboxes"] = nation.folders(|settings| &settings.inbox);
    tokio::spawn(sandbox.subscribers.clone().answer(nation.sms().clone()));
    let (end, ended) = watch::channel(false);
    tokio::spawn(mpss_simulators::serve(listener, sandbox.router(), ended));
    introduce(&cast, &url, &notice_url, &nation, printer);
    if let Some(path) = &arguments.ready_file {
        ready_file::write(path, &sandbox.cast.lock())?;
    }
    let ended = loop {
        tokio::select! {
            biased;
            why = nation.wait_fatal() => break Err(Failure::stopped(why)),
            _ = stop.wait() => break Ok(()),
            Some(()) = crashes.recv() => {
                let leader = nation.leader(cast::home()).await?;
                leader.kill();
                nation.restart(&leader).await?;
            }
        }
    };
    printer.line("\nstopping");
    let _ = end.send(true);
    nation.stop();
    ended
}

impl Sandbox {
    fn router(&self) -> Router {
        Router::new()
            .route("/sandbox", get(show))
            .route("/sandbox/sp", put(set_sp))
            .route("/sandbox/traffic", get(seen::list))
            .route("/sandbox/notices", post(teller::tell_again))
            .route(cast::NOTICES_PATH, post(teller::take))
            .route("/sandbox/subscribers/{msisdn}", put(subscribers::behave))
            .fallback(front::pass)
            .layer(axum::extract::DefaultBodyLimit::disable())
            .with_state(self.clone())
            .merge(self.asking.router("/sandbox/request-faults"))
            .merge(self.telling.router("/sandbox/webhook-faults"))
    }
}

async fn show(State(sandbox): State<Sandbox>) -> Json<Value> {
    let mut shown = sandbox.cast.lock().clone();
    shown["request_faults"] = json!(sandbox.asking.manner());
    shown["webhook_faults"] = json!(sandbox.telling.manner());
    shown["last_exchange"] = json!(sandbox.seen.last());
    Json(shown)
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Sp {
    notice_url: String,
}

/// Sets the SP's webhook URL.
async fn set_sp(State(sandbox): State<Sandbox>, Json(sp): Json<Sp>) -> Json<Value> {
    sandbox.teller.tell_at(&sp.notice_url);
    let mut cast = sandbox.cast.lock();
    cast["notice_url"] = json!(sp.notice_url);
    Json(cast.clone())
}

fn introduce(cast: &Cast, url: &str, notice_url: &str, nation: &Nation, printer: &mut Printer) {
    printer.heading("沙箱 Sandbox: a province of three replicas, for one SP");
    for (name, value) in [
        ("platform URL", url),
        ("webhook URL", notice_url),
        ("SP id", &cast.sp),
        ("keyid (hmac-sha256)", &cast.key_id),
        ("secret, hex", &cast.secret),
        ("product, 1.00 yuan", &cast.product),
        ("simulated SP", &nation.sp_url()),
        ("clock and nodes", &nation.simulators()["clock"]),
    ] {
        printer.line(format!("  {name:<26} {value}"));
    }
    for (answer, numbers) in &cast.subscribers {
        printer.line(format!("  {:<26} {}", format!("subscriber: {answer}"), numbers.join("  ")));
    }
    printer.line(format!("  {:<26} {}", "payment password", cast::PASSWORD));
    printer.heading("Try it");
    printer.line(format!("  curl {url}/sandbox"));
    printer.line(format!("  curl {url}/sandbox/traffic"));
    for (what, body) in [("request-faults", "{\"next\": [\"answer_lost\"]}"), ("webhook-faults", "{\"dead\": true}")] {
        let json = "-H 'content-type: application/json'";
        printer.line(format!("  curl -X PUT {url}/sandbox/{what} {json} -d '{body}'"));
    }
    printer.line(format!("  mpss sp-conformance --sandbox {url}"));
    printer.line("\nno data is kept; press Ctrl-C to stop");
}
