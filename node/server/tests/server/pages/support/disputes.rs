//! The dispute pages of the subscriber, the merchant and staff.

use super::*;
use crate::pages::staff::site;

#[tokio::test(start_paused = true)]
async fn dispute_goes_from_the_buyer_through_the_merchant_to_the_second_line() {
    let (site, sp) = site().await;
    let _actors = site.node.actors().await;
    let product = site.upload(sp, "tea", "lucy").await;
    site.node.propose(Command::ReviewProduct(command::ReviewProduct { product, rejected: None, version: None })).await;
    site.node.propose(Command::PublishProduct(command::PublishProduct { product })).await;
    let mut buyer = site.signed_in(1).await;
    let order = buyer.buy(product).await;
    let id = order.rsplit('/').next().unwrap().parse().unwrap();
    site.node.until("it is delivered", |state| (state.order(id)?.status.name() == "delivered").then_some(())).await;

    let form = format!("{order}/disputes");
    buyer.assert_contains(&order, &[&form]).await;
    let claim = |amount| [("reason", "not_as_described"), ("amount", amount), ("text", "cold <tea>")];
    let refused = buyer.submit(&form, &form, &claim("1.01")).await;
    refused.assert_error(422, "refund_exceeds_paid");
    assert!(refused.text.contains("cold &#60;tea&#62;</textarea>"), "the text is kept: {}", refused.text);
    let own = buyer.submit(&form, &form, &claim("1.00")).await.location;
    buyer.assert_contains(&own, &["Awaiting the merchant", "Withdraw the dispute"]).await;
    assert_eq!(site.signed_in(2).await.get(&own).await.status, StatusCode::NOT_FOUND);

    let (mut merchant, merchants) = (site.staff_user("zhu").await, format!("/sp{own}"));
    merchant.assert_contains("/sp/disputes", &[&merchants, "Faulty or not as described"]).await;
    merchant.assert_contains(mpss_pages::routes::SP_HOME, &["A dispute needs your answer"]).await;
    let uploaded = merchant.attach_file(&merchants, false, "log", "served hot").await;
    assert_eq!(uploaded.location, merchants, "{}", uploaded.text);
    merchant.submit(&merchants, &format!("{merchants}/entries"), &[("action", "answer"), ("text", "it was hot")]).await;
    assert!(!merchant.get(mpss_pages::routes::SP_HOME).await.text.contains("A dispute needs your answer"));
    assert_eq!(buyer.get(&format!("{own}/file?number=1")).await.text, "served hot");

    let staffs = format!("/service{own}");
    let first_line = site.staff_user("mei").await.assert_contains(&staffs, &["it was hot", "log.txt"]).await;
    assert!(!first_line.contains("/decision") && !first_line.contains("Withdraw for the buyer"), "{first_line}");
    let mut second_line = site.staff_user("chen").await;
    second_line.assert_contains("/service/disputes?view=to_decide", &[&staffs]).await;
    let decision = [("version", "2"), ("amount", "0.50"), ("text", "half each")];
    assert_eq!(second_line.submit(&staffs, &format!("{staffs}/decision"), &decision).await.location, staffs);

    buyer.assert_contains(&own, &["half each", "¥0.50", "value=\"appeal\""]).await;
    buyer.submit(&own, &own, &[("action", "appeal"), ("text", "all of it")]).await;
    buyer.language = "zh";
    buyer.assert_contains(&own, &["已申诉", "前作出裁定"]).await;
}
