//! Risk cases and backtests, with the leader's jobs.

use mpss_compliance::COMPLIANCE;
use mpss_domain::State;
use mpss_domain::compliance::risk::BacktestStatus;

use crate::api::*;

const OFFICER: &str = "dev-compliance";
/// A time after which a transaction no longer waits for its reversal.
const SETTLED_MS: u64 = 11 * 60_000;

/// Opens an account for `payee` and for the two next numbers, which each send it one yuan.
pub(super) async fn two_transfers_to(api: &TestApi, payee: u64) -> String {
    let account = api.account(payee, 0).await;
    for payer in [payee + 1, payee + 2] {
        api.account(payer, 10).await;
        let body = json!({
            "payer_msisdn": local(payer).to_string(), "payee_msisdn": local(payee).to_string(), "amount": "1.00",
            "payment_password": TEST_PASSWORD,
        });
        api.post("/v1/transfers", &format!("transfer-{payer}"), body).await.is(201);
    }
    api.node.advance_time(SETTLED_MS).await;
    account
}

async fn read(api: &TestApi, path: &str) -> Value {
    api.execute(TestRequest::get(path).token(OFFICER)).await.is(200).json()
}

#[tokio::test(start_paused = true)]
async fn case_is_raised_once_hidden_from_its_subject_and_leads_to_a_freeze_and_a_report() {
    let api = TestApi::open().await;
    api.set_policy("risk.enabled=true risk.many_to_one.payers=2").await;
    let account = two_transfers_to(&api, 1).await;
    let actors = api.node.actors_with_jobs(COMPLIANCE.jobs).await;
    let id = api.node.until("the first case", |state| state.risk_cases().next().map(|case| case.id)).await;
    drop(actors);
    two_transfers_to(&api, 11).await;
    let _actors = api.node.actors_with_jobs(COMPLIANCE.jobs).await;
    api.node.until("the second case", |state| state.risk_cases().nth(1).map(|case| case.id)).await;

    let (path, work_order) = (format!("/v1/risk-cases/{id}"), format!("/v1/work-orders/{id}"));
    let first = read(&api, "/v1/risk-cases?status=open&limit=1").await;
    assert_eq!((&first["total"], &first["next_cursor"]), (&json!(2), &json!(id.to_string())));
    let second = read(&api, &format!("/v1/risk-cases?status=open&limit=1&cursor={id}")).await;
    assert!(second["cases"][0]["case_id"] != id.to_string() && second["next_cursor"].is_null(), "{second}");
    let case = read(&api, &path).await;
    assert_eq!((&case["hits"], &case["subject"]["numbers"]), (&json!(1), &json!([local(1).masked()])));
    assert_eq!(case["summary"]["zh"], "该客户在 1 分钟内收到 2 名付款人的转账，共 2.00 元。");
    assert_eq!(case["evidence"][1]["other_msisdn"], local(3).masked());
    assert_eq!(case["actions"], json!(["false_alarm", "confirm", "report", "freeze", "ignore"]));

    // Neither the subject nor customer service finds the work order.
    for request in [TestRequest::get(&work_order), TestRequest::get("/v1/work-orders")] {
        for caller in [request.clone().subscriber(local(1)), request.token("dev-supervisor")] {
            let response = api.execute(caller).await;
            assert!(response.status == 404 || response.json()["work_orders"] == json!([]), "{}", response.json());
        }
    }
    api.execute(TestRequest::get(&path).token("dev-supervisor")).await.problem(403, "not_permitted");
    assert_eq!(read(&api, &work_order).await["actions"], json!(["note", "attach", "assign"]));

    api.post_as(OFFICER, &format!("{path}/freeze"), "freeze", json!({"reason": "source of funds"})).await.is(200);
    let account = account.to_string().parse().unwrap();
    let debit = mpss_domain::compliance::blocklist::Flow::Debit;
    assert!(
        api.node.context.replica.read(|state| state.account_block(account, debit).is_some_and(|entry| entry.is_freeze))
    );
    let report = json!({"receipt_number": "STR-42", "reason": "filed for 440106199003077318"});
    let pending = api.post_as(OFFICER, &format!("{path}/report"), "report", report).await.is(202).json();
    let reason = api.node.context.replica.read(|state| state.approval_requests().last().unwrap().reason.clone());
    assert!(reason.starts_with("filed") && !reason.contains("19900307"), "{reason}");
    let approval = format!("/v1/approvals/{}", pending["approval_id"].as_str().unwrap());
    api.execute(TestRequest::get(&approval).token("dev-supervisor")).await.is(404);
    api.post_as("dev-compliance-2", &format!("{approval}/decision"), "check", json!({"approved": true})).await.is(200);
    let case = read(&api, &path).await;
    assert_eq!((&case["status"], &case["receipt_number"]), (&json!("reported"), &json!("STR-42")));
    let decision = json!({"status": "false_alarm", "reason": "a mistake"});
    api.post_as(OFFICER, &format!("{path}/decision"), "late", decision).await.problem(422, "risk_case_decided");

    let rules = read(&api, "/v1/risk-rules").await;
    let expected = json!({
        "pattern": "many_to_one", "is_enabled": true, "hits": 2, "open": 1, "false_alarms": 0, "confirmed": 0,
        "reported": 1, "false_alarm_percent": 0,
    });
    assert_eq!(rules["rules"][2], expected);
    api.node.context.replica.view().check_all().unwrap();
}

