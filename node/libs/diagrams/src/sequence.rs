//! Sequence diagrams: the messages between parties, with notes, steps and faults on the same timeline.
//!
//! Time runs downwards, one row per event and not to scale, so that a busy millisecond stays readable and an idle
//! minute takes no space. Lifelines show when machines were down or leading.

use std::ops::Range;

use super::numbers;
use super::repeats::repetitions;
use super::svg::{Area, Svg, escape, text_width, truncated};

/// Width of the time labels, in pixels.
const GUTTER: i64 = 122;
/// Height of the header with the parties' names, in pixels.
const HEAD: i64 = 54;
/// Total width of the lifelines' columns that fits the page without scrolling, in pixels.
const WIDTH: i64 = 940;
/// Right margin for repetition counts, in pixels.
const MARGIN: i64 = 92;
/// Maximum number of rows drawn.
const ROWS: usize = 400;
/// Minimum idle period that gets a row of its own, in ms.
const SILENCE_MS: u64 = 1_000;
/// Number of colours for provinces in the style sheet.
const PROVINCE_COLOURS: usize = 8;

/// Returns the colour of the province at `index` in a report's list of provinces.
#[must_use]
pub const fn province_colour(index: usize) -> usize {
    index % PROVINCE_COLOURS
}

/// The content of a sequence diagram. Times are in ms.
#[derive(Debug, Clone, Default)]
pub struct Diagram {
    /// The text for screen readers.
    pub description: String,
    /// The lifelines, from left to right. Events refer to them by index.
    pub lifelines: Vec<Lifeline>,
    /// The events with their times, from top to bottom.
    pub events: Vec<(u64, Event)>,
    /// The periods of faults. Their rows are shaded.
    pub faults: Vec<Range<u64>>,
}

/// A party of a diagram.
#[derive(Debug, Clone, Default)]
pub struct Lifeline {
    /// The name in its box.
    pub name: String,
    /// The text above its box. Adjacent lifelines of one province share the caption of the first.
    pub caption: String,
    /// The index of its province in the report's list of provinces; `None` for an external party.
    pub province: Option<usize>,
    /// The periods in which it was down.
    pub down: Vec<Range<u64>>,
    /// The periods in which it was the leader.
    pub leading: Vec<Range<u64>>,
}

/// The content of a row.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Event {
    /// A message.
    Message(Arrow),
    /// A state change in the province of the lifeline with this index.
    Note(usize, String),
    /// A status change of the lifeline with this index.
    Mark(usize, String),
    /// A step or a fault, drawn across all lifelines.
    Banner(Banner, String),
}

/// A message between two lifelines.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Arrow {
    /// The index of the sender.
    pub from: usize,
    /// The index of the receiver.
    pub to: usize,
    /// The summary.
    pub text: String,
    /// `true` for a response.
    pub is_response: bool,
    /// The time in transit; `None` if the message was lost.
    pub transit_ms: Option<u64>,
}

/// The kind of a row that spans all lifelines.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Banner {
    /// A step that passed.
    Passed,
    /// A step that failed.
    Failed,
    /// The start or the end of a fault.
    Fault,
}

/// The language of the texts that the drawing adds, and the meaning of its times.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Captions {
    /// Both languages. Times count from the start of a run.
    Report,
    /// Chinese. Times count from the Unix epoch, and are shown in China time.
    Chinese,
    /// English, with times like [`Captions::Chinese`].
    English,
}

impl Captions {
    const fn pick(self, report: &'static str, chinese: &'static str, english: &'static str) -> &'static str {
        match self {
            Self::Report => report,
            Self::Chinese => chinese,
            Self::English => english,
        }
    }

    /// Formats a time without a unit.
    fn clock(self, at_ms: u64) -> String {
        if self == Self::Report { numbers::clock(at_ms) } else { numbers::day_and_time(at_ms) }
    }

    /// Formats a time for a tooltip.
    fn time(self, at_ms: u64) -> String {
        self.clock(at_ms) + self.pick(" s", "", "")
    }
}

/// An event that equals its repetitions, whose transit times may differ.
struct Repeatable<'a>(&'a Event);

