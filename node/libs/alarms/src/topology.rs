//! The nodes, sites and links of a province, from the health that its replicas report (source §11).

use std::collections::BTreeMap;

use mpss_domain::{LogTime, ProvinceId, State};
use mpss_values as values;
use mpss_values::Timestamp;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::{LinkHealth, NodeHealth, ReplicaHealth};

/// The nodes, sites and links of a province.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct Topology {
    /// The province.
    pub province: values::ProvinceId,
    /// The responding replica.
    pub reported_by: u64,
    /// The members of the group.
    pub nodes: Vec<TopologyNode>,
    /// The sites of those nodes.
    pub sites: Vec<TopologySite>,
    /// The links, as the responding nodes see them.
    pub links: Vec<TopologyLink>,
    /// The disconnections that this province or the national platform has made. A link to a disconnected province stays
    /// up, because accepted business still finishes.
    pub disconnections: Vec<TopologyDisconnection>,
}

/// A decision to start no new business with a province.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct TopologyDisconnection {
    /// The disconnected province. It is this province if the national platform has disconnected it.
    pub province: values::ProvinceId,
    /// The province whose staff made the decision and can undo it: this one, or the national platform.
    pub decided_in: values::ProvinceId,
    /// Time of the decision.
    pub since: Timestamp,
    /// The user who made it.
    pub by: String,
    /// The reason.
    pub reason: String,
}

impl TopologyDisconnection {
    /// Returns the province's own disconnections, followed by those of the national platform.
    #[must_use]
    pub fn all(state: &State) -> Vec<Self> {
        let here = state.province();
        let own = state.own_disconnections().iter().map(|entry| (here, entry));
        let copied = state.directory().disconnected.iter().filter(|_| !here.is_national());
        own.chain(copied.map(|entry| (ProvinceId::NATIONAL, entry)))
            .map(|(decided_in, (province, row))| Self {
                province: province.into(),
                decided_in: decided_in.into(),
                since: row.at.into(),
                by: row.by.clone(),
                reason: row.reason.clone(),
            })
            .collect()
    }
}

/// The state of a node, a site or a link.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum TopologyState {
    /// It works.
    Up,
    /// The node replicates, but takes no clients.
    Draining,
    /// Some nodes of the site are draining or down.
    Degraded,
    /// It does not respond.
    Down,
    /// The link has not been used.
    Unknown,
}

/// A member of the group.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct TopologyNode {
    /// The replica's number.
    pub node: u64,
    /// Its site; null if it has not reported since the responding replica started.
    pub site: Option<String>,
    /// Raft address: `host:port`.
    pub raft_address: String,
    /// Whether it is a voter.
    pub votes: bool,
    /// Whether it is the leader.
    pub leads: bool,
    /// `up`, `draining` or `down`.
    pub state: TopologyState,
    /// Time at which it started, was drained or stopped responding, according to its state; null if unknown.
    pub since: Option<Timestamp>,
}

/// The nodes that have the same setting `node.site`.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct TopologySite {
    /// The name.
    pub name: String,
    /// The numbers of its nodes.
    pub nodes: Vec<u64>,
    /// `up` or `down` if all its nodes are, and otherwise `degraded`.
    pub state: TopologyState,
    /// Time since which it has been in this state; null if unknown.
    pub since: Option<Timestamp>,
}

/// What a link leads to.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum TopologyLinkKind {
    /// From the leader to another replica.
    Replication,
    /// To another province or the national platform.
    Province,
    /// To a bank, the SMSC, the ISMP, the OCS, the UPP or the recharge platform.
    External,
}

/// A link from one node.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
pub struct TopologyLink {
    /// What it leads to.
    pub kind: TopologyLinkKind,
    /// The number of the node at which it starts.
    pub node: u64,
    /// The number of a replica, the code of a province, or `bank`, `bank_NAME`, `smsc`, `ismp`, `ocs`, `upp` or
    /// `recharge`.
    pub peer: String,
    /// `up`, `down` or `unknown`. A province is down while its circuit breaker is open.
    pub state: TopologyState,
    /// Time since which the node has seen this state; null if unknown.
    pub since: Option<Timestamp>,
}

/// What the responding replica knows of a member.
#[derive(Debug, Clone)]
pub struct Member {
    /// The replica's number.
    pub node: u64,
    /// Raft address.
    pub raft_address: String,
    /// Whether it is a voter.
    pub votes: bool,
    /// Whether it has just responded.
    pub has_responded: bool,
    /// The health that it has last reported.
    pub health: Option<NodeHealth>,
}