#[tokio::test(start_paused = true)]
async fn backtest_shows_the_cases_of_other_thresholds_and_opens_none() {
    let api = TestApi::open().await;
    let from = api.node.context.replica.read(State::now).business_day();
    two_transfers_to(&api, 1).await;
    let body = |file: &str| json!({"policy_file": file, "from": from.to_string(), "to": from.next().to_string()});
    let (path, lower) = ("/v1/risk-backtests", "[risk.many_to_one]\npayers = 2\n");
    api.post_as(OFFICER, path, "invalid", body("[risk]\nunknown = 1\n")).await.problem(400, "invalid_policy");
    api.post_as("dev-auditor", path, "auditor", body(lower)).await.problem(403, "not_permitted");
    api.post_as(OFFICER, path, "first", body("")).await.is(201);
    assert_eq!(api.post_as(OFFICER, path, "second", body(lower)).await.is(201).json()["number"], 2);
    assert_eq!(read(&api, "/v1/risk-backtests/1").await["status"], "replaced");
    for (number, status, code) in [
        ("3", 404, "backtest_not_found"),
        ("2147483647", 404, "backtest_not_found"),
        ("2147483648", 400, "out_of_range"),
        ("0", 400, "out_of_range"),
    ] {
        let unknown = format!("{path}/{number}");
        api.execute(TestRequest::get(&unknown).token(OFFICER)).await.problem(status, code);
    }

    let _actors = api.node.actors_with_jobs(COMPLIANCE.jobs).await;
    let is_done = |state: &State| state.backtests().any(|row| row.status == BacktestStatus::Done).then_some(());
    api.node.until("the result", is_done).await;
    let result = read(&api, "/v1/risk-backtests/2").await;
    assert_eq!(result["rules"][2], json!({"pattern": "many_to_one", "hits": 1, "cases": 1, "actual_cases": 0}));
    assert_eq!(result["cases"][0]["subject"]["numbers"], json!([local(1).masked()]));
    let state = api.node.context.replica.view();
    assert_eq!((state.risk_cases().count(), state.compliance_policy().risk.many_to_one.payers), (0, 20));
}

#[tokio::test(start_paused = true)]
async fn backtest_that_keeps_panicking_is_marked_failed_and_not_resumed() {
    mpss_mutants::Mutant::BacktestPanics.plant();
    let api = TestApi::open().await;
    let today = api.node.context.replica.read(State::open_day);
    let thresholds = api.node.context.replica.read(|state| state.compliance_policy().risk_thresholds());
    let start = mpss_domain::command::StartBacktest { thresholds, from: today, to: today };
    api.node.propose(mpss_domain::Command::StartBacktest(Box::new(start))).await;
    let job = || api.node.context.env.supervisor.tasks().into_iter().find(|task| task.name == "risk backtests");

    let actors = api.node.actors_with_jobs(COMPLIANCE.jobs).await;
    let is_running_after_three_failures = || job().is_some_and(|job| job.failures >= 3 && job.running == 1);
    mpss_test_province::eventually("the job has failed three times", is_running_after_three_failures).await;
    assert_eq!(read(&api, "/v1/risk-backtests/1").await["status"], "failed");
    actors.stop().await;

    let _next_leader = api.node.actors_with_jobs(COMPLIANCE.jobs).await;
    mpss_test_province::eventually("the job runs", is_running_after_three_failures).await;
    api.node.advance_time(1_000).await;
    assert_eq!(job().unwrap().failures, 3);
}

#[tokio::test(start_paused = true)]
async fn job_that_returns_errors_for_half_an_hour_is_marked_failed() {
    let api = TestApi::open().await;
    let context = &api.node.context;
    let today = context.replica.read(State::open_day);
    let thresholds = context.replica.read(|state| state.compliance_policy().risk_thresholds());
    let start = mpss_domain::command::StartBacktest { thresholds, from: today, to: today };
    api.node.propose(mpss_domain::Command::StartBacktest(Box::new(start))).await;
    let mut errors = mpss_core::jobs::Errors::default();
    for minutes in (0..=30).step_by(5) {
        assert_eq!(read(&api, "/v1/risk-backtests/1").await["status"], "running", "after {minutes} minutes");
        errors.record(context, mpss_domain::jobs::Job::Backtest(1), "the journal cannot be read").await;
        tokio::time::advance(std::time::Duration::from_secs(300)).await;
    }
    assert_eq!(read(&api, "/v1/risk-backtests/1").await["status"], "failed");
}
