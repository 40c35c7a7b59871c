//! Disconnection of a province through the API.

use mpss_core::topology::provinces_without_directory;
use mpss_test_province::{sichuan, visitor};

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

#[tokio::test(start_paused = true)]
async fn national_platform_names_a_configured_province_that_has_announced_no_node() {
    let node = TestNode::start().await;
    let national = Context { province: ProvinceId::NATIONAL, ..node.context.clone() };
    assert!(provinces_without_directory(&national).contains(&sichuan()));
    assert!(provinces_without_directory(&node.context).is_empty());
}
