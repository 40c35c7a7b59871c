//! Self-contained HTML report of one run.

use askama::Template;
use mpss_diagrams::sequence::province_colour;
use mpss_steps::report::{cases, rendered};
use mpss_steps::{StepStatus, Title};

use super::machines::{self, Machine, failovers, leader_changes};
use super::{coverage, figures, labels, lanes, numbers, order_diagram, timeline};
use crate::record::{Line, OrderStory, Province, Record, RunResult};

/// Maximum number of order stories on a page.
const STORIES: usize = 24;
/// Maximum number of violations shown.
const VIOLATIONS: usize = 50;
/// Maximum number of event log lines shown: half from the start and half from the end.
const LINES: usize = 6_000;
/// Number of flows above which the coverage matrix uses narrow columns.
const DENSE: usize = 14;
/// Maximum number of lines shown around one violation.
const AROUND: usize = 200;

#[derive(Template)]
#[template(path = "run.html")]
struct Page<'a> {
    record: &'a Record,
    result: ResultView,
    sub: String,
    wall_clock: String,
    tiles: Vec<Tile>,
    provinces: Vec<ProvinceView<'a>>,
    steps: StepsView,
    violations: Vec<ViolationView<'a>>,
    violations_left_out: usize,
    timeline: timeline::Timeline,
    kinds: Vec<KindView<'a>>,
    flows: Vec<FlowView>,
    coverage: CoverageView,
    counts: Vec<CountView<'a>>,
    seen: Vec<CountView<'a>>,
    never_seen: usize,
    stories: Vec<StoryView<'a>>,
    stories_left_out: usize,
    lines: LinesView<'a>,
}

/// CSS class, labels and symbol of a result.
pub(super) struct ResultView {
    pub(super) class: &'static str,
    pub(super) chinese: &'static str,
    pub(super) english: &'static str,
    pub(super) sign: &'static str,
}

/// One key figure in the page header.
pub(super) struct Tile {
    pub(super) chinese: &'static str,
    pub(super) english: &'static str,
    pub(super) figure: String,
    pub(super) more: String,
}

struct ProvinceView<'a> {
    colour: usize,
    name: String,
    code: &'a str,
    machines: &'a [String],
}

#[derive(Default)]
struct StepsView {
    title: Title,
    summary: String,
    /// Virtual time of the first step.
    start: String,
    /// The cases in HTML; empty if the scenario has no steps.
    cases: String,
    /// Whether the steps precede the violations. A violation that no step explains comes first.
    is_first: bool,
}

struct ViolationView<'a> {
    property: &'a str,
    clause: &'a str,
    what: &'a str,
    at: String,
    around: LinesView<'a>,
}

struct KindView<'a> {
    kind: &'a str,
    chinese: &'static str,
    colour: usize,
    times: String,
}

struct FlowView {
    name: String,
    chinese: &'static str,
    all: String,
    done: String,
    refused: String,
    unknown: String,
    p50: String,
    p99: String,
    max: String,
    sent: String,
    codes: Vec<(String, String)>,
    /// Widths of the done, refused and unknown segments of the bar, in percent.
    bar: [u64; 3],
}

struct CoverageView {
    /// Each flow's name, split so that it can wrap in a narrow column, and its Chinese label.
    flows: Vec<(Vec<String>, &'static str)>,
    rows: Vec<CoverageRow>,
    calm: Vec<String>,
    all: Vec<String>,
    /// Whether there are so many flows that their names are rotated.
    dense: bool,
    never: usize,
    pairs: usize,
}

struct CoverageRow {
    kind: String,
    chinese: &'static str,
    injected: String,
    cells: Vec<Cell>,
}

struct Cell {
    heat: u32,
    figure: String,
    title: String,
}

struct CountView<'a> {
    name: &'a str,
    times: u64,
    figure: String,
}

struct StoryView<'a> {
    story: &'a OrderStory,
    chinese: &'static str,
    number: usize,
    summary: String,
    drawing: String,
}

/// Event log lines, without the middle part if there are too many.
struct LinesView<'a> {
    first: Vec<(String, &'a str)>,
    left_out: usize,
    last: Vec<(String, &'a str)>,
    all: usize,
}

impl<'a> LinesView<'a> {
    fn of(lines: &'a [Line], most: usize) -> Self {
        let format_lines = |lines: &'a [Line]| -> Vec<(String, &'a str)> {
            lines.iter().map(|line| (numbers::clock(line.at_ms), line.what.as_str())).collect()
        };
        let all = lines.len();
        if all <= most {
            return Self { first: format_lines(lines), left_out: 0, last: Vec::new(), all };
        }
        let half = most / 2;
        Self {
            first: format_lines(&lines[..half]),
            left_out: all - 2 * half,
            last: format_lines(&lines[all - half..]),
            all,
        }
    }
}

