//! Accounting 7.4: periods, vouchers, the chart of accounts and manual journal entries.

use mpss_domain::sps::keys::SpKeyAlgorithm;
use mpss_formats::amount::parse_yuan;

use super::*;
use crate::api::lost_records::{accept_losses, lose_journal};

const ENTRIES: &str = "/v1/journal-entries";
const CHART: &str = "/v1/chart-of-accounts";
const DAY_MS: u64 = 86_400_000;

/// Moves 6.00 out of `fee_income`, of which 1.00 goes to `own_funds`.
fn entry(account: &str, credit_fen: i64) -> TestRequest {
    let lines = [
        json!({"account": "fee_income", "debit_fen": 600}),
        json!({"account": account, "credit_fen": credit_fen}),
        json!({"account": "own_funds", "credit_fen": 100}),
    ];
    change("POST", ENTRIES, json!({"memo": "VAT", "lines": lines})).token(MAKER)
}

/// Returns the opening balance, debits, credits and closing balance of an account.
async fn figures(api: &TestApi, query: &str, account: &str) -> [i128; 4] {
    let rows = api.get(&format!("/v1/reports/trial-balance?{query}")).await.rows();
    let row = rows.iter().find(|row| row["account"] == account).unwrap();
    ["opening_fen", "debit_fen", "credit_fen", "closing_fen"].map(|name| row[name].parse().unwrap())
}

#[tokio::test(start_paused = true)]
async fn periods_keep_their_figures_after_their_days_are_pruned() {
    let api = TestApi::open_for_finance().await;
    api.account(1, 10).await;
    let first = api.next_day().await;
    api.account(2, 5).await;
    let (second, skipped) = (first.next(), BusinessDay(first.0 + 60));
    api.node.advance_time(48 * DAY_MS).await;
    assert_eq!(figures(&api, &format!("from={first}&to={first}"), "wallets").await, [0, 0, 1_000, -1_000]);
    assert_eq!(api.get(&format!("/v1/accounting/days/{first}")).await.json()["accounts"][0]["balance_fen"], -1_000);

    api.node.advance_time(420 * DAY_MS).await;
    while api.state().day(second).is_some() {
        api.node.advance_time(1).await;
    }
    api.account(3, 1).await;
    assert_eq!(figures(&api, &format!("period={second}"), "wallets").await, [-1_000, 0, 500, -1_500]);
    assert_eq!(figures(&api, &format!("period={skipped}"), "wallets").await, [-1_500, 0, 0, -1_500]);
    let today = api.state().open_day().to_string();
    for period in [&today[..4], &today[..7]] {
        assert_eq!(figures(&api, &format!("period={period}"), "wallets").await, [-1_500, 0, 100, -1_600]);
    }
    let postings = api.get("/v1/reports/journal?account=wallets&from=2020-01-01").await.rows();
    assert_eq!(column(&postings, "credit_fen"), ["1000", "500", "100"]);
    assert_eq!(column(&api.get(&format!("/v1/vouchers?period={second}")).await.rows(), "debit"), ["5.00", "0.00"]);
    for report in ["channel-costs", "settlement-time"] {
        api.get(&format!("/v1/reports/{report}?period={first}")).await.problem(422, "period_not_retained");
    }
    api.get("/v1/reports/trial-balance?period=2080").await.problem(422, "day_open");
}

#[tokio::test(start_paused = true)]
async fn ageing_of_a_past_day_has_the_ages_of_that_day() {
    let api = TestApi::open_for_finance().await;
    api.park(&[700]).await;
    let parked = api.state().open_day().0;
    api.node.advance_time(10 * DAY_MS).await;
    for (day, band) in [(parked - 1, ""), (parked, "0_to_1"), (parked + 5, "4_to_7"), (parked + 10, "8_to_30")] {
        let rows = api.get(&format!("/v1/reports/ageing?to={}", BusinessDay(day))).await.rows();
        assert_eq!(column(&rows, "age_days").concat(), band);
    }
}

