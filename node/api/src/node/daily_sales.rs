//! Cached totals of the current day's sales, for the status page.

use std::time::Duration;

use mpss_core::amount::Yuan;
use mpss_domain::cold::Sales;
use mpss_domain::{BusinessDay, LogTime, State as ProvinceState};
use parking_lot::Mutex;

/// Business of the current day (China time).
#[derive(Debug, Clone, Default)]
pub(super) struct Today {
    pub(super) orders: u64,
    /// Delivered and not given back, in yuan.
    pub(super) sold: String,
}

impl Today {
    fn of(state: &ProvinceState, day: BusinessDay) -> Self {
        let Sales { orders, sold } = state.sales_on(day, None);
        Self { orders, sold: Yuan(sold).to_string() }
    }
}

/// The day's business and when it was counted: whoever asks all the time does not have all orders of the day counted
/// all the time.
#[derive(Debug, Default)]
pub(crate) struct Recent(Mutex<Option<(Duration, Today)>>);

impl Recent {
    /// A count is shown for so long before it is made anew.
    const GOOD: Duration = Duration::from_secs(5);

    pub(super) fn today(&self, state: &ProvinceState, wall: LogTime, now: Duration) -> Today {
        let mut last = self.0.lock();
        match &*last {
            Some((counted, today)) if now.saturating_sub(*counted) < Self::GOOD => today.clone(),
            _ => {
                let today = Today::of(state, state.now().max(wall).business_day());
                *last = Some((now, today.clone()));
                today
            }
        }
    }
}
