//! `mpss demo --flow`: runs business flows (source §6) on nodes with production settings, and writes their report.
//!
//! ```text
//!  scenario file ─▶ interpreter ─▶ DemoTestBed ─▶ nodes and simulators ─▶ recorder ─▶ report
//! ```

use std::path::Path;
use std::time::{Duration, Instant};

use mpss_harness::launcher::{Ledgers, Plan};
use mpss_steps::report::{self, Report, junit};
use mpss_steps::{CaseKind, FLOWS, Interceptor, Mistakes, RunResult, Script, StepStatus, Title, flow};

use crate::command_line::stop_signal::StopSignal;
use crate::command_line::{DemoArguments, Failure, Paint, Printer, pad};
use crate::demo::cluster::start_with_bar;

mod faults;
mod nation;
mod test_bed;

use faults::REPLICAS;
pub(super) use nation::FlowNation;
pub(crate) use nation::differences;
pub(crate) use test_bed::{recorded_messages, sp_behaviour};

/// Timeout for the replicas to agree after the last flow.
const LEDGERS_TIMEOUT: Duration = Duration::from_secs(20);

/// Returns the scripts that `--flow` names, unless one has a fault that the demo cannot inject.
pub(super) fn select(name: &str) -> Result<Vec<Script>, Failure> {
    let checked = scripts(name)?.into_iter().map(faults::check).collect::<Result<_, _>>();
    checked.map_err(|mistakes| Failure::usage(format!("--flow {name}:\n{mistakes}")))
}

/// Returns the scripts that `--flow` names.
pub(crate) fn scripts(name: &str) -> Result<Vec<Script>, Failure> {
    let invalid = |mistakes: Mistakes| Failure::usage(format!("--flow {name}:\n{mistakes}"));
    if name == "all" || flow(name).is_some() {
        let named = FLOWS.iter().filter(|flow| name == "all" || name == flow.number);
        return named.map(|flow| flow.script().map_err(invalid)).collect();
    }
    match std::fs::read_to_string(name) {
        // The path is never the number of a flow, so an edited copy cannot pass for the original.
        Ok(file) => Ok(vec![Script::from_scenario(&file).map_err(invalid)?.with_name(name)]),
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => {
            let list: String = FLOWS.iter().map(|flow| format!("\n  {:<6} {}", flow.number, flow.title_en)).collect();
            Err(Failure::usage(format!(
                "--flow {name}: no such flow or file; choose all, a scenario file, or one of{list}"
            )))
        }
        Err(error) => Err(Failure::usage(format!("--flow {name}: {error}"))),
    }
}

/// Creates or empties the report files. The caller restricts the umask afterwards, so they get the user's usual
/// permissions. A run that does not finish then leaves no earlier result behind.
pub(super) fn create_reports(arguments: &DemoArguments) -> Result<(), Failure> {
    write("--report", &arguments.report, "")?;
    arguments.junit.as_ref().map_or(Ok(()), |path| write("--junit", path, ""))
}

/// Runs `scripts` in a new nation in `dir`, and writes the reports.
pub(super) async fn run(
    arguments: &DemoArguments,
    scripts: &[Script],
    dir: &Path,
    printer: &mut Printer,
) -> Result<(), Failure> {
    let mut stop = StopSignal::listen()?;
    tokio::select! {
        biased;
        signal = stop.wait() => Err(Failure::stopped(format!("{signal} before the last flow ended"))),
        result = Box::pin(run_and_report(arguments, scripts, dir, printer)) => result,
    }
}