/// Renders the report. The output depends only on `record`.
#[must_use]
pub fn page(record: &Record) -> String {
    let machines = machines::machines(record);
    let coverage = coverage_of(record);
    let stories = record.stories.iter().take(STORIES).enumerate();
    let counts: Vec<CountView<'_>> = record.counts.iter().map(count).collect();
    let seen: Vec<CountView<'_>> = record.coverage.iter().map(count).collect();
    let page = Page {
        record,
        result: result_view(record.result),
        sub: sub(record),
        wall_clock: numbers::wall_clock(record.began_at_ms),
        tiles: tiles(record),
        provinces: provinces(record),
        steps: steps_view(record),
        violations: record.violations.iter().take(VIOLATIONS).map(violation).collect(),
        violations_left_out: record.violations.len().saturating_sub(VIOLATIONS),
        timeline: timeline::timeline(record),
        kinds: kinds(record),
        flows: figures::flows(&record.operations).into_iter().map(flow).collect(),
        coverage,
        never_seen: seen.iter().filter(|count| count.times == 0).count(),
        counts,
        seen,
        stories: stories.map(|(index, story)| story_view(index + 1, story, record, &machines)).collect(),
        stories_left_out: record.stories.len().saturating_sub(STORIES),
        lines: LinesView::of(&record.lines, LINES),
    };
    rendered(&page)
}

fn steps_view(record: &Record) -> StepsView {
    let Some(run) = &record.steps else { return StepsView::default() };
    let provinces: Vec<&str> = record.provinces.iter().map(|province| province.code.as_str()).collect();
    let passed = run.steps().filter(|step| step.status == StepStatus::Passed).count();
    StepsView {
        title: run.title.clone(),
        summary: format!("{passed} of {} steps passed", run.steps().count()),
        start: numbers::clock(run.steps().next().map_or(0, |step| step.start_ms)),
        cases: cases(run, &provinces),
        is_first: record.violations.is_empty() || run.failed_step().is_some(),
    }
}

pub(super) fn result_view(check_result: RunResult) -> ResultView {
    let (chinese, english, sign) = labels::run_result(check_result);
    let class = match check_result {
        RunResult::Passed => "passed",
        RunResult::Violated => "violated",
        RunResult::Inconclusive => "inconclusive",
    };
    ResultView { class, chinese, english, sign }
}

fn sub(record: &Record) -> String {
    let machines: usize = record.provinces.iter().map(|province| province.machines.len()).sum();
    format!(
        "{} provinces, {machines} machines; {} of virtual time in {} – {} real time",
        record.provinces.len(),
        numbers::length(record.virtual_ms),
        numbers::length(record.real_ms),
        numbers::times(record.virtual_ms, record.real_ms),
    )
}

fn tiles(record: &Record) -> Vec<Tile> {
    let ended = figures::OutcomeCounts::of(&record.operations);
    let mut took: Vec<u64> = record.operations.iter().map(|operation| operation.took_ms).collect();
    let took = figures::Latencies::of(&mut took);
    let failovers = failovers(record);
    let longest = failovers.iter().max_by_key(|failover| failover.took_ms);
    let tile = |chinese, english, figure, more| Tile { chinese, english, figure, more };
    vec![
        tile(
            "请求",
            "requests",
            numbers::grouped(ended.all()),
            format!("{} done", numbers::share(ended.done, ended.all())),
        ),
        tile("拒绝", "refused", numbers::grouped(ended.refused), numbers::share(ended.refused, ended.all())),
        tile("未知", "unknown", numbers::grouped(ended.unknown), numbers::share(ended.unknown, ended.all())),
        tile("延迟", "median", numbers::length(took.p50), format!("p99 {}", numbers::length(took.p99))),
        tile(
            "故障",
            "faults",
            numbers::grouped(count_of(record.faults.len())),
            format!("{} kinds", lanes::kinds(&record.faults).all().count()),
        ),
        tile(
            "主节点切换",
            "leader changes",
            numbers::grouped(leader_changes(record)),
            longest.map_or_else(
                || "no failover".to_owned(),
                |longest| format!("longest {}", numbers::length(longest.took_ms)),
            ),
        ),
    ]
}

fn count_of(many: usize) -> u64 {
    u64::try_from(many).unwrap_or(u64::MAX)
}

fn provinces(record: &Record) -> Vec<ProvinceView<'_>> {
    record.provinces.iter().enumerate().map(|(index, province)| province_view(index, province)).collect()
}

fn province_view(index: usize, province: &Province) -> ProvinceView<'_> {
    ProvinceView {
        colour: province_colour(index),
        name: labels::province(province),
        code: &province.code,
        machines: &province.machines,
    }
}

fn violation(violation: &crate::record::Violation) -> ViolationView<'_> {
    ViolationView {
        property: &violation.property,
        clause: &violation.clause,
        what: &violation.what,
        at: numbers::clock(violation.at_ms),
        around: LinesView::of(&violation.context, AROUND),
    }
}

