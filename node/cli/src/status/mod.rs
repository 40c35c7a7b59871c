//! `mpss status`: the health of a group and its nation. The group needs no quorum for it.

use std::time::{Duration, Instant};

use super::arguments::StatusArguments;
use super::exit::Failure;
use super::printer::Printer;
use super::stop_signal::StopSignal;
use super::target::Target;

mod findings;
mod poll;
mod table;

#[cfg(test)]
pub(crate) use poll::healthy_view;

use poll::Report;

/// Queries the nodes and prints their status. Fails if a check fails.
pub(super) fn run(arguments: &StatusArguments, printer: &mut Printer) -> Result<(), Failure> {
    printer.set_json(arguments.json);
    arguments.url.iter().try_for_each(|url| check_url(url))?;
    let target = Target::new(arguments.url.first().map(String::as_str), &arguments.credentials, &arguments.config)?;
    target.runtime.block_on(Box::pin(watch(arguments, &target, printer)))
}

/// Rejects a `--url` that is not an HTTP or HTTPS URL.
pub(super) fn check_url(url: &str) -> Result<(), Failure> {
    if !url.starts_with("http://") && !url.starts_with("https://") {
        return Err(Failure::usage(format!(
            "--url {url}: expected http://host:port, or https://host:port for an operator listener"
        )));
    }
    Ok(())
}

async fn watch(arguments: &StatusArguments, target: &Target, printer: &mut Printer) -> Result<(), Failure> {
    let mut stop = StopSignal::listen()?;
    let started = Instant::now();
    let mut awaited = String::new();
    loop {
        let report = Box::pin(poll::poll(arguments, target)).await;
        let mut problems = findings::problems(&report, arguments.lag_max);
        // A rolling upgrade waits after each node, and must be able to install the fix for a failing task.
        if arguments.wait.is_none() {
            problems.extend(findings::failed_tasks(&report));
        }
        let is_waiting = arguments.wait.is_some_and(|seconds| started.elapsed().as_secs() < seconds);
        let result = match problems.first().filter(|_| is_waiting) {
            Some(problem) => {
                if *problem != awaited {
                    eprintln!("waiting: {problem}");
                    awaited.clone_from(problem);
                }
                Err(Failure::check("interrupted before the group was healthy"))
            }
            None if arguments.watch => print(arguments, &report, &problems, printer),
            None => return print(arguments, &report, &problems, printer),
        };
        tokio::select! {
            biased;
            _ = stop.wait() => return result,
            () = tokio::time::sleep(Duration::from_millis(arguments.interval_ms)) => {}
        }
    }
}

/// Prints one report. Fails if it has a problem.
fn print(
    arguments: &StatusArguments,
    report: &Report,
    problems: &[String],
    printer: &mut Printer,
) -> Result<(), Failure> {
    let warnings = findings::warnings(report);
    // With --watch, each round is one JSON object.
    printer.set_json(arguments.json);
    printer.record("nodes", &report.nodes);
    printer.record("provinces", &report.provinces);
    printer.record("nation", &report.nation);
    printer.record("go_live", &report.go_live);
    printer.record("alarms", &report.alarms);
    printer.record("problems", problems);
    printer.record("warnings", &warnings);
    if !arguments.json {
        if arguments.watch && printer.is_terminal() {
            printer.text("\u{1b}[2J\u{1b}[H");
        }
        table::print(report, &warnings, problems, printer);
    }
    let ready = report.nodes.iter().filter(|node| node.healthy).count();
    let summary = format!(
        "{ready} of {} nodes ready; problems: {}, warnings: {}, open alarms: {}",
        report.nodes.len(),
        problems.len(),
        warnings.len(),
        report.alarms.len()
    );
    if problems.is_empty() {
        printer.conclude(summary);
        return Ok(());
    }
    printer.write_result(false, &summary);
    Err(Failure::check(summary))
}
