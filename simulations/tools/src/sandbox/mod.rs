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
use mpss_harness::launcher::DataDir;
use mpss_partners::faults::FaultInjector;
use mpss_server::development;
use parking_lot::Mutex;
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::sync::{mpsc, watch};

use crate::command_line::stop_signal::StopSignal;
use crate::command_line::{Failure, Printer, SandboxArguments, client_runtime, ready_file};
use crate::demo::cluster::DemoCluster;

mod proxy;
mod relay;
mod settings;
mod subscribers;
mod test_data;
mod traffic;

use relay::WebhookRelay;
use subscribers::Subscribers;
use test_data::TestData;
use traffic::TrafficLog;
pub(crate) use traffic::{Direction, Exchange};

/// Shared state of the sandbox proxy. Cheap to clone.
#[derive(Clone)]
struct Sandbox {
    /// Faults injected into the SP's requests.
    request_faults: Arc<FaultInjector>,
    /// Faults injected into webhooks.
    webhook_faults: Arc<FaultInjector>,
    traffic: TrafficLog,
    nodes: Arc<proxy::Nodes>,
    relay: Arc<WebhookRelay>,
    subscribers: Subscribers,
    test_data: Arc<Mutex<Value>>,
    /// Requests that the leader be killed and restarted.
    crash: mpsc::UnboundedSender<()>,
}

/// Runs `mpss sandbox`.
pub(crate) fn run(arguments: &SandboxArguments, printer: &mut Printer) -> Result<(), Failure> {
    let mut dir = DataDir::open(None, "sandbox")?;
    dir.start_logs(&arguments.log)?;
    let runtime = client_runtime()?;
    let ended = runtime.block_on(serve(arguments, dir.path(), printer));
    runtime.shutdown_background();
    ended.map_err(|failure| dir.keep_on_failure(failure))
}

async fn serve(arguments: &SandboxArguments, dir: &Path, printer: &mut Printer) -> Result<(), Failure> {
    let mut stop = StopSignal::listen()?;
    let failed = |error: std::io::Error| Failure::start(format!("--listen {}: {error}", arguments.listen));
    let listener = std::net::TcpListener::bind(arguments.listen).map_err(failed)?;
    let url = format!("http://{}", listener.local_addr().map_err(failed)?);
    // The nodes receive the SP's own `Host` header, because its signature covers it.
    let local_only = arguments.listen.ip().is_loopback();
    let plan = settings::plan(arguments.starts_at).set(format!("auth.local_only = {local_only}"));
    let cluster = tokio::select! {
        biased;
        cluster = DemoCluster::start(dir, plan, |_, _| {}) => cluster?,
        signal = stop.wait() => return Err(Failure::start(format!("{signal} before it was ready"))),
    };
    let caller = development::client("sandbox");
    let nodes = cluster.urls(test_data::home());
    let webhook_url =
        arguments.webhook_url.clone().unwrap_or_else(|| format!("{}/sps/sandbox/webhooks", cluster.sp_url()));
    let data = test_data::create(&caller, &nodes, &url).await?;
    let signers = settings::signers(&cluster.nodes()[0].config)?;
    let (crash, mut crashes) = mpsc::unbounded_channel();
    let exchanges = TrafficLog::new();
    let sandbox = Sandbox {
        request_faults: Arc::new(FaultInjector::new(arguments.seed)),
        webhook_faults: Arc::new(FaultInjector::new(arguments.seed)),
        nodes: Arc::new(proxy::Nodes::new(&nodes)?),
        relay: Arc::new(WebhookRelay::new(&webhook_url, signers, exchanges.clone())?),
        subscribers: Subscribers::of(&data),
        test_data: Arc::new(Mutex::new(data.to_json(&url, &webhook_url))),
        traffic: exchanges,
        crash,
    };
    sandbox.test_data.lock()["simulators"] = json!(cluster.simulators());
    sandbox.test_data.lock()["provinces"] = json!({ test_data::home().to_string(): nodes });
    sandbox.test_data.lock()["cdr_dirs"] = cluster.dirs(|settings| &settings.cdr_dir);
    sandbox.test_data.lock()["inboxes"] = cluster.dirs(|settings| &settings.inbox);
    tokio::spawn(sandbox.subscribers.clone().run(cluster.sms().clone()));
    let (end, ended) = watch::channel(false);
    let router = if local_only { mpss_http::local_only::restrict(sandbox.router()) } else { sandbox.router() };
    tokio::spawn(mpss_partners::serve(listener, router, ended));
    print_instructions(&data, &url, &webhook_url, &cluster, printer);
    if let Some(path) = &arguments.ready_file {
        ready_file::write(path, &sandbox.test_data.lock())?;
    }
    let ended = loop {
        tokio::select! {
            biased;
            reason = cluster.wait_fatal() => break Err(Failure::stopped(reason)),
            _ = stop.wait() => break Ok(()),
            Some(()) = crashes.recv() => {
                let leader = cluster.leader(test_data::home()).await?;
                leader.kill();
                cluster.restart(&leader).await?;
            }
        }
    };
    printer.line("\nstopping");
    let _ = end.send(true);
    cluster.stop();
    ended
}

