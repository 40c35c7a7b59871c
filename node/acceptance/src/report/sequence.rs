//! Sequence diagram of one order: the messages between parties and the events that each province recorded.
//!
//! Time runs downwards, one row per event and not to scale, so that a busy millisecond stays readable and an idle
//! minute takes no space. Lifelines show when machines were down or leading.

use std::collections::BTreeMap;

use super::lanes::province_colour;
use super::machines::Machine;
use super::repeats::repetitions;
use super::svg::{Area, Svg, text_width, truncated};
use super::{labels, numbers};
use crate::record::{Hop, OrderStory, Record, Step};

/// Width of the time labels, in pixels.
const GUTTER: i64 = 122;
/// Height of the header with the parties' names, in pixels.
const HEAD: i64 = 54;
/// Right margin for repetition counts, in pixels.
const MARGIN: i64 = 92;
/// Maximum number of rows drawn for one order.
const ROWS: usize = 400;
/// Minimum idle period that gets a row of its own, in ms.
const SILENCE_MS: u64 = 1_000;

/// The SVG parts of the diagram. They are separate so that names and times stay visible during scrolling.
#[derive(Debug)]
pub(crate) struct Sequence {
    pub(crate) head: String,
    pub(crate) gutter: String,
    pub(crate) body: String,
    /// Number of items left out at the end.
    pub(crate) left_out: usize,
}

/// A lifeline of the diagram.
struct Party {
    name: String,
    /// Index of the party's province in the record.
    province: Option<usize>,
}

/// Content of a row.
#[derive(Clone, Copy)]
enum Item<'a> {
    Hop(&'a Hop),
    Step(&'a Step),
    /// A status change of the named machine.
    Mark(&'a str, Mark),
    /// An idle period, in ms.
    Silence(u64),
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Mark {
    Down,
    Up,
    Leads(u64),
}

impl PartialEq for Item<'_> {
    fn eq(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Hop(one), Self::Hop(two)) => {
                let lost = one.arrived_ms.is_none() == two.arrived_ms.is_none();
                (&one.from, &one.to, &one.what) == (&two.from, &two.to, &two.what) && lost
            }
            (Self::Step(one), Self::Step(two)) => (&one.province, &one.what) == (&two.province, &two.what),
            (Self::Mark(one, what), Self::Mark(two, other)) => (one, what) == (two, other),
            _ => false,
        }
    }
}

struct Row<'a> {
    at_ms: u64,
    until_ms: u64,
    item: Item<'a>,
    times: usize,
    y: i64,
}

/// Rows that repeat together.
struct Bracket {
    first: usize,
    last: usize,
    times: usize,
    until_ms: u64,
}

/// Draws the sequence diagram of `story`.
pub(crate) fn sequence(story: &OrderStory, record: &Record, machines: &BTreeMap<String, Machine>) -> Sequence {
    let parties = parties(story, record);
    let (mut rows, mut brackets) = rows(&items(story, &parties, machines));
    let left_out = rows.len().saturating_sub(ROWS);
    rows.truncate(ROWS);
    brackets.retain(|bracket| bracket.last < rows.len());
    let mut height = 8;
    for row in &mut rows {
        let space = match row.item {
            Item::Hop(_) => 31,
            Item::Step(_) => 27,
            Item::Mark(..) => 22,
            Item::Silence(_) => 26,
        };
        height += space;
        row.y = height - if matches!(row.item, Item::Hop(_)) { 7 } else { space / 2 };
    }
    let height = height + 16;
    let count = i64::try_from(parties.len()).unwrap_or(1).max(1);
    let column = (940 / count).clamp(92, 170);
    let drawing = Drawing { record, machines, parties: &parties, column, width: column * count, height };
    Sequence {
        head: drawing.head(),
        gutter: gutter(&rows, height),
        body: drawing.body(&rows, &brackets, &story.order),
        left_out,
    }
}

