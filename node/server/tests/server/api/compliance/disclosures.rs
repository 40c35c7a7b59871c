//! The public disclosures, the service agreement and the regulator's report.

use std::collections::BTreeMap;

use mpss_domain::{BusinessDay, Command, LogTime, Month, command};
use mpss_secrets::certificate::Certificate;
use sha2::{Digest, Sha256};

use crate::api::*;

const DAY_MS: u64 = 86_400_000;

async fn disclosures(api: &TestApi) -> Value {
    api.execute(TestRequest::get("/v1/disclosures").anonymous()).await.is(200).json()
}

/// Advances to 10:00 on the first day of the next month, and returns that month.
async fn next_month(api: &TestApi) -> Month {
    let now = LogTime(api.node.context.env.clock.wall_ms());
    let month = Month::at(now).next();
    api.node.advance_time(month.first_day().start().ms_since(now) + 10 * 3_600_000).await;
    month
}

/// Buys and delivers `quantity` units at one yuan each. Returns the order's id.
async fn sell(api: &TestApi, product: &str, quantity: u32) -> String {
    let mut body = purchase(1, product);
    body["quantity"] = quantity.into();
    let order = api.post("/v1/orders", &format!("buy-{quantity}"), body).await.is(201).text("order_id");
    let responses = vec![(order.parse().unwrap(), true)];
    api.node.propose(Command::RecordDeliveries(command::RecordDeliveries { responses })).await;
    order
}

/// Imports a custody statement that has no entries and a balance of 987,654.32, and waits for its run.
async fn import_statement(api: &TestApi, day: BusinessDay) {
    let on = day.to_string().replace('-', "").split_off(2);
    let text = format!(":20:S\n:25:4400000001\n:28C:1\n:60F:C{on}CNY987654,32\n:62F:C{on}CNY987654,32\n-\n");
    let upload =
        TestRequest { method: "POST", ..TestRequest::get(format!("/v1/reconciliations/custody/files?day={day}")) };
    let run = api.execute(upload.body(text)).await.is(202).text("run_id");
    api.execute(TestRequest::get(format!("/v1/reconciliations/{run}")).header("prefer", "wait=20")).await.is(200);
}

async fn set_custody_account(api: &TestApi) {
    let body = json!({"custody_account": {"name": "移动支付平台", "bank": "工商银行", "number": "4400000001"}});
    api.execute(TestRequest::change("PUT", "/v1/accounting-policy", "custody", &body)).await.is(200);
}

#[tokio::test(start_paused = true)]
async fn disclosures_follow_the_policy_and_settlement_charges_the_published_fee() {
    let api = TestApi::open().await;
    let before = disclosures(&api).await;
    assert_eq!((&before["fees"], before.get("custody")), (&json!([]), None));
    api.set_policy("disclosures.reporting.cash_daily=3000.00").await;
    let unchanged = disclosures(&api).await;
    assert!(unchanged["sha256"] == before["sha256"] && unchanged["version"] != before["version"]);

    api.set_policy(
        "disclosures.operator.name=天翼支付 service.resolution_ms=864000000 step_up.enabled=true \
         step_up.sms_above=888.00 persons.spending.enabled=true persons.expiry.enabled=true disclosures.fees.enabled=true",
    )
    .await;
    api.account(1, 100).await;
    let product = api.product(Scope::Local).await;
    let application =
        api.node.context.replica.view().product(product.parse().unwrap()).unwrap().terms().application.name();
    api.set_policy(&format!("disclosures.fees.{application}.ppm=6000")).await;
    let after = disclosures(&api).await;
    assert_ne!(after["sha256"], before["sha256"]);
    assert_eq!(after["operator"]["name"], json!({"zh": "天翼支付", "en": "天翼支付"}));
    let texts = after["sections"].to_string();
    for expected in ["10 天内处理完毕", "a resolution within 10 days", "单笔超过 888.00 元", "paid 1 working day after"]
    {
        assert!(texts.contains(expected) && !texts.contains("{{"), "{expected}: {texts}");
    }
    assert!(!before["sections"].to_string().contains("{{") && !before["sections"].to_string().contains("Ⅱ类"));

    let fee = after["fees"].as_array().unwrap().iter().find(|fee| fee["application"] == application).unwrap();
    assert_eq!(fee["ppm"], 6000);
    let order = sell(&api, &product, 10).await;
    assert_eq!(api.node.context.replica.view().fee_of(order.parse().unwrap()), Money::fen(6));
}

