//! Process and clock faults: crashes, stops, pauses, slowness, and wrong clocks.

use std::time::Duration;

use mpss_domain::accounting::days::DayStatus;
use mpss_domain::{ProvinceId, State};
use mpss_runtime::Clock;
use mpss_runtime::memory::Crash;

use super::Injector;
use crate::country::unsynced_bytes;
use crate::scenario::{FaultKind, Injection, Target};
use crate::world::{Condition, ConditionScope};

/// Number of polls, `TAIL_POLL_INTERVAL` apart, for which a crash waits for unsynced data.
const TAIL_POLLS_MAX: u32 = 500;
const TAIL_POLL_INTERVAL: Duration = Duration::from_millis(1);
/// Number of polls, `WORK_POLL_INTERVAL` apart, for which a crash waits for the leader to have accounting work.
const WORK_POLLS_MAX: u32 = 500;
const WORK_POLL_INTERVAL: Duration = Duration::from_millis(10);

impl Injector {
    pub(super) async fn inject_machine_fault(&mut self, injection: &Injection) {
        if let (FaultKind::Blackout, Target::Province(province)) = (injection.kind, &injection.target) {
            return self.blackout(injection, *province).await;
        }
        let Some(name) = self.machine(&injection.target) else { return self.skip(injection) };
        match injection.kind {
            FaultKind::Crash => self.crash(injection, &name).await,
            FaultKind::Restart => self.restart(injection, &name).await,
            FaultKind::Pause => self.pause(injection, &name).await,
            FaultKind::SlowNode => {
                let delay_ms = (injection.strength / 2, injection.strength);
                let slow = Condition { delay_ms, ..Condition::fair(ConditionScope::Machine(name.clone())) };
                let number = self.country.network().begin(slow);
                let span = self.begin_span(injection, &name, format!("by up to {} ms", injection.strength));
                self.wait(injection.lasts_ms).await;
                self.country.network().end(number);
                self.end_span(span);
            }
            FaultKind::WrongClock => self.wrong_clock(injection, &name).await,
            _ => self.set_clock(injection, &name, injection.strength).await,
        }
    }

    async fn set_clock(&mut self, injection: &Injection, name: &str, off_ms: u64) {
        let off = i64::try_from(off_ms).unwrap_or(i64::MAX);
        let off = if self.below(2) == 0 { off } else { -off };
        let clock = self.country.clock_of(name);
        clock.set_ahead(off);
        let span = self.begin_span(injection, name, format!("{off} ms ahead"));
        self.wait(injection.lasts_ms).await;
        clock.set_ahead(0);
        self.end_span(span);
    }

    async fn wrong_clock(&mut self, injection: &Injection, name: &str) {
        let Some(province) = crate::country::province_of(name) else { return };
        let is_designated =
            self.wrong_clocks.lock().entry(province).or_insert_with(|| name.to_owned()).as_str() == name;
        if !is_designated || self.country.plan().replicas < 3 {
            return self.skip(injection);
        }
        self.set_clock(injection, name, injection.strength * 1_000).await;
    }

    /// Chooses what a crash does to unsynced bytes. While a machine of the province is lost, the others keep theirs,
    /// because no guarantee holds if two of three disks lose data.
    fn crash_mode(&self, province: ProvinceId, torn_max: u64) -> Crash {
        let kept = usize::try_from(self.below(torn_max.max(1))).unwrap_or(0);
        match self.below(3) {
            _ if self.supervisor.has_lost(province) => Crash::Kept,
            0 => Crash::Lost,
            1 => Crash::Kept,
            _ => Crash::Torn(kept),
        }
    }

    /// Crashes the process of a machine. Returns `None` if it was not running.
    pub(super) fn crash_process(&self, name: &str, torn_max: u64) -> Option<(Crash, crate::country::ProcessExit)> {
        let province = crate::country::province_of(name)?;
        let crash = self.crash_mode(province, torn_max);
        let ended = self.country.crash(name, crash)?;
        let tally = self.country.tally();
        tally.count("crashes");
        tally.add("crashes of leaders", u64::from(ended.was_leader));
        tally.add("crashes with unsynced bytes", u64::from(ended.unsynced > 0));
        tally.add("unsynced bytes at crashes", ended.unsynced);
        Some((crash, ended))
    }

