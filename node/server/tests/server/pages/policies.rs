//! The page of the policies, and the forms of its topics.

use mpss_domain::policy::{Policies, PolicyValue};

use super::forms::between;
use super::staff::site;
use super::*;

const APPROVALS: &str = "/operator/approvals?lang=zh";

fn policies(site: &Site) -> Policies {
    site.node.context.replica.read(State::policies)
}

/// Returns each key that differs from `old`, with its value.
fn changed(site: &Site, old: &Policies) -> Vec<String> {
    let changes = old.differences(&policies(site)).into_iter();
    changes.map(|change| format!("{}={}", change.key, PolicyValue::plain(&change.after))).collect()
}

#[tokio::test(start_paused = true)]
async fn edit_in_staff_units_changes_only_its_keys_and_is_listed_by_person() {
    let (site, _) = site().await;
    let mut maker = site.staff_user("wei").await;
    let mut checker = site.staff_user("cai").await;
    let old = policies(&site);
    let form = maker.open_form("/tasks/set_policy_orders").await;
    assert_eq!([form.value("accounts.retention_ms"), form.value("accounts.retention_ms.unit")], ["90", "d"]);
    maker.send_form(&form, &[("accounts.retention_ms", "180")]).await;
    maker.edit("/tasks/set_policy_standard_fees", &[("disclosures.fees.shopping.ppm", "0.6")]).await;
    let shown = ["已完结交易的保存期", ">90 天<", ">180 天<", "标准手续费 · 购物 · 费率", ">0.6%<"];
    let page = checker.assert_contains(APPROVALS, &shown).await;
    assert!(page.contains("href=\"/policies/standard-fees\">标准手续费<"), "the subject is the topic: {page}");
    assert!(!page.contains("retention_ms") && !page.contains("冲正时限"), "{page}");

    // Requests for different keys do not outdate each other.
    for id in site.pending_requests() {
        checker.approve(&id).await;
    }
    assert_eq!(changed(&site, &old), ["accounts.retention_ms=15552000000", "disclosures.fees.shopping.ppm=6000"]);
    maker.assert_contains("/policies/orders?lang=zh", &[">180 天<", "本级设置", "wei 发起 · cai 复核"]).await;
    let history = maker.assert_contains(&format!("/policies/history?q={}", encoded("费率")), &[">0.6%<"]).await;
    assert!(!history.contains("180 天"), "{history}");
    maker
        .assert_contains(&format!("/policies?q={}", encoded("购物 费率")), &["/policies/standard-fees", ">0.6%<"])
        .await;
}

#[tokio::test(start_paused = true)]
async fn lists_grades_and_absent_limits_are_edited_without_their_notation() {
    let (site, _) = site().await;
    let mut maker = site.staff_user("cai").await;
    let mut checker = site.staff_user("jin").await;
    let old = policies(&site);
    maker.edit("/tasks/set_policy_calendar", &[("accounting.holidays", "2027/10/1\r\n2027-10-04")]).await;
    maker.edit("/tasks/set_policy_merchant_limits", &[("merchants.limits.daily_max.B", "")]).await;
    maker.edit("/tasks/set_policy_exposure", &[("accounting.positions_due", "02:30")]).await;
    checker
        .assert_contains(APPROVALS, &["新增：2027-10-01、2027-10-04", "每日销售上限（B 级）", ">不限<", ">02:30<"])
        .await;
    for id in site.pending_requests() {
        checker.approve(&id).await;
    }
    let expected = [
        r#"merchants.limits.daily_max=["none", "none", "20000.00"]"#,
        r#"accounting.holidays=["2027-10-01", "2027-10-04"]"#,
        "accounting.positions_due=150",
    ];
    assert_eq!(changed(&site, &old), expected);
}

#[tokio::test(start_paused = true)]
async fn contradiction_names_the_other_setting_and_keeps_the_input() {
    let (site, _) = site().await;
    let mut maker = site.staff_user("wei").await;
    let key = "accounts.limits.virtual.basic.per_payment";
    let refused = maker.edit("/tasks/set_policy_wallet_limits?lang=zh", &[(key, "999999")]).await;
    refused.assert_error(400, "invalid_policy");
    assert!(
        refused.text.contains("不能大于“每日限额”") && refused.text.contains("value=\"999999\""),
        "{}",
        refused.text
    );
    let key = "accounts.limits.virtual.basic.daily";
    let refused = maker.edit("/tasks/set_policy_wallet_limits?lang=zh", &[(key, "1")]).await;
    assert!(refused.text.contains(&format!("id=\"{key}-wrong\">“")), "{}", refused.text);
    assert_eq!(site.pending_requests(), [""; 0]);
}

