//! The daily statement of a custody account, as `camt.053` and as MT940 (accounting 5.7).

use mpss_domain::{BusinessDay, ProvinceId};
use mpss_formats::WriteError;
use mpss_formats::statement::{self, CamtVersion, Entry, Statement};

use super::{Custody, Movement};

impl Custody {
    /// Returns the statement of a day as `camt.053.001.02`.
    ///
    /// # Errors
    /// Fails if a value does not fit its field.
    pub fn camt053(&self, province: ProvinceId, day: BusinessDay) -> Result<Vec<u8>, WriteError> {
        self.with_statement(province, day, |statement| statement::camt053(statement, CamtVersion::V02))
    }

    /// Returns the statement of a day as MT940.
    ///
    /// # Errors
    /// Fails if a value does not fit its field.
    pub fn mt940(&self, province: ProvinceId, day: BusinessDay) -> Result<Vec<u8>, WriteError> {
        self.with_statement(province, day, statement::mt940)
    }

    fn with_statement<R>(&self, province: ProvinceId, day: BusinessDay, write: impl FnOnce(&Statement<'_>) -> R) -> R {
        let entries = self.entries(province).iter().filter(|entry| entry.booked.1 == day).map(|entry| {
            let (movement, reference) = match &entry.movement {
                Movement::Paid(reference) => (statement::Movement::Payout, reference.as_str()),
                Movement::Returned(reference) => (statement::Movement::Returned, reference.as_str()),
                Movement::PaidIn => (statement::Movement::Received, ""),
            };
            Entry {
                movement,
                amount_fen: entry.amount.as_fen().unsigned_abs(),
                // After an early day cut the bank's day is ahead of the calendar; entries are dated by the bank's day.
                time: entry.booked.0.max(day.start()),
                reference,
                bank_reference: &entry.bank_reference,
                party: &entry.party,
                note: "",
            }
        });
        write(&Statement {
            id: &format!("S{province}-{day}"),
            account: &format!("99{province}000000000001"),
            day,
            created_at: day.next().start(),
            opening_fen: self.opening(province, day).as_fen(),
            entries: &entries.collect::<Vec<_>>(),
        })
    }
}
