//! The requests of `mpss status`.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::future::join_all;
use mpss_client::{AlarmInfo, AlarmState, AlarmsResponse, Client, ClientError, Response, StorageResponse, endpoints};
use mpss_client::{GoLiveChecklist, NationStatus};
use serde::Serialize;

use crate::arguments::StatusArguments;
use crate::check::probe_nodes;
use crate::target::Target;

/// The result of one round of requests.
#[derive(Debug, Default)]
pub(super) struct Report {
    /// The members of each group, by province and number.
    pub(super) nodes: Vec<NodeStatus>,
    /// The other provinces; empty without `--nation`.
    pub(super) provinces: Vec<ProvinceStatus>,
    /// The condition of all groups; empty in a province without `--nation`.
    pub(super) nation: NationStatus,
    /// What each group lacks for going live.
    pub(super) go_live: BTreeMap<String, GoLiveChecklist>,
    /// The alarms that are not cleared.
    pub(super) alarms: Vec<AlarmInfo>,
    /// Failed requests that belong to no row.
    pub(super) errors: Vec<String>,
    /// The provinces whose alarms could not be read, each with the reason.
    pub(super) unread_alarms: Vec<String>,
}

/// The reported status of one node.
#[derive(Debug, Clone, Default, Serialize)]
pub(super) struct NodeStatus {
    pub(super) province: String,
    pub(super) node: u64,
    /// Host and port of its public listener.
    pub(super) address: String,
    /// The error, if the node returned no status.
    pub(super) error: Option<String>,
    pub(super) role: String,
    pub(super) term: u64,
    pub(super) leader: Option<u64>,
    pub(super) last_log: u64,
    pub(super) committed: u64,
    pub(super) applied: u64,
    pub(super) snapshot: u64,
    /// The active state version.
    pub(super) state_version: Option<u64>,
    /// The oldest and newest state versions that the node's binary supports.
    pub(super) state_versions: Option<(u64, u64)>,
    pub(super) healthy: bool,
    /// `ready`, or the reason why the node is not.
    pub(super) health: String,
    pub(super) draining: bool,
    /// Whether the ledger balances.
    pub(super) balanced: Option<bool>,
    pub(super) closed: bool,
    pub(super) payouts_held: bool,
    pub(super) sps_with_failing_webhooks: u64,
    pub(super) log_index: Option<u64>,
    pub(super) digest: Option<String>,
    /// Also has the binary's version and the certificates.
    pub(super) storage: Option<StorageResponse>,
    /// The public URL of each replica of the group.
    #[serde(skip)]
    pub(super) group: BTreeMap<u64, String>,
    /// The numbers of the group's voters.
    #[serde(skip)]
    pub(super) voters: Vec<u64>,
}

impl NodeStatus {
    /// Returns province and number, such as `44-1`.
    pub(super) fn name(&self) -> String {
        format!("{}-{}", self.province, self.node)
    }
}

/// Another province.
#[derive(Debug, Clone, Default, Serialize)]
pub(super) struct ProvinceStatus {
    pub(super) province: String,
    /// Whether it can be reached; `None` if no node has used the link.
    pub(super) reachable: Option<bool>,
    /// Each peer URL and whether it responds; empty unless the command runs on a node.
    pub(super) nodes: Vec<(String, bool)>,
}