/// Returns the parties from left to right: clients, provinces, external systems.
fn parties(story: &OrderStory, record: &Record) -> Vec<Party> {
    let mut home: BTreeMap<&str, (usize, usize)> = BTreeMap::new();
    for (index, province) in record.provinces.iter().enumerate() {
        home.insert(&province.code, (index, 0));
        for (number, machine) in province.machines.iter().enumerate() {
            home.insert(machine, (index, number + 1));
        }
    }
    let named = story.hops.iter().flat_map(|hop| [&hop.from, &hop.to]).map(String::as_str);
    // A province that recorded an event but has no machine in any message gets a lifeline under its code.
    let in_hops: Vec<usize> = named.clone().filter_map(|name| home.get(name).map(|(index, _)| *index)).collect();
    let silent = story
        .steps
        .iter()
        .map(|step| step.province.as_str())
        .filter(|code| home.get(code).is_none_or(|(index, _)| !in_hops.contains(index)));
    let mut order: BTreeMap<(usize, usize, usize, &str), Party> = BTreeMap::new();
    for name in named.chain(silent) {
        let province = home.get(name).map(|(index, _)| *index);
        let group = match (name, province) {
            ("clients", _) => 0,
            (_, Some(_)) => 1,
            _ if name.starts_with("SP") => 2,
            _ => 3,
        };
        let (index, number) = home.get(name).copied().unwrap_or_default();
        order.insert((group, index, number, name), Party { name: name.to_owned(), province });
    }
    order.into_values().collect()
}

