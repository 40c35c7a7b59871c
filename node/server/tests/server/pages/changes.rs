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

/// Applies `command` in the name of a staff user. The audit log records it even if it is refused.
async fn issue(site: &Site, user: &str, command: Command) {
    let actor = mpss_domain::staff::Actor::User(user.parse().unwrap());
    site.node.propose(mpss_domain::CommandEnvelope::staff(actor, command)).await;
}

#[tokio::test(start_paused = true)]
async fn audit_log_in_chinese_has_no_raw_names_of_enumerations() {
    use mpss_domain::accounting::balancing::{Decision, Resolution};
    use mpss_domain::sps::admission::RiskGrade;
    use mpss_domain::sps::admission::review::AdmissionDecision;

    let (site, _) = site().await;
    let difference = "D20260101120000000-44-00001".parse().unwrap();
    let decision =
        Decision { difference, resolution: Resolution::WriteOff, note: String::new(), sp: None, msisdn: None };
    issue(&site, "cai", Command::Adjust(command::Adjust { decisions: vec![decision] })).await;
    let application = "L20260101120000000-44-00001".parse().unwrap();
    let admit = command::DecideAdmission { application, decision: AdmissionDecision::Admit(RiskGrade::B) };
    issue(&site, "hua", Command::DecideAdmission(admit)).await;
    let expected = [": 核销", "入网审核：通过", "风险等级: B"];
    let page = site.staff_user("shen").await.assert_contains("/audit?lang=zh", &expected).await;
    assert!(!page.contains("write_off") && !page.contains("Admit"), "{page}");
}

#[tokio::test(start_paused = true)]
async fn audit_log_of_a_product_tells_a_new_price_an_approval_and_a_rejection_apart() {
    let (site, sp) = site().await;
    let product = site.upload(sp, "tea", "zhu").await;
    let review = |rejected| Command::ReviewProduct(command::ReviewProduct { product, rejected, version: None });
    issue(&site, "hua", review(None)).await;
    let first = site.node.context.replica.read(|state| state.product(product).unwrap().terms().clone());
    let terms = Terms { price: Money::yuan(3), ..first };
    let change = command::UploadProduct { target: command::UploadTarget::Existing(product), terms };
    issue(&site, "zhu", Command::UploadProduct(change)).await;
    issue(&site, "hua", review(Some("价格过高".to_owned()))).await;
    let mut auditor = site.staff_user("shen").await;
    let expected = ["修改商品价格", "商品审核：通过", "商品审核：驳回", "驳回原因: 价格过高"];
    let page = auditor.assert_contains("/audit?lang=zh&changes=true", &expected).await;
    assert!(!page.contains("上传商品"), "{page}");
    auditor.assert_contains(&format!("/merchants/products/{product}?lang=zh"), &["商品审核：驳回 · hua"]).await;
}

#[tokio::test(start_paused = true)]
async fn audit_log_of_decided_requests_says_which_way_each_was_decided() {
    let (site, _) = site().await;
    let queue = "/operator/approvals";
    for (user, decision) in [("jin", "reject"), ("cai", "reject"), ("jin", "approve")] {
        refill_rate_limits().await;
        let mut maker = site.staff_user("cai").await;
        maker.edit("/tasks/set_policy_approvals", &[("approvals.approval_ttl_ms", "0.5")]).await;
        let path = format!("{queue}/{}", site.pending_requests()[0]);
        site.staff_user(user).await.submit(queue, &path, &[("decision", decision), ("reason", "已核对")]).await;
    }
    let mut auditor = site.staff_user("shen").await;
    for (outcome, label) in [("done", "复核通过"), ("rejected", "复核驳回"), ("withdrawn", "申请已撤回")] {
        let records = format!("/audit?lang=zh&changes=true&permission=policy.set&outcome={outcome}");
        let page = auditor.assert_contains(&records, &["共 1 条"]).await;
        assert!(page.split_once("<tbody").unwrap().1.contains(label), "{page}");
    }
}

#[tokio::test(start_paused = true)]
async fn audit_filter_with_only_changes_offers_no_reads() {
    let (site, _) = site().await;
    let mut auditor = site.staff_user("shen").await;
    let option = |name: &str| format!("<option value=\"{name}\"");
    let all = auditor.assert_contains("/audit", &[]).await;
    let changes = auditor.assert_contains("/audit?changes=true", &[&option("payout.release")]).await;
    for name in ["order.list", "audit.export", "subscriber.unmask", "person.search", "sp.own", "user.sign_in", "read"] {
        assert!(all.contains(&option(name)) && !changes.contains(&option(name)), "{name}");
    }
    auditor.assert_contains("/audit?changes=true&permission=order.list", &[&option("order.list")]).await;
}
