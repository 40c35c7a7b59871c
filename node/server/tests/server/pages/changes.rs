//! Last changes, histories and the comparison of versions.

use super::staff::site;
use super::*;

#[tokio::test(start_paused = true)]
async fn audit_log_has_a_change_of_the_policy_in_the_words_of_its_form() {
    let (site, _) = site().await;
    let mut maker = site.staff_user("cai").await;
    maker.edit("/tasks/set_policy_approvals", &[("approvals.approval_ttl_ms", "0.5")]).await;
    site.staff_user("jin").await.approve(&site.pending_requests()[0]).await;
    let day = site.node.context.replica.read(State::now).business_day();
    let records = |day| format!("/audit?lang=zh&permission=policy.set&outcome=done&since={day}&until={day}");
    let mut auditor = site.staff_user("shen").await;
    auditor.assert_contains(&records(day), &["复核申请有效期: 1 天 → 12 小时", "共 1 条"]).await;
    auditor.assert_contains(&records(day.next()), &["没有符合条件的记录"]).await;
    maker.get("/audit/changes?kind=policy&object=policy-file").await.assert_error(404, "not_found");
}

#[tokio::test(start_paused = true)]
async fn accounting_keys_are_confirmed_and_found_as_a_change_of_the_policy() {
    let (site, _) = site().await;
    site.staff_user("cai").await.edit("/tasks/set_policy_calendar", &[("accounting.holidays", "2027-10-01")]).await;
    let mut checker = site.staff_user("jin").await;
    let decided = checker.approve(&site.pending_requests()[0]).await;
    checker.assert_contains(&decided.location, &[" · Set a policy<"]).await;
    let mut auditor = site.staff_user("shen").await;
    auditor.assert_contains("/audit?permission=policy.set&outcome=done", &["2027-10-01", "1–1 of 1"]).await;
    auditor.assert_contains("/audit?user=shen&permission=audit.read", &["1–"]).await;
    auditor.assert_contains("/audit?user=shen&permission=audit.read&changes=true", &["No matching records"]).await;
    auditor.assert_contains("/audit?user=jin&changes=true", &["2027-10-01"]).await;
    auditor.get("/audit?since=2027-01-02&until=2027-01-01").await.assert_error(400, "invalid_value");
}

#[tokio::test(start_paused = true)]
async fn suspension_is_explained_on_the_merchants_page_and_found_by_time() {
    let (site, sp) = site().await;
    site.staff_user("hua").await.submit("/merchants", "/tasks/suspend_sp", &[("id", &sp.to_string())]).await;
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
