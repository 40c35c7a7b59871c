//! Business time (accounting 2): it is moved so that days end within a run, and may differ from province to province.
//! Deadlines of requests, and the clocks that a group compares, stay as they are.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use mpss_domain::{BusinessDay, LogTime, ProvinceId};
use mpss_runtime::{Clock, MovableClock};

use super::{SeededRandom, SimClock};

/// A day passes in so many moves. Each brings every retry that is waited for, so that few calls outlast their 24 hours.
const MOVES: u32 = 3;

/// The business clocks of a country. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Calendar {
    /// That of everybody outside.
    outside: Arc<MovableClock>,
    provinces: Arc<BTreeMap<ProvinceId, Arc<MovableClock>>>,
}

/// The end of a day within a run.
#[derive(Debug, Clone, Copy)]
pub struct Midnight {
    /// The day that ends.
    pub day: BusinessDay,
    /// Monotonic time at which it ends for everybody outside.
    pub at: Duration,
}

impl Calendar {
    /// Clocks that are not moved.
    #[must_use]
    pub fn new(clock: &SimClock, provinces: &[ProvinceId]) -> Self {
        let right = || MovableClock::new(Arc::new(clock.of_another()), 0);
        Self { outside: right(), provinces: Arc::new(provinces.iter().map(|province| (*province, right())).collect()) }
    }

    /// The clock of everybody outside.
    #[must_use]
    pub fn outside(&self) -> Arc<dyn Clock> {
        self.outside.clone()
    }

    /// The clock of a province, on a machine that may be wrong besides.
    #[must_use]
    pub fn on(&self, province: ProvinceId, machine: SimClock) -> Arc<dyn Clock> {
        self.provinces[&province].over(Arc::new(machine))
    }

    /// Business time of a province, as a right clock has it.
    #[must_use]
    pub fn now_in(&self, province: ProvinceId) -> LogTime {
        LogTime(self.provinces[&province].wall_ms())
    }

    /// How far a province's clock is moved, in ms.
    #[must_use]
    pub fn moved_ms(&self, province: ProvinceId) -> u64 {
        self.provinces[&province].ahead_ms().unsigned_abs()
    }

    /// The days that end at these times from now, in ms.
    #[must_use]
    pub fn midnights(&self, in_ms: &[u64]) -> Vec<Midnight> {
        let (today, now) = (LogTime(self.outside.wall_ms()).business_day(), self.outside.monotonic());
        let midnight =
            |(day, ms): (u32, &u64)| Midnight { day: BusinessDay(day), at: now + Duration::from_millis(*ms) };
        (today.0..).zip(in_ms).map(midnight).collect()
    }

    /// Moves the clocks so that days end at `midnights`; those of the provinces are up to `apart_ms` from each other.
    pub async fn pass_days(self, midnights: Vec<Midnight>, apart_ms: u64, random: Arc<SeededRandom>) {
        let signed = |ms: u64| i64::try_from(ms).unwrap_or(i64::MAX);
        let offsets: Vec<i64> =
            self.provinces.keys().map(|_| signed(random.between(0, apart_ms)) - signed(apart_ms / 2)).collect();
        let move_by = |ms: u64| {
            let ahead_ms = self.outside.ahead_ms() + signed(ms);
            self.outside.advance(ahead_ms);
            self.provinces.values().zip(&offsets).for_each(|(clock, offset)| clock.advance(ahead_ms + offset));
        };
        let too_early_ms = |midnight: Midnight| {
            let left = midnight.at.saturating_sub(self.outside.monotonic());
            let then = self.outside.wall_ms() + u64::try_from(left.as_millis()).unwrap_or_default();
            midnight.day.next().start().0.saturating_sub(then)
        };
        let Some(first) = midnights.first() else { return };
        move_by(too_early_ms(*first));
        for pair in midnights.windows(2) {
            // In the middle of the day, so that the time around each midnight runs as it does.
            let part = (pair[1].at - pair[0].at) / (MOVES + 2);
            for nth in 0..MOVES {
                self.outside.sleep_until(pair[0].at + part * (nth + 2)).await;
                move_by(too_early_ms(pair[1]) / u64::from(MOVES - nth));
            }
        }
    }
}
