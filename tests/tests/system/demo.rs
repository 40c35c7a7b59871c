//! `mpss demo` and `mpss sandbox` as a user runs them: every step is printed, the ledgers balance, and a deliberate
//! ledger bug is detected.

use std::path::Path;
use std::process::{Command, Output, Stdio};
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use mpss_client::{Client, Request, Response};
use mpss_server::development;
use mpss_tests::fixture::{TIMEOUT, TestDir};
use mpss_tests::poll::until;
use mpss_tests::process::Process;
use mpss_tests::{binary, reaper};
use serde_json::{Value, json};
use unicode_width::UnicodeWidthStr;

/// Business time at which every demo and sandbox starts, far from the day cut.
const STARTS_AT: &str = "2026-11-23T12:00:00+08:00";

fn run(mpss: &Path, arguments: &[&str]) -> Output {
    let data = TestDir::create();
    let child = Command::new(mpss)
        .args(["demo", "--starts-at", STARTS_AT, "--data-dir", data.path().to_str().expect("a plain path")])
        .args(arguments)
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("mpss starts");
    let pid = child.id();
    reaper::register(pid);
    let output = child.wait_with_output().expect("it ends");
    reaper::unregister(pid);
    output
}

fn printed(output: &Output) -> String {
    format!("{}\n{}", String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr))
}

