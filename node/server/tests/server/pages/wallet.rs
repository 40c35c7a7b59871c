//! Bills, statements, transfers, payment codes and account management.

use mpss_gateways::sp::{BillResponse, BillStatus};

use super::*;

#[tokio::test(start_paused = true)]
async fn bill_is_looked_up_before_payment() {
    let site = Site::open().await;
    let product = site.node.product_for(Application::BillPayment, Scope::Local).await;
    let response = |status, amount: &str| BillResponse {
        status,
        amount: (!amount.is_empty()).then(|| amount.to_owned()),
        payer: Some("李*".to_owned()),
        period: Some("2026-10".to_owned()),
        customer: None,
    };
    let (due, above) = (response(BillStatus::Due, "0.50"), response(BillStatus::Due, "1.01"));
    let bills = [("E-1", due), ("E-2", response(BillStatus::Paid, "")), ("E-3", BillResponse::UNKNOWN), ("E-4", above)];
    site.node.sps.bills.lock().extend(bills.map(|(number, bill)| (number.to_owned(), bill)));
    let mut browser = site.signed_in(1).await;
    let page = format!("/products/{product}");
    let prompt = browser.get(&page).await.text;
    assert!(prompt.contains("name=\"bill\"") && !prompt.contains("payment_password"), "{prompt}");
    let refused =
        [("E-2", "bill_paid"), ("E-3", "bill_not_found"), ("E%203", "invalid_id"), ("E-4", "amount_out_of_range")];
    for (number, code) in refused {
        browser.get(&format!("{page}?bill={number}")).await.assert_error(422, code);
    }
    let found = browser.get(&format!("{page}?bill=E-1")).await.text;
    for shown in ["李*", "2026-10", "¥0.50"] {
        assert!(found.contains(shown), "{shown}: {found}");
    }
    let form = [("bill_number", "E-1"), ("bill_amount", "0.50"), ("payment_password", TEST_PASSWORD)];
    let paid = browser.submit(&format!("{page}?bill=E-1"), &format!("{page}/buy"), &form).await;
    assert_eq!(paid.status, StatusCode::SEE_OTHER, "{}", paid.text);
    assert!(browser.get(&paid.location).await.text.contains("¥0.50"));
}

#[tokio::test(start_paused = true)]
async fn orders_and_statement_show_product_titles() {
    let site = Site::open().await;
    let (one, other) = (site.node.product(Scope::Local).await, site.sp("seller two").await);
    let second = site.upload(other, "second thing", "lucy").await;
    let review = command::ReviewProduct { product: second, rejected: None, version: None };
    site.node.propose(Command::ReviewProduct(review)).await;
    site.node.propose(Command::PublishProduct(command::PublishProduct { product: second })).await;
    let mut browser = site.signed_in(1).await;
    assert!(browser.get("/orders").await.text.contains("No orders yet"));
    let first = browser.buy(one).await;
    site.node.advance_time(1_000).await;
    let last = browser.buy(second).await;
    let orders = browser.get("/orders").await.text;
    let place = |path: &str| orders.find(path).unwrap_or_else(|| panic!("{path}: {orders}"));
    assert!(place(&last) < place(&first), "the newest first");
    assert!(orders.contains("second thing") && orders.contains("seller two"), "{orders}");
    let account = site.node.context.replica.read(|state| state.subscriber(local(1)).unwrap().accounts);
    let account = account.into_iter().flatten().next().unwrap();
    let statement = browser.get(&format!("/accounts/{account}")).await.text;
    assert!(statement.contains("second thing") && statement.contains("-¥1.00"), "{statement}");
    assert!(!site.signed_in(2).await.get("/orders").await.text.contains("second thing"), "another subscriber's order");
}

#[tokio::test(start_paused = true)]
async fn order_pagination_reaches_every_order() {
    let site = Site::open_with(|settings| settings.http.subscriber_requests_per_second = 0).await;
    let product = site.node.product(Scope::Local).await;
    let mut browser = site.signed_in(1).await;
    let mut bought = std::collections::BTreeSet::new();
    for _ in 0..23 {
        bought.insert(browser.buy(product).await);
    }
    let (mut listed, mut next) = (std::collections::BTreeSet::new(), Some("/orders".to_owned()));
    while let Some(page) = next {
        let text = browser.get(&page).await.text;
        listed.extend(bought.iter().filter(|path| text.contains(path.as_str())).cloned());
        let link = text.find("rel=\"next\"").map(|at| &text[..at]);
        next = link.map(|before| before.rsplit("href=\"").next().unwrap().split('"').next().unwrap().to_owned());
    }
    assert_eq!(listed, bought);
}

