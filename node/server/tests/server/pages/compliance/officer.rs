//! The compliance officer's pages, and compliance on the pages of customer service.

use mpss_domain::Month;
use mpss_domain::policy::ApplyPolicy;

use super::*;

const APPROVALS: &str = "/operator/approvals";
const POLICY: &str = "/policies";
const TRANSFER: &str = "/policies/transfer";

async fn open_site() -> Site {
    Site::open_with(|settings| settings.accounting.sign_key = "3c".repeat(32)).await
}

async fn change_policy(site: &Site, words: &str) {
    let command = Command::ApplyPolicy(Box::new(ApplyPolicy::of(words)));
    assert_eq!(site.node.propose(command).await.outcome, Outcome::Done);
}

/// Lets the numbers 2 and 3 send one yuan each to the number 1, and waits until the patterns examine that.
async fn send_two_transfers(site: &Site) {
    site.node.open(local(1), Money::ZERO).await;
    for payer in [local(2), local(3)] {
        site.node.open(payer, Money::yuan(10)).await;
        let password = mpss_test_province::password(TEST_PASSWORD);
        Box::pin(site.node.home.transfer(site.node.request(), payer, local(1), Money::yuan(1), password))
            .await
            .unwrap();
    }
    site.node.advance_time(11 * 60_000).await;
}

/// Advances the time into the next month, and returns that.
async fn enter_next_month(site: &Site) -> Month {
    let now = mpss_domain::LogTime(site.node.context.env.clock.wall_ms());
    let month = Month::at(now).next();
    site.node.advance_time(month.first_day().start().ms_since(now) + 10 * 3_600_000).await;
    month
}

/// Opens a risk case about the number 1, and returns its id.
async fn raise_case(site: &Site) -> String {
    change_policy(site, "risk.enabled=true risk.many_to_one.payers=2").await;
    Box::pin(send_two_transfers(site)).await;
    let actors = site.node.actors_with_jobs(mpss_compliance::COMPLIANCE.jobs).await;
    let id = site.node.until("a case", |state| state.risk_cases().next().map(|case| case.id)).await;
    drop(actors);
    id.to_string()
}

impl Browser<'_> {
    /// Submits a form that `page` must offer, and returns the page that follows.
    async fn submit_offered(&mut self, page: &str, path: &str, fields: &[(&str, &str)]) -> String {
        self.assert_contains(page, &[&format!("action=\"{path}\"")]).await;
        let response = self.submit(page, path, fields).await;
        assert_eq!(response.status, StatusCode::SEE_OTHER, "{path}: {}", response.text);
        self.assert_contains(&response.location, &[]).await
    }

    /// Approves the only pending request, whose description must contain `parts`.
    async fn approve_only_request(&mut self, parts: &[&str]) {
        let [id] = <[String; 1]>::try_from(self.site.pending_requests()).unwrap();
        self.assert_contains(&format!("{APPROVALS}?id={id}"), parts).await;
        let response = self.approve(&id).await;
        assert_eq!(response.status, StatusCode::SEE_OTHER, "{}", response.text);
    }
}

#[track_caller]
fn assert_has(page: &str, parts: &[&str]) {
    parts.iter().for_each(|part| assert!(page.contains(part), "no {part}: {page}"));
}

