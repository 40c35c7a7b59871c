//! Selects the pages of a statement file that belong to an import.
//!
//! A file may hold several accounts and days, and a page's day is known only at its end. So a first pass checks and
//! lists the pages, and a second one emits the entries of the selected ones.

use std::collections::BTreeSet;

use mpss_domain::accounting::reconciliation::StatementDay;
use mpss_domain::{BusinessDay, Money};

use super::account::{Page, PageReader};
use super::{camt, swift};
use crate::archive::{self, File, Members};
use crate::text_lines::Encoding;
use crate::validation::LineValidator;
use crate::{Fault, FileExpectations, ReadError};

/// The syntax of a statement file.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Syntax {
    Camt053,
    Mt940(Encoding),
}

/// Checks and returns all pages, at least one, and emits the entries of those that have a day in `selected`.
pub(crate) fn scan(
    syntax: Syntax,
    file: &mut dyn File,
    selected: Vec<Option<BusinessDay>>,
    validator: &mut LineValidator<'_>,
) -> Result<Vec<Page>, ReadError> {
    let limits = validator.limits;
    let mut reader = PageReader::new(selected, validator);
    archive::unpack(file, Members::All, limits, &mut |text| match syntax {
        Syntax::Camt053 => camt::read(text, &mut reader),
        Syntax::Mt940(encoding) => swift::read(text, encoding, &mut reader),
    })?;
    if reader.pages.is_empty() {
        return Err(Fault::new(1, "", "the file has no statement").into());
    }
    Ok(reader.pages)
}

pub(crate) fn read(syntax: Syntax, file: &mut dyn File, validator: &mut LineValidator<'_>) -> Result<(), ReadError> {
    let pages = scan(syntax, file, Vec::new(), validator)?;
    // A check reports this count if the file is refused.
    validator.summary.lines = pages.iter().map(|page| page.entries).sum();
    if !validator.is_valid() {
        return Ok(());
    }
    let chain = select(&pages, &validator.expected)?;
    validator.summary.lines = 0;
    let mut selected = vec![None; pages.len()];
    let mut seen = BTreeSet::new();
    for (day, index) in chain {
        let page = &pages[index];
        // The balances do not reveal the repetition of a statement whose entries add up to zero.
        let is_repeated = page.is_first && page.checksum != 0 && !seen.insert((day, page.opening_fen, page.checksum));
        match validator.summary.closing_fen.replace(page.closing_fen) {
            None if !page.is_first => {
                return Err(page.opening_at.fault("the first page of the statement is missing").into());
            }
            None => {
                validator.summary.opening_fen = Some(page.opening_fen);
                validator.summary.opening_day = Some(page.opening_day);
                validator.of_day(validator.expected.day, 0, "")?;
            }
            Some(last) if last != page.opening_fen => validator.fault(page.opening_at.fault(format!(
                "the opening balance is {} fen, but the previous page closed with {last}",
                page.opening_fen
            )))?,
            Some(_) if is_repeated => {
                validator
                    .fault(page.opening_at.fault(format!("the statement of {day} is repeated; remove the copy")))?;
            }
            Some(_) => {}
        }
        selected[index] = Some(day);
    }
    scan(syntax, file, selected, validator).map(drop)
}

/// Summarizes the statements of each day up to the expected one, including those that an import skips.
pub(crate) fn days(pages: &[Page], expected: &FileExpectations<'_>) -> Result<Vec<StatementDay>, ReadError> {
    let chain = select(pages, &FileExpectations { after_day: None, ..*expected })?;
    let days = chain.chunk_by(|one, next| one.0 == next.0).map(|of_day| StatementDay {
        day: of_day[0].0,
        opening: Money::fen(pages[of_day[0].1].opening_fen),
        closing: Money::fen(pages[of_day[of_day.len() - 1].1].closing_fen),
        checksum: of_day.iter().map(|(_, index)| pages[*index].checksum).fold(0, u32::wrapping_add),
        as_of: pages[of_day[of_day.len() - 1].1].as_of,
    });
    Ok(days.collect())
}

/// Returns the statement day and index of each page to import, oldest first.
fn select(pages: &[Page], expected: &FileExpectations<'_>) -> Result<Vec<(BusinessDay, usize)>, ReadError> {
    let mut ours: Vec<_> = pages.iter().enumerate().collect();
    let first = &pages[0];
    ours.retain(|(_, page)| expected.is_account(&page.account, &page.currency));
    let Some(&(_, first)) = ours.first() else {
        return Err(ReadError::Mismatch(first.account_at.fault(expected.other_account(&first.account))));
    };
    ours.retain(|(_, page)| expected.is_currency(&page.currency));
    let Some(&(_, last)) = ours.last() else {
        let reason = format!("the statement is in {:.3}, not {}", first.currency, expected.currency);
        return Err(ReadError::Mismatch(first.opening_at.fault(reason)));
    };
    if expected.account.is_none() && ours.iter().any(|(_, page)| page.account != last.account) {
        let reason = "the file has several accounts, and no account number is set to choose one";
        return Err(ReadError::Mismatch(last.account_at.fault(reason)));
    }
    if !last.is_last {
        return Err(last.closing_at.fault("the last page of the statement is missing").into());
    }
    let (mut chain, mut day) = (Vec::new(), last.day);
    for (index, page) in ours.into_iter().rev() {
        if page.is_last {
            day = page.day;
        }
        if day == expected.day || (day < expected.day && Some(day) > expected.after_day) {
            chain.push((day, index));
        }
    }
    chain.sort_unstable();
    if chain.last().is_none_or(|(day, _)| *day != expected.day) {
        let reason = format!("the file is for {}, not {}", last.day, expected.day);
        return Err(ReadError::Mismatch(last.closing_at.fault(reason)));
    }
    Ok(chain)
}
