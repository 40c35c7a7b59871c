//! `mpss sandbox conformance`: runs the conformance suite against an SP in a sandbox, and reports the result.
//!
//! The suite observes the SP only through the sandbox's traffic log, and uses only the platform's public API. The
//! report is available as text, JSON and HTML.

use std::time::Duration;

use crate::command_line::{ConformanceArguments, Failure, Paint, Printer, client_runtime};

mod cases;
mod checks;
mod client;
mod report;
mod scenarios;

use cases::{CASES, Case, Level};
use client::SandboxClient;
use report::Report;
use scenarios::{CaseResult, Run};

/// Runs `mpss sandbox conformance`.
pub(crate) fn run(arguments: &ConformanceArguments, printer: &mut Printer) -> Result<(), Failure> {
    let cases = selected_cases(&arguments.only)?;
    client_runtime()?.block_on(run_all(arguments, &cases, printer))
}

fn selected_cases(only: &[String]) -> Result<Vec<&'static Case>, Failure> {
    if let Some(unknown) = only.iter().find(|name| CASES.iter().all(|case| case.id != **name)) {
        let ids: Vec<_> = CASES.iter().map(|case| case.id).collect();
        return Err(Failure::usage(format!("--only {unknown}: no such case; the cases are {}", ids.join(", "))));
    }
    Ok(CASES.iter().filter(|case| only.is_empty() || only.iter().any(|name| *name == case.id)).collect())
}

async fn run_all(
    arguments: &ConformanceArguments,
    cases: &[&'static Case],
    printer: &mut Printer,
) -> Result<(), Failure> {
    let client = SandboxClient::new(&arguments.sandbox)?;
    let sandbox = client.sandbox().await?;
    let timeout = Duration::from_secs(arguments.timeout_s);
    let mut run = Run::begin(client, &sandbox, arguments.driver.clone(), timeout).await?;
    let mut report = Report::begin(&arguments.sandbox, &sandbox);
    printer.heading(format!("{} at {}", report.sp_id, report.webhook_url));
    for case in cases {
        let result = run.run_case(case, printer).await?;
        let paint = match (&result, case.level) {
            (CaseResult::Passed(_), _) => Paint::Success,
            (_, Level::Must) => Paint::Error,
            (_, Level::Should) => Paint::Warning,
        };
        let entry = report.add(case, &result);
        let line = entry.line();
        printer.line(printer.paint(paint, &line));
    }
    report.end();
    if let Some(path) = &arguments.json {
        let text = serde_json::to_string_pretty(&report).expect("a report can be written as JSON");
        write(path, &text, "--json-report")?;
    }
    if let Some(path) = &arguments.html {
        write(path, &report.page()?, "--report")?;
    }
    printer.line("");
    let summary = report.summary();
    if report.ready {
        printer.line(printer.paint(Paint::Success, &summary));
        Ok(())
    } else {
        Err(Failure::check(summary))
    }
}

fn write(path: &std::path::Path, text: &str, flag: &str) -> Result<(), Failure> {
    std::fs::write(path, text).map_err(|error| Failure::start(format!("{flag} {}: {error}", path.display())))
}
