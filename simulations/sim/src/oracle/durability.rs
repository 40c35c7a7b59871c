//! Raft's persistence rule: a replica writes entries, votes and snapshots to disk before it acknowledges them, because
//! it may crash right afterwards. Accepting a leader's entries counts as a vote for that leader.

use mpss_cluster::inspect::{self, Ballot, DurableLog, LogPosition, Promise};

use super::{Observation, Property};

#[derive(Default)]
pub(super) struct Durability;

fn has_voted(durable: &DurableLog, ballot: Ballot) -> bool {
    durable.vote.is_some_and(|vote| (vote.term, vote.node) >= (ballot.term, ballot.node))
}

fn broken(
    requested: &bytes::Bytes,
    response: &[u8],
    durable: &DurableLog,
    snapshot: Option<LogPosition>,
) -> Option<String> {
    let request = inspect::rpc_request(requested)?;
    match inspect::promise(&request, response) {
        Promise::Nothing => None,
        Promise::Holds(end, leader) => {
            let holds = |end: LogPosition| snapshot.is_some_and(|at| at.index >= end.index) || durable.holds(end);
            if let Some(end) = end.filter(|end| !holds(*end)) {
                let there = durable.entries.get(&end.index);
                return Some(format!("confirmed {end:?}; at that index its disk has {there:?}, snapshot {snapshot:?}"));
            }
            (!has_voted(durable, leader))
                .then(|| format!("follows {leader:?}, and the vote on its disk is {:?}", durable.vote))
        }
        Promise::Voted(ballot) => (!has_voted(durable, ballot))
            .then(|| format!("voted for {ballot:?}, and the vote on its disk is {:?}", durable.vote)),
        Promise::Installed(_) => {
            snapshot.is_none().then(|| "acknowledged a snapshot, but none is on its disk".to_owned())
        }
    }
}

impl Property for Durability {
    fn name(&self) -> &'static str {
        "Raft acknowledgements are durable"
    }

    fn clause(&self) -> &'static str {
        "source §10.3: an acknowledged purchase survives any one machine"
    }

    fn observe(&mut self, seen: &Observation<'_>) -> Vec<String> {
        let Observation::Responding { machine, request, response, durable, snapshot } = seen else { return Vec::new() };
        let violations = broken(request, response, durable, *snapshot);
        violations.map(|what| format!("{machine} {what}")).into_iter().collect()
    }
}
