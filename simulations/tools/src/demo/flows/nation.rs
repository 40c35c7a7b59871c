//! A recorded nation in which flows run one after another, so that every message belongs to the running flow.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use mpss_client::{endpoints, yuan};
use mpss_domain::{EffectId, Msisdn, ProvinceId};
use mpss_harness::launcher::{Adapter, Cluster, Ledgers, Plan, Runner};
use mpss_routing::{Subscribers, national_plan, subscribers_of};
use mpss_steps::{Interceptor, IsagLogin, RunResult, Script, Sp};
use parking_lot::Mutex;

use super::test_bed::DemoTestBed;
use crate::command_line::{Failure, pepper};
use crate::demo::cluster::{DemoCluster, production};
use crate::demo::office::Office;

/// Timeout for the work that a flow has left to end. It exceeds a request timeout and the longest backoff of the outbox.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(15);
/// Interval between two checks for pending work.
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// The nodes and simulators of a series of flows. Dropping it kills the nodes.
pub(crate) struct FlowNation {
    pub(crate) cluster: DemoCluster,
    /// The SP behind the ISAG in each province that needs one.
    pub(super) isag_sps: BTreeMap<ProvinceId, Sp>,
    pub(super) interceptor: Interceptor,
    unused_numbers: Mutex<BTreeMap<ProvinceId, Subscribers>>,
    runs: AtomicU64,
    /// The clearing differences after the last flow; see [`differences`].
    differences: Mutex<Vec<String>>,
}

impl FlowNation {
    /// Returns the plan of a nation in `dir` that can run `scripts`. Its nodes send through `interceptor`.
    pub(crate) fn plan(
        scripts: &[Script],
        replicas: u64,
        dir: &Path,
        interceptor: &Interceptor,
    ) -> Result<Plan, Failure> {
        let provinces: BTreeSet<_> = scripts.iter().flat_map(Script::provinces).copied().collect();
        let plan = Plan::new(Runner::Threads, &Vec::from_iter(provinces), replicas).shared_machine();
        let interceptor = interceptor.clone();
        let adapter =
            Some(Adapter(Arc::new(move |external, province, env| interceptor.install(external, province, env))));
        let plan = production(Plan { is_recorded: true, adapter, ..plan }, dir)?
            .set(format!("sp.webhook_key = {:?}", pepper()));
        // An SMS that a crashed leader has left unanswered delays later ones for twice this time, which must fit in a step.
        let plan = plan.set("smpp.receipt_wait_ms = 3000");
        // Steps poll faster than a subscriber may, and wait for national products.
        Ok(plan.set("http.subscriber_requests_per_second = 0"))
    }

    /// Creates the staff users, and the SPs behind the ISAG that `scripts` need, in a cluster of [`FlowNation::plan`].
    pub(crate) async fn open(
        mut cluster: DemoCluster,
        scripts: &[Script],
        interceptor: Interceptor,
    ) -> Result<Self, Failure> {
        cluster.provision().await?;
        let provinces: BTreeSet<_> = scripts.iter().flat_map(Script::isag_provinces).collect();
        let admissions = provinces.iter().map(|province| Box::pin(admit_isag_sp(&cluster, *province)));
        let sps = futures::future::try_join_all(admissions).await?;
        let plan = national_plan();
        let homes = cluster.province_ids().into_iter().filter(|province| !province.is_national());
        Ok(Self {
            isag_sps: provinces.into_iter().zip(sps).collect(),
            unused_numbers: Mutex::new(homes.map(|home| (home, subscribers_of(&plan, home))).collect()),
            interceptor,
            runs: AtomicU64::new(0),
            differences: Mutex::default(),
            cluster,
        })
    }

    /// Runs a script. It also fails if it leaves the ledgers inconsistent or stops a node. Calls must not overlap.
    pub(crate) async fn run(&self, script: &Script) -> RunResult {
        let bed = DemoTestBed::new(self, self.runs.fetch_add(1, Ordering::Relaxed) + 1);
        let mut run = Box::pin(mpss_steps::run(&bed, script)).await;
        let restored = bed.restore().await;
        wait_until_idle(&self.cluster, DRAIN_TIMEOUT).await;
        let ledgers = Box::pin(Ledgers::read(&self.cluster)).await;
        let differences = differences(&ledgers);
        let earlier = std::mem::replace(&mut *self.differences.lock(), differences.clone());
        let errors: Vec<_> = run.error.take().into_iter().chain(restored.err()).chain(self.cluster.fatal()).collect();
        run.error = (!errors.is_empty()).then(|| errors.join("; "));
        let mut violations: Vec<String> = Vec::new();
        violations.extend(ledgers.permanent_violations());
        violations.extend(differences.into_iter().filter(|difference| !earlier.contains(difference)));
        run.ledger_violation = (!violations.is_empty()).then(|| violations.join("; "));
        run
    }

    /// Returns a number of `home` that no flow has used.
    pub(super) fn new_number(&self, home: ProvinceId) -> Option<Msisdn> {
        self.unused_numbers.lock().get_mut(&home)?.next()
    }
}

async fn admit_isag_sp(cluster: &DemoCluster, province: ProvinceId) -> Result<Sp, Failure> {
    let (name, office) = (format!("isag-{province}"), Office::new(cluster, &cluster.new_client("isag"), province));
    let id = office.admit_sp("网关商户", &format!("{}/sps/{name}/webhooks", cluster.sp_url())).await?;
    let login = IsagLogin { number: format!("351000{province}"), secret: pepper()[..32].to_owned() };
    office.send(endpoints::set_sp_secret(&id, "isag", "isag-md5", &login.secret)).await?;
    Box::pin(cluster.connect_to_isag(province, &id, &name, &login.number)).await?;
    Ok(Sp { id, name, isag: Some(login) })
}

/// Describes the amount by which each pair of provinces disagrees. A flow that is correct leaves these lines unchanged,
/// regardless of earlier flows.
pub(crate) fn differences(ledgers: &Ledgers) -> Vec<String> {
    let mut lines = Vec::new();
    for (a, of_a) in &ledgers.trial_balances {
        for (b, of_b) in ledgers.trial_balances.iter().filter(|(b, _)| *b > a) {
            let fen = of_a.claims_on(*b) + of_b.claims_on(*a);
            if fen != 0 {
                lines.push(format!("clearing between {a} and {b} nets to {} instead of zero", yuan(fen)));
            }
        }
    }
    lines
}

/// Waits until every outbox is empty and every recorded request has its response, or until `timeout` has passed.
pub(super) async fn wait_until_idle(cluster: &Cluster, timeout: Duration) {
    let is_idle = || {
        let mut contexts = cluster.nodes().into_iter().filter_map(|node| node.context());
        contexts.all(|context| context.replica.read(|state| state.effects_from(EffectId(0)).next().is_none()))
            && cluster.taps.recorder.is_idle()
    };
    let deadline = Instant::now() + timeout;
    // Work can move to a province that one pass has already read, so a second pass must agree.
    while !(0..2).all(|_| is_idle()) && Instant::now() < deadline && cluster.fatal().is_none() {
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}
