//! Members, member files, corporate products, `TC`, and the ISMP's question before a line changes.

use mpss_core::caller::CallerRequest;
use mpss_core::sms::{InboundSms, SmsCommands};
use mpss_domain::base::billed_number::BilledNumber;
use mpss_domain::{Effect, EffectId};
use mpss_partners::faults::FaultProfile;
use mpss_test_province::{sichuan, visitor};

use super::*;

const HEADER: &str = "msisdn,rule,amount,items,payer_id";

/// Returns the request that invites a number to a full coverage.
fn invite(company: &Company, msisdn: Msisdn) -> TestRequest {
    change("PUT", &company.path(&format!("/members/{msisdn}")), json!({"payer_id": company.payer, "rule": "full"}))
}

/// Returns the request of staff that covers a number in full, with its owner's signed consent.
fn cover(company: &Company, msisdn: Msisdn) -> TestRequest {
    let terms = json!({"payer_id": company.payer, "rule": "full", "consent": "signed"});
    change("PUT", &company.path(&format!("/members/{msisdn}")), terms)
}

/// Sends an SMS from a number without an account. It arrives in another province.
async fn send_sms(here: &CorporateFixture, from: Msisdn, text: &str) {
    let request = CallerRequest::without_id(Caller::ANONYMOUS);
    SmsCommands::new(here.api.node.context.clone())
        .receive_forwarded(request, sichuan(), InboundSms::new(from, text))
        .await
        .unwrap();
}

/// Returns the line number, code and field of each refused line, and the totals.
fn refused(response: &TestResponse) -> (Vec<String>, Value) {
    let text = String::from_utf8(response.clone().is(200).bytes.to_vec()).unwrap();
    let mut lines: Vec<Value> = text.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    let counts = lines.pop().unwrap();
    let summary = |line: &Value| {
        Some(format!("{} {} {}", line["line"], line["refused"].as_str()?, line["field"].as_str().unwrap_or("-")))
    };
    (lines.iter().filter_map(summary).collect(), counts)
}

/// Returns the numbers on a page of members.
fn numbers(page: &Value) -> Vec<&str> {
    page["members"].as_array().unwrap().iter().map(|member| member["msisdn"].as_str().unwrap()).collect()
}

fn is_covered(here: &CorporateFixture, msisdn: Msisdn) -> bool {
    here.state().coverage(BilledNumber::Mobile(msisdn)).is_some()
}

/// Waits until the outbox has no SMS, and returns the number of SMS that the SMSC has accepted.
async fn sms_sent(here: &CorporateFixture) -> u64 {
    let is_sent = |state: &State| {
        state.effects_from(EffectId(0)).all(|row| !matches!(row.effect, Effect::Sms { .. })).then_some(())
    };
    here.api.node.until("every SMS is sent", is_sent).await;
    here.api.node.smsc.totals().accepted
}