#[tokio::test(start_paused = true)]
async fn transfer_requires_confirmation() {
    let site = Site::open().await;
    let mut browser = site.signed_in(1).await;
    site.node.open(local(2), Money::yuan(1)).await;
    let payee = local(2).to_string();
    let before = site.node.commands();
    for (number, amount, code) in [("110", "1", "invalid_msisdn"), (&payee, "much", "invalid_amount")] {
        browser.get(&format!("/transfer?payee_msisdn={number}&amount={amount}")).await.assert_error(422, code);
    }
    let page = format!("/transfer?payee_msisdn={payee}&amount=20");
    let prompt = browser.get(&page).await.text;
    assert!(prompt.contains(&payee) && prompt.contains("Guangdong") && prompt.contains("¥20.00"), "{prompt}");
    assert_eq!(site.node.commands(), before, "nothing moved");
    let form = |password| [("payee_msisdn", payee.as_str()), ("amount", "20"), ("payment_password", password)];
    browser.submit(&page, "/transfer", &form("000001")).await.assert_error(422, "wrong_password");
    let made = browser.submit(&page, "/transfer", &form(TEST_PASSWORD)).await;
    assert_eq!(made.status, StatusCode::SEE_OTHER, "{}", made.text);
    assert!(browser.get(&made.location).await.text.contains("data-status=\"completed\""));
    assert!(browser.get("/").await.text.contains("¥30.00"));
    site.signed_in(3).await.get(&made.location).await.assert_error(404, "not_found");
}

#[tokio::test(start_paused = true)]
async fn password_change_revokes_other_sessions() {
    let site = Site::open().await;
    let mut browser = site.signed_in(1).await;
    let mut other_browser = site.browser();
    other_browser.sign_in(local(1), TEST_PASSWORD).await;
    let form = |again| [("payment_password", TEST_PASSWORD), ("new_payment_password", "480213"), ("again", again)];
    browser.submit("/password", "/password", &form("480214")).await.assert_error(422, "passwords_differ");
    let changed = browser.submit("/password", "/password", &form("480213")).await;
    assert_eq!(changed.location, "/accounts", "{}", changed.text);
    assert_eq!(browser.get("/accounts").await.status, StatusCode::OK);
    other_browser.get("/accounts").await.assert_error(401, "not_signed_in");
    assert_eq!(other_browser.sign_in(local(1), "480213").await.status, StatusCode::SEE_OTHER);
}

#[tokio::test(start_paused = true)]
async fn payment_code_is_shown_as_qr_code() {
    let site = Site::open().await;
    let mut browser = site.signed_in(1).await;
    let form = [("amount", "10.00"), ("payment_password", TEST_PASSWORD)];
    let response = browser.submit("/pay-code?with=password", "/pay-code", &form).await;
    assert_eq!(response.status, StatusCode::OK, "{}", response.text);
    assert!(response.text.contains("<svg viewBox=\"0 0 ") && response.text.contains("¥10.00"), "{}", response.text);
    assert_eq!(response.cache, "no-store");
    browser
        .submit("/pay-code?with=password", "/pay-code", &[("amount", "10.00")])
        .await
        .assert_error(400, "invalid_password");
}

