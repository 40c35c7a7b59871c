//! Products of the merchant that the demo's user can sign in as. They are cheap, so that purchases can continue all
//! day.

use mpss_api_types::{Client, ProductRequest, yuan};
use mpss_domain::ProvinceId;

use super::super::cluster::{DemoCluster, SP_PROVINCE};
use crate::command_line::Failure;
use crate::products::put_on_sale;

/// A product that the background purchases buy.
#[derive(Debug, Clone)]
pub(super) struct ShopProduct {
    pub(super) id: String,
    pub(super) title: &'static str,
    /// The province that sells it.
    pub(super) place: ProvinceId,
    /// Price in fen.
    pub(super) price: i128,
    /// Whether only visitors can buy it.
    pub(super) for_visitors: bool,
}

/// Publishes the merchant's products.
pub(super) async fn open(cluster: &DemoCluster, caller: &Client) -> Result<Vec<ShopProduct>, Failure> {
    let place = ProvinceId::new(SP_PROVINCE).expect("a province of the demo");
    let Some(sp) = cluster.portal_sp() else { return Ok(Vec::new()) };
    let urls = cluster.urls(place);
    let mut products = Vec::new();
    for (title, application, scope, price) in [
        ("珠江夜游", "ticketing", "local", 980_i128),
        ("早茶点心", "pay_per_use", "local", 680),
        ("凉茶", "pay_per_use", "local", 350),
        ("白云山缆车", "ticketing", "roaming", 1_200),
    ] {
        let id = put_on_sale(caller, &urls, &ProductRequest::new(sp, title, application, scope, yuan(price))).await?;
        products.push(ShopProduct { id, title, place, price, for_visitors: scope == "roaming" });
    }
    Ok(products)
}
