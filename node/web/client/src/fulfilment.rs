//! Bills, prepaid cards, tickets, payment codes, shipments, draws and awards.

use mpss_values::{
    AccountId, AccountKind, BatchId, BillNumber, BillStatus, Day, DrawId, Input, OrderId, PhoneNumber, PoolDirection,
    ProductId, SpId, TicketStatus, Timestamp, TrackingNumber, Yuan,
};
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
    pub amount: Input<Yuan>,
}

/// A request to reveal the cards of an order.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = RevealCards)]
pub struct RevealCardsRequest {
    /// The buyer.
    pub msisdn: Input<PhoneNumber>,
}

/// Confirmation of receipt by the buyer.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = RecordReceipt)]
pub struct ReceiptRequest {
    /// The buyer.
    pub msisdn: Input<PhoneNumber>,
}

/// A one-time payment code.
#[derive(Serialize, Deserialize, ToSchema)]
#[schema(as = PaymentCode)]
pub struct PaymentCodeResponse {
    /// 18 digits, the first two of which name the home province.
    #[schema(value_type = String, format = Password, example = "514401234567890124")]
    pub payment_code: String,
    /// The account it debits.
    pub account_id: AccountId,
    /// Maximum amount of the payment, in yuan.
    pub amount: Yuan,
    /// Expiry time.
    pub until: Timestamp,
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
    pub product_id: ProductId,
    /// Number of the bill.
    pub bill_number: BillNumber,
    /// `due`, `being_paid` (by an order here), `paid` or `unknown`.
    pub status: BillStatus,
    /// Amount due in yuan; the order that pays it names the same amount.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub amount: Option<Yuan>,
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
    pub order_id: OrderId,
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
    /// Status of a ticket.
    pub status: TicketStatus,
    /// When it was checked.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub checked_at: Option<Timestamp>,
}

/// The cards of an order.
#[derive(Serialize, Deserialize, ToSchema)]
#[schema(as = RevealedCards)]
pub struct CardsResponse {
    /// The order.
    pub order_id: OrderId,
    /// Time at which the cards were first revealed. From then on the order cannot be reversed or refunded.
    pub shown_at: Timestamp,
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
    pub expires: Day,
}

/// A batch of cards.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = LoadCards)]
pub struct LoadCardsRequest<'a> {
    /// The SP's id of the batch: 1 to 32 printable ASCII characters without spaces. Loading the same batch again has no
    /// effect.
    pub batch_id: Input<BatchId>,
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
    pub expires: Input<Day>,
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
    /// Accepts only the tickets of this SP. Any other is refused as `ticket_not_found`, and stays unused.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sp_id: Option<Input<SpId>>,
    /// Accepts only the tickets of this product, in the same way.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub product_id: Option<Input<ProductId>>,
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
    pub tracking_number: Input<TrackingNumber>,
}

/// A request to open a draw.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = SetDraw)]
pub struct DrawRequest {
    /// The SP's id of the draw.
    pub draw_id: Input<DrawId>,
    /// The time from which bets are refused.
    pub closes_at: Input<Timestamp>,
}

/// A deposit into a prize pool, or a withdrawal.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = MovePool)]
pub struct MovePoolRequest {
    /// Amount in yuan.
    pub amount: Input<Yuan>,
    /// Whether money moves into or out of a prize pool.
    pub direction: Input<PoolDirection>,
}

/// A request to award a prize.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = CreateAward)]
pub struct CreateAwardRequest<'a> {
    /// The SP that awards the prize.
    pub sp_id: Input<SpId>,
    /// The SP's reference for the award.
    #[serde(borrow)]
    #[schema(value_type = String, max_length = 64, example = "26330-000017")]
    pub reference: Str<'a>,
    /// The order of the bet.
    pub order_id: Input<OrderId>,
    /// The winner's number.
    pub msisdn: Input<PhoneNumber>,
    /// The prize before tax, in yuan.
    pub prize: Input<Yuan>,
    /// Kind of account to credit.
    pub account_kind: Input<AccountKind>,
}

/// The award policy of a province.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = AwardPolicy)]
pub struct AwardPolicyDocument {
    /// The policy version. Must increase with each change; the built-in default is 0.
    pub version: u64,
    /// The largest tax-free prize, in yuan. A larger prize is taxed in full.
    pub tax_free_up_to: Input<Yuan>,
    /// The tax rate in parts per million, at most 50 %.
    #[schema(maximum = 500_000, example = 200_000)]
    pub tax_ppm: u32,
    /// The smallest prize that needs a second user's approval, in yuan.
    pub approval_from: Input<Yuan>,
    /// The account kinds to try, in order, if the winner has no account of the requested kind.
    #[schema(max_items = 3)]
    pub fallback: Vec<Input<AccountKind>>,
}
