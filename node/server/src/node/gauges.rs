//! Gauges of a node: pending phone bills and storage, which are sampled here, and its health, table sizes, alarms and
//! ledger, which are recorded at each scrape.

use std::collections::BTreeMap;
use std::time::Duration;

use metrics::{counter, gauge};
use mpss_alarms::nation::NationStatus;
use mpss_alarms::{AlarmState, NodeHealth};
use mpss_cluster::Replica;
use mpss_core::actors::worker::worker;
use mpss_core::context::Context;
use mpss_domain::LogTime;
use mpss_domain::State;
use mpss_runtime::Supervised;

/// Minimum interval between samples.
const SAMPLE_INTERVAL: Duration = Duration::from_secs(2);
/// The interval is at least this multiple of the time that a sample takes.
const INTERVAL_FACTOR: u32 = 20;

/// Starts sampling. Dropping the task stops it.
pub(super) fn start(context: &Context) -> Supervised {
    worker("gauges", context, |context| async move {
        let clock = &context.env.clock;
        loop {
            let started = clock.monotonic();
            sample(&context);
            let elapsed = clock.monotonic().saturating_sub(started);
            clock.sleep(SAMPLE_INTERVAL.max(elapsed * INTERVAL_FACTOR)).await;
        }
    })
}

fn sample(context: &Context) {
    let (undecided, crediting) = context.replica.read(|state| {
        (state.bill_files().map(|file| f64::from(file.remaining())).sum::<f64>(), state.open_bill_credits())
    });
    gauge!("mpss_phone_bills_pending", "stage" => "undecided").set(undecided);
    gauge!("mpss_phone_bills_pending", "stage" => "crediting").set(crediting as f64);
    gauge!("mpss_disk_space_low").set(u32::from(context.replica.disk_space().is_low));
    sample_storage(&context.replica);
    let versions = context.replica.versions();
    gauge!("mpss_state_version").set(versions.active.0);
    if let Some(own) = versions.supported.get(&context.number) {
        gauge!("mpss_state_version_newest").set(own.newest.0);
    }
}

fn sample_storage(replica: &Replica) {
    gauge!("mpss_replica_log_bytes").set(replica.log_size().bytes as f64);
    let health = replica.journal_store().health();
    counter!("mpss_journal_records_read_total").absolute(replica.journal_store().records_read());
    gauge!("mpss_journal_bytes").set(health.bytes as f64);
    gauge!("mpss_journal_missing_bytes").set(health.missing_bytes as f64);
    for is_accepted in [false, true] {
        let losses = health.losses.iter().filter(|loss| loss.is_accepted == is_accepted);
        let bytes: u64 = losses.map(|loss| loss.range.offsets.end - loss.range.offsets.start).sum();
        gauge!("mpss_journal_lost_bytes", "accepted" => is_accepted.to_string()).set(bytes as f64);
    }
    let scrub = replica.scrub().status().borrow().clone();
    for (kind, status) in scrub {
        let finished = status.finished_ms.unwrap_or(0) / 1_000;
        gauge!("mpss_scrub_last_pass_timestamp_seconds", "data" => kind.name()).set(finished as f64);
        gauge!("mpss_scrub_unrepaired", "data" => kind.name()).set(status.unrepaired.len() as f64);
    }
}

/// Records the series that exist only for one scrape, so that those of a cleared alarm or a removed link disappear.
pub(super) fn record_scraped(context: &Context) {
    record_health(&context.alarms.health());
    record_rows(context);
    record_nation(context);
    gauge!("mpss_draining").set(u8::from(context.drain.since_ms().is_some()));
    for alarm in context.alarms.open().iter() {
        let name = &alarm.name;
        let object = &alarm.object;
        let severity = alarm.severity.name();
        gauge!("mpss_alarm", "name" => name.clone(), "object" => object.clone(), "severity" => severity).set(1);
        gauge!("mpss_alarm_acknowledged", "name" => name.clone(), "object" => object.clone(), "severity" => severity)
            .set(u8::from(alarm.state == AlarmState::Acknowledged));
    }
    let (books, mut turnover) = (context.replica.read(State::trial_balance), BTreeMap::<&str, [i128; 2]>::new());
    for line in &books.lines {
        // One series for the accounts of all SPs, and likewise for provinces and rails.
        let [debit, credit] = turnover.entry(line.name.split(':').next().unwrap_or_default()).or_default();
        (*debit, *credit) = (*debit + line.debit, *credit + line.credit);
    }
    for (account, sides) in turnover {
        for (side, fen) in ["debit", "credit"].into_iter().zip(sides) {
            counter!("mpss_ledger_turnover_fen_total", "account" => account.to_owned(), "side" => side)
                .absolute(u64::try_from(fen).unwrap_or(u64::MAX));
        }
    }
}