/// Returns all events in order of time. Within a millisecond, recorded events precede messages, because a node records
/// a change before it reports it.
fn items<'a>(
    story: &'a OrderStory,
    parties: &'a [Party],
    machines: &BTreeMap<String, Machine>,
) -> Vec<(u64, Item<'a>)> {
    let mut items: Vec<(u64, Item<'a>)> = Vec::new();
    items.extend(story.steps.iter().map(|step| (step.at_ms, Item::Step(step))));
    items.extend(story.hops.iter().map(|hop| (hop.at_ms, Item::Hop(hop))));
    let first = items.iter().map(|(at, _)| *at).min().unwrap_or(0);
    let last = items.iter().map(|(at, _)| *at).max().unwrap_or(0);
    let within = |at: u64| (first..=last).contains(&at);
    let mut marks = Vec::new();
    for party in parties {
        let Some(machine) = machines.get(&party.name) else { continue };
        for span in &machine.down {
            marks.push((span.from_ms, Item::Mark(&party.name, Mark::Down)));
            marks.push((span.to_ms, Item::Mark(&party.name, Mark::Up)));
        }
        marks.extend(machine.led.iter().map(|led| (led.span.from_ms, Item::Mark(&party.name, Mark::Leads(led.term)))));
    }
    items.extend(marks.into_iter().filter(|(at, _)| within(*at)));
    items.sort_by_key(|(at, item)| (*at, matches!(item, Item::Hop(_))));
    items
}

fn rows<'a>(items: &[(u64, Item<'a>)]) -> (Vec<Row<'a>>, Vec<Bracket>) {
    let only: Vec<Item<'a>> = items.iter().map(|(_, item)| *item).collect();
    let (mut rows, mut brackets): (Vec<Row<'a>>, Vec<Bracket>) = (Vec::new(), Vec::new());
    let mut before: Option<u64> = None;
    for repetition in repetitions(&only) {
        let until_ms = items[repetition.begin + repetition.len * repetition.times - 1].0;
        let begun = items[repetition.begin].0;
        if let Some(silence) = before.and_then(|before| begun.checked_sub(before)).filter(|len| *len >= SILENCE_MS) {
            let (at_ms, item) = (begun - silence, Item::Silence(silence));
            rows.push(Row { at_ms, until_ms: begun, item, times: 1, y: 0 });
        }
        let first = rows.len();
        let alone = repetition.len == 1;
        for (at_ms, item) in &items[repetition.begin..repetition.begin + repetition.len] {
            let times = if alone { repetition.times } else { 1 };
            rows.push(Row { at_ms: *at_ms, until_ms, item: *item, times, y: 0 });
        }
        if !alone && repetition.times > 1 {
            brackets.push(Bracket { first, last: rows.len() - 1, times: repetition.times, until_ms });
        }
        before = Some(until_ms);
    }
    (rows, brackets)
}

fn gutter(rows: &[Row<'_>], height: i64) -> String {
    let mut drawing = Svg::default();
    let first = rows.first().map_or(0, |row| row.at_ms);
    let mut before = None;
    for row in rows.iter().filter(|row| !matches!(row.item, Item::Silence(_))) {
        let y = row.y + 4;
        if before != Some(row.at_ms) {
            drawing.text("t mono end", (58, y), &numbers::clock(row.at_ms));
            let since = format!("+{}", numbers::clock(row.at_ms.saturating_sub(first)));
            drawing.text("t mono faint end", (116, y), &since);
        }
        before = Some(row.at_ms);
    }
    drawing.finish("gutter", (GUTTER, height), "times in seconds, and since the first")
}

struct Drawing<'a> {
    record: &'a Record,
    machines: &'a BTreeMap<String, Machine>,
    parties: &'a [Party],
    column: i64,
    width: i64,
    height: i64,
}

impl Drawing<'_> {
    fn x(&self, index: usize) -> i64 {
        i64::try_from(index).unwrap_or(0) * self.column + self.column / 2
    }

    fn x_of(&self, name: &str) -> i64 {
        self.parties.iter().position(|party| party.name == name).map_or(0, |index| self.x(index))
    }

    /// Returns each participating province's index in the record and its left and right x coordinates.
    fn groups(&self) -> Vec<(usize, i64, i64)> {
        let mut groups: Vec<(usize, i64, i64)> = Vec::new();
        for (index, party) in self.parties.iter().enumerate() {
            let Some(province) = party.province else { continue };
            let (left, right) = (self.x(index) - self.column / 2 + 4, self.x(index) + self.column / 2 - 4);
            match groups.last_mut() {
                Some(last) if last.0 == province => last.2 = right,
                _ => groups.push((province, left, right)),
            }
        }
        groups
    }

    fn head(&self) -> String {
        let mut drawing = Svg::default();
        for (province, left, right) in self.groups() {
            let area = Area { x: left, y: 0, width: right - left, height: HEAD };
            drawing.area_below(&format!("tint p{}", province_colour(province)), area, "");
            if let Some(province) = self.record.provinces.get(province) {
                let long = format!("{} {}", labels::province(province), province.code);
                let fits = if text_width(&long) <= right - left - 6 {
                    long.clone()
                } else {
                    format!("{} {}", province.name_zh, province.code)
                };
                let fits = truncated(&fits, right - left - 6);
                drawing.text_with_title("t strong middle", (i64::midpoint(left, right), 16), &fits, &long);
            }
        }
        for (index, party) in self.parties.iter().enumerate() {
            let area = Area { x: self.x(index) - self.column / 2 + 8, y: 24, width: self.column - 16, height: 24 };
            let class = match party.province {
                Some(province) => format!("party p{}", province_colour(province)),
                None => "party external".to_owned(),
            };
            drawing.area(&class, area, &party.name);
            let name = match party.name.as_str() {
                "clients" => "用户 street",
                "SMSC" => "短信 SMSC",
                other => other,
            };
            let class = if party.province.is_some() { "onparty middle" } else { "t strong middle" };
            drawing.text_with_title(class, (self.x(index), 40), &truncated(name, self.column - 18), &party.name);
        }
        drawing.finish("head", (self.width + MARGIN, HEAD), "participants")
    }

    fn body(&self, rows: &[Row<'_>], brackets: &[Bracket], order: &str) -> String {
        let mut drawing = Svg::default();
        for (province, left, right) in self.groups() {
            let area = Area { x: left, y: 0, width: right - left, height: self.height };
            drawing.area_below(&format!("tint p{}", province_colour(province)), area, "");
        }
        for (index, party) in self.parties.iter().enumerate() {
            drawing.line_below("life", (self.x(index), 0), (self.x(index), self.height));
            if let Some(machine) = self.machines.get(&party.name) {
                self.life(&mut drawing, (index, party), machine, rows);
            }
        }
        for row in rows {
            match row.item {
                Item::Hop(hop) => self.hop(&mut drawing, row, hop),
                Item::Step(step) => self.step(&mut drawing, row, step),
                Item::Mark(name, mark) => self.mark(&mut drawing, row, name, mark),
                Item::Silence(duration_ms) => {
                    drawing.line("silence", (0, row.y), (self.width, row.y));
                    let label = format!("⋮ {} later", numbers::length(duration_ms));
                    drawing.text("say faint", (8, row.y + 4), &label);
                }
            }
        }
        for bracket in brackets {
            let (top, bottom) = (rows[bracket.first].y - 14, rows[bracket.last].y + 6);
            let x = self.width + 6;
            drawing.path("bracket", &format!("M{} {top}h6V{bottom}h-6", x - 6), "");
            let middle = i64::midpoint(top, bottom);
            drawing.text("say strong", (x + 6, middle), &format!("×{}", bracket.times));
            drawing.text("t", (x + 6, middle + 13), &format!("until {}", numbers::clock(bracket.until_ms)));
        }
        let size = (self.width + MARGIN, self.height);
        drawing.finish("body", size, &format!("the trace of order {order}"))
    }

    /// Draws the machine's status on its lifeline.
    fn life(&self, drawing: &mut Svg, (index, party): (usize, &Party), machine: &Machine, rows: &[Row<'_>]) {
        let state = |row: &Row<'_>| match (machine.is_down(row.at_ms), machine.leads(row.at_ms)) {
            (true, _) => "dark".to_owned(),
            (false, true) => format!("led p{}", province_colour(party.province.unwrap_or(0))),
            (false, false) => String::new(),
        };
        let mut begun = 0;
        for (number, row) in rows.iter().enumerate() {
            let next = rows.get(number + 1);
            let now = state(row);
            if next.is_some_and(|next| state(next) == now) {
                continue;
            }
            let end = next.map_or(self.height, |next| next.y);
            if !now.is_empty() {
                let bar_width = if now == "dark" { 9 } else { 5 };
                let area = Area { x: self.x(index) - bar_width / 2, y: begun, width: bar_width, height: end - begun };
                let what = if now == "dark" { "was down" } else { "led" };
                drawing.area_below(&now, area, &format!("{} {what}", party.name));
            }
            begun = end;
        }
    }

    fn hop(&self, drawing: &mut Svg, row: &Row<'_>, hop: &Hop) {
        let (from, to, y) = (self.x_of(&hop.from), self.x_of(&hop.to), row.y);
        let direction = (to - from).signum();
        let transit = hop.arrived_ms.map(|arrived| arrived.saturating_sub(hop.at_ms));
        let mut label = hop.what.clone();
        let mut title = format!("{} s  {} → {}: {}", numbers::clock(hop.at_ms), hop.from, hop.to, hop.what);
        match transit {
            Some(0) => {}
            Some(duration_ms) => {
                label.push_str(&format!(" · {}", numbers::length(duration_ms)));
                title.push_str(&format!("\n{} in transit", numbers::length(duration_ms)));
            }
            None => {
                label.push_str(" · 丢失 lost");
                title.push_str("\nnever arrived");
            }
        }
        if row.times > 1 {
            label.push_str(&format!(" ×{} until {}", row.times, numbers::clock(row.until_ms)));
            title.push_str(&format!("\n{} times, the last at {} s", row.times, numbers::clock(row.until_ms)));
        }
        // A response starts with its status code, and is drawn lighter than a request.
        let is_response = hop.what.len() >= 3 && hop.what.bytes().take(3).all(|byte| byte.is_ascii_digit());
        let class = match (transit, is_response) {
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
        drawing.text("say", (begin, y - 5), &truncated(&label, space - begin));
        drawing.close();
    }

    fn step(&self, drawing: &mut Svg, row: &Row<'_>, step: &Step) {
        let group = self.groups().into_iter().find(|(province, ..)| {
            self.record.provinces.get(*province).is_some_and(|province| province.code == step.province)
        });
        let (colour, left, right) = match group {
            Some((province, left, right)) => (format!("p{}", province_colour(province)), left, right),
            None => {
                let x = self.x_of(&step.province);
                ("external".to_owned(), x - self.column / 2 + 4, x + self.column / 2 - 4)
            }
        };
        let mut label = format!("#{} {}", step.index, step.what);
        if row.times > 1 {
            label.push_str(&format!(" ×{}", row.times));
        }
        let space = (self.width + MARGIN - left - 8).max(40);
        let width = (right - left - 8).max(text_width(&label) + 14).min(space);
        let title = format!("{} s  {} wrote #{}: {}", numbers::clock(step.at_ms), step.province, step.index, step.what);
        drawing.open("note", &title);
        drawing.area(&format!("note-box {colour}"), Area { x: left + 4, y: row.y - 10, width, height: 20 }, "");
        drawing.area(&format!("mark {colour}"), Area { x: left + 4, y: row.y - 10, width: 3, height: 20 }, "");
        drawing.text("t ink", (left + 12, row.y + 4), &truncated(&label, width - 12));
        drawing.close();
    }

    fn mark(&self, drawing: &mut Svg, row: &Row<'_>, name: &str, mark: Mark) {
        let label = match mark {
            Mark::Down => format!("✕ {name} dark"),
            Mark::Up => format!("△ {name} runs again"),
            Mark::Leads(term) => format!("★ {name} leads, term {term}"),
        };
        let x = self.x_of(name);
        let class = if mark == Mark::Down { "say alarm" } else { "say strong" };
        let begin = (x + 9).min(self.width + MARGIN - 8 - text_width(&label)).max(4);
        drawing.text(class, (begin, row.y + 4), &label);
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test")]

    use super::*;
    use crate::report::{machines, sample};

    fn hop(at_ms: u64, from: &str, to: &str, what: &str, arrived_ms: Option<u64>) -> Hop {
        Hop { at_ms, arrived_ms, from: from.into(), to: to.into(), what: what.into() }
    }

    fn drawn(story: &OrderStory) -> Sequence {
        let record = sample::run(7);
        sequence(story, &record, &machines::machines(&record))
    }

    #[test]
    fn each_party_has_lifeline_and_each_message_arrow() {
        let hops = vec![
            hop(100, "clients", "44-1", "POST /v1/orders", Some(101)),
            hop(101, "44-1", "51-2", "pay", None),
            hop(900, "44-1", "SP accepts-44", "webhook", Some(903)),
            hop(910, "SP accepts-44", "44-1", "200", Some(912)),
        ];
        let steps = vec![
            Step { at_ms: 102, province: "44".into(), index: 7, what: "created".into() },
            Step { at_ms: 905, province: "11".into(), index: 9, what: "noted".into() },
        ];
        let drawing = drawn(&OrderStory { order: "G1".into(), hops, steps, ..OrderStory::default() });
        let body = roxmltree::Document::parse(&drawing.body).unwrap();
        let of = |class: &str| {
            body.descendants()
                .filter(|node| {
                    node.attribute("class").is_some_and(|classes| classes.split(' ').any(|name| name == class))
                })
                .count()
        };
        // Clients, province 11 (an event but no messages), 44-1, 51-2 and the SP.
        assert_eq!(of("life"), 5);
        assert_eq!((of("request"), of("response"), of("lost"), of("cross-out"), of("note")), (2, 1, 1, 1, 2));
        let head = roxmltree::Document::parse(&drawing.head).unwrap();
        assert_eq!(
            head.descendants()
                .filter(|node| node.attribute("class").is_some_and(|class| class.starts_with("party")))
                .count(),
            5
        );
        assert!(drawing.gutter.contains(">0.905<") && drawing.gutter.contains(">+0.805<"));
    }

    #[test]
    fn repeated_messages_are_drawn_once_with_count() {
        let mut hops: Vec<Hop> = (0..5).map(|n| hop(100 + n * 10, "44-1", "51-1", "pay", None)).collect();
        for n in 0..3 {
            hops.push(hop(9_000 + n * 10, "44-2", "51-1", "request", Some(9_001 + n * 10)));
            hops.push(hop(9_005 + n * 10, "51-1", "44-2", "503 busy", Some(9_006 + n * 10)));
        }
        let drawing = drawn(&OrderStory { hops, ..OrderStory::default() });
        assert!(drawing.body.contains("pay · 丢失 lost ×5 until 0.140"), "{}", drawing.body);
        assert!(drawing.body.contains(">×3</text>") && drawing.body.contains("until 9.025"), "{}", drawing.body);
        assert!(drawing.body.contains("later"), "the idle period is shown");
        assert_eq!(drawing.body.matches("class=\"hop ").count(), 3);
    }

    #[test]
    fn very_long_story_is_truncated_and_reports_omitted_rows() {
        let hops = (0..50_000).map(|n| hop(n, "clients", "44-1", &format!("no {n}"), Some(n))).collect();
        let drawing = drawn(&OrderStory { hops, ..OrderStory::default() });
        assert!(drawing.left_out >= 50_000 - ROWS, "{}", drawing.left_out);
        assert!(drawing.body.len() < 400_000, "{}", drawing.body.len());
    }
}
