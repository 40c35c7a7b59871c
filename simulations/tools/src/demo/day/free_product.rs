//! A product of price 0.

use mpss_client::{ProductRequest, endpoints};

use super::demo_products::DemoProducts;
use crate::command_line::Failure;
use crate::demo::runner::{DayRunner, Product, Purchase};

const TITLE: &str = "开奖提醒";

/// The lottery publishes a free product. It is delivered, but only one unit at a time.
pub(super) async fn run(runner: &mut DayRunner<'_>, products: &DemoProducts) -> Result<(), Failure> {
    runner.section("免费商品", "A free product: a record and a delivery, but no posting");
    let urls = runner.urls(products.lottery.province);
    let upload = endpoints::upload_product(&ProductRequest::new(
        products.lottery.sp.as_str(),
        TITLE,
        "pay_per_use",
        "local",
        "0.00",
    ));
    let uploaded = runner.caller.send(&urls, &upload).await?;
    let Some(uploaded) = runner.expect_success(TITLE, "is uploaded", uploaded) else { return Ok(()) };
    let id = uploaded.text("product_id").to_owned();
    for request in [endpoints::approve_product(&id), endpoints::publish_product(&id)] {
        let response = runner.caller.send(&urls, &request).await?;
        if runner.expect_success(TITLE, "is reviewed and published", response).is_none() {
            return Ok(());
        }
    }
    let (product, local) =
        (Product { id, title: TITLE, price: 0, ..products.lottery.clone() }, runner.subscribers.local.clone());
    runner.buys(&local, Purchase::of(&product, 1)).await?;
    runner.may_not_buy(&local, Purchase::of(&product, 2), "amount_out_of_range").await?;
    Ok(())
}
