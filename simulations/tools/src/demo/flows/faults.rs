//! The faults that the steps of a scenario inject into real nodes.

use std::sync::Arc;
use std::time::{Duration, Instant};

use mpss_domain::ProvinceId;
use mpss_harness::launcher::{Cluster, Node};
use mpss_runtime::Clock;
use mpss_steps::{Fault, FaultPeriod, Mistake, Mistakes, NodeTarget, Script};
use parking_lot::Mutex;

/// Number of nodes in each province.
pub(super) const REPLICAS: u64 = 3;
/// Timeout for the node of a fault to be running, or to be elected.
const TARGET_TIMEOUT: Duration = Duration::from_secs(30);
const POLL_INTERVAL: Duration = Duration::from_millis(25);
const NO_PAUSE: &str = "the demo cannot pause a node; use crash, or run the scenario with mpss-sim";

/// The component that a fault has stopped.
#[derive(Clone)]
enum Target {
    Province(ProvinceId),
    Node(Arc<Node>),
}

/// The faults of one run. Cheap to clone.
#[derive(Clone)]
pub(super) struct Faults {
    cluster: Arc<Cluster>,
    started: Arc<Mutex<Vec<(FaultPeriod, Target)>>>,
}

impl Faults {
    pub(super) fn new(cluster: Arc<Cluster>) -> Self {
        Self { cluster, started: Arc::default() }
    }

    /// Starts a fault, which ends after `lasts` or at [`Faults::end_all`].
    pub(super) async fn start(&self, fault: Fault, lasts: Option<Duration>) -> Result<(), String> {
        let deadline = Instant::now() + TARGET_TIMEOUT;
        let (text, target) = loop {
            match self.target_of(fault) {
                Err(_) if Instant::now() < deadline => tokio::time::sleep(POLL_INTERVAL).await,
                result => break result?,
            }
        };
        match &target {
            Target::Province(province) => self.cluster.taps.cut_off.lock().extend([*province]),
            Target::Node(node) => node.kill(),
        }
        let mut started = self.started.lock();
        let (faults, index) = (self.clone(), started.len());
        started.push((FaultPeriod { from_ms: self.now_ms(), to_ms: None, text }, target));
        if let Some(lasts) = lasts {
            tokio::spawn(async move {
                tokio::time::sleep(lasts).await;
                // `end_all` starts a node that is still down, and reports the error.
                let _ = Box::pin(faults.end(index)).await;
            });
        }
        Ok(())
    }

    /// Ends every fault.
    pub(super) async fn end_all(&self) -> Result<(), String> {
        let count = self.started.lock().len();
        for index in 0..count {
            self.end(index).await?;
        }
        Ok(())
    }

    pub(super) fn periods(&self) -> Vec<FaultPeriod> {
        self.started.lock().iter().map(|(period, _)| period.clone()).collect()
    }

    async fn end(&self, index: usize) -> Result<(), String> {
        let target = {
            let mut started = self.started.lock();
            let (period, target) = &mut started[index];
            if period.to_ms.is_some() {
                return Ok(());
            }
            period.to_ms = Some(self.now_ms());
            target.clone()
        };
        match target {
            Target::Province(province) => {
                let started = self.started.lock();
                let mut open = started.iter().filter(|(period, _)| period.to_ms.is_none());
                if !open.any(|(_, other)| matches!(other, Target::Province(other) if *other == province)) {
                    self.cluster.taps.cut_off.lock().remove(&province);
                }
            }
            Target::Node(node) => {
                if let Err(failure) = Box::pin(self.cluster.start_node(&node)).await {
                    self.started.lock()[index].0.to_ms = None;
                    return Err(failure.message);
                }
            }
        }
        Ok(())
    }

    fn target_of(&self, fault: Fault) -> Result<(String, Target), String> {
        match fault {
            Fault::Cut(province) => Ok((format!("cut {province}"), Target::Province(province))),
            Fault::Crash(target) => {
                let node = self.cluster.nodes().into_iter().find(|node| match target {
                    NodeTarget::Leader(province) => node.province_id() == province && node.leads(),
                    NodeTarget::Replica(province, number) => {
                        (node.province_id(), node.number) == (province, number) && node.context().is_some()
                    }
                });
                let node = node.ok_or_else(|| format!("no node is {target} now"))?;
                Ok((format!("crash {}", node.name()), Target::Node(node)))
            }
            Fault::Pause(_) => Err(NO_PAUSE.to_owned()),
        }
    }

    fn now_ms(&self) -> u64 {
        self.cluster.clocks.external.monotonic().as_millis() as u64
    }
}

/// Checks that real nodes can have all faults of `script`.
pub(super) fn check(script: Script) -> Result<Script, Mistakes> {
    let mistake = |(line, fault)| match fault {
        Fault::Pause(_) => Some(Mistake { line, reason: NO_PAUSE.to_owned() }),
        Fault::Crash(_) if script.replicas() != REPLICAS => Some(Mistake {
            line,
            reason: format!("the demo has {REPLICAS} nodes in a province; remove topology.replicas"),
        }),
        Fault::Crash(_) | Fault::Cut(_) => None,
    };
    let mistakes: Vec<Mistake> = script.node_faults().filter_map(mistake).collect();
    if mistakes.is_empty() { Ok(script) } else { Err(Mistakes(mistakes)) }
}
