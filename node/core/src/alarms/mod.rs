//! Evaluation of this node's alarms, and their exchange with the other replicas (`docs/operator/operate.md`). Neither needs a
//! leader.

use std::net::{Ipv4Addr, Ipv6Addr};
use std::sync::Arc;
use std::time::Duration;

use mpss_alarms::windows::GUESSES_MIN;
use mpss_alarms::{AlarmInfo, AlarmRecord, AlarmState, AlarmsResponse, NodeHealth, PER_NAME_MAX, Report, conditions};
use mpss_cluster::journal::JournalLoss;
use mpss_domain::alarms::{Alarm, AlarmCode};
use mpss_domain::{LogTime, State};
use mpss_mutants::mutant;
use mpss_routing::PeerCall;
use mpss_routing::http::NoReply;
use mpss_runtime::Supervised;
use mpss_runtime::supervision::TaskStatus;

use self::sampler::Sampler;
use crate::actors::worker::worker;
use crate::context::Context;

pub(crate) mod sampler;
pub mod shared;

/// The path at which a replica accepts the report of another, and responds with its own.
pub const REPORTS_PATH: &str = "/v1/cluster/alarm-reports";
/// Timeout for another replica's report.
const EXCHANGE_TIMEOUT: Duration = Duration::from_secs(1);
/// Interval between two samples of the health.
const SAMPLE_INTERVAL: Duration = Duration::from_secs(2);
/// The pause after a scan of the state is at least this multiple of the time that it took.
pub(crate) const SCAN_PAUSE_FACTOR: u32 = 50;
/// Time without a complete copy after which a backup is stale, in seconds.
const BACKUP_STALE_S: u32 = 300;
/// Time in which failed attempts from one address add up, in seconds.
const GUESSES_S: u32 = 600;
/// Time for which the failure of a task keeps its alarm raised, in seconds.
const TASK_FAILURE_S: u32 = 600;

/// Starts sampling the health and evaluating the alarms. Dropping the tasks stops it.
pub fn start(context: &Context) -> [Supervised; 2] {
    [worker("alarm evaluator", context, run), worker("task alarms", context, raise_task_failures)]
}

/// Raises an alarm for each task that fails. The evaluator only clears them, because it may be that task.
async fn raise_task_failures(context: Context) {
    let mut failures = context.env.supervisor.failures();
    loop {
        let found = of_tasks(&context);
        if !found.is_empty() {
            context.alarms.with_table(|table, now| found.into_iter().for_each(|alarm| table.raise(alarm, now)));
            refresh(&context);
            context.alarms.0.evaluated.send_replace(());
            // A caller may be able to make a short task panic with every request.
            context.env.clock.sleep(SAMPLE_INTERVAL).await;
        }
        if failures.changed().await.is_err() {
            return;
        }
    }
}

/// Returns a condition for each task that has failed recently.
fn of_tasks(context: &Context) -> Vec<Alarm> {
    let alarms = &context.alarms;
    let recent = alarms.0.timing.seconds(TASK_FAILURE_S);
    let mut failed = context.env.supervisor.tasks();
    failed.retain(|task| task.last_failure_age.is_some_and(|age| age < recent));
    let condition = |task: TaskStatus| {
        let about = format!("failures since the node started: {}; its log has the reason", task.failures);
        let (object, about) = alarms.describe_part(task.name, &about);
        alarms.condition(AlarmCode::TaskFailed, object, about)
    };
    failed.into_iter().map(condition).collect()
}

async fn run(context: Context) {
    let (clock, shared) = (&context.env.clock, &context.alarms.0);
    let (mut sampler, mut in_state) = (Sampler::default(), Vec::new());
    let (mut evaluate_at, mut scan_at) = (Duration::ZERO, Duration::ZERO);
    loop {
        let started = clock.monotonic();
        let health = Arc::new(sampler.sample(&context).await);
        *shared.health.lock() = health.clone();
        let sampled = clock.monotonic();
        if sampled >= evaluate_at {
            if sampled >= scan_at {
                in_state = of_state(&context);
                scan_at = sampled + (clock.monotonic() - sampled) * SCAN_PAUSE_FACTOR;
            }
            evaluate(&context, &health, &in_state);
            evaluate_at = clock.monotonic() + shared.timing.interval;
        }
        let pause = SAMPLE_INTERVAL.max((sampled - started) * SCAN_PAUSE_FACTOR);
        clock.sleep_until(evaluate_at.min(clock.monotonic() + pause)).await;
    }
}

