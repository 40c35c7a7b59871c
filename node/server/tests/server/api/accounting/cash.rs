//! From the bytes of an MT940 file to cash application and the bank reconciliation statement (accounting 5.7, 7.4).

use mpss_domain::LedgerAccount;
use mpss_domain::sps::keys::SpKeyAlgorithm;

use super::custody::{ACCOUNT, date, set_account};
use super::*;

/// Returns an MT940 message. Each of `entries` is a field 61 without its date.
fn message(day: BusinessDay, opening: &str, entries: &[&str], closing: &str) -> String {
    let on = date(day);
    let entries = entries.iter().map(|entry| format!(":61:{on}{entry}\n")).collect::<Vec<_>>().concat();
    format!(":20:S\n:25:{ACCOUNT}\n:28C:1\n:60F:C{on}CNY{opening}\n{entries}:62F:C{on}CNY{closing}\n-\n")
}

fn upload(day: BusinessDay, text: &str) -> TestRequest {
    let path = format!("/v1/reconciliations/custody/files?layout=mt940&day={day}");
    TestRequest { method: "POST", ..TestRequest::get(path) }.body(text)
}

/// Imports a statement, waits until it is matched, and returns the id of its run.
async fn import(api: &TestApi, day: BusinessDay, text: &str) -> String {
    let run = api.execute(upload(day, text)).await.is(202).text("run_id");
    api.execute(TestRequest::get(format!("/v1/reconciliations/{run}")).header("prefer", "wait=20")).await.is(200);
    run
}

async fn reconciliation(api: &TestApi, day: BusinessDay) -> String {
    column(&api.get(&format!("/v1/reports/bank-reconciliation?period={day}")).await.rows(), "amount_fen").join(",")
}

#[tokio::test(start_paused = true)]
async fn payout_with_a_charge_and_a_return_in_mt940_is_booked_once() {
    let api = TestApi::open_for_finance().await;
    let sp = api.partner(SpKeyAlgorithm::HmacSha256, 1).await.sp;
    api.account(1, 500).await;
    set_account(&api).await;
    api.agree("/v1/agreements/sp:*", json!({"settle": {"automatic": false}})).await;
    api.agree(&format!("/v1/sps/{sp}/payout-account"), json!({"bank": "工商银行", "number": "440100019876"})).await;
    api.sell(&sp, "132.43").await;
    let (row, _) = api.settle(&sp).await;
    let settlement = format!("/v1/settlements/{}", row["settlement_id"].as_str().unwrap());
    let file = api.send("/v1/payout-files", json!({"settlement_ids": [row["settlement_id"]]})).await.is(201);
    let reference = api.get(&settlement).await.text("payout_reference");
    let payout = |fen: i64| json!([{"target": format!("payout:{reference}"), "amount_fen": fen}]);
    let open_items = format!("/v1/open-items?counterparty=sp:{sp}");
    assert_eq!(api.get(&open_items).await.json()["items"][0]["amount_fen"], -13_243);

    let paid_on = api.state().payout(reference.parse().unwrap()).unwrap().execute_on;
    while api.next_day().await <= paid_on {}
    api.get(file.header("location").unwrap()).await.problem(422, "payout_file_expired");
    let _actors = api.node.actors().await;
    let (charge, debit) =
        (format!("D2,00NCHGNONREF//B20\n:86:手续费 {reference}"), format!("D132,43NTRF{reference}//B21"));
    import(&api, paid_on, &message(paid_on, "1000,00", &[charge.as_str(), debit.as_str()], "865,57")).await;
    assert_eq!(api.get(&settlement).await.text("status"), "paid");
    assert_eq!(api.get(file.header("location").unwrap()).await.bytes, file.bytes);

    let rows = api.get(&format!("/v1/sps/{sp}/monthly-statements/{}", &paid_on.to_string()[..7])).await.rows();
    let at = rows.iter().position(|row| row["项目"] == "调节：银行已付、平台期后入账").unwrap();
    assert_eq!([&rows[at]["金额（元）"], &rows[at + 1]["余额（元）"]], ["-132.43", "0.00"]);

    let (day, credit) = (paid_on.next(), format!("C132,43NTRF{reference}//B70\n:86:退汇 户名不符"));
    let run = import(&api, day, &message(day, "865,57", &[credit.as_str()], "998,00")).await;
    assert_eq!(api.get(&settlement).await.text("status"), "returned");
    let page = api.get(&format!("/v1/statement-entries?run_id={run}")).await.json();
    let entry = &page["entries"][0];
    assert_eq!([&entry["allocations"], &entry["text"]], [&payout(13_243), &json!("退汇 户名不符")]);
    let path = format!("/v1/statement-entries/{}", entry["entry_id"].as_str().unwrap());
    assert_eq!(api.get(&path).await.json(), *entry);

    api.send(&format!("{settlement}/payout"), json!({"result": "returned"})).await.is(200);
    for (account, debit) in [
        (LedgerAccount::SettlementAccount, 99_800),
        (LedgerAccount::SpPayable(sp.parse().unwrap()), -13_243),
        (LedgerAccount::BankCharges, 200),
        (LedgerAccount::Suspense, 0),
        (LedgerAccount::CashInTransit, 0),
    ] {
        assert_eq!(api.state().balance(account), debit, "{account}");
    }
    assert_eq!(api.get(&open_items).await.json()["items"], json!([]));
    assert_eq!(api.get("/v1/statement-entries?status=unapplied").await.json()["entries"], json!([]));
    assert_eq!(api.get("/v1/fee-sweeps/limits").await.json()["calculation"]["balance_fen"], 99_800);
}

