//! CDR files, receipts, counterparties' files and alarms, through the endpoints and their background workers.

use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use mpss_core::supervision::Tree;
use mpss_domain::accounting::AlarmCode;
use mpss_domain::{LogTime, State};
use mpss_test_province::eventually;

use super::*;

const DAY_MS: u64 = 86_400_000;

/// Starts a province early in a day, with cash top-ups of 1, 2 and 3 yuan.
async fn with_three_top_ups(change: impl FnOnce(&mut mpss_config::Settings)) -> (Shop, Tree) {
    let trial = Trial::start_with(change).await;
    let now = LogTime(trial.context.seams.clock.wall_ms());
    trial.later(now.business_day().next().start().ms_since(now) + 1_000).await;
    let shop = Shop::open_over(trial, |_| {});
    for last in 1..=3 {
        shop.account(last, last.cast_signed()).await;
    }
    let actors = shop.trial.actors().await;
    (shop, actors)
}

impl Shop {
    async fn send_file(&self, path: &str, text: &str) -> Told {
        self.ask(Asking { method: "POST", ..Asking::get(path) }.body(text)).await
    }

    /// Closes the open CDR file and returns it.
    async fn close_file(&self, key: &str) -> Value {
        self.post("/v1/cdr-files/close", key, json!({})).await.is(200).json()
    }

    fn folder_of(&self, name: &str) -> PathBuf {
        self.trial.folder.path().join(name)
    }

    fn has_alarm(&self, code: AlarmCode) -> bool {
        mpss_core::accounting::alarms::holding(&self.trial.context).iter().any(|alarm| alarm.code == code)
    }

    /// Waits until an imported file is matched, and returns its run.
    async fn matched(&self, taken: &Value) -> Value {
        let path = format!("/v1/reconciliations/{}", taken["run_id"].as_str().unwrap());
        self.ask(Asking::get(path).header("prefer", "wait=20")).await.is(200).json()
    }

    /// Returns today's date and our clearing entries with the agent.
    async fn agents_lines(&self) -> (String, String) {
        let day = self.trial.context.replica.read(State::open_day).to_string();
        let lines = self.get(&format!("/v1/reconciliations/agent:agent/lines?day={day}")).await.is(200);
        (day, String::from_utf8(lines.bytes.to_vec()).unwrap())
    }
}

async fn once_there(path: &Path) -> Vec<u8> {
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
    let (shop, _actors) = with_three_top_ups(|settings| settings.accounting.cdr_done_suffix = ".ok".into()).await;
    let (file, folder) = (shop.close_file("one").await, shop.folder_of("cdr"));
    let name = file["name"].as_str().unwrap();
    assert_eq!((&file["records"], &file["reason"]), (&json!(3), &json!(4)));
    assert_eq!(once_there(&folder.join(format!("{name}.ok"))).await, b"");
    let served = shop.get(&format!("/v1/cdr-files/{}", file["number"])).await.is(200);
    assert_eq!(served.header("etag"), Some(file["sha256"].to_string().as_str()));
    assert_eq!(std::fs::read(folder.join(name)).unwrap(), served.bytes);
    assert_eq!(std::fs::metadata(folder.join(name)).unwrap().permissions().mode() & 0o777, 0o640);

    std::fs::remove_file(folder.join(name)).unwrap();
    let next = shop.close_file("two").await;
    once_there(&folder.join(format!("{}.ok", next["name"].as_str().unwrap()))).await;
    assert!(!folder.join(name).exists());
    std::fs::rename(&folder, shop.folder_of("gone")).unwrap();
    assert_eq!(once_there(&folder.join(name)).await, served.bytes);

    let after = file["number"].as_u64().unwrap() - 1;
    assert_eq!(shop.get(&format!("/v1/cdr-files?after={after}")).await.is(200).json()["files"], json!([file, next]));
    shop.get("/v1/cdr-files/99").await.problem(404, "cdr_file_not_found");
    shop.trial.until("digests", |state| state.cdr_files_after(0).all(|row| row.rendered.is_some()).then_some(())).await;
}

#[tokio::test(start_paused = true)]
async fn foreign_content_under_cdr_file_name_is_not_overwritten() {
    let (shop, _actors) = with_three_top_ups(|_| {}).await;
    let (day, number) = shop.trial.context.replica.read(|state| (state.open_day(), state.last_cdr_file() + 1));
    let path = shop.folder_of("cdr").join(format!("CDR-44-{}-{number:010}.txt", day.to_string().replace('-', "")));
    std::fs::create_dir_all(shop.folder_of("cdr")).unwrap();
    std::fs::write(&path, "another").unwrap();
    shop.close_file("one").await;
    eventually("the alarm", || shop.has_alarm(AlarmCode::CdrFileDiffers)).await;
    assert_eq!(shop.get("/v1/accounting/alarms").await.is(200).json()["alarms"][0]["code"], "cdr_file_differs");
    assert_eq!(std::fs::read(&path).unwrap(), b"another");

    std::fs::remove_file(&path).unwrap();
    assert!(once_there(&path).await.starts_with(b"H|MPSS-CDR|1|44|"));
    eventually("its end", || !shop.has_alarm(AlarmCode::CdrFileDiffers)).await;
}

