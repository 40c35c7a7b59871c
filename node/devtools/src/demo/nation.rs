//! A cluster on threads of this process with its control endpoint, as the demo and the sandbox run it.

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::ops::Deref;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use mpss_core::staff::built_in;
use mpss_domain::ProvinceId;
use mpss_node::command_line::secret_files::write_private;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tokio::sync::watch;

use crate::command_line::Failure;
use crate::launcher::{Cluster, Node, Plan, Secret, Simulator};

/// Provinces of the demo, by code; the national platform first.
pub(crate) const PROVINCES: [u8; 4] = [0, 11, 44, 51];
/// The province of the built-in SP user's SP.
pub(crate) const SP_PROVINCE: u8 = 44;
/// Interval between two checks of a condition.
pub(crate) const LOOK_PAUSE: Duration = Duration::from_millis(50);
/// Timeout of one status request.
pub(crate) const LOOK_MAX: Duration = Duration::from_secs(3);

/// Returns the provinces of the demo.
pub(crate) fn provinces() -> Vec<ProvinceId> {
    PROVINCES.map(|code| ProvinceId::new(code).expect("a province or the national platform")).to_vec()
}

/// Returns the base URLs of the subscriber portals of a province, in development mode.
pub(crate) fn portals(cluster: &Cluster, province: ProvinceId) -> Vec<String> {
    cluster.nodes_of(province).iter().map(|node| format!("http://{}", node.portal)).collect()
}

/// A running cluster and its control endpoint. Dropping it kills the nodes.
pub(crate) struct Nation {
    pub(crate) cluster: Arc<Cluster>,
    /// The endpoint at which testers advance the clocks and stop nodes.
    control: SocketAddr,
    _stop_control: watch::Sender<bool>,
    history: History,
}

/// The results of earlier runs in the same data directory.
#[derive(Default, Serialize, Deserialize)]
struct History {
    /// Number of scripted days so far; each has its own subscribers.
    days: u64,
    /// The id of the built-in SP user's SP.
    portal_sp: Option<String>,
}

impl Nation {
    /// Starts `plan` in `dir` and waits until every node is ready.
    pub(crate) async fn start(dir: &Path, plan: Plan, progress: impl FnMut(&Node, &str)) -> Result<Self, Failure> {
        let cluster = Arc::new(Cluster::create(dir, plan)?);
        cluster.start(progress).await?;
        let history = match std::fs::read(history_file(dir)) {
            Ok(bytes) => serde_json::from_slice(&bytes)
                .map_err(|error| Failure::start(format!("{}: {error}", history_file(dir).display())))?,
            Err(_) => History::default(),
        };
        let failed = |error: std::io::Error| Failure::start(format!("the control endpoint: {error}"));
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).map_err(failed)?;
        let control = listener.local_addr().map_err(failed)?;
        let (stop_control, stopped) = watch::channel(false);
        tokio::spawn(mpss_simulators::serve(listener, super::control::router(cluster.clone()), stopped));
        Ok(Self { cluster, control, _stop_control: stop_control, history })
    }

    /// Records the start of another scripted day and returns its number.
    pub(crate) fn begin_day(&mut self) -> Result<u64, Failure> {
        self.history.days += 1;
        self.save_history()?;
        Ok(self.history.days - 1)
    }

    fn save_history(&self) -> Result<(), Failure> {
        write_private(&history_file(self.dir()), &json!(self.history).to_string())
    }

    /// Returns the content of `--ready-file`.
    pub(crate) fn ready_file(&self) -> Value {
        let others = provinces().into_iter().filter(|province| !province.is_national());
        let urls: Value = others.map(|province| (province.to_string(), self.urls(province))).collect();
        let portals: Value = provinces().into_iter().map(|code| (code.to_string(), portals(self, code))).collect();
        let key = |secret: Secret| hex::encode(self.secret(secret));
        json!({
            "national": self.urls(ProvinceId::NATIONAL),
            "provinces": urls,
            "cdr_folders": self.folders(|settings| &settings.cdr_folder),
            "inboxes": self.folders(|settings| &settings.inbox),
            "portals": portals,
            "simulators": self.simulators(),
            "door_keys": { "bank": key(Secret::Bank), "upp": key(Secret::Upp), "sms": key(Secret::Sms) },
        })
    }

    /// Returns one of the accounting directories of each running node, by province.
    pub(crate) fn folders(&self, which: fn(&mpss_config::AccountingSettings) -> &String) -> Value {
        let of_node = |node: Arc<Node>| {
            let settings = node.context()?.settings;
            let folder = settings.node.data_dir.join(which(&settings.accounting));
            Some(std::path::absolute(&folder).unwrap_or(folder).display().to_string())
        };
        let of_province =
            |code: ProvinceId| (code.to_string(), self.nodes_of(code).into_iter().map(of_node).collect::<Value>());
        self.province_ids().into_iter().map(of_province).collect()
    }

    /// Returns the control URL of each simulator, by name.
    pub(crate) fn simulators(&self) -> BTreeMap<&'static str, String> {
        use Simulator::{Bank, Ismp, Recharge, Sms, Sp, Upp};
        let mut all = vec![("sp", Sp), ("sms", Sms)];
        if self.plan().has_rails {
            all.extend([("ismp", Ismp), ("bank", Bank), ("recharge", Recharge), ("upp", Upp)]);
        }
        let urls = all.into_iter().map(|(name, simulator)| (name, self.simulator_url(simulator)));
        urls.chain([("clock", format!("http://{}", self.control))]).collect()
    }

    /// Returns the id of the built-in SP user's SP, once it is admitted.
    pub(crate) fn portal_sp(&self) -> Option<&str> {
        self.history.portal_sp.as_deref()
    }

    /// Admits the SP of the built-in SP user, unless that was done in an earlier run.
    pub(crate) async fn admit_portal_sp(&mut self) -> Result<(), Failure> {
        if self.portal_sp().is_some() {
            return Ok(());
        }
        let body = json!({ "name": "珠江商户", "notice_url": format!("{}/sps/portal/notices", self.sp_url()) });
        let answer = self.new_client("portal").post(&self.urls(SP_PROVINCE), "/v1/sps", &body).await?;
        if !answer.is_success() {
            return Err(Failure::start(format!("the portal's SP is not admitted: {answer}")));
        }
        let failed = |why: String| Failure::start(format!("the SP's user was not added: {why}"));
        let node = self.nodes_of(SP_PROVINCE).iter().find_map(|node| node.context());
        let node = node.ok_or_else(|| failed("no node runs".to_owned()))?;
        let sp = answer.text("sp_id").parse().map_err(|_| failed(answer.to_string()))?;
        built_in::add_sp_user(&node, sp).await.map_err(|error| failed(error.to_string()))?;
        self.history.portal_sp = Some(answer.text("sp_id").to_owned());
        self.save_history()
    }
}

fn history_file(dir: &Path) -> PathBuf {
    dir.join("demo.json")
}

impl Deref for Nation {
    type Target = Cluster;

    fn deref(&self) -> &Cluster {
        &self.cluster
    }
}

/// Tasks hold the cluster too and may outlive the nation; its nodes must not.
impl Drop for Nation {
    fn drop(&mut self) {
        self.cluster.stop();
    }
}
