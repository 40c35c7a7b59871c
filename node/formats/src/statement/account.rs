//! Format-independent statement logic: converts entries to lines and checks that they lead from the opening to the
//! closing balance.

use mpss_domain::{BusinessDay, LogTime};

use crate::validation::LineValidator;
use crate::{Fault, Line, ReadError, Status};

/// Number of digits in a payout reference (accounting 5.6).
const REFERENCE_DIGITS: usize = 16;

/// One account movement as reported by the bank.
#[derive(Default)]
pub(super) struct Booking<'a> {
    /// Line number in the file.
    pub(super) at: u64,
    /// `true` for a credit, `false` for a debit.
    pub(super) credit: bool,
    /// `true` if the entry reverses an earlier one.
    pub(super) reversal: bool,
    pub(super) pending: bool,
    pub(super) amount_fen: u64,
    pub(super) time: Option<LogTime>,
    pub(super) day: Option<BusinessDay>,
    /// The end-to-end id, or the customer's reference.
    pub(super) reference: &'a str,
    pub(super) bank_reference: &'a str,
    pub(super) name: &'a str,
    pub(super) text: &'a str,
}

/// Running state of the account across the pages of a file.
#[derive(Default)]
pub(super) struct Account {
    number: Option<String>,
    /// Running balance in fen, while a page is open.
    balance_fen: Option<i128>,
    /// Line number and date of the last closing balance.
    closed: Option<(u64, BusinessDay)>,
}

impl Account {
    pub(super) fn named(&mut self, at: u64, column: &str, number: &str) -> Result<(), Fault> {
        if self.number.get_or_insert_with(|| number.to_owned()) != number {
            return Err(Fault::new(at, column, "a second account in one file"));
        }
        Ok(())
    }

    pub(super) fn open(
        &mut self,
        at: u64,
        column: &str,
        fen: i64,
        validator: &mut LineValidator<'_>,
    ) -> Result<(), ReadError> {
        if self.balance_fen.replace(fen.into()).is_some() {
            return Err(Fault::new(at, column, "the previous page has no closing balance").into());
        }
        validator.summary.opening_fen.get_or_insert(fen);
        match validator.summary.closing_fen {
            Some(last) if last != fen => validator.fault(Fault::new(
                at,
                column,
                format!("the opening balance is {fen} fen, but the previous page closed with {last}"),
            )),
            _ => Ok(()),
        }
    }

    pub(super) fn book(&mut self, booking: &Booking<'_>, validator: &mut LineValidator<'_>) -> Result<(), ReadError> {
        let no_opening = || Fault::new(booking.at, "", "an entry without an opening balance before it");
        let balance_fen = self.balance_fen.as_mut().ok_or_else(no_opening)?;
        let (number, payout) = (validator.summary.lines + 1, booking.credit == booking.reversal);
        let fallback_id = fallback_id(validator);
        let party = format!("{} {}", booking.name, booking.text);
        let reference = payout_reference(booking.reference).or_else(|| payout_reference(booking.text));
        let line = Line {
            number,
            kind: if payout { "payout" } else { "expected_in" },
            our_id: reference.filter(|_| payout).unwrap_or(""),
            their_id: if booking.bank_reference.is_empty() { &fallback_id } else { booking.bank_reference },
            time: booking.time,
            amount_fen: booking.amount_fen,
            status: match booking {
                Booking { pending: true, .. } => Status::Open,
                Booking { reversal: true, .. } => Status::Failed,
                _ => Status::Done,
            },
            day: booking.day.unwrap_or(validator.expected.day),
            party: party.trim(),
            ..Line::default()
        };
        *balance_fen += i128::from(movement_fen(&line));
        validator.line(booking.at, &line)
    }

    pub(super) fn close(
        &mut self,
        column: &str,
        balance: Balance,
        validator: &mut LineValidator<'_>,
    ) -> Result<(), ReadError> {
        let Balance { at, fen, day } = balance;
        let no_opening = || Fault::new(at, column, "a closing balance without an opening one");
        let reached_fen = self.balance_fen.take().ok_or_else(no_opening)?;
        (validator.summary.closing_fen, self.closed) = (Some(fen), Some((at, day)));
        if validator.is_valid() {
            closes(reached_fen, fen, at, column).or_else(|fault| validator.fault(fault))?;
        }
        Ok(())
    }

    /// Finishes a file that ended at line `end`. The file's day is the date of its last closing balance.
    pub(super) fn end(self, end: u64, column: &str, validator: &mut LineValidator<'_>) -> Result<(), ReadError> {
        match (self.closed, self.balance_fen) {
            (Some((at, day)), None) => validator.of_day(day, at, column),
            _ => Err(Fault::new(end, column, "the file ends without a closing balance").into()),
        }
    }
}

/// A balance with its line number and date.
#[derive(Clone, Copy)]
pub(super) struct Balance {
    pub(super) at: u64,
    pub(super) fen: i64,
    pub(super) day: BusinessDay,
}

/// Returns a position-based id for the next entry, which distinguishes equal entries without a bank reference
/// (accounting 5.7).
pub(crate) fn fallback_id(validator: &LineValidator<'_>) -> String {
    format!("{}#{}", validator.expected.day, validator.summary.lines + 1)
}

/// Returns the line's effect on the custody balance in fen. A failed line is the entry that returned the money.
pub(crate) fn movement_fen(line: &Line<'_>) -> i64 {
    let fen = line.amount_fen.cast_signed();
    match (line.kind, line.status) {
        ("expected_in", Status::Done) | ("payout", Status::Failed) => fen,
        ("payout", Status::Done) | ("expected_in", Status::Failed) => -fen,
        _ => 0,
    }
}

pub(crate) fn closes(reached_fen: i128, closing_fen: i64, at: u64, column: &str) -> Result<(), Fault> {
    if reached_fen == closing_fen.into() {
        return Ok(());
    }
    Err(Fault::new(at, column, format!("the closing balance is {closing_fen} fen, the entries lead to {reached_fen}")))
}

/// Returns the first run of exactly sixteen digits. In free text such a run could be a card number, so it must also
/// contain a valid date.
fn payout_reference(text: &str) -> Option<&str> {
    let dated = |run: &str| crate::time::by_pattern(&run[2..], "YYMMDD", BusinessDay::default()).is_some();
    let mut runs = text.split(|letter: char| !letter.is_ascii_digit());
    runs.find(|run| run.len() == REFERENCE_DIGITS && (*run == text || dated(run)))
}
