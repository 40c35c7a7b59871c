//! Terminal explanation of a run: the result, the violations, and then all events in order of time.
//!
//! Columns are padded by display width, because Chinese characters take two terminal columns.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;

use mpss_cli::pad;
use unicode_width::UnicodeWidthStr;

use super::{labels, numbers};
use crate::record::{Operation, Record, RequestOutcome, RunResult, Violation};

/// Filters and formatting of an explanation.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ExplainOptions {
    /// Shows only this order's requests, messages and state changes, with the concurrent faults.
    pub order: Option<String>,
    /// Start of the period to show, in ms.
    pub from_ms: Option<u64>,
    /// End of the period to show, in ms.
    pub to_ms: Option<u64>,
    /// Shows the requests of the subscriber with this number.
    pub client: Option<String>,
    /// Shows only the events that led to a violation of this property.
    pub property: Option<String>,
    /// Whether to use ANSI colours. Set it only for output to a terminal.
    pub colour: bool,
}

/// Minimum period shown before a violation, in ms.
const BEFORE_MS: u64 = 5_000;
/// Period shown after the last selected event, in ms.
const AFTER_MS: u64 = 500;

/// Kind of an entry, which determines its colour and the label in the second column.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Kind {
    FaultEnds,
    FaultBegins,
    Leader,
    Line,
    RequestStart,
    Step,
    Message,
    Lost,
    RequestEnd,
    Violated,
}

impl Kind {
    const fn word(self) -> &'static str {
        match self {
            Self::FaultBegins => "fault ▶",
            Self::FaultEnds => "fault ◀",
            Self::Leader => "leader",
            Self::Line => "·",
            Self::RequestStart => "sends",
            Self::Step => "wrote",
            Self::Message => "message",
            Self::Lost => "lost ✕",
            Self::RequestEnd => "ends",
            Self::Violated => "VIOLATED",
        }
    }

    const fn colour(self) -> &'static str {
        match self {
            Self::FaultBegins | Self::FaultEnds => "33",
            Self::Leader => "35",
            Self::Line => "2",
            Self::RequestStart | Self::RequestEnd => "36",
            Self::Step => "32",
            Self::Message => "0",
            Self::Lost | Self::Violated => "31",
        }
    }
}

struct Entry {
    at_ms: u64,
    kind: Kind,
    subject: String,
    what: String,
}

/// Formats the explanation of a run. The last line gives the period and the number of entries shown.
#[must_use]
pub fn render(record: &Record, options: &ExplainOptions) -> String {
    let mut text = String::new();
    write_header(&mut text, record, options);
    let violations = selected_violations(record, options);
    for violation in &violations {
        write_violation(&mut text, violation, options);
    }
    if let Some(property) = options.property.as_ref().filter(|_| violations.is_empty()) {
        put(&mut text, &format!("No property {property:?} was violated in this run.\n"));
        let known: BTreeSet<&str> = record.violations.iter().map(|violation| violation.property.as_str()).collect();
        if !known.is_empty() {
            put(&mut text, &format!("Violated: {}\n", known.into_iter().collect::<Vec<_>>().join(", ")));
        }
        return text;
    }
    let selection = Selection::of(record, options);
    if selection.matches_nothing(record, options) {
        let what = options.order.as_ref().or(options.client.as_ref());
        put(&mut text, &format!("The record does not mention {}.\n", what.map_or("it", String::as_str)));
        return text;
    }
    let (from_ms, to_ms) = window(record, options, &selection, &violations);
    let mut entries = entries(record, &selection, &violations);
    let all = entries.len();
    entries.retain(|entry| (from_ms..=to_ms).contains(&entry.at_ms));
    entries.sort_by_key(|entry| (entry.at_ms, entry.kind));
    write_initial_state(&mut text, record, from_ms, options);
    put(&mut text, &columns(&entries, options.colour));
    put(
        &mut text,
        &format!(
            "— {} s to {} s: {} of {all} entries\n",
            numbers::clock(from_ms),
            numbers::clock(to_ms),
            entries.len()
        ),
    );
    text
}

