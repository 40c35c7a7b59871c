//! Raising, clearing and flapping at one node.

use super::*;

/// Returns a node at which the condition has held for the first, third … of `periods`, in seconds.
fn after(code: AlarmCode, periods: &[u64]) -> Node {
    let mut node = Node::start(1, 0);
    for (index, seconds) in periods.iter().enumerate() {
        node.set(code, "node:1");
        node.conditions.truncate(usize::from(index % 2 == 0));
        node.run(*seconds);
    }
    node
}

#[test]
fn single_sample_raises_only_the_alarms_of_fatal_errors_and_panics() {
    let raised = AlarmCode::ALL.iter().filter(|code| !after(**code, &[10, 10, 10, 60]).changes.is_empty());
    assert_eq!(
        Vec::from_iter(raised.copied()),
        [AlarmCode::LedgerUnbalanced, AlarmCode::ReplicaDiverged, AlarmCode::TaskFailed]
    );
}

#[test]
fn alarm_is_raised_after_its_hold_time_and_cleared_after_thirty_seconds() {
    assert!(after(AlarmCode::BankLinkDown, &[60, 10, 60]).changes.is_empty());
    let node = after(AlarmCode::BankLinkDown, &[70, 30, 10, 40]);
    assert_eq!(node.changes, [(70, "raised"), (150, "cleared")]);
    let record = node.alarm().record;
    assert_eq!((record.since_ms - START_MS, record.description.as_str(), record.count), (10_000, "second 110", 1));
}

#[test]
fn third_raise_in_ten_minutes_stays_raised_until_ten_quiet_minutes() {
    let node = after(AlarmCode::NoLeader, &[20, 40, 20, 40, 20, 40, 20, 610]);
    let expected =
        [(20, "raised"), (60, "cleared"), (80, "raised"), (120, "cleared"), (140, "raised"), (810, "cleared")];
    assert_eq!(node.changes, expected);
    assert_eq!((node.alarm().record.count, node.alarm().record.flapping), (3, true));
    assert!(!after(AlarmCode::NoLeader, &[20, 300, 20, 300, 20]).alarm().record.flapping);
}

#[test]
fn severity_changes_after_two_samples() {
    let mut node = after(AlarmCode::OutboxBacklog, &[20]);
    node.conditions[0].2 = Severity::Major;
    for expected in [Severity::Minor, Severity::Major] {
        node.run(10);
        assert_eq!(node.alarm().record.severity, expected);
    }
}

#[test]
fn cleared_alarm_is_forgotten_after_a_day() {
    let mut node = after(AlarmCode::NoLeader, &[20, 86_400]);
    assert!(!node.alarm().record.is_raised());
    node.run(50);
    assert!(node.table.merged().is_empty());
}

#[test]
fn former_leader_keeps_its_alarm_until_a_new_leader_can_have_raised_it() {
    let mut node = after(AlarmCode::WebhookFailing, &[310]);
    node.conditions.clear();
    (node.health.is_leader, node.health.has_leader) = (false, false);
    node.run(1_000);
    node.health.has_leader = true;
    node.run(400);
    assert_eq!(node.changes, [(310, "raised"), (1_640, "cleared")]);
}

#[test]
fn new_occurrence_begins_after_the_last_even_if_the_state_dates_it_earlier() {
    let mut node = after(AlarmCode::CustodyShort, &[20, 40]);
    for _ in 0..2 {
        node.now_s += 10;
        let alarm = Alarm::new(AlarmCode::CustodyShort, "node:1".to_owned(), String::new(), LogTime(0));
        node.table.evaluate(vec![alarm], &healthy(), node.now());
    }
    assert_eq!((node.alarm().record.count, node.alarm().record.since_ms), (2, START_MS + 60_000));
}
