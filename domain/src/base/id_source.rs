//! Deterministic id generator. Ids are derived from log time, and are unique even if log time does not advance.

use serde::{Deserialize, Serialize};

use crate::base::ids::{IssuedId, ProvinceId};
use crate::base::time::LogTime;

/// The id epoch, 2020-01-01 UTC, in Unix ms. Earlier log times are clamped to it.
const FIRST_MS: u64 = 1_577_836_800_000;

/// Generator state: the millisecond and the serial number of the last id issued.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct IdSource {
    ms: u64,
    serial: u16,
}

impl IdSource {
    /// Returns the next id of `province` at `now`. When the serial numbers of a millisecond are exhausted, the
    /// generator moves to the next millisecond, ahead of log time.
    pub(crate) fn issue<I: IssuedId>(&mut self, now: LogTime, province: ProvinceId) -> I {
        let at = now.0.max(FIRST_MS);
        if at > self.ms {
            (self.ms, self.serial) = (at, 0);
        } else if let Some(next) = self.serial.checked_add(1) {
            self.serial = next;
        } else {
            (self.ms, self.serial) = (self.ms + 1, 0);
        }
        I::issue(LogTime(self.ms), province, self.serial)
    }

    /// Returns two ids whose bits are consecutive, so that eviction finds a payment by its order's key.
    pub(crate) fn issue_pair<A: IssuedId, B: IssuedId>(&mut self, now: LogTime, province: ProvinceId) -> (A, B) {
        let mut first: A = self.issue(now, province);
        if self.serial == u16::MAX {
            first = self.issue(now, province);
        }
        (first, self.issue(now, province))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::ids::OrderId;

    #[test]
    fn pair_at_the_end_of_a_millisecond_is_consecutive() {
        let mut source = IdSource { ms: FIRST_MS, serial: u16::MAX - 1 };
        let (first, second): (OrderId, OrderId) = source.issue_pair(LogTime(FIRST_MS), ProvinceId::NATIONAL);
        assert_eq!(first.bits() + 1, second.bits());
    }

    #[test]
    fn ids_are_unique_at_constant_log_time() {
        let province = ProvinceId::new(44).expect("Guangdong");
        let mut source = IdSource::default();
        // Times before 2020 are clamped to one millisecond, so they must roll over as well.
        for now in [LogTime(0), LogTime(1_000), LogTime(1_795_437_296_789)] {
            let mut last: OrderId = source.issue(now, province);
            for _ in 0..200_000 {
                let next = source.issue(now, province);
                assert!(last < next, "{last} then {next}");
                last = next;
            }
        }
    }
}
