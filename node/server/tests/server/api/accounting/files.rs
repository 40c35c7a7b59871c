//! CDR files, receipts, counterparties' files and alarms, through the endpoints and their background workers.

use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use mpss_core::supervision::Tree;
use mpss_domain::alarms::{Alarm, AlarmCode};
use mpss_domain::{LogTime, State};
use mpss_test_province::eventually;

use super::*;

const DAY_MS: u64 = 86_400_000;

/// Starts a province early in a day, with cash top-ups of 1, 2 and 3 yuan.
async fn with_three_top_ups(change: impl FnOnce(&mut mpss_config::Settings)) -> (TestApi, Tree) {
    let node = Box::pin(TestNode::start_with(change)).await;
    let now = LogTime(node.context.env.clock.wall_ms());
    node.advance_time(now.business_day().next().start().ms_since(now) + 1_000).await;
    let api = TestApi::with_node(node, |_| {});
    for last in 1..=3 {
        api.account(last, last.cast_signed()).await;
    }
    let actors = api.node.actors().await;
    (api, actors)
}

impl TestApi {
    async fn send_file(&self, path: &str, text: &str) -> TestResponse {
        self.execute(TestRequest { method: "POST", ..TestRequest::get(path) }.body(text)).await
    }

    /// Closes the open CDR file and returns it.
    async fn close_file(&self, key: &str) -> Value {
        self.post("/v1/cdr-files/close", key, json!({})).await.is(200).json()
    }

    fn directory_of(&self, name: &str) -> PathBuf {
        self.node.dir.path().join(name)
    }

    /// Returns the conditions of alarms that hold now.
    fn conditions(&self) -> Vec<Alarm> {
        [self.node.context.alarms.reported(), mpss_core::alarms::of_state(&self.node.context)].concat()
    }

    fn has_alarm(&self, code: AlarmCode) -> bool {
        self.conditions().iter().any(|alarm| alarm.code == code)
    }

    /// Waits until an imported file is matched, and returns its run.
    async fn matched(&self, accepted: &Value) -> Value {
        let path = format!("/v1/reconciliations/{}", accepted["run_id"].as_str().unwrap());
        self.execute(TestRequest::get(path).header("prefer", "wait=20")).await.is(200).json()
    }

    /// Returns today's date and our clearing entries with the agent.
    async fn agent_entries(&self) -> (String, String) {
        let day = self.node.context.replica.read(State::open_day).to_string();
        let lines = self.get(&format!("/v1/reconciliations/agent:agent/lines?day={day}")).await.is(200);
        (day, String::from_utf8(lines.bytes.to_vec()).unwrap())
    }
}

async fn wait_for_file(path: &Path) -> Vec<u8> {
    eventually(&path.display().to_string(), || path.exists()).await;
    std::fs::read(path).unwrap()
}

fn receipt_of(file: &Value, rejected: &[u64]) -> String {
    let (count, rows) = (rejected.len() as u64, rejected.iter().map(|number| format!("R|{number}|E1|unknown\n")));
    let (sha256, accepted) = (file["sha256"].as_str().unwrap(), file["records"].as_u64().unwrap() - count);
    format!(
        "H|MPSS-CDR-RECEIPT|1|44|{}|{sha256}|{accepted}|{count}\n{}T|{count}\n",
        file["number"],
        rows.collect::<String>()
    )
}

#[tokio::test(start_paused = true)]
async fn collected_cdr_file_is_not_rewritten_and_deleted_directory_is_restored() {
    let (api, _actors) = with_three_top_ups(|settings| settings.accounting.cdr_done_suffix = ".ok".into()).await;
    let (file, dir) = (api.close_file("one").await, api.directory_of("cdr"));
    let name = file["name"].as_str().unwrap();
    assert_eq!((&file["records"], &file["reason"]), (&json!(3), &json!(4)));
    assert_eq!(wait_for_file(&dir.join(format!("{name}.ok"))).await, b"");
    let served = api.get(&format!("/v1/cdr-files/{}", file["number"])).await.is(200);
    assert_eq!(served.header("etag"), Some(file["sha256"].to_string().as_str()));
    assert_eq!(std::fs::read(dir.join(name)).unwrap(), served.bytes);
    assert_eq!(std::fs::metadata(dir.join(name)).unwrap().permissions().mode() & 0o777, 0o640);

    std::fs::remove_file(dir.join(name)).unwrap();
    let next = api.close_file("two").await;
    wait_for_file(&dir.join(format!("{}.ok", next["name"].as_str().unwrap()))).await;
    assert!(!dir.join(name).exists());
    std::fs::rename(&dir, api.directory_of("gone")).unwrap();
    assert_eq!(wait_for_file(&dir.join(name)).await, served.bytes);

    let after = file["number"].as_u64().unwrap() - 1;
    assert_eq!(api.get(&format!("/v1/cdr-files?after={after}")).await.is(200).json()["files"], json!([file, next]));
    api.get("/v1/cdr-files/99").await.problem(404, "cdr_file_not_found");
    api.node.until("digests", |state| state.cdr_files_after(0).all(|row| row.rendered.is_some()).then_some(())).await;
}