#[tokio::test(start_paused = true)]
async fn new_agreement_needs_a_checker_and_only_the_subscriber_accepts_it() {
    let api = TestApi::open().await;
    api.account(1, 0).await;
    let path = format!("/v1/subscribers/{}/service-agreement", local(1));
    let first = api.execute(TestRequest::get("/v1/service-agreements/1").anonymous()).await.is(200).json();
    let standing = api.get(&path).await.is(200).json();
    assert_eq!((&standing["acceptances"][0]["sha256"], standing.get("to_accept")), (&first["sha256"], None));

    let mut draft = json!({"text_zh": "一\r\n\r\n 二", "text_en": "One", "changes_zh": "改", "changes_en": "Changed"});
    api.post_as("dev-operator", "/v1/service-agreements", "other", draft.clone()).await.is(403);
    api.post_as("dev-compliance", "/v1/service-agreements", "alone", draft.clone()).await.is(202);
    api.get("/v1/service-agreements/2").await.problem(404, "service_agreement_not_found");
    draft["text_en"] = "Two".into();
    api.post("/v1/service-agreements", "approved", draft.clone()).await.is(200);
    draft["text_en"] = "Three\t".into();
    api.post("/v1/service-agreements", "tab", draft.clone()).await.problem(400, "invalid_text");
    draft["text_en"] = "a\u{202e}b".into();
    let invalid = api.post("/v1/service-agreements", "invalid", draft).await;
    assert_eq!(invalid.problem(400, "invalid_text").as_deref(), Some("text_en"));

    let page = api.get("/v1/service-agreements?limit=1").await.is(200).json();
    assert_eq!((&page["versions"][0]["status"], &page["next_cursor"]), (&json!("announced"), &json!("2")));
    let offered = api.get(&path).await.is(200).json()["to_accept"].take();
    assert_eq!(offered["sha256"], hex::encode(Sha256::digest("一\n二\n\nTwo\n")));

    let accept = |key: &str, sha256: &Value| {
        TestRequest::post(format!("{path}/acceptances"), key, &json!({"version": 2, "sha256": sha256}))
    };
    api.execute(accept("stale", &first["sha256"])).await.problem(422, "service_agreement_changed");
    api.execute(accept("stranger", &offered["sha256"]).subscriber(local(2))).await.is(404);
    api.execute(accept("staff", &offered["sha256"]).token("dev-service")).await.problem(401, "credential_invalid");
    api.execute(accept("own", &offered["sha256"])).await.is(200);
    let standing = api.get(&path).await.is(200).json();
    assert_eq!((&standing["acceptances"][1]["at_opening"], standing.get("to_accept")), (&json!(false), None));
}

/// Requests the next edition, waits for it, and returns its file.
async fn issue(api: &TestApi, month: Month, edition: u32) -> TestResponse {
    api.post("/v1/regulator-reports", &format!("edition-{edition}"), json!({"month": month.to_string()})).await.is(200);
    api.node.until("the report", |state| state.pending_reports().next().is_none().then_some(())).await;
    api.get(&format!("/v1/regulator-reports/{month}/file?edition={edition}")).await.is(200)
}

/// Returns the count and the amount of a line.
fn figures<'a>(rows: &'a [BTreeMap<String, String>], [section, item, day]: [&str; 3]) -> [&'a str; 2] {
    let row = rows.iter().find(|row| row["section"] == section && row["item"] == item && row["day"] == day);
    let row = row.unwrap_or_else(|| panic!("no line {section} {item} {day}: {rows:?}"));
    [row["count"].as_str(), row["amount"].as_str()]
}

