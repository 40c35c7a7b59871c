//! The validation of a row's cells, which collects all errors instead of stopping at the first.

use mpss_domain::{BusinessDay, Money, Msisdn};
use mpss_formats::migration::{FileError, Row};
use mpss_http::validation::field;
use mpss_http::{ErrorCode, Problem};

/// Maximum length of a legacy id, which a CDR can hold.
const LEGACY_ID_BYTES_MAX: usize = 64;

pub(super) struct Cells<'a> {
    pub(super) row: Row<'a>,
    errors: &'a mut Vec<FileError>,
    /// The number of errors of earlier rows.
    earlier: usize,
}

impl<'a> Cells<'a> {
    pub(super) const fn new(row: Row<'a>, errors: &'a mut Vec<FileError>) -> Self {
        let earlier = errors.len();
        Self { row, errors, earlier }
    }

    pub(super) fn is_valid(&self) -> bool {
        self.errors.len() == self.earlier
    }

    pub(super) fn report(&mut self, column: &'static str, code: &'static str, detail: impl Into<String>) {
        self.errors.push(self.row.error(column, code, detail));
    }

    pub(super) fn has(&self, column: &str) -> bool {
        !self.row.get(column).is_empty()
    }

    /// Returns the value of a cell, or `None` if it is empty or invalid.
    pub(super) fn optional<T>(
        &mut self,
        column: &'static str,
        parse: impl FnOnce(&'static str, &'a str) -> Result<T, Problem>,
    ) -> Option<T> {
        let text = Some(self.row.get(column)).filter(|text| !text.is_empty())?;
        let parsed = parse(column, text);
        parsed.map_err(|problem| self.report(column, problem.code(), problem.detail_text().unwrap_or_default())).ok()
    }

    /// Like [`Self::optional`], but an empty cell is an error.
    pub(super) fn required<T>(
        &mut self,
        column: &'static str,
        parse: impl FnOnce(&'static str, &'a str) -> Result<T, Problem>,
    ) -> Option<T> {
        if !self.has(column) {
            self.report(column, "missing_field", "the row needs a value here");
        }
        self.optional(column, parse)
    }

    /// Reports each of `columns` that has a value.
    pub(super) fn forbid(&mut self, columns: &[&'static str], detail: &'static str) {
        for column in columns {
            if self.has(column) {
                self.report(column, "conflicting_fields", detail);
            }
        }
    }

    /// Returns an amount from zero to `max`; zero if the cell is empty or invalid.
    pub(super) fn amount(&mut self, column: &'static str, max: Money) -> Money {
        match self.optional(column, fen).unwrap_or_default() {
            amount if amount.is_negative() => self.report(column, "negative_amount", "settle a debt in the old system"),
            amount if amount > max => self.report(column, "invalid_amount", format!("at most {} fen", max.as_fen())),
            amount => return amount,
        }
        Money::ZERO
    }
}

pub(super) fn invalid(column: &'static str, detail: impl Into<std::borrow::Cow<'static, str>>) -> Problem {
    Problem::field(ErrorCode::InvalidValue, column, detail)
}

/// Parses a signed amount in fen.
pub(super) fn fen(column: &'static str, text: &str) -> Result<Money, Problem> {
    let range = -Money::INPUT_MAX.as_fen()..=Money::INPUT_MAX.as_fen();
    let amount = text.parse::<i64>().ok().filter(|fen| range.contains(fen)).map(Money::fen);
    amount
        .ok_or_else(|| Problem::field(ErrorCode::InvalidAmount, column, "a whole number of fen, in at most 12 digits"))
}

pub(super) fn msisdn(column: &'static str, text: &str) -> Result<Msisdn, Problem> {
    let detail = "11 digits that start with 1; a spreadsheet damages them";
    Msisdn::parse_lenient(text).ok_or_else(|| Problem::field(ErrorCode::InvalidMsisdn, column, detail))
}

pub(super) fn day(column: &'static str, text: &str) -> Result<BusinessDay, Problem> {
    BusinessDay::parse_lenient(text)
        .ok_or_else(|| Problem::field(ErrorCode::InvalidTime, column, "a date looks like 2026-11-23"))
}

/// Parses a day that is not after `today`.
pub(super) fn past_day(column: &'static str, text: &str, today: BusinessDay) -> Result<BusinessDay, Problem> {
    let is_past = |day: &BusinessDay| *day <= today;
    Some(day(column, text)?)
        .filter(is_past)
        .ok_or_else(|| Problem::field(ErrorCode::InvalidTime, column, "must not be in the future"))
}

/// Parses a Boolean, also as PostgreSQL and MySQL write it.
pub(super) fn flag(column: &'static str, text: &str) -> Result<bool, Problem> {
    field::choice(
        column,
        text,
        &[("true", true), ("false", false), ("t", true), ("f", false), ("1", true), ("0", false)],
    )
}

pub(super) fn legacy_id(column: &'static str, text: &str) -> Result<String, Problem> {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.:/".contains(&byte);
    if text.len() <= LEGACY_ID_BYTES_MAX && text.bytes().all(is_allowed) && !text.starts_with('-') {
        return Ok(text.to_owned());
    }
    Err(Problem::field(ErrorCode::InvalidId, column, "1 to 64 letters, digits and - _ . : /, not starting with -"))
}
