//! Merging and delivery in a group of three.

use super::*;

const TARGET: &str = "webhook";

struct Group {
    /// `None` while the node is down.
    nodes: [Option<Node>; 3],
    now_s: u64,
    /// The nodes that cannot reach the destination.
    cut_off: Vec<u64>,
    /// What the destination has received.
    received: Vec<String>,
}

impl Group {
    fn start() -> Self {
        let mut group = Self { nodes: [None, None, None], now_s: 0, cut_off: Vec::new(), received: Vec::new() };
        (1..=3).for_each(|number| group.restart(number));
        group.run(10);
        group
    }

    fn restart(&mut self, number: usize) {
        self.nodes[number - 1].insert(Node::start(number as u64, self.now_s)).table.set_target(TARGET, false);
    }

    fn node(&mut self, number: usize) -> &mut Node {
        self.nodes[number - 1].as_mut().expect("the node is up")
    }

    fn each(&mut self, change: impl FnMut(&mut Node)) {
        self.nodes.iter_mut().flatten().for_each(change);
    }

    fn exchange(&mut self, node: &mut Node) {
        for (number, other) in (1..).zip(&mut self.nodes).filter(|(number, _)| *number != node.health.node) {
            match other {
                Some(other) => {
                    other.table.accept(node.table.report(node.now()), other.now());
                    node.table.accept(other.table.report(other.now()), node.now());
                }
                None => node.table.miss(number, true),
            }
        }
    }

    fn run(&mut self, seconds: u64) {
        for _ in 0..seconds / 10 {
            self.now_s += 10;
            self.each(|node| node.run(10));
            // The highest number goes first, so that the order of turns does not choose the sender.
            for index in (0..3).rev() {
                let Some(mut node) = self.nodes[index].take() else { continue };
                self.exchange(&mut node);
                let (number, pending) = (node.health.node, node.table.pending(TARGET, node.now()));
                if pending.is_empty() || node.table.is_sender(TARGET) {
                    let fails = !pending.is_empty() && self.cut_off.contains(&number);
                    node.table.set_target(TARGET, fails);
                    for notification in pending.iter().filter(|_| !fails) {
                        let record = &notification.alarm.record;
                        let event = if notification.is_clear { "cleared" } else { record.severity.name() };
                        self.received.push(format!("{number}: {} {event}", record.name));
                        node.table.delivered(TARGET, notification, node.now());
                    }
                    self.exchange(&mut node);
                }
                self.nodes[index] = Some(node);
            }
        }
    }
}

#[test]
fn alarm_of_all_replicas_is_merged_and_sent_once_for_each_change() {
    let mut group = Group::start();
    group.node(3).set(AlarmCode::OutboxBacklog, "queue:sms");
    group.run(10);
    group.each(|node| node.set(AlarmCode::OutboxBacklog, "queue:sms"));
    group.run(60);
    group.node(2).conditions[0].2 = Severity::Major;
    group.run(30);
    let MergedAlarm { record, nodes, sent_to } = group.node(3).alarm();
    assert_eq!((record.severity, record.since_ms - START_MS, record.count), (Severity::Major, 20_000, 1));
    assert_eq!((nodes, sent_to), (vec![1, 2, 3], vec![TARGET.to_owned()]));
    group.each(|node| node.conditions.clear());
    group.run(90_000);
    assert_eq!(group.received, ["1: outbox_backlog minor", "1: outbox_backlog major", "1: outbox_backlog cleared"]);
    assert!(group.node(2).table.report(Node::start(2, 0).now()).notices.is_empty());
}

#[test]
fn next_replica_continues_for_a_lost_sender_without_repeating_it() {
    let mut group = Group::start();
    group.each(|node| node.set(AlarmCode::BankLinkDown, "link:bank"));
    group.run(80);
    group.nodes[0] = None;
    group.each(|node| node.conditions.clear());
    group.run(200);
    group.restart(1);
    group.run(200);
    assert_eq!(group.received, ["1: bank_link_down major", "2: bank_link_down cleared"]);
}

#[test]
fn last_replica_sends_without_a_leader() {
    let mut group = Group::start();
    (group.nodes[0], group.nodes[1]) = (None, None);
    group.node(3).health.has_leader = false;
    group.node(3).set(AlarmCode::NoLeader, "province:44");
    group.run(20);
    assert_eq!(group.received, ["3: no_leader critical"]);
}

#[test]
fn replica_that_cannot_reach_the_destination_gives_way() {
    let mut group = Group::start();
    group.cut_off = vec![1];
    group.node(1).set(AlarmCode::DiskSpaceLow, "node:1/disk");
    group.run(60);
    assert_eq!(group.received, ["2: disk_space_low critical"]);
}

#[test]
fn alarm_that_ends_while_the_destination_is_down_is_sent_afterwards() {
    let mut group = Group::start();
    group.cut_off = vec![1, 2, 3];
    group.node(2).set(AlarmCode::DiskSpaceLow, "node:2/disk");
    group.run(30);
    group.node(2).conditions.clear();
    group.run(300);
    group.cut_off.clear();
    group.run(300);
    assert_eq!(group.received, ["1: disk_space_low critical", "1: disk_space_low cleared"]);
}

#[test]
fn restart_does_not_clear_an_alarm_whose_condition_lasts() {
    for number in [1, 2] {
        let (mut group, object) = (Group::start(), ["node:1", "node:2"][number - 1]);
        group.node(number).set(AlarmCode::DiskSlow, object);
        group.run(320);
        group.nodes[number - 1] = None;
        group.run(1_000);
        group.restart(number);
        group.node(number).set(AlarmCode::DiskSlow, object);
        group.run(1_000);
        assert_eq!(group.received, ["1: disk_slow major"]);
    }
}

#[test]
fn alarm_of_a_stopped_replica_outlives_restarts_of_the_others_until_its_removal() {
    let mut group = Group::start();
    let mut diverged = group.nodes[2].take().expect("up");
    let alarm = Alarm::new(AlarmCode::ReplicaDiverged, "node:3".to_owned(), String::new(), LogTime(START_MS));
    diverged.table.raise(alarm, diverged.now());
    group.exchange(&mut diverged);
    group.run(100);
    group.restart(1);
    group.run(100);
    assert!(group.node(1).alarm().record.is_raised());
    group.each(|node| node.health.replicas.truncate(2));
    group.run(100);
    assert_eq!(group.received, ["1: replica_diverged critical", "1: replica_diverged cleared"]);
}

#[test]
fn forgotten_clear_is_not_learned_again_from_another_replica() {
    let (mut node, name) = (Node::start(1, 0), "no_leader".to_owned());
    let (target, object) = (TARGET.to_owned(), "province:44".to_owned());
    let notice = Notice { target, name, object, severity: Severity::Critical, is_cleared: true, at_ms: START_MS };
    let now = node.now();
    node.table.accept(Report { node: 2, notices: vec![notice], ..Report::default() }, now);
    assert!(node.table.report(now).notices.is_empty());
}
