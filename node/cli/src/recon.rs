//! `mpss finance recon`: uploads a counterparty's file, shows the progress of matching, and prints the result (accounting 3.4).

use std::time::Duration;

use indicatif::{ProgressBar, ProgressStyle};
use mpss_client::approvals::WriteReceipt;
use mpss_client::{Client, FileCheckResponse, FileImportResponse, Request, RunResponse, endpoints, yuan};
use mpss_core::accounting::inbox::parse_name;
use mpss_domain::BusinessDay;
use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::reconciliation::Class;
use mpss_values::{ApprovalId, RunStatus};

use super::arguments::ReconArguments;
use super::group::body_of;
use super::{Align, Failure, Printer, Table};

/// Timeout of the upload.
const UPLOAD_TIMEOUT: Duration = Duration::from_secs(3_600);
/// Poll interval of the run's progress.
const POLL_INTERVAL: Duration = Duration::from_millis(200);

pub(super) fn run(arguments: &ReconArguments, printer: &mut Printer) -> Result<(), Failure> {
    printer.set_json(arguments.options.json);
    let url = super::staff::url_of(&arguments.options.operator)?;
    let file = arguments.file.display();
    let bytes = std::fs::read(&arguments.file).map_err(|error| Failure::usage(format!("{file}: {error}")))?;
    let by_name = || parse_name(arguments.file.file_name()?.to_str()?).map(|(party, day, _)| (party, day));
    let (party, day) = by_total_line(&bytes).or_else(by_name).unzip();
    let (Some(party), Some(day)) = (arguments.counterparty.clone().or(party), arguments.day.or(day)) else {
        return Err(Failure::usage(format!(
            "{file} does not name its counterparty and day: pass --counterparty and --day"
        )));
    };
    let layout = arguments.layout.as_deref();
    let import = endpoints::import_reconciliation_file(&party.to_string(), &day.to_string(), layout, bytes);
    let upload: Request =
        if arguments.check { endpoints::check_reconciliation_file(import).cast() } else { import.cast() };
    let client = super::staff_link::client(url, &arguments.options.operator.credentials)?;

    let bar = ProgressBar::new_spinner().with_message("sending");
    bar.enable_steady_tick(POLL_INTERVAL);
    let done = super::client_runtime()?.block_on(async {
        let response = client.with_attempt_timeout(UPLOAD_TIMEOUT).send_once(url, &upload).await;
        let response =
            response.map_err(|error| Failure::check(format!("{error}; it is safe to send the file again")))?;
        if !response.is_success() {
            let (code, detail) = (response.code(), response.text("detail"));
            return Err(Failure::check(format!("{file} was rejected: {code}: {detail}")));
        }
        Ok(match body_of::<WriteReceipt>(response.clone())?.approval_id {
            Some(id) => Upload::Waiting(id),
            None if arguments.check => Upload::Checked(body_of(response)?),
            None => {
                let imported: FileImportResponse = body_of(response)?;
                let run = follow(&client, url, &imported.run_id, &bar).await?;
                Upload::Matched(imported, Box::new(run))
            }
        })
    });
    bar.finish_and_clear();
    match done? {
        Upload::Waiting(id) => {
            printer.record("approval_id", &id);
            eprintln!("{id} awaits approval at {url}/operator/approvals");
            Ok(())
        }
        Upload::Checked(checked) => print_check(&checked, printer),
        Upload::Matched(imported, run) => print_run(&imported, &run, printer),
    }
}

/// Parses counterparty and day from the total line of a canonical file.
fn by_total_line(bytes: &[u8]) -> Option<(Counterparty, BusinessDay)> {
    let last = std::str::from_utf8(bytes.trim_ascii_end().rsplit(|byte| *byte == b'\n').next()?).ok()?;
    let [_, "total", party, .., day] = last.split(',').map(|field| field.trim_matches('"')).collect::<Vec<_>>()[..]
    else {
        return None;
    };
    Some((party.parse().ok()?, day.parse().ok()?))
}

/// What has become of an uploaded file.
enum Upload {
    Waiting(ApprovalId),
    Checked(FileCheckResponse),
    Matched(FileImportResponse, Box<RunResponse>),
}

/// Polls a run until matching has finished, and returns it.
async fn follow(client: &Client, url: &str, run: &str, bar: &ProgressBar) -> Result<RunResponse, Failure> {
    bar.set_style(ProgressStyle::with_template("{msg:9} {wide_bar} {pos}/{len}").expect("a valid template"));
    loop {
        let response = client.send(&[url.to_owned()], &endpoints::reconciliation(run)).await?;
        if !response.is_success() {
            return Err(Failure::check(format!("the file was imported, but run {run} cannot be read: {response}")));
        }
        let run: RunResponse = body_of(response)?;
        if !matches!(run.status, RunStatus::Reading | RunStatus::Matching) {
            return Ok(run);
        }
        bar.set_message(run.progress.phase.to_string());
        bar.set_length(run.progress.of);
        bar.set_position(run.progress.done);
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

fn print_check(checked: &FileCheckResponse, printer: &mut Printer) -> Result<(), Failure> {
    printer.record("check", checked);
    let amount = yuan(checked.sums.amount_fen);
    let fees = yuan(checked.sums.fee_fen);
    printer.line(format!("{} lines, {amount} yuan, fees {fees}; nothing was stored", checked.lines));
    for fault in &checked.unreadable {
        printer.line(format!("line {} {}: {}", fault.line, fault.column, fault.reason));
    }
    checked.refusal.as_ref().map_or(Ok(()), |code| Err(Failure::check(format!("it would be refused: {code}"))))
}

fn print_run(accepted: &FileImportResponse, run: &RunResponse, printer: &mut Printer) -> Result<(), Failure> {
    let RunResponse { run_id: id, counterparty: party, day, status, .. } = run;
    printer.record("run", run);
    if accepted.repeated {
        printer.line(format!("this file was already imported as version {}", accepted.version));
    }
    printer.line(format!("run {id}: {party} {day}, version {}, {status}", run.version));
    let mut table = Table::new(&[("class", Align::Left), ("lines", Align::Right), ("yuan", Align::Right)]);
    for class in Class::ALL.iter().map(|class| class.name()).filter(|class| run.counts.get(*class) > Some(&0)) {
        table.row([class.to_owned(), run.counts[class].to_string(), yuan(run.sums_fen[class])]);
    }
    printer.table(&table);
    if run.too_many_differences {
        printer.line("too many differences, so nothing is posted: check the file and the layout");
    } else if run.no_agreement {
        printer.line("there is no agreement, so nothing is posted");
    } else if run.posted {
        printer.line(format!("parked in suspense: {} yuan", yuan(run.parked_fen)));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn total_line_names_counterparty_and_day() {
        let file = b"line,kind\r\n1,total,bank,,2026-11-24T01:00:00+08:00,0,0,done,2026-11-23\r\n";
        assert_eq!(by_total_line(file), "2026-11-23".parse().ok().map(|day| (Counterparty::Bank, day)));
        assert_eq!(by_total_line(&file[..40]), None);
        assert_eq!(by_total_line(b""), None);
    }
}
