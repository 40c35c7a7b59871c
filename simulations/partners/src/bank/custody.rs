//! Custody accounts (备付金) of the simulated bank (accounting 5.6, 5.7). The model uses none of the platform's rules
//! and has no clock: its owner reports what the payers have collected, and then calls [`Custody::advance`]. The entries
//! do not depend on how often that happens.
//!
//! ```text
//!  start of a day:  interest ─▶ proceeds ─▶ payouts ─▶ returns
//!  end of a day:    early proceeds ─▶ charges
//! ```
//!
//! An account starts at zero and may be overdrawn, so that tests can create a shortfall.

use std::collections::BTreeMap;

use mpss_domain::{BusinessDay, LogTime, Money, ProvinceId};
use mpss_formats::statement::Movement;

use super::draws::Draws;
use super::profiles::CustodyProfile;

mod control;
mod instruction;
mod payers;
mod payouts;
mod statement;

pub use control::{CustodySimulator, ProceedsSource};
pub use instruction::{Instruction, Payout};
pub use payers::Payers;
pub use statement::StatementFormat;

/// Maximum amount of an entry, in fen: the limit of an MT940 amount.
const AMOUNT_FEN_MAX: i64 = 99_999_999_999_999;
/// Day of the month on which interest is credited.
const INTEREST_DAY: u8 = 21;
/// One fen of interest, in units of fen × parts per million × days.
const INTEREST_FEN: i128 = 360 * 1_000_000;

/// Returns the number of the custody account that the bank has for a province from the start.
#[must_use]
pub fn custody_account_number(province: ProvinceId) -> String {
    format!("3602{province}0001")
}

/// The custody accounts of one bank.
#[derive(Debug)]
pub struct Custody {
    /// Its calendar, tariff and behaviour.
    pub profile: CustodyProfile,
    /// The parties that pay their proceeds into the accounts.
    pub payers: Payers,
    draws: Draws,
    now: LogTime,
    accounts: BTreeMap<String, Account>,
    /// The account that receives a province's proceeds, if it is not the initial one.
    primary: BTreeMap<ProvinceId, String>,
    payouts: payouts::Payouts,
}

#[derive(Debug)]
struct Account {
    province: ProvinceId,
    entries: Vec<CustodyEntry>,
    balance: Money,
    /// Number of payouts that have not been charged for.
    uncharged_payouts: i64,
    /// Interest that has not been credited, in the units of [`INTEREST_FEN`].
    accrued: i128,
}

/// A debit or credit of a custody account.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Booking {
    /// Its kind and direction.
    pub movement: Movement,
    /// The amount; always positive.
    pub amount: Money,
    /// Payee or payer.
    pub party: String,
    /// Remittance information.
    pub note: String,
    /// The ordering party's reference, or empty.
    pub reference: String,
}

impl Booking {
    /// Creates a booking without a reference.
    #[must_use]
    pub fn new(movement: Movement, amount: Money, party: &str, note: &str) -> Self {
        Self { movement, amount, party: party.to_owned(), note: note.to_owned(), reference: String::new() }
    }

    /// Returns the change of the balance.
    #[must_use]
    pub fn signed(&self) -> Money {
        if self.movement.is_debit() { -self.amount } else { self.amount }
    }
}

/// One entry of a custody account.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CustodyEntry {
    /// The bank's own reference.
    pub bank_reference: String,
    /// Booking time.
    pub at: LogTime,
    /// The debit or credit.
    pub booking: Booking,
}

impl Account {
    /// Books an entry, unless its amount is zero.
    fn book(&mut self, at: LogTime, booking: Booking) -> Option<&CustodyEntry> {
        if !booking.amount.is_positive() {
            return None;
        }
        self.balance += booking.signed();
        let bank_reference = format!("K{}{:010}", self.province, self.entries.len() + 1);
        self.entries.push(CustodyEntry { bank_reference, at, booking });
        self.entries.last()
    }
}

impl Custody {
    /// Creates a bank with default profiles, and an empty account for each province and the national platform.
    #[must_use]
    pub fn new(seed: u64, now: LogTime) -> Self {
        let mut custody = Self {
            profile: CustodyProfile::default(),
            payers: Payers::new(Draws(seed)),
            draws: Draws(seed),
            now,
            accounts: BTreeMap::new(),
            primary: BTreeMap::new(),
            payouts: payouts::Payouts::default(),
        };
        for province in ProvinceId::ALL.into_iter().filter_map(ProvinceId::new).chain([ProvinceId::NATIONAL]) {
            custody.open_account(province, &custody_account_number(province), false);
        }
        custody
    }

