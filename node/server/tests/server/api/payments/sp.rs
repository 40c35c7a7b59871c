//! The SP API: keys that the operator sets, signed requests, an SP's own orders, and its event feed.

use axum::http::HeaderValue;
use mpss_domain::Scope;
use mpss_domain::sps::keys::SpKeyAlgorithm;
use mpss_secrets::message_signature::{CONTENT_DIGEST, Message, SignKey, Signature, Signer, content_digest};

use super::*;

const HOST: &str = "node-1.example:8080";
/// A secret that must appear in no response and in no file.
const SECRET: &str = "7365637265742d6f662d74776f2d70617274696573";

/// An SP with a product, and the key it signs with.
pub(in crate::api) struct TestSp {
    pub(in crate::api) sp: String,
    pub(in crate::api) product: String,
    signer: Signer,
}

fn private(algorithm: SpKeyAlgorithm, byte: u8) -> SignKey {
    let bytes = if algorithm == SpKeyAlgorithm::HmacSha256 { hex::decode(SECRET).unwrap() } else { vec![byte; 32] };
    SignKey::new(algorithm, &bytes).unwrap()
}

/// Returns the body of a request that sets this key.
fn key_request(id: &str, key: &SignKey) -> Value {
    let check = key.verify_key();
    let mut body = json!({"key_id": id, "algorithm": check.algorithm().name()});
    match check.public_bytes() {
        Some(bytes) => body["public_key"] = json!(hex::encode(bytes)),
        None => body["secret"] = json!(SECRET),
    }
    body
}

impl TestApi {
    pub(in crate::api) async fn open_newest() -> Self {
        Self::open().await
    }

    fn wall_s(&self) -> u64 {
        self.node.context.env.clock.wall_ms() / 1_000
    }

    async fn set_key(&self, sp: &str, id: &str, key: &SignKey) -> TestResponse {
        self.post(&format!("/v1/sps/{sp}/keys"), &format!("set-{sp}-{id}"), key_request(id, key)).await
    }

    pub(in crate::api) async fn partner(&self, algorithm: SpKeyAlgorithm, byte: u8) -> TestSp {
        self.partner_selling(self.product(Scope::Local).await, algorithm, byte).await
    }

    pub(in crate::api) async fn partner_selling(&self, product: String, algorithm: SpKeyAlgorithm, byte: u8) -> TestSp {
        let id = product.parse().unwrap();
        let sp = self.node.context.replica.read(|state| state.product(id).unwrap().terms().sp).to_string();
        let key = private(algorithm, byte);
        let response = self.set_key(&sp, "k1", &key).await.is(201).json();
        assert_eq!(response["signature_key_id"], format!("{sp}/k1"));
        TestSp { signer: Signer { key_id: format!("{sp}/k1"), key }, sp, product }
    }

    /// Sends a request signed at the current time.
    pub(in crate::api) async fn as_sp(&self, partner: &TestSp, request: TestRequest) -> TestResponse {
        self.execute(self.sign(&partner.signer, request)).await
    }

    fn sign(&self, signer: &Signer, request: TestRequest) -> TestRequest {
        let signature = Signature::draw(self.wall_s(), &*self.node.context.env.random);
        sign(signer, request, &signature)
    }

    pub(in crate::api) async fn bought(&self, partner: &TestSp, key: &str) -> String {
        let order = self.post("/v1/orders", key, purchase(1, &partner.product)).await.is(201).json();
        order["order_id"].as_str().unwrap().to_owned()
    }

    async fn events(&self, partner: &TestSp, query: &str) -> Value {
        self.as_sp(partner, TestRequest::get(format!("/v1/sp/events{query}"))).await.is(200).json()
    }
}

fn sign(signer: &Signer, request: TestRequest, signature: &Signature) -> TestRequest {
    let changes = request.method != "GET";
    let mut request = request.header("host", HOST);
    if changes {
        let digest = content_digest(&request.body);
        request = request.header(CONTENT_DIGEST, digest);
    }
    let headers: HeaderMap = request
        .headers
        .iter()
        .map(|(name, value)| (name.parse().unwrap(), HeaderValue::from_str(value).unwrap()))
        .collect();
    let (path, query) =
        request.path.split_once('?').map_or((request.path.as_str(), None), |(path, query)| (path, Some(query)));
    let message = Message { method: request.method, scheme: "http", authority: HOST, path, query, headers: &headers };
    let covered: &[&str] = if changes {
        &["@method", "@target-uri", "content-type", CONTENT_DIGEST, "idempotency-key"]
    } else {
        &["@method", "@target-uri"]
    };
    let signed = signer.sign(&message, covered, signature);
    for name in ["signature-input", "signature"] {
        request = request.header(name, signed[name].to_str().unwrap());
    }
    request
}

