//! The cash that agents have collected, when nodes run on threads. Any client with a token can be an agent, so there is
//! no simulator with books of its own; the agents' transactions are read from a node.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use mpss_core::accounting::journal::EntryReader;
use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::clearing::ClearingKind;
use mpss_domain::{ProvinceId, State};
use mpss_partners::bank::{Payers, ProceedsSource};
use mpss_runtime::BoxFuture;

use super::node::Node;

/// The agents of all provinces, as payers.
pub(super) struct AgentCash {
    nodes: Vec<Arc<Node>>,
    /// Number of each agent's last reported transaction.
    reported: BTreeMap<(ProvinceId, Counterparty), u64>,
}

impl AgentCash {
    pub(super) fn new(nodes: &[Arc<Node>]) -> Self {
        Self { nodes: nodes.to_vec(), reported: BTreeMap::new() }
    }

    /// Returns `None` if the province is unavailable. A later call reports the rest.
    async fn report_province(&mut self, province: ProvinceId, payers: &mut Payers) -> Option<()> {
        let node = Node::quorum(&self.nodes, province)?.pop()?;
        let agents = node.replica.read_linearizable(last_entries).await.ok()?;
        for (agent, last) in agents {
            let reported = self.reported.entry((province, agent.clone())).or_default();
            let mut entries = EntryReader::numbered(&node, &agent, *reported + 1..=last);
            while let Some(part) = entries.next_part().await.ok()? {
                for (_, entry) in part {
                    let amount = if entry.kind == ClearingKind::CashIn { entry.amount } else { -entry.amount };
                    payers.collect(&agent.to_string(), province, entry.day, amount);
                    *reported = entry.number;
                }
            }
        }
        Some(())
    }
}

impl ProceedsSource for AgentCash {
    fn report<'a>(&'a mut self, payers: &'a mut Payers) -> BoxFuture<'a, ()> {
        let provinces: BTreeSet<ProvinceId> = self.nodes.iter().map(|node| node.province_id()).collect();
        Box::pin(async move {
            for province in provinces {
                self.report_province(province, payers).await;
            }
        })
    }
}

/// Returns each agent with the number of its last transaction.
fn last_entries(state: &State) -> Vec<(Counterparty, u64)> {
    let agents = state.parties().filter(|party| matches!(party.counterparty, Counterparty::Agent(_)));
    agents.map(|party| (party.counterparty.clone(), party.last_entry)).collect()
}