fn evaluate(context: &Context, health: &NodeHealth, in_state: &[Alarm]) {
    mutant!(AlarmEvaluatorPanics, panic!("planted in the alarm evaluator"));
    let alarms = &context.alarms;
    let mut reported = alarms.reported();
    reported.retain(|alarm| health.is_leader || !alarm.code.rule().is_leader_only);
    let mut sampled = conditions::of(health, alarms.0.timing);
    // A node that has just started cannot know yet whether there is a leader.
    if alarms.with_table(|_, now| now.uptime) < context.replica.contact().timeout {
        sampled.retain(|alarm| alarm.code != AlarmCode::NoLeader);
    }
    let all =
        [sampled, of_storage(context), of_callers(context), of_tasks(context), reported, in_state.to_vec()].concat();
    for record in alarms.with_table(|table, now| table.evaluate(all, health, now)) {
        let AlarmRecord { name, object, severity, description, .. } = &record;
        if record.is_raised() {
            tracing::warn!(alarm = %name, %object, severity = severity.name(), %description, "an alarm is raised");
        } else {
            tracing::info!(alarm = %name, %object, "an alarm is cleared");
        }
    }
    refresh(context);
    alarms.0.evaluated.send_replace(());
}

/// Returns the conditions in the replicated state. Scans all open rows.
#[must_use]
pub fn of_state(context: &Context) -> Vec<Alarm> {
    // Scan a clone, so that `apply` is not blocked.
    let state = context.replica.read(State::clone);
    let now = state.now().max(LogTime(context.env.clock.wall_ms()));
    let of_accounting = state.alarms(now, context.settings.accounting.receipt_due_ms);
    [
        of_accounting,
        state.work_order_alarms(now),
        state.risk_alarms(now),
        state.nation_alarms(now),
        state.quota_alarms(now),
        state.job_alarms(),
        state.quarantine_alarms(),
        state.uncertified_day_alarm(now).into_iter().chain(state.gate_alarm()).collect(),
    ]
    .concat()
}

/// Returns the conditions of this node's stored data. Reads neither the state nor the disk.
#[must_use]
pub fn of_storage(context: &Context) -> Vec<Alarm> {
    let replica = &context.replica;
    let alarms = &context.alarms;
    let mut all = Vec::new();
    let mut add = |code, part, found: &mut dyn Iterator<Item = String>| {
        let found = found.take(PER_NAME_MAX).map(|about| alarms.describe_part(part, &about));
        all.extend(found.map(|(object, about)| alarms.condition(code, object, about)));
    };
    let losses = replica.journal_store().health().losses;
    add(AlarmCode::JournalLoss, "journal", &mut losses.iter().filter(|loss| !loss.is_accepted).map(describe_loss));
    let scrub = replica.scrub().status().borrow().clone();
    add(AlarmCode::DamageUnrepaired, "scrub", &mut scrub.into_values().flat_map(|status| status.unrepaired));
    let low = replica.disk_space().is_low.then(|| "low on space, so writes are refused; free some space".to_owned());
    add(AlarmCode::DiskSpaceLow, "disk", &mut low.into_iter());
    let stale = replica.backup_status().filter(|backup| backup.stale_for > alarms.0.timing.seconds(BACKUP_STALE_S));
    let stale = stale.map(|backup| format!("no complete copy for {} s; check backup.dir", backup.stale_for.as_secs()));
    add(AlarmCode::BackupStale, "backup", &mut stale.into_iter());
    all
}

fn describe_loss(JournalLoss { range, unanswered, .. }: &JournalLoss) -> String {
    if unanswered.is_empty() {
        format!(
            "records are lost on every replica: {range}; try `mpss data verify --merge` before `mpss data accept-loss` (docs/operator/recover.md)"
        )
    } else {
        format!("records are missing: {range}; check replicas {unanswered:?}, which may still have them")
    }
}

/// Returns the conditions that callers cause: guessing, and the test alarm.
fn of_callers(context: &Context) -> Vec<Alarm> {
    let (alarms, shared) = (&context.alarms, &context.alarms.0);
    let keys = shared.failed_attempts.lock().guessers(context.env.clock.monotonic(), shared.timing.seconds(GUESSES_S));
    let guessing = |key| {
        let about = format!("at least {GUESSES_MIN} wrong passwords, codes or tokens at node {}", context.number);
        alarms.condition(AlarmCode::CredentialGuessing, format!("address:{}", address_of(key)), about)
    };
    let mut all: Vec<_> = keys.into_iter().map(guessing).collect();
    let mut exhausted = shared.exhausted_budgets.lock();
    exhausted.retain(|_, (_, at)| context.env.clock.monotonic() < *at + shared.timing.seconds(GUESSES_S));
    all.extend(exhausted.iter().map(|((code, sender), (limit, _))| {
        let about = format!("has used up its budget at node {}: {limit}", context.number);
        alarms.condition(*code, sender.clone(), about)
    }));
    let mut test = shared.test.lock();
    if let Some((object, left)) = test.take() {
        all.push(alarms.condition(AlarmCode::Test, object.clone(), "requested with `mpss node test-alarm`".to_owned()));
        *test = (left > 1).then(|| (object, left - 1));
    }
    all
}

