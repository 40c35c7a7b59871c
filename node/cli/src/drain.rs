//! `mpss node drain` and `mpss node undrain`.

use std::time::{Duration, Instant};

use mpss_client::endpoints;
use mpss_values::DrainStatus;

use super::arguments::operation::DrainArguments;
use super::target::Target;
use super::{Failure, Printer};

/// Interval between two reads of the node's state.
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// Time for a drained node to give up the leadership, and for an undrained one to become ready.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(30);
/// Number of times that the other voters are checked at the end of a drain. A busy one may briefly not be ready.
const FINAL_CHECKS_MAX: u32 = 3;

/// Drains a node, and waits until it neither leads nor serves clients.
pub(super) fn drain(arguments: &DrainArguments, printer: &mut Printer) -> Result<(), Failure> {
    let (target, number) = open(arguments, printer)?;
    // Without a leader, the audit record cannot be written, and the request would wait for its timeout.
    let before = target.read(&endpoints::cluster_of(number))?;
    if let Some(reason) = before.checks.and_then(|checks| checks.not_ready)
        && !target.read(&endpoints::storage_of(number))?.health.has_leader
    {
        return Err(Failure::check(format!("cannot drain node {number}: {reason}; see `mpss status`")));
    }
    let drained = target.call(&endpoints::set_drained(number, true));
    drained.map_err(|failure| Failure::check(format!("cannot drain node {number}: {failure}")))?;
    eprintln!("node {number} is draining: /readyz returns 503, and clients are served for http.drain_grace_ms");
    let leader = wait_until_safe_to_stop(&target, number)?;
    printer.record("leader", leader);
    printer.conclude(format!("node {number} is drained and safe to stop; node {leader} leads"));
    Ok(())
}

/// Waits until the draining node `number` refuses clients and another node leads, and returns that leader.
fn wait_until_safe_to_stop(target: &Target, number: u64) -> Result<u64, Failure> {
    let mut failed_checks = 0;
    let mut complete_at = None;
    loop {
        let view = target.call(&endpoints::cluster_of(number))?;
        let Some(phase) = view.checks.and_then(|checks| checks.drain) else {
            return Err(Failure::check(format!("node {number} was undrained or restarted, and serves clients again")));
        };
        if phase == DrainStatus::Complete {
            if let Some(leader) = view.leader.filter(|leader| *leader != number) {
                // A voter may have failed during the grace period. A repeated drain checks all of them again.
                let Err(failure) = target.call(&endpoints::set_drained(number, true)) else { return Ok(leader) };
                failed_checks += 1;
                if failed_checks == FINAL_CHECKS_MAX {
                    return Err(Failure::check(format!("node {number} is drained, but must keep running: {failure}")));
                }
            } else if complete_at.get_or_insert_with(Instant::now).elapsed() > SETTLE_TIMEOUT {
                return Err(Failure::check(format!(
                    "node {number} is drained, but no other node leads: see `mpss status` before you stop it"
                )));
            }
        }
        std::thread::sleep(POLL_INTERVAL);
    }
}

/// Ends the drain of a node, and waits until it is ready.
pub(super) fn undrain(arguments: &DrainArguments, printer: &mut Printer) -> Result<(), Failure> {
    let (target, number) = open(arguments, printer)?;
    target.read(&endpoints::cluster_of(number))?;
    target.call(&endpoints::set_drained(number, false))?;
    let started = Instant::now();
    loop {
        let view = target.call(&endpoints::cluster_of(number))?;
        let Some(reason) = view.checks.and_then(|checks| checks.not_ready) else {
            printer.conclude(format!("node {number} is ready and serves clients"));
            return Ok(());
        };
        if started.elapsed() > SETTLE_TIMEOUT {
            return Err(Failure::check(format!("node {number} is undrained, but not ready: {reason}")));
        }
        std::thread::sleep(POLL_INTERVAL);
    }
}

/// Returns the node to ask and the number of the node to change.
fn open(arguments: &DrainArguments, printer: &mut Printer) -> Result<(Target, u64), Failure> {
    printer.set_json(arguments.node.json);
    let target = Target::of(&arguments.node)?;
    // A URL may be that of a load balancer, so it does not identify a node.
    let number = arguments.number.or(target.settings.as_ref().map(|settings| settings.node.number));
    let number = number.ok_or_else(|| Failure::usage("with --url or MPSS_URL, give the number of the node"))?;
    printer.record("node", number);
    Ok((target, number))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::{AtomicU32, Ordering};

    use mpss_client::Client;
    use mpss_routing::http::{NoReply, NodeLink};
    use mpss_routing::{PeerCall, PeerReply};
    use mpss_runtime::BoxFuture;
    use serde_json::json;

    use super::*;
    use crate::client_runtime;
    use crate::status::healthy_view;

    /// Node 2 after its grace period. It refuses the first `refusals` drains.
    struct DrainedNode {
        refusals: u32,
        drains: AtomicU32,
    }

    impl NodeLink for DrainedNode {
        fn send<'a>(
            &'a self,
            _: &'a str,
            call: &'a PeerCall,
            _: Duration,
        ) -> BoxFuture<'a, Result<PeerReply, NoReply>> {
            let mut body = healthy_view(2, &[1, 2, 3]);
            body["checks"]["drain"] = "complete".into();
            let is_refused = call.method == "POST" && self.drains.fetch_add(1, Ordering::Relaxed) < self.refusals;
            if is_refused {
                body = json!({ "code": "cluster_change_refused", "detail": "node 3 is not ready" });
            }
            let status = if is_refused { 422 } else { 200 };
            Box::pin(async move { Ok(PeerReply { status, headers: Vec::new(), body: body.to_string().into() }) })
        }
    }

    #[test]
    fn drained_node_is_not_safe_to_stop_if_a_voter_has_failed_meanwhile() {
        let wait = |refusals| {
            let client = Client::new("test", Arc::new(DrainedNode { refusals, drains: AtomicU32::new(0) }));
            let runtime = client_runtime().expect("a runtime");
            wait_until_safe_to_stop(&Target { url: "http://node-2".to_owned(), client, settings: None, runtime }, 2)
        };
        assert_eq!(wait(1), Ok(1), "a voter that is briefly not ready");
        let failure = wait(u32::MAX).expect_err("no majority");
        assert!(failure.message.contains("must keep running: node 3 is not ready"), "{failure}");
    }
}
