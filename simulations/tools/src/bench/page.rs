//! A self-contained HTML page with plots, in the style of the acceptance report.

use std::path::Path;

use askama::Template;
use mpss_diagrams::numbers;
use mpss_diagrams::scale::{LogScale, TimeScale};
use mpss_diagrams::svg::{Area, Svg, truncated};

use super::latency::{Second, ms};
use super::spikes::Spike;
use crate::command_line::{BenchArguments, Failure, Printer};

/// Width of a plot, and of the labels on its left and its right, in pixels.
const PLOT: i64 = 860;
const LEFT: i64 = 170;
const RIGHT: i64 = 110;
/// Space above and below a plot, in pixels.
const MARGIN: i64 = 22;
/// Distance between two bars, and height of a time series, in pixels.
const ROW: i64 = 18;
const HEIGHT: i64 = 180;
/// The latency at the bottom of a time series, in µs.
const FLOOR_US: u64 = 100;

/// The content of a page. The template escapes all of it except the plots, which escape their own text.
#[derive(Default, Template)]
#[template(path = "bench/report.html")]
pub(super) struct Page {
    pub(super) title: &'static str,
    /// The reason why the run failed, if it did.
    pub(super) violation: Option<String>,
    /// The headline figures: six, or none.
    pub(super) tiles: Vec<(&'static str, String)>,
    pub(super) settings: Vec<(&'static str, String)>,
    pub(super) goals: Vec<Goal>,
    pub(super) sections: Vec<Section>,
}

/// A figure and its goal.
pub(super) struct Goal {
    name: &'static str,
    measured: String,
    target: String,
    is_met: bool,
}

impl Goal {
    pub(super) fn at_least(name: &'static str, value: u64, least: u64, format: impl Fn(u64) -> String) -> Self {
        Self { name, measured: format(value), target: format!("≥ {}", format(least)), is_met: value >= least }
    }

    pub(super) fn at_most(name: &'static str, value: u64, most: u64, format: impl Fn(u64) -> String) -> Self {
        Self { name, measured: format(value), target: format!("≤ {}", format(most)), is_met: value <= most }
    }
}

/// A heading with a plot, a table, or both.
#[derive(Default)]
pub(super) struct Section {
    pub(super) title: String,
    pub(super) lead: String,
    /// The result of [`bars`], [`time_series`] or [`curve`].
    pub(super) plot: String,
    pub(super) columns: Vec<&'static str>,
    pub(super) rows: Vec<Vec<String>>,
}

impl Section {
    pub(super) fn new(title: impl Into<String>, lead: impl Into<String>) -> Self {
        Self { title: title.into(), lead: lead.into(), ..Self::default() }
    }
}

impl Page {
    /// Adds the version, the time and the load that all runs share, writes the page, and prints its path.
    pub(super) fn write(mut self, arguments: &BenchArguments, printer: &mut Printer) -> Result<(), Failure> {
        let build = if cfg!(debug_assertions) { "unoptimised" } else { "optimised" };
        let (connections, target) = (arguments.connections, format!("{:?}", arguments.target).to_lowercase());
        self.settings.extend([
            ("Connections", format!("{connections}, target {target}")),
            ("Version", format!("{}, {build}", env!("CARGO_PKG_VERSION"))),
            ("Time", numbers::wall_clock(jiff::Timestamp::now().as_millisecond())),
        ]);
        self.settings.extend(arguments.set.iter().map(|line| ("Setting", line.clone())));
        let path: &Path = &arguments.html;
        let written = std::fs::write(path, self.to_string());
        written.map_err(|error| Failure::usage(format!("--report {}: {error}", path.display())))?;
        printer.line(format!("Report: {}", std::path::absolute(path).as_deref().unwrap_or(path).display()));
        Ok(())
    }
}

/// One bar of a plot.
pub(super) struct Bar {
    pub(super) name: String,
    pub(super) value: u64,
    /// Whether the bar is coloured rather than grey.
    pub(super) is_strong: bool,
}

/// Draws groups of horizontal bars, and a line at `goal`. `label` is the text for screen readers.
pub(super) fn bars(label: &str, groups: &[Vec<Bar>], goal: Option<u64>, format: impl Fn(u64) -> String) -> String {
    let most = groups.iter().flatten().map(|bar| bar.value).chain(goal).max().unwrap_or(0).max(1);
    let length = |value: u64| (value.saturating_mul(PLOT.cast_unsigned()) / most).cast_signed();
    let (mut svg, mut y) = (Svg::default(), MARGIN);
    for group in groups {
        for bar in group {
            let (width, text) = (length(bar.value).max(1), format(bar.value));
            svg.text("t end", (LEFT - 8, y + 11), &truncated(&bar.name, LEFT - 8));
            let area = Area { x: LEFT, y, width, height: ROW - 4 };
            svg.area_below(if bar.is_strong { "bar" } else { "alive" }, area, &format!("{}: {text}", bar.name));
            svg.text("say", (LEFT + width + 6, y + 11), &text);
            y += ROW;
        }
        y += ROW / 2;
    }
    if let Some(goal) = goal {
        let x = LEFT + length(goal);
        svg.line_below("moment", (x, MARGIN - 6), (x, y));
        svg.text("moment-label middle", (x, MARGIN - 10), &format!("goal {}", format(goal)));
    }
    svg.finish("plot", (LEFT + PLOT + RIGHT, y), label)
}

/// Draws the p50 and the p99 of each second on a logarithmic scale, with a dot on each spike.
pub(super) fn time_series(label: &str, seconds: &[Second], spikes: &[Spike]) -> String {
    let highest = seconds.iter().map(|second| second.p99_us).max().unwrap_or(0).div_ceil(FLOOR_US);
    let mut powers = std::iter::successors(Some(100_u64), |power| power.checked_mul(10));
    let scale = LogScale { height: HEIGHT, most: powers.find(|power| *power >= highest).unwrap_or(highest) };
    let time = TimeScale { width: PLOT, until_ms: seconds.len() as u64 * 1_000 };
    let x = |second: usize| LEFT + time.x(second as u64 * 1_000);
    let y = |us: u64| MARGIN + HEIGHT - scale.rise(us / FLOOR_US);

    let mut svg = Svg::default();
    for us in scale.marks().into_iter().map(|mark| mark.saturating_mul(FLOOR_US)) {
        svg.line_below(if us == FLOOR_US { "rule" } else { "grid" }, (LEFT, y(us)), (LEFT + PLOT, y(us)));
        svg.text("t end", (LEFT - 8, y(us) + 4), &format!("{} ms", ms(us).trim_end_matches(".00")));
    }
    let (marks, step) = time.marks();
    for at in marks {
        svg.text("t middle", (LEFT + time.x(at), MARGIN + HEIGHT + 16), &numbers::mark(at, step));
    }
    let mut p50 = Vec::new();
    let mut p99 = Vec::new();
    let mut command = 'M';
    for (index, second) in seconds.iter().enumerate() {
        // A second without requests leaves a gap.
        if second.count == 0 {
            command = 'M';
            continue;
        }
        let left = x(index);
        let right = x(index + 1);
        let middle = y(second.p50_us);
        let high = y(second.p99_us);
        let title = format!("second {index}: p50 {} ms, p99 {} ms", ms(second.p50_us), ms(second.p99_us));
        svg.area("spread", Area { x: left, y: high, width: right - left, height: middle - high }, &title);
        p50.push(format!("{command}{left} {middle}H{right}"));
        p99.push(format!("{command}{left} {high}H{right}"));
        command = 'L';
    }
    svg.path("p99", &p99.concat(), "p99");
    svg.path("p50", &p50.concat(), "p50");
    for spike in spikes {
        let Some(second) = seconds.get(spike.second) else { continue };
        svg.open("spike", &spike.to_string());
        svg.dot("spike", (i64::midpoint(x(spike.second), x(spike.second + 1)), y(second.p99_us)), 4);
        svg.close();
    }
    svg.finish("plot", (LEFT + PLOT + RIGHT, HEIGHT + 2 * MARGIN), label)
}

/// Draws one value for each day, from zero upwards.
pub(super) fn curve(label: &str, days: &[u64], format: impl Fn(u64) -> String) -> String {
    let most = days.iter().copied().max().unwrap_or(0).max(1);
    let x = |day: usize| LEFT + (day as u64 * PLOT.cast_unsigned() / days.len().max(1) as u64).cast_signed();
    let y = |value: u64| MARGIN + HEIGHT - (value * HEIGHT.cast_unsigned() / most).cast_signed();
    let mut svg = Svg::default();
    for value in [0, most / 2, most] {
        svg.line_below(if value == 0 { "rule" } else { "grid" }, (LEFT, y(value)), (LEFT + PLOT, y(value)));
        svg.text("t end", (LEFT - 8, y(value) + 4), &format(value));
    }
    for day in (0..=days.len()).step_by(days.len().div_ceil(10).max(1)) {
        svg.text("t middle", (x(day), MARGIN + HEIGHT + 16), &format!("day {day}"));
    }
    let points: Vec<_> = (1..).zip(days).map(|(day, value)| format!("{} {}", x(day), y(*value))).collect();
    svg.path("p50", &format!("M{}", points.join("L")), label);
    svg.finish("plot", (LEFT + PLOT + RIGHT, HEIGHT + 2 * MARGIN), label)
}

/// Returns the text of each element `tag` of a page, without that of its children.
#[cfg(test)]
pub(super) fn texts(page: &Page, tag: &str) -> Vec<String> {
    let html = page.to_string();
    let document = roxmltree::Document::parse(html.trim_start_matches("<!DOCTYPE html>")).expect("a well-formed page");
    let elements = document.descendants().filter(|node| node.has_tag_name(tag));
    elements.map(|node| node.text().unwrap_or_default().to_owned()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn longest_bar_fills_the_plot_unless_the_goal_is_higher() {
        let groups = [vec![Bar { name: "a".to_owned(), value: 50, is_strong: true }]];
        let draw = |goal| bars("", &groups, goal, |value| value.to_string());
        assert!(draw(None).contains(&format!("width=\"{PLOT}\"")));
        assert!(draw(Some(100)).contains(&format!("width=\"{}\"", PLOT / 2)));
    }

    #[test]
    fn second_without_requests_leaves_a_gap() {
        let seconds = [vec![1_000], vec![1_000], Vec::new(), vec![1_000]].map(Second::of);
        let plot = time_series("", &seconds, &[]);
        assert_eq!((plot.matches('M').count(), plot.matches('L').count()), (4, 2));
    }
}
