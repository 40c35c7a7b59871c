//! The forms of agreements, fees and payout accounts.

use mpss_domain::SpId;
use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::fees::channel::ChannelFees;
use mpss_domain::accounting::fees::{FeePlan, FeeRule, RefundFee, Tier};
use mpss_domain::accounting::terms::Agreement;

use super::*;
use crate::pages::forms::HtmlForm;
use crate::pages::staff::site;
use crate::pages::tasks::change_rows;

/// Approves the `requested` change. Returns what its checker has read in Chinese, without the first day.
async fn approve(site: &Site, requested: &PageResponse) -> Vec<String> {
    assert_eq!(requested.status, StatusCode::SEE_OTHER, "{}", requested.text);
    let mut checker = site.staff_user("jin").await;
    checker.language = "zh";
    let rows = change_rows(&checker.assert_contains(&requested.location, &[]).await);
    checker.approve(&site.pending_requests()[0]).await;
    assert_eq!(site.pending_requests(), [""; 0]);
    rows.into_iter().filter(|row| row[0] != "生效日期").map(|row| row.join(" | ")).collect()
}

fn last_plan(site: &Site, sp: SpId) -> FeePlan {
    site.node.context.replica.read(|state| state.fee_plans(sp).last().unwrap().clone())
}

#[tokio::test(start_paused = true)]
async fn fee_of_0_6_per_cent_changes_only_the_rate() {
    let (site, sp) = site().await;
    let other = site.sp("second").await;
    let product = site.upload(sp, "tea", "zhu").await;
    let general = FeeRule { ppm: 20_000, min: Money::fen(1), ..FeeRule::default() };
    let mut plan = FeePlan {
        sp,
        valid_from: site.node.context.replica.read(|state| state.open_day().next()),
        refund_fee: RefundFee::Kept,
        rules: vec![general, FeeRule { product: Some(product), ppm: 10_000, ..FeeRule::default() }],
        shares: vec![(sp, 700_000), (other, 300_000)],
    };
    site.node.propose(Command::SetFeePlan(plan.clone().into())).await;
    let mut maker = site.staff_user("cai").await;
    let link = format!("/tasks/set_fee_plan?id={sp}");
    assert_eq!(maker.open_form(&link).await.value("general.ppm"), "2");

    let requested = maker.edit(&link, &[("general.ppm", "0.6")]).await;
    assert_eq!(approve(&site, &requested).await, ["费率 | 2% | 0.6%"]);
    plan.rules[0].ppm = 6_000;
    assert_eq!(last_plan(&site, sp), plan);
    assert_eq!(plan.rules[0].fee(Money::yuan(100), Money::ZERO), Money::fen(60));

    let requested = maker.edit(&link, &[("exceptions.0.ppm", "0.5")]).await;
    assert_eq!(approve(&site, &requested).await, ["单独费率 1 商品：tea · 费率 | 1% | 0.5%"]);
    let refused = maker.edit(&link, &[("shares.1.ppm", "20")]).await;
    assert!(refused.text.contains("must add up to 100%, not 90%"), "{}", refused.text);
}

#[tokio::test(start_paused = true)]
async fn tiers_replace_the_rate_and_an_application_gets_its_own() {
    let (site, sp) = site().await;
    let mut maker = site.staff_user("cai").await;
    let form = maker.open_form(&format!("/tasks/set_fee_plan?id={sp}")).await;
    let form = HtmlForm::of(&maker.send_form(&form, &[("add_row", "exceptions")]).await.text);
    let mut entered = vec![
        ("general.pricing", "tiered"),
        ("general.tiers.0.ppm", "0.6"),
        ("general.tiers.1.ppm", "0.38"),
        ("exceptions.0.scope", "lottery"),
        ("exceptions.0.ppm", "1"),
    ];
    let refused = maker.send_form(&form, &entered).await;
    assert!(refused.text.contains("Each tier but the last needs a higher limit"), "{}", refused.text);

    entered.push(("general.tiers.0.upto_fen", "100000"));
    let shown = approve(&site, &maker.send_form(&form, &entered).await).await;
    assert_eq!(shown[0], "计费方式 | 固定费率 | 阶梯费率");
    assert!(shown.contains(&"阶梯 1 · 当月销售额不超过 | 不设上限 | ¥100,000.00".to_owned()), "{shown:?}");
    let tiers = vec![Tier { upto: Some(Money::yuan(100_000)), ppm: 6_000 }, Tier { upto: None, ppm: 3_800 }];
    let lottery = Some(mpss_domain::products::Application::Lottery);
    let own = FeeRule { application: lottery, ppm: 10_000, ..FeeRule::default() };
    assert_eq!(last_plan(&site, sp).rules, [FeeRule { tiers, ..FeeRule::default() }, own]);
}

