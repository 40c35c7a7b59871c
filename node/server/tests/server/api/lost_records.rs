//! Requests, CDR files and the day-end close after journal records are lost.

use std::ops::Range;
use std::os::unix::fs::FileExt;

use mpss_cluster::journal::{RECORDS_DIR, file_name, file_range};
use mpss_core::accounting::close::digests;
use mpss_domain::accounting::cdrs::render::is_intact;
use mpss_domain::accounting::days::DayStatus;
use mpss_domain::cold::LostRange;
use mpss_domain::command::{AcceptJournalLoss, CloseCdrFile, RecordDeliveries, RecordPayment};
use mpss_domain::sps::keys::SpKeyAlgorithm;
use mpss_domain::{Command, LogTime, Outcome, State};
use mpss_secrets::certificate::Certificate;
use mpss_test_province::{eventually, sichuan};

use super::*;

async fn pass_midnight(node: &TestNode) {
    let now = LogTime(node.context.env.clock.wall_ms());
    node.advance_time(now.business_day().next().start().ms_since(now) + 1_000).await;
}

/// Returns the offset after the records of all applied entries.
async fn journal_end(node: &TestNode) -> u64 {
    let (journal, index) = (node.context.replica.journal_store(), node.context.replica.read(State::index));
    eventually("the journal is written", || journal.cursor() >= index).await;
    journal.health().bytes
}

/// Overwrites the records at `offsets`, and waits until their loss is confirmed.
async fn lose(node: &TestNode, mut offsets: Range<u64>) {
    while !offsets.is_empty() {
        let (range, name) = (file_range(offsets.start), file_name(offsets.start));
        let file = std::fs::File::options().write(true).open(node.dir.path().join(RECORDS_DIR).join(name)).unwrap();
        let zeros = vec![0; (offsets.end.min(range.end) - offsets.start) as usize];
        file.write_all_at(&zeros, offsets.start - range.start).unwrap();
        offsets.start = range.end;
    }
    let _ = node.context.replica.scrub().request();
    eventually("the loss", || !node.context.replica.journal_store().health().losses.is_empty()).await;
}

/// Loses all records together with their index entries.
pub(super) async fn lose_journal(node: &TestNode) {
    lose(node, 0..journal_end(node).await).await;
    let journal = node.context.replica.journal_store();
    journal.discard_index().unwrap();
    eventually("the new index", || journal.health().missing_bytes == 0).await;
}

pub(super) async fn accept_losses(node: &TestNode) {
    let journal = node.context.replica.journal_store();
    let range = |Range { start, end }| LostRange { start, end, after: None, before: None };
    let command =
        AcceptJournalLoss { ranges: journal.gaps().into_iter().map(range).collect(), reason: "no copy".into() };
    assert_eq!(node.propose(Command::AcceptJournalLoss(command)).await.outcome, Outcome::Done);
    eventually("the acceptance", || journal.health().losses.iter().all(|loss| loss.is_accepted)).await;
}

/// Closes the open CDR file, and returns its URL path and its path on disk.
async fn close_cdr_file(node: &TestNode) -> (String, std::path::PathBuf) {
    node.propose(Command::CloseCdrFile(CloseCdrFile)).await;
    let file = node.context.replica.read(|state| state.cdr_file(state.last_cdr_file()).unwrap().file);
    (format!("/v1/cdr-files/{}", file.number), node.dir.path().join("cdr").join(file.name()))
}

