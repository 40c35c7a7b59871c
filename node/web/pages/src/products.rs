//! Product rows shared by the merchant and reviewer pages.

use mpss_domain::products::{Product, ProductStatus};
use mpss_domain::{SpId, State};
use mpss_values as values;
use mpss_values::{Application, Scope, Timestamp, Yuan};

use crate::builder::{Cell, Tone};
use crate::labelled::Labelled;
use crate::lang::Lang;

/// A product with its merchant's name.
pub struct ProductRow {
    /// The id of the product.
    pub product_id: String,
    /// The product code; empty if there is none.
    pub product_code: String,
    /// The number of versions of its terms.
    pub version: usize,
    /// The title that buyers see.
    pub title: String,
    /// The id of the merchant.
    pub sp: SpId,
    /// The name of the merchant.
    pub merchant: String,
    /// True if the merchant is suspended, in which case the product cannot be bought in any status.
    pub(crate) is_suspended: bool,
    /// The application, as the API spells it.
    pub application: Application,
    /// The scope, as the API spells it.
    pub scope: Scope,
    /// The price, in yuan.
    pub price: Yuan,
    /// True if an order may have any amount up to the price.
    pub has_open_amount: bool,
    /// The time allowed for delivery, in ms.
    pub delivery_deadline_ms: u32,
    /// The status, as the API spells it.
    pub status: values::ProductStatus,
    /// The reviewer's reason, if the product was rejected.
    pub rejected_because: Option<String>,
    /// The user who uploaded the product.
    pub uploaded_by: String,
    /// The time of the upload, in RFC 3339.
    pub uploaded_at: Timestamp,
}

impl ProductRow {
    /// Reads the row of `product`.
    pub fn of(state: &State, product: &Product) -> Self {
        let terms = product.terms();
        let sp = state.sp(terms.sp);
        Self {
            product_id: product.id.to_string(),
            product_code: state.product_code(product.id).map(|code| code.to_string()).unwrap_or_default(),
            version: product.versions.len(),
            title: terms.title.clone(),
            sp: terms.sp,
            merchant: sp.map_or_else(String::new, |sp| sp.name.clone()),
            is_suspended: sp.is_some_and(|sp| sp.suspended),
            application: terms.application.into(),
            scope: terms.scope.into(),
            price: Yuan(terms.price),
            has_open_amount: terms.has_open_amount,
            delivery_deadline_ms: terms.delivery_deadline_ms,
            status: (&product.status).into(),
            rejected_because: match &product.status {
                ProductStatus::Rejected { reason } => Some(reason.clone()),
                _ => None,
            },
            uploaded_by: product.uploaded_by.clone(),
            uploaded_at: product.uploaded_at.into(),
        }
    }

    /// Returns the price, marked as the maximum if the amount is open.
    pub fn price_cell(&self, lang: Lang) -> Cell {
        let price = Cell::yuan(self.price);
        if self.has_open_amount { price.caption(lang.t("自定金额上限", "Open amount, at most")) } else { price }
    }

    /// Returns the status badge, with the reason of a rejection below it.
    pub fn status_cell(&self, lang: Lang) -> Cell {
        let badge = if self.is_suspended {
            Cell::badge(lang.t("商户已停用", "Merchant suspended"), Tone::Bad)
        } else {
            self.status.badge(lang)
        };
        badge.caption(self.rejected_because.as_deref().unwrap_or_default())
    }
}

/// Returns all products of the province except deleted ones, newest first.
pub fn rows(state: &State) -> Vec<ProductRow> {
    let listed = state.products().filter(|product| product.status != ProductStatus::Deleted);
    let mut rows: Vec<_> = listed.map(|product| ProductRow::of(state, product)).collect();
    rows.reverse();
    rows
}