#[tokio::test(start_paused = true)]
async fn accounts_are_opened_limited_and_closed() {
    let site = Site::open().await;
    assert!(site.browser().get("/open").await.text.contains("sms:11888?body=OPEN"), "a visitor can also use an SMS");
    site.browser().submit("/sign-in", "/open", &[("kind", "virtual")]).await.assert_error(401, "not_signed_in");
    site.node.open(local(1), Money::yuan(2)).await;
    let mut browser = site.browser();
    browser.sign_in(local(1), TEST_PASSWORD).await;
    // No ISMP is connected to this province.
    let form = [("kind", "communication"), ("payment_password", TEST_PASSWORD)];
    browser.submit("/open", "/open", &form).await.assert_error(422, "account_kind_unsupported");
    let accounts = site.node.context.replica.read(|state| state.subscriber(local(1)).unwrap().accounts);
    let wallet = accounts.into_iter().flatten().next();
    let path = |account: Option<mpss_domain::AccountId>, action| format!("/accounts/{}/{action}", account.unwrap());
    let limits = [("per_payment_limit", "1.50"), ("daily_limit", "2"), ("payment_password", TEST_PASSWORD)];
    let limited = browser.submit("/accounts", &path(wallet, "limits"), &limits).await;
    assert_eq!(limited.location, "/accounts", "{}", limited.text);
    assert!(browser.get("/accounts").await.text.contains("¥1.50"));
    let right = [("payment_password", TEST_PASSWORD)];
    browser.submit("/accounts", &path(wallet, "close"), &right).await.assert_error(422, "balance_remains");
    let payee = local(2).to_string();
    site.node.open(local(2), Money::yuan(1)).await;
    for _ in 0..2 {
        let form = [("payee_msisdn", payee.as_str()), ("amount", "1"), ("payment_password", TEST_PASSWORD)];
        let made = browser.submit(&format!("/transfer?payee_msisdn={payee}&amount=1"), "/transfer", &form).await;
        assert_eq!(made.status, StatusCode::SEE_OTHER, "{}", made.text);
    }
    let closed = browser.submit("/accounts", &path(wallet, "close"), &right).await;
    assert_eq!(closed.location, "/accounts", "{}", closed.text);
    assert!(browser.get("/accounts").await.text.contains("Closed"));
    let opened = browser.submit("/open", "/open", &[("kind", "virtual"), ("payment_password", TEST_PASSWORD)]).await;
    assert_eq!(opened.location, "/accounts", "{}", opened.text);
}

#[tokio::test(start_paused = true)]
async fn default_account_is_chosen_and_the_monthly_bill_shows_the_closing_refund() {
    use mpss_domain::accounts::{Language, Tier};
    use mpss_domain::rails::funding::{Billing, FundingSource};

    let site = Site::open().await;
    let wallet = site.node.open(local(1), Money::fen(37)).await;
    let credential = site.node.context.replica.read(|state| state.subscriber(local(1)).unwrap().credential);
    let opening = mpss_domain::command::OpenAccount {
        msisdn: local(1),
        kind: mpss_domain::AccountKind::Communication,
        tier: Tier::Basic,
        language: Language::Chinese,
        password_check: mpss_domain::PasswordCheck {
            verifier_version: credential.version,
            matches: true,
            by_owner: false,
        },
        verifier: credential.verifier,
        per_payment_limit: None,
        daily_limit: None,
        funding: Some(FundingSource::PhoneBill(Billing::Postpaid)),
    };
    site.node.propose(mpss_domain::Command::OpenAccount(opening)).await;
    let phone_bill = site.node.context.replica.read(|state| state.subscriber(local(1)).unwrap().accounts[0].unwrap());
    let product = site.node.product(Scope::Local).await;
    let mut browser = site.browser();
    browser.sign_in(local(1), TEST_PASSWORD).await;
    let password = [("payment_password", TEST_PASSWORD)];

    let chosen = browser.submit("/accounts", &format!("/accounts/{phone_bill}/make-default"), &password).await;
    assert_eq!(chosen.location, "/accounts", "{}", chosen.text);
    let checkout = browser.get(&format!("/products/{product}")).await.text;
    assert!(checkout.contains("value=\"communication\" required checked"), "{checkout}");

    let closed = browser.submit("/accounts", &format!("/accounts/{wallet}/close"), &password).await;
    assert_eq!(closed.location, "/accounts", "{}", closed.text);
    assert!(browser.get("/accounts").await.text.contains("Being paid"));
    let bill = browser.get("/monthly-bill").await.text;
    for part in ["Opening balance", "+¥0.37", "Withdrawal", "No transactions in this month."] {
        assert!(bill.contains(part), "{part}: {bill}");
    }
    browser.get("/monthly-bill?month=soon").await.assert_error(400, "invalid_time");
    site.browser().get("/monthly-bill").await.assert_error(401, "not_signed_in");
}