#[tokio::test(start_paused = true)]
async fn lost_order_is_neither_unknown_nor_debited_again() {
    let api = TestApi::open_newest().await;
    let _actors = api.node.actors().await;
    let (account, product) = (api.account(1, 10).await, api.product(Scope::Local).await);
    let buy = |key| api.post("/v1/orders", key, purchase(1, &product));
    let order = format!("/v1/orders/{}", buy("first").await.is(201).json()["order_id"].as_str().unwrap());
    api.execute(TestRequest::get(&order).header("prefer", "wait=30")).await.is(200);
    api.node.evict_all().await;
    lose(&api.node, 0..journal_end(&api.node).await).await;

    api.get(&order).await.problem(500, "record_lost");
    buy("first").await.problem(500, "record_lost");
    accept_losses(&api.node).await;
    buy("first").await.problem(500, "record_lost");
    buy("second").await.is(201);
    let statement = api.get(&format!("/v1/accounts/{account}/statement")).await.is(200).json();
    assert_eq!((&statement["entries"][0]["balance"], &statement["incomplete"]), (&json!("8.00"), &json!(true)));
}

#[tokio::test(start_paused = true)]
async fn cdr_file_and_close_continue_after_acceptance_and_state_the_loss() {
    let api = TestApi::open().await;
    let node = &api.node;
    pass_midnight(node).await;
    let day = node.context.replica.read(State::open_day);
    api.account(1, 1).await;
    let start = journal_end(node).await;
    api.account(2, 2).await;
    let end = journal_end(node).await;
    let (url, path) = close_cdr_file(node).await;
    api.account(3, 3).await;
    let (_, later) = close_cdr_file(node).await;
    pass_midnight(node).await;
    lose(node, start..end).await;

    let _actors = node.actors().await;
    eventually("the intact file", || later.exists()).await;
    api.get(&url).await.problem(500, "record_lost");
    let report = |day| format!("/v1/reports/journal?account=wallets&from={day}&to={day}");
    api.get(&report(day)).await.problem(500, "record_lost");
    api.get(&report(day.next())).await.is(200);
    api.get(&format!("/v1/reconciliations/agent:agent/lines?day={}", day.next())).await.is(200);
    assert_eq!(node.context.replica.read(|state| state.day(day).unwrap().status), DayStatus::Cut);

    accept_losses(node).await;
    let incomplete = path.with_extension("incomplete.txt");
    eventually("the incomplete file", || incomplete.exists()).await;
    let text = std::fs::read_to_string(incomplete).unwrap();
    assert!(text.contains("\nL|2|2\nT|1|") && is_intact(text.as_bytes()) && !path.exists(), "{text}");
    assert!(String::from_utf8_lossy(&api.get(&report(day)).await.is(200).bytes).contains("incomplete: record_lost"));
    let checked = |state: &State| state.day(day).filter(|row| row.status > DayStatus::Cut)?.report.clone();
    assert_eq!(node.until("the checks", checked).await.loss.unwrap().cdrs, 1);
}

#[tokio::test(start_paused = true)]
async fn stored_cdr_file_is_repaired_by_the_scrub_and_outlives_its_records() {
    let api = TestApi::open().await;
    let node = &api.node;
    let _actors = node.actors().await;
    api.account(1, 1).await;
    let ((url, path), (_, later)) = (close_cdr_file(node).await, close_cdr_file(node).await);
    eventually("both files", || later.exists()).await;
    let whole = std::fs::read(&path).unwrap();
    let flipped = |offset: usize| {
        let mut bytes = whole.clone();
        bytes[offset] ^= 1;
        bytes
    };
    assert!(is_intact(&whole) && !(0..whole.len()).any(|offset| is_intact(&flipped(offset))));
    for wrong in [flipped(100), std::fs::read(&later).unwrap()] {
        std::fs::write(&path, wrong).unwrap();
        let _ = node.context.replica.scrub().request();
        eventually("the repair", || std::fs::read(&path).unwrap() == whole).await;
    }

    lose(node, 0..journal_end(node).await).await;
    accept_losses(node).await;
    assert_eq!(api.get(&url).await.is(200).bytes, whole);

    std::fs::write(&path, flipped(100)).unwrap();
    let _ = node.context.replica.scrub().request();
    let alarms = || mpss_core::alarms::of_storage(&node.context);
    eventually("the alarm", || alarms().iter().any(|alarm| alarm.code.name() == "damage_unrepaired")).await;
    std::fs::write(&path, whole).unwrap();
    let _ = node.context.replica.scrub().request();
    eventually("its end", || alarms().is_empty()).await;
}

