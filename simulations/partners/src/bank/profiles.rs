//! Settings of the simulated bank and of those who pay into custody. Rates are per million: 0 switches a behaviour off,
//! and 1 000 000 forces it.

use std::collections::BTreeSet;

use mpss_domain::{BusinessDay, Money};
use serde::{Deserialize, Serialize};

/// Fees and disputes of card transactions.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct CardProfile {
    /// Fee on a debit or capture, in parts per million, rounded half up.
    pub fee_ppm: u32,
    /// Additional fee on a debit or capture, in fen. It is never given back.
    pub fee_fixed_fen: u32,
    /// If `true`, a void or refund gives back `fee_ppm` of its amount.
    pub returns_fee: bool,
    /// Rate of debits and captures that are charged back.
    pub chargeback: u32,
    /// Rate of chargebacks that are reversed.
    pub chargeback_reversal: u32,
    /// Maximum number of days from a debit to its chargeback, and from that to its reversal.
    pub dispute_days_max: u8,
}

impl Default for CardProfile {
    fn default() -> Self {
        Self {
            fee_ppm: 6_000,
            fee_fixed_fen: 0,
            returns_fee: true,
            chargeback: 2_000,
            chargeback_reversal: 300_000,
            dispute_days_max: 10,
        }
    }
}

impl CardProfile {
    /// Returns the fee of a ledger entry, which is at most its amount.
    #[must_use]
    pub fn fee(&self, kind: &str, amount: Money) -> Money {
        let proportional = (i128::from(amount.as_fen()) * i128::from(self.fee_ppm) + 500_000) / 1_000_000;
        let fen = match kind {
            "debit" | "capture" => proportional + i128::from(self.fee_fixed_fen),
            "void" | "refund" if self.returns_fee => proportional,
            _ => 0,
        };
        i64::try_from(fen).map_or(amount, Money::fen).min(amount)
    }
}

/// Behaviour of a party that collects money and pays it into custody.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct PayerProfile {
    /// Its name in statements; empty selects the built-in name.
    pub name: String,
    /// If `true`, it withholds its payments until this is reset.
    pub suspended: bool,
    /// Working days from a business day to its payment.
    pub delay_days: u8,
    /// If `true`, all business days that it pays on one day form one transfer.
    pub combines: bool,
    /// Rate of payments that are one working day early, though never before the end of their business day.
    pub early: u32,
    /// Rate of payments that are late.
    pub late: u32,
    /// Rate of payments that arrive as two transfers on one day.
    pub split: u32,
    /// Rate of payments that are short. The remainder is late.
    pub short: u32,
    /// Maximum number of working days by which a payment or remainder is late.
    pub late_days_max: u8,
}

impl Default for PayerProfile {
    fn default() -> Self {
        Self { early: 50_000, late: 50_000, split: 50_000, short: 50_000, ..Self::punctual() }
    }
}

impl PayerProfile {
    /// Returns the default profile without its random behaviour.
    #[must_use]
    pub const fn punctual() -> Self {
        Self {
            name: String::new(),
            suspended: false,
            delay_days: 1,
            combines: true,
            early: 0,
            late: 0,
            split: 0,
            short: 0,
            late_days_max: 2,
        }
    }
}

/// Calendar, tariff and behaviour of the custody bank.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct CustodyProfile {
    /// Days from Monday to Friday on which the bank is closed.
    #[serde(with = "dates")]
    pub holidays: BTreeSet<BusinessDay>,
    /// Saturdays and Sundays on which it is open (调休).
    #[serde(with = "dates")]
    pub working_days: BTreeSet<BusinessDay>,
    /// Rate of valid payout files that are rejected.
    pub rejected: u32,
    /// Rate of payouts that the payee's bank returns although the account is open.
    pub returned: u32,
    /// Maximum number of working days from a payout to its return.
    pub return_days_max: u8,
    /// Rate of returns that have the payout reference in the reference field, and not only in the text.
    pub return_referenced: u32,
    /// Rate of returns that are marked as reversals. The others are ordinary credits.
    pub return_marked: u32,
    /// Charge for each payout, in fen. A day's charges form one entry.
    pub payout_charge_fen: u32,
    /// Charge for an account that has been used, in fen, on the last day of each month.
    pub monthly_charge_fen: u32,
    /// Interest on each day's closing balance, in parts per million for 360 days, credited on the 21st of each month.
    pub interest_ppm: u32,
}

impl Default for CustodyProfile {
    fn default() -> Self {
        Self {
            holidays: BTreeSet::new(),
            working_days: BTreeSet::new(),
            rejected: 20_000,
            returned: 10_000,
            return_days_max: 3,
            return_referenced: 500_000,
            return_marked: 0,
            payout_charge_fen: 50,
            monthly_charge_fen: 1_500,
            interest_ppm: 3_500,
        }
    }
}

impl CustodyProfile {
    /// Returns `true` if the bank makes transfers and issues statements on `day`.
    #[must_use]
    pub fn is_open_on(&self, day: BusinessDay) -> bool {
        if day.weekday() > 5 { self.working_days.contains(&day) } else { !self.holidays.contains(&day) }
    }

    /// Returns the `count`th working day after `day`; for 0, the first that is not before it.
    pub(super) fn working_day_after(&self, mut day: BusinessDay, mut count: u8) -> BusinessDay {
        while count > 0 || !self.is_open_on(day) {
            day = day.next();
            count = count.saturating_sub(u8::from(self.is_open_on(day)));
        }
        day
    }
}

/// Serializes days as dates such as `2026-11-23`.
mod dates {
    use std::collections::BTreeSet;

    use mpss_domain::BusinessDay;
    use serde::de::Error;
    use serde::{Deserialize, Deserializer, Serializer};

    pub(super) fn serialize<S: Serializer>(days: &BTreeSet<BusinessDay>, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(days.iter().map(ToString::to_string))
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<BTreeSet<BusinessDay>, D::Error> {
        let dates = Vec::<String>::deserialize(deserializer)?;
        dates.iter().map(|date| date.parse::<BusinessDay>().map_err(D::Error::custom)).collect()
    }
}