impl Sandbox {
    fn router(&self) -> Router {
        Router::new()
            .route("/sandbox", get(show))
            .route("/sandbox/sp", put(set_sp))
            .route("/sandbox/traffic", get(traffic::list))
            .route("/sandbox/webhooks", post(relay::resend))
            .route(test_data::WEBHOOKS_PATH, post(relay::receive))
            .route("/sandbox/subscribers/{msisdn}", put(subscribers::set_behaviour))
            .fallback(proxy::forward)
            .layer(axum::extract::DefaultBodyLimit::disable())
            .with_state(self.clone())
            .merge(self.request_faults.router("/sandbox/request-faults"))
            .merge(self.webhook_faults.router("/sandbox/webhook-faults"))
    }
}

async fn show(State(sandbox): State<Sandbox>) -> Json<Value> {
    let mut shown = sandbox.test_data.lock().clone();
    shown["request_faults"] = json!(sandbox.request_faults.profile());
    shown["webhook_faults"] = json!(sandbox.webhook_faults.profile());
    shown["last_exchange"] = json!(sandbox.traffic.last());
    Json(shown)
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Sp {
    webhook_url: String,
}

/// Sets the SP's webhook URL.
async fn set_sp(State(sandbox): State<Sandbox>, Json(sp): Json<Sp>) -> Json<Value> {
    sandbox.relay.set_url(&sp.webhook_url);
    let mut data = sandbox.test_data.lock();
    data["webhook_url"] = json!(sp.webhook_url);
    Json(data.clone())
}

fn print_instructions(data: &TestData, url: &str, webhook_url: &str, cluster: &DemoCluster, printer: &mut Printer) {
    printer.heading("沙箱 Sandbox: a province of three replicas, for one SP");
    for (name, value) in [
        ("platform URL", url),
        ("webhook URL", webhook_url),
        ("SP id", &data.sp),
        ("keyid (hmac-sha256)", &data.key_id),
        ("secret, hex", &data.secret),
        ("product, 1.00 yuan", &data.product),
        ("product, open amount", &data.open_amount_product),
        ("simulated SP", &cluster.sp_url()),
        ("custody bank", &cluster.simulators()["custody"]),
        ("clock and nodes", &cluster.simulators()["clock"]),
    ] {
        printer.line(format!("  {name:<26} {value}"));
    }
    for (response, numbers) in &data.subscribers {
        printer.line(format!("  {:<26} {}", format!("subscriber: {response}"), numbers.join("  ")));
    }
    printer.line(format!("  {:<26} {}", "payment password", test_data::PASSWORD));
    printer.heading("Try it");
    printer.line(format!("  curl {url}/sandbox"));
    printer.line(format!("  curl {url}/sandbox/traffic"));
    for (what, body) in [("request-faults", "{\"next\": [\"response_lost\"]}"), ("webhook-faults", "{\"dead\": true}")]
    {
        let json = "-H 'content-type: application/json'";
        printer.line(format!("  curl -X PUT {url}/sandbox/{what} {json} -d '{body}'"));
    }
    printer.line(format!("  mpss sandbox conformance {url}"));
    printer.line("\nno data is kept; press Ctrl-C to stop");
}
