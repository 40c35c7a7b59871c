//! Selects notable orders and collects their messages and state changes for the report.

use std::collections::{BTreeMap, BTreeSet};

use mpss_domain::{OrderId, Scope, State};

use crate::country::Country;
use crate::record::{Leadership, Operation, OrderStory, RequestOutcome, Step};
use crate::workload::ApiSession;
use crate::world::clock::BEGIN_MS;

/// Maximum number of stories per run.
const STORIES_MAX: usize = 8;
/// Maximum number of messages per story.
const HOPS_MAX: usize = 80;

/// An order as recorded by its serving province.
struct OrderSummary {
    flow: &'static str,
    status: String,
    steps: Vec<Step>,
}

fn find(state: &State, order: OrderId) -> Option<OrderSummary> {
    let row = state.order(order)?;
    let province = state.province().to_string();
    let step = |entry: &mpss_domain::orders::TimelineEntry| Step {
        at_ms: entry.at.0.saturating_sub(BEGIN_MS.unsigned_abs()),
        province: province.clone(),
        index: entry.index,
        what: entry.event.name().to_owned(),
    };
    let flow = match row.scope {
        Scope::Local => "local",
        Scope::Roaming => "roaming",
        Scope::National => "national",
    };
    Some(OrderSummary { flow, status: row.status.name().to_owned(), steps: row.timeline.iter().map(step).collect() })
}

/// Returns the home province's record of the order's payment.
fn payment_step(state: &State, order: OrderId) -> Option<Step> {
    let payment = state.payments().find(|payment| payment.order == Some(order))?;
    Some(Step {
        at_ms: payment.at.0.saturating_sub(BEGIN_MS.unsigned_abs()),
        province: state.province().to_string(),
        index: payment.index,
        what: format!("payment, now {}", payment.status.name()),
    })
}

/// Selects notable orders and builds a story for each.
pub(crate) fn choose(country: &Country, session: &ApiSession, leaders: &[Leadership]) -> Vec<OrderStory> {
    let (operations, keys) = session.read_log(|observed| {
        let keys: BTreeMap<String, String> =
            observed.orders.iter().map(|(order, acknowledged)| (acknowledged.key.clone(), order.clone())).collect();
        (observed.operations.clone(), keys)
    });
    let bought =
        operations.iter().filter(|operation| operation.result == RequestOutcome::Done && !operation.order.is_empty());
    let bought: Vec<&Operation> =
        bought.filter(|operation| matches!(operation.flow.as_str(), "local" | "roaming" | "national")).collect();
    let mut chosen: Vec<(String, String)> = Vec::new();
    let mut selected = BTreeSet::new();
    let mut choose = |reason: &str, operation: Option<&&Operation>| {
        if let Some(operation) = operation
            && selected.insert(operation.order.clone())
        {
            chosen.push((operation.order.clone(), reason.to_owned()));
        }
    };
    let slowest = |flow: &str| {
        let of_flow = bought.iter().filter(|operation| operation.flow == flow);
        of_flow.max_by_key(|operation| operation.took_ms)
    };
    for flow in ["roaming", "national", "local"] {
        choose(&format!("the slowest {flow} purchase"), slowest(flow));
    }
    // For each of the first leaderless periods, a purchase of that province that was in flight at its start.
    for change in leaders.iter().filter(|change| change.machine.is_empty()).take(4) {
        let in_flight = bought.iter().find(|operation| {
            operation.order.contains(&format!("-{}-", change.province))
                && operation.at_ms <= change.from_ms
                && change.from_ms <= operation.at_ms + operation.took_ms
        });
        choose(&format!("the leader of {} failed during the purchase", change.province), in_flight);
    }
    let reversed =
        operations.iter().find(|operation| operation.flow == "reversal" && operation.result == RequestOutcome::Done);
    let reversed = reversed.and_then(|reversal| bought.iter().find(|operation| operation.order == reversal.order));
    choose("reversed at the buyer's request", reversed);
    let usual = bought.iter().find(|operation| operation.flow == "roaming" && operation.attempts == 1);
    choose("a typical roaming purchase", usual);
    chosen.truncate(STORIES_MAX);
    let mut hops_by_order = country.exchanges().hops_by_order(&keys);
    let build_story = |(order, reason): (String, String)| {
        let id: OrderId = order.parse().ok()?;
        let states = country.plan().provinces.iter().filter_map(|province| country.leader(*province));
        let states: Vec<String> = states.collect();
        let found = states.iter().find_map(|leader| country.read(leader, |state| find(state, id)).flatten())?;
        let mut steps = found.steps;
        steps
            .extend(states.iter().filter_map(|leader| country.read(leader, |state| payment_step(state, id)).flatten()));
        steps.sort_by_key(|step| step.at_ms);
        let mut hops = hops_by_order.remove(&order).unwrap_or_default();
        hops.truncate(HOPS_MAX);
        Some(OrderStory { order, flow: found.flow.to_owned(), status: found.status, reason, hops, steps })
    };
    chosen.into_iter().filter_map(build_story).collect()
}
