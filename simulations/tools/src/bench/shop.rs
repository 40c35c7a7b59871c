//! The SPs of the benchmark, and their products.

use axum::http::{HeaderMap, HeaderValue};
use mpss_client::{ProductRequest, endpoints, yuan};
use mpss_domain::sps::keys::SpKeyAlgorithm;
use mpss_harness::set_up::SetUp;
use mpss_runtime::real::OsRandom;
use mpss_secrets::message_signature::{CONTENT_DIGEST, Message, SignKey, Signature, Signer, content_digest};

use super::http1::{Endpoint, ID_BYTES};
use super::processes::Province;
use crate::command_line::{Failure, pepper};

/// Price of a product, in fen: in a province with rails, and in one without, whose wallets get no top-ups.
const PRICE_WITH_RAILS: i64 = 200;
const PRICE: i64 = 1;
/// Title of every product: twelve characters, which count towards the length of the SMS.
const TITLE: &str = "天翼视频黄金会员连续包月";
/// Delivery deadline, in ms. No order may reach it while the outbox has a backlog.
const DELIVERY_DEADLINE_MS: u32 = 600_000;

/// Products on sale, one of each scope for each SP.
#[derive(Default)]
pub(super) struct Shop {
    /// Price of every product, in fen.
    pub(super) price: i64,
    pub(super) products: Vec<[u8; ID_BYTES]>,
    /// The products for visitors, if the province has any.
    pub(super) roaming_products: Vec<[u8; ID_BYTES]>,
    /// The products of the national platform, if it runs.
    pub(super) national_products: Vec<[u8; ID_BYTES]>,
    /// The SPs of the province, and then those of the platform.
    pub(super) sps: Vec<String>,
    /// The key of the first SP, in a province with rails.
    pub(super) signer: Option<Signer>,
}

impl Shop {
    /// Returns the ids of the local products.
    pub(super) fn ids(&self) -> Vec<String> {
        self.products.iter().map(|id| String::from_utf8_lossy(id).into_owned()).collect()
    }

    /// Returns the first SP's signed request to refund `order` in full. Each attempt needs a new one, for its nonce.
    pub(super) fn refund(&self, endpoint: &Endpoint, order: &[u8; ID_BYTES]) -> String {
        let order = String::from_utf8_lossy(order);
        let path = format!("/v1/sp/orders/{order}/refunds");
        let body = format!(r#"{{"amount":"{}","reason":"returned"}}"#, yuan(self.price));
        let mut headers = HeaderMap::new();
        let digest = content_digest(body.as_bytes());
        for (name, value) in
            [("content-type", "application/json"), (CONTENT_DIGEST, &digest), ("idempotency-key", &order)]
        {
            headers.insert(name, HeaderValue::from_str(value).expect("ASCII"));
        }
        let authority = endpoint.authority();
        let message = Message {
            method: "POST",
            scheme: "https",
            authority: &authority,
            path: &path,
            query: None,
            headers: &headers,
        };
        let covered = ["@method", "@target-uri", "content-type", CONTENT_DIGEST, "idempotency-key"];
        let signature = Signature::draw(jiff::Timestamp::now().as_second().cast_unsigned(), &OsRandom);
        let signed = self.signer.as_ref().expect("the province has rails").sign(&message, &covered, &signature);
        let fields = headers.iter().chain(&signed);
        let lines = fields.map(|(name, value)| [name.as_str(), ": ", value.to_str().expect("ASCII"), "\r\n"].concat());
        let lines: String = lines.collect();
        format!("POST {path} HTTP/1.1\r\nhost: {authority}\r\n{lines}content-length: {}\r\n\r\n{body}", body.len())
    }
}

/// Admits `count` SPs in the province, and as many at the platform, and puts their products on sale.
pub(super) async fn open(province: &Province, count: u32) -> Result<Shop, Failure> {
    let price = if province.has_rails() { PRICE_WITH_RAILS } else { PRICE };
    let mut shop = Shop { price, ..Shop::default() };
    for group in province.groups().filter(|group| group.id == province.id || group.id.is_national()) {
        let urls = [group.leader().await?.url()];
        let set_up = SetUp::new(&group.caller, &urls);
        for number in 0..count {
            let name = if group.id.is_national() { "national" } else { "bench" };
            let webhook_url = format!("{}/sps/{name}-{count}-{number}/webhooks", group.sp_url);
            let sp = set_up.admit_sp(&format!("SP {number} of {count}"), &webhook_url).await?;
            let shelves = if group.id.is_national() {
                vec![("national", &mut shop.national_products)]
            } else if province.home().is_some() {
                vec![("local", &mut shop.products), ("roaming", &mut shop.roaming_products)]
            } else {
                vec![("local", &mut shop.products)]
            };
            for (scope, products) in shelves {
                let mut product = ProductRequest::new(&sp, TITLE, "pay_per_use", scope, yuan(price));
                product.delivery_deadline_ms = Some(DELIVERY_DEADLINE_MS);
                let product = set_up.put_on_sale(&product).await?;
                let id = product.as_bytes().try_into();
                products.push(id.map_err(|_| Failure::start(format!("{product:?} is not a product id")))?);
            }
            shop.sps.push(sp.to_string());
        }
    }
    if province.has_rails() {
        shop.signer = Some(register_key(province, &shop.sps[0]).await?);
    }
    Ok(shop)
}

async fn register_key(province: &Province, sp: &str) -> Result<Signer, Failure> {
    let secret = pepper();
    let algorithm = SpKeyAlgorithm::HmacSha256;
    let response = province.send(endpoints::set_sp_secret(sp, "bench", algorithm.name(), &secret)).await?;
    let key = SignKey::new(algorithm, &hex::decode(secret).expect("a pepper is hex")).expect("a pepper is long enough");
    Ok(Signer { key_id: response.text("signature_key_id").to_owned(), key })
}
