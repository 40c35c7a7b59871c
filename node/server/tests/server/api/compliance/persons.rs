//! Real-name verification through the API, with the simulated identity service.

use mpss_domain::compliance::persons::PersonKey;
use mpss_partners::faults::{FaultProfile, ScriptedFault};
use mpss_partners::identity::Citizen;

use crate::api::*;

const NAME: &str = "欧阳晓岚";
const ID_NUMBER: &str = "440106199003077318";
const AGENT: &str = "dev-service";

/// Opens a province whose subscribers 1 and 2 are one citizen, known to `sources` sources. Subscriber 3 is not.
async fn province(policy: &str, sources: usize) -> TestApi {
    let api = TestApi::open().await;
    api.set_policy(policy).await;
    for last in 1..=3 {
        api.account(last, 1_000).await;
    }
    let msisdns = vec![local(1).to_string(), local(2).to_string()];
    api.node.identity.set_citizen(ID_NUMBER, Citizen { name: NAME.to_owned(), sources, msisdns, valid_until: None });
    api
}

fn path(last: u64, action: &str) -> String {
    format!("/v1/subscribers/{}/{action}", local(last))
}

fn document(name: &str, id_number: &str) -> Value {
    json!({"full_name": name, "id_number": id_number, "valid_until": "2040-01-31"})
}

async fn verify(api: &TestApi, last: u64, key: &str, name: &str, id_number: &str) -> TestResponse {
    Box::pin(api.post(&path(last, "identity-verifications"), key, document(name, id_number))).await
}

async fn read(api: &TestApi, request: TestRequest) -> Value {
    Box::pin(api.execute(request)).await.is(200).json()
}

#[tokio::test(start_paused = true)]
async fn verified_person_is_shown_masked_and_stored_only_encrypted() {
    let api = province("persons.starting_tier=anonymous", 3).await;
    let first = verify(&api, 1, "k1", NAME, ID_NUMBER).await.is(200).json();
    assert_eq!(verify(&api, 1, "k1", NAME, ID_NUMBER).await.is(200).json(), first);
    assert_eq!(verify(&api, 1, "k1", "李四", ID_NUMBER).await.json()["code"], "duplicate_request");
    assert_eq!(api.node.identity.requests(), 1, "a repetition does not reach the service");
    verify(&api, 2, "k2", NAME, "440106 19900307 7318").await.is(200);
    verify(&api, 3, "k3", NAME, ID_NUMBER).await.problem(422, "identity_differs");

    let own = read(&api, TestRequest::get(path(2, "identity"))).await;
    assert_eq!((&own["tier"], &own["person"]["name_masked"]), (&json!("basic"), &json!("**岚")));
    assert_eq!(own["person"]["id_number_masked"], "440***************");
    assert_eq!(own["person"]["numbers"], json!([local(1).masked(), local(2).to_string()]));
    assert_eq!(own["person"]["checks"].as_array().unwrap().len(), 3);
    let by_code = format!("/v1/persons/{}", own["customer_code"].as_str().unwrap());
    let for_staff = read(&api, TestRequest::get(&by_code).token(AGENT)).await;
    assert_eq!(for_staff["person"]["numbers"], json!([local(1).masked(), local(2).masked()]));

    // Another subscriber can neither read the person nor use up the number's attempts.
    api.execute(TestRequest::get(&by_code).subscriber(local(3))).await.is(403);
    api.execute(TestRequest::get(path(1, "identity")).subscriber(local(3))).await.is(404);
    let foreign = TestRequest::post(path(1, "identity-verifications"), "k4", &document(NAME, ID_NUMBER));
    api.execute(foreign.clone().subscriber(local(3))).await.is(404);
    api.execute(foreign.anonymous()).await.is(401);

    let PersonKey(digest) = api.node.context.replica.read(|state| state.person_of(local(1))).unwrap();
    let disk = disk_contents(api).await;
    let has = |bytes: &[u8]| disk.windows(bytes.len()).any(|window| window == bytes);
    assert!(has(&digest.to_le_bytes()), "the search reads the commands");
    assert!(!has(NAME.as_bytes()) && !has(&ID_NUMBER.as_bytes()[6..]));
}

#[tokio::test(start_paused = true)]
async fn check_beyond_the_window_is_refused_without_a_query() {
    let api = TestApi::with_node(TestNode::start_with(|settings| settings.identity.in_flight_max = 1).await, |_| {});
    api.account(1, 0).await;
    api.node.identity.faults.set_profile(FaultProfile { latency_ms: 1_000, ..FaultProfile::default() });
    let responses = futures::future::join_all(["k1", "k2"].map(|key| verify(&api, 1, key, NAME, ID_NUMBER))).await;
    let names_window = |response: &&TestResponse| response.json().to_string().contains("identity.in_flight_max");
    assert_eq!((responses.iter().filter(names_window).count(), api.node.identity.requests()), (1, 1));
}

