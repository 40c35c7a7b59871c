//! An evicted transaction can be read, replayed and refunded like a recent one.

use mpss_domain::sps::keys::SpKeyAlgorithm;

use super::*;

const DAY_MS: u64 = 86_400_000;

/// Returns the body without its log index.
fn without_log_index(response: TestResponse) -> Value {
    let mut body = response.is(200).json();
    body["log_index"].take();
    body
}

#[tokio::test(start_paused = true)]
async fn evicted_order_is_read_replayed_and_refunded() {
    let api = TestApi::open_newest().await;
    api.node.until("a cold policy", mpss_domain::State::cold_policy).await;
    let actors = api.node.actors().await;
    let partner = api.partner(SpKeyAlgorithm::HmacSha256, 1).await;
    let account = api.node.open(local(1), Money::yuan(10)).await;
    let balance = || api.node.context.replica.read(|state| state.account(account).unwrap().available);
    let buy = || api.post("/v1/orders", "first", purchase(1, &partner.product));
    let first = buy().await.is(201);
    let id = first.json()["order_id"].as_str().unwrap().to_owned();
    let (path, own_path) = (format!("/v1/orders/{id}"), format!("/v1/sp/orders/{id}"));
    let delivered = without_log_index(api.execute(TestRequest::get(&path).header("prefer", "wait=30")).await);
    let as_its_sp = without_log_index(api.as_sp(&partner, TestRequest::get(&own_path)).await);

    api.node.evict_all().await;
    assert_eq!(without_log_index(api.get(&path).await), delivered);
    assert_eq!(without_log_index(api.as_sp(&partner, TestRequest::get(&own_path)).await), as_its_sp);
    assert_eq!(api.node.context.replica.read(|state| state.row_counts().orders), 0, "a read changes nothing");
    api.get(&format!("{}99", &path[..path.len() - 2])).await.problem(404, "order_not_found");
    assert_eq!((buy().await.is(201).bytes, balance()), (first.bytes, Money::yuan(9)));

    let refund = |key| {
        let body = json!({ "amount": "0.40", "reason": "half a cup" });
        api.as_sp(&partner, TestRequest::post(format!("{own_path}/refunds"), key, &body))
    };
    for key in ["one", "one", "two"] {
        api.node.evict_all().await;
        refund(key).await.is(201);
    }
    api.node.evict_all().await;
    assert_eq!(api.as_sp(&partner, TestRequest::get("/v1/sp/requests/one")).await.is(200).json()["order_id"], id);
    refund("three").await.problem(422, "refund_exceeds_paid");
    assert_eq!(balance(), Money::fen(980));

    api.node.evict_all().await;
    api.node.advance_time(130 * DAY_MS).await;
    assert_eq!(without_log_index(api.get(&path).await)["status"], "partly_refunded");
    refund("four").await.problem(422, "request_too_old");
    actors.stop().await;
}

#[tokio::test(start_paused = true)]
async fn evicted_transfer_is_read_and_replayed() {
    let api = TestApi::open().await;
    api.account(1, 10).await;
    api.account(2, 0).await;
    let body = json!({
        "payer_msisdn": local(1).to_string(), "payee_msisdn": local(2).to_string(), "amount": "1.00", "payment_password": TEST_PASSWORD,
    });
    let first = api.post("/v1/transfers", "first", body.clone()).await.is(201);
    let path = first.header("location").unwrap();
    let shown = without_log_index(api.get(path).await);
    api.node.evict_all().await;
    assert_eq!(without_log_index(api.get(path).await), shown);
    assert_eq!(api.post("/v1/transfers", "first", body).await.is(201).bytes, first.bytes);
}
