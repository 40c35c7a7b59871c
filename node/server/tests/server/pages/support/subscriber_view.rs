//! The subscriber's page in the console, and the start page of agents.

use super::*;
use crate::pages::staff::{sign_in, site};

#[tokio::test(start_paused = true)]
async fn subscriber_page_shows_problems_before_details() {
    let (site, _) = site().await;
    let mut agent = site.browser();
    assert_eq!(sign_in(&mut agent, "mei").await.location, "/service");
    agent.assert_contains("/service", &["action=\"/search\"", "I have lost my phone"]).await;
    let path = format!("/service/subscribers/{}", local(1));
    agent.assert_contains(&path, &["This number has no account", "No recent purchases"]).await;

    let product = site.node.product(Scope::Local).await;
    let order = site.signed_in(1).await.buy(product).await;
    let link = format!("href=\"/operator{order}\"");
    let page = agent.assert_contains(&path, &["Can pay now: Wallet balance (up to ¥49.00)", &link, "Top-up"]).await;
    assert!(page.contains(&local(1).masked()) && !page.contains("cannot pay"), "{page}");
    agent.assert_contains(&format!("/operator{order}"), &["caller is not verified"]).await;
    refill_rate_limits().await;
    agent.assert_contains(&format!("{path}?amount=50.00"), &["Wallet balance: cannot pay ¥50.00 now"]).await;
    let mistyped = agent.get(&format!("{path}?amount=much")).await;
    mistyped.assert_error(400, "invalid_amount");
    assert!(mistyped.text.contains(&link), "{}", mistyped.text);

    // The merchant refuses the order, whose sentence comes from the order's explanation.
    let responses = vec![(order.rsplit('/').next().unwrap().parse().unwrap(), false)];
    site.node.propose(Command::RecordDeliveries(command::RecordDeliveries { responses })).await;
    agent.assert_contains(&path, &["Last failed purchase", "Tell the caller", ">Reversed<"]).await;

    refill_rate_limits().await;
    for attempt in 1..=5 {
        let wrong = mpss_test_province::purchase(local(1), product, "730518");
        assert!(site.node.serving.place_order(site.node.request(), wrong).await.is_err());
        if attempt == 2 {
            agent.assert_contains(&path, &["Wrong payment passwords today: 2"]).await;
        }
    }
    let page = agent.assert_contains(&path, &["/help/password-locked", "Your next step"]).await;
    let positions = ["Wallet balance: cannot pay now", "Last failed purchase", ">Accounts<", ">Recent purchases<"]
        .map(|part| page.find(part).unwrap_or_else(|| panic!("no {part}: {page}")));
    assert!(positions.is_sorted(), "{page}");
    agent.language = "zh";
    agent.assert_contains(&path, &["钱包余额：现在无法支付", "告知用户", "挂失与密码"]).await;

    // Another province's subscriber has only this province's records, and other roles have no such page.
    let foreign = agent.get(&format!("/service/subscribers/{}", visitor(1))).await;
    foreign.assert_error(403, "not_your_province");
    assert!(foreign.text.contains("仅含本省掌握的记录"), "{}", foreign.text);
    let mut operator = site.staff_user("wei").await;
    operator.get(&path).await.assert_error(404, "not_found");
    operator.assert_contains("/policies/work-orders", &["National platform", "15 d"]).await;
}

#[tokio::test(start_paused = true)]
async fn purchase_that_was_refused_without_an_order_is_explained_to_its_buyer_and_to_staff() {
    let (site, _) = site().await;
    let (product, mut buyer) = (site.node.product(Scope::Local).await, site.signed_in(1).await);
    let wrong = mpss_test_province::purchase(local(1), product, "730518");
    assert!(site.node.serving.place_order(site.node.request(), wrong).await.is_err());
    let (sentence, step) = ("The payment password was wrong, so the purchase failed", "Never ask for the password");
    let own = buyer.assert_contains("/orders", &[sentence, "/help/forgot-password"]).await;
    assert!(!own.contains(step), "{own}");

    // An old failure is no longer at the top, but its row leads to the same explanation.
    site.node.advance_time(4 * 86_400_000).await;
    let (mut agent, path) = (site.staff_user("mei").await, format!("/service/subscribers/{}", local(1)));
    let page = agent.assert_contains(&path, &[sentence, "?failed_at="]).await;
    assert!(!page.contains(step), "{page}");
    let at = page.split("?failed_at=").nth(1).unwrap().split('"').next().unwrap();
    agent.assert_contains(&format!("{path}?failed_at={at}"), &["Failed purchase", step]).await;
}