#[tokio::test(start_paused = true)]
async fn only_answered_checks_count_towards_the_lock() {
    let api = province("persons.starting_tier=anonymous", 3).await;
    let wrong_digit = verify(&api, 1, "k1", NAME, "440106199003077319").await;
    assert_eq!(wrong_digit.problem(400, "invalid_value").as_deref(), Some("id_number"));
    assert!(!String::from_utf8_lossy(&wrong_digit.bytes).contains("19900307"));
    assert_eq!(
        verify(&api, 1, "k1", "<b>", ID_NUMBER).await.problem(400, "invalid_text").as_deref(),
        Some("full_name")
    );
    assert_eq!(api.node.identity.requests(), 0);

    let silent = FaultProfile { next: vec![ScriptedFault::ResponseLost], ..FaultProfile::default() };
    api.node.identity.faults.set_profile(silent);
    verify(&api, 1, "k1", NAME, "440106198511024429").await.problem(422, "identity_service_silent");
    verify(&api, 1, "k1", NAME, "440106198511024429").await.problem(422, "identity_unknown");
    for key in ["k2", "k3", "k4", "k5"] {
        verify(&api, 1, key, "李四", ID_NUMBER).await.problem(422, "identity_differs");
    }
    verify(&api, 1, "k6", NAME, ID_NUMBER).await.problem(422, "identity_checks_locked");
    api.post_as(AGENT, &path(2, "loss-report"), "lost", json!({"caller_number": "13900000001"})).await.is(200);
    assert_eq!(verify(&api, 2, "k7", NAME, ID_NUMBER).await.json()["code"], "loss_reported");
    assert_eq!(api.node.identity.requests(), 6, "a locked or lost number does not reach the service");
    let status = read(&api, TestRequest::get(path(1, "identity"))).await;
    assert_eq!((&status["attempts_left"], &status["person"]), (&json!(0), &Value::Null));
}

#[tokio::test(start_paused = true)]
async fn check_in_person_needs_a_checker_who_sees_no_plaintext() {
    let api = province("persons.starting_tier=anonymous", 3).await;
    let today = api.node.context.replica.read(|state| state.now().business_day().to_string());
    let answers = json!({"opening_month": &today[..7], "outlet": "天河营业厅"});
    api.post_as(AGENT, &path(3, "identity-checks"), "k1", answers).await.is(200);
    let request =
        api.post_as(AGENT, &path(3, "in-person-verifications"), "k2", document(NAME, ID_NUMBER)).await.is(202);
    let approval = request.header("location").unwrap();
    let shown = read(&api, TestRequest::get(approval).token("dev-supervisor")).await.to_string();
    assert!(shown.contains("2040-01-31") && !shown.contains("晓岚") && !shown.contains("19900307"), "{shown}");
    assert_eq!(read(&api, TestRequest::get(path(3, "identity"))).await["tier"], "anonymous");

    api.post_as("dev-supervisor", &format!("{approval}/decision"), "k3", json!({"approved": true})).await.is(200);
    let status = read(&api, TestRequest::get(path(3, "identity"))).await;
    assert_eq!((&status["tier"], &status["person"]["checks"][0]["source"]), (&json!("full"), &json!("in_person")));
    let answers = json!({"opening_month": &today[..7], "id_document_end": "7318"});
    api.post_as(AGENT, &path(3, "identity-checks"), "k4", answers).await.is(200);
}

#[tokio::test(start_paused = true)]
async fn lowest_tier_under_concurrent_orders_of_two_numbers_spends_exactly_its_limit() {
    let api = province("persons.starting_tier=anonymous persons.spending.enabled=true", 1).await;
    let product = api.product(Scope::Local).await;
    verify(&api, 1, "k1", NAME, ID_NUMBER).await.is(200);
    verify(&api, 2, "k2", NAME, ID_NUMBER).await.is(200);
    let orders = (0..100).map(|at: u64| {
        let mut body = purchase(1 + at % 2, &product);
        body["quantity"] = json!(20);
        Box::pin(api.execute(TestRequest::post("/v1/orders", &format!("o{at}"), &body)))
    });
    let responses = futures::future::join_all(orders).await;
    let refused: Vec<_> = responses.iter().filter(|response| response.status != StatusCode::CREATED).collect();
    assert_eq!(refused.len(), 50);
    for response in refused {
        response.problem(422, "identity_required");
    }
    let status = read(&api, TestRequest::get(path(1, "identity"))).await;
    let expected = json!({"period": "total", "limit": "1000.00", "used": "1000.00", "remaining": "0.00", "transfers_allowed": false});
    assert_eq!(status["spending"], expected);
}

#[tokio::test(start_paused = true)]
async fn concurrent_wrong_checks_cause_five_queries() {
    let api = province("persons.starting_tier=anonymous", 3).await;
    let keys: Vec<String> = (0..100).map(|at| format!("k{at}")).collect();
    futures::future::join_all(keys.iter().map(|key| verify(&api, 1, key, "李四", ID_NUMBER))).await;
    assert_eq!(api.node.identity.requests(), 5);
}

