//! Periodically sampled gauges of a node: table sizes, storage, queue lengths and unreachable provinces.

use std::collections::BTreeMap;
use std::time::Duration;

use mpss_cluster::Replica;
use mpss_core::actors::keyed_queues::ROWS_PER_READ_MAX;
use mpss_core::actors::scoped_gauge::ScopedGauge;
use mpss_core::actors::tasks::Task;
use mpss_core::context::Context;
use mpss_domain::{Effect, EffectId, ProvinceId};

/// Minimum interval between samples.
const SAMPLE_INTERVAL: Duration = Duration::from_secs(2);
/// The interval is at least this multiple of the time that a sample takes.
const INTERVAL_FACTOR: u32 = 20;

/// Starts sampling. Dropping the task stops it.
pub(super) fn start(context: &Context) -> Task {
    let here = context.clone();
    let work = async move {
        let clock = &here.env.clock;
        let mut circuits = CircuitGauges::default();
        loop {
            let started = clock.monotonic();
            sample(&here).await;
            let open = here.dispatch.open_circuits();
            circuits.set(here.peer_urls().into_keys().map(|peer| (peer, open.contains(&peer))).collect());
            let elapsed = clock.monotonic().saturating_sub(started);
            clock.sleep(SAMPLE_INTERVAL.max(elapsed * INTERVAL_FACTOR)).await;
        }
    };
    Task::start(&context.env, "gauges", Box::pin(work))
}

async fn sample(context: &Context) {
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
        metrics::gauge!("mpss_rows", "table" => table).set(u32::try_from(count).unwrap_or(u32::MAX));
    }
    let space = context.replica.disk_space();
    metrics::gauge!("mpss_disk_free_bytes").set(space.free_bytes as f64);
    metrics::gauge!("mpss_disk_space_low").set(u32::from(space.is_low));
    sample_storage(&context.replica);
    sample_backup(context);
    let versions = context.replica.versions();
    metrics::gauge!("mpss_state_version").set(versions.active.0);
    if let Some(own) = versions.supported.get(&context.number) {
        metrics::gauge!("mpss_state_version_newest").set(own.newest.0);
    }
    let waiting = outbox_counts(context).await;
    for kind in Effect::NAMES {
        metrics::gauge!("mpss_outbox_rows", "kind" => *kind).set(waiting.get(kind).copied().unwrap_or(0));
    }
    // An order is open while one of these effects is pending for it.
    let open = ["deliver", "resolve", "reverse", "request_confirmation"]
        .iter()
        .filter_map(|kind| waiting.get(kind))
        .sum::<u32>();
    metrics::gauge!("mpss_open_orders").set(open);
}

/// The series of `mpss_circuit_open`.
#[derive(Default)]
struct CircuitGauges(BTreeMap<ProvinceId, ScopedGauge>);

impl CircuitGauges {
    /// Sets the gauges of `peers`, and resets those of former peers.
    fn set(&mut self, peers: BTreeMap<ProvinceId, bool>) {
        self.0.retain(|peer, _| peers.contains_key(peer));
        for (peer, is_open) in peers {
            let register = || ScopedGauge(metrics::gauge!("mpss_circuit_open", "peer" => peer.to_string()));
            self.0.entry(peer).or_insert_with(register).0.set(u32::from(is_open));
        }
    }
}

fn sample_backup(context: &Context) {
    let backup = context.replica.backup_status();
    metrics::gauge!("mpss_backup_configured").set(u32::from(backup.is_some()));
    let Some(backup) = backup else { return };
    let succeeded = backup.age.map_or(0, |age| (context.env.clock.wall_ms() / 1_000).saturating_sub(age.as_secs()));
    metrics::gauge!("mpss_backup_last_success_timestamp_seconds").set(succeeded as f64);
    metrics::gauge!("mpss_backup_lag_entries").set(backup.lag_entries as f64);
    metrics::counter!("mpss_backup_errors_total").absolute(backup.errors);
}

fn sample_storage(replica: &Replica) {
    let health = replica.journal_store().health();
    metrics::gauge!("mpss_journal_bytes").set(health.bytes as f64);
    metrics::gauge!("mpss_journal_missing_bytes").set(health.missing_bytes as f64);
    for is_accepted in [false, true] {
        let losses = health.losses.iter().filter(|loss| loss.is_accepted == is_accepted);
        let bytes: u64 = losses.map(|loss| loss.range.offsets.end - loss.range.offsets.start).sum();
        metrics::gauge!("mpss_journal_lost_bytes", "accepted" => is_accepted.to_string()).set(bytes as f64);
    }
    let scrub = replica.scrub().status().borrow().clone();
    for (kind, status) in scrub {
        let finished = status.finished_ms.unwrap_or(0) / 1_000;
        metrics::gauge!("mpss_scrub_last_pass_timestamp_seconds", "data" => kind.name()).set(finished as f64);
        metrics::gauge!("mpss_scrub_unrepaired", "data" => kind.name()).set(status.unrepaired.len() as f64);
    }
}

/// Counts the outbox rows by kind. Reads in slices, so that `apply` is never blocked for long.
async fn outbox_counts(context: &Context) -> BTreeMap<&'static str, u32> {
    let mut counts = BTreeMap::new();
    let mut cursor = EffectId(0);
    loop {
        let before = cursor;
        context.replica.read(|state| {
            for row in state.effects_from(cursor).take(ROWS_PER_READ_MAX) {
                *counts.entry(row.effect.name()).or_default() += 1;
                cursor = EffectId(row.id.0 + 1);
            }
        });
        if cursor == before {
            return counts;
        }
        tokio::task::yield_now().await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn circuit_of_a_removed_province_is_no_longer_open() {
        let recorder = metrics_exporter_prometheus::PrometheusBuilder::new().build_recorder();
        let (mut gauges, sichuan) = (CircuitGauges::default(), ProvinceId::new(51).expect("a province"));
        for (peers, value) in [(BTreeMap::from([(sichuan, true)]), 1), (BTreeMap::new(), 0)] {
            metrics::with_local_recorder(&recorder, || gauges.set(peers));
            let text = recorder.handle().render();
            assert!(text.contains(&format!("mpss_circuit_open{{peer=\"51\"}} {value}")), "{text}");
        }
    }
}
