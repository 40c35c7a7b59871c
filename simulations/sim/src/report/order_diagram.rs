//! The sequence diagram of one order: its messages, and the events that each province recorded.

use std::collections::BTreeMap;

use mpss_diagrams::sequence::{Arrow, Diagram, Event, Lifeline};

use super::labels;
use super::machines::Machine;
use crate::record::{OrderStory, Record};

/// A name in a story, and the index of its province in the record.
type Party<'a> = (&'a str, Option<usize>);

/// Returns the diagram of `story`.
pub(crate) fn diagram(story: &OrderStory, record: &Record, machines: &BTreeMap<String, Machine>) -> Diagram {
    let parties = parties(story, record);
    let lifeline = |&(name, province): &Party<'_>| {
        let (caption, shown) = match (name, province.and_then(|index| record.provinces.get(index))) {
            (_, Some(province)) => (labels::province(province), name),
            ("clients", None) => ("用户".to_owned(), "Subscriber"),
            ("SMSC", None) => ("短信中心".to_owned(), name),
            (_, None) => (String::new(), name),
        };
        let mut lifeline = Lifeline { name: shown.to_owned(), caption, province, ..Lifeline::default() };
        if let Some(machine) = machines.get(name) {
            lifeline.down = machine.down.iter().map(|span| span.from_ms..span.to_ms).collect();
            lifeline.leading = machine.led.iter().map(|led| led.span.from_ms..led.span.to_ms).collect();
        }
        lifeline
    };
    Diagram {
        description: format!("the trace of order {}", story.order),
        lifelines: parties.iter().map(lifeline).collect(),
        events: events(story, record, &parties, machines),
        faults: Vec::new(),
    }
}

/// Returns the parties from left to right: clients, provinces, external systems.
fn parties<'a>(story: &'a OrderStory, record: &Record) -> Vec<Party<'a>> {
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
        .filter(|code| home.get(*code).is_none_or(|(index, _)| !in_hops.contains(index)));
    let mut order: BTreeMap<(usize, usize, usize, &str), Party<'a>> = BTreeMap::new();
    for name in named.chain(silent) {
        let province = home.get(name).map(|(index, _)| *index);
        let group = match (name, province) {
            ("clients", _) => 0,
            (_, Some(_)) => 1,
            _ if name.starts_with("SP") => 2,
            _ => 3,
        };
        let (index, number) = home.get(name).copied().unwrap_or_default();
        order.insert((group, index, number, name), (name, province));
    }
    order.into_values().collect()
}

/// Returns all events in order of time. Within a millisecond, recorded events precede messages, because a node records
/// a change before it reports it.
fn events(
    story: &OrderStory,
    record: &Record,
    parties: &[Party<'_>],
    machines: &BTreeMap<String, Machine>,
) -> Vec<(u64, Event)> {
    let index_of = |name: &str| parties.iter().position(|party| party.0 == name).unwrap_or(0);
    let mut events = Vec::new();
    for step in &story.steps {
        let province = record.provinces.iter().position(|province| province.code == step.province);
        let lifeline = parties.iter().position(|party| province.is_some() && party.1 == province);
        let lifeline = lifeline.unwrap_or_else(|| index_of(&step.province));
        events.push((step.at_ms, Event::Note(lifeline, format!("#{} {}", step.index, step.what))));
    }
    for hop in &story.hops {
        let arrow = Arrow {
            from: index_of(&hop.from),
            to: index_of(&hop.to),
            text: hop.what.clone(),
            // A response starts with its status code.
            is_response: hop.what.len() >= 3 && hop.what.bytes().take(3).all(|byte| byte.is_ascii_digit()),
            transit_ms: hop.arrived_ms.map(|arrived| arrived.saturating_sub(hop.at_ms)),
        };
        events.push((hop.at_ms, Event::Message(arrow)));
    }
    let first = events.iter().map(|(at_ms, _)| *at_ms).min().unwrap_or(0);
    let last = events.iter().map(|(at_ms, _)| *at_ms).max().unwrap_or(0);
    for (index, &(name, _)) in parties.iter().enumerate() {
        let Some(machine) = machines.get(name) else { continue };
        let mut mark = |at_ms: u64, text: String| {
            if (first..=last).contains(&at_ms) {
                events.push((at_ms, Event::Mark(index, text)));
            }
        };
        for span in &machine.down {
            mark(span.from_ms, format!("✕ {name} 停机 down"));
            mark(span.to_ms, format!("△ {name} 恢复 up"));
        }
        for led in &machine.led {
            mark(led.span.from_ms, format!("★ {name} 主节点 leader, term {}", led.term));
        }
    }
    events.sort_by_key(|(at_ms, event)| (*at_ms, matches!(event, Event::Message(_))));
    events
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test")]

    use super::*;
    use crate::record::{Hop, Step};
    use crate::report::{machines, sample};

    fn hop(at_ms: u64, from: &str, to: &str, what: &str, arrived_ms: Option<u64>) -> Hop {
        Hop { at_ms, arrived_ms, from: from.into(), to: to.into(), what: what.into() }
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
        let (record, story) = (sample::run(7), OrderStory { order: "G1".into(), hops, steps, ..OrderStory::default() });
        let html = diagram(&story, &record, &machines::machines(&record)).to_html();
        let document = roxmltree::Document::parse(&html).unwrap();
        let of = |class: &str| {
            let classes = document.descendants().filter_map(|node| node.attribute("class"));
            classes.filter(|classes| classes.split(' ').any(|name| name == class)).count()
        };
        // Clients, province 11 (an event but no messages), 44-1, 51-2 and the SP.
        assert_eq!((of("life"), of("party")), (5, 5));
        assert_eq!((of("request"), of("response"), of("lost"), of("cross-out"), of("note")), (2, 1, 1, 1, 2));
        assert!(html.contains(">0.905<") && html.contains(">+0.805<"));
    }
}
