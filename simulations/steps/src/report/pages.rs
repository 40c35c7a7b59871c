//! The acceptance report, and the page of a single flow.

use askama::Template;
use mpss_diagrams::numbers;

use super::cases::{FAILED, NOT_RUN, PASSED, Verdict, cases, rendered};
use super::timeline::{duration_ms, timelines};
use crate::flows::FLOWS;
use crate::result::{CaseKind, RunResult, StepResult, StepStatus, Title};

/// The codes of all provinces. The position of a code selects its colour, which is thus the same in every report.
const PROVINCES: &str =
    "00 11 44 51 31 32 33 37 12 13 14 15 21 22 23 34 35 36 41 42 43 45 46 50 52 53 54 61 62 63 64 65";

/// The content of an acceptance report.
#[derive(Debug, Clone)]
pub struct Report<'a> {
    /// The version of the binary.
    pub version: &'a str,
    /// The command line that repeats the test.
    pub command: &'a str,
    /// The start time, in ms since the Unix epoch.
    pub started_at_ms: i64,
    /// The duration, in ms.
    pub duration_ms: u64,
    /// The names and values of the test bed's settings.
    pub settings: Vec<(Title, String)>,
    /// The results of the flows that were run.
    pub runs: &'a [RunResult],
}

#[derive(Template)]
#[template(path = "report.html")]
struct ReportPage<'a> {
    report: &'a Report<'a>,
    verdict: Verdict,
    passed: usize,
    total: usize,
    /// The number of the specification's flows that were run.
    covered: usize,
    /// The number of flows in the specification.
    specified: usize,
    started_at: String,
    /// Chinese label, English label and figure.
    tiles: Vec<(&'static str, &'static str, String)>,
    skip_causes: Vec<SkipCause<'a>>,
    flows: Vec<FlowView>,
}

#[derive(Template)]
#[template(path = "flow.html")]
struct FlowPage<'a> {
    flow: FlowView,
    style_url: &'a str,
    back_url: &'a str,
}

struct FlowView {
    name: String,
    title: Title,
    verdict: Verdict,
    /// The results of the normal cases.
    normal: Vec<Verdict>,
    /// The results of the failure cases.
    failure: Vec<Verdict>,
    steps: String,
    took: String,
    /// The failed step with its expected and actual result, or the error; empty if the flow passed.
    problem: String,
    /// The cases in HTML.
    cases: String,
}

/// Renders the acceptance report as one self-contained HTML file. Unless every flow of the specification has a run, it
/// is marked as partial.
#[must_use]
pub fn page(report: &Report<'_>) -> String {
    let flows: Vec<FlowView> = report.runs.iter().map(flow_view).collect();
    let covered = FLOWS.iter().filter(|flow| report.runs.iter().any(|run| run.name == flow.number)).count();
    let count = |verdict: Verdict| flows.iter().filter(|flow| flow.verdict == verdict).count();
    let passed = count(PASSED);
    let total = flows.len();
    let specified = FLOWS.len();
    let verdict = match (count(FAILED), total) {
        (0, 0) => NOT_RUN,
        (0, _) => Verdict::of_steps(report.runs.iter().flat_map(RunResult::steps)),
        _ => FAILED,
    };
    let skip_causes = skip_causes(report.runs);
    let tiles = tiles(report, &flows, passed);
    let started_at = numbers::wall_clock(report.started_at_ms);
    rendered(&ReportPage { report, verdict, passed, total, covered, specified, started_at, tiles, skip_causes, flows })
}

/// A reason why steps could not be performed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SkipCause<'a> {
    /// The reason.
    pub reason: &'a str,
    /// The number of steps, including those that depend on them.
    pub steps: usize,
    /// The names of their flows.
    pub flows: Vec<&'a str>,
}

/// Groups the steps that could not be performed by their reason, in the order of first occurrence.
#[must_use]
pub fn skip_causes(runs: &[RunResult]) -> Vec<SkipCause<'_>> {
    let mut causes = Vec::<SkipCause<'_>>::new();
    for run in runs {
        for reason in run.steps().filter_map(StepResult::skip_cause) {
            match causes.iter_mut().find(|cause| cause.reason == reason) {
                Some(cause) => {
                    cause.steps += 1;
                    cause.flows.push(&run.name);
                    cause.flows.dedup();
                }
                None => causes.push(SkipCause { reason, steps: 1, flows: vec![&run.name] }),
            }
        }
    }
    causes
}

/// Renders one flow as a page with neither a script nor inline styles. `style_url` must serve [`STYLE`](super::STYLE),
/// and `back_url` is the target of the link back.
#[must_use]
pub fn flow_page(run: &RunResult, style_url: &str, back_url: &str) -> String {
    let flow = flow_view(run);
    rendered(&FlowPage { flow, style_url, back_url })
}

/// Returns the codes of all provinces, in the order of their colours.
#[must_use]
pub fn provinces() -> Vec<&'static str> {
    PROVINCES.split(' ').collect()
}

fn flow_view(run: &RunResult) -> FlowView {
    let provinces = provinces();
    let problem = run.failed_step().map(ToString::to_string).or_else(|| run.ledger_violation.clone());
    let timelines = timelines(run);
    let verdicts = |kind: CaseKind| -> Vec<Verdict> {
        let of_kind = timelines.iter().filter(|timeline| timeline.case.kind == kind);
        of_kind.map(|timeline| Verdict::of_steps(&timeline.case.steps)).collect()
    };
    FlowView {
        name: run.name.clone(),
        title: run.title.clone(),
        verdict: if run.has_failed() { FAILED } else { Verdict::of_steps(run.steps()) },
        normal: verdicts(CaseKind::Normal),
        failure: verdicts(CaseKind::Failure),
        steps: format!("{} / {}", passed_steps(run), run.steps().count()),
        took: numbers::length(duration_ms(run.steps())),
        problem: problem.or_else(|| run.error.clone()).unwrap_or_default(),
        cases: cases(run, &provinces),
    }
}

fn passed_steps(run: &RunResult) -> usize {
    run.count(StepStatus::Passed)
}

fn tiles(report: &Report<'_>, flows: &[FlowView], passed: usize) -> Vec<(&'static str, &'static str, String)> {
    let all_cases = || report.runs.iter().flat_map(|run| &run.cases);
    let steps: usize = all_cases().map(|case| case.steps.len()).sum();
    let verdicts: Vec<Verdict> =
        flows.iter().flat_map(|flow| flow.normal.iter().chain(&flow.failure)).copied().collect();
    let passed_cases = verdicts.iter().filter(|verdict| **verdict == PASSED).count();
    vec![
        ("流程", "flows", format!("{passed} / {}", flows.len())),
        ("用例", "cases", format!("{passed_cases} / {}", verdicts.len())),
        ("步骤", "steps", format!("{} / {steps}", report.runs.iter().map(passed_steps).sum::<usize>())),
        ("分录", "postings", all_cases().map(|case| case.postings.len()).sum::<usize>().to_string()),
        ("话单", "CDRs", all_cases().map(|case| case.cdrs.len()).sum::<usize>().to_string()),
        ("用时", "duration", numbers::length(report.duration_ms)),
    ]
}