#[tokio::test(start_paused = true)]
async fn case_leads_to_a_frozen_account_a_checked_report_and_the_monthly_file() {
    let site = open_site().await;
    let month = enter_next_month(&site).await;
    let id = Box::pin(raise_case(&site)).await;
    let (mut officer, case) = (site.browser(), format!("/compliance/cases/{id}"));
    assert_eq!(crate::pages::staff::sign_in(&mut officer, "gui").await.location, "/compliance");
    officer.assert_contains("/compliance", &[&case]).await;
    assert_eq!(officer.get(&format!("/service/work-orders/{id}")).await.location, case);
    let page = officer.assert_contains(&case, &["Many to one", "Transfer received", &local(3).masked()]).await;
    assert!(!page.contains(&local(1).to_string()) && !page.contains("Suspend merchant"), "{page}");
    let vague = officer.submit(&case, &case, &[("unmask_reason", "x")]).await;
    assert_has(&vague.text, &["id=\"unmask_reason-wrong\"", "value=\"x\"", &local(3).masked()]);
    assert!(!vague.text.contains(&local(1).to_string()), "{}", vague.text);
    let unmasked = officer.submit(&case, &case, &[("unmask_reason", "to call the customer")]).await;
    assert_has(&unmasked.text, &[&format!("/service/subscribers/{}", local(1))]);

    let note = [("operation", "note"), ("text", "payers are new")];
    assert_has(&officer.submit_offered(&case, &format!("{case}/history"), &note).await, &["payers are new"]);
    let page = officer.submit_offered(&case, &format!("{case}/freeze"), &[("reason", "source of funds")]).await;
    assert_has(&page, &["All accounts of the customer are frozen", ">Frozen<", "source of funds", "Unfreeze accounts"]);

    let report = format!("{case}/report");
    let refused = officer.submit(&case, &report, &[("receipt_number", ""), ("reason", "filed today")]).await;
    assert!(refused.status.is_client_error(), "{}", refused.text);
    assert_has(&refused.text, &["<details class=\"disclosure\" open><summary>Record report", "value=\"filed today\""]);
    let page = officer.submit_offered(&case, &report, &[("receipt_number", "STR-42"), ("reason", "filed today")]).await;
    assert!(page.contains("Awaits a checker") && !page.contains(&report), "{page}");
    let mut checker = site.staff_user("yan").await;
    checker.assert_contains(&case, &["Yours to approve"]).await;
    checker.approve_only_request(&[&case, "STR-42", ">Reported<"]).await;
    officer.language = "zh";
    let page = officer.assert_contains(&case, &[">已报告<", "STR-42", "收到 2 名付款人的转账"]).await;
    assert!(!page.contains("认定误报") && !page.contains("/ignore\"") && page.contains("生成了风险事件"), "{page}");
    assert!(!officer.assert_contains("/compliance/cases", &[]).await.contains(&case));
    officer.assert_contains("/compliance/cases?view=reported&pattern=many_to_one", &[&case]).await;
    officer.assert_contains("/compliance/rules", &["分散转入 已报告 1", ">0%<", "最少付款人数 2"]).await;

    enter_next_month(&site).await;
    let (mut officer, path) = (site.staff_user("gui").await, format!("/compliance/reports/{month}"));
    officer.assert_contains("/compliance", &[&path]).await;
    assert_has(&officer.submit_offered(&path, &path, &[]).await, &["Generating and signing"]);
    let _actors = site.node.actors_with_jobs(mpss_compliance::COMPLIANCE.jobs).await;
    site.node.until("the report", |state| state.pending_reports().next().is_none().then_some(())).await;
    let page = officer.assert_contains(&path, &["Reported cases", "Generate another edition"]).await;
    assert!(!page.contains(">days_") && !page.contains(">cash_"), "an item has no name: {page}");
    officer.assert_contains(&format!("{path}/file?edition=1"), &[&id, "STR-42"]).await;
    officer.assert_contains(&format!("{path}/signature?edition=1"), &["signatures"]).await;
}

