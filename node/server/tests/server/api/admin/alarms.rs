//! Alarms from their condition to the API, and their acknowledgement.

use super::*;

const ACKNOWLEDGE: &str = "/v1/alarms/acknowledgements";

impl TestApi {
    /// Waits until `GET /v1/alarms` lists an alarm in `state`, and returns it. The evaluator must be running.
    pub(in crate::api) async fn wait_for_alarm(&self, name: &str, object: &str, state: &str) -> Value {
        for _ in 0..200 {
            let all = self.get("/v1/alarms").await.is(200).json();
            let is_wanted =
                |alarm: &&Value| alarm["name"] == name && alarm["object"] == object && alarm["state"] == state;
            if let Some(alarm) = all["alarms"].as_array().unwrap().iter().find(is_wanted) {
                return alarm.clone();
            }
            self.node.context.alarms.evaluations().changed().await.unwrap();
        }
        panic!("{name} of {object} is not {state}: {}", self.get("/v1/alarms").await.json());
    }
}

#[tokio::test(start_paused = true)]
async fn alarm_is_acknowledged_only_while_it_is_raised() {
    let api = TestApi::open().await;
    let _evaluator = mpss_core::alarms::start(&api.node.context);
    let test = api.post("/v1/alarms/tests", "test", json!({})).await.is(200).json();
    let object = test["object"].as_str().unwrap();
    let body = json!({ "name": "test", "object": object, "note": "on it" });
    let acknowledge = |token, key| api.post_as(token, ACKNOWLEDGE, key, body.clone());
    acknowledge("dev-finance", "early").await.problem(422, "alarm_not_raised");
    assert_eq!(api.wait_for_alarm("test", object, "open").await["runbook_url"], "/alarms/runbooks/test");

    acknowledge("dev-auditor", "auditor").await.is(403);
    api.execute(TestRequest::get("/v1/alarms").token("dev-reviewer")).await.is(403);
    acknowledge("dev-finance", "first").await.is(200);
    let open = api.node.context.alarms.open();
    let by = open.iter().find(|alarm| alarm.name == "test").and_then(|alarm| alarm.acknowledgement.clone()).unwrap();
    assert_eq!((by.by.as_str(), by.note.as_str()), ("cai", "on it"));
    let audit = api.get("/v1/audit").await.is(200).json().to_string();
    assert!(audit.contains("alarm.acknowledge") && audit.contains("on it"), "{audit}");

    assert_eq!(api.wait_for_alarm("test", object, "cleared").await["count"], 1);
    acknowledge("dev-finance", "first").await.is(200);
    acknowledge("dev-finance", "late").await.problem(422, "alarm_not_raised");
}

#[tokio::test(start_paused = true)]
async fn report_is_stored_only_from_another_member() {
    let api = TestApi::open().await;
    let alarm = json!({
        "name": "no_leader", "object": "x", "severity": "critical", "description": "", "since_ms": 0, "raised_ms": 0,
        "count": 1, "flapping": false,
    });
    for (token, node, status) in [("dev-operator", 2, 403), ("dev-node-1", 1, 200), ("dev-node-2", 2, 200)] {
        let report = json!({
            "node": node, "uptime_ms": 0, "has_backup": false, "targets": [], "failing_targets": [], "alarms": [alarm],
            "notices": [],
        });
        api.post_as(token, mpss_core::alarms::REPORTS_PATH, "report", report).await.is(status);
    }
    assert_eq!(api.get("/v1/alarms").await.json()["alarms"], json!([]));
}