fn kinds(events: &Value) -> Vec<(u64, String)> {
    let events = events["events"].as_array().unwrap();
    let of = |event: &Value| (event["number"].as_u64().unwrap(), event["kind"].as_str().unwrap().to_owned());
    events.iter().map(of).collect()
}

#[tokio::test(start_paused = true)]
async fn keys_are_set_listed_and_revoked_and_no_secret_is_shown_or_stored() {
    let api = TestApi::open_newest().await;
    let partner = api.partner(SpKeyAlgorithm::HmacSha256, 1).await;
    let sp = &partner.sp;
    let path = format!("/v1/sps/{sp}/keys");
    let ed25519 = private(SpKeyAlgorithm::Ed25519, 2);
    api.set_key(sp, "k2", &ed25519).await.is(201);
    api.set_key(sp, "k3", &private(SpKeyAlgorithm::Sm2Sm3, 3)).await.is(201);
    let isag = json!({"key_id": "isag", "algorithm": "isag-md5", "secret": "pass-word-0123456789ab"});
    api.post(&path, "isag", isag).await.is(201);
    let listed = api.get(&path).await.is(200);
    let text = String::from_utf8(listed.bytes.to_vec()).unwrap();
    assert!(!text.contains(SECRET) && !text.contains("pass-word"), "{text}");
    let body = listed.json();
    let shown: Vec<_> =
        body["keys"].as_array().unwrap().iter().map(|key| (key["key_id"].clone(), key["status"].clone())).collect();
    assert_eq!(json!(shown), json!([["isag", "valid"], ["k1", "valid"], ["k2", "valid"], ["k3", "valid"]]));
    assert_eq!(body["keys"][2]["public_key"], key_request("k2", &ed25519)["public_key"]);

    // A repetition is replayed; different content is refused.
    let again = api.set_key(sp, "k2", &ed25519).await.is(201);
    assert_eq!(again.header("idempotent-replayed"), Some("true"));
    for (body, code, field) in [
        (json!({"key_id": "a/b", "algorithm": "ed25519"}), "invalid_id", "key_id"),
        (json!({"key_id": "k", "algorithm": "rsa"}), "invalid_choice", "algorithm"),
        (json!({"key_id": "k", "algorithm": "ed25519"}), "missing_field", "public_key"),
        (json!({"key_id": "k", "algorithm": "ed25519", "public_key": "00"}), "invalid_value", "public_key"),
        (json!({"key_id": "k", "algorithm": "sm2-sm3", "public_key": "04".repeat(65)}), "invalid_value", "public_key"),
        (json!({"key_id": "k", "algorithm": "ed25519", "secret": SECRET}), "conflicting_fields", "secret"),
        (json!({"key_id": "k", "algorithm": "hmac-sha256"}), "missing_field", "secret"),
        (json!({"key_id": "k", "algorithm": "hmac-sha256", "secret": "00"}), "invalid_value", "secret"),
        (json!({"key_id": "k", "algorithm": "isag-md5", "secret": "x".repeat(21)}), "invalid_value", "secret"),
        (json!({"key_id": "k", "algorithm": "hmac-sha256", "public_key": "00"}), "conflicting_fields", "public_key"),
        (
            json!({"key_id": "k", "algorithm": "ed25519", "public_key": "00", "valid_from": "soon"}),
            "invalid_time",
            "valid_from",
        ),
    ] {
        let response = api.post(&path, "wrong", body).await;
        assert_eq!(response.problem(400, code).as_deref(), Some(field));
    }
    let other = key_request("k2", &private(SpKeyAlgorithm::Ed25519, 9));
    api.post(&path, "other", other).await.problem(422, "sp_key_exists");
    let mut past = key_request("k9", &ed25519);
    past["valid_until"] = json!("2020-01-01T00:00:00+08:00");
    api.post(&path, "past", past).await.problem(422, "sp_key_period");

    let end = format!("{path}/revoke");
    api.post(&end, "end", json!({"key_id": "k1"})).await.is(200);
    api.post(&end, "end-2", json!({"key_id": "k1"})).await.problem(422, "sp_key_revoked");
    api.post(&end, "end-3", json!({"key_id": "nobody"})).await.problem(404, "sp_key_not_found");
    assert_eq!(api.get(&path).await.is(200).json()["keys"][1]["status"], "revoked");
    api.get("/v1/sps/S20260101120000000-44-00001/keys").await.problem(404, "sp_not_found");

    // A node without the vault key cannot store a secret.
    let closed = api.second_node(|context| context.pins = None);
    let request = TestRequest::post(
        path.clone(),
        "closed",
        &json!({"key_id": "k7", "algorithm": "hmac-sha256", "secret": SECRET}),
    );
    execute(&closed, request).await.problem(422, "secrets_not_configured");

    let bytes = disk_contents(api).await;
    let clear = hex::decode(SECRET).unwrap();
    for secret in [clear.as_slice(), SECRET.as_bytes(), b"pass-word-0123456789ab"] {
        assert!(!bytes.windows(secret.len()).any(|window| window == secret), "a secret is on disk in plaintext");
    }
}

