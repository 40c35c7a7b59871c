//! Bills, prepaid cards, tickets, payment codes, shipments, draws and awards.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::strings::{Secret, Str};

/// A request for a payment code.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = IssuePaymentCode)]
pub struct PaymentCodeRequest<'a> {
    /// Six digits.
    #[serde(borrow)]
    #[schema(value_type = String, required = true, format = Password, pattern = "^[0-9]{6}$")]
    pub payment_password: Secret<'a>,
    /// Maximum amount of the payment, in yuan.
    #[serde(borrow)]
    #[schema(value_type = String, example = "20.00")]
    pub amount: Str<'a>,
}

/// A request to reveal the cards of an order.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = RevealCards)]
pub struct RevealCardsRequest<'a> {
    /// The buyer.
    #[serde(borrow)]
    #[schema(value_type = String, example = "18912345678")]
    pub msisdn: Str<'a>,
}

/// Confirmation of receipt by the buyer.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = RecordReceipt)]
pub struct ReceiptRequest<'a> {
    /// The buyer.
    #[serde(borrow)]
    #[schema(value_type = String, example = "18912345678")]
    pub msisdn: Str<'a>,
}

/// A one-time payment code.
#[derive(Serialize, Deserialize, ToSchema)]
#[schema(as = PaymentCode)]
pub struct PaymentCodeResponse {
    /// Sixteen digits, the first two of which name the home province.
    #[schema(value_type = String, format = Password, example = "514401234567890124")]
    pub payment_code: String,
    /// The account it debits.
    #[schema(example = "A20260101120000000-44-00001")]
    pub account_id: String,
    /// Maximum amount of the payment, in yuan.
    #[schema(example = "20.00")]
    pub amount: String,
    /// Expiry time.
    #[schema(format = DateTime)]
    pub until: String,
    /// Position in the home province's log.
    pub log_index: u64,
}

impl PaymentCodeResponse {
    /// Returns the digits in groups of four, for manual entry.
    #[must_use]
    pub fn in_groups(&self) -> String {
        let digits: Vec<char> = self.payment_code.chars().collect();
        digits.chunks(4).map(String::from_iter).collect::<Vec<_>>().join(" ")
    }
}

/// A bill as reported by its SP.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = Bill)]
pub struct BillResponse {
    /// The product it is paid with.
    #[schema(example = "G20260101120000000-44-00001")]
    pub product_id: String,
    /// Number of the bill.
    #[schema(example = "E-2026-10-008650")]
    pub bill_number: String,
    /// `due`, `being_paid` (by an order here), `paid` or `unknown`.
    #[schema(example = "due")]
    pub status: String,
    /// Amount due in yuan; the order that pays it names the same amount.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "86.50")]
    pub amount: Option<String>,
    /// Name of the customer, as far as the SP shows it.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "李*")]
    pub payer: Option<String>,
    /// Billing period, as its SP writes it.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(example = "2026-10")]
    pub period: Option<String>,
}

/// The tickets of an order.
#[derive(Serialize, Deserialize, ToSchema)]
#[schema(as = Tickets)]
pub struct TicketsResponse {
    /// The order.
    #[schema(example = "O20260101120000000-44-00001")]
    pub order_id: String,
    /// One ticket for each unit ordered.
    pub tickets: Vec<IssuedTicket>,
    /// Position in the province's log at which this was read.
    pub log_index: u64,
}

/// A ticket as its buyer sees it.
#[derive(Serialize, Deserialize, ToSchema)]
#[schema(as = Ticket)]
pub struct IssuedTicket {
    /// Position in the order, counting from 1.
    #[schema(example = 1)]
    pub position: u32,
    /// Code to present at the gate. It is a bearer credential.
    #[schema(example = "03D8-T8GA-0001-3000-2W5E-YC3M-6Z0R-Q7BK")]
    pub code: String,
    /// `valid`, `checked`, `refunded` or `reversed`.
    #[schema(example = "valid")]
    pub status: String,
    /// When it was checked.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(format = DateTime)]
    pub checked_at: Option<String>,
}

/// The cards of an order.
#[derive(Serialize, Deserialize, ToSchema)]
#[schema(as = RevealedCards)]
pub struct CardsResponse {
    /// The order.
    #[schema(example = "O20260101120000000-44-00001")]
    pub order_id: String,
    /// Time at which the cards were first revealed. From then on the order cannot be reversed or refunded.
    #[schema(format = DateTime)]
    pub shown_at: String,
    /// The cards. Every request returns the same ones.
    pub cards: Vec<RevealedCard>,
    /// Position in the province's log.
    pub log_index: u64,
}

/// A card as its buyer sees it.
#[derive(Serialize, Deserialize, ToSchema)]
#[schema(as = Card)]
pub struct RevealedCard {
    /// Number of the card.
    #[schema(example = "8888123456789012")]
    pub number: String,
    /// PIN of the card.
    #[schema(format = Password, example = "730955118842907716")]
    pub pin: String,
    /// Expiry date: the last valid day, in China.
    #[schema(format = Date, example = "2027-12-31")]
    pub expires: String,
}