#[tokio::test(start_paused = true)]
async fn cdr_file_is_encrypted_unless_exported_and_is_repaired_in_both_forms() {
    let export = tempfile::tempdir().unwrap();
    for (dir, suffix) in [("cdr", ".enc"), (export.path().to_str().unwrap(), "")] {
        let (api, _actors) = with_three_top_ups(|settings| {
            let keys = [("1".to_owned(), "5a".repeat(32))].into();
            let versions = mpss_config::KeyVersions { keys, in_use: "1".into(), digest_key: None };
            settings.key_versions.insert("disk".into(), versions);
            settings.accounting.cdr_dir = dir.into();
        })
        .await;
        let file = api.close_file("one").await;
        let path = api.directory_of(dir).join(format!("{}{suffix}", file["name"].as_str().unwrap()));
        let (stored, url) = (wait_for_file(&path).await, format!("/v1/cdr-files/{}", file["number"]));
        let has_number = |bytes: &[u8]| String::from_utf8_lossy(bytes).contains(&local(1).to_string());
        assert_eq!(has_number(&stored), suffix.is_empty());

        let mut damaged = stored.clone();
        damaged[100] ^= 1;
        std::fs::write(&path, damaged).unwrap();
        let _ = api.node.context.replica.scrub().request();
        eventually("the repair", || std::fs::read(&path).unwrap() == stored).await;

        // A later file takes this one's place in the cache, so that it is served from the directory.
        let later = api.close_file("two").await;
        wait_for_file(&path.with_file_name(format!("{}{suffix}", later["name"].as_str().unwrap()))).await;
        super::lost_records::lose_journal(&api.node).await;
        super::lost_records::accept_losses(&api.node).await;
        assert!(has_number(&api.get(&url).await.is(200).bytes));
    }
}

#[tokio::test(start_paused = true)]
async fn foreign_content_under_cdr_file_name_is_not_overwritten() {
    let (api, _actors) = with_three_top_ups(|_| {}).await;
    let (day, number) = api.node.context.replica.read(|state| (state.open_day(), state.last_cdr_file() + 1));
    let path = api.directory_of("cdr").join(format!("CDR-44-{}-{number:010}.txt", day.to_string().replace('-', "")));
    std::fs::create_dir_all(api.directory_of("cdr")).unwrap();
    std::fs::write(&path, "another").unwrap();
    api.close_file("one").await;
    eventually("the alarm", || api.has_alarm(AlarmCode::CdrFileDiffers)).await;
    assert!(api.conditions().iter().any(|alarm| alarm.object == "node:1/cdr_directory"));
    assert_eq!(std::fs::read(&path).unwrap(), b"another");

    std::fs::remove_file(&path).unwrap();
    assert!(wait_for_file(&path).await.starts_with(b"H|MPSS-CDR|1|44|"));
    eventually("its end", || !api.has_alarm(AlarmCode::CdrFileDiffers)).await;
}

#[tokio::test(start_paused = true)]
async fn cdr_files_are_pushed_signed_and_in_order_until_accepted() {
    let observed = Arc::new(Mutex::new(Vec::new()));
    let billing = Router::new().fallback({
        let observed = observed.clone();
        async move |method: axum::http::Method, uri: axum::http::Uri, headers: HeaderMap, body: bytes::Bytes| {
            let signature = headers["mpss-signature"].to_str().unwrap();
            let at = signature[2..].split(',').next().unwrap().parse().unwrap();
            mpss_secrets::shared_key_signature::verify(&[0x5b; 32], signature, at, method.as_str(), uri.path(), &body)
                .unwrap();
            let mut observed = observed.lock();
            observed.push(format!("{method} {}", &uri.path()[uri.path().len() - 5..]));
            if observed.len() == 1 { StatusCode::SERVICE_UNAVAILABLE } else { StatusCode::CREATED }
        }
    });
    mpss_runtime::testing::advance_in_steps();
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}/cdr", listener.local_addr().unwrap());
    let (_end, ended) = tokio::sync::watch::channel(false);
    tokio::spawn(mpss_partners::serve(listener, billing, ended));
    let (api, _actors) = with_three_top_ups(|settings| {
        (settings.accounting.cdr_push_url, settings.accounting.cdr_push_key) = (url, "5b".repeat(32));
    })
    .await;
    assert_eq!(api.close_file("one").await["number"], 2, "after the empty file of the previous day");
    api.node.until("both", |state| (state.last_cdr_file_pushed() == 2).then_some(())).await;
    assert_eq!(*observed.lock(), ["PUT 1.txt", "PUT 1.txt", "PUT 2.txt"]);
}

