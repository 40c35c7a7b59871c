//! The books of simulated SPs. Sales and reversals are booked as notices come; refunds and prizes are in no notice, so an
//! SP reads them from its event feed before it writes a file.

use std::collections::BTreeMap;

use axum::extract::{Query, State};
use axum::http::StatusCode;
use axum::response::Response;
use mpss_domain::{LogTime, Money, SpId};
use mpss_formats::amount::parse_yuan;
use mpss_runtime::BoxFuture;
use serde::Deserialize;

use super::{Notice, SpSimulator};
use crate::books::{AskedDay, Books, Deed, Refused, invalid};

/// The way of SPs to their numbered events.
pub trait EventFeed: Send + Sync + 'static {
    /// Some of the events of `sp` behind number `after`; an error is a sentence for the tester.
    fn read(&self, sp: SpId, after: u64) -> BoxFuture<'_, Result<EventPage, String>>;
}

/// What one read of the feed brought.
#[derive(Debug, Clone)]
pub struct EventPage {
    /// Those of its events that moved money.
    pub events: Vec<MoneyEvent>,
    /// The number of its last event; `after` when there was none.
    pub read_to: u64,
}

/// An event that moved an SP's money.
#[derive(Debug, Clone)]
pub struct MoneyEvent {
    /// What happened.
    pub kind: MoneyEventKind,
    /// The id of the refund or the award.
    pub id: String,
    /// The order that it is about.
    pub order: String,
    /// What was given back, or the prize before tax.
    pub amount: Money,
    /// When it happened.
    pub at: LogTime,
}

/// What an SP learns from its feed alone.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MoneyEventKind {
    /// An order was refunded, wholly or in part.
    Refund,
    /// The winner's home has taken a prize.
    Prize,
}

/// The books of all SPs of one simulator, each line under its SP's id.
#[derive(Debug, Default)]
pub struct SpBooks {
    /// Their lines.
    pub books: Books,
    /// By the id that notices gave.
    known: BTreeMap<String, Known>,
}

#[derive(Debug, Default)]
struct Known {
    /// Its name at this simulator.
    name: String,
    /// The last event that is booked.
    read_to: u64,
}

impl SpBooks {
    /// The SP called `name` was sent a notice: now it knows its id.
    pub(super) fn meet(&mut self, name: &str, notice: &Notice) {
        if !notice.sp_id.is_empty() && !self.known.contains_key(&notice.sp_id) {
            self.known.insert(notice.sp_id.clone(), Known { name: name.to_owned(), read_to: 0 });
        }
    }

    /// It has delivered the order of a notice, or taken it back.
    pub(super) fn book(&mut self, name: &str, kind: &'static str, notice: &Notice) {
        let fen = parse_yuan(&notice.amount).and_then(|fen| i64::try_from(fen).ok());
        // A notice through the ISAG does not name the SP.
        let customer = if notice.sp_id.is_empty() { name } else { &notice.sp_id };
        self.books.book(Deed {
            customer: Some(customer.to_owned()),
            kind,
            our_id: notice.order_id.clone(),
            their_id: String::new(),
            amount: Money::fen(fen.unwrap_or(0)),
        });
    }

    /// The id of the SP that a tester means: by id, by name, or the only one.
    fn meant(&self, asked: Option<&str>) -> Result<SpId, Refused> {
        if let Some(id) = asked.and_then(|asked| asked.parse().ok()) {
            return Ok(id);
        }
        let fitting = self.known.iter().filter(|(_, known)| asked.is_none_or(|name| name == known.name));
        let ids: Vec<_> = fitting.map(|(id, _)| id.as_str()).collect();
        let only = ids.first().filter(|_| ids.len() == 1).and_then(|id| id.parse().ok());
        only.ok_or_else(|| invalid(format!("sp: name one by its id; notices came for [{}]", ids.join(", "))))
    }
}

impl SpSimulator {
    /// Books the refunds and prizes that the feed of `sp` has told since it was last read.
    ///
    /// # Errors
    /// What the feed said.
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
            // Another request has booked this page meanwhile.
            if known.read_to != after {
                continue;
            }
            known.read_to = page.read_to;
            for event in page.events {
                let seen = sps.get(&known.name).and_then(|sp| sp.orders.get(&event.order));
                let kind = match event.kind {
                    MoneyEventKind::Refund if seen.is_some_and(|seen| seen.delivered == 0) => continue,
                    MoneyEventKind::Refund => "refund",
                    MoneyEventKind::Prize => "prize",
                };
                let (customer, their_id) = (Some(id.clone()), String::new());
                books.book_as_of(Deed { customer, kind, our_id: event.id, their_id, amount: event.amount }, event.at);
            }
        }
    }
}

#[derive(Debug, Deserialize)]
pub(super) struct Asked {
    sp: Option<String>,
    /// Its name here, when notices came through the ISAG and so did not give its id.
    name: Option<String>,
}

/// An SP's own file of a day.
pub(super) async fn file(
    State(simulator): State<SpSimulator>,
    AskedDay(day): AskedDay,
    Query(asked): Query<Asked>,
) -> Result<Response, Refused> {
    let sp = simulator.book.lock().meant(asked.sp.as_deref())?;
    if let Some(name) = asked.name {
        simulator.book.lock().books.rename(&name, &sp.to_string());
    }
    simulator.read_events(sp).await.map_err(|why| (StatusCode::SERVICE_UNAVAILABLE, why))?;
    Ok(simulator.book.lock().books.served(&format!("sp:{sp}"), &sp.to_string(), day))
}