fn put(text: &mut String, content: &str) {
    text.write_str(content).expect("writing to a String cannot fail");
}

/// Wraps `content` in an ANSI colour if `wanted`.
fn coloured(content: &str, colour: &str, wanted: bool) -> String {
    if wanted && colour != "0" { format!("\u{1b}[{colour}m{content}\u{1b}[0m") } else { content.to_owned() }
}

/// Replaces control characters, which a terminal could interpret as commands.
fn sanitized(content: &str) -> String {
    content.chars().map(|letter| if letter.is_control() { '\u{FFFD}' } else { letter }).collect()
}

fn write_header(text: &mut String, record: &Record, options: &ExplainOptions) {
    let (chinese, english, sign) = labels::run_result(record.result);
    let colour = match record.result {
        RunResult::Passed => "1;32",
        RunResult::Violated => "1;31",
        RunResult::Inconclusive => "1;33",
    };
    let check_result = coloured(&format!("{sign} {chinese} {english}"), colour, options.colour);
    put(text, &format!("{check_result}  {} seed {}\n", sanitized(&record.scenario), record.seed));
    put(text, &format!("  rerun    {}\n", sanitized(&record.command)));
    put(text, &format!("  trace    {} over {} events\n", sanitized(&record.trace), record.events));
    let speed = numbers::times(record.virtual_ms, record.real_ms);
    put(text, &format!("  time     {} virtual, {speed} real time", numbers::length(record.virtual_ms)));
    put(
        text,
        &format!(
            "; workload from {} s, healed {} s\n",
            numbers::clock(record.workload_start_ms),
            numbers::clock(record.healed_ms)
        ),
    );
    let provinces = record.provinces.iter().map(|province| format!("{} {}", labels::province(province), province.code));
    let provinces = provinces.collect::<Vec<_>>().join(", ");
    put(text, &format!("  country  {}\n\n", sanitized(&provinces)));
}

fn selected_violations<'a>(record: &'a Record, options: &ExplainOptions) -> Vec<&'a Violation> {
    let wanted =
        |violation: &&Violation| options.property.as_ref().is_none_or(|property| violation.property == *property);
    record.violations.iter().filter(wanted).collect()
}

fn write_violation(text: &mut String, violation: &Violation, options: &ExplainOptions) {
    let name = coloured(&format!("✕ {}", sanitized(&violation.property)), "1;31", options.colour);
    put(text, &format!("{name}  ({})\n", sanitized(&violation.clause)));
    put(text, &format!("  at {} s: {}\n\n", numbers::clock(violation.at_ms), sanitized(&violation.what)));
}

/// The operations and orders selected by order id or subscriber.
struct Selection<'a> {
    operations: Vec<&'a Operation>,
    orders: BTreeSet<&'a str>,
    is_filtered: bool,
}

impl<'a> Selection<'a> {
    fn of(record: &'a Record, options: &'a ExplainOptions) -> Self {
        let wanted = |operation: &&Operation| {
            options.order.as_ref().is_none_or(|order| operation.order == *order)
                && options.client.as_ref().is_none_or(|name| operation.client == *name)
        };
        let is_filtered = options.order.is_some() || options.client.is_some();
        let operations: Vec<&Operation> = record.operations.iter().filter(|_| is_filtered).filter(wanted).collect();
        let mut orders: BTreeSet<&str> =
            operations.iter().map(|operation| operation.order.as_str()).filter(|order| !order.is_empty()).collect();
        if options.client.is_none() {
            orders.extend(options.order.as_deref());
        }
        Self { operations, orders, is_filtered }
    }

