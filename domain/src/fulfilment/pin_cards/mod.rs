//! 购卡, card sale: a vault of PIN cards (product §3).
//!
//! ```text
//!  load ─▶ in stock ─▶ reserved for an order ─▶ sold ─▶ shown to the buyer, for ever
//!            │  ▲          declined, reversed │   │ reversed, refunded
//!            │  └──────────────────────────────┴───┘
//!            └─▶ expired
//! ```
//!
//! Stock is an account, not a check: a card is taken off its shelf by the command that takes the order,
//! before any debit, so that what is not there is not sold however many ask at once. The vault of a
//! product is where the product is sold.
//!
//! It never holds a PIN that can be read: PINs are sealed where they come in, and opened where they are
//! shown. What may be shown, and whether it was, is decided here, by the order of the log.

pub mod card;
pub(crate) mod check;
pub mod load;
pub(crate) mod queries;
pub mod reservation;
pub(crate) mod reveal;

use serde::{Deserialize, Serialize};

use crate::base::ids::{BatchId, OrderId, ProductId, SpId};
use crate::base::table::Table;
use crate::base::time::{BusinessDay, LogTime};
use crate::fulfilment::pin_cards::card::{CardNumber, CardResult, CardSerial, CardState, PinCard};

/// Number of cards of one product by status. At any time `loaded` is the sum of the five below it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stock {
    /// Cards ever loaded.
    pub loaded: u64,
    /// For sale.
    pub in_stock: u64,
    /// Reserved for orders that are not paid yet.
    pub reserved: u64,
    /// Sold, and not shown yet.
    pub sold: u64,
    /// Sold and shown to the buyer.
    pub shown: u64,
    /// Expired before they were sold.
    pub expired: u64,
    /// Cards of all these whose rows are no longer kept.
    pub(crate) forgotten: u64,
}

impl Stock {
    const fn place_of(&mut self, state: CardState) -> &mut u64 {
        match state {
            CardState::InStock => &mut self.in_stock,
            CardState::Reserved(_) => &mut self.reserved,
            CardState::Sold(_) => &mut self.sold,
            CardState::Shown(_) => &mut self.shown,
            CardState::Expired => &mut self.expired,
        }
    }
}

/// A batch that was loaded.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Batch {
    product: ProductId,
    name: BatchId,
    /// Digest of its content, to tell a repeated batch from another one under its name.
    content: u64,
    pub(crate) at: LogTime,
    results: Vec<CardResult>,
}

/// The vaults of all products sold here.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Vault {
    pub(crate) cards: Table<CardSerial, PinCard, 32>,
    pub(crate) last_card: CardSerial,
    /// By SP and card number, which is unique within the SP's stock.
    pub(crate) numbers: Table<(SpId, CardNumber), CardSerial, 64>,
    /// Cards for sale, in the order in which they are sold: the card that ends first goes first.
    pub(crate) shelf: Table<(ProductId, BusinessDay, CardSerial), (), 64>,
    /// The cards of each order taken from the vault; without a row the order has none, or none any more.
    pub(crate) dealt: Table<OrderId, Vec<CardSerial>, 64>,
    pub(crate) stocks: Table<ProductId, Stock, 32>,
    pub(crate) batches: Table<u64, Batch, 32>,
    pub(crate) last_batch: u64,
    pub(crate) batch_numbers: Table<(ProductId, BatchId), u64, 64>,
}