#[tokio::test(start_paused = true)]
async fn sp_manages_its_own_orders_with_every_algorithm() {
    let api = TestApi::open_newest().await;
    api.account(1, 100).await;
    let other = api.partner(SpKeyAlgorithm::Ed25519, 77).await;
    for (position, algorithm) in
        [SpKeyAlgorithm::HmacSha256, SpKeyAlgorithm::Ed25519, SpKeyAlgorithm::Sm2Sm3].into_iter().enumerate()
    {
        let partner = api.partner(algorithm, 10 + position as u8).await;
        let (first, second) =
            (api.bought(&partner, &format!("a{position}")).await, api.bought(&partner, &format!("b{position}")).await);
        let path = |order: &str, suffix: &str| format!("/v1/sp/orders/{order}{suffix}");
        let shown = api.as_sp(&partner, TestRequest::get(path(&first, ""))).await.is(200).json();
        assert_eq!((&shown["status"], &shown["amount"]), (&json!("delivering"), &json!("1.00")));
        assert!(shown["msisdn_masked"].as_str().unwrap().contains('*') && shown.get("msisdn").is_none(), "{shown}");

        let accept = TestRequest::post(path(&first, "/delivery"), "deliver", &json!({"result": "accepted"}));
        assert_eq!(api.as_sp(&partner, accept).await.is(200).json()["status"], "delivered");
        let refund =
            || TestRequest::post(path(&first, "/refunds"), "refund", &json!({"amount": "0.40", "reason": "broken"}));
        let refunded = api.as_sp(&partner, refund()).await.is(201);
        let body = refunded.json();
        assert_eq!((&body["status"], &body["order"]["refunded"]), (&json!("refunded"), &json!("0.40")));
        // The same request under a new signature is the same request.
        let again = api.as_sp(&partner, refund()).await.is(201);
        assert_eq!((again.header("idempotent-replayed"), &again.bytes), (Some("true"), &refunded.bytes));
        let more = TestRequest::post(path(&first, "/refunds"), "more", &json!({"amount": "0.61", "reason": "broken"}));
        api.as_sp(&partner, more).await.problem(422, "refund_exceeds_paid");
        let reversal = || TestRequest::post(path(&second, "/reversal"), "reverse", &json!({"reason": "sold out"}));
        assert_eq!(api.as_sp(&partner, reversal()).await.is(200).json()["status"], "reversed");

        // A request's outcome is queried by its key; an unused key is not found.
        let request = |id: &str| TestRequest::get(format!("/v1/sp/requests/{id}"));
        let known = api.as_sp(&partner, request("refund")).await.is(200).json();
        assert_eq!(
            (&known["status"], &known["order_id"], &known["refund_id"]),
            (&json!("done"), &json!(first), &body["refund_id"])
        );
        let known = api.as_sp(&partner, request("more")).await.is(200).json();
        assert_eq!((&known["status"], &known["refused_because"]), (&json!("refused"), &json!("refund_exceeds_paid")));
        api.as_sp(&partner, request("never")).await.problem(404, "request_not_found");
        api.as_sp(&other, request("refund")).await.problem(404, "request_not_found");

        // Another SP's order is not found by any endpoint.
        for sent in [
            TestRequest::get(path(&first, "")),
            TestRequest::post(path(&first, "/refunds"), "theirs", &json!({"amount": "0.10", "reason": "mine"})),
            TestRequest::post(path(&first, "/reversal"), "theirs", &json!({"reason": "mine"})),
            TestRequest::post(path(&first, "/delivery"), "theirs", &json!({"result": "refused"})),
            TestRequest::get(path("O20260101120000000-51-00001", "")),
        ] {
            api.as_sp(&other, sent).await.problem(404, "order_not_found");
        }
        assert_eq!(api.events(&other, "").await["last_number"], 0);
        // Idempotency keys are per SP: all three have used this one.
        assert!(position == 0 || api.as_sp(&partner, reversal()).await.header("idempotent-replayed").is_some());
    }
}