/// Required steps, each with the fragments that one output line must contain.
const STEPS: &[(&str, &[&str])] = &[
    ("products are reviewed by a second user", &["reviews its own upload", "decided_by_maker"]),
    ("accounts are opened, money comes in", &["opens an account", "tops up", "+500.00"]),
    ("a local purchase", &["陈静 广东", "buys 体彩大乐透", "paid, delivered"]),
    ("the same product refused to a visitor", &["李娜 北京", "tries 体彩大乐透", "in 广东", "not_visible"]),
    ("a roaming purchase refused to locals", &["陈静 广东", "tries 机场贵宾厅", "not_visible"]),
    ("a roaming purchase by a visitor", &["李娜 北京", "buys 机场贵宾厅", "debited at home 北京"]),
    ("a national purchase from Beijing", &["全国话费卡", "in 北京", "debited at home 北京"]),
    ("a national purchase from Guangdong", &["全国话费卡", "in 广东", "debited at home 广东"]),
    ("a national purchase from Sichuan", &["全国话费卡", "in 四川", "debited at home 四川"]),
    ("a transfer between provinces", &["陈静 广东", "sends 张丽", "in 四川"]),
    ("a forwarded purchase by SMS", &["李娜 北京", "buys 机场贵宾厅 by SMS", "paid once", "-80.00"]),
    ("a national purchase by voice", &["张丽 四川", "buys 全国话费卡 by voice", "paid once", "-50.00"]),
    ("a purchase on the phone bill", &["陈静 广东", "体彩大乐透", "on the phone bill: paid, delivered"]),
    ("the balance at the ISMP", &["ISMP", "1000.00 → 994.00"]),
    ("a real-time card", &["李娜 北京", "from the bank: debited at home 北京"]),
    ("a pre-freeze card", &["刘洋 四川", "from the bank: debited at home 四川"]),
    ("the balances at the bank", &["银行", "10000.00 → 9920.00"]),
    ("a card of the second bank", &["bank:icbc", "10000.00 → 9990.00"]),
    ("a purchase from the default account", &["吴芳 广东", "naming no account", "paid, delivered"]),
    ("a wallet's remainder at the ISMP", &["ISMP", "1000.00 → 998.37"]),
    ("the monthly bill", &["吴芳 广东", "0.37 in, 0.37 out, 0.00 left"]),
    ("an order of the UPP", &["李娜 北京", "buys 机票 at the UPP", "debited at home 北京", "-26.00"]),
    ("it is delivered and confirmed", &["统一支付平台", "UPP-1-0: its SP delivers, and it confirms"]),
    ("another one is reversed", &["统一支付平台", "UPP-2-0: its SP refuses, and it reverses", "+18.00"]),
    ("and never paid again", &["requests UPP-2-0 again", "already_reversed"]),
    ("what the UPP is owed", &["due_to:upp", "-26.00"]),
    ("a wallet moves to the UPP", &["罗平 四川", "moves the wallet to the UPP: the UPP has 60.00"]),
    ("and pays a transfer there", &["罗平 四川", "the UPP has 0.00", "-80.00"]),
    ("a free product", &["buys 开奖提醒", "delivered"]),
    ("a one-time payment code", &["陈静 广东", "requests a payment code: 5144"]),
    ("a charge above the code's amount", &["地铁闸机", "amount_above_code"]),
    ("a gate that is paid by it", &["地铁闸机", "paid by 陈静, opens", "-3.00"]),
    ("a code that was used", &["地铁闸机", "payment_code_used"]),
    ("a bill is queried", &["queries bill", "86.50 due"]),
    ("a bill is paid", &["buys 电费", "paid, delivered", "-86.50"]),
    ("a bill is not paid again", &["电费", "bill_paid"]),
    ("a card is sold and shown", &["sees the card", "the same card"]),
    ("a card that is out of stock", &["游戏点卡", "out_of_stock"]),
    ("a ticket lets one in", &["checks it: 话剧票", "let in"]),
    ("a ticket checked twice", &["checks it again (first:", "ticket_used"]),
    ("a refunded ticket", &["ticket_void"]),
    ("an award", &["陈静 广东", "wins: prize 50.00", "+50.00"]),
    ("the same award again", &["the same award, paid once"]),
    ("too little money", &["insufficient_funds"]),
    ("the per-payment limit", &["per_payment_limit_exceeded"]),
    ("the daily limit", &["daily_limit_exceeded"]),
    ("a wrong password", &["wrong password 1", "wrong_password"]),
    ("a locked password", &["right password", "password_locked"]),
    ("an unassigned number", &["unknown_number"]),
    ("another operator's number", &["foreign_operator"]),
    ("a suspended SP", &["sp_suspended"]),
    ("the same request again", &["sends the same request again", "paid once"]),
    ("the same request id with other content", &["duplicate_request"]),
    ("an SP that refuses", &["电影票", "not delivered, reversed"]),
    ("an SP that stays silent", &["夜宵", "not delivered, reversed"]),
    ("a partial refund", &["gets 30.00 of order", "+30.00"]),
    ("more refunded than paid", &["refund_exceeds_paid"]),
    ("a frozen account", &["刘洋 四川", "account_frozen"]),
    ("money that comes back to a frozen account", &["刘洋 四川", "gets 50.00 of order"]),
    ("the reason for a failed roaming purchase", &["客服 北京", "asks why:", "yuan was too low for 560.00 yuan"]),
    ("a complaint is opened", &["李娜 北京", "complains", "both deadlines"]),
    ("and solved", &["客服 北京", "solves the complaint"]),
    ("the password of a number's former owner", &["old password", "wrong_password"]),
    ("the former owner's balance", &["approves the claim", "+60.00"]),
    ("guessed codes", &["guesses again", "sms_codes_locked"]),
    ("a replayed bank request", &["not credited again"]),
    ("the replay with another request id", &["new request id", "bad_signature"]),
    ("an employee acting alone", &["approves it alone", "decided_by_maker"]),
    ("a flipped bit", &["44-3 scrubs", "repaired from another replica"]),
    ("a leader killed", &["leader 44-", "killed after"]),
    ("another leads", &["leads now"]),
    ("nothing lost", &["acknowledged purchases are there, each delivered once"]),
    ("the books", &["wallets", "-"]),
    ("clearing", &["due_to:44", "-210.00"]),
    ("debits and credits", &["debits equal credits in each of 4 books"]),
    ("clearing nets to zero", &["clearing nets to zero"]),
    ("replicas agree", &["12 replicas agree"]),
    ("a settlement net of fees and a chargeback", &["bank:icbc", "less fees of 1.20", "+188.80"]),
    ("a rejected payout file", &["cancels a payout file"]),
    ("debts between provinces", &["北京 11", "pays its net debts", "-260.00"]),
    ("a combined transfer", &["one transfer pays two settlements", "+198.74"]),
    ("a returned payout", &["南方电网", "is owed its payout again", "+86.50"]),
    ("a fee sweep", &["sweeps the net income"]),
    ("the custody check", &["covers client funds"]),
    ("vouchers", &["voucher lines"]),
    ("a company's mandate", &["银行", "confirms the direct-debit mandate"]),
    ("a backdated member", &["曾亮", "covered for 50.00 a month from 2026-10"]),
    ("a prepayment", &["示例物流", "earns a bonus of 20.00", "+1000.00"]),
    ("an invalid line of a bill file", &["line 20 rejected", "invalid_choice"]),
    ("a bill covered by item", &["郑凯", "expiring credit 20.00, own part 7.00", "+71.40"]),
    ("a bill covered in full", &["冯媛", "expiring credit 20.00, own part 0.00", "+78.40"]),
    ("a bill covered up to an amount", &["曾亮", "expiring credit 60.00, own part 0.00", "+38.40"]),
    ("a bill with a capped item", &["谢婷", "expiring credit 0.00, own part 24.40", "+74.00"]),
    ("a member opts out", &["曾亮", "sends TC"]),
    ("a member of another province", &["member_elsewhere"]),
    ("the termination of a covered product", &["covered_by_corporate"]),
    ("a provisional statement", &["示例物流", "1201.20 less bonus", "collected on 2026-12-05", "-181.20"]),
    ("the bonus as an expense", &["the operator's expense", "-20.00"]),
    ("the credits in the ISMP's file", &["the ISMP's has 5 credits"]),
    ("a policy that its maker cannot approve", &["applies the policy", "decided_by_maker"]),
    ("and that a checker approves", &["财务复核", "policy version", "is active"]),
    ("a purchase with the password", &["潘悦", "the password is enough", "-1000.00"]),
    ("step-up authentication", &["潘悦", "with an SMS code too", "-250.00"]),
    ("a name that differs", &["马骏", "identity_differs"]),
    ("the cap of tier I over two numbers", &["马骏", "on both numbers", "identity_required"]),
    ("an earned tier", &["马骏", "earns tier II", "-125.00"]),
    ("a suspicious pattern", &["交易监测", "2850.00 yuan to one payee in 3 debits"]),
    ("a freeze from the case", &["蒋涛", "transaction_not_allowed"]),
    ("a withdrawal", &["withdraws to the bound card", "-150.00"]),
    ("a held refund", &["the refund is held"]),
    ("the blocklist", &["贾仁", "transaction_not_allowed"]),
    ("a reported case", &["合规专员", "receipt STR-0001"]),
    ("a backtest", &["合规专员", "missed both cases"]),
    ("a till without a barcode licence", &["岭南茶行", "barcode_licence_missing"]),
    ("a sale at a till", &["收银机", "needed no password", "-36.00"]),
    ("a till's reversal", &["收银机", "reverses that sale", "+58.00"]),
    ("a payment at a sign", &["沈蓝", "scans the sign", "-20.00"]),
    ("the limit at signs", &["沈蓝", "sign_limit_exceeded"]),
    ("a flagged product", &["岭南茶行", "flagged for the reviewer"]),
    ("the limit of a grade", &["沈蓝", "sp_limit_exceeded"]),
    ("the disclosures", &["reads the disclosures", "topics"]),
    ("an automatic limit", &["grade D, and 500.00 a day"]),
    ("the regulator's report", &["the regulator's report of 2026-11"]),
    ("the former policy", &["restores the former policy"]),
];

