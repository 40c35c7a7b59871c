//! Timeline of a run: throughput, latency, faults and machine status, stacked on one axis of virtual time.
//!
//! ```text
//!  gutter │ start of workload, end of faults
//!  1/s    │ ▂▃▅ done, refused, unknown
//!  ms     │ p50, p99, maximum
//!  steps  │ passed, failed
//!  faults │ one lane per kind
//!  44-1   │ one lane per machine
//! ```
//!
//! The gutter and the plot are separate drawings of the same height, so that the gutter stays visible when the plot is
//! scrolled on a small screen.

use super::svg::{Area, Svg, truncated};
use super::{figures, lanes, numbers, panels, scale};
use crate::record::{Operation, Record};

/// Width of the label gutter, in pixels.
const GUTTER: i64 = 164;
/// Width of the time axis, in pixels.
const PLOT: i64 = 990;
/// Right margin for the last tick label, in pixels.
const MARGIN: i64 = 22;

/// The gutter and plot as SVG, with the values for their caption.
#[derive(Debug)]
pub(crate) struct Timeline {
    pub(crate) gutter: String,
    pub(crate) plot: String,
    /// Length of a bucket, as text.
    pub(crate) bucket: String,
    /// Number of requests that ended before the workload started and are not drawn.
    pub(crate) before_open: usize,
}

/// A drawing that grows downwards.
#[derive(Debug)]
pub(crate) struct Canvas {
    pub(crate) time: scale::TimeScale,
    pub(crate) gutter: Svg,
    pub(crate) plot: Svg,
    pub(crate) y: i64,
}

impl Canvas {
    /// Draws a section heading and advances `y` past it.
    pub(crate) fn heading(&mut self, chinese: &str, english: &str, more: &str) {
        self.gutter.text("h", (0, self.y + 13), chinese);
        self.gutter.text("h2", (0, self.y + 29), english);
        self.plot.text("t say", (0, self.y + 13), more);
        self.y += 22;
    }

    /// Draws a right-aligned label in the gutter.
    pub(crate) fn label(&mut self, y: i64, label: &str) {
        self.gutter.text("t end", (GUTTER - 8, y), &truncated(label, GUTTER - 8));
    }

    /// Draws a horizontal line across the plot.
    pub(crate) fn rule(&mut self, class: &str, y: i64) {
        self.plot.line_below(class, (0, y), (self.time.width, y));
    }

    /// Draws the tick labels of the time axis.
    pub(crate) fn axis(&mut self) {
        let (marks, step) = self.time.marks();
        for at in marks {
            let x = self.time.x(at);
            let side = if x < 20 { "t" } else { "t middle" };
            self.plot.text(side, (x, self.y + 14), &numbers::mark(at, step));
        }
        self.y += 30;
    }
}

/// Draws the timeline of `record`.
pub(crate) fn timeline(record: &Record) -> Timeline {
    let last_end = record.operations.iter().map(|operation| operation.at_ms.saturating_add(operation.took_ms)).max();
    // Limit the axis to twice the run's duration, or a request that never ended would squeeze everything else into one
    // pixel. Requests that end later count in the last bucket.
    let whole = record.virtual_ms.max(last_end.unwrap_or(0).min(record.virtual_ms.saturating_mul(2))).max(1_000);
    let bucket_ms = scale::bucket_ms(whole);
    let until_ms = (whole - 1) / bucket_ms * bucket_ms + bucket_ms;
    let time = scale::TimeScale { width: PLOT, until_ms };
    let mut canvas = Canvas { time, gutter: Svg::default(), plot: Svg::default(), y: 0 };

    // Set-up requests come in one burst that would dwarf the workload, so they are omitted.
    let ended_ms = |operation: &Operation| operation.at_ms.saturating_add(operation.took_ms);
    let drawn: Vec<&Operation> =
        record.operations.iter().filter(|operation| ended_ms(operation) >= record.workload_start_ms).collect();
    let buckets = figures::buckets(&drawn, bucket_ms, until_ms - 1);
    let kinds = lanes::kinds(&record.faults);
    let moments = moments(&mut canvas, record);
    panels::requests(&mut canvas, record, &kinds, &buckets, bucket_ms);
    lanes::steps(&mut canvas, record);
    lanes::faults(&mut canvas, record, &kinds);
    lanes::provinces(&mut canvas, record, &kinds);

    let height = canvas.y;
    let (marks, _) = time.marks();
    for at in marks {
        let x = time.x(at);
        canvas.plot.line_below("grid", (x, 40), (x, height - 26));
    }
    for x in moments {
        canvas.plot.line_below("moment", (x, 4), (x, height - 26));
    }
    canvas.plot.open("cross", "");
    canvas.plot.line("crossline", (0, 30), (0, height - 26));
    canvas.plot.close();
    Timeline {
        gutter: canvas.gutter.finish("gutter", (GUTTER, height), "row labels"),
        plot: canvas.plot.finish("plot", (PLOT + MARGIN, height), "requests, latency, faults and machines over time"),
        before_open: record.operations.len() - drawn.len(),
        bucket: if bucket_ms == 1_000 { "1 s".to_owned() } else { numbers::length(bucket_ms) },
    }
}

/// Labels the start of the workload and the end of the faults, and returns their x coordinates.
fn moments(canvas: &mut Canvas, record: &Record) -> Vec<i64> {
    let mut lines = Vec::new();
    let named = [("负载开始 workload starts", record.workload_start_ms), ("故障恢复 faults healed", record.healed_ms)];
    for (row, (name, at)) in (0_i64..).zip(named) {
        if at == 0 || at > canvas.time.until_ms {
            continue;
        }
        let x = canvas.time.x(at);
        let label = format!("{name} {} s", numbers::clock(at));
        let (class, label_x) = if x > PLOT - 220 { ("moment-label end", x - 5) } else { ("moment-label", x + 5) };
        canvas.plot.text(class, (label_x, 12 + row * 14), &label);
        lines.push(x);
    }
    canvas.y += 34;
    lines
}

/// Returns the rectangle between two x coordinates, at least one pixel wide.
pub(crate) const fn between(x1: i64, x2: i64, y: i64, height: i64) -> Area {
    let width = if x2 - x1 < 1 { 1 } else { x2 - x1 };
    Area { x: x1, y, width, height }
}