impl Topology {
    /// Describes the group of `members`, without disconnections. `leader` is the leader that replica `reported_by` knows.
    #[must_use]
    pub fn new(province: ProvinceId, reported_by: u64, leader: Option<u64>, members: &[Member]) -> Self {
        let current: Vec<&NodeHealth> =
            members.iter().filter(|member| member.has_responded).filter_map(|member| member.health.as_ref()).collect();
        let nodes: Vec<_> = members.iter().map(|member| node_of(member, leader, &current)).collect();
        let links = current.iter().copied().flat_map(links_of).collect();
        Self {
            province: province.into(),
            reported_by,
            sites: sites_of(&nodes),
            nodes,
            links,
            disconnections: Vec::new(),
        }
    }
}

fn time(ms: u64) -> Timestamp {
    LogTime(ms).into()
}

fn node_of(member: &Member, leader: Option<u64>, current: &[&NodeHealth]) -> TopologyNode {
    // A node that has just started has no sample.
    let health = member.health.as_ref().filter(|health| health.sampled_at_ms > 0);
    let views = || current.iter().flat_map(|health| &health.replicas).filter(|view| view.node == member.node);
    // One late report does not make a node down that the leader still replicates to.
    let is_replicating = current
        .iter()
        .filter(|health| health.is_leader)
        .any(|health| health.replicas.iter().any(|view| view.node == member.node && view.is_reachable == Some(true)));
    let (state, since_ms) = match member.health.as_ref().and_then(|health| health.draining_since_ms) {
        _ if !member.has_responded && !is_replicating => {
            let noticed = views().filter(|view| view.is_silent).map(|view| view.since_ms).min();
            (TopologyState::Down, noticed.max(health.map(|health| health.sampled_at_ms)))
        }
        Some(since_ms) => (TopologyState::Draining, Some(since_ms)),
        None => (TopologyState::Up, health.map(|health| health.started_at_ms)),
    };
    TopologyNode {
        node: member.node,
        site: health.map(|health| health.site.clone()),
        raft_address: member.raft_address.clone(),
        votes: member.votes,
        leads: leader == Some(member.node) && state != TopologyState::Down,
        state,
        since: since_ms.map(time),
    }
}

fn sites_of(nodes: &[TopologyNode]) -> Vec<TopologySite> {
    let mut sites = BTreeMap::<&str, Vec<&TopologyNode>>::new();
    for node in nodes {
        if let Some(site) = &node.site {
            sites.entry(site.as_str()).or_default().push(node);
        }
    }
    let describe = |(name, nodes): (&str, Vec<&TopologyNode>)| {
        let all_are = |state: &TopologyState| nodes.iter().all(|node| node.state == *state);
        let common = [TopologyState::Up, TopologyState::Down].into_iter().find(all_are);
        // The times have one format, so they sort as text.
        let since = if common.is_some() {
            nodes.iter().filter_map(|node| node.since).max()
        } else {
            nodes.iter().filter(|node| node.state != TopologyState::Up).filter_map(|node| node.since).min()
        };
        TopologySite {
            name: name.to_owned(),
            nodes: nodes.iter().map(|node| node.node).collect(),
            state: common.unwrap_or(TopologyState::Degraded),
            since,
        }
    };
    sites.into_iter().map(describe).collect()
}

fn links_of(health: &NodeHealth) -> Vec<TopologyLink> {
    let link = |kind, peer: String, is_up: Option<bool>, since_ms: Option<u64>| TopologyLink {
        kind,
        node: health.node,
        peer,
        state: match is_up {
            Some(true) => TopologyState::Up,
            Some(false) => TopologyState::Down,
            None => TopologyState::Unknown,
        },
        since: since_ms.map(time),
    };
    let replication = |view: &ReplicaHealth| {
        let since_ms = (view.is_reachable == Some(!view.is_silent)).then_some(view.since_ms);
        link(TopologyLinkKind::Replication, view.node.to_string(), view.is_reachable, since_ms)
    };
    let other = |kind, one: &LinkHealth| link(kind, one.name.clone(), one.is_up, one.is_up.and(Some(one.since_ms)));
    let followers = health.replicas.iter().filter(|view| health.is_leader && view.node != health.node);
    // Only the leader calls most external systems.
    let external = health.links.iter().filter(|one| health.is_leader || one.is_up.is_some());
    followers
        .map(replication)
        .chain(health.provinces.iter().map(|one| other(TopologyLinkKind::Province, one)))
        .chain(external.map(|one| other(TopologyLinkKind::External, one)))
        .collect()
}
