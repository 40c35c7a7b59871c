//! Custody statements as banks send them, and the figures of each day (accounting 6.5).

use super::*;

pub(super) const ACCOUNT: &str = "4400000001";

pub(super) fn date(day: BusinessDay) -> String {
    day.to_string().replace('-', "").split_off(2)
}

/// Returns the upload of an MT940 statement that opens with 100,000.00 and has a debit of 1.00 on each of `debits`.
fn statement(account: &str, [first, last]: [BusinessDay; 2], debits: &[BusinessDay]) -> TestRequest {
    let entries: Vec<_> = debits.iter().map(|day| format!(":61:{}D1,00NTRFNONREF//B{}\n", date(*day), day.0)).collect();
    let opened = date(first);
    let closed = date(last);
    let closing = 100_000 - debits.len();
    let entries = entries.concat();
    let text = format!(
        ":20:S\n:25:{account}\n:28C:1\n:60F:C{opened}CNY100000,00\n{entries}:62F:C{closed}CNY{closing},00\n-\n"
    );
    let path = format!("/v1/reconciliations/custody/files?day={last}");
    TestRequest { method: "POST", ..TestRequest::get(path) }.body(text.as_str())
}

pub(super) async fn set_account(api: &TestApi) {
    let account = json!({"name": "移动支付平台", "bank": "工商银行", "number": ACCOUNT});
    api.agree("/v1/accounting-policy", json!({"custody_account": account})).await;
}

#[tokio::test(start_paused = true)]
async fn custody_statement_of_another_account_is_refused() {
    let api = TestApi::open_for_finance().await;
    let day = api.next_day().await;
    let foreign = statement("9999000011112222", [day; 2], &[]);
    api.execute(foreign.clone()).await.problem(422, "custody_account_missing");
    set_account(&api).await;
    assert_eq!(api.execute(foreign).await.is(422).text("code"), "file_mismatch");
    assert_eq!(api.get(&format!("/v1/custody/{day}")).await.json()["strict"], "unknown");
}

#[tokio::test(start_paused = true)]
async fn custody_statement_of_two_days_gives_each_its_balance_and_debits() {
    let api = TestApi::open_for_finance().await;
    set_account(&api).await;
    let days = [api.next_day().await, api.next_day().await];
    let _actors = api.node.actors().await;
    let run = api.execute(statement(ACCOUNT, days, &days)).await.is(202).text("run_id");
    api.execute(TestRequest::get(format!("/v1/reconciliations/{run}")).header("prefer", "wait=20")).await.is(200);
    for (day, debited) in days.into_iter().zip([100, 200]) {
        let figures = api.get(&format!("/v1/custody/{day}")).await.json();
        assert_eq!(figures["balance_fen"], 10_000_000 - debited);
        assert_eq!(figures["unexplained_fen"], debited);
    }
    let overlapping = api.execute(statement(ACCOUNT, [days[0]; 2], &days[..1])).await;
    assert_eq!(overlapping.is(422).text("code"), "file_mismatch");
}

#[tokio::test(start_paused = true)]
async fn custody_statement_created_before_its_day_ended_does_not_pass() {
    let api = TestApi::open_for_finance().await;
    set_account(&api).await;
    let day = api.next_day().await;
    let _actors = api.node.actors().await;
    let on = date(day);
    let path = format!("/v1/custody/{day}");
    for (time, strict) in [("1400", "unknown"), ("2359", "passed")] {
        let text =
            format!(":25:{ACCOUNT}\n:13D:{on}{time}\n:60F:C{on}CNY900015,\n:61:{on}D15,NCHG\n:62F:C{on}CNY900000,\n");
        let run = api.execute(statement(ACCOUNT, [day; 2], &[]).body(text.as_str())).await.is(202).text("run_id");
        api.execute(TestRequest::get(format!("/v1/reconciliations/{run}")).header("prefer", "wait=20")).await.is(200);
        let figures = api.get(&path).await.json();
        assert_eq!((&figures["strict"], &figures["charges"][0]["fen"]), (&json!(strict), &json!(1500)));
    }
}

#[tokio::test(start_paused = true)]
async fn camt_statement_in_the_inbox_is_imported_without_an_agreement() {
    let node = TestNode::start_with(|settings| settings.accounting.inbox = "inbox".into()).await;
    let api = TestApi::with_node(node, |_| {});
    api.next_day().await;
    set_account(&api).await;
    let day = api.next_day().await;
    let balances = ["OPBD", "CLBD"].map(|code| {
        format!(
            "<Bal><Tp><CdOrPrtry><Cd>{code}</Cd></CdOrPrtry></Tp><Amt Ccy='CNY'>12.34</Amt>\
             <CdtDbtInd>CRDT</CdtDbtInd><Dt><Dt>{day}</Dt></Dt></Bal>"
        )
    });
    let text = format!(
        "<Document><BkToCstmrStmt><Stmt><Acct><Id><Othr><Id>{ACCOUNT}</Id></Othr></Id></Acct>{}\
         </Stmt></BkToCstmrStmt></Document>",
        balances.concat()
    );
    let inbox = api.node.dir.path().join("inbox");
    std::fs::create_dir_all(&inbox).unwrap();
    std::fs::write(inbox.join(format!("RECON-custody-{day}-1.xml")), text).unwrap();
    std::fs::write(inbox.join(format!("RECON-custody-{day}-1.xml.ok")), "").unwrap();
    let _actors = api.node.actors().await;
    let run = api.node.until("the import", |state| state.runs().next().map(|run| run.id)).await;
    api.execute(TestRequest::get(format!("/v1/reconciliations/{run}")).header("prefer", "wait=20")).await.is(200);
    assert_eq!(api.get(&format!("/v1/custody/{day}")).await.json()["balance_fen"], 1234);
}

#[tokio::test(start_paused = true)]
async fn bank_charges_are_paged_largest_first() {
    let api = TestApi::open_for_finance().await;
    set_account(&api).await;
    let day = api.next_day().await;
    let _actors = api.node.actors().await;
    let on = date(day);
    let entries = format!(":61:{on}D2,NCHG\n:61:{on}D10,NCHG\n:61:{on}D3,NCHG\n");
    let text = format!(":25:{ACCOUNT}\n:60F:C{on}CNY900015,\n{entries}:62F:C{on}CNY900000,\n");
    let run = api.execute(statement(ACCOUNT, [day; 2], &[]).body(text.as_str())).await.is(202).text("run_id");
    api.execute(TestRequest::get(format!("/v1/reconciliations/{run}")).header("prefer", "wait=20")).await.is(200);
    let charges = api.walk_pages(&format!("/v1/custody/{day}"), "charges").await;
    let walked: Vec<_> = charges.iter().map(|row| row["fen"].as_i64().unwrap()).collect();
    assert_eq!(walked, [1_000, 300, 200]);
}
