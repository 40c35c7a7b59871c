//! Test data of the sandbox: one SP with a key and two products, and subscribers with predefined replies.

use std::collections::BTreeMap;

use mpss_client::{Client, OpenAccountRequest, ProductRequest, Request, Response, endpoints};
use mpss_domain::ProvinceId;
use mpss_harness::set_up::SetUp;
use mpss_routing::{national_plan, subscribers_of};
use serde_json::{Value, json};

use crate::command_line::{Failure, pepper};
use crate::demo::payout_account;

/// Payment password of all subscribers.
pub(super) const PASSWORD: &str = "482913";
/// Path at which the sandbox receives the nodes' webhooks.
pub(super) const WEBHOOKS_PATH: &str = "/sandbox/node-webhooks";
/// Price of the product with a fixed price, in yuan.
const PRICE: &str = "1.00";
/// Initial balances, sufficient and insufficient, in yuan.
const RICH: &str = "900.00";
const POOR: &str = "0.10";
/// Delivery deadline of the products: a day, in ms.
const DELIVERY_MS: u32 = 86_400_000;
/// The price of the product with an open amount, in yuan.
const AMOUNT_MAX: &str = "200.00";
/// Name of the SP's key.
const KEY: &str = "sandbox";

/// Groups of subscribers: name, size and initial balance.
const SUBSCRIBERS: [(&str, usize, &str); 4] =
    [("yes", 4, RICH), ("no", 1, RICH), ("silent", 1, RICH), ("poor", 1, POOR)];

/// Returns the sandbox's province.
pub(super) fn home() -> ProvinceId {
    ProvinceId::new(44).expect("Guangdong")
}

/// Test data of the sandbox.
pub(super) struct TestData {
    pub(super) sp: String,
    pub(super) key_id: String,
    pub(super) secret: String,
    pub(super) product: String,
    /// The product that takes any amount up to [`AMOUNT_MAX`].
    pub(super) open_amount_product: String,
    /// Phone numbers by group name.
    pub(super) subscribers: BTreeMap<&'static str, Vec<String>>,
    platform_keys: Value,
}

impl TestData {
    /// Returns the content of the ready file and of `GET /sandbox`.
    pub(super) fn to_json(&self, url: &str, webhook_url: &str) -> Value {
        json!({
            "url": url, "webhook_url": webhook_url, "sp_id": self.sp, "product_id": self.product, "price": PRICE,
            "open_amount_product_id": self.open_amount_product, "amount_max": AMOUNT_MAX,
            "key": { "key_id": self.key_id, "algorithm": "hmac-sha256", "secret": self.secret },
            "platform_keys": self.platform_keys, "payment_password": PASSWORD, "subscribers": self.subscribers,
        })
    }
}

/// Creates the test data in the province at `nodes`. `url` is the sandbox's own address.
pub(super) async fn create(caller: &Client, nodes: &[String], url: &str) -> Result<TestData, Failure> {
    let done = async |request: Request| must(&request.path, caller.send(nodes, &request).await?);
    let set_up = SetUp::new(caller, nodes);
    let sp = set_up.admit_sp("沙箱商户", &format!("{url}{WEBHOOKS_PATH}")).await?;
    let secret = pepper();
    let set_key = endpoints::set_sp_secret(&sp, KEY, "hmac-sha256", &secret);
    let key_id = done(set_key).await?.text("signature_key_id").to_owned();
    let mut product = ProductRequest::new(&sp, "沙箱商品", "pay_per_use", "local", PRICE);
    product.delivery_deadline_ms = Some(DELIVERY_MS);
    let product = set_up.put_on_sale(&product).await?.to_string();
    let mut open = ProductRequest::new(&sp, "沙箱自定金额商品", "pay_per_use", "local", AMOUNT_MAX);
    open.open_amount = true;
    open.delivery_deadline_ms = Some(DELIVERY_MS);
    let open_amount_product = set_up.put_on_sale(&open).await?.to_string();
    let plan = national_plan();
    let mut numbers = subscribers_of(&plan, home());
    let mut subscribers = BTreeMap::new();
    for (response, count, money) in SUBSCRIBERS {
        let those: Vec<String> = numbers.by_ref().take(count).map(|number| number.to_string()).collect();
        for msisdn in &those {
            let mut account = OpenAccountRequest::new(msisdn, "virtual", PASSWORD);
            account.daily_limit = Some("5000.00".into());
            set_up.open_wallet(&account, money).await?;
        }
        subscribers.insert(response, those);
    }
    must("the SP's bank account", payout_account::enter(caller, nodes, home(), &sp).await?)?;
    let shown = done(endpoints::platform_keys()).await?.body;
    // An SP needs only the keys that sign webhooks.
    let platform_keys =
        shown["keys"].as_array().into_iter().flatten().filter(|key| key["status"] != "certifies").cloned().collect();
    Ok(TestData { sp: sp.to_string(), key_id, secret, product, open_amount_product, subscribers, platform_keys })
}

fn must(what: &str, response: Response) -> Result<Response, Failure> {
    if response.is_success() { Ok(response) } else { Err(Failure::start(format!("{what}: {response}"))) }
}
