//! Cached totals of the current day's sales, for the status page.

use std::time::Duration;

use mpss_domain::cold::Sales;
use mpss_domain::{BusinessDay, LogTime, State as ProvinceState};
use mpss_values::Yuan;
use parking_lot::Mutex;

/// The sales of the current day (China Standard Time).
#[derive(Debug, Clone, Default)]
pub struct DailySales {
    /// The number of orders.
    pub orders: u64,
    /// The value of orders delivered and not returned, in yuan.
    pub sold: String,
}

impl DailySales {
    fn of(state: &ProvinceState, day: BusinessDay) -> Self {
        let Sales { orders, sold } = state.sales_on(day, None);
        Self { orders, sold: Yuan(sold).to_string() }
    }
}

/// The last computed totals and their time, so that frequent requests do not rescan the day's orders.
#[derive(Debug, Default)]
pub struct DailySalesCache(Mutex<Option<(Duration, DailySales)>>);

impl DailySalesCache {
    /// The time for which cached totals are reused.
    const TTL: Duration = Duration::from_secs(5);

    /// Returns the totals of the current day; `now` is monotonic time.
    pub fn today(&self, state: &ProvinceState, wall: LogTime, now: Duration) -> DailySales {
        let mut last = self.0.lock();
        match &*last {
            Some((counted, today)) if now.saturating_sub(*counted) < Self::TTL => today.clone(),
            _ => {
                let today = DailySales::of(state, state.now().max(wall).business_day());
                *last = Some((now, today.clone()));
                today
            }
        }
    }
}
