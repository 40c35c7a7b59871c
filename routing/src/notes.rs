//! What provinces tell each other for accounting, beside a message and its answer (accounting 1.1, 2).
//!
//! Messages refuse unknown fields and answers do not, so a note goes there as a header and comes back as fields. A program
//! that knows neither passes over both.

use std::sync::Arc;
use std::time::Duration;

use mpss_domain::accounting::cdrs::Goods;
use mpss_domain::accounting::noted::{ClearingDays, Note};
use mpss_domain::orders::pay_request::PayRequest;
use mpss_domain::products::Application;
use mpss_domain::{AwardId, BusinessDay, Channel, Command, Money, Origin, ProvinceId, Verb};
use mpss_runtime::BoxFuture;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use crate::dispatch::Dispatch;
use crate::peer::{PeerCall, PeerDoor, PeerError, PeerReply, PeerTransport};
use crate::wire;

/// What a payment buys: `SP;product;quantity;application;channel`.
pub const GOODS_HEADER: &str = "mpss-goods";
/// Tax that was withheld from a prize, in fen.
pub const TAX_HEADER: &str = "mpss-tax-fen";

const CHANNELS: [Channel; 7] =
    [Channel::Web, Channel::Wap, Channel::Sms, Channel::Ivr, Channel::App, Channel::Pos, Channel::Isag];

/// The fields that an answer has beside those of [`wire::PeerAnswer`]; days as `2026-11-23`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NamedDays {
    /// The day of the line of the event that was asked about; of a payment, its fate or its capture, that is the purchase.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub clearing_day: Option<String>,
    /// With a reversal or refund: the day of the purchase's line.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub purchase_day: Option<String>,
}

/// The note of a [`GOODS_HEADER`] that came with `pay`; `None` when it is malformed.
#[must_use]
pub fn goods_note(header: &str, pay: &PayRequest) -> Option<Note> {
    let mut fields = header.split(';').map(str::trim);
    let (sp, product, quantity) = (fields.next()?, fields.next()?, fields.next()?);
    let (application, channel) = (fields.next()?, fields.next()?);
    let goods = Goods {
        sp: sp.parse().ok()?,
        product: product.parse().ok()?,
        quantity: quantity.parse().ok()?,
        application: Application::ALL.into_iter().find(|known| known.name() == application)?,
        channel: CHANNELS.into_iter().find(|known| known.name() == channel)?,
        scope: pay.scope,
        location: pay.location,
    };
    Some(Note::Goods(pay.payment, goods))
}

/// The note of a [`TAX_HEADER`] that came with `award`; `None` when it is malformed.
#[must_use]
pub fn tax_note(header: &str, award: AwardId) -> Option<Note> {
    let fen = header.parse().ok().filter(|fen| (1..=Money::REQUEST_MAX.as_fen()).contains(fen))?;
    Some(Note::Tax(award, Money::fen(fen)))
}

/// The questions about one event to another province: each carries a note, and the days that its answer names are kept for the
/// command that records it.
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
    /// Where to ask.
    #[must_use]
    pub const fn ask(&self) -> &Dispatch {
        &self.dispatch
    }

    /// `verb`, which records the last answer, with the days that it has named.
    #[must_use]
    pub fn dated(&self, verb: Verb) -> Command {
        let named = self.link.days.lock().clone();
        let day = |text: Option<String>| text?.parse::<BusinessDay>().ok();
        let days = match verb {
            Verb::RecordPayment(_) | Verb::RecordHold(_) | Verb::RecordCapture(_) => {
                ClearingDays { purchase: day(named.clearing_day), event: None }
            }
            _ => ClearingDays { purchase: day(named.purchase_day), event: day(named.clearing_day) },
        };
        let note = (days != ClearingDays::default()).then(|| Box::new(Note::Days(days)));
        Command { request: None, origin: Origin::Province { note, evidence: None }, verb }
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
        door: PeerDoor,
        mut call: PeerCall,
        deadline: Duration,
    ) -> BoxFuture<'_, Result<PeerReply, PeerError>> {
        call.headers.extend(self.note.and_then(header));
        Box::pin(async move {
            let reply = self.peers.call(province, door, call, deadline).await?;
            *self.days.lock() = wire::decode(&reply.body).unwrap_or_default();
            Ok(reply)
        })
    }
}

fn header(note: Note) -> Option<(String, String)> {
    match note {
        Note::Goods(_, Goods { sp, product, quantity, application, channel, .. }) => Some((
            GOODS_HEADER.to_owned(),
            format!("{sp};{product};{quantity};{};{}", application.name(), channel.name()),
        )),
        Note::Tax(_, tax) => Some((TAX_HEADER.to_owned(), tax.as_fen().to_string())),
        Note::Days(_) => None,
    }
}
