//! Products of SPs: applications, terms, versions (source §5.5).

pub(crate) mod codes;
pub(crate) mod product_review;
pub(crate) mod reference;

use serde::{Deserialize, Serialize};

use crate::base::ids::{ProductId, ProductReference, SpId};
use crate::base::money::Money;
use crate::base::named_enum::named_enum;
use crate::base::table::Table;
use crate::base::time::LogTime;
use crate::number_plan::visibility::Scope;

/// The product catalogue.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct ProductRows {
    pub(crate) by_id: Table<ProductId, Product, 32>,
    pub(crate) references: ProductReferences,
    pub(crate) codes: ProductCodes,
}

named_enum! {
    /// The application a product belongs to (source §4.4).
    Application {
        /// Bill payment (缴费).
        BillPayment "bill_payment",
        /// Lottery (彩票).
        Lottery "lottery",
        /// Card sale (购卡).
        CardSale "card_sale",
        /// Shopping (购物).
        Shopping "shopping",
        /// Pay-per-use (付费).
        PayPerUse "pay_per_use",
        /// Ticketing (票务).
        Ticketing "ticketing",
    }
}

impl Application {
    /// Returns the default time for an SP to respond to a delivery webhook, in ms.
    #[must_use]
    pub const fn default_delivery_deadline_ms(self) -> u32 {
        match self {
            Self::PayPerUse => 15_000,
            _ => 60_000,
        }
    }
}

/// Terms of a product, as uploaded. Immutable: a change makes a new version.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Terms {
    /// The SP that sells it.
    pub sp: SpId,
    /// Its title, as buyers see it.
    pub title: String,
    /// The application it is sold under.
    pub application: Application,
    /// The subscribers it is sold to.
    pub scope: Scope,
    /// Unit price, in fen; zero for a free product. With an open amount, the most that one order takes.
    pub price: Money,
    /// Whether each order may have any amount up to the price (自定金额). Such a product is sold one unit at a time.
    pub has_open_amount: bool,
    /// Time for the SP to respond to the delivery webhook, in ms.
    pub delivery_deadline_ms: u32,
}

impl Terms {
    /// Returns these terms with a zero deadline replaced by the application's default.
    #[must_use]
    pub fn with_deadline(&self) -> Self {
        let mut terms = self.clone();
        if terms.delivery_deadline_ms == 0 {
            terms.delivery_deadline_ms = terms.application.default_delivery_deadline_ms();
        }
        terms
    }

    /// Returns `true` if the terms differ in the delivery deadline and nothing else.
    #[must_use]
    pub fn differs_in_deadline_only(&self, other: &Self) -> bool {
        let delivery_deadline_ms = other.delivery_deadline_ms;
        *other == Self { delivery_deadline_ms, ..self.clone() } && self.delivery_deadline_ms != delivery_deadline_ms
    }
}

/// The product's life cycle: upload → review → publish → withdraw → delete.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum ProductStatus {
    /// Awaiting review by a user other than the uploader.
    InReview,
    /// Refused by the reviewer.
    Rejected {
        /// The reviewer's reason.
        reason: String,
    },
    /// Approved by the reviewer, not on sale yet.
    Approved,
    /// On sale.
    Published,
    /// No longer on sale.
    Withdrawn,
    /// Hidden from all lists. Existing orders keep their terms, and the id is never reused.
    Deleted,
}

impl ProductStatus {
    /// Returns the name used in the API.
    #[must_use]
    pub const fn name(&self) -> &'static str {
        match self {
            Self::InReview => "in_review",
            Self::Rejected { .. } => "rejected",
            Self::Approved => "approved",
            Self::Published => "published",
            Self::Withdrawn => "withdrawn",
            Self::Deleted => "deleted",
        }
    }
}

/// A product with all versions of its terms. An order refers to the version that it bought, so its terms never change.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Product {
    /// Product id; issued by the province that sells it.
    pub id: ProductId,
    /// Every version of the terms; the last is the newest. Versions count from 1.
    pub versions: Vec<Terms>,
    /// Current status.
    pub status: ProductStatus,
    /// The users who uploaded the current revision, separated by `、`. None of them can review it.
    pub uploaded_by: String,
    /// Log time of the most recent upload that needed a review.
    pub uploaded_at: LogTime,
}

impl Product {
    /// Returns the newest terms.
    ///
    /// # Panics
    /// Never: a product is created with its first version.
    #[must_use]
    pub fn terms(&self) -> &Terms {
        self.versions.last().expect("a product has at least one version")
    }
}

/// Reference to one version of a product.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ProductRef {
    /// Product id.
    pub id: ProductId,
    /// Version of the terms, counting from 1.
    pub version: u32,
}

/// Index of products by their SP's own reference. Entries are never removed.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct ProductReferences {
    pub(crate) rows: Table<(SpId, ProductReference), ProductId, 64>,
}

/// The serial numbers of this province's products. Entries are never removed.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct ProductCodes {
    /// The highest serial number that may have been issued.
    pub(crate) last: u64,
    pub(crate) products: Table<u64, ProductId, 64>,
    pub(crate) serials: Table<ProductId, u64, 64>,
}
