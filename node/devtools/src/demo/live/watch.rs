//! Polls all nodes for the leader of each province, the nodes that are down, and ledger violations.

use std::sync::Arc;
use std::time::Duration;

use super::SharedView;
use crate::launcher::{Cluster, Ledgers};

/// Polling interval.
const POLL_INTERVAL: Duration = Duration::from_millis(1_000);
/// Number of consecutive polls that must find a clearing difference before it is shown, because money moves between the
/// reads.
const MISMATCHES_MAX: u32 = 5;

/// A province's group at the latest poll.
#[derive(Debug, Clone, Default)]
pub(super) struct Group {
    /// Each node: its name, its URL, and whether it runs.
    pub(super) nodes: Vec<(String, String, bool)>,
    /// Name of the leader; `None` while there is none.
    pub(super) leader: Option<String>,
}

/// Polls forever.
pub(super) async fn run(cluster: Arc<Cluster>, view: SharedView) {
    let mut differs = 0;
    loop {
        let ledgers = Ledgers::read(&cluster).await;
        for province in cluster.province_ids() {
            let mut group = Group::default();
            for node in cluster.nodes_of(province) {
                group.nodes.push((node.name().to_owned(), node.url(), node.is_running()));
                if cluster.is_leader(&node).await {
                    group.leader = Some(node.name().to_owned());
                }
            }
            view.lock().groups.insert(province, group);
        }
        let mut violations = ledgers.permanent_violations();
        differs = if ledgers.clearing.is_empty() { 0 } else { differs + 1 };
        if differs >= MISMATCHES_MAX {
            violations.extend(ledgers.clearing);
        }
        view.lock().wrong = violations;
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}
