//! Simulated business time (accounting 2). It is advanced so that days end within a run, and may differ between
//! provinces. Request deadlines and the clocks that replicas compare are not affected.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use mpss_domain::{BusinessDay, LogTime, ProvinceId};
use mpss_runtime::{Clock, MovableClock};

use super::{SeededRandom, SimClock};

/// Number of clock jumps per day. Each jump makes all pending retries due, so that few calls exceed their 24 hours.
const JUMPS_PER_DAY: u32 = 3;

/// The business clocks of all provinces and external systems. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Calendar {
    /// Clock of the external systems.
    external: Arc<MovableClock>,
    provinces: Arc<BTreeMap<ProvinceId, Arc<MovableClock>>>,
}

/// The end of a day within a run.
#[derive(Debug, Clone, Copy)]
pub struct Midnight {
    /// The day that ends.
    pub day: BusinessDay,
    /// Monotonic time at which the day ends for the external systems.
    pub at: Duration,
}

impl Calendar {
    /// Creates clocks with no offset.
    #[must_use]
    pub fn new(clock: &SimClock, provinces: &[ProvinceId]) -> Self {
        let new_clock = || MovableClock::new(Arc::new(clock.for_other_machine()), 0);
        Self {
            external: new_clock(),
            provinces: Arc::new(provinces.iter().map(|province| (*province, new_clock())).collect()),
        }
    }

    /// Returns the clock of the external systems.
    #[must_use]
    pub fn external(&self) -> Arc<dyn Clock> {
        self.external.clone()
    }

    /// Returns a province's business clock as seen on one machine, including that machine's skew.
    #[must_use]
    pub fn on(&self, province: ProvinceId, machine: SimClock) -> Arc<dyn Clock> {
        self.provinces[&province].over(Arc::new(machine))
    }

    /// Returns the current business time of a province, without machine skew.
    #[must_use]
    pub fn now_in(&self, province: ProvinceId) -> LogTime {
        LogTime(self.provinces[&province].wall_ms())
    }

    /// Returns how far a province's clock is ahead or behind, in ms.
    #[must_use]
    pub fn moved_ms(&self, province: ProvinceId) -> u64 {
        self.provinces[&province].ahead_ms().unsigned_abs()
    }

    /// Advances all clocks to `time`, without skew.
    pub fn advance_to(&self, time: LogTime) {
        let ahead_ms = self.external.ahead_ms() + time.ms_since(LogTime(self.external.wall_ms())).cast_signed();
        self.provinces.values().chain([&self.external]).for_each(|clock| clock.advance(ahead_ms));
    }

    /// Returns one day cut for each delay in `in_ms` (from now), for consecutive days starting today.
    #[must_use]
    pub fn midnights(&self, in_ms: &[u64]) -> Vec<Midnight> {
        let (today, now) = (LogTime(self.external.wall_ms()).business_day(), self.external.monotonic());
        let midnight =
            |(day, ms): (u32, &u64)| Midnight { day: BusinessDay(day), at: now + Duration::from_millis(*ms) };
        (today.0..).zip(in_ms).map(midnight).collect()
    }

    /// Advances the clocks so that days end at `midnights`. The provinces' clocks differ by up to `skew_ms`.
    pub async fn pass_days(self, midnights: Vec<Midnight>, skew_ms: u64, random: Arc<SeededRandom>) {
        let signed = |ms: u64| i64::try_from(ms).unwrap_or(i64::MAX);
        let offsets: Vec<i64> =
            self.provinces.keys().map(|_| signed(random.between(0, skew_ms)) - signed(skew_ms / 2)).collect();
        let move_by = |ms: u64| {
            let ahead_ms = self.external.ahead_ms() + signed(ms);
            self.external.advance(ahead_ms);
            self.provinces.values().zip(&offsets).for_each(|(clock, offset)| clock.advance(ahead_ms + offset));
        };
        let too_early_ms = |midnight: Midnight| {
            let left = midnight.at.saturating_sub(self.external.monotonic());
            let then = self.external.wall_ms() + u64::try_from(left.as_millis()).unwrap_or_default();
            midnight.day.next().start().0.saturating_sub(then)
        };
        let Some(first) = midnights.first() else { return };
        move_by(too_early_ms(*first));
        for pair in midnights.windows(2) {
            // Jump in the middle of the day, so that time runs at normal speed around each midnight.
            let part = (pair[1].at - pair[0].at) / (JUMPS_PER_DAY + 2);
            for nth in 0..JUMPS_PER_DAY {
                self.external.sleep_until(pair[0].at + part * (nth + 2)).await;
                move_by(too_early_ms(pair[1]) / u64::from(JUMPS_PER_DAY - nth));
            }
        }
    }
}
