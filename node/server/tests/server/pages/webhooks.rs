//! The webhook log.

use mpss_test_province::{SpMode, eventually};

use super::staff::site;
use super::*;

#[tokio::test(start_paused = true)]
async fn failing_webhook_is_shown_to_staff_and_retried_but_hidden_from_other_merchants() {
    let (site, own) = site().await;
    let _actors = site.node.actors().await;
    let product = site.node.product_of("broken", Scope::Local, 60_000).await;
    site.node.sps.behave("broken", SpMode::Garbage);
    let path = site.signed_in(1).await.buy(product).await;
    let order = path.rsplit('/').next().unwrap();
    let sp = site.node.order(order.parse().unwrap()).sp;
    eventually("an attempt", || !site.node.context.webhooks.attempts(sp).is_empty()).await;

    let (id, log) = (sp.to_string(), format!("/merchants/{sp}/webhooks"));
    let form = [("id", id.as_str()), ("back", log.as_str())];
    let (mut merchant, mut auditor) = (site.staff_user("zhu").await, site.staff_user("shen").await);
    assert!(!merchant.assert_contains("/sp/webhooks", &["No webhooks are pending"]).await.contains(order));
    merchant.get(&log).await.assert_error(404, "not_found");
    merchant.submit("/sp", "/tasks/retry_webhooks", &form).await.assert_error(404, "sp_not_found");
    let own = own.to_string();
    let own_form = [("id", own.as_str()), ("back", "/sp/webhooks")];
    assert_eq!(
        merchant.submit("/sp", "/tasks/retry_webhooks", &own_form).await.location,
        "/sp/webhooks?done=retry_webhooks"
    );
    assert!(!auditor.assert_contains(&log, &[order]).await.contains("Retry now"));

    let mut operator = site.staff_user("wei").await;
    operator.assert_contains(&format!("/merchants/{sp}"), &["Webhooks are failing (Invalid response)"]).await;
    operator.assert_contains(&log, &[order, "Retry now", "in memory"]).await;
    let done = format!("{log}?done=retry_webhooks");
    assert_eq!(operator.submit(&log, "/tasks/retry_webhooks", &form).await.location, done);
    operator.assert_contains(&done, &["being sent again", "A retry has been requested"]).await;
    assert_eq!(operator.submit(&log, "/tasks/retry_webhooks", &form).await.location, done);
    auditor.assert_contains("/audit?user=wei&permission=sp.webhook_retry", &[&id, "1–1 of 1"]).await;
}
