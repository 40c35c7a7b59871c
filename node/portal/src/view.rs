//! View models, deserialized from API responses.

use mpss_core::amount::parse_amount;
use mpss_domain::Money;
use serde::Deserialize;

/// The product catalogue.
#[derive(Debug, Deserialize)]
pub(crate) struct Catalogue {
    pub(crate) home_province: String,
    pub(crate) products: Vec<CatalogueItem>,
    pub(crate) complete: bool,
    #[serde(default)]
    pub(crate) hidden: Vec<Hidden>,
}

/// A product on offer.
#[derive(Debug, Clone, Deserialize)]
pub(crate) struct CatalogueItem {
    pub(crate) product_id: String,
    pub(crate) sp_name: String,
    pub(crate) title: String,
    pub(crate) application: String,
    pub(crate) price: String,
    #[serde(default)]
    pub(crate) sold_out: bool,
}

/// A product that is not on offer, with the reason.
#[derive(Debug, Deserialize)]
pub(crate) struct Hidden {
    pub(crate) product_id: String,
    pub(crate) because: String,
    pub(crate) reason: String,
}

/// A subscriber.
#[derive(Debug, Deserialize)]
pub(crate) struct Subscriber {
    pub(crate) accounts: Vec<Account>,
}

/// An account.
#[derive(Debug, Clone, Deserialize)]
pub(crate) struct Account {
    pub(crate) account_id: String,
    pub(crate) kind: String,
    pub(crate) status: String,
    #[serde(default)]
    pub(crate) frozen_until: Option<String>,
    #[serde(default)]
    pub(crate) balance: Option<String>,
    #[serde(default)]
    pub(crate) held: Option<String>,
    pub(crate) daily_limit: String,
    pub(crate) per_payment_limit: String,
    pub(crate) used_today: String,
}

impl Account {
    /// Returns the amount on hold for payments in flight, unless it is zero.
    pub(crate) fn held(&self) -> Option<&str> {
        self.held.as_deref().filter(|held| *held != "0.00")
    }

    /// Returns the remaining daily limit, in yuan.
    pub(crate) fn left_today(&self) -> String {
        (fen(&self.daily_limit) - fen(&self.used_today)).max(Money::ZERO).to_string()
    }
}

/// Parses an API amount; zero if it is invalid.
pub(crate) fn fen(amount: &str) -> Money {
    parse_amount(amount).unwrap_or(Money::ZERO)
}

/// A page of a statement.
#[derive(Debug, Deserialize)]
pub(crate) struct Statement {
    pub(crate) entries: Vec<Entry>,
    #[serde(default)]
    pub(crate) next_cursor: Option<String>,
}

/// A statement entry.
#[derive(Debug, Deserialize)]
pub(crate) struct Entry {
    pub(crate) at: String,
    pub(crate) kind: String,
    pub(crate) amount: String,
    pub(crate) balance: String,
    #[serde(default)]
    pub(crate) reference: Option<String>,
    /// Number of the other side of a transfer.
    #[serde(default)]
    pub(crate) counterparty: Option<String>,
}

impl Entry {
    /// Returns the id of the entry's order, if it has one.
    pub(crate) fn order(&self) -> Option<&str> {
        self.reference.as_deref().filter(|reference| reference.starts_with('O'))
    }
}

/// An order.
#[derive(Debug, Deserialize)]
pub(crate) struct Order {
    pub(crate) order_id: String,
    pub(crate) status: String,
    pub(crate) msisdn: String,
    pub(crate) product: OrderedProduct,
    pub(crate) quantity: u32,
    pub(crate) amount: String,
    pub(crate) refunded: String,
    #[serde(default)]
    pub(crate) refund_pending: String,
    #[serde(default)]
    pub(crate) bill_number: Option<String>,
    #[serde(default)]
    pub(crate) account_kind: Option<String>,
    #[serde(default)]
    pub(crate) shipment: Option<Shipment>,
    pub(crate) timeline: Vec<TimelineEntry>,
}