impl PartialEq for Repeatable<'_> {
    fn eq(&self, other: &Self) -> bool {
        match (self.0, other.0) {
            (Event::Message(one), Event::Message(two)) => {
                let key = |arrow: &Arrow| (arrow.from, arrow.to, arrow.is_response, arrow.transit_ms.is_none());
                key(one) == key(two) && one.text == two.text
            }
            (one, two) => one == two,
        }
    }
}

struct Row<'a> {
    at_ms: u64,
    until_ms: u64,
    /// `None` for an idle period.
    event: Option<&'a Event>,
    times: usize,
    /// The upper edge.
    top: i64,
    /// The position of the arrow, or the middle of the text.
    y: i64,
}

/// Rows that repeat together.
struct Bracket {
    first: usize,
    last: usize,
    times: usize,
    until_ms: u64,
}

impl Diagram {
    /// Draws the diagram as an HTML fragment. Names, times and events are separate SVG elements, so that names and
    /// times stay visible during scrolling.
    #[must_use]
    pub fn to_html(&self) -> String {
        self.to_html_with(Captions::Report)
    }

    /// Like [`Diagram::to_html`], with the given captions.
    #[must_use]
    pub fn to_html_with(&self, captions: Captions) -> String {
        let (mut rows, mut brackets) = rows(&self.events);
        let left_out = rows.len().saturating_sub(ROWS);
        rows.truncate(ROWS);
        brackets.retain(|bracket| bracket.last < rows.len());
        let mut bottom = 8;
        for row in &mut rows {
            let (space, y) = match row.event {
                Some(Event::Message(_)) => (31, 24),
                Some(Event::Banner(..)) => (32, 17),
                Some(Event::Note(..)) => (27, 14),
                Some(Event::Mark(..)) => (22, 11),
                None => (26, 13),
            };
            (row.top, row.y) = (bottom, bottom + y);
            bottom += space;
        }
        let count = i64::try_from(self.lifelines.len()).unwrap_or(1).max(1);
        let column = (WIDTH / count).clamp(92, 235);
        let drawing =
            Drawing { diagram: self, captions, rows: &rows, column, width: column * count, height: bottom + 16 };
        let mut html = format!(
            "<div class=\"sequence{}\" tabindex=\"0\" role=\"group\" aria-label=\"{}\">\
             <div class=\"corner\">{}</div>\
             <div class=\"heads\">{}</div><div class=\"times\">{}</div><div>{}</div></div>",
            if drawing.width <= WIDTH { " fits" } else { "" },
            escape(&self.description),
            captions.pick("秒 seconds,<br/>+ since first row", "北京时间", "China time"),
            drawing.head(),
            drawing.gutter(),
            drawing.body(&brackets),
        );
        if left_out > 0 {
            html.push_str(&format!(
                "<p class=\"faded\">另有 {left_out} 行未绘出 {left_out} more rows are not drawn.</p>"
            ));
        }
        html
    }
}

