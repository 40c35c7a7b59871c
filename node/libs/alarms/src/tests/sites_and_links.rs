//! The topology that follows from the replicas' health.

use mpss_values::Timestamp;

use super::{START_MS, healthy};
use crate::topology::TopologyState::{self, Degraded, Down, Draining, Unknown, Up};
use crate::topology::{Member, Topology};
use crate::{LinkHealth, NodeHealth};

/// Returns nodes 1 and 2 in the east and node 3 in the west. Node 1 leads; node N started at second N.
fn members() -> Vec<Member> {
    let member = |node: u64| {
        let mut health = NodeHealth {
            node,
            site: if node < 3 { "east" } else { "west" }.to_owned(),
            is_leader: node == 1,
            started_at_ms: ms(node),
            sampled_at_ms: ms(10),
            ..healthy()
        };
        health.replicas.iter_mut().for_each(|view| view.since_ms = ms(5));
        Member { node, raft_address: format!("host-{node}:1"), votes: true, has_responded: true, health: Some(health) }
    };
    (1..=3).map(member).collect()
}

fn ms(second: u64) -> u64 {
    START_MS + second * 1_000
}

fn since(state: TopologyState, second: u64) -> (TopologyState, Option<Timestamp>) {
    (state, Some(mpss_domain::LogTime(ms(second)).into()))
}

fn health(members: &mut [Member], node: usize) -> &mut NodeHealth {
    members[node - 1].health.as_mut().expect("every member has reported")
}

fn describe(members: &[Member]) -> Topology {
    Topology::new("44".parse().expect("a province"), 1, Some(1), members)
}

#[test]
fn silent_node_is_down_since_the_first_replica_noticed_and_keeps_its_site() {
    let mut members = members();
    members[2].has_responded = false;
    assert_eq!(describe(&members).nodes[2].state, Up, "the leader still replicates to it");
    for (observer, second) in [(1, 40), (2, 20)] {
        let view = &mut health(&mut members, observer).replicas[2];
        (view.is_reachable, view.is_silent, view.since_ms) = (Some(false), true, ms(second));
    }
    health(&mut members, 2).draining_since_ms = Some(ms(8));

    let Topology { nodes, sites, .. } = describe(&members);
    let nodes: Vec<_> = nodes.into_iter().map(|node| (node.state, node.since)).collect();
    assert_eq!(nodes, [since(Up, 1), since(Draining, 8), since(Down, 20)]);
    let sites: Vec<_> = sites.into_iter().map(|site| (site.nodes, (site.state, site.since))).collect();
    assert_eq!(sites, [(vec![1, 2], since(Degraded, 8)), (vec![3], since(Down, 20))]);
}

#[test]
fn links_come_only_from_responding_nodes_that_use_them() {
    let link =
        |name: &str, is_up| LinkHealth { name: name.to_owned(), is_up, since_ms: ms(7), ..LinkHealth::default() };
    let mut members = members();
    for node in 1..=3 {
        health(&mut members, node).links = vec![link("bank", Some(node == 1)), link("ismp", None)];
    }
    health(&mut members, 2).provinces = vec![link("51", Some(false))];
    members[2].has_responded = false;

    let links = describe(&members).links.into_iter();
    let links: Vec<_> = links.map(|link| (format!("{}>{}", link.node, link.peer), (link.state, link.since))).collect();
    let expected = [
        ("1>2", since(Up, 5)),
        ("1>3", since(Up, 5)),
        ("1>bank", since(Up, 7)),
        ("1>ismp", (Unknown, None)),
        ("2>51", since(Down, 7)),
        ("2>bank", since(Down, 7)),
    ];
    assert_eq!(links, expected.map(|(name, state)| (name.to_owned(), state)));
}
