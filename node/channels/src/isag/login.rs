//! Authentication of SPs behind the ISAG, with replay protection.
//!
//! ```text
//!  spId ─▶ known? ─▶ spPassword = MD5(spId ‖ secret ‖ timeStamp)? ─▶ timeStamp recent? ─▶ not a replay? ─▶ admitted
//! ```
//!
//! The ISAG prescribes MD5 and a time stamp without a year. The replay cache holds a digest of the whole message for as
//! long as its time stamp is valid, so different requests within one second are distinct. Each node has its own cache.
//! A replay to another node passes this check, but then only gets the logged response of its `referenceCode`.

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use mpss_core::caller::AuthMethod;
use mpss_domain::{LogTime, SpId};
use mpss_gateways::isag_sps::{IsagSp, IsagSps};
use mpss_gateways::parlay_x::digest;
use parking_lot::Mutex;
use sha2::{Digest, Sha256};
use subtle::ConstantTimeEq;
use zeroize::Zeroizing;

use super::fault::{Code, Fault, SP_NOT_AUTHENTICATED};
use super::header::RequestHeader;

/// Secret that is hashed for an unknown SP, so that timing does not reveal which SPs exist.
const DUMMY_SECRET: &str = "unknown";

/// Authentication of SPs that come through the ISAG.
pub(crate) struct Login {
    sps: Arc<dyn IsagSps>,
    /// `None` if the ISAG authenticates SPs itself.
    check: Option<Check>,
}

struct Check {
    /// Maximum difference between a time stamp and the current time in either direction, in ms.
    window_ms: u64,
    replays: Mutex<ReplayCache>,
}

impl Login {
    /// Creates the authenticator for `sps`. If `check` is set, it verifies digests, requires time stamps within
    /// `window`, and caches up to `replays_max` messages.
    pub(crate) fn new(sps: Arc<dyn IsagSps>, check: bool, window: Duration, replays_max: usize) -> Self {
        let window_ms = u64::try_from(window.as_millis()).unwrap_or(u64::MAX);
        let replays = Mutex::new(ReplayCache::new(2 * window, replays_max));
        Self { sps, check: check.then_some(Check { window_ms, replays }) }
    }

    /// Returns the kind of credential that admitted SPs have presented.
    pub(crate) const fn auth_method(&self) -> AuthMethod {
        if self.check.is_some() { AuthMethod::Digest } else { AuthMethod::Unauthenticated }
    }

    /// Returns `true` if an SP has this number.
    pub(crate) fn knows(&self, number: &str) -> bool {
        self.sps.numbered(number).is_some()
    }

    /// Authenticates the SP that sent `message`.
    ///
    /// # Errors
    /// A policy fault, which does not distinguish an unknown SP from a wrong password; `SVC1000` if the replay cache is
    /// full.
    pub(crate) fn admit(
        &self,
        header: &RequestHeader,
        message: &[u8],
        wall: LogTime,
        monotonic: Duration,
    ) -> Result<IsagSp, Fault> {
        let unauthenticated = || Code::Policy.with([SP_NOT_AUTHENTICATED]);
        let number = header.sp.as_deref().ok_or_else(unauthenticated)?;
        let known = self.sps.numbered(number);
        let Some(check) = &self.check else { return known.ok_or_else(unauthenticated) };
        let (Some(password), Some(at)) = (&header.password, &header.time_stamp) else { return Err(unauthenticated()) };
        let given = hex::decode(password).unwrap_or_default();
        let dummy = [Zeroizing::new(DUMMY_SECRET.to_owned())];
        let secrets = known.as_ref().map_or(&dummy[..], |sp| sp.secrets.as_slice());
        let is_match = |secret: &Zeroizing<String>| {
            let expected = digest(number, secret, at);
            bool::from(given.as_slice().ct_eq(&expected[..]))
        };
        let is_authenticated = secrets.iter().any(is_match);
        let sp = known.filter(|_| is_authenticated).ok_or_else(unauthenticated)?;
        if !is_recent(at, wall, check.window_ms) {
            return Err(Code::Policy.with(["time_stamp_not_now"]));
        }
        let message_digest = Sha256::new()
            .chain_update(number.as_bytes())
            .chain_update([0])
            .chain_update(at.as_bytes())
            .chain_update(&given)
            .chain_update(message)
            .finalize();
        let message_digest = u128::from_be_bytes(message_digest[..16].try_into().expect("SHA-256 has 32 bytes"));
        match check.replays.lock().insert(sp.sp, message_digest, monotonic) {
            ReplayCheck::First => Ok(sp),
            ReplayCheck::Replay => Err(Code::Policy.with(["replay_refused"])),
            // Fail closed: a message that is not cached could be replayed.
            ReplayCheck::Full => Err(Code::NoResources.with([])),
        }
    }
}

