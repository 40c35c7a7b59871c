//! Storage status, scrubs, and acceptance of lost journal records.

use std::io::Write;

use mpss_cluster::journal::{RECORDS_DIR, file_name};
use mpss_test_province::eventually;

use super::*;

const ACCEPT: &str = "/v1/storage/accepted-losses";

#[tokio::test(start_paused = true)]
async fn lost_journal_raises_an_alarm_until_two_users_accept_it() {
    let api = TestApi::open().await;
    let replica = &api.node.context.replica;
    let (journal, index) = (replica.journal_store(), replica.read(mpss_domain::State::index));
    eventually("the journal is written", || journal.cursor() >= index).await;
    let path = api.node.dir.path().join(RECORDS_DIR).join(file_name(0));
    let overwrite = |bytes: &[u8]| std::fs::File::options().write(true).open(&path).unwrap().write_all(bytes).unwrap();
    let mut intact = std::fs::read(&path).unwrap();
    intact.truncate(journal.health().bytes as usize);
    overwrite(&vec![0; intact.len()]);
    api.post("/v1/storage/scrubs", "scrub", json!({})).await.is(200);
    eventually("the loss is reported", || !journal.health().losses.is_empty()).await;

    let storage = api.get("/v1/storage").await.is(200).json();
    assert_eq!(storage["alarms"][0]["code"], "journal_loss");
    assert!(String::from_utf8_lossy(&api.get("/").await.bytes).contains("lost on every replica"));

    let range = &storage["journal"]["losses"][0]["range"];
    let wider = json!({ "ranges": [range, { "start": 0, "end": 1_000_000_000 }], "reason": "fire" });
    api.post_as("dev-operator", ACCEPT, "wider", wider).await.problem(422, "loss_not_confirmed");
    let request = |key| api.post_as("dev-operator", ACCEPT, key, json!({ "ranges": [range], "reason": "fire" }));
    let pending = request("accept").await.is(202);
    assert_eq!(request("accept").await.is(202).bytes, pending.bytes);

    let approval = pending.header("location").unwrap();
    let shown = api.execute(TestRequest::get(approval).token("dev-finance")).await.is(200).json();
    assert_eq!(shown["reason"], "fire");
    assert!(shown["changes"].to_string().contains(&format!("offsets 0..{} between", range["end"])), "{shown}");
    api.post_as("dev-finance", &format!("{approval}/decision"), "yes", json!({ "approved": true })).await.is(200);
    eventually("the loss is accepted", || journal.health().losses.iter().all(|loss| loss.is_accepted)).await;
    let accepted = api.get("/v1/storage").await.json();
    assert_eq!((&accepted["alarms"], &accepted["accepted_losses"][0]["range"]), (&json!([]), range));

    overwrite(&intact);
    eventually("the records are found again", || journal.health().losses.is_empty()).await;
    request("accept").await.is(200);
    request("another").await.problem(422, "loss_not_confirmed");
}

#[tokio::test(start_paused = true)]
async fn storage_is_shown_only_to_staff_and_only_for_members() {
    let api = TestApi::open().await;
    api.execute(TestRequest::get("/v1/storage").anonymous()).await.is(401);
    api.post_as("dev-auditor", "/v1/storage/scrubs", "scrub", json!({})).await.is(403);
    api.post_as("dev-auditor", "/v1/storage/backups", "backup", json!({})).await.is(403);
    api.post("/v1/storage/scrubs?node=1", "scrub", json!({})).await.is(200);
    api.post("/v1/storage/backups?node=9", "backup", json!({})).await.problem(400, "invalid_choice");
    api.post("/v1/storage/backups", "backup", json!({})).await.problem(422, "backup_not_configured");
    api.get("/v1/storage?node=9").await.problem(400, "invalid_choice");
    let storage = api.get("/v1/storage?node=1").await.is(200).json();
    assert_eq!((&storage["alarms"], &storage["journal"]["percent"]), (&json!([]), &json!(100)));
}
