//! Cached national products in a province's catalogue.

use mpss_domain::base::ids::IssuedId;
use mpss_domain::products::national_products::{ImportNationalProducts, NationalProduct, NationalSp, ProductChange};
use mpss_domain::products::{Application, Terms};
use mpss_domain::{Command, LogTime, ProductId, SpId};

use super::*;

const ISSUED: LogTime = LogTime(1_795_437_296_789);

fn on_sale(serial: u16, title: &str) -> ProductChange {
    let terms = Terms {
        sp: SpId::issue(ISSUED, ProvinceId::NATIONAL, 1),
        title: title.into(),
        application: Application::Ticketing,
        scope: Scope::National,
        price: Money::yuan(9),
        delivery_deadline_ms: 60_000,
    };
    ProductChange::OnSale(NationalProduct {
        id: ProductId::issue(ISSUED, ProvinceId::NATIONAL, serial),
        version: 3,
        code: mpss_domain::ProductCode::new(ProvinceId::NATIONAL, serial.into()),
        terms,
    })
}

/// Starts a province that has cached two national products.
async fn with_cached_products() -> TestApi {
    let api = TestApi::open().await;
    let id = SpId::issue(ISSUED, ProvinceId::NATIONAL, 1);
    let sp = ProductChange::Sp(NationalSp { id, name: "airline".into(), suspended: false });
    let changes = vec![sp, on_sale(2, "flight"), on_sale(3, "train")];
    api.node
        .propose(Command::ImportNationalProducts(Box::new(ImportNationalProducts {
            after: 0,
            upto: 7,
            reset: false,
            changes,
        })))
        .await;
    api
}

impl TestApi {
    /// Returns the titles in a catalogue, and whether it is complete.
    async fn titles(&self) -> (Vec<String>, bool) {
        let response = self.get(&format!("/v1/catalogue?msisdn={}", local(1))).await.is(200).json();
        let titles =
            response["products"].as_array().unwrap().iter().map(|row| row["title"].as_str().unwrap().to_owned());
        (titles.collect(), response["complete"].as_bool().unwrap())
    }
}

#[tokio::test(start_paused = true)]
async fn national_products_are_listed_while_national_platform_is_down() {
    let api = with_cached_products().await;
    api.peers.replies(Reply::Fails(PeerError::Unreachable));
    assert_eq!(api.titles().await, (vec!["flight".to_owned(), "train".to_owned()], true));
    let response = api.get(&format!("/v1/catalogue?msisdn={}", local(1))).await.is(200).json();
    let flight = &response["products"][0];
    assert_eq!(
        (&flight["province"], &flight["version"], &flight["price"], &flight["sp_name"]),
        (&json!("00"), &json!(3), &json!("9.00"), &json!("airline"))
    );
    assert_eq!(api.peers.calls().len(), 1, "the timeout is cached briefly");
}

#[tokio::test(start_paused = true)]
async fn just_withdrawn_national_product_is_not_listed() {
    let api = with_cached_products().await;
    let gone = ProductId::issue(ISSUED, ProvinceId::NATIONAL, 2).to_string();
    let response = json!({"changes": [{"change": "gone", "product_id": gone}], "upto": 8, "newest": 8});
    api.peers.replies(Reply::Responds(200, vec![("content-type", "application/json")], response.to_string()));
    assert_eq!(api.titles().await, (vec!["train".to_owned()], true));
    let (province, _, requested) = api.peers.calls().pop().unwrap();
    assert!(province.is_national() && requested.path == "/v1/national-products?after=7", "{}", requested.path);
    // Changes that are older than the cached products are ignored.
    let take = ImportNationalProducts { after: 7, upto: 9, reset: false, changes: vec![on_sale(2, "flight again")] };
    api.node.propose(Command::ImportNationalProducts(Box::new(take))).await;
    assert_eq!(api.titles().await.0, ["flight again", "train"]);
}

#[tokio::test(start_paused = true)]
async fn hanging_national_platform_delays_catalogue_only_briefly() {
    let api = with_cached_products().await;
    api.peers.replies(Reply::Never);
    let response = tokio::time::timeout(Duration::from_secs(5), api.titles()).await;
    assert_eq!(response.unwrap().0, ["flight", "train"]);
}

#[tokio::test(start_paused = true)]
async fn product_changes_are_fetched_from_national_platform() {
    let api = TestApi::open().await;
    api.get("/v1/national-products?after=5").await.is(404);
    let (province, _, requested) = api.peers.calls().pop().unwrap();
    assert!(province.is_national() && requested.path == "/v1/national-products?after=5");
    api.get("/v1/national-products?after=-1").await.problem(400, "out_of_range");
    api.get("/v1/national-products?limit=501").await.problem(400, "out_of_range");
}
