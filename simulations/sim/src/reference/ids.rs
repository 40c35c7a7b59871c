//! Ids that a province issues. They are unique, sort by time and name the province (source §5.3): 41 bits of
//! milliseconds since 2020, 7 bits of province and 16 bits of serial number.

use mpss_domain::base::ids::IssuedId;
use mpss_domain::{LogTime, ProvinceId};

/// 2020-01-01T00:00:00Z.
const SINCE_MS: u64 = 1_577_836_800_000;

/// Issues ids.
#[derive(Debug, Clone, Default)]
pub(super) struct IdGenerator {
    /// Milliseconds since 2020.
    ms: u64,
    /// Ids issued in that millisecond.
    issued: u64,
}

impl IdGenerator {
    /// Returns the next id. After 65 536 ids in one millisecond, it continues in the next.
    pub(super) fn next<I: IssuedId>(&mut self, now: LogTime, province: ProvinceId) -> I {
        let ms = now.0.saturating_sub(SINCE_MS);
        if ms > self.ms {
            (self.ms, self.issued) = (ms, 0);
        }
        if self.issued == 1 << 16 {
            (self.ms, self.issued) = (self.ms + 1, 0);
        }
        let serial = self.issued;
        self.issued += 1;
        I::from_bits((self.ms << 23) | (u64::from(province.code()) << 16) | serial)
    }
}
