//! Common sink for the readers of all formats. It counts and sums lines; a fault aborts the read or, in check mode, is
//! recorded.

use mpss_domain::BusinessDay;

use crate::amount::FEN_MAX;
use crate::{Fault, Line, ReadError, Status};

/// Maximum number of faults that a check lists (accounting 3.4).
const LISTED_MAX: usize = 100;

/// The counterparty, account, day and opening balance that a file must match.
#[derive(Debug, Clone, Copy)]
pub struct FileExpectations<'a> {
    /// The counterparty, such as `bank` or `sp:S…`. Only canonical files state it.
    pub counterparty: &'a str,
    /// The accounting day.
    pub day: BusinessDay,
    /// Closing balance of the previous statement in fen, which the opening balance must equal (accounting 5.7).
    pub last_closing_fen: Option<i64>,
    /// The bank account or merchant number. With `None` any is accepted, but a statement file must have only one.
    pub account: Option<&'a str>,
    /// The ISO 4217 code of the currency.
    pub currency: &'a str,
    /// Day of the previous imported statement. Statements up to that day are skipped in a file of several days.
    pub after_day: Option<BusinessDay>,
}

impl<'a> FileExpectations<'a> {
    /// Expects a file in yuan, with any account and opening balance.
    #[must_use]
    pub const fn new(counterparty: &'a str, day: BusinessDay) -> Self {
        Self { counterparty, day, last_closing_fen: None, account: None, currency: "CNY", after_day: None }
    }

    /// Compares account numbers without punctuation, leading zeros, `currency`, and a bank code before a slash.
    pub(crate) fn is_account(&self, stated: &str, currency: &str) -> bool {
        let Some(account) = self.account.filter(|account| *account != stated) else { return true };
        let bare = |text: &str| {
            let text = text.to_uppercase().replace([' ', '-', '.', '/'], "");
            let number = text.strip_prefix(currency).or(text.strip_suffix(currency)).unwrap_or(&text);
            number.trim_start_matches('0').to_owned()
        };
        let (account, after_bank) = (bare(account), stated.split_once('/').map_or(stated, |(_, number)| number));
        !account.is_empty() && (bare(stated) == account || bare(after_bank) == account)
    }

    /// Returns the reason for refusing the account `stated`. It shows only the end of each number.
    pub(crate) fn other_account(&self, stated: &str) -> String {
        if stated.is_empty() {
            return "the file does not name its account".to_owned();
        }
        let end = |text: &str| text.chars().skip(text.chars().count().saturating_sub(4)).collect::<String>();
        let (theirs, ours) = (end(stated), end(self.account.unwrap_or("")));
        if theirs == ours {
            return format!("the file is for another account that also ends in {ours:?}; compare the full numbers");
        }
        format!("the file is for the account that ends in {theirs:?}, not {ours:?}")
    }

    pub(crate) fn is_currency(&self, stated: &str) -> bool {
        stated == self.currency || (self.currency == "CNY" && matches!(stated, "RMB" | "156" | "人民币"))
    }
}

/// Size limits beyond which a file is rejected (accounting 8.2).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FileLimits {
    /// Maximum size in bytes of the file, before and after unpacking.
    pub file_bytes_max: u64,
    /// Maximum size in bytes of a line without its terminator, or of one XML tag or text node.
    pub line_bytes_max: usize,
}

impl Default for FileLimits {
    /// Returns limits of 1 GiB per file and 64 KiB per line.
    fn default() -> Self {
        Self { file_bytes_max: 1 << 30, line_bytes_max: 64 << 10 }
    }
}

/// Counts and sums of a file.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Summary {
    /// Number of lines emitted, excluding the header, totals, balances and cancelled pairs.
    pub lines: u64,
    /// Number of emitted lines that are unreadable.
    pub unreadable: u64,
    /// Sum of the amounts of `done` lines in fen, regardless of kind.
    pub sum_fen: u64,
    /// Sum of the fees of `done` lines in fen.
    pub fee_fen: u64,
    /// Opening balance of a bank statement in fen; positive if the account is in credit.
    pub opening_fen: Option<i64>,
    /// Date of the opening balance. Banks give either the first day covered or the day of the previous statement.
    pub opening_day: Option<BusinessDay>,
    /// Closing balance of a bank statement in fen.
    pub closing_fen: Option<i64>,
}