#[tokio::test(start_paused = true)]
async fn receipt_is_imported_atomically_and_overdue_after_a_day() {
    let (api, actors) = with_three_top_ups(|_| {}).await;
    // No worker on the leader records the digest.
    actors.stop().await;
    let file = api.close_file("one").await;
    let (path, receipt) = (format!("/v1/cdr-files/{}/receipt", file["number"]), receipt_of(&file, &[1, 3]));
    for (wrong, column) in [
        (receipt.replace(file["sha256"].as_str().unwrap(), &"0".repeat(64)), "sha256"),
        (receipt.replace("|1|44|", "|1|51|"), "province"),
        (receipt.replace("R|3|", "R|4|"), "cdr_number"),
        (receipt.replace("T|2\n", ""), ""),
    ] {
        let response = api.send_file(&path, &wrong).await;
        response.problem(422, "receipt_mismatch");
        assert_eq!(response.json()["column"], column);
    }
    let first = api.send_file(&path, &receipt).await.is(200).json();
    assert_eq!((&first["accepted"], &first["rejected"]), (&json!(1), &json!(2)));
    assert_eq!(api.send_file(&path, &receipt).await.is(200).json(), first);
    assert_eq!(api.get("/v1/cdr-files?after=1").await.json()["files"][0]["receipt"], first);

    assert!(!api.has_alarm(AlarmCode::CdrReceiptMissing));
    api.node.advance_time(DAY_MS).await;
    let missed = api.conditions().into_iter().filter(|alarm| alarm.code == AlarmCode::CdrReceiptMissing);
    assert_eq!(missed.map(|alarm| alarm.object).collect::<Vec<_>>(), ["cdr_file:1"]);
}

#[tokio::test(start_paused = true)]
async fn own_entries_match_and_corrected_file_is_next_version() {
    let (api, _actors) = with_three_top_ups(|_| {}).await;
    api.node.advance_time(DAY_MS).await;
    api.account(4, 4).await;
    let (tomorrow, later_lines) = api.agent_entries().await;
    assert_eq!(later_lines.lines().count(), 3, "{later_lines}");
    let day = mpss_domain::BusinessDay(tomorrow.parse::<mpss_domain::BusinessDay>().unwrap().0 - 1);
    let ours = api.get(&format!("/v1/reconciliations/agent:agent/lines?day={day}")).await.is(200).bytes;
    let (ours, path) =
        (std::str::from_utf8(&ours).unwrap(), format!("/v1/reconciliations/agent:agent/files?day={day}"));

    let accepted = api.send_file(&path, ours).await.is(202).json();
    let run = api.matched(&accepted).await;
    assert_eq!((&run["status"], &run["counts"]["matched"]), (&json!("matched"), &json!(3)), "{run}");
    assert_eq!((&run["sums_fen"]["matched"], &run["counts"]["ours_only"]), (&json!(600), &json!(0)));
    assert_eq!((&run["no_agreement"], &run["posted"]), (&json!(true), &json!(false)));

    let corrected = ours.replace(",100,0,done", ",101,0,done").replace(",600,0,done", ",601,0,done");
    assert_eq!(api.send_file(&path, &corrected).await.is(202).json()["version"], 2);
    let again = api.send_file(&path, ours).await.is(200).json();
    assert_eq!(again, json!({ "run_id": accepted["run_id"], "version": 1, "repeated": true }));
    let run = api.matched(&accepted).await;
    assert_eq!((&run["status"], &run["counts"]["amount_differs"]), (&json!("differs"), &json!(1)), "{run}");
    assert_eq!(api.get("/v1/reconciliations?status=differs").await.json()["runs"], json!([run]));
    assert_eq!(api.get("/v1/reconciliations?counterparty=bank").await.json()["runs"], json!([]));
}