/// Returns `true` if `MMDDHHMMSS`, in China Standard Time and the nearest year, is within `window_ms` of `now`.
fn is_recent(time_stamp: &str, now: LogTime, window_ms: u64) -> bool {
    if time_stamp.len() != 10 || !time_stamp.bytes().all(|byte| byte.is_ascii_digit()) {
        return false;
    }
    let part = |offset: usize| time_stamp[offset..offset + 2].parse::<i8>().expect("two digits");
    let china = jiff::tz::offset(8);
    let Some(here) = i64::try_from(now.0).ok().and_then(|ms| jiff::Timestamp::from_millisecond(ms).ok()) else {
        return false;
    };
    let year = china.to_datetime(here).year();
    (year - 1..=year + 1).any(|year| {
        let civil = jiff::civil::DateTime::new(year, part(0), part(2), part(4), part(6), part(8), 0);
        let at = civil.ok().and_then(|civil| china.to_timestamp(civil).ok());
        let at = at.and_then(|at| u64::try_from(at.as_millisecond()).ok());
        at.is_some_and(|at| at.abs_diff(now.0) <= window_ms)
    })
}

/// Result of adding a message to the replay cache.
#[derive(Debug, PartialEq, Eq)]
enum ReplayCheck {
    First,
    Replay,
    Full,
}

/// Replay cache of two generations. The older one is dropped once the newer one is `keep` old, so each entry is kept at
/// least that long. It never holds more than `max` entries, and an SP never takes more than it leaves free.
struct ReplayCache {
    keep: Duration,
    max: usize,
    started: Duration,
    newer: HashSet<u128>,
    older: HashSet<u128>,
    /// The number of each SP's entries in the newer generation, and in the older one.
    counts: BTreeMap<SpId, [usize; 2]>,
}

impl ReplayCache {
    fn new(keep: Duration, max: usize) -> Self {
        Self {
            keep,
            max,
            started: Duration::ZERO,
            newer: HashSet::new(),
            older: HashSet::new(),
            counts: BTreeMap::new(),
        }
    }

    fn insert(&mut self, sp: SpId, message_digest: u128, now: Duration) -> ReplayCheck {
        let age = now.saturating_sub(self.started);
        if age >= self.keep {
            let newer = std::mem::take(&mut self.newer);
            self.older = if age < 2 * self.keep { newer } else { HashSet::new() };
            self.started = now;
            for counts in self.counts.values_mut() {
                *counts = [0, if age < 2 * self.keep { counts[0] } else { 0 }];
            }
        }
        let counts = self.counts.entry(sp).or_default();
        if self.newer.contains(&message_digest) || self.older.contains(&message_digest) {
            ReplayCheck::Replay
        } else if self.newer.len() + self.older.len() + counts[0] + counts[1] >= self.max {
            ReplayCheck::Full
        } else {
            self.newer.insert(message_digest);
            counts[0] += 1;
            ReplayCheck::First
        }
    }
}

#[cfg(test)]
mod tests {
    use mpss_domain::ProvinceId;
    use mpss_domain::base::ids::IssuedId;

    use mpss_gateways::parlay_x::{sp_password, time_stamp};

    use super::*;

    /// The ISAG's example from public client code, with an invented secret.
    const NUMBER: &str = "35100123";
    const SECRET: &str = "secret";
    const STAMP: &str = "0722101010";
    const PASSWORD: &str = "7A1DDEC2061F8155009F26658647D016";

