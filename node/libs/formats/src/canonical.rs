//! Writer and reader for the canonical reconciliation file (accounting 3.2).

use std::io::Read;

use mpss_domain::base::notation::{is_blank_line, unguarded};
use mpss_domain::{BusinessDay, LogTime};

use crate::amount::digits;
use crate::csv::fields::Fields;
use crate::csv::{Cell, Writer};
use crate::text_lines::{Ending, TextLine, TextLines};
use crate::validation::LineValidator;
use crate::{Fault, KINDS, Line, ReadError, Status, statement, time};

const COLUMNS: [&str; 9] = ["line", "kind", "our_id", "their_id", "time", "amount_fen", "fee_fen", "status", "day"];

/// Writer for a canonical file. It numbers the lines and appends their total.
#[derive(Debug)]
pub struct CanonicalWriter {
    csv: Writer,
    lines: u64,
    sums: Sums,
}

impl Default for CanonicalWriter {
    /// Starts a file with its header row.
    fn default() -> Self {
        Self { csv: Writer::new(&COLUMNS), lines: 0, sums: Sums::default() }
    }
}

impl CanonicalWriter {
    /// Writes a line with the next line number. A missing time defaults to the start of the line's day.
    pub fn line(&mut self, line: &Line<'_>) {
        self.lines += 1;
        self.sums.add(line);
        self.csv.row(&[
            Cell::Count(self.lines),
            Cell::Plain(line.kind),
            Cell::Named(line.our_id),
            Cell::Named(line.their_id),
            Cell::Time(line.time.unwrap_or(line.day.start())),
            Cell::Count(line.amount_fen),
            Cell::Count(line.fee_fen),
            Cell::Plain(line.status.name()),
            Cell::Day(line.day),
        ]);
    }

    /// Returns the bytes written since the last call, so that a large file can be sent in parts.
    pub fn take(&mut self) -> Vec<u8> {
        self.csv.take()
    }

    /// Writes the total line and returns the bytes that [`Self::take`] has not returned.
    #[must_use]
    pub fn finish(self, counterparty: &str, day: BusinessDay, created_at: LogTime) -> Vec<u8> {
        self.finish_statement(counterparty, "", day, created_at)
    }

    /// Like [`Self::finish`], for the statement of the custody account with the number `account`.
    #[must_use]
    pub fn finish_statement(
        mut self,
        counterparty: &str,
        account: &str,
        day: BusinessDay,
        created_at: LogTime,
    ) -> Vec<u8> {
        let Sums { amount_fen, fee_fen } = self.sums;
        let time = Some(created_at);
        self.line(&Line {
            kind: "total",
            our_id: counterparty,
            their_id: account,
            time,
            amount_fen,
            fee_fen,
            day,
            ..Line::default()
        });
        self.take()
    }
}

/// Sums over `done` lines, regardless of direction.
#[derive(Debug, Clone, Copy, Default)]
struct Sums {
    amount_fen: u64,
    fee_fen: u64,
}

impl Sums {
    fn add(&mut self, line: &Line<'_>) {
        if line.status == Status::Done {
            // Saturating is safe: a saturated sum exceeds every total that can be parsed.
            self.amount_fen = self.amount_fen.saturating_add(line.amount_fen);
            self.fee_fen = self.fee_fen.saturating_add(line.fee_fen);
        }
    }
}

pub(crate) fn read(file: &mut dyn Read, validator: &mut LineValidator<'_>) -> Result<(), ReadError> {
    let mut lines = TextLines::new(file, validator.limits);
    let mut fields = Fields::default();
    let first = lines.next()?.ok_or_else(|| Fault::new(1, "", "the header is missing"))?;
    let ending = first.ending;
    if let Err(fault) = header(&first, &mut fields) {
        validator.fault(fault)?;
    }
    let account;
    let (mut sums, mut balances) = (Sums::default(), Balances::default());
    let mut numbering = Numbering::default();
    let custody = validator.expected.counterparty.starts_with("custody");
    let (total_at, counterparty, day) = loop {
        let Some(text) = lines.next()? else {
            return Err(Fault::new(lines.count + 1, "kind", "the file ends without its total line").into());
        };
        let at = text.number;
        let line = match parse(&text, &mut fields, &mut numbering) {
            Ok(line) => line,
            Err(fault) => {
                validator.fault(fault)?;
                continue;
            }
        };
        if text.ending != ending && text.ending != Ending::Missing {
            validator.fault(Fault::new(
                at,
                "",
                "LF and CRLF are mixed: this line's ending differs from the header's",
            ))?;
        }
        if line.kind == "total" {
            if validator.is_valid() {
                total(at, &line, sums).or_else(|fault| validator.fault(fault))?;
            }
            account = line.their_id.to_owned();
            break (at, line.our_id.to_owned(), line.day);
        }
        sums.add(&line);
        if custody && matches!(line.kind, "opening" | "closing") {
            if line.kind == "opening" {
                validator.summary.opening_day = Some(line.day);
            }
            balances.note(at, &line).or_else(|fault| validator.fault(fault))?;
            continue;
        }
        let has_no_id = custody && line.our_id.is_empty() && line.their_id.is_empty();
        let fallback_id = has_no_id.then(|| statement::fallback_id(validator));
        let line = Line { their_id: fallback_id.as_deref().unwrap_or(line.their_id), ..line };
        let unreadable = semantic_fault(at, &line);
        balances.moved_fen += i128::from(statement::movement_fen(&line));
        validator.line(at, &Line { unreadable: unreadable.as_ref(), ..line })?;
    };
    while let Some(text) = lines.next()? {
        if !is_blank_line(text.bytes) {
            return Err(Fault::new(text.number, "", "unexpected data after the total line").into());
        }
    }
    if validator.is_valid() {
        balances.verify()?;
    }
    validator.summary.opening_fen = balances.opening.map(|(_, fen)| fen);
    validator.summary.closing_fen = balances.closing.map(|(_, fen)| fen);
    if counterparty != validator.expected.counterparty {
        return Err(ReadError::Mismatch(Fault::expected(
            total_at,
            "our_id",
            &counterparty,
            validator.expected.counterparty,
        )));
    }
    if custody && !validator.expected.is_account(&account, "") {
        return Err(ReadError::Mismatch(Fault::new(total_at, "their_id", validator.expected.other_account(&account))));
    }
    validator.of_day(day, total_at, "day")
}