fn record_rows(context: &Context) {
    let (rows, cold) = context.replica.read(|state| (state.row_counts(), state.cold_counts()));
    for (table, count) in [
        ("accounts", rows.accounts),
        ("orders", rows.orders),
        ("payments", rows.payments),
        ("effects", rows.effects),
        ("requests", rows.requests),
        ("cold_requests", cold.requests),
        ("cold_pages", cold.pages),
        ("cold_late", cold.late),
    ] {
        gauge!("mpss_rows", "table" => table).set(u32::try_from(count).unwrap_or(u32::MAX));
    }
}

fn record_nation(context: &Context) {
    // Without a leader the records grow old, and would show a failed province as healthy.
    if !context.replica.contact().has_leader {
        return;
    }
    let now = LogTime(context.env.clock.wall_ms());
    let nation = context.replica.read(|state| NationStatus::of(state, now));
    for group in &nation.groups {
        let peer = group.province.to_string();
        gauge!("mpss_province_failing", "peer" => peer.clone(), "condition" => group.condition.name().to_owned())
            .set(u8::from(group.failing));
        gauge!("mpss_province_nodes_up", "peer" => peer.clone()).set(group.nodes_up);
        gauge!("mpss_province_publications_behind", "peer" => peer)
            .set(nation.publication.saturating_sub(group.publication) as f64);
    }
}

fn record_health(health: &NodeHealth) {
    // The node has not taken its first sample.
    if health.sampled_at_ms == 0 {
        return;
    }
    let ms = Duration::from_millis;
    gauge!("mpss_build_info", "version" => health.build_version.clone(), "commit" => crate::build::commit()).set(1);
    gauge!("process_start_time_seconds").set(ms(health.started_at_ms));
    gauge!("mpss_disk_free_bytes").set(health.disk.free_bytes as f64);
    if let Some(bytes) = health.disk.total_bytes {
        gauge!("mpss_disk_size_bytes").set(bytes as f64);
    }
    if let Some(hours) = health.disk.hours_until_full {
        gauge!("mpss_disk_until_full_seconds").set(hours.saturating_mul(3_600) as f64);
    }
    if let Some(memory) = health.memory {
        gauge!("mpss_memory_peak_bytes").set(memory.peak_bytes as f64);
        gauge!("mpss_memory_limit_bytes").set(memory.limit_bytes as f64);
    }
    if let Some(age) = health.snapshot_age_ms {
        gauge!("mpss_snapshot_timestamp_seconds").set(ms(health.sampled_at_ms.saturating_sub(age)));
    }
    gauge!("mpss_backup_configured").set(u8::from(health.backup.is_some()));
    if let Some(backup) = &health.backup {
        let succeeded = backup.age_ms.map_or(0, |age| health.sampled_at_ms.saturating_sub(age) / 1_000);
        gauge!("mpss_backup_last_success_timestamp_seconds").set(succeeded as f64);
        gauge!("mpss_backup_lag_entries").set(backup.lag_entries as f64);
        counter!("mpss_backup_errors_total").absolute(backup.errors);
    }
    for queue in &health.queues {
        gauge!("mpss_outbox_rows", "kind" => queue.name.clone()).set(queue.count as f64);
        gauge!("mpss_outbox_oldest_age_seconds", "kind" => queue.name.clone())
            .set(ms(queue.oldest_age_ms.unwrap_or(0)));
    }
    // An order is open while one of these effects is pending for it.
    let kinds = ["deliver", "resolve", "reverse", "request_confirmation"];
    let open = health.queues.iter().filter(|queue| kinds.contains(&queue.name.as_str())).map(|queue| queue.count);
    gauge!("mpss_open_orders").set(open.sum::<u64>() as f64);
    for (link, is_up) in health.links.iter().filter_map(|link| Some((link, link.is_up?))) {
        gauge!("mpss_link_up", "link" => link.name.clone()).set(u8::from(is_up));
    }
    for province in &health.provinces {
        gauge!("mpss_circuit_open", "peer" => province.name.clone()).set(u8::from(province.is_up == Some(false)));
    }
}
