//! Disconnection of a province, its published custody account, and the checklist for going live.

use mpss_domain::Command;
use mpss_domain::accounting::terms::CustodyAccount;
use mpss_domain::nation::{Publication, PublicationPage, Version};
use mpss_domain::staff::{CreateToken, Holder};
use mpss_test_province::visitor;
use mpss_test_province::{eventually, sichuan};

use super::*;

const DISCONNECT: &str = "/v1/provinces/51/disconnect";
const CONNECT: &str = "/v1/provinces/51/connect";

#[tokio::test(start_paused = true)]
async fn disconnected_province_gets_no_transfer_until_a_checker_approves() {
    let api = TestApi::open().await;
    api.account(1, 10).await;
    let reason = || json!({ "reason": "suspected fraud" });
    let transfer = json!({
        "payer_msisdn": local(1).to_string(), "payee_msisdn": visitor(1).to_string(), "amount": "1.00",
        "payment_password": TEST_PASSWORD,
    });
    api.post_as("dev-finance", DISCONNECT, "finance", reason()).await.is(403);
    api.post_as("dev-operator", "/v1/provinces/44/disconnect", "own", reason()).await.problem(422, "own_province");
    api.post_as("dev-operator", CONNECT, "early", reason()).await.problem(422, "province_not_disconnected");
    api.post_as("dev-operator", DISCONNECT, "stop", reason()).await.is(200);

    let listed = api.get("/v1/topology").await.is(200).json()["disconnections"][0].clone();
    let fields = ["province", "decided_in", "by", "reason"].map(|name| listed[name].as_str());
    assert_eq!(fields, ["51", "44", "wei", "suspected fraud"].map(Some));
    let audit = api.get("/v1/audit").await.is(200).json().to_string();
    assert!(audit.contains("province.disconnect") && audit.contains("province:51"), "{audit}");

    let pending = api.post_as("dev-operator", CONNECT, "resume", reason()).await.is(202).json();
    api.post("/v1/transfers", "transfer", transfer).await.problem(422, "province_disconnected");
    let decision = format!("/v1/approvals/{}/decision", pending["approval_id"].as_str().unwrap());
    api.post_as("dev-operator-2", &decision, "approve", json!({ "approved": true })).await.is(200);
    api.post_as("dev-operator", CONNECT, "resume", reason()).await.is(200);
    assert_eq!(api.get("/v1/topology").await.is(200).json()["disconnections"], json!([]));
}

async fn is_missing(api: &TestApi, name: &str) -> bool {
    let checklist = api.get("/v1/go-live").await.is(200).json();
    checklist["missing"].as_array().unwrap().iter().any(|item| item["name"] == name)
}

#[tokio::test(start_paused = true)]
async fn checklist_names_an_unpaid_merchant_and_a_token_in_its_last_two_weeks() {
    let api = TestApi::open().await;
    let token = CreateToken {
        name: "probe".parse().unwrap(),
        digest: [7; 32],
        holder: Holder::Monitor,
        from: Vec::new(),
        days: 15,
    };
    api.node.propose(Command::CreateToken(Box::new(token))).await;
    for is_expected in [false, true] {
        for name in ["token:probe", "agreements", "payout_accounts"] {
            assert_eq!(is_missing(&api, name).await, is_expected, "{name}");
        }
        api.node.product(Scope::Local).await;
        api.node.advance_time(2 * 86_400_000).await;
    }
}

#[tokio::test(start_paused = true)]
async fn checklist_names_the_ocs_if_the_policy_selects_it_and_the_node_has_none() {
    let api = TestApi::open().await;
    assert!(!is_missing(&api, "ocs").await);
    api.set_policy("rails.phone_bill=ocs").await;
    assert!(is_missing(&api, "ocs").await);
}

#[tokio::test(start_paused = true)]
async fn published_custody_account_is_not_used_until_its_owner_states_the_same() {
    let mut api = TestApi::open().await;
    let account = |number: &str| CustodyAccount { name: "SC".into(), bank: "ICBC".into(), number: number.into() };
    let stating = |number| Reply::Responds(200, Vec::new(), json!(account(number)).to_string());
    api.peers.replies(stating("51001111"));
    let publications = vec![Publication::CustodyAccounts([(sichuan(), account("51002222"))].into())];
    let page = PublicationPage { after: Version::default(), upto: Version::default(), is_last: true, publications };
    api.node.propose(Command::ImportPublications(Box::new(page))).await;
    api.node.context.dispatch = api.dispatch.clone();
    let _actors = api.node.actors().await;
    let queries = || api.peers.calls().iter().filter(|(.., call)| call.path.ends_with("custody-account")).count();
    eventually("a second query", || queries() >= 2).await;
    assert!(is_missing(&api, "province_accounts").await);

    api.peers.replies(stating("51002222"));
    api.node.until("the adoption", |state| state.accounts_to_adopt().next().is_none().then_some(())).await;
    assert_eq!(api.get("/v1/agreements/province:51/payout-account").await.is(200).json()["last_four"], "2222");
}
