//! The default account, the closing refund and the monthly statement.

use mpss_core::supervision::Tree;
use mpss_domain::accounts::withdrawal::WithdrawalStatus;
use mpss_gateways::bank::rail::BankRail;
use mpss_partners::bank::{BankSimulator, CardState};

use super::bank_balance::{TOKEN, acquirer, bound};
use super::*;

/// Returns a province with its actors, and its bank, whose card has 100 yuan.
async fn with_bank() -> (TestApi, BankSimulator, Tree) {
    let mut node = TestNode::start().await;
    let bank = BankSimulator::new(1);
    bank.host.lock().set_card(TOKEN, CardState { balance: Money::yuan(100), held: Money::ZERO, blocked: false });
    node.context.rails.bank = Some(Arc::new(BankRail::new(Arc::new(bank.clone()), acquirer())));
    let actors = node.actors().await;
    (TestApi::with_node(node, |_| {}), bank, actors)
}

fn password() -> Value {
    json!({ "payment_password": TEST_PASSWORD })
}

/// Returns the current month, such as `2026-11`.
fn this_month(api: &TestApi) -> String {
    let today = mpss_domain::LogTime(api.node.context.env.clock.wall_ms()).business_day().to_string();
    today[.."2026-11".len()].to_owned()
}

#[tokio::test(start_paused = true)]
async fn purchase_without_an_account_pays_from_the_default_account() {
    let (api, _bank, _actors) = with_bank().await;
    api.account(1, 10).await;
    let card = bound(&api, 1, false).await;
    let mut buy = purchase(1, &api.product(Scope::Local).await);
    buy.as_object_mut().unwrap().remove("account_kind");
    assert_eq!(api.post("/v1/orders", "first", buy.clone()).await.is(201).json()["account_kind"], "virtual");

    let (path, wrong) = (format!("/v1/accounts/{card}/make-default"), json!({ "payment_password": "000001" }));
    api.post(&path, "wrong", wrong).await.problem(422, "wrong_password");
    api.post(&path, "choose", password()).await.is(200);
    assert_eq!(api.get(&format!("/v1/subscribers/{}", local(1))).await.json()["default_kind"], "bank");
    assert_eq!(api.post("/v1/orders", "second", buy).await.json()["account_kind"], "bank");
}

#[tokio::test(start_paused = true)]
async fn remainder_of_a_closed_wallet_reaches_the_card_once() {
    let (api, bank, _actors) = with_bank().await;
    api.account(2, 10).await;
    let wallet = format!("/v1/accounts/{}", api.account(1, 0).await);
    let transfer = json!({
        "payer_msisdn": local(2).to_string(), "payee_msisdn": local(1).to_string(), "amount": "0.37",
        "payment_password": TEST_PASSWORD,
    });
    api.post("/v1/transfers", "transfer", transfer).await.is(201);
    let close = format!("{wallet}/close");
    api.post(&close, "early", password()).await.problem(422, "balance_remains");

    bound(&api, 1, false).await;
    let closed = api.post(&close, "close", password()).await.is(200).json();
    let refund = &closed["withdrawal"];
    assert_eq!(
        [&refund["amount"], &refund["kind"], &refund["status"]],
        [&json!("0.37"), &json!("bank"), &json!("paying")]
    );
    let paid = |state: &mpss_domain::State| {
        state.withdrawals().any(|refund| refund.status == WithdrawalStatus::Paid).then_some(())
    };
    api.node.until("the credit", paid).await;
    assert_eq!(api.post(&close, "close", password()).await.is(200).json(), closed, "a replay");
    assert_eq!(api.get(&wallet).await.json()["withdrawal"]["status"], "paid");
    assert_eq!(bank.host.lock().card(TOKEN).balance, Money::fen(10_037));
}

#[tokio::test(start_paused = true)]
async fn monthly_statement_has_the_balances_and_totals_of_its_month() {
    let api = TestApi::open().await;
    let (account, product) = (api.account(1, 10).await, api.product(Scope::Local).await);
    for key in ["one", "two"] {
        api.post("/v1/orders", key, purchase(1, &product)).await.is(201);
    }
    let path = |month: &str| format!("/v1/accounts/{account}/monthly-statements/{month}");
    let figures = |body: &Value| {
        json!(["opening_balance", "credits", "debits", "closing_balance", "provisional"].map(|name| &body[name]))
    };

    let current = api.get(&path(&this_month(&api))).await.is(200).json();
    assert_eq!(figures(&current), json!(["0.00", "10.00", "2.00", "8.00", true]));
    let totals = json!([
        { "kind": "purchase", "count": 2, "debits": "2.00", "credits": "0.00" },
        { "kind": "top_up", "count": 1, "debits": "0.00", "credits": "10.00" },
    ]);
    assert_eq!((&current["totals"], &current["entries"][0]["kind"]), (&totals, &json!("top_up")));

    let earlier = api.get(&path("2021-01")).await.is(200).json();
    assert_eq!((figures(&earlier), &earlier["entries"]), (json!(["0.00", "0.00", "0.00", "0.00", false]), &json!([])));
    let later = api.get(&path("2080-01")).await.is(200).json();
    assert_eq!(figures(&later), json!(["8.00", "0.00", "0.00", "8.00", true]));
    api.get(&path("2026-13")).await.problem(400, "invalid_time");
    api.account(2, 0).await;
    api.execute(TestRequest::get(path("2021-01")).subscriber(local(2))).await.problem(404, "account_not_found");
}