/// Joins the wrapped lines of each step into one line.
fn whole_steps(text: &str) -> Vec<String> {
    const FIGURES_FROM: usize = 81;
    let mut steps: Vec<(String, String)> = Vec::new();
    for line in text.lines() {
        match (steps.last_mut(), line.strip_prefix(&" ".repeat(32))) {
            (Some((words, _)), Some(more)) => {
                words.push(' ');
                words.push_str(more);
            }
            _ => {
                let at = line.char_indices().find(|(at, _)| line[..*at].width() >= FIGURES_FROM);
                let (words, figures) = line.split_at(at.map_or(line.len(), |(at, _)| at));
                steps.push((words.trim_end().to_owned(), figures.to_owned()));
            }
        }
    }
    steps.into_iter().map(|(words, figures)| format!("{words} {figures}")).collect()
}

#[test]
fn scripted_day_prints_all_steps_and_succeeds() {
    let output = run(binary::mpss(), &["--once"]);
    let text = printed(&output);
    assert!(output.status.success(), "{:?}\n{text}", output.status);
    let wide: Vec<_> = text.lines().filter(|line| line.contains('✓') && line.width() > 100).collect();
    assert!(wide.is_empty(), "wider than a terminal: {wide:#?}");
    let steps = whole_steps(&text);
    let shown = |words: &[&str]| steps.iter().any(|line| words.iter().all(|word| line.contains(word)));
    let missing: Vec<_> = STEPS.iter().filter(|(_, words)| !shown(words)).map(|(step, _)| step).collect();
    assert!(missing.is_empty(), "not printed: {missing:?}\n{text}");
    let timed = text.lines().filter(|line| line.contains('✓') && line.trim_end().ends_with(" ms")).count();
    assert!(timed > 40, "steps say how long they took: {timed} do\n{text}");
}

