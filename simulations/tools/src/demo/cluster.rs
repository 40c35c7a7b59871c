//! A cluster on threads of this process with its control endpoint, as the demo and the sandbox run it.

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::ops::Deref;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use mpss_cli::secret_files::write_private;
use mpss_client::endpoints;
use mpss_core::staff::built_in;
use mpss_domain::{LogTime, ProvinceId};
use mpss_harness::launcher::{Cluster, Mode, Node, Plan, Secret, Simulator, credentials};
use mpss_runtime::Clock;
use mpss_server::development::UNLIMITED_CALLERS;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tokio::sync::watch;

use crate::command_line::{Failure, Printer};

/// Provinces of the demo, by code; the national platform first.
pub(crate) const PROVINCES: [u8; 4] = [0, 11, 44, 51];
/// The province of the built-in SP user's SP.
pub(crate) const SP_PROVINCE: u8 = 44;
/// Interval between two checks of a condition.
pub(crate) const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// Timeout of one status request.
pub(crate) const POLL_TIMEOUT: Duration = Duration::from_secs(3);

/// Returns the province with this code.
pub(crate) fn province(code: u8) -> ProvinceId {
    ProvinceId::new(code).expect("a province or the national platform")
}

/// Returns the provinces of the demo.
pub(crate) fn provinces() -> Vec<ProvinceId> {
    PROVINCES.map(province).to_vec()
}

/// Returns the base URLs of the subscriber portals of a province, in development mode.
pub(crate) fn portals(cluster: &Cluster, province: ProvinceId) -> Vec<String> {
    cluster.nodes_of(province).iter().map(|node| format!("http://{}", node.portal)).collect()
}

/// A running cluster and its control endpoint. Dropping it kills the nodes.
pub(crate) struct DemoCluster {
    pub(crate) cluster: Arc<Cluster>,
    /// The endpoint at which testers advance the clocks and stop nodes.
    control: SocketAddr,
    _stop_control: watch::Sender<bool>,
    state: DemoState,
    is_new: bool,
}

/// The results of earlier runs in the same data directory.
#[derive(Default, Serialize, Deserialize)]
struct DemoState {
    /// Number of scripted days so far; each has its own subscribers.
    days: u64,
    /// The id of the built-in SP user's SP.
    portal_sp: Option<String>,
}

