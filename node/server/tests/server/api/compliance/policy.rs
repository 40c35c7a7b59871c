//! The policy file, its approval, its schedule and its publication.

use mpss_client::compliance::policy::{PolicyFileCheck, PolicyFileResponse};
use mpss_domain::policy::ApplyPolicy;
use mpss_domain::{Command, Outcome, Scope, State};
use mpss_test_province::{TestNode, local};
use serde_json::{Value, json};

use crate::api::{TestApi, TestRequest, purchase};

const CHANGES: &str = "/v1/policy-file/changes";
const PUBLICATIONS: &str = "/v1/policy-file/publications";

impl TestApi {
    /// Changes keys of the policy at once. `words` are those of [`ApplyPolicy::of`].
    pub(in crate::api) async fn set_policy(&self, words: &str) {
        let command = ApplyPolicy::of(words);
        assert_eq!(self.node.context.replica.read(State::policies).with(&command.settings).err(), None);
        assert_eq!(self.node.propose(Command::ApplyPolicy(Box::new(command))).await.outcome, Outcome::Done);
    }
}

async fn shown(api: &TestApi, token: &str) -> PolicyFileResponse {
    let response = api.execute(TestRequest::get("/v1/policy-file").token(token)).await;
    serde_json::from_value(response.is(200).json()).unwrap()
}

async fn checked(api: &TestApi, token: &str, file: &str) -> PolicyFileCheck {
    let response = api.post_as(token, "/v1/policy-file/checks", "check", file_of(file)).await;
    serde_json::from_value(response.is(200).json()).unwrap()
}

fn file_of(text: &str) -> Value {
    json!({ "file": text })
}

#[tokio::test(start_paused = true)]
async fn edited_file_is_applied_after_its_approval_and_shares_its_version_with_the_other_endpoints() {
    let api = TestApi::open().await;
    let exported = shown(&api, "dev-operator").await.file;
    api.post(CHANGES, "same", file_of(&exported)).await.problem(422, "policy_unchanged");
    let edited = exported.replace("tax_ppm = 200_000", "tax_ppm = 100_000");
    let changes = json!(checked(&api, "dev-operator", &edited).await.changes);
    assert_eq!(changes, json!([{ "key": "awards.tax_ppm", "before": "200_000", "after": "100_000" }]));

    api.post_as("dev-service", CHANGES, "edit", file_of(&edited)).await.is(403);
    let id = api.post_as("dev-operator", CHANGES, "edit", file_of(&edited)).await.is(202).json()["approval_id"].take();
    let path = format!("/v1/approvals/{}", id.as_str().unwrap());
    let request = api.execute(TestRequest::get(path.as_str()).token("dev-finance")).await.is(200).json();
    assert_eq!(request["changes"], json!([{ "field": "awards.tax_ppm", "before": "200000", "after": "100000" }]));
    assert_eq!(shown(&api, "dev-operator").await.version, 1);
    api.post_as("dev-finance", &format!("{path}/decision"), "yes", json!({ "approved": true })).await.is(200);
    // The file is outdated by now, but its request gets the result of the approval.
    api.post_as("dev-operator", CHANGES, "edit", file_of(&edited)).await.is(200);

    let mut awards = api.get("/v1/award-policy").await.is(200).json();
    assert_eq!((&awards["version"], &awards["tax_ppm"]), (&json!(1), &json!(100_000)));
    (awards["version"], awards["tax_ppm"]) = (json!(2), json!(50_000));
    api.execute(TestRequest::change("PUT", "/v1/award-policy", "awards", &awards)).await.is(200);
    let after = shown(&api, "dev-operator").await;
    assert!(after.version == 3 && after.history.len() == 2 && after.file.contains("tax_ppm = 50_000"), "{after:?}");
    assert!(checked(&api, "dev-operator", &edited).await.outdated);
    api.post(CHANGES, "stale", file_of(&edited)).await.problem(422, "policy_outdated");
}

#[tokio::test(start_paused = true)]
async fn invalid_file_is_rejected_with_the_position_of_each_error() {
    let (api, file) = (TestApi::open().await, "[awards]\ntax_ppm = 600_000\n[service]\nlunch_ms = 1\n");
    let errors = checked(&api, "dev-operator", file).await.errors;
    assert_eq!(errors.iter().map(|error| (error.line, error.column)).collect::<Vec<_>>(), [(2, 11), (4, 1)]);
    let commands = api.node.commands();
    let response = api.post(CHANGES, "wrong", file_of(file)).await;
    assert_eq!(response.problem(400, "invalid_policy").as_deref(), Some("file"));
    assert_eq!(response.json()["detail"], format!("{}\n{}", errors[0], errors[1]));
    assert_eq!(api.node.commands(), commands);
}

