//! Payer accounts, prepayments and collections.

use mpss_domain::corporate::payers::{CollectionStatus, collection_time};
use mpss_domain::{Month, PayerId};
use mpss_partners::bank::CardState;

use super::*;

fn bank_balance(here: &CorporateFixture) -> Money {
    here.bank.host.lock().card(here.ours.account).balance
}

fn set_bank_balance(here: &CorporateFixture, balance: Money) {
    here.bank.host.lock().set_card(here.ours.account, CardState { balance, held: Money::ZERO, blocked: false });
}

async fn read(here: &CorporateFixture, rest: &str) -> Value {
    here.as_admin(TestRequest::get(here.ours.payer_path(rest))).await.is(200).json()
}

async fn until_prepayment_ends(here: &CorporateFixture, number: u32) {
    let payer: PayerId = here.ours.payer.parse().unwrap();
    let ended = |state: &State| state.prepayment(payer, number)?.status.is_final().then_some(());
    here.api.node.until("the prepayment", ended).await;
}

#[tokio::test(start_paused = true)]
async fn repeated_prepayment_is_debited_once_and_closing_returns_it_without_the_bonus() {
    let here = CorporateFixture::open().await;
    let path = here.ours.payer_path("/prepayments");
    let request = || TestRequest::post(&path, "prepay", &json!({"amount": "10000.00"}));
    let receipt = here.as_admin(request()).await.is(201).json();
    until_prepayment_ends(&here, 1).await;
    assert_eq!(here.as_admin(request()).await.is(201).json(), receipt);
    assert_eq!(bank_balance(&here), Money::yuan(990_000));
    let account = read(&here, "").await;
    assert_eq!(
        [&account["prepaid"], &account["bonus"], &account["bonuses"][0]["amount"]],
        ["10000.00", "500.00", "500.00"]
    );

    let closure = || change("POST", &here.ours.payer_path("/closure"), json!({}));
    assert_eq!(here.as_admin(closure()).await.status, 403);
    here.api.execute(closure()).await.is(200);
    until_prepayment_ends(&here, 2).await;
    assert_eq!(bank_balance(&here), Money::yuan(1_000_000));
    let account = read(&here, "").await;
    assert_eq!([&account["status"], &account["prepaid"], &account["bonus"]], ["closed", "0.00", "0.00"]);
    let first = read(&here, "/prepayments?limit=1").await;
    assert_eq!([&first["prepayments"][0]["kind"], &first["next_cursor"]], ["return", "2"]);
    let second = read(&here, "/prepayments?limit=1&cursor=2").await;
    assert!(second["prepayments"][0]["kind"] == "deposit" && second["next_cursor"].is_null(), "{second}");
}

#[tokio::test(start_paused = true)]
async fn payer_accounts_are_validated_paged_and_hidden_from_other_customers() {
    let here = CorporateFixture::open().await;
    let open = |limit: &str| {
        let terms = json!({"name": "研发部", "monthly_limit": limit, "credit_line": "0.00"});
        change("POST", &here.ours.path("/payer-accounts"), terms)
    };
    let field = here.api.execute(open("1.234")).await.json()["field"].clone();
    assert_eq!(field, "monthly_limit");
    let second = here.api.execute(open("500.00")).await.is(201).text("payer_id");
    let raise = || change("PATCH", &here.ours.payer_path(""), json!({"credit_line": "200000.00"}));
    assert_eq!(here.as_admin(raise()).await.status, 403);
    here.api.execute(raise()).await.is(200);

    let list = |query: String| TestRequest::get(here.ours.path(&format!("/payer-accounts?{query}")));
    let page = here.as_admin(list("limit=1".to_owned())).await.is(200).json();
    let first = &page["payer_accounts"][0];
    assert_eq!([&first["credit_available"], &first["monthly_limit"]], ["200000.00", "100000.00"]);
    let page = here.as_admin(list(format!("cursor={}", page["next_cursor"].as_str().unwrap()))).await.is(200).json();
    assert!(page["payer_accounts"][0]["payer_id"] == second && page["next_cursor"].is_null(), "{page}");

    let foreign = |rest: &str| here.ours.path(&format!("/payer-accounts/{}{rest}", here.theirs.payer));
    for request in [
        TestRequest::get(foreign("")),
        TestRequest::get(foreign("/prepayments")),
        TestRequest::get(foreign("/collections")),
        change("POST", &foreign("/prepayments"), json!({"amount": "1.00"})),
        change("POST", &foreign("/collections/2026-01/attempts"), json!({})),
    ] {
        here.as_admin(request).await.problem(404, "payer_account_not_found");
    }
}

#[tokio::test(start_paused = true)]
async fn collection_without_funds_becomes_overdue_and_is_collected_on_request() {
    let here = CorporateFixture::open().await;
    let (node, payer): (_, PayerId) = (&here.api.node, here.ours.payer.parse().unwrap());
    let period = Month::at(here.state().now()).minus(1);
    let member = json!({"payer_id": here.ours.payer, "rule": "full", "since": period.to_string(), "consent": "signed"});
    let covered = here.api.execute(change("PUT", &here.ours.path(&format!("/members/{}", local(1))), member)).await;
    assert!(covered.status.is_success(), "{}", covered.json());
    let bills = format!("msisdn,period,item,fen,expiring_credit_fen\n{},{period},monthly,5900,0\n", local(1));
    let imported = here.api.execute(upload("/v1/phone-bill-files", &bills)).await;
    assert!(imported.status.is_success(), "{}", imported.json());
    node.until("the bill's credit", |state| state.payer_debt(payer).is_positive().then_some(())).await;
    let cycle = here.state().payer(payer).unwrap().next_cycle;
    let account = read(&here, "").await;
    assert_eq!(
        [&account["used"], &account["amount_due"], &account["credit_available"]],
        ["59.00", "59.00", "99941.00"]
    );
    assert_eq!(account["next_collection_at"], collection_time(cycle).to_string());

    set_bank_balance(&here, Money::ZERO);
    let mut due = collection_time(cycle);
    for attempts in 1..=4 {
        node.advance_time(due.ms_since(LogTime(node.context.env.clock.wall_ms())) + 1).await;
        let refused =
            |state: &State| state.collection(payer, cycle).filter(|row| row.attempts == attempts)?.next_attempt_at;
        due = node.until("the bank's refusal", refused).await;
    }
    let overdue = here.api.get("/v1/corporate-collections?status=overdue").await.is(200).json();
    let row = &overdue["collections"][0];
    assert_eq!([&row["amount"], &row["failure"], &row["payer_name"]], ["59.00", "insufficient_funds", "Head office"]);
    assert_eq!(here.api.get("/v1/corporate-collections?status=refused").await.is(200).json()["collections"], json!([]));
    let account = read(&here, "").await;
    assert!(account["status"] == "overdue" && account["amount_overdue"] == "59.00", "{account}");

    set_bank_balance(&here, Money::yuan(100));
    let retry = || change("POST", &here.ours.payer_path(&format!("/collections/{cycle}/attempts")), json!({}));
    assert_eq!(here.as_admin(retry()).await.json()["code"], "too_many_debits");
    node.advance_time(3_600_000).await;
    here.as_admin(retry()).await.is(200);
    let collected =
        |state: &State| (state.collection(payer, cycle)?.status == CollectionStatus::Collected).then_some(());
    node.until("the collection", collected).await;
    assert_eq!(bank_balance(&here), Money::yuan(41));
    assert_eq!(read(&here, "/collections").await["collections"][0]["attempts"], 5);
    let account = read(&here, "").await;
    assert!(account["status"] == "open" && account["amount_due"] == "0.00", "{account}");
}