#[tokio::test(start_paused = true)]
async fn journal_report_takes_all_accounts_and_refuses_an_unknown_one() {
    let api = TestApi::open_for_finance().await;
    api.account(1, 10).await;
    assert_eq!(api.get("/v1/reports/journal?account=*").await.rows().len(), 2);
    assert!(api.get("/v1/reports/journal?account=due_to:51").await.rows().is_empty());
    for name in ["suspence", "suspense:51", "sp_payable:S20260101120000000-44-00001", "bank_clearing:none"] {
        api.get(&format!("/v1/reports/journal?account={name}")).await.problem(422, "ledger_account_unknown");
    }
}

#[tokio::test(start_paused = true)]
async fn manual_entry_needs_a_checker_and_is_reversed_once() {
    let api = TestApi::open_for_finance().await;
    api.execute(entry("output_vat", 499)).await.problem(422, "journal_entry_unbalanced");
    for account in ["suspense", "wallets", "settlement_account", "cash_in_transit", "tax_payable", "due_to:51"] {
        api.execute(entry(account, 500)).await.problem(422, "control_account");
    }
    let pending = api.execute(entry("output_vat", 500)).await.is(202).json();
    let path = format!("{ENTRIES}/{}", pending["approval_id"].as_str().unwrap());
    api.decide(&pending, true, MAKER).await.problem(422, "decided_by_maker");
    api.get(&path).await.problem(404, "journal_entry_not_found");
    api.decide(&pending, true, CHECKER).await.is(200);
    assert_eq!(api.get(&path).await.json()["checker"], "jin");

    api.next_day().await;
    let reversal = || change("POST", &format!("{path}/reversal"), json!({"memo": "wrong"})).token(MAKER);
    let (one, other) = (api.execute(reversal()).await.is(202).json(), api.execute(reversal()).await.is(202).json());
    api.decide(&one, true, CHECKER).await.is(200);
    api.decide(&other, true, CHECKER).await.problem(422, "journal_entry_reversed");
    assert_eq!(api.get(ENTRIES).await.json()["entries"][0]["reversed_by"], one["approval_id"]);
    assert_eq!(figures(&api, "by=day", "output_vat").await, [-500, 500, 0, 0]);
    assert_eq!(api.state().check_all(), Ok(()));
}

#[tokio::test(start_paused = true)]
async fn vouchers_name_their_users_and_equal_the_trial_balance() {
    let api = TestApi::open_for_finance().await;
    api.account(1, 10).await;
    api.next_day().await;
    let pending = api.execute(entry("output_vat", 500)).await.is(202).json();
    api.decide(&pending, true, CHECKER).await.is(200);
    let from = format!("from={}", api.next_day().await);
    api.account(2, 5).await;
    let chart = |account: &str| json!({"accounts": [{"account": account, "code": "6021", "name": "手续费"}]});
    api.execute(change("PUT", CHART, chart("fees")).token(MAKER)).await.problem(422, "ledger_account_unknown");
    api.agree(CHART, chart("fee_income")).await;

    let rows = api.get(&format!("/v1/vouchers?{from}")).await.rows();
    let first = ["description", "code", "contra_code", "debit", "maker", "checker"].map(|name| rows[0][name].as_str());
    assert_eq!(first, ["VAT", "6021", "101201 22210102", "6.00", "cai", "jin"]);
    assert_eq!(column(&rows, "checker")[2..], ["jin", "", ""]);
    for (level, vouchers) in [("detail", "3"), ("summary", "2"), ("summary&by=day", "3")] {
        let rows = api.get(&format!("/v1/vouchers?{from}&opening=true&level={level}")).await.rows();
        assert_eq!(rows.last().unwrap()["voucher"], vouchers);
        for account in ["wallets", "agent_cash", "fee_income", "output_vat", "own_funds"] {
            let lines = rows.iter().filter(|row| row["account"] == account);
            let balance: i128 =
                lines.map(|row| parse_yuan(&row["debit"]).unwrap() - parse_yuan(&row["credit"]).unwrap()).sum();
            assert_eq!(balance, figures(&api, &from, account).await[3], "{level} {account}");
        }
    }

    api.get("/v1/vouchers?layout=erp").await.problem(422, "layout_unknown");
    let text = "delimiter = '|'\nheader = false\ncolumns = [{ field = 'code' }, { field = 'signed_amount' }]";
    api.agree("/v1/voucher-layouts/erp", json!({"text": text})).await;
    assert_eq!(&api.get("/v1/vouchers?layout=erp").await.is(200).bytes[..], b"122104|5.00\n224101|-5.00\n");
}

