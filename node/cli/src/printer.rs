//! Standard output. All commands write through [`Printer`], so that tests can capture the output and only terminals get
//! colours.

use std::io::{self, IsTerminal, Write};

pub use comfy_table::CellAlignment as Align;
use serde::Serialize;
use serde_json::{Map, Value};
use unicode_width::UnicodeWidthStr;

/// Destination of a command's output. Write errors such as a closed pipe are ignored, so that they cannot interrupt an
/// operation.
pub struct Printer {
    out: Box<dyn Write + Send>,
    colour: bool,
    terminal: bool,
    /// With `--json`, the fields of the result until it is written.
    result: Option<Map<String, Value>>,
}

impl std::fmt::Debug for Printer {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Printer").field("colour", &self.colour).finish()
    }
}

/// The style of a piece of output.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Paint {
    /// Success.
    Success,
    /// Failure.
    Error,
    /// Warning.
    Warning,
    /// A heading.
    Heading,
    /// Secondary information.
    Faint,
}

impl Paint {
    /// Wraps `text` in the ANSI escape codes of this colour.
    fn apply(self, text: &str) -> String {
        let code = match self {
            Self::Success => "32",
            Self::Error => "1;31",
            Self::Warning => "33",
            Self::Heading => "1",
            Self::Faint => "2",
        };
        format!("\u{1b}[{code}m{text}\u{1b}[0m")
    }
}

impl Printer {
    /// Writes to standard output, in colour if it is a terminal and `NO_COLOR` is not set.
    #[must_use]
    pub fn stdout() -> Self {
        let out = io::stdout();
        let terminal = out.is_terminal();
        let colour = terminal && std::env::var_os("NO_COLOR").is_none();
        Self { out: Box::new(out), colour, terminal, result: None }
    }

    /// Writes to `out`, without colours.
    #[must_use]
    pub fn to(out: Box<dyn Write + Send>) -> Self {
        Self { out, colour: false, terminal: false, result: None }
    }

    /// Applies `--json`. If `json` is `true`, lines and tables go to standard error as progress, and the output is the one
    /// object that [`Printer::conclude`] or a failure writes.
    pub fn set_json(&mut self, json: bool) {
        self.result = json.then(Map::new);
        self.colour &= !json;
    }

    /// Returns `true` while a JSON result is being collected.
    pub(super) const fn is_json(&self) -> bool {
        self.result.is_some()
    }

    /// Writes a downloaded file unchanged or, with `--json`, records it as the field `file`.
    pub(super) fn file(&mut self, bytes: &[u8]) -> Result<(), crate::Failure> {
        if std::str::from_utf8(bytes).is_err() && (self.is_json() || self.terminal) {
            return Err(crate::Failure::usage("the response is not text: redirect it to a file, without --json"));
        }
        if self.is_json() {
            self.record("file", String::from_utf8_lossy(bytes));
            return Ok(());
        }
        let written = self.out.write_all(bytes).and_then(|()| self.out.flush());
        written.map_err(|error| crate::Failure::check(format!("the response cannot be written: {error}")))
    }

    /// Sets a field of the JSON result, which a failure includes too. Does nothing without `--json`.
    pub fn record(&mut self, name: &str, value: impl Serialize) {
        if let Some(result) = &mut self.result {
            result.insert(name.to_owned(), serde_json::to_value(value).unwrap_or_default());
        }
    }

    /// Ends a successful command with the line that says what is true now or, with `--json`, with the recorded fields,
    /// `"ok": true` and that line as `summary`.
    pub fn conclude(&mut self, summary: impl AsRef<str>) {
        if !self.write_result(true, summary.as_ref()) {
            self.line(summary);
        }
    }

    /// Writes the JSON result. Returns `false` without `--json`, or if it is written already.
    pub(super) fn write_result(&mut self, ok: bool, summary: &str) -> bool {
        self.record("ok", ok);
        self.record("summary", summary);
        let Some(result) = self.result.take() else { return false };
        self.line(Value::Object(result).to_string());
        true
    }

    /// Returns `true` if the output is a terminal, where progress can be drawn and erased.
    #[must_use]
    pub fn is_terminal(&self) -> bool {
        self.terminal
    }