#[test]
fn broken_ledger_is_detected() {
    let output = run(binary::mpss(), &["--break", "books"]);
    let text = printed(&output);
    assert_eq!(output.status.code(), Some(1), "{text}");
    assert!(
        text.contains("due_") || text.contains("clearing") || text.contains("invariant"),
        "it does not say what is wrong\n{text}"
    );
}

/// Runs `mpss demo --flow`, and returns its output, its HTML report and its JUnit report.
fn run_flows(arguments: &[&str]) -> (Output, String, String) {
    let dir = TestDir::create();
    let [report, junit] = ["flows.html", "flows.xml"].map(|name| dir.path().join(name).display().to_string());
    let mut arguments = arguments.to_vec();
    arguments.extend(["--report", report.as_str(), "--junit", junit.as_str()]);
    let output = run(binary::mpss(), &arguments);
    let read = |path: &str| std::fs::read_to_string(path).unwrap_or_else(|_| panic!("no {path}\n{}", printed(&output)));
    let (report, junit) = (read(&report), read(&junit));
    let ordinary = dir.path().join("ordinary");
    std::fs::write(&ordinary, "").expect("a writable directory");
    let permissions = |path: &Path| path.metadata().expect("it exists").permissions();
    for name in ["flows.html", "flows.xml"] {
        assert_eq!(permissions(&dir.path().join(name)), permissions(&ordinary), "{name} must follow the user's umask");
    }
    (output, report, junit)
}

#[test]
fn all_flows_pass_and_their_report_shows_every_link() {
    let (output, report, junit) = run_flows(&["--flow", "all"]);
    let text = printed(&output);
    assert!(output.status.success() && text.contains("16 of 16 flows passed"), "{text}");
    assert!(junit.contains("6.5.4") && !junit.contains("<failure") && !junit.contains("<error"), "{junit}");
    let messages = [
        "POST /v1/orders",
        "POST /peer/v1/payments",
        "chargeAmount",
        "notifyDelivery",
        "/webhooks deliver",
        "/ismp/v1/",
        "response code 00",
        "POST /v1/upp/payments",
        "submit_sm",
    ];
    let missing: Vec<_> = messages.into_iter().filter(|message| !report.contains(message)).collect();
    assert!(missing.is_empty(), "not in the report: {missing:?}");
    assert!(!report.contains("482913"), "the report shows the payment password");
    for background in ["/peer/v1/directory", "/peer/v1/audit-checkpoints", "/peer/v1/statistics"] {
        assert!(!report.contains(background), "{background}");
    }
}

#[test]
fn flow_with_broken_clearing_is_reported_as_failed() {
    let (output, _, junit) = run_flows(&["--flow", "6.3.3", "--break", "books"]);
    let text = printed(&output);
    assert_eq!(output.status.code(), Some(1), "{text}");
    assert!(text.contains("✗ 6.3.3") && text.contains("0 of 1 flows passed"), "{text}");
    assert!(junit.contains("<failure") && !junit.contains("<error"), "{junit}");
}

/// Returns the path of a built-in scenario of the simulator.
fn scenario_file(name: &str) -> String {
    format!("{}/../simulations/scenarios/{name}.toml", env!("CARGO_MANIFEST_DIR"))
}