#[tokio::test(start_paused = true)]
async fn cdr_files_are_pushed_signed_and_in_order_until_accepted() {
    let seen = Arc::new(Mutex::new(Vec::new()));
    let billing = Router::new().fallback({
        let seen = seen.clone();
        async move |method: axum::http::Method, uri: axum::http::Uri, headers: HeaderMap, body: bytes::Bytes| {
            let signature = headers["mpss-signature"].to_str().unwrap();
            let at = signature[2..].split(',').next().unwrap().parse().unwrap();
            mpss_secrets::shared_key_signature::verify(&[0x5b; 32], signature, at, method.as_str(), uri.path(), &body)
                .unwrap();
            let mut seen = seen.lock();
            seen.push(format!("{method} {}", &uri.path()[uri.path().len() - 5..]));
            if seen.len() == 1 { StatusCode::SERVICE_UNAVAILABLE } else { StatusCode::CREATED }
        }
    });
    mpss_runtime::testing::advance_in_steps();
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}/cdr", listener.local_addr().unwrap());
    let (_end, ended) = tokio::sync::watch::channel(false);
    tokio::spawn(mpss_simulators::serve(listener, billing, ended));
    let (shop, _actors) = with_three_top_ups(|settings| {
        (settings.accounting.cdr_push_url, settings.accounting.cdr_push_key) = (url, "5b".repeat(32));
    })
    .await;
    assert_eq!(shop.close_file("one").await["number"], 2, "after the empty file of the previous day");
    shop.trial.until("both", |state| (state.last_cdr_file_pushed() == 2).then_some(())).await;
    assert_eq!(*seen.lock(), ["PUT 1.txt", "PUT 1.txt", "PUT 2.txt"]);
}

#[tokio::test(start_paused = true)]
async fn receipt_is_imported_atomically_and_overdue_after_a_day() {
    let (shop, actors) = with_three_top_ups(|_| {}).await;
    // No worker on the leader records the digest.
    actors.stop().await;
    let file = shop.close_file("one").await;
    let (path, receipt) = (format!("/v1/cdr-files/{}/receipt", file["number"]), receipt_of(&file, &[1, 3]));
    for (wrong, column) in [
        (receipt.replace(file["sha256"].as_str().unwrap(), &"0".repeat(64)), "sha256"),
        (receipt.replace("|1|44|", "|1|51|"), "province"),
        (receipt.replace("R|3|", "R|4|"), "cdr_number"),
        (receipt.replace("T|2\n", ""), ""),
    ] {
        let told = shop.send_file(&path, &wrong).await;
        told.problem(422, "receipt_mismatch");
        assert_eq!(told.json()["column"], column);
    }
    let first = shop.send_file(&path, &receipt).await.is(200).json();
    assert_eq!((&first["accepted"], &first["rejected"]), (&json!(1), &json!(2)));
    assert_eq!(shop.send_file(&path, &receipt).await.is(200).json(), first);
    assert_eq!(shop.get("/v1/cdr-files?after=1").await.json()["files"][0]["receipt"], first);

    assert!(!shop.has_alarm(AlarmCode::CdrReceiptMissing));
    shop.trial.later(DAY_MS).await;
    let alarms = shop.get("/v1/accounting/alarms").await.json();
    let missed = alarms["alarms"].as_array().unwrap().iter().filter(|alarm| alarm["code"] == "cdr_receipt_missing");
    assert_eq!(missed.map(|alarm| alarm["about"].clone()).collect::<Vec<_>>(), ["1"]);
}

