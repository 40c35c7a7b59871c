//! Format-independent statement logic: converts entries to lines and checks that they lead from the opening to the
//! closing balance.

use mpss_domain::{BusinessDay, LogTime};

use crate::amount::FEN_MAX;
use crate::validation::LineValidator;
use crate::{Fault, Line, ReadError, Status};

/// Maximum number of pages in a file.
const PAGES_MAX: usize = 100_000;
/// Maximum size of a page's account number and currency together, in bytes.
const ACCOUNT_BYTES_MAX: usize = 128;

/// A statement, or one page of it: an MT940 message or a `Stmt` of `camt.053`. Its entries add up.
///
/// Amounts are in hundredths of the currency, and balances are positive if the account is in credit.
#[derive(Debug, Clone)]
pub struct Page {
    /// The account as the bank writes it; empty if the page names none.
    pub account: String,
    /// The currency code.
    pub currency: String,
    /// Date of the opening balance.
    pub opening_day: BusinessDay,
    /// Date of the closing balance.
    pub day: BusinessDay,
    /// Number of entries.
    pub entries: u64,
    /// The opening balance.
    pub opening_fen: i64,
    /// Sum of the booked credits.
    pub credits_fen: u64,
    /// Sum of the booked debits.
    pub debits_fen: u64,
    /// The closing balance.
    pub closing_fen: i64,
    /// `false` if the page continues another one.
    pub is_first: bool,
    /// `false` if another page must follow.
    pub is_last: bool,
    /// Sum of the checksums of the booked entries, so their order does not count.
    pub(super) checksum: u32,
    /// The time after which entries are not included, if the page states one.
    pub(super) as_of: Option<LogTime>,
    pub(super) account_at: Position,
    pub(super) opening_at: Position,
    pub(super) closing_at: Position,
}

/// The position of a value in a file.
#[derive(Debug, Clone, Copy)]
pub(super) enum Position {
    /// The line number and name of an XML element.
    Element(u64, &'static str),
    /// An MT940 field. `column` is the one-based byte position of its value in the line.
    Field { line: u64, column: usize, tag: &'static str },
}

impl Position {
    pub(super) fn fault(self, reason: impl Into<String>) -> Fault {
        let reason: String = reason.into();
        match self {
            Self::Element(line, name) => Fault::new(line, name, reason),
            Self::Field { line, column, tag } => {
                Fault::new(line, column.to_string(), format!("{reason} (tag :{tag}:)"))
            }
        }
    }

    /// Creates the error "`found` is not `wanted`".
    pub(super) fn expected(self, found: &str, wanted: &str) -> Fault {
        self.fault(Fault::expected(0, "", found, wanted).reason)
    }
}

/// What the bank's codes say about an entry. If several apply, the greatest counts.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Category {
    #[default]
    Transfer,
    /// The return or reversal of a transfer.
    Reversal,
    Interest,
    Charge,
}

/// One account movement as reported by the bank.
#[derive(Default)]
pub(super) struct Booking<'a> {
    /// Line number in the file.
    pub(super) at: u64,
    /// `true` for a credit, `false` for a debit.
    pub(super) credit: bool,
    pub(super) category: Category,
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

/// Collects the pages of a file during one pass.
pub(super) struct PageReader<'a, 'b> {
    pub(super) validator: &'a mut LineValidator<'b>,
    pub(super) pages: Vec<Page>,
    /// By index, the statement day of each page whose entries are emitted.
    selected: Vec<Option<BusinessDay>>,
    turnover: Turnover,
}

/// The entries of the open page.
#[derive(Default)]
struct Turnover {
    entries: u64,
    credits_fen: u64,
    debits_fen: u64,
    checksum: u32,
}

impl<'a, 'b> PageReader<'a, 'b> {
    pub(super) fn new(selected: Vec<Option<BusinessDay>>, validator: &'a mut LineValidator<'b>) -> Self {
        Self { validator, pages: Vec::new(), selected, turnover: Turnover::default() }
    }

    /// Adds an entry to the turnover of the open page.
    pub(super) fn add(&mut self, at: u64, credit: bool, fen: u64) -> Result<(), Fault> {
        self.turnover.entries += 1;
        let sum = if credit { &mut self.turnover.credits_fen } else { &mut self.turnover.debits_fen };
        *sum += fen;
        if *sum > FEN_MAX {
            return Err(Fault::new(at, "amount_fen", "the amounts add up to more than eighteen digits"));
        }
        Ok(())
    }

