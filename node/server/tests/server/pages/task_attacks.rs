//! What a crafted link or form can do to a task, and what the checker and the auditor then see.

use data_encoding::BASE64URL_NOPAD;

use super::forms::{HtmlForm, between};
use super::staff::site;
use super::*;

const PROPOSED: &str = "The link has filled in these fields";

#[tokio::test(start_paused = true)]
async fn link_cannot_plant_a_value_in_an_edit() {
    let (site, _) = site().await;
    let mut officer = site.staff_user("an").await;
    let plain = officer.open_form("/tasks/set_roles?id=mei").await;
    let planted = officer.open_form("/tasks/set_roles?id=mei&roles=finance&msisdn=18900000009").await;
    assert_eq!(["roles", "msisdn"].map(|name| planted.value(name)), [plain.value("roles"), ""]);
}

#[tokio::test(start_paused = true)]
async fn form_lists_the_fields_that_its_link_has_filled_in() {
    let (site, _) = site().await;
    let mut officer = site.staff_user("an").await;
    assert!(!officer.assert_contains("/tasks/add_user", &[]).await.contains(PROPOSED));
    let page = officer.assert_contains("/tasks/add_user?msisdn=18900000009", &[]).await;
    assert_eq!(HtmlForm::of(&page).value("msisdn"), "18900000009");
    assert!(between(&page, PROPOSED, "<")[0].contains("Own phone number"), "{page}");
}

#[tokio::test(start_paused = true)]
async fn forged_current_values_are_refused() {
    let (site, _) = site().await;
    let mut merchant = site.staff_user("zhu").await;
    let form = merchant.open_form("/tasks/create_token").await;
    let of_other_task = site.staff_user("an").await.open_form("/tasks/set_roles?id=mei").await;
    let forged = BASE64URL_NOPAD.encode(br#"{"roles":[0,1,2]}"#);
    for field in [("opened", forged.as_str()), ("rules.0.~", &forged), ("opened", of_other_task.value("opened"))] {
        let refused = merchant.send_form(&form, &[field]).await;
        assert!(refused.text.contains("This form is no longer valid"), "{field:?}: {}", refused.text);
    }
}

#[tokio::test(start_paused = true)]
async fn task_about_a_subscriber_is_audited_under_the_number() {
    let (site, _) = site().await;
    let wallet = site.node.open(local(1), Money::yuan(30)).await;
    site.node.open(local(2), Money::yuan(30)).await;
    site.node.open(local(3), Money::yuan(30)).await;
    let mut agent = site.staff_user("chen").await;
    let mut auditor = site.staff_user("shen").await;
    for (number, link) in [
        (local(1), format!("/tasks/claim_balance?id={wallet}")),
        (local(2), format!("/tasks/check_identity?msisdn={}", local(2))),
        (local(3), format!("/tasks/record_tier?msisdn={}", local(3))),
    ] {
        refill_rate_limits().await;
        let search = format!("/audit?user=chen&permission=subscriber.read&msisdn={number}");
        auditor.assert_contains(&search, &["No matching records"]).await;
        agent.assert_contains(&link, &[]).await;
        assert!(!auditor.assert_contains(&search, &[]).await.contains("No matching records"), "{link}");
    }
}

#[tokio::test(start_paused = true)]
async fn checker_can_tell_two_merchants_of_one_name_apart() {
    let (site, first) = site().await;
    let namesake = site.sp("first").await;
    let requested =
        site.staff_user("an").await.edit("/tasks/set_roles?id=zhu", &[("sp_id", &namesake.to_string())]).await;
    let ids = [first, namesake].map(|id| format!("<small>{id}</small>"));
    site.staff_user("bao").await.assert_contains(&requested.location, &[&ids[0], &ids[1]]).await;
}

#[tokio::test(start_paused = true)]
async fn form_never_names_a_user_with_a_similar_name() {
    let (site, _) = site().await;
    let page = site.staff_user("an").await.assert_contains("/tasks/invite_user?id=m_ei", &[">m_ei<"]).await;
    assert!(!page.contains(">mei<"), "{page}");
}

#[tokio::test(start_paused = true)]
async fn edit_of_a_channel_that_was_revoked_meanwhile_sends_nothing() {
    let (site, _) = site().await;
    let mut operator = site.staff_user("wei").await;
    let mut officer = site.staff_user("an").await;
    operator.edit("/tasks/add_channel", &[("id", "hall"), ("daily_limit", "12")]).await;
    officer.approve(&site.pending_requests()[0]).await;
    let stale = operator.open_form("/tasks/set_channel?id=hall").await;
    officer.edit("/tasks/revoke_token?id=hall", &[]).await;
    operator.send_form(&stale, &[("daily_limit", "13")]).await.assert_error(409, "changed_meanwhile");
    assert_eq!(site.pending_requests(), [""; 0]);
}

#[tokio::test(start_paused = true)]
async fn form_with_a_local_error_keeps_its_request_id() {
    let (site, _) = site().await;
    let mut operator = site.staff_user("wei").await;
    let form = operator.open_form("/tasks/add_channel").await;
    let refused = operator.send_form(&form, &[("id", "hall"), ("daily_limit", "1.234")]).await;
    assert_eq!(HtmlForm::of(&refused.text).value("request_id"), form.value("request_id"));
}