impl DemoCluster {
    /// Starts `plan` in `dir` and waits until every node is ready.
    pub(crate) async fn start(dir: &Path, plan: Plan, progress: impl FnMut(&Node, &str)) -> Result<Self, Failure> {
        let cluster = Arc::new(Cluster::create(dir, plan)?);
        cluster.start(progress).await?;
        let is_new = !state_file(dir).exists();
        let state = match std::fs::read(state_file(dir)) {
            Ok(bytes) => serde_json::from_slice(&bytes)
                .map_err(|error| Failure::start(format!("{}: {error}", state_file(dir).display())))?,
            Err(_) => DemoState::default(),
        };
        let failed = |error: std::io::Error| Failure::start(format!("the control endpoint: {error}"));
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).map_err(failed)?;
        let control = listener.local_addr().map_err(failed)?;
        let (stop_control, stopped) = watch::channel(false);
        tokio::spawn(mpss_partners::serve(listener, super::control::router(cluster.clone()), stopped));
        Ok(Self { cluster, control, _stop_control: stop_control, state, is_new })
    }

    /// Returns `true` if no demo has run in the data directory before.
    pub(crate) const fn is_new(&self) -> bool {
        self.is_new
    }

    /// Returns the business time.
    pub(crate) fn now(&self) -> LogTime {
        LogTime(self.clocks.external.wall_ms())
    }

    /// Records the start of another scripted day and returns its number.
    pub(crate) fn begin_day(&mut self) -> Result<u64, Failure> {
        self.state.days += 1;
        self.save_state()?;
        Ok(self.state.days - 1)
    }

    /// Marks the data directory as used, and creates the built-in users and channels of a [`production`] plan.
    pub(crate) async fn provision(&mut self) -> Result<(), Failure> {
        self.begin_day()?;
        let contexts = self.nodes().into_iter().filter_map(|node| node.context());
        futures::future::join_all(contexts.map(credentials::provision)).await;
        Ok(())
    }

    fn save_state(&self) -> Result<(), Failure> {
        write_private(&state_file(self.dir()), &json!(self.state).to_string())
    }

    /// Returns the content of `--ready-file`.
    pub(crate) fn ready_file(&self) -> Value {
        let others = provinces().into_iter().filter(|province| !province.is_national());
        let urls: Value = others.map(|province| (province.to_string(), self.urls(province))).collect();
        let portals: Value = provinces().into_iter().map(|code| (code.to_string(), portals(self, code))).collect();
        json!({
            "national": self.urls(ProvinceId::NATIONAL),
            "provinces": urls,
            "cdr_dirs": self.dirs(|settings| &settings.cdr_dir),
            "inboxes": self.dirs(|settings| &settings.inbox),
            "portals": portals,
            "simulators": self.simulators(),
            "inbound_keys": self.inbound_keys(),
        })
    }

    /// Returns the keys with which partners sign their requests, in hex, by partner and province.
    pub(crate) fn inbound_keys(&self) -> Value {
        let key = |secret: fn(ProvinceId) -> Secret| -> Value {
            provinces().into_iter().map(|code| (code.to_string(), hex::encode(self.secret(secret(code))))).collect()
        };
        json!({
            "bank": key(Secret::Bank), "ismp": key(Secret::Ismp), "upp": key(Secret::Upp), "sms": key(Secret::Sms),
            "bank:icbc": key(Secret::SecondBank), "voice": key(Secret::Voice),
        })
    }

    /// Returns one of the accounting directories of each running node, by province.
    pub(crate) fn dirs(&self, which: fn(&mpss_config::AccountingSettings) -> &String) -> Value {
        let of_node = |node: Arc<Node>| {
            let settings = node.context()?.settings;
            let dir = settings.node.data_dir.join(which(&settings.accounting));
            Some(std::path::absolute(&dir).unwrap_or(dir).display().to_string())
        };
        let of_province =
            |code: ProvinceId| (code.to_string(), self.nodes_of(code).into_iter().map(of_node).collect::<Value>());
        self.province_ids().into_iter().map(of_province).collect()
    }

    /// Returns the control URL of each simulator, by name.
    pub(crate) fn simulators(&self) -> BTreeMap<&'static str, String> {
        use Simulator::{Bank, Ismp, Recharge, SecondBank, Sms, Sp, Upp};
        let mut all = vec![("sp", Sp), ("sms", Sms)];
        if self.plan().has_rails {
            all.extend([
                ("ismp", Ismp),
                ("bank", Bank),
                ("bank:icbc", SecondBank),
                ("recharge", Recharge),
                ("identity", Recharge),
                ("upp", Upp),
                ("isag", Sp),
            ]);
        }
        all.push(("custody", Bank));
        let urls = all.into_iter().map(|(name, simulator)| (name, self.simulator_url(simulator)));
        urls.chain([("clock", format!("http://{}", self.control))]).collect()
    }

    /// Returns the id of the built-in SP user's SP, once it is admitted.
    pub(crate) fn portal_sp(&self) -> Option<&str> {
        self.state.portal_sp.as_deref()
    }

    /// Admits the SP of the built-in SP user, unless that was done in an earlier run.
    pub(crate) async fn admit_portal_sp(&mut self) -> Result<(), Failure> {
        if self.portal_sp().is_some() {
            return Ok(());
        }
        let admit = endpoints::admit_sp("珠江商户", &format!("{}/sps/portal/webhooks", self.sp_url()));
        let response = self.new_client("portal").send(&self.urls(SP_PROVINCE), &admit).await?;
        if !response.is_success() {
            return Err(Failure::start(format!("the portal's SP is not admitted: {response}")));
        }
        let failed = |reason: String| Failure::start(format!("the SP's user was not added: {reason}"));
        let node = self.nodes_of(SP_PROVINCE).iter().find_map(|node| node.context());
        let node = node.ok_or_else(|| failed("no node runs".to_owned()))?;
        let sp = response.text("sp_id").parse().map_err(|_| failed(response.to_string()))?;
        built_in::add_sp_user(&node, sp).await.map_err(|error| failed(error.to_string()))?;
        self.state.portal_sp = Some(response.text("sp_id").to_owned());
        self.save_state()
    }
}

/// Starts `plan` in `dir`, with a progress bar on a terminal.
pub(super) async fn start_with_bar(dir: &Path, plan: Plan, printer: &Printer) -> Result<DemoCluster, Failure> {
    let target = if printer.is_terminal() { ProgressDrawTarget::stderr() } else { ProgressDrawTarget::hidden() };
    let nodes: u64 = plan.provinces.iter().map(|(_, replicas)| replicas).sum();
    let bar = ProgressBar::with_draw_target(Some(2 * nodes), target);
    let style = ProgressStyle::with_template("  {bar:32} {pos}/{len} {msg}").expect("a valid template");
    bar.set_style(style);
    let started = DemoCluster::start(dir, plan, |node, state| {
        bar.inc(1);
        bar.set_message(format!("{} {state}", node.name()));
    })
    .await;
    bar.finish_and_clear();
    started
}

/// Gives `plan` production settings, a bank that binds cards, and SMPP. Fails if a demo has run in `dir` before.
pub(super) fn production(plan: Plan, dir: &Path) -> Result<Plan, Failure> {
    if state_file(dir).exists() {
        return Err(Failure::usage(
            "--data-dir: a demo has run in this directory, and the simulated bank keeps no data between runs; choose \
             a new directory",
        ));
    }
    let plan = Plan { has_rails: true, has_card_binding: true, has_smpp: true, ..plan };
    // All callers have one address. The limits on guessing stay.
    let rates = UNLIMITED_CALLERS.into_iter().filter(|line| !line.contains("failures"));
    Ok(rates
        .fold(plan.mode(Mode::Production), Plan::set)
        .set("portal.address_requests_per_second = 0")
        .set(format!("auth.verifying_channels = {:?}", built_in::CHANNEL.name)))
}

/// Returns the path of the file that marks `dir` as used by a demo.
fn state_file(dir: &Path) -> PathBuf {
    dir.join("demo.json")
}

impl Deref for DemoCluster {
    type Target = Cluster;

    fn deref(&self) -> &Cluster {
        &self.cluster
    }
}

/// Tasks hold the cluster too and may outlive the demo; its nodes must not.
impl Drop for DemoCluster {
    fn drop(&mut self) {
        self.cluster.stop();
    }
}