#[tokio::test(start_paused = true)]
async fn file_with_twelve_errors_has_988_members_and_the_same_answer_again() {
    let here = CorporateFixture::open_with(|settings| settings.outbox.sms_batch_max = 500).await;
    let (payer, theirs) = (&here.ours.payer, &here.theirs.payer);
    here.api.execute(cover(&here.theirs, local(2_004))).await.is(200);
    let errors = [
        (format!("1890000,full,,,{payer}"), "invalid_msisdn msisdn"),
        (format!("{},full,,,{payer}", local(0)), "duplicate_field msisdn"),
        (format!("{},full,,,{payer}", visitor(1)), "member_elsewhere msisdn"),
        (format!(",full,,,{payer}"), "missing_field msisdn"),
        (format!("{},fixed,,,{payer}", local(2_003)), "missing_field amount"),
        (format!("{},by_item,,lottery,{payer}", local(2_005)), "invalid_choice items"),
        (format!("{},half,,,{payer}", local(2_006)), "invalid_choice rule"),
        (format!("{},fixed,12.345,,{payer}", local(2_007)), "invalid_amount amount"),
        (format!("{},by_item,,,{payer}", local(2_008)), "missing_field items"),
        (format!("{},full,50.00,,{payer}", local(2_009)), "conflicting_fields amount"),
        (format!("{},full,,,{theirs}", local(2_010)), "payer_account_not_found payer_id"),
        (format!("{},full", local(2_011)), "invalid_text line"),
    ];
    let mut lines: Vec<_> =
        (0..988).map(|last| format!("{},by_item,,\"monthly,voice\",{payer}", local(last))).collect();
    let mut expected = Vec::new();
    for (at, (line, error)) in (1..).map(|n: usize| n * 83).zip(errors) {
        lines.insert(at, line);
        expected.push(format!("{} {error}", at + 2));
    }
    let file = upload(&here.ours.path("/member-files"), &format!("\u{feff}{HEADER}\r\n{}\r\n", lines.join("\r\n")));
    let earlier = sms_sent(&here).await;
    let first = here.as_admin(file.clone()).await;
    assert_eq!(refused(&first), (expected, json!({"accepted": 988, "refused": 12, "retryable": 0})));
    assert_eq!(here.state().covered_count(payer.parse().unwrap()), 0, "nobody has consented yet");
    assert_eq!(sms_sent(&here).await, earlier + 988);

    for again in [file.clone(), file.header("idempotency-key", "another")] {
        assert_eq!(here.as_admin(again).await.bytes, first.bytes);
    }
    assert_eq!(sms_sent(&here).await, earlier + 988);

    let list = async |query: &str| {
        here.as_admin(TestRequest::get(here.ours.path(&format!("/members?{query}")))).await.is(200).json()
    };
    let page = list("limit=500").await;
    let rest = list(&format!("limit=500&payer_id={payer}&cursor={}", page["next_cursor"].as_str().unwrap())).await;
    let all: Vec<_> = (0..988).map(|last| local(last).to_string()).collect();
    assert_eq!([numbers(&page), numbers(&rest)].concat(), all);
    assert!(rest["next_cursor"].is_null());
    let found = list(&format!("msisdn={}", local(987))).await;
    assert_eq!(numbers(&found), [&all[987]]);
    assert_eq!(found["members"][0]["items"], json!([{"item": "monthly"}, {"item": "voice"}]));
    for query in [format!("msisdn={}", local(2_004)), format!("payer_id={theirs}")] {
        assert_eq!(list(&query).await["members"], json!([]), "{query}");
    }
}

#[tokio::test(start_paused = true)]
async fn file_from_a_spreadsheet_is_read_and_a_short_number_is_refused() {
    let here = CorporateFixture::open().await;
    let csv = "msisdn,rule,amount,items\n1890000011.0,full,,\n18900000105.0,full,,\n'18900000106,fixed,¥50.00,\n\
               18900000107,by_item,,voice:¥15\n1.89E+10,full,,\n\x1a";
    let file = upload(&here.ours.path(&format!("/member-files?payer_id={}", here.ours.payer)), csv);
    let (errors, counts) = refused(&here.as_admin(file).await);
    assert_eq!(errors, ["2 invalid_msisdn msisdn", "6 invalid_text line"]);
    assert_eq!(counts["accepted"], 3);
    let page = here.as_admin(TestRequest::get(here.ours.path("/members"))).await.is(200).json();
    assert_eq!(numbers(&page), ["18900000105", "18900000106", "18900000107"]);
    assert_eq!(page["members"][1]["amount"], "50.00");
    assert_eq!(page["members"][2]["items"], json!([{"item": "voice", "cap": "15.00"}]));
}

#[tokio::test(start_paused = true)]
async fn staff_file_in_gbk_waits_for_one_approval() {
    let here = CorporateFixture::open().await;
    let path = here.ours.path(&format!("/member-files?consent=signed&payer_id={}", here.ours.payer));
    // 全额 and 定额.
    let csv =
        [&b"msisdn,rule,amount\n189 0000 0001,\xc8\xab\xb6\xee,\n"[..], b"18900000002,\xb6\xa8\xb6\xee,0\n"].concat();
    let file = upload(&path, "").header("content-type", "text/csv; charset=gbk").body(csv);
    here.api.execute(file.clone().token("dev-reviewer")).await.is(202);
    assert!(!is_covered(&here, local(1)));

    let answer = (vec!["3 invalid_amount amount".to_owned()], json!({"accepted": 1, "refused": 1, "retryable": 0}));
    assert_eq!(refused(&here.api.execute(file.clone()).await), answer);
    assert!(is_covered(&here, local(1)));
    let again = file.header("idempotency-key", "another").token("dev-reviewer");
    assert_eq!(refused(&here.api.execute(again).await), answer, "a file that changes nothing needs no checker");
    let page = here.api.get(&here.ours.path("/members")).await.is(200).json();
    assert_eq!(numbers(&page), ["189****0001"]);

    let long = format!("msisdn,rule\n{}", "18900000001,full\n".repeat(1_001));
    here.api.execute(upload(&path, &long)).await.problem(413, "body_too_large");
}