/// Faults collected in check mode.
#[derive(Default)]
pub(crate) struct FaultList {
    pub(crate) listed: Vec<Fault>,
    pub(crate) count: u64,
    /// The first fault that rejects the file.
    pub(crate) refusal: Option<Fault>,
}

impl FaultList {
    pub(crate) fn list(&mut self, fault: &Fault) {
        self.count += 1;
        if self.listed.len() < LISTED_MAX {
            self.listed.push(fault.clone());
        }
    }
}

pub(crate) struct LineValidator<'a> {
    pub(crate) expected: FileExpectations<'a>,
    pub(crate) limits: FileLimits,
    pub(crate) summary: Summary,
    /// Present only in check mode.
    pub(crate) notes: Option<FaultList>,
    each: &'a mut dyn FnMut(&Line<'_>),
    /// Sum of the amounts and fees of all lines in fen, regardless of status.
    volume_fen: u64,
}

impl<'a> LineValidator<'a> {
    pub(crate) fn new(expected: FileExpectations<'a>, limits: FileLimits, each: &'a mut dyn FnMut(&Line<'_>)) -> Self {
        Self { expected, limits, summary: Summary::default(), notes: None, each, volume_fen: 0 }
    }

    /// Emits a line found at line number `at` of the file.
    pub(crate) fn line(&mut self, at: u64, line: &Line<'_>) -> Result<(), ReadError> {
        self.volume_fen = self.volume_fen.saturating_add(line.amount_fen).saturating_add(line.fee_fen);
        if self.volume_fen > FEN_MAX {
            return Err(Fault::new(at, "amount_fen", "the amounts add up to more than eighteen digits").into());
        }
        self.summary.lines += 1;
        if line.status == Status::Done {
            self.summary.sum_fen += line.amount_fen;
            self.summary.fee_fen += line.fee_fen;
        }
        if let Some(fault) = line.unreadable {
            self.summary.unreadable += 1;
            if let Some(notes) = &mut self.notes {
                notes.list(fault);
            }
        }
        (self.each)(line);
        Ok(())
    }

    /// Reports a fault that rejects the file. In check mode, records it and lets reading continue.
    pub(crate) fn fault(&mut self, fault: Fault) -> Result<(), ReadError> {
        let Some(notes) = &mut self.notes else { return Err(fault.into()) };
        notes.list(&fault);
        notes.refusal.get_or_insert(fault);
        Ok(())
    }

    /// Returns `true` if no fault has rejected the file so far. After an unparsable line the sums necessarily differ,
    /// and reporting that would mislead.
    pub(crate) fn is_valid(&self) -> bool {
        self.notes.as_ref().is_none_or(|notes| notes.refusal.is_none())
    }

    /// Checks the file's day, stated at `line` and `column`, and then that a statement's opening balance continues the
    /// previous statement.
    pub(crate) fn of_day(&mut self, day: BusinessDay, line: u64, column: &str) -> Result<(), ReadError> {
        if day != self.expected.day {
            let reason = format!("the file is for {day}, not {}", self.expected.day);
            return Err(ReadError::Mismatch(Fault::new(line, column, reason)));
        }
        match (self.summary.opening_fen, self.expected.last_closing_fen) {
            (Some(opening), Some(last)) if opening != last => {
                let reason =
                    format!("the opening balance is {opening} fen, but the previous statement closed with {last}");
                self.fault(Fault::new(0, "opening", reason))
            }
            _ => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn other_account_with_the_same_ending_is_not_contrasted_with_itself() {
        let expected =
            FileExpectations { account: Some("3602440001"), ..FileExpectations::new("custody", BusinessDay(0)) };
        assert!(expected.other_account("3602510001").contains(r#"another account that also ends in "0001""#));
        assert!(expected.other_account("3602440002").ends_with(r#""0002", not "0001""#));
    }
}