#[tokio::test(start_paused = true)]
async fn refused_or_checked_file_is_not_stored() {
    let (api, _actors) = with_three_top_ups(|settings| settings.accounting.file_bytes_max = 200_000).await;
    let (day, ours) = api.agent_entries().await;
    let path = format!("/v1/reconciliations/agent:agent/files?day={day}");
    let wrong_sum = ours.replace(",100,0,done", ",101,0,done");
    let response = api.send_file(&path, &wrong_sum).await;
    response.problem(422, "file_incomplete");
    assert_eq!((&response.json()["line"], &response.json()["column"]), (&json!(5), &json!("amount_fen")));
    api.send_file(&path, "").await.problem(422, "file_incomplete");
    api.send_file(&path, &"x\n".repeat(50_000)).await.problem(422, "file_incomplete");
    assert_eq!(api.send_file(&path, &"x".repeat(200_001)).await.status, 413);
    api.send_file(&path.replace("agent:agent", "bank"), &ours).await.problem(422, "file_mismatch");
    api.send_file(&format!("{path}&layout=other"), &ours).await.problem(422, "layout_unknown");

    let check = format!("{path}&check=true");
    let valid_report =
        json!({ "lines": 3, "sums": { "amount_fen": 600, "fee_fen": 0 }, "unreadable": [], "refusal": null });
    assert_eq!(api.send_file(&check, &ours).await.is(200).json(), valid_report);
    let checked = api.send_file(&check, &wrong_sum).await.is(200).json();
    assert_eq!((&checked["refusal"], &checked["unreadable"][0]["line"]), (&json!("file_incomplete"), &json!(5)));
    assert_eq!(api.get("/v1/reconciliations").await.json()["runs"], json!([]));
}

#[tokio::test(start_paused = true)]
async fn inbox_imports_files_in_order_and_reports_refusals() {
    let (api, actors) = with_three_top_ups(|settings| settings.accounting.inbox = "inbox".into()).await;
    actors.stop().await;
    let (day, ours) = api.agent_entries().await;
    let file = api.close_file("one").await;
    let inbox = api.directory_of("inbox");
    std::fs::create_dir_all(&inbox).unwrap();
    let name = |serial: u8| format!("RECON-agent_agent-{day}-{serial}.csv");
    let corrected = ours.replace(",100,0,done", ",101,0,done").replace(",600,0,done", ",601,0,done");
    for (name, text) in
        [(name(2), &*corrected), (name(10), &ours), (name(11), "half"), ("r".into(), &receipt_of(&file, &[2]))]
    {
        std::fs::write(inbox.join(format!("{name}.ok")), "").unwrap();
        std::fs::write(inbox.join(name), text).unwrap();
    }
    let _actors = api.node.actors().await;
    wait_for_file(&inbox.join(format!("{}.refused", name(11)))).await;
    assert!(wait_for_file(&inbox.join(format!("{}.refused.reason", name(11)))).await.starts_with(b"file_incomplete: "));
    assert_eq!(std::fs::read_dir(&inbox).unwrap().count(), 2);
    let run = api.matched(&api.get("/v1/reconciliations").await.json()["runs"][0]).await;
    assert_eq!((&run["version"], &run["status"]), (&json!(2), &json!("matched")), "{run}");
    assert_eq!(api.get("/v1/cdr-files?after=1").await.json()["files"][0]["receipt"]["rejected"], 1);
}

#[tokio::test(start_paused = true)]
async fn dispute_file_without_its_layout_is_refused_before_and_after_the_transaction_file() {
    let (api, _actors) = with_three_top_ups(|_| {}).await;
    let (day, ours) = api.agent_entries().await;
    let path = format!("/v1/reconciliations/agent:agent/files?day={day}");
    let disputes = ours.replace(",cash_in,", ",chargeback,");
    api.send_file(&path, &disputes).await.problem(422, "file_mismatch");
    let accepted = api.send_file(&path, &ours).await.is(202).json();
    api.matched(&accepted).await;
    for layout in ["", "&layout=canonical"] {
        api.send_file(&format!("{path}{layout}"), &disputes).await.problem(422, "file_mismatch");
    }
    assert_eq!(api.matched(&accepted).await["version"], 1);
}

#[tokio::test(start_paused = true)]
async fn failing_run_raises_an_alarm_until_its_file_is_replaced() {
    let (api, _actors) = with_three_top_ups(|_| {}).await;
    let (day, ours) = api.agent_entries().await;
    let path = format!("/v1/reconciliations/agent:agent/files?day={day}");
    api.send_file(&format!("{path}&layout=canonical_disputes"), &ours).await.is(202);
    let run = api.node.until("the import", |state| state.runs().next().cloned()).await;
    // A node with another binary has imported the same bytes.
    let mut file = run.dispute_files[0].0.clone();
    file.layout = "unsupported".parse().unwrap();
    let import = mpss_domain::command::ImportFile { counterparty: run.counterparty, day: run.day, file };
    api.node.propose(mpss_domain::Command::ImportFile(Box::new(import))).await;
    let is_raised = || {
        let alarms = api.conditions();
        alarms.iter().any(|alarm| alarm.code == AlarmCode::RunBlocked && alarm.about.contains("does not support"))
    };
    eventually("the alarm", is_raised).await;
    api.send_file(&path, &ours).await.is(202);
    eventually("the end of the alarm", || !is_raised()).await;
}