#[tokio::test(start_paused = true)]
async fn silent_ismp_adds_no_member_and_the_same_requests_succeed_later() {
    let here = CorporateFixture::open().await;
    let single = cover(&here.ours, local(1));
    let csv = format!("{HEADER}\n{},full,,,{}", local(2), here.ours.payer);
    let file = upload(&here.ours.path("/member-files?consent=signed"), &csv);
    here.ismp.faults.set_profile(FaultProfile { dead: true, ..FaultProfile::default() });
    here.api.execute(single.clone()).await.problem(503, "unavailable");
    here.api.execute(file.clone()).await.problem(503, "unavailable");
    assert!(!is_covered(&here, local(1)) && !is_covered(&here, local(2)));

    here.ismp.faults.set_profile(FaultProfile::default());
    here.api.execute(single).await.is(200);
    here.api.execute(file).await.is(200);
    assert!(is_covered(&here, local(1)) && is_covered(&here, local(2)));
}

#[tokio::test(start_paused = true)]
async fn invited_number_is_covered_after_its_sms_unless_it_is_in_a_family_plan() {
    let here = CorporateFixture::open().await;
    here.ismp.set_family_plan(local(2), true);
    for (msisdn, is_refused) in [(local(1), false), (local(2), true)] {
        here.as_admin(invite(&here.ours, msisdn)).await.is(200);
        let member = TestRequest::get(here.ours.path(&format!("/members/{msisdn}")));
        assert_eq!(here.as_admin(member.clone()).await.is(200).json()["awaits_consent"], true);
        let code = here.state().coverage_invitation(here.ours.id.parse().unwrap(), msisdn).unwrap().code.unwrap();
        send_sms(&here, msisdn, &format!("jr {code}")).await;
        assert_eq!(here.as_admin(member).await.is(200).json()["awaits_consent"], is_refused);
    }
}

#[tokio::test(start_paused = true)]
async fn line_change_is_rejected_until_the_member_sends_tc() {
    let here = CorporateFixture::open().await;
    let ask = async |kind: &str, key_byte: u8| {
        let request =
            change("POST", "/v1/ismp/line-change-checks", json!({"msisdn": local(1).to_string(), "change": kind}));
        here.api.execute(request.signed(&[key_byte; 32], here.api.node.context.env.clock.real_ms())).await
    };
    here.as_admin(invite(&here.ours, local(1))).await.is(200);
    ask("new_number", 9).await.is(200);
    here.accept_invitations(&here.ours).await;
    ask("new_owner", 8).await.problem(401, "bad_signature");
    for kind in ["termination", "new_owner", "new_number", "family_plan", "pay_for_product"] {
        ask(kind, 9).await.problem(422, "covered_by_corporate");
    }
    let own = TestRequest::get(format!("/v1/subscribers/{}/coverage", local(1)));
    assert_eq!(here.api.execute(own.clone()).await.is(200).json()["corporate_name"], "珠江物流有限公司");
    here.api.execute(own.clone().subscriber(local(2))).await.is(404);

    send_sms(&here, local(1), "tc").await;
    ask("new_owner", 9).await.is(200);
    here.api.execute(own).await.problem(404, "coverage_not_found");
    let ended = here.as_admin(TestRequest::get(here.ours.path("/ended-coverages"))).await.is(200).json();
    assert_eq!([&ended["ended"][0]["number"], &ended["ended"][0]["reason"]], ["18900000001", "opted_out"]);
    let field = here.as_admin(invite(&here.ours, local(1))).await.problem(422, "member_opted_out");
    assert_eq!(field.as_deref(), Some("msisdn"));

    // A request that awaits a checker relies on the number being in no family plan.
    ask("family_plan", 9).await.is(200);
    here.api.execute(cover(&here.ours, local(1)).token("dev-reviewer")).await.is(202);
    ask("family_plan", 9).await.problem(422, "covered_by_corporate");
    ask("new_owner", 9).await.is(200);
}

