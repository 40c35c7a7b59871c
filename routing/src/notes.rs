//! Accounting metadata that provinces exchange alongside requests and responses (accounting 1.1, 2).
//!
//! Requests reject unknown fields and responses do not, so a note travels as a request header and returns as response
//! fields. A version that knows neither ignores both.

use std::sync::Arc;
use std::time::Duration;

use mpss_domain::accounting::cdrs::ProductDetails;
use mpss_domain::accounting::notes::{ClearingDays, Note};
use mpss_domain::orders::pay_request::PayRequest;
use mpss_domain::products::Application;
use mpss_domain::{AwardId, BusinessDay, Channel, Command, CommandEnvelope, LogTime, Money, Origin, ProvinceId};
use mpss_runtime::BoxFuture;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use crate::dispatch::Dispatch;
use crate::peer::{PeerApi, PeerCall, PeerError, PeerReply, PeerTransport};
use crate::wire;

/// Header that describes the purchased product: `SP;product;quantity;application;channel`.
pub const PRODUCT_HEADER: &str = "mpss-product";
/// Header with the tax withheld from a prize, in fen.
pub const TAX_HEADER: &str = "mpss-tax-fen";

/// Response fields in addition to those of [`wire::PeerResponse`]. Days are formatted as `2026-11-23`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NamedDays {
    /// Day of the clearing entry for the requested event. For a payment, status query or capture, that event is the
    /// purchase.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub clearing_day: Option<String>,
    /// For a reversal or refund, the day of the purchase's clearing entry.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub purchase_day: Option<String>,
    /// For a payment whose hold was captured before a partial charge arrived, the day on which the rest was returned.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rest_day: Option<String>,
    /// For a held payment, the last moment for its capture, in ms since the Unix epoch, if its provider has set one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub capture_by_ms: Option<u64>,
}

/// Parses the [`PRODUCT_HEADER`] received with `pay`. Returns `None` if it is malformed.
#[must_use]
pub fn product_note(header: &str, pay: &PayRequest) -> Option<Note> {
    let mut fields = header.split(';').map(str::trim);
    let sp = fields.next()?;
    let product = fields.next()?;
    let quantity = fields.next()?;
    let (application, channel) = (fields.next()?, fields.next()?);
    let products = ProductDetails {
        sp: sp.parse().ok()?,
        product: product.parse().ok()?,
        quantity: quantity.parse().ok()?,
        application: Application::ALL.into_iter().find(|known| known.name() == application)?,
        channel: Channel::from_name(channel)?,
        scope: pay.scope,
        location: pay.location,
    };
    Some(Note::Product(pay.payment, products))
}

/// Parses the [`TAX_HEADER`] received with `award`. Returns `None` if it is malformed.
#[must_use]
pub fn tax_note(header: &str, award: AwardId) -> Option<Note> {
    let fen = header.parse().ok().filter(|fen| (1..=Money::REQUEST_MAX.as_fen()).contains(fen))?;
    Some(Note::Tax(award, Money::fen(fen)))
}

/// The requests to another province about one event. Each carries a note, and the clearing days in the response are
/// kept for the command that records it.
pub struct Exchange {
    dispatch: Dispatch,
    link: Arc<NotingLink>,
}

impl Dispatch {
    /// Begins an exchange whose messages carry `note`.
    #[must_use]
    pub fn exchange(&self, note: Option<Note>) -> Exchange {
        let link = Arc::new(NotingLink { peers: self.peers.clone(), note, days: Mutex::default() });
        Exchange { dispatch: Self { peers: link.clone(), ..self.clone() }, link }
    }
}

impl Exchange {
    /// Returns the dispatcher through which to send the requests.
    #[must_use]
    pub const fn request(&self) -> &Dispatch {
        &self.dispatch
    }

    /// Wraps `command`, which records the last response, with that response's clearing days.
    #[must_use]
    pub fn dated(&self, command: Command) -> CommandEnvelope {
        let named = self.link.days.lock().clone();
        let day = |text: Option<String>| text?.parse::<BusinessDay>().ok();
        let days = match command {
            Command::RecordPayment(_) | Command::RecordHold(_) | Command::RecordCapture(_) => {
                ClearingDays { purchase: day(named.clearing_day), event: day(named.rest_day) }
            }
            _ => ClearingDays { purchase: day(named.purchase_day), event: day(named.clearing_day) },
        };
        let note = match (&command, named.capture_by_ms) {
            // A payment that is still held has no clearing entry.
            (Command::RecordHold(_), Some(at)) => Some(Box::new(Note::CaptureBy(LogTime(at)))),
            _ => (days != ClearingDays::default()).then(|| Box::new(Note::Days(days))),
        };
        CommandEnvelope { request: None, origin: Origin::Province { note, evidence: None }, command }
    }
}

struct NotingLink {
    peers: Arc<dyn PeerTransport>,
    note: Option<Note>,
    days: Mutex<NamedDays>,
}

impl PeerTransport for NotingLink {
    fn call(
        &self,
        province: ProvinceId,
        api: PeerApi,
        mut call: PeerCall,
        deadline: Duration,
    ) -> BoxFuture<'_, Result<PeerReply, PeerError>> {
        call.headers.extend(self.note.and_then(header));
        Box::pin(async move {
            let reply = self.peers.call(province, api, call, deadline).await?;
            *self.days.lock() = wire::decode(&reply.body).unwrap_or_default();
            Ok(reply)
        })
    }
}

fn header(note: Note) -> Option<(String, String)> {
    match note {
        Note::Product(_, ProductDetails { sp, product, quantity, application, channel, .. }) => Some((
            PRODUCT_HEADER.to_owned(),
            format!("{sp};{product};{quantity};{};{}", application.name(), channel.name()),
        )),
        Note::Tax(_, tax) => Some((TAX_HEADER.to_owned(), tax.as_fen().to_string())),
        Note::Days(_) | Note::CaptureBy(_) => None,
    }
}
