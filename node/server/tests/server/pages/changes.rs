//! Last changes, histories and the comparison of versions.

use super::staff::site;
use super::*;

#[tokio::test(start_paused = true)]
async fn policy_history_compares_any_two_versions_and_is_shown_to_auditors_only() {
    let (site, _) = site().await;
    let (mut maker, mut checker) = (site.staff_user("cai").await, site.staff_user("jin").await);
    let mut auditor = site.staff_user("shen").await;
    let (page, history) = ("/policies?policy=approval-policy", "/audit/changes?kind=policy&object=approval-policy");
    assert!(!auditor.assert_contains(page, &[]).await.contains("Last change"));
    for change in [("approval_ttl_ms", "7200000"), ("finance_from", "123.45")] {
        maker.edit("/operations/set_approval_policy", &[change]).await;
        checker.approve(&site.pending_requests()[0]).await;
    }
    auditor.assert_contains(page, &["Last change", "cai, jin", ">2 h<", "¥123.45"]).await;
    assert!(!maker.assert_contains(page, &[]).await.contains("Last change"));
    maker.get(history).await.assert_error(404, "not_found");

    let comparison = |html: String| html.split("record-").next().unwrap().to_owned();
    let last_two = comparison(auditor.assert_contains(history, &[]).await);
    assert!(last_two.contains("¥123.45") && !last_two.contains(">2 h<"), "{last_two}");
    let first = site.node.context.replica.read(|state| state.approval_policy().version) - 2;
    let both = comparison(auditor.assert_contains(&format!("{history}&old={first}"), &[]).await);
    assert!(both.contains("¥123.45") && both.contains(">2 h<"), "{both}");
}

#[tokio::test(start_paused = true)]
async fn suspension_is_explained_on_the_merchants_page_and_found_by_time() {
    let (site, sp) = site().await;
    site.staff_user("hua").await.submit("/merchants", "/operations/suspend_sp", &[("id", &sp.to_string())]).await;
    site.node.advance_time(180_000).await;
    let between = site.node.context.replica.read(State::now).0 - 90_000;
    let minute = mpss_pages::layout::china_time(mpss_domain::LogTime(between), 16).replace(' ', "T");
    let mut auditor = site.staff_user("shen").await;
    auditor.assert_contains("/merchants", &["Suspend an SP · hua"]).await;
    auditor.assert_contains(&format!("/merchants/{sp}"), &["merchant is suspended", "Suspend an SP · hua"]).await;
    auditor.assert_contains(&format!("/audit?permission=sp.suspend&until={minute}"), &["1–1 of 1"]).await;
    auditor.assert_contains(&format!("/audit?permission=sp.suspend&since={minute}"), &["No matching records"]).await;
}

#[tokio::test(start_paused = true)]
async fn product_page_shows_the_difference_between_versions() {
    let (site, sp) = site().await;
    let product = site.upload(sp, "tea", "zhu").await;
    let first = site.node.context.replica.read(|state| state.product(product).unwrap().terms().clone());
    site.node.propose(Command::ReviewProduct(command::ReviewProduct { product, rejected: None, version: None })).await;
    let terms = Terms { price: Money::yuan(3), ..first };
    let change = command::UploadProduct { target: command::UploadTarget::Existing(product), terms };
    site.node.propose(Command::UploadProduct(change)).await;
    let page = site.staff_user("hua").await.assert_contains(&format!("/merchants/products/{product}"), &[]).await;
    let (_, comparison) = page.split_once("Compare versions").unwrap();
    assert!(comparison.contains("¥1.00") && comparison.contains("¥3.00") && !comparison.contains(">Title<"), "{page}");
}

#[tokio::test(start_paused = true)]
async fn product_list_covers_all_merchants_and_filters_by_merchant() {
    let (site, sp) = site().await;
    let tea = site.upload(sp, "tea", "zhu").await.to_string();
    let rice = site.upload(site.sp("second").await, "rice", "lucy").await.to_string();
    let mut operator = site.staff_user("wei").await;
    operator.assert_contains("/merchants/products", &[&tea, &rice]).await;
    assert!(!operator.assert_contains("/merchants/products?q=second", &[&rice]).await.contains(&tea));
}
