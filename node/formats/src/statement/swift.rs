//! Streaming reader for SWIFT MT940 (accounting 5.7). It skips the message envelope and fields that reconciliation does
//! not need.

use std::io::Read;

use mpss_domain::BusinessDay;

use super::account::{Account, Balance, Booking};
use crate::amount::fen_of_yuan;
use crate::text_lines::{Encoding, TextLines};
use crate::validation::LineValidator;
use crate::{Fault, ReadError, time};

pub(crate) fn read(
    file: &mut dyn Read,
    currency: &str,
    encoding: Encoding,
    validator: &mut LineValidator<'_>,
) -> Result<(), ReadError> {
    let mut lines = TextLines::new(file, validator.limits);
    let mut message = Message { currency, account: Account::default(), entry: None, more_due: false };
    let mut field: Option<Field> = None;
    while let Some(line) = lines.next()? {
        let at = line.number;
        let text = encoding.decode(line.bytes).ok_or_else(|| encoding.fault(at, ""))?;
        let started = Field::begin(at, &text);
        if started.is_some() || text.trim_end() == "-" || text.starts_with("-}") {
            if let Some(whole) = std::mem::replace(&mut field, started) {
                message.field(whole, validator)?;
            }
        } else if let Some(field) = &mut field {
            field.more.push_str(&text);
            if field.more.len() > validator.limits.line_bytes_max {
                return Err(Fault::new(at, field.tag.as_str(), "the field is longer than a line may be").into());
            }
        }
    }
    if let Some(whole) = field {
        message.field(whole, validator)?;
    }
    message.book("", validator)?;
    if message.more_due {
        return Err(Fault::new(lines.count + 1, "62F", "the file ends without a final closing balance").into());
    }
    message.account.end(lines.count + 1, "62F", validator)
}

struct Field {
    at: u64,
    /// Field tag, such as `60F`.
    tag: String,
    /// The rest of the tag's line.
    first: String,
    /// Continuation lines, joined without a separator because banks wrap mid-word.
    more: String,
}

impl Field {
    fn begin(at: u64, line: &str) -> Option<Self> {
        let (tag, first) = line.strip_prefix(':')?.split_once(':')?;
        let is_tag =
            matches!(tag.as_bytes(), [b'0'..=b'9', b'0'..=b'9'] | [b'0'..=b'9', b'0'..=b'9', b'A'..=b'Z'] | b"NS");
        is_tag.then(|| Self { at, tag: tag.to_owned(), first: first.to_owned(), more: String::new() })
    }
}

struct Message<'a> {
    currency: &'a str,
    account: Account,
    /// A field 61 awaiting its field 86.
    entry: Option<Field>,
    /// `true` if a page is open or the last page announced another.
    more_due: bool,
}

impl Message<'_> {
    fn field(&mut self, field: Field, validator: &mut LineValidator<'_>) -> Result<(), ReadError> {
        let (at, tag) = (field.at, field.tag.as_str());
        if tag == "86" {
            return self.book(&(field.first + &field.more), validator);
        }
        self.book("", validator)?;
        match tag {
            "20" => self.more_due = true,
            "25" => self.account.named(at, tag, field.first.trim())?,
            "60M" if validator.summary.opening_fen.is_none() => {
                return Err(Fault::new(at, tag, "the first page of the statement is missing").into());
            }
            "60F" | "60M" => self.account.open(at, tag, self.balance(&field)?.fen, validator)?,
            "62F" | "62M" => {
                self.more_due = tag == "62M";
                self.account.close(tag, self.balance(&field)?, validator)?;
            }
            "61" => self.entry = Some(field),
            _ => {}
        }
        Ok(())
    }

    fn book(&mut self, text: &str, validator: &mut LineValidator<'_>) -> Result<(), ReadError> {
        let Some(field) = self.entry.take() else { return Ok(()) };
        let text = if text.is_empty() { &field.more } else { text };
        match entry(field.first.trim_end()) {
            Some(booking) => self.account.book(&Booking { at: field.at, text, ..booking }, validator),
            None => {
                validator.fault(Fault::expected(field.at, "61", &field.first, "date, mark, amount, type and reference"))
            }
        }
    }

    /// Parses a balance such as `C261123CNY100,50`.
    fn balance(&self, field: &Field) -> Result<Balance, Fault> {
        let text = field.first.trim();
        let parts = || {
            let (day, rest) = date(text.strip_prefix(['C', 'D'])?)?;
            let (currency, amount) = rest.split_at_checked(3)?;
            Some((day, currency, parse_amount(amount)?.cast_signed()))
        };
        let (day, currency, fen) = parts().ok_or_else(|| Fault::expected(field.at, &field.tag, text, "a balance"))?;
        if currency != self.currency {
            return Err(Fault::expected(field.at, &field.tag, currency, self.currency));
        }
        Ok(Balance { at: field.at, fen: if text.starts_with('D') { -fen } else { fen }, day })
    }
}

fn date(text: &str) -> Option<(BusinessDay, &str)> {
    time::by_pattern(text, "YYMMDD", BusinessDay::default()).map(|(time, rest)| (time.business_day(), rest))
}

/// Parses field 61, such as `2611231123D132,43NTRF4426112400000001//B1`: value date, optional booking date,
/// debit/credit mark, optional funds code, amount, type and references.
fn entry(text: &str) -> Option<Booking<'_>> {
    let (value_day, rest) = date(text)?;
    let (day, rest) = match time::by_pattern(rest, "MMDD", value_day) {
        Some((booked, rest)) => (booked.business_day(), rest),
        None => (value_day, rest.trim_start()),
    };
    let reversal = rest.starts_with('R');
    let (mark, rest) =
        rest[usize::from(reversal)..].split_at_checked(1).filter(|(mark, _)| matches!(*mark, "C" | "D"))?;
    let rest = rest.strip_prefix(|funds: char| funds.is_ascii_uppercase()).unwrap_or(rest);
    let (amount, rest) = rest.split_at(rest.find(|letter: char| !letter.is_ascii_digit() && letter != ',')?);
    let (kind, references) = rest.split_at_checked(4).filter(|(kind, _)| kind.starts_with(['N', 'F', 'S']))?;
    let (reference, bank_reference) = references.split_once("//").unwrap_or((references, ""));
    // `RD` reverses a debit, so it is a credit.
    let credit = (mark == "C") != reversal;
    Some(Booking {
        credit,
        reversal: reversal || &kind.as_bytes()[1..] == b"RTI",
        amount_fen: parse_amount(amount)?,
        day: Some(day),
        reference: reference.trim(),
        bank_reference: Some(bank_reference.trim()).filter(|value| *value != "NONREF").unwrap_or(""),
        ..Booking::default()
    })
}

/// Parses an MT940 amount, which has a decimal comma, into fen.
fn parse_amount(text: &str) -> Option<u64> {
    fen_of_yuan(&text.replace(',', ".")).filter(|_| !text.contains('.'))
}