#[tokio::test(start_paused = true)]
async fn full_identity_needs_an_approval_and_its_read_is_audited() {
    let api = province("persons.starting_tier=anonymous", 3).await;
    verify(&api, 1, "k1", NAME, ID_NUMBER).await.is(200);
    let code = api.node.context.replica.read(|state| state.subscriber(local(1)).unwrap().customer_code);
    let identity = |token: &str| TestRequest::get(format!("/v1/persons/{code}/identity")).token(token);
    let access = format!("/v1/persons/{code}/identity-access");
    let pending = api.post_as("dev-compliance", &access, "k2", json!({"reason": "court order"})).await.is(202);
    api.execute(identity("dev-compliance")).await.problem(403, "not_permitted");

    let decision = format!("{}/decision", pending.header("location").unwrap());
    api.post_as("dev-compliance-2", &decision, "k3", json!({"approved": true})).await.is(200);
    assert_eq!(read(&api, identity("dev-compliance")).await, json!({"full_name": NAME, "id_number": ID_NUMBER}));
    let audit = read(&api, TestRequest::get("/v1/audit").token("dev-auditor")).await.to_string();
    assert!(audit.contains("person.unmask") && audit.contains("court order") && !audit.contains(ID_NUMBER), "{audit}");
    api.execute(identity("dev-compliance-2")).await.problem(403, "not_permitted");
}

#[tokio::test(start_paused = true)]
async fn claim_names_only_a_bank_account_of_the_verified_owner() {
    let api = province("persons.starting_tier=anonymous", 3).await;
    verify(&api, 1, "k1", NAME, ID_NUMBER).await.is(200);
    let accounts = api.node.context.replica.read(|state| state.subscriber(local(1)).unwrap().accounts);
    let claims = format!("/v1/accounts/{}/claims", accounts.into_iter().flatten().next().unwrap());
    for (key, name) in [("k2", "李四"), ("k3", NAME)] {
        let claim = json!({"amount": "1.00", "to": "bank", "name": name, "bank": "ICBC", "number": "440100012345"});
        // The right name is refused too, but only because the owner still has the number.
        let problem = api.post(&claims, key, claim).await.json().to_string();
        assert!(problem.contains("account_not_claimable"), "{problem}");
        assert_eq!(problem.contains("verified owner"), name != NAME, "{problem}");
    }
}

#[tokio::test(start_paused = true)]
async fn id_number_is_listed_before_its_verification_and_found_afterwards() {
    let api = province("persons.starting_tier=anonymous", 3).await;
    let entry = json!({"id_number": ID_NUMBER, "mode": "debit", "days": 30, "reason": "court order"});
    api.post("/v1/blocklist", "k1", entry).await.is(200);
    let before = api.post("/v1/person-searches", "k2", json!({"id_number": ID_NUMBER})).await.is(200).json();
    assert_eq!((&before["customer_code"], &before["blocklist_entries"]), (&Value::Null, &json!([1])));
    verify(&api, 1, "k3", NAME, ID_NUMBER).await.is(200);
    let after = api.post("/v1/person-searches", "k4", json!({"id_number": ID_NUMBER})).await.is(200).json();
    assert!(after["customer_code"].is_string(), "{after}");
    let disk = disk_contents(api).await;
    assert!(!disk.windows(ID_NUMBER.len()).any(|window| window == ID_NUMBER.as_bytes()));
}

#[tokio::test(start_paused = true)]
async fn passport_is_verified_only_in_person_and_then_answers_an_identity_check() {
    const PASSPORT: &str = "GBR:925076473";
    let api = province("persons.starting_tier=anonymous", 3).await;
    verify(&api, 3, "k1", "Ann Smith", PASSPORT).await.problem(422, "in_person_only");
    assert_eq!(api.node.identity.requests(), 0);

    let today = api.node.context.replica.read(|state| state.now().business_day().to_string());
    let answers = json!({"opening_month": &today[..7], "outlet": "天河营业厅"});
    api.post_as(AGENT, &path(3, "identity-checks"), "k2", answers).await.is(200);
    let pending =
        api.post_as(AGENT, &path(3, "in-person-verifications"), "k3", document("Ann Smith", PASSPORT)).await.is(202);
    let decision = format!("{}/decision", pending.header("location").unwrap());
    api.post_as("dev-supervisor", &decision, "k4", json!({"approved": true})).await.is(200);
    let status = read(&api, TestRequest::get(path(3, "identity"))).await;
    assert_eq!(status["tier"], "full");
    assert_eq!(status["person"]["id_number_masked"], "GBR***************");

    let answers = json!({"opening_month": &today[..7], "id_document_end": "6473"});
    api.post_as(AGENT, &path(3, "identity-checks"), "k5", answers).await.is(200);
    let found = api.post("/v1/person-searches", "k6", json!({"id_number": PASSPORT})).await.is(200).json();
    assert_eq!(found["customer_code"], status["customer_code"]);
}
