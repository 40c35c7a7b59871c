//! Self-contained HTML report of `explore`: the sequence diagram of each scenario, with the outcomes at each arrow.

use std::borrow::Borrow;
use std::collections::BTreeSet;

use askama::Template;
use mpss_diagrams::sequence::{Arrow, Banner, Diagram, Event};
use mpss_steps::report::{lifeline, party_name, rendered};
use mpss_steps::{NamedMessage, Party};

use super::html::{ResultView, Tile, result_view};
use super::numbers;
use crate::exploration::{self, Exploration, MessageFault, Outcome, Trial};

/// The smallest scenario that violates a property.
#[derive(Debug, Clone)]
pub struct Reproduction {
    /// The property.
    pub property: String,
    /// The scenario and the faults that have revealed it.
    pub cause: String,
    /// The scenario's file.
    pub text: String,
    /// The command that runs it.
    pub command: String,
}

#[derive(Template)]
#[template(path = "exploration.html")]
struct Page<'a> {
    result: ResultView,
    names: String,
    tiles: Vec<Tile>,
    command: &'a str,
    reproductions: &'a [Reproduction],
    not_covered: Vec<String>,
    scenarios: Vec<ScenarioView<'a>>,
}

struct ScenarioView<'a> {
    exploration: &'a Exploration,
    diagram: String,
    requests: Vec<RequestRow<'a>>,
}

struct RequestRow<'a> {
    message: &'a NamedMessage,
    from: String,
    to: String,
    /// The run of each of [`MessageFault::ALL`].
    trials: [Option<&'a Trial>; 6],
}

/// Returns the CSS class of an outcome.
fn class(outcome: impl Borrow<Outcome>) -> &'static str {
    match outcome.borrow() {
        Outcome::Same => "passed",
        Outcome::Violated => "violated",
        Outcome::Different | Outcome::Inconclusive => "inconclusive",
        Outcome::Missed => "skipped",
    }
}

/// Renders the report. `command` repeats the exploration.
#[must_use]
pub fn page(explorations: &[Exploration], reproductions: &[Reproduction], command: &str) -> String {
    let sum = |count: &dyn Fn(&Exploration) -> usize| explorations.iter().map(count).sum::<usize>().to_string();
    let tile = |(chinese, english), figure| Tile { chinese, english, figure, more: String::new() };
    let outcome = |outcome: Outcome| tile(outcome.names(), sum(&|one| one.count(outcome)));
    let tiles = vec![
        tile(("请求", "requests"), sum(&|one| one.requests().len())),
        tile(("单个故障", "single faults"), sum(&|one| one.singles.len())),
        tile(("两个故障", "pairs"), sum(&|one| one.pairs.len())),
        outcome(Outcome::Different),
        outcome(Outcome::Violated),
        tile(("用时", "duration"), numbers::length(explorations.iter().map(|one| one.real_ms).sum())),
    ];
    rendered(&Page {
        result: result_view(exploration::result_of(explorations)),
        names: explorations.iter().map(|one| one.baseline.name.as_str()).collect::<Vec<_>>().join(", "),
        tiles,
        command,
        reproductions,
        not_covered: exploration::not_covered(explorations),
        scenarios: explorations.iter().map(scenario_view).collect(),
    })
}

fn scenario_view(exploration: &Exploration) -> ScenarioView<'_> {
    let row = |request: usize| {
        let message = &exploration.baseline.named_messages[request];
        let trials = MessageFault::ALL.map(|fault| exploration.single(request, fault));
        RequestRow { message, from: party_name(&message.from).1, to: party_name(&message.to).1, trials }
    };
    let requests = exploration.requests().into_iter().map(row).collect();
    ScenarioView { exploration, diagram: diagram(exploration).to_html(), requests }
}

fn diagram(exploration: &Exploration) -> Diagram {
    let baseline = &exploration.baseline;
    let requests = exploration.requests();
    let messages = || baseline.named_messages.iter().filter(|message| requests.contains(&message.request));
    let parties: BTreeSet<&Party> = messages().flat_map(|message| [&message.from, &message.to]).collect();
    let index_of = |party: &Party| parties.iter().position(|other| *other == party).unwrap_or_default();
    let mut events = Vec::new();
    let mut line = 0;
    for message in messages() {
        if let Some(step) = baseline.steps().find(|step| step.line == message.line && step.line != line) {
            line = step.line;
            events.push((message.sent_ms, Event::Banner(Banner::Passed, format!("{line} · {}", step.text))));
        }
        let is_response = message.name.is_response;
        let faults = MessageFault::ALL.into_iter().filter(|fault| fault.hits_response() == is_response);
        let trials: Vec<_> =
            faults.filter_map(|fault| Some((fault, exploration.single(message.request, fault)?))).collect();
        let outcomes = trials.iter().map(|(fault, trial)| format!(" · {} {}", trial.outcome.sign(), fault.names().1));
        let mut ends = [index_of(&message.from), index_of(&message.to)];
        if is_response {
            ends.reverse();
        }
        let text = format!("{}{}", message.name, outcomes.collect::<String>());
        let arrow = Arrow { from: ends[0], to: ends[1], text, is_response, transit_ms: Some(0) };
        events.push((message.sent_ms, Event::Message(arrow)));
        for (fault, trial) in trials.iter().filter(|(_, trial)| trial.outcome != Outcome::Same) {
            let banner = if trial.outcome == Outcome::Violated { Banner::Failed } else { Banner::Fault };
            let text = format!("{} {}: {}", trial.outcome.sign(), fault.names().1, trial.detail);
            events.push((message.sent_ms, Event::Banner(banner, text)));
        }
    }
    Diagram {
        description: format!("sequence diagram of {}, with the outcome of each fault", baseline.name),
        lifelines: parties.iter().map(|party| lifeline(party, &mpss_steps::report::provinces())).collect(),
        events,
        faults: Vec::new(),
    }
}