/// Finds the groups of the given nodes, and polls all their members.
pub(super) async fn poll(arguments: &StatusArguments, target: &Target) -> Report {
    let timeout = Duration::from_millis(arguments.timeout_ms);
    let client = &target.client.with_attempt_timeout(timeout);
    let urls: Vec<&str> = match &target.settings {
        // If this node is down, an initial member may still know the group.
        Some(settings) => {
            let others = settings.initial_members.values().map(|member| member.public_url.as_str());
            let others = others.filter(|url| *url != target.url);
            [target.url.as_str()].into_iter().chain(others).collect()
        }
        None => arguments.url.iter().map(|url| url.trim_end_matches('/')).collect(),
    };
    let views = join_all(urls.iter().map(|url| client.probe(url, endpoints::cluster(), timeout))).await;
    let (mut report, mut groups) = (Report::default(), BTreeMap::<String, Vec<(&str, NodeStatus)>>::new());
    for (url, view) in urls.into_iter().zip(views) {
        match read_status(view) {
            Ok(view) => groups.entry(view.province.clone()).or_default().push((url, view)),
            // A member's URL has the scheme `http` even if the connection uses TLS.
            Err(error) if target.settings.is_some() => {
                report.errors.push(format!("{url}: {error}").replace("http://", ""));
            }
            Err(error) => report.errors.push(format!("{url}: {error}")),
        }
    }
    if target.settings.is_some() && !groups.is_empty() {
        // An initial member may have been replaced, and a member that is down has a row.
        report.errors.clear();
    }
    if let Some(own) = report.errors.first_mut().filter(|_| target.settings.is_some()) {
        // A wrong key in tls.dir looks the same as a node that is down.
        own.push_str(
            "; start the node, or read why it stopped (systemctl status mpss); if it runs, see `mpss config check`",
        );
    }
    for (province, mut views) in groups {
        // The node that has come furthest knows the current members.
        views.sort_by_key(|(_, view)| std::cmp::Reverse(view.committed));
        let (via, mut members) = (views[0].0, views[0].1.group.clone());
        // The command's own node has a row even if it is no member yet.
        let (own, own_url) = match &target.settings {
            Some(settings) => (settings.node.number, target.url.as_str()),
            None => (views[0].1.node, via),
        };
        members.entry(own).or_insert_with(|| own_url.to_owned());
        let nodes = members.iter().map(|(number, public_url)| {
            let given = views.iter().find(|(_, view)| view.node == *number).map(|(url, _)| *url);
            // A token is valid only at the operator listeners, which the group does not list. That node forwards.
            let url = given.unwrap_or(if via.starts_with("https://") { via } else { public_url.as_str() });
            poll_node(client, url, &province, *number, public_url)
        });
        let (nodes, alarms) = tokio::join!(join_all(nodes), open_alarms(client, via, timeout));
        // A group that was still forming when it was first asked must not pass as a healthy group of one.
        let furthest = nodes.iter().max_by_key(|node| node.committed);
        if furthest.is_some_and(|node| node.group.keys().any(|number| !members.contains_key(number))) {
            report.errors.push(format!("province {province} has gained a node meanwhile; repeat the command"));
        }
        report.nodes.extend(nodes);
        if let Ok(checklist) = read_body(client.send_once(via, &endpoints::go_live()).await) {
            report.go_live.insert(province.clone(), checklist);
        }
        // A rolling restart of the platform waits for its own nodes, not for every province.
        let is_at_platform = province == "00" && arguments.wait.is_none();
        if (arguments.nation || is_at_platform) && report.nation.groups.is_empty() {
            match read_body(client.send_once(via, &endpoints::nation()).await) {
                Ok(nation) => report.nation = nation,
                Err(error) => report.errors.push(format!("cannot read the condition of the provinces: {error}")),
            }
        }
        match alarms {
            Ok(alarms) => report.alarms.extend(alarms),
            Err(error) => report.unread_alarms.push(format!("province {province}: cannot read the alarms: {error}")),
        }
    }
    if arguments.nation {
        match &target.settings {
            Some(settings) => match Box::pin(probe_nodes(settings, timeout)).await {
                Ok(provinces) => report.provinces = provinces.into_iter().map(probed_province).collect(),
                Err(failure) => report.errors.push(format!("cannot probe the nation: {failure}")),
            },
            None => report.provinces = linked_provinces(&report.nodes),
        }
    }
    report
}