async fn run_and_report(
    arguments: &DemoArguments,
    scripts: &[Script],
    dir: &Path,
    printer: &mut Printer,
) -> Result<(), Failure> {
    let (started, started_at_ms) = (Instant::now(), jiff::Timestamp::now().as_millisecond());
    let interceptor = Interceptor::default();
    let plan = Plan { starts_at: arguments.starts_at, ..FlowNation::plan(scripts, REPLICAS, dir, &interceptor)? };
    let plan = arguments.set.iter().fold(plan, Plan::set);
    let provinces: Vec<_> = plan.provinces.iter().map(|(province, _)| province.to_string()).collect();
    let provinces = provinces.join(", ");
    printer.heading(format!("MPSS: provinces {provinces}, {REPLICAS} nodes each, with production settings"));
    let cluster = Box::pin(start_with_bar(dir, plan, printer)).await?;
    let nation = Box::pin(FlowNation::open(cluster, scripts, interceptor)).await?;
    printer.line(format!("  ready in {} ms\n", started.elapsed().as_millis()));

    let mut runs = Vec::new();
    for script in scripts {
        let flow_started = Instant::now();
        let run = Box::pin(nation.run(script)).await;
        print_run(printer, &run, flow_started.elapsed());
        runs.push(run);
        if nation.cluster.fatal().is_some() {
            break;
        }
    }
    let ledgers = Box::pin(verify_ledgers(&nation, &mut runs, printer)).await;
    drop(nation);

    let setting = |en: &str, zh: &str, value: String| (Title { en: en.to_owned(), zh: zh.to_owned() }, value);
    let mut settings = vec![
        setting("Provinces", "省份", provinces),
        setting("Nodes per province", "每省节点数", REPLICAS.to_string()),
        setting("Mode", "运行模式", "production: authentication, TLS, maker-checker".to_owned()),
        setting("Ledgers at the end", "结束时的账簿", ledgers),
    ];
    // A value may be a key.
    let overridden = arguments.set.iter().filter_map(|line| line.split('=').next());
    settings.extend(overridden.map(|key| setting("Changed setting", "修改的配置项", key.trim().to_owned())));
    let breakage = if arguments.breakage.is_some() { " --break books" } else { "" };
    let command = format!("mpss demo --flow {}{breakage}", arguments.flow.as_deref().unwrap_or_default());
    let (version, duration_ms) = (env!("CARGO_PKG_VERSION"), started.elapsed().as_millis() as u64);
    let page = report::page(&Report { version, command: &command, started_at_ms, duration_ms, settings, runs: &runs });
    write("--report", &arguments.report, &page)?;
    if let Some(path) = &arguments.junit {
        write("--junit", path, &junit::document(&runs.iter().map(junit::Suite::of).collect::<Vec<_>>()))?;
    }

    let passed = runs.iter().filter(|run| run.has_passed()).count();
    let (seconds, path) = (duration_ms / 1_000, arguments.report.display());
    let what = if runs.iter().all(|run| flow(&run.name).is_some()) { "flows" } else { "scenario files" };
    let summary = format!("{passed} of {} {what} passed in {seconds} s; the report is {path}", scripts.len());
    if passed < scripts.len() {
        return Err(Failure::check(summary));
    }
    printer.line(printer.paint(Paint::Success, &summary));
    Ok(())
}

/// Checks the ledgers of all replicas, and prints and returns the result. A violation that no flow has reported fails the
/// last one.
async fn verify_ledgers(nation: &FlowNation, runs: &mut [RunResult], printer: &mut Printer) -> String {
    let have_passed = runs.iter().all(RunResult::has_passed);
    let timeout = if have_passed { LEDGERS_TIMEOUT } else { LEDGERS_TIMEOUT / 20 };
    let ledgers = Ledgers::settled(&nation.cluster, timeout).await;
    let violations = ledgers.violations();
    let result = if violations.is_empty() {
        format!("debits equal credits, clearing nets to zero, and {} replicas agree", ledgers.replicas)
    } else {
        violations.join("; ")
    };
    if let Some(last) = runs.last_mut().filter(|_| have_passed && !violations.is_empty()) {
        last.ledger_violation = Some(result.clone());
    }
    printer.line(format!("\n{} {result}", mark(printer, violations.is_empty())));
    result
}

/// Writes the file that the option `flag` names.
pub(crate) fn write(flag: &str, path: &Path, text: &str) -> Result<(), Failure> {
    std::fs::write(path, text).map_err(|error| Failure::usage(format!("{flag} {}: {error}", path.display())))
}

fn mark(printer: &Printer, has_passed: bool) -> String {
    if has_passed { printer.paint(Paint::Success, "✓") } else { printer.paint(Paint::Error, "✗") }
}

/// Prints a line for the flow and for each of its cases or else steps, and the reason for a failure.
pub(crate) fn print_run(printer: &mut Printer, run: &RunResult, took: Duration) {
    let title = pad(&format!("{:<6} {}", run.name, run.title.en), 86);
    let incomplete = printer.paint(Paint::Warning, "!");
    let sign = if run.has_passed() || run.has_failed() { mark(printer, run.has_passed()) } else { incomplete.clone() };
    printer.line(format!("{sign} {title} {:>6} ms", took.as_millis()));
    if let [only] = &run.cases[..]
        && only.kind == CaseKind::SetUp
    {
        // A file without cases has no titles that would say what has run.
        return printer.line(report::step_lines(run).trim_end());
    }
    for case in &run.cases {
        let has_status = |status| case.steps.iter().any(|step| step.status == status);
        let (has_failed, was_skipped) = (has_status(StepStatus::Failed), has_status(StepStatus::Skipped));
        let kind = match case.kind {
            CaseKind::SetUp if !has_failed => continue,
            CaseKind::SetUp => "set-up",
            CaseKind::Normal => "normal",
            CaseKind::Failure => "failure",
        };
        let sign = match (was_skipped && !has_failed, has_status(StepStatus::Passed)) {
            (true, true) => incomplete.clone(),
            (true, false) => "-".to_owned(),
            (false, _) => mark(printer, !has_failed),
        };
        printer.line(format!("    {sign} {kind:<7} {}", case.title.en));
    }
    for reason in run.failed_step().map(ToString::to_string).iter().chain(&run.ledger_violation).chain(&run.error) {
        printer.line(printer.paint(Paint::Error, &format!("    {reason}")));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unknown_number_lists_all_flows() {
        let message = select("6.9").expect_err("no such flow").message;
        assert!(FLOWS.iter().all(|flow| message.contains(flow.title_en)), "{message}");
    }
}