    fn stories(&self, record: &'a Record) -> impl Iterator<Item = &'a crate::record::OrderStory> {
        record.stories.iter().filter(|story| self.orders.contains(story.order.as_str()))
    }

    fn matches_nothing(&self, record: &Record, options: &ExplainOptions) -> bool {
        let named = options.order.is_some() || options.client.is_some();
        named && self.operations.is_empty() && self.stories(record).next().is_none()
    }
}

/// Returns the period to show: from the options, else around the selection, else the whole run.
fn window(
    record: &Record,
    options: &ExplainOptions,
    selection: &Selection<'_>,
    violations: &[&Violation],
) -> (u64, u64) {
    let mut times: Vec<u64> = Vec::new();
    for operation in &selection.operations {
        times.extend([operation.at_ms, operation.at_ms.saturating_add(operation.took_ms)]);
    }
    for story in selection.stories(record) {
        times.extend(story.hops.iter().flat_map(|hop| [hop.at_ms, hop.arrived_ms.unwrap_or(hop.at_ms)]));
        times.extend(story.steps.iter().map(|step| step.at_ms));
    }
    if options.property.is_some() {
        for violation in violations {
            let begun = violation.context.iter().map(|line| line.at_ms).min();
            let begun = begun.unwrap_or(u64::MAX).min(violation.at_ms.saturating_sub(BEFORE_MS));
            times.extend([begun, violation.at_ms]);
        }
    }
    let first = times.iter().min().copied().unwrap_or(0);
    let last = times.iter().max().map_or(u64::MAX, |last| last.saturating_add(AFTER_MS));
    // Limit the period to the last event, so that `u64::MAX` is never printed.
    let end = record.virtual_ms.max(record.lines.iter().map(|line| line.at_ms).max().unwrap_or(0));
    let end = end.max(record.violations.iter().map(|violation| violation.at_ms).max().unwrap_or(0));
    (options.from_ms.unwrap_or(first), options.to_ms.unwrap_or(last.min(end)))
}

fn entries(record: &Record, selection: &Selection<'_>, violations: &[&Violation]) -> Vec<Entry> {
    let mut entries = Vec::new();
    let mut add = |at_ms: u64, kind: Kind, subject: &str, what: String| {
        entries.push(Entry { at_ms, kind, subject: sanitized(subject), what: sanitized(&what) });
    };
    for fault in &record.faults {
        let duration = fault.to_ms.saturating_sub(fault.from_ms);
        let detail = if fault.detail.is_empty() { String::new() } else { format!(": {}", fault.detail) };
        let lasts = if duration == 0 { String::new() } else { format!(", for {}", numbers::length(duration)) };
        add(fault.from_ms, Kind::FaultBegins, &fault.target, format!("{}{detail}{lasts}", fault.kind));
        if duration > 0 {
            add(fault.to_ms, Kind::FaultEnds, &fault.target, format!("{} ended", fault.kind));
        }
    }
    let names = names(record);
    for leader in &record.leaders {
        let province = names.get(leader.province.as_str()).map_or(leader.province.as_str(), String::as_str);
        let what = if leader.machine.is_empty() {
            "no leader".to_owned()
        } else {
            format!("{} leads, term {}", leader.machine, leader.term)
        };
        add(leader.from_ms, Kind::Leader, province, what);
    }
    for line in &record.lines {
        add(line.at_ms, Kind::Line, "", line.what.clone());
    }
    for violation in violations {
        add(violation.at_ms, Kind::Violated, &violation.property, violation.what.clone());
    }
    for operation in &selection.operations {
        let order = if operation.order.is_empty() { String::new() } else { format!(", order {}", operation.order) };
        add(
            operation.at_ms,
            Kind::RequestStart,
            &operation.client,
            format!("{} at {}{order}", operation.flow, operation.province),
        );
        let end = operation.at_ms.saturating_add(operation.took_ms);
        add(end, Kind::RequestEnd, &operation.client, ended(operation));
    }
    // If several orders are shown, label each entry with its order id.
    let several = selection.is_filtered && selection.orders.len() > 1;
    for story in selection.stories(record) {
        let suffix = if several { format!("  [{}]", story.order) } else { String::new() };
        for hop in &story.hops {
            let route = format!("{} → {}", hop.from, hop.to);
            let (kind, after) = match hop.arrived_ms {
                Some(arrived) => (Kind::Message, format!(" · {} ms", arrived.saturating_sub(hop.at_ms))),
                None => (Kind::Lost, String::new()),
            };
            add(hop.at_ms, kind, &route, format!("{}{after}{suffix}", hop.what));
        }
        for step in &story.steps {
            let province = names.get(step.province.as_str()).map_or(step.province.as_str(), String::as_str);
            add(step.at_ms, Kind::Step, province, format!("#{} {}{suffix}", step.index, step.what));
        }
    }
    entries
}

fn ended(operation: &Operation) -> String {
    let duration = numbers::length(operation.took_ms);
    let attempts = if operation.attempts > 1 { format!(", {} attempts", operation.attempts) } else { String::new() };
    match operation.result {
        RequestOutcome::Refused => {
            format!("{} {} after {duration}{attempts}", labels::outcome(operation.result), operation.code)
        }
        RequestOutcome::Done => {
            format!("{} {} after {duration}{attempts}", operation.flow, labels::outcome(operation.result))
        }
        RequestOutcome::Unknown => {
            format!("{} {}: gave up after {duration}{attempts}", operation.flow, labels::outcome(operation.result))
        }
    }
}

fn names(record: &Record) -> BTreeMap<&str, String> {
    let name = |province: &crate::record::Province| format!("{} {}", province.name_zh, province.code).trim().to_owned();
    record.provinces.iter().map(|province| (province.code.as_str(), name(province))).collect()
}

/// Writes the leaders and active faults at `from_ms`, if the explanation starts in the middle of the run.
fn write_initial_state(text: &mut String, record: &Record, from_ms: u64, options: &ExplainOptions) {
    if from_ms == 0 {
        return;
    }
    let mut leaders: BTreeMap<&str, &crate::record::Leadership> = BTreeMap::new();
    for leader in record.leaders.iter().filter(|leader| leader.from_ms < from_ms) {
        let newest = leaders.entry(&leader.province).or_insert(leader);
        if leader.from_ms >= newest.from_ms {
            *newest = leader;
        }
    }
    let faults: Vec<_> =
        record.faults.iter().filter(|fault| fault.from_ms < from_ms && fault.to_ms >= from_ms).collect();
    if leaders.is_empty() && faults.is_empty() {
        return;
    }
    put(text, &coloured(&format!("At {} s already:\n", numbers::clock(from_ms)), "2", options.colour));
    for leader in leaders.values() {
        let name = if leader.machine.is_empty() { "no machine" } else { &leader.machine };
        let (province, name) = (sanitized(&leader.province), sanitized(name));
        put(text, &format!("  province {province}: {name} leads since {} s\n", numbers::clock(leader.from_ms)));
    }
    for fault in faults {
        let (kind, target) = (sanitized(&fault.kind), sanitized(&fault.target));
        let (from, to) = (numbers::clock(fault.from_ms), numbers::clock(fault.to_ms));
        put(text, &format!("  {kind} {target} since {from} s, until {to} s\n"));
    }
    text.push('\n');
}

/// Formats entries in aligned columns: time, kind, subject and description.
fn columns(entries: &[Entry], colour: bool) -> String {
    /// Maximum width of the subject column. A longer subject shifts only its own line.
    const WIDEST: usize = 28;
    let widest = |of: &dyn Fn(&Entry) -> usize| entries.iter().map(of).max().unwrap_or(0);
    let time = widest(&|entry| numbers::clock(entry.at_ms).len());
    let kind = widest(&|entry| entry.kind.word().width());
    let subject = widest(&|entry| entry.subject.as_str().width()).min(WIDEST);
    let mut text = String::new();
    for entry in entries {
        let at = numbers::clock(entry.at_ms);
        let word = coloured(&pad(entry.kind.word(), kind), entry.kind.colour(), colour);
        let line = format!("{at:>time$}  {word}  {}  {}", pad(&entry.subject, subject), entry.what);
        put(&mut text, line.trim_end());
        text.push('\n');
    }
    text
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test")]

    use super::*;
    use crate::report::sample;

    fn explanation(options: &ExplainOptions) -> String {
        render(&sample::violated(7), options)
    }

    /// Returns the terminal column of `word` in the first line that contains `line`.
    fn column(text: &str, line: &str, word: &str) -> usize {
        let line = text.lines().find(|candidate| candidate.contains(line)).unwrap_or_else(|| panic!("{line}: {text}"));
        line[..line.find(word).unwrap()].width()
    }

    #[test]
    fn explanation_has_result_and_events_in_order() {
        let text = explanation(&ExplainOptions::default());
        assert!(text.starts_with("✕ 违反 VIOLATED  nation seed 7\n"), "{text}");
        assert!(text.contains("rerun    mpss-sim run --seed 7"));
        assert!(text.contains("✕ clearing nets to zero  (source §6.3.3)"));
        assert!(text.contains("广东 Guangdong 44"));
        let times: Vec<u64> =
            text.lines().filter_map(|line| line.split_whitespace().next()?.replace('.', "").parse().ok()).collect();
        assert!(times.len() > 40 && times.is_sorted(), "{times:?}");
        assert!(!text.contains('\u{1b}'), "no colour by default");
        assert!(
            render(&sample::run(7), &ExplainOptions { colour: true, ..ExplainOptions::default() })
                .contains("\u{1b}[1;32m")
        );
    }

    #[test]
    fn columns_align_with_chinese_and_english_text() {
        let text = explanation(&ExplainOptions::default());
        let english = column(&text, "crash: ", "crash: ");
        let chinese = column(&text, "44-2 leads, term", "44-2 leads");
        assert_eq!(english, chinese, "{text}");
    }

    #[test]
    fn order_filter_shows_messages_and_concurrent_faults() {
        let order = sample::run(7).stories[0].order.clone();
        let text = explanation(&ExplainOptions { order: Some(order.clone()), ..ExplainOptions::default() });
        assert!(
            text.contains("message") && text.contains("lost ✕") && text.contains("wrote") && text.contains("sends"),
            "{text}"
        );
        assert!(text.contains(" already:\n"), "{text}");
        let nothing = explanation(&ExplainOptions { order: Some("G0".into()), ..ExplainOptions::default() });
        assert!(nothing.ends_with("The record does not mention G0.\n"));
    }

    #[test]
    fn subscriber_time_and_property_filters_apply() {
        let record = sample::run(7);
        let name = record.operations[200].client.clone();
        let text = explanation(&ExplainOptions { client: Some(name.clone()), ..ExplainOptions::default() });
        let requests = record.operations.iter().filter(|operation| operation.client == name).count();
        assert_eq!(text.lines().filter(|line| line.contains("  sends ")).count(), requests);

        let text =
            explanation(&ExplainOptions { from_ms: Some(27_000), to_ms: Some(28_000), ..ExplainOptions::default() });
        assert!(text.contains("27.000 s to 28.000 s") && text.contains("27.400  fault ▶"), "{text}");
        assert!(!text.contains("\n12.000"));

        let property = Some("clearing nets to zero".to_owned());
        let text = explanation(&ExplainOptions { property, ..ExplainOptions::default() });
        assert!(text.contains("VIOLATED  clearing nets to zero"), "{text}");
        let text = explanation(&ExplainOptions { property: Some("tea".into()), ..ExplainOptions::default() });
        assert!(
            text.contains("No property \"tea\" was violated")
                && text.contains("Violated: an acknowledged purchase is there, clearing nets to zero")
        );
    }

    #[test]
    fn control_characters_in_record_are_replaced() {
        let text = render(&sample::hostile(), &ExplainOptions::default());
        assert!(!text.contains('\u{1b}') && text.contains('\u{FFFD}'), "{text:?}");
    }
}
