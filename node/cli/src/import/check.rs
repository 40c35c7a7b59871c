//! The check of an import's files, by a node and across pages.

use mpss_client::imports::{self, CheckImportPageRequest, ImportError};
use mpss_formats::migration::FileError;

use super::files::{Files, Progress};
use super::repeats::Repeats;
use crate::staff::OperatorClient;
use crate::{Failure, Printer};

/// Maximum number of errors in the JSON result. Standard error has all of them.
const RECORDED_MAX: usize = 1_000;

/// The errors that files which are not sorted can cause.
const SEPARATED: [&str; 3] = ["unknown_subscriber", "no_account", "foreign_operator"];

/// Files that have no error.
#[derive(Default)]
pub(super) struct Checked {
    /// The node's receipt for the last page.
    pub(super) receipt: String,
    pub(super) digests: Vec<[u8; 32]>,
    /// The numbers of ports, subscribers and SPs that would be skipped.
    skipped: [u64; 3],
}

impl Checked {
    /// Prints the rows that an import would skip, if there are any.
    pub(super) fn print_skipped(&self, printer: &mut Printer) {
        let [ports, subscribers, sps] = self.skipped;
        printer.record("would_skip", serde_json::json!({ "ports": ports, "subscribers": subscribers, "sps": sps }));
        if ports > 0 {
            printer.line(format!("{ports} ports will be skipped: those of other provinces, and those that are known"));
        }
        if subscribers + sps > 0 {
            printer.line(format!(
                "{subscribers} subscribers and {sps} SPs were imported earlier, and will be skipped even if their \
                 amounts differ now"
            ));
        }
    }
}

/// Prints errors as they are found.
struct Errors<'a> {
    printer: &'a mut Printer,
    recorded: Vec<ImportError>,
    count: u64,
    has_separated_rows: bool,
}

impl Errors<'_> {
    fn add(&mut self, error: ImportError) {
        let ImportError { file, line, column, code, detail } = &error;
        self.printer.line(format!("{file}:{line}:{column}: {code}: {detail}"));
        self.has_separated_rows |= SEPARATED.contains(&code.as_str());
        self.count += 1;
        if self.recorded.len() < RECORDED_MAX {
            self.recorded.push(error);
        }
    }
}

/// Checks the files, and prints every error.
///
/// # Errors
/// Fails if there is one.
pub(super) fn check(operator: &OperatorClient, files: &Files, printer: &mut Printer) -> Result<Checked, Failure> {
    let mut errors = Errors { printer, recorded: Vec::new(), count: 0, has_separated_rows: false };
    let checked = check_pages(operator, files, &mut errors)?;
    errors.printer.record("errors", &errors.recorded);
    match errors.count {
        0 => Ok(checked),
        count => Err(Failure::check(format!("errors in {}: {count}; nothing is imported", files.dir.display()))),
    }
}

fn check_pages(operator: &OperatorClient, files: &Files, errors: &mut Errors<'_>) -> Result<Checked, Failure> {
    let mut checked = Checked::default();
    let mut pager = match files.pager() {
        Ok(pager) => pager,
        Err(found) => {
            found.into_iter().for_each(|error| errors.add(error.into()));
            return Ok(checked);
        }
    };
    let temporary = |error| Failure::start(format!("cannot use a temporary file; check TMPDIR: {error}"));
    let mut repeats = Repeats::new(files.manifest.source).map_err(temporary)?;
    let mut progress = Progress::new("checking", files);
    let mut numbers_max = usize::MAX;
    while let Some(page) = pager.next_page().unwrap_or_else(|error: FileError| {
        errors.add(error.into());
        None
    }) {
        let index = checked.digests.len();
        let request = CheckImportPageRequest {
            manifest: files.text.clone(),
            parts: files.parts(&page),
            receipt: (index > 0).then_some(checked.receipt),
            is_last: pager.is_at_end(),
        };
        let found = operator.call(&imports::check_page(&request))?;
        found.errors.into_iter().for_each(|error| errors.add(error));
        let skipped = [found.skipped.ports, found.skipped.subscribers, found.skipped.sps];
        checked.skipped = std::array::from_fn(|at| checked.skipped[at] + skipped[at]);
        checked.receipt = found.receipt;
        checked.digests.push(page.digest(&files.text));
        numbers_max = found.numbers_max.into();
        let mut noted = Ok(());
        for (file, header) in pager.headers() {
            header.read(&page.parts[file as usize], |row| {
                if let (Ok(row), true) = (row, noted.is_ok()) {
                    noted = repeats.add(file, row, index);
                }
            });
        }
        noted.map_err(temporary)?;
        progress.advance(&page);
    }
    repeats.finish(numbers_max, |error| errors.add(error.into())).map_err(temporary)?;
    if errors.has_separated_rows && checked.digests.len() > 1 {
        pager.order_errors().for_each(|error| errors.add(error.into()));
    }
    Ok(checked)
}
