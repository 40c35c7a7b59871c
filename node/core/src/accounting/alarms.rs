//! Alarms (accounting 8.2): those that follow from the state, and this node's own.

use std::collections::BTreeSet;
use std::time::Duration;

use mpss_domain::accounting::{Alarm, AlarmCode};
use mpss_domain::{LogTime, State};

use crate::context::Context;

/// Pause between two looks,
const PAUSE: Duration = Duration::from_secs(1);
/// or this many times what a look took.
pub(super) const PAUSE_TIMES: u32 = 50;

/// The alarms that hold now at this node, by cause. It walks the open rows.
#[must_use]
pub fn holding(context: &Context) -> Vec<Alarm> {
    // A copy, so that `apply` does not wait for the walk.
    let state = context.replica.read(State::clone);
    let mut all = context.desk.alarms();
    all.extend(state.alarms(state.now().max(wall(context)), context.settings.accounting.receipt_due_ms));
    all.sort_by_key(|alarm| (alarm.code, alarm.since));
    all
}

fn wall(context: &Context) -> LogTime {
    LogTime(context.seams.clock.wall_ms())
}

/// Says what this node's own alarms of `code` by `source` are about; with nothing, they are over.
pub(super) fn hold(context: &Context, code: AlarmCode, source: &'static str, about: impl IntoIterator<Item = String>) {
    let about = about.into_iter().map(|about| format!("node {}, {source}: {about}", context.number));
    context.desk.hold(code, source, about, wall(context));
}

/// This node's share of the gauge of one cause. Added and taken back, never set: nodes may share a process.
struct Share(metrics::Gauge, u32);

impl Share {
    fn set(&mut self, count: u32) {
        self.0.increment(count);
        self.0.decrement(std::mem::replace(&mut self.1, count));
    }
}

impl Drop for Share {
    fn drop(&mut self) {
        self.set(0);
    }
}

/// Keeps the metric, and writes a line to the log when an alarm begins.
pub(super) async fn watch(context: Context) {
    let share = |code: &AlarmCode| (*code, Share(metrics::gauge!("mpss_accounting_alarm", "code" => code.name()), 0));
    let mut shares: Vec<_> = AlarmCode::ALL.iter().map(share).collect();
    let (clock, mut known) = (&context.seams.clock, BTreeSet::new());
    loop {
        let begun = clock.monotonic();
        // The figure of a province's debt moves with every purchase; it is one alarm.
        let key = |alarm: &Alarm| (alarm.code, (alarm.code != AlarmCode::ProvinceExposed).then(|| alarm.about.clone()));
        let alarms = holding(&context);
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
        clock.sleep(PAUSE.max(clock.monotonic().saturating_sub(begun) * PAUSE_TIMES)).await;
    }
}
