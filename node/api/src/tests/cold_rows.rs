//! An evicted order can be read, replayed and refunded like a recent one.

use mpss_domain::sps::keys::SpKeyAlgorithm;

use super::*;

const DAY_MS: u64 = 86_400_000;

/// Returns the body without its log index.
fn timeless(told: Told) -> Value {
    let mut body = told.is(200).json();
    body["log_index"].take();
    body
}

#[tokio::test(start_paused = true)]
async fn evicted_order_is_read_replayed_and_refunded() {
    let shop = Shop::open_newest().await;
    shop.trial.until("a cold policy", mpss_domain::State::cold_policy).await;
    let actors = shop.trial.actors().await;
    let partner = shop.partner(SpKeyAlgorithm::HmacSha256, 1).await;
    let account = shop.trial.open(local(1), Money::yuan(10)).await;
    let balance = || shop.trial.context.replica.read(|state| state.account(account).unwrap().available);
    let buy = || shop.post("/v1/orders", "first", purchase(1, &partner.product));
    let first = buy().await.is(201);
    let id = first.json()["order_id"].as_str().unwrap().to_owned();
    let (path, own_path) = (format!("/v1/orders/{id}"), format!("/v1/sp/orders/{id}"));
    let delivered = timeless(shop.ask(Asking::get(&path).header("prefer", "wait=30")).await);
    let as_its_sp = timeless(shop.as_sp(&partner, Asking::get(&own_path)).await);

    shop.trial.cool_down().await;
    assert_eq!(timeless(shop.get(&path).await), delivered);
    assert_eq!(timeless(shop.as_sp(&partner, Asking::get(&own_path)).await), as_its_sp);
    assert_eq!(shop.trial.context.replica.read(|state| state.row_counts().orders), 0, "a read changes nothing");
    shop.get(&format!("{}99", &path[..path.len() - 2])).await.problem(404, "order_not_found");
    assert_eq!((buy().await.is(201).bytes, balance()), (first.bytes, Money::yuan(9)));

    let refund = |key| {
        let body = json!({ "amount": "0.40", "reason": "half a cup" });
        shop.as_sp(&partner, Asking::post(format!("{own_path}/refunds"), key, &body))
    };
    for key in ["one", "one", "two"] {
        shop.trial.cool_down().await;
        refund(key).await.is(201);
    }
    shop.trial.cool_down().await;
    assert_eq!(shop.as_sp(&partner, Asking::get("/v1/sp/requests/one")).await.is(200).json()["order_id"], id);
    refund("three").await.problem(422, "refund_exceeds_paid");
    assert_eq!(balance(), Money::fen(980));

    shop.trial.cool_down().await;
    shop.trial.later(130 * DAY_MS).await;
    assert_eq!(timeless(shop.get(&path).await)["status"], "partly_refunded");
    refund("four").await.problem(422, "request_too_old");
    actors.stop().await;
}