fn rows(events: &[(u64, Event)]) -> (Vec<Row<'_>>, Vec<Bracket>) {
    let only: Vec<Repeatable<'_>> = events.iter().map(|(_, event)| Repeatable(event)).collect();
    let (mut rows, mut brackets): (Vec<Row<'_>>, Vec<Bracket>) = (Vec::new(), Vec::new());
    let mut before: Option<u64> = None;
    for repetition in repetitions(&only) {
        let until_ms = events[repetition.begin + repetition.len * repetition.times - 1].0;
        let begun = events[repetition.begin].0;
        if let Some(at_ms) = before.filter(|before| begun.saturating_sub(*before) >= SILENCE_MS) {
            rows.push(Row { at_ms, until_ms: begun, event: None, times: 1, top: 0, y: 0 });
        }
        let first = rows.len();
        // Only an arrow has room for its own count.
        let is_alone = repetition.len == 1 && matches!(events[repetition.begin].1, Event::Message(_));
        for (at_ms, event) in &events[repetition.begin..repetition.begin + repetition.len] {
            let times = if is_alone { repetition.times } else { 1 };
            rows.push(Row { at_ms: *at_ms, until_ms, event: Some(event), times, top: 0, y: 0 });
        }
        if !is_alone && repetition.times > 1 {
            brackets.push(Bracket { first, last: rows.len() - 1, times: repetition.times, until_ms });
        }
        before = Some(until_ms);
    }
    (rows, brackets)
}

/// Adjacent lifelines of one province, or one external party.
struct Group {
    /// The indices of the lifelines.
    lifelines: Range<usize>,
    province: Option<usize>,
    left: i64,
    right: i64,
}

/// Returns the CSS class with the colour of a province or an external party.
fn colour(province: Option<usize>) -> String {
    province.map_or_else(|| "external".to_owned(), |index| format!("p{}", province_colour(index)))
}

struct Drawing<'a> {
    diagram: &'a Diagram,
    captions: Captions,
    rows: &'a [Row<'a>],
    column: i64,
    width: i64,
    height: i64,
}