#[tokio::test(start_paused = true)]
async fn accounting_keys_need_the_permissions_of_the_accounting_policy() {
    let api = TestApi::open().await;
    api.set_policy("accounting.custody_account.number=secret-3602").await;
    assert!(shown(&api, "dev-finance").await.file.contains("secret-3602"));
    assert!(!shown(&api, "dev-compliance").await.file.contains("secret-3602"));
    let file = "accounting.custody_account.number = \"6222\"\nawards.tax_ppm = 1";
    assert_eq!(checked(&api, "dev-compliance", file).await.changes.len(), 1);
    let id = api.post_as("dev-operator", CHANGES, "custody", file_of(file)).await.is(202).json()["approval_id"].take();
    let request = TestRequest::get(format!("/v1/approvals/{}", id.as_str().unwrap())).token("dev-finance");
    assert_eq!(api.execute(request).await.is(200).json()["permission"], "agreement.set");
}

#[tokio::test(start_paused = true)]
async fn decisions_around_an_activation_name_the_version_of_their_own_log_time() {
    let api = TestApi::open().await;
    api.account(1, 100).await;
    let product = api.product(Scope::Local).await;
    let at = api.node.context.replica.read(State::now).plus_ms(60_000);
    let file = "[accounts.limits.virtual.basic]\nper_payment = \"0.50\"";
    api.post(CHANGES, "later", json!({ "file": file, "active_from": at.to_string() })).await.is(200);
    let (api, product) = (&api, product.as_str());
    for round in 0..4 {
        let orders =
            (0..4).map(|n| async move { api.post("/v1/orders", &format!("{round}-{n}"), purchase(1, product)).await });
        futures::future::join_all(orders).await;
        api.node.advance_time(25_000).await;
    }
    let state = api.node.context.replica.view();
    let (paid, rejected): (Vec<_>, Vec<_>) = (state.payments().collect(), state.rejections_of(local(1)).collect());
    assert!(!paid.is_empty() && paid.iter().all(|row| row.at < at && row.policy_version == 1));
    assert!(!rejected.is_empty() && rejected.iter().all(|row| row.at >= at && row.policy_version == 2));
    assert_eq!(paid.len() + rejected.len(), 16);

    let why = TestRequest::get(format!("/v1/orders/{}/why", paid[0].order.unwrap())).token("dev-service");
    assert_eq!(api.execute(why).await.is(200).json()["policy_version"], 1);
    let path = format!("/v1/subscribers/{}/rejections", local(1));
    let for_staff = api.execute(TestRequest::get(path.as_str()).token("dev-service")).await.is(200).json();
    assert_eq!(for_staff["rejections"][0]["rule"], "accounts.limits.virtual.basic.per_payment");
    let own = api.get(&path).await.is(200).json();
    assert_eq!((&own["rejections"][0]["policy_version"], &own["rejections"][0]["rule"]), (&json!(2), &Value::Null));
}

#[tokio::test(start_paused = true)]
async fn return_to_the_active_value_can_be_scheduled_and_cancelled() {
    let api = TestApi::open().await;
    let now = api.node.context.replica.read(State::now);
    for (key, ppm, days) in [("lower", 1, 1), ("back", 200_000, 2)] {
        let file = format!("active_from = {}\nawards.tax_ppm = {ppm}", now.plus_ms(days * 86_400_000));
        api.post(CHANGES, key, file_of(&file)).await.is(200);
    }
    let back = api.node.context.replica.read(|state| state.approval_requests().last().unwrap().case(state));
    assert!(back.before["awards.tax_ppm"].is_null() && back.after["awards.tax_ppm"] == "200000", "{back:?}");
    let too_large = json!({ "number": 2_147_483_648_u32 });
    api.post("/v1/policy-file/cancellations", "large", too_large).await.problem(400, "out_of_range");
    api.post("/v1/policy-file/cancellations", "cancel", json!({ "number": 1 })).await.is(200);
    let scheduled = shown(&api, "dev-operator").await.scheduled;
    assert_eq!(scheduled.iter().map(|row| row.number).collect::<Vec<_>>(), [2]);
    api.post(PUBLICATIONS, "publish", file_of("awards.tax_ppm = 1")).await.problem(422, "policy_not_national");
}

#[tokio::test(start_paused = true)]
async fn publication_has_equal_values_too_and_no_accounting_key() {
    let node = TestNode::start_with(|settings| settings.node.province = "00".to_owned()).await;
    let api = TestApi::with_node(node, |_| {});

    // The platform's own value is equal, but a province's may differ.
    let file = file_of("awards.tax_ppm = 200_000\naccounting.vat_ppm = 1");
    api.post(PUBLICATIONS, "publish", file).await.is(200);
    let published = api.node.context.replica.read(|state| state.policy_rows().publications.clone());
    assert_eq!(published[0].settings, ApplyPolicy::of("awards.tax_ppm=200000").settings);
}