impl Order {
    /// Returns true if the order has not reached a final status.
    pub(crate) fn is_open(&self) -> bool {
        matches!(
            self.status.as_str(),
            "created" | "awaiting_confirmation" | "paying" | "paid" | "reserved" | "delivering" | "reversing"
        )
    }

    /// Returns the refundable amount in yuan, if any.
    pub(crate) fn refundable(&self) -> Option<String> {
        let fen = |amount: &str| parse_amount(amount).unwrap_or(Money::ZERO);
        let left = fen(&self.amount) - fen(&self.refunded) - fen(&self.refund_pending);
        let is_kept = matches!(self.status.as_str(), "delivered" | "partly_refunded");
        (is_kept && left.is_positive()).then(|| left.to_string())
    }

    /// Returns the time at which the order was placed.
    pub(crate) fn placed_at(&self) -> &str {
        self.timeline.first().map_or("", |entry| &entry.at)
    }

    /// Returns the error code of a declined order.
    pub(crate) fn declined_because(&self) -> Option<&str> {
        let declined = self.timeline.iter().find(|entry| entry.event == "declined")?;
        declined.detail.split(':').next()
    }

    /// Returns true if the timeline contains `event`.
    pub(crate) fn has(&self, event: &str) -> bool {
        self.timeline.iter().any(|entry| entry.event == event)
    }
}

/// Product of an order, as the buyer saw it.
#[derive(Debug, Deserialize)]
pub(crate) struct OrderedProduct {
    pub(crate) title: String,
    pub(crate) sp_name: String,
    pub(crate) application: String,
}

/// Shipment of an order.
#[derive(Debug, Deserialize)]
pub(crate) struct Shipment {
    pub(crate) status: String,
    #[serde(default)]
    pub(crate) carrier: Option<String>,
    #[serde(default)]
    pub(crate) tracking_number: Option<String>,
}

/// A bill as reported by its merchant.
#[derive(Debug, Deserialize)]
pub(crate) struct Bill {
    pub(crate) bill_number: String,
    pub(crate) status: String,
    /// Amount due in yuan; empty unless the bill is due.
    #[serde(default)]
    pub(crate) amount: String,
    #[serde(default)]
    pub(crate) payer: Option<String>,
    #[serde(default)]
    pub(crate) period: Option<String>,
}

/// A transfer to another subscriber.
#[derive(Debug, Deserialize)]
pub(crate) struct Transfer {
    pub(crate) transfer_id: String,
    pub(crate) status: String,
    pub(crate) payer_msisdn: String,
    pub(crate) payee_msisdn: String,
    pub(crate) amount: String,
    #[serde(default)]
    pub(crate) returned_because: Option<String>,
    pub(crate) at: String,
}

/// A top-up by bank card or recharge card.
#[derive(Debug, Deserialize)]
pub(crate) struct TopUp {
    pub(crate) top_up_id: String,
    pub(crate) method: String,
    pub(crate) status: String,
    pub(crate) msisdn: String,
    #[serde(default)]
    pub(crate) amount: Option<String>,
    #[serde(default)]
    pub(crate) refused_because: Option<String>,
    pub(crate) at: String,
}

/// A one-time payment code. Not `Debug`, to keep it out of logs.
#[derive(Deserialize)]
pub(crate) struct PaymentCode {
    pub(crate) payment_code: String,
    pub(crate) amount: String,
    pub(crate) until: String,
}

impl PaymentCode {
    /// Returns the digits in groups of four, for manual entry.
    pub(crate) fn in_groups(&self) -> String {
        let digits: Vec<char> = self.payment_code.chars().collect();
        digits.chunks(4).map(String::from_iter).collect::<Vec<_>>().join(" ")
    }
}

