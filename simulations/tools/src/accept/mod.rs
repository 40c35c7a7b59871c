//! `mpss accept`: runs the business flows against a deployed nation, through the interfaces of its staff, channels and
//! partners. It uses only the numbers and merchants of an environment file.
//!
//! ```text
//!  environment ─▶ needs ─▶ consent ─▶ ownership ─▶ for each flow: plan ─▶ interpreter ─▶ clean_up ─▶ report
//!                 money                            numbers        test_bed ─▶ nation, partners, exports, terminal
//! ```

use std::collections::BTreeSet;
use std::io::IsTerminal;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;

use mpss_domain::{Msisdn, ProvinceId};
use mpss_runtime::Clock;
use mpss_steps::report::{self, Report, junit};
use mpss_steps::{RunResult, Script, Title, Treatment};
use tokio::signal::unix::{SignalKind, signal};

use self::clean_up::{CleanUp, Remains};
use self::environment::Environment;
use self::nation::Nation;
use self::needs::Budget;
use self::partners::Partners;
use self::plan::Plan;
use self::summary::Verdict;
use self::terminal::Tester;
use self::test_bed::DeployedTestBed;
use crate::command_line::stop_signal::StopSignal;
use crate::command_line::{AcceptArguments, Failure, Paint, Printer, client_runtime};
use crate::demo::flows::{self, print_run, write};

mod clean_up;
mod diagnosis;
mod environment;
mod exports;
mod nation;
mod needs;
mod numbers;
mod ownership;
mod partners;
mod plan;
mod summary;
mod terminal;
mod test_bed;

/// A run that the tester has agreed to.
struct Acceptance<'a> {
    arguments: &'a AcceptArguments,
    nation: &'a Nation,
    partners: Partners<'a>,
    tester: Option<Tester>,
    /// The test numbers whose payment password could not be checked.
    unproven: BTreeSet<Msisdn>,
    is_interrupted: Arc<AtomicBool>,
    runs: Vec<RunResult>,
    /// What the flows have changed and the clean-up could not undo.
    remains: Vec<String>,
}

/// Runs the command.
pub(crate) fn run(arguments: &AcceptArguments, printer: &mut Printer) -> Result<(), Failure> {
    if arguments.yes {
        reset_reports(arguments)?;
    }
    let mut environment = Environment::load(&arguments.environment)?;
    environment.has_tester = environment.simulators.sms.is_none() && Tester::is_present();
    let mut scripts = arguments.flow.iter().map(|name| flows::scripts(name)).collect::<Result<Vec<_>, _>>()?.concat();
    for script in &mut scripts {
        script.substitute_provinces(&environment.substitutes());
    }
    client_runtime()?.block_on(Box::pin(connect_and_run(arguments, environment, scripts, printer)))
}

async fn connect_and_run(
    arguments: &AcceptArguments,
    environment: Environment,
    mut scripts: Vec<Script>,
    printer: &mut Printer,
) -> Result<(), Failure> {
    let provinces: Vec<ProvinceId> = scripts.iter().flat_map(Script::provinces).copied().collect();
    printer.line("Reading the credentials and signing in. An unused one-time code may take 30 s.");
    printer.flush();
    let nation = Box::pin(Nation::connect(environment, &provinces)).await?;
    Box::pin(nation.check_sessions()).await.map_err(Failure::start)?;
    let mut budget = Budget::default();
    for script in &mut scripts {
        needs::apply(&nation.environment, &nation.isag_secrets, script);
        budget.add(script);
    }
    for (name, value) in scope(&nation) {
        printer.line(format!("{}: {value}", name.en));
    }
    for line in Box::pin(ownership::describe(&nation)).await.map_err(Failure::usage)? {
        printer.line(line);
    }
    printer.line(budget.to_string());
    printer.line("Its products are on public sale while their flow runs; it also reverses a customer's order for one.");
    if nation.environment.has_tester {
        printer.line("It asks you for the SMS that the test phones receive.");
    }
    printer.line("");
    if arguments.dry_run {
        return Box::pin(print_plans(&nation, &scripts, printer)).await;
    }
    if !arguments.yes {
        terminal::obtain_consent(printer)?;
        reset_reports(arguments)?;
    }
    let mut acceptance = Acceptance {
        arguments,
        nation: &nation,
        partners: Partners::connect(&nation).await?,
        unproven: Box::pin(ownership::prove_numbers(&nation)).await.map_err(Failure::usage)?,
        tester: nation.environment.has_tester.then(Tester::listen),
        is_interrupted: watch_for_signals()?,
        runs: Vec::new(),
        remains: Vec::new(),
    };
    Box::pin(acceptance.run(&scripts, budget, printer)).await
}