#[tokio::test(start_paused = true)]
async fn first_agreement_takes_the_defaults_and_optional_terms_can_be_cleared() {
    let (site, _) = site().await;
    let mut maker = site.staff_user("cai").await;
    let link = "/tasks/set_agreement?counterparty=bank";
    let terms =
        || site.node.context.replica.read(|state| state.agreement_versions(&Counterparty::Bank).last().cloned());
    approve(&site, &maker.edit(link, &[]).await).await;
    let first = terms().unwrap();
    assert_eq!(first.to_json(), Agreement::default_for(Counterparty::Bank, first.valid_from).to_json());

    let fees =
        [("channel_fees", "true"), ("channel_fees.ppm", "0.6"), ("channel_fees.max_fen", "20"), ("payer", "银联")];
    approve(&site, &maker.edit(link, &fees).await).await;
    let shown = approve(&site, &maker.edit(link, &[("channel_fees.max_fen", ""), ("file_due", "")]).await).await;
    assert_eq!(shown, ["每笔封顶 | ¥20.00 | 不封顶", "次日送达时限 | 10:00 | 无须提供文件"]);
    assert_eq!(terms().unwrap().channel_fees, Some(ChannelFees::of_ppm(6_000)));

    approve(&site, &maker.edit(link, &[("channel_fees", "false"), ("payer", "")]).await).await;
    let last = terms().unwrap();
    assert_eq!((last.channel_fees, last.payer.as_str(), last.file_due), (None, "", None));
}

#[tokio::test(start_paused = true)]
async fn cleared_exposure_limit_returns_to_that_of_the_policy() {
    let (site, sp) = site().await;
    let mut maker = site.staff_user("cai").await;
    let link = format!("/tasks/set_agreement?counterparty=sp:{sp}");
    approve(&site, &maker.edit(&link, &[("exposure_limit_fen", "900")]).await).await;
    let shown = approve(&site, &maker.edit(&link, &[("exposure_limit_fen", "")]).await).await;
    assert_eq!(shown, ["欠款上限 | ¥900.00 | 按本省策略"]);
}

#[tokio::test(start_paused = true)]
async fn sweep_page_leads_to_the_company_account_and_an_uncovered_sweep_is_refused() {
    let (site, _) = site().await;
    let mut maker = site.staff_user("cai").await;
    let link = "/tasks/set_payout_account?counterparty=own_funds";
    assert!(!maker.assert_contains("/finance/settlements/sweep", &[link]).await.contains("/tasks/sweep_fees"));
    approve(&site, &maker.edit(link, &[("name", "MPSS"), ("bank", "ICBC"), ("number", "36020001")]).await).await;
    let refused = maker.edit("/tasks/sweep_fees", &[("amount_fen", "7.14")]).await;
    assert_eq!(refused.status, StatusCode::UNPROCESSABLE_ENTITY, "{}", refused.text);
    assert!(refused.text.contains("MPSS · ICBC ****0001") && site.pending_requests().is_empty());
}

#[tokio::test(start_paused = true)]
async fn payout_account_is_shown_in_full_only_to_its_checker() {
    let (site, sp) = site().await;
    let mut maker = site.staff_user("cai").await;
    let link = format!("/tasks/set_payout_account?counterparty=sp:{sp}");
    assert_eq!(maker.open_form(&format!("{link}&number=99990000")).await.value("number"), "");
    let refused = maker.edit(&link, &[("bank", "工商银行"), ("number", "123")]).await;
    assert!(refused.text.contains("id=\"number-wrong\">Enter 8 to 32 digits."), "{}", refused.text);

    let shown =
        approve(&site, &maker.edit(&link, &[("bank", "工商银行"), ("number", "6222 0200 0000 5678")]).await).await;
    assert!(shown.iter().any(|row| row.starts_with("账号 |") && row.ends_with("6222020000005678")), "{shown:?}");
    assert!(shown.iter().all(|row| !row.starts_with(|letter: char| letter.is_ascii())), "{shown:?}");
    assert!(!maker.assert_contains(&link, &["first · 工商银行 ****5678"]).await.contains("62220200"));
}

