//! Sampling of a node's health.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::time::Duration;

use mpss_alarms::resources::ResourceUse;
use mpss_alarms::windows::{self, CommitHistory, CounterWindow, SpaceTrend, StateSize};
use mpss_alarms::{BackupHealth, CertificateHealth, DiskHealth, LinkHealth, NodeHealth, QueueHealth, ReplicaHealth};
use mpss_alarms::{MemoryHealth, SmsHealth, TaskHealth};
use mpss_cluster::scrub::DataKind;
use mpss_cluster::{Contact, ReplicaStatus, Role, SYNC_BUCKETS_MS};
use mpss_config::Partner;
use mpss_domain::sms::SmsStatus;
use mpss_domain::{Effect, EffectId, LogTime, RailName};
use mpss_runtime::supervision::{TaskKind, TaskStatus};

use crate::actors::keyed_queues::ROWS_PER_READ_MAX;
use crate::context::Context;

/// The name of the link to the SMSC.
pub(crate) const SMSC: &str = "smsc";
/// The spans of the windows, in seconds.
const SYNCS_S: u32 = 60;
const BACKUP_ERRORS_S: u32 = 30;
const REQUESTS_S: u32 = 20;
const CALLS_S: u32 = 300;
const SMS_S: u32 = 600;
const STATE_SIZE_S: u32 = 1_800;
const DAY_S: i64 = 86_400;

/// Returns the name of the link that carries the calls of `rail`.
pub(crate) fn link_of(rail: RailName) -> String {
    match rail {
        RailName::Communication => Partner::Ismp,
        RailName::Ocs => Partner::Ocs,
        RailName::Upp => Partner::Upp,
        RailName::Recharge => Partner::Recharge,
        bank => bank.bank_name().map_or(Partner::Bank, Partner::NamedBank),
    }
    .name()
}

/// Returns the tasks of the supervision tree.
pub(super) fn tasks(context: &Context) -> Vec<TaskHealth> {
    let now_ms = context.env.clock.wall_ms();
    let health = |task: TaskStatus| TaskHealth {
        branch: task.branch.to_owned(),
        name: task.name.to_owned(),
        is_essential: task.kind == TaskKind::Essential,
        running: task.running.into(),
        failures: task.failures,
        last_failure_ms: task.last_failure_age.map(|age| now_ms.saturating_sub(ms(age))),
    };
    context.env.supervisor.tasks().into_iter().map(health).collect()
}