#[tokio::test(start_paused = true)]
async fn day_whose_journal_and_index_are_lost_is_certified_with_the_loss() {
    let node = TestNode::start_with(|settings| settings.accounting.sign_key = "3c".repeat(32)).await;
    let api = TestApi::with_node(node, |_| {});
    let node = &api.node;
    pass_midnight(node).await;
    let day = node.context.replica.read(State::open_day);
    api.account(1, 1).await;
    let (_, path) = close_cdr_file(node).await;
    lose_journal(node).await;
    api.account(2, 2).await;
    let (_, later) = close_cdr_file(node).await;
    pass_midnight(node).await;

    let _actors = node.actors().await;
    eventually("the intact file", || later.exists()).await;
    accept_losses(node).await;
    eventually("the incomplete file", || path.with_extension("incomplete.txt").exists()).await;
    node.until("the certificate", |state| (state.day(day)?.status == DayStatus::Certified).then_some(())).await;
    let certificate = api.get(&format!("/v1/accounting/days/{day}/certificate")).await.is(200).json();
    let payload = serde_json::from_value::<Certificate>(certificate).unwrap().verify().unwrap().payload;
    assert_eq!(serde_json::from_slice::<Value>(&payload).unwrap()["journal_loss"]["lost_cdrs"], 1);
}

#[tokio::test(start_paused = true)]
async fn sp_feed_and_order_list_skip_an_accepted_loss_and_state_it() {
    let api = TestApi::open().await;
    let node = &api.node;
    let _actors = node.actors().await;
    let partner = api.partner(SpKeyAlgorithm::HmacSha256, 1).await;
    let sp = partner.sp.parse().unwrap();
    api.account(1, 10).await;
    let sell = async |key: &str| {
        let order = api.bought(&partner, key).await;
        api.execute(TestRequest::get(format!("/v1/orders/{order}")).header("prefer", "wait=30")).await.is(200);
        node.evict_all().await;
        order
    };
    sell("lost").await;
    let lost = node.context.replica.read(|state| state.last_sp_event(sp));
    lose_journal(node).await;
    let intact = sell("intact").await;
    let feed = || api.as_sp(&partner, TestRequest::get("/v1/sp/events"));
    feed().await.problem(500, "record_lost");

    accept_losses(node).await;
    let page = feed().await.is(200).json();
    assert_eq!((&page["lost_events"], &page["events"][0]["number"]), (&json!(lost), &json!(lost + 1)));
    let list = api.execute(TestRequest::get("/v1/orders")).await.is(200).json();
    assert_eq!((&list["rows"][0]["order_id"], &list["rows"][0]["status"]), (&json!(intact), &json!("delivered")));
    assert!(list["rows"][1]["status"].is_null(), "the other order is lost: {list}");
}

#[tokio::test(start_paused = true)]
async fn province_with_lost_entries_offers_only_sums_for_comparison() {
    let node = &TestNode::start().await;
    pass_midnight(node).await;
    let day = node.context.replica.read(State::open_day);
    let order = node.paying_order(node.product(Scope::Roaming).await).await;
    node.propose(Command::RecordPayment(RecordPayment { order, result: Ok(()) })).await;
    node.propose(Command::RecordDeliveries(RecordDeliveries { responses: vec![(order, true)] })).await;
    pass_midnight(node).await;
    let read = || digests::of_day(&node.context, sichuan(), day, None);
    assert!(!read().await.unwrap().buckets.is_empty());
    lose_journal(node).await;
    assert!(read().await.is_err());
    accept_losses(node).await;
    assert!(read().await.is_ok_and(|digests| digests.by_sums && digests.buckets.is_empty()));
}