#[tokio::test(start_paused = true)]
async fn dispute_file_is_matched_together_with_the_transaction_file() {
    let (api, _actors) = with_three_top_ups(|_| {}).await;
    let (day, ours) = api.agent_entries().await;
    let path = format!("/v1/reconciliations/agent:agent/files?day={day}");
    api.send_file(&path, &ours).await.is(202);
    let disputes = ours.replacen(",cash_in,", ",chargeback,", 1);
    let accepted = api.send_file(&format!("{path}&layout=canonical_disputes"), &disputes).await.is(202);
    let run = api.matched(&accepted.json()).await;
    assert_eq!(["matched", "chargeback", "unreadable"].map(|class| &run["counts"][class]), [3, 1, 2], "{run}");
    assert_eq!([&run["version"], &run["dispute_file"]["lines"]], [1, 3]);
    assert!(api.has_alarm(AlarmCode::RunBlocked), "there is no agreement");
}

#[tokio::test(start_paused = true)]
async fn inbox_takes_any_extension_and_reports_wrong_names_and_directories() {
    let (api, _actors) = with_three_top_ups(|settings| {
        (settings.accounting.inbox, settings.accounting.inbox_quiet_ms) = ("inbox".into(), 1_000);
    })
    .await;
    let ((day, ours), inbox) = (api.agent_entries().await, api.directory_of("inbox"));
    std::fs::create_dir_all(inbox.join("november")).unwrap();
    eventually("the alarm for a directory", || api.has_alarm(AlarmCode::InboxFileLeft)).await;
    std::fs::remove_dir(inbox.join("november")).unwrap();
    for name in [format!("RECON-agent_agent-{day}-1.xml"), "statement.csv".to_owned()] {
        std::fs::write(inbox.join(name), &ours).unwrap();
    }
    wait_for_file(&inbox.join("statement.csv.refused")).await;
    eventually("the import", || api.node.context.replica.read(|state| state.runs().count()) == 1).await;
    eventually("the alarm for a refused file", || api.has_alarm(AlarmCode::InboxFileLeft)).await;
}

#[tokio::test(start_paused = true)]
async fn reconciliation_with_lost_entries_is_incomplete_and_our_file_is_refused() {
    let (api, _actors) = with_three_top_ups(|_| {}).await;
    let (day, ours) = api.agent_entries().await;
    api.node.advance_time(DAY_MS).await;
    lost_records::lose_journal(&api.node).await;
    lost_records::accept_losses(&api.node).await;
    api.get(&format!("/v1/reconciliations/agent:agent/lines?day={day}")).await.problem(500, "record_lost");
    let accepted = api.send_file(&format!("/v1/reconciliations/agent:agent/files?day={day}"), &ours).await.is(202);
    let run = api.matched(&accepted.json()).await;
    assert_eq!((&run["incomplete"], &run["counts"]["matched"]), (&json!(true), &json!(0)), "{run}");
}

#[tokio::test(start_paused = true)]
async fn cdr_file_with_lost_records_is_pushed_as_incomplete() {
    let (paths, mut pushed) = tokio::sync::mpsc::channel(16);
    let billing = Router::new().fallback(async move |uri: axum::http::Uri, _: bytes::Bytes| {
        let _ = paths.try_send(uri.path().to_owned());
        StatusCode::CREATED
    });
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}/cdr", listener.local_addr().unwrap());
    let node = TestNode::start_with(|settings| {
        (settings.accounting.cdr_push_url, settings.accounting.cdr_push_key) = (url, "5b".repeat(32));
    })
    .await;
    node.open(local(1), Money::yuan(1)).await;
    node.advance_time(DAY_MS).await;
    lost_records::lose_journal(&node).await;
    lost_records::accept_losses(&node).await;

    mpss_runtime::testing::advance_in_steps();
    let (_end, ended) = tokio::sync::watch::channel(false);
    tokio::spawn(mpss_partners::serve(listener, billing, ended));
    let _actors = node.actors().await;
    node.until("the push", |state| (state.last_cdr_file_pushed() > 0).then_some(())).await;
    assert!(pushed.try_recv().unwrap().ends_with("1.incomplete.txt"));
}