#[tokio::test(start_paused = true)]
async fn concurrent_change_of_a_key_is_detected_in_the_form_and_at_the_approval() {
    let (site, _) = site().await;
    let mut maker = site.staff_user("wei").await;
    let mut checker = site.staff_user("cai").await;
    let old = policies(&site);
    let stale = maker.open_form("/tasks/set_policy_awards").await;
    for rate in ["10", "15"] {
        maker.edit("/tasks/set_policy_awards", &[("awards.tax_ppm", rate)]).await;
    }
    let [first, second] = <[String; 2]>::try_from(site.pending_requests()).unwrap();
    checker.approve(&first).await;
    checker.approve(&second).await;
    assert_eq!(changed(&site, &old), ["awards.tax_ppm=100000"]);
    maker.send_form(&stale, &[("awards.tax_ppm", "5")]).await.assert_error(409, "changed_meanwhile");
}

#[tokio::test(start_paused = true)]
async fn scheduled_change_is_shown_beside_its_value_and_cancelled() {
    let (site, _) = site().await;
    let mut maker = site.staff_user("wei").await;
    let mut checker = site.staff_user("cai").await;
    let day = site.node.context.replica.read(State::now).business_day().next().next();
    let task = "/tasks/set_policy_rails";
    let past = maker.edit(task, &[("rails.phone_bill", "ocs"), ("active_from", "2001-01-01T09:30")]).await;
    past.assert_error(400, "invalid_time");
    maker.edit(task, &[("rails.phone_bill", "ocs"), ("active_from", &format!("{day}T09:30"))]).await;
    checker.approve(&site.pending_requests()[0]).await;
    let announced = format!("(OCS) from {day} 09:30");
    let page = maker.assert_contains("/policies/rails", &[&announced, "Requested by wei · approved by cai"]).await;
    let number = between(&page, "name=\"number\" value=\"", "\"").remove(0);
    maker.submit("/policies/rails", "/tasks/cancel_policy_change", &[("number", &number)]).await;
    checker.assert_contains(APPROVALS, &["取消待生效的策略变更", "在线计费系统"]).await;
    checker.approve(&site.pending_requests()[0]).await;
    assert!(!maker.assert_contains("/policies/rails", &[]).await.contains(&announced));
}

#[tokio::test(start_paused = true)]
async fn accounting_topics_and_forms_need_their_permissions() {
    let (site, _) = site().await;
    let mut auditor = site.staff_user("shen").await;
    assert!(!auditor.assert_contains("/policies/custody", &["Account number"]).await.contains("/tasks/"));
    auditor.get("/tasks/set_policy_custody").await.assert_error(404, "not_found");
    site.staff_user("mei").await.get("/policies").await.assert_error(404, "not_found");
    let page = site.staff_user("wei").await.assert_contains("/policies/awards", &["/tasks/set_policy_awards"]).await;
    assert!(!page.contains("publish_policy"), "only the national platform publishes: {page}");
}

#[tokio::test(start_paused = true)]
async fn duration_before_any_refusal_states_its_range_and_offers_suitable_units() {
    let (site, _) = site().await;
    let form = site.staff_user("wei").await.open_form("/tasks/set_policy_password?lang=zh").await;
    let field = between(&form.html, "name=\"service.reset_code_ms\"", "</div>").concat();
    assert!(field.contains("应在 5 分钟 至 1 小时 之间。"), "{field}");
    let units = form.controls.iter().find(|control| control.name == "service.reset_code_ms.unit").unwrap();
    assert_eq!(units.options, ["h", "min"]);
}

#[tokio::test(start_paused = true)]
async fn unit_in_a_label_has_no_measure_word() {
    let (site, _) = site().await;
    let mut maker = site.staff_user("wei").await;
    maker.assert_contains("/tasks/set_policy_disputes?lang=zh", &["商户答复时限（工作日）"]).await;
}
