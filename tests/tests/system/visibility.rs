//! Product visibility (product §1): every combination of home province, location and scope, in the catalogue and in
//! orders, against an independent statement of the rule.

use mpss_api_types::{Request, Response};
use mpss_tests::country::{NATIONAL, Plan, UNLIMITED_SUBSCRIBERS};
use mpss_tests::fixture::{TIMEOUT, plan, with_country};
use mpss_tests::seeded::Seeded;
use mpss_tests::trade::{Goods, Trade, purchase};
use mpss_tests::{number_table, patience};

const PROVINCES: [&str; 3] = ["11", "44", "51"];
/// Subscriber locations: the cluster's provinces and one without nodes.
const LOCATIONS: [&str; 4] = ["11", "44", "51", "31"];

fn country() -> Plan {
    plan(&PROVINCES, 1).replicas("44", 3).set(UNLIMITED_SUBSCRIBERS)
}

/// A published product.
#[derive(Debug)]
struct OnSale {
    scope: &'static str,
    province: &'static str,
    id: String,
}

/// Returns why a product is hidden according to the specification, or `None` if it is visible.
fn hidden(product: &OnSale, home: &str, location: &str) -> Option<&'static str> {
    match product.scope {
        "national" => None,
        "local" => (home != product.province).then_some("not_its_subscriber"),
        "roaming" if home == product.province => Some("roaming_is_for_visitors"),
        "roaming" => (location != product.province).then_some("not_visiting_now"),
        other => panic!("no scope {other}"),
    }
}