    struct OneSp;
    impl IsagSps for OneSp {
        fn numbered(&self, number: &str) -> Option<IsagSp> {
            let sp = mpss_domain::SpId::issue(LogTime(1_795_437_296_789), ProvinceId::new(44).expect("Guangdong"), 1);
            // The second secret is the previous one, still valid during rotation.
            let secrets = [SECRET, "older"].map(|secret| Zeroizing::new(secret.to_owned())).to_vec();
            let known = IsagSp { number: NUMBER.to_owned(), sp, secrets, webhook_url: String::new() };
            (number == NUMBER).then_some(known)
        }

        fn of(&self, _: mpss_domain::SpId) -> Option<IsagSp> {
            None
        }
    }

    fn at(text: &str) -> LogTime {
        let at: jiff::Timestamp = text.parse().expect("a time");
        LogTime(at.as_millisecond().unsigned_abs())
    }

    fn login(replays_max: usize) -> Login {
        Login::new(Arc::new(OneSp), true, Duration::from_secs(300), replays_max)
    }

    fn header(sp: &str, password: &str, stamp: &str) -> RequestHeader {
        let [sp, password, stamp] = [sp, password, stamp].map(|text| Some(text.to_owned()));
        RequestHeader { sp, password, time_stamp: stamp, ..RequestHeader::default() }
    }

    fn admit_result(login: &Login, header: &RequestHeader, message: &[u8], wall: LogTime) -> String {
        match login.admit(header, message, wall, Duration::from_secs(1)) {
            Ok(sp) => sp.number,
            Err(fault) => fault.text().rsplit(' ').next().expect("a word").to_owned(),
        }
    }

    #[test]
    fn password_digest_matches_the_isag_example() {
        assert_eq!(sp_password(NUMBER, SECRET, STAMP), PASSWORD);
        let now = at("2026-07-22T10:10:15+08:00");
        let login = login(10);
        assert_eq!(admit_result(&login, &header(NUMBER, PASSWORD, STAMP), b"1", now), NUMBER);
        assert_eq!(admit_result(&login, &header(NUMBER, &PASSWORD.to_lowercase(), STAMP), b"2", now), NUMBER);
        let older = sp_password(NUMBER, "older", STAMP);
        assert_eq!(admit_result(&login, &header(NUMBER, &older, STAMP), b"2", now), NUMBER, "valid during rotation");
        let wrong = PASSWORD.replace('7', "8");
        for (sp, password, stamp) in [
            (NUMBER, wrong.as_str(), STAMP),
            (NUMBER, "", STAMP),
            (NUMBER, &PASSWORD[..30], STAMP),
            (NUMBER, PASSWORD, "0722101011"),
            ("35100124", PASSWORD, STAMP),
            ("35100124", &sp_password("35100124", DUMMY_SECRET, STAMP), STAMP),
        ] {
            assert_eq!(
                admit_result(&login, &header(sp, password, stamp), b"3", now),
                "sp_not_authenticated",
                "{sp} {password}"
            );
        }
        assert_eq!(admit_result(&login, &RequestHeader::default(), b"4", now), "sp_not_authenticated");
    }

    #[test]
    fn time_stamp_is_valid_for_five_minutes_across_new_year() {
        for (now, stamp, is_valid) in [
            ("2026-07-22T10:15:10+08:00", STAMP, true),
            ("2026-07-22T10:15:11+08:00", STAMP, false),
            ("2026-07-22T10:05:10+08:00", STAMP, true),
            ("2026-07-22T10:05:09+08:00", STAMP, false),
            ("2027-01-01T00:01:00+08:00", "1231235830", true),
            ("2026-12-31T23:58:30+08:00", "0101000100", true),
            ("2026-12-31T23:58:30+08:00", "0101000400", false),
            ("2028-02-29T00:00:00+08:00", "0229000100", true),
            ("2026-03-01T00:00:00+08:00", "0229000000", false),
            ("2026-07-22T10:10:10+08:00", "1322101010", false),
            ("2026-07-22T10:10:10+08:00", "0722102510", false),
            ("2026-07-22T10:10:10+08:00", "072210101", false),
            ("2026-07-22T10:10:10+08:00", "20260722101010", false),
            ("2026-07-22T10:10:10+08:00", "０722101010", false),
            ("2026-07-22T02:10:10Z", STAMP, true),
            ("2026-07-22T10:10:10Z", STAMP, false),
        ] {
            assert_eq!(is_recent(stamp, at(now), 300_000), is_valid, "{now} {stamp}");
            assert!(is_recent(&time_stamp(at(now)), at(now), 1_000), "{now}");
            let header = header(NUMBER, &sp_password(NUMBER, SECRET, stamp), stamp);
            let expected = if is_valid { NUMBER } else { "time_stamp_not_now" };
            assert_eq!(admit_result(&login(10), &header, b"1", at(now)), expected, "{now} {stamp}");
        }
    }

