//! The merchants of the live demo and their products.

use futures::future::try_join_all;
use mpss_client::{Client, ProductRequest, Request, endpoints, yuan};
use mpss_domain::ProvinceId;
use mpss_harness::set_up::SetUp;
use serde_json::json;

use crate::command_line::Failure;
use crate::demo::cluster::{DemoCluster, province};
use crate::demo::office::Office;
use crate::demo::payout_account::{BANK, number_of};

/// The simulator's name of the featured merchant, which the user can sign in as.
pub(super) const FEATURED: &str = "pearl-river";
/// The longest delivery deadline, in ms, so that an order survives a jump of the clock.
const DELIVERY_DEADLINE_MS: u32 = 86_400_000;

/// Title, application, scope, and price in fen.
type Offer = (&'static str, &'static str, &'static str, i128);
/// Province, name at the simulator, name, and products.
type Merchant = (u8, &'static str, &'static str, &'static [Offer]);

/// The featured merchant comes first.
const MERCHANTS: [Merchant; 6] = [
    (
        44,
        FEATURED,
        "珠江文旅",
        &[
            ("电影票", "ticketing", "local", 3_500),
            ("珠江夜游", "ticketing", "roaming", 6_800),
            ("珠江轮渡", "pay_per_use", "local", 200),
        ],
    ),
    (44, "metro", "羊城地铁", &[("地铁", "pay_per_use", "local", 400), ("地铁单程票", "ticketing", "roaming", 600)]),
    (44, "grid", "南粤电力", &[("电费", "bill_payment", "local", 50_000)]),
    (
        11,
        "capital",
        "京华文旅",
        &[
            ("京剧票", "ticketing", "local", 4_800),
            ("长城门票", "ticketing", "roaming", 4_000),
            ("共享单车", "pay_per_use", "roaming", 300),
        ],
    ),
    (
        51,
        "tianfu",
        "天府文旅",
        &[("熊猫基地门票", "ticketing", "roaming", 5_500), ("盖碗茶", "pay_per_use", "roaming", 800)],
    ),
    (0, "data", "全国流量商城", &[("流量日包", "pay_per_use", "national", 500)]),
];

/// The product that awaits its review.
const IN_REVIEW: Offer = ("广州塔观光票", "ticketing", "roaming", 15_000);

/// A product on sale.
pub(super) struct Product {
    pub(super) id: String,
    pub(super) title: &'static str,
    /// The province that sells it.
    pub(super) serving: ProvinceId,
    scope: &'static str,
    /// Price in fen.
    pub(super) price: i128,
}

impl Product {
    /// Returns `true` if a subscriber of `home` may buy it.
    pub(super) fn is_offered_to(&self, home: ProvinceId) -> bool {
        self.scope == "national" || (home == self.serving) == (self.scope == "local")
    }
}

/// What is on sale.
pub(super) struct Shop {
    /// The SP id of the featured merchant.
    pub(super) featured: String,
    /// All products but bills, which need a bill number.
    pub(super) products: Vec<Product>,
}

/// Admits the merchants and publishes their products.
pub(super) async fn open(cluster: &DemoCluster, caller: &Client) -> Result<Shop, Failure> {
    let admitted = try_join_all(MERCHANTS.map(|merchant| Box::pin(admit(cluster, caller, merchant)))).await?;
    let featured = admitted[0].0.clone();
    let upload = endpoints::upload_product(&request_of(&featured, IN_REVIEW));
    caller.call(&cluster.urls(MERCHANTS[0].0), &upload).await?;
    Ok(Shop { featured, products: admitted.into_iter().flat_map(|(_, products)| products).collect() })
}

/// Returns the merchant's SP id and its products.
async fn admit(cluster: &DemoCluster, caller: &Client, merchant: Merchant) -> Result<(String, Vec<Product>), Failure> {
    let (code, simulated, name, offers) = merchant;
    let serving = province(code);
    let (office, urls) = (Office::new(cluster, caller, serving), cluster.urls(serving));
    let webhook_url = format!("{}/sps/{simulated}/webhooks", cluster.sp_url());
    let sp = office.admit_sp(name, &webhook_url).await?;
    office.send(endpoints::set_payout_account(&sp, BANK, &number_of(&sp))).await?;
    office.send(Request::put(format!("/v1/sps/{sp}/fee-plan"), json!({ "rules": [{ "ppm": 20_000 }] }))).await?;
    let mut products = Vec::new();
    for &offer in offers {
        let (title, application, scope, price) = offer;
        let id = Box::pin(SetUp::new(caller, &urls).put_on_sale(&request_of(&sp, offer))).await?;
        if application != "bill_payment" {
            products.push(Product { id: id.to_string(), title, serving, scope, price });
        }
    }
    Ok((sp, products))
}

fn request_of(sp: &str, (title, application, scope, price): Offer) -> ProductRequest<'_> {
    let request = ProductRequest::new(sp, title, application, scope, yuan(price));
    ProductRequest {
        open_amount: title == super::compliance::FARE,
        delivery_deadline_ms: Some(DELIVERY_DEADLINE_MS),
        ..request
    }
}