/// A batch of cards.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = LoadCards)]
pub struct LoadCardsRequest<'a> {
    /// The SP's id of the batch: 1 to 32 printable ASCII characters without spaces. Loading the same batch again has no
    /// effect.
    #[serde(borrow)]
    #[schema(value_type = String, pattern = "^[!-~]{1,32}$", example = "2026-11-23/001")]
    pub batch_id: Str<'a>,
    /// The cards, at most 500. An invalid card is reported in its own result.
    #[serde(borrow)]
    #[schema(max_items = 500)]
    pub cards: Vec<CardToLoad<'a>>,
}

/// A card to load.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = CardToLoad)]
pub struct CardToLoad<'a> {
    /// The card number: 8 to 24 digits, unique among the SP's cards.
    #[serde(borrow)]
    #[schema(value_type = String, example = "8888123456789012")]
    pub number: Str<'a>,
    /// The PIN: 4 to 32 digits and letters.
    #[serde(borrow)]
    #[schema(value_type = String, required = true, format = Password, example = "730955118842907716")]
    pub pin: Secret<'a>,
    /// The last valid day, in China Standard Time.
    #[serde(borrow)]
    #[schema(value_type = String, format = Date, example = "2027-12-31")]
    pub expires: Str<'a>,
}

/// A ticket code scanned at a gate.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = CheckTicket)]
pub struct CheckTicketRequest<'a> {
    /// The code, with or without hyphens.
    #[serde(borrow)]
    #[schema(value_type = String, example = "03D8-T8GA-0001-3000-2W5E-YC3M-6Z0R-Q7BK")]
    pub code: Str<'a>,
}

/// Shipment details of an order.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = RecordShipment)]
pub struct ShipmentRequest<'a> {
    /// The carrier's name.
    #[serde(borrow)]
    #[schema(value_type = String, max_length = 64, example = "顺丰")]
    pub carrier: Str<'a>,
    /// The carrier's tracking number.
    #[serde(borrow)]
    #[schema(value_type = String, pattern = "^[!-~]{1,32}$", example = "SF1020304050607")]
    pub tracking_number: Str<'a>,
}

/// A request to open a draw.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = SetDraw)]
pub struct DrawRequest<'a> {
    /// The SP's id of the draw.
    #[serde(borrow)]
    #[schema(value_type = String, pattern = "^[!-~]{1,32}$", example = "26130")]
    pub draw_id: Str<'a>,
    /// The time from which bets are refused.
    #[serde(borrow)]
    #[schema(value_type = String, format = DateTime)]
    pub closes_at: Str<'a>,
}

/// A deposit into a prize pool, or a withdrawal.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = MovePool)]
pub struct MovePoolRequest<'a> {
    /// Amount in yuan.
    #[serde(borrow)]
    #[schema(value_type = String, example = "50000.00")]
    pub amount: Str<'a>,
    /// `in` or `out`.
    #[serde(borrow)]
    #[schema(value_type = String, example = "in")]
    pub direction: Str<'a>,
}

/// A request to award a prize.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = CreateAward)]
pub struct CreateAwardRequest<'a> {
    /// The SP that awards the prize.
    #[serde(borrow)]
    #[schema(value_type = String, example = "S20260101120000000-44-00001")]
    pub sp_id: Str<'a>,
    /// The SP's reference for the award.
    #[serde(borrow)]
    #[schema(value_type = String, max_length = 64, example = "26330-000017")]
    pub reference: Str<'a>,
    /// The order of the bet.
    #[serde(borrow)]
    #[schema(value_type = String, example = "O20260101120000000-44-00001")]
    pub order_id: Str<'a>,
    /// The winner's number.
    #[serde(borrow)]
    #[schema(value_type = String, example = "18912345678")]
    pub msisdn: Str<'a>,
    /// The prize before tax, in yuan.
    #[serde(borrow)]
    #[schema(value_type = String, example = "20.00")]
    pub prize: Str<'a>,
    /// Kind of account to credit: `virtual`, `communication` or `bank`.
    #[serde(borrow)]
    #[schema(value_type = String, example = "virtual")]
    pub account_kind: Str<'a>,
}

/// The award policy of a province.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = AwardPolicy)]
pub struct AwardPolicyDocument<'a> {
    /// The policy version. Must increase with each change; the built-in default is 0.
    pub version: u64,
    /// The largest tax-free prize, in yuan. A larger prize is taxed in full.
    #[serde(borrow)]
    #[schema(value_type = String, example = "10000.00")]
    pub tax_free_up_to: Str<'a>,
    /// The tax rate in parts per million, at most 50 %.
    #[schema(maximum = 500_000, example = 200_000)]
    pub tax_ppm: u32,
    /// The smallest prize that needs a second user's approval, in yuan.
    #[serde(borrow)]
    #[schema(value_type = String, example = "10000.00")]
    pub approval_from: Str<'a>,
    /// The account kinds to try, in order, if the winner has no account of the requested kind.
    #[serde(borrow)]
    #[schema(value_type = Vec<String>, max_items = 3, example = json!(["virtual", "communication", "bank"]))]
    pub fallback: Vec<Str<'a>>,
}
