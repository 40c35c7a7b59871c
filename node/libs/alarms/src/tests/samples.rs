//! The conditions at their thresholds, and the figures that they use.

use super::*;
use crate::windows::*;

type Change = fn(&mut NodeHealth, u64);

fn link(name: &str, is_up: bool, calls: u64, unanswered: u64) -> Vec<LinkHealth> {
    vec![LinkHealth { name: name.to_owned(), is_up: Some(is_up), since_ms: 0, calls, unanswered }]
}

fn certificate(name: &str, days: u64) -> Vec<CertificateHealth> {
    vec![CertificateHealth { name: name.to_owned(), valid_from_ms: 0, expires_at_ms: 0, days_left: days.cast_signed() }]
}

fn queue(health: &mut NodeHealth, ms: u64) {
    health.queues = vec![QueueHealth { name: "sms".to_owned(), count: 1, oldest_age_ms: Some(ms) }];
}

fn found(change: Change, value: u64) -> String {
    let mut health = healthy();
    change(&mut health, value);
    let describe = |alarm: &Alarm| format!("{} {} {}", alarm.code.name(), alarm.object, alarm.severity.name());
    conditions::of(&health, TIMING).iter().map(describe).collect::<Vec<_>>().join(", ")
}

fn memory(resident_bytes: u64, peak_bytes: u64) -> Option<crate::MemoryHealth> {
    Some(crate::MemoryHealth { resident_bytes, peak_bytes, limit_bytes: 1_000 })
}

#[test]
fn state_size_ignores_the_copies_of_a_snapshot_and_follows_lasting_growth() {
    let mut size = crate::windows::StateSize::default();
    let samples = [(0, 100), (10, 190), (20, 110), (30, 150), (40, 150), (50, 150)];
    let lowest = samples.map(|(now, bytes)| size.lowest(Duration::from_secs(now), Duration::from_secs(25), bytes));
    assert_eq!(lowest, [100, 100, 100, 110, 110, 150]);
}

#[test]
fn each_condition_begins_at_its_threshold() {
    #[rustfmt::skip]
    let cases: &[(Change, u64, u64, &str)] = &[
        (|health, n| health.has_leader = n == 0, 0, 1, "no_leader province:44 critical"),
        (|health, n| (health.has_leader, health.is_member) = (false, n == 1), 0, 1, "no_leader province:44 critical"),
        (|health, n| health.replicas[2].is_reachable = Some(n == 0), 0, 1, "replica_down replica:3 major, majority_at_risk province:44 major"),
        (|health, n| (health.replicas[2].is_reachable, health.replicas[2].votes) = (Some(n == 0), false), 0, 1, "replica_down replica:3 major"),
        (|health, n| health.replicas[1].lag_entries = Some(n), 10_000, 10_001, "replica_behind replica:2 minor"),
        (|health, n| health.replicas[1].lag_ms = Some(n), 30_000, 30_001, "replica_behind replica:2 minor"),
        (|health, n| [health.replicas[0].newest_state_version, health.replicas[1].newest_state_version] = [Some(n as u16), Some(1)], 1, 2, "upgrade_incomplete replica:2 warning"),
        (|health, n| health.group_has_backup = n == 0, 0, 1, "backup_missing province:44 major"),
        (|health, n| health.backup = Some(BackupHealth { is_failing: n == 1, ..BackupHealth::default() }), 0, 1, "backup_failing node:1 major"),
        (|health, n| (health.disk.free_bytes, health.disk.total_bytes) = (n, Some(1_000)), 100, 99, "disk_filling node:1 major"),
        (|health, n| health.disk.hours_until_full = Some(n), 72, 71, "disk_filling node:1 major"),
        (|health, n| health.disk.sync_p99_ms = Some(n), 50, 100, "disk_slow node:1 major"),
        (|health, n| health.memory = memory(400, n), 850, 1_000, "memory_low node:1 warning"),
        (|health, n| health.memory = memory(400, n), 850, 1_001, "memory_low node:1 major"),
        (|health, n| health.memory = memory(n, n), 850, 851, "memory_low node:1 major"),
        (|health, n| health.clock_ahead_ms = -n.cast_signed(), 1_000, 1_001, "clock_offset node:1 major"),
        (|health, n| health.certificates = certificate("server", n), 14, 13, "certificate_expiring node:1/certificate:server warning"),
        (|health, n| health.certificates = certificate("province", n), 180, 29, "certificate_expiring node:1/certificate:province major"),
        (|health, n| health.certificates = certificate("node", n), 9, 6, "certificate_expiring node:1/certificate:node warning"),
        (|health, n| health.provinces = link("51", n == 0, 0, 0), 0, 1, "province_unreachable province:51 major"),
        (|health, n| health.links = link("bank_icbc", n == 0, 0, 0), 0, 1, "bank_link_down link:bank_icbc major"),
        (|health, n| health.links = link("ocs", n == 0, 0, 0), 0, 1, "ocs_link_down link:ocs major"),
        (|health, n| health.links = link("smsc", n == 0, 0, 0), 0, 1, "smsc_link_down link:smsc major"),
        (|health, n| health.links = link("ismp", false, 10, n), 4, 5, "rail_timeouts link:ismp major"),
        (|health, n| health.links = link("ismp", false, n, n), 3, 4, "rail_timeouts link:ismp major"),
        (|health, n| health.sms.failed = n, 9, 10, "sms_failing link:smsc major"),
        (|health, n| (health.sms.delivered, health.sms.failed) = (300, n), 99, 100, "sms_failing link:smsc major"),
        (queue, 300_000, 3_600_000, "outbox_backlog queue:sms minor"),
        (queue, 0, 3_600_001, "outbox_backlog queue:sms major"),
        (|health, n| (health.requests, health.requests_shed) = (1_000, n), 9, 10, "overload node:1 major"),
    ];
    for &(change, sound, faulty, expected) in cases {
        assert_eq!([found(change, sound), found(change, faulty)], ["", expected]);
    }
}