#[tokio::test(start_paused = true)]
async fn scheduled_fees_are_listed_edited_and_replaced_only_on_request() {
    let (site, sp) = site().await;
    let mut maker = site.staff_user("cai").await;
    let link = format!("/tasks/set_fee_plan?id={sp}");
    let tomorrow = site.node.context.replica.read(|state| state.open_day().next());
    let requested = maker.edit(&link, &[("general.ppm", "2")]).await;
    let deadline = format!("{tomorrow} 00:00");
    maker.assert_contains(&requested.location, &["Change fees", &deadline]).await;
    approve(&site, &requested).await;
    maker.assert_contains("/finance/agreements", &[&format!("From {tomorrow}: 2%")]).await;
    approve(&site, &maker.edit(&link, &[("general.ppm", "9"), ("valid_from", "2087-06-01")]).await).await;

    let later = [("general.min_fen", "0.01"), ("valid_from", "2087-07-01"), ("replaces_scheduled", "true")];
    let refused = maker.edit(&link, &later).await;
    assert!(refused.text.contains("enter that day or an earlier one"), "{}", refused.text);
    assert!(refused.text.contains("terms_of=2087-06-01"), "{}", refused.text);
    let scheduled = format!("{link}&terms_of=2087-06-01");
    assert_eq!(approve(&site, &maker.edit(&scheduled, &later[..1]).await).await, ["每笔最低 | 不设最低 | ¥0.01"]);
    assert_eq!(last_plan(&site, sp).valid_from.to_string(), "2087-06-01");

    assert!(maker.edit(&link, &later[..1]).await.text.contains("would replace the change from 2087-06-01"));
    approve(&site, &maker.edit(&scheduled, &[("general.ppm", "8"), ("valid_from", "2087-08-01")]).await).await;
    let withdrawal = maker.edit(&link, &later[2..]).await;
    maker.assert_contains(&withdrawal.location, &["The changes scheduled from 2087-06-01, 2087-08-01"]).await;
    assert_eq!(approve(&site, &withdrawal).await[0], "费率 | 9% | 2%");
    assert!(!maker.assert_contains(&link, &[]).await.contains("2087-06-01"));

    let log = ["Cancels the fees scheduled from", "2087-06-01, 2087-08-01"];
    site.staff_user("shen").await.assert_contains("/audit?changes=true", &log).await;

    approve(&site, &maker.edit(&link, &[("general.ppm", "1")]).await).await;
    let rate_on = |day: &str| {
        site.node.context.replica.read(|state| state.fee_plan_on(sp, day.parse().unwrap()).unwrap().rules[0].ppm)
    };
    assert_eq!(rate_on("2087-06-01"), 10_000, "the withdrawn change must not undo a later edit");
}

#[tokio::test(start_paused = true)]
async fn fee_request_is_outdated_by_a_plan_that_was_scheduled_meanwhile() {
    let (site, sp) = site().await;
    let mut maker = site.staff_user("cai").await;
    maker.edit(&format!("/tasks/set_fee_plan?id={sp}"), &[("general.ppm", "2")]).await;
    let scheduled = site.node.context.replica.read(|state| state.fee_plan_draft(sp, "2087-06-01".parse().unwrap()));
    site.node.propose(Command::SetFeePlan(scheduled.clone().into())).await;
    site.staff_user("jin").await.approve(&site.pending_requests()[0]).await;
    assert_eq!(last_plan(&site, sp), scheduled);
}

#[tokio::test(start_paused = true)]
async fn inherited_scheduled_terms_are_replaced_only_on_request() {
    let (site, sp) = site().await;
    let mut maker = site.staff_user("cai").await;
    let class = "/tasks/set_agreement?counterparty=sp:*";
    approve(&site, &maker.edit(class, &[]).await).await;
    approve(&site, &maker.edit(class, &[("settle.delay_days", "T+5"), ("valid_from", "2087-06-01")]).await).await;
    maker.assert_contains("/finance/agreements", &["From 2087-06-01: Daily, T+5"]).await;

    let link = format!("/tasks/set_agreement?counterparty=sp:{sp}");
    let weekly = [("settle.period", "weekly"), ("settle.day", "1"), ("replaces_scheduled", "true")];
    assert!(maker.edit(&link, &weekly[..2]).await.text.contains("would replace the change from 2087-06-01"));
    let requested = maker.edit(&link, &weekly).await;
    maker.assert_contains(&requested.location, &["and is paid on Tue"]).await;
    approve(&site, &requested).await;
    let page = maker.assert_contains(&format!("/finance/agreements/sp:{sp}"), &["and is paid on Tue"]).await;
    assert_eq!(page.matches("Approval and limits").count(), 1, "{page}");

    approve(&site, &maker.edit(class, &[("replaces_scheduled", "true")]).await).await;
    assert!(!maker.assert_contains("/finance/agreements", &[]).await.contains("2087-06-01"));
}
