//! Lockout of a staff user after failed sign-ins.

use core::net::{IpAddr, Ipv6Addr};

use serde::{Deserialize, Serialize};

use crate::base::time::LogTime;

/// Number of consecutive failures that cause a lockout.
const FAILURES_MAX: u8 = 5;
/// Duration of the lockout, in ms.
const LOCK_MS: u64 = 900_000;
/// Number of addresses whose failures are kept per user.
const ADDRESSES_MAX: usize = 64;

#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
struct Counter {
    failures: u8,
    locked_until: Option<LogTime>,
}

impl Counter {
    fn is_locked(self, now: LogTime) -> bool {
        self.locked_until.is_some_and(|until| now < until)
    }

    fn count(&mut self, now: LogTime) {
        self.failures += 1;
        if self.failures == FAILURES_MAX {
            *self = Self { failures: 0, locked_until: Some(now.plus_ms(LOCK_MS)) };
        }
    }
}

/// The failed sign-ins of one user. A caller without the password can lock out only its own address.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(super) struct Lockout {
    /// Failures with the correct password, from all addresses.
    second_factor: Counter,
    /// All failures by [`network_of`] their address, least recent first.
    by_address: Vec<(String, Counter)>,
}

impl Lockout {
    pub(super) fn is_locked(&self, address: &str, now: LogTime) -> bool {
        let network = network_of(address);
        self.second_factor.is_locked(now)
            || self.by_address.iter().any(|(known, counter)| *known == network && counter.is_locked(now))
    }

    pub(super) fn record_success(&mut self, address: &str) {
        let network = network_of(address);
        self.second_factor.failures = 0;
        if let Some((_, counter)) = self.by_address.iter_mut().find(|(known, _)| *known == network) {
            counter.failures = 0;
        }
    }

    pub(super) fn record_failure(&mut self, address: &str, has_password: bool, now: LogTime) {
        if has_password {
            self.second_factor.count(now);
        }
        let network = network_of(address);
        let position = self.by_address.iter().position(|(known, _)| *known == network);
        let mut counter = position.map(|position| self.by_address.remove(position).1).unwrap_or_default();
        counter.count(now);
        if self.by_address.len() == ADDRESSES_MAX {
            self.by_address.remove(0);
        }
        self.by_address.push((network, counter));
    }
}

/// Returns an IPv4 address itself, and the /64 of an IPv6 address, since one host can use all of it.
fn network_of(address: &str) -> String {
    match address.parse::<IpAddr>().map(|address| address.to_canonical()) {
        Ok(IpAddr::V4(address)) => address.to_string(),
        Ok(IpAddr::V6(address)) => Ipv6Addr::from_bits(address.to_bits() & (u128::MAX << 64)).to_string(),
        Err(_) => String::new(),
    }
}
