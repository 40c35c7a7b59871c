//! The conditions that follow from one sample of a node's health. The table of alarms says how long each must hold.

use std::time::Duration;

use mpss_domain::LogTime;
use mpss_domain::alarms::AlarmCode::*;
use mpss_domain::alarms::{Alarm, AlarmCode, Severity};

use crate::{MemoryHealth, NodeHealth, SmsHealth, Timing};

const LAG_ENTRIES_MAX: u64 = 10_000;
const LAG_MAX_S: u32 = 30;
const FULL_WITHIN_HOURS: u64 = 72;
const FREE_PERCENT_MIN: u64 = 10;
/// Share of the memory limit above which the estimated peak raises a warning, and the resident memory a major alarm.
const MEMORY_PERCENT_MAX: u64 = 85;
const SYNC_P99_MAX_MS: u64 = 50;
const CLOCK_OFFSET_MAX_MS: u64 = 1_000;
/// Minimum number of calls from which the share without a response means anything.
const CALLS_MIN: u64 = 4;
/// Minimum number of failed SMS from which their share means anything.
const SMS_FAILURES_MIN: u64 = 10;
/// Share of failed SMS that switched-off phones do not explain.
const SMS_FAILED_PERCENT_MIN: u64 = 25;
const BACKLOG_MINOR_S: u32 = 300;
const BACKLOG_MAJOR_S: u32 = 3_600;

/// Returns the conditions that hold in `health`.
#[must_use]
pub fn of(health: &NodeHealth, timing: Timing) -> Vec<Alarm> {
    let mut found = Conditions { health, timing, alarms: Vec::new() };
    found.of_group();
    found.of_machine();
    found.of_links();
    found.of_load();
    found.alarms
}

/// Returns the days left at which a certificate raises a warning, and those at which it becomes major.
fn certificate_days(name: &str) -> (i64, i64) {
    match name {
        // The node renews it ten days before its end.
        "node" => (7, 3),
        // A new one needs a ceremony with the root's key.
        "province" | "root" => (180, 30),
        _ => (14, 7),
    }
}

struct Conditions<'a> {
    health: &'a NodeHealth,
    timing: Timing,
    alarms: Vec<Alarm>,
}