#[tokio::test(start_paused = true)]
async fn own_entries_match_and_corrected_file_is_next_version() {
    let (shop, _actors) = with_three_top_ups(|_| {}).await;
    shop.trial.later(DAY_MS).await;
    shop.account(4, 4).await;
    let (tomorrow, later_lines) = shop.agents_lines().await;
    assert_eq!(later_lines.lines().count(), 3, "{later_lines}");
    let day = mpss_domain::BusinessDay(tomorrow.parse::<mpss_domain::BusinessDay>().unwrap().0 - 1);
    let ours = shop.get(&format!("/v1/reconciliations/agent:agent/lines?day={day}")).await.is(200).bytes;
    let (ours, path) =
        (std::str::from_utf8(&ours).unwrap(), format!("/v1/reconciliations/agent:agent/files?day={day}"));

    let taken = shop.send_file(&path, ours).await.is(202).json();
    let run = shop.matched(&taken).await;
    assert_eq!((&run["status"], &run["counts"]["matched"]), (&json!("matched"), &json!(3)), "{run}");
    assert_eq!((&run["sums_fen"]["matched"], &run["counts"]["ours_only"]), (&json!(600), &json!(0)));
    assert_eq!((&run["no_agreement"], &run["posted"]), (&json!(true), &json!(false)));

    let corrected = ours.replace(",100,0,done", ",101,0,done").replace(",600,0,done", ",601,0,done");
    assert_eq!(shop.send_file(&path, &corrected).await.is(202).json()["version"], 2);
    let again = shop.send_file(&path, ours).await.is(200).json();
    assert_eq!(again, json!({ "run_id": taken["run_id"], "version": 1, "repeated": true }));
    let run = shop.matched(&taken).await;
    assert_eq!((&run["status"], &run["counts"]["amount_differs"]), (&json!("differs"), &json!(1)), "{run}");
    assert_eq!(shop.get("/v1/reconciliations?status=differs").await.json()["runs"], json!([run]));
    assert_eq!(shop.get("/v1/reconciliations?counterparty=bank").await.json()["runs"], json!([]));
}

#[tokio::test(start_paused = true)]
async fn refused_or_checked_file_is_not_stored() {
    let (shop, _actors) = with_three_top_ups(|settings| settings.accounting.file_bytes_max = 200_000).await;
    let (day, ours) = shop.agents_lines().await;
    let path = format!("/v1/reconciliations/agent:agent/files?day={day}");
    let wrong_sum = ours.replace(",100,0,done", ",101,0,done");
    let told = shop.send_file(&path, &wrong_sum).await;
    told.problem(422, "file_incomplete");
    assert_eq!((&told.json()["line"], &told.json()["column"]), (&json!(5), &json!("amount_fen")));
    shop.send_file(&path, "").await.problem(422, "file_incomplete");
    shop.send_file(&path, &"x\n".repeat(50_000)).await.problem(422, "file_incomplete");
    assert_eq!(shop.send_file(&path, &"x".repeat(200_001)).await.status, 413);
    shop.send_file(&path.replace("agent:agent", "bank"), &ours).await.problem(422, "file_not_this_one");
    shop.send_file(&format!("{path}&layout=other"), &ours).await.problem(422, "layout_unknown");

    let check = format!("{path}&check=true");
    let sound = json!({ "lines": 3, "sums": { "amount_fen": 600, "fee_fen": 0 }, "unreadable": [], "refusal": null });
    assert_eq!(shop.send_file(&check, &ours).await.is(200).json(), sound);
    let checked = shop.send_file(&check, &wrong_sum).await.is(200).json();
    assert_eq!((&checked["refusal"], &checked["unreadable"][0]["line"]), (&json!("file_incomplete"), &json!(5)));
    assert_eq!(shop.get("/v1/reconciliations").await.json()["runs"], json!([]));
}

#[tokio::test(start_paused = true)]
async fn inbox_imports_files_in_order_and_reports_refusals() {
    let (shop, actors) = with_three_top_ups(|_| {}).await;
    actors.stop().await;
    let ((day, ours), file, inbox) = (shop.agents_lines().await, shop.close_file("one").await, shop.folder_of("inbox"));
    std::fs::create_dir_all(&inbox).unwrap();
    let name = |serial: u8| format!("RECON-agent_agent-{day}-{serial}.csv");
    let corrected = ours.replace(",100,0,done", ",101,0,done").replace(",600,0,done", ",601,0,done");
    for (name, text) in
        [(name(2), &*corrected), (name(10), &ours), (name(11), "half"), ("r".into(), &receipt_of(&file, &[2]))]
    {
        std::fs::write(inbox.join(name), text).unwrap();
    }
    let _actors = shop.trial.actors().await;
    once_there(&inbox.join(format!("{}.refused", name(11)))).await;
    assert!(once_there(&inbox.join(format!("{}.refused.why", name(11)))).await.starts_with(b"file_incomplete: "));
    assert_eq!(std::fs::read_dir(&inbox).unwrap().count(), 2);
    let run = shop.matched(&shop.get("/v1/reconciliations").await.json()["runs"][0]).await;
    assert_eq!((&run["version"], &run["status"]), (&json!(2), &json!("matched")), "{run}");
    assert_eq!(shop.get("/v1/cdr-files?after=1").await.json()["files"][0]["receipt"]["rejected"], 1);
}
