//! Card sale (购卡): the vault of PIN cards (source §4.4).
//!
//! ```text
//!  load ─▶ in stock ─▶ reserved for an order ─▶ sold ─▶ revealed to the buyer (irreversible)
//!            │  ▲          declined, reversed │   │ reversed, refunded
//!            │  └──────────────────────────────┴───┘
//!            └─▶ expired
//! ```
//!
//! The command that accepts an order also reserves its cards, before any debit, so concurrent orders cannot oversell. A
//! product's vault is in the province that sells the product.
//!
//! The vault never holds a plaintext PIN: PINs are encrypted before proposal and decrypted only for display. The state
//! machine decides, in log order, whether a card may be revealed, and records that it was.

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

/// Number of cards of one product, by status. `loaded` always equals the sum of the five status counts.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stock {
    /// Cards ever loaded, less those withdrawn after a restore.
    pub loaded: u64,
    /// For sale.
    pub in_stock: u64,
    /// Reserved for orders that are not paid yet.
    pub reserved: u64,
    /// Sold, and not shown yet.
    pub sold: u64,
    /// Sold and shown to the buyer.
    pub revealed: u64,
    /// Expired before they were sold.
    pub expired: u64,
    /// Cards included in the counts above whose rows have been pruned.
    pub(crate) pruned: u64,
}

impl Stock {
    const fn count_mut(&mut self, state: CardState) -> &mut u64 {
        match state {
            CardState::InStock => &mut self.in_stock,
            CardState::Reserved(_) => &mut self.reserved,
            CardState::Sold(_) => &mut self.sold,
            CardState::Revealed(_) => &mut self.revealed,
            CardState::Expired => &mut self.expired,
        }
    }
}

/// A loaded batch and its results.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Batch {
    product: ProductId,
    name: BatchId,
    /// Digest of the content, to distinguish a retry from a different batch with the same id.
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
    /// Cards for sale, in selling order: earliest expiry first.
    pub(crate) available: Table<(ProductId, BusinessDay, CardSerial), (), 64>,
    /// The cards assigned to each order. An order without an entry has none.
    pub(crate) assigned: Table<OrderId, Vec<CardSerial>, 64>,
    pub(crate) stocks: Table<ProductId, Stock, 32>,
    pub(crate) batches: Table<u64, Batch, 32>,
    pub(crate) last_batch: u64,
    pub(crate) batch_numbers: Table<(ProductId, BatchId), u64, 64>,
}
