//! An SP's batches of charges and of awards.

use mpss_domain::sps::keys::SpKeyAlgorithm;

use super::batches::{batch, words};
use super::*;

fn charge(last: u64, product: &str) -> Value {
    json!({"msisdn": local(last).to_string(), "product_id": product, "quantity": 1})
}

#[tokio::test(start_paused = true)]
async fn sp_charges_for_its_own_products_under_its_own_keys() {
    let shop = Shop::open_newest().await;
    shop.account(1, 10).await;
    let (partner, other) =
        (shop.partner(SpKeyAlgorithm::Ed25519, 1).await, shop.partner(SpKeyAlgorithm::Ed25519, 2).await);
    let lines = batch([
        ("a", charge(1, &partner.product)),
        ("b", charge(2, &partner.product)),
        ("c", charge(1, &other.product)),
    ]);
    let asking = || Asking::post("/v1/sp/charge-batches", "k", &lines);
    shop.ask(asking()).await.is(401);
    let told = shop.as_sp(&partner, asking()).await.is(200);
    assert_eq!(words(&told), ["awaiting_confirmation", "account_not_found", "product_not_found"]);
    assert_eq!(
        words(&shop.as_sp(&other, asking()).await),
        ["product_not_found", "product_not_found", "awaiting_confirmation"]
    );
    let alone = shop.as_sp(&partner, Asking::post("/v1/sp/charges", "a", &charge(1, &partner.product))).await.is(201);
    assert_eq!(alone.json()["order_id"], told.json()["results"][0]["taken"]["order_id"]);
}

#[tokio::test(start_paused = true)]
async fn bet_repeated_in_a_batch_is_awarded_once() {
    let shop = Shop::open_newest().await;
    shop.account(1, 10).await;
    let partner = shop.partner(SpKeyAlgorithm::Ed25519, 1).await;
    let bet = shop.bought(&partner, "bet").await;
    let accept = Asking::post(format!("/v1/sp/orders/{bet}/delivery"), "d", &json!({"result": "accepted"}));
    shop.as_sp(&partner, accept).await.is(200);
    let fund = json!({"amount": "100.00", "direction": "in"});
    shop.post(&format!("/v1/sps/{}/prize-pool", partner.sp), "fund", fund).await.is(200);
    let award = |reference: &str| json!({"reference": reference, "order_id": bet, "msisdn": local(1).to_string(), "prize": "5.00", "account_kind": "virtual"});
    let lines = batch([("a", award("L-1")), ("b", award("L-2")), ("a", award("L-1"))]);
    let told = shop.as_sp(&partner, Asking::post("/v1/sp/award-batches", "k", &lines)).await.is(200);
    assert_eq!(words(&told), ["accepted", "already_awarded", "accepted"]);
    let known = shop.as_sp(&partner, Asking::get("/v1/sp/requests/a")).await.is(200).json();
    assert_eq!(known["award_id"], told.json()["results"][2]["taken"]["award_id"]);
}

#[tokio::test(start_paused = true)]
async fn each_line_counts_against_sp_rate_limit() {
    let shop = Shop::open_over(Trial::start_with(|settings| settings.sp.requests_per_second = 1).await, |_| {});
    let partner = shop.partner(SpKeyAlgorithm::Ed25519, 1).await;
    let lines = batch((0..200).map(|last| (format!("k{last}"), charge(last, &partner.product))));
    let words = words(&shop.as_sp(&partner, Asking::post("/v1/sp/charge-batches", "k", &lines)).await.is(200));
    assert_eq!((words[0].as_str(), words[199].as_str()), ("account_not_found", "too_many_requests"));
}
