//! Ledger of the simulated SPs. Sales and reversals are booked from webhooks. Refunds and prizes have no webhook, so an
//! SP reads them from its event feed before it writes a file.

use std::collections::BTreeMap;

use axum::extract::{Query, State};
use axum::http::StatusCode;
use axum::response::Response;
use mpss_domain::{LogTime, Money, SpId};
use mpss_formats::amount::parse_yuan;
use mpss_runtime::BoxFuture;
use serde::Deserialize;

use super::{SpSimulator, Webhook};
use crate::books::{Books, DayParam, ErrorResponse, NewEntry, invalid};

/// Source of the SPs' numbered events.
pub trait EventFeed: Send + Sync + 'static {
    /// Reads a page of the events of `sp` after number `after`. An error is a message for the tester.
    fn read(&self, sp: SpId, after: u64) -> BoxFuture<'_, Result<EventPage, String>>;
}

/// One page of the event feed.
#[derive(Debug, Clone)]
pub struct EventPage {
    /// The events of the page that moved money.
    pub events: Vec<MoneyEvent>,
    /// Number of the page's last event; `after` if the page is empty.
    pub read_to: u64,
}

/// An event that moved an SP's money.
#[derive(Debug, Clone)]
pub struct MoneyEvent {
    /// Kind of event.
    pub kind: MoneyEventKind,
    /// The id of the refund or the award.
    pub id: String,
    /// Id of the related order.
    pub order: String,
    /// The refunded amount, or the prize before tax.
    pub amount: Money,
    /// Time of the event.
    pub at: LogTime,
}

/// Kinds of event that an SP learns only from its feed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MoneyEventKind {
    /// An order was refunded, wholly or in part.
    Refund,
    /// A prize was credited in the winner's home province.
    Prize,
}

/// The ledger of all SPs of one simulator, with entries keyed by SP id.
#[derive(Debug, Default)]
pub struct SpBooks {
    /// The entries.
    pub books: Books,
    /// SPs by the id given in their webhooks.
    known: BTreeMap<String, KnownSp>,
}

#[derive(Debug, Default)]
struct KnownSp {
    /// The SP's name in this simulator.
    name: String,
    /// Number of the last event booked.
    read_to: u64,
}

impl SpBooks {
    /// Learns the id of the SP called `name` from a webhook.
    pub(super) fn learn_id(&mut self, name: &str, webhook: &Webhook) {
        if !webhook.sp_id.is_empty() && !self.known.contains_key(&webhook.sp_id) {
            self.known.insert(webhook.sp_id.clone(), KnownSp { name: name.to_owned(), read_to: 0 });
        }
    }

    /// Books the delivery or reversal of a webhook's order.
    pub(super) fn book(&mut self, name: &str, kind: &'static str, webhook: &Webhook) {
        let fen = parse_yuan(&webhook.amount).and_then(|fen| i64::try_from(fen).ok());
        // A webhook through the ISAG has no SP id.
        let customer = if webhook.sp_id.is_empty() { name } else { &webhook.sp_id };
        self.books.book(NewEntry {
            customer: Some(customer.to_owned()),
            kind,
            our_id: webhook.order_id.clone(),
            their_id: String::new(),
            amount: Money::fen(fen.unwrap_or(0)),
        });
    }

    /// Resolves an SP given by id or name, or the only SP if none is given.
    fn resolve(&self, selector: Option<&str>) -> Result<SpId, ErrorResponse> {
        if let Some(id) = selector.and_then(|selector| selector.parse().ok()) {
            return Ok(id);
        }
        let fitting = self.known.iter().filter(|(_, known)| selector.is_none_or(|name| name == known.name));
        let ids: Vec<_> = fitting.map(|(id, _)| id.as_str()).collect();
        let only = ids.first().filter(|_| ids.len() == 1).and_then(|id| id.parse().ok());
        only.ok_or_else(|| invalid(format!("sp: give an SP id; webhooks were received for [{}]", ids.join(", "))))
    }
}

impl SpSimulator {
    /// Books the refunds and prizes that appeared in the feed of `sp` since the last read.
    ///
    /// # Errors
    /// The feed's error.
    pub async fn read_events(&self, sp: SpId) -> Result<(), String> {
        let Some(feed) = &self.feed else { return Ok(()) };
        let id = sp.to_string();
        loop {
            let after = self.book.lock().known.get(&id).map_or(0, |known| known.read_to);
            let page = feed.read(sp, after).await?;
            if page.read_to <= after {
                return Ok(());
            }
            let sps = self.sps.lock();
            let SpBooks { books, known } = &mut *self.book.lock();
            let known = known.entry(id.clone()).or_default();
            // A concurrent request has already booked this page.
            if known.read_to != after {
                continue;
            }
            known.read_to = page.read_to;
            for event in page.events {
                let record = sps.get(&known.name).and_then(|sp| sp.orders.get(&event.order));
                let kind = match event.kind {
                    MoneyEventKind::Refund if record.is_some_and(|record| record.delivered == 0) => continue,
                    MoneyEventKind::Refund => "refund",
                    MoneyEventKind::Prize => "prize",
                };
                let (customer, their_id) = (Some(id.clone()), String::new());
                books.book_as_of(
                    NewEntry { customer, kind, our_id: event.id, their_id, amount: event.amount },
                    event.at,
                );
            }
        }
    }
}

#[derive(Debug, Deserialize)]
pub(super) struct FileQuery {
    sp: Option<String>,
    /// The SP's name in this simulator, for webhooks that came through the ISAG without an id.
    name: Option<String>,
}

/// Serves an SP's daily reconciliation file.
pub(super) async fn file(
    State(simulator): State<SpSimulator>,
    DayParam(day): DayParam,
    Query(query): Query<FileQuery>,
) -> Result<Response, ErrorResponse> {
    let sp = simulator.book.lock().resolve(query.sp.as_deref())?;
    if let Some(name) = query.name {
        simulator.book.lock().books.rename(&name, &sp.to_string());
    }
    simulator.read_events(sp).await.map_err(|reason| (StatusCode::SERVICE_UNAVAILABLE, reason))?;
    Ok(simulator.book.lock().books.served(&format!("sp:{sp}"), &sp.to_string(), day))
}
