//! Business time of a cluster (accounting 2): one clock per province, and one for the simulators.
//!
//! Their offsets from the system clock are saved in the data directory, so that a restarted cluster continues in its
//! own time. Log time cannot go back.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use mpss_cli::Failure;
use mpss_cli::secret_files::write_private;
use mpss_domain::{LogTime, ProvinceId};
use mpss_runtime::real::TokioClock;
use mpss_runtime::{Clock, MovableClock};
use serde::{Deserialize, Serialize};

const FILE: &str = "clocks.json";

/// The clocks of one cluster.
pub struct Clocks {
    file: PathBuf,
    /// The simulators' clock. No province's clock is behind it.
    pub external: Arc<MovableClock>,
    /// The clock of each province.
    pub provinces: BTreeMap<ProvinceId, Arc<MovableClock>>,
}

/// Offsets from the system clock, in ms.
#[derive(Serialize, Deserialize)]
struct StoredOffsets {
    external_ms: i64,
    provinces_ms: BTreeMap<u8, i64>,
}

impl Clocks {
    /// Returns clocks set to `starts_at` or the system time, or to the times saved in `dir` if those are later.
    pub fn open(dir: &Path, provinces: &[ProvinceId], starts_at: Option<LogTime>) -> Result<Self, Failure> {
        let file = dir.join(FILE);
        let refuse = |reason: String| Failure::start(format!("{}: {reason}", file.display()));
        let kept: Option<StoredOffsets> = match std::fs::read(&file) {
            Ok(bytes) => Some(serde_json::from_slice(&bytes).map_err(|error| refuse(error.to_string()))?),
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => None,
            Err(error) => return Err(refuse(error.to_string())),
        };
        let machine: Arc<dyn Clock> = Arc::new(TokioClock::new());
        let requested_ms = starts_at.map(|at| ahead_ms(at, &*machine));
        let external_ms = requested_ms.max(kept.as_ref().map(|kept| kept.external_ms)).unwrap_or(0);
        let provinces = provinces.iter().map(|province| {
            let own_ms = kept.as_ref().and_then(|kept| kept.provinces_ms.get(&province.code()).copied());
            (*province, MovableClock::new(machine.clone(), own_ms.unwrap_or(external_ms).max(external_ms)))
        });
        let clocks = Self { provinces: provinces.collect(), external: MovableClock::new(machine, external_ms), file };
        clocks.save()?;
        Ok(clocks)
    }

    /// Returns the clock of a province, or the simulators' clock for an unknown province.
    pub fn of(&self, province: ProvinceId) -> Arc<MovableClock> {
        self.provinces.get(&province).unwrap_or(&self.external).clone()
    }

    /// Advances the clock of one province, or all clocks, to `at`. A clock that is already later is unchanged.
    pub fn advance(&self, only: Option<ProvinceId>, at: LogTime) -> Result<(), Failure> {
        let ahead_ms = ahead_ms(at, &*self.external);
        match only {
            Some(province) => self.of(province).advance(ahead_ms),
            None => self.provinces.values().chain([&self.external]).for_each(|clock| clock.advance(ahead_ms)),
        }
        self.save()
    }

    fn save(&self) -> Result<(), Failure> {
        let provinces_ms = self.provinces.iter().map(|(province, clock)| (province.code(), clock.ahead_ms())).collect();
        let kept = StoredOffsets { external_ms: self.external.ahead_ms(), provinces_ms };
        write_private(&self.file, &serde_json::to_string_pretty(&kept).expect("numbers are always written"))
    }
}

/// Returns the offset at which a clock shows `at` now, in ms.
pub fn ahead_ms(at: LogTime, clock: &dyn Clock) -> i64 {
    at.0.cast_signed() - clock.real_ms().cast_signed()
}

/// Parses a time to which a clock may be set.
pub fn parse_time(text: &str) -> Result<LogTime, String> {
    /// From 2020-01-01 to 2080-01-01. Ids contain their time, and no test needs more.
    const SPAN_MS: std::ops::Range<u64> = 1_577_836_800_000..3_471_292_800_000;
    let at = mpss_http::validation::field::time("at", text).ok().filter(|at| SPAN_MS.contains(&at.0));
    at.ok_or_else(|| "a time of the years 2020 to 2079 as in RFC 3339, such as 2026-11-23T09:00:00+08:00".to_owned())
}