#[test]
fn counter_window_forgets_what_is_older_than_its_span() {
    let (mut window, at) = (CounterWindow::<1>::default(), Duration::from_secs);
    let increases =
        [(0, 5), (10, 7), (20, 7), (30, 8)].map(|(now, count)| window.increase(at(now), at(20), [count])[0]);
    assert_eq!(increases, [5, 7, 2, 1]);
}

#[test]
fn p99_ignores_one_slow_sync_in_a_hundred() {
    assert_eq!(
        [[0, 0], [99, 1], [98, 2], [0, 1]].map(|counts| p99(&[5, 100], &counts)),
        [None, Some(5), Some(100), Some(100)]
    );
}

#[test]
fn space_trend_follows_steady_use_and_not_the_purging_of_the_log() {
    let hours_after = |minutes: u64, free: fn(u64) -> u64| {
        let mut trend = SpaceTrend::default();
        (0..minutes).fold(None, |_, minute| trend.hours_left(Duration::from_secs(minute * 60), free(minute)))
    };
    assert_eq!(hours_after(59, |minute| 3_000 - minute), None);
    assert_eq!(hours_after(601, |minute| 3_000 - minute), Some(40));
    assert_eq!(hours_after(600, |minute| 3_000 - minute % 20 * 100), None);
}

#[test]
fn lag_is_the_age_of_the_first_missing_entry() {
    let (mut history, at) = (CommitHistory::default(), Duration::from_secs);
    [(0, 10), (2, 20), (4, 20), (6, 30)].into_iter().for_each(|(now, committed)| history.push(at(now), committed));
    assert_eq!([9, 10, 20, 30].map(|replicated| history.lag(at(8), replicated).as_secs()), [8, 6, 2, 0]);
}

#[test]
fn guesser_is_found_in_a_flood_of_addresses_until_its_failures_are_old() {
    let (mut attempts, at) = (FailedAttempts::default(), Duration::from_secs);
    (0..99).for_each(|_| attempts.add(1, at(0)));
    (2..10_000).for_each(|key| attempts.add(key, at(1)));
    assert!(attempts.guessers(at(1), at(600)).is_empty());
    attempts.add(1, at(2));
    assert_eq!([600, 601].map(|now| attempts.guessers(at(now), at(600))), [vec![1], vec![]]);
}
