//! Applications, flagged products, periodic reviews and grades, and what a merchant sees of them.

use mpss_core::staff::built_in::add_sp_user;
use mpss_domain::base::ids::RecordPosition;
use mpss_domain::command::{CaseChange, ChangeRiskCase, RaiseRiskCases};
use mpss_domain::compliance::risk::RiskSubject;
use mpss_domain::compliance::risk::hit::{Hit, RiskFinding};
use mpss_domain::policy::ApplyPolicy;
use mpss_domain::staff::Actor;
use mpss_domain::{BusinessDay, CommandEnvelope};

use super::*;
use crate::pages::staff::site;

async fn apply_policy(site: &Site, words: &str) {
    assert_eq!(site.node.propose(Command::ApplyPolicy(Box::new(ApplyPolicy::of(words)))).await.outcome, Outcome::Done);
}

/// Opens and confirms the `number`th risk case about `sp`, and returns its id.
async fn confirm_case(site: &Site, sp: SpId, number: u64) -> String {
    let until = site.node.context.replica.read(State::now);
    let (at, position) = (until.plus_ms(number), RecordPosition::new(number, 0));
    let (subject, finding) = (RiskSubject::Sp(sp), RiskFinding::BlocklistAlert(1));
    let hits = vec![Hit { at, position, since: at, subject, finding, evidence: Vec::new(), is_update: false }];
    site.node.propose(Command::RaiseRiskCases(Box::new(RaiseRiskCases { hits, until }))).await;
    let case = site.node.context.replica.read(|state| state.risk_cases().last().unwrap().id);
    let change = ChangeRiskCase { case, change: CaseChange::Confirm, text: "checked".to_owned() };
    let command =
        CommandEnvelope::staff(Actor::User("gui".parse().unwrap()), Command::ChangeRiskCase(Box::new(change)));
    assert_eq!(site.node.propose(command).await.outcome, Outcome::Done);
    case.to_string()
}

#[tokio::test(start_paused = true)]
async fn profile_goes_from_the_form_to_the_reviewer_and_the_merchant_sees_its_licence_and_limits() {
    let site = Site::open().await;
    apply_policy(&site, "merchants.limits.enabled=true merchants.licences.enabled=true").await;
    let until = site.node.context.replica.read(|state| BusinessDay(state.now().business_day().0 + 10));
    let last_day = until.to_string();
    let form = crate::pages::merchants::application(&last_day);
    let entered = site.staff_user("wei").await.edit("/tasks/request_sp_admission", &form).await;

    let mut reviewer = site.staff_user("hua").await;
    let profile = ["91350100M000100Y43", "¥300,000.00", "premises visited"];
    reviewer.assert_contains(&entered.location, &profile).await;
    let id = site.node.context.replica.read(|state| state.sp_applications().next().unwrap().id);
    let approval = format!("/tasks/approve_sp_application?id={id}");
    reviewer.assert_contains(&approval, &["¥200,000.00", "T+7"]).await;
    reviewer.edit(&approval, &[("risk_grade", "b")]).await;
    reviewer.assert_contains("/merchants/reviews", &["Corner Shop", &last_day]).await;
    let sp = site.node.context.replica.read(|state| state.sps().find(|sp| sp.name == "Corner Shop").unwrap().id);
    let page = reviewer.assert_contains(&format!("/merchants/{sp}/supervision"), &profile).await;
    assert!(page.contains(&format!("/tasks/renew_sp_document?id={id}")), "{page}");

    add_sp_user(&site.node.context, sp).await.unwrap();
    let (mut merchant, notice) = (site.staff_user("zhu").await, format!("Business licence: valid until {until}"));
    merchant.assert_contains("/sp", &[&notice]).await;
    let page = merchant.assert_contains("/sp/standing", &[&notice, "<b>B</b>", "¥200,000.00", "Used today"]).await;
    assert!(!page.contains("premises visited"), "{page}");
    site.node.advance_time(11 * 86_400_000).await;
    let expired = format!("suspended from {}", BusinessDay(until.0 + 16));
    site.staff_user("zhu").await.assert_contains("/sp/standing", &["expired after", &expired]).await;
}

#[tokio::test(start_paused = true)]
async fn flagged_product_shows_its_word_to_staff_only_and_can_be_approved() {
    let (site, sp) = site().await;
    let (flagged, _) = (site.upload(sp, "仿真枪 · 支", "lucy").await, site.upload(sp, "herbal tea", "lucy").await);
    let mut reviewer = site.staff_user("hua").await;
    let list = "/review?list=flagged";
    let word = "<mark>枪支</mark>";
    reviewer
        .assert_contains(
            "/review",
            &[word, "herbal tea", "Flagged <small>1<", "Approve anyway", "value=\"The title has prohibited"],
        )
        .await;
    reviewer.assert_contains(&format!("/merchants/products/{flagged}"), &[word]).await;
    let id = flagged.to_string();
    let form = [("id", id.as_str()), ("version", "1"), ("back", list)];
    let done = reviewer.submit(list, "/tasks/approve_product", &form).await.location;
    assert_eq!(done, format!("{list}&done=approve_product"));
    assert!(!reviewer.assert_contains(&done, &[word, "Publish"]).await.contains("herbal tea"));
    assert!(!site.staff_user("zhu").await.assert_contains("/sp/products", &["仿真枪"]).await.contains("枪支"));
}

