//! National products in a province's catalogue, and its pages and filters.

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
        has_open_amount: false,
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

/// Makes province 51 respond with the page of its three products that follows `cursor`.
fn serve_visited_page(api: &TestApi, cursor: Option<&str>, limit: usize) {
    let ids = [1, 2, 3].map(|serial| format!("G20260101120000000-51-0000{serial}"));
    let rest: Vec<_> = ids.iter().filter(|id| Some(id.as_str()) > cursor).collect();
    let products = rest.iter().take(limit).map(|id| {
        json!({
            "product_id": id, "province": "51", "sp_id": "S20260101120000000-51-00001", "sp_name": "n", "title": "tour",
            "application": "ticketing", "scope": "roaming", "price": "9.00", "delivery_deadline_ms": 60_000,
            "product_code": "5100011",
        })
    });
    let page = json!({
        "msisdn": local(1).to_string(), "home_province": "44", "location": "51", "products": Vec::from_iter(products),
        "complete": true, "next_cursor": (rest.len() > limit).then(|| rest[limit - 1]), "log_index": 1,
    });
    api.peers.replies(Reply::Responds(200, vec![("content-type", "application/json")], page.to_string()));
}

#[tokio::test(start_paused = true)]
async fn catalogue_read_in_small_pages_equals_the_whole_list() {
    let api = with_cached_products().await;
    for scope in [Scope::Local, Scope::Roaming, Scope::Local] {
        api.product(scope).await;
    }
    let path = format!("/v1/catalogue?msisdn={}&location=51&explain=true", local(1));
    let rows = |page: &Value| ["products", "hidden"].map(|list| page[list].as_array().unwrap().clone());
    serve_visited_page(&api, None, 200);
    let whole = rows(&api.get(&path).await.is(200).json());
    let provinces: Vec<_> = whole[0].iter().map(|row| row["province"].as_str().unwrap()).collect();
    assert_eq!((provinces, whole[1].len()), (vec!["51", "51", "51", "44", "44", "00", "00"], 1));

    for limit in 1..=4 {
        let mut walked = [Vec::new(), Vec::new()];
        let mut cursor = None::<String>;
        for _ in 0..8_usize.div_ceil(limit) {
            serve_visited_page(&api, cursor.as_deref(), limit);
            let after = cursor.as_ref().map_or_else(String::new, |cursor| format!("&cursor={cursor}"));
            let paging = format!("&limit={limit}{after}");
            let calls_before = api.peers.calls().len();
            let page = api.get(&format!("{path}{paging}")).await.is(200).json();
            let is_forwarded = api.peers.calls().get(calls_before).map(|(_, _, call)| call.path.ends_with(&paging));
            assert_eq!(is_forwarded, cursor.is_none_or(|cursor| cursor.contains("-51-")).then_some(true), "{paging}");
            let [products, hidden] = rows(&page);
            assert!(products.len() + hidden.len() <= limit, "{page}");
            walked[0].extend(products);
            walked[1].extend(hidden);
            cursor = page["next_cursor"].as_str().map(str::to_owned);
        }
        assert_eq!((&walked, cursor), (&whole, None), "pages of {limit}");
    }
}

#[tokio::test(start_paused = true)]
async fn catalogue_with_a_filter_finds_a_product_beyond_the_first_page() {
    let api = with_cached_products().await;
    let id = ProductId::issue(ISSUED, ProvinceId::NATIONAL, 3);
    let code = mpss_domain::ProductCode::new(ProvinceId::NATIONAL, 3);
    for filter in [format!("product_id={id}"), format!("search={code}"), "search=AIR+train".to_owned()] {
        let page = api.get(&format!("/v1/catalogue?msisdn={}&limit=1&{filter}", local(1))).await.is(200).json();
        assert_eq!((&page["products"][0]["title"], page.get("next_cursor")), (&json!("train"), None), "{filter}");
    }
}

#[tokio::test(start_paused = true)]
async fn category_is_filtered_here_and_in_the_visited_province() {
    let api = with_cached_products().await;
    api.node.product_for(Application::Lottery, Scope::Local).await;
    serve_visited_page(&api, Some("Z"), 1);
    for (application, count) in [("lottery", 1), ("ticketing", 2), ("shopping", 0)] {
        let path = format!("/v1/catalogue?msisdn={}&location=51&application={application}", local(1));
        assert_eq!(api.get(&path).await.is(200).json()["products"].as_array().unwrap().len(), count, "{application}");
        let (.., call) = api.peers.calls().pop().unwrap();
        assert!(call.path.contains(application), "{}", call.path);
    }
}

#[tokio::test(start_paused = true)]
async fn quick_catalogue_shares_one_anonymous_request_and_outlasts_an_outage() {
    let api = TestApi::open().await;
    api.product(Scope::Local).await;
    let listed = async |last| {
        let page =
            api.get(&format!("/v1/catalogue?msisdn={}&location=51&quick=true", local(last))).await.is(200).json();
        (page["products"].as_array().unwrap().len(), page["complete"].as_bool().unwrap())
    };
    serve_visited_page(&api, None, 50);
    for last in 1..=3 {
        assert_eq!(listed(last).await, (4, true));
    }
    let calls = api.peers.calls();
    assert_eq!(calls.len(), 1);
    assert!(!calls[0].2.path.contains(&local(1).to_string()), "{}", calls[0].2.path);

    api.peers.replies(Reply::Fails(PeerError::Unreachable));
    tokio::time::advance(Duration::from_secs(6)).await;
    assert_eq!((listed(1).await, api.peers.calls().len()), ((4, true), 2), "the last response stands in");
    tokio::time::advance(Duration::from_secs(60)).await;
    assert_eq!(listed(1).await, (1, false));
    serve_visited_page(&api, None, 50);
    assert_eq!(listed(1).await, (4, true));
}

#[tokio::test(start_paused = true)]
async fn anonymous_searches_of_a_large_catalogue_leave_room_for_subscribers() {
    let api = with_cached_products().await;
    let version = |number| Version { series: ISSUED, number };
    for page in 0..12_u16 {
        let number = 7 + u64::from(page);
        let publications =
            (0..100).map(|row| on_sale(100 + page * 100 + row, &format!("seat {page}.{row}."))).collect();
        let page = PublicationPage { after: version(number), upto: version(number + 1), is_last: true, publications };
        api.node.propose(Command::ImportPublications(Box::new(page))).await;
    }
    let path = |filter: &str| format!("/v1/catalogue?msisdn={}&limit=5&{filter}", local(1));
    let anonymous = |filter: &str| execute(&api.router, TestRequest::get(path(filter)).anonymous());
    let flood = futures::future::join_all((0..12).map(|_| anonymous("search=11.99.")));
    let own = api.execute(TestRequest::get(path("search=11.99.")).subscriber(local(1)));
    let last = ProductId::issue(ISSUED, ProvinceId::NATIONAL, 1_299);
    let short = futures::future::join(anonymous("search=seat"), anonymous(&format!("product_id={last}")));
    let (flood, own, short) = tokio::join!(biased; flood, own, short);
    assert!(flood.iter().any(|response| response.status == 503) && flood.iter().any(|response| response.status == 200));
    assert_eq!(own.is(200).json()["products"][0]["title"], "seat 11.99.");
    assert_eq!(short.0.is(200).json()["products"].as_array().unwrap().len(), 5);
    assert_eq!(short.1.is(200).json()["products"][0]["title"], "seat 11.99.");
}