#[tokio::test(start_paused = true)]
async fn each_signature_error_is_named_and_has_no_effect() {
    let api = TestApi::open_newest().await;
    api.account(1, 100).await;
    let partner = api.partner(SpKeyAlgorithm::Ed25519, 5).await;
    let other = api.partner(SpKeyAlgorithm::Ed25519, 6).await;
    let order = api.bought(&partner, "o").await;
    let reversal = || TestRequest::post(format!("/v1/sp/orders/{order}/reversal"), "r", &json!({"reason": "no"}));
    let now = api.wall_s();
    let at =
        |created_s| sign(&partner.signer, reversal(), &Signature { created_s, nonce: format!("nonce-{created_s}") });
    let by = |key_id: &str, byte, algorithm| {
        let signer = Signer { key_id: key_id.to_owned(), key: private(algorithm, byte) };
        api.sign(&signer, reversal())
    };
    let valid = || api.sign(&partner.signer, reversal());
    let before = api.node.commands();
    let own = format!("{}/k1", partner.sp);
    let unknown = format!("{}/k2", partner.sp);
    let theirs = format!("{}/k1", other.sp);
    let input = valid().headers.iter().find(|(name, _)| *name == "signature-input").unwrap().1.clone();
    for (request, status, code, field) in [
        (reversal(), 401, "signature_missing", "signature-input"),
        (valid().without("signature"), 401, "signature_missing", "signature-input"),
        (valid().header("signature", "x".repeat(9_000)), 431, "signature_too_large", "signature-input"),
        (valid().header("signature-input", "nonsense ="), 401, "signature_malformed", "signature-input"),
        (
            valid().header("signature-input", input.replace(" \"content-digest\"", "")),
            401,
            "signature_incomplete",
            "content-digest",
        ),
        (valid().header("signature-input", input.replace("\"@method\" ", "")), 401, "signature_incomplete", "@method"),
        (at(now - 400), 401, "signature_expired", "created"),
        (at(now + 400), 401, "signature_from_future", "created"),
        (valid().without("content-digest"), 401, "digest_missing", "content-digest"),
        (valid().body(br#"{"reason": "nO"}"#.to_vec()), 401, "digest_mismatch", "content-digest"),
        (by("nonsense", 5, SpKeyAlgorithm::Ed25519), 401, "unknown_key", "keyid"),
        (by(&unknown, 5, SpKeyAlgorithm::Ed25519), 401, "unknown_key", "keyid"),
        (by(&own, 5, SpKeyAlgorithm::Sm2Sm3), 401, "algorithm_mismatch", "alg"),
        (by(&own, 6, SpKeyAlgorithm::Ed25519), 401, "signature_wrong", "signature"),
        (by(&theirs, 5, SpKeyAlgorithm::Ed25519), 401, "signature_wrong", "signature"),
        (valid().header("host", "node-2.example:8080"), 401, "signature_wrong", "signature"),
        (valid().header("idempotency-key", "r-2"), 401, "signature_wrong", "signature"),
    ] {
        let response = api.execute(request).await;
        assert_eq!(response.problem(status, code).as_deref(), Some(field), "{code}");
    }
    assert_eq!(api.node.commands(), before, "nothing happened");

    // A signature is valid once; the request can be repeated with a new one.
    let signed = valid();
    api.execute(signed.clone()).await.is(200);
    api.execute(signed.clone()).await.problem(401, "signature_replayed");
    // Another node recognizes the request and gives the same response.
    let other_node = api.second_node(|_| {});
    let response = execute(&other_node, signed.clone()).await.is(200);
    assert_eq!(response.header("idempotent-replayed"), Some("true"));
    execute(&other_node, signed).await.problem(401, "signature_replayed");

    // Each key is valid only in its period, and not after revocation.
    let mut later = key_request("k5", &private(SpKeyAlgorithm::Ed25519, 8));
    later["valid_from"] = json!("2199-01-01T00:00:00+08:00");
    api.post(&format!("/v1/sps/{}/keys", partner.sp), "later", later).await.is(201);
    api.execute(by(&format!("{}/k5", partner.sp), 8, SpKeyAlgorithm::Ed25519)).await.problem(401, "key_not_valid");
    let second = Signer { key_id: format!("{}/k6", partner.sp), key: private(SpKeyAlgorithm::Sm2Sm3, 7) };
    api.set_key(&partner.sp, "k6", &second.key).await.is(201);
    for signer in [&partner.signer, &second] {
        api.execute(api.sign(signer, TestRequest::get(format!("/v1/sp/orders/{order}")))).await.is(200);
    }
    api.post(&format!("/v1/sps/{}/keys/revoke", partner.sp), "end", json!({"key_id": "k1"})).await.is(200);
    api.execute(valid()).await.problem(401, "key_not_valid");
    api.execute(api.sign(&second, TestRequest::get(format!("/v1/sp/orders/{order}")))).await.is(200);
}

#[tokio::test(start_paused = true)]
async fn sp_events_are_read_from_any_number() {
    let api = TestApi::open_newest().await;
    api.account(1, 100).await;
    let partner = api.partner(SpKeyAlgorithm::HmacSha256, 1).await;
    let none = api.events(&partner, "").await;
    assert_eq!(none, json!({"events": [], "last_number": 0}));
    let order = api.bought(&partner, "o1").await;
    let accept = TestRequest::post(format!("/v1/sp/orders/{order}/delivery"), "d", &json!({"result": "accepted"}));
    api.as_sp(&partner, accept).await.is(200);
    let refund =
        TestRequest::post(format!("/v1/sp/orders/{order}/refunds"), "f", &json!({"amount": "0.40", "reason": "x"}));
    api.as_sp(&partner, refund).await.is(201);
    let gone = api.bought(&partner, "o2").await;
    let reason = json!({"reason": "the subscriber asked"});
    api.post(&format!("/v1/orders/{gone}/reversal"), "v", reason).await.is(200);

    let all = api.events(&partner, "").await;
    let expected = ["deliver", "delivered", "refunded", "deliver", "cancelled", "reversed"];
    let numbered: Vec<_> = (1..).zip(expected.map(str::to_owned)).collect();
    assert_eq!((kinds(&all), &all["last_number"]), (numbered.clone(), &json!(6)));
    assert_eq!((&all["events"][2]["amount"], &all["events"][2]["order_id"]), (&json!("0.40"), &json!(order)));
    let cancelled = &all["events"][4];
    assert_eq!((&cancelled["reason"], &cancelled["was_delivered"]), (&json!("requested"), &json!(false)));
    // Reading in pages, or again from an old number, gives the same events.
    for after in 0..=6 {
        let rest = api.events(&partner, &format!("?after={after}&limit=2")).await;
        assert_eq!(kinds(&rest), numbered[after..(after + 2).min(6)], "{after}");
    }
    let problem = api.as_sp(&partner, TestRequest::get("/v1/sp/events?after=7")).await;
    assert_eq!(problem.problem(400, "invalid_cursor").as_deref(), Some("after"));
    for query in ["?after=x", "?after=-1", "?limit=0", "?limit=1001"] {
        api.as_sp(&partner, TestRequest::get(format!("/v1/sp/events{query}"))).await.problem(400, "out_of_range");
    }

    // A waiting request receives the next event at once.
    let waiting = TestRequest::get("/v1/sp/events?after=6").header("prefer", "wait=30");
    let waiting = api.as_sp(&partner, waiting);
    let buying = async {
        api.bought(&partner, "o3").await;
    };
    let (received, ()) = futures::join!(waiting, buying);
    let received = received.is(200);
    assert_eq!(received.header("preference-applied"), Some("wait=30"));
    assert_eq!(kinds(&received.json()), [(7, "deliver".to_owned())]);
}

#[tokio::test(start_paused = true)]
async fn sp_events_include_every_committed_change() {
    let api = TestApi::open_newest().await;
    api.account(1, 1_000).await;
    let partner = api.partner(SpKeyAlgorithm::HmacSha256, 1).await;
    // The latest purchases have not reached the journal store yet.
    for orders in (0..120).step_by(4) {
        let keys: Vec<String> = (orders..orders + 4).map(|order| format!("o{order}")).collect();
        futures::future::join_all(keys.iter().map(|key| api.bought(&partner, key))).await;
        let all = api.events(&partner, "?limit=1000").await;
        assert_eq!(kinds(&all).last().map(|(last, _)| json!(last)), Some(all["last_number"].clone()));
    }
}

#[tokio::test(start_paused = true)]
async fn sp_awards_prizes_only_for_its_own_bets() {
    let api = TestApi::open_newest().await;
    api.account(1, 10).await;
    let (partner, other) = (api.partner(SpKeyAlgorithm::Sm2Sm3, 1).await, api.partner(SpKeyAlgorithm::Sm2Sm3, 2).await);
    let bet = api.bought(&partner, "bet").await;
    let accept = TestRequest::post(format!("/v1/sp/orders/{bet}/delivery"), "d", &json!({"result": "accepted"}));
    api.as_sp(&partner, accept).await.is(200);
    for sp in [&partner.sp, &other.sp] {
        let body = json!({"amount": "100.00", "direction": "in"});
        api.post(&format!("/v1/sps/{sp}/prize-pool"), &format!("fund-{sp}"), body).await.is(200);
    }
    let award = || {
        let body = json!({
            "reference": "L-1", "order_id": bet, "msisdn": local(1).to_string(), "prize": "5.00",
            "account_kind": "virtual",
        });
        TestRequest::post("/v1/sp/awards", "award", &body)
    };
    api.as_sp(&other, award()).await.problem(422, "not_a_bet");
    let created = api.as_sp(&partner, award()).await.is(201);
    let id = created.json()["award_id"].as_str().unwrap().to_owned();
    let path = created.header("location").unwrap().to_owned();
    assert_eq!(api.as_sp(&partner, TestRequest::get(path.clone())).await.is(200).json()["status"], "accepted");
    api.as_sp(&other, TestRequest::get(path)).await.problem(404, "award_not_found");
    let known = api.as_sp(&partner, TestRequest::get("/v1/sp/requests/award")).await.is(200).json();
    assert_eq!(known["award_id"], id);
    let response = api.events(&partner, "?after=2").await;
    assert_eq!(
        (kinds(&response), &response["events"][0]["award_id"]),
        (vec![(3, "award_accepted".to_owned())], &json!(id))
    );
}

#[tokio::test(start_paused = true)]
async fn body_is_not_read_without_a_valid_signature() {
    let api = TestApi::open().await;
    let partner = api.partner(SpKeyAlgorithm::Ed25519, 1).await;
    let forger = Signer { key_id: partner.signer.key_id.clone(), key: private(SpKeyAlgorithm::Ed25519, 9) };
    let upload = || TestRequest::post("/v1/sp/reconciliation-files/2026-11-22", "k", &json!({}));
    // The body never arrives, so a node that reads it times out.
    for (sent, status) in
        [(upload(), 401_u16), (api.sign(&forger, upload()), 401), (api.sign(&partner.signer, upload()), 408)]
    {
        let request = Request::builder().method(sent.method).uri(sent.path);
        let request = sent.headers.into_iter().fold(request, |request, (name, value)| request.header(name, value));
        let never = Body::from_stream(futures::stream::pending::<Result<bytes::Bytes, std::io::Error>>());
        assert_eq!(api.router.clone().oneshot(request.body(never).unwrap()).await.unwrap().status(), status);
    }
}

#[tokio::test(start_paused = true)]
async fn only_bad_signatures_count_against_the_address_rate() {
    let node = TestNode::start_with(|settings| settings.http.address_requests_per_second = 20).await;
    let api = TestApi::with_node(node, |_| {});
    let partner = api.partner(SpKeyAlgorithm::HmacSha256, 1).await;
    let events = || TestRequest::get("/v1/sp/events");
    for (host, request) in [(1, events()), (2, TestRequest::post("/v1/bank/top-ups", "k", &json!({})))] {
        let attacker = guessing::client_at(&api, host);
        let responses = futures::future::join_all((0..50).map(|_| execute(&attacker, request.clone()))).await;
        let with = |status: u16| responses.iter().filter(|response| response.status == status).count();
        assert_eq!((with(401), with(429)), (40, 10));
    }
    for _ in 0..50 {
        api.as_sp(&partner, events()).await.is(200);
    }
}

#[tokio::test(start_paused = true)]
async fn sp_over_its_rate_limit_gets_429() {
    let node = TestNode::start_with(|settings| settings.sp.requests_per_second = 1).await;
    let api = TestApi::with_node(node, |_| {});
    let partner = api.partner(SpKeyAlgorithm::Ed25519, 1).await;
    let other = api.partner(SpKeyAlgorithm::Ed25519, 2).await;
    let mut accepted = 0;
    let refused = loop {
        let response = api.as_sp(&partner, TestRequest::get("/v1/sp/events")).await;
        if response.status != 200 {
            break response;
        }
        accepted += 1;
    };
    refused.problem(429, "too_many_requests");
    assert!(accepted >= 2, "a burst of two seconds' requests passes");
    // Unauthenticated requests in this SP's name do not count against its limit.
    let forger = Signer { key_id: partner.signer.key_id.clone(), key: private(SpKeyAlgorithm::Ed25519, 9) };
    for _ in 0..20 {
        let response = api.execute(api.sign(&forger, TestRequest::get("/v1/sp/events"))).await;
        response.problem(401, "signature_wrong");
    }
    api.as_sp(&other, TestRequest::get("/v1/sp/events")).await.is(200);
}

#[tokio::test(start_paused = true)]
async fn platform_keys_are_listed_without_secrets() {
    let api = TestApi::open_newest().await;
    assert_eq!(api.get("/v1/keys").await.is(200).json(), json!({"keys": []}));
    let node = TestNode::start_with(|settings| {
        settings.sp.webhook_key = "5c".repeat(32);
        settings.sp.published_key = "5d".repeat(32);
        settings.sp.webhook_algorithm = "sm2-sm3".to_owned();
    });
    let api = TestApi::with_node(node.await, |_| {});
    let response = api.get("/v1/keys").await.is(200);
    let text = String::from_utf8(response.bytes.to_vec()).unwrap();
    assert!(!text.contains("5c5c") && !text.contains("5d5d"), "{text}");
    let body = response.json();
    let statuses: Vec<_> = body["keys"].as_array().unwrap().iter().map(|key| key["status"].clone()).collect();
    assert_eq!(json!(statuses), json!(["signs", "published"]));
    assert_ne!(body["keys"][0]["key_id"], body["keys"][1]["key_id"]);
}

#[tokio::test(start_paused = true)]
async fn sp_charge_waits_for_confirmation_and_its_result_is_an_event() {
    let api = TestApi::open_newest().await;
    api.account(1, 100).await;
    let (partner, other) =
        (api.partner(SpKeyAlgorithm::Ed25519, 1).await, api.partner(SpKeyAlgorithm::Ed25519, 2).await);
    let charge = |product: &str, key: &str, reserve: bool| {
        let body = json!({
            "msisdn": local(1).to_string(), "product_id": product, "quantity": 2, "reserve": reserve,
        });
        TestRequest::post("/v1/sp/charges", key, &body)
    };
    api.as_sp(&other, charge(&partner.product, "theirs", false)).await.problem(422, "product_not_found");
    let requested = api.as_sp(&partner, charge(&partner.product, "c1", false)).await.is(201);
    let body = requested.json();
    assert_eq!((&body["status"], &body["amount"]), (&json!("awaiting_confirmation"), &json!("2.00")));
    let again = api.as_sp(&partner, charge(&partner.product, "c1", false)).await.is(201);
    assert_eq!((again.header("idempotent-replayed"), &again.bytes), (Some("true"), &requested.bytes));
    let order = body["order_id"].as_str().unwrap().to_owned();
    let known = api.as_sp(&partner, TestRequest::get("/v1/sp/requests/c1")).await.is(200).json();
    assert_eq!(known["order_id"], json!(order));
    let code = api.code_sent();
    api.post("/v1/confirmations", "yes", confirmations::confirmation(&order, &code, "agree")).await.is(201);
    let shown = api.as_sp(&partner, TestRequest::get(requested.header("location").unwrap())).await.is(200).json();
    assert_eq!(shown["status"], "delivering");

    // Reserved first, then partly charged.
    let first = api.as_sp(&partner, charge(&partner.product, "c2", true)).await.is(201);
    let requested = first.json();
    let reserved = requested["order_id"].as_str().unwrap().to_owned();
    let path = format!("/v1/sp/orders/{reserved}/charge");
    let part = || TestRequest::post(path.clone(), "part", &json!({"quantity": 1}));
    api.as_sp(&other, part()).await.problem(404, "order_not_found");
    let code = api.code_sent();
    api.post("/v1/confirmations", "yes-2", confirmations::confirmation(&reserved, &code, "agree")).await.is(201);
    let charged = api.as_sp(&partner, part()).await.is(200).json();
    assert_eq!((&charged["status"], &charged["amount"]), (&json!("delivering"), &json!("1.00")));
    let again = api.as_sp(&partner, charge(&partner.product, "c2", true)).await.is(201);
    assert_eq!(again.bytes, first.bytes, "the response is replayed despite later charges");

    let requested = api.as_sp(&partner, charge(&partner.product, "c3", false)).await.is(201).json();
    let code = api.code_sent();
    api.post(
        "/v1/confirmations",
        "no",
        confirmations::confirmation(requested["order_id"].as_str().unwrap(), &code, "refuse"),
    )
    .await
    .is(201);
    // Wait for the event after the third, because the journal store lags the log.
    let waited = TestRequest::get("/v1/sp/events?after=3").header("prefer", "wait=20");
    api.as_sp(&partner, waited).await.is(200);
    let events = api.events(&partner, "").await;
    let response: Vec<_> = kinds(&events).into_iter().map(|(_, kind)| kind).collect();
    assert_eq!(response, ["deliver", "reserved", "deliver", "declined"]);
    assert_eq!(
        (&events["events"][3]["order_id"], &events["events"][3]["reason"]),
        (&requested["order_id"], &json!("confirmation_refused"))
    );
}

/// Returns the imported lines of a product file, and the line number, code and field of each refusal.
fn file_results(response: &TestResponse) -> (Vec<u64>, Vec<(u64, String, String)>) {
    assert_eq!(response.status, 200, "{}", String::from_utf8_lossy(&response.bytes));
    let text = String::from_utf8(response.bytes.to_vec()).unwrap();
    let mut lines: Vec<Value> = text.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    assert!(lines.pop().unwrap().get("accepted").is_some(), "the counts come last: {text}");
    let text = |line: &Value, name: &str| line[name].as_str().unwrap_or("-").to_owned();
    let (accepted, refused): (Vec<_>, Vec<_>) = lines.iter().partition(|line| line.get("product_id").is_some());
    let number = |line: &&Value| line["line"].as_u64().unwrap();
    let refused = refused.iter().map(|line| (number(line), text(line, "refused"), text(line, "field"))).collect();
    (accepted.iter().map(number).collect(), refused)
}

#[tokio::test(start_paused = true)]
async fn sp_uploads_only_its_own_products() {
    let api = TestApi::open_newest().await;
    let partner = api.partner(SpKeyAlgorithm::Ed25519, 1).await;
    let stranger = api.partner(SpKeyAlgorithm::Ed25519, 2).await;
    let body = json!({"title": "a ticket", "application": "ticketing", "scope": "local", "price": "3.00"});
    let upload = |key: &str| TestRequest::post("/v1/sp/products", key, &body);
    let first = api.as_sp(&partner, upload("one")).await.is(201).json();
    assert_eq!((&first["sp_id"], &first["status"]), (&json!(partner.sp), &json!("in_review")), "{first}");
    assert_eq!(first["uploaded_by"], format!("sp:{}", partner.sp));
    let again = api.as_sp(&partner, upload("one")).await.is(201).json();
    assert_eq!(again["product_id"], first["product_id"], "the same request makes nothing twice");
    let others = api.as_sp(&stranger, upload("one")).await.is(201).json();
    assert_ne!(others["product_id"], first["product_id"], "idempotency keys are per SP");
    api.execute(upload("unsigned")).await.problem(401, "signature_missing");
    let named =
        json!({"sp_id": stranger.sp, "title": "a", "application": "ticketing", "scope": "local", "price": "3.00"});
    api.as_sp(&partner, TestRequest::post("/v1/sp/products", "named", &named)).await.problem(400, "unknown_field");

    let file = format!(
        "reference,title,application,scope,price,sp_id\n\
         r1,one,ticketing,local,1.00,\n\
         r2,two,ticketing,local,1.0.0,\n\
         r3,three,ticketing,local,2.00,{}\n\
         r4,four,ticketing,local,2.00,{}\n",
        partner.sp, stranger.sp,
    );
    let send = |key: &str| {
        let request = TestRequest::post("/v1/sp/product-files", key, &json!({})).header("content-type", "text/csv");
        request.body(file.clone())
    };
    let expected = (
        vec![2, 4],
        vec![(3, "invalid_amount".to_owned(), "price".to_owned()), (5, "sp_not_found".to_owned(), "sp_id".to_owned())],
    );
    let count = || api.node.context.replica.read(|state| state.products().count());
    let response = api.as_sp(&partner, send("file")).await;
    assert_eq!(file_results(&response), expected);
    let before = count();
    let response = api.as_sp(&partner, send("sent-again")).await;
    assert_eq!((file_results(&response), count()), (expected, before), "the same file makes nothing twice");
    api.execute(send("unsigned")).await.problem(401, "signature_missing");
}

#[tokio::test(start_paused = true)]
async fn sp_uploads_only_its_own_reconciliation_file() {
    let api = TestApi::open_newest().await;
    let (own, other) = (api.partner(SpKeyAlgorithm::Ed25519, 1).await, api.partner(SpKeyAlgorithm::Ed25519, 2).await);
    let day = api.node.context.replica.read(mpss_domain::State::open_day);
    let file = api.get(&format!("/v1/reconciliations/sp:{}/lines?day={day}", own.sp)).await.is(200).bytes;
    let request = TestRequest::post(format!("/v1/sp/reconciliation-files/{day}"), "file", &Value::Null);
    let request = request.header("content-type", "text/csv").body(file);
    api.as_sp(&other, request.clone()).await.problem(422, "file_mismatch");
    assert_eq!(api.as_sp(&own, request).await.is(202).json()["version"], 1);
}
