//! An SP's batches of charges and of awards.

use mpss_domain::sps::keys::SpKeyAlgorithm;

use super::batches::{batch, outcomes};
use super::*;

fn charge(last: u64, product: &str) -> Value {
    json!({"msisdn": local(last).to_string(), "product_id": product, "quantity": 1})
}

#[tokio::test(start_paused = true)]
async fn sp_charges_for_its_own_products_under_its_own_keys() {
    let api = TestApi::open_newest().await;
    api.account(1, 10).await;
    let (partner, other) =
        (api.partner(SpKeyAlgorithm::Ed25519, 1).await, api.partner(SpKeyAlgorithm::Ed25519, 2).await);
    let lines = batch([
        ("a", charge(1, &partner.product)),
        ("b", charge(2, &partner.product)),
        ("c", charge(1, &other.product)),
    ]);
    let request = || TestRequest::post("/v1/sp/charge-batches", "k", &lines);
    api.execute(request()).await.is(401);
    let response = api.as_sp(&partner, request()).await.is(200);
    assert_eq!(outcomes(&response), ["awaiting_confirmation", "awaiting_confirmation", "product_not_found"]);
    assert_eq!(
        outcomes(&api.as_sp(&other, request()).await),
        ["product_not_found", "product_not_found", "awaiting_confirmation"]
    );
    let single_order =
        api.as_sp(&partner, TestRequest::post("/v1/sp/charges", "a", &charge(1, &partner.product))).await.is(201);
    assert_eq!(single_order.json()["order_id"], response.json()["results"][0]["accepted"]["order_id"]);
}

#[tokio::test(start_paused = true)]
async fn bet_repeated_in_a_batch_is_awarded_once() {
    let api = TestApi::open_newest().await;
    api.account(1, 10).await;
    let partner = api.partner(SpKeyAlgorithm::Ed25519, 1).await;
    let bet = api.bought(&partner, "bet").await;
    let accept = TestRequest::post(format!("/v1/sp/orders/{bet}/delivery"), "d", &json!({"result": "accepted"}));
    api.as_sp(&partner, accept).await.is(200);
    let fund = json!({"amount": "100.00", "direction": "in"});
    api.post(&format!("/v1/sps/{}/prize-pool", partner.sp), "fund", fund).await.is(200);
    let award = |reference: &str| json!({"reference": reference, "order_id": bet, "msisdn": local(1).to_string(), "prize": "5.00", "account_kind": "virtual"});
    let lines = batch([("a", award("L-1")), ("b", award("L-2")), ("a", award("L-1"))]);
    let response = api.as_sp(&partner, TestRequest::post("/v1/sp/award-batches", "k", &lines)).await.is(200);
    assert_eq!(outcomes(&response), ["accepted", "already_awarded", "accepted"]);
    let known = api.as_sp(&partner, TestRequest::get("/v1/sp/requests/a")).await.is(200).json();
    assert_eq!(known["award_id"], response.json()["results"][2]["accepted"]["award_id"]);
}

#[tokio::test(start_paused = true)]
async fn each_line_counts_against_sp_rate_limit() {
    let api = TestApi::with_node(TestNode::start_with(|settings| settings.sp.requests_per_second = 1).await, |_| {});
    let partner = api.partner(SpKeyAlgorithm::Ed25519, 1).await;
    let lines = batch((0..200).map(|last| (format!("k{last}"), charge(last, &partner.product))));
    let names = outcomes(&api.as_sp(&partner, TestRequest::post("/v1/sp/charge-batches", "k", &lines)).await.is(200));
    assert_eq!((names[0].as_str(), names[199].as_str()), ("awaiting_confirmation", "too_many_requests"));
}
