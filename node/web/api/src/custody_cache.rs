//! The cached result of the last custody check, for the public disclosures.

use mpss_domain::accounting::days::custody::Coverage;
use mpss_domain::{BusinessDay, LogTime, State};
use parking_lot::Mutex;

/// The time for which a result is reused, in ms.
const TTL_MS: u64 = 60_000;

/// A day and the result of its check, if bank statements confirm any day.
pub type CustodyResult = Option<(BusinessDay, Coverage)>;

/// The last result and its time, so that anonymous requests cannot make the node scan its bank statements again.
#[derive(Debug, Default)]
pub struct CustodyCache(Mutex<Option<(LogTime, CustodyResult)>>);

impl CustodyCache {
    /// Returns the result of the newest day that bank statements confirm; `now` is the wall clock time.
    pub fn newest(&self, state: &State, now: LogTime) -> CustodyResult {
        let mut last = self.0.lock();
        let fresh = last.filter(|(at, _)| at.0.abs_diff(now.0) < TTL_MS);
        let entry =
            fresh.unwrap_or_else(|| (now, state.newest_custody().map(|(day, custody)| (day, custody.with_due))));
        *last = Some(entry);
        entry.1
    }
}