struct Table {
    products: Vec<OnSale>,
    buyers: Vec<(&'static str, String)>,
}

async fn set_up(trade: Trade<'_>) -> Table {
    let mut products = Vec::new();
    for province in PROVINCES {
        let sp = trade.admit_sp(province, &format!("sp-{province}")).await;
        for scope in ["local", "roaming"] {
            let id = trade.publish(province, &Goods::new(&sp, scope, scope, 1)).await;
            products.push(OnSale { scope, province, id });
        }
    }
    let sp = trade.admit_sp(NATIONAL, "sp-00").await;
    let id = trade.publish(NATIONAL, &Goods::new(&sp, "national", "national", 1)).await;
    products.push(OnSale { scope: "national", province: NATIONAL, id: id.clone() });
    let mut seeded = Seeded::new(3);
    let mut buyers = Vec::new();
    for home in PROVINCES {
        let msisdn = number_table::subscriber_of(home, &mut seeded);
        trade.open_with(home, &msisdn, 500_000).await;
        buyers.push((home, msisdn));
    }
    // Provinces copy national products in the background.
    let query = format!("msisdn={}", buyers[0].1);
    for node in trade.country.nodes() {
        patience::until(&format!("{} lists the national product", node.name()), TIMEOUT, async || {
            catalogue(trade, &node.url(), &query).await.is_listed(&id).then_some(()).ok_or("not yet")
        })
        .await;
    }
    Table { products, buyers }
}

/// Checks that the response to an order matches the rule, including the reason.
fn judge(answer: &Response, must: Option<&str>, what: &str) -> Result<(), String> {
    let right = match must {
        None => answer.status == 201 && answer.body["status"] != "declined",
        Some(reason) => {
            let explained = answer.body["because"] == reason;
            answer.status == 422 && answer.code() == "not_visible" && answer.body["number"] == 5005 && explained
        }
    };
    let must = must.unwrap_or("bought");
    if right { Ok(()) } else { Err(format!("{what}: must be {must}, is {} {}", answer.status, answer.body)) }
}

async fn every_order(trade: Trade<'_>, table: &Table) {
    let mut wrong = Vec::new();
    let (mut asked, mut bought) = (0, 0);
    let leader = trade.country.leader("44").await.number;
    for node in trade.country.nodes() {
        for product in &table.products {
            for (home, buyer) in &table.buyers {
                // Without a location, the receiving node's province applies.
                for told in LOCATIONS.iter().map(|location| Some(*location)).chain([None]) {
                    let location = told.unwrap_or(&node.province);
                    let role = if node.province == "44" && node.number == leader { " (leader)" } else { "" };
                    let what = format!(
                        "{} of {} bought at {}{role} by a subscriber of {home} in {told:?}",
                        product.scope,
                        product.province,
                        node.process.name()
                    );
                    let key = format!("v-{asked}");
                    let ask = purchase(&key, buyer, &product.id, told);
                    let answer = trade.client.send_within(&[node.url()], &ask, TIMEOUT).await.map_err(String::from);
                    let must = hidden(product, home, location);
                    wrong.extend(answer.and_then(|answer| judge(&answer, must, &what)).err());
                    asked += 1;
                    bought += usize::from(must.is_none());
                }
            }
        }
    }
    eprintln!("{asked} orders, {bought} of them visible");
    assert!(wrong.is_empty(), "{} of {asked} orders:\n{}", wrong.len(), wrong.join("\n"));
}

async fn every_catalogue(trade: Trade<'_>, table: &Table) {
    let mut wrong = Vec::new();
    for node in trade.country.nodes() {
        for (home, buyer) in &table.buyers {
            for told in LOCATIONS.iter().map(|location| Some(*location)).chain([None]) {
                let location = told.unwrap_or(&node.province);
                let query = told.map(|location| format!("&location={location}")).unwrap_or_default();
                let plain = catalogue(trade, &node.url(), &format!("msisdn={buyer}{query}")).await;
                let explained = catalogue(trade, &node.url(), &format!("msisdn={buyer}{query}&explain=true")).await;
                // A province shows its own products and the national ones.
                let shown_here = |product: &&OnSale| product.province == node.province || product.province == NATIONAL;
                for product in table.products.iter().filter(shown_here) {
                    let must = hidden(product, home, location);
                    let what = format!(
                        "{} of {} shown at {} to a subscriber of {home} in {told:?}",
                        product.scope,
                        product.province,
                        node.process.name()
                    );
                    let (listed, hidden_because) = (plain.is_listed(&product.id), explained.why_hidden(&product.id));
                    if listed != must.is_none() {
                        wrong.push(format!("{what}: listed {listed}, must be hidden because of {must:?}"));
                    }
                    if hidden_because.as_deref() != must {
                        wrong.push(format!("{what}: explained as {hidden_because:?}, must be {must:?}"));
                    }
                }
                for product in table.products.iter().filter(|product| !shown_here(product)) {
                    if plain.is_listed(&product.id) {
                        wrong.push(format!("{} shows {} of another province", node.process.name(), product.id));
                    }
                }
            }
        }
    }
    assert!(wrong.is_empty(), "{} rows:\n{}", wrong.len(), wrong.join("\n"));
}

struct Catalogue(serde_json::Value);

impl Catalogue {
    fn is_listed(&self, product: &str) -> bool {
        self.0["products"].as_array().expect("products").iter().any(|row| row["product_id"] == product)
    }

    fn why_hidden(&self, product: &str) -> Option<String> {
        let rows = self.0["hidden"].as_array().expect("hidden products are listed on request");
        let row = rows.iter().find(|row| row["product_id"] == product)?;
        Some(row["because"].as_str().expect("a reason").to_owned())
    }
}

async fn catalogue(trade: Trade<'_>, url: &str, query: &str) -> Catalogue {
    let ask = Request::get(format!("/v1/catalogue?{query}"));
    let answer = trade.client.send_within(&[url.to_owned()], &ask, TIMEOUT).await.expect("a response");
    assert_eq!(answer.status, 200, "{}", answer.body);
    Catalogue(answer.body)
}

#[test]
fn catalogue_and_orders_follow_the_visibility_rule() {
    with_country(country(), async |trade| {
        let table = set_up(trade).await;
        every_catalogue(trade, &table).await;
        every_order(trade, &table).await;
    });
}