/// Describes what the run uses.
fn scope(nation: &Nation) -> Vec<(Title, String)> {
    let mut rows = Vec::new();
    for (code, province) in
        nation.environment.provinces().filter(|(code, _)| nation.provinces().any(|used| used == *code))
    {
        let list = |items: Vec<String>| if items.is_empty() { "none".to_owned() } else { items.join(", ") };
        let part = nation.environment.substitutes().into_iter().find(|(_, deployed)| *deployed == code);
        let value = format!(
            "{}{}; numbers {}; merchants {}",
            province.operator_urls[0],
            part.map(|(part, _)| format!(", in place of {part}")).unwrap_or_default(),
            list(province.numbers.iter().map(|number| number.0.to_string()).collect()),
            list(province.merchants.iter().map(|merchant| merchant.id.0.to_string()).collect()),
        );
        rows.push(setting(&format!("Province {code}"), code.name_zh(), value));
    }
    rows.extend(nation.unready_urls.iter().map(|reason| setting("Not ready", "未就绪", reason.clone())));
    rows
}

fn setting(en: &str, zh: &str, value: String) -> (Title, String) {
    (Title { en: en.to_owned(), zh: zh.to_owned() }, value)
}

/// Prints the steps that would not be performed if each flow ran now.
async fn print_plans(nation: &Nation, scripts: &[Script], printer: &mut Printer) -> Result<(), Failure> {
    let mut performed = 0;
    for script in scripts {
        let plan = Box::pin(Plan::make(nation, script, &BTreeSet::new(), 0)).await.map_err(Failure::check)?;
        let count = plan.script.steps().filter(|step| step.treatment == Treatment::Perform).count();
        performed += count;
        printer.line(format!("{}: {count} of {} steps can be performed", script.name(), script.steps().count()));
        for step in plan.script.steps() {
            match &step.treatment {
                Treatment::Perform => {}
                Treatment::Given(_, text) => {
                    printer.line(format!("  given    line {}: {} ({text})", step.line, step.text))
                }
                Treatment::Skip(text) => printer.line(format!("  skipped  line {}: {} ({text})", step.line, step.text)),
            }
        }
    }
    let all: usize = scripts.iter().map(|script| script.steps().count()).sum();
    printer.line(format!("DRY RUN: {performed} of {all} steps can be performed. Nothing was tested or changed."));
    Ok(())
}

/// Returns a flag that the first stop signal or the loss of the terminal sets. The second stop signal ends the process.
fn watch_for_signals() -> Result<Arc<AtomicBool>, Failure> {
    let mut stop = StopSignal::listen()?;
    let flag = Arc::new(AtomicBool::new(false));
    // Without a terminal, as under `nohup`, the signal stays ignored.
    if std::io::stdin().is_terminal()
        && let Ok(mut hangup) = signal(SignalKind::hangup())
    {
        let is_interrupted = flag.clone();
        tokio::spawn(async move {
            hangup.recv().await;
            is_interrupted.store(true, Ordering::Relaxed);
        });
    }
    let is_interrupted = flag.clone();
    tokio::spawn(async move {
        let signal = stop.wait().await;
        is_interrupted.store(true, Ordering::Relaxed);
        let mut printer = Printer::stdout();
        printer.line(format!("{signal}: cleaning up. A second signal ends the run at once, and returns no money."));
        printer.flush();
        stop.wait().await;
        std::process::exit(1);
    });
    Ok(flag)
}