#[tokio::test(start_paused = true)]
async fn block_from_a_case_is_shown_to_customer_service_without_the_case() {
    let site = open_site().await;
    let id = Box::pin(raise_case(&site)).await;
    let (case, entry) = (format!("/compliance/cases/{id}"), "/compliance/blocklist/1");
    let mut officer = site.staff_user("gui").await;
    let mut checker = site.staff_user("yan").await;
    let block = [("mode", "debit"), ("days", "30"), ("reason", "under review")];
    officer.submit_offered(&case, &format!("{case}/block"), &block).await;
    checker.approve_only_request(&[&case, &local(1).masked(), ">Block paying<"]).await;
    let page = officer.assert_contains(&case, &["Blocklist entry 1 was added", "is on the blocklist (entry 1)"]).await;
    assert!(!page.contains("Add to blocklist"), "{page}");
    officer.assert_contains(entry, &[&case, "requested by gui · approved by yan"]).await;

    let (mut agent, subscriber) = (site.staff_user("mei").await, format!("/service/subscribers/{}", local(1)));
    officer.assert_contains(&subscriber, &[entry, &case]).await;
    for (path, part) in [(subscriber.as_str(), entry), (entry, "under review")] {
        let page = agent.assert_contains(path, &[part]).await;
        assert!(!page.contains(&id) && !page.contains("Remove entry"), "{page}");
    }
    agent.get(&case).await.assert_error(404, "not_found");
    let mut auditor = site.staff_user("shen").await;
    assert!(!auditor.assert_contains(&case, &["Many to one"]).await.contains("Freeze accounts"));
    auditor.submit(&case, &format!("{case}/freeze"), &[("reason", "no")]).await.assert_error(404, "not_found");

    officer.submit_offered(entry, &format!("{entry}/removal"), &[("reason", "cleared")]).await;
    checker.approve_only_request(&[">Removed<"]).await;
    assert!(!agent.assert_contains(&subscriber, &[]).await.contains(entry));
    refill_rate_limits().await;
    assert!(!officer.assert_contains(&case, &["Add to blocklist"]).await.contains("is on the blocklist"));
    let page = officer.submit_offered(&case, &format!("{case}/false_alarm"), &[("reason", "a class fund")]).await;
    assert!(page.contains("The decision was saved") && !page.contains("Add to blocklist"), "{page}");
    officer.assert_contains("/compliance/rules", &[">100%<"]).await;

    let new = "/tasks/add_blocklist_entry";
    let refused = officer.submit(new, new, &[&[("kind", "sp"), ("sp_id", "shop")][..], &block].concat()).await;
    assert_has(&refused.text, &["Select from the list.", "value=\"under review\""]);
    let number = format!("+86 {}", local(2));
    let fields = [&[("kind", "number"), ("msisdn", number.as_str())][..], &block].concat();
    officer.submit_offered(new, new, &fields).await;
    officer.assert_contains("/compliance/blocklist", &["Awaits a checker"]).await;
}

#[tokio::test(start_paused = true)]
async fn second_blocklist_entry_about_a_number_needs_a_confirmation() {
    let site = open_site().await;
    site.node.open(local(1), Money::yuan(10)).await;
    let new = "/tasks/add_blocklist_entry";
    let number = local(1).to_string();
    let fields = [("kind", "number"), ("msisdn", &number), ("mode", "both"), ("days", "90 天"), ("reason", "review")];
    let mut officer = site.staff_user("gui").await;
    officer.submit_offered(new, new, &fields).await;
    site.staff_user("yan").await.approve_only_request(&["90 days"]).await;
    refill_rate_limits().await;
    assert_has(&officer.submit(new, new, &fields).await.text, &["id=\"duplicate-wrong\"", "Entry 1: "]);
    officer.submit_offered(new, new, &[&fields[..], &[("duplicate", "add")]].concat()).await;
    site.staff_user("yan").await.approve_only_request(&["Entry 1: "]).await;
}

#[tokio::test(start_paused = true)]
async fn pending_removal_from_the_blocklist_names_the_action_and_the_masked_number() {
    let site = open_site().await;
    site.node.open(local(1), Money::yuan(10)).await;
    let new = "/tasks/add_blocklist_entry";
    let number = local(1).to_string();
    let masked = local(1).masked();
    let fields = [("kind", "number"), ("msisdn", &number), ("mode", "both"), ("days", "90"), ("reason", "review")];
    let mut officer = site.staff_user("gui").await;
    let mut checker = site.staff_user("yan").await;
    officer.submit_offered(new, new, &fields).await;
    checker.approve_only_request(&[]).await;
    refill_rate_limits().await;
    let entry = "/compliance/blocklist/1";
    officer.submit_offered(entry, &format!("{entry}/removal"), &[("reason", "cleared")]).await;

    for list in ["/compliance?lang=zh", "/compliance/blocklist?lang=zh"] {
        checker.assert_contains(list, &[&format!("移出黑名单 · {masked}")]).await;
    }
    checker.assert_contains(&format!("{APPROVALS}?lang=zh"), &["移出黑名单", &masked]).await;
    let records = "/audit?lang=zh&changes=true&permission=blocklist.set&outcome=requested";
    let page = site.staff_user("shen").await.assert_contains(records, &["状态: 生效中 → 已移出"]).await;
    let row = page.split("<tr").find(|row| row.contains("移出黑名单"));
    assert!(row.is_some_and(|row| row.contains(&masked)) && !page.contains(&number), "{page}");
}

