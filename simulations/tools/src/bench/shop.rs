//! Products of the benchmark, one per SP.

use mpss_client::{ProductRequest, yuan};
use mpss_harness::set_up::SetUp;

use super::http1::ID_BYTES;
use super::processes::Province;
use crate::command_line::Failure;

/// Price of every product, in fen.
pub(super) const PRICE: i64 = 1;
/// Title of every product: twelve characters, which count towards the length of the SMS.
const TITLE: &str = "天翼视频黄金会员连续包月";
/// Delivery deadline, in ms. No order may reach it while the outbox has a backlog.
const DELIVERY_DEADLINE_MS: u32 = 600_000;

/// Products on sale.
pub(super) struct Shop {
    pub(super) products: Vec<[u8; ID_BYTES]>,
    /// The products for visitors, if the province has any.
    pub(super) roaming_products: Vec<[u8; ID_BYTES]>,
    pub(super) sps: Vec<String>,
}

impl Shop {
    /// Returns the product ids.
    pub(super) fn ids(&self) -> Vec<String> {
        self.products.iter().map(|id| String::from_utf8_lossy(id).into_owned()).collect()
    }
}

/// Admits `count` SPs and puts one local product of each on sale, and one for visitors if there are any.
pub(super) async fn open(province: &Province, count: u32) -> Result<Shop, Failure> {
    let leader = province.leader().await?.url();
    let urls = [leader];
    let set_up = SetUp::new(&province.caller, &urls);
    let mut shop = Shop { products: Vec::new(), roaming_products: Vec::new(), sps: Vec::new() };
    for number in 0..count {
        let webhook_url = format!("{}/sps/bench-{count}-{number}/webhooks", province.sp_url);
        let sp = set_up.admit_sp(&format!("SP {number} of {count}"), &webhook_url).await?;
        let shelves = [("local", &mut shop.products), ("roaming", &mut shop.roaming_products)];
        for (scope, products) in shelves.into_iter().take(province.with_home().count()) {
            let mut product = ProductRequest::new(&sp, TITLE, "pay_per_use", scope, yuan(PRICE));
            product.delivery_deadline_ms = Some(DELIVERY_DEADLINE_MS);
            let product = set_up.put_on_sale(&product).await?;
            let id = product.as_bytes().try_into();
            products.push(id.map_err(|_| Failure::start(format!("{product:?} is not a product id")))?);
        }
        shop.sps.push(sp.to_string());
    }
    Ok(shop)
}
