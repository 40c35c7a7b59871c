//! National products in a province's catalogue.

use mpss_domain::base::ids::IssuedId;
use mpss_domain::nation::{NationalProduct, NationalSp, Publication, PublicationPage, Version};
use mpss_domain::products::{Application, Terms};
use mpss_domain::{Command, LogTime, ProductId, SpId};

use super::*;

const ISSUED: LogTime = LogTime(1_795_437_296_789);

fn on_sale(serial: u16, title: &str) -> Publication {
    let terms = Terms {
        sp: SpId::issue(ISSUED, ProvinceId::NATIONAL, 1),
        title: title.into(),
        application: Application::Ticketing,
        scope: Scope::National,
        price: Money::yuan(9),
        delivery_deadline_ms: 60_000,
    };
    Publication::Product(NationalProduct {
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
    let sp = Publication::Sp(NationalSp { id, name: "airline".into(), suspended: false });
    let changes = vec![sp, on_sale(2, "flight"), on_sale(3, "train")];
    api.node
        .propose(Command::ImportPublications(Box::new(PublicationPage {
            after: Version::default(),
            upto: Version { series: ISSUED, number: 7 },
            is_last: true,
            publications: changes,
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
    assert!(api.peers.calls().is_empty());
}
