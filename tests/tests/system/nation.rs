//! The national platform's view of the provinces, and the data that it passes between them.

#![allow(clippy::print_stdout, reason = "the test prints the time that it measures")]

use std::time::Instant;

use mpss_client::compliance::policy::{PolicyFileRequest, apply_policy_file};
use mpss_client::{Request, endpoints};
use mpss_tests::fixture::{TIMEOUT, plan, with_cluster};
use mpss_tests::harness::Harness;
use mpss_tests::poll;
use mpss_tests::test_cluster::NATIONAL;
use serde_json::Value;

/// Repeats a read until `holds` is true of its body.
async fn until<T>(harness: Harness<'_>, province: &str, request: &Request<T>, holds: impl Fn(&Value) -> bool) {
    poll::until(&format!("{} in {province}", request.path), TIMEOUT * 2, async || {
        let body = harness.send(province, request).await?.body;
        if holds(&body) { Ok(()) } else { Err(body.to_string()) }
    })
    .await;
}

fn has_alarm(body: &Value) -> bool {
    let is_raised = |alarm: &Value| alarm["name"] == "province_down" && alarm["state"] != "cleared";
    body["alarms"].as_array().is_some_and(|alarms| alarms.iter().any(is_raised))
}

async fn quorum_is_lost_and_regained(harness: Harness<'_>) {
    let is_working = |body: &Value| body["groups"][1]["failing"] == false && body["groups"][1]["nodes_up"] == 3;
    until(harness, "44", &endpoints::nation(), is_working).await;
    let nodes = harness.cluster.nodes_of("44");
    nodes[..2].iter().for_each(|node| node.process.kill());
    let killed = Instant::now();
    until(harness, NATIONAL, &endpoints::nation(), |body| body["groups"][1]["condition"] == "no_quorum").await;
    println!("red after {} s", killed.elapsed().as_secs());
    until(harness, NATIONAL, &endpoints::alarms(), has_alarm).await;
    println!("alarm after {} s", killed.elapsed().as_secs());

    nodes[2].process.kill();
    until(harness, NATIONAL, &endpoints::nation(), |body| body["groups"][1]["condition"] == "silent").await;
    nodes.iter().for_each(|node| node.process.start());
    until(harness, NATIONAL, &endpoints::nation(), is_working).await;
    until(harness, NATIONAL, &endpoints::alarms(), |body| body["alarms"].is_array() && !has_alarm(body)).await;
}

#[test]
fn idle_province_without_quorum_is_failing_with_an_alarm_until_it_returns() {
    let plan = plan(&["44"], 3).set("nation.report_ms = 1000").set("alarms.interval_ms = 1000");
    with_cluster(plan, quorum_is_lost_and_regained);
}

#[test]
#[ignore = "full tier: the default intervals"]
fn idle_province_without_quorum_is_noticed_with_the_default_intervals() {
    with_cluster(plan(&["44"], 3), quorum_is_lost_and_regained);
}

#[test]
fn custody_account_approved_in_one_province_becomes_its_payout_account_in_all_other_groups() {
    with_cluster(plan(&["44", "51"], 1).set("nation.report_ms = 500"), async |harness| {
        for last_four in ["1111", "2222"] {
            let file = format!(
                "[accounting.custody_account]\nname = \"广东备付金\"\nbank = \"ICBC\"\nnumber = \"4400 0000 {last_four}\""
            );
            harness.send_ok("44", &apply_policy_file(&PolicyFileRequest { file, active_from: None })).await;
            let account = Request::get("/v1/agreements/province:44/payout-account");
            for group in ["51", NATIONAL] {
                until(harness, group, &account, |body| body["last_four"] == last_four).await;
            }
        }
    });
}