#[tokio::test(start_paused = true)]
async fn lost_postings_become_one_voucher_after_acceptance() {
    let api = TestApi::open_for_finance().await;
    api.account(1, 10).await;
    lose_journal(&api.node).await;
    accept_losses(&api.node).await;
    let rows = api.get("/v1/vouchers").await.rows();
    assert_eq!(column(&rows, "reason"), ["record_lost"; 2]);
    assert_eq!(column(&rows, "debit"), ["10.00", "0.00"]);
}

#[tokio::test(start_paused = true)]
async fn period_end_entries_of_skipped_days_are_dated_inside_their_periods() {
    let api = TestApi::open_for_finance().await;
    let sp = api.partner(SpKeyAlgorithm::HmacSha256, 1).await.sp;
    api.account(1, 100).await;
    api.agree("/v1/accounting-policy", json!({"accrue_vat": true, "close_year": true})).await;
    api.agree(&format!("/v1/sps/{sp}/fee-plan"), json!({"rules": [{"ppm": 106_000}]})).await;
    let day = api.next_day().await.next().to_string();
    api.sell(&sp, "100.00").await;
    api.node.advance_time(380 * DAY_MS).await;
    let (month, last) = (&day[..7], format!("{}-12-31", &day[..4]));
    assert_eq!(figures(&api, &format!("period={day}"), "fee_income").await, [0, 0, 1_060, -1_060]);
    assert_eq!(figures(&api, &format!("period={month}"), "output_vat").await, [0, 0, 60, -60]);
    assert_eq!(figures(&api, &format!("period={}", &day[..4]), "retained_earnings").await, [0, 0, 1_000, -1_000]);
    let rows = api.get(&format!("/v1/vouchers?period={last}")).await.rows();
    let profit = rows.last().unwrap();
    assert_eq!(
        ["date", "account", "credit"].map(|name| profit[name].as_str()),
        [last.as_str(), "retained_earnings", "10.00"]
    );
}

#[tokio::test(start_paused = true)]
async fn manual_entry_by_code_posts_to_the_only_account_with_that_code() {
    let api = TestApi::open_for_finance().await;
    api.execute(entry("190101", 500)).await.problem(422, "control_account");
    let pending = api.execute(entry("22210102", 500)).await.is(202).json();
    api.agree(CHART, json!({"accounts": [{"account": "input_vat", "code": "22210102", "name": "增值税"}]})).await;
    api.execute(entry("22210102", 500)).await.problem(400, "invalid_choice");
    api.decide(&pending, true, CHECKER).await.is(200);
    assert_eq!(figures(&api, "by=day", "output_vat").await, [0, 0, 500, -500]);
}

#[tokio::test(start_paused = true)]
async fn account_balances_have_sides_in_yuan_and_a_total() {
    let api = TestApi::open_for_finance().await;
    api.account(1, 10).await;
    api.next_day().await;
    api.account(2, 5).await;
    let file = api.get("/v1/reports/account-balances").await.is(200).bytes;
    let text = std::str::from_utf8(&file).unwrap();
    let end = "wallets,0.00,10.00,0.00,5.00,0.00,15.00\n,合计,,10.00,10.00,5.00,5.00,15.00,15.00\n";
    assert!(text.starts_with("\u{feff}科目编码,") && text.ends_with(end), "{text}");
}
