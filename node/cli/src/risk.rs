//! `mpss admin risk backtest`: starts a backtest, shows its progress, and prints the result.

use std::time::Duration;

use indicatif::{ProgressBar, ProgressStyle};
use mpss_client::compliance::risk::{self, RiskBacktestRequest, RiskBacktestResponse};
use mpss_values::{BacktestStatus, RiskCaseStatus};

use super::arguments::risk::RiskSubcommand;
use super::exit::Failure;
use super::printer::Align::{Left, Right};
use super::printer::{Printer, Table};
use super::staff::OperatorClient;

/// Poll interval of the progress. Each poll is an audited read.
const POLL_INTERVAL: Duration = Duration::from_secs(2);

pub(super) fn run(command: &RiskSubcommand, printer: &mut Printer) -> Result<(), Failure> {
    let RiskSubcommand::Backtest { file, first_day, last_day, options } = command;
    let node = OperatorClient::reporting(options, printer)?;
    let policy_file =
        std::fs::read_to_string(file).map_err(|error| Failure::usage(format!("{}: {error}", file.display())))?;
    let request =
        RiskBacktestRequest { policy_file, from: first_day.to_string().into(), to: last_day.to_string().into() };
    let number = node.call(&risk::start_backtest(&request))?.number;
    let style = ProgressStyle::with_template("reading the journal {wide_bar} {pos}%").expect("a valid template");
    let bar = ProgressBar::new(100).with_style(style);
    let finished = follow(&node, number, &bar);
    bar.finish_and_clear();
    let backtest = finished?;
    if backtest.status == BacktestStatus::Failed {
        return Err(Failure::check(format!(
            "backtest {number} has failed because of a bug; the leader's log has the reason"
        )));
    }
    if backtest.status != BacktestStatus::Done {
        return Err(Failure::check(format!("backtest {number} was stopped by a later one; run it again")));
    }
    printer.record("backtest", &backtest);
    print(&backtest, printer);
    Ok(())
}

/// Polls a backtest until it has ended, and returns it.
fn follow(node: &OperatorClient, number: u32, bar: &ProgressBar) -> Result<RiskBacktestResponse, Failure> {
    loop {
        let backtest = node.call(&risk::backtest(number))?;
        if backtest.status != BacktestStatus::Running {
            return Ok(backtest);
        }
        bar.set_position(u64::from(backtest.percent));
        std::thread::sleep(POLL_INTERVAL);
    }
}

fn print(backtest: &RiskBacktestResponse, printer: &mut Printer) {
    if !backtest.cases.is_empty() {
        let mut cases =
            Table::new(&[("time", Left), ("pattern", Left), ("subject", Left), ("real case", Left), ("seen", Left)]);
        for case in &backtest.cases {
            let subject = case.subject.sp_id.as_deref().map_or_else(|| case.subject.numbers.join(" "), str::to_owned);
            let actual = case.case_status.as_ref().map_or("none", RiskCaseStatus::name);
            cases.row([&*case.at.to_string(), case.pattern.name(), &subject, actual, &case.summary.en]);
        }
        printer.table(&cases);
        printer.line("");
    }
    let mut rules = Table::new(&[("pattern", Left), ("hits", Right), ("cases", Right), ("real cases", Right)]);
    for rule in &backtest.rules {
        rules.row([
            rule.pattern.to_string(),
            rule.hits.to_string(),
            rule.cases.to_string(),
            rule.actual_cases.to_string(),
        ]);
    }
    printer.table(&rules);
    let (total, listed) = (backtest.rules.iter().map(|rule| rule.cases).sum::<u64>(), backtest.cases.len());
    printer.line(format!(
        "From {} to {}, cases that would have been opened: {total} ({listed} listed). No case or policy has changed.",
        backtest.from, backtest.to
    ));
}
