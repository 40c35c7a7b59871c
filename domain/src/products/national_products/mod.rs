//! Distribution of national products, which are reviewed at the national platform, to every province
//! (source §5.5).
//!
//! ```text
//!  national platform                                    every province
//!  publish, change, withdraw, suspend ─▶ changes 1 2 3 …  ──polled by the leader──▶  copies, up to change n
//!                                     (only the latest of                           (listed even while the
//!                                      each SP or product)                           national platform is down)
//! ```
//!
//! Changes are numbered, and the feed keeps only the latest change of each SP or product. Its size is therefore
//! limited, and a province can catch up after any outage. The copies are for display only: the national platform alone
//! sells national products, from its own rows.

pub(crate) mod changes;
pub(crate) mod check;
pub(crate) mod copies;

use serde::{Deserialize, Serialize};

use crate::base::ids::{ProductId, SpId};
use crate::base::product_code::ProductCode;
use crate::base::table::Table;
use crate::products::Terms;

/// Maximum number of changes in one [`crate::Command::ImportNationalProducts`].
pub const CHANGES_PER_IMPORT_MAX: usize = 500;

/// The subject of a change.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum ChangeSubject {
    /// An SP: its name, or its suspension.
    Sp(SpId),
    /// A product: its terms, or whether it is on sale.
    Product(ProductId),
}

/// The national platform's changes, by number.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct ChangeFeed {
    /// Number of the newest change.
    pub(crate) last: u64,
    /// The subject of each change.
    pub(crate) by_number: Table<u64, ChangeSubject, 64>,
    /// Number of the newest change of each subject.
    pub(crate) by_subject: Table<ChangeSubject, u64, 64>,
}

/// A province's copy of an SP of the national platform.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NationalSp {
    /// SP id; issued by the national platform.
    pub id: SpId,
    /// The SP's name.
    pub name: String,
    /// Whether the SP is suspended, which hides its products.
    pub suspended: bool,
}

/// A province's copy of a product on sale at the national platform.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NationalProduct {
    /// Product id; issued by the national platform.
    pub id: ProductId,
    /// The version of its terms, counting from 1.
    pub version: u32,
    /// The terms of that version.
    pub terms: Terms,
    /// Its code for SMS and voice.
    pub code: ProductCode,
}

/// One entry of the change feed, as sent to a province.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum ProductChange {
    /// An SP is new or was changed.
    Sp(NationalSp),
    /// A product is on sale, in this version.
    OnSale(NationalProduct),
    /// A product is no longer on sale.
    Gone(ProductId),
}

/// Command to import a range of the change feed into a province.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ImportNationalProducts {
    /// Number of the last change before these.
    pub after: u64,
    /// Number of the last change included.
    pub upto: u64,
    /// Whether to drop all copies first, because the national platform has restarted its numbering.
    pub reset: bool,
    /// The changes, in order; at most [`CHANGES_PER_IMPORT_MAX`].
    pub changes: Vec<ProductChange>,
}

/// A province's copies of national products and their SPs.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct Copies {
    /// Number of the last imported change; 0 if there is none.
    pub(crate) upto: u64,
    pub(crate) sps: Table<SpId, NationalSp, 32>,
    pub(crate) products: Table<ProductId, NationalProduct, 32>,
}

/// The change feed (at the national platform) and the copies (in a province).
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct NationalProducts {
    pub(crate) changes: ChangeFeed,
    pub(crate) copies: Copies,
}