#[tokio::test(start_paused = true)]
async fn member_shows_only_the_covered_part_of_its_bill() {
    let here = CorporateFixture::open().await;
    let (path, month) = (here.ours.path(&format!("/members/{}", local(1))), mpss_domain::Month::at(here.state().now()));
    let terms = json!({"payer_id": here.ours.payer, "rule": "by_item", "items": [{"item": "data", "cap": "15.00"}], "since": month.minus(1).to_string(), "consent": "signed"});
    here.api.execute(change("PUT", &path, terms)).await.is(200);
    let bill = format!("{},{}", local(1), month.minus(1));
    let csv = format!("msisdn,period,item,fen,expiring_credit_fen\n{bill},data,2100,0\n{bill},value_added,600,0\n");
    here.api.execute(upload("/v1/phone-bill-files", &csv)).await.is(200);
    let is_charged = |state: &State| {
        state.bill_decision(month.minus(1), BilledNumber::Mobile(local(1)))?.status.is_charged().then_some(())
    };
    here.api.node.until("the credit", is_charged).await;

    let used = json!([{
        "period": month.minus(1).to_string(), "status": "credited", "amount": "15.00",
        "items": [{"item": "data", "amount": "15.00"}],
    }]);
    assert_eq!(here.as_admin(TestRequest::get(path.clone())).await.is(200).json()["used"], used);
    let foreign = here.theirs.path(&format!("/members/{}", local(1)));
    for request in [TestRequest::get(foreign.clone()), change("POST", &format!("{foreign}/removal"), json!({}))] {
        here.api.execute(request.token(&here.theirs.token)).await.problem(404, "coverage_not_found");
    }
    here.as_admin(change("POST", &format!("{path}/removal"), json!({}))).await.is(200);
    assert!(!is_covered(&here, local(1)));
}

#[tokio::test(start_paused = true)]
async fn product_is_covered_in_full_and_keeps_both_settlement_methods() {
    let here = CorporateFixture::open().await;
    let (path, payer) = (here.ours.path("/products/02012345678"), &here.ours.payer);
    let post = |rest: &str, body: Value| change("POST", &format!("{path}/{rest}"), body);
    here.api.execute(change("PUT", &path, json!({"name": "专线", "settlement_method": "cash"}))).await.is(200);
    let fixed = post("coverage", json!({"payer_id": payer, "rule": "fixed"}));
    assert_eq!(here.as_admin(fixed).await.problem(422, "full_coverage_only").as_deref(), Some("rule"));
    here.as_admin(post("coverage", json!({"payer_id": payer}))).await.is(200);
    here.api.execute(post("termination", json!({}))).await.problem(422, "covered_by_corporate");
    let ask = async |kind: &str| {
        let request =
            change("POST", "/v1/ismp/line-change-checks", json!({"product_number": "02012345678", "change": kind}));
        here.api.execute(request.signed(&[9; 32], here.api.node.context.env.clock.real_ms())).await
    };
    ask("termination").await.problem(422, "covered_by_corporate");
    ask("new_owner").await.problem(400, "missing_field");
    here.as_admin(post("removal", json!({}))).await.problem(422, "settlement_method_missing");
    here.as_admin(post("removal", json!({"settlement_method": "bank_transfer"}))).await.is(200);
    ask("termination").await.is(200);

    let list = async || here.as_admin(TestRequest::get(here.ours.path("/products"))).await.is(200).json();
    let product = &list().await["products"][0];
    assert_eq!([&product["method_before"], &product["method_after"]], ["cash", "bank_transfer"]);
    here.api.execute(post("termination", json!({}))).await.is(200);
    assert_eq!(list().await["products"], json!([]));
}
