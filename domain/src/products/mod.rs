//! Products of SPs: applications, terms, versions (product §3, source §5.5).

pub(crate) mod goods_reference;
pub mod national_goods;
pub(crate) mod product_review;

use serde::{Deserialize, Serialize};

use crate::base::ids::{GoodsReference, ProductId, SpId};
use crate::base::money::Money;
use crate::base::table::Table;
use crate::base::time::LogTime;
use crate::number_plan::visibility::Scope;

/// The product catalogue.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct ProductRows {
    pub(crate) by_id: Table<ProductId, Product, 32>,
    pub(crate) references: GoodsReferences,
    pub(crate) national: national_goods::NationalGoods,
}

/// Name of the uploader where the caller gives none.
pub const UNNAMED_UPLOADER: &str = "uploader";

/// The application a product belongs to (product §3).
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Application {
    /// 缴费, bill payment.
    BillPayment,
    /// 彩票, lottery.
    Lottery,
    /// 购卡, card sale.
    CardSale,
    /// 购物, shopping.
    Shopping,
    /// 付费, pay-per-use.
    PayPerUse,
    /// 票务, ticketing.
    Ticketing,
}

impl Application {
    /// All applications, in the order of declaration.
    pub const ALL: [Self; 6] =
        [Self::BillPayment, Self::Lottery, Self::CardSale, Self::Shopping, Self::PayPerUse, Self::Ticketing];

    /// Its name in the API.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::BillPayment => "bill_payment",
            Self::Lottery => "lottery",
            Self::CardSale => "card_sale",
            Self::Shopping => "shopping",
            Self::PayPerUse => "pay_per_use",
            Self::Ticketing => "ticketing",
        }
    }

    /// How long an SP may take to answer a delivery notice when the product does not say, in ms.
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
    /// Price of one piece, in fen.
    pub price: Money,
    /// Time the SP has to answer the delivery notice, in ms.
    pub delivery_deadline_ms: u32,
}

impl Terms {
    /// These terms with the application's usual deadline where none is given.
    #[must_use]
    pub fn with_deadline(&self) -> Self {
        let mut terms = self.clone();
        if terms.delivery_deadline_ms == 0 {
            terms.delivery_deadline_ms = terms.application.default_delivery_deadline_ms();
        }
        terms
    }

    /// True when nothing but the delivery deadline differs.
    #[must_use]
    pub fn differs_in_deadline_only(&self, other: &Self) -> bool {
        let delivery_deadline_ms = other.delivery_deadline_ms;
        *other == Self { delivery_deadline_ms, ..self.clone() } && self.delivery_deadline_ms != delivery_deadline_ms
    }
}

/// The product's life cycle: upload → review → publish → withdraw → delete.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum ProductStatus {
    /// Waits for a reviewer who is not the uploader.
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
    /// Gone from every list. Orders keep what they bought, and nobody gets its id again.
    Deleted,
}

impl ProductStatus {
    /// Its name in the API.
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

/// A product with every version of its terms: an order names the version it bought, so what was
/// bought never changes.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Product {
    /// Product id; issued by the province that sells it.
    pub id: ProductId,
    /// Every version of the terms; the last is the newest. Versions count from 1.
    pub versions: Vec<Terms>,
    /// Where it is in its life cycle.
    pub status: ProductStatus,
    /// The operator who uploaded it; must not review it.
    pub uploaded_by: String,
    /// Log time of the first upload.
    pub uploaded_at: LogTime,
}

impl Product {
    /// The newest terms.
    ///
    /// # Panics
    /// Never: a product is made with its first version.
    #[must_use]
    pub fn terms(&self) -> &Terms {
        self.versions.last().expect("a product has at least one version")
    }
}

/// A product in the version that was bought.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ProductRef {
    /// Product id.
    pub id: ProductId,
    /// Version of the terms, counting from 1.
    pub version: u32,
}

/// Products by the SP's own numbers. As many rows as products: nothing goes.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct GoodsReferences {
    pub(crate) rows: Table<(SpId, GoodsReference), ProductId, 64>,
}