    /// Adds a booking to the checksum, and emits its line if the open page is selected.
    pub(super) fn emit(&mut self, booking: &Booking<'_>) -> Result<(), ReadError> {
        if !booking.pending {
            let mut crc = flate2::Crc::new();
            crc.update(&booking.amount_fen.to_le_bytes());
            crc.update(&[u8::from(booking.credit), booking.category as u8]);
            for text in [given(booking.reference), given(booking.bank_reference), booking.name, booking.text] {
                crc.update(text.trim().as_bytes());
                crc.update(&[0]);
            }
            self.turnover.checksum = self.turnover.checksum.wrapping_add(crc.sum());
        }
        let Some(&Some(day)) = self.selected.get(self.pages.len()) else { return Ok(()) };
        let (kind, status) = match (booking.category, booking.credit) {
            (Category::Transfer, false) => ("payout", Status::Done),
            (Category::Transfer, true) => ("expected_in", Status::Done),
            (Category::Reversal, true) => ("payout", Status::Failed),
            (Category::Reversal, false) => ("expected_in", Status::Failed),
            (Category::Charge, false) => ("charge", Status::Done),
            (Category::Charge, true) => ("charge", Status::Failed),
            (Category::Interest, true) => ("interest", Status::Done),
            (Category::Interest, false) => ("interest", Status::Failed),
        };
        let (fallback_id, bank_reference) = (fallback_id(self.validator), given(booking.bank_reference));
        let party = format!("{} {}", booking.name, booking.text).replace(char::is_control, " ");
        let line = Line {
            number: self.validator.summary.lines + 1,
            kind,
            our_id: given(booking.reference),
            their_id: if bank_reference.is_empty() { &fallback_id } else { bank_reference },
            time: booking.time,
            amount_fen: booking.amount_fen,
            status: if booking.pending { Status::Open } else { status },
            // A value date may lie in the future.
            day: booking.day.unwrap_or(day).min(day),
            party: party.trim(),
            ..Line::default()
        };
        self.validator.line(booking.at, &line)
    }

    /// Ends the open page and checks that it adds up.
    pub(super) fn close(
        &mut self,
        (account_at, account): (Position, String),
        opening: Balance,
        closing: &Balance,
        times: &[Option<LogTime>],
    ) -> Result<(), ReadError> {
        let Turnover { entries, credits_fen, debits_fen, checksum } = std::mem::take(&mut self.turnover);
        if self.pages.len() == PAGES_MAX {
            return Err(closing.at.fault(format!("the file has more than {PAGES_MAX} pages")).into());
        }
        if account.len() + opening.currency.len() > ACCOUNT_BYTES_MAX {
            return Err(account_at.fault("the account number or currency is too long").into());
        }
        if !closing.currency.is_empty() && closing.currency != opening.currency {
            return Err(opening.at.fault("the opening and closing balances are in different currencies").into());
        }
        if self.validator.is_valid() {
            let reached_fen = i128::from(opening.fen) + i128::from(credits_fen) - i128::from(debits_fen);
            closes(reached_fen, closing.fen, 0, "")
                .or_else(|fault| self.validator.fault(closing.at.fault(fault.reason)))?;
        }
        self.pages.push(Page {
            account,
            currency: opening.currency,
            opening_day: opening.day,
            day: closing.day,
            entries,
            opening_fen: opening.fen,
            credits_fen,
            debits_fen,
            closing_fen: closing.fen,
            is_first: !opening.is_intermediate,
            is_last: !closing.is_intermediate,
            checksum,
            // Some banks write a plain date as 00:00.
            as_of: times.iter().flatten().copied().filter(|time| *time > closing.day.start()).min(),
            account_at,
            opening_at: opening.at,
            closing_at: closing.at,
        });
        Ok(())
    }
}

/// An opening or closing balance.
pub(super) struct Balance {
    pub(super) at: Position,
    pub(super) fen: i64,
    pub(super) currency: String,
    pub(super) day: BusinessDay,
    /// `true` between two pages of a statement.
    pub(super) is_intermediate: bool,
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
        ("expected_in" | "interest", Status::Done) | ("payout" | "charge", Status::Failed) => fen,
        ("payout" | "charge", Status::Done) | ("expected_in" | "interest", Status::Failed) => -fen,
        _ => 0,
    }
}

pub(crate) fn closes(reached_fen: i128, closing_fen: i64, at: u64, column: &str) -> Result<(), Fault> {
    if reached_fen == closing_fen.into() {
        return Ok(());
    }
    Err(Fault::new(at, column, format!("the closing balance is {closing_fen} fen, the entries lead to {reached_fen}")))
}

/// Returns a reference without padding, or an empty string if it is a placeholder.
pub(super) fn given(reference: &str) -> &str {
    match reference.trim() {
        "NONREF" | "NOTPROVIDED" | "EREF" | "KREF+" => "",
        reference => reference,
    }
}
