//! Swimlanes of the timeline: one for the steps, one per kind of fault and one per machine.

use std::collections::BTreeMap;

use mpss_diagrams::sequence::province_colour;
use mpss_steps::StepStatus;

use super::machines::{self, Machine};
use super::scale::TimeScale;
use super::svg::{Area, truncated};
use super::timeline::{Canvas, between};
use super::{labels, numbers};
use crate::record::{FaultSpan, Province, Record};

/// Number of colours for kinds of faults. With more kinds the colours repeat; the lanes are labelled anyway.
const COLOURS: usize = 9;
/// Maximum number of items listed in one tooltip.
const TOOLTIP_ITEMS_MAX: usize = 6;

/// The kinds of faults in a run, each with its index and count.
#[derive(Debug, Clone)]
pub(crate) struct Kinds(BTreeMap<String, (usize, u64)>);

impl Kinds {
    /// Returns the colour of a kind.
    pub(crate) fn colour(&self, kind: &str) -> usize {
        self.0.get(kind).map_or(0, |(index, _)| index % COLOURS)
    }

    /// Returns each kind with its colour and its number of faults.
    pub(crate) fn all(&self) -> impl Iterator<Item = (&str, usize, u64)> {
        self.0.iter().map(|(kind, (index, times))| (kind.as_str(), index % COLOURS, *times))
    }
}

/// Collects the kinds of `faults`.
pub(crate) fn kinds(faults: &[FaultSpan]) -> Kinds {
    let mut times: BTreeMap<String, u64> = BTreeMap::new();
    for fault in faults {
        *times.entry(fault.kind.clone()).or_default() += 1;
    }
    Kinds(times.into_iter().enumerate().map(|(index, (kind, times))| (kind, (index, times))).collect())
}

/// One period in a lane.
struct Piece {
    from_ms: u64,
    to_ms: u64,
    title: String,
}

/// Periods that are too close to be drawn separately.
struct Cluster {
    x1: i64,
    x2: i64,
    title: String,
}

/// Merges pieces that touch on screen, which leaves at most one cluster per two pixels.
fn clusters(mut pieces: Vec<Piece>, time: &TimeScale) -> Vec<Cluster> {
    pieces.sort_by_key(|piece| (piece.from_ms, piece.to_ms));
    let mut found: Vec<(Cluster, usize)> = Vec::new();
    for piece in pieces {
        let (x1, x2) = (time.x(piece.from_ms), time.x(piece.to_ms.max(piece.from_ms)));
        match found.last_mut() {
            Some((last, count)) if x1 <= last.x2.max(last.x1 + 1) => {
                last.x2 = last.x2.max(x2);
                *count += 1;
                if *count <= TOOLTIP_ITEMS_MAX {
                    last.title.push('\n');
                    last.title.push_str(&piece.title);
                }
            }
            _ => found.push((Cluster { x1, x2, title: piece.title }, 1)),
        }
    }
    for (cluster, count) in &mut found {
        if *count > TOOLTIP_ITEMS_MAX {
            cluster.title.push_str(&format!("\n… and {} more", *count - TOOLTIP_ITEMS_MAX));
        }
    }
    found.into_iter().map(|(cluster, _)| cluster).collect()
}

fn tooltip(fault: &FaultSpan) -> String {
    let mut text = format!("{} {} · {} s", fault.kind, fault.target, numbers::clock(fault.from_ms));
    if fault.to_ms > fault.from_ms {
        let long = numbers::length(fault.to_ms - fault.from_ms);
        text.push_str(&format!(" – {} s ({long})", numbers::clock(fault.to_ms)));
    }
    if !fault.detail.is_empty() {
        text.push_str(&format!(" · {}", fault.detail));
    }
    text
}

fn piece(fault: &FaultSpan) -> Piece {
    Piece { from_ms: fault.from_ms, to_ms: fault.to_ms, title: tooltip(fault) }
}

/// Draws the lane of the scenario's steps, if it has any.
pub(crate) fn steps(canvas: &mut Canvas, record: &Record) {
    let Some(run) = &record.steps else { return };
    canvas.heading("步骤", "Steps", "green: passed · red: failed");
    canvas.rule("lane", canvas.y + 8);
    for (status, class) in [(StepStatus::Passed, "step passed"), (StepStatus::Failed, "step violated")] {
        let pieces = run.steps().filter(|step| step.status == status).map(|step| Piece {
            from_ms: step.start_ms,
            to_ms: step.start_ms.saturating_add(step.duration_ms),
            title: format!("{} s · line {}: {}", numbers::clock(step.start_ms), step.line, step.text),
        });
        for cluster in clusters(pieces.collect(), &canvas.time) {
            let area = between(cluster.x1, cluster.x2.max(cluster.x1 + 3), canvas.y + 3, 10);
            canvas.plot.area(class, area, &cluster.title);
        }
    }
    canvas.y += 31;
}

