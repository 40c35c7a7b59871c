//! Product visibility (source §4.2): every combination of home province, location and scope, in the catalogue and
//! in orders, against an independent statement of the rule.

use mpss_client::{Request, Response};
use mpss_tests::fixture::{TIMEOUT, plan, with_cluster};
use mpss_tests::harness::{Harness, NewProduct, purchase};
use mpss_tests::seeded::SeededRng;
use mpss_tests::test_cluster::{NATIONAL, Plan, Simulator, UNLIMITED_SUBSCRIBERS};
use mpss_tests::{number_table, poll};

const PROVINCES: [&str; 3] = ["11", "44", "51"];
/// Subscriber locations: the cluster's provinces and one without nodes.
const LOCATIONS: [&str; 4] = ["11", "44", "51", "31"];

fn cluster_plan() -> Plan {
    Plan { has_rails: true, ..plan(&PROVINCES, 1) }.replicas("44", 3).set(UNLIMITED_SUBSCRIBERS)
}

/// A published product.
#[derive(Debug)]
struct PublishedProduct {
    scope: &'static str,
    province: &'static str,
    id: String,
}

/// Returns why a product is hidden according to the specification, or `None` if it is visible.
fn hidden(product: &PublishedProduct, home: &str, location: &str) -> Option<&'static str> {
    match product.scope {
        "national" => None,
        "local" => (home != product.province).then_some("not_home_subscriber"),
        "roaming" if home == product.province => Some("visitors_only"),
        "roaming" => (location != product.province).then_some("not_visiting"),
        other => panic!("no scope {other}"),
    }
}