#[tokio::test(start_paused = true)]
async fn reports_without_an_operator_name_warn_about_it() {
    let site = open_site().await;
    let list = "/compliance/reports";
    let key = "no name";
    let unnamed = enter_next_month(&site).await;
    let named = enter_next_month(&site).await;
    site.staff_user("gui").await.assert_contains(list, &[key]).await;
    change_policy(&site, "disclosures.operator.name=Example").await;
    enter_next_month(&site).await;
    let mut officer = site.staff_user("gui").await;
    officer.assert_contains(&format!("{list}/{unnamed}"), &[key]).await;
    for path in [list.to_owned(), format!("{list}/{named}")] {
        assert!(!officer.assert_contains(&path, &[]).await.contains(key), "{path}");
    }
}

#[tokio::test(start_paused = true)]
async fn purchase_refused_by_the_blocklist_names_the_list_as_its_rule() {
    let site = open_site().await;
    let product = site.node.product(Scope::Local).await;
    site.node.open(local(1), Money::yuan(10)).await;
    let new = "/tasks/add_blocklist_entry";
    let number = local(1).to_string();
    let fields =
        [("kind", "number"), ("msisdn", number.as_str()), ("mode", "debit"), ("days", "30"), ("reason", "review")];
    site.staff_user("gui").await.submit_offered(new, new, &fields).await;
    site.staff_user("yan").await.approve_only_request(&[]).await;
    let order = mpss_test_province::purchase(local(1), product, TEST_PASSWORD);
    drop(Box::pin(site.node.serving.place_order(site.node.request(), order)).await);

    let mut agent = site.staff_user("mei").await;
    let path = format!("/service/subscribers/{number}/rejections");
    let parts = ["Deciding rule</dt><dd>Blocklist", &path];
    agent.assert_contains(&format!("/service/subscribers/{number}"), &parts).await;
    refill_rate_limits().await;
    let page = agent.assert_contains(&path, &["Deciding rule", "unable to accept this transaction"]).await;
    assert!(!page.contains("transaction_not_allowed") && !page.contains("customer_action"), "{page}");
}

#[tokio::test(start_paused = true)]
async fn backtest_uses_the_entered_thresholds_and_shows_them_with_its_cases() {
    let site = open_site().await;
    let day = site.node.context.replica.read(State::now).business_day();
    Box::pin(send_two_transfers(&site)).await;
    let (mut officer, list) = (site.staff_user("gui").await, "/compliance/backtests");
    let (from, to) = (day.to_string(), day.next().to_string());
    let mut fields = [
        ("risk.many_to_one.payers", "1"),
        ("risk.many_to_one.window_ms", "90"),
        ("risk.pass_through.amount", "800"),
        ("from", from.as_str()),
        ("to", to.as_str()),
    ];
    let refused = officer.submit(list, list, &fields).await;
    refused.assert_error(400, "invalid_policy");
    assert_has(&refused.text, &["Enter a number from 2 to 500.</span>"]);
    fields[0].1 = "2";
    assert_has(&officer.submit_offered(list, list, &fields).await, &["<progress"]);

    let _actors = site.node.actors_with_jobs(mpss_compliance::COMPLIANCE.jobs).await;
    let done = mpss_domain::compliance::risk::BacktestStatus::Done;
    site.node.until("the result", |state| state.backtests().any(|row| row.status == done).then_some(())).await;
    let expected = ["Minimum payers 2 · Window (min) 90", "(yuan) 800.00", &local(1).masked()];
    officer.assert_contains(&format!("{list}/1"), &expected).await;
    officer.assert_contains(&format!("{list}?like=1"), &["name=\"risk.many_to_one.payers\" value=\"2\""]).await;
    officer.assert_contains(list, &["name=\"risk.many_to_one.payers\" value=\"20\""]).await;
}