/// Draws one lane per kind of fault.
pub(crate) fn faults(canvas: &mut Canvas, record: &Record, kinds: &Kinds) {
    let more = if record.faults.is_empty() { "none in this run" } else { "one lane per kind; hover for details" };
    canvas.heading("故障", "Faults", more);
    canvas.y += 16;
    for (kind, colour, times) in kinds.all() {
        let pieces = record.faults.iter().filter(|fault| fault.kind == kind).map(piece).collect();
        canvas.rule("lane", canvas.y + 8);
        canvas.gutter.area(&format!("k{colour}"), Area { x: 0, y: canvas.y + 4, width: 8, height: 8 }, "");
        let name = format!("{} {kind} ×{times}", labels::fault_zh(kind));
        canvas.gutter.text_with_title("t", (13, canvas.y + 12), &truncated(name.trim(), 150), &name);
        for cluster in clusters(pieces, &canvas.time) {
            let area = between(cluster.x1, cluster.x2.max(cluster.x1 + 2), canvas.y + 3, 10);
            canvas.plot.area(&format!("k{colour}"), area, &cluster.title);
        }
        canvas.y += 17;
    }
    canvas.y += 14;
}

/// Draws one lane per machine, grouped by province.
pub(crate) fn provinces(canvas: &mut Canvas, record: &Record, kinds: &Kinds) {
    let machines = machines::machines(record);
    canvas.heading("机器", "Machines", "thick and coloured: leader · black: down · ticks: other faults");
    canvas.y += 16;
    for (index, province) in record.provinces.iter().enumerate() {
        heading_of(canvas, province);
        for name in &province.machines {
            if let Some(machine) = machines.get(name) {
                lane(canvas, record, kinds, (index, name), machine);
            }
            canvas.label(canvas.y + 12, name);
            canvas.y += 17;
        }
        canvas.y += 7;
    }
    canvas.axis();
}

fn heading_of(canvas: &mut Canvas, province: &Province) {
    // The heading shares its row with the first machine's name, so only the short name fits.
    let short = if province.name_zh.is_empty() { &province.name } else { &province.name_zh };
    let long = format!("{} ({})", labels::province(province), province.code);
    canvas.gutter.text_with_title(
        "t strong",
        (0, canvas.y + 12),
        &truncated(&format!("{short} {}", province.code), 88),
        &long,
    );
}

fn lane(canvas: &mut Canvas, record: &Record, kinds: &Kinds, (index, name): (usize, &str), machine: &Machine) {
    let (y, time) = (canvas.y, canvas.time);
    canvas.plot.area_below("alive", Area { x: 0, y: y + 6, width: time.width, height: 4 }, "");
    let led = machine.led.iter().map(|led| {
        let (from_ms, to_ms) = (led.span.from_ms, led.span.to_ms);
        let title = format!("{name} led {} – {} s, term {}", numbers::clock(from_ms), numbers::clock(to_ms), led.term);
        Piece { from_ms, to_ms, title }
    });
    for cluster in clusters(led.collect(), &time) {
        let class = format!("led p{}", province_colour(index));
        canvas.plot.area(&class, between(cluster.x1, cluster.x2, y + 2, 12), &cluster.title);
    }
    let dark = machine.down.iter().map(|span| {
        let (from_ms, to_ms) = (span.from_ms, span.to_ms);
        let title = format!("{name} was down {} – {} s", numbers::clock(from_ms), numbers::clock(to_ms));
        Piece { from_ms, to_ms, title }
    });
    for cluster in clusters(dark.collect(), &time) {
        canvas.plot.area("dark", between(cluster.x1, cluster.x2.max(cluster.x1 + 2), y + 1, 14), &cluster.title);
    }
    let mut by_kind: BTreeMap<&str, Vec<Piece>> = BTreeMap::new();
    for fault in machine.faults.iter().filter_map(|index| record.faults.get(*index)) {
        by_kind.entry(&fault.kind).or_default().push(piece(fault));
    }
    for (kind, pieces) in by_kind {
        let class = format!("k{}", kinds.colour(kind));
        for cluster in clusters(pieces, &time) {
            canvas.plot.open("", &cluster.title);
            canvas.plot.area(&class, between(cluster.x1, cluster.x2, y + 14, 2), "");
            canvas.plot.area(&class, Area { x: cluster.x1, y: y + 4, width: 2, height: 12 }, "");
            canvas.plot.close();
        }
    }
}
