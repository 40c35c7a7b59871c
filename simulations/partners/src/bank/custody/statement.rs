//! The statement of a custody account (accounting 5.7).

use mpss_domain::BusinessDay;
use mpss_formats::WriteError;
use mpss_formats::statement::{CamtVersion, Entry, Header, Statement};
use serde::Deserialize;

use super::{Custody, CustodyEntry};

/// The BIC of the simulated bank. Its eighth character marks it as a test address.
const BIC: &str = "EXMPCNB0";

/// The format of a statement.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum StatementFormat {
    /// `camt.053.001.02`.
    #[default]
    Camt053,
    /// `camt.053.001.08`.
    Camt053V08,
    /// MT940 in a SWIFT envelope.
    Mt940,
}

impl Custody {
    /// Returns the statement of a working day, with all entries after the previous working day. Today's statement is
    /// preliminary. Returns `None` for a day on which the bank is closed, a future day or an unknown account.
    ///
    /// # Errors
    /// Fails if a value does not fit its field.
    pub fn statement(
        &self,
        account: &str,
        day: BusinessDay,
        format: StatementFormat,
    ) -> Result<Option<Vec<u8>>, WriteError> {
        let is_issued = self.profile.is_open_on(day) && day <= self.today();
        let Some(found) = self.accounts.get(account).filter(|_| is_issued) else { return Ok(None) };
        let mut earlier = (0..day.0).rev().map(BusinessDay).filter(|day| self.profile.is_open_on(*day)).peekable();
        let previous_day = earlier.peek().copied().unwrap_or_default();
        // Statements are numbered from 1 in each year.
        let number = 1 + earlier.take_while(|other| other.month() / 100 == day.month() / 100).count();
        let period = previous_day.next()..=day;
        let entries = found.entries.iter().filter(|entry| period.contains(&entry.at.business_day()));
        let entries = Vec::from_iter(entries.map(|CustodyEntry { bank_reference, at, booking }| Entry {
            movement: booking.movement,
            amount_fen: booking.amount.as_fen().unsigned_abs(),
            time: *at,
            reference: &booking.reference,
            bank_reference,
            party: &booking.party,
            note: &booking.note,
        }));
        let id = format!("S{}-{day}", found.province);
        let statement = Statement {
            id: &id,
            account,
            day,
            created_at: day.next().start(),
            opening_fen: self.balance(account, previous_day).as_fen(),
            entries: &entries,
        };
        let header = Header { bic: BIC, number, previous_day };
        Ok(Some(match format {
            StatementFormat::Camt053 => header.camt053(&statement, CamtVersion::V02)?,
            StatementFormat::Camt053V08 => header.camt053(&statement, CamtVersion::V08)?,
            StatementFormat::Mt940 => header.mt940(&statement)?,
        }))
    }
}