fn ms(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

/// The history that a sample needs. Times are monotonic.
#[derive(Default)]
pub(super) struct Sampler {
    syncs: CounterWindow<{ SYNC_BUCKETS_MS.len() }>,
    backup_errors: CounterWindow<1>,
    requests: CounterWindow<2>,
    calls: BTreeMap<String, CounterWindow<2>>,
    sms: CounterWindow<2>,
    /// The totals of delivered and failed SMS when this node first had a leader. They include all earlier history.
    sms_before: Option<[u64; 2]>,
    space: SpaceTrend,
    state_size: StateSize,
    commits: CommitHistory,
    /// The time of the previous sample, and the CPU time of the process until then.
    cpu: Option<(Duration, Duration)>,
    /// The index of the newest snapshot, and when it appeared.
    snapshot: Option<(u64, Option<Duration>)>,
}

impl Sampler {
    pub(super) async fn sample(&mut self, context: &Context) -> NodeHealth {
        let queues = queues(context).await;
        let replica = &context.replica;
        let alarms = &context.alarms;
        let clock = &context.env.clock;
        let (now, timing) = (clock.monotonic(), alarms.0.timing);
        // Separate statements: `contact` locks the status too, and a second read lock deadlocks with a waiting writer.
        let status = replica.watch().borrow().clone();
        let contact = replica.contact();
        let is_leader = status.role == Role::Leader && contact.has_leader;
        let (index, snapshot_at) = self.snapshot.get_or_insert((status.snapshot, None));
        if std::mem::replace(index, status.snapshot) != status.snapshot {
            *snapshot_at = Some(now);
        }
        let snapshot_age_ms = snapshot_at.map(|at| ms(now - at));
        let counts = [&alarms.requests().all, &alarms.requests().shed].map(|count| count.load(Ordering::Relaxed));
        let [requests, requests_shed] = self.requests.increase(now, timing.seconds(REQUESTS_S), counts);
        let backup = self.backup(context, now);
        let open_circuits = context.dispatch.open_circuits();
        let provinces = context.peer_urls().into_keys().map(|province| LinkHealth {
            name: province.to_string(),
            is_up: Some(!open_circuits.contains(&province)),
            ..LinkHealth::default()
        });
        let mut health = NodeHealth {
            province: context.province.to_string(),
            node: context.number,
            site: context.settings.node.site.clone(),
            draining_since_ms: context.drain.since_ms(),
            build_version: env!("CARGO_PKG_VERSION").to_owned(),
            started_at_ms: alarms.0.started_at_ms,
            sampled_at_ms: clock.wall_ms(),
            is_member: status.member(status.node).is_some(),
            is_leader,
            has_leader: contact.has_leader,
            clock_ahead_ms: contact.clock_ahead_ms,
            snapshot_age_ms,
            disk: self.disk(context, now),
            memory: self.memory(context, now),
            group_has_backup: backup.is_some() || alarms.with_table(|table, _| table.peer_has_backup()),
            backup,
            replicas: self.replicas(context, &status, &contact, now),
            certificates: certificates(context),
            links: self.links(context, is_leader, &queues, now),
            queues,
            provinces: provinces.collect(),
            requests,
            requests_shed,
            sms: self.sms(context, contact.has_leader, now),
            tasks: tasks(context),
        };
        let before = alarms.health();
        for (links, before) in [(&mut health.links, &before.links), (&mut health.provinces, &before.provinces)] {
            for link in links {
                let old = before.iter().find(|old| old.name == link.name);
                log_change(old.and_then(|old| old.is_up), link);
                let unchanged = old.filter(|old| old.is_up == link.is_up);
                link.since_ms = unchanged.map_or(health.sampled_at_ms, |old| old.since_ms);
            }
        }
        self.record_resources(context, &health, now);
        health
    }

    fn record_resources(&mut self, context: &Context, health: &NodeHealth, now: Duration) {
        let cpu = (context.env.cpu_usage)();
        let previous = std::mem::replace(&mut self.cpu, cpu.map(|cpu| (now, cpu.time)));
        let since_previous = cpu.zip(previous).map(|(cpu, (at, time))| {
            (ms(cpu.time.saturating_sub(time)), ms(now - at).saturating_mul(cpu.limit_millicores) / 1_000)
        });
        let (cpu_ms, cpu_limit_ms) = since_previous.unwrap_or_default();
        let disk = &health.disk;
        let sample = ResourceUse {
            cpu_ms,
            cpu_limit_ms,
            memory_bytes: health.memory.as_ref().map(|memory| memory.resident_bytes),
            memory_limit_bytes: health.memory.as_ref().map(|memory| memory.limit_bytes),
            disk_bytes: disk.total_bytes.and_then(|total| total.checked_sub(disk.free_bytes)),
            disk_limit_bytes: disk.total_bytes,
        };
        context.alarms.with_resources(|resources| {
            resources.cpu_limit_millicores = cpu.map(|cpu| cpu.limit_millicores);
            resources.history.record(LogTime(health.sampled_at_ms), sample);
        });
    }

    fn sms(&mut self, context: &Context, has_leader: bool, now: Duration) -> SmsHealth {
        let (totals, reason) =
            context.replica.read(|state| (state.sms_totals(), state.latest_sms_failure().map(str::to_owned)));
        let totals = [SmsStatus::Delivered, SmsStatus::Failed].map(|status| totals.of(status));
        let before = self.sms_before.unwrap_or(totals);
        self.sms_before = self.sms_before.or(has_leader.then_some(totals));
        let counts = [0, 1].map(|index| totals[index].saturating_sub(before[index]));
        let [delivered, failed] = self.sms.increase(now, context.alarms.0.timing.seconds(SMS_S), counts);
        SmsHealth { delivered, failed, reason: reason.filter(|_| failed > 0) }
    }

    fn disk(&mut self, context: &Context, now: Duration) -> DiskHealth {
        let (space, span) = (context.replica.disk_space(), context.alarms.0.timing.seconds(SYNCS_S));
        let hours_until_full = self.space.hours_left(now, space.free_bytes.saturating_sub(space.reserve_bytes));
        // Unknown free space is `u64::MAX`, and other replicas refuse a report that exceeds the schema's `int64`.
        let int64 = |value: u64| value.min(i64::MAX.unsigned_abs());
        DiskHealth {
            free_bytes: int64(space.free_bytes),
            total_bytes: space.total_bytes.map(int64),
            hours_until_full: hours_until_full.map(int64),
            sync_p99_ms: windows::p99(&SYNC_BUCKETS_MS, &self.syncs.increase(now, span, context.replica.sync_counts())),
        }
    }

    fn memory(&mut self, context: &Context, now: Duration) -> Option<MemoryHealth> {
        let usage = (context.env.memory_usage)()?;
        let log = context.replica.log_size();
        let span = context.alarms.0.timing.seconds(STATE_SIZE_S);
        let state_bytes = self.state_size.lowest(now, span, usage.resident_bytes.saturating_sub(log.bytes));
        let peak_bytes = usage.resident_bytes.max(2 * state_bytes + log.bytes.max(log.bytes_max));
        Some(MemoryHealth { resident_bytes: usage.resident_bytes, peak_bytes, limit_bytes: usage.limit_bytes })
    }

    fn backup(&mut self, context: &Context, now: Duration) -> Option<BackupHealth> {
        let (status, span) = (context.replica.backup_status()?, context.alarms.0.timing.seconds(BACKUP_ERRORS_S));
        let [new_errors] = self.backup_errors.increase(now, span, [status.errors]);
        let scrub = context.replica.scrub().status();
        let is_damaged = scrub.borrow().get(&DataKind::Backup).is_some_and(|scrub| !scrub.unrepaired.is_empty());
        Some(BackupHealth {
            age_ms: status.age.map(ms),
            lag_entries: status.lag_entries,
            errors: status.errors,
            is_failing: is_damaged || new_errors > 0,
        })
    }

    fn replicas(
        &mut self,
        context: &Context,
        status: &ReplicaStatus,
        contact: &Contact,
        now: Duration,
    ) -> Vec<ReplicaHealth> {
        self.commits.push(now, status.committed);
        let (versions, before) = (context.replica.versions(), context.alarms.health());
        let now_ms = context.env.clock.wall_ms();
        let describe = |node: &u64| {
            let replicated = status.replicated.get(node).copied();
            let is_responding = context.alarms.with_table(|table, _| table.is_responding(*node));
            let is_reachable = if *node == status.node {
                Some(true)
            } else if contact.has_leader {
                contact.is_connected(*node)
            } else {
                is_responding
            };
            // A new leader counts a dead replica as connected at first, but the exchange of alarms does not.
            let is_silent = is_reachable == Some(false) || is_responding == Some(false);
            let silence = contact.replicas.get(node).copied().filter(|_| is_silent).unwrap_or_default();
            let unchanged = before.replicas.iter().find(|old| old.node == *node && old.is_silent == is_silent);
            ReplicaHealth {
                node: *node,
                votes: status.voters.contains_key(node),
                is_reachable,
                is_silent,
                since_ms: unchanged.map_or(now_ms.saturating_sub(ms(silence)), |old| old.since_ms),
                lag_entries: status.lag_of(*node),
                lag_ms: replicated.map(|index| ms(self.commits.lag(now, index))),
                newest_state_version: versions.supported.get(node).map(|range| range.newest.0),
            }
        };
        status.voters.keys().chain(status.learners.keys()).map(describe).collect()
    }

    fn links(&mut self, context: &Context, is_leader: bool, queues: &[QueueHealth], now: Duration) -> Vec<LinkHealth> {
        let (rails, settings) = (&context.rails, &context.settings);
        let banks = [RailName::BankRealTime].into_iter();
        let banks = banks.chain(rails.named_banks.keys().copied().map(RailName::NamedBankRealTime));
        let banks = banks.filter_map(|rail| Some((link_of(rail), Some(rails.bank_rail(rail.bank_name())?.is_open()))));
        let ocs = rails.ocs.as_ref().map(|ocs| (link_of(RailName::Ocs), Some(ocs.is_open())));
        let others = [RailName::Communication, RailName::Upp, RailName::Recharge].into_iter();
        let others = others.filter(|rail| rails.of(*rail).is_some()).map(link_of);
        let smsc = (settings.has_sms_receipts() || !settings.outbox.sms_url.is_empty()).then(|| SMSC.to_owned());
        // Over HTTP, only a message shows whether the SMSC is back.
        let is_smsc_idle =
            !settings.has_sms_receipts() && queues.iter().any(|queue| queue.name == "sms" && queue.count == 0);
        let span = context.alarms.0.timing.seconds(CALLS_S);
        let describe = |(name, is_signed_on): (String, Option<bool>)| {
            let used = context.alarms.0.links.lock().get(&name).copied().unwrap_or_default();
            let window = self.calls.entry(name.clone()).or_default();
            let [calls, unanswered] = window.increase(now, span, [used.calls, used.unanswered]);
            let last_result = used.is_up.filter(|is_up| is_leader && (*is_up || name != SMSC || !is_smsc_idle));
            LinkHealth { name, is_up: is_signed_on.or(last_result), since_ms: 0, calls, unanswered }
        };
        banks.chain(ocs).chain(smsc.into_iter().chain(others).map(|name| (name, None))).map(describe).collect()
    }
}

/// Logs that a province or a payment rail has been lost or is back. The connections to banks, the OCS and the SMSC log
/// that themselves, with the cause.
fn log_change(was_up: Option<bool>, link: &LinkHealth) {
    let name = link.name.as_str();
    match (was_up, link.is_up) {
        _ if name == SMSC || name == Partner::Ocs.name() || name.starts_with("bank") => {}
        (None | Some(true), Some(false)) => tracing::warn!(link = name, "a link is down"),
        (Some(false), Some(true)) => tracing::info!(link = name, "a link is up again"),
        _ => {}
    }
}

fn certificates(context: &Context) -> Vec<CertificateHealth> {
    let now_s = context.env.clock.real_ms().cast_signed() / 1_000;
    let describe = |(name, not_before, not_after): (String, i64, i64)| CertificateHealth {
        name,
        valid_from_ms: not_before.max(0).cast_unsigned() * 1_000,
        expires_at_ms: not_after.max(0).cast_unsigned() * 1_000,
        days_left: (not_after - now_s).div_euclid(DAY_S),
    };
    context.certificates.iter().flat_map(|certificates| certificates.validities()).map(describe).collect()
}

/// Summarizes the outbox by kind. Reads in slices, so that `apply` is never blocked for long.
async fn queues(context: &Context) -> Vec<QueueHealth> {
    let (mut kinds, mut cursor) = (BTreeMap::<&str, (u64, LogTime)>::new(), EffectId(0));
    loop {
        let before = cursor;
        context.replica.read(|state| {
            for row in state.effects_from(cursor).take(ROWS_PER_READ_MAX) {
                let due = row.at.max(row.not_before);
                let (count, oldest) = kinds.entry(row.effect.name()).or_insert((0, due));
                (*count, *oldest, cursor) = (*count + 1, due.min(*oldest), EffectId(row.id.0 + 1));
            }
        });
        if cursor == before {
            break;
        }
        tokio::task::yield_now().await;
    }
    let now_ms = context.env.clock.wall_ms();
    let describe = |name: &&str| QueueHealth {
        name: (*name).to_owned(),
        count: kinds.get(*name).map_or(0, |(count, _)| *count),
        oldest_age_ms: kinds.get(*name).and_then(|(_, due)| now_ms.checked_sub(due.0)),
    };
    Effect::NAMES.iter().map(describe).collect()
}

#[cfg(test)]
mod tests {
    use mpss_domain::alarms::AlarmCode;
    use mpss_domain::command::RecordSmsResults;
    use mpss_domain::sms::receipt::{Receipt, ReceiptStatus};
    use mpss_domain::sms::{PartUpdate, SmsUpdate};
    use mpss_domain::{Command, Money, State};

    use super::*;
    use crate::test_province::{TestNode, local};

    /// Sends an SMS to each of `numbers`, which the SMSC accepts and then reports as rejected.
    async fn reject(node: &TestNode, numbers: std::ops::Range<u64>) {
        for to in numbers.map(local) {
            node.open(to, Money::ZERO).await;
            let newest = |state: &State| state.sms_candidates(to, EffectId(u64::MAX)).next();
            let sms = node.context.replica.read(newest).expect("the opening is notified");
            let updates = [PartUpdate::Submitting { parts: 1 }, PartUpdate::Accepted { message: to.to_string() }];
            let updates = updates.map(|update| SmsUpdate { sms, part: 0, update }).into();
            let status = ReceiptStatus::Failed { reason: "REJECTD 006".into() };
            let receipts = vec![Receipt { to, message: to.to_string(), reference: None, status }];
            node.propose(Command::RecordSmsResults(RecordSmsResults { updates, receipts })).await;
        }
    }

    #[tokio::test(start_paused = true)]
    async fn rejected_sms_raise_an_alarm_unless_they_precede_the_start() {
        let node = TestNode::start().await;
        let mut sampler = Sampler::default();
        let mut alarm = async || {
            let alarms =
                mpss_alarms::conditions::of(&sampler.sample(&node.context).await, node.context.alarms.0.timing);
            alarms.into_iter().find(|alarm| alarm.code == AlarmCode::SmsFailing).map(|alarm| alarm.about)
        };
        reject(&node, 1..11).await;
        assert_eq!(alarm().await, None);
        reject(&node, 11..71).await;
        assert_eq!(alarm().await.as_deref(), Some("60 of 60 SMS failed, the latest with REJECTD 006"));
    }
}
