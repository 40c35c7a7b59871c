//! `mpss finance read-file`: parses a counterparty's file offline and prints its content as JSON Lines.

use std::fs::File;

use mpss_formats::statement::Page;
use mpss_formats::{FileExpectations, FileLimits, Layout, Line, ReadError, china_time};
use serde_json::{Value, json};

use super::arguments::ReadFileArguments;
use super::{Failure, Printer};

pub(super) fn run(arguments: &ReadFileArguments, printer: &mut Printer) -> Result<(), Failure> {
    let (layout, name) = (layout(&arguments.layout)?, arguments.file.display());
    let file = File::open(&arguments.file).map_err(|error| Failure::usage(format!("{name}: {error}")))?;
    let refused = |error: ReadError| Failure::check(format!("{name}: {error}"));
    let Some(day) = arguments.day else {
        let pages = mpss_formats::pages(&layout, &file).map_err(refused)?;
        for page in pages.ok_or_else(|| Failure::usage("this layout needs the file's day: pass --day"))? {
            printer.line(page_json(&page).to_string());
        }
        return Ok(());
    };
    let expected = FileExpectations {
        account: arguments.account.as_deref(),
        currency: &arguments.currency,
        after_day: arguments.after,
        ..FileExpectations::new(&arguments.counterparty, day)
    };
    // The first pass keeps the lines of a refused file from being printed.
    mpss_formats::read(&layout, &file, &expected, FileLimits::default(), |_| ()).map_err(refused)?;
    let print = |line: &Line<'_>| printer.line(line_json(line).to_string());
    mpss_formats::read(&layout, &file, &expected, FileLimits::default(), print).map(drop).map_err(refused)
}

fn layout(name: &str) -> Result<Layout, Failure> {
    if let Some(layout) = Layout::built_in(name) {
        return Ok(layout);
    }
    let text = std::fs::read_to_string(name).map_err(|error| {
        let names: Vec<_> = Layout::BUILT_IN.iter().map(|(name, _)| *name).collect();
        Failure::usage(format!("--layout {name}: {error}; the built-in layouts are {}", names.join(", ")))
    })?;
    Layout::parse(&text).map_err(|error| Failure::usage(format!("{name}: {error}")))
}

fn page_json(page: &Page) -> Value {
    json!({
        "account": page.account,
        "currency": page.currency,
        "day": page.day.to_string(),
        "first_page": page.is_first,
        "last_page": page.is_last,
        "entries": page.entries,
        "opening_fen": page.opening_fen,
        "credits_fen": page.credits_fen,
        "debits_fen": page.debits_fen,
        "closing_fen": page.closing_fen,
    })
}

fn line_json(line: &Line<'_>) -> Value {
    json!({
        "line": line.number,
        "kind": line.kind,
        "our_id": line.our_id,
        "their_id": line.their_id,
        "time": line.time.map(|time| china_time(time).to_string()),
        "amount_fen": line.amount_fen,
        "fee_fen": line.fee_fen,
        "status": line.status.name(),
        "day": line.day.to_string(),
        "party": line.party,
        "unreadable": line.unreadable,
    })
}