#[tokio::test(start_paused = true)]
async fn report_equals_the_statistics_is_signed_and_stays_the_same() {
    let node = TestNode::start_with(|settings| settings.accounting.sign_key = "3c".repeat(32)).await;
    let api = TestApi::with_node(node, |_| {});
    let month = next_month(&api).await;
    api.set_policy("disclosures.reporting.cash_daily=3000.00 disclosures.reporting.transfers_daily=1500.00").await;
    set_custody_account(&api).await;
    api.account(1, 3_000).await;
    api.account(2, 2_999).await;
    for amount in ["1000.00", "500.00"] {
        let (payer, payee) = (local(1).to_string(), local(2).to_string());
        let body =
            json!({"payer_msisdn": payer, "payee_msisdn": payee, "amount": amount, "payment_password": TEST_PASSWORD});
        api.post("/v1/transfers", amount, body).await.is(201);
    }
    let product = api.product(Scope::Local).await;
    let order = sell(&api, &product, 7).await;
    api.node.advance_time(DAY_MS).await;
    sell(&api, &product, 5).await;
    api.post(&format!("/v1/orders/{order}/refunds"), "refund", json!({"amount": "0.33", "reason": "asked"}))
        .await
        .is(201);
    let early = api.post("/v1/regulator-reports", "early", json!({"month": month.to_string()})).await;
    early.problem(422, "report_month_unavailable");
    next_month(&api).await;
    sell(&api, &product, 2).await;

    let _actors = api.node.actors_with_jobs(mpss_compliance::COMPLIANCE.jobs).await;
    let file = issue(&api, month, 1).await;
    let rows = file.clone().rows();
    let first_day = month.first_day().to_string();
    let last_day = month.last_day();
    let total = api.get(&format!("/v1/statistics?from={first_day}&to={last_day}")).await.is(200).json()["total"].take();
    assert_eq!((&total["amount"], &total["refunded"]), (&json!("12.00"), &json!("0.33")));
    assert_eq!(figures(&rows, ["sales", "delivered", ""]), [total["orders"].to_string().as_str(), "12.00"]);
    for item in ["reversed", "refunded", "prizes", "fees"] {
        assert_eq!(total[item], figures(&rows, ["sales", item, ""])[1], "{item}");
    }
    assert_eq!(figures(&rows, ["sales", "delivered", &first_day]), ["1", "7.00"]);
    assert_eq!(figures(&rows, ["persons", "basic", ""]), ["0", ""]);
    assert_eq!(figures(&rows, ["persons", "unverified", ""]), ["2", ""]);
    assert_eq!(figures(&rows, ["flows", "cash_in", ""]), ["2", "5999.00"]);
    // 2,999.00 in cash is below the threshold; the two transfers reach theirs for the payer and for the payee.
    assert_eq!(figures(&rows, ["large_amounts", "total", ""]), ["3", "6000.00"]);
    assert_eq!(figures(&rows, ["large_amounts", "transfers_sent", &first_day]), ["2", "1500.00"]);
    assert_eq!(figures(&rows, ["custody", "days_passed", ""]), ["0", ""]);
    assert!(!String::from_utf8_lossy(&file.bytes).contains(&local(1).to_string()));

    let path = format!("/v1/regulator-reports/{month}");
    let jws: Certificate = serde_json::from_value(api.get(&format!("{path}/signature")).await.is(200).json()).unwrap();
    let signed = jws.verify().unwrap();
    let keys = api.execute(TestRequest::get("/v1/keys").anonymous()).await.json();
    assert_eq!(keys["keys"].as_array().unwrap().last().unwrap()["x"], signed.keys[0].x());
    let summary: Value = serde_json::from_slice(&signed.payload).unwrap();
    assert_eq!(summary["file_sha256"], hex::encode(Sha256::digest(&file.bytes)));
    assert_eq!(api.get(&path).await.is(200).json()["editions"][0]["summary"], summary);
    api.execute(TestRequest::get(format!("{path}/file")).token("dev-finance")).await.is(403);
    api.get(&format!("{path}/file?edition=2")).await.problem(404, "regulator_report_not_found");

    // Later customers and policies change nothing.
    api.account(3, 5_000).await;
    api.set_policy("disclosures.reporting.cash_daily=1000.00").await;
    assert_eq!(issue(&api, month, 2).await.bytes, file.bytes);

    // A late statement changes only the next edition. The public gets its result without any amount.
    import_statement(&api, last_day).await;
    let corrected = issue(&api, month, 3).await.rows();
    assert_eq!(figures(&corrected, ["custody", "balance", &last_day.to_string()]), ["", "987654.32"]);
    assert_eq!(api.get(&format!("{path}/file?edition=1")).await.bytes, file.bytes);
    assert_eq!(disclosures(&api).await["custody"], json!({"day": last_day.to_string(), "result": "passed"}));
}