    /// Opens an account, unless it exists. The primary account receives the province's proceeds.
    pub fn open_account(&mut self, province: ProvinceId, number: &str, is_primary: bool) {
        let empty = Account { province, entries: Vec::new(), balance: Money::ZERO, uncharged_payouts: 0, accrued: 0 };
        self.accounts.entry(number.to_owned()).or_insert(empty);
        if is_primary {
            self.primary.insert(province, number.to_owned());
        }
    }

    /// Returns the number of a province's primary account.
    #[must_use]
    pub fn account_of(&self, province: ProvinceId) -> String {
        self.primary.get(&province).cloned().unwrap_or_else(|| custody_account_number(province))
    }

    /// Returns the current day.
    #[must_use]
    pub const fn today(&self) -> BusinessDay {
        self.now.business_day()
    }

    /// Books everything that happens up to `now`. An earlier time has no effect.
    pub fn advance(&mut self, now: LogTime) {
        while self.today() < now.business_day() {
            let midnight = self.today().next().start();
            self.now = LogTime(midnight.0 - 1);
            self.end_day();
            self.now = midnight;
            self.start_day();
        }
        self.now = self.now.max(now);
    }

    /// Books an entry now. Returns `None` if there is no such account or the amount is not positive.
    pub fn book(&mut self, account: &str, booking: Booking) -> Option<&CustodyEntry> {
        self.accounts.get_mut(account)?.book(self.now, booking)
    }

    /// Returns all entries of an account, oldest first.
    #[must_use]
    pub fn entries(&self, account: &str) -> &[CustodyEntry] {
        self.accounts.get(account).map(|account| account.entries.as_slice()).unwrap_or_default()
    }

    /// Returns the closing balance of `day`; for today, the current balance.
    #[must_use]
    pub fn balance(&self, account: &str, day: BusinessDay) -> Money {
        let entries = self.entries(account).iter().take_while(|entry| entry.at.business_day() <= day);
        entries.map(|entry| entry.booking.signed()).sum()
    }

    fn start_day(&mut self) {
        let [_, day_of_month, ..] = self.now.month_to_second_in_china();
        if day_of_month == INTEREST_DAY {
            for account in self.accounts.values_mut() {
                let fen = (std::mem::take(&mut account.accrued) + INTEREST_FEN / 2) / INTEREST_FEN;
                let interest = Money::fen(i64::try_from(fen).unwrap_or(AMOUNT_FEN_MAX));
                account.book(self.now, Booking::new(Movement::Interest, interest, "", "活期结息"));
            }
        }
        self.make_due_transfers();
    }

    fn end_day(&mut self) {
        let today = self.today();
        self.payers.schedule(today, &self.profile);
        self.make_due_transfers();
        let charge = |fen: i64, note: &str| Booking::new(Movement::Charge, Money::fen(fen), "", note);
        for account in self.accounts.values_mut().filter(|account| !account.entries.is_empty()) {
            let count = std::mem::take(&mut account.uncharged_payouts);
            let fen = count * i64::from(self.profile.payout_charge_fen);
            account.book(self.now, charge(fen, &format!("汇划手续费 {count}笔")));
            if today.month() != today.next().month() {
                account.book(self.now, charge(i64::from(self.profile.monthly_charge_fen), "账户管理费"));
            }
            account.accrued += i128::from(account.balance.as_fen().max(0)) * i128::from(self.profile.interest_ppm);
        }
    }

    fn make_due_transfers(&mut self) {
        let today = self.today();
        if !self.profile.is_open_on(today) {
            return;
        }
        for (province, booking) in self.payers.pay(today, &self.profile) {
            let account = self.account_of(province);
            self.book(&account, booking);
        }
        self.execute_due_payouts();
    }
}

/// Removes and returns the items of an agenda that are due by `day`.
fn take_due<T>(agenda: &mut BTreeMap<BusinessDay, T>, day: BusinessDay) -> BTreeMap<BusinessDay, T> {
    let later = agenda.split_off(&day.next());
    std::mem::replace(agenda, later)
}

#[cfg(test)]
mod tests;
