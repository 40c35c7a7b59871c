//! Phone lines and their successive owners (source §4.3).
//!
//! A number is reassigned after its line ends, so it identifies a person only for a time. Accounts and orders from
//! before the last change of owner belong to a [`FormerOwner`].

pub(crate) mod events;
mod queries;

use std::collections::BTreeSet;
use std::fmt;

use serde::{Deserialize, Serialize};

use crate::base::ids::{AccountId, CustomerCode, Msisdn};
use crate::base::time::LogTime;

/// The history of a number. Only a number that has had a line event has one.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct Line {
    /// Sequence number of the last change of owner or number.
    owner_sequence: u64,
    /// Sequence number of the last SIM change. It is separate, so that a SIM change cannot hide a delayed termination.
    sim_sequence: u64,
    /// Sequence number of the last port, which is separate for the same reason.
    port_sequence: u64,
    /// End of the period after a SIM change in which an SMS cannot authorize a payment.
    sim_is_new_until: LogTime,
    /// Log time of the last change of SIM, owner or number.
    changed_at: Option<LogTime>,
    /// Log time of the last change of owner or number.
    owner_changed_at: Option<LogTime>,
    /// The last session version of a former owner. Later password versions are higher, so old sessions stay invalid.
    password_version: u32,
    /// The salt of a password that came with its owner from another number, and the number that its tag covers.
    moved_password: Option<([u8; 16], Msisdn)>,
    /// Oldest first.
    former_owners: Vec<FormerOwner>,
    /// Accounts that came from another number, oldest first, each with the number of former owners at that time.
    moved_accounts: Vec<(AccountId, u64)>,
    /// The numbers that the current owner had before, oldest first.
    earlier_numbers: Vec<EarlierNumber>,
}

/// A subscriber who no longer has the number.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct FormerOwner {
    /// Log time at which the ownership ended.
    pub until: LogTime,
    /// The owner's customer code at that time.
    pub customer: CustomerCode,
    /// The stored-value account that holds the balance and receives late prizes and corrections.
    pub wallet: AccountId,
    /// The owner's last bank account, to which the balance can be paid.
    pub card: Option<AccountId>,
    /// The owner's newest account.
    last_account: AccountId,
}

/// The number of earlier numbers whose records a subscriber can reach. It bounds the header of a forwarded request.
pub const EARLIER_NUMBERS_MAX: usize = 8;

/// A number that a subscriber has exchanged for another (改号).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct EarlierNumber {
    /// The number.
    pub msisdn: Msisdn,
    /// Log time from which its records are the subscriber's.
    pub since: LogTime,
    /// Log time of the change.
    pub until: LogTime,
}

impl EarlierNumber {
    fn covers(&self, at: LogTime) -> bool {
        (self.since..=self.until).contains(&at)
    }
}

/// The numbers of one subscriber over time. A record names only a number, so its time identifies its owner.
///
/// The text form is `NUMBER;SINCE`, followed by `;NUMBER;SINCE;UNTIL` for each earlier number, with times in ms.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NumberHistory {
    /// The current number.
    pub msisdn: Msisdn,
    /// Log time from which its records are the subscriber's; zero if it has had no other owner.
    pub since: LogTime,
    /// Oldest first.
    pub earlier: Vec<EarlierNumber>,
}

impl NumberHistory {
    /// Returns `true` if a record that was created for `msisdn` at `at` is the subscriber's.
    #[must_use]
    pub fn owns(&self, msisdn: Msisdn, at: LogTime) -> bool {
        msisdn == self.msisdn && at >= self.since
            || self.earlier.iter().any(|row| row.msisdn == msisdn && row.covers(at))
    }

    /// Returns the number that the subscriber had at `at`, if it is known.
    #[must_use]
    pub fn number_at(&self, at: LogTime) -> Option<Msisdn> {
        let earlier = self.earlier.iter().find(|row| row.covers(at));
        earlier.map(|row| row.msisdn).or((at >= self.since).then_some(self.msisdn))
    }

    /// Returns the current and the earlier numbers.
    #[must_use]
    pub fn numbers(&self) -> BTreeSet<Msisdn> {
        self.earlier.iter().map(|row| row.msisdn).chain([self.msisdn]).collect()
    }

    /// Parses the text form. A missing `SINCE` of the current number is zero.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let time = |field: &str| field.parse().ok().map(LogTime);
        let mut fields = text.split(';');
        let msisdn = fields.next()?.parse().ok()?;
        let since = time(fields.next().unwrap_or("0"))?;
        let mut earlier = Vec::new();
        while let Some(number) = fields.next() {
            earlier.push(EarlierNumber {
                msisdn: number.parse().ok()?,
                since: time(fields.next()?)?,
                until: time(fields.next()?)?,
            });
        }
        (earlier.len() <= EARLIER_NUMBERS_MAX).then_some(Self { msisdn, since, earlier })
    }
}

impl fmt::Display for NumberHistory {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{};{}", self.msisdn, self.since.0)?;
        self.earlier.iter().try_for_each(|row| write!(f, ";{};{};{}", row.msisdn, row.since.0, row.until.0))
    }
}
