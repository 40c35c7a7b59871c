//! Wire format of the national product changes that the national platform serves to the provinces.

use mpss_domain::products::national_products::{NationalProduct, NationalSp, ProductChange};
use mpss_domain::products::{Application, Terms};
use mpss_domain::{Money, Scope, State};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::amount::parse_amount;

/// Changes to national products since a given number.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = NationalProductChanges)]
pub struct ProductChangesResponse {
    /// The changes, in ascending order of their numbers.
    pub changes: Vec<ProductChangeMessage>,
    /// The number up to which this response is complete.
    pub upto: u64,
    /// The highest existing number. It is lower than `after` if the numbering has restarted.
    pub newest: u64,
}

/// One change: `sp`, `on_sale` or `gone`.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(tag = "change", rename_all = "snake_case")]
#[schema(as = NationalProductChange)]
pub enum ProductChangeMessage {
    /// An SP was added or changed.
    Sp {
        /// SP id.
        sp_id: String,
        /// The SP's name.
        name: String,
        /// Whether the SP is suspended, which hides its products.
        suspended: bool,
    },
    /// A product is on sale, in this version.
    OnSale {
        /// Product id.
        product_id: String,
        /// The product's code for SMS and voice.
        product_code: String,
        /// The version of its terms, counting from 1.
        version: u32,
        /// The SP that sells it.
        sp_id: String,
        /// Title shown to subscribers.
        title: String,
        /// Application type, such as `lottery` or `card_sale`.
        application: String,
        /// Unit price, in yuan.
        price: String,
        /// Time the SP has to deliver, in ms.
        delivery_deadline_ms: u32,
    },
    /// A product is no longer on sale.
    Gone {
        /// Product id.
        product_id: String,
    },
}

impl ProductChangesResponse {
    /// Returns at most `limit` changes with numbers above `after`.
    pub fn of(state: &State, after: u64, limit: usize) -> Self {
        let (changes, upto) = state.product_changes_after(after, limit);
        Self {
            changes: changes.iter().map(ProductChangeMessage::of).collect(),
            upto,
            // A number below `after` makes the province reload all products.
            newest: if state.is_product_change_skipped(after) { 0 } else { state.last_product_change() },
        }
    }
}

impl ProductChangeMessage {
    fn of(change: &ProductChange) -> Self {
        match change {
            ProductChange::Sp(sp) => {
                Self::Sp { sp_id: sp.id.to_string(), name: sp.name.clone(), suspended: sp.suspended }
            }
            ProductChange::OnSale(NationalProduct { id, version, terms, code }) => Self::OnSale {
                product_id: id.to_string(),
                product_code: code.to_string(),
                version: *version,
                sp_id: terms.sp.to_string(),
                title: terms.title.clone(),
                application: terms.application.name().to_owned(),
                price: terms.price.to_string(),
                delivery_deadline_ms: terms.delivery_deadline_ms,
            },
            ProductChange::Gone(id) => Self::Gone { product_id: id.to_string() },
        }
    }

    /// Converts to a domain change. Returns `None` if a field cannot be parsed, as may happen with a newer platform.
    pub fn parse(self) -> Option<ProductChange> {
        Some(match self {
            Self::Sp { sp_id, name, suspended } => {
                ProductChange::Sp(NationalSp { id: sp_id.parse().ok()?, name, suspended })
            }
            Self::OnSale {
                product_id,
                product_code,
                version,
                sp_id,
                title,
                application,
                price,
                delivery_deadline_ms,
            } => {
                let price: Money = parse_amount(&price).ok()?;
                let (id, sp) = (product_id.parse().ok()?, sp_id.parse().ok()?);
                let Some(application) = Application::ALL.into_iter().find(|known| known.name() == application) else {
                    // An application type from a newer release. Hide the product rather than show its outdated terms.
                    return Some(ProductChange::Gone(id));
                };
                let terms = Terms { sp, title, application, scope: Scope::National, price, delivery_deadline_ms };
                ProductChange::OnSale(NationalProduct { id, version, terms, code: product_code.parse().ok()? })
            }
            Self::Gone { product_id } => ProductChange::Gone(product_id.parse().ok()?),
        })
    }
}