    /// In half of the calls, waits a limited time for unsynced data, because a crash is most harmful then.
    async fn wait_for_unsynced_data(&self, names: &[String]) {
        if self.below(2) == 0 {
            return;
        }
        for _ in 0..TAIL_POLLS_MAX {
            if names.iter().any(|name| unsynced_bytes(&self.country.device(name)) > 0) {
                return;
            }
            self.country.clock().sleep(TAIL_POLL_INTERVAL).await;
        }
    }

    async fn crash(&mut self, injection: &Injection, name: &str) {
        self.wait_for_unsynced_data(&[name.to_owned()]).await;
        let Some((crash, ended)) = self.crash_process(name, injection.strength) else { return self.skip(injection) };
        let led = if ended.was_leader { ", it led" } else { "" };
        let span = self.begin_span(injection, name, format!("{} bytes not synced, {crash:?}{led}", ended.unsynced));
        self.wait(injection.lasts_ms).await;
        self.supervisor.restart(name, ended.generation).await;
        self.end_span(span);
    }

    pub(super) async fn crash_at_work(&mut self, injection: &Injection) {
        let Target::Province(province) = injection.target else { return self.skip(injection) };
        let has_work =
            |state: &State| state.next_to_match().is_some() || state.first_day_before(DayStatus::Certified).is_some();
        for _ in 0..WORK_POLLS_MAX {
            let leader = self.country.leader(province).filter(|name| self.country.read(name, has_work) == Some(true));
            if let Some(name) = leader {
                self.wait(self.below(injection.strength + 1)).await;
                return self.crash(injection, &name).await;
            }
            self.country.clock().sleep(WORK_POLL_INTERVAL).await;
        }
        self.skip(injection);
    }

    async fn restart(&mut self, injection: &Injection, name: &str) {
        if !self.country.is_running(name) {
            return self.skip(injection);
        }
        let span = self.begin_span(injection, name, "");
        if self.country.stop(name).await {
            let generation = self.country.generation(name);
            self.wait(injection.lasts_ms).await;
            self.supervisor.restart(name, generation).await;
        }
        self.end_span(span);
    }

    async fn blackout(&mut self, injection: &Injection, province: ProvinceId) {
        let names = self.country.names_of(province);
        self.wait_for_unsynced_data(&names).await;
        let ended: Vec<_> = names
            .iter()
            .filter_map(|name| {
                self.crash_process(name, injection.strength).map(|(_, ended)| (name.clone(), ended.generation))
            })
            .collect();
        if names.iter().all(|name| self.country.is_off(name)) {
            self.country.tally().cover("whole province down");
        }
        let span = self.begin_span(injection, &province.to_string(), format!("{} processes", ended.len()));
        self.wait(injection.lasts_ms).await;
        for (name, generation) in ended {
            self.supervisor.restart(&name, generation).await;
        }
        self.end_span(span);
    }

    async fn pause(&mut self, injection: &Injection, name: &str) {
        let Some(province) = crate::country::province_of(name) else { return };
        if !self.country.is_running(name) || self.country.is_paused(name) {
            return self.skip(injection);
        }
        let led = self.country.leader(province).as_deref() == Some(name);
        let generation = self.country.generation(name);
        self.country.set_paused(name, true);
        let span = self.begin_span(injection, name, if led { "it leads" } else { "" });
        self.wait(injection.lasts_ms).await;
        let other_leads = self.country.leader(province).is_some_and(|leader| leader != name);
        if led && other_leads {
            self.country.tally().cover("new leader while the old one was paused");
        }
        if self.country.generation(name) == generation {
            self.country.set_paused(name, false);
        }
        self.end_span(span);
    }
}