impl Conditions<'_> {
    fn add(&mut self, code: AlarmCode, object: &str, about: String) {
        self.add_escalating(code, object, about, false);
    }

    fn add_escalating(&mut self, code: AlarmCode, object: &str, about: String, is_major: bool) {
        let alarm = Alarm::new(code, object.to_owned(), about, LogTime(self.health.sampled_at_ms));
        self.alarms.push(if is_major { Alarm { severity: Severity::Major, ..alarm } } else { alarm });
    }

    fn exceeds(&self, ms: Option<u64>, seconds: u32) -> bool {
        ms.is_some_and(|ms| Duration::from_millis(ms) > self.timing.seconds(seconds))
    }

    fn of_group(&mut self) {
        let health = self.health;
        // A node that waits to be added to a group has no leader by design.
        if !health.is_member {
            return;
        }
        let province = format!("province:{}", health.province);
        if !health.has_leader {
            self.add(NoLeader, &province, "no leader is in contact with a majority, so no payment can be made".into());
        }
        let newest = health.replicas.iter().filter_map(|replica| replica.newest_state_version).max();
        for replica in &health.replicas {
            let (object, entries) = (format!("replica:{}", replica.node), replica.lag_entries.unwrap_or(0));
            if replica.is_reachable == Some(false) {
                self.add(ReplicaDown, &object, format!("replica {} does not respond", replica.node));
            } else if entries > LAG_ENTRIES_MAX || self.exceeds(replica.lag_ms, LAG_MAX_S) {
                let seconds = replica.lag_ms.unwrap_or(0) / 1_000;
                self.add(ReplicaBehind, &object, format!("{entries} entries and {seconds} s behind the leader"));
            }
            if let Some((own, newest)) = replica.newest_state_version.zip(newest).filter(|(own, newest)| own < newest) {
                self.add(UpgradeIncomplete, &object, format!("supports state version {own}, and others {newest}"));
            }
        }
        let voters = health.replicas.iter().filter(|replica| replica.votes);
        let (all, up) = (voters.clone().count(), voters.filter(|voter| voter.is_reachable != Some(false)).count());
        if health.is_leader && up < all && up <= all / 2 + 1 {
            self.add(MajorityAtRisk, &province, format!("{up} of {all} voters respond; one more loss stops payments"));
        }
        if !health.group_has_backup {
            self.add(BackupMissing, &province, "no replica has backup.dir".into());
        }
    }

    fn of_machine(&mut self) {
        let (health, disk) = (self.health, &self.health.disk);
        let node = format!("node:{}", health.node);
        let percent = disk.total_bytes.and_then(|total| disk.free_bytes.saturating_mul(100).checked_div(total));
        let low = percent.filter(|percent| *percent < FREE_PERCENT_MIN).map(|percent| format!("{percent} % free"));
        let soon = disk.hours_until_full.filter(|hours| *hours < FULL_WITHIN_HOURS);
        if let Some(about) = soon.map(|hours| format!("full in about {hours} h")).or(low) {
            self.add(DiskFilling, &node, format!("{about}; {} MiB are left", disk.free_bytes >> 20));
        }
        if let Some(ms) = disk.sync_p99_ms.filter(|ms| *ms > SYNC_P99_MAX_MS) {
            self.add(DiskSlow, &node, format!("the 99th percentile of the log's syncs is up to {ms} ms"));
        }
        if let Some(MemoryHealth { resident_bytes, peak_bytes, limit_bytes }) = health.memory {
            let bytes_max = limit_bytes / 100 * MEMORY_PERCENT_MAX;
            if peak_bytes > bytes_max {
                let [resident, peak, limit] = [resident_bytes, peak_bytes, limit_bytes].map(|bytes| bytes >> 20);
                let about = format!("{resident} of {limit} MiB are in use, and a snapshot may take that to {peak} MiB");
                self.add_escalating(MemoryLow, &node, about, peak_bytes > limit_bytes || resident_bytes > bytes_max);
            }
        }
        if health.clock_ahead_ms.unsigned_abs() > CLOCK_OFFSET_MAX_MS {
            self.add(ClockOffset, &node, format!("the clock is {:+} ms from the group's", health.clock_ahead_ms));
        }
        if let Some(backup) = health.backup.as_ref().filter(|backup| backup.is_failing) {
            self.add(BackupFailing, &node, format!("backup.dir is unusable; {} attempts have failed", backup.errors));
        }
        for certificate in &health.certificates {
            let (warning, major) = certificate_days(&certificate.name);
            if certificate.days_left < warning {
                let object = format!("{node}/certificate:{}", certificate.name);
                let about = format!("valid until {}", LogTime(certificate.expires_at_ms));
                self.add_escalating(CertificateExpiring, &object, about, certificate.days_left < major);
            }
        }
    }

    fn of_links(&mut self) {
        let health = self.health;
        for link in &health.links {
            let (object, since) = (format!("link:{}", link.name), LogTime(link.since_ms));
            match link.is_up {
                Some(false) if link.name.starts_with("bank") => {
                    self.add(BankLinkDown, &object, format!("not signed on since {since}"));
                }
                Some(false) if link.name == "ocs" => self.add(OcsLinkDown, &object, format!("down since {since}")),
                Some(false) if link.name == "smsc" => self.add(SmscLinkDown, &object, format!("down since {since}")),
                _ => {}
            }
            if link.calls >= CALLS_MIN && link.unanswered * 2 >= link.calls {
                self.add(RailTimeouts, &object, format!("{} of {} calls got no response", link.unanswered, link.calls));
            }
        }
        let SmsHealth { delivered, failed, reason } = &health.sms;
        if *failed >= SMS_FAILURES_MIN && failed * 100 >= (delivered + failed) * SMS_FAILED_PERCENT_MIN {
            let latest = reason.as_ref().map(|reason| format!(", the latest with {reason}")).unwrap_or_default();
            self.add(SmsFailing, "link:smsc", format!("{failed} of {} SMS failed{latest}", delivered + failed));
        }
        for link in health.provinces.iter().filter(|link| link.is_up == Some(false)) {
            let about = format!("no response since {}", LogTime(link.since_ms));
            self.add(ProvinceUnreachable, &format!("province:{}", link.name), about);
        }
    }

    fn of_load(&mut self) {
        let health = self.health;
        for queue in &health.queues {
            if self.exceeds(queue.oldest_age_ms, BACKLOG_MINOR_S) {
                let seconds = queue.oldest_age_ms.unwrap_or(0) / 1_000;
                let about = format!("{} items wait, the oldest for {seconds} s", queue.count);
                let is_major = self.exceeds(queue.oldest_age_ms, BACKLOG_MAJOR_S);
                self.add_escalating(OutboxBacklog, &format!("queue:{}", queue.name), about, is_major);
            }
        }
        if health.requests_shed > 0 && health.requests_shed * 100 >= health.requests {
            let about = format!("{} of {} requests were rejected as busy", health.requests_shed, health.requests);
            self.add(Overload, &format!("node:{}", health.node), about);
        }
    }
}