    /// Writes one line and flushes.
    pub fn line(&mut self, text: impl AsRef<str>) {
        self.text(format!("{}\n", text.as_ref()));
        self.flush();
    }

    /// Writes `text` without a line break.
    pub fn text(&mut self, text: impl AsRef<str>) {
        let bytes = text.as_ref().as_bytes();
        let _ = if self.result.is_some() { io::stderr().write_all(bytes) } else { self.out.write_all(bytes) };
    }

    /// Flushes the output.
    pub fn flush(&mut self) {
        let _ = self.out.flush();
    }

    /// Writes an empty line and a heading.
    pub fn heading(&mut self, text: impl AsRef<str>) {
        let painted = self.paint(Paint::Heading, text.as_ref());
        self.line("");
        self.line(painted);
    }

    /// Returns `text` in the given style if colours are enabled.
    #[must_use]
    pub fn paint(&self, paint: Paint, text: &str) -> String {
        if self.colour { paint.apply(text) } else { text.to_owned() }
    }

    /// Writes a table, indented by two spaces.
    pub fn table(&mut self, table: &Table) {
        let text = table.lay_out(self.colour);
        self.text(text);
        self.flush();
    }
}

/// Returns the width of `text` in terminal columns. A Chinese character takes two.
#[must_use]
pub fn width(text: &str) -> usize {
    text.width()
}

/// Pads `text` with spaces to `columns`. Never truncates.
#[must_use]
pub fn pad(text: &str, columns: usize) -> String {
    format!("{text}{}", " ".repeat(columns.saturating_sub(width(text))))
}

/// Wraps `text` at spaces into lines of at most `columns`. A longer word is split.
#[must_use]
pub fn wrap(text: &str, columns: usize) -> Vec<String> {
    let mut lines = vec![String::new()];
    for word in text.split(' ') {
        let line = lines.last_mut().expect("there is one");
        if !line.is_empty() && width(line) + 1 + width(word) > columns {
            lines.push(String::new());
        }
        let line = lines.last_mut().expect("there is one");
        if !line.is_empty() {
            line.push(' ');
        }
        for letter in word.chars() {
            let line = lines.last_mut().expect("there is one");
            if width(line) + width(letter.encode_utf8(&mut [0; 4])) > columns {
                lines.push(String::new());
            }
            lines.last_mut().expect("there is one").push(letter);
        }
    }
    lines
}

/// A table whose columns are aligned by display width.
#[derive(Debug, Clone)]
pub struct Table {
    layout: comfy_table::Table,
    /// The colour of each cell, row by row; the heading is the first row.
    paints: Vec<Vec<Option<Paint>>>,
}

impl Table {
    /// Creates a table with the given headings and alignments.
    #[must_use]
    pub fn new(columns: &[(&str, Align)]) -> Self {
        let mut table = Self { layout: comfy_table::Table::new(), paints: Vec::new() };
        table.layout.load_style(comfy_table::presets::NOTHING);
        table.painted_row(columns.iter().map(|(name, _)| ((*name).to_owned(), Some(Paint::Heading))).collect());
        for (column, (_, align)) in table.layout.column_iter_mut().zip(columns) {
            column.set_padding((2, 0)).set_cell_alignment(*align);
        }
        table
    }

    /// Adds a row.
    pub fn row<S: Into<String>>(&mut self, cells: impl IntoIterator<Item = S>) {
        self.painted_row(cells.into_iter().map(|cell| (cell.into(), None)).collect());
    }

    /// Adds a row with colours. Control characters in a cell become spaces, so that another user's text cannot redraw
    /// the terminal.
    pub fn painted_row(&mut self, cells: Vec<(String, Option<Paint>)>) {
        self.paints.push(cells.iter().map(|(_, paint)| *paint).collect());
        self.layout.add_row(cells.into_iter().map(|(text, _)| text.replace(char::is_control, " ")));
    }