fn header(line: &TextLine<'_>, fields: &mut Fields) -> Result<(), Fault> {
    fields.split_ours(line, &COLUMNS)?;
    match COLUMNS.iter().enumerate().find(|(at, name)| fields.get(*at) != **name) {
        Some((at, name)) => Err(Fault::expected(1, *name, fields.get(at), format_args!("the header's {name:?}"))),
        None => fields.one_for_each(1, &COLUMNS),
    }
}

/// Counter for the `line` column. After a gap it resumes from the number found, so that a check reports the gap once.
#[derive(Default)]
struct Numbering {
    last: u64,
}

/// Parses a line and validates the syntax of each column.
fn parse<'a>(text: &TextLine<'_>, fields: &'a mut Fields, numbering: &mut Numbering) -> Result<Line<'a>, Fault> {
    let at = text.number;
    if text.bytes.is_empty() {
        return Err(Fault::new(at, "", "an empty line"));
    }
    numbering.last += 1;
    fields.split_ours(text, &COLUMNS)?;
    fields.one_for_each(at, &COLUMNS)?;
    let fields = &*fields;
    let not =
        |column: usize, expected_form: &str| Fault::expected(at, COLUMNS[column], fields.get(column), expected_form);
    let word =
        |column: usize| Some(fields.get(column)).filter(|word| !word.is_empty()).ok_or_else(|| not(column, "a word"));
    let fen =
        |column: usize| digits(fields.get(column)).ok_or_else(|| not(column, "an amount in fen of up to 18 digits"));
    let (number, due) = (digits(fields.get(0)), numbering.last);
    if number != Some(due) {
        numbering.last = number.unwrap_or(due);
        return Err(not(0, &format!("{due}: a line is missing or out of order")));
    }
    Ok(Line {
        number: due,
        kind: word(1)?,
        our_id: unguarded(fields.get(2)),
        their_id: unguarded(fields.get(3)),
        time: Some(time::rfc3339(fields.get(4), None).ok_or_else(|| not(4, "a time like 2026-11-23T15:42:10+08:00"))?),
        amount_fen: fen(5)?,
        fee_fen: fen(6)?,
        status: Status::from_name(word(7)?).unwrap_or(Status::Unknown),
        day: fields.get(8).parse().map_err(|_| not(8, "a date like 2026-11-23"))?,
        party: "",
        unreadable: None,
    })
}

/// Line kinds that have no id on either side.
const KINDS_WITHOUT_ID: [&str; 2] = ["pool_in", "pool_out"];

/// Returns the reason why a well-formed line cannot be interpreted. Such a line does not reject the file (accounting
/// 3.4).
fn semantic_fault(at: u64, line: &Line<'_>) -> Option<Fault> {
    if !KINDS.contains(&line.kind) {
        Some(Fault::expected(at, "kind", line.kind, "a kind of line"))
    } else if line.status == Status::Unknown {
        Some(Fault::new(at, "status", "the status must be done, failed or open"))
    } else if line.our_id.is_empty() && line.their_id.is_empty() && !KINDS_WITHOUT_ID.contains(&line.kind) {
        Some(Fault::new(at, "our_id", "the line has neither our id nor theirs"))
    } else {
        None
    }
}

fn total(at: u64, line: &Line<'_>, sums: Sums) -> Result<(), Fault> {
    for (column, stated, sum) in
        [("amount_fen", line.amount_fen, sums.amount_fen), ("fee_fen", line.fee_fen, sums.fee_fen)]
    {
        if stated != sum {
            return Err(Fault::new(at, column, format!("the total says {stated}, the done lines add up to {sum}")));
        }
    }
    if line.status != Status::Done {
        return Err(Fault::new(at, "status", "the total line must be done"));
    }
    Ok(())
}

/// Opening and closing balance of the custody account, each with its line number (accounting 5.7).
#[derive(Default)]
struct Balances {
    opening: Option<(u64, i64)>,
    closing: Option<(u64, i64)>,
    moved_fen: i128,
}

impl Balances {
    fn note(&mut self, at: u64, line: &Line<'_>) -> Result<(), Fault> {
        if line.status != Status::Done {
            return Err(Fault::new(at, "status", "a balance must be done"));
        }
        let balance = if line.kind == "opening" { &mut self.opening } else { &mut self.closing };
        match balance.replace((at, line.amount_fen.cast_signed())) {
            Some(_) => Err(Fault::new(at, "kind", format!("a second {} balance", line.kind))),
            None => Ok(()),
        }
    }

    fn verify(&self) -> Result<(), Fault> {
        let (Some((_, opening_fen)), Some((at, closing_fen))) = (self.opening, self.closing) else { return Ok(()) };
        statement::closes(i128::from(opening_fen) + self.moved_fen, closing_fen, at, "amount_fen")
    }
}
