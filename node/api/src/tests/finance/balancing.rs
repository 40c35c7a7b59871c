//! Accounting 9.10: maker-checker, and 100 differences resolved by one file.

use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::reconciliation::TakenFile;
use mpss_domain::accounting::reconciliation::matching::Matcher;
use mpss_domain::accounting::reconciliation::their_line::TheirLine;
use mpss_domain::{Verb, command};

use super::*;

impl Shop {
    /// Puts these amounts (fen) in suspense through a bank file with entries that we lack. Returns the differences.
    pub(super) async fn park(&self, amounts: &[u64]) -> Vec<String> {
        self.agree("/v1/agreements/bank", json!({"differences_max_ppm": 1_000_000})).await;
        let day = self.next_day().await;
        let file = TakenFile {
            sha256: [1; 32],
            layout: "canonical".parse().unwrap(),
            layout_version: 0,
            lines: amounts.len() as u64,
            sum: Money::fen(amounts.iter().sum::<u64>().try_into().unwrap()),
            balances: None,
        };
        self.trial
            .propose(Verb::TakeFile(Box::new(command::TakeFile { counterparty: Counterparty::Bank, day, file })))
            .await;
        let state = self.state();
        let run = state.run_of(&Counterparty::Bank, day).unwrap();
        let mut matching = Matcher::new(&state, run);
        for (number, &amount_fen) in (1..).zip(amounts) {
            let their_id = &format!("={number}");
            let line =
                TheirLine { number, kind: "take", their_id, amount_fen, status: "done", day, ..TheirLine::default() };
            matching.their_line(&line);
        }
        for part in matching.finish() {
            self.trial.propose(Verb::RecordMatch(Box::new(part))).await;
        }
        let page = self.get(&format!("/v1/differences?run_id={}&class=theirs_only", run.id)).await.a("DifferencePage");
        let rows = page["differences"].as_array().unwrap();
        rows.iter().map(|row| row["difference_id"].as_str().unwrap().to_owned()).collect()
    }

    async fn suspense(&self) -> Value {
        self.get("/v1/suspense").await.a("Suspense")["balance_fen"].clone()
    }
}

#[tokio::test(start_paused = true)]
async fn large_adjustment_and_its_reversal_each_need_approval() {
    let shop = Shop::open_desk().await;
    let ids = shop.park(&[100_000]).await;
    let asking = change("POST", "/v1/adjustments", json!({"difference_ids": ids, "way": "write_off", "note": "old"}));
    let made = shop.ask(asking.clone()).await.is(201);
    let (id, path) = (made.text("adjustment_id"), made.header("location").unwrap());
    assert_eq!(
        made.json(),
        json!({"adjustment_id": id, "status": "proposed", "fen": 100_000, "act_id": made.text("act_id")})
    );
    assert_eq!(shop.suspense().await, 100_000);

    let queue = shop.ask(Asking::get("/v1/acts").token(CHECKER)).await.is(200).json();
    assert_eq!([&queue[0]["act"], &queue[0]["who"], &queue[0]["reason"]], ["recon.adjust", "cai", "old"]);
    assert_eq!((&queue[0]["lapses_at"], queue[0]["postings"].as_array().unwrap().len()), (&json!(null), 2));
    shop.decide(&made.json(), true, MAKER).await.problem(422, "decided_by_maker");
    shop.decide(&made.json(), true, CHECKER).await.is(200);
    assert_eq!(shop.get(path).await.text("status"), "posted");
    assert_eq!(shop.suspense().await, 0);
    assert_eq!(shop.ask(asking).await.bytes, made.bytes);

    let undoing = shop.ask(change("POST", &format!("{path}/reversal"), json!({})).token(CHECKER)).await.is(201);
    assert_eq!((undoing.text("status").as_str(), shop.suspense().await), ("proposed", json!(0)));
    shop.decide(&undoing.json(), true, CHECKER).await.problem(422, "decided_by_maker");
    shop.decide(&undoing.json(), true, MAKER).await.is(200);
    assert_eq!(shop.suspense().await, 100_000);
    let all = shop.get("/v1/adjustments").await.json();
    let names = [0, 1].map(|place| ["status", "by", "decided_by"].map(|field| &all["adjustments"][place][field]));
    assert_eq!(names, [["reversed", "cai", "jin"], ["posted", "jin", "cai"]]);
    assert_eq!(shop.get(&format!("/v1/differences/{}", ids[0])).await.a("Difference")["status"], "open");

    let journal = shop.get("/v1/reports/journal?account=suspense").await.rows();
    assert_eq!(column(&journal, "reason"), ["parked", "adjustment", "adjustment"]);
    assert_eq!(column(&journal, "credit_fen"), ["100000", "0", "100000"]);
    assert_eq!(column(&shop.get("/v1/reports/ageing").await.rows(), "credit_fen"), ["100000"]);
    let costs = format!("/v1/reports/channel-costs?to={}", BusinessDay(shop.state().open_day().0 - 1));
    assert_eq!(column(&shop.get(&costs).await.rows(), "sum_fen"), ["100000"]);
}

#[tokio::test(start_paused = true)]
async fn difference_file_resolves_valid_lines_together_and_refuses_others() {
    let shop = Shop::open_desk().await;
    let ids = shop.park(&[2_000; 101]).await;
    let page = shop.get(&format!("/v1/differences?limit=60&cursor={}", ids[9])).await.json();
    assert_eq!([&page["differences"][0]["difference_id"], &page["next_cursor"]], [&ids[10], &ids[69]]);
    let list = shop.ask(Asking::get("/v1/differences?status=open").header("accept", "text/csv")).await.is(200);
    let text = std::str::from_utf8(&list.bytes).unwrap();
    assert!(text.contains(",'=7,") && !text.contains(",=7,"), "a spreadsheet formula is escaped");
    let note = "long ".repeat(39) + "note";
    let filled = text.lines().enumerate().map(|(place, line)| {
        let with = |way: &str| format!("{},{way},{note}\n", line.trim_end_matches(','));
        match place {
            0 | 101 => format!("{line}\n"),
            10 => with("forget"),
            20 => with("explain"),
            30 => with("write_off").replace(&ids[29], "D20260101120000000-44-00001"),
            40 => with("write_off").replace(&ids[39], &ids[0]),
            _ => with("write_off"),
        }
    });
    let asking = change("POST", "/v1/difference-files", json!({})).header("content-type", "text/csv");
    let asking = asking.body(filled.collect::<String>() + &"\n".repeat(70_000));
    let told = shop.ask(asking.clone()).await.is(200);
    let result = told.a("DifferenceFileResult");
    assert_eq!(["taken", "refused", "passed_over"].map(|count| &result[count]), [96, 4, 1]);
    let refused = result["lines"].as_array().unwrap().iter().filter(|line| line["status"] == "refused");
    assert_eq!(
        refused.map(|line| json!([line["line"], line["refused"]])).collect::<Value>(),
        json!([
            [11, "invalid_choice"],
            [21, "way_not_possible"],
            [31, "difference_not_found"],
            [41, "difference_over"]
        ])
    );
    let [made] = &result["adjustments"].as_array().unwrap()[..] else { panic!("{result}") };
    assert_eq!((&made["status"], &made["fen"]), (&json!("proposed"), &json!(192_000)));
    shop.decide(made, true, CHECKER).await.is(200);
    assert_eq!(shop.suspense().await, 10_000);
    assert_eq!(shop.ask(asking).await.json(), result, "the same request gets the same response");
}