struct Table {
    products: Vec<PublishedProduct>,
    buyers: Vec<(&'static str, String)>,
}

async fn set_up(harness: Harness<'_>) -> Table {
    let mut products = Vec::new();
    for province in PROVINCES {
        let sp = harness.admit_sp(province, &format!("sp-{province}")).await;
        for scope in ["local", "roaming"] {
            let id = harness.publish(province, &NewProduct::new(&sp, scope, scope, 1)).await;
            products.push(PublishedProduct { scope, province, id });
        }
    }
    let sp = harness.admit_sp(NATIONAL, "sp-00").await;
    let id = harness.publish(NATIONAL, &NewProduct::new(&sp, "national", "national", 1)).await;
    products.push(PublishedProduct { scope: "national", province: NATIONAL, id: id.clone() });
    let mut seeded = SeededRng::new(3);
    let mut buyers = Vec::new();
    for home in PROVINCES {
        let msisdn = number_table::subscriber_of(home, &mut seeded);
        harness.open_with(home, &msisdn, 500_000).await;
        buyers.push((home, msisdn));
    }
    // Provinces copy national products in the background.
    let query = format!("msisdn={}", buyers[0].1);
    for node in harness.cluster.nodes() {
        poll::until(&format!("{} lists the national product", node.name()), TIMEOUT, async || {
            catalogue(harness, &node.url(), &query).await.is_listed(&id).then_some(()).ok_or("not yet")
        })
        .await;
    }
    Table { products, buyers }
}

/// Checks that the response to an order matches the rule, including the reason.
fn check_order(response: &Response, expected: Option<&str>, what: &str) -> Result<(), String> {
    let right = match expected {
        None => response.status == 201 && response.body["status"] != "declined",
        Some(reason) => {
            let explained = response.body["cause"] == reason;
            response.status == 422 && response.code() == "not_visible" && response.body["number"] == 5005 && explained
        }
    };
    let expected = expected.unwrap_or("bought");
    if right { Ok(()) } else { Err(format!("{what}: must be {expected}, is {} {}", response.status, response.body)) }
}

async fn every_order(harness: Harness<'_>, table: &Table) {
    let mut violations = Vec::new();
    let (mut requests, mut bought) = (0, 0);
    let ismp = [harness.cluster.simulator_url(Simulator::Ismp)];
    let leader = harness.cluster.leader("44").await.number;
    for node in harness.cluster.nodes() {
        for product in &table.products {
            for (home, buyer) in &table.buyers {
                // The network locates the buyer if the channel reports no location or is of another province.
                for text in LOCATIONS.iter().map(|location| Some(*location)).chain([None]) {
                    let location = text.unwrap_or(&node.province);
                    let role = if node.province == "44" && node.number == leader { " (leader)" } else { "" };
                    let what = format!(
                        "{} of {} bought at {}{role} by a subscriber of {home} in {text:?}",
                        product.scope,
                        product.province,
                        node.process.name()
                    );
                    if product.scope == "roaming" {
                        let path = format!("/simulator/ismp/lines/{buyer}/location");
                        let travel = Request::put(path, serde_json::json!({ "province": location }));
                        harness.client.call(&ismp, &travel).await.expect("the ISMP moves the phone");
                    }
                    let key = format!("v-{requests}");
                    let request = purchase(&key, buyer, &product.id, text).with_field("price", "0.01");
                    let response =
                        harness.client.send_within(&[node.url()], &request, TIMEOUT).await.map_err(String::from);
                    let expected = hidden(product, home, location);
                    violations.extend(response.and_then(|response| check_order(&response, expected, &what)).err());
                    requests += 1;
                    bought += usize::from(expected.is_none());
                }
            }
        }
    }
    eprintln!("{requests} orders, {bought} of them visible");
    assert!(violations.is_empty(), "{} of {requests} orders:\n{}", violations.len(), violations.join("\n"));
}

async fn every_catalogue(harness: Harness<'_>, table: &Table) {
    let mut violations = Vec::new();
    for node in harness.cluster.nodes() {
        for (home, buyer) in &table.buyers {
            for text in LOCATIONS.iter().map(|location| Some(*location)).chain([None]) {
                let location = text.unwrap_or(&node.province);
                let query = text.map(|location| format!("&location={location}")).unwrap_or_default();
                let plain = catalogue(harness, &node.url(), &format!("msisdn={buyer}{query}")).await;
                let explained = catalogue(harness, &node.url(), &format!("msisdn={buyer}{query}&explain=true")).await;
                // A province shows its own products and the national ones, and the home also those that the visited one sells.
                let shown_here = |product: &&PublishedProduct| {
                    let is_visited = *home == node.province
                        && product.province == location
                        && hidden(product, home, location).is_none();
                    product.province == node.province || product.province == NATIONAL || is_visited
                };
                for product in table.products.iter().filter(shown_here) {
                    let expected = hidden(product, home, location);
                    let what = format!(
                        "{} of {} shown at {} to a subscriber of {home} in {text:?}",
                        product.scope,
                        product.province,
                        node.process.name()
                    );
                    let (listed, hidden_because) = (plain.is_listed(&product.id), explained.hidden_reason(&product.id));
                    if listed != expected.is_none() {
                        violations.push(format!("{what}: listed {listed}, must be hidden because of {expected:?}"));
                    }
                    if hidden_because.as_deref() != expected {
                        violations.push(format!("{what}: explained as {hidden_because:?}, must be {expected:?}"));
                    }
                }
                for product in table.products.iter().filter(|product| !shown_here(product)) {
                    if plain.is_listed(&product.id) {
                        violations.push(format!("{} shows {} of another province", node.process.name(), product.id));
                    }
                }
            }
        }
    }
    assert!(violations.is_empty(), "{} rows:\n{}", violations.len(), violations.join("\n"));
}

struct Catalogue(serde_json::Value);

impl Catalogue {
    fn is_listed(&self, product: &str) -> bool {
        self.0["products"].as_array().expect("products").iter().any(|row| row["product_id"] == product)
    }

    fn hidden_reason(&self, product: &str) -> Option<String> {
        let rows = self.0["hidden"].as_array().expect("hidden products are listed on request");
        let row = rows.iter().find(|row| row["product_id"] == product)?;
        Some(row["cause"].as_str().expect("a reason").to_owned())
    }
}

async fn catalogue(harness: Harness<'_>, url: &str, query: &str) -> Catalogue {
    let request = Request::get(format!("/v1/catalogue?{query}"));
    let response = harness.client.send_within(&[url.to_owned()], &request, TIMEOUT).await.expect("a response");
    assert_eq!(response.status, 200, "{}", response.body);
    Catalogue(response.body)
}

#[test]
fn catalogue_and_orders_follow_the_visibility_rule() {
    with_cluster(cluster_plan(), async |harness| {
        let table = set_up(harness).await;
        every_catalogue(harness, &table).await;
        every_order(harness, &table).await;
    });
}
