//! Purchases leave the final check of their credential to the log.

use mpss_core::staff::built_in::CHANNEL;
use mpss_domain::command::RevokeToken;
use mpss_domain::sps::keys::SpKeyAlgorithm;
use mpss_domain::{Command, CommandEnvelope};

use super::*;

fn batch_of(body: &Value) -> Value {
    json!({"requests": [{"request_id": "line-1", "body": body}, {"request_id": "line-2", "body": body}]})
}

/// Asserts that a request is refused if the channel's token is revoked between the access check and the arrival of the
/// body. To the handler, that is the same as a follower that has not applied the revocation yet.
async fn assert_refused_after_access_check(api: &TestApi, path: &str, body: &Value) {
    let (replica, body) = (api.node.context.replica.clone(), body.to_string());
    let late_body = futures::stream::once(async move {
        let revoke = Command::RevokeToken(RevokeToken { name: CHANNEL.name.parse().unwrap() });
        replica.propose(CommandEnvelope::internal(revoke)).await.map(|_| body)
    });
    let request = Request::post(path)
        .header("authorization", format!("Bearer {}", CHANNEL.token))
        .header("content-type", "application/json")
        .header("idempotency-key", "k");
    let response = api.router.clone().oneshot(request.body(Body::from_stream(late_body)).unwrap()).await.unwrap();
    let (parts, body) = response.into_parts();
    let bytes = body.collect().await.unwrap().to_bytes();
    let response = TestResponse { status: parts.status, headers: parts.headers, bytes };
    response.problem(401, "credential_invalid");
    assert_eq!(response.header("www-authenticate"), Some("Bearer"));
}

#[tokio::test(start_paused = true)]
async fn purchases_with_a_token_or_a_signature_start_no_read_round() {
    let api = TestApi::open().await;
    api.account(1, 10).await;
    let partner = api.partner(SpKeyAlgorithm::Ed25519, 1).await;
    let (body, before) = (purchase(1, &partner.product), api.node.context.replica.read_rounds());
    api.post_as(CHANNEL.token, "/v1/orders", "single", body.clone()).await.is(201);
    let batch = api.post_as(CHANNEL.token, "/v1/order-batches", "batch", batch_of(&body)).await.is(200);
    assert_eq!(batch.json()["accepted"], 2);
    let charge = json!({"msisdn": local(1).to_string(), "product_id": partner.product, "quantity": 1});
    api.as_sp(&partner, TestRequest::post("/v1/sp/charges", "charge", &charge)).await.is(201);
    assert_eq!(api.node.context.replica.read_rounds(), before);
}

#[tokio::test(start_paused = true)]
async fn purchase_whose_token_is_revoked_after_the_access_check_is_refused() {
    for path in ["/v1/orders", "/v1/order-batches"] {
        let api = TestApi::open().await;
        let account = api.node.open(local(1), Money::yuan(10)).await;
        let body = purchase(1, &api.product(Scope::Local).await);
        let body = if path == "/v1/orders" { body } else { batch_of(&body) };
        assert_refused_after_access_check(&api, path, &body).await;
        assert_eq!(api.node.context.replica.read(|state| state.account(account).unwrap().available), Money::yuan(10));
    }
}

#[tokio::test(start_paused = true)]
async fn purchase_whose_token_is_revoked_after_the_access_check_is_not_forwarded() {
    let api = TestApi::open().await;
    let remote_product = api.product(Scope::Local).await.replace("-44-", "-51-");
    assert_refused_after_access_check(&api, "/v1/orders", &purchase(1, &remote_product)).await;
}
