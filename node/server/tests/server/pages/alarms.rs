//! The alarm pages.

use super::staff::sign_in;
use super::*;

#[tokio::test(start_paused = true)]
async fn acknowledged_alarm_moves_to_its_tab_and_its_runbook_needs_no_session() {
    let site = Site::open().await;
    let (_evaluator, alarms) = (mpss_core::alarms::start(&site.node.context), &site.node.context.alarms);
    let object = alarms.start_test();
    while !alarms.open().iter().any(|alarm| alarm.object == object) {
        alarms.evaluations().changed().await.unwrap();
    }
    let mut browser = site.browser();
    browser.get("/alarms").await.assert_error(401, "not_signed_in");
    assert!(browser.get("/alarms/runbooks/no_leader").await.text.contains("until a majority is up"));
    sign_in(&mut browser, "wei").await;
    assert!(browser.get("/alarms").await.text.contains("/alarms/runbooks/test"));
    let form = [("name", "test"), ("object", object.as_str()), ("note", "已通知值班")];
    assert_eq!(browser.submit("/alarms", "/alarms", &form).await.location, "/alarms");
    assert!(!browser.get("/alarms").await.text.contains("/alarms/runbooks/test"));
    assert!(browser.get("/alarms?tab=acknowledged").await.text.contains("已通知值班"));

    let mut reviewer = site.browser();
    sign_in(&mut reviewer, "hua").await;
    reviewer.get("/alarms").await.assert_error(404, "not_found");
}