impl Drawing<'_> {
    fn x(&self, index: usize) -> i64 {
        i64::try_from(index).unwrap_or(0) * self.column + self.column / 2
    }

    fn name(&self, index: usize) -> &str {
        self.diagram.lifelines.get(index).map_or("", |lifeline| lifeline.name.as_str())
    }

    fn groups(&self) -> Vec<Group> {
        let mut groups: Vec<Group> = Vec::new();
        for (index, lifeline) in self.diagram.lifelines.iter().enumerate() {
            let (left, right) = (self.x(index) - self.column / 2 + 4, self.x(index) + self.column / 2 - 4);
            match groups.last_mut() {
                Some(last) if last.province.is_some() && last.province == lifeline.province => {
                    (last.lifelines.end, last.right) = (index + 1, right);
                }
                _ => groups.push(Group { lifelines: index..index + 1, province: lifeline.province, left, right }),
            }
        }
        groups
    }

    /// Returns a drawing of this height with the background colours of the provinces.
    fn tinted(&self, height: i64) -> Svg {
        let mut drawing = Svg::default();
        for group in self.groups().iter().filter(|group| group.province.is_some()) {
            let area = Area { x: group.left, y: 0, width: group.right - group.left, height };
            drawing.area_below(&format!("tint {}", colour(group.province)), area, "");
        }
        drawing
    }

    fn head(&self) -> String {
        let mut drawing = self.tinted(HEAD);
        let lifelines = &self.diagram.lifelines;
        for Group { lifelines: indices, left, right, .. } in self.groups() {
            let caption = &lifelines[indices.start].caption;
            let fits = truncated(caption, right - left - 6);
            drawing.text_with_title("t strong middle", (i64::midpoint(left, right), 16), &fits, caption);
        }
        let width = (self.column - 16).min(154);
        for (index, lifeline) in lifelines.iter().enumerate() {
            let area = Area { x: self.x(index) - width / 2, y: 24, width, height: 24 };
            drawing.area(&format!("party {}", colour(lifeline.province)), area, &lifeline.name);
            let class = if lifeline.province.is_some() { "onparty middle" } else { "t strong middle" };
            drawing.text_with_title(class, (self.x(index), 40), &truncated(&lifeline.name, width - 2), &lifeline.name);
        }
        let names: Vec<&str> = lifelines.iter().map(|lifeline| lifeline.name.as_str()).collect();
        let label = self.captions.pick("participants: ", "参与方：", "participants: ");
        drawing.finish("head", (self.width + MARGIN, HEAD), &format!("{label}{}", names.join(", ")))
    }

    fn gutter(&self) -> String {
        let mut drawing = Svg::default();
        let first = self.rows.first().map_or(0, |row| row.at_ms);
        let mut before = None;
        for row in self.rows.iter().filter(|row| row.event.is_some()) {
            if before != Some(row.at_ms) && self.captions != Captions::Report {
                drawing.text("t mono end", (118, row.y + 4), &self.captions.clock(row.at_ms));
            } else if before != Some(row.at_ms) {
                drawing.text("t mono end", (58, row.y + 4), &numbers::clock(row.at_ms));
                let since = format!("+{}", numbers::clock(row.at_ms.saturating_sub(first)));
                drawing.text("t mono faint end", (116, row.y + 4), &since);
            }
            before = Some(row.at_ms);
        }
        let label = self.captions.pick("times in seconds, and since the first row", "时间", "times");
        drawing.finish("gutter", (GUTTER, self.height), label)
    }

    fn body(&self, brackets: &[Bracket]) -> String {
        let mut drawing = self.tinted(self.height);
        for (top, bottom) in self.stretches(&self.diagram.faults) {
            let area = Area { x: 0, y: top, width: self.width, height: bottom - top };
            drawing.area_below("during-fault", area, "");
            drawing.area_below("mark fault", Area { width: 3, ..area }, "");
        }
        for (index, lifeline) in self.diagram.lifelines.iter().enumerate() {
            let x = self.x(index);
            drawing.line_below("life", (x, 0), (x, self.height));
            let leading = format!("led {}", colour(lifeline.province));
            for (periods, class, width, state) in
                [(&lifeline.leading, leading.as_str(), 5, "leader"), (&lifeline.down, "dark", 9, "down")]
            {
                for (top, bottom) in self.stretches(periods) {
                    let area = Area { x: x - width / 2, y: top, width, height: bottom - top };
                    drawing.area_below(class, area, &format!("{}: {state}", lifeline.name));
                }
            }
        }
        for row in self.rows {
            match row.event {
                Some(Event::Message(arrow)) => self.arrow(&mut drawing, row, arrow),
                Some(Event::Note(lifeline, text)) => self.note(&mut drawing, row, *lifeline, text),
                Some(Event::Mark(lifeline, text)) => {
                    let begin = (self.x(*lifeline) + 9).min(self.width + MARGIN - 8 - text_width(text)).max(4);
                    drawing.text("say strong", (begin, row.y + 4), text);
                }
                Some(Event::Banner(kind, text)) => self.banner(&mut drawing, row, *kind, text),
                None => {
                    drawing.line("silence", (0, row.y), (self.width, row.y));
                    let later = self.captions.pick(" 之后 later", "之后", " later");
                    let units = [(" ms", " 毫秒"), (" min", " 分"), (" s", " 秒"), (" h", " 小时")];
                    let translate = |text: String, (en, zh)| text.replace(en, self.captions.pick(en, zh, en));
                    let length = units.into_iter().fold(numbers::length(row.until_ms - row.at_ms), translate);
                    let label = format!("⋮ {length}{later}");
                    drawing.text("say t", (8, row.y + 4), &label);
                }
            }
        }
        for bracket in brackets {
            let (top, bottom) = (self.rows[bracket.first].y - 14, self.rows[bracket.last].y + 6);
            let x = self.width + 6;
            drawing.path("bracket", &format!("M{} {top}h6V{bottom}h-6", x - 6), "");
            let middle = i64::midpoint(top, bottom);
            drawing.text("say strong", (x + 6, middle), &format!("×{}", bracket.times));
            // The margin is too narrow for a date.
            if self.captions == Captions::Report {
                drawing.text("t", (x + 6, middle + 13), &format!("until {}", numbers::clock(bracket.until_ms)));
            }
        }
        drawing.finish("body", (self.width + MARGIN, self.height), &self.diagram.description)
    }

    /// Returns the top and the bottom of each run of rows whose times lie in one of `periods`.
    fn stretches(&self, periods: &[Range<u64>]) -> Vec<(i64, i64)> {
        let mut stretches: Vec<(i64, i64)> = Vec::new();
        for (index, row) in self.rows.iter().enumerate() {
            if !periods.iter().any(|period| period.contains(&row.at_ms)) {
                continue;
            }
            let top = if index == 0 { 0 } else { row.top };
            let bottom = self.rows.get(index + 1).map_or(self.height, |next| next.top);
            match stretches.last_mut() {
                Some(last) if last.1 == top => last.1 = bottom,
                _ => stretches.push((top, bottom)),
            }
        }
        stretches
    }

    fn arrow(&self, drawing: &mut Svg, row: &Row<'_>, arrow: &Arrow) {
        let from = self.x(arrow.from);
        let to = self.x(arrow.to);
        let y = row.y;
        let direction = (to - from).signum();
        let transit = arrow.transit_ms;
        let mut label = arrow.text.clone();
        let (sender, receiver) = (self.name(arrow.from), self.name(arrow.to));
        let mut title = format!("{}  {sender} → {receiver}: {}", self.captions.time(row.at_ms), arrow.text);
        match transit {
            Some(0) => {}
            Some(duration_ms) => {
                label.push_str(&format!(" · {}", numbers::length(duration_ms)));
                title.push_str(&format!("\n{} in transit", numbers::length(duration_ms)));
            }
            None => {
                label.push_str(self.captions.pick(" · 丢失 lost", "", ""));
                title.push_str(self.captions.pick("\nnever arrived", "", ""));
            }
        }
        if row.times > 1 {
            let until = self.captions.pick("until", "至", "until");
            label.push_str(&format!(" ×{} {until} {}", row.times, self.captions.clock(row.until_ms)));
            let last = self.captions.pick("times, the last at", "次，最后一次", "times, the last at");
            title.push_str(&format!("\n{} {last} {}", row.times, self.captions.time(row.until_ms)));
        }
        let class = match (transit, arrow.is_response) {
            (None, _) => "lost",
            (_, true) => "response",
            (_, false) => "request",
        };
        drawing.open(&format!("hop {class}"), &title);
        match (direction, transit) {
            (0, _) => drawing.path("arrow-line", &format!("M{from} {}h24v9h-20", y - 9), ""),
            (_, Some(_)) => {
                drawing.path("arrow-line", &format!("M{from} {y}H{}", to - direction * 6), "");
                drawing.path("tip", &format!("M{to} {y}l{} -4v8z", -direction * 8), "");
            }
            (_, None) => {
                // Draw the cross in the last gap before the receiver. On another party's lifeline it would suggest that
                // this party received the message.
                let end = to - direction * self.column * 4 / 10;
                drawing.path("arrow-line", &format!("M{from} {y}H{}", end - direction * 3), "");
                drawing.path("cross-out", &format!("M{} {}l10 10m0 -10l-10 10", end - 5, y - 5), "");
            }
        }
        drawing.dot("begin", (from, y), 2);
        let space = self.width + MARGIN - 8;
        let begin = match (direction, transit) {
            (0, _) => from + 28,
            (-1, None) => to + self.column * 4 / 10 + 10,
            _ => from.min(to) + 9,
        };
        let begin = begin.min(space - text_width(&label)).max(4);
        drawing.text("say", (begin, y - 7), &truncated(&label, space - begin));
        drawing.close();
    }

    fn note(&self, drawing: &mut Svg, row: &Row<'_>, lifeline: usize, text: &str) {
        let Some(group) = self.groups().into_iter().find(|group| group.lifelines.contains(&lifeline)) else { return };
        let (colour, x) = (colour(group.province), group.left + 4);
        let space = (self.width + MARGIN - x - 4).max(40);
        let width = (group.right - group.left - 8).max(text_width(text) + 14).min(space);
        let area = Area { x, y: row.y - 10, width, height: 20 };
        drawing.open("note", &format!("{}  {text}", self.captions.time(row.at_ms)));
        drawing.area(&format!("note-box {colour}"), area, "");
        drawing.area(&format!("mark {colour}"), Area { width: 3, ..area }, "");
        drawing.text("t ink", (x + 8, row.y + 4), &truncated(text, width - 12));
        drawing.close();
    }

    fn banner(&self, drawing: &mut Svg, row: &Row<'_>, kind: Banner, text: &str) {
        let class = match kind {
            Banner::Passed => "passed",
            Banner::Failed => "violated",
            Banner::Fault => "fault",
        };
        let area = Area { x: 0, y: row.y - 11, width: self.width, height: 22 };
        drawing.open(&format!("banner {class}"), &format!("{}  {text}", self.captions.time(row.at_ms)));
        drawing.area("banner-box", area, "");
        drawing.area("mark", Area { width: 3, ..area }, "");
        drawing.text("strong", (11, row.y + 4), &truncated(text, self.width * 9 / 10));
        drawing.close();
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test")]

    use super::*;

    fn message(from: usize, to: usize, text: &str, transit_ms: Option<u64>) -> Event {
        Event::Message(Arrow { from, to, text: text.to_owned(), is_response: from > to, transit_ms })
    }

    fn diagram(events: Vec<(u64, Event)>) -> Diagram {
        let lifelines = [None, Some(0), Some(0)].map(|province| Lifeline { province, ..Lifeline::default() });
        Diagram { lifelines: lifelines.to_vec(), events, ..Diagram::default() }
    }

    #[test]
    fn repeated_messages_are_drawn_once_with_count() {
        let mut events: Vec<(u64, Event)> = (0..5).map(|n| (100 + n * 10, message(0, 1, "pay", None))).collect();
        for n in 0..3 {
            events.push((9_000 + n * 10, message(1, 2, "request", Some(n))));
            events.push((9_005 + n * 10, message(2, 1, "503 busy", Some(1))));
        }
        let html = diagram(events).to_html();
        assert!(html.contains("pay · 丢失 lost ×5 until 0.140"), "{html}");
        assert!(html.contains(">×3</text>") && html.contains("until 9.025"), "{html}");
        assert!(html.contains("8.8 s 之后 later"), "the idle period is shown");
        assert_eq!(html.matches("class=\"hop ").count(), 3);
    }

    #[test]
    fn captions_in_one_language_show_china_time() {
        let at_ms = 1_795_000_000_045;
        let events = vec![(at_ms, message(0, 1, "扣款", Some(0))), (at_ms + 60_000, message(1, 2, "发货", None))];
        let html = diagram(events).to_html_with(Captions::Chinese);
        assert!(html.contains(">11-18 19:06:40.045</text>") && html.contains(">⋮ 60.0 秒之后</text>"), "{html}");
        for english in ["later", "seconds", "participants", "arrived", "style="] {
            assert!(!html.contains(english), "{english}: {html}");
        }
    }

    #[test]
    fn only_rows_during_a_fault_are_shaded() {
        let events = [10, 20, 30, 40].map(|at_ms| (at_ms, message(0, 1, &format!("at {at_ms}"), Some(0))));
        let html = Diagram { faults: vec![20..25, 25..40], ..diagram(events.to_vec()) }.to_html();
        let document = roxmltree::Document::parse(&html).unwrap();
        let shaded = document.descendants().filter(|node| node.attribute("class") == Some("during-fault"));
        let shaded: Vec<_> = shaded.map(|node| (node.attribute("y"), node.attribute("height"))).collect();
        assert_eq!(shaded, [(Some("39"), Some("62"))], "the second and the third row");
    }

    #[test]
    fn very_long_diagram_is_truncated_and_reports_omitted_rows() {
        let html = diagram((0..5_000).map(|n| (n, message(0, 1, &format!("no {n}"), Some(0)))).collect()).to_html();
        assert!(html.contains("4600 more rows"));
        assert_eq!(html.matches("class=\"hop ").count(), ROWS);
    }
}
