//! Process and clock faults: crashes, stops, pauses, slowness, and wrong clocks.

use std::time::Duration;

use mpss_domain::accounting::days::DayStatus;
use mpss_domain::{ProvinceId, State};
use mpss_runtime::Clock;
use mpss_runtime::memory::Crash;

use super::Injector;
use crate::scenario::{FaultKind, Strike, Target};
use crate::world::{About, Condition};

/// Number of polls, `TAIL_POLL_INTERVAL` apart, for which a crash waits for unsynced data.
const TAIL_POLLS_MAX: u32 = 500;
const TAIL_POLL_INTERVAL: Duration = Duration::from_millis(1);
/// Number of polls, `WORK_POLL_INTERVAL` apart, for which a crash waits for the leader to have accounting work.
const WORK_POLLS_MAX: u32 = 500;
const WORK_POLL_INTERVAL: Duration = Duration::from_millis(10);

impl Injector {
    pub(super) async fn inject_machine_fault(&mut self, strike: &Strike) {
        if let (FaultKind::Blackout, Target::Province(province)) = (strike.kind, &strike.target) {
            return self.blackout(strike, *province).await;
        }
        let Some(name) = self.machine(&strike.target) else { return self.skip(strike) };
        match strike.kind {
            FaultKind::Crash => self.crash(strike, &name).await,
            FaultKind::Restart => self.restart(strike, &name).await,
            FaultKind::Pause => self.pause(strike, &name).await,
            FaultKind::SlowNode => {
                let delay_ms = (strike.strength / 2, strike.strength);
                let slow = Condition { delay_ms, ..Condition::fair(About::Machine(name.clone())) };
                let number = self.country.network().begin(slow);
                let span = self.begin_span(strike, &name, format!("by up to {} ms", strike.strength));
                self.wait(strike.lasts_ms).await;
                self.country.network().end(number);
                self.end_span(span);
            }
            FaultKind::WrongClock => self.wrong_clock(strike, &name).await,
            _ => self.set_clock(strike, &name, strike.strength).await,
        }
    }

    async fn set_clock(&mut self, strike: &Strike, name: &str, off_ms: u64) {
        let off = i64::try_from(off_ms).unwrap_or(i64::MAX);
        let off = if self.below(2) == 0 { off } else { -off };
        let clock = self.country.clock_of(name);
        clock.set_ahead(off);
        let span = self.begin_span(strike, name, format!("{off} ms ahead"));
        self.wait(strike.lasts_ms).await;
        clock.set_ahead(0);
        self.end_span(span);
    }

    async fn wrong_clock(&mut self, strike: &Strike, name: &str) {
        let Some(province) = crate::country::province_of(name) else { return };
        let is_designated =
            self.wrong_clocks.lock().entry(province).or_insert_with(|| name.to_owned()).as_str() == name;
        if !is_designated || self.country.plan().replicas < 3 {
            return self.skip(strike);
        }
        self.set_clock(strike, name, strike.strength * 1_000).await;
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
    pub(super) fn crash_process(&self, name: &str, torn_max: u64) -> Option<(Crash, crate::country::Ended)> {
        let province = crate::country::province_of(name)?;
        let crash = self.crash_mode(province, torn_max);
        let ended = self.country.crash(name, crash)?;
        let tally = self.country.tally();
        tally.count("crashes");
        tally.add("crashes of leaders", u64::from(ended.led));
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
            if names.iter().any(|name| self.country.device(name).unsynced_bytes() > 0) {
                return;
            }
            self.country.clock().sleep(TAIL_POLL_INTERVAL).await;
        }
    }

    async fn crash(&mut self, strike: &Strike, name: &str) {
        self.wait_for_unsynced_data(&[name.to_owned()]).await;
        let Some((crash, ended)) = self.crash_process(name, strike.strength) else { return self.skip(strike) };
        let led = if ended.led { ", it led" } else { "" };
        let span = self.begin_span(strike, name, format!("{} bytes not synced, {crash:?}{led}", ended.unsynced));
        self.wait(strike.lasts_ms).await;
        self.supervisor.start_again(name, ended.generation).await;
        self.end_span(span);
    }

    pub(super) async fn crash_at_work(&mut self, strike: &Strike) {
        let Target::Province(province) = strike.target else { return self.skip(strike) };
        let has_work =
            |state: &State| state.next_to_match().is_some() || state.first_day_before(DayStatus::Certified).is_some();
        for _ in 0..WORK_POLLS_MAX {
            let leader = self.country.leader(province).filter(|name| self.country.read(name, has_work) == Some(true));
            if let Some(name) = leader {
                self.wait(self.below(strike.strength + 1)).await;
                return self.crash(strike, &name).await;
            }
            self.country.clock().sleep(WORK_POLL_INTERVAL).await;
        }
        self.skip(strike);
    }

    async fn restart(&mut self, strike: &Strike, name: &str) {
        if !self.country.runs(name) {
            return self.skip(strike);
        }
        let span = self.begin_span(strike, name, "");
        if self.country.stop(name).await {
            let generation = self.country.generation(name);
            self.wait(strike.lasts_ms).await;
            self.supervisor.start_again(name, generation).await;
        }
        self.end_span(span);
    }

    async fn blackout(&mut self, strike: &Strike, province: ProvinceId) {
        let names = self.country.names_of(province);
        self.wait_for_unsynced_data(&names).await;
        let ended: Vec<_> = names
            .iter()
            .filter_map(|name| {
                self.crash_process(name, strike.strength).map(|(_, ended)| (name.clone(), ended.generation))
            })
            .collect();
        if names.iter().all(|name| self.country.is_off(name)) {
            self.country.tally().see("whole province down");
        }
        let span = self.begin_span(strike, &province.to_string(), format!("{} processes", ended.len()));
        self.wait(strike.lasts_ms).await;
        for (name, generation) in ended {
            self.supervisor.start_again(&name, generation).await;
        }
        self.end_span(span);
    }

    async fn pause(&mut self, strike: &Strike, name: &str) {
        let Some(province) = crate::country::province_of(name) else { return };
        if !self.country.runs(name) || self.country.is_held(name) {
            return self.skip(strike);
        }
        let led = self.country.leader(province).as_deref() == Some(name);
        let generation = self.country.generation(name);
        self.country.hold(name, true);
        let span = self.begin_span(strike, name, if led { "it leads" } else { "" });
        self.wait(strike.lasts_ms).await;
        let others_lead = self.country.leader(province).is_some_and(|leader| leader != name);
        if led && others_lead {
            self.country.tally().see("new leader while the old one was paused");
        }
        if self.country.generation(name) == generation {
            self.country.hold(name, false);
        }
        self.end_span(span);
    }
}