/// A request to bind a bank card.
#[derive(Debug, Deserialize)]
pub(crate) struct BindingRequest {
    pub(crate) wish_id: String,
    pub(crate) status: String,
    pub(crate) msisdn: String,
    pub(crate) bank: String,
    pub(crate) card_last_four: String,
    #[serde(default)]
    pub(crate) refused_because: Option<String>,
}

/// Home province of a number in the active number plan.
#[derive(Debug, Deserialize)]
pub(crate) struct NumberLookup {
    pub(crate) home_province: String,
}

/// An event in an order's timeline.
#[derive(Debug, Deserialize)]
pub(crate) struct TimelineEntry {
    pub(crate) at: String,
    pub(crate) event: String,
    pub(crate) detail: String,
}

/// Response to placing or confirming an order.
#[derive(Debug, Deserialize)]
pub(crate) struct OrderResponse {
    pub(crate) order_id: String,
}

/// The cards of an order.
#[derive(Deserialize)]
pub(crate) struct Cards {
    pub(crate) cards: Vec<Card>,
}

/// A prepaid card. Not `Debug`, to keep the PIN out of logs.
#[derive(Deserialize)]
pub(crate) struct Card {
    pub(crate) number: String,
    pub(crate) pin: String,
    pub(crate) expires: String,
}

/// The tickets of an order.
#[derive(Deserialize)]
pub(crate) struct Tickets {
    pub(crate) tickets: Vec<Ticket>,
}

/// A ticket. Its code is a bearer credential.
#[derive(Deserialize)]
pub(crate) struct Ticket {
    pub(crate) place: u32,
    pub(crate) code: String,
    pub(crate) status: String,
}

/// Delivery status of SMS messages.
#[derive(Debug, Deserialize)]
pub(crate) struct SmsList {
    pub(crate) texts: Vec<SmsStatus>,
}

/// Delivery status of one SMS message.
#[derive(Debug, Deserialize)]
pub(crate) struct SmsStatus {
    pub(crate) status: String,
    pub(crate) at: String,
}

/// A response whose content is not used.
#[derive(Debug, Deserialize)]
pub(crate) struct IgnoredBody {}

/// A product as its merchant sees it.
#[derive(Debug, Clone, Deserialize)]
pub(crate) struct Product {
    pub(crate) product_id: String,
    pub(crate) sp_id: String,
    pub(crate) title: String,
    pub(crate) application: String,
    pub(crate) scope: String,
    pub(crate) price: String,
    pub(crate) delivery_deadline_ms: u32,
    pub(crate) status: String,
    #[serde(default)]
    pub(crate) rejected_because: Option<String>,
    pub(crate) uploaded_by: String,
    #[serde(default)]
    pub(crate) uploaded_at: Option<String>,
}

/// A list of merchant applications.
#[derive(Debug, Deserialize)]
pub(crate) struct Applications {
    pub(crate) applications: Vec<Application>,
}

/// A merchant application.
#[derive(Debug, Deserialize)]
pub(crate) struct Application {
    pub(crate) application_id: String,
    pub(crate) name: String,
    pub(crate) notice_url: String,
    pub(crate) contact_name: String,
    pub(crate) contact_phone: String,
    pub(crate) documents: Vec<Document>,
    pub(crate) settlement_bank: String,
    pub(crate) settlement_account_last_four: String,
    pub(crate) entered_by: String,
    pub(crate) at: String,
}

/// A document attached to an application.
#[derive(Debug, Deserialize)]
pub(crate) struct Document {
    pub(crate) kind: String,
    pub(crate) number: String,
    pub(crate) file: String,
    pub(crate) valid_until: String,
}

/// A merchant's signing keys.
#[derive(Debug, Deserialize)]
pub(crate) struct Keys {
    pub(crate) keys: Vec<Key>,
}

/// A signing key, without key material.
#[derive(Debug, Deserialize)]
pub(crate) struct Key {
    pub(crate) key_id: String,
    pub(crate) algorithm: String,
    pub(crate) status: String,
}
