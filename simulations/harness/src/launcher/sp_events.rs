//! The event feed of the simulated SPs when nodes run on threads. A real SP reads `GET /v1/sp/events` with its key.
//! Simulated SPs have no key by default, so they read the same numbered events directly from a node.

use std::sync::Arc;

use mpss_cli::error_chain;
use mpss_core::context::Context;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::fulfilment::lottery::awards::AwardStatus;
use mpss_domain::orders::OrderEvent;
use mpss_domain::sps::events::SpEvent;
use mpss_domain::state::journal::JournalBody;
use mpss_domain::{JournalRecord, SpId};
use mpss_partners::sp::{EventFeed, EventPage, MoneyEvent, MoneyEventKind};
use mpss_runtime::BoxFuture;

use super::node::Node;

/// Maximum number of events per read.
const PAGE_EVENTS_MAX: usize = 1_000;

/// The event feed of nodes that run on threads.
pub(super) struct SpEvents(pub(super) Vec<Arc<Node>>);

impl EventFeed for SpEvents {
    fn read(&self, sp: SpId, after: u64) -> BoxFuture<'_, Result<EventPage, String>> {
        Box::pin(async move {
            let nodes = sp.province().and_then(|province| Node::quorum(&self.0, province));
            let node = nodes.and_then(|mut nodes| nodes.pop()).ok_or("the SP's province does not run")?;
            let last = node.replica.read_linearizable(|state| state.last_sp_event(sp)).await;
            let last = last.map_err(|error| error_chain(&error))?;
            if last <= after {
                return Ok(EventPage { events: Vec::new(), read_to: after });
            }
            let records = mpss_core::streams::read(&node, sp.bits(), after, PAGE_EVENTS_MAX, last).await;
            let records = records.map_err(|error| error_chain(&error))?.records;
            let numbers = records.iter().filter_map(|record| match record.body {
                JournalBody::SpEventPublished { number, .. } => Some(number),
                _ => None,
            });
            let events = records.iter().filter_map(|record| money_event(&node, record)).collect();
            Ok(EventPage { events, read_to: numbers.max().unwrap_or(after) })
        })
    }
}

fn money_event(node: &Context, record: &JournalRecord) -> Option<MoneyEvent> {
    let JournalBody::SpEventPublished { event, .. } = record.body else { return None };
    let (kind, id, order, amount) = match event {
        SpEvent::Order { order, event: OrderEvent::Refunded(refund, amount), .. } => {
            (MoneyEventKind::Refund, refund.to_string(), order, amount)
        }
        SpEvent::Award { award, order, status: AwardStatus::Accepted } => {
            let prize = node.replica.read(|state| state.award(award).map(|award| award.prize))?;
            (MoneyEventKind::Prize, award.to_string(), order, prize)
        }
        SpEvent::Order { .. }
        | SpEvent::Award { .. }
        | SpEvent::PayoutReturned { .. }
        | SpEvent::Notice(_)
        | SpEvent::Dispute { .. }
        | SpEvent::WorkOrder { .. } => {
            return None;
        }
    };
    Some(MoneyEvent { kind, id, order: order.to_string(), amount, at: record.at })
}