    fn lay_out(&self, colour: bool) -> String {
        let mut out = String::new();
        for ((line, row), paints) in self.layout.lines().zip(self.layout.row_iter()).zip(&self.paints) {
            // Colours are added after the layout, which would count escape codes as text.
            let mut rest = line.trim_end();
            for (cell, paint) in row.cell_iter().map(comfy_table::Cell::content).zip(paints).filter(|_| colour) {
                let Some((padding, after)) = rest.split_once(&cell) else { break };
                out.push_str(padding);
                out.push_str(&paint.map_or_else(|| cell.clone(), |paint| paint.apply(&cell)));
                rest = after;
            }
            out.push_str(rest);
            out.push('\n');
        }
        out
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use parking_lot::Mutex;

    use super::*;

    #[derive(Clone, Default)]
    struct Page(Arc<Mutex<Vec<u8>>>);

    impl Write for Page {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            self.0.lock().extend_from_slice(bytes);
            Ok(bytes.len())
        }
        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    fn printed(write: impl FnOnce(&mut Printer)) -> String {
        let page = Page::default();
        write(&mut Printer::to(Box::new(page.clone())));
        let bytes = page.0.lock().clone();
        String::from_utf8(bytes).expect("UTF-8")
    }

    #[test]
    fn columns_align_next_to_chinese_names() {
        let text = printed(|printer| {
            let mut table = Table::new(&[("province", Align::Left), ("fen", Align::Right)]);
            table.row(["北京", "1"]);
            table.row(["全国平台", "12345"]);
            table.painted_row(vec![("四川".into(), Some(Paint::Error)), ("77".into(), None)]);
            printer.table(&table);
        });
        assert_eq!(text, "  province    fen\n  北京          1\n  全国平台  12345\n  四川         77\n");
    }

    #[test]
    fn output_with_json_is_one_object_and_otherwise_ends_with_the_summary() {
        let command = |json: bool| {
            printed(|printer| {
                printer.set_json(json);
                printer.line("copying");
                printer.record("entry", 7);
                printer.conclude("copied");
            })
        };
        assert_eq!(command(false), "copying\ncopied\n");
        let result: Value = serde_json::from_str(&command(true)).expect("JSON");
        assert_eq!(result, serde_json::json!({ "entry": 7, "ok": true, "summary": "copied" }));
    }

    #[test]
    fn colours_appear_only_if_enabled() {
        let mut printer = Printer::to(Box::new(io::sink()));
        assert_eq!(printer.paint(Paint::Success, "ok"), "ok");
        printer.colour = true;
        assert_eq!(printer.paint(Paint::Success, "ok"), "\u{1b}[32mok\u{1b}[0m");
        let mut table = Table::new(&[("a", Align::Left), ("fen", Align::Right)]);
        table.painted_row(vec![("1".into(), None), ("1".into(), Some(Paint::Error))]);
        assert_eq!(table.lay_out(true).lines().nth(1), Some("  1    \u{1b}[1;31m1\u{1b}[0m"));
    }

    #[test]
    fn control_characters_of_a_cell_are_not_printed() {
        let mut table = Table::new(&[("name", Align::Left)]);
        table.row(["a\u{1b}[2K\rb"]);
        assert_eq!(table.lay_out(false).lines().nth(1), Some("  a [2K b"));
    }

    #[test]
    fn closed_pipe_is_ignored() {
        struct ClosedPipe;
        impl Write for ClosedPipe {
            fn write(&mut self, _: &[u8]) -> io::Result<usize> {
                Err(io::ErrorKind::BrokenPipe.into())
            }
            fn flush(&mut self) -> io::Result<()> {
                Err(io::ErrorKind::BrokenPipe.into())
            }
        }
        Printer::to(Box::new(ClosedPipe)).line("unread output");
    }

    #[test]
    fn wrapping_loses_no_text() {
        assert_eq!(wrap("buys 机场贵宾厅 in 广东 44", 16), ["buys 机场贵宾厅", "in 广东 44"]);
        assert_eq!(wrap("", 4), [""]);
        assert_eq!(wrap("一二三四五 x", 4), ["一二", "三四", "五 x"]);
        let text = "requests a payment code: 5144…, pays once, at most 20.00";
        let lines = wrap(text, 20);
        assert!(lines.iter().all(|line| width(line) <= 20), "{lines:?}");
        assert_eq!(lines.join(" "), text);
    }

    #[test]
    fn padding_counts_columns_and_never_truncates() {
        assert_eq!(pad("广东", 6), "广东  ");
        assert_eq!(pad("Guangdong", 4), "Guangdong");
    }
}