fn kinds(record: &Record) -> Vec<KindView<'_>> {
    let known = lanes::kinds(&record.faults);
    let mut views: Vec<KindView<'_>> = Vec::new();
    for fault in &record.faults {
        if views.iter().any(|view| view.kind == fault.kind) {
            continue;
        }
        let times = known.all().find(|(kind, ..)| *kind == fault.kind).map_or(0, |(.., times)| times);
        views.push(KindView {
            kind: &fault.kind,
            chinese: labels::fault_zh(&fault.kind),
            colour: known.colour(&fault.kind),
            times: numbers::grouped(times),
        });
    }
    views.sort_by_key(|view| view.kind);
    views
}

fn flow(flow: figures::Flow) -> FlowView {
    let all = flow.ended.all();
    let percent = |part: u64| part.saturating_mul(100).div_ceil(all.max(1));
    let bar = [percent(flow.ended.done), percent(flow.ended.refused), percent(flow.ended.unknown)];
    FlowView {
        chinese: labels::flow_zh(&flow.name),
        name: flow.name,
        all: numbers::grouped(all),
        done: numbers::grouped(flow.ended.done),
        refused: numbers::grouped(flow.ended.refused),
        unknown: numbers::grouped(flow.ended.unknown),
        p50: numbers::grouped(flow.took.p50),
        p99: numbers::grouped(flow.took.p99),
        max: numbers::grouped(flow.took.max),
        sent: numbers::grouped(flow.sent),
        codes: flow.codes.into_iter().map(|(code, times)| (code, numbers::grouped(times))).collect(),
        bar,
    }
}

fn coverage_of(record: &Record) -> CoverageView {
    let found = coverage::coverage(&record.faults, &record.operations);
    let never = found.never();
    let most = found.rows.iter().flat_map(|row| &row.met).max().copied().unwrap_or(0);
    let cell = |kind: &str, flow: &str, met: u64| Cell {
        heat: heat(met, most),
        figure: numbers::grouped(met),
        title: format!("{met} × {flow} while {kind}"),
    };
    let row = |row: &coverage::Row| CoverageRow {
        kind: row.kind.clone(),
        chinese: labels::fault_zh(&row.kind),
        injected: numbers::grouped(row.injected),
        cells: found.flows.iter().zip(&row.met).map(|(flow, met)| cell(&row.kind, flow, *met)).collect(),
    };
    CoverageView {
        rows: found.rows.iter().map(row).collect(),
        calm: found.calm.iter().map(|times| numbers::grouped(*times)).collect(),
        all: found.all.iter().map(|times| numbers::grouped(*times)).collect(),
        dense: found.flows.len() > DENSE,
        never,
        pairs: found.rows.len() * found.flows.len(),
        flows: found.flows.iter().map(|flow| (pieces(flow), labels::flow_zh(flow))).collect(),
    }
}

fn pieces(name: &str) -> Vec<String> {
    name.split('_').map(str::to_owned).collect()
}

/// Returns the heat level of a cell: 0 for no overlap, otherwise 1 to 5. The scale is logarithmic, because one frequent
/// flow would make all others look alike.
fn heat(met: u64, most: u64) -> u32 {
    if met == 0 {
        return 0;
    }
    let whole = (most.ilog2() + 1).max(1);
    (1 + met.ilog2() * 5 / whole).min(5)
}

fn count<'a>((name, times): (&'a String, &u64)) -> CountView<'a> {
    CountView { name, times: *times, figure: numbers::grouped(*times) }
}

fn story_view<'a>(
    number: usize,
    story: &'a OrderStory,
    record: &Record,
    machines: &std::collections::BTreeMap<String, Machine>,
) -> StoryView<'a> {
    let lost = story.hops.iter().filter(|hop| hop.arrived_ms.is_none()).count();
    let times = || story.hops.iter().map(|hop| hop.at_ms).chain(story.steps.iter().map(|step| step.at_ms));
    let duration_ms = times().max().unwrap_or(0) - times().min().unwrap_or(0);
    let summary = format!(
        "{} messages, {lost} lost; {} recorded; {}",
        story.hops.len(),
        story.steps.len(),
        numbers::length(duration_ms)
    );
    let drawing = order_diagram::diagram(story, record, machines).to_html();
    StoryView { story, chinese: labels::flow_zh(&story.flow), number, summary, drawing }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test")]

    use super::*;

    #[test]
    fn heat_is_logarithmic_and_zero_only_without_overlap() {
        assert_eq!([0, 1, 2, 40, 999, 1_000].map(|met| heat(met, 1_000)), [0, 1, 1, 3, 5, 5]);
        assert_eq!((heat(1, 1), heat(0, 0)), (1, 0));
    }
}
