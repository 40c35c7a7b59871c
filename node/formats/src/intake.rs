//! Where the reader of every format puts what it finds: lines are counted and summed, and a fault either ends the reading
//! or, in a check, is noted.

use mpss_domain::BusinessDay;

use crate::amount::FEN_MAX;
use crate::{Fault, Line, ReadError, Status};

/// Faults that a check lists at most (accounting 3.4).
const LISTED_MAX: usize = 100;

/// Whose file it should be.
#[derive(Debug, Clone, Copy)]
pub struct Expected<'a> {
    /// Such as `bank` or `sp:S…`. Only a canonical file names it.
    pub counterparty: &'a str,
    /// The accounting day.
    pub day: BusinessDay,
    /// The closing balance of the statement before, which this one's opening balance must equal (accounting 5.7).
    pub last_closing_fen: Option<i64>,
}

/// How much of a file is read before it is refused (accounting 8.2).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Bounds {
    /// Bytes of the file, and of each file in a ZIP archive when unpacked.
    pub file_bytes_max: u64,
    /// Bytes of a line without its end, or of one tag or text in XML.
    pub line_bytes_max: usize,
}

impl Default for Bounds {
    /// 1 GiB and 64 KiB.
    fn default() -> Self {
        Self { file_bytes_max: 1 << 30, line_bytes_max: 64 << 10 }
    }
}

/// What a file holds, in figures.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Summary {
    /// Lines handed over: no header, total or balance, and no pair that dropped out.
    pub lines: u64,
    /// How many of them are unreadable.
    pub unreadable: u64,
    /// The plain sum of their amounts over `done` lines, whatever the kind.
    pub sum_fen: u64,
    /// The same of their fees.
    pub fee_fen: u64,
    /// Of a statement: the balance before its entries, positive when the account holds money.
    pub opening_fen: Option<i64>,
    /// The balance after them.
    pub closing_fen: Option<i64>,
}

/// What a check has noted.
#[derive(Default)]
pub(crate) struct Notes {
    pub(crate) listed: Vec<Fault>,
    pub(crate) count: u64,
    /// The first fault that refuses the file.
    pub(crate) refusal: Option<Fault>,
}

impl Notes {
    pub(crate) fn list(&mut self, fault: &Fault) {
        self.count += 1;
        if self.listed.len() < LISTED_MAX {
            self.listed.push(fault.clone());
        }
    }
}

pub(crate) struct Intake<'a> {
    pub(crate) expected: Expected<'a>,
    pub(crate) bounds: Bounds,
    pub(crate) summary: Summary,
    /// There in a check only.
    pub(crate) notes: Option<Notes>,
    each: &'a mut dyn FnMut(&Line<'_>),
    /// Amounts and fees of all lines, whatever their status.
    volume_fen: u64,
}

impl<'a> Intake<'a> {
    pub(crate) fn new(expected: Expected<'a>, bounds: Bounds, each: &'a mut dyn FnMut(&Line<'_>)) -> Self {
        Self { expected, bounds, summary: Summary::default(), notes: None, each, volume_fen: 0 }
    }

    /// Hands over a line that stands at line `at` of the file.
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

    /// A fault that refuses the file, but after which a check can go on.
    pub(crate) fn fault(&mut self, fault: Fault) -> Result<(), ReadError> {
        let Some(notes) = &mut self.notes else { return Err(fault.into()) };
        notes.list(&fault);
        notes.refusal.get_or_insert(fault);
        Ok(())
    }

    /// Whether nothing was refused so far. After a line that could not be read, sums are bound to differ, and saying so
    /// would only mislead.
    pub(crate) fn is_sound(&self) -> bool {
        self.notes.as_ref().is_none_or(|notes| notes.refusal.is_none())
    }

    /// Ends a file whose own day stands at `line` and `column`. A statement of the right day must also follow the last one.
    pub(crate) fn of_day(&mut self, day: BusinessDay, line: u64, column: &str) -> Result<(), ReadError> {
        if day != self.expected.day {
            let reason = format!("the file is of {day}, not of {}", self.expected.day);
            return Err(ReadError::NotThisOne(Fault::new(line, column, reason)));
        }
        match (self.summary.opening_fen, self.expected.last_closing_fen) {
            (Some(opening), Some(last)) if opening != last => {
                let reason = format!("it opens with {opening} fen, the statement before closed with {last}");
                self.fault(Fault::new(0, "opening", reason))
            }
            _ => Ok(()),
        }
    }
}
