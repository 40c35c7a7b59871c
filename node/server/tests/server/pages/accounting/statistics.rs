//! The statistics page.

use super::*;
use crate::pages::staff::sign_in;

#[tokio::test(start_paused = true)]
async fn page_shows_names_totals_and_the_ledger_check_to_permitted_users() {
    let (site, own) = staff::site().await;
    let (other, mut buyer) = (site.sp("rival").await, site.signed_in(1).await);
    let mut rivals = String::new();
    for (sp, title) in [(own, "tea <b>"), (other, "secret"), (other, "secret")] {
        let product = site.upload(sp, title, "zhu").await;
        site.node
            .propose(Command::ReviewProduct(command::ReviewProduct { product, rejected: None, version: None }))
            .await;
        site.node.propose(Command::PublishProduct(command::PublishProduct { product })).await;
        let responses = vec![(buyer.buy(product).await.rsplit('/').next().unwrap().parse().unwrap(), true)];
        site.node.propose(Command::RecordDeliveries(command::RecordDeliveries { responses })).await;
        rivals = product.to_string();
    }
    site.node.advance_time(86_400_000).await;

    let mut finance = site.browser();
    finance.get("/statistics").await.assert_error(401, "not_signed_in");
    sign_in(&mut finance, "cai").await;
    let page = finance.get("/statistics").await.text;
    assert!(["<svg", "¥3.00", "equal the ledger"].iter().all(|part| page.contains(part)), "{page}");
    let page = finance.get("/statistics?rows=product&columns=sp&measure=amount&channel=").await.text;
    assert!(["tea &#60;b&#62;", ">rival</a></th>", "¥2.00", "¥3.00"].iter().all(|part| page.contains(part)), "{page}");
    for (name, _) in mpss_core::statistics::query::Dimension::ALL {
        let page = finance.get(&format!("/statistics?rows={name}&columns=channel&measure=orders")).await;
        assert!(page.status == StatusCode::OK && page.text.contains("class=\"total\""), "{}", page.text);
    }
    for (sort, top) in [("", "rival"), ("2", "first")] {
        let page = finance.assert_contains(&format!("/statistics?rows=sp&sort={sort}"), &["class=\"card plot\""]).await;
        let (_, rows) = page.rsplit_once("<tbody>").unwrap();
        assert!(rows.split_once("</th>").unwrap().0.contains(top), "{rows}");
    }
    let mut charts = Vec::new();
    for query in ["rows=sp&columns=day", "rows=day&columns=sp"] {
        let page = finance.get(&format!("/statistics?{query}")).await.text;
        charts.push(page.split_once("class=\"card plot\"").unwrap().1.split_once("</svg>").unwrap().0.to_owned());
    }
    assert_eq!(charts[0], charts[1], "time is the x axis in both");
    let file = finance.get(&format!("/statistics/file?rows=sp&sp={other}")).await.text;
    assert!(file.contains(",rival,2,0,2,2.00,") && !file.contains("first"), "{file}");
    finance.get("/statistics?channel=fax").await.assert_error(400, "invalid_choice");

    let (mut merchant, mut reviewer) = (site.browser(), site.browser());
    sign_in(&mut merchant, "zhu").await;
    let page = merchant.get("/statistics?rows=product").await.text;
    assert!(page.contains("¥1.00") && !page.contains("¥3.00") && !page.contains("rival"), "{page}");
    assert!(!merchant.get(&format!("/statistics?product={rivals}")).await.text.contains("secret"));
    sign_in(&mut reviewer, "hua").await;
    reviewer.get("/statistics").await.assert_error(404, "not_found");
}

/// Returns the target of the link whose text starts with `label`.
fn link_to(page: &str, label: &str) -> String {
    let (before, _) = page.split_once(&format!("\">{label}")).unwrap_or_else(|| panic!("no link {label}: {page}"));
    before.rsplit("href=\"").next().unwrap().replace("&#38;", "&")
}

#[tokio::test(start_paused = true)]
async fn overview_shows_recent_purchases_and_leads_to_the_cause_of_a_merchants_fall() {
    let (site, sp) = staff::site().await;
    let product = site.upload(sp, "tea", "zhu").await;
    site.node.propose(Command::ReviewProduct(command::ReviewProduct { product, rejected: None, version: None })).await;
    site.node.propose(Command::PublishProduct(command::PublishProduct { product })).await;
    let order = site.signed_in(1).await.buy(product).await;
    let responses = vec![(order.rsplit('/').next().unwrap().parse().unwrap(), true)];
    site.node.propose(Command::RecordDeliveries(command::RecordDeliveries { responses })).await;
    let id = sp.to_string();
    site.staff_user("hua").await.submit("/merchants", "/tasks/suspend_sp", &[("id", &id)]).await;

    let mut operator = site.staff_user("wei").await;
    let overview = operator.assert_contains("/overview", &["last 24 hours: ¥1.00", "last 24 hours: 100.0%"]).await;
    let roaming = operator.assert_contains(&link_to(&overview, "Yesterday"), &["Scope: "]).await;
    assert!(!roaming.contains("Rows: "), "only filters are listed as filters: {roaming}");
    let merchants = operator.assert_contains(&link_to(&overview, "Sales by merchant and day"), &["¥1.00"]).await;
    let row = link_to(merchants.rsplit_once("<tbody>").unwrap().1, "first");
    let merchant = operator.assert_contains(&row, &["This merchant is suspended"]).await;
    operator.assert_contains(&link_to(&merchant, "Failures by day and reason"), &["Merchant: first"]).await;

    operator.assert_contains("/service-levels", &["Delivery time", "share within 10 s", "100.000%"]).await;
    operator.assert_contains("/service-levels?month=2020-01", &["no measurements"]).await;
}