#[test]
fn races_have_the_same_results_as_on_virtual_time() {
    let (output, report, _) = run_flows(&["--flow", &scenario_file("races")]);
    assert!(output.status.success(), "{}", printed(&output));
    for text in ["fault begins: drop payment.response", "fault begins: crash 44-", "is certified in 00"] {
        assert!(report.contains(text), "{text}");
    }
}

#[test]
#[ignore = "full tier: a province gives a payment up after 30 s"]
fn payment_that_its_reversal_overtakes_debits_nothing() {
    let (output, ..) = run_flows(&["--flow", &scenario_file("overtaking")]);
    assert!(output.status.success(), "{}", printed(&output));
    assert!(printed(&output).contains("release payment"), "a file without cases lists its steps");
}

#[test]
fn step_that_real_nodes_cannot_perform_is_refused_with_its_line() {
    let dir = TestDir::create();
    let file = dir.path().join("pause.toml");
    std::fs::write(&file, "topology.provinces = [\"44\"]\nsteps = '''\nheal\npause 44-1\n'''").expect("written");
    let output = run(binary::mpss(), &["--flow", &file.display().to_string()]);
    let text = printed(&output);
    assert!(output.status.code() == Some(2) && text.contains("line 4: the demo cannot pause a node"), "{text}");
}

/// A running demo or sandbox whose business time started at noon on 2026-11-23.
struct RunningDemo {
    _process: Process,
    _dir: TestDir,
    ready: Value,
    client: Client,
    keys: AtomicU32,
}

impl RunningDemo {
    async fn start(subcommand: &str) -> Self {
        let dir = TestDir::create();
        let [file, data] = ["ready.json", "nation"].map(|name| dir.path().join(name).display().to_string());
        let mut arguments = vec![subcommand, "--starts-at", STARTS_AT, "--ready-file", &file];
        if subcommand == "demo" {
            arguments.extend(["--data-dir", &data]);
        }
        let process = Process::new(subcommand, binary::mpss(), &arguments, &dir.path().join("printed"));
        process.start();
        let read = async || std::fs::read(&file).map_err(|_| process.log());
        let ready = serde_json::from_slice(&until("it is ready", Duration::from_mins(3), read).await).expect("JSON");
        Self {
            _process: process,
            _dir: dir,
            ready,
            client: development::client("test").recording(),
            keys: AtomicU32::new(0),
        }
    }

    fn simulator(&self, name: &str) -> &str {
        self.ready["simulators"][name].as_str().expect("its address")
    }

    fn urls(&self) -> Vec<String> {
        serde_json::from_value(self.ready["provinces"]["44"].clone()).expect("addresses")
    }

    async fn post(&self, urls: &[String], path: &str, body: Value) -> Response {
        let request = Request::post(path, body).with_key(format!("key-{}", self.keys.fetch_add(1, Ordering::Relaxed)));
        let response = self.client.send_within(urls, &request, TIMEOUT).await.expect("a response");
        assert!(response.is_success(), "{path}: {}", response.body);
        response
    }

    async fn set_clock(&self, body: Value) -> Response {
        let client = development::client("test").recording().with_attempt_timeout(TIMEOUT);
        client.send_once(self.simulator("clock"), &Request::put("/simulator/clock", body)).await.expect("a response")
    }

    /// Returns the kind and amount of each line in a party's reconciliation file, including the total.
    async fn records(&self, party: &str, day: &str) -> Vec<String> {
        let client = reqwest::Client::builder().no_proxy().build().expect("a client");
        let response = client.get(format!("{}/simulator/books/{day}", self.simulator(party))).send().await;
        let file = response.and_then(reqwest::Response::error_for_status).expect("a file").text().await.expect("text");
        let lines = file.lines().skip(1).map(|line| line.split(',').collect::<Vec<_>>());
        lines.map(|cells| format!("{} {}", cells[1], cells[5])).collect()
    }
}

