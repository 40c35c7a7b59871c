//! Products and the catalogue.

use mpss_values::{
    Application, Input, PhoneNumber, ProductId, ProductStatus, ProvinceId, ReviewDecision, Scope, SpId, Timestamp, Yuan,
};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::strings::Str;

/// A product to submit for review.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = UploadProduct)]
pub struct ProductRequest<'a> {
    /// Id of the SP that sells it.
    pub sp_id: Input<SpId>,
    /// Title shown to subscribers.
    #[serde(borrow)]
    #[schema(value_type = String, max_length = 100, example = "双色球")]
    pub title: Str<'a>,
    /// Kind of product.
    pub application: Input<Application>,
    /// Sales scope.
    pub scope: Input<Scope>,
    /// Price of one, in yuan. A product of price 0 is sold one unit at a time.
    pub price: Input<Yuan>,
    /// Whether an order may have any amount up to the price (自定金额). Only for `pay_per_use`; default false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[schema(example = false)]
    pub open_amount: bool,
    /// Time the SP has to deliver, in ms. The default depends on the application.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(minimum = 1, maximum = 86_400_000, example = 60_000)]
    pub delivery_deadline_ms: Option<u32>,
}

impl<'a> ProductRequest<'a> {
    /// Creates a request with the application's default delivery timeout.
    pub fn new(
        sp_id: &'a str,
        title: &'a str,
        application: &'a str,
        scope: &'a str,
        price: impl Into<Input<Yuan>>,
    ) -> Self {
        Self {
            sp_id: sp_id.into(),
            title: title.into(),
            application: application.into(),
            scope: scope.into(),
            price: price.into(),
            open_amount: false,
            delivery_deadline_ms: None,
        }
    }
}

/// A review decision.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = ReviewProduct)]
pub struct ReviewProductRequest<'a> {
    /// Result of a review.
    pub decision: Input<ReviewDecision>,
    /// Reason; required when rejecting.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, max_length = 200)]
    #[serde(borrow)]
    pub reason: Option<Str<'a>>,
    /// The version of the terms that is approved; default 1. It must be the product's newest.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(example = 1)]
    pub version: Option<u32>,
}

/// A page of the products available to a subscriber.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = Catalogue)]
pub struct CatalogueResponse {
    /// The subscriber's number.
    pub msisdn: PhoneNumber,
    /// The subscriber's home province.
    pub home_province: ProvinceId,
    /// The province the subscriber is in now.
    pub location: ProvinceId,
    /// Available products: those of a visited province, then this province's, then national ones.
    pub products: Vec<CatalogueProduct>,
    /// False if products may be missing, because the network or the visited province does not respond, or the national
    /// platform has not sent all of its own yet.
    pub complete: bool,

    /// With `explain=true`: this province's other products, and why they are hidden.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub hidden: Option<Vec<HiddenProduct>>,
    /// The `cursor` of the next page; absent on the last page.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
    /// Position in the province's log at which this was read.
    pub log_index: u64,
}

/// A product that is hidden from the subscriber.
#[derive(Debug, Serialize, Deserialize, ToSchema)]
#[schema(as = HiddenProduct)]
pub struct HiddenProduct {
    /// The product.
    #[serde(flatten)]
    pub product: CatalogueProduct,
    /// Error code of the reason.
    #[schema(example = "visitors_only")]
    pub cause: String,
    /// Description of the reason.
    pub reason: String,
}

/// A product on sale.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = CatalogueProduct)]
pub struct CatalogueProduct {
    /// The product.
    pub product_id: ProductId,
    /// The digits that name the product in an SMS or a voice call. They never change and are never reused.
    #[schema(example = "4400016")]
    pub product_code: String,
    /// The province it belongs to; `00` for a national one.
    pub province: ProvinceId,
    /// The SP that sells it.
    pub sp_id: SpId,
    /// The SP's name.
    pub sp_name: String,
    /// Title shown to subscribers.
    pub title: String,
    /// Application type, such as `lottery` or `card_sale`.
    pub application: Application,
    /// Sales scope.
    pub scope: Scope,
    /// Price of one, in yuan.
    pub price: Yuan,
    /// Whether an order may have any amount up to the price; absent if not.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub open_amount: bool,
    /// Time the SP has to deliver, in ms.
    pub delivery_deadline_ms: u32,
    /// The version of its terms, counting from 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<u32>,
    /// True while a product that is delivered from stock has none left; absent otherwise, and of national products.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub sold_out: bool,
}

/// A product.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = Product)]
pub struct ProductResponse {
    /// Id of the product, which contains its province.
    pub product_id: ProductId,
    /// The digits that name the product in an SMS or a voice call. They never change and are never reused.
    #[schema(example = "4400016")]
    pub product_code: String,
    /// The province it belongs to; `00` for a national one.
    pub province: ProvinceId,
    /// The SP that sells it.
    pub sp_id: SpId,
    /// Title shown to subscribers.
    pub title: String,
    /// Application type, such as `lottery` or `card_sale`.
    pub application: Application,
    /// Sales scope.
    pub scope: Scope,
    /// Price of one, in yuan.
    pub price: Yuan,
    /// Whether an order may have any amount up to the price; absent if not.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub open_amount: bool,
    /// Time the SP has to deliver, in ms.
    pub delivery_deadline_ms: u32,
    /// Status of a product. A deleted product is not found.
    pub status: ProductStatus,
    /// The reviewer's reason for rejecting it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rejected_because: Option<String>,
    /// The prohibited words that the title contains; only in responses to GET, and never for an SP's users.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub prohibited_words: Vec<String>,
    /// The version of the terms, counting from 1; in responses to GET.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub version: Option<usize>,
    /// The uploader.
    pub uploaded_by: String,
    /// Time of the upload; in responses to GET.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub uploaded_at: Option<Timestamp>,
    /// Position in the province's log at which this was read.
    pub log_index: u64,
}

/// A page of products.
#[derive(Debug, Clone, Serialize, Deserialize, ToSchema)]
#[schema(as = ProductPage)]
pub struct ProductPage {
    /// The products, ordered by id.
    pub products: Vec<ProductResponse>,
    /// Cursor of the next page; absent on the last one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
    /// The log index at which this was read.
    pub log_index: u64,
}
