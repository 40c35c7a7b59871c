//! Accounting alarms (accounting 8.2): those derived from the replicated state, and those local to this node.

use std::collections::BTreeSet;
use std::time::Duration;

use mpss_cluster::journal::JournalLoss;
use mpss_domain::accounting::{Alarm, AlarmCode};
use mpss_domain::{LogTime, State};

use crate::context::Context;

/// Minimum interval between two polls.
const POLL_INTERVAL_MIN: Duration = Duration::from_secs(1);
/// The interval is also at least this multiple of the time that the last poll took.
pub(super) const POLL_INTERVAL_FACTOR: u32 = 50;
/// Maximum number of storage alarms with one code.
const STORAGE_ALARMS_MAX: usize = 100;

/// Returns the alarms that are active on this node, sorted by code. Scans all open rows.
#[must_use]
pub fn active(context: &Context) -> Vec<Alarm> {
    update_storage(context);
    // Scan a clone, so that `apply` is not blocked.
    let state = context.replica.read(State::clone);
    let mut all = context.accounting.alarms();
    all.extend(state.alarms(state.now().max(wall_time(context)), context.settings.accounting.receipt_due_ms));
    all.sort_by_key(|alarm| (alarm.code, alarm.since));
    all
}

/// Returns the alarms of [`active`] that concern this node's stored data, without scanning the state.
#[must_use]
pub fn of_storage(context: &Context) -> Vec<Alarm> {
    update_storage(context);
    let codes = [AlarmCode::JournalLoss, AlarmCode::DamageUnrepaired, AlarmCode::DiskSpaceLow, AlarmCode::BackupStale];
    context.accounting.alarms().into_iter().filter(|alarm| codes.contains(&alarm.code)).collect()
}

/// Returns the number of SPs for which this node has raised [`AlarmCode::WebhookFailing`].
#[must_use]
pub fn sps_with_failing_webhooks(context: &Context) -> usize {
    context.accounting.alarms().iter().filter(|alarm| alarm.code == AlarmCode::WebhookFailing).count()
}

/// Derives the storage alarms from the replica. Every read does this, so that none waits for a poll.
fn update_storage(context: &Context) {
    let replica = &context.replica;
    let losses = replica.journal_store().health().losses;
    let losses = losses.iter().filter(|loss| !loss.is_accepted).take(STORAGE_ALARMS_MAX);
    set_local(context, AlarmCode::JournalLoss, "journal", losses.map(describe_loss));

    let scrub = replica.scrub().status().borrow().clone();
    let damage = scrub.into_values().flat_map(|status| status.unrepaired).take(STORAGE_ALARMS_MAX);
    set_local(context, AlarmCode::DamageUnrepaired, "scrub", damage);

    // The text identifies an alarm, so it must not contain the free space.
    let low = replica.disk_space().is_low.then(|| "low on space, so writes are refused; free some space".to_owned());
    set_local(context, AlarmCode::DiskSpaceLow, "disk", low);

    let stale = replica.backup_status().filter(|backup| backup.is_stale);
    let stale = stale.map(|_| "no complete copy for five minutes; check backup.dir".to_owned());
    set_local(context, AlarmCode::BackupStale, "backup", stale);
}

fn describe_loss(JournalLoss { range, unanswered, .. }: &JournalLoss) -> String {
    if unanswered.is_empty() {
        format!(
            "records are lost on every replica: {range}; try `mpss verify --merge` before `mpss accept-loss` (docs/STORAGE.md)"
        )
    } else {
        format!("records are missing: {range}; check replicas {unanswered:?}, which may still have them")
    }
}

fn wall_time(context: &Context) -> LogTime {
    LogTime(context.env.clock.wall_ms())
}

/// Replaces this node's alarms for `code` and `source` with one for each item of `about`. An empty `about` clears them.
pub(crate) fn set_local(context: &Context, code: AlarmCode, source: &str, about: impl IntoIterator<Item = String>) {
    let about = about.into_iter().map(|about| format!("node {}, {source}: {about}", context.number));
    context.accounting.set_alarms(code, source, about, wall_time(context));
}

/// This node's contribution to the gauge of one alarm code. Uses increments only, because nodes may share a process.
struct GaugeShare(metrics::Gauge, u32);

impl GaugeShare {
    fn set(&mut self, count: u32) {
        self.0.increment(count);
        self.0.decrement(std::mem::replace(&mut self.1, count));
    }
}

impl Drop for GaugeShare {
    fn drop(&mut self) {
        self.set(0);
    }
}

/// Updates the alarm metric and logs each new alarm.
pub(super) async fn watch(context: Context) {
    let share =
        |code: &AlarmCode| (*code, GaugeShare(metrics::gauge!("mpss_accounting_alarm", "code" => code.name()), 0));
    let mut shares: Vec<_> = AlarmCode::ALL.iter().map(share).collect();
    let (clock, mut known) = (&context.env.clock, BTreeSet::new());
    loop {
        let started = clock.monotonic();
        // A province's debt changes with every purchase, so the amount must not be part of the key.
        let key = |alarm: &Alarm| (alarm.code, (alarm.code != AlarmCode::ProvinceExposed).then(|| alarm.about.clone()));
        let alarms = active(&context);
        for alarm in alarms.iter().filter(|alarm| !known.contains(&key(alarm))) {
            tracing::warn!(alarm = alarm.code.name(), about = %alarm.about, since = %alarm.since, "accounting needs attention");
        }
        known = alarms.iter().map(key).collect();
        for (code, share) in &mut shares {
            let count = alarms.iter().filter(|alarm| alarm.code == *code).count() as u32;
            if count != share.1 {
                share.set(count);
            }
        }
        clock.sleep(POLL_INTERVAL_MIN.max(clock.monotonic().saturating_sub(started) * POLL_INTERVAL_FACTOR)).await;
    }
}