/// Polls replica `node` at `url`, which is its own or that of another node of its group.
async fn poll_node(client: &Client, url: &str, province: &str, node: u64, public_url: &str) -> NodeStatus {
    let (cluster, storage) = (endpoints::cluster_of(node), endpoints::storage_of(node));
    let (cluster, storage) = tokio::join!(client.send_once(url, &cluster), client.send_once(url, &storage));
    // A member's URL has the scheme `http` even if the connection uses TLS.
    let cluster = read_status(cluster).map_err(|error| error.replace("http://", ""));
    let status = cluster.unwrap_or_else(|error| NodeStatus { error: Some(error), ..NodeStatus::default() });
    NodeStatus {
        province: province.to_owned(),
        node,
        address: public_url.split_once("://").map_or(public_url, |(_, address)| address).to_owned(),
        storage: storage.ok().and_then(|response| response.parse().ok()),
        ..status
    }
}

async fn open_alarms(client: &Client, url: &str, timeout: Duration) -> Result<Vec<AlarmInfo>, String> {
    // The node first waits for the replicas that do not respond.
    let client = client.with_attempt_timeout(timeout * 2);
    let all: AlarmsResponse = read_body(client.send_once(url, &endpoints::alarms()).await)?;
    Ok(all.alarms.into_iter().filter(|alarm| alarm.state != AlarmState::Cleared).collect())
}

fn probed_province((province, nodes): (String, Vec<(String, bool)>)) -> ProvinceStatus {
    ProvinceStatus { province, reachable: Some(nodes.iter().any(|(_, responds)| *responds)), nodes }
}

/// Returns the provinces that `nodes` have links to. One is unreachable if any node reports that.
fn linked_provinces(nodes: &[NodeStatus]) -> Vec<ProvinceStatus> {
    let mut all: BTreeMap<String, Option<bool>> = BTreeMap::new();
    for link in nodes.iter().filter_map(|node| node.storage.as_ref()).flat_map(|storage| &storage.health.provinces) {
        let reachable = all.entry(link.name.clone()).or_default();
        *reachable = [*reachable, link.is_up].into_iter().flatten().min();
    }
    all.into_iter().map(|(province, reachable)| ProvinceStatus { province, reachable, nodes: Vec::new() }).collect()
}

/// Returns the body of a successful response, or else the reason in words.
fn read_body<T: serde::de::DeserializeOwned>(result: Result<Response, ClientError>) -> Result<T, String> {
    let response = result?;
    if response.is_success() {
        return response.parse().map_err(|error| error.to_string());
    }
    let reason = response.body["detail"].as_str().or(response.body["title"].as_str());
    Err(reason.map_or_else(|| format!("status {}", response.status), str::to_owned))
}

fn read_status(cluster: Result<Response, ClientError>) -> Result<NodeStatus, String> {
    read_body(cluster).map(|body| read_cluster(&body))
}

fn read_cluster(body: &mpss_client::ClusterResponse) -> NodeStatus {
    let itself = body.replicas.iter().find(|replica| replica.node == body.reported_by);
    let checks = body.checks.as_ref();
    NodeStatus {
        province: body.province.to_string(),
        node: body.reported_by,
        role: itself.map_or("not a member", |replica| replica.role.name()).to_owned(),
        term: body.term,
        leader: body.leader,
        last_log: body.log.last,
        committed: body.log.committed,
        applied: body.log.applied,
        snapshot: body.log.snapshot,
        state_version: Some(body.state_version.into()),
        state_versions: itself
            .and_then(|replica| Some((replica.oldest_state_version?.into(), replica.newest_state_version?.into()))),
        healthy: checks.is_some_and(|checks| checks.not_ready.is_none()),
        health: checks.and_then(|checks| checks.not_ready.as_deref()).unwrap_or("ready").to_owned(),
        draining: checks.is_some_and(|checks| checks.drain.is_some()),
        balanced: checks.map(|checks| checks.balanced),
        log_index: checks.map(|checks| checks.log_index),
        digest: checks.map(|checks| checks.digest.clone()),
        closed: body.closed,
        payouts_held: body.payouts_held,
        sps_with_failing_webhooks: body.sps_with_failing_webhooks as u64,
        group: body.replicas.iter().map(|replica| (replica.node, replica.http_url.clone())).collect(),
        voters: body.replicas.iter().filter(|replica| replica.votes).map(|replica| replica.node).collect(),
        ..NodeStatus::default()
    }
}