/// Writes the reports of a run that does not finish, so that it leaves no earlier result behind.
fn reset_reports(arguments: &AcceptArguments) -> Result<(), Failure> {
    let reason = "The run has not finished. Its output has the reason.";
    let run = RunResult { name: "accept".to_owned(), error: Some(reason.to_owned()), ..RunResult::default() };
    write_reports(arguments, reason, &junit::document(&[junit::Suite::of(&run)]))
}

fn write_reports(arguments: &AcceptArguments, page: &str, xml: &str) -> Result<(), Failure> {
    write("--report", &arguments.report, page)?;
    arguments.junit.as_ref().map_or(Ok(()), |path| write("--junit", path, xml))
}

impl Acceptance<'_> {
    async fn run(&mut self, scripts: &[Script], budget: Budget, printer: &mut Printer) -> Result<(), Failure> {
        let started = Instant::now();
        let started_at_ms = self.nation.clock.real_ms();
        let earlier_ledgers = diagnosis::read_ledgers(self.nation).await.map_err(Failure::check)?;
        for (position, script) in scripts.iter().enumerate() {
            let flow_started = Instant::now();
            let turn = position.wrapping_add(started_at_ms as usize);
            let earlier_remains = self.remains.len();
            let run = match Box::pin(self.run_flow(script, turn)).await {
                Ok(run) => run,
                Err(error) => RunResult { error: Some(error), ..mpss_steps::unperformed(script, "") },
            };
            print_run(printer, &run, flow_started.elapsed());
            // The process may be killed before the summary.
            for line in &self.remains[earlier_remains..] {
                printer.line(format!("    not returned in {line}"));
            }
            self.runs.push(run);
        }
        let ledgers = Box::pin(diagnosis::check_ledgers(self.nation, &earlier_ledgers)).await;
        if let Some(last) = self.runs.last_mut() {
            last.ledger_violation = ledgers.clone().err();
        }
        let (Ok(ledgers) | Err(ledgers)) = ledgers;

        let mut settings = scope(self.nation);
        settings.push(setting("Partners", "外部系统", self.describe_partners()));
        if self.tester.is_some() {
            settings.push(setting("SMS", "短信", "read on the test phones by the tester".to_owned()));
        }
        settings.extend(summary::given(&self.runs).map(|line| setting("Given", "已具备", line)));
        settings.push(setting("Money", "资金", format!("at most {} yuan moved", budget.total())));
        settings.extend(self.remains.iter().map(|line| setting("Not returned", "未退回", line.clone())));
        settings.push(setting("Ledgers at the end", "结束时的账簿", ledgers.clone()));
        let duration_ms = started.elapsed().as_millis() as u64;
        let page = report::page(&Report {
            version: env!("CARGO_PKG_VERSION"),
            command: &self.command(self.arguments.flow.iter().map(String::as_str)),
            started_at_ms: started_at_ms.cast_signed(),
            duration_ms,
            settings,
            runs: &self.runs,
        });
        printer.line(format!("\nLedgers: {ledgers}"));
        printer.line(if self.remains.is_empty() { "Everything is returned." } else { "Not returned:" });
        for line in &self.remains {
            printer.line(format!("  {line}"));
        }
        write_reports(
            self.arguments,
            &page,
            &junit::document(&Vec::from_iter(self.runs.iter().map(junit::Suite::of))),
        )?;
        self.conclude(duration_ms / 1_000, printer)
    }

    /// Plans, runs and cleans up one flow. An error precedes its first step.
    async fn run_flow(&mut self, script: &Script, turn: usize) -> Result<RunResult, String> {
        if self.is_interrupted.load(Ordering::Relaxed) {
            return Ok(mpss_steps::unperformed(script, mpss_steps::INTERRUPTED));
        }
        let nation = self.nation;
        let partners = &self.partners;
        Box::pin(nation.check_sessions()).await?;
        let plan = &Box::pin(Plan::make(nation, script, &self.unproven, turn)).await?;
        let bed = DeployedTestBed::new(nation, partners, plan, self.tester.as_ref(), &self.is_interrupted);
        let bed = Box::pin(bed).await?;
        let mut run = Box::pin(mpss_steps::run(&bed, &plan.script)).await;
        let changes = Box::pin(bed.into_changes()).await;
        let clean_up = CleanUp { nation, partners, plan, changes, kept: Vec::new().into() };
        let Remains { mut kept, failures } = Box::pin(clean_up.run()).await;
        if !failures.is_empty() {
            run.error = Some(format!("the clean-up has failed; undo by hand: {}", failures.join("; ")));
        }
        let steps = plan.script.steps().zip(run.steps());
        for (step, _) in
            steps.filter(|(step, result)| step.keyword() == "award" && result.actual.starts_with("accepted"))
        {
            kept.push(format!("the prize of line {} is paid: {} yuan", step.line, step.value("prize")));
        }
        self.remains.extend(kept.iter().chain(&failures).map(|line| format!("{}: {line}", run.name)));
        Box::pin(diagnosis::explain(nation, plan, &mut run)).await;
        Ok(run)
    }

    /// Names the partners that simulators or the run itself have replaced.
    fn describe_partners(&self) -> String {
        let environment = &self.nation.environment;
        let keys = &environment.keys;
        let mut names: Vec<_> = environment.simulators.named().map(|(name, _)| name).collect();
        let isags = environment.provinces().flat_map(|(_, province)| &province.merchants);
        let played = [
            ("sp", environment.webhook_listen.is_some()),
            ("upp", !keys.upp.is_empty()),
            ("voice", !keys.voice.is_empty()),
            ("isag", isags.filter_map(|merchant| merchant.isag.as_ref()).any(|isag| isag.url.is_none())),
        ];
        names.extend(played.into_iter().filter(|(_, is_played)| *is_played).map(|(name, _)| name));
        names.sort_unstable();
        names.dedup();
        if names.is_empty() { "all real".to_owned() } else { format!("simulated: {}", names.join(", ")) }
    }

    fn command<'a>(&self, flows: impl Iterator<Item = &'a str>) -> String {
        let flows: String = flows.filter(|name| *name != "all").map(|name| format!(" --flow {name}")).collect();
        format!("mpss accept {}{flows}", self.arguments.environment.display())
    }

    /// Ends the output with the verdict, what was not checked, and the command that repeats the run or its failures.
    fn conclude(&self, seconds: u64, printer: &mut Printer) -> Result<(), Failure> {
        let verdict = Verdict::of(&self.runs);
        let mut lines = vec![format!("{}: {}; {seconds} s", verdict.word(), summary::counts(&self.runs))];
        if !self.remains.is_empty() {
            lines.push(format!("Not returned: {} items, listed above", self.remains.len()));
        }
        lines.push("Not checked:".to_owned());
        lines.extend(summary::unperformed(&self.runs).iter().map(|line| format!("  {line}")));
        if let Some(names) = self.describe_partners().strip_prefix("simulated: ") {
            lines.push(format!("  the real partners behind: {names}"));
        }
        lines.push("  behaviour under faults and load".to_owned());
        lines.push(format!("Report: {}", self.arguments.report.display()));
        let failed: Vec<_> = self.runs.iter().filter(|run| run.has_failed()).map(|run| run.name.as_str()).collect();
        let flows = if failed.is_empty() { self.arguments.flow.iter().map(String::as_str).collect() } else { failed };
        lines.push(format!("Reproduce: {}", self.command(flows.into_iter())));

        let may_skip = !self.arguments.no_skips && !self.is_interrupted.load(Ordering::Relaxed);
        printer.line("");
        if verdict != Verdict::Passed && !(verdict == Verdict::Incomplete && may_skip) {
            return Err(Failure::check(lines.join("\n")));
        }
        lines[0] = printer.paint(if verdict == Verdict::Passed { Paint::Success } else { Paint::Warning }, &lines[0]);
        printer.line(lines.join("\n"));
        Ok(())
    }
}
