//! The alarm pages.

use mpss_client::AlarmState;
use mpss_domain::LogTime;
use mpss_domain::alarms::{Alarm, AlarmCode, Severity};

use super::forms::between;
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
    while alarms.open().iter().any(|alarm| alarm.object == object && alarm.state == AlarmState::Open) {
        alarms.evaluations().changed().await.unwrap();
    }
    let tasks = between(&browser.get("/overview").await.text, "My tasks", "</section>").concat();
    let count = between(&between(&tasks, "Handle alarms", "</li>").concat(), "warn\">", "<").concat();
    assert!(count.parse().unwrap_or(0) < alarms.open().len(), "an acknowledged alarm is no task: {tasks}");

    let mut reviewer = site.browser();
    sign_in(&mut reviewer, "hua").await;
    reviewer.get("/alarms").await.assert_error(404, "not_found");
}

#[tokio::test(start_paused = true)]
async fn objects_of_alarms_are_named_in_chinese_in_the_list_and_the_banner() {
    let site = Site::open().await;
    let sp = site.sp("珠江文旅").await;
    let mut browser = site.browser();
    sign_in(&mut browser, "wei").await;
    browser.language = "zh";
    let _evaluator = mpss_core::alarms::start(&site.node.context);
    let alarms = &site.node.context.alarms;
    let objects = [
        ("node:2/certificate:server".to_owned(), "节点 2 服务器证书"),
        ("deadline:pick_up".to_owned(), "二线接单时限"),
        (format!("sp:{sp} due 2027-01-04"), "珠江文旅 应结日 2027-01-04"),
        (format!("sp:{sp}/quotas.sp_sms_daily"), "珠江文旅 · 商户每日发送的短信数"),
        ("CDR file 7 at 2027-01-04T16:00:00.000Z".to_owned(), "话单文件 7"),
    ];
    for (object, _) in &objects {
        let alarm = Alarm::new(AlarmCode::TaskFailed, object.clone(), "it has failed".to_owned(), LogTime(0));
        alarms.with_table(|table, now| table.raise(Alarm { severity: Severity::Major, ..alarm }, now));
    }
    while alarms.open().len() < objects.len() {
        alarms.evaluations().changed().await.unwrap();
    }
    let list = browser.get("/alarms").await.text;
    for (_, name) in &objects {
        assert!(list.contains(name), "{name}: {list}");
    }
    assert!(!list.contains("it has failed"));
    assert!(browser.get("/alarms/runbooks/task_failed").await.text.contains("<code>it has failed</code>"));
    let elsewhere = browser.get("/tokens").await.text;
    assert!(objects.iter().any(|(_, name)| elsewhere.contains(name)), "{elsewhere}");
    assert!(objects.iter().all(|(object, _)| !elsewhere.contains(object)), "{elsewhere}");
}