/// Returns the status of replica `number` of a healthy group.
#[cfg(test)]
pub(super) fn healthy_node(number: u64) -> NodeStatus {
    read_cluster(&serde_json::from_value(healthy_view(number, &[number])).expect("a description of a group"))
}

/// Returns the body with which replica `number` describes a healthy group of `members`.
#[cfg(test)]
pub(crate) fn healthy_view(number: u64, members: &[u64]) -> serde_json::Value {
    let replicas = Vec::from_iter(members.iter().map(|node| {
        serde_json::json!({
            "node": node, "role": "follower", "votes": true, "raft_address": "", "http_url": "",
            "health": "up_to_date", "oldest_state_version": 1, "newest_state_version": 2,
        })
    }));
    serde_json::json!({
        "province": "44", "name": "Guangdong", "name_zh": "广东", "reported_by": number, "unused_number": 4,
        "leader": 1, "term": 3, "state_version": 1, "provinces": [], "requests_in_flight": 0, "secrets": {},
        "closed": false, "payouts_held": false, "sps_with_failing_webhooks": 0,
        "replicas": replicas,
        "log": { "first": 1, "last": 120, "committed": 120, "applied": 119, "snapshot": 0 },
        "checks": { "balanced": true, "log_index": 119, "digest": "ab" },
    })
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use clap::Parser;
    use mpss_config::Settings;
    use mpss_routing::http::{NoReply, NodeLink};
    use mpss_routing::{PeerCall, PeerReply};
    use mpss_runtime::BoxFuture;
    use mpss_runtime::testing::ReservedPort;

    use super::*;
    use crate::{Arguments, Subcommand, client_runtime};

    /// Node 1, which is alone when the command asks for the members, and has these when it asks for their health.
    struct LaterMembers(&'static [u64]);

    impl NodeLink for LaterMembers {
        fn send<'a>(
            &'a self,
            _: &'a str,
            call: &'a PeerCall,
            _: Duration,
        ) -> BoxFuture<'a, Result<PeerReply, NoReply>> {
            let members = if call.path.contains("node=") { self.0 } else { &[1] };
            let body = healthy_view(1, members).to_string().into();
            Box::pin(async { Ok(PeerReply { status: 200, headers: Vec::new(), body }) })
        }
    }

    #[test]
    fn group_that_gains_a_node_during_the_poll_is_not_healthy() {
        let url = "http://node-1";
        let parsed = Arguments::try_parse_from(["mpss", "status", "--url", url]).expect("valid");
        let Subcommand::Status(arguments) = parsed.subcommand else { unreachable!("status") };
        let errors = |members| {
            let client = Client::new("test", Arc::new(LaterMembers(members)));
            let runtime = client_runtime().expect("a runtime");
            let target = Target { url: url.to_owned(), client, settings: None, runtime };
            target.runtime.block_on(Box::pin(poll(&arguments, &target))).errors
        };
        assert_eq!(errors(&[1]), [""; 0]);
        assert_eq!(errors(&[1, 2, 3]), ["province 44 has gained a node meanwhile; repeat the command"]);
    }

    #[test]
    fn own_node_that_cannot_be_reached_is_reported_with_a_remedy() {
        let parsed = Arguments::try_parse_from(["mpss", "status"]).expect("valid");
        let Subcommand::Status(arguments) = parsed.subcommand else { unreachable!("status") };
        let text = format!(
            "node.province = '44'\nnode.number = 1\nnode.data_dir = '/x'\npassword.peppers.1 = '{}'",
            "5a".repeat(32)
        );
        let closed = ReservedPort::new().expect("a port");
        let target = Target {
            url: format!("http://{}", closed.address()),
            client: Client::new("test", mpss_routing::http::sockets()),
            settings: Some(Settings::parse(&text, "test", []).expect("settings")),
            runtime: client_runtime().expect("a runtime"),
        };
        let report = target.runtime.block_on(Box::pin(poll(&arguments, &target)));
        assert!(report.errors[0].ends_with("see `mpss config check`"), "{:?}", report.errors);
    }
}