#[tokio::test(start_paused = true)]
async fn due_review_is_a_task_until_it_is_done_and_the_grade_proposes_terms() {
    let (site, sp) = site().await;
    let _actors = site.node.actors().await;
    let (id, page) = (sp.to_string(), format!("/merchants/{sp}/supervision"));
    let (mut reviewer, task) = (site.staff_user("hua").await, "Carry out periodic reviews");
    reviewer.assert_contains("/merchants/reviews", &["requires no periodic reviews"]).await;
    apply_policy(&site, "merchants.reviews.enabled=true").await;
    reviewer.assert_contains("/overview", &[task]).await;
    reviewer.assert_contains("/merchants/reviews", &[&page, "Not graded"]).await;
    assert!(!reviewer.assert_contains(&page, &["/tasks/set_sp_grade"]).await.contains("record_sp_review"));

    let form = [("id", id.as_str()), ("risk_grade", "c"), ("reason", "many refunds")];
    let requested = reviewer.submit(&page, "/tasks/set_sp_grade", &form).await;
    assert!(requested.location.starts_with("/operator/approvals?id="), "{}", requested.text);
    refill_rate_limits().await;
    reviewer.assert_contains(&page, &["Pending requests", "Awaits a checker", ">Not graded<"]).await;
    site.staff_user("lin").await.approve(&site.pending_requests()[0]).await;
    refill_rate_limits().await;
    let graded = reviewer.assert_contains(&page, &["<b>C</b>"]).await;
    assert!(!graded.contains("Awaits a checker"), "{graded}");
    refill_rate_limits().await;
    reviewer.assert_contains("/merchants/reviews", &["No reviews are due"]).await;
    assert!(!reviewer.assert_contains("/overview", &[]).await.contains(task));
    let form = [("id", id.as_str()), ("back", page.as_str()), ("finding", "stock checked")];
    let done = reviewer.submit(&page, "/tasks/record_sp_review", &form).await.location;
    let expected = ["The review was recorded", "stock checked", "many refunds", "<mark>10%</mark>", "<mark>T+7</mark>"];
    assert!(!reviewer.assert_contains(&done, &expected).await.contains("/tasks/set_agreement"));

    let mut finance = site.staff_user("cai").await;
    let shown = finance.assert_contains(&page, &["/tasks/set_agreement?"]).await;
    assert!(!shown.contains("/tasks/set_sp_grade"), "{shown}");
    let query = shown.split_once("/tasks/set_agreement?").unwrap().1.split_once('"').unwrap().0;
    let proposal = ["proposes a reserve of 10% for 90 days, and settlement at T+7"];
    finance.assert_contains(&format!("/tasks/set_agreement?{}", query.replace("&#38;", "&")), &proposal).await;
    for name in ["zhu", "mei"] {
        site.staff_user(name).await.get(&page).await.assert_error(404, "not_found");
    }
}

#[tokio::test(start_paused = true)]
async fn merchant_sees_changes_of_its_grade_but_no_risk_case() {
    let (site, sp) = site().await;
    apply_policy(&site, "risk.enabled=true").await;
    // The grade goes to B, to C, and then stays.
    let cases = [confirm_case(&site, sp, 1).await, confirm_case(&site, sp, 2).await, confirm_case(&site, sp, 3).await];
    let history = site.staff_user("gui").await.assert_contains(&format!("/merchants/{sp}/supervision"), &[]).await;
    assert_eq!(history.matches("Risk case confirmed").count(), 3, "{history}");
    let page = site.staff_user("zhu").await.assert_contains("/sp/standing", &["<b>C</b>"]).await;
    assert_eq!(page.matches("Grade changed").count(), 2, "{page}");
    assert!(!page.contains("Risk case"), "{page}");
    assert!(cases.iter().all(|case| history.contains(case) && !page.contains(case)), "{history}");

    // An operator, a reviewer and a finance user, who may not read risk cases.
    for name in ["wei", "hua", "cai"] {
        refill_rate_limits().await;
        let page = site.staff_user(name).await.assert_contains(&format!("/merchants/{sp}/supervision"), &[]).await;
        assert_eq!(page.matches("Risk control").count(), 3, "{name}: {page}");
        assert!(!page.contains("Risk case") && cases.iter().all(|case| !page.contains(case)), "{name}: {page}");
    }
}