#[tokio::test(start_paused = true)]
async fn rolling_file_with_a_changed_day_is_refused_until_that_day_is_corrected() {
    let api = TestApi::open_for_finance().await;
    set_account(&api).await;
    let first = api.next_day().await;
    let _actors = api.node.actors().await;
    import(&api, first, &message(first, "10,", &["C1,NTRFNONREF//B1"], "11,")).await;
    let second = api.next_day().await;
    assert_eq!(reconciliation(&api, second).await.split(',').next(), Some("1100"));
    let rolling = message(first, "10,", &["C3,NTRFNONREF//B1", "D2,NTRFNONREF//B2"], "11,")
        + &message(second, "11,", &["C5,NTRFNONREF//B3"], "16,");
    assert_eq!(api.execute(upload(second, &rolling)).await.is(422).text("code"), "file_mismatch");
    let pending = api.execute(upload(first, &rolling).token("dev-finance")).await.is(202).text("approval_id");
    let decision = format!("/v1/approvals/{pending}/decision");
    api.post_as("dev-finance-2", &decision, "replace", json!({"approved": true})).await.is(200);
    let run = api.execute(upload(first, &rolling)).await.is(200).text("run_id");
    api.execute(TestRequest::get(format!("/v1/reconciliations/{run}")).header("prefer", "wait=20")).await.is(200);
    import(&api, second, &rolling).await;
    assert_eq!(reconciliation(&api, first).await, "0,1000,300,-200,0,1100,1100,0");
    assert_eq!(reconciliation(&api, second).await, "1100,300,500,-200,-100,1600,1600,0");
}

#[tokio::test(start_paused = true)]
async fn custody_difference_names_the_path_that_applies_it() {
    let api = TestApi::open_for_finance().await;
    set_account(&api).await;
    let day = api.next_day().await;
    let _actors = api.node.actors().await;
    import(&api, day, &message(day, "0,", &["C1,NTRFNONREF//B1"], "1,")).await;
    let page = api.get("/v1/statement-entries?status=unapplied").await.json();
    let difference = format!("/v1/differences/{}", page["entries"][0]["entry_id"].as_str().unwrap());
    let path = api.get(&difference).await.text("cash_application");
    assert!(api.get(&difference).await.text("advice").starts_with("Apply this entry"));
    let body = json!({"allocations": [{"target": "own_funds", "amount_fen": 100}], "note": "paid in"});
    let pending = api.execute(change("POST", &path, body).token(MAKER)).await.is(202).json();
    api.decide(&pending, true, CHECKER).await.is(200);
    assert_eq!(api.get(&difference).await.json()["item_fen"], 0);
}

#[tokio::test(start_paused = true)]
async fn stray_receipt_once_approved_is_paid_to_the_account_that_the_checker_saw() {
    let api = TestApi::open_for_finance().await;
    set_account(&api).await;
    let day = api.next_day().await;
    let _actors = api.node.actors().await;
    import(&api, day, &message(day, "0,", &["C88,NTRFNONREF//B1"], "88,")).await;
    let path = format!("/v1/statement-entries/{}/return", api.state().statement_entries().next().unwrap().id);
    let body =
        json!({"amount_fen": 8800, "name": "张三", "bank": "工商银行", "number": "622200005678", "note": "not ours"});
    let pending = api.execute(change("POST", &path, body).token(MAKER)).await.is(202).json();
    let approval = TestRequest::get("/v1/approvals");
    assert!(api.execute(approval.token(CHECKER)).await.json().to_string().contains("622200005678"));
    api.decide(&pending, true, CHECKER).await.is(200);
    let id = api.state().settlements().next().unwrap().id.to_string();
    assert_eq!(api.get(&format!("/v1/settlements/{id}")).await.text("kind"), "receipt_return");
    let file = api.send("/v1/payout-files", json!({"settlement_ids": [id]})).await.is(201);
    let download = api.get(file.header("location").unwrap()).await;
    assert!(String::from_utf8_lossy(&download.bytes).contains("622200005678"));
}