#[tokio::test]
async fn sandbox_controls_clock_and_nodes_and_serves_sp_records() {
    let sandbox = RunningDemo::start("sandbox").await;
    let (urls, clock) = (sandbox.urls(), [sandbox.simulator("clock").to_owned()]);
    let purchase = json!({
        "msisdn": sandbox.ready["subscribers"]["yes"][0], "product_id": sandbox.ready["product_id"], "quantity": 4,
        "account_kind": "virtual", "payment_password": sandbox.ready["payment_password"], "channel": "app",
    });
    let order = sandbox.post(&urls, "/v1/orders", purchase).await.expect_text("order_id");
    assert!(order.starts_with("O2026112304"), "{order}");
    let delivered = async || {
        let shown = sandbox.client.send_once(&urls[0], &Request::get(format!("/v1/orders/{order}"))).await?;
        if shown.body["status"] == "delivered" { Ok(()) } else { Err(shown.body.to_string()) }
    };
    until("a webhook signed with the system clock is accepted", TIMEOUT, delivered).await;

    sandbox.post(&clock, "/simulator/nodes/44-1/stop", json!({})).await;
    assert!(sandbox.client.send_once(&urls[0], &Request::get("/healthz")).await.is_err());
    assert_eq!(sandbox.set_clock(json!({ "at": "2026-11-24T00:10:00+08:00" })).await.status, 200);
    assert_eq!(sandbox.set_clock(json!({ "at": "2026-11-23T13:00:00+08:00" })).await.code(), "clock_only_forward");
    assert_eq!(sandbox.set_clock(json!({ "at": "2026-11-25T00:00:00Z", "province": "51" })).await.status, 400);
    sandbox.post(&clock, "/simulator/nodes/44-1/start", json!({})).await;

    let refund = json!({ "amount": "1.00", "reason": "buyer request" });
    sandbox.post(&urls[..1], &format!("/v1/orders/{order}/refunds"), refund).await;
    assert_eq!(sandbox.records("sp", "2026-11-23").await, ["sale 400", "total 400"]);
    assert_eq!(sandbox.records("sp", "2026-11-24").await, ["refund 100", "total 100"]);
}

#[tokio::test]
async fn demo_bank_and_upp_records_follow_the_clock() {
    const MSISDN: &str = "13300046201";
    let demo = RunningDemo::start("demo").await;
    let [bank, upp] = ["bank", "upp"].map(|name| [demo.simulator(name).to_owned()]);
    demo.post(
        &demo.urls(),
        "/v1/accounts",
        json!({ "msisdn": MSISDN, "kind": "virtual", "payment_password": "482913" }),
    )
    .await;
    for _ in 0..2 {
        let push = json!({ "msisdn": MSISDN, "amount_fen": 5_000, "bank_reference": "P1" });
        assert_eq!(demo.post(&bank, "/simulator/bank/top-ups", push).await.body["status"], 201);
    }
    let payment = json!({ "times": 2, "body": {
        "msisdn": MSISDN, "account_kind": "virtual", "amount_fen": 2_000, "title": "a flight", "payment_password": "482913",
    } });
    demo.post(&upp, "/simulator/upp/orders/N1/payment", payment).await;
    demo.post(&upp, "/simulator/upp/orders/N1/confirmation", json!({ "body": { "msisdn": MSISDN } })).await;

    let apart = demo.set_clock(json!({ "at": "2026-11-24T00:00:02+08:00", "province": "51" })).await;
    let day_of = |province: &str| apart.body["provinces"][province].as_str().and_then(|at| at.get(..10));
    assert_eq!([day_of("44"), day_of("51")], [Some("2026-11-23"), Some("2026-11-24")]);
    assert_eq!(demo.set_clock(json!({ "at": "2026-11-24T00:10:00+08:00" })).await.status, 200);
    let refund = json!({ "times": 2, "body": { "msisdn": MSISDN, "refund_number": "F1", "amount_fen": 500 } });
    demo.post(&upp, "/simulator/upp/orders/N1/refund", refund).await;

    assert_eq!(demo.records("bank", "2026-11-23").await, ["push 5000", "total 5000"]);
    assert_eq!(demo.records("upp", "2026-11-23").await, ["payment 2000", "total 2000"]);
    assert_eq!(demo.records("upp", "2026-11-24").await, ["refund 500", "total 500"]);
    assert_eq!(demo.records("recharge", "2026-11-24").await, ["total 0"]);
}