#[tokio::test(start_paused = true)]
async fn policy_file_is_checked_scheduled_and_cancelled_with_its_differences() {
    let site = open_site().await;
    let (mut officer, mut maker) = (site.staff_user("gui").await, site.staff_user("wei").await);
    let (upload, changes) = (format!("{POLICY}/upload"), format!("{POLICY}/changes"));
    let invalid = officer.upload(TRANSFER, &upload, &[], "[risk]\nenabled = 3\nsurprise = 1\n").await;
    invalid.assert_error(400, "invalid_policy");
    assert_has(&invalid.text, &["Errors in the file: 2", ">2:11<", "surprise = 1"]);
    let checked = officer.upload(TRANSFER, &upload, &[], "risk.enabled = true").await.text;
    assert!(checked.contains("Monitor transactions") && !checked.contains(&changes), "{checked}");
    let accounting = format!("{POLICY}?q=accounting.custody_account");
    officer.assert_contains(&accounting, &["No matching settings"]).await;
    officer.get("/policies/custody").await.assert_error(404, "not_found");
    maker.assert_contains(&accounting, &["Account number"]).await;

    // The whole file makes the round trip through a form.
    let file = maker.assert_contains(&format!("{POLICY}/file"), &["deadline_days = 5"]).await;
    let file = file.replace("\ndeadline_days = 5\n", "\ndeadline_days = 7\n");
    assert_has(&maker.upload(TRANSFER, &upload, &[], &file).await.text, &["the current ones: 1.", &changes]);
    let day = site.node.context.replica.read(State::now).business_day().next().next();
    let (at, text) = (format!("{day}T09:30"), file.replace('\n', "\r\n"));
    let sent = maker.submit(TRANSFER, &changes, &[("text", &text), ("active_from", &at), ("purpose", "audit")]).await;
    assert_eq!(sent.location, format!("{POLICY}?done=awaits_approval"), "{}", sent.text);
    let (mut checker, at) = (site.staff_user("cai").await, format!("{day} 09:30"));
    checker.approve_only_request(&["A case is decided within", ">7 d<", &at, ">audit<"]).await;

    let page = maker.assert_contains(POLICY, &[&format!("Scheduled for {at}"), "Cancel the change"]).await;
    let number = page.split("name=\"number\" value=\"").nth(1).unwrap().split('"').next().unwrap();
    assert!(!officer.assert_contains(POLICY, &[&at]).await.contains("Cancel the change"));
    maker.submit(POLICY, "/tasks/cancel_policy_change", &[("number", number)]).await;
    checker.approve_only_request(&["Cancellation of a scheduled change", "A case is decided within", &at]).await;
    assert!(!maker.assert_contains(POLICY, &[]).await.contains(&format!("Scheduled for {at}")));

    change_policy(&site, "risk.deadline_days=6").await;
    let outdated = maker.upload(TRANSFER, &upload, &[], &file).await.text;
    assert!(outdated.contains("changed since the file was downloaded") && !outdated.contains(&changes), "{outdated}");
    maker.assert_contains(&format!("{POLICY}/history"), &["Set locally", ">6 d<"]).await;
}