/// Inverts [`mpss_runtime::real::handshake::address_key`].
fn address_of(key: u64) -> String {
    match u32::try_from(key) {
        Ok(bits) => Ipv4Addr::from_bits(bits).to_string(),
        Err(_) if key == u64::MAX => "unknown".to_owned(),
        Err(_) => format!("{}/64", Ipv6Addr::from_bits(u128::from(!key) << 64)),
    }
}

/// Raises the alarm for a fatal error at once, and returns `true`, if the error has one.
#[must_use]
pub fn raise_fatal(context: &Context, reason: &str) -> bool {
    let Some(code) = mpss_cluster::alarm_for(reason) else { return false };
    // The reason may quote rows of the state.
    let about = format!("replica {} has stopped itself; its log has the details", context.number);
    let alarm = context.alarms.condition(code, format!("node:{}", context.number), about);
    context.alarms.with_table(|table, now| table.raise(alarm, now));
    true
}

/// Merges what this node knows, updates [`shared::Alarms::open`], and returns all alarms, including cleared ones.
pub fn refresh(context: &Context) -> Vec<AlarmInfo> {
    let (merged, console_url) =
        (context.alarms.with_table(|table, _| table.merged()), &context.settings.alarms.console_url);
    let all: Vec<_> =
        context.replica.read(|state| merged.into_iter().map(|alarm| alarm.into_info(state, console_url)).collect());
    *context.alarms.0.open.lock() = all.iter().filter(|alarm| alarm.state != AlarmState::Cleared).cloned().collect();
    all
}

/// Returns the newest sample of this node's health, with its drain and its tasks as they are now.
#[must_use]
pub fn current_health(context: &Context) -> NodeHealth {
    NodeHealth {
        draining_since_ms: context.drain.since_ms(),
        tasks: sampler::tasks(context),
        ..NodeHealth::clone(&context.alarms.health())
    }
}

/// Sends this node's report to all other replicas, stores theirs, and returns the alarms of the province.
pub async fn exchange(context: &Context) -> AlarmsResponse {
    let report = context.alarms.with_table(|table, now| table.report(now));
    let report = Report { health: Some(current_health(context)), ..report };
    let headers = [("content-type", "application/json"), ("idempotency-key", "alarm-report")];
    let call = &PeerCall {
        method: "POST".to_owned(),
        path: REPORTS_PATH.to_owned(),
        headers: headers.map(|(name, value)| (name.to_owned(), value.to_owned())).into(),
        body: serde_json::to_vec(&report).expect("a report serializes").into(),
    };
    let mut silent_nodes = Vec::new();
    for (node, reply) in context.call_replicas(call, EXCHANGE_TIMEOUT).await {
        let body = reply.as_ref().ok().filter(|reply| reply.status == 200).map(|reply| &reply.body);
        match body.and_then(|body| serde_json::from_slice::<Report>(body).ok()).filter(|report| report.node == node) {
            Some(report) => context.alarms.with_table(|table, now| table.accept(report, now)),
            None => {
                context.alarms.with_table(|table, _| table.miss(node, matches!(reply, Err(NoReply::NotSent))));
                silent_nodes.push(node);
            }
        }
    }
    AlarmsResponse {
        province: context.province.into(),
        reported_by: context.number,
        silent_nodes,
        targets: context.alarms.with_table(|table, _| table.targets()),
        alarms: refresh(context),
    }
}

#[cfg(test)]
mod tests {
    use mpss_runtime::real::handshake::address_key;

    use super::*;

    #[test]
    fn key_of_an_address_is_shown_as_the_address_or_its_network() {
        for (address, shown) in [("10.1.2.3", "10.1.2.3"), ("2001:db8::7", "2001:db8::/64"), ("none", "unknown")] {
            assert_eq!(address_of(address_key(address.parse().ok())), shown);
        }
    }
}