    #[test]
    fn replayed_message_is_rejected() {
        let login = login(6);
        let now = at("2026-07-22T10:10:15+08:00");
        let first = header(NUMBER, PASSWORD, STAMP);
        assert_eq!(admit_result(&login, &first, b"message", now), NUMBER);
        assert_eq!(admit_result(&login, &first, b"message", now), "replay_refused");
        assert_eq!(admit_result(&login, &first, b"another", now), NUMBER);
        let later = header(NUMBER, &sp_password(NUMBER, SECRET, "0722101012"), "0722101012");
        assert_eq!(admit_result(&login, &later, b"message", now), NUMBER, "a retry has a new time stamp");
        // The SP has half of the cache, and nothing is evicted.
        assert_eq!(admit_result(&login, &later, b"fourth", now), "resources");
        assert_eq!(admit_result(&login, &first, b"message", now), "replay_refused");
    }

    #[test]
    fn unauthenticated_messages_do_not_fill_the_replay_cache() {
        let (login, now) = (login(1), at("2026-07-22T10:10:15+08:00"));
        for round in 0..10_u8 {
            assert_eq!(admit_result(&login, &header(NUMBER, "00", STAMP), &[round], now), "sp_not_authenticated");
        }
        assert_eq!(admit_result(&login, &header(NUMBER, PASSWORD, STAMP), b"m", now), NUMBER);
    }

    fn sp(serial: u16) -> SpId {
        SpId::issue(LogTime(1_795_437_296_789), ProvinceId::NATIONAL, serial)
    }

    #[test]
    fn one_sp_leaves_room_in_the_replay_cache_for_others() {
        let mut replays = ReplayCache::new(Duration::from_secs(600), 8);
        for (turn, now) in [(0, 0), (100, 1_200)] {
            let mut fill = |serial| {
                let digests = (0..9).map(|at| turn + 10 * u128::from(serial) + at);
                let checks = digests.map(|digest| replays.insert(sp(serial), digest, Duration::from_secs(now)));
                checks.filter(|check| *check == ReplayCheck::First).count()
            };
            assert_eq!([fill(1), fill(2)], [4, 2]);
        }
    }

    #[test]
    fn replay_cache_keeps_entries_for_the_whole_window() {
        let mut replays = ReplayCache::new(Duration::from_secs(600), 10);
        let s = Duration::from_secs;
        assert_eq!(replays.insert(sp(1), 1, s(1)), ReplayCheck::First);
        assert_eq!(replays.insert(sp(1), 2, s(599)), ReplayCheck::First);
        assert_eq!(replays.insert(sp(1), 2, s(1_198)), ReplayCheck::Replay, "599 s later");
        assert_eq!(replays.insert(sp(1), 3, s(1_199)), ReplayCheck::First);
        assert_eq!(replays.insert(sp(1), 2, s(1_199)), ReplayCheck::Replay);
        assert_eq!(replays.insert(sp(1), 3, s(1_799)), ReplayCheck::Replay, "600 s later");
        assert_eq!(replays.insert(sp(1), 2, s(2_000)), ReplayCheck::First);
        assert_eq!(replays.insert(sp(1), 3, s(9_000)), ReplayCheck::First, "all entries expired");
    }

    #[test]
    fn without_header_check_only_the_sp_number_is_required() {
        let open = Login::new(Arc::new(OneSp), false, Duration::from_secs(300), 1);
        let now = at("2026-07-22T10:10:15+08:00");
        let header = RequestHeader { sp: Some(NUMBER.to_owned()), ..RequestHeader::default() };
        assert_eq!(admit_result(&open, &header, b"1", now), NUMBER);
        assert_eq!(admit_result(&open, &header, b"1", now), NUMBER);
        let unknown = RequestHeader { sp: Some("35100124".to_owned()), ..RequestHeader::default() };
        assert_eq!(admit_result(&open, &unknown, b"1", now), "sp_not_authenticated");
    }
}