#[tokio::test(start_paused = true)]
async fn checker_of_a_long_agreement_sees_the_added_and_removed_paragraphs() {
    let site = open_site().await;
    let mut officer = site.staff_user("gui").await;
    let mut checker = site.staff_user("yan").await;
    // Once it is encoded, this text exceeds the limit of a subscriber's form.
    let text = format!("{}\r\n", "条".repeat(500)).repeat(10);
    let new = "/tasks/publish_service_agreement";
    officer.assert_contains("/compliance/agreements", &[new]).await;
    let stale = officer.open_form(new).await;
    let fields = [("text_zh", text.as_str()), ("text_en", "One."), ("changes_zh", "改写"), ("changes_en", "Rewritten")];
    assert_has(&officer.send_form(&stale, &fields[2..]).await.text, &["already active"]);
    officer.edit(new, &fields).await;
    checker.approve_only_request(&["<mark>One.</mark>", ">Removed<", "Rewritten"]).await;
    officer.assert_contains("/compliance/agreements", &["version 2", ">Announced</span>", ">Active<"]).await;
    officer.assert_contains("/compliance/agreements/2", &[">One.</p>"]).await;
    officer.assert_contains(new, &["Version 2 is announced", ">One.</textarea>"]).await;
    site.staff_user("shen").await.get(new).await.assert_error(404, "not_found");
    officer
        .send_form(&stale, &[fields[2], fields[3], ("text_en", "Two.")])
        .await
        .assert_error(409, "changed_meanwhile");

    // Of two pending versions, the second would withdraw the first.
    for text in ["Three.", "Four."] {
        refill_rate_limits().await;
        officer.edit(new, &[fields[2], fields[3], ("text_en", text)]).await;
    }
    checker.approve(&site.pending_requests()[0]).await;
    checker.approve(&site.pending_requests()[0]).await.assert_error(422, "approval_outdated");
}

#[tokio::test(start_paused = true)]
async fn agent_sees_the_limit_that_refused_a_purchase_and_verifies_the_customer_in_person() {
    let site = open_site().await;
    change_policy(&site, "automatic_limits.enabled=true").await;
    let product = site.node.product(Scope::Local).await;
    site.node.open(local(1), Money::yuan(600)).await;
    let (mut agent, number) = (site.staff_user("mei").await, local(1).to_string());
    let path = format!("/service/subscribers/{number}");
    let page = agent.assert_contains(&path, &["Not verified", "Automatic limit", "¥500.00"]).await;
    assert!(!page.contains("Score") && !page.contains("verify_in_person"), "{page}");

    let mut order = mpss_test_province::purchase(local(1), product, TEST_PASSWORD);
    order.quantity = 501;
    drop(Box::pin(site.node.serving.place_order(site.node.request(), order)).await);
    agent.assert_contains(&path, &["Deciding rule</dt><dd>Automatic limits"]).await;

    refill_rate_limits().await;
    let today = site.node.context.replica.read(|state| state.now().business_day().to_string());
    let about = [("msisdn", number.as_str()), ("back", path.as_str())];
    let answers = [about, [("opening_month", &today[..7]), ("outlet", "Tianhe")]].concat();
    agent.submit_offered(&format!("/tasks/check_identity?msisdn={number}"), "/tasks/check_identity", &answers).await;
    refill_rate_limits().await;
    let mistyped = [about, [("full_name", "张三"), ("id_number", "110105198802140001")]].concat();
    let refused = agent.submit(&path, "/tasks/verify_in_person", &mistyped).await;
    refused.assert_error(400, "invalid_value");
    assert!(!refused.text.contains("value=\"张三\"") && !refused.text.contains("19880214"), "{}", refused.text);
    let document = [about, [("full_name", "张三"), ("id_number", "11010519491231002X")]].concat();
    agent.assert_contains(&path, &["/tasks/verify_in_person"]).await;
    agent.submit(&path, "/tasks/verify_in_person", &document).await;
    site.staff_user("chen").await.approve_only_request(&["Tianhe"]).await;
    let page = agent.assert_contains(&path, &["In person", "No expiry", "110***"]).await;
    assert!(!page.contains("张三") && !page.contains("19491231"), "{page}");

    // Only a compliance officer reads them, after a second one's approval.
    refill_rate_limits().await;
    let code = site.node.context.replica.read(|state| state.subscriber(local(1)).unwrap().customer_code);
    let person = format!("/compliance/persons/{code}");
    agent.get(&person).await.assert_error(404, "not_found");
    let mut officer = site.staff_user("gui").await;
    assert!(!officer.submit_offered(&person, &person, &[("reason", "court order")]).await.contains("张三"));
    site.staff_user("yan").await.approve_only_request(&["court order"]).await;
    officer.assert_contains(&person, &["张三", "11010519491231002X"]).await;
}
